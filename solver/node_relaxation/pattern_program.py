"""Choose new patterns for some nodes of a plan by integer programming. The other nodes keep theirs.

The tiers above are rows, so a solution never exceeds them. The patterns are generated for what the other
nodes leave, and offer `slots`. The program is a restriction, so it gives no bound.

A *dive*, which fixes the patterns that the LP uses most, generates them. It alone decides on the nodes beyond
those that CP-SAT can handle. The master's method ends in the middle of the optimal solutions, where all
weights are small. So a dive adds a concave cost, which moves weights towards 0 or 1 at nearly the same cost.
"""

from __future__ import annotations

import math
from functools import reduce
from typing import TYPE_CHECKING, Final

import numpy as np

from .columns import Columns
from .matrix import MatrixBuilder
from .rounding import spread_over_nodes
from .slots import SlotColumns

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...runtime.deadline import Deadline
    from ..kernel.tables import FloatVector
    from .gang_starts import GangStarts
    from .pattern_master import PatternMaster
    from .slots import SlotSizes
    from .spread_minima import SpreadMinima

# The first rounds of column generation.
_SETTLING_ROUNDS: Final = 3
# The rounds for a guide. They are repeated while the violation exceeds a share of the possible gain.
_GUIDE_ROUNDS: Final = 6
_GUIDE_TRIES: Final = 3
_GUIDE_VIOLATION: Final = 0.1
# The rounds that collect patterns for CP-SAT.
_COLLECTING_ROUNDS: Final = 9
# The rounds after each step of branching on the domains of gangs.
_BRANCH_ROUNDS: Final = 3
# They are repeated up to this often, while the violation is between the next two numbers.
_BRANCH_TRIES: Final = 4
_FEASIBLE_BRANCH: Final = 1.5
_HOPELESS_BRANCH: Final = 200.0
# A branch that ends with this violation is infeasible.
_BRANCH_VIOLATION: Final = 5.0
# The work on one knapsack.
_EFFORT: Final = 800
# A pattern is collected if it has this weight.
_MIN_WEIGHT: Final = 0.01
# The starting weights of a freed pattern, relative to the master's own solution. It suits the fixed ones, but
# with the larger weight a dive often returns to it.
_FREED_WEIGHTS: Final = (0.2, 3.0)
# A step of a dive fixes this share of the free nodes, and of those with fractional patterns.
_STEP: Final = 0.17
# The rounds before the first step, and after each one.
_STEP_ROUNDS: Final = 3
# The concavity in the first of those rounds, its factor in each, and its limit; in units of the tier.
_FIRST_CONCAVITY: Final = 0.06
_CONCAVITY_GROWTH: Final = 1.2
_MAX_CONCAVITY: Final = 0.25
# The LP gives up cost to make each node whole. So the concavity shrinks, down to a factor, if a dive has more
# than this many nodes for each unit that it could gain.
_NODES_PER_UNIT: Final = 25
_MIN_CONCAVITY_SCALE: Final = 0.1
# A weight within this of an integer counts as whole.
_WHOLE_TOLERANCE: Final = 0.01
# Patterns whose weights differ by less than this are taken in a random order.
_WEIGHT_NOISE: Final = 0.05
# A spread minimum within this many pods of an integer counts as whole.
_RISE_TOLERANCE: Final = 0.05
# The further rounds before a dive, after each step that fixes minima.
_DIVE_ROUNDS: Final = 2
# A dive's mean caution grows by this with each unit of cost that it may lose, up to a limit.
_CAUTION_PER_UNIT: Final = 0.5
_MAX_CAUTION: Final = 7.0
# A violation below this counts as none.
_DIVE_VIOLATION: Final = 0.1
# A dive allows for this much error in the LP's cost. A larger violation suggests conflicting patterns.
_DIVE_ERROR: Final = 1.0


class PatternProgram:
    """The solutions up to `max_cost` that change only a `plan`'s free patterns. It copies the `master`.

    The `closed` variables get no further pods. With `kept_starts`, each gang stays in its domain.
    After `solve`, `lp_cost` is the LP's cost before any pattern was fixed.
    """

    def __init__(
        self,
        master: PatternMaster,
        plan: Columns,
        is_free: Bools,
        max_cost: int,
        minima: SpreadMinima,
        random: np.random.Generator,
        closed: Sequence[int] = (),
        kept_starts: GangStarts | None = None,
    ) -> None:
        self._freed, self._fixed = plan.select(np.flatnonzero(is_free)), plan.select(np.flatnonzero(~is_free))
        self._freed.weight[:] = 0 if is_free.all() else random.choice(_FREED_WEIGHTS)
        strict = minima.with_evictions(master)
        self.master = master.restricted(strict, self._freed, self._fixed, closed)
        self._minima, self._rises = minima, minima.rises(strict, plan)
        minima.fix(self.master, self._rises, self._rises < 0)  # no variable can lower a minimum
        self._is_open = np.ones(len(master.upper), dtype=np.bool_)  # by variable
        self._is_open[minima.variables] = self._rises >= 0
        if kept_starts is not None:
            kept_starts.keep(self.master, plan)
            self._is_open[kept_starts.variables] = False
        self._max_cost, self._random, self.lp_cost = max_cost, random, math.inf
        # A dive changes these, but the program keeps the slots of its patterns open.
        self._n_kept, self._limits = len(self._fixed.block), self.master.row_limits.copy()
        self._n_nodes, self._n_pods = (
            self.master.multiplicity.copy(),
            self.master.upper[: master.program.n_pending].copy(),
        )

    def anchor_pods(self, min_price: float) -> None:
        """Let the pods whose dual value exceeds a price use only the free nodes on which the plan has them.

        A dive that moves such pods often ends with no node for one of them, which no gain makes up for.
        """
        master, program, freed = self.master, self.master.program, self._freed
        prices = master.prices[program.first_class_row : program.first_capacity_row]
        variables = np.flatnonzero((prices > min_price) & (master.upper[: program.n_pending] > 0))
        placed, node_types = freed.pattern[:, 0], freed.node_type.repeat(freed.length)
        is_anchored, types = np.isin(placed, variables), np.zeros((len(variables), program.n_types), np.bool_)
        types[variables.searchsorted(placed[is_anchored]), node_types[is_anchored]] = True
        master.restrict_nodes(variables, types)

    def solve_at_plans_minima(self, deadline: Deadline) -> None:
        """Solve the LP with each spread minimum as in the plan."""
        master = self.master
        self._keep_minima()
        for _ in range(_GUIDE_TRIES):
            self._generate(_GUIDE_ROUNDS, deadline)
            if deadline.expired or master.violation < max(
                _GUIDE_VIOLATION * (self._max_cost - master.cost), 1
            ):
                return

    def _keep_minima(self) -> None:
        self._minima.fix(self.master, self._rises, self.master.upper[self._minima.variables] > 0)

    def choose_domains(self, starts: GangStarts, deadline: Deadline) -> bool:
        """Fix the domain of each gang; return whether a cheaper solution may remain."""

        def solve(master: PatternMaster) -> bool:
            self.master = master
            master.drop_light_columns()
            for _ in range(_BRANCH_TRIES):
                self._generate(_BRANCH_ROUNDS, deadline)
                if not _FEASIBLE_BRANCH <= master.violation < _HOPELESS_BRANCH:
                    break
            return self._may_gain() and master.violation < _BRANCH_VIOLATION and not deadline.expired

        self._keep_minima()
        return starts.branch(self.master, self._freed, self._fixed, solve, self._random)

    def solve(self, sizes: SlotSizes, max_nodes: int, seconds: float, deadline: Deadline) -> Columns | None:
        """Dive. Unless that reaches the LP's cost, CP-SAT chooses again for the last `max_nodes`.

        If it fails in some `seconds`, the dive's result may exceed rows, which local search can often repair.
        """
        master = self.master
        self._generate(_SETTLING_ROUNDS, deadline)
        prices, self.lp_cost = master.prices.copy(), master.cost
        if not self._dive(max_nodes if seconds else 0, deadline):
            return None
        if not seconds:
            return self._fixed
        master.set_concavity(0.0)
        patterns = self._freed.joined(self._generate(_COLLECTING_ROUNDS, deadline))
        if not self._may_gain():
            return None
        patterns, lp_cost = patterns.select(np.flatnonzero(master.multiplicity[patterns.block])), master.cost
        dived = self._fixed if self._dive(0, deadline) else None
        if dived and master.violation < _DIVE_VIOLATION:
            self._max_cost = round(master.cost) - 1
            if self._max_cost < lp_cost + 0.5:
                return dived
        if deadline.expired:
            return dived
        matrix = self._new_matrix()
        patterns = patterns.joined(self._fixed.select(np.arange(self._n_kept, len(self._fixed.block))))
        columns = SlotColumns(
            matrix, master.program, prices, sizes, patterns, self._n_nodes, self._n_pods, self._random
        )
        seed = int(self._random.integers(2**31))
        _, values = matrix.build().solve(min(seconds, deadline.remaining), seed)
        if values is None:
            return dived
        return self._fixed.select(np.arange(self._n_kept)).joined(columns.chosen(values))

    def _may_gain(self, max_error: float = math.inf) -> bool:
        """Whether the roughly solved LP is cheap enough, allowing for its violation up to `max_error`."""
        return self.master.cost - min(self.master.violation, max_error) < self._max_cost + 0.5

    def _new_matrix(self) -> MatrixBuilder:
        master, limits = self.master, self._limits.copy()
        limits[master.tier] += self._max_cost - master.program.unavoidable_cost[master.tier]
        matrix = MatrixBuilder(master.tier_program, limits)
        matrix.add_variables_of_no_node(self._is_open)
        return matrix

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

    def _fix_minima(self, deadline: Deadline) -> None:
        """Round the rises of the spread minima towards the plan's.

        Those that would exceed the plan's go last, since the others may need the same capacity.
        """
        master, variables = self.master, self._minima.variables
        steps = master.program.denominator[variables]
        while True:
            is_open, values = master.upper[variables] > 0, master.free_values[variables] * steps
            rises = self._rises.clip(np.floor(values + _RISE_TOLERANCE), np.ceil(values - _RISE_TOLERANCE))
            is_safe = is_open & (rises <= self._rises)
            self._minima.fix(master, rises, is_safe if is_safe.any() else is_open)
            self._generate(_DIVE_ROUNDS, deadline)
            if not (master.upper[variables].any() and self._may_gain()):
                return

    def _sharpen(self, concavity: float, scale: float, deadline: Deadline) -> float:
        """Run column generation while the concavity grows; return its next value."""
        for number in range(_STEP_ROUNDS):
            self.master.set_concavity(scale * concavity)
            if number:
                self.master.improve_columns(_EFFORT, self._random, deadline)
            self.master.solve_restricted()
            concavity = min(concavity * _CONCAVITY_GROWTH, _MAX_CONCAVITY)
            if deadline.expired:
                break
        return concavity

    def _dive(self, n_left: int, deadline: Deadline) -> bool:
        """Fix patterns step by step, until some nodes are left; return whether that may gain."""
        master = self.master
        if master.multiplicity.sum() <= n_left:
            return True
        if not self._may_gain():
            return False
        self._fix_minima(deadline)
        self.lp_cost = master.cost
        margin = max(self._max_cost - master.cost, 0)
        master.start_dive(min(1 + _CAUTION_PER_UNIT * margin * self._random.uniform(0, 2), _MAX_CAUTION))
        scale = _NODES_PER_UNIT * (1 + margin) / int(master.multiplicity.sum())
        concavity, scale = _FIRST_CONCAVITY, min(max(scale, _MIN_CONCAVITY_SCALE), 1.0)
        if self._may_gain(_DIVE_ERROR):
            concavity = self._sharpen(concavity, scale, deadline)
        while (n_free := int(master.multiplicity.sum())) > n_left and self._may_gain(_DIVE_ERROR):
            chosen = self._next_columns(n_free, deadline)[: n_free - n_left]
            patterns = master.columns.select(chosen)
            self._minima.reserve(master, patterns)
            self._fixed = self._fixed.joined(patterns)
            np.subtract.at(master.columns.weight, chosen, 1)
            master.fix(patterns)
            concavity = self._sharpen(concavity, scale, deadline)
        return self._may_gain(_DIVE_ERROR if n_left else 0)

    def _next_columns(self, n_free: int, deadline: Deadline) -> Ints:
        """Choose the patterns of a step: the heaviest fractional ones, and the whole ones with most at stake.

        The other whole ones stay free to make up for the rounding, so the last nodes are the easiest.
        """
        master, weights = self.master, self.master.columns.weight
        copies = np.floor(weights + _WHOLE_TOLERANCE).astype(np.int64)
        n_fractional = n_free - int(copies.sum())
        if deadline.expired or (n_fractional <= 0 and master.violation < _DIVE_VIOLATION):
            return _heaviest(master, weights, n_free, self._random)
        order = np.argsort(-master.stakes(), kind="stable")
        whole = order.repeat(copies[order])[: int(_STEP * n_free) + (n_fractional <= 0)]
        if n_fractional <= 0:
            return whole
        return np.append(
            _heaviest(master, weights - copies, 1 + int(_STEP * n_fractional), self._random), whole
        )


def _heaviest(master: PatternMaster, weight: FloatVector, count: int, random: np.random.Generator) -> Ints:
    """Choose up to `count` columns by a weight, with repetition, that fit the master's rows together."""
    columns = master.columns
    copies = np.ceil(weight - 1e-6).astype(np.int64) * (master.multiplicity[columns.block] > 0)
    candidates = np.repeat(np.arange(len(copies)), copies)
    # A column of weight 2.4 gives three candidates, with the weights 1, 1 and 0.4.
    first_candidate = (np.cumsum(copies) - copies)[candidates]
    weights = np.minimum(weight[candidates] - np.arange(len(candidates)) + first_candidate, 1)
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
