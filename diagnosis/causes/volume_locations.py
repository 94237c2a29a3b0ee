"""Find where a PersistentVolume is accessible."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ...framework.index.caches import Dependency, cached
from ...framework.index.shortfalls import format_condition
from ...framework.volumes.claims import claims_of
from ...framework.volumes.migration import translated_affinity
from ...framework.volumes.pod_volumes import uses_of
from ...framework.volumes.storage import storage_of
from ...framework.volumes.zones import zones_of
from ...models.kubernetes.label_selectors import CompiledNodeSelector, CompiledTerm, requirement
from ...models.kubernetes.node import HOSTNAME
from .facts import fact
from .similar_labels import NODE_KEYS, ZONE_KEYS, short_name, similar_labels

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.label_selectors import Requirement
    from ...models.kubernetes.storage import PersistentVolume
    from ...models.pending import Fact


class Location(NamedTuple):
    """The `nodes` that reach a volume, that rule as a `selector`, and whether it names a node or a zone."""

    selector: str
    is_node: bool
    volume: PersistentVolume
    nodes: CompiledNodeSelector


def location_of(volume: PersistentVolume) -> str:
    """Return a volume's node affinity, or else its zone labels, as a selector; empty if it has neither."""
    return _formatted(_nodes_of(volume))


def locations_of(cluster: Cluster, i: int) -> list[Location]:
    """Return the locations of pod i's bound volumes, except of those that every node reaches."""
    storage, locations = storage_of(cluster), []
    for use in uses_of(cluster).of(i).claims:
        claim = storage.claims.get(use.key)
        if claim is None or (v := storage.volume_number.get(claim.spec.volume_name or "")) is None:
            continue
        volume, nodes = storage.volumes[v], _nodes_of(storage.volumes[v])
        if (storage.nodes_of(v) & ~claims_of(cluster).accessible_nodes(v)).any():  # by a migration to CSI
            nodes = translated_affinity(volume) or nodes
        if selector := _formatted(nodes):
            is_node = any(_identifies_nodes(cluster, item.key) for item in _required_values(nodes))
            locations.append(Location(selector, is_node, volume, nodes))
    return locations


@cached(Dependency.NODES, key=lambda _cluster, location: location.selector)
def lack_of_nodes(cluster: Cluster, location: Location) -> Fact | None:
    """Return why no node is in a location: there is none, or it has other labels. None if one is."""
    if any(location.nodes.matches(node.metadata.labels, node.name) for node in cluster.nodes):
        return None
    for item in _required_values(location.nodes):
        for similar in similar_labels(cluster, item.key, item.values):
            labels = {**similar.node.metadata.labels, item.key: similar.value}
            if location.nodes.matches(labels, similar.node.name):
                return similar.fact("volume-hostname" if item.key == HOSTNAME else "volume-label")
    if location.is_node:
        return fact("absent-volume-node", location.selector)
    return fact("empty-zone", location=location.selector)


def _nodes_of(volume: PersistentVolume) -> CompiledNodeSelector:
    if (affinity := volume.spec.node_affinity) and affinity.required:
        return affinity.required.compiled
    zones = (requirement(key, "In", tuple(sorted(places))) for key, places in zones_of(volume))
    return CompiledNodeSelector((CompiledTerm(labels=tuple(zones)),))


def _formatted(nodes: CompiledNodeSelector) -> str:
    return " or ".join(",".join(map(format_condition, (*term.labels, *term.fields))) for term in nodes.terms)


def _required_values(nodes: CompiledNodeSelector) -> list[Requirement]:
    return [item for term in nodes.terms for item in (*term.labels, *term.fields) if item.operator == "In"]


@cached(Dependency.NODES)
def _identifies_nodes(cluster: Cluster, key: str) -> bool:
    """Whether a key has a value for each node, by its name or because its values are the nodes' names."""
    if short_name(key) in (*NODE_KEYS, *ZONE_KEYS):
        return short_name(key) in NODE_KEYS
    labelled = [node for node in cluster.nodes if key in node.metadata.labels]
    return bool(labelled) and all(node.metadata.labels[key] == node.name for node in labelled)
