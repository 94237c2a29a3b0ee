"""Write clusters to files: snapshots and generated instances."""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any, NamedTuple

from ..instances import catalogue
from ..instances.anonymous.secrets import without_secrets
from ..instances.anonymous.snapshot import Anonymiser, anonymous
from ..instances.generators.registry import generate
from ..instances.live.cluster import Target, connected
from ..instances.live.fetch import ClusterReader
from ..instances.parsing.raw_objects import raw_objects
from ..models.progress import ProgressListener
from ..reports.files.manifests import form_of, prepare_folder, write_manifests
from ..reports.files.snapshot_file import snapshot_file


class Saved(NamedTuple):
    """The size of a snapshot, and the resources that it lacks."""

    objects: int
    notes: Sequence[str]
    unserved: Sequence[str] = ()
    forbidden: Sequence[str] = ()


def save_snapshot(
    source: str | Target, output: str, namespace: str, watch: ProgressListener, *, anonymise: bool
) -> Saved:
    """Write the scheduling state of a live cluster or an instance, without secrets."""
    fetch, anonymiser = None, Anonymiser()
    with ExitStack() as stack:
        if isinstance(source, Target):
            kinds = source.workload_kinds()
            fetch = ClusterReader(
                stack.enter_context(connected(source)).client, namespace, watch, kinds=kinds
            )
            objects = without_secrets(fetch.objects())
        else:
            objects = without_secrets(raw_objects(catalogue.locate(source), watch))
        items = anonymous(objects, anonymiser, watch) if anonymise else objects
        written = stack.enter_context(snapshot_file(output))
        for item in items:
            written.add(item)
    notes = anonymiser.notes if anonymise else ()
    if fetch is None:
        return Saved(written.number, notes)
    return Saved(written.number, (*notes, *fetch.notes), fetch.unserved, fetch.forbidden)


def save_generated(
    family: str,
    seeds: int | range,
    knobs: Mapping[str, Any],
    output: str,
    form: str | None,
    watch: ProgressListener,
    *,
    force: bool,
) -> list[Path]:
    """Write one instance to a file, or a range of seeds to a folder; return the folder's new files."""
    if isinstance(seeds, int):
        write_manifests(generate(family, seeds, **knobs), output, form or form_of(output), watch)
        return []
    files = [Path(output, f"{family}-{seed}.{form or 'yaml'}") for seed in seeds]
    prepare_folder(Path(output), [file.name for file in files], force)
    for number, file in enumerate(files):
        watch("writing: files", number, len(files))
        write_manifests(generate(family, seeds[number], **knobs), str(file), form or "yaml")
    return files
