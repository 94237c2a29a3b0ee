"""Translate anti-affinity, host ports and topology spread into the counters of local search."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

import numpy as np

from ...encoders.topology_spread import spread_groups
from ...framework.index.ports import conflict
from ...framework.rules.affinity_groups import term_groups, term_matcher
from ...framework.rules.spread import fallen_back_constraints, hard_constraints
from ...models.kubernetes.node import HOSTNAME
from .items import Rules, Spread

if TYPE_CHECKING:
    from collections.abc import Iterator

    from numpy.typing import NDArray

    from ...encoders.problem import Problem
    from ...framework.vocabulary.arrays import Bools


def rules_by_pod(problem: Problem, fallback_weight: int) -> dict[int, Rules]:
    """Return the rules of each pod class and victim class that has any, by its representative pod."""
    cluster = problem.cluster
    found: dict[int, Rules] = defaultdict(Rules)
    pending = [c.pod for c in problem.classes]
    pods = np.array([*pending, *(v.pod for v in problem.victims)], dtype=np.int64)
    fixed = np.array(problem.fixed_pods, dtype=np.int64)
    for _, ids, one, other in conflicts(problem):
        if not (one | other)[cluster.unit_of[pending]].any():
            continue
        domain = ids.tolist()
        for marking, avoiding in (
            [(one, other)] if np.array_equal(one, other) else [(one, other), (other, one)]
        ):
            taken = ids[problem.state.node_of[fixed[marking[cluster.unit_of[fixed]]]]]
            tally = np.bincount(taken[taken >= 0], minlength=max(domain) + 2).tolist(), domain
            for pod in pods[marking[cluster.unit_of[pods]]].tolist():
                found[pod].marks.append(tally)
            for pod in pods[avoiding[cluster.unit_of[pods]]].tolist():
                found[pod].avoids.append(tally)
    kinds = (hard_constraints, 0), (fallen_back_constraints, fallback_weight)
    for group, weight in (
        (group, weight) for kind, weight in kinds for group in spread_groups(problem, kind)
    ):
        ids = np.where(group.eligible, group.domain_of, -1)
        totals = np.bincount(ids[ids >= 0], group.matching.fixed[ids >= 0])
        counts = {d: int(totals[d]) for d in group.domains}
        spread = Spread(
            ids.tolist(), counts, group.constraint.max_skew, from_zero=group.counts_from_zero, weight=weight
        )
        matching = {c.pod for c in group.matching.classes} | {v.pod for v in group.matching.victims}
        carriers = {c.pod for c in group.carriers}
        for pod in matching | carriers:
            found[pod].spreads.append((spread, int(pod in matching), int(pod in carriers)))
    return dict(found)


def conflicts(problem: Problem) -> Iterator[tuple[str, NDArray[np.int32], Bools, Bools]]:
    """Yield a topology key, each node's domain, and two sets of count classes that must not share one."""
    cluster = problem.cluster
    for group in term_groups(cluster, "required_anti_affinity"):
        if (matcher := term_matcher(cluster, group.term)) is not None:
            yield (
                group.term.topology_key,
                cluster.domains(group.term.topology_key).ids,
                group.carriers.weights > 0,
                matcher.weights > 0,
            )
    used = [cluster.pods[i].ports for i in cluster.unit_pods]
    for ports in dict.fromkeys(cluster.pods[c.pod].ports for c in problem.classes):
        if ports:
            same, clashing = [ports == other for other in used], [conflict(ports, other) for other in used]
            yield HOSTNAME, np.arange(cluster.n_nodes, dtype=np.int32), np.array(same), np.array(clashing)
