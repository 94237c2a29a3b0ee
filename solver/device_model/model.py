"""Build the device model of a round. The package's docstring defines its terms.

The model omits a claim that has `adminAccess`, selects a device of several nodes, or has too many options.
Only the filters check such claims.

If several pending pods use one claim, their leader (`DeviceProblem.claim_leaders`) takes the devices, and
its *followers* need it on their node. If they are equivalent, exchanging two gives any plan that form.
"""

from __future__ import annotations

import math
from dataclasses import field, replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.definitions import names
from ...models.lazy_dataclass import dataclass
from ...runtime.checkpoints import with_checkpoints
from .cards import CardLayout, find_cards
from .layouts import find_layouts
from .occupancy import IDLE, UNUSED, Scales, read_occupancy
from .parts import charged_claims, parts_of, shape_of
from .totals import Metered, Total, build_totals

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...encoders.device_problem import DeviceProblem
    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Bools, Ints
    from .layouts import Layout, Option
    from .occupancy import Occupancy
    from .parts import Part, Shape, Slots

MAX_COPIES: Final = 32
"""The most copies in one demand."""
# A pod's choice of options is one integer.
_MAX_CHOICES: Final = 2**62
# Local search stores each pod's use of all meters of its node.
_MAX_METERS: Final = 256


@dataclass(frozen=True, eq=False)
class DeviceModel:
    """The devices of N nodes with up to G meters, for C pod classes and V victim classes.

    Attributes
    ----------
    layout_of : int64[N]
    shape_of : int64[C]
        Shape 0 is empty.
    free : int64[N, G]
        Before any eviction, but without the `unused` claims, which have no running pod on the node.
    release : int64[V, G]
        What evicting one pod frees. Pods that use one claim each get an equal part of it, which is an
        overestimate unless all of them leave.
    holders, held : sequence, int64[H, G]
        Sets of victim classes, and the amounts that are free once all their pods have left.
    allocated : int64[any, 4]
        As `Occupancy.results`.
    slots : mapping
        For each class with a shape, the requests behind it.
    complete : frozenset of int
        The classes whose shape describes all their claims.
    leaders : mapping
        For each class of followers, the class of their leader.
    """

    layout_of: Ints
    shape_of: Ints
    free: Ints
    unused: Ints
    release: Ints
    held: Ints
    allocated: Ints
    holders: Sequence[tuple[int, ...]] = ()
    layouts: Sequence[CardLayout] = ()
    parts: Sequence[Part] = ()
    shapes: Sequence[Shape] = ((),)
    totals: Sequence[Total] = ()
    slots: Mapping[int, Slots] = field(default_factory=dict)
    complete: frozenset[int] = frozenset()
    leaders: Mapping[int, int] = field(default_factory=dict)

    @cached_property
    def serves(self) -> Bools:
        """Whether each part of a shape has enough options; bool[layouts, shapes]."""
        return np.array([_served_shapes(layout, self.shapes) for layout in self.layouts])

    @cached_property
    def sizes(self) -> Ints:
        """The demand of each shape in each total; int64[shapes, totals]."""
        return np.array([total.demand for total in self.totals], np.int64).reshape(-1, len(self.shapes)).T

    def on_nodes(self, nodes: Ints, n_extra_classes: int) -> DeviceModel:
        """Return the model for a search on copies of some nodes, with further classes that need no device."""
        return replace(
            self,
            layout_of=self.layout_of[nodes],
            shape_of=np.pad(self.shape_of, (0, n_extra_classes)),
            free=self.free[nodes],
            unused=self.unused[nodes],
        )


def no_devices(problem: Problem, width: int = 0, n_holders: int = 0) -> DeviceModel:
    """Return a model that describes no claim, with `width` empty meters on each node."""
    n_nodes = problem.cluster.n_nodes
    by_meter = (np.zeros((n, width), np.int64) for n in (n_nodes, n_nodes, len(problem.victims), n_holders))
    free, unused, release, held = by_meter
    layout_of, shapes = np.zeros(n_nodes, np.int64), np.zeros(len(problem.classes), np.int64)
    return DeviceModel(layout_of, shapes, free, unused, release, held, np.zeros((0, 4), np.int64))


def build_device_model(problem: Problem) -> DeviceModel:
    """Return the model of a round; an empty one if `capacities` describes its devices by their numbers."""
    if (devices := problem.devices) is None:
        return no_devices(problem)
    classes = problem.classes_filtered_by(names.DYNAMIC_RESOURCES, problem.classes)
    specs = {
        c.index: [spec for _, spec in charged_claims(devices, c, c.pod)] for c in with_checkpoints(classes)
    }
    parts_by_spec = {spec: parts_of(spec) for spec in dict.fromkeys(s for own in specs.values() for s in own)}
    parts = list(dict.fromkeys(part for own in parts_by_spec.values() for part in own))
    numbers = {part: number for number, part in enumerate(parts)}
    layouts, layout_of = find_layouts(devices, parts)
    for own in parts_by_spec.values():
        if any(layout.options[numbers[part]] is None for part in own for layout in layouts):
            own.clear()
    shapes: dict[Shape, int] = {(): 0}
    shape_numbers, slots, complete = np.zeros(len(problem.classes), np.int64), {}, set()
    for cls in with_checkpoints(classes):
        claims = [parts_by_spec[spec] for spec in specs[cls.index]]
        shape, own_slots = shape_of(claims, numbers)
        if shape and (shape in shapes or _has_few_choices(shape, layouts)):
            shape_numbers[cls.index], slots[cls.index] = shapes.setdefault(shape, len(shapes)), own_slots
            n_claims = len(problem.cluster.pods[cls.pod].pod.spec.resource_claims) + bool(
                cls.served_by_devices
            )
            if sum(map(bool, claims)) == n_claims:
                complete.add(cls.index)
    if not slots:
        return no_devices(problem)
    model = _with_amounts(problem, devices, layouts, layout_of, list(shapes), shape_numbers)
    model = replace(model, parts=parts, slots=slots, complete=frozenset(complete))
    model = replace(model, leaders=_leaders(problem, devices, slots))
    return model if model.layouts and _needs_meters(problem, model) else no_devices(problem)


def _needs_meters(problem: Problem, model: DeviceModel) -> bool:
    """Whether the model says more than the number of devices that each private claim selects."""
    return bool(
        model.leaders
        or (model.allocated[:, 3] == IDLE).any()
        or any(sum(map(problem.victim_table.sizes.item, each)) > 1 for each in model.holders)
        or not all(layout.is_counted.all() for layout in model.layouts)
        or any(each.all_devices for part in model.parts for each in part.alternatives)
        or any(problem.classes[c].served_by_devices for c in model.complete)
    )


def _leaders(problem: Problem, devices: DeviceProblem, slots: Mapping[int, Slots]) -> dict[int, int]:
    return {
        follower.index: c
        for c in slots
        if (claim := devices.claim_leaders.get(problem.classes[c].pod))
        for follower in problem.classes_among(devices.common[claim])
        if follower.index != c
    }


def n_choices(n_options: int, copies: int) -> int:
    """Return the number of multisets of some copies among some options."""
    return math.comb(n_options + copies - 1, copies)


def _has_few_choices(shape: Shape, layouts: Sequence[Layout]) -> bool:
    def count(layout: Layout) -> int:
        options = ((layout.options[each.part], each.copies) for each in shape)
        return math.prod(max(n_choices(len(own.distinct), copies), 1) for own, copies in options if own)

    return all(each.copies <= MAX_COPIES for each in shape) and max(map(count, layouts)) < _MAX_CHOICES


def _served_shapes(layout: CardLayout, shapes: Sequence[Shape]) -> Bools:
    return np.array([all(layout.options_of(each.part) for each in shape) for shape in shapes])


def _with_amounts(
    problem: Problem,
    devices: DeviceProblem,
    layouts: Sequence[Layout],
    layout_of: Sequence[int],
    shapes: Sequence[Shape],
    shape_numbers: Ints,
) -> DeviceModel:
    """Return a model with its layouts, arrays and totals; an empty one if a node has too many meters."""
    occupancy, victims = read_occupancy(problem, devices, layouts, layout_of), problem.victim_table
    used_parts = {each.part for shape in shapes for each in shape}
    options = [
        [own.distinct if own and part in used_parts else [] for part, own in enumerate(layout.options)]
        for layout in layouts
    ]
    uses = [[option.use for own in by_part for option in own] for by_part in options]
    n_holding_pods = np.array([sum(map(victims.sizes.item, each)) for each in occupancy.holders], np.int64)
    scales = Scales(layouts, map(list.__add__, uses, occupancy.uses), math.lcm(*set(n_holding_pods.tolist())))
    links = [(number, victim) for number, each in enumerate(occupancy.holders) for victim in each]
    holding, holder = np.array(links, dtype=np.int64).reshape(-1, 2).T
    numbers, metered, extras = np.array(layout_of, dtype=np.int64), [], []
    for number, layout in with_checkpoints(enumerate(layouts)):
        [capacity] = scales.matrix(layout, [dict(enumerate(layout.capacity))])
        use, held_uses = scales.matrix(layout, uses[number]), scales.matrix(layout, occupancy.uses[number])
        card_layout = _by_cards(layout, options[number], capacity, use, held_uses)
        if len(card_layout.meters) > _MAX_METERS:
            return no_devices(problem)
        nodes = np.flatnonzero(numbers == number)
        free, unused, holdings, held = _amounts(layout, capacity, held_uses, occupancy, nodes)
        is_own = np.isin(holding, holdings)
        per_pod = -(-held // n_holding_pods[holdings, None])
        own_victims, release = _sums(holder[is_own], per_pod[holdings.searchsorted(holding[is_own])])
        served = _served_shapes(card_layout, shapes)
        metered.append(Metered(card_layout, served, use, nodes, free, own_victims, release))
        extras.append((unused, holdings, held))
    n_pods = np.bincount(shape_numbers, [cls.size for cls in problem.classes]).astype(np.int64)
    return replace(
        _with_tables(problem, metered, extras, len(occupancy.holders)),
        layout_of=numbers,
        shape_of=shape_numbers,
        allocated=occupancy.results,
        holders=occupancy.holders,
        layouts=[each.layout for each in metered],
        shapes=shapes,
        totals=list(build_totals(metered, shapes, n_pods, len(problem.victims))),
    )


def _by_cards(
    layout: Layout, options: Sequence[Sequence[Option]], capacity: Ints, use: Ints, held_uses: Ints
) -> CardLayout:
    """Group a layout's meters into cards, given each part's options and their scaled `use`."""
    cards = find_cards(capacity, use, held_uses) if use.any() else []
    meters = np.concatenate([np.zeros(0, np.int64), *cards])
    return CardLayout(
        source=layout,
        meters=meters,
        first_meter=np.cumsum([0, *map(len, cards)]),
        options=[option for own in options for option in own],
        first_option=np.cumsum([0, *map(len, options)]),
        use=use[:, meters],
    )


def _with_tables(
    problem: Problem, metered: Sequence[Metered], extras: Sequence[tuple[Ints, Ints, Ints]], n_holders: int
) -> DeviceModel:
    """Return a model with only the amounts of all layouts. `extras` has the last three of `_amounts`."""
    model = no_devices(problem, max(len(each.layout.meters) for each in metered), n_holders)
    for each, (unused, holdings, held) in zip(metered, extras, strict=True):
        for table, rows, amounts in (
            (model.free, each.nodes, each.free),
            (model.unused, each.nodes, unused),
            (model.release, each.victims, each.release),
            (model.held, holdings, held),
        ):
            table[rows, : len(each.layout.meters)] = amounts[:, each.layout.meters]
    return model


def _sums(keys: Ints, rows: Ints) -> tuple[Ints, Ints]:
    """Return the distinct keys, and the sum of each one's rows."""
    distinct, position = np.unique(keys, return_inverse=True)
    sums = np.zeros((len(distinct), rows.shape[1]), dtype=np.int64)
    np.add.at(sums, position, rows)
    return distinct, sums


def _amounts(
    layout: Layout, capacity: Ints, uses: Ints, occupancy: Occupancy, nodes: Ints
) -> tuple[Ints, Ints, Ints, Ints]:
    """Return the free and the unused amounts of a layout's nodes, and their holders with what those hold."""
    node, _, use, holders = occupancy.results[np.isin(occupancy.results[:, 0], nodes)].T
    taken, unused, idle = amounts = np.zeros((3, len(nodes), len(capacity)), dtype=np.int64)
    np.add.at(amounts, ((holders == UNUSED) + 2 * (holders == IDLE), nodes.searchsorted(node)), uses[use])
    if any(device.shared and device.counters for device in layout.devices):
        # A further share of an allocated device passes even if its counters are overcommitted.
        taken[(taken + unused + idle > capacity).any(axis=1)] = 0
    free = np.maximum(capacity - taken, 0)
    return free, np.minimum(unused, free), *_sums(holders[holders >= 0], uses[use[holders >= 0]])
