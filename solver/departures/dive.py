"""A diving heuristic that picks one column per node.

Each step fixes the integral columns, and the most used ones on a tenth of the other nodes, then prices again.
Once the objective rises, the remaining nodes are rounded.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ..colgen.master import TOLERANCE, MasterSolution, generate_columns
from .master import Master

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..bounds.safe_bounds import Floats
    from ..deadline import Deadline
    from .columns import Column, Departures


def dive(
    departures: Departures, name: str, fixed: Mapping[str, int], until: Deadline
) -> dict[int, Column] | None:
    """Return a column for each node, as far as time allows; None if the master fails at once."""
    params, free = departures.params, departures.choices.times.copy()
    master = Master(departures.kinds, departures.demand, free, name, fixed)
    for column in departures.known:
        departures.give(master, column)
    penalties = params.penalty * departures.weight
    master.box(np.zeros_like(penalties), penalties)
    taken: dict[int, int] = {}
    multiplicity: Floats | None = None
    first = np.inf
    while (found := _priced(departures, name, fixed, master, until)) is not None:
        columns, multiplicity = list(departures.known), found.multiplicity.copy()
        for q, number in taken.items():
            multiplicity[q] -= number
        first = min(first, found.objective)
        if not free.any() or found.objective > first + params.dive_rise:
            break
        most, fixed_now = max(1, int(params.dive_share * free.sum())), 0
        for q in np.argsort(-multiplicity, kind="stable").tolist():
            if multiplicity[q] < TOLERANCE or (multiplicity[q] < 1 - TOLERANCE and fixed_now >= most):
                break
            kind = columns[q].kind
            if free[kind]:
                taken[q] = taken.get(q, 0) + 1
                free[kind] -= 1
                fixed_now += 1
                master.require(q, taken[q])
        if not fixed_now:  # the remaining multiplicities are within the tolerance
            break
    return None if multiplicity is None else _rounded(departures, taken, multiplicity)


def _priced(
    departures: Departures, name: str, fixed: Mapping[str, int], master: Master, until: Deadline
) -> MasterSolution | None:
    """Generate columns and solve the master; None on timeout."""
    found = generate_columns(
        master, lambda at: departures.find(at, name, fixed, master) > 0, until, departures.params.dive_rounds
    )
    return found if found is not None or until.expired else master.solve(until.remaining)


def _rounded(departures: Departures, taken: Mapping[int, int], multiplicity: Floats) -> dict[int, Column]:
    """Assign the fixed columns to nodes, and each type's most used column to the rest."""
    columns = list(departures.known)[: len(multiplicity)]
    of_kind: dict[int, list[int]] = {}
    for q, column in enumerate(columns):
        of_kind.setdefault(column.kind, []).append(q)
    found: dict[int, Column] = {}
    for kind, nodes in enumerate(departures.choices.nodes):
        mine = [q for q in of_kind[kind] for _ in range(taken.get(q, 0))]
        mine += [max(of_kind[kind], key=lambda q: multiplicity[q])] * (len(nodes) - len(mine))
        found.update((int(n), columns[q]) for n, q in zip(nodes, mine, strict=True))
    return found
