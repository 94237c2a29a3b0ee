"""The search methods that use the encoders' CP-SAT model, which covers every rule and tier.

`WholeModel` solves it at once, `Neighbourhoods` a few nodes at a time, and `LinearRelaxation` as an LP. A
solution gives only the final placement, so it must be *decoded*, that is, put in a valid order of steps.

As for every `Method`, `run` returns whether another turn on the tier may gain. Which methods apply depends on
`state.estimated_variables`, the model's estimated size: above `small_model` it `is_large`, above `huge_model`
it is not solved whole, and above `max_model` it is `too_large` to build (`params`).
"""

from __future__ import annotations

from contextlib import closing
from functools import cached_property
from itertools import takewhile
from math import inf
from typing import TYPE_CHECKING, Final

from ...encoders.build import build_problem
from ...models.errors import KubestowError
from ...models.search_methods import LOCAL_SEARCH, option_name
from ...outcomes.bound import Source
from ...outcomes.measures.custom_tiers import custom_tiers
from ...runtime.deadline import Deadline, monotonic
from ...runtime.interrupts import run_interruptibly
from ...runtime.work import is_metering
from ..backends.lp import new_interrupter
from ..bounds.lp_relaxation import lp_bound
from ..decoder.decoding import count_by_class
from ..model.round_model import Completion, combinable_tiers
from ..turns import has_wide_gap
from .params import default_params
from .scheduler import Method, search_lock_released
from .state import Decoded, decisions

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...framework.index.cluster import Cluster
    from ..lns.search import LargeNeighbourhoodSearch
    from ..options import SolveOptions
    from .state import SearchState

# Seconds to build the model, for each of its placement and eviction variables.
SECONDS_PER_DECISION: Final = 1e-4
# Share of the time for the first search of a small model, which has one worker and so is repeatable.
_FIRST_SHARE: Final = 0.1
# Its work if local search and the node relaxation can take over. They often prove at once what it does not.
_FIRST_WORK: Final = 0.2
# Seconds in which that search looks for an order of a solution. Local search often finds a plan sooner.
_FIRST_ORDER_SECONDS: Final = 0.3
# Share of the time limit, and the most seconds, that are kept for ordering the last solution.
_ORDER_SHARE: Final = 0.08
_ORDER_SECONDS: Final = 5.0
# With this many nodes or fewer, a neighbourhood would be the whole model.
_FEW_NODES: Final = 4
# Time between two decodings in neighbourhood search: at least some seconds, and a multiple of the last one.
_DECODE_SECONDS: Final = 0.5
_DECODE_FACTOR: Final = 5
# How long the LP solver may run past its time limit, as a multiple of the time to read the model.
_LP_OVERRUN: Final = 2.0


def require_usable_methods(cluster: Cluster, options: SolveOptions) -> None:
    """Refuse a round whose model is too large to build, if every selected method needs that."""
    on_model = {option_name(method.name) for method in (WholeModel, Neighbourhoods, LinearRelaxation)}
    if options.methods is None or not on_model.issuperset(options.methods):
        return
    if (size := decisions(build_problem(cluster))) > (limit := default_params().max_model):
        raise KubestowError(
            f"{cluster.snapshot.name}: too large for {', '.join(options.methods)} alone: its model has about "
            f"{size:,} variables, and the limit is {limit:,}; add the method {LOCAL_SEARCH}, or use all"
        )


class ModelMethod(Method):
    """A method on the CP-SAT model.

    `is_searched_locally` says whether local search handles a tier, and `is_fully_searched` whether it may
    move every pod there.
    """

    def __init__(
        self,
        state: SearchState,
        is_searched_locally: Callable[[int], bool] = lambda _: False,
        *,
        is_fully_searched: Callable[[int], bool] = lambda _: False,
    ) -> None:
        super().__init__(state)
        self._is_searched_locally, self._is_fully_searched = is_searched_locally, is_fully_searched

    def applies(self, tier: int) -> bool:
        """Whether the model is small enough to build. The limit is lower if local search needs the time."""
        state = self.state
        if state.too_large or not state.is_encoded(state.names[tier]) or self._is_outmatched(tier):
            return False
        is_local, would_delay = self._is_searched_locally(tier), self._would_delay_local_search(tier)
        if state.estimated_variables > state.params.huge_model:
            return not (is_local or would_delay)
        return not (state.is_large and is_local and would_delay)

    def _is_outmatched(self, tier: int) -> bool:
        """Whether its turn would stop all threads for a wide gap, here or above, that suits them better."""
        state = self.state
        if state.estimated_variables <= state.params.medium_model or not self._is_fully_searched(tier):
            return False
        return any(map(has_wide_gap, state.costs[: tier + 1], state.gaps()))

    def _would_delay_local_search(self, tier: int) -> bool:
        """Whether building the model would stop all threads while a tier above has a wide gap.

        A user's own tier gets the model even so.
        """
        state = self.state
        if state.has_model or state.names[tier] in custom_tiers(state.problem.cluster):
            return False
        above = enumerate(zip(state.costs[:tier], state.gaps(), strict=False))
        return any(has_wide_gap(cost, gap) and self._is_searched_locally(k) for k, (cost, gap) in above)

    def first_budget(self, tier: int) -> float:
        """Return enough time to build the model."""
        return 0.25 + SECONDS_PER_DECISION * self.state.estimated_variables

    def _prepare(self, tier: int, deadline: Deadline) -> tuple[list[str], Deadline]:
        """Fix the tiers above at the plan's values; return the tiers to search together, and a deadline."""
        state = self.state
        model = state.model
        state.commit_candidate()
        name = state.names[tier]
        state.add_bound(name, state.trivial_bound(name), (), Source.FEASIBLE_NODES)
        # The model gets no bound from another source, so its own bounds do not depend on one.
        model.require_at_least_as_good(dict(state.values_above(tier)))
        is_large = state.is_large or model.variables > state.params.small_model
        encoded = list(takewhile(state.is_encoded, state.names[tier:]))
        joint_tiers = combinable_tiers(model.goals, encoded, separate_placements=is_large)
        return joint_tiers, min(deadline, self._end_of_solving)

    @property
    def _end_of_solving(self) -> Deadline:
        """When only the time for ordering the last solution is left."""
        state = self.state
        return state.deadline.reserving(min(_ORDER_SECONDS, _ORDER_SHARE * state.options.time_limit))

    def _is_open(self, tier: int, above: list[tuple[str, int]], deadline: Deadline) -> bool:
        """Whether there is time, the tier has a gap, and the tiers above still have their values."""
        state = self.state
        unchanged = all(state.value(name) == value for name, value in above)
        return unchanged and not (state.interrupted or deadline.expired or state.is_proven(state.names[tier]))


class WholeModel(ModelMethod):
    """CP-SAT on the whole round. Solutions without an order of steps are excluded lazily.

    `suits_local_search` says whether local search could work on a tier, even before it has started.
    """

    name = "CP-SAT"

    def __init__(
        self,
        state: SearchState,
        is_searched_locally: Callable[[int], bool] = lambda _: False,
        suits_local_search: Callable[[int], bool] = lambda _: False,
        *,
        is_fully_searched: Callable[[int], bool] = lambda _: False,
    ) -> None:
        super().__init__(state, is_searched_locally, is_fully_searched=is_fully_searched)
        self._suits_local_search = suits_local_search
        self.time_weight = 0.5 if state.is_large else 2.0
        self._searched_tiers: set[int] = set()

    def applies(self, tier: int) -> bool:
        """Whether the model is small enough to solve whole. Without local search, any that is built is."""
        state = self.state
        n_variables, _ = state.size  # 0 until the model is built
        is_small = max(state.estimated_variables, n_variables) <= state.params.huge_model
        is_needed = not (state.options.uses(LOCAL_SEARCH) or state.too_large)
        return (
            (is_small or is_needed) and state.is_encoded(state.names[tier]) and not self._is_outmatched(tier)
        )

    def is_urgent(self, tier: int) -> bool:
        """Whether the model is small, and all tiers above are proven."""
        state = self.state
        return not state.is_large and tier not in self._searched_tiers and not any(state.gaps()[:tier])

    def first_budget(self, tier: int) -> float:
        """Return a share of the time if the model is small, unless other methods take over."""
        if self.state.is_large:
            return 4 * super().first_budget(tier)
        if self._gives_way(tier) and not self.is_urgent(tier):
            return super().first_budget(tier)
        return _FIRST_SHARE * self.state.options.time_limit

    def _gives_way(self, tier: int) -> bool:
        """Whether to leave a tier to other methods early.

        Their turns depend on the clock, and a user who chooses a single worker may want a repeatable plan.
        """
        return (self.state.options.workers > 1 or is_metering()) and self._suits_local_search(tier)

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Search the tier, with as many of those below as fit in one objective."""
        state = self.state
        is_first = self.is_urgent(tier)
        work = (_FIRST_WORK if self._gives_way(tier) else inf) if is_first else None
        self._searched_tiers.add(tier)
        joint_tiers, deadline = self._prepare(tier, deadline)
        name = state.names[tier]
        model, above = state.model, state.values_above(tier)
        goals = [each for each in joint_tiers if each in model.goals]
        if deadline.expired:  # `_prepare` has used up the turn, or only the time for ordering is left
            return not self._end_of_solving.expired
        while self._is_open(tier, above, deadline):
            # Extend the best plan to all variables of the model, as a hint.
            plan = count_by_class(state.problem, state.incumbent.best)
            if model.solve_auxiliaries(*plan, goals, state.deadline.remaining) is Completion.REFUSED:
                state.incumbent.withdraw(Source.CP_SAT, "the model refuses a plan that passes every filter")
                return False
            state.report(name, state.value(name), None)
            # CP-SAT may be unable to prove another method's bound, so it stops when it attains that.
            target = None if state.bound(name) == state.trivial_bound(name) else state.bound(name)
            result = model.search(
                goals, deadline.remaining, lambda v, bound: state.report(name, v, bound), work, target
            )
            state.interrupted |= result.interrupted
            if result.infeasible:
                state.incumbent.withdraw(Source.CP_SAT, "the model has no solution although a plan is known")
                return False
            if result.bound is not None:
                state.add_bound(name, result.bound, above, Source.CP_SAT)
            if result.solution is None:
                break
            values = [(each, result.solution.goals.get(each, 0)) for each in joint_tiers]
            is_matched = all(state.value(each) == value for each, value in values)
            # The search for an order can be long. It is needless if the plan is as good already.
            ordering = Deadline.after(0 if is_matched else _FIRST_ORDER_SECONDS if is_first else inf)
            decoded = state.decode(result.solution, state.names[: tier + len(joint_tiers)], ordering)
            is_attained = is_matched or decoded is Decoded.ATTAINED
            if result.optimal and is_attained:  # its values are lexicographically optimal
                for k, (each, value) in enumerate(values):
                    state.add_bound(each, value, [*above, *values[:k]], Source.CP_SAT)
            if decoded is not Decoded.EXCLUDED:
                return not result.optimal or (ordering.expired and not is_attained)
        return True


class Neighbourhoods(ModelMethod):
    """Large-neighbourhood search: CP-SAT on a few nodes at a time."""

    name = "neighbourhood search"

    @cached_property
    def _search(self) -> LargeNeighbourhoodSearch:
        from ..lns.search import LargeNeighbourhoodSearch

        return LargeNeighbourhoodSearch(self.state.model, self.state.options)

    def applies(self, tier: int) -> bool:
        """Whether a neighbourhood is less than the whole model, and the model is not too large."""
        return self.state.problem.cluster.n_nodes > _FEW_NODES and super().applies(tier)

    def first_budget(self, tier: int) -> float:
        """Return more time, and so start later, if local search handles the tier: that is much faster."""
        return super().first_budget(tier) * (4 if self._is_searched_locally(tier) else 1)

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Improve the best plan, starting again whenever a decoded plan differs from its solution."""
        state = self.state
        joint_tiers, deadline = self._prepare(tier, deadline)
        goals = [name for name in joint_tiers if name in state.model.goals]
        above = state.values_above(tier)
        if deadline.expired:  # `_prepare` has used up the turn, or only the time for ordering is left
            return False
        while self._is_open(tier, above, deadline):
            plan = count_by_class(state.problem, state.incumbent.best)
            if not self._search.start(goals, *plan, deadline.remaining, state.names):
                return deadline.expired  # it found no starting point; more time helps only if time ran out
            if not self._follow(tier, state.names[: tier + len(joint_tiers)], deadline):
                has_exhausted_search = not deadline.expired and not state.is_proven(state.names[tier])
                return not has_exhausted_search
        return True

    def _follow(self, tier: int, names: list[str], deadline: Deadline) -> bool:
        """Run the search, and decode its solution from time to time. A plan should attain it in `names`.

        Return True if a decoded plan differs from its solution, so that the search must restart.
        """
        state, name = self.state, names[tier]
        improved = False  # since the last decoding
        decoding_seconds = 0.0
        decoded_at = monotonic()
        with closing(self._search.run(deadline)) as steps:
            try:
                for gain in steps:
                    improved = improved or gain
                    now = monotonic()
                    interval = max(_DECODE_SECONDS, _DECODE_FACTOR * decoding_seconds)
                    if not improved or now - decoded_at < interval:
                        continue
                    solution = self._search.solution
                    decoded = state.decode(solution, names)
                    improved = False
                    decoded_at = monotonic()
                    decoding_seconds = monotonic() - now
                    state.report_best(name)
                    if decoded is not Decoded.ATTAINED or state.value(name) != solution.goals[name]:
                        return True
                    if state.is_proven(name):
                        return False
            except KeyboardInterrupt:
                state.interrupted = True
        if improved:
            state.decode(self._search.solution, names)
        return False


class LinearRelaxation(ModelMethod):
    """The LP relaxation of the model, for the tiers that no other relaxation describes."""

    name = "LP relaxation"

    def applies(self, tier: int) -> bool:
        """Whether the array model does not cover the tier, and the model is not too large."""
        return not self._is_searched_locally(tier) and super().applies(tier)

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Bound the tier; more time helps only if the LP was not solved."""
        state, name = self.state, self.state.names[tier]
        self._prepare(tier, deadline)
        model = state.model
        rows = model.rows  # reading them takes time, so do it before computing the time that is left
        seconds = max(deadline.remaining, self.first_budget(tier))
        seconds = min(seconds, state.deadline.remaining - _LP_OVERRUN * model.reading_seconds)
        if seconds <= 0 or name not in model.goals:
            return False
        stopper = new_interrupter()
        cost, goal = model.cost(name), model.goals[name]
        start = monotonic()
        above = state.values_above(tier)
        with search_lock_released():
            bound, interrupted = run_interruptibly(
                lambda: lp_bound(rows, cost, seconds, stopper), stopper.interrupt
            )
        state.interrupted |= interrupted
        if bound is not None:
            state.add_bound(
                name,
                goal.terms.constant + (bound if goal.sense == "min" else -bound),
                above,
                Source.LP_RELAXATION,
            )
        return monotonic() - start >= 0.9 * seconds  # whether the LP ran into its time limit
