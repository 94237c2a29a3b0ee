"""The entry point of the node relaxation: bounds for each tier, and starting points for local search.

The relaxation lets each node take a convex combination of *patterns*, the sets of pods that fit it. For each
tier it first solves the cheaper *linear form*, in which pods are divisible, and then the pattern form
(`master`). An *iteration* solves the master over the known columns, and then *prices*: a knapsack for each
node type finds new columns, and gives a `DualBound`. `integer_programs` turn the fractional solution into
assignments, and branch.

A tier is identified by `given`, the costs of the tiers above it, and `cost` is the best plan's cost in it.
Three numbers, all in units of the tier's cost, steer the work:

- the *estimate* is the bound if every knapsack were solved to optimality, and not stopped at a work limit;
- the *distance* is how far the master is from converging: its objective's distance from the estimate, plus
  the violation of its rows at their dual values;
- the *plan's gap* is `cost` minus the estimate.
"""

from __future__ import annotations

import math
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.lazy_dataclass import dataclass
from ...runtime.deadline import peek_clock
from .linear_master import LinearMaster
from .pattern_master import PatternMaster
from .program import build_program
from .rounding import counts_of, from_pairs

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Ints
    from ...runtime.deadline import Deadline
    from ..arrays.model import ArrayModel, Assignment
    from ..kernel.compiler import Kernel
    from ..kernel.tables import FloatMatrix
    from .integer_programs import IntegerPrograms
    from .master import DualBound, Master
    from .plan_changes import PlanChanges
    from .plan_guides import PlanGuides


# Iterations without progress after which the linear form hands over to patterns, and those stop.
_PATIENCE: Final = 4
# It also hands over once its distance is below this share of the plan's gap.
_LINEAR_SHARE: Final = 0.03
# It gets only `_PATIENCE` iterations if at most this share of the class and capacity rows are of classes.
_FEW_ROWS: Final = 0.1
# The work on one knapsack in every iteration. To *refine* the bound is to search the unsolved knapsacks again
# with more work, until that reaches the maximum.
_QUICK_EFFORT: Final = 10_000
_MAX_EFFORT: Final = 30_000_000
# Each refinement multiplies the effort by this.
_EFFORT_GROWTH: Final = 8
# The share of a master's work that refinements may take while it is far from converging.
_REFINING_SHARE: Final = 0.25
# The *knapsacks' gap*, the estimate minus the bound, is minor below this share of the distance.
_MINOR_GAP: Final = 0.25
# That gap is stubborn if a refinement leaves more than this share of it.
_STUBBORN_GAP: Final = 0.8
# An iteration makes progress if it raises the estimate by this much, plus this share of it.
_MIN_GAIN: Final = 0.1
_MIN_RELATIVE_GAIN: Final = 1e-3
# Violations of rows, and differences of costs, below this count as zero; in units of the tier.
_TOLERANCE: Final = 0.05
# The share of its value by which a tier's first bound may fall short of the linear form's optimum.
_FIRST_BOUND: Final = 0.02
# A master is *solved* once its distance is below this share of the plan's gap, or after some
# iterations.
_NEARLY_SOLVED: Final = 0.15
_MAX_UNSOLVED_ITERATIONS: Final = 12
# After this many, its columns and dual values are a good start for a dive, which solves its nodes again.
_GUIDING_ITERATIONS: Final = 2
# The bound lags if it may still rise by this share of its distance from the plan, within some iterations.
_LAG: Final = 0.25
_LAG_ITERATIONS: Final = 12
# With fewer node types, local search is as quick as rounding the linear form. Those with cards do not count,
# since the linear form only adds up their cards, and repairing that takes longer than a search.
_MIN_ROUNDED_TYPES: Final = 500
# The linear form is tight if its objective is this share of a plan's cost.
_TIGHT_SHARE: Final = 0.94


@dataclass
class _TierSearch:
    """The masters of one tier. The pattern form starts once the linear form has converged.

    The other fields describe the work since the costs above last changed.

    Attributes
    ----------
    iterations, idle : int
        The iterations of the current form, and those since progress.
    first_cost : int
        The plan's cost when the pattern form was first `solved`.
    estimate : float
        The best bound if all knapsacks were solved to optimality.
    """

    linear: LinearMaster
    patterns: PatternMaster | None = None
    iterations: int = 0
    idle: int = 0
    first_cost: int = 0
    estimate: float = -math.inf
    # Copies of the pattern form: with the best dual values so far, and once it is nearly solved.
    guide: PatternMaster | None = None
    solved: PatternMaster | None = None
    rounded: Ints | None = None  # the linear form's solution in whole pods, once that is nearly optimal

    @property
    def master(self) -> Master:
        return self.patterns or self.linear

    @property
    def distance(self) -> float:
        """How far the master is from converging, in units of the tier."""
        return abs(self.master.objective - self.estimate) + self.master.violation


def _is_refining_futile(search: _TierSearch, gap_before: float) -> bool:
    """Whether the master's distance matters more than the knapsacks' gap, or effort barely shrinks it."""
    gap = search.master.knapsack_gap
    is_stubborn = gap > _STUBBORN_GAP * gap_before and search.distance > _TOLERANCE
    return gap < _MINOR_GAP * search.distance or is_stubborn


class NodeRelaxation:
    """The relaxation of one scheduling round. Its dictionaries are indexed by `len(given)`."""

    def __init__(self, model: ArrayModel, kernel: Kernel, seed: int) -> None:
        self.model = model
        self._kernel = kernel
        self._seed = seed
        self._random = np.random.default_rng(seed)
        self.program = build_program(model)
        self._searches: dict[int, _TierSearch] = {}
        self._dual_bounds: dict[int, list[DualBound]] = {}
        self._capacity_prices: dict[int, FloatMatrix] = {}
        self._iteration_seconds: dict[int, float] = {}
        self._linear_iteration_seconds = 0.0

    def bound(self, given: Sequence[int]) -> int:
        """Return the best known bound on a tier's cost. Any thread may call this."""
        dual_bounds = self._dual_bounds.get(len(given), ())
        return max([self._unavoidable_cost(given), *(each.bound(given) for each in dual_bounds)])

    def _unavoidable_cost(self, given: Sequence[int]) -> int:
        """Return a tier's cost for the pods that no plan places. The program numbers tiers from 1."""
        return int(self.program.unavoidable_cost[len(given) + 1])

    def capacity_prices(self, given: Sequence[int]) -> FloatMatrix | None:
        """Return a tier's dual values of the capacities, if any is positive. Any thread may call this."""
        return self._capacity_prices.get(len(given))

    def best_dual_bound(self, given: Sequence[int]) -> DualBound | None:
        """Return a tier's best dual bound."""
        return max(self._dual_bounds.get(len(given), ()), key=lambda each: each.value(given), default=None)

    def holds_without_cards(self, given: Sequence[int], dual_bound: DualBound, deadline: Deadline) -> bool:
        """Whether a pattern form's dual values give its bound even if pricing only adds up the cards."""
        bins, nothing = self.program.bins, np.zeros((0, 2), dtype=np.int64)
        program = replace(self.program, bins=bins._replace(request_of=np.zeros_like(bins.request_of)))
        master = PatternMaster(program, given, self._kernel, self._seed, (nothing, nothing[:, 0]))
        master.solve_restricted(1)
        master.prices[: len(dual_bound.prices)] = dual_bound.prices
        weaker = master.price(_QUICK_EFFORT, deadline)
        return weaker is not None and weaker.bound(given) >= dual_bound.bound(given)

    def iteration_seconds(self, given: Sequence[int]) -> float:
        """Return the time of a tier's latest iteration, or before its first, that of any linear form."""
        return self._iteration_seconds.get(len(given), self._linear_iteration_seconds)

    def has_first_bound(self, given: Sequence[int]) -> bool:
        """Whether a tier's linear form is nearly solved. Its bound is of no use before that."""
        if not self.has_started(given):
            return False
        search = self._searches[len(given)]
        return search.patterns is not None or search.distance <= _FIRST_BOUND * max(search.estimate, 1)

    def has_started(self, given: Sequence[int]) -> bool:
        """Whether a tier has a master that suits the `given` costs.

        If a tier above is *tight*, at its unavoidable cost, the master fixes at 0 the evictions that would
        cost there. So a master can be reused for other costs above only if the same tiers are tight.
        """
        search, unavoidable = self._searches.get(len(given)), self.program.unavoidable_cost
        tight = {tier for tier, cost in enumerate(given, start=1) if cost <= unavoidable[tier]}
        return search is not None and search.linear.tight_tiers.keys() == tight

    def improve(
        self,
        given: Sequence[int],
        cost: int,
        start: Assignment,
        deadline: Deadline,
        overrun: Deadline | None = None,
        *,
        serves_plans: bool = False,
    ) -> bool:
        """Raise a tier's bound towards the `cost` of a plan; return whether more time could raise it.

        It also publishes the tier's `capacity_prices`, at the latest when the linear form hands over.
        The last iteration may go on until `overrun`. If it `serves_plans`, it makes a first `guide` from the
        linear form, and returns as soon as there is a first `solved_master`.
        """
        search = self._search_of(tuple(given), start)
        while self.bound(given) < cost and not deadline.expired:
            if search.patterns is None and self._is_linear_form_done(search, cost):
                self._publish_prices(search.linear)
                search.patterns = self._new_master(PatternMaster, given, start)
                if search.estimate >= self._unavoidable_cost(given) - 1:  # else zero is the better start
                    search.patterns.take_prices(search.linear)
                search.iterations = 0
                if serves_plans:
                    search.guide = search.patterns.priced_copy(_QUICK_EFFORT, overrun or deadline)
                    continue
            elif search.patterns is not None and self._has_converged(search):
                # Even a small violation may hide a bound just above an integer, which is rounded up.
                is_feasible = search.master.violation < _TOLERANCE**2
                if is_feasible or search.idle >= _PATIENCE:
                    return False
            estimate = search.estimate
            self._iterate(search, deadline, overrun or deadline)
            was_solved = search.solved is not None
            self._publish(search, cost, has_risen=search.estimate > estimate + _MIN_GAIN)
            if serves_plans and search.solved and not was_solved:
                return True
            if search.patterns is None and self.has_first_bound(given):
                is_scarce = search.estimate > self._unavoidable_cost(given)
                if is_scarce and self._publish_prices(search.linear) and self._has_many_types:
                    search.rounded = search.linear.rounded()
        return True

    def _publish_prices(self, linear: LinearMaster) -> bool:
        """Store the dual values of the capacities; return whether any is positive.

        Local search gains much from them, even if they are too rough for a bound.
        """
        prices = linear.capacity_prices(self.model.demand.shape[1])
        if is_priced := bool(prices.any()):
            self._capacity_prices[len(linear.given)] = prices
        return is_priced

    def _publish(self, search: _TierSearch, cost: int, *, has_risen: bool) -> None:
        """Copy the pattern form for other threads if it can guide them, or its estimate `has_risen`."""
        if search.patterns is None:
            return
        is_near = search.distance <= _NEARLY_SOLVED * max(cost - search.estimate, 1)
        if is_near or search.iterations >= _MAX_UNSOLVED_ITERATIONS or self._has_converged(search):
            search.guide = search.solved = search.patterns.copy()
            search.first_cost = search.first_cost or cost
        elif has_risen or search.iterations >= _GUIDING_ITERATIONS:
            search.guide = search.patterns.copy()

    def falls_short(self, given: Sequence[int], cost: int) -> bool:
        """Whether the pattern form has a solution so much below a cost that its bound will not reach that."""
        master = search.patterns if (search := self._searches.get(len(given))) else None
        step = int(self.program.tier_granularity[len(given) + 1])
        if master is None or master.given != tuple(given):
            return False
        return master.objective + master.violation < cost - step * (1 - _TOLERANCE)

    def lags_behind(self, given: Sequence[int], cost: int) -> bool:
        """Whether the bound of a started tier may account for much of a plan's gap."""
        search = self._searches[len(given)]
        master, bound = search.master, self.bound(given)
        if search.iterations >= _LAG_ITERATIONS or master.given != tuple(given):
            return False
        may_rise = master.objective + master.violation > bound + _LAG * (cost - bound)
        return may_rise and (search.solved is None or cost < search.first_cost)

    def has_small_pods(self, given: Sequence[int], cost: int) -> bool:
        """Whether the linear form explains nearly all of a plan's cost, on many different nodes.

        Patterns then add little to the bound, take long to generate, and lose more in a dive than remains.
        """
        search = self._searches.get(len(given))
        return self._has_many_types and search is not None and search.linear.objective >= _TIGHT_SHARE * cost

    @property
    def _has_many_types(self) -> bool:
        return bool(np.count_nonzero(self.program.bins.n_cards == 0) >= _MIN_ROUNDED_TYPES)

    def can_round(self, given: Sequence[int]) -> bool:
        """Whether a tier's linear form has a new solution in which capacity is scarce."""
        search = self._searches.get(len(given))
        return search is not None and search.rounded is not None and search.linear.given == tuple(given)

    def take_rounded(self, given: Sequence[int], plan: Assignment) -> Assignment | None:
        """Return that solution as an assignment, once. Local search must remove its overload."""
        search = self._searches[len(given)]
        pairs, search.rounded = search.rounded, None
        if pairs is None:  # another thread has just changed the costs above
            return None
        return from_pairs(self.model, self.program, search.linear.is_relevant, pairs, plan)

    def guide(self, given: Sequence[int]) -> PatternMaster | None:
        """Like `solved_master`, but it may be far from optimal, or have been solved for other costs above."""
        if not self.has_started(given) or (master := (search := self._searches[len(given)]).guide) is None:
            return None
        if master.given != tuple(given):
            (master := master.copy()).set_given(given)
            search.guide = master
        return master

    def has_good_guide(self, given: Sequence[int]) -> bool:
        """Whether the `guide` has had some iterations for these costs above."""
        search = self._searches.get(len(given))
        if search is None or search.patterns is None or search.patterns.given != tuple(given):
            return False
        return search.iterations >= _GUIDING_ITERATIONS

    def solved_master(self, given: Sequence[int]) -> PatternMaster | None:
        """Return a copy of a tier's pattern form that no thread changes, once it is nearly solved."""
        master = search.solved if (search := self._searches.get(len(given))) else None
        return master if master and master.given == tuple(given) else None

    @cached_property
    def integer_programs(self) -> IntegerPrograms:
        """The integer programs, which start from a `solved_master`."""
        from .integer_programs import IntegerPrograms

        return IntegerPrograms(self.model, self.program, self._seed)

    @cached_property
    def plan_changes(self) -> PlanChanges:
        """The programs that improve a plan, which start from a `guide`."""
        from .plan_changes import PlanChanges

        return PlanChanges(self.integer_programs)

    @cached_property
    def plan_guides(self) -> PlanGuides:
        """The masters that suit a plan better than a `guide` does."""
        from .plan_guides import PlanGuides

        return PlanGuides(self.integer_programs)

    def _new_master[Form: (LinearMaster, PatternMaster)](
        self, form: type[Form], given: Sequence[int], start: Assignment
    ) -> Form:
        seed = int(self._random.integers(2**32))
        return form(self.program, given, self._kernel, seed, counts_of(self.model, self.program, start))

    def _search_of(self, given: tuple[int, ...], start: Assignment) -> _TierSearch:
        """Return a tier's search. If the costs above have changed, its iterations count from 0."""
        if not self.has_started(given):
            linear = self._new_master(LinearMaster, given, start)
            # What is scarce for an open tier above is scarce here too, so its dual values are a good start.
            above = [k for k in tuple(self._capacity_prices) if k < len(given)]
            if scarce := [k for k in above if self.bound(given[:k]) < given[k]]:
                linear.take_prices(self._searches[max(scarce)].linear)
            self._searches[len(given)] = _TierSearch(linear)
        search = self._searches[len(given)]
        if search.master.given != given:
            search.master.set_given(given)
            search = _TierSearch(search.linear, search.patterns, guide=search.guide)
            self._searches[len(given)] = search
        return search

    def _is_linear_form_done(self, search: _TierSearch, cost: int) -> bool:
        """Whether the linear form has converged, has stalled, or can close little of a plan's gap.

        Its bound needs a precise dual value for every node's capacity, and the pattern form's for every
        class. With few classes on many different nodes, the pattern form therefore converges much sooner.
        """
        program = self.program
        is_futile = search.iterations > 0 and search.distance <= _LINEAR_SHARE * (cost - search.estimate)
        has_few_classes = program.n_pending <= _FEW_ROWS * (len(program.limit) - program.first_class_row)
        idle = search.iterations if has_few_classes else search.idle
        return is_futile or idle >= _PATIENCE or self._has_converged(search)

    def _has_converged(self, search: _TierSearch) -> bool:
        """Whether the master has a solution that costs no more than the bound, which then cannot rise."""
        master = search.master
        return master.violation < _TOLERANCE and master.objective <= self.bound(master.given) + _TOLERANCE

    def _iterate(self, search: _TierSearch, deadline: Deadline, overrun: Deadline) -> None:
        """Solve the restricted master and price. Then refine the bound, if that is promising.

        A knapsack that reaches its work limit contributes only a bound on its optimum. The master's
        `knapsack_gap` is by how much the tier's bound could rise if they were all solved.
        """
        master, start = search.master, peek_clock()
        master.approach_optimum(_QUICK_EFFORT // 2, self._random, overrun)
        dual_bound = master.price(_QUICK_EFFORT, overrun)
        self._iteration_seconds[len(master.given)] = seconds = peek_clock() - start
        if search.patterns is None:
            self._linear_iteration_seconds = seconds
        if dual_bound is None:
            return
        search.iterations += 1
        estimate = dual_bound.value(master.given) + master.knapsack_gap
        estimate_has_risen = estimate > search.estimate + _MIN_GAIN + _MIN_RELATIVE_GAIN * abs(estimate)
        # A master has not stalled while it is far from feasible. The linear form may never get within a unit.
        min_violation = 1 if search.patterns else max(_FIRST_BOUND * estimate, 1)
        search.idle = 0 if estimate_has_risen or master.violation > min_violation else search.idle + 1
        search.estimate = max(search.estimate, estimate)
        self._keep(dual_bound, master.given)
        possible_gain = estimate - self.bound(master.given)
        # Twice the distance is clearly more than further iterations could add.
        knapsacks_matter_most = possible_gain > 2 * search.distance
        if possible_gain > 0 and (knapsacks_matter_most or master.refining_share < _REFINING_SHARE):
            self._refine(search, possible_gain, deadline)

    def _refine(self, search: _TierSearch, possible_gain: float, deadline: Deadline) -> None:
        """Search the unsolved knapsacks with growing effort, while the bound has a `possible_gain`."""
        master = search.master
        effort = _QUICK_EFFORT
        while (
            master.knapsack_gap > _TOLERANCE
            and possible_gain > 0
            and effort < _MAX_EFFORT
            and not deadline.expired
        ):
            effort *= _EFFORT_GROWTH
            gap_before = master.knapsack_gap
            dual_bound = self._keep(master.refine(effort, deadline), master.given)
            estimate = dual_bound.value(master.given) + master.knapsack_gap
            possible_gain = estimate - self.bound(master.given)
            # The estimate falls if a longer search finds better patterns, but never far below the proven
            # bound.
            search.estimate = max(estimate, self.bound(master.given) - 1)
            if master.refining_share >= _REFINING_SHARE and _is_refining_futile(search, gap_before):
                break

    def _keep(self, dual_bound: DualBound, given: Sequence[int]) -> DualBound:
        """Store a dual bound if it is the best one. A few earlier ones stay, for other costs above."""
        dual_bounds = self._dual_bounds.get(len(given), [])
        if all(dual_bound.value(given) > other.value(given) for other in dual_bounds):
            self._dual_bounds[len(given)] = [*dual_bounds[-2:], dual_bound]
        return dual_bound
