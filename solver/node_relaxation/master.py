"""Column generation for one tier, given the costs of the tiers above.

The master has two forms, with the same coupling rows:

- **Linear**: a block is a pod class, a column puts one of its pods on a node, and capacities are rows. It
  converges quickly, and is tight if pods are small.
- **Patterns**: a block is a node type, a column is one node's new pods and victims, and class sizes are rows.
  Pricing solves the node's knapsack, so the bound knows that pods are indivisible.

A *block* is a set of columns whose weights have a constant sum, and a *free variable* belongs to no block.
The restricted master is solved approximately, by the augmented Lagrangian method in the compiled kernel,
whose arrays are called `m` here. `program` lists the rows and variables; shapes use R and J for their
numbers.

After `start_from`, the caller alternates `solve_restricted`, which improves the weights and the dual values
(`prices`), and `price`, which adds columns and returns a bound. A *dive* (`rounding`) then works on a copy,
in which it fixes the patterns of more and more nodes.

For any dual values y >= 0, the cheapest column of each block and the cheapest value of each free variable,
minus y times the limits, bound the tier from below. The rounding error is subtracted.
"""

from __future__ import annotations

import math
from copy import copy
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ..deadline import NEVER, Deadline
from ..kernel import relaxation as tasks
from ..kernel.master_state import NEW_COLUMNS, PATTERN_COUNT, PATTERN_VARIABLE, WORK
from ..kernel.tables import group_by
from ..work import OPERATION, ROUND, charge
from .columns import Columns, node_patterns, pod_columns
from .master_arrays import MAX_DUAL, allocate
from .tier_program import TierProgram

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Ints
    from ..kernel.compiler import Kernel
    from ..kernel.tables import FloatMatrix, FloatVector, Lists
    from .program import Program

# Penalties of the augmented Lagrangian, relative to a row's dual value: by default, in dives, and for tiers.
_PENALTY: Final = 0.3
_DIVE_PENALTY: Final = 0.8
_TIER_PENALTY: Final = 20.0
# The solution has stalled if its priced excess changes by a factor in this range, and slack offsets little of
# it. All dual values then grow by the last factor.
_STALLED_RANGE: Final = (0.8, 1.3)
_MIN_NET_EXCESS: Final = 0.7
_DUAL_GROWTH: Final = 1.2
# The dual value of a closed row, as a multiple of the largest of a tier.
_CLOSED_ROW_DUAL: Final = 4
# Sweeps over the known columns between two rounds of pricing, by default.
_FEW_SWEEPS: Final = 12
# Above the relative error of a sum of some thousand floats; longer sums use `math.fsum`.
_ROUNDING: Final = 1e-12
# A dive caps each dual value at this times (its value at the start + the largest dual value of a tier's row).
_DIVE_DUAL: Final = 3.0
# Rounds after which a pattern without weight is dropped. The linear form's columns are cheap to find again.
_MAX_AGE: Final = 8
# The node types that the linear form compares for a new column, unless it needs a bound.
_SAMPLED_NODES: Final = 16
# Node types that are priced between two looks at the deadline.
_CHUNK: Final = 64
# A row without a dual value still has this weight in `violation`, for one typical coefficient of excess.
_MIN_VIOLATION_PRICE: Final = 0.01
# A row's use may exceed an integer by this much, and still be rounded down to it.
_USAGE_TOLERANCE: Final = 0.1
# The work of NumPy, in operations of the kernel: for each row or entry of a round, and for a call of the
# kernel.
_WORK_PER_ENTRY: Final = 20
_WORK_PER_CALL: Final = 20_000
_NO_BLOCKS: Final = np.zeros(0, dtype=np.int64)


def _dot(left: FloatVector, right: FloatVector) -> float:
    """Multiply vectors without BLAS, whose idle threads would take a core from the search."""
    return float((left * right).sum())


@dataclass(frozen=True, eq=False)
class DualBound:
    """A bound of a tier as a linear function of the costs above it.

    Attributes
    ----------
    constant, multipliers : float, tuple of float
        The bound is `constant − Σ multiplier · cost`, over the tiers above.
    tight : dict
        Tier -> cost. The bound holds only for plans that cost no more in these tiers.
    step : int
        Every cost of the tier is a multiple of it.
    prices : float array
        The dual values behind it, without the capacity rows. The linear form has no class rows, so each
        class's entry then holds the cost of its block.
    from_patterns : bool
        Whether it comes from the pattern form, whose knapsacks have rules that no row states.
    """

    constant: float
    multipliers: tuple[float, ...]
    tight: dict[int, int]
    step: int
    prices: FloatVector
    from_patterns: bool = False

    def value(self, given: Sequence[int]) -> float:
        """Return the bound, before rounding, for plans that cost at most `given` in the tiers above."""
        if any(given[tier - 1] > cost for tier, cost in self.tight.items()):
            return -math.inf
        total = math.fsum(y * cost for y, cost in zip(self.multipliers, given, strict=True))
        return self.constant - total * (1 + _ROUNDING)

    def bound(self, given: Sequence[int]) -> int:
        """Return `value`, rounded up to a cost that the tier can have."""
        return self.step * math.ceil(max(self.value(given), 0) / self.step)


class Master:
    """One form of the master for the tier below the `given` costs.

    Attributes
    ----------
    prices : float[R]
        The mean dual values of the latest sweeps, which oscillate less than those of the last one.
    free_values : float[J]
        The latest values of the free variables.
    row_limits : float[R]
        The limit of each row.
    tier : int
        The tier that is minimised, counted from 1. Row t is the cost of tier t; `program` lists all rows.
    tight_tiers : dict
        The tiers above that have no slack, with their costs.
    absence_has_cost : bool[pending variables]
        Whether an *absent* pod, one without a node, costs in this tier or above.
    upper : int64[J]
        The upper bound of each variable.
    multiplicity : int64[blocks]
        The nodes, or pods, of each block that are not fixed.
    objective, violation : float
        The tier's cost in the latest solution, and the priced excess of its rows.
    knapsack_gap : float
        By how much the last bound could rise if all its knapsacks were solved to optimality.
    """

    def __init__(
        self, program: Program, given: Sequence[int], kernel: Kernel, seed: int, *, patterns: bool
    ) -> None:
        self.program = program
        self.patterns = patterns
        self._kernel = kernel
        self._tier_program = tier_program = TierProgram(program, given)
        self.tier, self.tight_tiers = tier_program.tier, tier_program.tight
        self.absence_has_cost, self.upper = tier_program.absence_has_cost, tier_program.upper
        self.is_relevant = tier_program.is_relevant
        self._first_coupling_row = program.first_coupling_row
        self._n_pending = program.n_pending
        self.set_given(given)
        self._active = tier_program.active_rows(patterns=patterns)
        self._arrays = allocate(tier_program, self._active, seed, patterns=patterns)
        self.prices, self.free_values = self._arrays.price, self._arrays.value  # shared with the kernel
        self.prices[self.tier] = 1  # the tier's row is the objective
        self.multiplicity = (
            np.diff(program.nodes_by_type.start) if patterns else self.upper[: self._n_pending].copy()
        )
        self.columns = Columns.none()
        self._is_diving = False
        self.violation = math.inf
        self.knapsack_gap = 0.0
        self._refining_work = 0
        self._free_cost = 0.0  # the free variables' part of the bound
        self._slack = np.zeros(len(self.row_limits))

    @property
    def block_costs(self) -> FloatVector:
        """A lower bound on the reduced cost of each block's columns, as of the last pricing."""
        return self._arrays.block_cost

    @property
    def refining_share(self) -> float:
        """The share of the kernel's work so far that went into `refine`."""
        return self._refining_work / max(int(self._arrays.scalars[WORK]), 1)

    def set_given(self, given: Sequence[int]) -> None:
        """Limit the tiers above; the `tight_tiers` must keep their costs."""
        self.given = tuple(given)
        self.row_limits = self._tier_program.limits(given)
        self.objective = math.inf

    def patterns_of(self, placements: Ints, evictions: Ints) -> Columns:
        """Return a plan's pattern for each node; the arguments are those of `start_from`."""
        return node_patterns(self.program, *self._relevant(placements, evictions))

    def start_from(self, placements: Ints, evictions: Ints) -> None:
        """Start from a plan: a pair (variable, node) for each new pod, and its evictions by victim class."""
        program, pending = self.program, self._n_pending
        placements, evictions = self._relevant(placements, evictions)
        absent = np.maximum(self.upper[:pending] - np.bincount(placements[:, 0], minlength=pending), 0)
        self.free_values[:] = 0
        if self.patterns:
            self.free_values[program.first_absent :] = absent * self.absence_has_cost
            self.columns = node_patterns(program, placements, evictions)
        else:
            self.free_values[pending : pending + len(evictions)] = evictions
            # The variables whose pods may stay absent in this tier, or do in the plan.
            optional = np.flatnonzero((self.upper[program.first_absent :] > 0) | (absent > 0))
            self.columns = pod_columns(program, placements, absent, optional)

    def take_prices(self, linear: Master) -> None:
        """Start the pattern form from the dual values of the linear form, which give at least its bound.

        The linear form's block of a class is the pattern form's row of that class, so the block's cost is the
        row's dual value.
        """
        program = self.program
        self.prices[: program.first_class_row] = linear.prices[: program.first_class_row]
        values = np.clip(linear.block_costs, 0, MAX_DUAL) * self.absence_has_cost * (linear.multiplicity > 0)
        self.prices[program.first_class_row : program.first_capacity_row] = values

    def solve_restricted(self, sweeps: int = _FEW_SWEEPS) -> None:
        """Improve the weights of the known columns, and the dual values."""
        columns, program, tier_program = self.columns, self.program, self._tier_program
        # Drop old columns and those of finished blocks, and sort the others by block.
        max_age = _MAX_AGE if self.patterns else 0
        retained = np.flatnonzero((columns.age <= max_age) & (self.multiplicity[columns.block] > 0))
        columns = columns.select(retained[np.argsort(columns.block[retained], kind="stable")])
        self.columns = columns
        entries = int(np.diff(self._arrays.terms.start)[columns.pattern[:, PATTERN_VARIABLE]].sum())
        if self._arrays.multiplier[self.tier]:  # zero until the first call
            self.prices[:] = self._arrays.multiplier
        # A closed row's dual value costs the bound nothing, and the sweeps would raise only a few at a time.
        tier_prices = (self.prices * tier_program.norms)[: self.tier + 1]
        self.prices[tier_program.closed_rows] = _CLOSED_ROW_DUAL * tier_prices.max()
        penalty = self._penalties()
        self._arrays = m = self._arrays._replace(
            penalty=penalty,
            pattern_start=np.concatenate(([0], np.cumsum(columns.length))),
            pattern=columns.pattern,
            column_type=columns.node_type,
            weight=columns.weight,
            block_start=np.searchsorted(columns.block, np.arange(len(self.multiplicity) + 1)),
            entry_start=np.zeros(len(columns.block) + 1, dtype=np.uint32),
            entry_row=np.empty(entries, dtype=np.uint32),
            entry_value=np.empty(entries),
        )
        # The kernel needs `multiplier + penalty * (activity - limit)`. `LOAD` adds the part of the activity.
        m.multiplier[:] = self.prices
        m.unclipped_dual[:] = self.prices - penalty * self.row_limits
        self._run(tasks.LOAD)
        self._run(tasks.SWEEP, amount=sweeps)
        # The linear form's columns for absent pods never age, because pricing cannot generate them.
        permanent = False if self.patterns else columns.pattern[:, PATTERN_VARIABLE] >= program.first_absent
        columns.age[:] = np.where((columns.weight > 0) | permanent, 0, columns.age + 1)
        previous_slack = self._slack
        self._evaluate()
        if self.patterns and not self._is_diving and self._has_stalled(previous_slack):
            m.multiplier[:] = np.minimum(_DUAL_GROWTH * m.multiplier, m.max_dual)
            m.multiplier[self.tier] = 1
        charge(ROUND + _WORK_PER_ENTRY * OPERATION * (len(self.row_limits) + entries + len(tier_program.row)))

    def _has_stalled(self, previous_slack: FloatVector) -> bool:
        """Whether the solution stays slightly infeasible, because all dual values are too low.

        That happens if a tier above has hardly any slack. Small violations would raise them very slowly.
        """
        excess, before = (s[self.tier] - _dot(self.prices, s) for s in (self._slack, previous_slack))
        low, high = _STALLED_RANGE
        is_violated = excess > _MIN_NET_EXCESS * self.violation + _MIN_VIOLATION_PRICE
        return bool(is_violated and low * before < excess < high * before)

    def _evaluate(self) -> None:
        """Compute the solution's `objective` and `violation`, from the free variables and the columns."""
        m, columns, program, tier_program = self._arrays, self.columns, self.program, self._tier_program
        end, rows = m.entry_start[-1], len(self.row_limits)
        weights = np.repeat(columns.weight, np.diff(m.entry_start))
        activity = np.bincount(
            tier_program.row, program.coefficients * self.free_values[tier_program.term_variable], rows
        )
        activity += np.bincount(m.entry_row[:end], m.entry_value[:end] * weights, rows)
        self._slack = self.row_limits - activity
        excess = np.maximum(-self._slack, 0) * self._active
        excess[self.tier] = 0
        self.objective = float(activity[self.tier] + program.unavoidable_cost[self.tier])
        self.violation = _dot(excess, self.prices + _MIN_VIOLATION_PRICE / tier_program.norms)

    def price(self, effort: int, deadline: Deadline) -> DualBound | None:
        """Add the best column of each block; return the bound, or None if the deadline passed first.

        `effort` limits the work on one knapsack.
        """
        m = self._arrays
        self._run(tasks.REDUCED_COSTS)
        slopes = m.free_variable_cost[: len(m.free_variables)]
        self._free_cost = math.fsum((np.minimum(slopes, 0) * self.upper[m.free_variables]).tolist())
        blocks = np.flatnonzero(self.multiplicity)
        return self._dual_bound() if self._generate(blocks, effort, deadline) else None

    def improve_columns(self, effort: int, random: np.random.Generator, deadline: Deadline) -> None:
        """Price blocks one after another, each at the prices that the previous ones leave.

        At fixed prices, all nodes choose the same pods, and all pods the same nodes. This gives columns that
        fit together, but no bound.
        """
        prices, sizes = self.prices.copy(), self.multiplicity
        self.prices[:] = self._arrays.multiplier
        n_columns = len(self._arrays.new_weight) - len(sizes)  # each block gets its share, rounded up
        repeats = np.minimum(sizes, np.ceil(n_columns * sizes / max(sizes.sum(), 1)).astype(np.int64))
        blocks = random.permutation(np.repeat(np.arange(len(sizes)), repeats))
        self._generate(blocks, effort if self.patterns else _SAMPLED_NODES, deadline, tasks.IMPROVE)
        self.prices[:] = prices

    def refine(self, effort: int, deadline: Deadline) -> DualBound:
        """Search the knapsacks that the last `price` left unsolved again; return the new bound."""
        m = self._arrays
        work_before = int(m.scalars[WORK])
        for block in np.flatnonzero(m.block_gap * self.multiplicity):
            if not deadline.expired:
                m.block_cost[block] += m.block_gap[block]  # back from the bound to the best column's cost
                self._generate(np.array([block]), effort, NEVER)
        self._refining_work += int(m.scalars[WORK]) - work_before
        return self._dual_bound()

    def reduced_costs(self, columns: Columns) -> FloatVector:
        """Return how much more some columns cost than the best known ones of their blocks."""
        best = np.full(len(self.multiplicity), math.inf)
        np.minimum.at(best, self.columns.block, self._column_costs(self.columns))
        return np.asarray(self._column_costs(columns) - best[columns.block])

    def _column_costs(self, columns: Columns) -> FloatVector:
        """Return the cost of each column at the latest dual values."""
        column, rows, amounts = columns.entries(self.program)
        return np.asarray(np.bincount(column, self.prices[rows] * amounts, len(columns.block)), dtype=float)

    def capacity_prices(self, dimensions: int) -> FloatMatrix:
        """Return the dual values of the linear form's capacities, by node and array model dimension."""
        program = self.program
        by_type = self.prices[program.first_capacity_row :].reshape(-1, len(program.capacity)).T
        prices = np.zeros((len(by_type), dimensions))
        in_model = program.dimensions < dimensions  # the relaxation has extra ones for shared devices
        prices[:, program.dimensions[in_model]] = by_type[:, in_model]
        return prices[program.type_of_node]

    def copy(self) -> Master:
        """Return a master that shares only the program with this one, so that another thread can use it."""
        other = copy(self)
        other.row_limits, other.multiplicity = self.row_limits.copy(), self.multiplicity.copy()
        other.columns = self.columns.select(np.arange(len(self.columns.block)))
        own: dict[str, Any] = {
            name: array.copy()
            for name, array in self._arrays._asdict().items()
            if isinstance(array, np.ndarray) and array is not getattr(self.program, name, None)
        }
        other._arrays = m = self._arrays._replace(**own)  # noqa: SLF001
        other.upper, other.prices, other.free_values = m.upper, m.price, m.value
        return other

    def start_dive(self, columns: Columns) -> None:
        """Add columns, and cap the dual values, so that a dive may exceed any row at a high price."""
        self.columns, self._is_diving = self.columns.joined(columns), True
        cap = _DIVE_DUAL * (self.prices + self.prices[1 : self.tier + 1].max())
        np.minimum(self._arrays.max_dual, cap, out=self._arrays.max_dual)

    def usage(self) -> tuple[Lists, Ints]:
        """Return each column's positive entries as (row, amount), and the amount available in each row.

        A dive uses them to fix only columns that fit together. The available amount is the columns' use in
        the latest solution plus the slack, or the row's limit if that is more. For a class's row it is the
        number of its pods.
        """
        m, program, columns = self._arrays, self.program, self.columns
        classes = slice(program.first_class_row, program.first_capacity_row)
        end = m.entry_start[-1]
        column = np.repeat(np.arange(len(columns.block)), np.diff(m.entry_start))
        rows = m.entry_row[:end]
        # Class rows count placed pods negatively.
        amounts = np.where(rows < classes.start, m.entry_value[:end], -m.entry_value[:end])
        # The entries by which a column uses up something that other columns need too.
        taken = (amounts > 0) & (rows >= self._first_coupling_row)
        available = np.bincount(rows[taken], (amounts * columns.weight[column])[taken], len(self.row_limits))
        available = np.ceil(np.maximum(available + self._slack, self.row_limits) - _USAGE_TOLERANCE).astype(
            np.int64
        )
        available[classes] = self.upper[: self._n_pending]
        entries = np.column_stack((rows, amounts.astype(np.int64)))[taken]
        return group_by(column[taken], entries, len(columns.block)), available

    def fix(self, fixed: Columns) -> None:
        """Give one node to each of some patterns, and take their pods out of the other columns.

        What they use of each row, their cost in the tiers included, is subtracted from `row_limits`.
        """
        _, rows, amounts = fixed.entries(self.program)
        self.row_limits -= np.bincount(rows, amounts, len(self.row_limits))
        self.multiplicity -= np.bincount(fixed.block, minlength=len(self.multiplicity))
        variables, counts = fixed.pattern[fixed.pattern[:, PATTERN_VARIABLE] < self._n_pending].T
        np.subtract.at(self.upper, variables, counts)
        np.maximum(self.upper, 0, out=self.upper)
        complete = self.program.first_absent + np.flatnonzero(self.upper[: self._n_pending] == 0)
        self.upper[complete] = self.free_values[complete] = 0  # these classes have no absent pod
        free = self._arrays.free_variables
        self._arrays = self._arrays._replace(free_variables=free[self.upper[free] > 0])
        # Rescale the weights of each block to its remaining nodes. A dive takes 1 off the weight of each
        # pattern that it fixes, so some may be negative.
        weight, block, pattern = self.columns.weight, self.columns.block, self.columns.pattern
        np.maximum(weight, 1e-9, out=weight, where=weight < 0)
        totals = np.bincount(block, weight, len(self.multiplicity))
        weight *= (self.multiplicity / np.maximum(totals, 1e-200))[block]
        np.minimum(
            pattern[:, PATTERN_COUNT], self.upper[pattern[:, PATTERN_VARIABLE]], out=pattern[:, PATTERN_COUNT]
        )

    def _relevant(self, placements: Ints, evictions: Ints) -> tuple[Ints, Ints]:
        """Remove the placements and evictions that this tier's `upper` bounds rule out."""
        max_evictions = self.upper[self._n_pending : self._n_pending + len(evictions)]
        return placements[self.upper[placements[:, 0]] > 0], np.minimum(evictions, max_evictions)

    def _run(self, task: int, blocks: Ints = _NO_BLOCKS, amount: int = 0) -> None:
        """Run a task of the kernel, and charge its work plus a constant for the call."""
        m = self._arrays
        before = int(m.scalars[WORK])
        unused = (0, 0)  # both kernels have one signature
        self._kernel(m, task, blocks, amount, *unused)
        charge(OPERATION * (int(m.scalars[WORK]) - before + _WORK_PER_CALL))

    def _penalties(self) -> FloatVector:
        """Scale each row's penalty with its dual value, so that large and small duals converge alike.

        One typical pod too many then changes a row's dual value by a fixed share of it, plus a share of one
        pod's cost, which lets a dual value leave zero. Rows with many pods get smaller penalties, because
        their activity varies more.
        """
        program = self.program
        norms = self._tier_program.norms  # each row's typical coefficient
        share = _DIVE_PENALTY if self._is_diving else _PENALTY
        penalty = share * (0.5 * norms[self.tier] + self.prices * norms) / norms**2
        penalty[: self._first_coupling_row] *= _TIER_PENALTY / np.sqrt(
            np.maximum(self._tier_program.variables_by_tier, 1)
        )
        class_sizes, nodes_by_type = (
            np.maximum(self.upper[: self._n_pending], 1),
            np.diff(program.nodes_by_type.start),
        )
        penalty[program.first_class_row : program.first_capacity_row] /= np.sqrt(class_sizes)
        # The capacity rows are ordered by dimension, and then by node type.
        penalty[program.first_capacity_row :] /= np.tile(nodes_by_type, program.capacity.shape[1])
        penalty[self.tier] = 0
        return np.asarray(penalty * self._active)

    def _generate(self, blocks: Ints, effort: int, deadline: Deadline, task: int = tasks.PRICE) -> bool:
        """Price some blocks, and keep the new columns; return whether there was time for all."""
        m = self._arrays
        m.scalars[NEW_COLUMNS] = 0
        m.new_weight[:] = 0
        complete, chunk = True, _CHUNK if self.patterns else max(len(blocks), 1)
        for first in range(0, len(blocks), chunk):
            if self.patterns and deadline.expired:
                complete = False
                break
            self._run(task, blocks[first : first + chunk], effort)
        if count := int(m.scalars[NEW_COLUMNS]):
            lengths, pattern = np.diff(m.new_start[: count + 1]), m.new_pattern[: m.new_start[count]]
            self.columns = self.columns.joined(
                Columns.of(m.new_block[:count], m.new_type[:count], m.new_weight[:count], lengths, pattern)
            )
        return complete

    def _dual_bound(self) -> DualBound:
        """Return the Lagrangian bound of the last pricing; see the module docstring."""
        m, program = self._arrays, self.program
        blocks = np.flatnonzero(self.multiplicity)
        priced = np.flatnonzero(self.prices[self._first_coupling_row :]) + self._first_coupling_row
        terms = (
            m.block_cost[blocks] * self.multiplicity[blocks],
            -self.prices[priced] * self.row_limits[priced],
            self.prices[: self._first_coupling_row] * program.unavoidable_cost,
        )
        # The rounding error is proportional to the size of the terms: each dual value times its row's limit,
        # and times the row's activity if all pods were in it.
        max_activity = self._tier_program.norms * (self.upper.sum() + 1)
        magnitude = _dot(self.prices, np.abs(self.row_limits) + max_activity)
        constant = math.fsum([self._free_cost, *np.concatenate(terms).tolist()]) - _ROUNDING * magnitude
        prices = self.prices[: program.first_capacity_row].copy()
        if not self.patterns:
            prices[program.first_class_row + blocks] = m.block_cost[blocks]
        self.knapsack_gap = float(m.block_gap @ self.multiplicity)
        multipliers = tuple(self.prices[1 : self.tier].tolist())
        return DualBound(
            float(constant),
            multipliers,
            self.tight_tiers,
            int(program.tier_granularity[self.tier]),
            prices,
            self.patterns,
        )
