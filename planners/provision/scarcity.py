"""Estimate what capacity is worth to a packing's unplaced pods, in place of a relaxation's dual values.

With such prices, local search moves the pods that can also run elsewhere off the nodes that the unplaced pods
need, and replaces large pods there by small ones. Array shapes use N for the nodes of the sample, and D for
capacity dimensions.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...solver.arrays.model import OUT

if TYPE_CHECKING:
    from ...solver.arrays.model import ArrayModel
    from ...solver.kernel.tables import FloatMatrix
    from .supply import Packing, Supply


def scarcity_prices(supply: Supply, model: ArrayModel, packing: Packing) -> dict[int, FloatMatrix]:
    """Return prices (float[N, D]) by the number of each level that a packing places in part.

    Only the nodes that its unplaced pods may use have a price. A unit of a resource costs its share of what
    those pods request plus what is free there. `model` is that of the sample.
    """
    nodes, is_placed = supply.sample_nodes(packing.offers), packing.nodes != OUT
    placed_classes, unplaced = supply.pod_class[is_placed], supply.unplaced_by_class(packing)
    free = model.capacity[nodes].astype(float)
    np.subtract.at(free, packing.nodes[is_placed], model.demand[placed_classes])
    prices = {}
    for level in np.unique(supply.level_of_class[placed_classes]).tolist():
        classes = np.flatnonzero((supply.level_of_class == level) & (unplaced > 0))
        is_usable = np.zeros(len(model.capacity), dtype=np.bool_)
        for region in np.unique(model.mask_of_class[classes]).tolist():
            is_usable |= model.node_masks[region]
        requested = unplaced[classes] @ model.demand[classes].astype(float)
        if requested.any() and is_usable[supply.existing].any():
            total = requested + free[is_usable[nodes]].clip(0).sum(axis=0)
            prices[level] = np.outer(is_usable, (requested > 0) / np.maximum(total, 1))
    return prices
