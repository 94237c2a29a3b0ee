"""Test whether kube-scheduler could have a reason for each eviction of a plan.

It evicts only pods that are in a preemptor's way. A node's victims are therefore *needed* if they can all
leave in some sequence of these events:

- A new pod *arrives* if its devices are free. Its resources must be free too, unless kube-scheduler preempts
  for it: it is then nominated, and may overcommit the node.
- A victim *leaves* if the node is overcommitted in a resource that it holds, and that a preemptor requests
  which has arrived and may evict it. Its resources and devices are then free for any later pod.

A victim that conflicts with a preemptor in another filter (`conflicting_pods`) may leave at any time. So may
the members of a group that is evicted whole, but the group must be needed on one of its nodes, before any
such group has left there.

The result depends only on a node's new pods and victims, not on the order of the plan's steps. More new pods
never make a victim needless. Source: docs/model.md, "Rights".
"""

from __future__ import annotations

from collections import defaultdict
from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple

from ....models.checkpoints import checkpoint
from ...cycle.equivalent_pods import equivalence_key
from ...rules.eviction_units import unit_group
from ...rules.rights import is_held, is_preemptor, scheduler_may_evict
from .obstacles import (
    conflicting_pods,
    demand_of,
    free_amounts,
    free_devices,
    needs_devices,
    start_state,
    usage_of,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence

    from ...index.cluster import Cluster
    from ...state.state import State

_MAX_STATES: Final = 3_000  # of the search on one node


class NeedlessVictims(NamedTuple):
    """Evictions for which no reason was found.

    Attributes
    ----------
    victims : frozenset of int
    nodes : tuple of int
        The nodes whose new pods and victims decide this.
    is_proven : bool
        Whether the search was exhaustive.
    """

    victims: frozenset[int]
    nodes: tuple[int, ...]
    is_proven: bool


def beyond_rights(cluster: Cluster, placed: Mapping[int, int], victims: Collection[int]) -> set[int]:
    """Return the needless victims if the round is held to kube-scheduler's rights, and otherwise none."""
    if not is_held(cluster):
        return set()
    return {v for needless in needless_victims(cluster, placed, victims) for v in needless.victims}


def needless_victims(
    cluster: Cluster, placed: Mapping[int, int], victims: Collection[int]
) -> Iterator[NeedlessVictims]:
    """Yield the victims that are not needed, for each node and each group that is evicted whole."""
    victims_on: dict[int, list[int]] = defaultdict(list)
    members_by_unit: dict[int, list[int]] = defaultdict(list)
    for v in sorted(victims):
        if (node := cluster.pods[v].initial_node) >= 0:
            victims_on[node].append(v)
            if (unit := unit_group(cluster, v)) is not None:
                members_by_unit[unit.index].append(v)
    pods_on: dict[int, list[int]] = defaultdict(list)
    for i, node in placed.items():
        if node in victims_on:
            pods_on[node].append(i)
    on_node = {node: _Node(cluster, node, pods_on[node], leaving) for node, leaving in victims_on.items()}
    for node, events in on_node.items():
        if not (verdict := events.can_all_leave()):
            yield NeedlessVictims(events.unexplained(), (node,), verdict is not None)
    for members in members_by_unit.values():
        nodes = tuple(sorted({cluster.pods[v].initial_node for v in members}))
        verdicts = [on_node[node].is_any_in_the_way(members) for node in nodes]
        if not any(verdicts):
            yield NeedlessVictims(frozenset(members), nodes, None not in verdicts)


class _Position(NamedTuple):
    """The events so far. `devices` is the state after them, for a node on which a new pod needs devices."""

    arrived: frozenset[int]
    left: frozenset[int]
    devices: State | None
    taken: frozenset[Hashable] = frozenset()  # the new claims' devices, which depend on the order of arrivals

    @property
    def key(self) -> Hashable:
        return self.arrived, self.left, self.taken


class _Node:
    """The search for a sequence of events on one node. A result of None means that it met its limit."""

    def __init__(self, cluster: Cluster, node: int, pods: Sequence[int], victims: Sequence[int]) -> None:
        self._cluster, self._node, self._pods, self._victims = cluster, node, sorted(pods), victims
        self._usage = {i: usage_of(cluster, i) for i in (*pods, *victims)}
        self._demand = {i: demand_of(cluster, i, node) for i in pods}
        self._preemptors = frozenset(i for i in pods if is_preemptor(cluster, i))
        self._with_devices = frozenset(i for i in pods if needs_devices(cluster, i))
        self._unit_members = frozenset(v for v in victims if unit_group(cluster, v) is not None)
        self._evictors = {v: [i for i in pods if scheduler_may_evict(cluster, i, v)] for v in victims}

    @cached_property
    def _conflicting(self) -> frozenset[int]:
        found = (conflicting_pods(self._cluster, i, self._node, self._pods) for i in self._preemptors)
        return frozenset(self._victims).intersection(set().union(*found))

    @cached_property
    def _required(self) -> frozenset[int]:
        return frozenset(self._victims) - self._unit_members - self._conflicting

    def can_all_leave(self) -> bool | None:
        """Whether the victims that need a reason on this node can all leave."""
        ordinary = frozenset(self._victims) - self._unit_members
        if not self._stuck(ordinary, self._preemptors - self._with_devices, frozenset()):
            return True  # the usual case, which needs no filter
        return self._search(frozenset(self._victims), None)

    def is_any_in_the_way(self, members: Iterable[int]) -> bool | None:
        """Whether a member of a group could leave here, before any group that is evicted whole has left."""
        targets = self._unit_members.intersection(members)
        if not targets.isdisjoint(self._conflicting):
            return True
        return self._search(frozenset(self._victims) - self._unit_members, targets)

    def unexplained(self) -> frozenset[int]:
        """Return the victims that cannot leave for the pods that arrive before any eviction."""
        position = self._start()
        for i in sorted(self._pods, key=self._preemptors.__contains__):
            position = self._after_arrival(position, i) or position
        return self._stuck(self._required, position.arrived, frozenset()) or self._required

    def _start(self) -> _Position:
        return _Position(frozenset(), frozenset(), start_state(self._cluster) if self._with_devices else None)

    def _search(self, movable: frozenset[int], targets: frozenset[int] | None) -> bool | None:
        """Search until one of `targets` can leave or, if there are none, until all required victims have."""
        everyone, unrestricted = frozenset(self._pods), self._preemptors - self._with_devices

        def is_reached(arrived: frozenset[int], left: frozenset[int]) -> bool:
            if targets is None:
                return not self._stuck(self._required - left, arrived, left)
            free = self._free(arrived, left)
            return any(self._is_in_the_way(v, arrived, free) for v in targets)

        seen: set[Hashable] = set()
        stack = [iter([self._start()])]
        while stack:
            if (position := next(stack[-1], None)) is None:
                stack.pop()
            elif (key := position.key) not in seen and is_reached(everyone, position.left):
                if is_reached(position.arrived | unrestricted, position.left):
                    return True
                if len(seen) >= _MAX_STATES:
                    return None
                checkpoint(8)
                seen.add(key)
                stack.append(self._successors(position, movable))
        return False

    def _successors(self, position: _Position, movable: frozenset[int]) -> Iterator[_Position]:
        """Yield the positions after one event, trying only the first of equivalent pods."""
        cluster, start = self._cluster, start_state(self._cluster)
        tried: set[Hashable] = set()
        for i in sorted(set(self._pods) - position.arrived, key=lambda i: (i in self._preemptors, i)):
            if (kind := equivalence_key(cluster, start, i)) not in tried:
                tried.add(kind)
                if successor := self._after_arrival(position, i):
                    yield successor
        free = self._free(position.arrived, position.left)
        for v in sorted(movable - position.left, key=self._usage.__getitem__):
            if v not in self._required or self._is_in_the_way(v, position.arrived, free):
                if (devices := position.devices) is not None:
                    devices = self._copy(devices)
                    devices.remove(v)
                yield _Position(position.arrived, position.left | {v}, devices, position.taken)

    def _after_arrival(self, position: _Position, i: int) -> _Position | None:
        if i not in self._preemptors:
            pairs = zip(self._demand[i], self._free(position.arrived, position.left), strict=True)
            if any(0 < amount > free for amount, free in pairs):
                return None
        taken = position.taken
        if (devices := position.devices) is not None and i in self._with_devices:
            if (allocations := free_devices(devices, i, self._node)) is None:
                return None
            devices = self._copy(devices)
            devices.place(i, self._node, allocations)
            taken |= {(key, *(result.id for result in each.results)) for key, each in allocations.items()}
        return _Position(position.arrived | {i}, position.left, devices, taken)

    @staticmethod
    def _copy(state: State) -> State:
        other = state.copy()
        other.volumes = other.quotas = None  # only its devices are read
        return other

    def _free(self, arrived: Iterable[int], left: Iterable[int]) -> list[int]:
        free: list[int] = free_amounts(self._cluster)[:, self._node].tolist()
        for pods, sign in ((arrived, -1), (left, 1)):
            for i in pods:
                free = [total + sign * amount for total, amount in zip(free, self._usage[i], strict=True)]
        return free

    def _is_in_the_way(self, v: int, arrived: Collection[int], free: Sequence[int]) -> bool:
        short = [r for r, amount in enumerate(self._usage[v]) if amount > 0 > free[r]]
        return any(self._demand[i][r] > 0 for r in short for i in self._evictors[v] if i in arrived)

    def _stuck(
        self, victims: frozenset[int], arrived: frozenset[int], left: frozenset[int]
    ) -> frozenset[int]:
        """Return those of some victims that cannot leave, in the best order, if no further pod arrives.

        It goes backwards: a victim can be the last to leave if it is in the way once the others are gone.
        """
        stuck = victims
        while last := {
            v for v in stuck if self._is_in_the_way(v, arrived, self._free(arrived, left | (stuck - {v})))
        }:
            stuck -= last
        return stuck
