"""The `regress` commands (`init`, `run` and `check`), which compare results with best-known values."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from .external import reject_time_limit_without_shrink, scheduler_of, scheduler_options, shrink_time_option
from .group import INCOMPLETE, INTERRUPTED, exit_with
from .help import Command, CommandGroup
from .inputs import (
    complete_instance,
    detected_version_option,
    effort_options,
    gates_option,
    names_or_files,
    profiles_option,
    read_search_options,
    work_limit_option,
)
from .options import FiniteRange, options, was_given
from .printing import Printing, printing
from .stderr import observed, status

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem

    from ..api.suites import JudgedSuite
    from ..models.results.regress import Regression


def complete_suite(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Complete the bundled suite or a path."""
    from ..instances.suites.file import CATALOGUE

    return names_or_files([CATALOGUE], incomplete)


_suite_argument = click.argument("suite", shell_complete=complete_suite)
_suite_options = options(
    effort_options,
    work_limit_option,
    gates_option,
    detected_version_option,
    profiles_option,
    click.option(
        "--fail-if-worse-than-greedy", is_flag=True, help="Fail if your scheduler loses a round to greedy."
    ),
    click.option(
        "--fail-if-worse-overall", is_flag=True, help="Fail if it loses more rounds to greedy than it wins."
    ),
)
"""The settings that `init` stores, and that `run` and `check` override."""
_judging_options = options(
    _suite_options,
    scheduler_options,
    click.option(
        "--only",
        metavar="INSTANCE",
        multiple=True,
        help="Run only this instance. May be repeated.",
    ),
    click.option(
        "--solve", is_flag=True, help="Solve again, although your scheduler can use the stored optimum."
    ),
    click.option(
        "--shrink",
        metavar="DIR",
        type=click.Path(file_okay=False),
        help="Reduce each instance that got worse to a small one, and write it to this folder.",
    ),
    shrink_time_option,
    click.option(
        "--logs",
        metavar="DIR",
        type=click.Path(file_okay=False),
        help="Keep the logs of schedulers that fail or get worse here; by default in a temporary folder.",
    ),
    click.option(
        "--against-scheduler",
        metavar="FOLDER|COMMAND",
        help="Compare the scheduler's run time with its version in this folder, or with another scheduler.",
    ),
    click.option(
        "--against",
        "--against-install",
        metavar="PYTHON",
        help="Compare CPU time with another kubestow installation: its interpreter or executable.",
    ),
    click.option(
        "--repeats",
        metavar="N",
        type=click.IntRange(1, 1000),
        default=3,
        show_default=True,
        help="Runs of each version when comparing times.",
    ),
    click.option(
        "--max-ratio",
        metavar="R",
        type=FiniteRange(min=0, min_open=True),
        help="The largest allowed ratio of this version's time to the other's.",
    ),
)


@click.group(
    cls=CommandGroup,
    epilog="""\b
Examples:
  kubestow regress check catalogue
  kubestow regress run catalogue --only guard-service -o wide
  kubestow regress init new-rounds guard-service monday.yaml tuesday.yaml
  kubestow regress check rounds
  kubestow regress run rounds --update
""",
)
def regress() -> None:
    """Compare results with best-known values.

    A SUITE is a folder with suite.yaml, which lists instances, and best-known.yaml, which stores each tier's
    best value and bound. The suite `catalogue` holds the bundled instances. See docs/regress.md.
    """


@regress.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow regress init rounds guard-service min-domains-upgrade
  kubestow regress init tests/rounds.yaml monday.yaml --kube-version 1.34
""",
)
@_suite_argument
@click.argument("instances", nargs=-1, required=True, metavar="INSTANCE...", shell_complete=complete_instance)
@printing("wide", "json", "yaml")
@_suite_options
@scheduler_options
def init(suite: str, instances: tuple[str, ...], printing: Printing, **cli_options: Any) -> None:
    """Create a suite and record its first results.

    The suite stores --scheduler, so that `run` and `check` run it. Paths are stored relative to the suite
    file. Existing files are never overwritten. Without --time-limit, the suite has a work limit of 60.
    """
    from ..api.suites import first_run
    from ..reports.studies.regress import created_report, losses_to_greedy, never_ran

    if not was_given("time_limit") and cli_options["work_limit"] is None:
        cli_options["work_limit"] = cli_options[
            "time_limit"
        ]  # so that a slower machine gets the same results
    read_search_options(cli_options)  # validate before anything is read
    with observed(announce=status) as progress:
        solved = first_run(suite, instances, cli_options, scheduler_of(cli_options), progress)
    result = solved.regression
    if result.interrupted or solved.unsolved_names or result.never_ran:
        _print(result, printing)
        _exit_if_interrupted(result)
        problem = f"{solved.unsolved_names} failed" if solved.unsolved_names else never_ran(result)
        exit_with(INCOMPLETE, f"{problem}, so no suite was created; fix the cause and repeat")
    solved.record()
    printing.emit_result(result, created_report(result, solved.suite.known_file))
    if result.failing_losses:
        exit_with(INCOMPLETE, f"{suite} was created, but does not pass: {losses_to_greedy(result)}")


@regress.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow regress run catalogue
  kubestow regress run rounds --update
  kubestow regress run rounds --only monday.yaml -o wide
""",
)
@_suite_argument
@click.option("--update", is_flag=True, help="Record new and improved results.")
@click.option(
    "--accept-worse", is_flag=True, help="With --update: also record worse, changed and removed instances."
)
@_judging_options
@printing("wide", "name", "json", "yaml", names_help="the instances that a check would not pass")
def run(suite: str, update: bool, accept_worse: bool, printing: Printing, **cli_options: Any) -> None:
    """Solve a suite and show the differences.

    --update records new and improved results, but never one that contradicts a bound. Limits, the seed and
    the release default to the suite's.
    """
    from ..reports.studies.regress import losses_to_greedy, never_ran

    if accept_worse and not update:
        raise click.UsageError("--accept-worse requires --update")
    if update and any(map(was_given, ("kube_version", "feature_gates", "scheduler_profiles"))):
        raise click.UsageError("--update records the suite's own release, gates and profiles; set them there")
    judged = _judge_suite(suite, cli_options)
    _print(judged.regression, printing)
    _exit_if_interrupted(judged.regression)
    if update:
        judged.record(accept_worse=accept_worse)
    if judged.unsolved_names:
        exit_with(INCOMPLETE, f"{judged.unsolved_names} could not be solved")
    if judged.regression.never_ran:
        exit_with(INCOMPLETE, never_ran(judged.regression))
    is_gated = cli_options["fail_if_worse_than_greedy"] or cli_options["fail_if_worse_overall"]
    if is_gated and judged.regression.failing_losses:
        exit_with(INCOMPLETE, losses_to_greedy(judged.regression))


@regress.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow regress check catalogue
  kubestow regress check rounds -o json
  kubestow regress check rounds --shrink cases
  kubestow regress check rounds --against ../old/bin/python --max-ratio 1.2
""",
)
@_suite_argument
@_judging_options
@printing("wide", "name", "json", "yaml", names_help="the instances that do not pass")
def check(suite: str, printing: Printing, **cli_options: Any) -> None:
    """Solve a suite and fail on a regression.

    Exits with 1 if a result is worse or contradicts a bound, if an instance is missing, changed or new, if a
    scheduler fails or is not run as recorded, or if a run is slower than --max-ratio allows. Limits, the
    seed and the release default to the suite's.
    """
    from ..reports.studies.regress import failures

    result = _judge_suite(suite, cli_options).regression
    _print(result, printing)
    _exit_if_interrupted(result)
    if not result.holds:
        exit_with(INCOMPLETE, f"{suite} does not pass: {failures(result)}")


def _judge_suite(suite: str, cli_options: dict[str, Any]) -> JudgedSuite:
    from ..api.suites import run_suite

    reject_time_limit_without_shrink(cli_options)
    read_search_options(cli_options)  # validate before anything is read
    cli_options |= {name: None for name in ("time_limit", "seed") if not was_given(name)}
    # Here --scheduler-timeout is valid without --scheduler: it applies to the scheduler that the suite names.
    scheduler = scheduler_of(cli_options, "scheduler_timeout")
    timeout = cli_options["scheduler_timeout"] if was_given("scheduler_timeout") else None
    with observed(announce=status) as progress:
        return run_suite(suite, {**cli_options, "timeout_override": timeout}, scheduler, progress)


def _print(result: Regression, printing: Printing) -> None:
    from ..reports.studies.regress import regress_report

    wide = printing.output == "wide"
    printing.emit_result(result, regress_report(result, wide=wide), result.failing_instances)


def _exit_if_interrupted(result: Regression) -> None:
    if result.interrupted:
        written = "no record" if any(case.file for case in result.shrunk) else "nothing"
        exit_with(INTERRUPTED, f"interrupted; showing the solved rounds; {written} was written")
