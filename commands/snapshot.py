"""The `snapshot` command, which saves a cluster's scheduling state to a file."""

from __future__ import annotations

from typing import Any

import click

from .group import INCOMPLETE, exit_with
from .help import Command
from .inputs import complete_instance, stdin_once, write_notes
from .live import cluster_options, kinds_option, target_of
from .printing import parse_namespace, reject_format_as_file
from .stderr import note, progress_display, status, verbosity_options


@click.command(
    "snapshot",
    cls=Command,
    epilog="""\b
Examples:
  kubestow snapshot zone-spread-dead-end --anonymise
  kubestow snapshot -o monday.json.gz
  kubestow snapshot --context prod -o prod.json.gz
  kubestow snapshot -n shop -o shop.json
  kubestow snapshot --anonymise -o to-share.json.gz
  kubestow snapshot cluster.yaml --anonymise -o to-share.json
  kubestow snapshot | kubestow compare -
""",
)
@click.argument("files", nargs=-1, metavar="[FILE]...", callback=stdin_once, shell_complete=complete_instance)
@cluster_options
@kinds_option
@click.option(
    "-n",
    "--namespace",
    metavar="NAME",
    callback=parse_namespace,
    help="List only this namespace; capacity used by other namespaces then appears free.  [default: all]",
)
@click.option(
    "--anonymise",
    is_flag=True,
    help="Replace names so that the file can be shared. Scheduling results are unchanged.",
)
@click.option(
    "-o",
    "--output",
    "--output-file",
    metavar="FILE",
    default="-",
    show_default=True,
    help="Output file (.gz to compress), or `-` for standard output.",
)
@click.option(
    "--force", is_flag=True, help="Write even over an input, or with names that cannot be anonymised."
)
@verbosity_options
def take(
    files: tuple[str, ...],
    namespace: str | None,
    anonymise: bool,
    output: str,
    force: bool,
    **cli_options: Any,
) -> None:
    """Save a cluster's scheduling state to a file.

    Lists the resources that affect scheduling, with kubectl's credentials (docs/live.md). Exits with 1 if
    RBAC forbids listing a modelled one. Given files, folders or a bundled instance, reads those instead.
    """
    from ..api.saving import save_snapshot

    reject_format_as_file(output)
    for name, value in {"namespace": namespace, **cli_options}.items():
        if value and files:
            raise click.UsageError(f"--{name} requires a live cluster; omit it or the FILE")
    source = files or target_of(cli_options)
    with progress_display() as progress:
        saved = save_snapshot(
            source, output, namespace or "", progress.watch, anonymise=anonymise, force=force
        )
    status(f"{saved.objects} objects written")
    if saved.unserved:
        note(f"the cluster does not serve {', '.join(saved.unserved)}")
    write_notes("snapshot", saved.notes)
    if saved.forbidden:
        exit_with(INCOMPLETE, f"not in the snapshot: {', '.join(saved.forbidden)}")
