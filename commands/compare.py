"""The `compare` command, which compares the optimal plan with kube-scheduler's."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

import click

from ..models.notes import BROKEN_GANGS
from .external import reject_time_limit_without_shrink, scheduler_of, scheduler_options, shrink_time_option
from .group import INCOMPLETE, INTERRUPTED, exit_interrupted, exit_with, print_stderr
from .help import Command
from .inputs import (
    complete_kube_version,
    input_options,
    methods_option,
    operation,
    parse_kube_version,
    read_search_options,
    reject_repeated_stdin,
    search_options,
    several_instances,
    weight_option,
    work_limit_option,
)
from .live import live_options
from .move_options import move_options, moves_of
from .printing import Printing, pod_names, printing
from .stderr import log_solved, observed, status

if TYPE_CHECKING:
    from ..models.kubernetes.kube_version import KubeVersion
    from ..models.snapshot import Snapshot
    from ..studies.external import ExternalScheduler


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow compare
  kubestow compare guard-service
  kubestow compare cluster.yaml -n shop -o wide
  kubestow compare cluster.yaml --without-evictions
  kubestow compare cluster.yaml --max-evictions 2 --never-evict app=db
  kubestow compare cluster.yaml -o json
  kubestow compare cluster.yaml --fail-on-regression before.json
  kubestow compare cluster.yaml --kube-version 1.34 --against-version 1.36
  kubestow compare cluster.yaml --reschedule
  kubestow compare --live -o json
  kubestow snapshot | kubestow compare -
""",
)
@several_instances
@click.option(
    "--fail-on-regression",
    metavar="FILE",
    type=click.Path(exists=True, dir_okay=False),
    help="An earlier result of this command; exit with 1 if either scheduler is now worse.",
)
@click.option(
    "--without-evictions",
    is_flag=True,
    help="Also find the best plan without evictions.",
)
@click.option(
    "--against",
    "--against-version",
    metavar="VERSION",
    callback=parse_kube_version,
    shell_complete=complete_kube_version,
    help="Compare kube-scheduler at --kube-version with 1.33, 1.34, 1.35, 1.36, 1.37, 1.38 or a patch.",
)
@click.option(
    "--placements",
    metavar="FILE",
    help="Score another scheduler: a later dump, Binding objects, or CSV with the header pod,node.",
)
@scheduler_options
@click.option(
    "--shrink",
    metavar="FILE",
    type=click.Path(dir_okay=False),
    help="Write a small round in which greedy, or --scheduler, is still behind.",
)
@shrink_time_option
@click.option(
    "--reschedule",
    is_flag=True,
    help="Treat movable running pods (those of -n and -l) as pending, and score today's placement.",
)
@move_options
@printing("wide", "name", "json", "yaml", names_help="the pods that differ", pods=True)
@weight_option
@search_options
@work_limit_option
@methods_option
@live_options
@input_options
def compare(
    instances: tuple[str, ...],
    fail_on_regression: str | None,
    without_evictions: bool,
    against: KubeVersion | None,
    placements: str | None,
    reschedule: bool,
    printing: Printing,
    **cli_options: Any,
) -> None:
    """Compare the optimal plan with kube-scheduler's.

    Shows the gain, its cost, and both schedulers' outcomes side by side. With --against-version,
    compares two kube-scheduler releases instead.
    """
    from ..api import rounds
    from ..api.regressions import mismatch, read_comparison
    from ..models.moves import MoveOptions
    from ..reports.rounds.comparison import differing_pods
    from ..reports.rounds.upgrade import changed_pods

    reject_repeated_stdin([*instances, placements or ""])
    if sum((against is not None, placements is not None, reschedule)) > 1:
        raise click.UsageError("--against, --placements and --reschedule cannot be combined; choose one")
    scheduler, shrink = scheduler_of(cli_options), cli_options["shrink"]
    if scheduler and (against or placements or reschedule):
        raise click.UsageError("--scheduler cannot be combined with --against, --placements or --reschedule")
    if shrink and (against or placements or reschedule):
        raise click.UsageError("--shrink cannot be combined with --against, --placements or --reschedule")
    reject_time_limit_without_shrink(cli_options)
    if shrink:
        _require_output_file(shrink)
    if reschedule and without_evictions:
        raise click.UsageError("--reschedule evicts no pod; remove --without-evictions")
    moves = moves_of(cli_options)
    if moves != MoveOptions() and not reschedule:
        raise click.UsageError("options that select movable pods require --reschedule")
    if against is not None and without_evictions:
        raise click.UsageError("--against and --without-evictions cannot be combined")
    if against is not None and fail_on_regression:
        raise click.UsageError("--against and --fail-on-regression cannot be combined")
    if against is not None and against == cli_options["kube_version"]:
        raise click.UsageError(f"--against must differ from --kube-version {against}")
    if against is not None:
        with operation(instances, cli_options) as (cluster, search):
            upgraded = rounds.compare(cluster, against=against, **search)
        view = printing.view_of(cluster.snapshot, instances)
        changed = view.shown(pod.pod for pod in changed_pods(upgraded.upgrade))
        printing.show(upgraded, cluster, pod_names(changed), view)
        return
    earlier = read_comparison(fail_on_regression) if fail_on_regression else None
    with operation(instances, {**cli_options, "own_scheduler": scheduler}) as (cluster, search):
        if earlier:
            problem = mismatch(earlier, cluster.name, cluster.snapshot.weight_by, "--weight-by")
            if problem:
                raise click.UsageError(f"--fail-on-regression: {fail_on_regression} {problem}")
        view = printing.view_of(cluster.snapshot, instances)
        result = rounds.compare(
            cluster,
            without_evictions=without_evictions,
            placements=placements,
            scheduler=scheduler,
            reschedule=(lambda pod: view.shows(pod.key)) if reschedule else False,  # the pods of -n and -l
            moves=moves,
            **search,
        )
    comparison = result.comparison
    log_solved(comparison.optimal)
    names = pod_names(view.shown(pod.pod for pod in differing_pods(comparison)))
    printing.show(result, cluster, names, view, reported=BROKEN_GANGS)
    no_evictions = comparison.without_evictions
    if comparison.optimal.stats.interrupted or (
        no_evictions is not None and no_evictions.plan.stats.interrupted
    ):
        exit_interrupted()
    if shrink:
        _shrink(cluster.snapshot, scheduler, cli_options, printing)
    regressions = result.regressions(earlier) if earlier else []
    for line in regressions:
        print_stderr(f"regression: {line}")
    if regressions:
        sys.exit(1)


def _require_output_file(file: str) -> None:
    from ..runtime.output_file import require_writable

    if file == "-":
        raise click.UsageError("--shrink: - is a stream; name a file")
    require_writable(file)


def _shrink(
    snapshot: Snapshot, scheduler: ExternalScheduler | None, cli_options: dict[str, Any], printing: Printing
) -> None:
    """Write the shrunk case, and report it below the comparison, or on stderr beside a document."""
    from rich.console import Group

    from ..api.shrinking import shrink_round
    from ..reports.studies.shrunk import headline, shrunk_report

    file, seconds = cli_options["shrink"], cli_options["shrink_time_limit"]
    with observed() as progress:
        shrunk = shrink_round(snapshot, scheduler, read_search_options(cli_options), file, seconds, progress)
    if shrunk.result.file is None:
        exit_with(INCOMPLETE, headline(shrunk.result))
    if printing.output in ("name", "json", "yaml"):
        status(headline(shrunk.result))
    else:
        printing.emit({}, lambda: Group(*shrunk_report(shrunk.result)))
    if shrunk.interrupted:
        exit_with(INTERRUPTED, "interrupted; this was the smallest case so far")
