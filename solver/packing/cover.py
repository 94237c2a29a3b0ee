"""Fill the last nodes together, by an exact cover of the remaining pods."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np
from ortools.sat.python import cp_model

from ..backends import cpsat

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...framework.vocabulary.arrays import Ints


def exact_cover(
    patterns: Sequence[Ints],
    times: Sequence[int],
    demand: Ints,
    new_solver: Callable[[], cp_model.CpSolver],
) -> list[list[Ints]] | None:
    """Choose one pattern per node so that they sum to `demand` (classes,); None if no cover is found.

    `patterns` (patterns, classes), the node counts `times` and the result each have one entry per node type.
    """
    every = np.concatenate(patterns)
    if ((every > 0).sum(axis=0)[demand > 0] == 0).any():
        return None
    model = cp_model.CpModel()
    taken = [[model.new_int_var(0, n, "") for _ in mine] for mine, n in zip(patterns, times, strict=True)]
    for mine, number in zip(taken, times, strict=True):
        model.add(cp_model.LinearExpr.sum(mine) == number)
    variables = [variable for mine in taken for variable in mine]
    for column, wanted in zip(every.T, demand.tolist(), strict=True):
        some = np.flatnonzero(column)
        terms = [variables[k] for k in some.tolist()]
        model.add(cp_model.LinearExpr.weighted_sum(terms, column[some].tolist()) == wanted)
    solver = new_solver()
    if not cpsat.solve(solver, model, if_infeasible="no_solution").found:
        return None
    return [
        [pattern for pattern, count in zip(known, mine, strict=True) for _ in range(solver.value(count))]
        for known, mine in zip(patterns, taken, strict=True)
    ]
