"""The storage objects of a cluster by name: claims, volumes, classes, and CSI node information.

Sources: component-helpers storage/volume/pv_helpers.go and helpers.go; kube-scheduler 1.34.1
plugins/volumebinding/binder.go.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...models.kubernetes import storage
from ...models.kubernetes.annotations import BIND_COMPLETED
from ..index.caches import Dependency, cached
from ..index.node_selection import requirement_mask, selector_mask

if TYPE_CHECKING:
    from ...models.kubernetes.label_selectors import CompiledNodeSelector, CompiledTerm
    from ..definitions.arrays import Bools
    from ..index.cluster import Cluster


class Storage:
    """The storage objects of one cluster.

    Attributes
    ----------
    claims : dict
        `namespace/name` to claim.
    volumes : tuple of PersistentVolume
        In order of name, so that ties between equal volumes go to the smallest name.
    volume_number : dict
        Name to place in `volumes`.
    classes : dict
        Name to storage class.
    drivers : dict
        CSI driver's name to whether it publishes its storage capacity.
    capacities : dict
        The free storage that each storage class's driver reports, by class name.
    """

    def __init__(self, cluster: Cluster) -> None:
        snapshot = cluster.snapshot
        self._cluster = cluster
        self.claims = dict(snapshot.volume_claims_by_key)
        names = sorted(snapshot.volumes_by_name)
        self.volumes = tuple(map(snapshot.volumes_by_name.__getitem__, names))
        self.volume_number = {name: v for v, name in enumerate(names)}
        self.classes: dict[str, storage.StorageClass] = {item.name: item for item in snapshot.storage_classes}
        self.drivers = {driver.name: driver.spec.storage_capacity for driver in snapshot.csi_drivers}
        self.capacities: dict[str, list[storage.CSIStorageCapacity]] = {}
        for capacity in snapshot.csi_storage_capacities:
            self.capacities.setdefault(capacity.storage_class_name, []).append(capacity)
        self._default_class = storage.default_storage_class(snapshot.storage_classes) if self.classes else ""
        self._nodes: dict[int, Bools] = {}

    def class_of(self, claim: storage.PersistentVolumeClaim) -> str:
        """Return the name of a claim's storage class, empty for none."""
        return storage.class_of_claim(claim, self._default_class)

    def waits_for_consumer(self, claim: storage.PersistentVolumeClaim) -> bool:
        """Whether the scheduler is to bind a claim, once a pod needs it (WaitForFirstConsumer)."""
        storage_class = self.classes.get(self.class_of(claim))
        return storage_class is not None and storage_class.volume_binding_mode == "WaitForFirstConsumer"

    def nodes_of(self, v: int) -> Bools:
        """Return the nodes that can access volume number v; bool[N], shared between equal affinities."""
        mask = self._nodes.get(v)
        if mask is None:
            affinity = self.volumes[v].spec.node_affinity
            required = affinity.required if affinity else None
            mask = self._nodes[v] = reachable(self._cluster, None if required is None else required.compiled)
        return mask


@cached(Dependency.STRUCTURE, any_queue=True)
def storage_of(cluster: Cluster) -> Storage:
    """Return the storage objects of a cluster."""
    return Storage(cluster)


def is_bound(claim: storage.PersistentVolumeClaim) -> bool:
    """Whether a claim is bound for good: it names its volume, and the binding is complete."""
    return bool(claim.spec.volume_name) and BIND_COMPLETED in claim.metadata.annotations


@cached(Dependency.NODES)
def reachable(cluster: Cluster, selector: CompiledNodeSelector | None) -> Bools:
    """Return the nodes that match a volume's node affinity; bool[N], shared between equal affinities.

    Only labels are compared: upstream passes a node without a name, which ignores conditions on fields.
    """
    if selector is None:
        return np.ones(cluster.n_nodes, dtype=np.bool_)
    if not any(term.fields for term in selector.terms):
        return selector_mask(cluster, selector)
    mask = np.zeros(cluster.n_nodes, dtype=np.bool_)
    for term in selector.terms:
        mask |= _labels_only(cluster, term)
    return mask


def _labels_only(cluster: Cluster, term: CompiledTerm) -> Bools:
    if term.unparsable or not (term.labels or term.fields):
        return np.zeros(cluster.n_nodes, dtype=np.bool_)
    mask = np.ones(cluster.n_nodes, dtype=np.bool_)
    for item in term.labels:
        mask &= requirement_mask(cluster, item)
    return mask
