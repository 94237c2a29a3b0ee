"""Rounding rows: cuts for certificates by pools, which account for fragmented capacity.

`relaxation` adds up the capacity of the nodes of a pool, although a pod must fit on one of them.

Choose a *size*, which has an amount for each dimension, and measure capacities and demands in whole *units*
of it. With the size "2 CPUs", a node with 3 free CPUs holds one unit, and a pod of 5 CPUs takes two.

Choose a priority, and call the victims at or above it *counted*. Let m_n(j) be an upper bound on the units
that node n holds after evicting j of its counted victims and all its victims of lower priority. Then for
every *slope* s >= 0, the units credited for each counted eviction,

`Σ units(pod)·placed − s·(counted evictions) <= Σ_n max_j (m_n(j) − s·j)`.

A pod whose eviction variables are fixed at 0 is not a victim.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from .program import Row

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Ints
    from .relaxation import Relaxation

SCALE: Final = 120
"""Slopes are multiples of 1 / SCALE."""
MAX_UNITS: Final = 2**31
"""A row is not built if a node holds more units, so that its sums fit in 64 bits."""


def size_multiples(amounts: Ints, size: Ints) -> Ints:
    """Return how often a size fits into each vector of amounts."""
    return np.asarray(np.maximum((amounts[..., size > 0] // size[size > 0]).min(axis=-1), 0))


def victims_in(model: Relaxation, pool: int) -> list[int]:
    """Return the pods of a pool that may still be evicted."""
    is_running = model.initial_nodes >= 0
    inside = np.flatnonzero(is_running & (model.pools[model.initial_nodes] == pool)).tolist()
    return [v for v in inside if any(model.upper[x] for x in model.eviction_variables.get(v, ()))]


class Rounding:
    """Builds the rounding rows of one pool and one priority.

    Attributes
    ----------
    placed, evicted : list of int
        The variables that count the pool's placed pods, and its counted evictions.
    demands : int64[len(placed), D]
        The demand of one pod of each variable in `placed`, in each dimension.
    """

    def __init__(self, model: Relaxation, pool: int, priority: int) -> None:
        self._label = f"pool={pool},priority={priority}"
        classes = [cls for cls in model.classes if pool in cls.variables]
        self.placed = [cls.variables[pool] for cls in classes]
        self.demands = model.amounts[[cls.pod for cls in classes]]
        counted: dict[int, list[int]] = {n: [] for n in np.flatnonzero(model.pools == pool).tolist()}
        free = model.free.copy()
        for v in victims_in(model, pool):
            if model.cluster.pods[v].priority >= priority:
                counted[model.initial_nodes[v]].append(v)
            else:
                free[model.initial_nodes[v]] += model.amounts[v]
        coefficients = model.negated_eviction_terms(v for victims in counted.values() for v in victims)
        self.evicted = list(coefficients.keys())
        # `_free[n, j]` bounds the free capacity of the pool's n-th node after j counted evictions. In each
        # dimension it adds the j largest amounts, which may belong to different victims.
        steps = np.zeros((len(counted), 1 + max(map(len, counted.values())), free.shape[1]), dtype=np.int64)
        for row, (node, victims) in zip(steps, counted.items(), strict=True):
            row[0] = free[node]
            row[1 : 1 + len(victims)] = -np.sort(-model.amounts[victims], axis=0)
        self._free = steps.cumsum(axis=1)

    def limits(self, size: Ints, slopes: Sequence[int]) -> Ints | None:
        """Return the right-hand side for each slope, times `SCALE`; None if it could overflow."""
        whole_units = size_multiples(self._free, size)
        if whole_units.max() > MAX_UNITS:
            return None
        evictions = np.arange(whole_units.shape[1])
        gains = SCALE * whole_units - np.array(slopes)[:, None, None] * evictions  # by slope, node and j
        return np.asarray(gains.max(axis=2).sum(axis=1))

    def name(self, size: Ints, slope: int) -> str:
        """Return the name from which `Verifier` rebuilds a row."""
        return f"rounding[{self._label},slope={slope},size={':'.join(map(str, size.tolist()))}]"

    def row(self, size: Ints, slope: int) -> Row:
        """Return a row, times `SCALE`; the trivial row 0 <= 0 if the real one could overflow."""
        if (limits := self.limits(size, [slope])) is None:
            return Row({}, 0)
        unit_counts = zip(self.placed, size_multiples(self.demands, size).tolist(), strict=True)
        placed_terms = {x: SCALE * n for x, n in unit_counts if n}
        return Row(placed_terms | dict.fromkeys(self.evicted, -slope), int(limits[0]))
