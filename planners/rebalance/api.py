"""Maximise a goal with the fewest moves, and compare with a baseline heuristic (docs/rebalance.md).

A *move* evicts a running pod and binds its replacement elsewhere. `rebalance` builds the round, computes the
baseline, searches for a better plan, and optionally for the *frontier*: the best gain for each smaller number
of moves. A final pass then applies the pods' preferences and reorders the plan, and the plan is replayed.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from itertools import compress
from typing import TYPE_CHECKING, Final

from ...encoders.build import build_problem
from ...models.plan import Stats, Tier
from ...models.results.rebalance import FrontPoint, Rebalance
from ...models.tiers import SCORES
from ...outcomes.assumptions import template_conditions
from ...outcomes.bound import tiers_of
from ...outcomes.node_conditions import move_conditions
from ...runtime.deadline import Deadline
from ...runtime.interruption import Interruption
from ...runtime.interrupts import run_to_the_end
from ...runtime.memory import bulk_allocation, collection_paused
from ...runtime.progress import FINISHING_PHASE, ProgressListener, ignore_progress
from ...runtime.timetable import UNFINISHED, Timetable, pass_seconds, preference_seconds
from ...solver.options import SolveOptions
from ...solver.spare_core import SpareCoreTask, is_worth_forking
from ..moves.assumptions import move_assumptions, scale_down_assumptions
from ..packing.certificate_prover import with_certificates
from ..packing.certificate_veto import TRIAL_SECONDS, Proposal
from .awaited_capacity import awaited_capacity_conditions
from .baseline import BASELINES, Baseline, baseline_deadline, run_baseline
from .decoding import end_of, replayed_end
from .document import replay_to_document
from .final_passes import (
    early_preference_seconds,
    output_seconds,
    reordered,
    search_seconds,
    with_preferences,
    with_replicas_separated,
)
from .front import search_frontier
from .kept_nodes import kept_nodes, protected_list, unmovable_pods, waiting_causes
from .operator_conditions import operator_conditions
from .round import MoveRequest, MoveRound, move_round
from .search import MoveSearch
from .separation import bounds_with_doubled, value_with_doubled
from .skew_causes import skew_causes
from .value import freed_nodes

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...encoders.problem import Problem
    from ...models.results.execution import Execution
    from ...models.snapshot import Snapshot
    from ...outcomes.moves.moving import MoveCluster
    from ...solver.options import ProgressCallback
    from .state import MoveState

type ExecutionBuilder = (
    "Callable[[Rebalance, Snapshot, MoveCluster, SolveOptions, Timetable], Execution | None]"
)

# The frontier's share of the search time.
_FRONTIER_SHARE: Final = 0.5


def rebalance(
    snapshot: Snapshot,
    request: MoveRequest,
    options: SolveOptions | None = None,
    progress: ProgressCallback | None = None,
    *,
    frontier: bool = False,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
    execution_of: ExecutionBuilder | None = None,
    timetable: Timetable | None = None,
) -> Rebalance:
    """Find the moves of running pods that gain most, and of these the fewest.

    Parameters
    ----------
    options : SolveOptions, optional
        `time_limit` covers all steps. Indexing and the replay always finish; a note names any omitted step.
    frontier : bool
        Whether to also search the best gain for each smaller number of moves. That takes half of the time.
    waited : float
        Seconds spent loading the input.
    execution_of : callable, optional
        Returns the details that `apply-plan` needs, within the same time limit.
    timetable : Timetable, optional
        The clock of a caller that goes on to work on the answer.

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
    options = options or SolveOptions()
    if options.prefer == request.goal:  # a tie-breaker that equals the goal breaks no tie
        options = replace(options, prefer="none")
    timetable = timetable or Timetable(options.time_limit)
    with timetable:
        round_, problem = _index(snapshot, request, timetable, watch)
        state, baseline, front = _search(
            round_, problem, options, timetable, progress, watch, frontier=frontier
        )

        def finished() -> Rebalance:
            watch(FINISHING_PHASE)
            with collection_paused():
                answer, interrupted = run_to_the_end(
                    lambda: _build_answer(snapshot, request, round_, state, baseline, timetable, watch)
                )
            stats = answer.stats.model_copy(update={"interrupted": interrupted or state.interrupted})
            answer = answer.model_copy(update={"stats": stats, "front": front})
            return timed(_with_conditions(answer, snapshot, request, round_, options, timetable))

        def timed(answer: Rebalance) -> Rebalance:
            stats = answer.stats.model_copy(update={"wall_seconds": round(waited + timetable.elapsed, 3)})
            return answer.model_copy(update={"stats": stats, **timetable.remarks()})

        def try_proposal(proposal: Proposal) -> Rebalance | None:
            best = state.incumbent.best
            with state.until(Deadline.after(TRIAL_SECONDS)):
                state.offer_final_state(proposal.targets, proposal.unused)
            return None if state.incumbent.best is best else finished()

        answer = finished()
        if request.goal not in ("pack", "spread"):  # the verifier does not know these tiers
            premises, limit = round_.premises, options.time_limit
            answer = with_certificates(answer, snapshot, premises, answer.movable, limit, try_proposal)
        if execution_of is not None:
            execution = execution_of(answer, snapshot, round_.move_cluster, options, timetable)
            answer = answer.model_copy(update={"execution": execution})
        return timed(answer)


def _index(
    snapshot: Snapshot, request: MoveRequest, timetable: Timetable, listener: ProgressListener
) -> tuple[MoveRound, Problem]:
    """Build the round and its classes, and predict the later steps from the time that this takes."""
    with bulk_allocation():
        round_ = move_round(snapshot, request, timetable.watching_moves(listener))
        problem = build_problem(round_.cluster, listener, round_.mobility)
    timetable.indexing_seconds = seconds = timetable.elapsed
    timetable.expect(
        first_plan_seconds=pass_seconds(seconds),
        output_seconds=output_seconds(round_, seconds),
    )
    return round_, problem


def _search(
    round_: MoveRound,
    problem: Problem,
    options: SolveOptions,
    timetable: Timetable,
    progress: ProgressCallback | None,
    listener: ProgressListener,
    *,
    frontier: bool,
) -> tuple[MoveState, Baseline, tuple[FrontPoint, ...] | None]:
    """Return the final state of the search, the baseline, and the frontier if that is requested."""
    search_limit = search_seconds(timetable)
    main_limit = search_limit * (1 - _FRONTIER_SHARE) if frontier else search_limit
    search = MoveSearch(problem, replace(options, time_limit=main_limit), progress, listener, timetable.start)
    state = search.state
    state.indexing_seconds = timetable.indexing_seconds
    state.preference_seconds = early_preference_seconds(timetable)
    baseline = _search_beside_baseline(search, round_, options, listener)
    if not baseline.is_finished:
        timetable.omit(UNFINISHED)
    points: tuple[FrontPoint, ...] | None = () if frontier else None
    if frontier and not state.interrupted:
        deadline = Deadline(timetable.start + search_limit)
        points = search_frontier(problem, search, [baseline.outcome], options, deadline, listener)
    timetable.end_search()
    return state, baseline, points


def _search_beside_baseline(
    search: MoveSearch, round_: MoveRound, options: SolveOptions, listener: ProgressListener
) -> Baseline:
    """Run the baseline and the search, at the same time if the round is large. The best plan is no worse."""
    state = search.state
    forked = is_worth_forking(options, len(round_.cluster.pending))
    deadline = baseline_deadline(state.deadline, forked=forked)
    compute = partial(
        run_baseline, round_, state.problem, options.prefer, deadline, ignore_progress if forked else listener
    )
    with (
        SpareCoreTask(compute, forked=forked) as task,
        task.handing_over_to(lambda baseline: state.incumbent.offer(baseline.outcome, baseline.value)),
    ):
        with Interruption() as interruption:
            search.run(baseline=task)
        state.interrupted |= interruption.occurred
        task.hand_over()  # however early an interrupt came, the answer is no worse
        return task.result()


def _with_conditions(
    answer: Rebalance,
    snapshot: Snapshot,
    request: MoveRequest,
    round_: MoveRound,
    options: SolveOptions,
    timetable: Timetable,
) -> Rebalance:
    """Add the conditions of an answer.

    An operator may open a PodDisruptionBudget that it manages, which could allow a better plan. Such budgets
    are conditions, unless a second search shows that they do not matter.
    """
    solve_again = None if answer.stats.interrupted else partial(_optimal_tiers, request)
    conditions, interrupted = operator_conditions(
        snapshot, round_, answer.optimal.tiers, solve_again, options, timetable
    )
    conditions += template_conditions(snapshot)
    targets = [(move.pod, move.target) for move in answer.optimal.moves]
    conditions += move_conditions(snapshot, targets, (*answer.optimal.freed, *answer.already_empty))
    stats = answer.stats.model_copy(update={"interrupted": answer.stats.interrupted or interrupted})
    return answer.model_copy(update={"stats": stats, "conditions": (*conditions, *answer.conditions)})


def _build_answer(
    snapshot: Snapshot,
    request: MoveRequest,
    round_: MoveRound,
    state: MoveState,
    baseline: Baseline,
    timetable: Timetable,
    watch: ProgressListener,
) -> Rebalance:
    """Run the final passes, and describe the plan and the baseline."""
    problem, mobility, incumbent = state.problem, round_.mobility, state.incumbent
    n_variables, n_constraints = state.size
    seconds = 0.0 if state.interrupted else preference_seconds(timetable.time_limit)
    plan = incumbent.best
    if plan is not state.plan_with_preferences:
        plan = with_preferences(problem, plan, state.options.prefer, seconds, timetable)
    if plan is not incumbent.best:
        incumbent.offer(plan, state.evaluate(plan))  # it may have gained in a tier
    valuation, bounds, heuristic = incumbent.valuation, state.bounds(), baseline.document
    if state.options.prefer == SCORES and (
        better := with_replicas_separated(problem, plan, baseline.outcome, seconds, timetable)
    ):
        plan, valuation = better, value_with_doubled(problem, better)
        bounds = bounds_with_doubled(problem, valuation, bounds)
        baseline_tiers = tiers_of(value_with_doubled(problem, baseline.outcome))
        heuristic = heuristic.model_copy(update={"tiers": baseline_tiers})
    plan = reordered(problem, plan, timetable)
    unmovable, end = unmovable_pods(round_, request.options), end_of(problem, plan)
    frees_nodes = mobility.goal in ("free-nodes", "cheapest", "pack")
    is_empty = freed_nodes(round_.cluster, mobility, round_.state) & freed_nodes(
        round_.cluster, mobility, end
    )
    tiers = tiers_of(valuation, bounds)
    if plan is baseline.outcome:
        optimal = baseline.document.model_copy(update={"tiers": tiers})
    else:
        optimal = replay_to_document(round_, plan, tiers, watch, replayed_end(problem, plan))
    already_empty = tuple(compress(round_.cluster.node_names, is_empty)) if frees_nodes else ()
    emptied = (*optimal.freed, *already_empty) if frees_nodes else ()
    return Rebalance(
        conditions=awaited_capacity_conditions(snapshot, round_, end, emptied),
        instance=snapshot.name,
        goal=mobility.goal,
        max_moves=mobility.requested_max_moves,
        price_unit=round_.price_unit,
        movable=len(mobility.replacement_by_pod),
        unmovable=unmovable,
        already_empty=already_empty,
        kept=tuple(kept_nodes(round_, end, unmovable, round_.protected)) if frees_nodes else (),
        pending_causes=waiting_causes(round_, end),
        skew_causes=skew_causes(round_, problem, end),
        optimal=optimal,
        protected=protected_list(round_, request.options),
        rule=BASELINES[mobility.goal],
        heuristic=heuristic,
        front=None,
        assumptions=(
            *move_assumptions(snapshot, round_.move_cluster, admit=mobility.schedules_pending),
            *scale_down_assumptions(round_.cluster, (move.pod for move in optimal.moves if frees_nodes)),
        ),
        stats=Stats(
            variables=n_variables,
            constraints=n_constraints,
            verified=True,
            methods=state.statistics(),
        ),
    )


def _optimal_tiers(request: MoveRequest, snapshot: Snapshot, options: SolveOptions) -> tuple[Tier, ...]:
    """Return the tiers of the best plan for a cluster; raise KeyboardInterrupt if Ctrl-C ends the search."""
    answer = rebalance(snapshot, request, options)
    if answer.stats.interrupted:
        raise KeyboardInterrupt
    return answer.optimal.tiers
