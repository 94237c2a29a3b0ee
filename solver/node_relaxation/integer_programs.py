"""The integer programs of a relaxation: what they share, and the one that gives bounds (`integer_form`).

`plan_changes` has those that seek plans. `costs` are a plan's costs, down to the tier that is being solved.
"""

from __future__ import annotations

from collections import defaultdict
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from .gang_starts import GangStarts
from .integer_form import IntegerForm, count_pairs
from .master import dot
from .pattern_program import PatternProgram, patterns_of_counts
from .rounding import counts_of, from_patterns
from .slots import SlotSizes
from .spread_minima import SpreadMinima

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Ints
    from ...runtime.deadline import Deadline
    from ..arrays.model import ArrayModel, Assignment
    from ..kernel.tables import FloatVector
    from .columns import Columns
    from .master import Cut
    from .pattern_master import PatternMaster
    from .program import Program

# A node serves mainly gangs if they are this share of the variables that may use it.
_MIN_GANG_SHARE: Final = 0.15
# Branching closes a gap up to this size, or one of which the gangs cause at least this share.
_SMALL_GAP: Final = 6
_MIN_GANG_GAP: Final = 0.25
# The nodes and the seconds of CP-SAT when a solution is completed on the nodes without gangs.
_COMPLETED_NODES: Final = 100
_COMPLETING_SECONDS: Final = 1.0
# The iterations of column generation for a cut, and the work on one knapsack.
_CUT_ITERATIONS: Final = 8
_CUT_EFFORT: Final = 30_000
# They end once the LP is this close to its bound.
_CUT_TOLERANCE: Final = 0.2
# The latest dual values of a tier that give cuts for it.
_MAX_CUTS: Final = 4


def _gang_domains(model: ArrayModel, program: Program) -> Ints:
    """Number the domains of the node types that serve mainly gangs; the others get -1."""
    domain, is_member = np.full(program.n_types, -1), np.zeros(program.n_pending, dtype=np.bool_)
    labels = [label for label in program.row_labels if label.kind == "members"]
    for label in sorted(labels, key=lambda label: model.keys.sizes[label.key]):  # the finest key wins
        is_member[variable := program.variable_of_class[label.subject[0]]] = True
        types = program.allowed[program.region[variable]]
        domain[types] = label.key * len(program.type_of_node) + program.domain[label.key, types]
    surplus = np.bincount(program.region, is_member - _MIN_GANG_SHARE, len(program.allowed))
    return np.where(np.einsum("r,rt->t", surplus, program.allowed) >= 0, domain, -1)


class IntegerPrograms:
    """The integer programs of one relaxation. Each call gets a `master` that it does not change."""

    def __init__(self, model: ArrayModel, program: Program, seed: int) -> None:
        self.model, self.program, self.random = model, program, np.random.default_rng(seed)
        self._prices: dict[int, list[FloatVector]] = defaultdict(list)  # by tier, for its cuts
        self.has_gangs = any(label.kind == "members" for label in program.row_labels)
        self.gang_domain = _gang_domains(model, program)
        self.gang_share = float((self.gang_domain >= 0)[program.type_of_node].mean())  # of the nodes
        self._branched = (self.gang_domain >= 0) | (self.gang_domain.max() < 0)

    @cached_property
    def minima(self) -> SpreadMinima:
        """The rows of spread that are stricter for a plan."""
        return SpreadMinima(self.model, self.program)

    @cached_property
    def sizes(self) -> SlotSizes:
        """The sizes of the pods, for slots."""
        return SlotSizes(self.program)

    @cached_property
    def starts(self) -> GangStarts:
        """The variables that choose the domains of gangs."""
        return GangStarts(self.model, self.program)

    def size(self, upper: Ints) -> int:
        """Return about the number of columns for `branch`, given the variables' upper bounds."""
        return count_pairs(self.program, upper, self._branched)

    def branch(
        self,
        master: PatternMaster,
        costs: Sequence[int],
        plan: Assignment,
        seconds: float,
        deadline: Deadline,
    ) -> tuple[int | None, Assignment | None, bool]:
        """Return a bound, an assignment that may be cheaper, and whether more `seconds` would not help."""
        patterns = master.patterns_of(*counts_of(self.model, self.program, plan))
        types, cuts = self._branched, []
        is_outside = ~types[patterns.node_type]
        if is_outside.any():
            program = PatternProgram(master, patterns, is_outside, costs[-1], self.minima, self.random)
            self._find_prices(master, program.master, deadline)
            gap = costs[-1] - master.objective
            if gap > _SMALL_GAP and program.master.cost - master.objective < _MIN_GANG_GAP * gap:
                return None, None, True
            cuts = self._cuts(master, deadline)
        form = IntegerForm(master.tier_program, costs, types, cuts)
        seed = int(self.random.integers(2**31))
        bound, counts, is_complete = form.solve(min(seconds, deadline.remaining), seed)
        if counts is None:
            return bound, None, is_complete
        outside = patterns.select(np.flatnonzero(is_outside))
        joined = patterns_of_counts(master, counts, types).joined(outside)
        solution: Columns | None = joined
        if is_outside.any():  # complete it, which also gives a cut for the next turn
            program = PatternProgram(
                master, joined, ~types[joined.node_type], costs[-1] - 1, self.minima, self.random
            )
            self._find_prices(master, program.master, deadline)
            solution = program.solve(self.sizes, _COMPLETED_NODES, _COMPLETING_SECONDS, deadline)
        return bound, solution and from_patterns(self.model, master, solution, plan, is_outside), is_complete

    def _find_prices(self, whole: PatternMaster, outside: PatternMaster, deadline: Deadline) -> None:
        """Solve the LP of the nodes that `branch` leaves out, and keep its best dual values."""
        best_value, best_prices = -np.inf, whole.prices.copy()
        for _ in range(_CUT_ITERATIONS):
            outside.approach_optimum(_CUT_EFFORT // 6, self.random, deadline)
            if (cut := outside.cut(outside.prices.copy(), _CUT_EFFORT, deadline)) is None:
                return
            value = cut.by_type.sum() + cut.by_variable.sum() - dot(cut.prices, outside.row_limits)
            value += self.program.unavoidable_cost[whole.tier]
            if value > best_value:
                best_value, best_prices = value, cut.prices
            if outside.cost + outside.violation < best_value + _CUT_TOLERANCE:
                break
        self._prices[whole.tier] = [*self._prices[whole.tier][1 - _MAX_CUTS :], best_prices]

    def _cuts(self, master: PatternMaster, deadline: Deadline) -> list[Cut]:
        """Return the cuts of the master's dual values, of those found for its tier, and of those above."""
        above = [prices for tier in range(master.tier) for prices in self._prices[tier][-2:]]
        outside = master.copy()
        outside.multiplicity[self._branched] = 0
        outside.solve_restricted(1)
        cuts = [
            outside.cut(prices, _CUT_EFFORT, deadline)
            for prices in (master.prices, *self._prices[master.tier], *above)
        ]
        return [cut for cut in cuts if cut is not None]
