"""Reprieve victims: undo every eviction that the plan does not need.

Most victims are needed because of a new pod on their own node, which is cheap to test. The other evictions
are removed from the plan together, and the plan is replayed. A group that is evicted whole is reprieved
whole.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Final

from ...encoders.build import build_problem
from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.dra.extended import device_backed_resources
from ...framework.plugins.node_resources_fit import resource_demand
from ...framework.rules.eviction_units import unit_group
from ...framework.state.moves import Bind, Deallocate
from ...framework.state.state import NO_ALLOCATIONS, State
from ...outcomes.apply import apply_move, apply_moves, device_rejection
from ...runtime.deadline import NEVER
from ..decoder.assignment import Assignment
from ..decoder.sequencer import Sequencer
from .candidate import apply_by_bisection

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ...framework.dra.allocation import Allocation
    from ...framework.index.cluster import Cluster
    from ...outcomes.outcome import Outcome
    from .candidate import EditablePlan

Unit = tuple[int, ...]
"""Victims that are reprieved together: one pod, or the members of a group that is evicted whole."""

# For plans of up to this many steps, other orders of the steps are searched as well.
_FEW_STEPS: Final = 40
# The most states that such a search expands.
_ORDER_STATES: Final = 1_000


def reprieve(plan: EditablePlan) -> None:
    """Remove needless evictions from a plan, the most expensive first."""
    _reprieve(plan, terminating=False)


def drop_needless_waits(plan: EditablePlan) -> None:
    """Remove needless waits for terminating pods. They count in no tier, but delay applying the plan."""
    _reprieve(plan, terminating=True)


def _reprieve(plan: EditablePlan, *, terminating: bool) -> None:
    """Undo evictions, or waits for `terminating` pods, until every remaining one is needed.

    Each pass tries the units that a cheap check of their nodes allows. It either removes some from the plan,
    or marks all that it tried as `needed`. The loop ends when the check allows no other unit.
    """
    reprieves = _Reprieves(plan)
    needed: set[Unit] = set()  # the units that the current plan cannot do without
    while units := [unit for unit in _units(plan, terminating=terminating) if unit not in needed]:
        check = _NodeCheck(plan.cluster, plan.outcome)
        if len(plan.outcome.moves) > _FEW_STEPS:
            # Each unit that is put back stays in the check's state, so earlier units take precedence.
            units = [unit for unit in units if check.try_put_back(unit)]
        else:  # the order may change too, so only a lack of resources rules a unit out
            units = [unit for unit in units if all(map(check.has_capacity, unit))]
        if not units:
            return
        rejected = apply_by_bisection(units, reprieves.try_without)
        if len(rejected) == len(units):
            needed.update(rejected)
        else:  # a reprieved pod can raise a spread minimum and make other evictions needless, so retry all
            needed.clear()


def _units(plan: EditablePlan, *, terminating: bool) -> list[Unit]:
    """Return the units of the plan's evicted or terminating pods, in the order in which to reprieve them."""
    pods = plan.cluster.pods

    def reprieve_order(victim: int) -> tuple[int, bool, tuple[int, ...], int]:
        """Highest priority first, then those that violate a PDB, then the smallest, so that more fit."""
        respects_pdbs = victim not in plan.value.violates
        return -pods[victim].priority, respects_pdbs, pods[victim].usage, victim

    victims = [v for v in plan.outcome.victims if pods[v].terminating == terminating]
    units = []
    for victim in sorted(victims, key=reprieve_order):
        group = unit_group(plan.cluster, victim)
        units.append(group.evicted_together if group else (victim,))
    return list(dict.fromkeys(units))


class _Reprieves:
    """Tries a plan without some of its evictions."""

    def __init__(self, plan: EditablePlan) -> None:
        self._plan = plan

    @cached_property
    def _sequencer(self) -> Sequencer:
        return Sequencer(build_problem(self._plan.cluster), limit=_ORDER_STATES)

    def try_without(self, units: Sequence[Unit]) -> bool:
        """Remove these evictions if the plan stays admissible, if necessary with new devices or order."""
        plan, outcome = self._plan, self._plan.outcome
        reprieved = {v for unit in units for v in unit}
        moves = [m for m in outcome.moves if isinstance(m, Deallocate) or m.pod not in reprieved]
        if any(plan.try_replace(moves, chosen) for chosen in _device_choices(outcome)):
            return True
        if len(units) > 1 or len(outcome.moves) > _FEW_STEPS:
            return False
        claims = tuple(move.claim for move in moves if isinstance(move, Deallocate))
        assignment = Assignment(
            outcome.placed, frozenset(outcome.victims) - reprieved, outcome.allocations, claims
        )
        order = self._sequencer.order(assignment, NEVER).moves
        return order is not None and plan.try_replace(order, outcome.allocations)


def _device_choices(outcome: Outcome) -> Iterable[Mapping[str, Allocation]]:
    """Return the allocations to try: the plan's own, and then none, which lets the allocator choose."""
    return (outcome.allocations, NO_ALLOCATIONS) if outcome.allocations else (NO_ALLOCATIONS,)


class _NodeCheck:
    """Tests victims against the new pods of their own node, in the state with all victims gone."""

    def __init__(self, cluster: Cluster, outcome: Outcome) -> None:
        self._cluster, self._outcome = cluster, outcome
        self._state = State.initial(cluster)
        self._devices: dict[int, dict[str, Allocation]] = {}  # the initial allocations, by pod and claim
        if (claims := self._state.claims) is not None:
            for key, allocation in claims.allocations.items():
                for pod in claims.reserved.get(key, ()):
                    if isinstance(pod, int):  # other consumers, such as pod groups, are names
                        self._devices.setdefault(pod, {})[key] = allocation
        apply_moves(cluster, self._state, (move for move in outcome.moves if not isinstance(move, Bind)))
        self._demand: dict[int, list[int]] = {}  # of each node's new pods, by resource
        self._new: dict[int, list[int]] = {}  # the newly placed pods of each node
        for pod, node in outcome.placed.items():
            self._new.setdefault(node, []).append(pod)

    def try_put_back(self, unit: Unit) -> bool:
        """Put victims back on their nodes and return True, unless a filter would then reject a new pod."""
        if not all(map(self.has_capacity, unit)):
            return False
        state, pods = self._state, self._cluster.pods
        nodes = {pods[v].initial_node for v in unit}
        # This check binds only the node's own new pods, so it may reject one even in a valid plan, such as a
        # pod with affinity to a new pod on another node. Only further rejections are due to the victims.
        rejected_before = {node: self._rejected(node, self._outcome.allocations) for node in nodes}
        for v in unit:
            allocated = () if state.claims is None else state.claims.allocations
            # Restore the claims that were deallocated when the victim left.
            lost = {key: devices for key, devices in self._devices.get(v, {}).items() if key not in allocated}
            state.place(v, pods[v].initial_node, lost)
        choices = _device_choices(self._outcome)
        if any(
            all(self._rejected(node, chosen).issubset(rejected_before[node]) for node in nodes)
            for chosen in choices
        ):
            return True
        for v in reversed(unit):
            state.take_back(v)
        return False

    def has_capacity(self, victim: int) -> bool:
        """Whether the victim's node has the resources for it and for the new pods."""
        cluster, node = self._cluster, self._cluster.pods[victim].initial_node
        free = cluster.allocatable[:, node] - self._state.requested[:, node] - cluster.usage[victim]
        if node not in self._demand:
            self._demand[node] = self._total_demand(node)
        pairs = zip(self._demand[node], free.tolist(), strict=True)
        return all(total <= max(available, 0) for total, available in pairs)

    def _total_demand(self, node: int) -> list[int]:
        cluster = self._cluster
        total_demand = [0] * len(cluster.resources)
        for pod in self._new.get(node, ()):
            if device_backed_resources(cluster, pod):  # these may come from devices instead of the node
                continue
            if demand := resource_demand(cluster, pod):  # None if the pod's profile checks no resources
                total_demand = [total + amount for total, amount in zip(total_demand, demand, strict=True)]
        return total_demand

    def _rejected(self, node: int, chosen: Mapping[str, Allocation]) -> set[int]:
        """Return the node's new pods that a filter rejects, and leave the state unchanged.

        Topology spread depends on other nodes, so it is left to the replay.
        """
        cluster, state = self._cluster, self._state
        bound, rejected = [], set()
        for pod in self._new.get(node, ()):
            status = framework_for(cluster, pod).filter_node(state, pod, node)
            if status.ok and not (chosen and device_rejection(cluster, state, pod, node, chosen)):
                apply_move(cluster, state, Bind(pod, node), chosen)
            elif status.plugin == names.POD_TOPOLOGY_SPREAD:
                state.place(pod, node)
            else:
                rejected.add(pod)
                continue
            bound.append(pod)
        for pod in reversed(bound):
            state.take_back(pod)
        return rejected
