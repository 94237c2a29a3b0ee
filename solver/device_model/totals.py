"""Add up the meters of one measure over each node, which gives an ordinary capacity dimension.

A shape demands the least that any of its options use. That can differ between layouts: a whole GPU is 80 GiB
on one node, and 48 GiB on another. Such layouts get different totals. On the other layout, a total's capacity
is scaled up until it excludes nothing.
"""

from __future__ import annotations

from fractions import Fraction
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from .cards import CardLayout
    from .layouts import Measure
    from .parts import Shape

# Further layouts share the last total of their measure.
_TOTALS_PER_MEASURE: Final = 3
_MAX_TOTAL: Final = 2**50
_UNKNOWN: Final = np.iinfo(np.int64).max


class Metered(NamedTuple):
    """A layout with its amounts of all meters, also of the implied ones."""

    layout: CardLayout
    serves: Bools  # by shape: whether each of its parts has an option
    use: Ints  # by option
    nodes: Ints
    free: Ints  # by entry of `nodes`
    victims: Ints
    release: Ints  # by entry of `victims`


class Total(NamedTuple):
    """A capacity dimension, which is tight on some `layouts`."""

    measure: Measure
    layouts: list[int]
    demand: Ints  # by shape
    free: Ints  # by node
    release: Ints  # by victim class


def build_totals(
    metered: Sequence[Metered], shapes: Sequence[Shape], n_pods: Ints, n_victims: int
) -> Iterator[Total]:
    """Yield the totals of the measures that can run out. `n_pods` is by shape."""
    n_nodes = sum(len(each.nodes) for each in metered)
    for measure in sorted({measure for each in metered for measure in each.layout.measures}):
        masks = [
            np.array([own == measure for own in each.layout.source.measures], np.bool_) & each.use.any(axis=0)
            for each in metered
        ]
        demands = [_demand(each, mask, shapes) for each, mask in zip(metered, masks, strict=True)]
        for demand, layouts in _merged(demands):
            total = Total(
                measure, layouts, demand, np.zeros(n_nodes, np.int64), np.zeros(n_victims, np.int64)
            )
            unlimited = int(demand.astype(object) @ n_pods)
            if all(_fill(total, *each, unlimited) for each in zip(metered, masks, demands, strict=True)):
                yield total


def _demand(metered: Metered, mask: Bools, shapes: Sequence[Shape]) -> Ints:
    """Return the least that each shape uses of some meters; `_UNKNOWN` if it cannot use the layout."""
    by_part = np.full(len(metered.layout.first_option), _UNKNOWN)
    np.minimum.at(by_part, metered.layout.part_of_option, metered.use[:, mask].sum(axis=1))
    return np.array(
        [
            sum(by_part.item(each.part) * each.copies for each in shape) if is_served else _UNKNOWN
            for shape, is_served in zip(shapes, metered.serves, strict=True)
        ]
    )


def _merged(demands: Sequence[Ints]) -> list[tuple[Ints, list[int]]]:
    """Merge the demands of the layouts that agree on the shapes that they both serve."""
    merged: list[tuple[Ints, list[int]]] = []
    for layout, demand in enumerate(demands):
        if not demand[demand != _UNKNOWN].any():
            continue
        for number, (other, layouts) in enumerate(merged, start=1):
            if (
                number == _TOTALS_PER_MEASURE
                or (np.maximum(demand, other)[demand != other] == _UNKNOWN).all()
            ):
                np.minimum(other, demand, out=other)
                layouts.append(layout)
                break
        else:
            merged.append((demand.copy(), [layout]))
    return [(np.where(demand == _UNKNOWN, 0, demand), layouts) for demand, layouts in merged]


def _fill(total: Total, metered: Metered, mask: Bools, own_demand: Ints, unlimited: int) -> bool:
    """Enter a layout's nodes and victims; return whether their amounts are small enough."""
    is_user = metered.serves & (total.demand > 0)
    if not own_demand[is_user].all():
        total.free[metered.nodes] = min(unlimited, _MAX_TOTAL)
        return unlimited <= _MAX_TOTAL
    ratio = max(map(Fraction, total.demand[is_user].tolist(), own_demand[is_user].tolist()), default=0)
    for target, rows, amounts in (
        (total.free, metered.nodes, metered.free),
        (total.release, metered.victims, metered.release),
    ):
        scaled = -(-amounts[:, mask].sum(axis=1).astype(object) * ratio.numerator // ratio.denominator)
        if scaled.max(initial=0) > _MAX_TOTAL:
            return False
        target[rows] = scaled
    return True
