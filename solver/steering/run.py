"""A *steered run*: kube-scheduler's cycles, with the order, the nodes and the devices taken from a `Guide`.

A pod or group preempts only if it fits nowhere, and its victims are those of the real dry run. They leave at
once, and the preemptor binds. A preemption that would make the plan inadmissible is not made.

A *unit* is the pods of one cycle: a single pod, or members of one group or tree.
"""

from __future__ import annotations

from collections import Counter
from copy import copy
from itertools import groupby
from typing import TYPE_CHECKING, Final, NamedTuple

from ...framework.cycle.cycle import find_node
from ...framework.cycle.equivalent_pods import equivalence_key
from ...framework.cycle.pdb_tracker import PdbTracker
from ...framework.cycle.preemption import preempt
from ...framework.cycle.runtime import framework_for
from ...framework.rules.composites import gang_of
from ...framework.rules.eviction_units import eviction_units
from ...framework.rules.groups import Group, group_of
from ...framework.rules.rights import is_preemptor
from ...framework.state.moves import Bind, Deallocate, Leave, Mark, bound_nodes
from ...framework.state.state import NO_ALLOCATIONS, State
from ...framework.workload.units import group_in_cycle, scheduling_units
from ...outcomes.apply import apply_move, apply_moves, deallocate, device_rejection, fits, new_allocations
from ...outcomes.default_limits import default_limits
from ...outcomes.measures.group_rules import broken_groups
from ...outcomes.objective import end_state
from ...outcomes.outcome import Outcome
from ...outcomes.preemptors import preemptor_by_victim
from ...outcomes.rights.obstacles import free_devices
from ...runtime.checkpoints import checkpoint
from ...runtime.deadline import NEVER

if TYPE_CHECKING:
    from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence

    from ...framework.dra.allocation import Allocation
    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move
    from ...framework.workload.outcome import GroupCycle
    from ...runtime.deadline import Deadline

# How often the units that could not follow their guide are tried.
_MAX_PASSES: Final = 6
# The work that one cycle reports to `checkpoint`.
_CYCLE_WORK: Final = 64


class Guide(NamedTuple):
    """The node of each pod, in the order of their cycles, their devices, and the idle claims to free."""

    nodes: Mapping[int, int]
    allocations: Mapping[str, Allocation] = NO_ALLOCATIONS
    deallocated: Sequence[int] = ()

    @classmethod
    def of(cls, outcome: Outcome) -> Guide:
        """Return the choices of a plan."""
        nodes = {pod: node for pod, node in bound_nodes(outcome.moves).items() if pod in outcome.placed}
        return cls(nodes, outcome.allocations, [m.claim for m in outcome.moves if isinstance(m, Deallocate)])


def unit_key(cluster: Cluster, pod: int) -> int:
    """Return a number that the pods of one cycle share."""
    return pod if (group := group_in_cycle(cluster, pod)) is None else ~group.index


def units_by_priority(cluster: Cluster, pods: Iterable[int]) -> list[list[int]]:
    """Gather pods into units, the highest priority first and otherwise in the given order."""
    units: dict[int, list[int]] = {}
    for pod in sorted(pods, key=lambda pod: -cluster.pods[pod].priority):
        units.setdefault(unit_key(cluster, pod), []).append(pod)
    return list(units.values())


class SteeredRun:
    """A run so far. It attempts no cycle after its deadline. `victims_of` is by the first pod of a unit.

    kube-scheduler starts a gang at its quorum, and preempts for further members afterwards. No plan may, so a
    run does so only for the members on the `late_nodes`, if any are given.
    """

    def __init__(
        self, cluster: Cluster, guide: Guide, deadline: Deadline = NEVER, late_nodes: Collection[int] = ()
    ) -> None:
        self._cluster, self.guide, self._deadline = cluster, guide, deadline
        self._late_nodes = late_nodes
        self.state, self.pdb_tracker = State.initial(cluster), PdbTracker(cluster)
        self.moves: list[Move] = deallocate(cluster, self.state, guide.deallocated)
        self.placed: dict[int, int] = {}
        self.victims: set[int] = set()
        self.victims_of: dict[int, Sequence[int]] = {}
        self._capped: Counter[int] = Counter()  # the evictions that each default limit has counted
        self._last_free_node: dict[int, int] = {}  # by class; such a node shows that a pod may not preempt
        self._together = {
            i: each.evicted_together for each in eviction_units(cluster) for i in each.evicted_together
        }

    def branch(self, guide: Guide) -> SteeredRun:
        """Return an independent copy that continues with another guide."""
        other = copy(self)
        other.guide, other.state = guide, self.state.copy()
        other.moves = [*self.moves, *deallocate(self._cluster, other.state, guide.deallocated)]
        other.placed, other.victims, other.victims_of = (
            dict(self.placed),
            set(self.victims),
            dict(self.victims_of),
        )
        other.pdb_tracker, other._capped = PdbTracker(self._cluster), Counter()  # noqa: SLF001
        for victims in self.victims_of.values():
            other.charge_pdbs(victims)
        return other

    def charge_pdbs(self, victims: Sequence[int]) -> None:
        """Count some victims against their PDBs and the limits on evictions."""
        self.pdb_tracker.count_evictions(victims)
        self._capped.update(cap for v in victims for cap in default_limits(self._cluster).caps_of(v))
        self.pdb_tracker.charge(v for v in victims if not self._cluster.pods[v].terminating)

    def outcome(self) -> Outcome:
        """Return the plan so far."""
        return Outcome.without_roles(self.moves, new_allocations(State.initial(self._cluster), self.state))

    def follow(self, units: Iterable[Sequence[int]]) -> None:
        """Give units their nodes. One that cannot have them yet waits, since others may change that.

        While it waits, pods of lower priority stay off its nodes, since it would evict them.
        """
        waiting, pods = list(units), self._cluster.pods
        reserves = True
        for _ in range(_MAX_PASSES):
            failed: list[Sequence[int]] = []
            reserved: dict[int, int] = {}  # by node: the priority of the first pod that waits for it
            for unit in waiting:
                if self._deadline.expired:
                    return
                nodes, priority = {pod: self.guide.nodes[pod] for pod in unit}, pods[unit[0]].priority
                is_reserved = reserves and any(reserved.get(n, priority) > priority for n in nodes.values())
                if is_reserved or not self.steer(nodes):
                    failed.append(unit)
                    for node in nodes.values():
                        reserved.setdefault(node, priority)
            if len(failed) == len(waiting):
                if not reserves:
                    return
                reserves = False
            waiting = failed

    def complete(self, pods: Sequence[int]) -> None:
        """Give those of some pods that are still pending kube-scheduler's own choice, until none gains."""
        cluster, failed = self._cluster, set["Hashable"]()
        n_placed = -1
        while len(self.placed) > n_placed:
            n_placed = len(self.placed)
            for unit in scheduling_units(
                cluster, [i for i in pods if i not in self.placed], is_first_pass=False
            ):
                kind = ~unit.index if isinstance(unit, Group) else equivalence_key(cluster, self.state, unit)
                if (kind, len(self.moves)) in failed:
                    continue
                if self._deadline.expired:
                    return
                if not (
                    self._group_cycle(unit, {}) if isinstance(unit, Group) else self._pod_cycle(unit, None)
                ):
                    failed.add((kind, len(self.moves)))

    def steer(self, nodes: Mapping[int, int]) -> bool:
        """Try to give one unit its nodes; return whether all its pods are now placed."""
        nodes = {pod: node for pod, node in nodes.items() if pod not in self.placed}
        if not nodes or self._commit(self.state, (), nodes):
            return True
        pod = next(iter(nodes))
        if not any(is_preemptor(self._cluster, i) for i in nodes):
            return False
        if (group := group_in_cycle(self._cluster, pod)) is not None:
            if self._group_cycle(group, nodes):
                return True
            early = {pod: node for pod, node in nodes.items() if node not in self._late_nodes}
            return len(early) < len(nodes) and self._commit(self.state, (), early) and self.steer(nodes)
        node = self._last_free_node.get(self._cluster.pods[pod].cls_ignoring_claims)
        if node is not None and fits(self._cluster, self.state, pod, node):
            return False
        return free_devices(self.state, pod, nodes[pod]) is not None and self._pod_cycle(pod, nodes[pod])

    def _pod_cycle(self, pod: int, node: int | None) -> bool:
        """Run a pod's cycle. Given a node, it may only preempt there."""
        cluster, framework = self._cluster, framework_for(self._cluster, pod)
        checkpoint(_CYCLE_WORK)
        cycle = find_node(framework, self.state, pod)
        if cycle.outcome == "bound":
            self._last_free_node[cluster.pods[pod].cls_ignoring_claims] = cycle.node
            return node is None and self._commit(self.state, (), {pod: cycle.node})
        if cycle.error or cycle.result is None or not is_preemptor(cluster, pod):
            return False
        others = () if node is None else [*range(node), *range(node + 1, cluster.n_nodes)]
        best = preempt(framework, self.state, pod, cycle.result, self.pdb_tracker, others).best
        if best is None or not self._is_admissible(best.victims, nodes := {pod: best.node}):
            return False
        apply_moves(cluster, self.state, self._evictions(best.victims))  # a copy would lose its caches
        if not (has_bound := self._commit(self.state, best.victims, nodes)):  # a dry run changes no claim
            self.state = end_state(cluster, self.outcome())
        return has_bound

    def _group_cycle(self, group: Group, nodes: Mapping[int, int]) -> bool:
        """Run a group's cycle. Given nodes, it may only preempt for them."""
        if (cycle := self._schedule(self.state, group)) is None:
            return False
        if cycle.placed:
            return not nodes and self._commit(self.state, (), _nodes_of(cycle))
        if self._preempt_for(group, cycle, nodes):
            return True
        nominated = self.state.copy()  # a cycle tries its members' nominated nodes first
        for pod, node in nodes.items():
            nominated.nominate(pod, node)
        return bool(nodes) and self._preempt_for(group, self._schedule(nominated, group), nodes)

    def _schedule(self, state: State, group: Group) -> GroupCycle | None:
        from ...framework.workload.cycle import schedule_group

        checkpoint(_CYCLE_WORK)
        return schedule_group(self._cluster, state, group, self.pdb_tracker, self.victims)

    def _preempt_for(self, group: Group, cycle: GroupCycle | None, nodes: Mapping[int, int]) -> bool:
        victims = list(dict(cycle.evictions())) if cycle else []
        if not victims or not self.pdb_tracker.within_limits(victims):
            return False
        state = self._without(victims)
        if self._commit(state, victims, nodes or _nodes_of(cycle)):
            return True
        # A group that preempts as one nominates only the members that fit already. Its next cycle places all.
        return not nodes and self._commit(state, victims, _nodes_of(self._schedule(state, group)))

    def _evictions(self, victims: Iterable[int]) -> list[Move]:
        marks = [Mark(victim) for victim in victims if not self._cluster.pods[victim].terminating]
        return [*marks, *map(Leave, victims)]

    def _without(self, victims: Sequence[int]) -> State:
        state = self.state.copy()
        apply_moves(self._cluster, state, self._evictions(victims))
        return state

    def _is_admissible(self, victims: Sequence[int], nodes: Mapping[int, int]) -> bool:
        cluster = self._cluster
        if any(v in self.placed or not set(victims).issuperset(self._together.get(v, ())) for v in victims):
            return False
        if victims and not default_limits(cluster).allows(victims, self._capped):
            return False
        steps: list[Move] = [*map(Leave, victims), *map(Bind, nodes, nodes.values())]
        if None in preemptor_by_victim(cluster, steps).values():
            return False
        groups = {group_in_cycle(cluster, i) or group_of(cluster, i) for i in (*nodes, *victims)}
        members = {i: self.placed[i] for group in groups if group for i in group.members if i in self.placed}
        must_wait = victims and not self._late_nodes
        started_gangs = {gang_of(cluster, i) for i in members} - {None} if must_wait else set()
        if any(gang_of(cluster, i) in started_gangs for i in nodes):  # all its victims must leave first
            return False
        return not any(groups) or not broken_groups(
            cluster, {**members, **nodes}, self.victims.union(victims)
        )

    def _commit(self, state: State, victims: Sequence[int], nodes: Mapping[int, int]) -> bool:
        """Bind all pods of a unit, or none, in a state that its victims have left; then continue from it."""
        cluster, bindings = self._cluster, list[Bind]()
        if not nodes or not self._is_admissible(victims, nodes):
            return False
        for pod, node in nodes.items():
            if not fits(cluster, state, pod, node):
                for binding in reversed(bindings):
                    state.take_back(binding.pod)
                return False
            chosen = self.guide.allocations
            if chosen and device_rejection(cluster, state, pod, node, chosen):
                chosen = NO_ALLOCATIONS
            bindings.append(Bind(pod, node))
            apply_move(cluster, state, bindings[-1], chosen)
        self.state = state
        self.moves += [*self._evictions(victims), *bindings]
        self.placed.update(nodes)
        if victims:
            self.victims.update(victims)
            self.victims_of[bindings[0].pod] = victims
            self.charge_pdbs(victims)
        return True


def _nodes_of(cycle: GroupCycle | None) -> dict[int, int]:
    return (
        {each.pod: each.node for each in cycle.outcomes() if each.outcome != "unschedulable"} if cycle else {}
    )


def is_steered_run(cluster: Cluster, outcome: Outcome, deadline: Deadline = NEVER) -> bool:
    """Whether kube-scheduler's cycles give an admissible plan's victims, if they follow its bindings."""
    if not outcome.victims:
        return True
    guide = Guide.of(outcome)
    run = SteeredRun(cluster, guide, deadline)
    run.follow(list(unit) for _, unit in groupby(guide.nodes, lambda pod: unit_key(cluster, pod)))
    return run.placed == outcome.placed and run.victims == outcome.victims.keys()
