"""Read the cluster of a scenario: an instance, files, inline objects, or sets of identical nodes."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from ...models.kubernetes.node import ZONE
from ...models.lifecycle.node_factory import HOST
from ..generators.objects import manifest
from ..manifests import parse_snapshot
from ..parsing.files import read_files
from ..traces.openb import replay_nodes

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping
    from datetime import datetime
    from pathlib import Path

    from ...models.kubernetes.features import FeatureGates
    from ...models.snapshot import Snapshot
    from ..parsing.field_reader import Section

_MAX_EQUAL_NODES: Final = 150_000
"""The largest `count` of a set of nodes. It only keeps a mistyped number from exhausting memory."""


@dataclass(frozen=True, slots=True)
class ClusterSource:
    """The source of a scenario's cluster.

    Attributes
    ----------
    paths : tuple of str
        Files and folders.
    objects : tuple of mapping
        Raw objects in addition to those of the files.
    is_instance : bool
        Whether the single path is an instance, which must not be empty.
    """

    paths: tuple[str, ...]
    objects: tuple[Mapping[str, Any], ...] = ()
    is_instance: bool = False

    def snapshot(
        self,
        *,
        name: str,
        contents: Iterable[tuple[str, bytes]] | None = None,
        extra_objects: Iterable[Mapping[str, Any]] = (),
        now: datetime | None = None,
        expand: bool = False,
        feature_gates: FeatureGates | None = None,
    ) -> Snapshot:
        """Read the cluster with some additional raw objects; otherwise as `parse_snapshot`.

        `contents` are the (name, content) pairs of the files, if the caller has already read them.
        """
        raw = [*self.objects, *extra_objects]
        return parse_snapshot(
            read_files(self.paths) if contents is None else contents,
            name=name,
            extra_objects=raw,
            allow_empty=bool(raw) or not self.is_instance,
            now=now,
            expand=expand,
            feature_gates=feature_gates,
        )


def read_cluster(section: Section, folder: Path, locate: Callable[[str], str]) -> ClusterSource:
    """Read the section `cluster`.

    Parameters
    ----------
    folder : Path
        The base of relative paths.
    locate : callable
        Maps an instance's name to its input.
    """
    instance, files = section.text("instance", ""), section.texts("files")
    objects = section.manifests("objects")
    if "" in files:
        raise section.error(
            f"files[{files.index('')}]", "is not a file or folder; use '.' for the scenario's folder"
        )
    if instance and (files or objects):
        raise section.error("instance", "cannot be combined with files or objects")
    nodes = [node for each in section.sections("nodes") for node in _equal_nodes(each)]
    if openb := section.text("openb", ""):
        nodes += replay_nodes(
            folder / openb, has_cards=section.choice("gpus", ("devices", "summed")) == "devices"
        )
    section.close()
    if instance and nodes:
        raise section.error("nodes", "cannot be added to an instance")
    if instance:
        return ClusterSource((locate(instance),), is_instance=True)
    return ClusterSource(tuple(str(folder / path) for path in files), (*objects, *nodes))


def _equal_nodes(section: Section) -> list[dict[str, Any]]:
    """Expand a set of equal nodes, distributed round-robin over zones, and in blocks over other domains."""
    number, prefix = section.integer("count", 1), section.text("name", "node")
    if number > _MAX_EQUAL_NODES:
        raise section.error("count", f"must be at most {_MAX_EQUAL_NODES}, not {number}")
    zones, labels = section.texts("zones"), section.strings("labels")
    allocatable, taints = section.mapping("allocatable"), section.list_of("taints")
    topology = section.section("topology")
    block_sizes = {str(key): topology.integer(key) for key in section.mapping("topology")}
    section.close()
    if 0 in block_sizes.values():
        raise section.error("topology", "must give each label a positive number of nodes per domain")
    if not allocatable:
        raise section.error("allocatable", "required")
    nodes = []
    for k in range(number):
        name = f"{prefix}-{k}"
        zone = {ZONE: zones[k % len(zones)]} if zones else {}
        domains = {key: f"{prefix}-{k // size}" for key, size in block_sizes.items()}
        nodes.append(node_manifest(name, {HOST: name, **zone, **domains, **labels}, taints, allocatable))
    return nodes


def node_manifest(
    name: str, labels: dict[str, str], taints: list[Any], allocatable: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the raw Node for a scenario's short form."""
    status = {"allocatable": {"pods": "110", **allocatable}}
    return manifest("Node", name, {"labels": labels}, spec={"taints": list(taints)}, status=status)
