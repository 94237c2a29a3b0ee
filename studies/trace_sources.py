"""Expand the openb and SimKube traces that a study file names into instances.

openb is Alibaba's GPU cluster trace: one table of nodes and one of pods. A SimKube trace records a cluster's
workloads over time, and needs a cluster to run on. In all functions, `file` is the path of the study file.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Final

from ..instances import catalogue
from ..instances.parsing.field_reader import Section
from ..instances.parsing.files import read_files
from ..instances.scenarios.cluster import ClusterSource, read_cluster
from ..instances.scenarios.trace_rounds import scan
from ..instances.traces.openb import read_openb
from ..instances.traces.openb_options import OpenbOptions
from ..models.errors import KubestowError
from ..models.inputs.scenario import SECOND
from ..models.kubernetes.base import parse_duration
from .axes import with_arguments
from .origins import Instance, Openb, TraceOrigin, digest_of, existing_path, resolve_path, trace_digest

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..models.inputs.study_file import OpenbFiles, Source

_MAX_ROUNDS: Final = 10_000
"""The most rounds that `every` may produce; more suggest a typo."""


def instances_of_openb(source: Source, files: OpenbFiles, file: str, location: str) -> Iterator[Instance]:
    """Yield the trace as one batch, shuffled by each seed if seeds are given.

    Parameters
    ----------
    location : str
        The source's location in the study file.

    Raises
    ------
    KubestowError
        If a CSV file is missing or an option is invalid.
    """
    nodes = existing_path(file, f"{location}.openb.nodes", files.nodes)
    pods = existing_path(file, f"{location}.openb.pods", files.pods)
    shuffles: list[dict[str, str]] = [{}]
    if "seeds" in source.model_fields_set:
        if "shuffle" in source.arguments:
            raise KubestowError("must specify seeds or shuffle, not both")
        shuffles = [{"shuffle": str(seed)} for seed in source.seeds]
    digest = digest_of(read_openb(nodes, pods))
    for arguments in source.combinations():
        for shuffle in shuffles:
            settings = {name: _option_text(value) for name, value in arguments.items()} | shuffle
            origin = Openb(nodes, pods, OpenbOptions.of(settings.items()))
            name = with_arguments(f"{files.pods} on {files.nodes}", settings)
            yield Instance(name, source.family or files.pods, origin, digest)


def instances_of_trace(source: Source, trace: str, file: str, location: str) -> Iterator[Instance]:
    """Yield the trace's pods at each time, or all its pods.

    Parameters
    ----------
    location : str
        The source's location in the study file.

    Raises
    ------
    KubestowError
        If the trace or its cluster cannot be read, or a time is beyond the trace.
    """
    path = existing_path(file, f"{location}.trace", trace)
    cluster, suffix = _cluster(source, file, location)
    scanned = scan(Path(path))
    contents = list(read_files(cluster.paths))
    cluster.snapshot(name=file, contents=contents)  # validates the objects
    digest = trace_digest(scanned.digest, contents)
    for timestamp in _times(source, scanned.end):
        time_suffix = "" if timestamp is None else f" at {_seconds(timestamp)}"
        yield Instance(
            f"{trace}{suffix}{time_suffix}",
            source.family or trace,
            TraceOrigin(path, timestamp, cluster),
            digest,
        )


def _option_text(value: bool | int | float | str) -> str:
    """Return a value as the command line spells it."""
    return str(value).lower() if isinstance(value, bool) else str(value)


def _cluster(source: Source, file: str, location: str) -> tuple[ClusterSource, str]:
    """Return a trace's cluster, and its label in instance names."""
    if isinstance(source.cluster, str):
        path = resolve_path(file, source.cluster)
        located = path if Path(path).exists() else catalogue.locate(source.cluster)
        return ClusterSource((located,)), f" on {source.cluster}"
    section = Section(file, f"{location}.cluster", source.cluster)
    folder = Path(file).parent if file != "-" else Path()
    cluster = read_cluster(section, folder, lambda name: _locate(folder, name))
    nodes = sum(item.get("kind") == "Node" for item in cluster.objects)
    names = [Path(path).name for path in cluster.paths]
    if nodes:
        names.append("1 node" if nodes == 1 else f"{nodes} nodes")
    label = f" on {', '.join(names)}" if names else ""
    return cluster, label


def _locate(folder: Path, name: str) -> str:
    path = folder / name
    return str(path) if path.exists() else catalogue.locate(name)


def _times(source: Source, end: int) -> list[int | None]:
    """Return the times at which a trace is sampled; `[None]` means the whole trace as one batch."""
    if source.every is not None:
        step = _nanoseconds(source.every)
        if step <= 0:
            raise KubestowError("every: must be longer than 0s")
        if end // step >= _MAX_ROUNDS:
            raise KubestowError(
                f"every: {source.every} gives {end // step + 1} rounds of {_seconds(end)}; the limit "
                f"is {_MAX_ROUNDS}"
            )
        return list(range(0, end + 1, step))
    times = [_nanoseconds(each) for each in source.at]
    for text, timestamp in zip(source.at, times, strict=True):
        if timestamp > end:
            raise KubestowError(f"at: {text} is after the end of the trace, {_seconds(end)}")
    return [*times] or [None]


def _nanoseconds(text: str) -> int:
    return round(parse_duration(text) * SECOND)


def _seconds(time: int) -> str:
    return f"{time / SECOND:.9f}".rstrip("0").rstrip(".") + "s"
