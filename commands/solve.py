"""The `solve` command, which finds the optimal plan of a round."""

from __future__ import annotations

from typing import Any

import click

from ..models.notes import BROKEN_GANGS
from .group import exit_interrupted, reporting_early_interrupt
from .help import Command
from .inputs import (
    clusters,
    input_options,
    methods_option,
    search_keywords,
    search_options,
    several_instances,
    source_groups,
    weight_option,
    work_limit_option,
)
from .live import live_options
from .printing import Printing, pod_names, printing
from .stderr import log_solved, observed


class _SchedulerChoice(click.Choice):  # type: ignore[type-arg]
    """A built-in scheduler, or the file of a KubeSchedulerConfiguration."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        if value not in self.choices:
            from ..instances.profiles import names_configuration

            if names_configuration(value):
                return value
        return super().convert(value, param, ctx)


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow solve
  kubestow solve guard-training-job --scheduler greedy
  kubestow solve zone-spread-dead-end -n shop -l app=web -o wide
  kubestow solve zone-spread-dead-end --scheduler greedy -o name
  kubestow solve cluster.yaml -o json --time-limit 300 --workers 2
  kubestow solve cluster.yaml --prefer pack --seed 7 --workers 1
  kubestow solve cluster.yaml --max-evictions 3 --never-evict kube-system:
  kubestow solve rack-training-job --show topology
  kubestow solve --show topology --topology-key topology.kubernetes.io/zone
  kubestow solve --feature-gates PodTopologySpreadFallbackMode=false
  kubestow solve --live --context prod
  kubestow snapshot | kubestow solve -
  kubestow solve --format openb nodes.csv pods.csv --format-options gpus=summed

\b
To dump a cluster with kubectl alone, see docs/input.md.
""",
)
@several_instances
@click.option(
    "--scheduler",
    type=_SchedulerChoice(["optimal", "greedy"]),
    default="optimal",
    show_default=True,
    help="Find the optimal plan, or reproduce kube-scheduler's; or pass a KubeSchedulerConfiguration file.",
)
@click.option(
    "--show",
    type=click.Choice(["plan", "topology"]),
    default="plan",
    show_default=True,
    help="Show tables, or a diagram of pods and devices by topology domain.",
)
@click.option(
    "--topology-key",
    metavar="LABEL",
    help="The node label to group by.  [default: the pod groups' topology key, else the zone]",
)
@click.option("--export-model", metavar="FILE", help="Write a tier's model: .mps, or CP-SAT's .pb or .pbtxt.")
@click.option("--export-tier", metavar="TIER", help="The tier to export.  [default: the first]")
@printing("wide", "name", "json", "yaml", names_help="unscheduled pods", pods=True)
@weight_option
@search_options
@work_limit_option
@methods_option
@live_options
@input_options
def solve(
    instances: tuple[str, ...],
    scheduler: str,
    show: str,
    topology_key: str | None,
    printing: Printing,
    **cli_options: Any,
) -> None:
    """Find the optimal placement of the pending pods.

    Reports the pods to bind, nominate, evict and leave pending. Without an INSTANCE, solves the first bundled
    example; `kubectl kubestow solve` reads the current cluster. Arguments that each have nodes are solved
    separately, and give one line of JSON each; otherwise they are one cluster.
    """
    from ..api import rounds

    if topology_key is not None and show != "topology":
        raise click.UsageError("--topology-key requires --show topology")
    export = {name: cli_options[name] for name in ("export_model", "export_tier")}
    if export["export_tier"] and not export["export_model"]:
        raise click.UsageError("--export-tier requires --export-model")
    if export["export_model"] and (scheduler != "optimal" or len(source_groups(instances, cli_options)) > 1):
        raise click.UsageError("--export-model requires one INSTANCE and the optimal scheduler")
    search = search_keywords(cli_options)
    topology = topology_key or show == "topology"
    with reporting_early_interrupt():
        loaded = list(clusters(instances, cli_options))
    several = len(loaded) > 1
    for cluster, load_seconds in loaded:
        with reporting_early_interrupt(), observed(load_seconds) as progress:
            result = rounds.solve(
                cluster, scheduler=scheduler, topology=topology, progress=progress, **export, **search
            )
        plan, view = result.plan, printing.view_of(cluster.snapshot, () if several else instances)
        log_solved(plan)
        names = pod_names(view.shown(pod.pod for pod in plan.unschedulable))
        reported = "" if topology else BROKEN_GANGS
        printing.show(result, cluster, names, view, reported=reported, compact=several, several=several)
        if plan.stats.interrupted:
            exit_interrupted()
