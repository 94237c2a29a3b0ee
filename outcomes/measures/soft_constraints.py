"""Count the soft constraints that the newly placed pods of a plan do not meet.

`end` is the plan's final state, and `placed` maps each newly placed pod to its node. Equivalent pods are
evaluated together: `pod` represents them, and `nodes` holds the node of each.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.index.caches import Dependency, cached
from ...framework.rules.affinity import incoming_term_matches
from ...framework.rules.affinity_groups import term_matcher
from ...models.plan import UnmetSoftConstraints
from .preferences import preferred_terms, soft_spread_constraints
from .skew import domain_counts

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...framework.definitions.arrays import Ints
    from ...framework.index.cluster import Cluster
    from ...framework.rules.spread import SpreadConstraint
    from ...framework.state.state import State


@cached(Dependency.STRUCTURE, key=lambda cluster, pod: cluster.pods[pod].cls_ignoring_claims)
def has_soft_constraints(cluster: Cluster, pod: int) -> bool:
    """Whether a pod states a preference, or does not tolerate a PreferNoSchedule taint."""
    has_node_scores = (
        _raw_scores(cluster, pod, name).any() for name in (names.NODE_AFFINITY, names.TAINT_TOLERATION)
    )
    return bool(_declared_spread(cluster, pod)) or any(preferred_terms(cluster, pod)) or any(has_node_scores)


def unmet_soft_constraints(cluster: Cluster, end: State, placed: Mapping[int, int]) -> UnmetSoftConstraints:
    """Count the newly placed pods that miss each kind of soft constraint in the end state."""
    # ResourceClaims have no soft constraints, so pods that differ only in them are equivalent here.
    classes: dict[int, list[int]] = {}
    for pod in placed:
        if has_soft_constraints(cluster, pod):
            classes.setdefault(cluster.pods[pod].cls_ignoring_claims, []).append(pod)
    totals = dict.fromkeys(UnmetSoftConstraints.model_fields, 0)
    for pods in classes.values():
        pod, nodes = pods[0], np.array([placed[i] for i in pods])
        affinity = _raw_scores(cluster, pod, names.NODE_AFFINITY)
        best = affinity[framework_for(cluster, pod).static_mask(pod)].max(initial=0)
        totals["node_affinity"] += int((affinity[nodes] < best).sum())
        totals["taints"] += int((_raw_scores(cluster, pod, names.TAINT_TOLERATION)[nodes] > 0).sum())
        totals["pod_affinity"] += _missed_terms(cluster, end, pod, nodes, sign=1)
        totals["pod_anti_affinity"] += _missed_terms(cluster, end, pod, nodes, sign=-1)
        totals["topology_spread"] += _beyond_skew(cluster, end, pod, nodes)
    return UnmetSoftConstraints(**totals)


def _raw_scores(cluster: Cluster, pod: int, plugin: str) -> Ints:
    return framework_for(cluster, pod).raw_score(plugin, pod, np.arange(cluster.n_nodes))


def _declared_spread(cluster: Cluster, pod: int) -> tuple[SpreadConstraint, ...]:
    """Return the pod's ScheduleAnyway constraints, without the scheduler's defaults."""
    return (
        soft_spread_constraints(cluster, pod)
        if cluster.pods[pod].pod.spec.topology_spread_constraints
        else ()
    )


def _missed_terms(cluster: Cluster, end: State, pod: int, nodes: Ints, sign: int) -> int:
    """Count the pods on `nodes` that miss a preferred affinity (`sign` 1) or anti-affinity (-1) term."""
    missed = np.zeros(len(nodes), dtype=np.bool_)
    for term, term_sign in preferred_terms(cluster, pod):
        if term_sign == sign and (matcher := term_matcher(cluster, term)) is not None:
            domains = cluster.domains(term.topology_key)
            matches_by_domain = end.tally(matcher, domains.bins)
            matches_near_pod = domains.to_nodes(matches_by_domain)[nodes]  # in the domain of each pod's node
            own_matches = 1 if incoming_term_matches(cluster, term, pod) else 0  # the pod itself is counted
            has_other_match = matches_near_pod > own_matches
            missed |= ~has_other_match if sign > 0 else has_other_match
    return int(missed.sum())


def _beyond_skew(cluster: Cluster, end: State, pod: int, nodes: Ints) -> int:
    """Count the pods above maxSkew or without the topology key, for the constraint that has most."""
    worst = 0
    for constraint in _declared_spread(cluster, pod):
        spread = domain_counts(cluster, end, pod, constraint)
        limit = spread.minimum + constraint.max_skew
        n_new_by_domain = Counter(spread.domain_of[nodes].tolist())
        n_violating = 0
        for domain, n_new in n_new_by_domain.items():
            if domain < 0:  # the nodes lack the topology key
                n_violating += n_new
            else:
                n_violating += min(n_new, max(0, spread.counts.get(domain, 0) - limit))
        worst = max(worst, n_violating)
    return worst
