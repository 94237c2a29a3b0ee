"""The `exporter` command, which solves a cluster periodically and serves Prometheus metrics."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

import click

from .group import INTERRUPTED, exit_with, print_stderr, serving
from .help import Command
from .inputs import (
    input_options,
    read_search_options,
    require_one_cluster,
    search_options,
    several_instances,
    single_cluster,
)
from .live import live_options
from .stderr import flush_notes, status, verbosity_options

if TYPE_CHECKING:
    from ..api.clusters import Cluster

_DEFAULT_ADDRESS = "127.0.0.1:9899"

_MIN_INTERVAL, _MAX_INTERVAL = 1.0, 8760 * 3600.0
"""Seconds between two rounds: a second to a year."""


def _parse_interval(ctx: click.Context, param: click.Parameter, value: str) -> float:
    from ..models.kubernetes.base import parse_duration

    try:
        seconds = parse_duration(value)
    except ValueError as error:
        raise click.BadParameter(str(error)) from None
    if not _MIN_INTERVAL <= seconds <= _MAX_INTERVAL:
        raise click.BadParameter(f"{value!r} is out of range: use 1s to 8760h")
    return seconds


def _parse_address(ctx: click.Context, param: click.Parameter, value: str) -> tuple[str, int]:
    host, colon, port = value.rpartition(":")
    if not colon or not port.isascii() or not port.isdigit() or int(port) > 65535:
        raise click.BadParameter(f"{value!r} is not an address such as {_DEFAULT_ADDRESS} or :9899")
    return host.strip("[]") or "0.0.0.0", int(port)


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow exporter zone-spread-dead-end --once
  kubestow exporter --live --interval 5m --time-limit 120
  kubestow exporter --live --listen :9899
  kubestow exporter --live --once
""",
)
@several_instances
@click.option("--once", is_flag=True, help="Solve one round and print its metrics, instead of serving them.")
@click.option(
    "--interval",
    metavar="DURATION",
    default="5m",
    show_default=True,
    callback=_parse_interval,
    help="Time between the starts of two rounds, such as 30s, 5m or 1h.",
)
@click.option(
    "--listen",
    metavar="ADDRESS",
    default=_DEFAULT_ADDRESS,
    show_default=True,
    callback=_parse_address,
    help="The address to serve /metrics on; :PORT means all interfaces.",
)
@verbosity_options
@live_options
@search_options
@input_options
def exporter(
    instances: tuple[str, ...], once: bool, interval: float, listen: tuple[str, int], **cli_options: Any
) -> None:
    """Serve scheduling gaps as Prometheus metrics.

    Periodically reads the cluster or INSTANCE and solves it with both schedulers. After a failed round, the
    gauges keep their last values. SIGTERM stops the server with exit code 0.
    """
    from ..api.monitoring import Monitor

    def load() -> Cluster:
        cluster, _ = single_cluster(instances, cli_options)
        flush_notes()
        return cluster

    monitor = Monitor(load, read_search_options(cli_options))
    if not instances and not cli_options["live"]:
        raise click.UsageError("specify --live or an INSTANCE")
    if "-" in instances and not once:
        raise click.UsageError("standard input requires --once")
    require_one_cluster(instances, cli_options)  # usage errors come before the server starts
    if once:
        interrupted = monitor.round()
        click.echo(monitor.metrics.text(), nl=False)
        if interrupted:
            exit_with(INTERRUPTED, "interrupted; these metrics describe the best plan so far")
        return

    host, requested_port = listen
    port = monitor.listen(host, requested_port)
    url_host = f"[{host}]" if ":" in host else host  # IPv6 addresses need brackets
    status(f"metrics at http://{url_host}:{port}/metrics")
    with serving():
        monitor.repeat(interval, print_stderr, rest)


def rest(seconds: float) -> None:
    """Wait for the next round."""
    time.sleep(seconds)
