"""Bounds and starting points from the integer form: whole, by rack, and a few racks at a time."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from .integer_form import MAX_PAIRS, IntegerForm, count_pairs
from .rack_blocks import RackBlocks
from .rack_neighbourhoods import RackNeighbourhoods
from .rounding import counts_of, from_counts

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ortools.sat.python import cp_model

    from ...framework.definitions.arrays import Ints
    from ..arrays.model import ArrayModel, Assignment
    from ..backends.cpsat import SolverFactory
    from ..deadline import Deadline
    from .program import Program

# Placement variables in all racks, and in one, up to which pricing them pays.
_MAX_IN_RACKS: Final = 5_000
_MAX_IN_RACK: Final = 400


@dataclass
class _TierSearch:
    given: tuple[int, ...]
    form: IntegerForm
    blocks: RackBlocks | None = None
    neighbourhoods: RackNeighbourhoods | None = None


class IntegerSearch:
    """The integer forms of one round. Tiers are given by the costs above them.

    Attributes
    ----------
    divisions : list of int64[node types]
        The domains of each topology key that gangs must stay within.
    """

    def __init__(self, model: ArrayModel, program: Program, random: np.random.Generator) -> None:
        self._model, self._program, self._random = model, program, random
        keys = sorted({label.key for label in program.labels if label.kind == "quorum"})
        self.divisions = [np.array(program.domain[key], dtype=np.int64) for key in keys]
        self._searches: dict[int, _TierSearch] = {}

    @cached_property
    def size(self) -> int:
        """The most placement variables of any form that is worth solving."""
        return min(count_pairs(self._program, self._program.upper), MAX_PAIRS)

    @cached_property
    def racks(self) -> Ints | None:
        """The coarsest division whose domains are small enough to price, if any."""
        pairs = self._program.allowed[self._program.region].sum(axis=0)
        small = [
            each for each in self.divisions if np.bincount(each + 1, pairs)[1:].max(initial=0) <= _MAX_IN_RACK
        ]
        return min(small, key=np.max, default=None) if pairs.sum() <= _MAX_IN_RACKS else None

    def branch(
        self, given: Sequence[int], cost: int, plan: Assignment, solver: cp_model.CpSolver
    ) -> tuple[int | None, Assignment | None, bool]:
        """Solve a tier; return a bound, a solution below a plan's `cost`, and whether it is solved."""
        search = self._search_of(given)
        bound, counts, complete = search.form.solve(cost, solver, search.blocks.cuts if search.blocks else ())
        return bound, None if counts is None else self._assignment(search.form, counts, plan), complete

    def price_racks(
        self, given: Sequence[int], cost: int, new_solver: SolverFactory, deadline: Deadline
    ) -> tuple[int, bool]:
        """Raise a tier's bound by rack; return it, and whether more time could raise it."""
        assert self.racks is not None
        search = self._search_of(given)
        blocks = search.blocks = search.blocks or RackBlocks(search.form, self.racks)
        more = blocks.improve(cost - search.form.forced, new_solver, deadline)
        return blocks.bound + search.form.forced, more

    def search_racks(
        self, given: Sequence[int], cost: int, plan: Assignment, new_solver: SolverFactory, deadline: Deadline
    ) -> Assignment | None:
        """Solve a few racks at a time, until a solution is below a plan's `cost` or time is up."""
        search = self._search_of(given)
        form = search.form
        search.neighbourhoods = search.neighbourhoods or RackNeighbourhoods(
            form, self.divisions, self._random
        )
        start = form.values(*counts_of(self._model, self._program, plan))
        values = search.neighbourhoods.improve(start, cost - form.forced, new_solver, deadline)
        return None if values is None else self._assignment(form, form.counts(values), plan)

    def _search_of(self, given: Sequence[int]) -> _TierSearch:
        search = self._searches.get(len(given))
        if search is None or search.given != tuple(given):
            search = self._searches[len(given)] = _TierSearch(tuple(given), IntegerForm(self._program, given))
        return search

    def _assignment(self, form: IntegerForm, counts: Ints, plan: Assignment) -> Assignment:
        return from_counts(self._model, self._program, form.costly, counts, plan)
