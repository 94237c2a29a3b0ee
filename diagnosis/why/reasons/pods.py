"""List the reasons that involve other pods: topology spread, pod affinity and anti-affinity.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Its `lift` removes
the rule from a snapshot (see `base`). The anti-affinity of running pods toward the subject is included.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

from ....framework.build import build_cluster
from ....framework.definitions import names
from ....framework.index.affinity import parse_term
from ....framework.index.shortfalls import describe_selector
from ....framework.rules.spread import hard_constraints
from ....models.kubernetes.pod import TopologySpreadConstraint
from ...edits import REQUIRED, SPREAD, dropping, on_specs, set_to
from .base import Reason, is_filtered_by, listed

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ....framework.index.podinfo import PodInfo
    from ....framework.rules.spread import SpreadConstraint
    from ....models.kubernetes.affinity import PodAffinityTerm
    from ....models.kubernetes.pod import Pod
    from .base import Subject

# A pod with a constraint of its own gets no default constraints, so adding this one lifts them.
_SOFT = TopologySpreadConstraint(
    max_skew=1, topology_key="kubernetes.io/hostname", when_unsatisfiable="ScheduleAnyway"
)


def reasons(subject: Subject) -> Iterator[Reason]:
    """Yield the rules between the pods and others."""
    for info in subject.representatives:
        if is_filtered_by(subject, info, names.POD_TOPOLOGY_SPREAD):
            yield from _spread(subject, info)
        if is_filtered_by(subject, info, names.INTER_POD_AFFINITY):
            yield from _own_terms(subject, info)
    if any(is_filtered_by(subject, info, names.INTER_POD_AFFINITY) for info in subject.representatives):
        yield from _terms_of_others(subject)


# -- topology spread --


def _spread(subject: Subject, info: PodInfo) -> Iterator[Reason]:
    constraints = info.pod.spec.topology_spread_constraints
    parsed = _hard_constraints(subject, info)
    if not constraints:
        if parsed:
            yield Reason(
                kind="topologySpread",
                object="KubeSchedulerConfiguration",
                field="PodTopologySpreadArgs.defaultConstraints",
                text="default constraints " + ", ".join(map(_describe, parsed)),
                lift=on_specs(subject.keys_of_class(info), SPREAD, set_to((_SOFT,))),
                source=[(each.topology_key, each.max_skew, each.min_domains) for each in parsed],
            )
        return
    for constraint in parsed:
        yield Reason(
            kind="topologySpread",
            object=f"Pod {info.key}",
            field=f"spec.topologySpreadConstraints[{constraint.index}]",
            text=f"topologySpreadConstraint {_describe(constraint)}",
            lift=on_specs(subject.keys_of_class(info), SPREAD, partial(_softened, constraint.topology_key)),
            facts={"constraint": constraint.index},
            source=constraints[constraint.index],
        )


def _hard_constraints(subject: Subject, info: PodInfo) -> tuple[SpreadConstraint, ...]:
    """Return a pod's hard constraints. If no profile has the pod's schedulerName, the first one applies."""
    cluster = subject.cluster
    if info.scheduler not in cluster.profiles:
        first_profile = next(iter(cluster.profiles))
        assign_profile = on_specs(subject.keys_of_class(info), "scheduler_name", set_to(first_profile))
        cluster = build_cluster(assign_profile(cluster.snapshot), like=cluster)
    return hard_constraints(cluster, cluster.pod_index[info.key])


def _describe(constraint: SpreadConstraint) -> str:
    min_domains = f", minDomains {constraint.min_domains}" if constraint.min_domains > 1 else ""
    pods = describe_selector(constraint.selector)
    return f"maxSkew {constraint.max_skew} over {constraint.topology_key}{min_domains}, pods {pods}"


def _softened(key: str, constraints: Sequence[TopologySpreadConstraint]) -> Any:
    """Return the constraints with one of them made soft; removing all would enable the defaults.

    It is found by its key, since other fields may have changed. The API allows one hard and one soft
    constraint for each key, so it is removed if there is a soft one already.
    """
    if any(item.topology_key == key and not item.is_hard for item in constraints):
        return dropping(topology_key=key, is_hard=True)(constraints)
    soft = {"when_unsatisfiable": "ScheduleAnyway", "min_domains": None, "fallback_criteria": ()}
    return tuple(item.model_copy(update=soft) if item.topology_key == key else item for item in constraints)


# -- inter-pod affinity --


def _own_terms(subject: Subject, info: PodInfo) -> Iterator[Reason]:
    affinity = info.pod.spec.affinity
    if affinity is None:
        return
    for attribute, field_name in (("pod_affinity", "podAffinity"), ("pod_anti_affinity", "podAntiAffinity")):
        rules = getattr(affinity, attribute)
        if rules is None:
            continue
        for number, term in enumerate(rules.required):
            field = f"spec.affinity.{field_name}.requiredDuringSchedulingIgnoredDuringExecution[{number}]"
            yield Reason(
                kind=field_name,
                object=f"Pod {info.key}",
                field=field,
                text=f"required {field_name} {_describe_term(subject, info.pod, term)}",
                lift=on_specs(
                    subject.keys_of_class(info), f"affinity.{attribute}.{REQUIRED}", dropping(term)
                ),
                facts={"term": number},
                source=term,
            )


def _describe_term(subject: Subject, pod: Pod, term: PodAffinityTerm) -> str:
    parsed = parse_term(term, pod.namespace, subject.cluster.namespaces)
    if parsed.namespaces is None:
        scope = " in all namespaces"
    elif parsed.namespaces == frozenset({pod.namespace}):
        scope = ""
    else:
        scope = f" in {listed(sorted(parsed.namespaces))}"
    return f"over {term.topology_key}, pods {describe_selector(parsed.selector)}{scope}"


def _terms_of_others(subject: Subject) -> Iterator[Reason]:
    """Yield the anti-affinity terms of running pods that exclude the pods, merging equivalent ones."""
    cluster = subject.cluster
    # Terms are equivalent if they have the same description in the same namespace, however they are spelled.
    uses_by_description: dict[tuple[str, str], list[tuple[Pod, PodAffinityTerm]]] = {}
    for v in cluster.bound:
        info = cluster.pods[v]
        rules = info.pod.spec.affinity.pod_anti_affinity if info.pod.spec.affinity else None
        if rules is None:
            continue
        for term, parsed in zip(rules.required, info.terms.required_anti_affinity, strict=True):
            if any(
                parsed.matches_incoming_pod(other.namespace, other.labels, cluster.namespaces)
                for other in subject.infos
            ):
                text = f"required podAntiAffinity {_describe_term(subject, info.pod, term)}"
                uses_by_description.setdefault((info.namespace, text), []).append((info.pod, term))
    for (_namespace, text), uses in uses_by_description.items():
        keys = [pod.key for pod, _ in uses]
        terms: list[PodAffinityTerm] = []  # each spelling once
        for _, term in uses:
            if term not in terms:
                terms.append(term)
        yield Reason(
            kind="runningAntiAffinity",
            object=f"Pod {listed(keys)}",
            field="spec.affinity.podAntiAffinity",
            text=f"{text} of {'a running pod' if len(keys) == 1 else f'{len(keys)} running pods'}",
            lift=on_specs(set(keys), f"affinity.pod_anti_affinity.{REQUIRED}", dropping(*terms)),
            facts={"pods": keys, "topologyKey": terms[0].topology_key},
            source=terms,
        )
