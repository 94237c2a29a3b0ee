"""Run the schedulers of a suite on its rounds, in parallel."""

from __future__ import annotations

import time
from contextlib import closing
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ... import __version__
from ...comparison.given import score_given
from ...models.inputs.placements import Placements
from ...models.inputs.suite import MAX_RUNS, KnownPlan, KnownTier
from ...planners.simulate.scenarios import scenario_conditions
from ...runtime.memory import collect_if_due
from ...runtime.progress import ProgressListener, ignore_progress
from ...solver.api import load_solver, solve_both_rounds, solve_greedy_round
from ...solver.engines.base import Lost
from ..control_plane.manifests import skip_reason
from ..measures import measures
from ..own_runs import counts_as_greedy
from ..process_group import ProgramFailure
from ..rows import failure_reason
from ..scenario_runs import simulate_with
from ..workers import run_tasks
from .chance import is_settled, tier_in_doubt
from .samples import Sample, sample_from, sample_of
from .scheduler import as_recorded

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ...models.inputs.suite import KnownInstance, SuiteRound
    from ...models.plan import Plan
    from ...models.plan_model import VerdictCondition
    from ...solver.options import SolveOptions
    from ..external import ExternalScheduler

BINARY_REPEATS: Final = 10
"""Against 10 recorded runs, a loss in 9 of 10 is beyond `chance.LEVEL`, and one in 5 raises a doubt."""

_MEASURE_DIGITS: Final = 6  # beyond them, a scenario's sums may depend on the platform


@dataclass
class RoundResult:
    """By scheduler: its sample, or why it was skipped, or why it failed, and the log of that run.

    `status` is that of the optimum.
    """

    samples: dict[str, Sample] = field(default_factory=dict)
    skipped: dict[str, str] = field(default_factory=dict)
    errors: dict[str, str] = field(default_factory=dict)
    logs: dict[str, bytes] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    conditions: list[VerdictCondition] = field(default_factory=list)
    status: str = "stored optimum"
    seconds: float = 0.0


@dataclass(frozen=True)
class SolvedSuite:
    """The results of a suite's rounds by name, incomplete after an interrupt."""

    rounds: tuple[SuiteRound, ...]
    results: Mapping[str, RoundResult]
    interrupted: bool

    @property
    def never_ran(self) -> tuple[str, ...]:
        """The schedulers that were skipped on every round."""
        skips = [set(result.skipped) for result in self.results.values()]
        return tuple(sorted(set.intersection(*skips))) if skips and not self.interrupted else ()


class _Task(NamedTuple):
    round: SuiteRound
    recorded: KnownInstance | None
    solves: bool
    schedulers: Sequence[ExternalScheduler]
    options: SolveOptions


def solve_suite(
    rounds: Sequence[SuiteRound],
    known: Mapping[str, KnownInstance],
    options: SolveOptions,
    watch: Callable[[str, RoundResult], None],
    schedulers: Sequence[ExternalScheduler] = (),
    *,
    solve_again: bool = False,
    listener: ProgressListener = ignore_progress,
) -> SolvedSuite:
    """Run the loaded rounds, and call `watch` with each name and result.

    With users' schedulers, a round whose optimum is `known` is not solved, unless `solve_again` is set.
    """
    loaded = [round_ for round_ in rounds if round_.snapshot is not None]
    per_round = replace(options, workers=max(1, options.workers // max(1, len(loaded))))
    tasks = []
    for round_ in loaded:
        recorded = known.get(round_.name)
        if recorded and (recorded.input, recorded.rules) != (round_.input, round_.rules):
            recorded = None
        solves = not round_.scenario and (
            solve_again or not (schedulers and sample_of(recorded, "optimal").tiers)
        )
        tasks.append(_Task(round_, recorded, solves, schedulers, per_round))
    if any(task.solves for task in tasks):
        load_solver()
    results: dict[str, RoundResult] = {}
    uses_services = any(each.uses_services for each in schedulers)
    finished = run_tasks(
        _run_round,
        tasks,
        options,
        lambda _, step: listener(*step),
        lambda: False,
        uses_services=uses_services,
    )
    try:
        with closing(finished):
            for number, result in finished:
                name = loaded[number].name
                results[name] = (
                    RoundResult(errors={"": str(result.error)}) if isinstance(result, Lost) else result
                )
                watch(name, results[name])
    except KeyboardInterrupt:
        return SolvedSuite(tuple(rounds), results, interrupted=True)
    return SolvedSuite(tuple(rounds), results, interrupted=len(results) < len(tasks))


def _run_round(shared: object, task: _Task, report: Callable[[Any], None]) -> RoundResult:
    """Run all schedulers on a round, in a worker."""
    result, start = RoundResult(), time.monotonic()
    report((f"solving {task.round.name}",))
    for scheduler in (None, *task.schedulers):
        name = scheduler.name if scheduler else "greedy"
        try:
            if scheduler is None:
                _run_built_in(task, result)
            else:
                result.samples[name] = _repeated(task, scheduler, result, report)
        except Exception as error:
            if reason := skip_reason(error):
                result.skipped[name] = reason
            else:
                result.errors[name] = failure_reason(error)
                if isinstance(error, ProgramFailure):
                    result.logs[name] = error.log
    result.seconds = round(time.monotonic() - start, 3)
    return result


def _run_built_in(task: _Task, result: RoundResult) -> None:
    collect_if_due()
    snapshot = task.round.snapshot
    assert snapshot is not None
    if task.round.scenario:
        result.samples["greedy"], result.status = _simulated(task, "greedy"), "simulated"
        result.conditions += scenario_conditions(task.round.scenario)
    elif task.solves:
        # The search does not start from a user's plan, whose changes would then change its unproven values.
        solved, greedy = solve_both_rounds(snapshot, task.options)
        optimal = solved.plan
        if optimal.stats.interrupted:
            raise KeyboardInterrupt
        result.samples |= {"greedy": sample_from(greedy), "optimal": _with_bounds(optimal)}
        result.conditions += (*optimal.conditions, *greedy.plan.conditions)
        result.status = optimal.status
    else:
        greedy = solve_greedy_round(snapshot, task.options.prefer)
        result.samples["greedy"] = sample_from(greedy)
        result.conditions += greedy.plan.conditions


def _with_bounds(plan: Plan) -> Sample:
    """Return the optimal scheduler's tiers. A bound that only repeats an unproven value is omitted."""
    tiers = []
    for tier in plan.tiers:
        known = KnownTier(name=tier.name, sense=tier.sense, value=tier.value, by=__version__)
        has_bound = tier.bound is not None and (tier.proven or tier.bound != tier.value)
        tiers.append(replace(known, bound=tier.bound, bound_by=__version__) if has_bound else known)
    return Sample(tuple(tiers), admissible=plan.stats.admissible)


def _simulated(task: _Task, scheduler: str | ExternalScheduler) -> Sample:
    assert task.round.scenario is not None
    summary, _ = simulate_with(task.round.scenario, scheduler, task.options)
    tiers = (
        KnownTier(name=name, sense=sense, value=round(value, _MEASURE_DIGITS), by=__version__)
        for name, sense, value in measures(summary)
    )
    return Sample(tuple(tiers), KnownPlan())


def _repeated(
    task: _Task, scheduler: ExternalScheduler, result: RoundResult, report: Callable[[Any], None]
) -> Sample:
    """Run a user's scheduler as often as planned: less if the verdict is settled, more if it is in doubt."""
    repeats, recorded = scheduler.runs_per_round(BINARY_REPEATS), sample_of(task.recorded, scheduler.name)
    assert task.round.snapshot is not None
    scheduler, planned = as_recorded(scheduler, task.round.snapshot, task.recorded), repeats
    trials: list[tuple[Sample, bytes]] = []
    while len(trials) < planned:
        report((f"{task.round.name}, {scheduler.name}: runs", len(trials), planned))
        result.logs.pop(scheduler.name, None)
        sample = _simulated(task, scheduler) if task.round.scenario else _scored(task, scheduler, result)
        trials.append((sample, result.logs.get(scheduler.name, b"")))
        tiers = sample.comparable_with(recorded).tiers
        runs = [each.comparable_with(recorded).runs[0] for each, _ in trials]
        if repeats == 1 or [t.name for t in recorded.tiers] != [t.name for t in tiers]:
            continue
        is_complete = len(recorded.runs) >= repeats and len(tiers) == len(sample.tiers)
        if len(trials) == planned and tier_in_doubt(tiers, recorded.runs, runs):
            planned = min(planned + repeats, MAX_RUNS)
        elif is_complete and is_settled(tiers, recorded.runs, runs, planned):
            break
    trials.sort(key=lambda trial: trial[0].costs)
    median, result.logs[scheduler.name] = trials[len(trials) // 2]
    assert median.plan is not None
    plan = replace(
        median.plan,
        runs=tuple(each.runs[0] for each, _ in trials) if repeats > 1 else (),
        renamed=dict(scheduler.renamed) if scheduler.is_binary else None,
    )
    return median._replace(plan=plan, was_in_doubt=planned > repeats)


def _scored(task: _Task, scheduler: ExternalScheduler, result: RoundResult) -> Sample:
    """Run a scheduler once. Its log is in `result` even if its placements are invalid."""
    assert task.round.snapshot is not None
    decisions, reasons = scheduler.place(task.round.snapshot), None
    if isinstance(decisions, Placements):
        result.logs[scheduler.name], reasons = decisions.log, decisions.reasons
        result.notes += decisions.notes if scheduler.is_binary else ()
    solved = score_given(task.round.snapshot, decisions, task.options, f"scheduler {scheduler.name}")
    result.conditions += solved.plan.conditions
    return sample_from(solved)._replace(
        reasons=reasons, counts_as_greedy=counts_as_greedy(scheduler, decisions)
    )
