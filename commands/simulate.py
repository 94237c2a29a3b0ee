"""The `simulate` command, which runs a scenario on a virtual clock."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from ..models.schedulers import BUILT_IN_SCHEDULERS
from .help import Command
from .inputs import (
    detected_version_option,
    gates_option,
    harmless_option,
    limit_options,
    log_loaded,
    methods_option,
    names_or_files,
    prefer_option,
    read_search_options,
    weight_option,
    work_limit_option,
    write_notes,
)
from .live import live_options, reject_options_without_live, target_of
from .options import Duration
from .plugin import is_kubectl_plugin
from .printing import Printing, printing
from .stderr import is_quiet, progress_display

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem

    from ..models.kubernetes.kube_version import KubeVersion

_BUILT_IN: Final = (*BUILT_IN_SCHEDULERS, "both")


def complete_scenario(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Complete a bundled scenario or a path."""
    from ..instances import scenarios

    return names_or_files(scenarios.NAMES, incomplete)


def _schedulers(values: tuple[str, ...]) -> list[str] | dict[str, str]:
    """Return the schedulers to run. A user's only function is `given`, and several keep their references."""
    names = list(dict.fromkeys(name.strip() for value in values for name in value.split(",")))
    own = [name for name in names if name not in _BUILT_IN]
    for name in own:
        if not name.startswith("python:"):
            message = f"{name!r} is not one of {', '.join(_BUILT_IN)} or python:MODULE:FUNCTION."
            raise click.BadParameter(message, param_hint="'--scheduler'")
    if own == names:
        names.insert(0, "greedy")
    return {name.removeprefix("python:"): name for name in names} if len(own) > 1 else names


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow simulate
  kubestow simulate rolling-update --scheduler both
  kubestow simulate zone-outage --log events.jsonl --metrics metrics.prom
  kubestow simulate zone-outage --feature-gates SchedulerQueueingHints=false
  kubestow simulate trace.yaml --jobs results.csv --plot completion.svg
  kubestow simulate trace.yaml --scheduler greedy,fifo,easy-backfill
  kubestow simulate tomorrow.yaml --live

\b
Your own cluster, for a scenario that says `cluster: {files: [cluster.json]}`:
  kubestow snapshot -o cluster.json
""",
)
@click.argument("scenario", required=False, metavar="[SCENARIO]", shell_complete=complete_scenario)
@click.option(
    "--scheduler",
    metavar="NAME",
    shell_complete=lambda ctx, param, incomplete: [each for each in _BUILT_IN if each.startswith(incomplete)],
    multiple=True,
    default=["greedy"],
    show_default=True,
    help=f"One of {', '.join(BUILT_IN_SCHEDULERS)}; repeat it or use commas for several. "
    "greedy is kube-scheduler's loop, and optimal solves rounds; both runs the two. "
    "python:MODULE:FUNCTION runs greedy and your scheduler.",
)
@click.option("--log", metavar="FILE", type=click.Path(dir_okay=False), help="Write all events (JSON lines).")
@click.option(
    "--metrics",
    metavar="FILE",
    type=click.Path(dir_okay=False),
    help="Write metrics in Prometheus text format.",
)
@click.option(
    "--jobs",
    metavar="FILE",
    type=click.Path(dir_okay=False),
    help="Write a row for each job: .csv or .parquet.",
)
@click.option(
    "--plot",
    metavar="FILE",
    type=click.Path(dir_okay=False),
    help="Plot the distribution of completion times: .svg, .png or .pdf.",
)
@weight_option
@prefer_option
@limit_options
@methods_option
@click.option(
    "--time-limit",
    type=Duration(),
    metavar="DURATION",
    help="Limit each search.  [default: 60s for hindsight; for a round, scheduler.optimal.budget]",
)
@work_limit_option
@harmless_option
@gates_option
@detected_version_option
@live_options
@printing("json", "yaml")
def simulate(
    scenario: str | None,
    scheduler: tuple[str, ...],
    log: str | None,
    metrics: str | None,
    jobs: str | None,
    plot: str | None,
    feature_gates: str,
    kube_version: KubeVersion | None,
    printing: Printing,
    **cli_options: Any,
) -> None:
    """Simulate a cluster over time.

    SCENARIO is a YAML file (docs/simulate.md), `-` for standard input, or a bundled name; the default is the
    first bundled scenario. --live replaces the scenario's cluster and start time with those of kubectl's
    current cluster.
    """
    from ..api import simulations
    from ..api.clusters import Cluster
    from ..instances import scenarios
    from ..runtime.output_file import require_writable

    schedulers, search = _schedulers(scheduler), read_search_options(cli_options)
    if scenario is None and is_kubectl_plugin():
        raise click.UsageError("specify a SCENARIO; `kubectl kubestow instances` lists some")
    reject_options_without_live(cli_options)
    if scenario is None and cli_options["live"]:
        raise click.UsageError("--live requires a SCENARIO with events and a duration")
    files = {"--log": log, "--metrics": metrics, "--jobs": jobs, "--plot": plot}
    for (one, path), (other, other_path) in combinations(files.items(), 2):
        if path and other_path and Path(path).resolve() == Path(other_path).resolve():
            raise click.UsageError(f"{one} and {other} must be different files")
    if plot is not None:
        from ..reports.plots.images import check_figure_name

        check_figure_name(plot)
        require_writable(plot)
    name = scenarios.NAMES[0] if scenario is None else scenario
    live = target_of(cli_options) if cli_options["live"] else None
    with progress_display() as progress:
        loaded = simulations.read_scenario(name, kube_version, feature_gates, live, progress.watch)
    cluster = Cluster(loaded.snapshot).assuming_harmless(*cli_options["assume_harmless"])
    loaded = replace(loaded, snapshot=cluster.snapshot)
    write_notes(loaded.name, loaded.snapshot.notes)
    log_loaded(loaded.snapshot)
    result = simulations.simulate(
        loaded,
        scheduler=schedulers,
        log=log,
        metrics=metrics,
        jobs=jobs,
        show_progress=not is_quiet(),
        weight_by=cli_options["weight_by"],
        prefer=search.prefer,
        limits=search.limits,
        methods=search.methods,
        time_limit=cli_options["time_limit"],
        work_limit=search.work_limit,
    )
    printing.emit(result.dump(), result.report)
    if plot is not None:
        result.plot(plot, "completion")
