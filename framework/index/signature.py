"""The signature of an incoming pod: pods with equal signatures filter and score identically.

It excludes the name, creation time, nominated node, and fields that only matter once a pod runs.

`framework.build` combines it with the pod's labels, affinity terms and host ports to form *classes* of
equivalent pods, for which results are cached. Any field that a plugin with restricted reads
(`PluginEntry.reads`) starts to read must therefore be added to `common_signature`.
"""

from collections.abc import Collection, Hashable

from ...models.kubernetes.pod import Container, TopologySpreadConstraint
from .declared_features import required_features
from .podinfo import PodInfo


def _spread_key(constraint: TopologySpreadConstraint) -> Hashable:
    selector = constraint.label_selector
    return (
        constraint.max_skew,
        constraint.topology_key,
        constraint.when_unsatisfiable,
        None if selector is None else selector.compiled,
        constraint.min_domains,
        constraint.node_affinity_policy,
        constraint.node_taints_policy,
        constraint.match_label_keys,
        constraint.fallback_criteria,
    )


def claims_as_written(info: PodInfo, consumers: Collection[str]) -> Hashable:
    """Return the part of a pod's signature that describes its ResourceClaims.

    It includes the pod's own key if a claim is made from a template or is reserved for the pod, because no
    other pod is then equivalent.

    Parameters
    ----------
    info : PodInfo
    consumers : collection of str
        The keys of the pods for which ResourceClaims are reserved.
    """
    entries = info.pod.spec.resource_claims
    if not entries:
        return ""
    from_template = any(entry.resource_claim_template_name for entry in entries)
    is_unique = from_template or info.key in consumers
    return entries, (info.key if is_unique else "")


def _extended_requests(container: Container) -> tuple[Hashable, ...]:
    """Return a container's extended resource requests, because DRA allocates them per container."""
    return tuple(
        (name, q.as_integer_ratio()) for name, q in container.resources.requests.items() if "/" in name
    )


def individual_signature(info: PodInfo, volumes: Hashable, claims: Hashable) -> tuple[Hashable, ...]:
    """Return the part of `signature` in which the replicas of a workload may differ."""
    spec = info.pod.spec
    images = tuple([item.image.reference for item in spec.volumes if item.image]) if spec.volumes else ()
    return spec.node_name, images, volumes, claims


def signature(info: PodInfo, volumes: Hashable, claims: Hashable) -> tuple[Hashable, ...]:
    """Return a key that is equal for pods of one class, apart from their labels, terms and ports.

    Parameters
    ----------
    info : PodInfo
    volumes : hashable
        The key of its volumes (`framework.volumes.signature`).
    claims : hashable
        The key of its ResourceClaims, or a placeholder if their content is ignored.
    """
    return *common_signature(info), *individual_signature(info, volumes, claims)


def common_signature(info: PodInfo) -> tuple[Hashable, ...]:
    """Return the part of `signature` that replicas with equal requests share."""
    spec = info.pod.spec
    node_affinity = spec.affinity.node_affinity if spec.affinity else None
    required = node_affinity.required if node_affinity else None
    constraints = spec.topology_spread_constraints
    return (
        info.scheduler,
        info.priority,
        info.preempts,
        info.min_priority_to_violate_pdb,
        info.request,
        info.usage,
        info.score_request,
        info.nonzero,
        tuple(sorted(spec.node_selector.items())),
        None if required is None else required.compiled,
        tuple((p.weight, p.preference.compiled) for p in (node_affinity.preferred if node_affinity else ())),
        spec.tolerations,
        tuple(_spread_key(constraint) for constraint in constraints),
        info.fallback_criteria_met,
        None if constraints else info.default_selector,
        tuple((c.image, _extended_requests(c)) for c in (*spec.init_containers, *spec.containers)),
        spec.workload_ref,
        spec.scheduling_group,
        spec.queueing and spec.queueing.rules,
        required_features(spec),
        info.terminating,
    )
