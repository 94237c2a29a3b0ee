"""The array model: a round as flat arrays, for local search and the node relaxation.

Its classes are the problem's C pod classes followed by its V victim classes. Its I *items* are their pods,
class by class. A solution gives each item a node or `OUT`, which means that a pending pod is unscheduled or a
victim is evicted. There are N nodes and D capacity dimensions (see `capacities`).
`solver.device_model` describes the devices.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...encoders.inter_pod_affinity import deadlocked_classes
from ...framework.definitions import names
from ...framework.rules.affinity import required_affinity
from ...framework.rules.spread import hard_constraints
from ...models.lazy_dataclass import dataclass
from ...runtime.checkpoints import with_checkpoints
from ..device_model.model import DeviceModel, build_device_model, no_devices
from .capacities import capacities_of
from .counters import DomainCounter, TopologyKeys, build_counters, follower_counters
from .gangs import Gangs, build_gangs

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Bools, Ints
    from .costs import Costs

OUT: Final = -1


class Assignment(NamedTuple):
    """For each item, its node and its choice of devices there (`device_model.choices`; both int64[I])."""

    nodes: Ints
    cards: Ints

    def applied_to(self, other: Assignment, start: Assignment) -> Assignment:
        """Return another assignment, with the changes that led from a `start` to this one."""
        has_changed = (self.nodes != start.nodes) | (self.cards != start.cards)
        return Assignment(*(np.where(has_changed, new, old) for new, old in zip(self, other, strict=True)))


class DomainLimit(NamedTuple):
    """In each domain, `Σ amount · placed - Σ amount · evicted <= free`."""

    domain: Ints  # by node; -1 for none
    amounts: Ints  # by class of the array model
    free: list[int]  # by domain


class MaskTable:
    """Numbers the distinct sets of feasible nodes, so that classes with the same set share one mask."""

    def __init__(self) -> None:
        self.masks: list[Bools] = []
        self._numbers: dict[bytes, int] = {}
        self._number_by_id: dict[int, int] = {}  # only of the arrays in `masks`, whose ids stay valid

    def index_of(self, mask: Bools) -> int:
        """Return the number of a set, adding it if it is new."""
        if (number := self._number_by_id.get(id(mask))) is None:
            number = self._numbers.setdefault(np.packbits(mask).tobytes(), len(self.masks))
            if number == len(self.masks):
                self.masks.append(mask)
                self._number_by_id[id(mask)] = number
        return number


@dataclass(frozen=True, eq=False)
class ArrayModel:
    """One round as arrays. Capacities and masks hold for every admissible plan.

    Attributes
    ----------
    class_size : int64[C + V]
        The number of pods in each class.
    victim_node : int64[C + V]
        The node of a victim class; `OUT` for a pod class.
    demand : int64[C + V, D]
        The capacity that one pod uses, or frees if it is evicted.
    capacity : int64[N, D]
        Free capacity once all victims have left.
    overcommitted : bool[N, D]
        Whether the running pods exceed the node's capacity. `capacity` counts that as exactly full, and so
        overstates what evictions free.
    mask_of_class : int64[C]
        For each pod class, the index in `node_masks` of its feasible nodes.
    devices, total_dimensions
        The devices, and the dimension of each of their totals.
    keys, counters
        The partitions of the nodes into topology domains, and the constraints between pods over them.
    gangs, costs
        The sets of pods that are placed or evicted together, and the objective.
    is_round : bool
        Whether the nodes and classes are exactly the problem's. A planner's model may add its own.
    domain_limits, limit_counters
        The weighted limits across nodes, for the relaxation and for local search. `has_domain_limits` also
        counts those that are dimensions.
    """

    problem: Problem
    class_size: Ints
    victim_node: Ints
    demand: Ints
    capacity: Ints
    overcommitted: Bools
    mask_of_class: Ints
    node_masks: Sequence[Bools]
    devices: DeviceModel
    total_dimensions: Sequence[int]
    keys: TopologyKeys
    counters: Sequence[DomainCounter]
    gangs: Gangs
    costs: Costs
    is_round: bool = False
    domain_limits: Sequence[DomainLimit] = ()
    limit_counters: Sequence[DomainCounter] = ()
    has_domain_limits: bool = False

    @property
    def n_pod_classes(self) -> int:
        """The number of pod classes, C."""
        return len(self.problem.classes)

    @cached_property
    def first_item(self) -> Ints:
        """The first item of each class, and the number of items; int64[C + V + 1]."""
        return np.concatenate(([0], np.cumsum(self.class_size))).astype(np.int64)

    @cached_property
    def item_class(self) -> Ints:
        """The class of each item; int64[I]."""
        return np.repeat(np.arange(len(self.class_size)), self.class_size)

    @cached_property
    def pods(self) -> Ints:
        """The pod of each item; int64[I]."""
        classes = (*(c.pods for c in self.problem.classes), *(v.pods for v in self.problem.victims))
        return np.array([pod for pods in classes for pod in pods], dtype=np.int64)

    def items_of(self, classes: Sequence[int]) -> list[int]:
        """Return the items of some classes."""
        first = self._first_item_list
        return [item for k in classes for item in range(first[k], first[k + 1])]

    @cached_property
    def _first_item_list(self) -> list[int]:
        first: list[int] = self.first_item.tolist()
        return first


def build_model(problem: Problem, costs: Costs, *, groups_and_shares: bool = True) -> ArrayModel:
    """Build the model of a problem whose amounts fit in 64 bits, optionally without groups and shares."""
    capacities = capacities_of(problem)
    devices = build_device_model(problem) if groups_and_shares else no_devices(problem)
    victims = problem.victim_table
    size = np.concatenate((np.array([c.size for c in problem.classes], dtype=np.int64), victims.sizes))
    victim_node = np.concatenate((np.full(len(problem.classes), OUT), victims.nodes))
    demand = np.vstack((capacities.demand, capacities.release))
    free = capacities.free.T  # by node and dimension
    total_dimensions = []
    for total in devices.totals:
        amounts = np.append(total.demand[devices.shape_of], total.release)
        is_implied = (demand == amounts[:, None]).all(axis=0) & (free <= total.free[:, None]).all(axis=0)
        total_dimensions.append(int(np.append(is_implied, True).argmax()))
        if not is_implied.any():
            demand, free = np.column_stack((demand, amounts)), np.column_stack((free, total.free))
    capacity = np.maximum(free, 0)
    is_victim = victim_node != OUT
    np.add.at(capacity, victim_node[is_victim], demand[is_victim] * size[is_victim, None])
    keys, regions = TopologyKeys(problem.cluster.n_nodes), MaskTable()
    deadlocked = deadlocked_classes(problem)
    nowhere = np.zeros(problem.cluster.n_nodes, dtype=np.bool_)
    region = [
        regions.index_of(nowhere if c.index in deadlocked else _with_topology_keys(problem, c.pod, c.mask))
        for c in with_checkpoints(problem.classes)
    ]
    return ArrayModel(
        problem=problem,
        class_size=size,
        victim_node=victim_node,
        demand=demand,
        capacity=capacity,
        overcommitted=free < 0,
        mask_of_class=np.array(region, dtype=np.int64),
        node_masks=regions.masks,
        devices=devices,
        total_dimensions=total_dimensions,
        keys=keys,
        counters=[*build_counters(problem, keys), *follower_counters(problem, devices.leaders)],
        gangs=build_gangs(problem, keys) if groups_and_shares else Gangs(),
        costs=costs,
    )


def _with_topology_keys(problem: Problem, pod: int, mask: Bools) -> Bools:
    """Remove the nodes that lack a topology key which a pod's hard constraints need."""
    cluster = problem.cluster
    labels = [constraint.topology_key for constraint in hard_constraints(cluster, pod)]
    if (terms := required_affinity(cluster, pod)) and cluster.profile(pod).filters(names.INTER_POD_AFFINITY):
        labels += [term.topology_key for term in terms]
    for label in labels:
        if not (domains := cluster.domains(label)).covers_all_nodes:
            mask = mask & domains.present
    return mask
