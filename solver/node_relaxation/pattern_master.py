"""The pattern form of the `Master`. Pricing solves each node's knapsack, so pods are indivisible.

A *dive* (`pattern_program`) works on a copy, in which it fixes the patterns of more and more nodes.
"""

from __future__ import annotations

import math
from copy import copy
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ..kernel.master_state import PATTERN_COUNT, PATTERN_VARIABLE, SAMPLE_SIZE
from ..kernel.tables import group_by
from .columns import Columns, distinct_pairs, unit_columns
from .master import FEW_SWEEPS, MIN_VIOLATION_PRICE, Master, dot
from .master_arrays import MAX_DUAL

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...runtime.deadline import Deadline
    from ..kernel.tables import FloatMatrix, FloatVector, Lists
    from .tier_program import TierProgram

# The solution has stalled if its priced excess changes by a factor in this range, and slack offsets little of
# it. All dual values then grow by the last factor.
_STALLED_RANGE: Final = (0.8, 1.3)
_MIN_NET_EXCESS: Final = 0.7
_DUAL_GROWTH: Final = 1.2
# A dive caps each dual value at this times (its value at the start + the largest dual value of a tier's row).
_DIVE_DUAL: Final = 3.0
# A row's use may exceed an integer by this much, and still be rounded down to it.
_USAGE_TOLERANCE: Final = 0.1
# The fewest and the most passes of sequential pricing in an iteration. They divide some sweeps among them,
# but each gets a minimum.
_PASS_RANGE: Final = (2, 10)
_ITERATION_SWEEPS: Final = 60
_MIN_PASS_SWEEPS: Final = 10
# In a pass, each node type sees at least about this many pending variables, and each variable as many types.
_MIN_SAMPLE: Final = 64
# A sample of a larger share of the variables saves too little.
_MAX_SAMPLED_SHARE: Final = 0.25
# A column is light below this share of the highest weight in its block.
_LIGHT: Final = 0.05
# The penalty of the augmented Lagrangian in a dive.
_DIVE_PENALTY: Final = 0.6


class PatternMaster(Master):
    """A block is a node type, a column is one node's new pods and victims, and class sizes are rows."""

    has_patterns = True
    _max_age = 8
    _chunk = 64
    _is_diving = False

    def _start(self, placements: Ints, evictions: Ints, absent: Ints) -> tuple[Ints, Columns]:
        """Give a column to each node. The absent pods are free variables."""
        self.free_values[self.program.first_absent :] = absent * self.absence_has_cost
        return np.diff(self.program.nodes_by_type.start), self.patterns_of(placements, evictions)

    def _passes(self, deadline: Deadline) -> Iterator[int]:
        """Make more passes if samples make them cheap, since `price` must see all variables."""
        min_passes, max_passes = _PASS_RANGE
        n_passes = min(max(int(1 / self._sampled_share()), min_passes), max_passes)
        for number in range(n_passes):
            if number >= min_passes and deadline.expired:
                return
            yield max(_ITERATION_SWEEPS // n_passes, _MIN_PASS_SWEEPS)

    def _sampled_share(self) -> float:
        """Return the share of the pending variables that a node sees, such that a pass takes linear time."""
        sizes = np.count_nonzero(self.upper[: self._n_pending]), np.count_nonzero(self.multiplicity)
        share = _MIN_SAMPLE / max(int(min(sizes)), 1)
        return share if share < _MAX_SAMPLED_SHARE else 1.0

    def improve_columns(self, effort: int, random: np.random.Generator, deadline: Deadline) -> None:
        """Let each knapsack choose among a sample of the pending pods."""
        self._arrays.scalars[SAMPLE_SIZE] = math.ceil(self._sampled_share() * self._n_pending)
        super().improve_columns(effort, random, deadline)

    def patterns_of(self, placements: Ints, evictions: Ints) -> Columns:
        """Return the pattern of each node, from a plan's `Counts`."""
        program, types = self.program, self.program.type_of_node
        placements, evictions = self._relevant(placements, evictions)
        placed, placed_nodes = placements.T
        nodes, variables, counts = distinct_pairs(placed_nodes, placed, n_minor=len(program.upper))
        evicted = np.flatnonzero(evictions)
        victims = self._n_pending + evicted  # their variables follow the pending ones
        # A node with victims is the only one of its type.
        victim_nodes = program.first_node_of_type[program.node_type[victims]]
        entries = np.column_stack((np.append(variables, victims), np.append(counts, evictions[evicted])))
        start, pattern = group_by(np.append(nodes, victim_nodes), entries, len(types))
        return Columns.of(types, types, weight=1, length=np.diff(start), pattern=pattern.astype(np.int64))

    def take_prices(self, linear: Master) -> None:
        """Start the pattern form from the dual values of the linear form, which give at least its bound.

        The linear form's block of a class is the pattern form's row of that class, so the block's cost is the
        row's dual value.
        """
        program = self.program
        self.prices[: program.first_class_row] = linear.prices[: program.first_class_row]
        values = np.clip(linear.block_costs, 0, MAX_DUAL) * self.absence_has_cost * (linear.multiplicity > 0)
        self.prices[program.first_class_row : program.first_capacity_row] = values
        self._arrays.multiplier[:] = self.prices

    def solve_restricted(self, sweeps: int = FEW_SWEEPS) -> None:
        """Also raise all dual values if the solution has stalled."""
        if self._is_diving:
            available = np.ceil(self.row_limits + self._arrays.released - _USAGE_TOLERANCE).clip(min=0)
            available[self.tier] = math.inf
            self._arrays = self._arrays._replace(available=available)
        previous_slack, m = self._slack, self._arrays
        super().solve_restricted(sweeps)
        if not self._is_diving and self._has_stalled(previous_slack):
            m.multiplier[:] = np.minimum(_DUAL_GROWTH * m.multiplier, m.max_dual)
            m.multiplier[self.tier] = 1

    def _has_stalled(self, previous_slack: FloatVector) -> bool:
        """Whether the solution stays slightly infeasible, because all dual values are too low.

        That happens if a tier above has hardly any slack. Small violations would raise them very slowly.
        """
        excess, before = (s[self.tier] - dot(self.prices, s) for s in (self._slack, previous_slack))
        low, high = _STALLED_RANGE
        is_violated = excess > _MIN_NET_EXCESS * self.violation + MIN_VIOLATION_PRICE
        return bool(is_violated and low * before < excess < high * before)

    def reduced_costs(self, columns: Columns) -> FloatVector:
        """Return how much more some columns cost than the best known ones of their blocks."""
        return np.asarray(columns.costs(self.program, self.prices) - self._column_costs[0][columns.block])

    def saving_prices(self, plan: Columns) -> FloatVector:
        """Return for each node the least reduced cost of a known pattern that costs less in the tier."""
        (least, priced, in_tier), blocks = self._column_costs, self.columns.block
        highest, prices = np.zeros(len(least)), np.full(len(least), math.inf)
        np.maximum.at(highest, plan.block, self._tier_costs(plan))
        saves = in_tier < highest[blocks]
        np.minimum.at(prices, blocks[saves], (priced - least[blocks])[saves])
        return prices[plan.block]

    @cached_property
    def node_values(self) -> FloatVector:
        """What the new pods on one node of each type are worth at the dual values; 0 where capacity is ample.

        Only a copy that no longer changes may ask for them.
        """
        used = self.columns.select(np.flatnonzero(self.columns.weight > _LIGHT))
        used.pattern[used.pattern[:, PATTERN_VARIABLE] >= self._n_pending, PATTERN_COUNT] = 0
        profits = np.maximum(-used.costs(self.program, self.prices), 0) * used.weight
        return np.bincount(used.block, profits, len(self.multiplicity)) / np.maximum(self.multiplicity, 1)

    def _tier_costs(self, columns: Columns) -> FloatVector:
        return columns.costs(self.program, (np.arange(len(self.prices)) == self.tier).astype(float))

    @cached_property
    def _column_costs(self) -> tuple[FloatVector, FloatVector, FloatVector]:
        """Each block's least cost at the dual values, and each column's cost at them and in the tier.

        Only a copy that no longer changes may ask for them.
        """
        least, priced = (
            np.full(len(self.multiplicity), math.inf),
            self.columns.costs(self.program, self.prices),
        )
        np.minimum.at(least, self.columns.block, priced)
        return least, priced, self._tier_costs(self.columns)

    def copy(self) -> PatternMaster:
        """Return a master that shares only the program with this one, so that another thread can use it."""
        other = copy(self)
        for name in ("_column_costs", "node_values"):
            vars(other).pop(name, None)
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

    def priced_copy(self, effort: int, deadline: Deadline) -> PatternMaster:
        """Return a copy with the same dual values, and the best column of each block for them."""
        other = self.copy()
        other.solve_restricted(1)
        other.prices[:] = other._arrays.multiplier[:] = self.prices  # noqa: SLF001
        other.price(effort, deadline)
        return other

    def with_solution_of(self, restricted: PatternMaster) -> PatternMaster:
        """Return a copy with the columns and dual values of a restriction in which all nodes are free."""
        other = self.copy()
        other.columns, other.objective = restricted.columns, restricted.cost
        other.prices[:] = other._arrays.multiplier[:] = restricted.prices  # noqa: SLF001
        other.free_values[:] = restricted.free_values
        return other

    def restricted(
        self, strict: TierProgram, freed: Columns, fixed: Columns, closed: Sequence[int]
    ) -> PatternMaster:
        """Return a copy in which some of a plan's patterns are fixed, and its others are columns.

        It solves the `strict` program, which may have further terms. The `closed` pending variables get no
        further pods.
        """
        other, (terms, coefficients) = self.copy(), strict.terms_of(self._active)
        other.tier_program, other.program = strict, strict.program
        other._arrays = other._arrays._replace(terms=terms, coefficients=coefficients)  # noqa: SLF001
        other.columns, other._penalty = other.columns.joined(freed), _DIVE_PENALTY  # noqa: SLF001
        other.fix(fixed)
        if len(variables := np.array(closed, dtype=np.int64)):
            other.fix_variables(self.program.first_absent + variables, other.upper[variables].astype(float))
            other.upper[variables] = 0
            other.fix(fixed.select(variables[:0]))  # takes them out of the columns
        return other

    @property
    def cost(self) -> float:
        """The tier's cost with the fixed patterns, which `fix` has subtracted from a limit of 0."""
        return float(self.objective - self.row_limits[self.tier])

    def start_dive(self, caution: float) -> None:
        """Let the solution exceed any row at a high price, but let no single pattern exceed one.

        `caution` multiplies the penalties. With more, a dive keeps the rows more often, at a higher cost.
        """
        self._is_diving, self._penalty = True, caution * _DIVE_PENALTY
        cap = _DIVE_DUAL * (self.prices + self.prices[1 : self.tier + 1].max())
        np.minimum(self._arrays.max_dual, cap, out=self._arrays.max_dual)

    def drop_light_columns(self) -> None:
        """Keep the columns with a notable weight in their block. The sweeps spread weight over dozens."""
        columns, heaviest = self.columns, np.zeros(len(self.multiplicity))
        np.maximum.at(heaviest, columns.block, columns.weight)
        self.columns = columns.select(np.flatnonzero(columns.weight >= _LIGHT * heaviest[columns.block]))
        self._rescale_weights()

    def _rescale_weights(self) -> None:
        """Let the weights of each block add up to its nodes."""
        weight, block = self.columns.weight, self.columns.block
        totals = np.bincount(block, weight, len(self.multiplicity))
        weight *= (self.multiplicity / np.maximum(totals, 1e-200))[block]

    def set_concavity(self, concavity: float) -> None:
        """Make a column cheaper by this much per unit of weight, up to 1, so that weights become whole."""
        self._arrays = self._arrays._replace(concavity=concavity)

    def capacity_beside_costly_victims(self, plan: Columns) -> FloatMatrix:
        """Return each node type's capacity, less the victims of higher tiers that some patterns spare."""
        program, victims = self.program, self.program.victims.values.astype(np.int64)
        types, prices = program.node_type[victims], np.zeros(len(self.prices))
        prices[1 : self.tier] = 1
        n_evicted = np.bincount(
            plan.pattern[:, PATTERN_VARIABLE], plan.pattern[:, PATTERN_COUNT], len(self.upper)
        )
        n_spared = (self.upper - n_evicted)[victims] * (
            unit_columns(victims, types).costs(program, prices) > 0
        )
        capacity = self._arrays.capacity.copy()
        np.subtract.at(capacity, types, program.demand[victims] * n_spared[:, None])
        return capacity

    def free_slots(self, variable: int, capacity: FloatMatrix) -> FloatVector:
        """Return how many pods of a pending variable the free nodes of each type hold, by capacity alone."""
        m, demand = self._arrays, self.program.demand[variable]
        slots = (capacity[:, demand > 0] // demand[demand > 0]).min(axis=1, initial=self.upper[variable])
        return np.asarray(slots.clip(min=0) * self.multiplicity * m.allowed[m.region[variable]])

    def stakes(self) -> FloatVector:
        """Return how much each column's entries are worth at the dual values, whatever their sign."""
        m, n_columns = self._arrays, len(self.columns.block)
        rows = m.entry_row[: m.entry_start[-1]]
        values = self.prices[rows] * m.entry_value[: len(rows)] * (rows != self.tier)
        columns = np.arange(n_columns).repeat(np.diff(m.entry_start))
        return np.sqrt(np.bincount(columns, values**2, n_columns), dtype=np.float64)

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
        used = np.bincount(rows[taken], (amounts * columns.weight[column])[taken], len(self.row_limits))
        available = np.ceil(np.maximum(used + self._slack, self.row_limits) - _USAGE_TOLERANCE).astype(
            np.int64
        )
        available[classes] = self.upper[: self._n_pending]
        entries = np.column_stack((rows, amounts.astype(np.int64)))[taken]
        return group_by(column[taken], entries, len(columns.block)), available

    def fix_variables(self, variables: Ints, values: FloatVector) -> None:
        """Take some free variables out, and subtract their use of each row from `row_limits`."""
        column, rows, amounts = unit_columns(variables, np.zeros_like(variables)).entries(self.program)
        self.row_limits -= np.bincount(rows, amounts * values[column], len(self.row_limits))
        self.upper[variables] = self.free_values[variables] = 0
        free = self._arrays.free_variables
        self._arrays = self._arrays._replace(free_variables=free[self.upper[free] > 0])

    def restrict_nodes(self, variables: Ints, types: Bools) -> None:
        """Let some pending variables use only some node types, one row of `types` each."""
        program, columns, m = self.program, self.columns, self._arrays
        others = np.setdiff1d(np.flatnonzero(m.region != program.region), variables)
        region, allowed = (
            program.region.copy(),
            np.concatenate((program.allowed, m.allowed[m.region[others]], types)),
        )
        region[np.append(others, variables)] = np.arange(len(program.allowed), len(allowed))
        self._arrays = m._replace(allowed=allowed, region=region)
        entries = np.flatnonzero(np.isin(columns.pattern[:, PATTERN_VARIABLE], variables))
        node_types = columns.node_type.repeat(columns.length)[entries]
        is_allowed = allowed[region[columns.pattern[entries, PATTERN_VARIABLE]], node_types]
        columns.pattern[entries, PATTERN_COUNT] *= is_allowed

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
        self.fix_variables(complete, np.zeros(len(complete)))  # these classes have no absent pod
        # Rescale the weights of each block to its remaining nodes. A dive takes 1 off the weight of each
        # pattern that it fixes, so some may be negative.
        weight, pattern = self.columns.weight, self.columns.pattern
        np.maximum(weight, 1e-9, out=weight, where=weight < 0)
        self._rescale_weights()
        np.minimum(
            pattern[:, PATTERN_COUNT], self.upper[pattern[:, PATTERN_VARIABLE]], out=pattern[:, PATTERN_COUNT]
        )
