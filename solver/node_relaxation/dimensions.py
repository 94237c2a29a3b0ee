"""Choose the capacity dimensions of the node relaxation.

They are those of the array model, without the demands that cannot matter.

If a node's GPUs always run out before its CPUs, pods that differ only in CPU are equivalent there. Dropping a
demand is a relaxation in any case, so rounding errors cannot make a bound wrong.
"""

from __future__ import annotations

from itertools import permutations
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...runtime.checkpoints import with_checkpoints

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from ..arrays.model import ArrayModel

# Every demand is kept, untested, if distinct node masks * nodes * pairs of dimensions exceeds this.
_MAX_WORK: Final = 50_000_000


class Dimensions(NamedTuple):
    """The chosen dimensions."""

    demand: Ints  # [classes, D]: of one pod; the pending classes come first, and then the victims
    capacity: Ints  # [nodes, D]: free once all victims have left
    original: Ints  # [D]: the position of each among the model's dimensions


def relevant_dimensions(model: ArrayModel, mask_of_class: Ints, masks: Bools) -> Dimensions:
    """Return the dimensions that can run out; pod class c may use the nodes of `masks[mask_of_class[c]]`."""
    demand, capacity = model.demand, model.capacity
    if masks.size * demand.shape[1] ** 2 <= _MAX_WORK:
        # A class keeps its demand in a dimension only if that may be the first to run out on one of its
        # nodes.
        is_limiting = _limiting_dimensions(model, demand, capacity, mask_of_class, masks)
        by_mask = np.array([is_limiting[mask].any(axis=0) for mask in masks]).reshape(len(masks), -1)
        for_pending = by_mask[mask_of_class]
        for_victims = is_limiting[model.victim_node[model.n_pod_classes :]]
        demand = np.where(np.vstack((for_pending, for_victims)), demand, 0)
    # If nothing is demanded, one dimension remains so that the arrays are not empty.
    used = np.flatnonzero(demand.any(axis=0)) if demand.any() else np.arange(min(demand.shape[1], 1))
    return Dimensions(demand[:, used], capacity[:, used], used)


def _limiting_dimensions(
    model: ArrayModel, demand: Ints, capacity: Ints, mask_of_class: Ints, masks: Bools
) -> Bools:
    """Return, by node and dimension, whether no other dimension is always exhausted first.

    Let `ratio` be the most of dimension d that a new pod on a node uses per unit of another dimension. Then

        use of d <= ratio · the other capacity + what the node's victims use of d beyond that ratio.

    If that is within the capacity of d, then d cannot run out while the other dimension holds.
    """
    pending, victims = np.split(demand.astype(float), [model.n_pod_classes])
    victim_nodes = model.victim_node[model.n_pod_classes :]
    victim_counts = model.class_size[model.n_pod_classes :]
    is_limiting = np.ones(capacity.shape, dtype=np.bool_)
    for d, other in with_checkpoints(permutations(range(demand.shape[1]), 2)):
        # A pod that uses d and none of the other dimension gets a huge ratio.
        ratio_by_class = pending[:, d] / np.maximum(pending[:, other], 1e-30)
        other_capacity = np.maximum(capacity[:, other], 1)  # so that such a ratio is not multiplied by 0
        ratio_by_mask = np.zeros(len(masks))
        np.maximum.at(ratio_by_mask, mask_of_class, ratio_by_class)
        ratio = (masks * ratio_by_mask[:, None]).max(axis=0, initial=0)
        victim_excess = np.maximum(victims[:, d] - ratio[victim_nodes] * victims[:, other], 0) * victim_counts
        max_use = ratio * other_capacity + np.bincount(victim_nodes, victim_excess, len(capacity))
        # Only a dimension that is still kept may replace another, so that two cannot replace each other.
        is_implied = is_limiting[:, other] & (max_use <= capacity[:, d])
        is_limiting[:, d] &= ~is_implied
    return is_limiting
