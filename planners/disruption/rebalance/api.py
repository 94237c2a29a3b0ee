"""Maximise a goal with the fewest moves, and compare with a baseline heuristic (docs/rebalance.md).

A *move* evicts a running pod and binds its replacement elsewhere. `rebalance` builds the round, computes the
baseline, searches for a better plan, and optionally for the *frontier*: the best gain for each smaller number
of moves. A final pass then reorders the plan and applies soft constraints, and the plan is replayed.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ....encoders.build import build_problem
from ....models.errors import is_interrupt
from ....models.plan import Stats, Tier
from ....models.progress import ProgressListener, ignore_progress
from ....models.results.rebalance import FrontPoint, Protected, Rebalance, Unmovable
from ....solver.backends.interrupts import run_to_the_end
from ....solver.deadline import Deadline, monotonic
from ....solver.options import SolveOptions
from ....solver.plans.greedy_baseline import greedy_outcome
from ....solver.plans.outcome import Outcome
from ..moves.assumptions import move_assumptions
from .decoding import in_batches, outcome_of
from .document import replay_to_document, tiers_of
from .front import search_frontier
from .operator_conditions import operator_conditions
from .round import MoveRequest, MoveRound, move_round
from .search import MoveSearch
from .soft_constraints import with_soft_constraints
from .starts import empty_nodes_greedily
from .value import value_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....encoders.problem import Problem
    from ....models.snapshot import Snapshot
    from ....solver.options import ProgressCallback
    from ....solver.plans.objective import ObjectiveVector

# Shares of the time: for building and replaying the plan, and for the frontier.
_DOCUMENT_SHARE: Final = 0.1
_FRONT_SHARE: Final = 0.5

#: The name of each goal's baseline.
BASELINES: Final = {
    "admit": "kube-scheduler without moves",
    "free-nodes": "one node at a time",
    "cheapest": "one node at a time",
    "pack": "one node at a time",
    "spread": "nothing moves",
    "skew": "nothing moves",
}


def rebalance(
    snapshot: Snapshot,
    request: MoveRequest,
    options: SolveOptions | None = None,
    progress: ProgressCallback | None = None,
    *,
    frontier: bool = False,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
) -> Rebalance:
    """Find the moves of running pods that gain most, and of these the fewest.

    Parameters
    ----------
    options : SolveOptions, optional
        `time_limit` covers everything except the baseline and the replay, which always finish.
    frontier : bool
        Whether to also search the best gain for each smaller number of moves. That takes half of the time.
    waited : float
        Seconds spent loading the input.

    Returns
    -------
    Rebalance
        Replayed, and never worse than the baseline. `stats.interrupted` is true if Ctrl-C ended the search.

    Raises
    ------
    KubestowError
        If the round needs an unsupported feature, or a price is missing.
    ReplayFailure
        If a plan fails its replay (a bug).
    """
    start = monotonic()
    options = options or SolveOptions()
    if options.prefer == request.goal:
        options = replace(options, prefer="none")
    round_ = move_round(snapshot, request, watch)
    problem = build_problem(round_.cluster, watch, round_.mobility)
    baseline = _baseline(round_, problem, watch)
    limit, final_pass_limit = _time_limits(options.time_limit, setup_seconds=monotonic() - start)
    search_options = replace(options, time_limit=limit * (1 - _FRONT_SHARE) if frontier else limit)
    interrupted = False
    search = MoveSearch(problem, search_options, progress, watch, start)
    search.state.offer(baseline)  # however early an interrupt comes, the answer is no worse
    try:
        search.run()
    except BaseException as error:
        if not is_interrupt(error):
            raise
        interrupted = True
    state = search.state
    interrupted |= state.interrupted
    best, value = state.incumbent.best, state.incumbent.valuation
    bounds = {t.name: state.bound(t.name) for t in value.tiers}
    points: tuple[FrontPoint, ...] | None = None
    if frontier and interrupted:
        points = ()
    elif frontier:
        points = search_frontier(problem, search, [baseline], options, Deadline(start + limit), watch)
        interrupted = state.interrupted

    def build_answer() -> Rebalance:
        n_variables, n_constraints = state.size
        deadline = Deadline(start if interrupted else start + final_pass_limit)
        plan = with_soft_constraints(problem, in_batches(problem, best), options.prefer, deadline)
        return Rebalance(
            instance=snapshot.name,
            goal=request.goal,
            max_moves=request.max_moves,
            price_unit=round_.price_unit,
            movable=len(round_.mobility.replacement_by_pod),
            unmovable=tuple(_unmovable(round_)),
            optimal=replay_to_document(round_, plan, tiers_of(value, bounds), watch),
            protected=tuple(Protected(node=node, reason=reason) for node, reason in round_.protected.items()),
            rule=BASELINES[request.goal],
            heuristic=replay_to_document(
                round_, baseline, tiers_of(_objective_value(problem, baseline, options)), watch
            ),
            front=points,
            assumptions=tuple(
                move_assumptions(snapshot, round_.moving, admit=round_.mobility.schedules_pending)
            ),
            stats=Stats(
                variables=n_variables,
                constraints=n_constraints,
                verified=True,
                interrupted=interrupted,
                methods=state.statistics(),
            ),
        )

    def solve_again(other: Snapshot, limits: SolveOptions) -> tuple[Tier, ...]:
        second = rebalance(other, request, limits)
        if second.stats.interrupted:
            raise KeyboardInterrupt
        return second.optimal.tiers

    answer, interrupted_again = run_to_the_end(build_answer)
    interrupted |= interrupted_again
    # Name the PodDisruptionBudgets that an operator may open, unless a search without them gains nothing.
    conditions, interrupted_again = operator_conditions(
        snapshot, round_, answer.optimal.tiers, None if interrupted else solve_again, options, start
    )
    interrupted |= interrupted_again
    seconds = round(waited + monotonic() - start, 3)
    stats = answer.stats.model_copy(update={"wall_seconds": seconds, "interrupted": interrupted})
    return answer.model_copy(update={"stats": stats, "conditions": conditions})


def _time_limits(time_limit: float, setup_seconds: float) -> tuple[float, float]:
    """Return when the search must end, and when the final pass must, in seconds from the start.

    The final pass, the replay and the caller's checks grow with the round as the setup does, so their time is
    estimated as a multiple of `setup_seconds`. The search may run until at least two thirds of the limit. The
    final pass may use up to a third of the reserve.
    """
    reserve = min(max(_DOCUMENT_SHARE * time_limit, 3.5 * setup_seconds), time_limit / 3)
    replay_reserve = max(2 * reserve / 3, 2 * setup_seconds)
    return time_limit - reserve, time_limit - replay_reserve


def _baseline(round_: MoveRound, problem: Problem, listener: ProgressListener) -> Outcome:
    """Return the baseline heuristic's plan."""
    goal = round_.mobility.goal
    if goal == "admit":
        greedy, _ = greedy_outcome(round_.input_cluster, listener=listener)
        return outcome_of(problem, greedy.moves)[0] if greedy.admissible else Outcome()
    if goal in ("free-nodes", "cheapest", "pack"):
        plan, _ = outcome_of(problem, empty_nodes_greedily(problem))
        options = SolveOptions()
        costs = _objective_value(problem, plan, options).costs
        costs_without_moves = _objective_value(problem, Outcome(), options).costs
        return plan if costs < costs_without_moves else Outcome()
    return Outcome()


def _objective_value(problem: Problem, outcome: Outcome, options: SolveOptions) -> ObjectiveVector:
    assert problem.mobility is not None
    _, end = outcome_of(problem, outcome.moves)
    return value_of(problem.cluster, problem.mobility, outcome, end, options.prefer)


def _unmovable(round_: MoveRound) -> Iterator[Unmovable]:
    pods, names = round_.cluster.pods, round_.cluster.node_names
    for i, reason in sorted(round_.unmovable.items()):
        info = pods[i]
        yield Unmovable(pod=info.key, node=names[info.initial_node], reason=reason)
