"""Connect the two compiled *engines*, local search and the node relaxation, to the search of a round.

They work on the array model, whose solutions become plans only by *decoding*: ordering the steps and passing
them through the scheduler's filters. That is slow, so the best solution stays a *candidate* for a while. This
module decides when to decode it, and passes plans and bounds between the engines and the incumbent.

A tier has a *value* in a plan, and two kinds of cost. The incumbent's cost is the value, negated if the tier
is maximised. The array model's cost is that plus the tier's `ideal` value, so that it is never negative.
The array model numbers its tiers from 1, and ends with `fallback`, the tier of soft spread constraints.
"""

from __future__ import annotations

from functools import cached_property
from operator import add, sub
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models import tiers
from ...models.search_methods import LOCAL_SEARCH
from ...outcomes.apply import new_allocations
from ...outcomes.bound import Bound, Source
from ...outcomes.measures.custom_tiers import custom_tiers
from ...runtime.deadline import Deadline, monotonic, uninterrupted
from ...runtime.work import is_metering
from ..arrays.decoding import assignment_of, decode
from ..arrays.model import OUT, ArrayModel
from ..arrays.omitted_rules import place_first, pods_under_omitted_rules
from ..arrays.restrictions import for_local_search
from ..arrays.round_model import array_model
from ..decoder.decoding import apply_and_fill
from ..kernel import relaxation as relaxation_kernel
from ..kernel import search as search_kernel
from ..kernel.compiler import Kernel, load_kernel, load_kernel_for_tiny_task
from ..node_relaxation.relaxation import NodeRelaxation
from .scheduler import search_lock_released

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import ModuleType

    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Bools
    from ...outcomes.outcome import Outcome
    from ..decoder.deferring import Attempt
    from ..local.search import LocalSearch
    from ..local.walk import Solution
    from ..options import SolveOptions
    from .incumbent import Incumbent
    from .state import SearchState

# Seconds to decode one step, until that has been measured.
_DECODING_PER_STEP: Final = 1e-4
# The time between two decodings, as a multiple of the time that one takes. It doubles with each
# solution that passes the filters, since decoding stops all threads.
_DECODING_INTERVAL: Final = 8
_MAX_DECODING_INTERVAL: Final = 32
# The time kept for the last decoding, as a multiple of its estimate.
_DECODING_MARGIN: Final = 1.5
# With fewer seconds left, there may be no time to load a kernel, so the user is not told that it is missing.
_LOADING_SECONDS: Final = 0.6
# The share of the time in which `bound_open_tiers` gives each tier one turn.
_BOUNDING_TURN: Final = 0.3
# The pairs of a pod and a node up to which a certificate needs no compiled kernel.
_TINY_ROUND: Final = 150
# If more than this share of the pending pods is pinned (`ArraySearch`), local search no longer counts as
# handling the round's tiers.
_MAX_PINNED: Final = 0.1


def new_local_search(
    problem: Problem, options: SolveOptions, deadline: Deadline, *, optional: bool = False
) -> LocalSearch | None:
    """Return a local search, or None if the round has no array model or the kernel is not ready."""
    from ..local.search import LocalSearch

    kernel = load_kernel(search_kernel, deadline, optional=optional)
    if kernel is None or (model := array_model(problem)) is None:
        return None
    return LocalSearch(for_local_search(model), kernel, options.seed)


def new_relaxation(
    problem: Problem, seed: int, deadline: Deadline, *, optional: bool = False
) -> NodeRelaxation | None:
    """Return a round's node relaxation, or None if it has no array model or the kernel is not ready."""
    if optional and len(problem.cluster.pods) * problem.cluster.n_nodes <= _TINY_ROUND and not is_metering():
        kernel: Kernel | None = load_kernel_for_tiny_task(relaxation_kernel)
    else:
        kernel = load_kernel(relaxation_kernel, deadline, optional=optional)
    if kernel is None or (model := array_model(problem)) is None:
        return None
    return NodeRelaxation(model, kernel, seed)


def bound_open_tiers(
    relaxation: NodeRelaxation, incumbent: Incumbent, deadline: Deadline, *, only_first_bounds: bool = False
) -> None:
    """Bound each open tier by the node relaxation, given the best plan's values above it.

    With `only_first_bounds`, the work on a tier ends once its linear form is nearly solved.
    """
    model = relaxation.model
    start = assignment_of(model, incumbent.best)
    names = model.costs.names[:-1]  # the relaxation does not describe `fallback`
    costs = [
        model.costs.cost_of_value(tier, incumbent.value(name)) for tier, name in enumerate(names, start=1)
    ]

    def gap(k: int) -> int:
        if only_first_bounds and relaxation.has_first_bound(costs[:k]):
            return 0
        return abs(incumbent.value(names[k]) - (incumbent.bound(names[k]) or 0))

    spent = {k: 0.0 for k in range(len(names)) if gap(k)}
    turn_seconds = _BOUNDING_TURN * deadline.remaining / max(len(spent), 1)
    highest = min(spent, default=None)

    def urgency(k: int) -> tuple[bool, bool, bool, float]:
        """Prefer a first bound, above all for the highest open tier, and then the largest gap per second.

        The highest open tier is the one that a headline names, so its gap counts as the largest.
        """
        lacks_bound = not spent[k] and not relaxation.has_first_bound(costs[:k])
        weight = max(map(gap, spent)) if k == highest else gap(k)
        return gap(k) > 0, lacks_bound, lacks_bound and k == min(spent), weight / (spent[k] + turn_seconds)

    while spent and not deadline.expired and gap(k := max(spent, key=urgency)):
        begin = monotonic()
        turn = min(Deadline.after(turn_seconds), deadline)
        can_rise = relaxation.improve(costs[:k], costs[k], start, turn, deadline)
        bound = model.costs.value_of_cost(k + 1, relaxation.bound(costs[:k]))
        incumbent.add_bound(Bound(names[k], bound, Source.NODE_RELAXATION, incumbent.valuation.costs[:k]))
        spent[k] += monotonic() - begin
        if not can_rise or Source.NODE_RELAXATION in incumbent.withdrawn:
            del spent[k]


class ArraySearch:
    """Local search and the node relaxation of one search, each started on first use.

    Decoding may show that the filters reject pods whose rules the array model lacks. Their classes are then
    *pinned*: local search leaves them where the best plan has them.

    Attributes
    ----------
    is_uncompilable : bool
        Whether it got no kernel although there was time to load one.
    """

    def __init__(self, state: SearchState) -> None:
        self._state = state
        self.local: LocalSearch | None = None
        self.relaxation: NodeRelaxation | None = None
        self.is_uncompilable = False
        # Whether local search is not selected, or its kernel or the array model will never be there.
        self.is_unavailable = not state.options.uses(LOCAL_SEARCH)
        self.has_constructed = False  # the relaxation waits for this, since a first solution often suffices
        self._loaded: Outcome | None = None  # the last plan that local search knows
        self._decoded: Solution | None = None  # the last solution that was decoded
        self._decoding_per_step = _DECODING_PER_STEP
        self.last_decoding_seconds = 0.0
        self._decoded_at, self._decoding_interval = monotonic(), _DECODING_INTERVAL
        self._end = state.deadline  # `refresh_costs` shortens the state's deadline, to leave time to decode

    def end_by(self, deadline: Deadline) -> None:
        """Move the end of the search."""
        self._state.deadline = deadline.reserving(self._end.at - self._state.deadline.at)
        self._end = deadline

    @cached_property
    def n_tiers(self) -> int:
        """How many of the first tiers the array model has; 0 if the round cannot have one.

        They end before a custom tier, since the engines cannot see that they make it worse.
        """
        problem = self._state.problem
        suits = problem.fits_in_64_bits and not problem.cluster.queried_pods
        names = self._state.names
        return (
            min([names.index(tiers.FALLBACK) + 1, *map(names.index, custom_tiers(problem.cluster))])
            if suits
            else 0
        )

    def is_searching_tier(self, tier: int, max_pinned: float = _MAX_PINNED) -> bool:
        """Whether local search is running, and describes a tier for all but a share of the pods."""
        if self.local is None or tier >= self.n_tiers:
            return False
        pending = self.local.model.class_size[: self.local.model.n_pod_classes]
        return bool(pending @ self.local.pinned[: len(pending)] <= max_pinned * pending.sum())

    def start(self) -> bool:
        """Start both engines if their kernels are ready; return whether they run."""
        state = self._state
        if self.local is None:
            has_time_to_load = state.deadline.remaining >= _LOADING_SECONDS
            self.is_uncompilable = has_time_to_load and self._kernel(search_kernel) is None
            if local := new_local_search(
                state.problem, state.options, state.deadline, optional=not state.is_large
            ):
                self._attach(local)
        if self.local is not None:
            self._follow_incumbent()
        return self.local is not None

    def _kernel(self, module: ModuleType) -> Kernel | None:
        return load_kernel(module, self._state.deadline, optional=not self._state.is_large)

    def start_relaxation(self) -> NodeRelaxation | None:
        """Return the relaxation, if its kernel is ready."""
        state, local = self._state, self.local
        if self.relaxation is None and local and (kernel := self._kernel(relaxation_kernel)):
            model = array_model(state.problem)  # that of local search may be stricter
            assert model is not None
            self.relaxation = NodeRelaxation(model, kernel, state.options.seed)
            local.prices = self.relaxation.capacity_prices
        return self.relaxation

    def catch_up_with(self, outcome: Outcome, costs: Sequence[int]) -> None:
        """Try to reach a better outcome's costs from local search's own solution, one tier after another."""
        if (local := self.local) is None or not self.has_constructed:
            return
        other, targets = assignment_of(local.model, outcome), self.array_costs(costs)
        deadline = Deadline.after(self._state.sweep_seconds)
        with search_lock_released():
            for tier in range(1, len(targets) + 1):
                is_behind = local.best is not None and local.best.costs[:tier] > targets[:tier]
                if is_behind and not local.combine(other, targets[:tier], deadline):
                    return

    def array_costs(self, costs: Sequence[int]) -> tuple[int, ...]:
        """Convert the incumbent's costs of the first tiers to those of the array model."""
        assert self.local is not None
        return tuple(map(add, costs[: self.n_tiers], self.local.model.costs.ideal))

    def _plan_costs(self, costs: Sequence[int]) -> tuple[int, ...]:
        """Convert costs of the array model to those of the incumbent."""
        assert self.local is not None
        return tuple(map(sub, costs[: self.n_tiers], self.local.model.costs.ideal))

    def _attach(self, local: LocalSearch) -> None:
        for name in self._state.names[: self.n_tiers]:
            self._state.bound(name)  # records the trivial bounds, before other threads read them
        self.local = local
        local.lower_bound = self._lower_bound
        self._state.candidate_source = self

    def _lower_bound(self, given: Sequence[int]) -> int:
        """Return the best lower bound on the tier below the `given` costs, all in the array model's terms."""
        assert self.local is not None
        if len(given) >= self.n_tiers:
            return 0
        name, incumbent = self._state.names[len(given)], self._state.incumbent
        bound = incumbent.bound(name, self._plan_costs(given))
        cost = 0 if bound is None else self.local.model.costs.cost_of_value(len(given) + 1, bound)
        if self.relaxation is None or Source.NODE_RELAXATION in incumbent.withdrawn:
            return cost
        return max(cost, self.relaxation.bound(given))

    # -- candidates --

    def _candidate(self) -> Solution | None:
        """Return the best solution of local search if it beats the incumbent and has not been decoded."""
        best = None if self.local is None else self.local.best
        if best is None or best is self._decoded:
            return None
        incumbent_costs = self._state.incumbent.valuation.costs[: self.n_tiers]
        return best if self._plan_costs(best.costs) < incumbent_costs else None

    def _decoding_seconds(self, solution: Solution) -> float:
        assert self.local is not None
        # `victim_node` is `OUT` for a pending pod, so this marks the placed pods and the evicted victims.
        changed = solution.assignment.nodes != self.local.model.victim_node[self.local.model.item_class]
        return self._decoding_per_step * int(changed.sum())

    def refresh_costs(self) -> tuple[int, ...]:
        """Record the latest bounds, and return the candidate's costs; empty if there is no candidate.

        The candidate is first decoded if that is cheap, or if it attains all bounds. The search's deadline is
        made earlier, to leave time for decoding a last one.
        """
        state = self._state
        if (candidate := self._candidate()) is not None:
            seconds = self._decoding_seconds(candidate)
            costs = candidate.costs[: self.n_tiers][: state.options.tiers]
            is_optimal = all(cost <= self._lower_bound(costs[:k]) for k, cost in enumerate(costs))
            state.deadline = self._end.reserving(_DECODING_MARGIN * seconds)
            # Near the end, the last decoding will soon replace this one.
            pause = min(monotonic() - self._decoded_at, 2 * state.deadline.remaining)
            if is_optimal or pause >= self._decoding_interval * seconds:
                self.commit_candidate()
                # Other threads may have found a better solution meanwhile, unless this one is optimal.
                candidate = None if is_optimal else self._candidate()
        candidate_costs = () if candidate is None else self._plan_costs(candidate.costs)
        self.record_bounds(candidate_costs or state.incumbent.valuation.costs)
        return candidate_costs

    def record_bounds(self, costs: Sequence[int]) -> None:
        """Record the relaxation's bound of each tier, given some costs above it."""
        if self.local is None or self.relaxation is None:
            return
        state, model = self._state, self.local.model
        given = self.array_costs(costs)
        for k, name in enumerate(state.names[: self.n_tiers]):
            value = model.costs.value_of_cost(k + 1, self.relaxation.bound(given[:k]))
            bound = Bound(name, value, Source.NODE_RELAXATION, tuple(costs[:k]))
            state.turn.bounds += state.incumbent.add_bound(bound)

    def commit_candidate(self) -> None:
        """Decode the best solution, if it beats the incumbent. `refresh_costs` reserves the time for that."""
        with uninterrupted():
            self._decode_candidate()

    def _decode_candidate(self) -> None:
        """Offer the candidate's plan. If the filters reject steps, offer the rest and pin those classes."""
        state, local = self._state, self.local
        start = monotonic()
        if local is None or (solution := self._candidate()) is None:
            return
        attempt = decode(local.model, solution.assignment, local.pinned, state.incumbent.best)
        self._decoded = solution
        outcome = state.offer_attempt(attempt, self._end)
        is_valid = outcome is not None
        if state.incumbent.best is outcome:
            self._loaded = outcome
        self.last_decoding_seconds = monotonic() - start
        self._decoding_per_step = self.last_decoding_seconds / max(len(attempt.moves), 1)
        longer = min(2 * self._decoding_interval, _MAX_DECODING_INTERVAL)
        self._decoding_interval = longer if is_valid else _DECODING_INTERVAL
        if not is_valid:
            self._pin({move.pod for move in attempt.rejected} | self._pack_around_omitted_rules(attempt))
        elif local.pinned[: local.model.n_pod_classes].any():  # the filters place the pinned pods that fit
            allocations = new_allocations(state.problem.state, attempt.end)
            state.offer(*apply_and_fill(state.problem, attempt.moves, allocations, deadline=self._end))
        self._decoded_at = monotonic()

    def _pack_around_omitted_rules(self, attempt: Attempt) -> set[int]:
        """Offer a plan in which the filters place the pods under such rules; return those pods."""
        state, local = self._state, self.local
        assert local is not None
        if state.deadline.expired or not (pods := pods_under_omitted_rules(local.model, attempt)):
            return set()
        draft = place_first(local.model, attempt, pods, state.deadline)
        self._pin(pods, draft)
        deadline = min(Deadline.after(2 * state.sweep_seconds), state.deadline)
        local.construct(assignment_of(local.model, draft), deadline)
        if local.best is not None:
            state.offer_attempt(decode(local.model, local.best.assignment, local.pinned, draft), self._end)
        return pods

    def _follow_incumbent(self) -> None:
        """Give local search a plan that another method has found."""
        state, local = self._state, self.local
        assert local is not None
        if (best := state.incumbent.best) is self._loaded:
            return
        self._loaded = best
        costs = self.array_costs(state.incumbent.valuation.costs)
        has_pinned_pods = local.pinned[: local.model.n_pod_classes].any()
        # Local search keeps its own solution if that is no worse, and is yet to be decoded. A decoded one may
        # have been rejected.
        has_own_lead = (
            local.best is not None and local.best.costs <= costs and local.best is not self._decoded
        )
        if has_pinned_pods:
            self._pin(set())  # the pinned classes must take their nodes in the new plan
        elif not has_own_lead:
            local.load(assignment_of(local.model, best), Deadline.after(0))  # without improving it

    def _pin(self, rejected: set[int], draft: Outcome | None = None) -> None:
        """Pin the classes of some pods, their gangs and their nodes' victims; restart from the plan."""
        local, best = self.local, draft or self._state.incumbent.best
        assert local is not None
        model, plan = local.model, assignment_of(local.model, best)
        pinned = local.pinned.copy()
        pinned[model.item_class[np.isin(model.pods, list(rejected))]] = True
        # Which victims are pinned depends on the plan, so it is decided again. The running members of a
        # pending gang always are, since its quorum counts on them.
        pinned[model.n_pod_classes :] = False
        pinned[list(model.gangs.running_members)] = True
        _pin_gangs(model, pinned)
        # Victims that are evicted from the nodes of pinned pods must stay evicted.
        is_pending_item, is_placed = model.item_class < model.n_pod_classes, plan.nodes != OUT
        pinned_nodes = plan.nodes[pinned[model.item_class] & is_pending_item & is_placed]
        evicted_classes = model.item_class[~is_pending_item & ~is_placed]
        is_on_pinned_node = np.isin(model.victim_node[evicted_classes], pinned_nodes)
        pinned[evicted_classes[is_on_pinned_node]] = True
        _pin_gangs(model, pinned)  # again, for the gangs of those victims
        self._loaded = best
        local.reset(plan, pinned, Deadline.after(0))


def _pin_gangs(model: ArrayModel, pinned: Bools) -> None:
    """Extend `pinned` to all classes of each gang that has a pinned class."""
    for gang in model.gangs.gangs:
        classes = [k for leaf in gang.leaves for k in leaf.classes]
        pinned[classes] = pinned[classes].any()
