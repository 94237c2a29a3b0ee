"""Create, solve and judge the regression suites of `kubestow regress`.

A suite lists instances, and stores the best-known tier values and bounds of each. A *round* is one loaded
instance. To *judge* a suite is to compare its new results with the stored ones. `first_run` serves `regress
init`, and `run_suite` serves `run` and `check`; nothing is written until `JudgedSuite.record`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from ..instances.parsing.documents import load_document
from ..instances.parsing.raw_objects import to_json_value
from ..instances.suites.best_known import load_known
from ..instances.suites.create import new_suite, suite_fields
from ..instances.suites.file import load_suite, read_suite
from ..instances.suites.inputs import load_round
from ..models.errors import InputError, KubestowError
from ..models.eviction_limits import EvictionLimits
from ..models.inputs.suite import KnownInstance, Suite, SuiteInstance, SuiteRound
from ..models.results.regress import Regression, TimedInstance, Timing
from ..reports.files.suite_file import known_text, suite_text, with_scheduler
from ..runtime.output_file import output_file, write_file
from ..solver.options import SolveOptions
from ..studies.external import ExternalScheduler
from ..studies.regress.against_greedy import against_greedy
from ..studies.regress.rounds import best_known, judge_suite
from ..studies.regress.running import RoundResult, SolvedSuite, solve_suite
from ..studies.regress.scheduler import (
    as_recorded,
    earlier_scheduler,
    entry_of,
    named_schedulers,
    scheduler_in,
)
from ..studies.regress.sources import expanded, round_of, with_first_attempts, with_served_pods
from ..studies.regress.timing import (
    Installed,
    other_kubestow,
    this_kubestow,
    time_installations,
    time_schedulers,
)
from ..studies.rows import versions
from ..studies.served_names import served_names
from ..studies.services import reusing_services
from ..studies.user_code import UserCode
from .evidence import require_folder, with_logs
from .notes import with_notes_and_conditions
from .observer import SILENT, Observer

_VERSION: Final = versions()["kubestow"]


@dataclass(frozen=True)
class JudgedSuite:
    """A suite with its best-known values, new results and verdicts.

    `document` is the content of a new suite whose file is not yet written. `scheduler` is the external
    scheduler that was run, if any.
    """

    suite: Suite
    known: Mapping[str, KnownInstance]
    solved: SolvedSuite
    regression: Regression
    document: Mapping[str, Any] | None = None
    scheduler: ExternalScheduler | None = None

    @property
    def unsolved_names(self) -> str:
        """The names of the unsolved rounds, joined by commas; empty if there are none."""
        names = [item.instance for item in self.regression.instances if item.state in ("failed", "missing")]
        return ", ".join(names)

    def record(self, *, accept_worse: bool = False) -> None:
        """Write the best-known values, and the suite's file if it is new or gains a scheduler."""
        known_content = known_text(known_after(self, accept_worse=accept_worse))
        content = self._new_suite_file()
        if content is None:
            write_file(self.suite.known_file, known_content, force=True)
            return
        folder = Path(self.suite.file).parent
        try:
            folder.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise KubestowError(f"{folder}: cannot be used as a folder: {error.strerror}") from None
        with output_file(self.suite.file, force=True) as file:  # kept only if both files are written
            file.write_bytes(content)
            write_file(self.suite.known_file, known_content, force=True)

    def _new_suite_file(self) -> bytes | None:
        """Return the content to write to the suite's file, or None if the file stays as it is."""
        file = self.suite.file
        entry = None if self.scheduler is None or self.suite.scheduler else entry_of(self.scheduler, file)
        if self.document is not None:
            return suite_text({**self.document, **({"scheduler": entry} if entry else {})}).encode()
        if entry is None:
            return None
        _, document = load_document(file, "a suite", "one suite")
        return with_scheduler(Path(file).read_bytes(), to_json_value(document), entry)


def first_run(
    name: str,
    instances: Sequence[str],
    cli_options: Mapping[str, Any],
    scheduler: ExternalScheduler | None = None,
    progress: Observer = SILENT,
) -> JudgedSuite:
    """Solve a new suite without writing it; `cli_options` are the options of `regress init`."""
    file, known_file, document = new_suite(name, instances, suite_fields(cli_options))
    suite = read_suite(str(file), str(known_file), document)
    if scheduler:
        scheduler.require_programs()
    schedulers = [*filter(None, [scheduler])]
    rounds = load_rounds(suite, progress, schedulers=schedulers)
    if load_error := next((each.error for each in rounds if each.error), None):
        raise KubestowError(load_error)
    judged = _solve_and_judge(name, suite, rounds, {}, schedulers, progress)
    result = with_logs(judged.regression, judged.solved, None)
    return replace(judged, regression=result, document=document, scheduler=scheduler)


def run_suite(
    argument: str,
    cli_options: Mapping[str, Any],
    scheduler: ExternalScheduler | None = None,
    progress: Observer = SILENT,
) -> JudgedSuite:
    """Read a suite, solve it and judge it, as the options of `run` and `check` ask.

    `argument` is the command's SUITE argument. A `scheduler` replaces the suite's own, and so do the
    settings among the options.
    """
    against_install = cli_options["against"]
    against_scheduler = cli_options.get("against_scheduler")
    if against_install is None and against_scheduler is None and cli_options["max_ratio"] is not None:
        raise KubestowError("--max-ratio requires --against-scheduler or --against-install")
    if against_install is not None and against_scheduler is not None:
        raise KubestowError("--against-scheduler and --against-install time different programs; choose one")
    if cli_options["only"] and cli_options.get("fail_if_worse_overall"):
        raise KubestowError("--fail-if-worse-overall judges the whole suite; remove --only")
    suite = load_suite(argument, suite_fields(cli_options))
    with UserCode(suite.file).extended(suite.extensions), reusing_services():
        return _run_loaded(argument, suite, cli_options, scheduler, progress)


def _run_loaded(
    argument: str,
    suite: Suite,
    cli_options: Mapping[str, Any],
    scheduler: ExternalScheduler | None,
    progress: Observer,
) -> JudgedSuite:
    against_install, against_scheduler = cli_options["against"], cli_options.get("against_scheduler")
    only, timeout = cli_options["only"], cli_options.get("timeout_override")
    known = load_known(suite.known_file)
    if scheduler and suite.scheduler and not scheduler.repeats:
        scheduler = replace(scheduler, repeats=suite.scheduler.repeats)  # as many runs as are recorded
    scheduler = scheduler or scheduler_in(suite, timeout)
    schedulers = [*filter(None, [scheduler]), *named_schedulers(suite, timeout)]
    # Without a scheduler of its own, `--against-scheduler` refers to the only one in the list.
    subject = scheduler or (schedulers[0] if len(schedulers) == 1 else None)
    other = None if against_scheduler is None else earlier_scheduler(subject, against_scheduler)
    baseline = other_kubestow(against_install) if against_install is not None else other
    for each in filter(None, (*schedulers, other)):
        each.require_programs()
    for option in filter(cli_options.get, ("shrink", "logs")):
        require_folder(f"--{option}", cli_options[option])
    rounds = load_rounds(suite, progress, only, schedulers, known)
    judged = _solve_and_judge(
        argument,
        suite,
        rounds,
        known,
        schedulers,
        progress,
        complete_suite=not only,
        solve_again=cli_options.get("solve", False),
    )
    result = with_logs(judged.regression, judged.solved, cli_options.get("logs"))
    if (folder := cli_options.get("shrink")) and not result.interrupted:
        from .shrinking import with_shrunk_cases

        by_name, seconds = {each.name: each for each in schedulers}, cli_options["shrink_time_limit"]
        result = with_shrunk_cases(
            result, judged.solved, by_name, _options(suite), folder, seconds, progress, other, known
        )
    if baseline is not None and not result.interrupted:
        try:
            timing = _time_rounds(judged, subject, baseline, cli_options, progress)
            result = result.model_copy(update={"timing": timing})
        except KeyboardInterrupt:
            result = result.model_copy(update={"interrupted": True})
    return replace(judged, regression=result, scheduler=scheduler)


def load_rounds(
    suite: Suite,
    progress: Observer = SILENT,
    only: Sequence[str] = (),
    schedulers: Sequence[ExternalScheduler] = (),
    known: Mapping[str, KnownInstance] | None = None,
) -> list[SuiteRound]:
    """Read all rounds of a suite, or `only` some, with the pods that are meant for its `schedulers`."""
    entries = expanded(suite)
    if unknown := [name for name in only if name not in {entry.name for entry, _ in entries}]:
        raise KubestowError(f"--only: {suite.file} has no instance '{unknown[0]}'")
    rounds = [
        round_of(suite, entry, entry.generator, instance)
        if entry.generator
        else load_round(suite, entry, progress.watch, (known or {}).get(entry.name))
        for entry, instance in entries
        if not only or entry.name in only
    ]
    served = served_names(schedulers)
    rounds = [with_served_pods(round_, suite, served) for round_ in rounds]
    return [with_first_attempts(round_, (known or {}).get(round_.name)) for round_ in rounds]


def _options(suite: Suite) -> SolveOptions:
    options = SolveOptions(
        time_limit=suite.time_limit,
        work_limit=suite.work_limit,
        seed=suite.seed,
        prefer=suite.prefer,
        limits=EvictionLimits(rights=suite.rights, disruption=suite.disruption),
    )
    return options if suite.workers is None else replace(options, workers=suite.workers)


def _solve_and_judge(
    name: str,
    suite: Suite,
    rounds: Sequence[SuiteRound],
    known: Mapping[str, KnownInstance],
    schedulers: Sequence[ExternalScheduler],
    progress: Observer,
    *,
    complete_suite: bool = True,
    solve_again: bool = False,
) -> JudgedSuite:
    """Solve and judge a suite, announcing each finished round.

    `known` has the best-known values by instance. `complete_suite` is false if `--only` selected instances.
    If it is true, an instance in `known` that has no round must have been removed from the suite.
    """
    if (suite.fail_if_worse_than_greedy or suite.fail_if_worse_overall) and not schedulers:
        problem = "has no scheduler to compare with greedy; pass --scheduler"
        field = "failIfWorseThanGreedy" if suite.fail_if_worse_than_greedy else "failIfWorseOverall"
        raise InputError(suite.file, "", field, problem)
    done = 0
    total = sum(round_.snapshot is not None for round_ in rounds)

    def announce_row(instance: str, row: RoundResult) -> None:
        nonlocal done
        done += 1
        outcome = next(iter(row.errors.values()), f"{row.status}, {row.seconds} s")
        progress.announce(f"{done} of {total}: {instance}: {outcome}")

    solved = solve_suite(
        rounds,
        known,
        _options(suite),
        announce_row,
        schedulers,
        solve_again=solve_again,
        listener=progress.watch,
    )
    judgements = judge_suite(solved, known, _VERSION, complete_suite=complete_suite)
    result = Regression(
        suite=name,
        version=_VERSION,
        instances=judgements,
        interrupted=solved.interrupted,
        never_ran=solved.never_ran,
        against_greedy=tuple(against_greedy(solved, each.name) for each in schedulers),
        fail_if_worse_than_greedy=suite.fail_if_worse_than_greedy,
        fail_if_worse_overall=suite.fail_if_worse_overall and complete_suite and not solved.interrupted,
    )
    conditions = (item for row in solved.results.values() for item in dict.fromkeys(row.conditions))
    notes = (f"{key}: {note}" for key, row in sorted(solved.results.items()) for note in row.notes)
    result = with_notes_and_conditions(result, notes, conditions)
    return JudgedSuite(suite, known, solved, result)


def known_after(judged: JudgedSuite, *, accept_worse: bool) -> dict[str, KnownInstance]:
    """Return the updated best-known values."""
    return best_known(
        judged.solved, judged.regression.instances, judged.known, _VERSION, accept_worse=accept_worse
    )


def _time_rounds(
    judged: JudgedSuite,
    scheduler: ExternalScheduler | None,
    baseline: Installed | ExternalScheduler,
    cli_options: Mapping[str, Any],
    progress: Observer,
) -> Timing:
    """Time the solved rounds against a baseline: another kubestow installation, or another scheduler."""

    def announce_row(row: TimedInstance) -> None:
        progress.announce(f"timed {row.instance}: {row.error or f'{row.ratio} times'}")

    settings = {
        "repeats": cli_options["repeats"],
        "max_ratio": cli_options["max_ratio"],
        "watch": announce_row,
    }
    suite, solved = judged.suite, judged.solved
    if isinstance(baseline, Installed):
        calls = {
            each.name: _solve_arguments(suite, each)
            for each in suite.instances
            if each.name in solved.results and each.source
        }
        return time_installations(this_kubestow(_VERSION), baseline, calls, **settings)
    assert scheduler is not None
    snapshots = {
        each.name: each.snapshot
        for each in solved.rounds
        if each.snapshot and not each.scenario and scheduler.name not in solved.results[each.name].skipped
    }

    def with_recorded_names(version: ExternalScheduler) -> ExternalScheduler:
        by_round = (as_recorded(version, each, judged.known.get(name)) for name, each in snapshots.items())
        return replace(version, renamed=tuple(sorted({pair for each in by_round for pair in each.renamed})))

    return time_schedulers(
        with_recorded_names(scheduler), with_recorded_names(baseline), snapshots, **settings
    )


def _solve_arguments(suite: Suite, instance: SuiteInstance) -> list[str]:
    """Return the arguments of `kubestow` that solve a round, for timing it.

    A suite solves each round with one thread too; its `workers` is the number of rounds solved at a time.
    The suite's work limit is not passed on, so a timed run is limited by `time_limit` alone.
    """
    effort = {"time-limit": suite.time_limit, "workers": 1, "seed": suite.seed, "prefer": suite.prefer}
    rules = {"kube-version": instance.kube_version.value, "feature-gates": instance.gates}
    if suite.rights != "full":
        rules["rights"] = suite.rights
    if suite.disruption != "greedy":
        rules["disruption"] = suite.disruption
    if instance.detect_release:
        del rules["kube-version"]
    flags = [f"--{name}={value}" for name, value in {**effort, **rules}.items()]
    return ["solve", instance.source, *instance.more_sources, "-o", "json", *flags]
