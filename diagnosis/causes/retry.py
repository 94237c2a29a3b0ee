"""Lift a rule and try a pod again, with its gang. A cause names a rule only if this shows that it helps."""

from __future__ import annotations

from bisect import bisect_left
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.pdb_tracker import PdbTracker
from ...framework.cycle.reprieve_order import protected
from ...framework.cycle.runtime import framework_for
from ...framework.index.caches import recently_used
from ...framework.plugins.base import DomainFilter
from ...framework.rules.groups import group_of
from ...framework.rules.queue_preemption import pods_with_queue_class, queue_class_of
from ...framework.state.nominations import pod_priorities
from ...models.kubernetes.queueing import UNQUEUED
from ...runtime.deadline import NEVER
from .gang_start import GangStart, shape_of
from .lift import NOTHING, Lift
from .pod_filters import filters_of
from .retry_budget import RetryBudget

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.plugins.base import FilterPlugin
    from ...framework.state.state import State
    from ...runtime.deadline import Deadline
    from .pod_filters import PodFilters

_MAX_STATES: Final = 32
_MAX_FILTERS: Final = 8
_MAX_FORKS: Final = 50


class Retry:
    """Retries in one state, which must not change. Each method may raise `BudgetSpentError`.

    `among` is as in `root_causes`. A pod that is moved to these nodes preempts nothing.
    """

    def __init__(self, state: State, among: Bools | None = None, deadline: Deadline = NEVER) -> None:
        self.state, self.cluster, self.among = state, state.cluster, among
        self.budget = RetryBudget(state.cluster, deadline)
        self._states: dict[frozenset[int], State] = {}
        self._victims: dict[Hashable, frozenset[int]] = {}
        self._equal_victims: dict[frozenset[int], frozenset[int]] = {}
        self._differences: dict[tuple[frozenset[int], frozenset[int]], frozenset[int]] = {}
        self._sorted: dict[frozenset[int], Ints] = {}
        self._shapes: dict[int, Hashable] = {}
        self._starts: dict[Hashable, bool] = {}
        self._filters: dict[tuple[int, int], PodFilters | None] = {}  # by pod and state version

    def filters(self, i: int, state: State, lift: Lift = NOTHING) -> PodFilters | None:
        """Return pod i's filters in its state or one `without` some pods. Retries share their verdicts."""
        plain = recently_used(
            self._filters, (i, state.version), lambda: filters_of(state, i, self.among), _MAX_FILTERS
        )
        return plain and plain.lifted(lift)

    def nodes_alone(self, i: int, lift: Lift) -> Bools:
        """Return nodes that take pod i, regardless of its group.

        A single pod preempts only on its own node, so pods elsewhere still count for spread and affinity.
        """
        self.budget.spend_on_filters()
        after, in_place = self.without(lift.gone), lift._replace(gone=frozenset())
        is_local = lift.gone and group_of(self.cluster, i) is None
        filters = self.filters(i, self.state, in_place) if is_local else None
        across = [each for each in filters.rules if isinstance(each, DomainFilter)] if filters else []
        others = (
            in_place._replace(filters=lift.filters.union(each.name for each in across))
            if across
            else in_place
        )
        rest = self.filters(i, after, others)
        if rest is None or framework_for(self.cluster, i).binding_error(after, i) is not None:
            return np.zeros(self.cluster.n_nodes, dtype=np.bool_)
        nodes = rest.feasible()
        for plugin in across:
            assert filters is not None
            passing = filters.passing(plugin, nodes)
            nodes = passing | self._passing_after(filters, plugin, nodes & ~passing, after)
        return nodes

    def _passing_after(self, filters: PodFilters, plugin: FilterPlugin, nodes: Bools, after: State) -> Bools:
        """Return some of the `nodes` that pass a filter once they alone have changed as in another state."""
        state, data, passing = self.state, filters.data[plugin], np.zeros_like(nodes)
        if np.count_nonzero(nodes) and (concerned := plugin.concerned(data)) is not None:
            self.budget.spend_on_copy()
            hosts = state.node_of[concerned][after.node_of[concerned] < 0]
            hosts = hosts[hosts >= 0]
            for n in sorted(set(hosts[nodes[hosts]].tolist()))[:_MAX_FORKS]:
                self.budget.spend(len(state.pods_on(n)))
                fork = plugin.fork(data, state, filters.pod, n)
                for j in (j for j in state.pods_on(n) if after.node_of[j] < 0):
                    plugin.remove(fork, j)
                passing[n] = not plugin.check(fork)
        return passing

    def nodes(self, i: int, lift: Lift) -> Bools:
        """Return the nodes that take pod i; none unless its group can start."""
        nodes = self.nodes_alone(i, lift)
        if not np.count_nonzero(nodes) or (group := group_of(self.cluster, i)) is None:
            return nodes
        if group.index not in self._shapes:
            self._shapes[group.index] = shape_of(self.state, group)
        key = self._shapes[group.index], lift
        if key not in self._starts:
            self._starts[key] = GangStart(self.without(lift.gone), group, lift, self.budget).succeeds(
                self.among
            )
        return nodes & self._starts[key]

    def fits(self, i: int, lift: Lift) -> bool:
        """Whether pod i gets a node, and its group starts."""
        return bool(np.count_nonzero(self.nodes(i, lift)))

    def helps(self, i: int, lift: Lift) -> bool:
        """Whether pod i then fits as it is, or by a preemption that does not suffice now."""
        if self.fits(i, lift):
            return True
        if not (gone := self.victims_of(i)):
            return False
        return self.fits(i, lift._replace(gone=gone)) and not self.fits(i, Lift(gone))

    def victims_of(self, i: int) -> frozenset[int]:
        """Return the running pods that kube-scheduler or its queue may preempt for pod i."""
        info, cluster = self.cluster.pods[i], self.cluster
        if not info.preempts or self.among is not None or cluster.snapshot.limits.evictions == 0:
            return frozenset()
        queueing = info.pod.spec.queueing or UNQUEUED
        victims = self.victims(min(info.priority, queueing.evicts_below), info.priority)
        if not queueing.preempts:
            return victims
        if (victims, queueing.preempts) not in self._victims:
            queued = pods_with_queue_class(cluster)
            self.budget.spend(len(victims) + len(queued))
            self._victims[victims, queueing.preempts] = victims.union(
                j
                for j in queued
                if queue_class_of(cluster, j) in queueing.preempts and self.state.node_of[j] >= 0
            )
        return self._victims[victims, queueing.preempts]

    def victims(self, priority: int, guard: int) -> frozenset[int]:
        """Return the running pods below a priority that a preemptor may evict, if it passes a guard."""
        cluster, (running, priorities) = self.cluster, self._running
        n_lower = bisect_left(priorities, priority)
        key = n_lower, bisect_left(self.guards, guard + 1)  # many priorities have the same victims
        if key not in self._victims:
            self.budget.spend(n_lower)
            lower = running[:n_lower][::-1]
            victims = frozenset(lower) - protected(cluster, self.state, lower, guard, self.tracker)
            # Equal sets are one object, so that comparing them reads no pod.
            self._victims[key] = self._equal_victims.setdefault(victims, victims)
        return self._victims[key]

    def guarded(self, priority: int, guard: int) -> frozenset[int]:
        """Return those `victims` that a preemptor may evict only if it passes a guard."""
        with_guard, without = key = self.victims(priority, guard), self.victims(priority, priority)
        return recently_used(self._differences, key, lambda: with_guard - without, _MAX_STATES)

    def on_nodes(self, pods: frozenset[int], nodes: Bools) -> list[int]:
        """Return those of some pods that are on some nodes, or else all, as they block from elsewhere."""
        self.budget.spend(len(pods) // 4)
        numbers = recently_used(
            self._sorted, pods, lambda: np.sort(np.fromiter(pods, dtype=np.int64)), _MAX_STATES
        )
        on_nodes: list[int] = numbers[nodes[self.state.node_of[numbers]]].tolist() or numbers.tolist()
        return on_nodes

    @cached_property
    def guards(self) -> list[int]:
        """The distinct guards (KEP-4664) of the input's running pods, in ascending order."""
        guards = {self.cluster.pods[j].min_priority_to_violate_pdb for j in self.cluster.bound}
        return sorted(guard for guard in guards if guard is not None)

    @cached_property
    def evicted(self) -> frozenset[int]:
        """The victims of the round so far."""
        state, pods = self.state, self.cluster.pods
        has_left = ((state.node_of < 0) | state.terminating).tolist()
        return frozenset(j for j in self.cluster.bound if has_left[j] and not pods[j].terminating)

    @cached_property
    def tracker(self) -> PdbTracker:
        """The PDBs and limits, of which those victims have used up a part."""
        tracker = PdbTracker(self.cluster)
        tracker.charge(self.evicted)
        tracker.count_evictions(sorted(self.evicted))
        return tracker

    @cached_property
    def _running(self) -> tuple[list[int], list[int]]:
        """The pods of the input that still run, the least important first, and their priorities."""
        pods, evicted, priorities = self.cluster.pods, self.evicted, pod_priorities(self.cluster)
        running = np.array(
            [j for j in reversed(self.cluster.bound) if j not in evicted and not pods[j].terminating],
            dtype=np.int64,
        )
        running = running[priorities[running].argsort(kind="stable")]
        return running.tolist(), priorities[running].tolist()

    def without(self, gone: frozenset[int]) -> State:
        """Return the state after some pods have left. Do not modify it."""

        def build() -> State:
            self.budget.spend_on_copy(len(gone))
            state, pods = self.state.copy(), sorted(gone)
            state.remove_in_dry_run(pods)
            if state.claims is not None:
                for j in pods:
                    state.claims.remove(j)
            return state

        return recently_used(self._states, gone, build, _MAX_STATES) if gone else self.state
