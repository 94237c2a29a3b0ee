"""Group nodes by their devices, and list the options of each part once for each group.

A *bundle* is a shared device, or the exclusive devices of a node that no pending request tells apart.
Attributes count only by whether they are equal within a node, so serial numbers do not separate nodes.

A shared device consumes its counters once, whatever the number of its shares. Here each share consumes them
in proportion to its size, which admits every valid allocation.
"""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import field
from fractions import Fraction
from functools import cache
from typing import TYPE_CHECKING, Final, NamedTuple

from ...framework.dra.capacity import capacities
from ...framework.dra.devices import elements
from ...framework.dra.taints import tolerated
from ...models.lazy_dataclass import dataclass
from ...runtime.checkpoints import checkpoint, with_checkpoints
from .parts import selector_key

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence

    from ...encoders.device_problem import DeviceProblem
    from ...framework.dra.claims import Alternative
    from ...framework.dra.counters import CounterLayout, CounterScope
    from ...framework.dra.devices import Device
    from .parts import Part

# A part with more options on a node, or whose list takes more steps, is left to the filters.
MAX_OPTIONS: Final = 512
_MAX_STEPS: Final = 30_000

Amount = Fraction | int
Use = dict[int, Amount]
"""An amount of each of some meters."""
Picks = tuple[tuple[int, int], ...]
"""For each device of an option, the position of its alternative in the part, and its bundle; sorted."""


class Measure(NamedTuple):
    """The kind of a meter. Counters that differ only in numbers, such as memory slices, have one `name`."""

    driver: str
    source: str  # "devices", "capacity" or "counter"
    name: str = ""


class Option(NamedTuple):
    """One way to serve a part.

    `rank` adds up the positions of its alternatives in `firstAvailable`. The copies of one request need
    different values of `exclusion`, unless that is -1.
    """

    use: Use
    picks: Picks
    rank: int
    exclusion: int


@dataclass
class Options:
    """The distinct options of a part on a layout, and the one that each choice of devices amounts to."""

    distinct: list[Option] = field(default_factory=list)
    by_picks: dict[Picks, int] = field(default_factory=dict)


class _TooManyOptionsError(Exception):
    """The options of a part cannot be listed."""


def simplest(amount: Amount) -> Amount:
    """Return a whole amount as an integer, with which arithmetic is many times faster."""
    return amount.numerator if amount.denominator == 1 else amount


class Layout:
    """The meters and options of some nodes. A device is identified by its position in `node_devices`.

    Attributes
    ----------
    bundles : list of list of int
        The devices of each bundle. `bundle_of` is the inverse.
    measures, capacity : list
        Of each meter.
    options : list
        By part; None if the model cannot describe the part here.
    """

    def __init__(self, problem: DeviceProblem, node: int, traits: Sequence[Hashable], parts: Sequence[Part]):
        self._problem, self._node = problem, node
        self.devices = node_devices(problem, node)
        self._position = {device.number: k for k, device in enumerate(self.devices)}
        numbers: dict[Hashable, int] = {}
        self.bundle_of = [
            numbers.setdefault(k if device.shared else own, len(numbers))
            for k, (device, own) in enumerate(zip(self.devices, traits, strict=True))
        ]
        self.bundles: list[list[int]] = [[] for _ in numbers]
        for position, bundle in enumerate(self.bundle_of):
            self.bundles[bundle].append(position)
        self.measures: list[Measure] = []
        self.capacity: list[Amount] = []
        self._meters: dict[Hashable, int] = {}
        self.options = [self._options(part) for part in with_checkpoints(parts)]

    def device_of(self, bundle: int) -> Device:
        """Return a device of a bundle, on the first node with this layout."""
        return self.devices[self.bundles[bundle][0]]

    def use_of(self, bundle: int, consumed: Mapping[str, Fraction] | None) -> Use:
        """Return the meters of one device, or of a share of it that has `consumed` some capacities."""
        device, counters = self.device_of(bundle), self._problem.index.inventory.counters
        driver = device.id.driver
        use: Use = {}

        def add(key: Hashable, measure: Measure, capacity: Amount, amount: Amount) -> None:
            if (meter := self._meters.setdefault(key, len(self._meters))) == len(self.capacity):
                self.measures.append(measure)
                self.capacity.append(simplest(capacity))
            if amount > 0:
                use[meter] = simplest(amount)

        portion: Amount = 1
        if device.shared:
            own, portion = capacities(device.spec, driver), 0
            for name, capacity in own.items():
                amount = capacity.value if consumed is None else consumed.get(name, 0)
                add((bundle, name), Measure(driver, "capacity", name), capacity.value, amount)
                if device.counters and capacity.value > 0:
                    portion += Fraction(amount) / capacity.value / len(own)
        elif not any(2 * amount > counters.values[number] > 0 for number, amount in device.counters):
            add((bundle,), Measure(driver, "devices"), len(self.bundles[bundle]), 1)
        for number, amount in device.counters:
            name = re.sub(r"\d+", "", counters.labels[number].partition(" ")[0])
            add(number, Measure(driver, "counter", name), counters.values[number], amount * portion)
        return use

    def _options(self, part: Part) -> Options | None:
        problem = self._problem
        candidates: list[dict[int, Use]] = []  # by alternative and bundle
        for alternative in part.alternatives:
            usable = [d for d in problem.matching(alternative, self._node) if problem.usable(alternative, d)]
            if any(problem.kind(d).is_multi_node or (d.shared and alternative.all_devices) for d in usable):
                return None
            bundles = {self.bundle_of[self._position[device.number]]: device for device in usable}
            candidates.append({b: self.use_of(b, alternative.consumption(d)) for b, d in bundles.items()})
        repeats = [problem.cluster.release.repeats_shares(each.device_class) for each in part.alternatives]
        try:
            return _OptionSearch(self, part, candidates, repeats).run()
        except _TooManyOptionsError:
            return None


class _OptionSearch:
    """Lists the choices of devices for a part on an empty node, under the allocator's constraints."""

    def __init__(
        self, layout: Layout, part: Part, candidates: Sequence[Mapping[int, Use]], repeats: Sequence[bool]
    ) -> None:
        from ...framework.dra.partial_allocation import ConstraintTracker

        self._layout, self._part, self._candidates, self._repeats = layout, part, candidates, repeats
        self._alternatives = part.alternatives
        self._trackers = [ConstraintTracker(constraint) for constraint in part.constraints]
        self._steps = 0

    def run(self) -> Options:
        options, numbers = Options(), dict[object, int]()
        exclusions: dict[Hashable, int] = {None: -1}
        for use, picks, rank in self._requests_from(0, {}, ()):
            exclusion = exclusions.setdefault(self._exclusion(picks), len(exclusions) - 1)
            number = numbers.setdefault((frozenset(use.items()), rank, exclusion), len(numbers))
            options.by_picks[picks] = number
            if number == len(options.distinct):
                options.distinct.append(Option(use, picks, rank, exclusion))
            if number >= MAX_OPTIONS:
                raise _TooManyOptionsError
        return options

    def _exclusion(self, picks: Picks) -> Hashable:
        if not self._part.is_split:
            return None
        [(_, bundle)] = picks
        device = self._layout.device_of(bundle)
        for constraint in self._part.constraints:
            return elements(device.attributes.get(constraint.attribute))
        return bundle if device.shared else None

    def _requests_from(self, request: int, use: Use, picks: Picks) -> Iterator[tuple[Use, Picks, int]]:
        if request == len(self._part.requests):
            yield use, picks, 0
            return
        for rank, alternative in enumerate(self._part.requests[request].alternatives):
            position = self._alternatives.index(alternative)
            supply = self._supply(position, alternative)
            count = len(supply) if alternative.all_devices else self._count(alternative)
            for extended in self._devices(position, supply, count, use, picks) if count else ():
                for total, all_picks, later_ranks in self._requests_from(request + 1, *extended):
                    yield total, all_picks, rank + later_ranks

    def _count(self, alternative: Alternative) -> int:
        return 1 if self._part.is_split else alternative.count

    def _supply(self, position: int, alternative: Alternative) -> list[int]:
        """Return each bundle of an alternative as often as it may be picked, in order."""
        layout, shares = self._layout, self._count(alternative) if self._repeats[position] else 1
        return sorted(
            Counter(
                {
                    bundle: shares if layout.device_of(bundle).shared else len(layout.bundles[bundle])
                    for bundle in self._candidates[position]
                }
            ).elements()
        )

    def _devices(
        self, position: int, supply: Sequence[int], count: int, use: Use, picks: Picks
    ) -> Iterator[tuple[Use, Picks]]:
        """Yield the ways to add `count` devices. The trackers hold them while the caller goes on."""
        if not count:
            yield use, picks
            return
        trackers = [each for each in self._trackers if each.covers(self._alternatives[position])]
        for k, bundle in enumerate(supply[: max(len(supply) - count + 1, 0)]):
            if k and supply[k - 1] == bundle:
                continue
            checkpoint()
            self._steps += 1
            if self._steps > _MAX_STEPS:
                raise _TooManyOptionsError
            satisfied = [each for each in trackers if each.add(self._layout.device_of(bundle))]
            if len(satisfied) == len(trackers):
                sums = {m: use.get(m, 0) + amount for m, amount in self._candidates[position][bundle].items()}
                if all(amount <= self._layout.capacity[meter] for meter, amount in sums.items()):
                    longer = (*picks, (position, bundle))
                    yield from self._devices(position, supply[k + 1 :], count - 1, use | sums, longer)
            for tracker in satisfied:
                tracker.pop()


def node_devices(problem: DeviceProblem, node: int) -> list[Device]:
    """Return the devices that a node can access."""
    pools = problem.index.inventory.view(node).pools
    return [device for pool in pools for device in pool.devices if device.accessible_from(node)]


def find_layouts(problem: DeviceProblem, parts: Sequence[Part]) -> tuple[list[Layout], list[int]]:
    """Return the distinct layouts, and the number of each node's."""
    selectors = list({selector_key(each): each for part in parts for each in part.alternatives}.values())
    attributes = sorted({constraint.attribute for part in parts for constraint in part.constraints})
    layouts: list[Layout] = []
    numbers: dict[Hashable, int] = {}
    by_view: dict[int, int] = {}
    counters: dict[Hashable, int] = {}

    @cache
    def counters_number(own: CounterLayout) -> int:
        return counters.setdefault((tuple(own.values), tuple(own.demands)), len(counters))

    layout_of = []
    for node in with_checkpoints(range(problem.cluster.n_nodes)):
        if (view := id(problem.index.inventory.view(node))) not in by_view:
            traits = _traits(problem, node, selectors, attributes, counters_number)
            by_view[view] = numbers.setdefault(traits, len(layouts))
            if by_view[view] == len(layouts):
                layouts.append(Layout(problem, node, traits, parts))
        layout_of.append(by_view[view])
    return layouts, layout_of


def _traits(
    problem: DeviceProblem,
    node: int,
    selectors: Sequence[Alternative],
    attributes: Sequence[str],
    counters_number: Callable[[CounterLayout], int],
) -> tuple[Hashable, ...]:
    """Return everything that `Layout` reads of each device of a node."""
    matches: dict[int, int] = {}  # by device: its selectors, as bits
    for bit, alternative in enumerate(selectors):
        for device in problem.matching(alternative, node):
            if not device.taints or tolerated(device.taints, alternative.tolerations):
                matches[device.number] = matches.get(device.number, 0) | 1 << bit
    values: dict[Hashable, int] = {}
    scopes: dict[CounterScope, int] = {}
    is_multi_node: dict[int, bool] = {}  # by the id of a mask, which the devices of a slice share
    traits: list[Hashable] = []
    for device in node_devices(problem, node):
        kind = problem.kind(device)
        if (mask := id(kind.accessible_nodes)) not in is_multi_node:
            is_multi_node[mask] = kind.is_multi_node
        own_values = [
            (name, values.setdefault((name, value), len(values)))
            for name in attributes
            for value in sorted(elements(device.attributes.get(name)), key=str)
        ]
        counters, scope = None, device.slice.scope
        if device.demand.amounts:
            counters = (
                scopes.setdefault(scope, len(scopes)),
                counters_number(scope.layout),
                device.demand.packed,
            )
        flags = device.shared, device.needs_disabled_gate, is_multi_node[mask]
        traits.append((matches.get(device.number), device.capacity_class, flags, counters, *own_values))
    return tuple(traits)
