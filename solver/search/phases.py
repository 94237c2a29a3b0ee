"""The phases of the search of one tier, in order, for small and for large models (docs/algorithms.md).

A phase is a function of a `TierRun`. It may assume that the tier is open, records its results in the
incumbent, and ends at the run's deadline. It sets `settled` if it has proven all tiers of the run.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final, TypeAlias

from ..backends.interrupts import run_interruptibly
from ..backends.lp import new_interrupter
from ..bounds.lp_relaxation import relaxed
from ..deadline import Deadline
from ..failures import contained
from ..local.items import OUT
from .columns import fill_types
from .departing import choose_departures, count_departures
from .gangs import decompose_by_domain
from .improvement import improve
from .packing import count_nodes, pack, pack_once
from .state import Decoded
from .tier_run import TierRun

if TYPE_CHECKING:
    from ..model.round_model import SearchResult
    from ..model.solution import Solution
    from .state import SearchState

Phase: TypeAlias = Callable[[TierRun], None]


# -- phases --


def search_quickly(run: TierRun) -> None:
    """Search the whole model with one worker, so that a proven plan is deterministic."""
    _search_whole(run, run.until.fraction(run.params.quick_share), workers=1)


def add_up(run: TierRun) -> None:
    """Bound the tier by rows summed over the nodes."""
    state = run.state
    seconds = min(run.params.sums_limit, run.params.relaxation_share * run.until.remaining)
    bound = state.sum_bounds.of(run.name, state.fixed, seconds)
    state.interrupted |= state.sum_bounds.interrupted
    if bound is not None:
        state.add_bound(run.name, bound)


def solve_subsets(run: TierRun) -> None:
    """Bound the tier by the exact model of the classes that seem to decide it."""
    state, until = run.state, run.until.fraction(run.params.subset_share)
    plan = {**state.incumbent.best.placed, **dict.fromkeys(state.incumbent.best.victims, OUT)}
    if run.open():
        state.bound_by_subsets(run.name, state.fixed, state.value(run.name), plan, until)


def relax(run: TierRun) -> None:
    """Bound the tier by the linear relaxation."""
    state, params = run.state, run.params
    model = state.model
    rows = model.rows  # read first: what is left of the time counts from there
    share = params.relaxation_share * run.until.remaining
    seconds = min(share, state.seconds_left - params.relaxation_reserve * model.reading_seconds)
    if seconds <= 0:
        return
    stopper, cost, goal = new_interrupter(), model.cost(run.name), model.goals[run.name]
    least, interrupted = run_interruptibly(lambda: relaxed(rows, cost, seconds, stopper), stopper.interrupt)
    state.interrupted |= interrupted
    if least is not None:
        state.add_bound(run.name, goal.terms.constant + (least if goal.sense == "min" else -least))
    if (known := state.incumbent.bound(run.name, state.fixed_costs())) is not None:
        model.bound(run.name, known)


def search_medium_model(run: TierRun) -> None:
    """Bound and search a model that is quick to build, before local search takes most of the time."""
    if run.state.decisions <= run.params.medium_model:
        take(run, (relax, search_for_a_share))


def search_locally(run: TierRun) -> None:
    """Improve all tiers by local search, for as long as that gains."""
    run.local.persist(run.state.deadline.fraction(run.params.local_share))


def improve_briefly(run: TierRun) -> None:
    """Improve the best plan by large-neighbourhood search until it stalls."""
    least = Deadline.after(run.params.first_lns_seconds)
    until = min(run.until, max(run.until.fraction(run.params.first_lns_share), least))
    if _has_neighbourhoods(run):
        improve(run, until, run.state.lns.stall_limit)


def improve_small(run: TierRun) -> None:
    """Improve the best plan of a small model by large-neighbourhood search, for most of the time left."""
    if _has_neighbourhoods(run):
        improve(run, run.until.fraction(run.params.small_lns_share))


def search_to_the_end(run: TierRun) -> None:
    """Search the whole model for the rest of the time."""
    if run.state.model.variables <= run.params.huge_model:
        _search_whole(run, run.until)


def search_for_a_share(run: TierRun) -> None:
    """Search a whole large model for a share of the remaining time; skip a huge one."""
    if run.state.model.variables <= run.params.huge_model:
        _search_whole(run, run.until.fraction(run.params.large_whole_share))


def improve_to_the_end(run: TierRun) -> None:
    """Improve the best plan by large-neighbourhood search for the rest of the time."""
    improve(run, run.until)


SMALL_MODEL: Final[tuple[Phase, ...]] = (
    add_up,
    pack_once,
    count_nodes,
    search_quickly,
    solve_subsets,
    decompose_by_domain,
    relax,
    pack,
    improve_briefly,
    fill_types,
    pack,
    improve_small,
    search_to_the_end,
)

BEFORE_LARGE: Final[tuple[Phase, ...]] = (
    add_up,
    pack_once,
    solve_subsets,
    decompose_by_domain,
    count_departures,
    count_nodes,
    pack,
    search_medium_model,
    choose_departures,
    search_locally,
    fill_types,
)

LARGE_MODEL: Final[tuple[Phase, ...]] = (
    relax,
    improve_briefly,
    solve_subsets,
    pack,
    search_for_a_share,
    improve_to_the_end,
)


COUNTING: Final = frozenset(
    {pack_once, pack, count_nodes, count_departures, choose_departures, fill_types, decompose_by_domain}
)
"""Phases that give all pods of a priority the same weight. Weighted rounds skip them."""


# -- shared by the phases --


def _has_neighbourhoods(run: TierRun) -> bool:
    """Whether a neighbourhood is less than the whole model."""
    return run.large or len(run.state.model.variable_index.nodes) > run.params.few_nodes


def _search_whole(run: TierRun, until: Deadline, workers: int = 0) -> None:
    """Search the whole model, excluding solutions without an order."""
    state = run.state
    while not until.expired and not state.interrupted and not state.moved():
        result = _search(run, until.remaining, workers)
        state.interrupted |= result.interrupted
        if result.infeasible:
            raise state.incumbent.contradiction("the model has no solution although a plan is known")
        if result.bound is not None:
            state.add_bound(run.name, result.bound)
        if result.solution is None:
            return
        decoded = state.decode(result.solution, run.names)
        if result.optimal and decoded is Decoded.ATTAINED:
            _settle_all(run, result.solution)
            return
        if decoded is not Decoded.EXCLUDED:
            return


def _search(run: TierRun, seconds: float, workers: int) -> SearchResult:
    state, name = run.state, run.name
    goals = [n for n in run.group if n in state.model.goals]
    state.hint(goals)
    state.report(name, state.value(name), None)
    return state.model.search(goals, seconds, lambda value, bound: state.report(name, value, bound), workers)


def _settle_all(run: TierRun, solution: Solution) -> None:
    """Settle the tiers at a solution's values, which are lexicographically optimal.

    They stay open if the decoded plan changed a higher tier.
    """
    state = run.state
    given = state.fixed_costs()
    for name in run.group:
        value = solution.goals.get(name, 0)
        state.incumbent.add_bound(name, value, given)
        given = (*given, state.incumbent.cost(name, value))
    if state.moved():
        return
    for name in run.group:
        state.settle(name)
    run.settled = True


def take(run: TierRun, phases: Sequence[Phase]) -> None:
    """Take a run through phases, as long as it is open."""
    for phase in phases:
        if run.settled or not run.open():
            return
        if phase in COUNTING and run.state.problem.cluster.snapshot.weight_by:
            continue
        with contained():
            phase(run)


def settle(run: TierRun, phases: Sequence[Phase]) -> int:
    """Take a run through phases; return how many of its tiers are settled.

    That is zero if the best plan changed a fixed tier, which must first be fixed at its new value.
    """
    take(run, phases)
    if run.settled:
        return len(run.group)
    if run.state.moved():
        return 0
    run.state.settle(run.name)
    return 1


def search_tiers(state: SearchState, search: Callable[[Sequence[str], int], int] | None) -> None:
    """Fix the tiers in order, until one is open and cannot be searched.

    `search` takes the names of all tiers and the index of an open one, and returns how many it settled.
    """
    names, k = list(state.incumbent.valuation.by_name()), 0
    while k < len(names[: state.options.tiers]):
        if state.closed(names[k]):
            state.settle(names[k])
            k += 1
        elif search is None or state.seconds_left <= 0 or state.interrupted:
            return
        else:
            k = state.reopen(k + search(names, k))
