"""A stricter array model for local search, in a round that is held to kube-scheduler's rights.

Local search cannot test whether each victim is needed. It therefore gets a model in which evictions free no
device, and in which a pod for which kube-scheduler does not preempt may use only nodes that fit it already.
That excludes some valid plans, so no bound may come from this model.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from ...framework.planning.rights.obstacles import early_nodes
from ...framework.rules.rights import is_held
from .capacities import capacities_of
from .model import OUT, MaskTable

if TYPE_CHECKING:
    from .model import ArrayModel


def within_rights(model: ArrayModel) -> ArrayModel:
    """Return a round's model for local search; it has the same classes and dimensions."""
    problem = model.problem
    if not (is_held(problem.cluster) and problem.victims):
        return model
    first_device = capacities_of(problem).first_device
    demand, capacity, is_victim = model.demand.copy(), model.capacity.copy(), model.victim_node != OUT
    released = demand[is_victim, first_device:] * model.class_size[is_victim, None]
    np.subtract.at(capacity[:, first_device:], model.victim_node[is_victim], released)
    demand[is_victim, first_device:] = 0
    masks = MaskTable()
    mask_of_class = [
        masks.index_of(model.node_masks[number] & early_nodes(problem.cluster, cls.pod))
        for cls, number in zip(problem.classes, model.mask_of_class, strict=True)
    ]
    return replace(
        model,
        demand=demand,
        capacity=capacity,
        shares=replace(model.shares, release=np.zeros_like(model.shares.release)),
        mask_of_class=np.array(mask_of_class, dtype=np.int64),
        node_masks=masks.masks,
    )
