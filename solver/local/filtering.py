"""Check constraints without a counter through the framework's filters: devices, volumes and users' own rules.

Only the pods concerned are mirrored in a framework state, so the other pods move at full speed.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...encoders import ENCODERS
from ...framework.cycle.runtime import framework_for
from ...framework.state.moves import Deallocate
from ...framework.state.state import NO_ALLOCATIONS
from ...framework.vocabulary import names
from ..bounds.capacities import capacities_of
from ..plans.apply import deallocate, devices_for, devices_lacking, refused_devices
from ..work import MOVE, charge
from .items import OUT, Tie

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...encoders.problem import Problem
    from ...framework.dra.allocation import Allocation
    from ..plans.outcome import Outcome
    from .items import Item

COUNTED: Final = frozenset(
    {names.NODE_RESOURCES_FIT, names.NODE_PORTS, names.POD_TOPOLOGY_SPREAD, names.INTER_POD_AFFINITY}
)


def uncounted_classes(problem: Problem) -> set[int]:
    """Return the classes that are known to need the filters; decoding finds any others."""
    found = set(capacities_of(problem).uncounted)
    for family in ENCODERS:
        if family.name == names.VOLUME_BINDING or not family.built_in:
            found.update(relation.carrier.index for relation in family.order_sensitive(problem))
    return found


class Filters(Tie):
    """The filters that have no counter.

    Attributes
    ----------
    bound : dict
        The pods that have passed, in an order in which they can be bound, each with its devices.
    """

    def __init__(self, problem: Problem) -> None:
        self._cluster, self._initial, self._state = problem.cluster, problem.state, problem.state.copy()
        self.bound: dict[Item, Mapping[str, Allocation]] = {}
        self._pods_on: dict[int, list[Item]] = {}
        self._rejected: set[Item] = set()
        self._devices: dict[tuple[int, int], Mapping[str, Allocation]] = {}  # last used, by pod and node

    def prefer(self, plan: Outcome) -> None:
        """Deallocate what a plan does, and try its devices before the allocator's own choice."""
        deallocate(self._cluster, self._state, [m.claim for m in plan.moves if isinstance(m, Deallocate)])
        for pod, node in plan.placed.items() if plan.allocations else ():
            claims = devices_lacking(self._cluster, self._initial, pod)
            self._devices[pod, node] = {
                key: plan.allocations[key] for key in claims if key in plan.allocations
            }

    def repels(self, item: Item, node: int) -> bool:
        """Whether a filter rejects a pod, or a victim's return would displace one."""
        if item.home == OUT:
            return not self._passes(item, node)
        if not self._pods_on.get(node):
            return False
        self.change(item, node, 1)
        displaces = not self._rejected.isdisjoint(self._pods_on[node])
        self.change(item, node, -1)
        return displaces

    def change(self, item: Item, node: int, by: int) -> None:
        """Mirror a step. Victims precede new pods, so a victim's step binds the pods of its node again."""
        pods = self._pods_on.setdefault(node, [])
        if item.home != OUT:
            for other in reversed(pods):
                self._unbind(other)
            self._move_victim(item, by)
            for other in pods:
                self._bind(other, node)
        elif by > 0:
            pods.append(item)
            self._bind(item, node)
        else:
            pods.remove(item)
            self._unbind(item)

    def holds(self) -> bool:
        """Whether all pods have passed."""
        return not self._rejected

    def rejects(self, item: Item) -> bool:
        """Whether a pod has not passed."""
        return item in self._rejected

    def _passes(self, item: Item, node: int) -> bool:
        charge(MOVE)
        return framework_for(self._cluster, item.pod).filter_node(self._state, item.pod, node, COUNTED).ok

    def _bind(self, item: Item, node: int) -> None:
        if not self._passes(item, node):
            if not item.pinned:
                self._rejected.add(item)
            return
        step = self._cluster, self._state, item.pod, node
        chosen = self._devices.get((item.pod, node), NO_ALLOCATIONS)
        if chosen and refused_devices(*step, chosen):
            chosen = NO_ALLOCATIONS
        if devices := devices_for(*step, chosen):
            self._devices[item.pod, node] = devices
        self.bound[item] = devices
        self._state.place(item.pod, node, devices)

    def _unbind(self, item: Item) -> None:
        self._rejected.discard(item)
        if self.bound.pop(item, None) is not None:
            self._state.take_back(item.pod)

    def _move_victim(self, victim: Item, by: int) -> None:
        state, claims = self._state, self._initial.claims
        if by < 0:
            state.remove(victim.pod)
        elif state.node_of[victim.pod] < 0:
            held = claims.allocations if claims else NO_ALLOCATIONS
            lacking = devices_lacking(self._cluster, state, victim.pod)
            state.place(victim.pod, victim.home, {key: held[key] for key in lacking if key in held})
