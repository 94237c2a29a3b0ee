"""Find the nodes that pod affinity, anti-affinity or topology spread exclude in every plan.

These are the proofs of `counting` that involve other pods. The `subject` is the pod in question, the `reason`
is its rule, and *fixed* pods are those that no plan evicts. All counts err in the pod's favour: other pending
pods may go to any domain, evictable pods may be evicted, and removing another rule may add nodes to a count.

For a spread constraint, let `low[d]` be the matching pods that cannot be evicted from the eligible nodes of
domain d, `high[d]` all matching pods that run in d, and `w` the matching pending pods. In every plan,
whichever other rules of the pod are removed, the count of d is at least `low[d]`. The minimum count is at
most `min(high) + w` over the eligible domains, or 0 if all nodes together have fewer than `minDomains`
domains. So d cannot take the pod if

`low[d] + (1 if the pod matches its own selector) - minimum > maxSkew`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from ...framework.rules.spread import constraints_of, eligible_nodes, hard_constraints, spread_matches

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.affinity import AffinityTerm
    from ...framework.index.cluster import Cluster
    from .reasons.base import Reason, Subject


class Exclusion(NamedTuple):
    """The `nodes` that a rule excludes in every plan, bool[N], and the JSON `figures` of each one."""

    nodes: Bools
    figures: Callable[[int], dict[str, Any]] = lambda _: {}


def excluded_by_affinity(subject: Subject, reason: Reason) -> Bools:
    """Return the nodes where no pod matching an affinity term of the pod runs or can be placed; bool[N]."""
    cluster, info = subject.cluster, subject.infos[0]
    term = info.terms.required_affinity[reason.facts["term"]]
    ids = cluster.domains(term.topology_key).ids
    # A pending pod that matches could be placed in any domain, and a pod that matches its own term may be the
    # first of its kind. Then only the nodes without the topology key are sure to be excluded.
    if any(_matches(term, cluster, j) for j in (info.index, *_other_pending(subject))):
        return np.asarray(ids < 0)
    occupied = {int(ids[cluster.pods[v].initial_node]) for v in cluster.bound if _matches(term, cluster, v)}
    return np.asarray((ids < 0) | ~np.isin(ids, list(occupied)))


def excluded_by_anti_affinity(subject: Subject, reason: Reason, fixed_pods: tuple[int, ...]) -> Bools:
    """Return the nodes of domains in which a fixed pod repels the pod, by a term of either one; bool[N]."""
    cluster, info = subject.cluster, subject.infos[0]
    if reason.kind == "podAntiAffinity":
        own = info.terms.required_anti_affinity[reason.facts["term"]]
        key, repelling = own.topology_key, {v for v in fixed_pods if _matches(own, cluster, v)}
    else:  # the reason lists the running pods that have the term
        key, listed = reason.facts["topologyKey"], map(cluster.pod_index.__getitem__, reason.facts["pods"])
        repelling = set(listed).intersection(fixed_pods)
    ids = cluster.domains(key).ids
    occupied = {int(ids[cluster.pods[v].initial_node]) for v in repelling}
    return np.asarray((ids >= 0) & np.isin(ids, list(occupied)))


def _matches(term: AffinityTerm, cluster: Cluster, j: int) -> bool:
    return term.matches_existing_pod(cluster.pods[j].namespace, cluster.pods[j].labels)


def _other_pending(subject: Subject) -> list[int]:
    """Return all other pods without a node, including those that no plan places."""
    subject_pods = frozenset(subject.pods)
    return [
        info.index
        for info in subject.cluster.pods
        if info.initial_node < 0 and not info.terminating and info.index not in subject_pods
    ]


def excluded_by_spread(subject: Subject, reason: Reason, fixed_pods: tuple[int, ...]) -> Exclusion | None:
    """Return the nodes that a spread constraint excludes, with `low` and the minimum as their figures.

    Return None if it is a default constraint of the scheduler, if a constraint of the pod has become soft
    through its `fallbackCriteria`, or if there is no eligible domain to give a minimum.
    """
    index = reason.facts.get("constraint")
    cluster, i = subject.cluster, subject.pods[0]
    constraint = next((c for c in hard_constraints(cluster, i) if c.index == index), None)
    if index is None or constraint is None or any(c.fallen_back for c in constraints_of(cluster, i)):
        return None
    domains, eligible = cluster.domains(constraint.topology_key), eligible_nodes(cluster, i, constraint)
    pods = cluster.pods

    def counted(candidates: tuple[int, ...], accepts: Callable[[int], bool]) -> Ints:
        counts = np.zeros(len(domains.values), dtype=np.int64)
        for v in candidates:
            d = int(domains.ids[pods[v].initial_node])
            if (
                d >= 0
                and accepts(v)
                and not pods[v].terminating
                and spread_matches(cluster, constraint, i, v)
            ):
                counts[d] += 1
        return counts

    low = counted(fixed_pods, lambda v: bool(eligible[pods[v].initial_node]))
    eligible_domains = np.unique(domains.ids[eligible])
    if len(domains.values) < constraint.min_domains:
        minimum = 0
    elif not len(eligible_domains):
        return None
    else:
        n_pending = sum(spread_matches(cluster, constraint, i, j) for j in _other_pending(subject))
        minimum = int(counted(cluster.bound, lambda v: True)[eligible_domains].min()) + n_pending
    exceeds_skew = low + int(constraint.self_match) - minimum > constraint.max_skew
    rejects = np.append(exceeds_skew, True)[domains.ids]  # a node without a domain has id -1, so gets True

    def figures(n: int) -> dict[str, Any]:
        if (d := int(domains.ids[n])) < 0:
            return {"domain": None}
        return {"domain": domains.values[d], "counted": int(low[d]), "minimum": minimum}

    return Exclusion(rejects, figures)
