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
from ..instances.saved_objects import raw_objects
from ..models.errors import KubestowError
from ..reports.files.manifests import format_of, prepare_folder, write_manifests
from ..reports.files.snapshot_file import snapshot_file
from ..runtime.progress import ProgressListener


class Saved(NamedTuple):
    """The number of objects in a written snapshot, and what the snapshot lacks.

    `unserved` lists the resources that the API server does not have, and `forbidden` the modelled ones that
    the user may not list.
    """

    objects: int
    notes: Sequence[str]
    unserved: Sequence[str] = ()
    forbidden: Sequence[str] = ()


def save_snapshot(
    source: Sequence[str] | Target,
    output: str,
    namespace: str,
    watch: ProgressListener,
    *,
    anonymise: bool,
    force: bool = False,
) -> Saved:
    """Write the scheduling state of a live cluster or of some files, without secrets.

    `force` lets the output replace an input, and keep the names that cannot be anonymised.
    """
    reader, anonymiser = None, Anonymiser()
    with ExitStack() as stack:
        if isinstance(source, Target):
            kinds = source.workload_kinds()
            reader = ClusterReader(
                stack.enter_context(connected(source)).client, namespace, watch, kinds=kinds
            )
            objects = without_secrets(reader.objects())
        else:
            objects = without_secrets(raw_objects(*map(catalogue.locate, source), listener=watch))
        items = anonymous(objects, anonymiser, watch) if anonymise else objects
        writer = stack.enter_context(snapshot_file(output, force=force))
        for item in items:
            writer.add(item)
        if anonymiser.notes and not force:
            raise KubestowError(f"--anonymise: {anonymiser.notes[0]}; pass --force to write them as they are")
    notes = anonymiser.notes if anonymise else ()
    if reader is None:
        return Saved(writer.number, notes)
    return Saved(writer.number, (*notes, *reader.notes, *reader.warnings), reader.unserved, reader.forbidden)


def save_generated(
    family: str,
    seeds: int | range,
    parameters: Mapping[str, Any],
    output: str,
    file_format: str | None,
    watch: ProgressListener,
    *,
    force: bool,
) -> list[Path]:
    """Write one instance to a file, or a range of seeds to a folder; return the folder's new files."""
    if isinstance(seeds, int):
        write_manifests(
            generate(family, seeds, **parameters), output, file_format or format_of(output), watch
        )
        return []
    files = [Path(output, f"{family}-{seed}.{file_format or 'yaml'}") for seed in seeds]
    prepare_folder(Path(output), [file.name for file in files], force)
    for number, file in enumerate(files):
        watch("writing: files", number, len(files))
        write_manifests(generate(family, seeds[number], **parameters), str(file), file_format or "yaml")
    return files
