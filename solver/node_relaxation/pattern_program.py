"""Choose new patterns for some nodes of a plan by integer programming. The other nodes keep theirs.

The tiers above are rows, so a solution never exceeds them. The patterns are generated for what the other
nodes leave, and offer `slots`. The nodes of gangs get `direct_columns` instead, because a gang needs matching
patterns on several nodes at once. The program is a restriction, so it gives no bound.

A *dive*, which fixes the patterns that the LP uses most, generates them. It alone decides on the nodes beyond
those that CP-SAT can handle.
"""

from __future__ import annotations

from functools import reduce
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from .columns import Columns
from .direct_columns import DirectColumns
from .matrix import MatrixBuilder
from .rounding import spread_over_nodes
from .slots import SlotColumns

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...runtime.deadline import Deadline
    from .gang_starts import GangStarts
    from .pattern_master import PatternMaster
    from .slots import SlotSizes
    from .spread_minima import SpreadMinima

# The rounds of column generation before patterns are collected, and those that collect them.
_SETTLING_ROUNDS: Final = 4
_COLLECTING_ROUNDS: Final = 9
# The rounds after each step of branching on the domains of gangs.
_BRANCH_ROUNDS: Final = 5
# The work on one knapsack.
_EFFORT: Final = 5_000
# A pattern is collected if it has this weight.
_MIN_WEIGHT: Final = 0.01
# The starting weight of a freed pattern, which suits the fixed ones, relative to the master's own solution.
_FREED_WEIGHT: Final = 3
# A step of a dive fixes the first share of the free nodes, or up to the second if their patterns are whole.
_STEP: Final = 0.2
_WHOLE_STEP: Final = 0.5
# A weight within this of an integer counts as whole.
_WHOLE_TOLERANCE: Final = 0.01
# Patterns whose weights differ by less than this are taken in a random order.
_WEIGHT_NOISE: Final = 0.05
# The further rounds before a dive, and after a step that leaves this violation.
_DIVE_ROUNDS: Final = 3
_DIVE_VIOLATION: Final = 0.1


class Choice(NamedTuple):
    """A cheaper pattern for each node, if any was found, and whether CP-SAT finished.

    That is None if it did not run, or ran out of time after it had found a solution.
    """

    patterns: Columns | None
    is_complete: bool | None


class PatternProgram:
    """The solutions up to `max_cost` that change only a `plan`'s free patterns. It copies the `master`."""

    def __init__(
        self,
        master: PatternMaster,
        plan: Columns,
        is_free: Bools,
        max_cost: int,
        minima: SpreadMinima,
        random: np.random.Generator,
        closed: Sequence[int] = (),
    ) -> None:
        self._freed, self._fixed = plan.select(np.flatnonzero(is_free)), plan.select(np.flatnonzero(~is_free))
        self._freed.weight[:] = _FREED_WEIGHT * (not is_free.all())
        self.master = master.restricted(self._freed, self._fixed, closed)
        self._max_cost, self._random = max_cost, random
        # A dive changes these, but the program keeps the slots of its patterns open.
        self._n_kept, self._limits = len(self._fixed.block), self.master.row_limits.copy()
        self._minima, self._rises = minima, minima.rises(plan)
        self._victim_rows = minima.victim_rows(master.tier_program, self._rises)
        rows = np.unique(self._victim_rows.values)
        self._limits[rows] -= minima.evictions(self._fixed)[rows]
        self._n_nodes, self._n_pods = (
            self.master.multiplicity.copy(),
            self.master.upper[: master.program.n_pending].copy(),
        )

    def solve_directly(self, seconds: float) -> Choice:
        """Solve it without patterns. All nodes of a type must be free, or none."""
        master, matrix = self.master, self._new_matrix()
        types = self._n_nodes > 0
        columns = DirectColumns(matrix, master.tier_program, types, self._n_pods)
        return self._solve(
            matrix, seconds, lambda values: patterns_of_counts(master, columns.counts(values), types)
        )

    def choose_domains(self, starts: GangStarts, deadline: Deadline) -> bool:
        """Fix the domain of each gang; return whether a cheaper solution may remain."""

        def solve() -> bool:
            self._generate(_BRANCH_ROUNDS, deadline)
            if self.master.violation >= 1:
                self._generate(_BRANCH_ROUNDS, deadline)
            return self._may_gain and not deadline.expired

        return starts.branch(self.master, self._freed, self._fixed, solve, self._random)

    def solve(self, sizes: SlotSizes, max_nodes: int, seconds: float, deadline: Deadline) -> Choice:
        """Dive. Unless that reaches the LP's cost, CP-SAT chooses again for the last `max_nodes`.

        If it fails in some `seconds`, the dive's result may exceed rows, which local search can often repair.
        """
        master = self.master
        self._generate(_SETTLING_ROUNDS, deadline)
        prices = master.prices.copy()
        if not self._dive(max_nodes, deadline):
            return Choice(None, None)
        patterns = self._freed.joined(self._generate(_COLLECTING_ROUNDS, deadline))
        if not self._may_gain:
            return Choice(None, None)
        patterns, lp_cost = patterns.select(np.flatnonzero(master.multiplicity[patterns.block])), master.cost
        dived = self._fixed if self._dive(0, deadline) and master.cost < self._max_cost + 0.5 else None
        if dived and master.violation < _DIVE_VIOLATION:
            self._max_cost = round(master.cost) - 1
            if self._max_cost < lp_cost + 0.5:
                return Choice(dived, None)
        if deadline.expired or not seconds:
            return Choice(dived, None)
        matrix = self._new_matrix()
        patterns = patterns.joined(self._fixed.select(np.arange(self._n_kept, len(self._fixed.block))))
        columns = SlotColumns(
            matrix, master.program, prices, sizes, patterns, self._n_nodes, self._n_pods, self._random
        )
        chosen, is_complete = self._solve(matrix, min(seconds, deadline.remaining), columns.chosen)
        return Choice(chosen or dived, is_complete)

    @property
    def _may_gain(self) -> bool:
        """Whether the LP is cheap enough. It is solved roughly, and may err by as much as its violation."""
        return self.master.cost - self.master.violation < self._max_cost + 0.5

    def _new_matrix(self) -> MatrixBuilder:
        master, limits = self.master, self._limits.copy()
        limits[master.tier] += self._max_cost - master.program.unavoidable_cost[master.tier]
        matrix = MatrixBuilder(master.tier_program, limits, self._victim_rows)
        matrix.add_variables_of_no_node()
        return matrix

    def _solve(self, matrix: MatrixBuilder, seconds: float, decode: Callable[[Ints], Columns]) -> Choice:
        result, values = matrix.build().solve(seconds, seed=int(self._random.integers(2**31)))
        patterns = (
            None if values is None else self._fixed.select(np.arange(self._n_kept)).joined(decode(values))
        )
        return Choice(patterns, (result.optimal or None) if patterns else result.infeasible)

    def _generate(self, n_rounds: int, deadline: Deadline) -> Columns:
        """Run column generation, and return the patterns that the LP uses on the way."""
        master, used = self.master, []
        for number in range(n_rounds):
            if number:
                master.improve_columns(_EFFORT, self._random, deadline)
            master.solve_restricted()
            used.append(master.columns.select(np.flatnonzero(master.columns.weight > _MIN_WEIGHT)))
            if deadline.expired:
                break
        return reduce(Columns.joined, used)

    def _fix_minima(self) -> bool:
        """Fix the spread minima that are within a pod of the plan's; return whether there are any."""
        master, variables = self.master, self._minima.variables
        steps = master.program.denominator[variables]
        rises = master.free_values[variables] * steps
        is_fixed = (master.upper[variables] > 0) & (np.abs(rises - self._rises) < 1 - _WHOLE_TOLERANCE)
        master.fix_variables(variables[is_fixed], (np.maximum(self._rises, 0) / steps)[is_fixed])
        return bool(is_fixed.any())

    def _dive(self, n_left: int, deadline: Deadline) -> bool:
        """Fix the heaviest patterns step by step, until some nodes are left; return whether that may gain."""
        master = self.master
        if master.multiplicity.sum() <= n_left:
            return True
        self._generate(_DIVE_ROUNDS, deadline)
        if self._fix_minima():
            self._generate(_SETTLING_ROUNDS, deadline)
        master.cap_dual_values()
        while (n_free := int(master.multiplicity.sum())) > n_left and self._may_gain:
            n_whole = int(np.floor(master.columns.weight + _WHOLE_TOLERANCE).sum())
            count = max(1 + int(_STEP * n_free), min(n_whole, int(_WHOLE_STEP * n_free)))
            if deadline.expired or (n_whole >= n_free and master.violation < _DIVE_VIOLATION):
                count = n_free
            chosen = _heaviest(master, min(count, n_free - n_left), self._random)
            patterns = master.columns.select(chosen)
            self._fixed = self._fixed.joined(patterns)
            np.subtract.at(master.columns.weight, chosen, 1)
            master.fix(patterns)
            self._generate(2, deadline)
            if master.violation >= _DIVE_VIOLATION:
                self._generate(_DIVE_ROUNDS, deadline)
        return self._may_gain


def _heaviest(master: PatternMaster, count: int, random: np.random.Generator) -> Ints:
    """Choose up to `count` columns by weight, with repetition, that fit the master's rows together."""
    columns = master.columns
    copies = np.ceil(columns.weight - 1e-6).astype(np.int64) * (master.multiplicity[columns.block] > 0)
    candidates = np.repeat(np.arange(len(copies)), copies)
    # A column of weight 2.4 gives three candidates, with the weights 1, 1 and 0.4.
    first_candidate = (np.cumsum(copies) - copies)[candidates]
    weights = np.minimum(columns.weight[candidates] - np.arange(len(candidates)) + first_candidate, 1)
    order = candidates[np.argsort(-weights - _WEIGHT_NOISE * random.random(len(weights)))].tolist()
    # For column c, `usage.values[start[c]:start[c + 1]]` has a pair (row, amount) for each row that it uses.
    usage, available = master.usage()
    nodes = master.multiplicity.tolist()  # the free nodes of each block
    start = usage.start.tolist()
    chosen: list[int] = []
    for column in order[: 2 * count]:  # lighter patterns are not worth fixing yet
        rows, amounts = usage.values[start[column] : start[column + 1]].T
        if len(chosen) < count and nodes[columns.block[column]] and (amounts <= available[rows]).all():
            chosen.append(column)
            nodes[columns.block[column]] -= 1
            available[rows] -= amounts
    return np.array(chosen or order[:1], dtype=np.int64)  # at least one, so that the dive ends


def patterns_of_counts(master: PatternMaster, counts: Ints, types: Bools) -> Columns:
    """Return a pattern for each node of some types, from triples (variable, node type, count)."""
    program, pairs = master.program, spread_over_nodes(master.program, counts)
    evictions = np.bincount(pairs[:, 0], minlength=program.first_auxiliary)[program.n_pending :]
    patterns = master.patterns_of(pairs[pairs[:, 0] < program.n_pending], evictions)
    return patterns.select(np.flatnonzero(types[patterns.node_type]))
