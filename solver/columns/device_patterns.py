"""Maximal patterns of one device: sets of shares that fit and cannot be extended.

A pattern counts the shares of each size. Every feasible set is contained in one, so no others are needed:

    Σ size_s·a_ps <= units of the device,    a_ps <= shares of size s that can be asked for

Source: Gilmore and Gomory, A linear programming approach to the cutting-stock problem.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..bounds.safe_bounds import Floats
    from .round import LikeNodes, TypeRound

Pattern = tuple[tuple[int, int], ...]
"""Pairs of (size, count), largest first."""


class DevicePattern(NamedTuple):
    """A pattern for devices with `units` of free capacity."""

    units: int
    shares: Pattern


def maximal_patterns(units: int, demand: Mapping[int, int]) -> Iterator[Pattern]:
    """Yield a device's patterns given the shares of each size, in time proportional to their number."""
    sizes = sorted((size for size, number in demand.items() if number > 0 and size <= units), reverse=True)
    # total demand of each size and all smaller ones
    rest = [sum(size * demand[size] for size in sizes[k:]) for k in range(len(sizes) + 1)]

    def extended(k: int, left: int, least: int, chosen: Pattern) -> Iterator[Pattern]:
        """Yield the completions from size k on; `least` is the smallest size not taken in full."""
        if left - rest[k] >= least:
            return  # not maximal: another share of an earlier size would always fit
        if k == len(sizes):
            yield chosen
            return
        size = sizes[k]
        most = min(left // size, demand[size])
        for number in range(most, -1, -1):
            short = min(least, size) if number < demand[size] else least
            more = ((size, number),) if number else ()
            yield from extended(k + 1, left - number * size, short, chosen + more)

    yield from extended(0, units, units + 1, ())


def patterns_of(round_: TypeRound, most: int) -> list[list[DevicePattern]] | None:
    """List the patterns of the devices of each node type; None if there are more than `most`."""
    found: list[list[DevicePattern]] = []
    total = 0
    for kind in round_.types:
        mine: list[DevicePattern] = []
        for units, _ in kind.devices:
            for pattern in maximal_patterns(units, round_.demand(kind)):
                mine.append(DevicePattern(units, pattern))
                if total + len(mine) > most:
                    return None
        total += len(mine)
        found.append(mine)
    return found


def useful(patterns: Sequence[DevicePattern], regrets: Floats, most: int, each: int) -> list[DevicePattern]:
    """Choose the `most` patterns of least reduced cost, and `each` per device and share size if possible."""
    order = np.argsort(regrets, kind="stable").tolist()
    chosen: list[int] = []
    having: Counter[tuple[int, int]] = Counter()
    for place, k in enumerate(order):
        keys = [(patterns[k].units, size) for size, _ in patterns[k].shares]
        if place < most or any(having[key] < each for key in keys):
            chosen.append(k)
            having.update(keys)
    return [patterns[k] for k in sorted(chosen)]


def number_of(kind: LikeNodes, units: int) -> int:
    """Return how many of a node type's devices have `units` of free capacity."""
    return dict(kind.devices)[units]
