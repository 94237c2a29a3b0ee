"""Load a study's instances from their origins: manifests, generators and traces.

An instance's input is hashed when the study is planned and again when it runs, and a run fails if the input
has changed.
"""

from __future__ import annotations

import hashlib
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

import orjson

from ..instances.generators.registry import generate
from ..instances.manifests import parse_snapshot, snapshot_of
from ..instances.parsing.files import read_files
from ..instances.scenarios.trace_rounds import objects_at, round_of
from ..instances.traces.openb import openb_objects, read_openb
from ..instances.traces.sktrace import opened
from ..instances.writing import snapshot_json
from ..models.errors import InputError, KubestowError
from ..models.extensions import attributed
from ..models.kubernetes.features import FeatureGates
from ..models.snapshot import Documents, Snapshot

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from ..instances.scenarios.cluster import ClusterSource
    from ..instances.traces.openb_options import OpenbOptions


Contents = tuple[tuple[str, bytes], ...]
"""The name and the bytes of each of some files; empty in an origin that reads them from disk."""


class Origin(Protocol):
    """Where an instance comes from."""

    def packed(self) -> Origin:
        """Return a copy that holds the contents of its files, for a worker on another machine."""

    def definition(self) -> dict[str, Any]:
        """Return the JSON value that identifies the instance, apart from its name and hash."""

    def load(self, name: str, gates: FeatureGates) -> tuple[Snapshot, str]:
        """Return the snapshot and the hash of its input.

        Raises
        ------
        InputError
            If it cannot be read.
        """


@dataclass(frozen=True)
class Instance:
    """One instance of a study.

    Attributes
    ----------
    name : str
        As written in the study file; for a generated one, the generator, arguments and seed.
    family : str
    origin : Origin
    digest : str
        SHA-256 of the input at planning time; empty if it is unreadable or generated.
    """

    name: str
    family: str
    origin: Origin
    digest: str = ""

    def definition(self) -> dict[str, Any]:
        """Return the JSON value that identifies the instance."""
        if isinstance(self.origin, Generated):
            return self.origin.definition()
        return {"name": self.name, "sha256": self.digest, **self.origin.definition()}


def resolve_path(file: str, path: str) -> str:
    """Resolve a path that is relative to the study file."""
    return str(Path(file).parent / path) if file != "-" else path


def existing_path(file: str, field: str, path: str) -> str:
    """Resolve a file or folder that a study file names, and require it to exist.

    Raises
    ------
    InputError
        If it does not exist.
    """
    resolved = resolve_path(file, path)
    if not Path(resolved).exists():
        raise InputError(file, "", field, f"{path}: no such file")
    return resolved


def digest_of(contents: Iterable[tuple[str, bytes]]) -> str:
    """Return the SHA-256 of the files' contents in order, ignoring their names."""
    return combined(hashlib.sha256(content).digest() for _, content in contents)


def combined(digests: Iterable[bytes]) -> str:
    """Return one hash for the SHA-256 of several files."""
    total = hashlib.sha256()
    for digest in digests:
        total.update(digest)
    return total.hexdigest()


@dataclass(frozen=True)
class Files:
    """A file or folder of manifests."""

    path: str
    contents: Contents = ()

    def packed(self) -> Origin:
        """See `Origin`."""
        return replace(self, contents=tuple(read_files([self.path])))

    def definition(self) -> dict[str, Any]:
        """Return an empty definition, because the name and hash identify the instance."""
        return {}

    def load(self, name: str, gates: FeatureGates) -> tuple[Snapshot, str]:
        """Read and parse the manifests."""
        contents = self.contents or tuple(read_files([self.path]))
        paths = () if self.contents else (str(Path(self.path).absolute()),)
        documents = Documents(paths, self.contents)
        snapshot = parse_snapshot(contents, name=name, expand=None, feature_gates=gates, documents=documents)
        return snapshot, digest_of(contents)


@dataclass(frozen=True)
class Generated:
    """A generated round; `arguments` are its parameters, including the seed."""

    generator: str
    arguments: tuple[tuple[str, int | float | str], ...]

    def packed(self) -> Origin:
        """See `Origin`."""
        return self

    def definition(self) -> dict[str, Any]:
        """Return generator and arguments."""
        return {"generate": self.generator, "with": dict(self.arguments)}

    def load(self, name: str, gates: FeatureGates) -> tuple[Snapshot, str]:
        """Generate the round and hash its objects."""
        arguments: dict[str, Any] = dict(self.arguments)
        objects = generate(self.generator, **arguments)
        return snapshot_of(objects, name=name, feature_gates=gates), digest_of([("", orjson.dumps(objects))])


@dataclass(frozen=True)
class OwnGenerated:
    """A round from a user's generator, whose source has the hash `digest`."""

    reference: str
    function: Callable[..., object]
    digest: str
    arguments: Mapping[str, object]

    def packed(self) -> Origin:
        """See `Origin`."""
        return self

    def definition(self) -> dict[str, Any]:
        """Return generator and arguments."""
        return {"generate": [self.reference, self.digest], "with": dict(self.arguments)}

    def load(self, name: str, gates: FeatureGates) -> tuple[Snapshot, str]:
        """Call the generator, and hash its objects."""
        _reject_gates(name, gates)
        result = attributed(f"generator {self.reference}", self.function)(**self.arguments)
        snapshot = getattr(result, "snapshot", result)
        if not isinstance(snapshot, Snapshot):
            raise KubestowError(
                f"generator {self.reference}: must return ks.cluster(...), not {type(result).__name__}"
            )
        return replace(snapshot, name=name), digest_of([("", snapshot_json(snapshot))])


@dataclass(frozen=True)
class Loaded:
    """A snapshot that a program has loaded, or the message of its failure to do so.

    Attributes
    ----------
    label : str
        Its name in the table of instances, which need not be unique.
    arguments : mapping
        The arguments of its generator that vary in the study.
    """

    snapshot: Snapshot | str
    label: str
    arguments: Mapping[str, int | float | str] = field(default_factory=dict)
    digest: str = ""

    def packed(self) -> Origin:
        """See `Origin`."""
        return self

    def definition(self) -> dict[str, Any]:
        """Return an empty definition, because the name and hash identify the instance."""
        return {}

    def load(self, name: str, gates: FeatureGates) -> tuple[Snapshot, str]:
        """Return the snapshot."""
        if isinstance(self.snapshot, str):
            raise KubestowError(self.snapshot)
        _reject_gates(name, gates)
        return self.snapshot, self.digest


def _reject_gates(name: str, gates: FeatureGates) -> None:
    if gates != FeatureGates():
        raise KubestowError(f"{name}: featureGates apply while a cluster is read; set them where it is built")


@dataclass(frozen=True)
class Openb:
    """The openb trace as one batch."""

    nodes: str
    pods: str
    options: OpenbOptions
    contents: Contents = ()

    def packed(self) -> Origin:
        """See `Origin`."""
        return replace(self, contents=read_openb(self.nodes, self.pods))

    def definition(self) -> dict[str, Any]:
        """Return the options."""
        return {"openb": asdict(self.options)}

    def load(self, name: str, gates: FeatureGates) -> tuple[Snapshot, str]:
        """Read the node and pod tables, and hash them in that order."""
        tables = self.contents or read_openb(self.nodes, self.pods)
        objects = openb_objects(tables[0], tables[1], self.options)
        return snapshot_of(objects, name=name, feature_gates=gates), digest_of(tables)


@dataclass(frozen=True)
class TraceOrigin:
    """A SimKube trace on a given cluster: its pods at time `at` (nanoseconds), or all of them if None."""

    path: str
    at: int | None
    cluster: ClusterSource
    trace: bytes | None = None
    contents: Contents = ()

    def packed(self) -> Origin:
        """See `Origin`."""
        with opened(Path(self.path)) as file:
            return replace(self, trace=file.read(), contents=tuple(read_files(self.cluster.paths)))

    def definition(self) -> dict[str, Any]:
        """Return the time and the cluster's inline settings."""
        return {"at": self.at, "objects": list(self.cluster.objects)}

    def load(self, name: str, gates: FeatureGates) -> tuple[Snapshot, str]:
        """Read the trace and the cluster, and hash them in that order."""
        contents = list(self.contents or read_files(self.cluster.paths))
        trace_objects = objects_at(Path(self.path), self.at, self.trace)
        snapshot = round_of(trace_objects, self.cluster, contents, self.path, gates)
        return replace(snapshot, name=name), trace_digest(trace_objects.digest, contents)


def trace_digest(trace: bytes, cluster: Iterable[tuple[str, bytes]]) -> str:
    """Return the hash of a trace and of the files of its cluster."""
    return combined([trace, *(hashlib.sha256(content).digest() for _, content in cluster)])
