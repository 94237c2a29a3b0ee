"""The relaxation's program with integer variables, solved by CP-SAT.

It has the rows of the linear form, and rows for the preemptor rule and for affinity by node. Branching closes
the gaps that gangs leave in both forms of the master, because these may start a fraction of a gang in each of
several racks.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np
from ortools.sat.python import cp_model

from ...models.checkpoints import checked
from ..backends import cpsat
from ..kernel.search_state import NO_PRIORITY, NONE
from ..kernel.tables import group_by
from .columns import Columns
from .tier_program import TierProgram

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ...framework.definitions.arrays import Ints
    from .program import Program

# Pairs of a pending variable and a node type beyond which CP-SAT cannot close a gap in useful time.
MAX_PAIRS: Final = 40_000
# Simplex iterations for the first LP.
_ROOT_ITERATIONS: Final = 100_000
# CP-SAT's bounds are reported as floats.
_MAX_LIMIT: Final = 2**52


class Row(NamedTuple):
    """`Σ coefficient · column <= limit`."""

    columns: list[int]
    coefficients: list[int]
    limit: int


class IntegerResult(NamedTuple):
    """A bound on the tier's cost, and the best solution as rows of (variable, node type, count)."""

    bound: int | None
    solution: Ints | None
    complete: bool


def count_pairs(program: Program, upper: Ints) -> int:
    """Return an upper bound on the placement variables, given the `upper` bounds of a tier."""
    pending = upper[: len(program.classes)] > 0
    return int(program.allowed.sum(axis=1)[program.region[pending]].sum())


def new_model(upper: Ints, rows: Iterable[Row]) -> cp_model.CpModel:
    """Return a model with variables from zero to their `upper` bounds."""
    model = cp_model.CpModel()
    for limit in upper.tolist():
        model.proto.variables.add().domain.extend((0, limit))
    for row in checked(rows):
        linear = model.proto.constraints.add().linear
        linear.vars.extend(row.columns)
        linear.coeffs.extend(row.coefficients)
        linear.domain.extend((cp_model.INT_MIN, row.limit))
    return model


def solve_with_lp(model: cp_model.CpModel, objective: Row, solver: cp_model.CpSolver) -> cpsat.Result:
    """Minimise an objective, with all rows in the LP from the start."""
    model.proto.clear_objective()
    model.proto.objective.vars.extend(objective.columns)
    model.proto.objective.coeffs.extend(objective.coefficients)
    parameters = solver.parameters
    parameters.linearization_level, parameters.cp_model_probing_level = 2, 0
    parameters.add_lp_constraints_lazily, parameters.root_lp_iterations = False, _ROOT_ITERATIONS
    return cpsat.solve(solver, model, if_infeasible="proof", early_bounds=True)


class IntegerForm:
    """The integer program of the tier below the `given` costs.

    Attributes
    ----------
    node_type, upper : int64[columns]
    on_node : bool[columns]
        Whether a column counts placements or evictions on its node type.
    objective : Row
        The tier's cost, without that of pods which have no node, `forced`.
    costly : bool[pending variables]
    """

    def __init__(self, program: Program, given: Sequence[int]) -> None:
        self._program, self._part = program, TierProgram(program, given)
        self.costly, self.forced = self._part.costly, int(program.forced[self._part.tier])
        self._variable, self.node_type, self.upper = self._pairs().T
        self.on_node = self._variable < len(program.classes) + len(program.victims.values)
        rows = dict(checked(self._rows(self._part.limits(given).tolist())))
        self.objective = rows.pop(self._part.tier, Row([], [], 0))
        self.rows = [*rows.values(), *self._requirement_rows()]

    def solve(self, cost: int, solver: cp_model.CpSolver) -> IntegerResult:
        """Look for a solution that is cheaper than a plan's `cost`."""
        forced = self.forced
        model = new_model(self.upper, [*self.rows, self.objective._replace(limit=cost - forced - 1)])
        result = solve_with_lp(model, self.objective, solver)
        if result.infeasible:
            return IntegerResult(cost, None, complete=True)
        step = int(self._program.steps[self._part.tier])
        bound = None if result.bound is None else min(-(-(result.bound + forced) // step) * step, cost)
        if not result.has_solution:
            return IntegerResult(bound, None, complete=result.invalid)
        return IntegerResult(bound, self.counts(cpsat.values(solver)), complete=result.optimal)

    def counts(self, values: Ints) -> Ints:
        """Return the rows of (variable, node type, count) of some column values."""
        return np.column_stack((self._variable, self.node_type, values))[values > 0]

    def values(self, placements: Ints, evictions: Ints) -> Ints:
        """Return a plan's column values; the arguments are those of `Master.start_from`."""
        program, types = self._program, len(self._program.capacity)
        placed = np.sort(placements[:, 0] * types + program.type_of[placements[:, 1]])
        keys = self._variable * types + self.node_type
        values = np.searchsorted(placed, keys, "right") - np.searchsorted(placed, keys)
        victims = self.on_node & (self._variable >= len(program.classes))
        values[victims] = evictions[self._variable[victims] - len(program.classes)]
        return np.asarray(np.minimum(values, self.upper))

    def _pairs(self) -> Ints:
        """Return rows of (variable, node type, upper bound), the placements first."""
        program, upper, pending = self._program, self._part.upper, len(self._program.classes)
        capacity, nodes = self._part.staying_victims()[0], np.diff(program.nodes.start)
        pairs = []
        for variable in checked(np.flatnonzero(upper[:pending]).tolist()):
            types, demand = (
                np.flatnonzero(program.allowed[program.region[variable]]),
                program.demand[variable],
            )
            copies = (capacity[types][:, demand > 0] // demand[demand > 0]).min(
                axis=1, initial=upper[variable]
            )
            copies = np.minimum(
                np.minimum(copies, self._node_limit(variable, types)) * nodes[types], upper[variable]
            )
            pairs.append(np.column_stack((np.full(len(types), variable), types, copies))[copies > 0])
        others = pending + np.flatnonzero(upper[pending:])
        pairs.append(np.column_stack((others, program.node_type[others], upper[others])))
        return np.concatenate(pairs).astype(np.int64)

    def _node_limit(self, variable: int, types: Ints) -> Ints:
        """Return how many pods of a variable its own node rules allow on one node of some types."""
        program, limit = self._program, np.full(len(types), self._part.upper[variable])
        start, end = program.rules.start[variable : variable + 2]
        for rule, matches, carries in program.rules.values[start:end].tolist():
            if matches and carries:
                applies = program.domain[program.rule_key[rule], types] >= 0
                limit = np.where(applies, np.minimum(limit, program.rule_limit[rule]), limit)
        return limit

    def _rows(self, limits: Sequence[float]) -> Iterator[tuple[int, Row]]:
        """Yield the active rows by number. All but the tier's are divided by their common divisor."""
        ones, part = np.ones_like(self._variable), self._part
        pattern = np.column_stack((self._variable, ones))
        column, row, amount = Columns.of(ones, self.node_type, 0, ones, pattern).entries(self._program)
        active = part.active_rows(patterns=True) | part.active_rows(patterns=False)
        keys, position = np.unique(row * len(ones) + column, return_inverse=True)
        amount = np.bincount(position, amount).astype(np.int64)
        row, column = np.divmod(keys, len(ones))
        kept = active[row] & (amount != 0)
        row, column, amount = row[kept], column[kept], amount[kept]
        rows, first = np.unique(row, return_index=True)
        for r, start, end in zip(
            rows.tolist(), first.tolist(), [*first[1:].tolist(), len(row)], strict=False
        ):
            columns, amounts = column[start:end].tolist(), amount[start:end]
            if r == part.tier:
                yield r, Row(columns, amounts.tolist(), 0)
            elif abs(limits[r]) < _MAX_LIMIT:
                divisor = int(np.gcd.reduce(np.abs(amounts)))
                yield r, Row(columns, (amounts // divisor).tolist(), int(limits[r]) // divisor)

    def _requirement_rows(self) -> Iterator[Row]:
        """A victim's node gets a pod that may preempt it, and a pod with affinity gets its supporter."""
        program, variable, priority = self._program, self._variable, self._part.priorities()[self._variable]
        is_placement = variable < len(program.classes)
        by_type = group_by(self.node_type[is_placement], np.flatnonzero(is_placement), len(program.capacity))
        supporter = program.supporter[variable]
        unsupported = (supporter != NONE) & ~program.allowed[
            program.supported_region[variable], self.node_type
        ]
        for column in checked(np.flatnonzero(np.where(is_placement, unsupported, priority != NO_PRIORITY))):
            on_node = by_type.values[slice(*by_type.start[self.node_type[column] :][:2])]
            if is_placement[column]:
                required = on_node[variable[on_node] == supporter[column]].tolist()
            else:
                required = on_node[priority[on_node] >= priority[column]].tolist()
            yield Row([int(column), *required], [1, *[-int(self.upper[column])] * len(required)], 0)
