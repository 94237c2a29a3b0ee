"""Counters that the devices of a pool share (partitionable devices, KEP-4815).

An allocated device consumes from counter sets: free = value - consumption of all allocated devices. The sets
are in the device's own slice (1.34), or in slices of the same pool that have no devices (from 1.35 on).

Source: k8s.io/dynamic-resource-allocation/structured (allocator_experimental.go, pools_experimental.go).
"""

from collections.abc import Hashable, Iterable, Mapping, Sequence
from copy import copy
from fractions import Fraction

from ...models.kubernetes import resource_api as api


class Counters:
    """All counters of a cluster, in lists indexed by counter number.

    Attributes
    ----------
    values : list of Fraction
    consumers : list of dict
        For each counter, the amount that each device (by `Device.identity`) consumes when it is allocated.
    labels : list of str
        For each counter, its name and that of its set.
    """

    def __init__(self) -> None:
        self.values: list[Fraction] = []
        self.consumers: list[dict[int, Fraction]] = []
        self.labels: list[str] = []
        self._numbers: dict[Hashable, int] = {}

    def number(self, key: Hashable, value: Fraction, label: str) -> int:
        """Return a counter's index; the first call sets its value and label."""
        index = self._numbers.setdefault(key, len(self.values))
        if index == len(self.values):
            self.values.append(value)
            self.consumers.append({})
            self.labels.append(label)
        return index

    def without_limit(self, number: int) -> "Counters":
        """Return a copy in which one counter is large enough for all devices that consume it."""
        freed = copy(self)
        freed.values = list(self.values)
        # A device that one claim holds consumes the counter again if another gets it with `adminAccess`.
        freed.values[number] += 2 * sum(self.consumers[number].values(), Fraction(0))
        return freed


class CounterScope:
    """The counter sets from which the devices of one slice may consume.

    Parameters
    ----------
    counters : Counters
    key : hashable
        Equal for slices with the same sets.
    sets : sequence of CounterSet

    Attributes
    ----------
    sets : tuple of CounterSet
    """

    def __init__(self, counters: Counters, key: Hashable, sets: Sequence[api.CounterSet]) -> None:
        self._counters = counters
        self._key = key
        self.sets = tuple(sets)
        self._sets = {item.name: item.counters for item in sets}

    def record_consumption(self, device: api.Device, identity: int) -> tuple[tuple[int, Fraction], ...]:
        """Record and return a device's consumption of each counter, skipping missing counters."""
        consumed: dict[int, Fraction] = {}
        for consumption in device.consumes_counters:
            declared = self._sets.get(consumption.counter_set, {})
            for name, amount in consumption.counters.items():
                if name in declared:
                    number = self._counters.number(
                        (self._key, consumption.counter_set, name),
                        declared[name].value,
                        f"{name} of {consumption.counter_set}",
                    )
                    consumed[number] = consumed.get(number, Fraction(0)) + amount.value
                    self._counters.consumers[number][identity] = consumed[number]
        return tuple(consumed.items())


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
        for name in consumption.counters:
            if name not in counters:
                return f"counter {name} not found in counter set {consumption.counter_set}"
    return ""
