"""Column generation for one tier, given the costs of the tiers above.

A *block* is a set of columns whose weights have a constant sum, and a *free variable* belongs to no block.
The restricted master is solved approximately, by the augmented Lagrangian method in the compiled kernel,
whose arrays are called `m` here. `program` lists the R rows and J variables.

The caller alternates `approach_optimum`, which improves the weights and the dual values (`prices`), and
`price`, which adds columns and returns a bound.

For any dual values y >= 0, the cheapest column of each block and the cheapest value of each free variable,
minus y times the limits, bound the tier from below. The rounding error is subtracted.
"""

from __future__ import annotations

import math
from abc import ABC, abstractmethod
from functools import cached_property
from typing import TYPE_CHECKING, ClassVar, Final, NamedTuple

import numpy as np

from ...models.lazy_dataclass import dataclass
from ...runtime.deadline import NEVER, Deadline, peek_clock
from ...runtime.work import OPERATION, ROUND, charge
from ..kernel import relaxation as tasks
from ..kernel.master_state import NEW_COLUMNS, PATTERN_VARIABLE, WORK
from .columns import Columns
from .master_arrays import allocate
from .tier_program import TierProgram

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...framework.definitions.arrays import Ints
    from ..kernel.compiler import Kernel
    from ..kernel.tables import FloatVector
    from .program import Program

    Counts = tuple[Ints, Ints]  # a pair (variable, node) for each new pod, and the evictions by victim class

# Penalties of the augmented Lagrangian, relative to a row's dual value, and their factor for tiers.
PENALTY: Final = 0.3
_TIER_PENALTY: Final = 20.0
# The dual value of a closed row, as a multiple of the largest of a tier.
_CLOSED_ROW_DUAL: Final = 4
# Sweeps over the known columns between two rounds of pricing, by default.
FEW_SWEEPS: Final = 12
# The most sweeps whose mean dual values give a bound.
_BOUNDING_SWEEPS: Final = 30
# The share of the time in which optional passes start. Without time left for `price`, they give no bound.
_PASSES_SHARE: Final = 0.55
# Above the relative error of a sum of some thousand floats; longer sums use `math.fsum`.
_ROUNDING: Final = 1e-12
# A row without a dual value still has this weight in `violation`, for one typical coefficient of excess.
MIN_VIOLATION_PRICE: Final = 0.01
# The work of NumPy, in operations of the kernel: for each row or entry of a round, and for a call of the
# kernel.
_WORK_PER_ENTRY: Final = 20
_WORK_PER_CALL: Final = 20_000
_NO_BLOCKS: Final = np.zeros(0, dtype=np.int64)


def dot(left: FloatVector, right: FloatVector) -> float:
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


class Cut(NamedTuple):
    """Dual values by row, and the least that each node type's nodes and each free variable cost at them."""

    prices: FloatVector
    by_type: FloatVector
    by_variable: FloatVector
    error: float  # of rounding, in any sum of those and of priced limits


class Master(ABC):
    """The base of `LinearMaster` and `PatternMaster`, for the tier below `given`. It starts from a `plan`.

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

    has_patterns: ClassVar[bool]
    _max_age: int  # the rounds after which a column without weight is dropped
    _chunk: ClassVar[int]  # the blocks that are priced between two looks at the deadline

    def __init__(
        self, program: Program, given: Sequence[int], kernel: Kernel, seed: int, plan: Counts
    ) -> None:
        self.program = program
        self._kernel = kernel
        self.tier_program = tier_program = TierProgram(program, given)
        self.tier, self.tight_tiers = tier_program.tier, tier_program.tight
        self.absence_has_cost, self.upper = tier_program.absence_has_cost, tier_program.upper
        self.is_relevant = tier_program.is_relevant
        self._first_coupling_row = program.first_coupling_row
        self._n_pending = program.n_pending
        self.set_given(given)
        self._active = tier_program.active_rows(patterns=self.has_patterns)
        self._arrays = allocate(tier_program, self._active, seed, patterns=self.has_patterns)
        self.prices, self.free_values = self._arrays.price, self._arrays.value  # shared with the kernel
        self._arrays.multiplier[self.tier] = self.prices[self.tier] = 1  # the tier's row is the objective
        placements, evictions = self._relevant(*plan)
        placed = np.bincount(placements[:, 0], minlength=self._n_pending)
        absent = np.maximum(self.upper[: self._n_pending] - placed, 0)
        self.multiplicity, self.columns = self._start(placements, evictions, absent)
        self._penalty = PENALTY
        self.violation = math.inf
        self.knapsack_gap = 0.0
        self._refining_work = 0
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
        self.row_limits = self.tier_program.limits(given)
        self.objective = math.inf

    @abstractmethod
    def _start(self, placements: Ints, evictions: Ints, absent: Ints) -> tuple[Ints, Columns]:
        """Set the free variables as in a plan; return the sizes of the blocks, and the plan's columns."""

    @abstractmethod
    def _passes(self, deadline: Deadline) -> Iterator[int]:
        """Yield the sweeps before each pass of sequential pricing in an iteration."""

    def approach_optimum(self, effort: int, random: np.random.Generator, deadline: Deadline) -> None:
        """Alternate sweeps and sequential pricing, and end with dual values that suit `price`."""
        sweeps, now = 0, peek_clock()
        for sweeps in self._passes(Deadline(now + _PASSES_SHARE * (deadline.at - now))):
            self.solve_restricted(sweeps)
            self.improve_columns(effort, random, deadline)
        self.solve_restricted(min(3 * sweeps, _BOUNDING_SWEEPS))

    def solve_restricted(self, sweeps: int = FEW_SWEEPS) -> None:
        """Improve the weights of the known columns, and the dual values."""
        columns, tier_program = self.columns, self.tier_program
        # Drop old columns and those of finished blocks, and sort the others by block.
        retained = np.flatnonzero((columns.age <= self._max_age) & (self.multiplicity[columns.block] > 0))
        columns = columns.select(retained[np.argsort(columns.block[retained], kind="stable")])
        self.columns = columns
        entries = int(np.diff(self._arrays.terms.start)[columns.pattern[:, PATTERN_VARIABLE]].sum())
        self.prices[:] = self._arrays.multiplier
        # A closed row's dual value costs the bound nothing, and the sweeps would raise only a few at a time.
        tier_prices = self.prices[: self.tier + 1] * tier_program.norms[: self.tier + 1]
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
        columns.age[:] = np.where(columns.weight > 0, 0, columns.age + 1)
        self._evaluate()
        charge(ROUND + _WORK_PER_ENTRY * OPERATION * (len(self.row_limits) + entries + len(tier_program.row)))

    def _evaluate(self) -> None:
        """Compute the solution's `objective` and `violation`, from the free variables and the columns."""
        activity = self._arrays.activity
        self._slack = self.row_limits - activity
        rows = np.flatnonzero(self._slack < 0)
        rows = rows[self._active[rows] & (rows != self.tier)]
        self.objective = float(activity[self.tier] + self.program.unavoidable_cost[self.tier])
        prices = self.prices[rows] + MIN_VIOLATION_PRICE / self.tier_program.norms[rows]
        self.violation = dot(-self._slack[rows], prices)

    def price(self, effort: int, deadline: Deadline) -> DualBound | None:
        """Add the best column of each block; return the bound, or None if the deadline passed first.

        `effort` limits the work on one knapsack.
        """
        self._run(tasks.REDUCED_COSTS)
        blocks = np.flatnonzero(self.multiplicity)
        return self._dual_bound() if self._generate(blocks, effort, deadline) else None

    def cut(self, prices: FloatVector, effort: int, deadline: Deadline) -> Cut | None:
        """Like `price`, at any dual values. The tier's own need not be 1."""
        m = self._arrays
        self.prices[:] = np.maximum(prices, 0) * self._active
        if self.price(effort, deadline) is None:
            return None
        by_variable = np.zeros(len(self.upper))
        by_variable[m.free_variables] = self._free_variable_costs()
        by_type = m.block_cost * self.multiplicity
        return Cut(self.prices.copy(), by_type, by_variable, self._rounding_error())

    def _free_variable_costs(self) -> FloatVector:
        m = self._arrays
        return np.minimum(m.free_variable_cost[: len(m.free_variables)], 0) * self.upper[m.free_variables]

    def _rounding_error(self) -> float:
        """Scale with each dual value times its row's limit, and times its activity if all pods were in it."""
        max_activity = self.tier_program.norms * (self.upper.sum() + 1)
        return _ROUNDING * dot(self.prices, np.abs(self.row_limits) + max_activity)

    def improve_columns(self, effort: int, random: np.random.Generator, deadline: Deadline) -> None:
        """Price blocks one after another, each at the prices that the previous ones leave.

        At fixed prices, all nodes choose the same pods, and all pods the same nodes. This gives columns that
        fit together, but no bound.
        """
        prices, sizes = self.prices.copy(), self.multiplicity
        self.prices[:] = self._arrays.multiplier
        n_columns = len(self._arrays.new_weight) - len(sizes)  # each block gets its share, rounded up
        repeats = np.minimum(sizes, np.ceil(n_columns * sizes / max(int(sizes.sum()), 1)).astype(np.int64))
        blocks = random.permutation(np.repeat(np.arange(len(sizes)), repeats))
        self._generate(blocks, effort, deadline, tasks.IMPROVE)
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

    def _relevant(self, placements: Ints, evictions: Ints) -> Counts:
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
        program, (at_zero, per_price) = self.program, self._penalty_lines
        penalty = self._penalty * (at_zero + self.prices * per_price)
        class_sizes = np.maximum(self.upper[: self._n_pending], 1)  # these shrink in a dive
        penalty[program.first_class_row : program.first_capacity_row] /= np.sqrt(class_sizes)
        return penalty

    @cached_property
    def _penalty_lines(self) -> tuple[FloatVector, FloatVector]:
        """The parts of `_penalties` that never change: the value at a dual value of 0, and the slope."""
        program, norms = self.program, self.tier_program.norms  # each row's typical coefficient
        slope = self._active / norms
        slope[: self._first_coupling_row] *= _TIER_PENALTY / np.sqrt(
            np.maximum(self.tier_program.variables_by_tier, 1)
        )
        # The capacity rows are ordered by dimension, and then by node type.
        nodes_by_type = np.diff(program.nodes_by_type.start)
        slope[program.first_capacity_row :] /= np.tile(nodes_by_type, program.capacity.shape[1])
        slope[self.tier] = 0
        return slope * 0.5 * norms[self.tier] / norms, slope

    def _generate(self, blocks: Ints, effort: int, deadline: Deadline, task: int = tasks.PRICE) -> bool:
        """Price some blocks, and keep the new columns; return whether there was time for all."""
        m = self._arrays
        m.scalars[NEW_COLUMNS] = 0
        m.new_weight[:] = 0
        complete = True
        for first in range(0, len(blocks), self._chunk):
            if deadline.expired:
                complete = False
                break
            self._run(task, blocks[first : first + self._chunk], effort)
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
            self._free_variable_costs(),
            m.block_cost[blocks] * self.multiplicity[blocks],
            -self.prices[priced] * self.row_limits[priced],
            self.prices[: self._first_coupling_row] * program.unavoidable_cost,
        )
        constant = math.fsum(np.concatenate(terms).tolist()) - self._rounding_error()
        prices = self.prices[: program.first_capacity_row].copy()
        if not self.has_patterns:
            prices[program.first_class_row + blocks] = m.block_cost[blocks]
        self.knapsack_gap = float(m.block_gap @ self.multiplicity)
        multipliers = tuple(self.prices[1 : self.tier].tolist())
        step = int(program.tier_granularity[self.tier])
        return DualBound(float(constant), multipliers, self.tight_tiers, step, prices, self.has_patterns)
