"""The relaxation's program with integer variables, solved by CP-SAT.

`program` lists the variables and rows. A *node type* is a set of interchangeable nodes, which share their
capacity rows here. Further rows give each eviction a pod that may preempt the victim, and enforce affinity by
node. Branching closes the gaps that gangs leave in the LP, which may start a fraction of a gang in each of
several racks.

A *column* here is a CP-SAT variable: one of the program's variables on one node type, scaled so that every
plan has integer values. Only the rise of a spread constraint's minimum needs that scaling, by its
`denominator`; it has no cost. The columns of placements come first, then those of evictions, of auxiliary
variables, and of absent pods. `given` holds the costs of the tiers above the one being solved.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np
from ortools.sat.python import cp_model

from ...models.checkpoints import with_checkpoints
from ..backends import cpsat
from ..kernel.search_state import NO_PRIORITY, NONE
from ..kernel.tables import group_by
from .columns import Columns
from .tier_program import TierProgram

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...framework.definitions.arrays import Ints
    from .program import Program

# Pairs of a pending variable and a node type beyond which CP-SAT cannot close a gap in useful time.
MAX_PAIRS: Final = 40_000
# Simplex iterations for the first LP.
_ROOT_ITERATIONS: Final = 100_000
# Cuts close most of the gap, so many rounds of them precede branching. MIR cuts make a large LP too dense.
_FOR_SMALL_FORM: Final = "max_cut_rounds_at_level_zero: 30 symmetry_level: 2 cp_model_probing_level: 0"
_FOR_LARGE_FORM: Final = (
    "max_cut_rounds_at_level_zero: 10 new_constraints_batch_size: 200 add_mir_cuts: false"
)
_LARGE_FORM: Final = 5_000  # columns
# A row with a larger limit is dropped: the limit is no exact float, and in practice means none.
_MAX_LIMIT: Final = 2**52


class Row(NamedTuple):
    """`Σ coefficient · column <= limit`."""

    columns: list[int]
    coefficients: list[int]
    limit: int


def count_pairs(program: Program, upper: Ints) -> int:
    """Count the pairs of a pending variable with a positive `upper` bound and a node type that it may use."""
    is_used = upper[: len(program.classes)] > 0
    # `allowed` holds sets of node types, and `region` says which set each pending variable may use.
    n_feasible_types = program.allowed.sum(axis=1)[program.region]
    return int(n_feasible_types[is_used].sum())


class IntegerForm:
    """The integer program of the tier below the `given` costs.

    Attributes
    ----------
    node_type, upper : int64[columns]
        Each column's node type and upper bound.
    objective : Row
        The tier's cost, minus `unavoidable_cost`.
    unavoidable_cost : int
        The cost of the pods that have no feasible node.
    is_relevant : bool[pending variables]
        As in `TierProgram`.
    """

    def __init__(self, program: Program, given: Sequence[int]) -> None:
        self._program = program
        self._tier_program = TierProgram(program, given)
        self.is_relevant = self._tier_program.is_relevant
        self.unavoidable_cost = int(program.unavoidable_cost[self._tier_program.tier])
        self._variable, self.node_type, self.upper = self._columns().T
        rows = dict(with_checkpoints(self._rows(self._tier_program.limits(given).tolist())))
        self.objective = rows.pop(self._tier_program.tier, Row([], [], 0))  # row t is the cost of tier t
        self.rows = [*rows.values(), *self._requirement_rows()]

    def solve(self, cost: int, solver: cp_model.CpSolver) -> tuple[int | None, Ints | None, bool]:
        """Return a bound, a solution below a plan's `cost`, and whether solving again would not help.

        The solution has a triple (variable, node type, count) for each column with a positive value.
        """
        is_cheaper = self.objective._replace(limit=cost - self.unavoidable_cost - 1)
        model = cp_model.CpModel()
        for limit in self.upper.tolist():
            model.proto.variables.add().domain.extend((0, limit))
        for row in with_checkpoints([*self.rows, is_cheaper]):
            linear = model.proto.constraints.add().linear
            linear.vars.extend(row.columns)
            linear.coeffs.extend(row.coefficients)
            linear.domain.extend((cp_model.INT_MIN, row.limit))
        model.proto.objective.vars.extend(self.objective.columns)
        model.proto.objective.coeffs.extend(self.objective.coefficients)
        parameters = solver.parameters  # all rows are in the LP from the start
        parameters.linearization_level = 2
        parameters.add_lp_constraints_lazily = False
        parameters.root_lp_iterations = _ROOT_ITERATIONS
        parameters.merge_text_format(_FOR_LARGE_FORM if len(self.upper) > _LARGE_FORM else _FOR_SMALL_FORM)
        result = cpsat.solve(solver, model, if_infeasible="proof", early_bounds=True)
        if result.infeasible:
            return cost, None, True
        bound = None
        if result.bound is not None:
            step = int(self._program.tier_granularity[self._tier_program.tier])  # divides every cost
            rounded_up = -(-(result.bound + self.unavoidable_cost) // step) * step
            bound = min(rounded_up, cost)
        if not result.has_solution:
            return bound, None, result.invalid  # CP-SAT would reject the model again
        values = cpsat.values(solver)
        return bound, np.column_stack((self._variable, self.node_type, values))[values > 0], result.optimal

    def _columns(self) -> Ints:
        """Return a triple (variable, node type, upper bound) for each column, the placements first."""
        program, upper = self._program, self._tier_program.upper
        pending = len(program.classes)
        capacity, _ = self._tier_program.capacity_and_fixed_counts()
        n_nodes = np.diff(program.nodes_by_type.start)  # by node type
        pairs = []
        for variable in with_checkpoints(np.flatnonzero(upper[:pending]).tolist()):
            types = np.flatnonzero(program.allowed[program.region[variable]])  # its feasible node types
            demand = program.demand[variable]
            fitting = capacity[types][:, demand > 0] // demand[demand > 0]
            per_node = np.minimum(
                fitting.min(axis=1, initial=upper[variable]), self._node_limit(variable, types)
            )
            copies = np.minimum(per_node * n_nodes[types], upper[variable])
            pairs.append(np.column_stack((np.full(len(types), variable), types, copies))[copies > 0])
        others = pending + np.flatnonzero(upper[pending:])  # every variable but a placement has one column
        scaled_upper = upper[others] * program.denominator[others]
        pairs.append(np.column_stack((others, program.node_type[others], scaled_upper)))
        return np.concatenate(pairs).astype(np.int64)

    def _node_limit(self, variable: int, types: Ints) -> Ints:
        """Return the most pods of a variable that its anti-affinity, ports and spread allow on one node."""
        program, limit = self._program, np.full(len(types), self._tier_program.upper[variable])
        start, end = program.rules.start[variable : variable + 2]
        for rule, matches, carries in program.rules.values[start:end].tolist():
            if matches and carries:  # the pod has the rule, and the rule counts it
                applies = program.domain[program.rule_key[rule], types] >= 0
                limit = np.where(applies, np.minimum(limit, program.rule_limit[rule]), limit)
        return limit

    def _rows(self, limits: Sequence[float]) -> Iterator[tuple[int, Row]]:
        """Yield the active rows by number. All but the tier's are scaled to the smallest integers."""
        tier_program = self._tier_program
        # `Columns` can compute the coefficients of a set of pods on a node type. Give it one set for each
        # CP-SAT variable, with a single unit of that variable.
        ones = np.ones_like(self._variable)
        pattern = np.column_stack((self._variable, ones))
        unit_patterns = Columns.of(
            block=ones, node_type=self.node_type, weight=0, length=ones, pattern=pattern
        )
        column, row, amount = unit_patterns.entries(self._program)
        # The master uses either the class rows or the capacity rows; here both are needed.
        active = tier_program.active_rows(patterns=True) | tier_program.active_rows(patterns=False)
        # Add up the entries with equal row and column, which also sorts them by row.
        keys, position = np.unique(row * len(ones) + column, return_inverse=True)
        amount = np.bincount(position, amount).astype(np.int64)
        row, column = np.divmod(keys, len(ones))
        retained = active[row] & (amount != 0)
        row, column, amount = row[retained], column[retained], amount[retained]
        rows, starts = np.unique(row, return_index=True)
        ends = [*starts[1:].tolist(), len(row)]
        for r, start, end in zip(rows.tolist(), starts.tolist(), ends, strict=False):
            columns, amounts = column[start:end].tolist(), amount[start:end]
            if r == tier_program.tier:
                yield r, Row(columns, amounts.tolist(), 0)
            elif abs(limits[r]) < _MAX_LIMIT:
                denominators = self._program.denominator[self._variable[columns]]
                factor = int(np.lcm.reduce(denominators))
                amounts = amounts * (factor // denominators)
                divisor = int(np.gcd.reduce(np.abs(amounts)))
                yield r, Row(columns, (amounts // divisor).tolist(), int(limits[r]) * factor // divisor)

    def _requirement_rows(self) -> Iterator[Row]:
        """Yield the rows `column <= upper · Σ required columns` on the same node type.

        An eviction requires a new pod that may preempt the victim. A pod with affinity by node requires its
        *supporter*, the pending pod that satisfies the affinity, unless a running pod does.
        """
        program, variable = self._program, self._variable
        # For a placement, the pod's priority; for an eviction, the lowest priority that may preempt.
        priority = self._tier_program.priorities()[variable]
        supporter = program.supporter[variable]
        is_placement = variable < len(program.classes)
        by_type = group_by(self.node_type[is_placement], np.flatnonzero(is_placement), program.n_types)
        running_pods_suffice = program.allowed[program.region_without_supporter[variable], self.node_type]
        needs_supporter = (supporter != NONE) & ~running_pods_suffice
        needs_row = np.where(is_placement, needs_supporter, priority != NO_PRIORITY)
        for column in with_checkpoints(np.flatnonzero(needs_row)):
            node_type = self.node_type[column]
            on_node = by_type.values[by_type.start[node_type] : by_type.start[node_type + 1]]
            if is_placement[column]:
                required = on_node[variable[on_node] == supporter[column]].tolist()
            else:
                required = on_node[priority[on_node] >= priority[column]].tolist()
            coefficients = [1] + [-int(self.upper[column])] * len(required)
            yield Row([int(column), *required], coefficients, 0)
