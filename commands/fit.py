"""The `fit` command, which counts how many more copies of a pod or gang fit."""

from __future__ import annotations

from typing import Any

import click

from .group import INTERRUPTED, exit_with
from .help import Command
from .inputs import (
    input_options,
    limits_of,
    operation,
    reject_repeated_stdin,
    search_options,
    several_instances,
)
from .live import live_options
from .printing import Printing, printing


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow fit zone-spread-dead-end --pod shop/web-5
  kubestow fit cluster.yaml --pod web.yaml --count 20
  kubestow fit cluster.yaml --pod web.yaml --evict --max-violations 0
  kubestow fit cluster.yaml --pod gang.yaml --ignore-pending -o json
  kubestow fit --live --pod web.yaml
""",
)
@several_instances
@click.option(
    "--pod",
    "template",
    metavar="FILE|POD",
    required=True,
    help="A Pod or workload in a file (a gang with its PodGroup), or in the INSTANCE: web-0, deploy/web.",
)
@click.option(
    "--count", type=click.IntRange(min=1), metavar="N", help="Stop at N copies.  [default: as many as fit]"
)
@click.option(
    "--evict", is_flag=True, help="Allow preemption of lower-priority pods, within the eviction limits."
)
@click.option("--ignore-pending", is_flag=True, help="Ignore the pending pods in the input.")
@printing("wide", "name", "json", "yaml", names_help="the nodes that receive copies")
@search_options
@live_options
@input_options
def fit(
    instances: tuple[str, ...],
    template: str,
    count: int | None,
    evict: bool,
    ignore_pending: bool,
    printing: Printing,
    **cli_options: Any,
) -> None:
    """Count how many more copies of a pod or gang fit.

    Shows the maximum, the number that kube-scheduler reaches, and why the next copy does not fit. Pending
    pods of the same or a higher priority come first. No pod is evicted without --evict.
    """
    from ..api import rounds

    if limits_of(cli_options).evictions == 0 and evict:
        raise click.UsageError("--evict and --no-evictions cannot be combined")
    reject_repeated_stdin([*instances, template])
    with operation(instances, cli_options) as (cluster, search):
        result = rounds.fit(
            cluster, template, most=count, evict=evict, ignore_pending=ignore_pending, **search
        )
    printing.show(result, cluster, (f"node/{node.node}" for node in result.fit.optimal.nodes))
    if result.fit.stats.interrupted:
        exit_with(INTERRUPTED, "interrupted; this was the best answer so far")
