"""Dantzig-Wolfe decomposition of an integer program whose variables fall into blocks.

Rows within one block go to its pricing problem; the others are relaxed. For any multipliers λ >= 0,

    Σ_b min over block b of (cost + λA)·x − λ·limits

is a lower bound. It is evaluated in integers, with the pricing problems' bounds.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np
from ortools.sat.python import cp_model

from ..backends import cpsat
from ..colgen.master import MasterSolution, RestrictedMaster, generate_columns
from ..colgen.pricing import Pricer
from ..work import thread_pool

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ..backends.sparse_rows import Ints
    from ..deadline import Deadline
    from .integer_program import IntegerProgram, Row

LINKING: Final = -1
"""The block of a variable that belongs to the master."""

_SCALE: Final = 2_520
_LARGEST_DUAL: Final = 20
_PRICING_LIMIT: Final = 2.0


class BlockProgram:
    """An integer program in which zero is feasible for every block. Columns are kept between objectives."""

    def __init__(
        self, program: IntegerProgram, block_of: Ints, new_solver: cpsat.SolverFactory, workers: int
    ) -> None:
        self._program, self._new_solver, self._workers = program, new_solver, workers
        self._upper, self._free = np.array(program.upper), np.flatnonzero(block_of == LINKING)
        rows: dict[int, list[Row]] = {block: [] for block in [LINKING, *block_of.tolist()]}
        for row in program.rows:
            blocks = set(block_of[list(row.terms)].tolist())
            rows[blocks.pop() if len(blocks) == 1 else LINKING].append(row)
        self._linking = rows.pop(LINKING)
        self._variables = [np.flatnonzero(block_of == block) for block in rows]
        self._pricers = [
            Pricer(self._model(variables.tolist(), mine)[0], new_solver, tight_lp=True)
            for variables, mine in zip(self._variables, rows.values(), strict=True)
        ]
        self._columns = {(b, *[0] * len(variables)): None for b, variables in enumerate(self._variables)}
        self._cuts: list[tuple[Ints, Ints, int]] = []

    def bound(self, cost: Mapping[int, int], extra: Sequence[Row], until: Deadline) -> int | None:
        """Bound a cost from below under additional rows; None if no round of pricing was completed."""
        rows = [*self._linking, *extra]
        table = np.zeros((len(rows) + 1, len(self._upper)), dtype=np.int64)
        for line, terms in zip(table, [cost, *(row.terms for row in rows)], strict=True):
            line[list(terms)] = list(terms.values())
        costs, matrix, limits = table[0], table[1:], np.array([row.limit for row in rows], dtype=np.int64)
        master, bounds = RestrictedMaster(), list[int]()
        linking, convexity = master.add_rows(upper=limits), master.add_rows(np.ones(len(self._pricers)), 1)
        for row in linking:
            master.add_variable(_LARGEST_DUAL, (row, -1))
        for x in self._free:
            master.add_variable(costs[x], (linking, matrix[:, x]), upper=self._upper[x])

        def add(columns: Iterable[tuple[int, ...]]) -> None:
            for b, *values in columns:
                line = table[:, self._variables[b]] @ values
                master.add_column(line[0], (linking, line[1:]), (convexity[b], 1))

        def price(solution: MasterSolution) -> bool:
            duals = np.maximum(-_SCALE * solution.duals[linking], 0).round().astype(np.int64)
            reduced = _SCALE * costs + duals @ matrix
            results = list(
                pool.map(
                    lambda p, xs: p.solve(reduced[xs].tolist(), min(_PRICING_LIMIT, until.remaining)),
                    self._pricers,
                    self._variables,
                )
            )
            minima = [least for least, _ in results if least is not None]
            if len(minima) < len(results):
                return False
            total = sum(minima) + int(np.minimum(reduced * self._upper, 0)[self._free].sum() - duals @ limits)
            if not bounds or total > max(bounds):
                self._cuts = [
                    (xs, reduced[xs], least) for xs, least in zip(self._variables, minima, strict=True)
                ]
            bounds.append(total)
            found = [(b, *values.tolist()) for b, (_, each) in enumerate(results) for values in each[-3:]]
            new = dict.fromkeys(column for column in found if column not in self._columns)
            add(new)
            self._columns |= new
            return bool(new) and -(-max(bounds) // _SCALE) < solution.objective - 1e-6

        add(self._columns)
        with thread_pool(self._workers) as pool:
            generate_columns(master, price, until)
        return -(-max(bounds) // _SCALE) if bounds else None

    def solve(
        self, cost: Mapping[int, int], extra: Sequence[Row], until: Deadline
    ) -> tuple[Ints | None, int | None]:
        """Return a solution and a bound of the whole program, with each block's last term as a cut."""
        model, x = self._model(range(len(self._upper)), [*self._program.rows, *extra])
        for variables, reduced, least in self._cuts:
            model.add(cp_model.LinearExpr.weighted_sum([x[k] for k in variables], reduced.tolist()) >= least)
        model.minimize(sum(a * x[k] for k, a in cost.items()))
        solver = self._new_solver(until.remaining)
        result = cpsat.solve(solver, model, if_infeasible="no_solution")
        return cpsat.values(solver) if result.found else None, result.bound

    def _model(
        self, variables: Iterable[int], rows: Iterable[Row]
    ) -> tuple[cp_model.CpModel, dict[int, cp_model.IntVar]]:
        model = cp_model.CpModel()
        x = {k: model.new_int_var(0, int(self._upper[k]), "") for k in variables}
        for terms, limit in rows:
            model.add(cp_model.LinearExpr.weighted_sum([x[k] for k in terms], list(terms.values())) <= limit)
        return model, x
