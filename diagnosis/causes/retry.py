"""Lift a rule and try a pod again, with its gang. A cause names a rule only if this shows that it helps."""

from __future__ import annotations

from bisect import bisect_left
from functools import cached_property
from typing import TYPE_CHECKING, Final

from ...framework.cycle.pdb_tracker import PdbTracker
from ...framework.cycle.reprieve_order import protected
from ...framework.index.caches import recently_used
from ...framework.rules.groups import group_of
from ...framework.rules.queue_preemption import pods_with_queue_class, queue_class_of
from ...models.kubernetes.queueing import UNQUEUED
from .gang_start import GangStart
from .lift import Lift
from .pod_filters import feasible_nodes
from .retry_budget import RetryBudget

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ...framework.definitions.arrays import Bools
    from ...framework.state.state import State

_MAX_STATES: Final = 32


class Retry:
    """Retries in one state, which must not change. Each method may raise `BudgetSpentError`.

    `among` is as in `root_causes`. A pod that is moved to these nodes preempts nothing.
    """

    def __init__(self, state: State, among: Bools | None = None) -> None:
        self.state, self.cluster, self.among = state, state.cluster, among
        self.budget = RetryBudget(state.cluster)
        self._states: dict[frozenset[int], State] = {}
        self._victims: dict[Hashable, frozenset[int]] = {}
        self._starts: dict[tuple[int, Lift], bool] = {}

    def nodes_alone(self, i: int, lift: Lift) -> Bools:
        """Return the nodes that take pod i, regardless of its group."""
        self.budget.spend_on_filters()
        return feasible_nodes(self.without(lift.gone), i, self.among, lift)

    def nodes(self, i: int, lift: Lift) -> Bools:
        """Return the nodes that take pod i; none unless its group can start."""
        nodes = self.nodes_alone(i, lift)
        if not nodes.any() or (group := group_of(self.cluster, i)) is None:
            return nodes
        if (group.index, lift) not in self._starts:
            start = GangStart(self.without(lift.gone), group, lift, self.budget)
            self._starts[group.index, lift] = start.succeeds(self.among)
        return nodes & self._starts[group.index, lift]

    def fits(self, i: int, lift: Lift) -> bool:
        """Whether pod i gets a node, and its group starts."""
        return bool(self.nodes(i, lift).any())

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
        cluster, running = self.cluster, self._running
        n_lower = bisect_left(running, priority, key=lambda j: cluster.pods[j].priority)
        key = n_lower, bisect_left(self.guards, guard + 1)  # many priorities have the same victims
        if key not in self._victims:
            self.budget.spend(n_lower)
            lower = running[:n_lower][::-1]
            self._victims[key] = frozenset(lower) - protected(cluster, self.state, lower, guard, self.tracker)
        return self._victims[key]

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
    def _running(self) -> list[int]:
        """The pods of the input that still run, the least important first."""
        pods, evicted = self.cluster.pods, self.evicted
        running = (j for j in reversed(self.cluster.bound) if j not in evicted and not pods[j].terminating)
        return sorted(running, key=lambda j: pods[j].priority)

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
