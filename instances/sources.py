"""Decide which of a command's inputs form one cluster, and name such a cluster."""

import os
import shlex
from collections.abc import Sequence

from ..models.errors import KubestowError
from ..models.kubernetes.snapshot_info import SnapshotInfo
from ..models.notes import first_few
from . import catalogue
from .parsing.documents import read_documents
from .parsing.files import BufferedPipe, MemberName, read_files
from .parsing.objects import unroll
from .parsing.simulator_export import unwrap_export
from .written import can_read_again


def group_sources(arguments: Sequence[str], *, keep_unreadable: bool = False) -> list[tuple[str, ...]]:
    """Return the sources of each cluster: one each if all have nodes, and all together if at most one has.

    With `keep_unreadable`, a source that cannot be read is a cluster of its own, which will fail to load.

    Raises
    ------
    KubestowError
        If a source cannot be read, or has no nodes and could belong to several clusters.
    """
    if len(arguments) == 1:
        return [tuple(arguments)]
    sources, unreadable = [], []
    whole: list[str] = []
    partial: list[str] = []
    for source in arguments:
        try:
            if not can_read_again([catalogue.locate(source)]):
                source = BufferedPipe(source)
            (whole if _is_cluster(source) else partial).append(source)
        except KubestowError:
            if not keep_unreadable:
                raise
            unreadable.append(source)
        sources.append(source)
    if not partial:
        return [(source,) for source in sources]
    if len(whole) > 1:
        raise KubestowError(
            f"{partial[0]}: has no nodes, and could belong to any of {first_few(whole)}; "
            "pass one cluster's files at a time, or a folder for each cluster"
        )
    return [tuple(each for each in sources if each not in unreadable), *((each,) for each in unreadable)]


def _is_cluster(source: str) -> bool:
    """Whether a source has a Node, or is the snapshot of a live cluster that is scaled to zero."""
    for file, content in read_files([catalogue.locate(source)]):
        try:
            for number, document in enumerate(read_documents(file, content, in_slices=True), 1):
                for _, kind, version, raw in unroll(
                    file, unwrap_export(file, document), f"document {number}"
                ):
                    is_live = kind == SnapshotInfo.__name__ and raw.get("serverVersion")
                    if is_live or (kind, version) == ("Node", "v1"):
                        return True
        except KubestowError:
            if not isinstance(file, MemberName):  # the loader decides whether a member may be skipped
                raise
    return False


def joint_name(sources: Sequence[str]) -> str:
    """Return the name of a cluster, from which `sources_named` recovers its sources."""
    return str(sources[0]) if len(sources) == 1 else shlex.join(sources)


def sources_named(name: str) -> list[str]:
    """Return the sources of a cluster by its name; none if one of them is gone, or never was a file."""

    def exists(source: str) -> bool:
        return source in ("-", *catalogue.names()) or os.path.lexists(source)

    if exists(name):
        return [name]
    try:
        sources = shlex.split(name)
    except ValueError:
        return []
    return sources if all(map(exists, sources)) else []
