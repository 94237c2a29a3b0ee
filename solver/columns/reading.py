"""Aggregate a round into node types.

This requires that pods are limited by node capacity, that claims request shares of node-local devices
(`solver.columns.shared_devices`), and that all amounts, scaled to integers, fit in 64 bits.

With preemption there are two aggregations. If all possible victims stay, plans evict nothing. If all are
gone, free capacity is maximal, so bounds hold for every plan. Source: docs/model.md.
"""

from __future__ import annotations

from collections import Counter
from math import lcm
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...encoders import ENCODERS
from ...framework.vocabulary import names
from .round import LikeNodes, LikePods, TypeRound
from .shared_devices import Evictable, shared_devices

if TYPE_CHECKING:
    from collections.abc import Hashable
    from fractions import Fraction

    from ...encoders.problem import PodClass, Problem
    from ...framework.dra.claims import Want
    from ...framework.vocabulary.arrays import Ints
    from .shared_devices import SharedDevices


# Families of such a round; without groups and constraints the tiers of the last two are constant.
_UNDERSTOOD = {
    names.PRIORITY_SORT,
    names.NODE_RESOURCES_FIT,
    names.DEFAULT_PREEMPTION,
    names.DYNAMIC_RESOURCES,
    names.GANG_SCHEDULING,
    names.POD_TOPOLOGY_SPREAD,
}

# Device capacities from this size on could overflow, and are left to the full model.
MOST_UNITS = 2**62


def type_round(problem: Problem, most_types: int, evictable: Evictable) -> TypeRound | None:
    """Aggregate a round; None if it is unsupported or has more than `most_types` node types."""
    if problem.mobility is not None or problem.optional or not problem.fits_in_64_bits:
        return None
    if any(not cls.bounded or cls.served for cls in problem.classes):
        return None
    shared = shared_devices(problem, evictable)
    wants = {} if shared is None else shared.wants()
    return None if wants is None else _counted(problem, shared, wants, most_types, evictable)


def _counted(
    problem: Problem,
    shared: SharedDevices | None,
    wants: dict[int, Want],
    most_types: int,
    evictable: Evictable,
) -> TypeRound | None:
    limits = np.array([cls.limit for cls in problem.classes], dtype=np.int64)
    if shared is not None:
        limits[[cls.index for cls in problem.classes if shared.blocked(cls)]] = 0
    found = _shares(problem, shared, wants, limits)
    if found is None:
        return None
    # a node without matching devices is infeasible for the pod
    limits[list(wants)] = np.where(found.sizes[:, list(wants)].T > 0, limits[list(wants)], 0)
    found.sizes[limits.T == 0] = 0
    classes = _equivalent(problem, wants, limits, found.sizes)
    first = [like.classes[0].index for like in classes]
    limits = np.array([limits[[c.index for c in like.classes]].sum(axis=0) for like in classes])
    sizes = found.sizes[:, first]
    capacity = _capacity(problem, evictable)
    grouped: dict[_Key, list[int]] = {}
    for node, devices in enumerate(found.devices):
        key = _Key(
            tuple(sizes[node].tolist()), devices, capacity[:, node].tobytes(), limits[:, node].tobytes()
        )
        grouped.setdefault(key, []).append(node)
        if len(grouped) > most_types:
            return None
    return TypeRound(
        classes=classes,
        requests=np.array([[*cls.classes[0].request.tolist(), 1] for cls in classes], dtype=np.int64),
        devices=np.array([wants[c].count if c in wants else 0 for c in first], dtype=np.int64),
        types=tuple(
            LikeNodes(
                nodes=tuple(nodes),
                capacity=capacity[:, nodes[0]],
                limits=limits[:, nodes[0]],
                sizes=sizes[nodes[0]],
                devices=key.devices,
            )
            for key, nodes in grouped.items()
        ),
        wants=wants,
        scale=found.scale,
        loose=not problem.victims and _loose(problem),
    )


class _Key(NamedTuple):
    """The fields of `LikeNodes` that identify a node type."""

    sizes: tuple[int, ...]
    devices: tuple[tuple[int, int], ...]
    capacity: bytes
    limits: bytes


class _Shares(NamedTuple):
    """Share sizes, (nodes, classes), and each node's devices as in `LikeNodes`, multiplied by `scale`."""

    sizes: Ints
    devices: list[tuple[tuple[int, int], ...]]
    scale: int


def _shares(
    problem: Problem, shared: SharedDevices | None, wants: dict[int, Want], limits: Ints
) -> _Shares | None:
    """Scale device requests and capacities to integers; None if they are unsupported or too large."""
    nodes = problem.cluster.n_nodes
    sizes = np.zeros((nodes, len(limits)), dtype=np.int64)
    if shared is None or not wants:
        return _Shares(sizes, [()] * nodes, 1)
    # classes with equal claims share a request, which is looked up once
    equivalent: dict[int, list[int]] = {}
    for index, want in wants.items():
        equivalent.setdefault(id(want), []).append(index)
    groups = [(wants[mine[0]], mine) for mine in equivalent.values()]
    amounts: list[tuple[list[Fraction], list[Fraction]]] = []
    for node in range(nodes):
        found = shared.amounts(node, [want if limits[mine, node].any() else None for want, mine in groups])
        if found is None:
            return None
        amounts.append(found)
    every = {x for pair in amounts for part in pair for x in part}
    scale = lcm(*(x.denominator for x in every))
    if max(every, default=0) * scale >= MOST_UNITS:
        return None
    for g, (_, mine) in enumerate(groups):
        sizes[:, mine] = np.array([int(taken[g] * scale) for taken, _ in amounts])[:, None]
    left = [Counter(int(x * scale) for x in devices) for _, devices in amounts]
    return _Shares(sizes, [tuple(sorted(units.items(), reverse=True)) for units in left], scale)


def _capacity(problem: Problem, evictable: Evictable) -> Ints:
    """Return free resources and pod slots; int64[resources + 1, nodes]."""
    free, slots = problem.free_now, problem.slots_now
    if evictable is Evictable.GONE:
        free, slots = problem.most_free, problem.most_slots
    return np.maximum(np.vstack((free, slots[None, :])), 0).astype(np.int64)


def _equivalent(problem: Problem, wants: dict[int, Want], limits: Ints, sizes: Ints) -> tuple[LikePods, ...]:
    """Merge classes with equal requests and feasible nodes; a pod under diagnosis stays separate."""
    cluster = problem.cluster
    place = {i: k for k, i in enumerate(cluster.pending)}
    found: dict[Hashable, list[PodClass]] = {}
    for cls in problem.classes:
        key = (
            cls.priority,
            cls.pod in cluster.asked,
            cls.pod in cluster.kept,
            cls.request.tobytes(),
            wants[cls.index].count if cls.index in wants else 0,
            (limits[cls.index] > 0).tobytes(),
            sizes[:, cls.index].tobytes(),
        )
        found.setdefault(key, []).append(cls)
    return tuple(
        LikePods(tuple(mine), tuple(sorted((i for cls in mine for i in cls.pods), key=place.__getitem__)))
        for mine in found.values()
    )


def _loose(problem: Problem) -> bool:
    """Whether only capacity and devices constrain placement."""
    stated = {family.name for family in ENCODERS if family.applies(problem)}
    tied = (family.ties(problem) for family in ENCODERS if family.name != names.DYNAMIC_RESOURCES)
    return stated <= _UNDERSTOOD and not any(True for ties in tied for _ in ties)
