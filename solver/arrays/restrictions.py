"""A stricter array model for local search. It excludes some valid plans, so no bound may come from it."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from ...framework.planning.rights.obstacles import early_nodes
from ...framework.rules.rights import is_held
from .capacities import capacities_of
from .gangs import Gang, Leaf
from .model import OUT, MaskTable

if TYPE_CHECKING:
    from .model import ArrayModel


def for_local_search(model: ArrayModel) -> ArrayModel:
    """Return a round's model for local search; it has the same classes and dimensions."""
    if (devices := model.devices).unused.any():  # it deallocates no claim
        model = replace(model, devices=replace(devices, free=devices.free - devices.unused))
    return _within_rights(_with_whole_claims(model))


def _with_whole_claims(model: ArrayModel) -> ArrayModel:
    """Make a gang of the victims that use one claim. If they are in different gangs, they release nothing."""
    first, gangs = model.n_pod_classes, list(model.gangs.gangs)
    holders = [[first + victim for victim in victims] for victims in model.devices.holders]
    if not (shared := [classes for classes in holders if model.class_size[classes].sum() > 1]):
        return model
    gang_of = {k: number for number, gang in enumerate(gangs) for k in gang.leaves[0].classes}
    release = model.devices.release.copy()
    for classes in shared:
        numbers = {gang_of.get(k) for k in classes}
        if len(numbers) > 1 or not model.gangs.running_members.isdisjoint(classes):
            release[np.array(classes) - first] = 0
        elif numbers == {None}:
            gang_of.update(dict.fromkeys(classes, len(gangs)))
            gangs.append(Gang(int(model.class_size[classes].sum()), [Leaf(classes)]))
    return replace(
        model, gangs=replace(model.gangs, gangs=gangs), devices=replace(model.devices, release=release)
    )


def _within_rights(model: ArrayModel) -> ArrayModel:
    """Restrict a round that is held to kube-scheduler's rights.

    Local search cannot test whether each victim is needed. So evictions free no device, and a pod for which
    kube-scheduler does not preempt may use only nodes that fit it already.
    """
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
        devices=replace(model.devices, release=np.zeros_like(model.devices.release)),
        mask_of_class=np.array(mask_of_class, dtype=np.int64),
        node_masks=masks.masks,
    )
