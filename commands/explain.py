"""The `explain` command, which explains why one pod or all pods are pending."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import click
from click.core import ParameterSource

from .group import INTERRUPTED, exit_with
from .help import Command
from .inputs import (
    complete_pending_pod,
    input_options,
    limits_of,
    names_one_input,
    search_keywords,
    search_options,
    single_cluster,
)
from .live import live_options
from .options import was_given
from .plugin import is_kubectl_plugin
from .printing import Printing, pod_names, printing
from .stderr import delayed_status, observed

_SEARCH_OPTIONS: Final = ("time_limit", "workers", "seed", "prefer", "engine", "dask")


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow explain why-four-wait
  kubestow explain zone-spread-dead-end web-5
  kubestow explain zone-spread-dead-end -n shop web-5 -o wide
  kubestow explain cluster.yaml shop/web-5 -o json
  kubestow explain cluster.yaml shop/web-5 --alone
  kubestow explain guard-service promo-0 --why
  kubestow explain zone-spread-dead-end web-5 --why --headline
  kubestow explain rack-gang-dead-end train --why -o json
  kubestow explain why-four-wait render --why --cores 3
  kubestow explain --live shop/web-5
  kubestow snapshot | kubestow explain - shop/web-5
""",
)
@click.argument("instances", nargs=-1, metavar="INSTANCE", shell_complete=complete_pending_pod)
@click.argument("pod", metavar="[POD]", required=False, shell_complete=complete_pending_pod)
@click.option("--alone", is_flag=True, help="Schedule the pod before all other pending pods.")
@click.option(
    "--why",
    is_flag=True,
    help="Prove whether any plan can place the pod or pod group, and at what cost.",
)
@click.option(
    "--headline",
    is_flag=True,
    help="With --why: stop at the verdict, without computing the cost to other pods.",
)
@click.option(
    "--cores",
    metavar="N",
    type=click.IntRange(min=1),
    help="With --why: find up to N minimal sets of blocking rules.  [default: 1]",
)
@printing(
    *("wide", "name", "json", "yaml"),
    names_help="feasible nodes, best first; without POD, unscheduled pods",
    namespace_help="The namespace of POD; without POD, show only its pods.",
)
@live_options
@search_options
@input_options
def explain(
    instances: tuple[str, ...],
    pod: str | None,
    alone: bool,
    why: bool,
    headline: bool,
    cores: int | None,
    printing: Printing,
    **cli_options: Any,
) -> None:
    """Explain why pods are pending.

    Without POD, groups all pods that kube-scheduler leaves pending by root cause, with the deciding
    numbers and a verified fix. The time limit is then 10 seconds by default.

    POD is NAME, NAMESPACE/NAME or TYPE/NAME, such as deploy/web. The pod is tried at its turn in the queue.
    For each node, the output lists the rejecting filters, the shortfall and the preemption victims.
    With --why, the answer covers all possible plans and includes a proof.
    """
    # click always assigns the last argument to POD, even if only an INSTANCE was given.
    if pod is not None and _is_input(pod, instances, cli_options):
        instances, pod = (*instances, pod), None
    if pod is None:
        for option, used in (
            ("--why", why),
            ("--alone", alone),
            ("--headline", headline),
            ("--cores", cores),
        ):
            if used:
                raise click.UsageError(f"{option} requires one INSTANCE and one POD, in this order")
        _summarise(instances, printing, cli_options)
        return
    if not names_one_input(instances, cli_options):
        raise click.UsageError("expected one INSTANCE and one POD, in this order, or an existing INSTANCE")
    if why:
        if alone:
            raise click.UsageError("--why and --alone cannot be combined")
        _prove(instances, pod, printing, cli_options, headline=headline, cores=cores or 1)
        return
    for option, used in (("--headline", headline), ("--cores", cores)):
        if used:
            raise click.UsageError(f"{option} requires --why")
    _explain_pod(instances, pod, printing, cli_options, alone=alone)


def _prove(
    instances: tuple[str, ...],
    pod: str,
    printing: Printing,
    cli_options: dict[str, Any],
    *,
    headline: bool,
    cores: int,
) -> None:
    """Prove whether any plan places a pod or group, which is the command's mode with --why."""
    from ..api import rounds

    search = search_keywords(cli_options)
    cluster, _ = single_cluster(instances, cli_options)
    name = rounds.pod_key(cluster, pod, printing.namespace) if printing.namespace else pod
    with delayed_status() as announce, observed(announce=announce) as progress:
        result = rounds.why(cluster, name, headline=headline, cores=cores, progress=progress, **search)
    view = replace(printing, namespace=None).view_of(cluster.snapshot, instances)
    nodes = sorted(set(result.document.get("placed", {}).values()))
    printing.show(result, cluster, (f"node/{node}" for node in nodes), view)
    if result.document.get("interrupted"):
        exit_with(INTERRUPTED, "interrupted; this was the best answer so far")


def _explain_pod(
    instances: tuple[str, ...], pod: str, printing: Printing, cli_options: dict[str, Any], *, alone: bool
) -> None:
    """Show kube-scheduler's verdict on every node for one pod, which is the command's mode without --why."""
    from ..api import rounds

    limits = limits_of(cli_options)
    for name in _SEARCH_OPTIONS:
        if click.get_current_context().get_parameter_source(name) is ParameterSource.COMMANDLINE:
            raise click.UsageError(f"--{name.replace('_', '-')} requires --why")
    cluster, _ = single_cluster(instances, cli_options)
    name = rounds.pod_key(cluster, pod, printing.namespace)
    with observed() as progress:
        result = rounds.explain(cluster, name, alone=alone, limits=limits, progress=progress)
    names = (f"node/{node['node']}" for node in result.document["nodes"] if node["fits"])
    printing.show(
        result, cluster, names, replace(printing, namespace=None).view_of(cluster.snapshot, instances)
    )


def _is_input(last: str, others: tuple[str, ...], cli_options: dict[str, Any]) -> bool:
    """Whether the last argument names an input instead of a pod."""
    from ..instances import catalogue

    if cli_options["input_format"] != "manifests":
        return len(others) == 1  # openb takes two files
    if cli_options["live"]:
        return False
    if last == "-" or last.endswith((".yaml", ".yml", ".json", ".gz", ".xz", ".bz2", ".zst")):
        return True
    if others:  # a file or folder may have the name of a pod
        return "/" in last and Path(last).exists()
    if Path(last).is_file():
        return True
    return not is_kubectl_plugin() and (Path(last).exists() or last in catalogue.names())


def _summarise(instances: tuple[str, ...], printing: Printing, cli_options: dict[str, Any]) -> None:
    """Explain all pending pods, which is the command's mode without POD."""
    from ..api import rounds

    search = search_keywords(cli_options)
    if not was_given("time_limit"):
        del search["time_limit"]  # `rounds.pending` has a shorter default than the option
    cluster, _ = single_cluster(instances, cli_options)
    with observed() as progress:
        result = rounds.pending(cluster, progress=progress, **search)
    view = printing.view_of(cluster.snapshot, instances)
    pods = view.shown(pod for cause in result.summary.causes for pod in cause.pods)
    printing.show(result, cluster, pod_names(pods), view)
    if result.summary.interrupted:
        exit_with(INTERRUPTED, "interrupted; this was the best answer so far")
