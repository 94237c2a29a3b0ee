"""Choose the capacity dimensions of the node relaxation.

They are those of the array model and of shared devices (`cards`), without the demands that cannot matter.

If a node's GPUs always run out before its CPUs, pods that differ only in CPU are equivalent there. Dropping a
demand is a relaxation in any case, so rounding errors cannot make a bound wrong.
"""

from __future__ import annotations

from itertools import permutations
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...models.checkpoints import with_checkpoints
from .cards import card_dimensions

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from ..arrays.model import ArrayModel

# Regions times nodes times pairs of dimensions, beyond which every demand is kept.
_MAX_WORK: Final = 50_000_000


class Dimensions(NamedTuple):
    """Demands by class and capacities by node. `original` is each dimension's index before the selection."""

    demand: Ints
    capacity: Ints
    original: Ints


def relevant_dimensions(model: ArrayModel, region: Ints, masks: Bools) -> Dimensions:
    """Return the dimensions that can bind; pod class c may use the nodes of `masks[region[c]]`."""
    extra = list(card_dimensions(model))
    demand = np.column_stack((model.demand, *(amounts for amounts, _ in extra)))
    capacity = np.column_stack((model.capacity, *(amounts for _, amounts in extra)))
    if masks.size * demand.shape[1] ** 2 <= _MAX_WORK:
        binding = _binding(model, demand, capacity, region, masks)
        in_region = np.array([binding[mask].any(axis=0) for mask in masks]).reshape(len(masks), -1)
        demand = demand * np.vstack((in_region[region], binding[model.victim_node[model.n_pod_classes :]]))
    # If nothing is demanded, one dimension remains so that the arrays are not empty.
    used = np.flatnonzero(demand.any(axis=0)) if demand.any() else np.arange(min(demand.shape[1], 1))
    return Dimensions(demand[:, used], capacity[:, used], used)


def _binding(model: ArrayModel, demand: Ints, capacity: Ints, region: Ints, masks: Bools) -> Bools:
    """Return, by node and dimension, whether no other dimension is always exhausted first."""
    pending, victims = np.split(demand.astype(float), [model.n_pod_classes])
    homes, sizes = model.victim_node[model.n_pod_classes :], model.class_size[model.n_pod_classes :]
    binding = np.ones(capacity.shape, dtype=np.bool_)
    for d, other in with_checkpoints(permutations(range(demand.shape[1]), 2)):
        # `ratio` is the most of d that a new pod on a node uses per unit of the other dimension.
        by_region = np.zeros(len(masks))
        np.maximum.at(by_region, region, pending[:, d] / np.maximum(pending[:, other], 1e-30))
        ratio = (masks * by_region[:, None]).max(axis=0, initial=0)
        # `peak` bounds the use of d on a node within its other capacity. Victims may exceed the ratio.
        beyond = np.maximum(victims[:, d] - ratio[homes] * victims[:, other], 0) * sizes
        peak = ratio * np.maximum(capacity[:, other], 1) + np.bincount(homes, beyond, len(capacity))
        binding[:, d] &= ~binding[:, other] | (peak > capacity[:, d])
    return binding
