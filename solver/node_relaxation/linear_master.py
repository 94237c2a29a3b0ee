"""The linear form of the `Master`, which converges quickly, and is tight if pods are small."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ..kernel.master_state import PATTERN_VARIABLE
from .columns import Columns, distinct_pairs
from .master import FEW_SWEEPS, PENALTY, Master

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.definitions.arrays import Ints
    from ...runtime.deadline import Deadline
    from ..kernel.tables import FloatMatrix

# An iteration has a pass of sequential pricing for this many node types, up to a maximum.
_TYPES_PER_PASS: Final = 100
_MAX_PASSES: Final = 24
# Up to this many passes, the penalty is constant.
_FEW_PASSES: Final = 4
# With more, a column without weight stays for this many passes. Otherwise the dual values may diverge.
_SHORT_PASS_AGE: Final = 2
# The most sweeps before one pass, and before all passes together.
_PASS_SWEEPS: Final = 10
_ITERATION_SWEEPS: Final = 72
# With the most passes, the penalty falls from the first of these multiples of `PENALTY` to the second.
_PENALTY_RANGE: Final = (10.0, 0.5)
_PENALTY_DECAY: Final = 0.85  # in each pass


class LinearMaster(Master):
    """A block is a pod class, a column puts one of its pods on a node, and capacities are rows."""

    has_patterns = False
    _max_age = 0  # its columns are cheap to find again
    _chunk = 16_384
    _n_passes_made = 0

    def _start(self, placements: Ints, evictions: Ints, absent: Ints) -> tuple[Ints, Columns]:
        """Give a column to each placement, and to the absent pods of a class; their node type is unused."""
        program = self.program
        placed, nodes = placements.T
        self.free_values[self._n_pending : self._n_pending + len(evictions)] = evictions
        blocks, types, counts = distinct_pairs(placed, program.type_of_node[nodes], program.n_types)
        # The variables whose pods may stay absent in this tier, or do in the plan.
        optional = np.flatnonzero((self.upper[program.first_absent :] > 0) | (absent > 0))
        variables = np.append(blocks, program.first_absent + optional)
        ones = np.ones_like(variables)
        return self.upper[: self._n_pending].copy(), Columns.of(
            block=np.append(blocks, optional),
            node_type=np.append(types, np.zeros_like(optional)),
            weight=np.append(counts, absent[optional]),
            length=ones,
            pattern=np.column_stack((variables, ones)),
        )

    def _passes(self, deadline: Deadline) -> Iterator[int]:
        """Make many short passes if there are many node types, with a falling penalty.

        One node whose price is too low attracts every class in `price`, and spoils the bound. Only new
        columns correct such a price, and a pass finds them far more cheaply than `price` does. A high penalty
        brings the dual values to their level quickly, and a low one then steadies them.
        """
        n_passes = min(1 + self.program.n_types // _TYPES_PER_PASS, _MAX_PASSES)
        scale = max(n_passes - _FEW_PASSES, 0) / (_MAX_PASSES - _FEW_PASSES)
        first, last = (PENALTY * factor**scale for factor in _PENALTY_RANGE)
        self._max_age = _SHORT_PASS_AGE if scale else 0
        for _ in range(n_passes):
            self._penalty = max(first * _PENALTY_DECAY**self._n_passes_made, last)
            self._n_passes_made += 1
            yield min(_PASS_SWEEPS, _ITERATION_SWEEPS // n_passes)
            if scale and deadline.expired:
                return

    def take_prices(self, above: LinearMaster) -> None:
        """Start from the dual values of a higher tier."""
        self._arrays.multiplier[:] += above.prices

    def solve_restricted(self, sweeps: int = FEW_SWEEPS) -> None:
        """Also keep the columns of absent pods from ageing, because pricing cannot generate them."""
        super().solve_restricted(sweeps)
        self.columns.age[self.columns.pattern[:, PATTERN_VARIABLE] >= self.program.first_absent] = 0

    def rounded(self) -> Ints:
        """Return the solution in whole pods, as pairs (variable, node) that may overload nodes.

        A class's columns are rounded by largest remainder, and the nodes of a type take their pods in turn.
        """
        program, columns = self.program, self.columns
        fractions, whole = np.modf(np.maximum(columns.weight, 0))
        n_missing = self.multiplicity - np.bincount(columns.block, whole, len(self.multiplicity))
        order = np.lexsort((-fractions, columns.block))
        blocks = columns.block[order]
        whole[order] += np.arange(len(order)) - blocks.searchsorted(blocks) < n_missing[blocks]
        is_placement = columns.pattern[:, PATTERN_VARIABLE] < self._n_pending
        victims = np.arange(self._n_pending, program.first_auxiliary)
        counts = np.append(whole * is_placement, self.free_values[victims].round()).astype(np.int64)
        variables = np.append(columns.block, victims).repeat(counts)
        types = np.append(columns.node_type, program.node_type[victims]).repeat(counts)
        order = np.lexsort((variables, types))
        first_node, nodes = program.nodes_by_type
        turns = np.arange(len(order)) % np.diff(first_node)[types[order]]
        return np.column_stack((variables[order], nodes[first_node[types[order]] + turns]))

    def capacity_prices(self, dimensions: int) -> FloatMatrix:
        """Return the dual values of the linear form's capacities, by node and array model dimension."""
        program = self.program
        by_type = self.prices[program.first_capacity_row :].reshape(-1, len(program.capacity)).T
        prices = np.zeros((len(by_type), dimensions))
        in_model = program.dimensions < dimensions  # the relaxation has extra ones for shared devices
        prices[:, program.dimensions[in_model]] = by_type[:, in_model]
        return prices[program.type_of_node]
