"""Run CP-SAT on the relaxation's integer program (`integer_form`), for bounds and starting points.

It solves either the whole program, or a few *racks* at a time: topology domains that gangs must stay within.
A tier is identified by `given`, the costs of the tiers above it.

A solution has three forms: an *assignment* gives each pod a node, *counts* give the pods of each class on
each *node type*, a set of interchangeable nodes, and *values* are those of CP-SAT's variables. Callers get
assignments, which local search may still have to repair.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from .integer_form import MAX_PAIRS, IntegerForm, count_pairs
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


@dataclass
class _TierSearch:
    """The integer program of one tier, valid while the costs above it equal `given`."""

    given: tuple[int, ...]
    form: IntegerForm
    neighbourhoods: RackNeighbourhoods | None = None


class IntegerSearch:
    """Builds and caches the integer program of each tier of one round.

    Attributes
    ----------
    gang_domains : list of int64[node types]
        The domains of each topology key that gangs must stay within.
    """

    def __init__(self, model: ArrayModel, program: Program, random: np.random.Generator) -> None:
        self._model = model
        self._program = program
        self._random = random
        # A gang that must stay within a domain has a `quorum` row for each domain of its topology key.
        keys = sorted({rows.key for rows in program.row_labels if rows.kind == "quorum"})
        self.gang_domains = [np.array(program.domain[key], dtype=np.int64) for key in keys]
        self._searches: dict[int, _TierSearch] = {}

    @cached_property
    def size(self) -> int:
        """The most pairs of a class and a node type in any tier that is solved; it sets the time limits.

        Tiers with more than `MAX_PAIRS` are never solved.
        """
        return min(count_pairs(self._program, self._program.upper), MAX_PAIRS)

    def solve_whole(
        self, given: Sequence[int], cost: int, plan: Assignment, solver: cp_model.CpSolver
    ) -> tuple[int | None, Assignment | None, bool]:
        """Solve a tier; return a bound, a solution below a plan's `cost`, and whether it is solved."""
        search = self._search_of(given)
        bound, counts, complete = search.form.solve(cost, solver)
        solution = None if counts is None else self._assignment(search.form, counts, plan)
        return bound, solution, complete

    def search_racks(
        self, given: Sequence[int], cost: int, plan: Assignment, new_solver: SolverFactory, deadline: Deadline
    ) -> Assignment | None:
        """Solve a few racks at a time, until a solution is below a plan's `cost` or time is up."""
        search = self._search_of(given)
        form = search.form
        if search.neighbourhoods is None:
            search.neighbourhoods = RackNeighbourhoods(form, self.gang_domains, self._random)
        start = form.values(*counts_of(self._model, self._program, plan))
        objective = cost - form.unavoidable_cost  # the program omits the pods that have no feasible node
        values = search.neighbourhoods.improve(start, objective, new_solver, deadline)
        return None if values is None else self._assignment(form, form.counts(values), plan)

    def _search_of(self, given: Sequence[int]) -> _TierSearch:
        search = self._searches.get(len(given))
        if search is None or search.given != tuple(given):
            search = _TierSearch(tuple(given), IntegerForm(self._program, given))
            self._searches[len(given)] = search
        return search

    def _assignment(self, form: IntegerForm, counts: Ints, plan: Assignment) -> Assignment:
        return from_counts(self._model, self._program, form.is_relevant, counts, plan)
