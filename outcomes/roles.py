"""Split a plan's placements into bindings, which can be made now, and nominations.

Applied alone and in order, with every victim still running, the bindings pass all filters and the rules of
their groups. The other steps remain possible after them. Source: docs/model.md, "Bindings and nominations".
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ..framework.cycle.runtime import framework_for
from ..framework.definitions.names import DYNAMIC_RESOURCES, NODE_RESOURCES_FIT
from ..framework.rules.composites import gang_of
from ..framework.state.moves import Bind, Deallocate, Leave
from ..framework.state.state import State
from .apply import apply_move, deallocate, device_rejection
from .measures.group_rules import broken_groups
from .preemptors import preemptor_by_victim

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ..framework.index.cluster import Cluster
    from ..framework.state.moves import Move
    from .outcome import Outcome

# A nomination names only the last few pods that it waits for, so that a plan's size stays linear.
_MAX_AWAITED: Final = 5


def with_roles(cluster: Cluster, outcome: Outcome, *, keeps_preemptors: bool = False) -> Outcome:
    """Return an outcome with its nominations, what they wait for, and each victim's preemptor.

    Greedy's plan `keeps_preemptors`, and so does an inadmissible one, whose victims may have no valid one.
    """
    if outcome.waits_for is not None:
        return outcome
    if not outcome.victims:
        return replace(outcome, nominations={}, waits_for={})
    return _Roles(cluster, outcome, keeps_preemptors or not outcome.admissible).outcome()


class _Roles:
    """Nominates pods until the remaining bindings are valid. A pod never becomes a binding again."""

    def __init__(self, cluster: Cluster, outcome: Outcome, keeps_preemptors: bool) -> None:
        self._cluster, self._outcome, self._keeps_preemptors = cluster, outcome, keeps_preemptors
        # The step at which each pod is bound or leaves.
        self._step = {move.pod: k for k, move in enumerate(outcome.moves) if isinstance(move, Bind | Leave)}
        # Nominated pod -> the pods that may hold it back. Equivalent pods share one list.
        self._blockers: dict[int, list[int]] = {i: [] for i in outcome.nominations if keeps_preemptors}
        self._rejected: set[int] = set()  # by a filter, for which only earlier steps matter
        self._relevant: dict[tuple[int, str], list[int]] = {}
        self._victims_on: dict[int, list[int]] = defaultdict(list)
        for victim in outcome.victims:
            self._victims_on[cluster.pods[victim].initial_node].append(victim)
        self._gangs: dict[int | None, list[int]] = defaultdict(list)
        for pod in outcome.placed:
            if (gang := gang_of(cluster, pod)) is not None:
                self._gangs[gang].append(pod)

    def outcome(self) -> Outcome:
        while True:
            state, later_moves = self._bind_now()
            n_nominated = len(self._blockers)
            preemptors = self._preemptors()
            self._nominate_groups(preemptors)
            if len(self._blockers) == n_nominated:
                self._keep_possible(state, later_moves)
            if len(self._blockers) == n_nominated:
                break
        victims: dict[int, list[int]] = {pod: [] for pod in self._outcome.placed if pod in self._blockers}
        for victim, preemptor in preemptors.items():
            if preemptor in victims:
                victims[preemptor].append(victim)
        return replace(
            self._outcome,
            nominations={pod: tuple(own) for pod, own in victims.items()},
            victims=preemptors,
            waits_for={pod: self._awaited(pod) for pod, own in victims.items() if not own},
        )

    def _preemptors(self) -> dict[int, int | None]:
        if self._keeps_preemptors:
            return dict(self._outcome.victims)
        return preemptor_by_victim(self._cluster, self._outcome.moves, frozenset(self._blockers))

    def _is_binding(self, pod: int) -> bool:
        return pod in self._outcome.placed and pod not in self._blockers

    def _bind_now(self) -> tuple[State, list[Move]]:
        """Apply the bindings, and nominate those that a filter rejects; return the state and other steps."""
        cluster, state = self._cluster, State.initial(self._cluster)
        later_moves: list[Move] = []
        for move in self._outcome.moves:
            if isinstance(move, Deallocate) and deallocate(cluster, state, [move.claim]):
                continue
            if isinstance(move, Bind) and self._is_binding(move.pod):
                # Until a step is skipped, the state is the plan's own.
                if not later_moves or (plugin := self._rejector(state, move)) is None:
                    apply_move(cluster, state, move, self._outcome.allocations)
                    continue
                self._blockers[move.pod] = self._relevant_pods(state, move, plugin)
                self._rejected.add(move.pod)
            later_moves.append(move)
        return state, later_moves

    def _nominate_groups(self, preemptors: dict[int, int | None]) -> None:
        """Nominate each gang that has a victim, and each group whose bindings alone break its rules."""
        victims_by_gang: dict[int | None, list[int]] = defaultdict(list)
        for victim, preemptor in preemptors.items():
            if preemptor is not None:
                victims_by_gang[gang_of(self._cluster, preemptor)].append(victim)
        for gang, victims in victims_by_gang.items():
            self._nominate(self._gangs[gang], victims)
        bindings = {pod: node for pod, node in self._outcome.placed.items() if pod not in self._blockers}
        for group in broken_groups(self._cluster, bindings, ()):
            self._nominate(group.members, [pod for pod in group.members if self._is_later(pod)])

    def _keep_possible(self, state: State, later_moves: list[Move]) -> None:
        """Apply the later steps, and nominate the bindings that block one for good by coming before it."""
        cluster, outcome = self._cluster, self._outcome
        bindings = [pod for pod in outcome.placed if pod not in self._blockers]
        last_binding = max(map(self._step.__getitem__, bindings), default=-1)
        blocked: dict[Bind, str] = {}

        def try_binding(move: Bind) -> bool:
            blocked.pop(move, None)
            if (plugin := self._rejector(state, move)) is None:
                apply_move(cluster, state, move, outcome.allocations)
            else:
                blocked[move] = plugin
            return plugin is None

        for move in later_moves:
            if isinstance(move, Deallocate):
                deallocate(cluster, state, [move.claim])
            elif not isinstance(move, Bind):
                if cluster.pods[move.pod].initial_node >= 0:
                    apply_move(cluster, state, move)
            elif self._step[move.pod] > last_binding and move.pod in outcome.placed and not blocked:
                return  # the state is the plan's own again
            elif move.pod in outcome.placed:
                try_binding(move)
        while sum(map(try_binding, list(blocked))):
            pass
        n_nominated = len(self._blockers)
        for move, plugin in blocked.items():
            self._nominate_after(move.pod, self._relevant_pods(state, move, plugin))
        if blocked and len(self._blockers) == n_nominated:
            self._nominate_after(next(iter(blocked)).pod, bindings)

    def _nominate_after(self, first: int, pods: Iterable[int]) -> None:
        self._nominate((pod for pod in pods if self._step[pod] > self._step[first]), [first])

    def _nominate(self, pods: Iterable[int], blockers: list[int]) -> None:
        self._blockers.update({pod: blockers[-_MAX_AWAITED:] for pod in pods if self._is_binding(pod)})

    def _is_later(self, pod: int) -> bool:
        """Whether a pod is a victim or nominated."""
        return pod in self._blockers or pod in self._outcome.victims

    def _rejector(self, state: State, move: Bind) -> str | None:
        """Return the plugin that rejects a binding with the plan's devices, if any."""
        status = framework_for(self._cluster, move.pod).filter_node(state, move.pod, move.node)
        if not status.ok:
            return status.plugin
        is_refused = device_rejection(self._cluster, state, move.pod, move.node, self._outcome.allocations)
        return DYNAMIC_RESOURCES if is_refused else None

    def _relevant_pods(self, state: State, move: Bind, plugin_name: str) -> list[int]:
        """Return the pods of the plan whose steps can change a plugin's verdict, as far as that is known."""
        if plugin_name in (NODE_RESOURCES_FIT, DYNAMIC_RESOURCES):
            return self._victims_on[move.node]
        key = self._cluster.pods[move.pod].cls, plugin_name
        if key not in self._relevant:
            framework = framework_for(self._cluster, move.pod)
            self._relevant[key] = []
            for plugin, data in framework.pre_filter(state, move.pod).active_filters:
                if plugin.name == plugin_name and (
                    relevant := framework.relevant_pods(plugin, data, move.pod)
                ):
                    self._relevant[key] = [pod for pod in relevant.pods.tolist() if pod in self._step]
        return self._relevant[key]

    def _awaited(self, pod: int) -> tuple[int, ...]:
        """Return the victims or nominated pods for which a pod without victims of its own waits."""
        blockers, step = self._blockers[pod], self._step[pod]
        if pod in self._rejected or not blockers:
            on_node = self._victims_on[self._outcome.placed[pod]]
            for candidates in (set(on_node).intersection(blockers), blockers, on_node, self._step):
                if blockers := [i for i in candidates if self._step[i] < step and self._is_later(i)]:
                    break
        return tuple(sorted(blockers or self._outcome.victims, key=self._step.__getitem__)[-_MAX_AWAITED:])
