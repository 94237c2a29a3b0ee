"""The pods to schedule, grouped into demand rows.

Classes share a row if they have equal requests for the scarce resources and the same feasible nodes. Priority
levels whose pods are all scheduled are merged.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import gcd
from typing import TYPE_CHECKING

import numpy as np

from ...framework.vocabulary import names
from ...models import tiers

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...encoders.problem import Problem
    from ...framework.vocabulary.arrays import Ints
    from .params import DepartureParams


@dataclass(frozen=True)
class Scarce:
    """The scarce resources.

    - `rows`: their indices, scarcest first; pod slots are numbered after all resources.
    - `units` (R, 1): the size of one unit.
    - `need` (R, C): each class's request in units, rounded down.
    - `free` (R, N): the current free capacity.
    """

    rows: Sequence[int]
    units: Ints
    need: Ints
    free: Ints


def scarce_resources(problem: Problem, params: DepartureParams) -> Scarce | None:
    """Find the resources whose requests approach the free capacity, or that strand the scarcest."""
    asked = _asked(problem)
    free = np.vstack((problem.free_now, problem.slots_now)).astype(np.int64)
    sizes = np.array([cls.size for cls in problem.classes], dtype=np.int64)
    # Only the order matters, and total capacity may exceed 64 bits.
    capacity = np.maximum(free, 0).sum(axis=1, dtype=np.float64)
    ratio = (asked @ sizes) / np.maximum(capacity, 1.0)
    order = np.argsort(-ratio, kind="stable").tolist()
    shares = np.maximum(free, 0) / np.maximum(asked @ sizes, 1)[:, None]
    stranded = np.maximum(shares[order[0]] - shares, 0).sum(axis=1)
    counts = (ratio >= params.scarce) | (stranded > params.stranded * shares[order[0]].sum())
    rows = [r for r in order if ratio[r] > 0 and (r == order[0] or counts[r])]
    if not rows:
        return None
    rows = rows[: params.most_rows]
    most_free = np.vstack((problem.most_free, problem.most_slots)).astype(np.int64)[rows]
    units = np.array(
        [
            max(gcd(*asked[r].tolist()), -(-int(top) // params.most_units), 1)
            for r, top in zip(rows, most_free.max(axis=1), strict=True)
        ]
    )[:, None]
    return Scarce(rows, units, asked[rows] // units, free[rows])


def _asked(problem: Problem) -> Ints:
    """Return each class's requests, (R + 1, C), omitting resources that devices serve on any node."""
    asked = np.zeros((len(problem.cluster.resources) + 1, len(problem.classes)), dtype=np.int64)
    for cls in problem.asking(names.NODE_RESOURCES_FIT, problem.classes):
        asked[-1, cls.index] = 1
        for r, amount in enumerate(cls.request.tolist()):
            served = r in cls.served and bool(cls.served[r].any())
            asked[r, cls.index] = 0 if served else amount
    return asked


@dataclass(frozen=True)
class Demand:
    """The D demand rows.

    - `classes`, `size`, `level` (D,): each row's pod classes, pod count and priority level.
    - `need` (R, D): one pod's request in units.
    - `limit` (D, N): the pod limit on each node.
    - `least` (L,): the minimum number of scheduled pods per level.
    """

    classes: Sequence[Sequence[int]]
    need: Ints
    limit: Ints
    size: Ints
    level: Ints
    least: Ints

    def cheapest(self, prices: Ints) -> int:
        """Return the minimum total value of the scheduled pods at non-negative dual values per row."""
        total = 0
        for level, least in enumerate(self.least.tolist()):
            mine = np.flatnonzero(self.level == level)
            order = mine[np.argsort(prices[mine], kind="stable")]
            more = self.size[order]
            before = np.cumsum(more) - more
            count = np.clip(least - before, 0, more)
            total += int((count * prices[order]).sum())
        return total


def demand_of(problem: Problem, scarce: Scarce, fixed: Mapping[str, int]) -> Demand:
    """Return the demand that the fixed `scheduled` tiers imply; levels without one are omitted."""
    size = [cls.placeable for cls in problem.classes]
    place = {priority: level for level, priority in enumerate(problem.levels)}
    level = [place[cls.priority] for cls in problem.classes]
    least = [min(max(fixed.get(tiers.scheduled(priority), 0), 0), 2**31) for priority in problem.levels]
    most = [sum(n for n, at in zip(size, level, strict=True) if at == k) for k in range(len(least))]
    whole = [k for k, (a, b) in enumerate(zip(least, most, strict=True)) if a and a >= b]
    merged = {k: whole[0] if k in whole else k for k in range(len(least))}
    rows: dict[tuple[object, ...], list[int]] = {}
    for cls in problem.classes:
        at = level[cls.index]
        if least[at] and size[cls.index]:
            key = (tuple(scarce.need[:, cls.index].tolist()), cls.mask.tobytes(), merged[at])
            rows.setdefault(key, []).append(cls.index)
    limit = np.array([cls.limit for cls in problem.classes], dtype=np.int64)
    joint = [sum(min(least[k], most[k]) for k in merged if merged[k] == at) for at in range(len(least))]
    mine = list(rows.values())
    return Demand(
        mine,
        scarce.need[:, [classes[0] for classes in mine]],
        np.array([limit[classes].sum(axis=0) for classes in mine]).reshape(len(mine), limit.shape[1]),
        np.array([sum(size[c] for c in classes) for classes in mine], dtype=np.int64),
        np.array([merged[level[classes[0]]] for classes in mine], dtype=np.int64),
        np.array(joint, dtype=np.int64),
    )
