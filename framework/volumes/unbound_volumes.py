"""Unbound PersistentVolumes, and the claims that they match.

A claim takes the smallest matching volume that the node can access, with ties broken by name. Volumes are
grouped by accessible nodes, so filtering a node checks only a few groups. A volume `v` is an index
into `Storage.volumes`, and a group `g` an index into `UnboundVolumes.nodes_of_group`.

Source: component-helpers storage/volume/pv_helpers.go (FindMatchingVolume).
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...models.kubernetes import storage as storage_api
from ..index.caches import Dependency, cached
from .storage import Storage, storage_of

if TYPE_CHECKING:
    from ...models.kubernetes.label_selectors import CompiledSelector
    from ...models.kubernetes.quantity import Quantity
    from ..definitions.arrays import Bools
    from ..index.cluster import Cluster

Groups = Mapping[int, tuple[int, ...]]
"""The volumes of each group that match some requirements, in order of preference."""


class VolumeRequirements(NamedTuple):
    """The requirements of an unbound claim that determine matching and provisioning.

    `sized` is whether the claim requests a size at all, and `attributes` names its VolumeAttributesClass.
    """

    storage_class: str
    size: Quantity
    sized: bool
    access_modes: frozenset[str]
    volume_mode: str
    attributes: str
    selector: CompiledSelector | None

    def accepts_reserved(self, volume: storage_api.PersistentVolume) -> bool:
        """Whether a volume reserved for the claim matches: large enough, with the same class and mode."""
        spec = volume.spec
        return (
            storage_api.class_of_volume(volume) == self.storage_class
            and storage_api.capacity_of(volume) >= self.size
            and spec.volume_mode == self.volume_mode
            and (spec.volume_attributes_class_name or "") == self.attributes
            and volume.metadata.deletion_timestamp is None
        )

    def accepts(self, volume: storage_api.PersistentVolume) -> bool:
        """Whether a volume that is not reserved matches the claim."""
        return (
            self.accepts_reserved(volume)
            and self.access_modes <= set(volume.spec.access_modes)
            and (self.selector is None or self.selector.matches(volume.metadata.labels))
        )


def requirements_of(storage: Storage, claim: storage_api.PersistentVolumeClaim) -> VolumeRequirements:
    """Return a claim's requirements."""
    spec = claim.spec
    return VolumeRequirements(
        storage_class=storage.class_of(claim),
        size=storage_api.requested(claim),
        sized="storage" in spec.resources.requests,
        access_modes=frozenset(spec.access_modes),
        volume_mode=spec.volume_mode,
        attributes=spec.volume_attributes_class_name or "",
        selector=None if spec.selector is None else spec.selector.compiled,
    )


class UnboundVolumes:
    """The volumes of a cluster that are bound to no claim.

    Attributes
    ----------
    nodes_of_group : list of bool[N]
        For each group, the nodes that can access its volumes.
    reserved : dict
        Claim's key to the volumes that are reserved for it (`claimRef`), in order of name.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._storage = storage_of(cluster)
        self.n_nodes = cluster.n_nodes
        self.nodes_of_group: list[Bools] = []
        self.reserved: dict[str, list[int]] = {}
        self._free: dict[str, list[tuple[int, int]]] = {}  # storage class -> (volume, its group)
        self._groups: dict[VolumeRequirements, Groups] = {}
        self._groups_by_node: list[list[int]] | None = None
        group_by_affinity: dict[Hashable, int] = {}
        for v, volume in enumerate(self._storage.volumes):
            claim = volume.spec.claim_ref
            if claim is not None:
                self.reserved.setdefault(f"{claim.namespace}/{claim.name}", []).append(v)
            elif volume.status.phase in (None, "Available"):
                affinity = volume.spec.node_affinity
                key = affinity.required.compiled if affinity and affinity.required else None
                group = group_by_affinity.setdefault(key, len(group_by_affinity))
                if group == len(self.nodes_of_group):
                    self.nodes_of_group.append(self._storage.nodes_of(v))
                self._free.setdefault(storage_api.class_of_volume(volume), []).append((v, group))

    @cached_property
    def rank(self) -> dict[int, int]:
        """The place of each volume of a group among all those, by size and then name."""
        free = (v for volumes in self._free.values() for v, _ in volumes)
        by_size = sorted(free, key=lambda v: (storage_api.capacity_of(self._storage.volumes[v]), v))
        return {v: place for place, v in enumerate(by_size)}

    def matching_volumes_by_group(self, requirements: VolumeRequirements) -> Groups:
        """Return the volumes that match some requirements, by group, smallest first."""
        by_group = self._groups.get(requirements)
        if by_group is None:
            volumes = self._storage.volumes
            matching = [
                (v, g)
                for v, g in self._free.get(requirements.storage_class, ())
                if requirements.accepts(volumes[v])
            ]
            matching.sort(key=lambda item: self.rank[item[0]])
            groups: dict[int, list[int]] = {}
            for v, g in matching:
                groups.setdefault(g, []).append(v)
            by_group = self._groups[requirements] = {g: tuple(members) for g, members in groups.items()}
        return by_group

    def groups_on(self, n: int) -> list[int]:
        """Return the groups whose volumes node n can access."""
        if self._groups_by_node is None:
            self._groups_by_node = [[] for _ in range(self.n_nodes)]
            for g, mask in enumerate(self.nodes_of_group):
                for node in np.flatnonzero(mask).tolist():
                    self._groups_by_node[node].append(g)
        return self._groups_by_node[n]

    def reserved_for(
        self, claim: storage_api.PersistentVolumeClaim, requirements: VolumeRequirements
    ) -> int | None:
        """Return the matching volume that is reserved for a claim; None if there is none."""
        volumes = self._storage.volumes
        for v in self.reserved.get(claim.key, ()):
            reference = volumes[v].spec.claim_ref
            uid = reference.uid if reference else ""
            same_claim = not uid or not claim.metadata.uid or uid == claim.metadata.uid
            if same_claim and requirements.accepts_reserved(volumes[v]):
                return v
        return None


@cached(Dependency.STRUCTURE, any_queue=True)
def unbound_volumes_of(cluster: Cluster) -> UnboundVolumes:
    """Return the unbound volumes of a cluster."""
    return UnboundVolumes(cluster)
