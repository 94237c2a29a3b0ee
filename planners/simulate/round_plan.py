"""Index a round's plan by pod, so that a simulation can apply it one pod or group at a time."""

from __future__ import annotations

from functools import cached_property
from itertools import takewhile
from typing import TYPE_CHECKING

from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.plugins.base import Scope
from ...framework.state.moves import Bind, Leave
from ...framework.state.state import State
from ...simulation.rejectors import group_rejectors
from .awaited_victims import awaited_victims

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ...framework.index.group_names import UnitName
    from ...framework.queue.queued_pod import QueuedPod
    from ...models.plan import Unschedulable
    from ...outcomes.outcome import SolvedRound


class RoundPlan:
    """The decisions of a round, by the pod's key. `groups` has the group or tree of each pod that has one.

    Greedy may bind a pod and then preempt it for one that is later in the queue. If the plan is applied
    `in_turns`, that binding happens too. Such a plan `is_spent` after its first placement, because the
    preemptor's victims omit that pod.
    """

    def __init__(self, solved: SolvedRound, groups: Mapping[str, UnitName], *, in_turns: bool) -> None:
        plan = solved.plan
        self.solved = solved
        self.groups = groups
        self.victims = awaited_victims(solved)
        self.is_spent = False
        self._undone = _undone_bindings(solved) if in_turns else {}
        if self._undone and self._depends_on_order:
            self._undone = {}
        self._pending = {entry.pod: entry for entry in plan.unschedulable if entry.pod not in self._undone}
        self.unblocked = [entry.pod for entry in plan.unschedulable if not entry.blocked_by]
        self.allocations = solved.outcome.allocations
        self._targets = self._undone | {binding.pod: binding.node for binding in plan.bindings}
        self._targets |= {nomination.pod: nomination.node for nomination in plan.nominations}
        self.placed = {key: position for position, key in enumerate(self._targets)}
        self.claims_to_release = [step.deallocate for step in plan.steps if step.deallocate is not None]

    @cached_property
    def initial_state(self) -> State:
        """The state before the plan."""
        return State.initial(self.solved.cluster)

    def diagnosis(self, item: QueuedPod) -> Unschedulable | None:
        """Return why a pod stays pending; None if it does not."""
        return self._pending.get(item.key)

    def awaited(self, members: Collection[str]) -> Collection[str]:
        """Return the plugins whose events retry a pending group."""
        cluster = self.solved.cluster
        return group_rejectors(cluster, self.initial_state, (cluster.pod_index[key] for key in members))

    def verdict(self, key: str) -> None:
        """Return None: each pending pod has an attempt of its own."""

    def take_targets(self, keys: Collection[str]) -> dict[str, str]:
        """Remove and return the nodes of those pods that are placed, in the plan's order."""
        placed = sorted((key for key in keys if key in self._targets), key=self.placed.__getitem__)
        self.is_spent = bool(placed and self._undone)
        return {key: self._targets.pop(key) for key in placed}

    def prerequisites(self, keys: Collection[str]) -> list[str]:
        """Return the remaining placed pods up to the last of these, in whole groups, if the order matters.

        It does if a filter depends on it, or if they need the capacity of another pod's victims.
        """
        missing = {key for key in keys if key in self._targets}
        preemptors = {pod for key in missing for pod in self._preemptors_for(key)}
        if not missing or (preemptors <= missing and not self._depends_on_order):
            return []
        missing |= preemptors
        found = dict.fromkeys(keys)
        for key in self._targets:
            if key not in found and key not in self._undone:
                name = self.groups.get(key)
                unit = [key] if name is None else [pod for pod, other in self.groups.items() if other == name]
                found.update(dict.fromkeys(unit))
                missing.update(pod for pod in unit if pod in self._targets)
            missing.discard(key)
            if not missing:
                break
        return list(found)[len(keys) :]

    def _preemptors_for(self, key: str) -> list[str]:
        """Return the remaining preemptors that evict a pod's awaited victims, or precede it on its node."""
        if not (awaited := set(self.victims.awaited_by_pod.get(key, ()))):
            return []
        node, position = self._targets[key], self.placed[key]
        return [
            pod
            for pod, victims in self.victims.preempted_by_pod.items()
            if pod in self._targets
            if awaited.intersection(victims) or (self._targets[pod] == node and self.placed[pod] < position)
        ]

    @cached_property
    def _depends_on_order(self) -> bool:
        """Whether a filter reads other pods for more than their resources."""
        cluster, state = self.solved.cluster, self.initial_state
        return any(
            plugin.scope is not Scope.NODE and plugin.name != names.NODE_RESOURCES_FIT
            for i in {cluster.pods[i].cls: i for i in self.solved.outcome.placed}.values()
            for plugin, _ in framework_for(cluster, i).filter_all(state, i).cycle_state.active_filters
        )


def _undone_bindings(solved: SolvedRound) -> dict[str, str]:
    """Return the nodes of the pods that a plan binds before any victim leaves, and evicts again."""
    cluster, outcome = solved.cluster, solved.outcome
    undone = [
        move
        for move in takewhile(lambda move: not isinstance(move, Leave), outcome.moves)
        if isinstance(move, Bind) and move.pod not in outcome.placed
    ]
    if any(cluster.pods[move.pod].pod.spec.resource_claims for move in undone):
        return {}  # the plan has no allocations for them
    return {cluster.pods[move.pod].key: cluster.node_names[move.node] for move in undone}
