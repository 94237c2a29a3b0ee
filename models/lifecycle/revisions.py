"""Distinguish a workload's up-to-date pods from those of earlier templates.

This compares pods with the template, so it needs neither the workload's status nor ControllerRevisions.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

from ..kubernetes.annotations import RESTARTED_AT, REVISION, VPA_UPDATES
from ..kubernetes.controllers import Deployment, ReplicaSet, StatefulSet
from ..kubernetes.label_selectors import int64
from .daemons import is_daemon
from .owners import is_active, owner_key, with_metadata, with_replicas, with_spec
from .rollouts import RollingWorkload, new_replica_set, rollout_limits, template_hash, updates_pod
from .surplus import creation_time, ordinal_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ..kubernetes.affinity import PodAffinityTerm
    from ..kubernetes.meta import KubeObject
    from ..kubernetes.pod import (
        Container,
        Pod,
        PodTemplateSpec,
        ResourceRequirements,
        TopologySpreadConstraint,
    )
    from .owners import Owners

_REVISION_HASH: Final = "controller-revision-hash"
_KEPT_IF_SET: Final = ("priority_class_name", "runtime_class_name", "node_name", "host_network")


def revision_of(pod: Pod) -> tuple[str, str]:
    """Return a value that the pods of one revision of a workload share."""
    return owner_key(pod)[1], pod.metadata.labels.get(_REVISION_HASH, "")


def revision_number(item: KubeObject | None) -> int:
    """Return the revision of a Deployment that a ReplicaSet stands for; 0 for any other object."""
    return int64(item.metadata.annotations.get(REVISION, "")) or 0 if isinstance(item, ReplicaSet) else 0


def up_to_date_pods(owners: Owners, template: PodTemplateSpec, pods: Sequence[Pod]) -> list[Pod]:
    """Return the pods of the newest revision that matches a template in the fields that are read."""

    def recency(pod: Pod) -> tuple[int, bool, bool, float, int]:
        """Return a sort key that is largest for a pod of the newest revision."""
        owner, seconds = owners.of(pod), creation_time(pod)
        is_updatable = not owners.is_below_partition(pod)  # a StatefulSet keeps those below its partition
        return revision_number(owner), is_updatable, bool(revision_of(pod)[1]), seconds, ordinal_of(pod)

    def matches(pod: Pod) -> bool:
        if isinstance(owners.of(pod), ReplicaSet):
            return not _records_other_template(owners, pod, template)
        return could_come_from(pod, template)

    matching = list(filter(matches, pods))
    owner, newest = revision_of(max(matching, key=recency)) if matching else ("", "")
    # The pods that `--expand` creates have no hash.
    return [pod for pod in matching if revision_of(pod) in ((owner, newest), (owner, ""))]


def _records_other_template(owners: Owners, pod: Pod, template: PodTemplateSpec) -> bool:
    """Whether a pod differs from a template in a way that no webhook explains."""
    if isinstance(owner := owners.of(pod), ReplicaSet):
        label = owners.kinds.controller_row(owner).revision_label
        return not equal_templates(owner.spec.template, template, label)
    return _restart_annotation(pod) != _restart_annotation(template)


def _restart_annotation(item: Pod | PodTemplateSpec) -> str | None:
    return item.metadata.annotations.get(RESTARTED_AT)


def outdated_replica_sets(owners: Owners, item: Deployment, pods: Sequence[Pod]) -> set[tuple[str, str]]:
    """Return the kind and key of each ReplicaSet of a Deployment's `pods` that has an earlier template."""
    current = set(map(owner_key, up_to_date_pods(owners, item.spec.template, pods)))
    if current or item.spec.paused:
        return set(map(owner_key, pods)) - current
    # Some pods should have its template. If none seem to, a webhook may have changed them.
    return {owner_key(pod) for pod in pods if _records_other_template(owners, pod, item.spec.template)}


def shows_rollout(owners: Owners, item: RollingWorkload, pods: Sequence[Pod]) -> bool:
    """Whether a workload's pods await a restart, or have several hashes, one of them its template's."""
    if any(_records_other_template(owners, pod, item.spec.template) for pod in pods):
        return True
    hashed = [pod for pod in pods if revision_of(pod)[1]]
    return len(set(map(revision_of, hashed))) > 1 and bool(
        up_to_date_pods(owners, item.spec.template, hashed)
    )


def missing_replica_sets(owners: Owners, item: Deployment, pods: Iterable[Pod]) -> Iterator[ReplicaSet]:
    """Yield the ReplicaSets that a Deployment's `pods` name but the input lacks, the newest first."""
    pods = list(filter(is_active, pods))
    unlisted = [pod for pod in pods if owner_key(pod) not in owners.workloads]
    unlisted.sort(key=creation_time, reverse=True)
    current = up_to_date_pods(owners, item.spec.template, pods) if unlisted else []
    outdated = outdated_replica_sets(owners, item, pods) if unlisted else set()
    sizes, label = Counter(map(owner_key, unlisted)), owners.revision_label(item)
    for key, pod in {owner_key(pod): pod for pod in (*current, *unlisted)}.items():
        if key in sizes:
            template = _template_like(pod, item) if key in outdated else item.spec.template
            revision = key[1].removeprefix(f"{item.key}-")
            yield new_replica_set(with_spec(item, template=template), label, revision, sizes[key])


def newest_replica_set(item: Deployment, label: str, sets: Sequence[ReplicaSet]) -> ReplicaSet:
    """Return the ReplicaSet that a Deployment grows: the one with its template, or else a new, empty one.

    Templates may differ only in fields that are not read, so the highest revision breaks ties. A paused
    Deployment keeps to the ReplicaSets that it has, and prefers those in use.

    Source: kubernetes pkg/controller/deployment/util (FindNewReplicaSet, FindActiveOrLatest).
    """
    if item.spec.paused:
        sets = [each for each in sets if each.spec.replicas] or sets
    matching = [each for each in sets if equal_templates(each.spec.template, item.spec.template, label)]
    if matching or (sets and item.spec.paused):
        return max(matching or sets, key=revision_number)
    new = new_replica_set(item, label, template_hash(item.spec.template), 0)
    new = with_metadata(new, annotations={REVISION: str(max(map(revision_number, sets), default=0) + 1)})
    return next((each for each in sets if each.name == new.name), new)


def scaled_replica_sets(item: Deployment, sets: Iterable[ReplicaSet]) -> list[ReplicaSet]:
    """Return the nonempty ReplicaSets of a Deployment that was scaled. Several keep their proportions.

    Source: kubernetes pkg/controller/deployment/sync.go (scale).
    """
    active, replicas = [each for each in sets if each.spec.replicas], item.spec.replicas
    if len(active) <= 1:
        return [with_replicas(each, replicas) for each in active]
    if item.spec.strategy.type == "Recreate":
        return active
    before = sum(each.spec.replicas for each in active)
    after = replicas + rollout_limits(item, replicas)[0] if replicas else 0
    active.sort(key=lambda each: (-each.spec.replicas, (before - after) * revision_number(each)))
    sizes, remaining = [each.spec.replicas for each in active], after - before
    for k, size in enumerate(sizes):
        change = min(int(size * after / before + 0.5) - size, remaining, key=abs)
        sizes[k], remaining = size + change, remaining - change
    sizes[0] = max(sizes[0] + remaining, 0)
    return list(map(with_replicas, active, sizes))


def template_below_partition(owners: Owners, item: StatefulSet, pods: Iterable[Pod]) -> PodTemplateSpec:
    """Return the template of a StatefulSet's old revision, as far as a pod below its partition shows it."""
    return _template_like(next(filter(owners.is_below_partition, pods), None), item)


def _template_like(sibling: Pod | None, item: RollingWorkload) -> PodTemplateSpec:
    """Return a workload's template, or that of an earlier revision if one of its pods shows one."""
    template = item.spec.template
    if sibling is None or could_come_from(sibling, template):
        return template
    spec = with_spec(sibling, node_name=None, volumes=template.spec.volumes).spec  # its claims are its own
    annotations = {key: text for key, text in template.metadata.annotations.items() if key != RESTARTED_AT}
    if restarted_at := _restart_annotation(sibling):
        annotations[RESTARTED_AT] = restarted_at
    template = template.model_copy(update={"spec": spec})
    return with_metadata(template, labels=sibling.metadata.labels, annotations=annotations)


def resumes_rollout(
    owners: Owners, before: RollingWorkload, after: RollingWorkload, pods: Sequence[Pod]
) -> bool:
    """Whether an edit releases pods that the update strategy held back, or comes during a rollout."""
    hashes = {revision_of(pod)[1] for pod in pods} - {""}  # the pods that kubestow creates have none
    replica_sets = {key for kind, key in map(owner_key, pods) if kind == "ReplicaSet"}
    return before.spec != after.spec and (
        any(updates_pod(after, pod) and not updates_pod(before, pod) for pod in pods)
        or len(hashes or replica_sets) > 1
        or any(_records_other_template(owners, pod, after.spec.template) for pod in pods)
    )


def rolled_back_pods(
    owners: Owners, before: PodTemplateSpec, after: PodTemplateSpec, pods: Sequence[Pod]
) -> list[Pod]:
    """Return the pods of the earlier revision to which an edit of the template returns, if it does."""
    current = up_to_date_pods(owners, before, pods)
    # A ReplicaSet records its template. Other pods are known to be outdated only beside an up-to-date one.
    outdated = [
        pod
        for pod in pods
        if isinstance(owners.of(pod), ReplicaSet) or (current and not could_come_from(pod, before))
    ]
    return up_to_date_pods(owners, after, outdated) if before != after else []


def equal_templates(first: PodTemplateSpec, second: PodTemplateSpec, hash_label: str) -> bool:
    """Whether two templates are equal apart from the hash label that a Deployment adds."""
    labels = [item.metadata.labels | {hash_label: ""} for item in (first, second)]
    return (
        first.spec == second.spec
        and labels[0] == labels[1]
        and first.metadata.annotations == second.metadata.annotations
    )


def could_come_from(pod: Pod, template: PodTemplateSpec) -> bool:
    """Whether a pod has everything that a template states; admission may have added more."""
    spec, expected = pod.spec, template.spec
    containers = {item.name: item for item in (*spec.containers, *spec.init_containers)}
    resized = VPA_UPDATES in pod.metadata.annotations
    # The DaemonSet controller rewrites node affinity.
    node_affinity = None if is_daemon(pod) or not expected.affinity else expected.affinity.node_affinity
    volumes = expected.volumes if owner_key(pod)[0] == "ReplicaSet" else ()  # a StatefulSet overrides some
    return (
        all(
            item.name in containers and _same_container(containers[item.name], item, resized=resized)
            for item in (*expected.containers, *expected.init_containers)
        )
        and _restart_annotation(pod) == _restart_annotation(template)
        and template.metadata.labels.items() <= pod.metadata.labels.items()
        and expected.node_selector.items() <= spec.node_selector.items()
        and {item.key for item in expected.tolerations} <= {item.key for item in spec.tolerations}
        and all(getattr(expected, name) in (None, "", False, getattr(spec, name)) for name in _KEPT_IF_SET)
        and expected.scheduler_name in ("default-scheduler", spec.scheduler_name)
        and (resized or _has_amounts(spec.resources, expected.resources))
        and all(claim in spec.resource_claims for claim in expected.resource_claims)
        and all(volume in spec.volumes for volume in volumes)
        and node_affinity in (None, spec.affinity and spec.affinity.node_affinity)
        and _pod_rules(template) <= _pod_rules(pod)
    )


def _same_container(actual: Container, expected: Container, *, resized: bool) -> bool:
    # A webhook may point an image to a mirror.
    images = {(item.image or "").rpartition("/")[2] for item in (actual, expected)}
    if len(images) > 1 or any(port.host_port and port not in actual.ports for port in expected.ports):
        return False
    return resized or _has_amounts(actual.resources, expected.resources)


def _has_amounts(actual: ResourceRequirements | None, expected: ResourceRequirements | None) -> bool:
    return expected is None or (
        actual is not None
        and expected.requests.items() <= actual.requests.items()
        and expected.limits.items() <= actual.limits.items()
    )


def _pod_rules(item: Pod | PodTemplateSpec) -> set[tuple[object, ...]]:
    """Return a pod's spread constraints and required pod affinity terms, as before admission."""
    rules: dict[str, Iterable[TopologySpreadConstraint | PodAffinityTerm]] = {
        "spread": item.spec.topology_spread_constraints
    }
    if affinity := item.spec.affinity:
        for kind, terms in (("affinity", affinity.pod_affinity), ("anti", affinity.pod_anti_affinity)):
            rules[kind] = terms.required if terms else ()
    return {(kind, *_submitted_rule(rule)) for kind, each in rules.items() for rule in each}


def _submitted_rule(rule: TopologySpreadConstraint | PodAffinityTerm) -> tuple[object, ...]:
    """Return a key of a rule, without the label keys that admission merges into its selector."""
    merged = (*rule.match_label_keys, *getattr(rule, "mismatch_label_keys", ()))
    requirements = rule.label_selector.compiled.requirements if rule.label_selector else ()
    submitted = frozenset(item for item in requirements if item.key not in merged)
    return rule.model_dump_json(exclude={"label_selector"}), submitted
