"""Bound how far the minimum of a spread constraint can rise, given capacity and the spread over other keys.

Take zones of 32, 32 and 16 nodes, and maxSkew 1 over zones and over hosts. No node gets a second pod before
every node has one, but the large zones cannot get more than 17 before the small one does. So the minimum over
hosts stays 0 in every order, although a final placement with two pods on some nodes would satisfy both.

A *chain* is some constraints of one class that count the same pods on the same nodes, and whose domains nest.
Its *carriers* are the pending pods that have all of them, and count themselves. While no minimum has exceeded
its *threshold*, the carriers and running pods of a domain number at most `threshold + maxSkew`, or as many as
ran there. A threshold starts at the present minimum. It rises for as long as every domain could reach the new
value within these limits, with the help of the other matching pods, which may go anywhere. No minimum passes
its final threshold, since the first to do so would have been reached within the limits.

For one key, linear rows need this bound only if running pods exceed its maxSkew.

Source: kube-scheduler 1.34.1 podtopologyspread/filtering.go.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ..framework.cycle.runtime import framework_for
from ..framework.definitions.resources import CPU, MEMORY
from ..framework.index.caches import Dependency, cached
from ..framework.plugins.node_resources_fit import resource_demand
from ..framework.rules.queue_preemption import pods_with_queue_class
from ..framework.rules.spread import count_matcher, eligible_nodes, group_key, hard_constraints
from ..framework.state.nominations import pod_priorities
from ..framework.state.state import State
from ..models.lazy_dataclass import dataclass
from ..runtime.checkpoints import checkpoint

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Mapping, Sequence

    from ..framework.definitions.arrays import Ints
    from ..framework.index.cluster import Cluster
    from ..framework.rules.spread import SpreadConstraint


@cached(Dependency.STRUCTURE)
def highest_minima(cluster: Cluster) -> Mapping[Hashable, int]:
    """Return the highest minimum that any order of steps reaches, by the `group_key` of a hard constraint.

    A constraint is omitted if the number of its pods alone limits it as much. All nodes must exist, and no
    pod may move.
    """
    round_ = _Round(cluster)
    classes: dict[int, list[int]] = defaultdict(list)
    for i in cluster.pending:
        classes[cluster.pods[i].cls_ignoring_claims].append(i)
    # The keys of constraints that count the same pods -> those constraints, and the classes that have them.
    candidates: dict[tuple[Hashable, ...], tuple[list[SpreadConstraint], list[list[int]]]] = {}
    for pods in classes.values():
        constraints = hard_constraints(cluster, pods[0])
        if len(constraints) < 2 and not any(map(round_.is_large_and_skewed, constraints)):
            continue
        by_scope = defaultdict(list)
        for each in constraints:
            if each.self_match and each.counting_selector:
                by_scope[each.selector, eligible_nodes(cluster, pods[0], each).tobytes()].append(each)
        for own in by_scope.values():
            keys = tuple(group_key(cluster, pods[0], each) for each in own)
            candidates.setdefault(keys, (own, []))[1].append(pods)
    minima: dict[Hashable, int] = {}
    for own, carriers in candidates.values():
        for constraint, highest in round_.final_thresholds(own, carriers):
            key = group_key(cluster, carriers[0][0], constraint)
            minima[key] = min(highest, minima.get(key, highest))
    return minima


@dataclass
class _Level:
    """One constraint of a chain. `parent` maps the domains of the level below to its own, numbered from 0."""

    constraint: SpreadConstraint
    parent: Ints
    running: Ints
    fixed: Ints
    threshold: int

    @property
    def limit(self) -> Ints:
        """The most carriers and running pods in each domain."""
        return np.maximum(self.running, self.threshold + self.constraint.max_skew)


def _sums(parent: Ints, amounts: Ints) -> Ints:
    return np.bincount(parent, amounts).astype(np.int64)


class _Round:
    """What all chains of a round share."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster

    @cached_property
    def _state(self) -> State:
        return State.initial(self._cluster)

    @cached_property
    def _is_fixed(self) -> np.typing.NDArray[np.bool_]:
        """Whether each pod runs, and no pending pod could take its place."""
        cluster, state = self._cluster, self._state
        is_fixed = (
            (state.node_of >= 0) & ~state.terminating & (pod_priorities(cluster) >= max(cluster.levels))
        )
        is_fixed[list(pods_with_queue_class(cluster))] = False
        return np.asarray(is_fixed)

    @cached_property
    def _max_free(self) -> tuple[Ints, Ints]:
        """Each node's resources and pod slots beside its fixed pods."""
        cluster, fixed = self._cluster, np.flatnonzero(self._is_fixed)
        free, nodes = cluster.allocatable.copy(), self._state.node_of[fixed]
        np.subtract.at(free.T, nodes, cluster.usage[fixed])
        return free, cluster.allowed_pods - np.bincount(nodes, minlength=cluster.n_nodes)

    def _max_copies(self, pods: Sequence[int]) -> Ints:
        """Return the most pods of a class on each node, by CPU and memory: devices may provide the rest."""
        cluster, (free, slots) = self._cluster, self._max_free
        copies = framework_for(cluster, pods[0]).static_mask(pods[0]) * len(pods)
        if (demand := resource_demand(cluster, pods[0])) is not None:
            for limit in (slots, *(free[r] // demand[r] for r in (CPU, MEMORY) if demand[r])):
                copies = np.minimum(copies, np.maximum(limit, 0))
        return np.asarray(copies, dtype=np.int64)

    def is_large_and_skewed(self, constraint: SpreadConstraint) -> bool:
        """Whether the mean count exceeds a domain's nodes, and running pods exceed maxSkew. All nodes count.

        A domain seldom limits a smaller workload, and thousands of those would take seconds.
        """
        cluster, matcher = self._cluster, count_matcher(self._cluster, constraint)
        ids = cluster.domains(constraint.topology_key).ids
        if matcher is None or not len(sizes := np.bincount(ids + 1)[1:]):
            return False
        nodes = self._state.node_of[cluster.matched_pods(matcher)]
        counts = np.bincount(ids[nodes[nodes >= 0]] + 1, minlength=len(sizes) + 1)[1:]
        return bool(len(nodes) // len(sizes) > sizes.min() and np.ptp(counts) > constraint.max_skew)

    def final_thresholds(
        self, constraints: Sequence[SpreadConstraint], carriers: Sequence[Sequence[int]]
    ) -> Iterator[tuple[SpreadConstraint, int]]:
        """Yield the constraints of a chain whose minimum stays below the mean count, with its bound."""
        cluster, state, first = self._cluster, self._state, constraints[0]
        matcher = count_matcher(cluster, first)
        assert matcher is not None
        pods = cluster.matched_pods(matcher)
        pods, is_eligible = pods[~state.terminating[pods]], eligible_nodes(cluster, carriers[0][0], first)
        nodes = np.flatnonzero(is_eligible)
        ids = [
            np.unique(cluster.domains(c.topology_key).ids[nodes], return_inverse=True)[1] for c in constraints
        ]
        if not len(nodes):
            return
        is_skewed = any(map(self.is_large_and_skewed, constraints))
        if not is_skewed and (len(ids) < 2 or len(pods) <= max(each.max() for each in ids)):
            return  # there is one key, or a domain of the finest stays empty
        checkpoint(1 + cluster.n_nodes // 16)

        def on_nodes(some: Ints) -> Ints:
            return np.bincount(state.node_of[some], minlength=cluster.n_nodes)[nodes]

        running, fixed = on_nodes(pods[state.node_of[pods] >= 0]), on_nodes(pods[self._is_fixed[pods]])
        levels: list[_Level] = []
        below = np.arange(len(nodes))
        for constraint, domain in sorted(zip(constraints, ids, strict=True), key=lambda pair: -pair[1].max()):
            parent = np.zeros(below.max() + 1, dtype=np.int64)
            parent[below] = domain
            if np.array_equal(parent[below], domain):  # otherwise its domains do not nest, so it is left out
                counts, has_minimum = _sums(domain, running), domain.max() + 1 >= constraint.min_domains
                threshold = int(counts.min()) if has_minimum else 0
                levels.append(_Level(constraint, parent, counts, _sums(domain, fixed), threshold))
                below = domain
        n_pending = int(np.isin(pods, cluster.pending).sum())
        n_others = n_pending - sum(map(len, carriers))
        max_counts = running + sum(self._max_copies(each)[nodes] for each in carriers)
        means = [(int(running.sum()) + n_pending) // len(level.running) for level in levels]
        while sum(_raise(levels, k, max_counts, n_others, mean) for k, mean in enumerate(means)):
            checkpoint(1 + cluster.n_nodes // 16)
        for level, mean in zip(levels, means, strict=True):
            if level.threshold < mean and (is_skewed or len(levels) > 1):
                yield level.constraint, level.threshold


def _raise(levels: Sequence[_Level], k: int, max_counts: Ints, n_others: int, mean: int) -> bool:
    """Raise one threshold as far as the others allow, up to the `mean`; return whether it rose."""
    level = levels[k]
    if len(level.running) < level.constraint.min_domains:
        return False
    for finer in levels[:k]:
        max_counts = np.minimum(_sums(finer.parent, max_counts), finer.limit)
    max_counts = _sums(level.parent, max_counts)

    def is_out_of_reach(target: int) -> bool:
        # Pods beyond the target do not help, but fixed ones use up the limits of coarser domains.
        useful, surplus = np.minimum(max_counts, target), np.maximum(level.fixed - target, 0)
        for coarser in levels[k + 1 :]:
            surplus = _sums(coarser.parent, surplus)
            useful = np.minimum(_sums(coarser.parent, useful), coarser.limit - surplus)
        return target * len(level.running) - int(useful.sum()) > n_others

    rise = bisect_left(range(level.threshold + 1, mean + 1), True, key=is_out_of_reach)
    level.threshold += rise
    return rise > 0
