"""A bound of the price by sums: nodes kept and bought have the room for all pods that move or wait.

With x_k nodes of each kind k, alike in price and in what they offer to those who may move,

    min Σ price_k·x_k   where   Σ_k room_r(k)·x_k >= Σ over pods of what one takes of r at least

for each resource r and the pod slots; nodes that are kept in any case offer their room and cost their price.
It holds of every plan that places all pods that wait.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

import numpy as np
from ortools.sat.python import cp_model

from ....encoders.build import build_problem
from ....encoders.linear import add_at_most
from ....solver.backends import cpsat
from ....solver.backends.cpsat import cp_solver
from ...disruption.rebalance.sums import MoveSums

if TYPE_CHECKING:
    from ....models.progress import ProgressListener
    from ..provision.trial import Counts
    from .round import Ask

_SECONDS: Final = 5.0


def least_price(ask: Ask, most: Counts, seconds: float, watch: ProgressListener) -> int | None:
    """Return the bound in millionths; None where time was too short.

    Parameters
    ----------
    most : tuple of int
        How many nodes of each offer may be of use.
    """
    bought = ask.market.stripped((1,) * len(most))
    round_ = ask.round_on(bought.snapshot, bought, watch, paid=False)
    mobility = round_.mobility
    assert mobility.prices is not None
    problem = build_problem(round_.cluster, watch, mobility)
    sums = MoveSums(problem)
    index = round_.cluster.node_index
    new = {index[name]: n for [name], n in zip(bought.nodes, most, strict=True)}
    kinds: Counter[tuple[int, ...]] = Counter()
    due = [-int(amount) for amount in sums.room[:, mobility.kept].sum(axis=1)]
    for cls in problem.classes:
        due = [d + cls.size * int(amount) for d, amount in zip(due, sums.least(cls), strict=True)]
    floors = [
        (ask.minimum[group], [index[name] for name in names])
        for group, names in ask.members(bought).items()
        if ask.minimum[group]
    ]
    floor_of = {n: k for k, (_, nodes) in enumerate(floors) for n in nodes}
    for n in np.flatnonzero(~mobility.kept).tolist():
        kinds[int(mobility.prices[n]), *(int(amount) for amount in sums.room[:, n]), floor_of.get(n, -1)] += (
            new.get(n, 1)
        )
    model = cp_model.CpModel()
    numbers = [model.new_int_var(0, number, "x") for number in kinds.values()]
    for r, amount in enumerate(due, 1):
        if amount > 0:
            add_at_most(model, [-kind[r] for kind in kinds], numbers, list(kinds.values()), -amount)
    for k, (minimum, nodes) in enumerate(floors):
        size = sum(number for kind, number in zip(kinds, numbers, strict=True) if kind[-1] == k)
        model.add(size + int(mobility.kept[nodes].sum()) >= minimum)
    model.minimize(sum(kind[0] * number for kind, number in zip(kinds, numbers, strict=True)))
    bound = cpsat.solve(cp_solver(max(min(seconds, _SECONDS), 0.1)), model, if_infeasible="no_solution").bound
    return None if bound is None else int(mobility.prices[mobility.kept].sum()) + bound
