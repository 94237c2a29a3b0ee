"""The nodes for which a claim can be provisioned, by class topology and storage capacity.

Claims do not consume reported capacity, which only the driver updates, so this is constant in a round.

Source: kube-scheduler 1.34.1 plugins/volumebinding/binder.go (checkVolumeProvisions, hasEnoughCapacity).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.kubernetes import storage as storage_api
from ...models.kubernetes.label_selectors import (
    CompiledNodeSelector,
    CompiledSelector,
    CompiledTerm,
    compile_requirements,
    requirement,
)
from ...models.kubernetes.quantity import unit_ceil
from ..index.caches import Dependency, cached
from ..index.node_selection import requirement_mask, selector_mask
from .storage import Storage, storage_of

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from ..definitions.arrays import Bools
    from ..index.cluster import Cluster
    from .unbound_volumes import VolumeRequirements

NOWHERE: Final = 2
"""No volume can be made for the claim on the node."""
NO_SPACE: Final = 4
"""The driver has too little free storage for the node."""


@cached(Dependency.STRUCTURE)
def provisioning_verdicts(cluster: Cluster, requirements: VolumeRequirements) -> NDArray[np.uint8]:
    """Return on which nodes a volume can be provisioned for a claim.

    Returns
    -------
    uint8[N], shared
        0 if it can, else `NOWHERE` or `NO_SPACE`.
    """
    storage = storage_of(cluster)
    storage_class = storage.classes.get(requirements.storage_class)
    if storage_class is None or storage_class.provisioner in ("", storage_api.NO_PROVISIONER):
        return np.full(cluster.n_nodes, NOWHERE, dtype=np.uint8)
    allowed = _allowed_nodes(cluster, storage_class)
    enough = _nodes_with_capacity(cluster, storage, storage_class, requirements)
    return np.where(allowed, np.where(enough, 0, NO_SPACE), NOWHERE).astype(np.uint8)


def _allowed_nodes(cluster: Cluster, storage_class: storage_api.StorageClass) -> Bools:
    """Return the nodes that match any term of the class's allowed topologies; all if it has none."""
    if not storage_class.allowed_topologies:
        return np.ones(cluster.n_nodes, dtype=np.bool_)
    terms = tuple(
        CompiledTerm(
            labels=compile_requirements(
                tuple(requirement(item.key, "In", item.values) for item in term.match_label_expressions)
            ).requirements
        )
        for term in storage_class.allowed_topologies
    )
    return selector_mask(cluster, CompiledNodeSelector(terms))


def _nodes_with_capacity(
    cluster: Cluster,
    storage: Storage,
    storage_class: storage_api.StorageClass,
    requirements: VolumeRequirements,
) -> Bools:
    """Return which nodes have access to enough free storage, if the driver reports it."""
    if not requirements.sized or not storage.drivers.get(storage_class.provisioner, False):
        return np.ones(cluster.n_nodes, dtype=np.bool_)
    mask = np.zeros(cluster.n_nodes, dtype=np.bool_)
    mask[list(reported_capacity(cluster, requirements))] = True
    return mask


@cached(Dependency.STRUCTURE)
def reported_capacity(cluster: Cluster, requirements: VolumeRequirements) -> dict[int, int]:
    """Return, by node, the bytes of the first CSIStorageCapacity that is large enough for a claim."""
    storage = storage_of(cluster)
    size = unit_ceil(requirements.size)
    by_node: dict[int, int] = {}
    if not requirements.sized or not storage.drivers.get(
        storage.classes[requirements.storage_class].provisioner
    ):
        return by_node
    # In reverse, so that earlier objects overwrite later ones.
    for item in reversed(storage.capacities.get(requirements.storage_class, [])):
        limit = item.capacity if item.maximum_volume_size is None else item.maximum_volume_size
        if limit is not None and unit_ceil(limit) >= size and item.node_topology is not None:
            nodes = np.flatnonzero(_selected(cluster, item.node_topology.compiled)).tolist()
            by_node |= dict.fromkeys(nodes, unit_ceil(item.capacity or limit))
    return by_node


def _selected(cluster: Cluster, selector: CompiledSelector) -> Bools:
    mask = np.ones(cluster.n_nodes, dtype=np.bool_)
    for item in selector.requirements:
        mask &= requirement_mask(cluster, item)
    return mask
