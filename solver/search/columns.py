"""Search by node types: its bounds, and its plan put in order.

With shared devices it runs before the tiers; otherwise it is a phase of the placement tiers.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from ...models import tiers
from ..backends.cpsat import new_solver
from ..backends.interrupts import run_interruptibly
from ..columns.assignment import assigned
from ..columns.binding import bind_pods
from ..columns.quotas import spread_out
from ..columns.reading import type_round
from ..columns.search import ColumnSearch
from ..columns.shared_devices import Evictable
from ..columns.slots import Slots
from ..deadline import Deadline
from ..ordering.decoding import complete

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...encoders.dra.problem import DeviceProblem
    from ...encoders.problem import Problem
    from ..columns.dive import Filled
    from .state import SearchState
    from .tier_run import TierRun


def share_out(state: SearchState) -> bool:
    """Bound the placement tiers and offer a plan, if devices are shared on equivalent nodes.

    Returns
    -------
    bool
        Whether a plan was found or, if more than devices and capacity couple the pods, a better one.
    """
    if (
        state.problem.devices is None
        or state.problem.cluster.snapshot.weight_by
        or state.seconds_left <= 0
        or state.interrupted
        or not state.leaves_out()
    ):
        return False
    share = state.params.share_out_alone if too_large(state) else state.params.share_out_share
    until = Deadline.after(share * state.seconds_left)
    search = (_beside_victims if state.problem.victims else _bounded)(state, until)
    if search is None or state.interrupted or not state.leaves_out():
        return False
    return _plan(state, search, until)


def has_few_types(state: SearchState) -> bool:
    """Whether `fill_types` applies, and is not misled by ignoring pod groups."""
    problem = state.problem
    if problem.victims or state.grouped_share > 0.1:
        return False
    return type_round(problem, state.params.columns.most_types, Evictable.STAY) is not None


def fill_types(run: TierRun) -> None:
    """Bound the placement tiers and offer a plan, if there are few node types and no victims."""
    state = run.state
    placing = {tiers.scheduled(level) for level in state.problem.levels}
    if run.name not in placing or state.filled or state.interrupted or not has_few_types(state):
        return
    search = ColumnSearch.of(state.problem, state.params.columns, Evictable.STAY)
    if search is None or search.round.wants:
        return
    until = run.until.fraction(state.params.fill_types_share)
    _tell(state, _bounds(state, search, until))
    if run.open():
        _plan(state, search, until)
        state.report_known(run.name)


def _plan(state: SearchState, search: ColumnSearch, until: Deadline) -> bool:
    """Offer a plan and record the bounds from pricing; return as `share_out` does."""
    better = (_assign if search.round.loose else _let_in)(state, search, until)
    if not state.problem.victims:
        _tell(state, search.priced_bounds(_values(state)))
    return better


def _bounded(state: SearchState, until: Deadline) -> ColumnSearch | None:
    """Return a search of the round without victims, after recording its bounds; None if there is none."""
    gone = Evictable.GONE if state.problem.victims else Evictable.STAY
    search = ColumnSearch.of(state.problem, state.params.columns, gone)
    if search is None or not search.round.wants:
        return None
    _tell(state, _bounds(state, search, until))
    return search


def _beside_victims(state: SearchState, until: Deadline) -> ColumnSearch | None:
    """Bound the round with all victims gone; return a search with all of them there, if it may do better."""
    if _bounded(state, until) is None or state.interrupted or not state.leaves_out():
        return None
    search = ColumnSearch.of(state.problem, state.params.columns, Evictable.STAY)
    return search if search is not None and _promising(state, _bounds(state, search, until)) else None


def _assign(state: SearchState, search: ColumnSearch, until: Deadline) -> bool:
    """Offer a plan when only devices and capacity couple the pods; return whether one was found."""
    filled = _fill(state, search, until, 1.0)
    if filled:
        state.put_in_order(assigned(Slots(state.problem, search.round, filled)), state.deadline)
    return bool(filled)


def _let_in(state: SearchState, search: ColumnSearch, until: Deadline) -> bool:
    """Offer plans when other constraints also couple the pods; return whether one is better."""
    filled = _fill(state, search, until, state.params.filling_share)
    return bool(filled) and not state.interrupted and _bind(state, search, filled, until)


def too_large(state: SearchState) -> bool:
    """Whether a model of all devices of a round would be too large."""
    problem = state.problem
    if problem.devices is None:
        return False
    return state.decisions + _device_choices(problem, problem.devices) > state.params.most_modelled


def _device_choices(problem: Problem, devices: DeviceProblem) -> int:
    """Count the feasible pairs of a class with claims and a device, counting equivalent devices once."""
    there = np.zeros(problem.cluster.n_nodes, dtype=np.int64)
    for kind in devices.kinds:
        there += 1 if kind.reach is None else kind.reach
    return sum(int(there[cls.mask].sum()) for cls in problem.classes if devices.private.get(cls.pod))


def _bounds(state: SearchState, search: ColumnSearch, until: Deadline) -> dict[int, int]:
    """Bound how many pods of each priority are placed in the round of a search."""
    found, interrupted = run_interruptibly(lambda: search.bounds(_values(state), until), search.stop)
    state.interrupted |= interrupted
    return found


def _promising(state: SearchState, bounds: Mapping[int, int]) -> bool:
    """Whether a plan within these bounds may be no worse in the tiers of placed pods than the best one."""
    for level, value in _values(state).items():
        if bounds.get(level, -1) != value:
            return bounds.get(level, -1) > value
    return True


def _fill(state: SearchState, search: ColumnSearch, until: Deadline, share: float) -> list[Filled]:
    """Fill the nodes, in a share of the time that is left."""
    known = {level: state.bound(tiers.scheduled(level)) for level in search.levels}
    solver, options = partial(new_solver, state.options), state.options
    end = until.fraction(share)
    filled, interrupted = run_interruptibly(
        lambda: search.plan(known, solver, options.workers, options.seed, end), search.stop
    )
    state.interrupted |= interrupted
    state.filled = bool(filled)
    return filled


def _bind(state: SearchState, search: ColumnSearch, filled: Sequence[Filled], until: Deadline) -> bool:
    """Offer plans with the pods whose constraints allow the filled nodes; return whether one is better."""
    before = state.incumbent.valuation.costs
    problem, weights = state.problem, search.weights
    assert weights is not None, "filled nodes are worth something"
    moves, allocations = bind_pods(problem, Slots(problem, search.round, filled), until)
    state.offer(*complete(problem, moves, allocations, until=state.deadline))
    if state.leaves_out() and not until.expired:
        slots = Slots(problem, search.round, filled)
        end = until.fraction(state.params.quota_share)
        quotas = spread_out(problem, slots, weights, partial(new_solver, state.options), end)
        if quotas is not None:
            moves, allocations = bind_pods(problem, slots, until, quotas)
            state.offer(*complete(problem, moves, allocations, until=state.deadline))
    return state.incumbent.valuation.costs < before


def _values(state: SearchState) -> dict[int, int]:
    return {level: state.value(tiers.scheduled(level)) for level in state.problem.levels}


def _tell(state: SearchState, bounds: Mapping[int, int]) -> None:
    """Record bounds that are valid for plans with at least the best plan's higher-priority pods."""
    for k, tier in enumerate(state.incumbent.valuation.tiers):
        for level, bound in bounds.items():
            if tier.name == tiers.scheduled(level):
                state.incumbent.add_bound(tier.name, bound, state.incumbent.valuation.costs[:k])
