"""The command that writes what plays a part of a live cluster, or of a file: `kubestow snapshot`."""

from __future__ import annotations

from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING, Any

import click

from .group import INCOMPLETE, leave
from .help import Command
from .inputs import complete_instance, tell
from .live import cluster_options, target_of
from .printing import parse_namespace, warn_if_format
from .voice import news, note, progress_told, voice_options

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ..instances.live.fetch import Fetch
    from ..models.progress import ProgressListener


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
@click.argument("file", required=False, metavar="[FILE]", shell_complete=complete_instance)
@cluster_options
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
@voice_options
def take(file: str | None, namespace: str | None, anonymise: bool, output: str, **choices: Any) -> None:
    """Save a cluster's scheduling state to a file.

    Lists the resources that affect scheduling, with kubectl's credentials (docs/live.md). Exits with 1 if
    RBAC forbids listing one of them. Given a FILE, folder or bundled instance, reads that instead.
    """
    from ..instances import catalogue
    from ..instances.anonymous.secrets import without_secrets
    from ..instances.anonymous.snapshot import Anonymiser, anonymous
    from ..instances.raw_objects import raw_objects
    from ..reports.snapshot_file import snapshot_file

    warn_if_format(output)
    fetch: Fetch | None = None
    with ExitStack() as stack:
        objects: Iterable[dict[str, Any]]
        progress = stack.enter_context(progress_told())
        if file is None:
            fetch = stack.enter_context(_fetching(namespace or "", choices, progress.watch))
            objects = fetch.objects()
        else:
            _check_no_cluster(namespace, choices)
            objects = raw_objects(catalogue.locate(file), progress.watch)
        objects = without_secrets(objects)
        if anonymise:
            anonymiser = Anonymiser()
            objects = anonymous(objects, anonymiser, progress.watch)
        written = stack.enter_context(snapshot_file(output))
        for item in objects:
            written.add(item)
    news(f"{written.number} objects written")
    tell("snapshot", anonymiser.notes if anonymise else ())
    if fetch is not None:
        _tell(fetch.unserved, fetch.notes, fetch.forbidden)


@contextmanager
def _fetching(namespace: str, choices: Mapping[str, Any], watch: ProgressListener) -> Iterator[Fetch]:
    from ..instances.live.cluster import connected
    from ..instances.live.fetch import Fetch

    with connected(target_of(choices)) as cluster:
        yield Fetch(cluster.client, namespace, watch)


def _check_no_cluster(namespace: str | None, choices: Mapping[str, Any]) -> None:
    given = {"namespace": namespace, **choices}
    for name, value in given.items():
        if value:
            raise click.UsageError(f"--{name} requires a live cluster; omit it or the FILE")


def _tell(unserved: Sequence[str], notes: Sequence[str], forbidden: Sequence[str]) -> None:
    if unserved:
        note(f"the cluster does not serve {', '.join(unserved)}")
    tell("snapshot", notes)
    if forbidden:
        leave(INCOMPLETE, f"not in the snapshot: {', '.join(forbidden)}")
