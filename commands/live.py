"""Options that select a live cluster."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from .options import options
from .plugin import is_kubectl_plugin

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..instances.live.cluster import Target

cluster_options = options(
    click.option("--context", metavar="NAME", help="The kubeconfig context.  [default: the current one]"),
    click.option("--kubeconfig", metavar="FILE", help="The kubeconfig file.  [default: as kubectl]"),
)
kinds_option = click.option(
    "--kinds",
    metavar="FILE",
    help="Also list the kinds that this file's WorkloadKind objects describe (docs/input.md).",
)
live_options = options(
    click.option(
        "--live",
        is_flag=True,
        help="Read kubectl's current cluster instead of files (docs/live.md).",
    ),
    cluster_options,
    kinds_option,
)


def wants_live(arguments: Sequence[str], cli_options: Mapping[str, Any]) -> bool:
    """Whether to read the live cluster, which is the kubectl plugin's default.

    Raises
    ------
    click.UsageError
        If the options contradict each other, or the arguments.
    """
    if "live" not in cli_options:
        return False
    if cli_options["live"] or (
        is_kubectl_plugin() and not arguments and cli_options["input_format"] == "manifests"
    ):
        if arguments:
            raise click.UsageError("--live and an INSTANCE cannot be combined")
        if cli_options["input_format"] != "manifests":
            raise click.UsageError(f"--live and --format {cli_options['input_format']} cannot be combined")
        return True
    reject_options_without_live(cli_options)
    return False


def reject_options_without_live(cli_options: Mapping[str, Any]) -> None:
    """Refuse --context, --kubeconfig and --kinds without --live."""
    for name in ("context", "kubeconfig", "kinds"):
        if cli_options.get(name) and not cli_options["live"]:
            raise click.UsageError(f"--{name} requires --live")


def target_of(cli_options: Mapping[str, Any]) -> Target:
    """Return the selected context and kubeconfig."""
    from ..instances.live.cluster import Target

    return Target(
        cli_options["context"] or "", cli_options["kubeconfig"] or "", cli_options.get("kinds") or ""
    )
