"""Counters that the devices of a pool share (partitionable devices, KEP-4815).

An allocated device consumes from counter sets: free = value - consumption of all allocated devices. The sets
are in the device's own slice (1.34), or in slices of the same pool that have no devices (from 1.35 on).

The allocator *packs* all counters of a scope into one integer, with a field of bits for each, so that it
tests or takes a device's counters in one subtraction. A field holds the free amount plus its top bit, the
*guard*, which is therefore set unless the counter is overdrawn. The arithmetic is exact.

Source: k8s.io/dynamic-resource-allocation/structured (allocator_experimental.go, pools_experimental.go).
"""

from __future__ import annotations

from copy import copy
from math import gcd, lcm
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Mapping, Sequence
    from fractions import Fraction

    from ...models.kubernetes import resource_api as api


class CounterDemand(NamedTuple):
    """A device's consumption: by each counter's position in its scope, packed, and those counters' guards."""

    amounts: tuple[tuple[int, Fraction], ...]
    packed: int
    guards: int

    def fits(self, free: int) -> bool:
        """Whether the packed free amounts suffice."""
        return (free - self.packed) & self.guards == self.guards


NO_DEMAND: Final = CounterDemand((), 0, 0)


class CounterLayout:
    """The counters that some devices consume, in order of first use. Equal scopes share one layout.

    Attributes
    ----------
    values, labels : list
        As in `Counters`.
    demands : list of CounterDemand
        For each device. Missing counters are skipped.
    consumers : list of dict
        For each counter, the amounts by the devices' positions.
    unused : int
        The packed free amounts if no device is allocated.
    guards, totals : list of int
        For each counter, its guard, and the packed consumption of all devices.
    """

    def __init__(self, sets: Sequence[api.CounterSet], devices: Sequence[api.Device]) -> None:
        declared = {item.name: item.counters for item in sets}
        positions: dict[tuple[str, str], int] = {}
        rows: list[dict[int, Fraction]] = [{} for _ in devices]
        for row, device in zip(rows, devices, strict=True):
            for item in device.consumes_counters:
                for name, amount in item.counters.items():
                    if name in declared.get(item.counter_set, ()):
                        k = positions.setdefault((item.counter_set, name), len(positions))
                        row[k] = row[k] + amount.value if k in row else amount.value
        self.values = [declared[counter_set][name].value for counter_set, name in positions]
        self.labels = [f"{name} of {counter_set}" for counter_set, name in positions]
        self.consumers: list[dict[int, Fraction]] = [{} for _ in positions]
        for d, row in enumerate(rows):
            for k, consumed in row.items():
                self.consumers[k][d] = consumed
        self.guards: list[int] = []
        self.totals: list[int] = []
        self.unused, shift, packed = 0, 0, [0] * len(rows)
        for value, consumers in zip(self.values, self.consumers, strict=True):
            limit, *amounts = _smallest_integers((value, *consumers.values()))
            for d, units in zip(consumers, amounts, strict=True):
                packed[d] += units << shift
            # The free amount stays within twice the total of the limit, even `without_limit`.
            width = (limit + 2 * sum(amounts)).bit_length()
            self.guards.append(1 << (shift + width))
            self.totals.append(sum(amounts) << shift)
            self.unused += self.guards[-1] + (limit << shift)
            shift += width + 1
        self.demands = [
            CounterDemand(tuple(row.items()), units, sum(self.guards[k] for k in row)) if row else NO_DEMAND
            for row, units in zip(rows, packed, strict=True)
        ]


def _smallest_integers(amounts: Sequence[Fraction]) -> list[int]:
    """Return the smallest integers that have the ratios of some amounts."""
    ratios = [amount.as_integer_ratio() for amount in amounts]
    scale = lcm(*[denominator for _, denominator in ratios])
    integers = [numerator * scale // denominator for numerator, denominator in ratios]
    unit = gcd(*integers) or 1
    return [integer // unit for integer in integers]


class CounterScope:
    """The counter sets from which the devices of some slices may consume.

    Attributes
    ----------
    sets : tuple of CounterSet
    layout : CounterLayout
    first : int
        The number of the layout's first counter in `Counters`.
    identities : sequence of int
        The `Device.identity` of each of the layout's devices.
    packed : dict
        The packed consumption of each device, by identity.
    """

    layout = CounterLayout((), ())  # until `Counters.add`

    def __init__(self, sets: Sequence[api.CounterSet]) -> None:
        self.sets = tuple(sets)
        self.first = 0
        self.identities: Sequence[int] = ()
        self.packed: dict[int, int] = {}


class Counters:
    """All counters of a cluster, in lists indexed by counter number.

    Attributes
    ----------
    values : list of Fraction
    labels : list of str
        For each counter, its name and that of its set.
    """

    def __init__(self) -> None:
        self.values: list[Fraction] = []
        self.labels: list[str] = []
        self._scopes: list[CounterScope] = []  # by counter
        self._layouts: dict[Hashable, CounterLayout] = {}
        self._consumers: list[dict[int, Fraction]] = []
        self._added: dict[CounterScope, int] = {}

    def add(self, scope: CounterScope, devices: Sequence[api.Device], identities: Sequence[int]) -> None:
        """Number the counters of a scope, given all its devices."""
        # Equal counter sets and consumptions share their memory, and are slow to compare by value.
        key = tuple(map(id, scope.sets)), *[id(device.consumes_counters) for device in devices]
        layout = self._layouts.get(key)
        if layout is None:
            layout = self._layouts[key] = CounterLayout(scope.sets, devices)
        scope.layout, scope.first, scope.identities = layout, len(self.values), identities
        scope.packed = {i: demand.packed for i, demand in zip(identities, layout.demands, strict=True)}
        self.values += layout.values
        self.labels += layout.labels
        self._scopes += [scope] * len(layout.values)

    def consumers_of(self, number: int) -> dict[int, Fraction]:
        """Return the amount of a counter that each device (by `Device.identity`) consumes if allocated."""
        scope = self._scopes[number]
        identities = scope.identities
        return {identities[d]: amount for d, amount in scope.layout.consumers[number - scope.first].items()}

    @property
    def consumers(self) -> list[dict[int, Fraction]]:
        """`consumers_of` for every counter."""
        if not self._consumers:
            self._consumers = list(map(self.consumers_of, range(len(self.values))))
        return self._consumers

    def free(self, scope: CounterScope, used: int) -> int:
        """Return the packed amounts that a packed consumption leaves free."""
        return scope.layout.unused + self._added.get(scope, 0) - used

    def without_limit(self, number: int) -> Counters:
        """Return a copy whose `free` has enough of one counter for all devices that consume it."""
        freed, scope = copy(self), self._scopes[number]
        # A device that one claim holds consumes the counter again if another gets it with `adminAccess`.
        freed._added = {scope: 2 * scope.layout.totals[number - scope.first]}  # noqa: SLF001 (of this class)
        return freed


def counter_error(sets: Sequence[api.CounterSet], devices: Iterable[api.Device]) -> str:
    """Return why a pool with these counter sets and devices is invalid; empty if it is valid."""
    declared: dict[str, Mapping[str, api.Counter]] = {}
    for item in sets:
        if item.name in declared:
            return f"duplicate counter set name {item.name}"
        declared[item.name] = item.counters
    for consumption in (c for device in devices for c in device.consumes_counters):
        counters = declared.get(consumption.counter_set)
        if counters is None:
            return f"counter set {consumption.counter_set} not found"
        if not consumption.counters.keys() <= counters.keys():
            name = next(name for name in consumption.counters if name not in counters)
            return f"counter {name} not found in counter set {consumption.counter_set}"
    return ""
