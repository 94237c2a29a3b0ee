"""Improve a layout tier by tier: take less important items out, and insert absent ones by guided repair."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

import numpy as np

from ..local.construction import fill, repair
from ..local.items import OUT
from ..work import STEP, charge
from .arrays import FREE, STEPS, build_arrays, freedom_of, with_regions
from .loops import ASSIGN, INSERT, REMOVE

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.vocabulary.arrays import Ints
    from ..deadline import Deadline
    from ..local.layout import Layout
    from ..local.search import Descent
    from .compiler import Loops

# Repair steps without a gain after which an insertion fails: at first, and at most in the first call.
_FIRST_PATIENCE: Final = 16
_PATIENCE: Final = 128
_MOST_PATIENCE: Final = 4_096
# Steps between two looks at the deadline.
_BATCH: Final = 10_000


class Refilling:
    """The compiled search of a descent's layout. `empty` is a copy of that layout with all items `OUT`."""

    def __init__(self, descent: Descent, empty: Layout, seed: int) -> None:
        self._descent, self._random = descent, np.random.default_rng(seed)
        need = empty.amounts([item.need for item in empty.items])
        self.arrays = s = build_arrays(empty, need, empty.amounts(empty.free), len(descent.floors))
        self._size = np.array([item.size for item in empty.items])
        self._costs = s.weight > 0  # whether a group can cost in a tier
        owners = np.repeat(np.arange(len(s.weight)), np.diff(s.budget_start))
        self._costs[owners, s.budget_tier[s.budgets]] = True
        self._patience, self._halted, self.has_gained = _PATIENCE, False, False

    def improve(self, run: Loops, until: Deadline) -> bool:
        """Search each open tier until it stalls, more patiently at each call; return whether it gained."""
        self._follow(run)
        gained = self._search(run, until)
        self._patience = min(4 * self._patience, _MOST_PATIENCE)
        return gained and self._adopt(until)

    @contextmanager
    def meanwhile(self, run: Loops, until: Deadline) -> Iterator[None]:
        """Search in another thread during the block, and change the layout afterwards if that gains."""
        self._follow(run)
        with ThreadPoolExecutor(1) as pool:
            gained = pool.submit(self._search, run, until)
            try:
                yield
            finally:
                self._halted = True
        if gained.result():
            self._adopt(until)

    def _search(self, run: Loops, until: Deadline) -> bool:
        """Improve the arrays, without reading the layout; return whether a tier gained."""
        s, free = self.arrays, np.flatnonzero(self.arrays.freedom == FREE)
        items = {k: found for k in range(len(s.cost)) if len(found := free[self._costs[s.group[free], k]])}
        gained, hard = False, sum(s.cost[k] > s.floor[k] for k in items)
        for tier, candidates in items.items():
            if s.cost[tier] <= s.floor[tier] or (self._over(until) and not gained):
                continue
            nodes, before = s.node.copy(), s.cost[tier]
            for _ in range(0 if gained else 3):  # topology spread may let a pod go only after others
                run(s, REMOVE, free, tier, 0, 0)
            self._insert(run, candidates, tier, until.fraction(1.5 / max(hard, 2)))
            hard -= bool(s.cost[tier] > s.floor[tier])
            if not (gained := gained or s.cost[tier] < before):
                run(s, ASSIGN, nodes, 0, 0, 0)
        return bool(gained)

    def _over(self, until: Deadline) -> bool:
        return self._halted or until.expired

    def _adopt(self, until: Deadline) -> bool:
        """Copy the arrays to the layout unless that is worse; return whether it is better."""
        layout = self._descent.layout
        saved, cost = layout.save(), layout.cost
        layout.restore(self.arrays.node.tolist())
        repair(layout)
        fill(layout, until)
        if layout.cost > cost:
            layout.restore(saved)
        self.has_gained |= layout.cost < cost
        return layout.cost < cost

    def _follow(self, run: Loops) -> None:
        """Copy the layout. Members of a placed gang may move within its domain."""
        items, nodes = self._descent.layout.items, len(self.arrays.free)
        regions: dict[tuple[bytes, bytes], int] = {}
        pairs = (
            (i.region.has, i.gang.region.has if i.gang and i.gang.region else i.region.has) for i in items
        )
        region = np.array([regions.setdefault(pair, len(regions)) for pair in pairs], dtype=np.int64)
        flags = b"".join(each or bytes(nodes) for pair in regions for each in pair)
        masks = np.logical_and.reduce(np.frombuffer(flags, dtype=np.bool_).reshape(-1, 2, nodes), axis=1)
        self.arrays = s = with_regions(self.arrays, masks, region, int(self._random.integers(2**31)))
        s.freedom[:] = list(map(freedom_of, items))
        s.floor[1:], self._halted = self._descent.floors, False
        run(s, ASSIGN, np.array(self._descent.layout.save(), dtype=np.int64), 0, 0, 0)

    def _insert(self, run: Loops, items: Ints, tier: int, until: Deadline) -> None:
        """Sweep over the absent items, small ones first; double the patience after a sweep without a gain."""
        s, patience = self.arrays, _FIRST_PATIENCE
        while patience <= self._patience and s.cost[tier] > s.floor[tier] and not self._descent.stopped:
            absent, before = items[s.node[items] == OUT], s.cost[tier]
            weights = (self._random.random(len(s.kind)) + 0.5) * np.sqrt(1 + s.failures)
            absent = absent[np.argsort(self._size[absent] * weights[s.kind[absent]], kind="stable")]
            end = s.tally[STEPS] + max(20 * len(items), 16 * patience)
            while len(absent) and s.cost[tier] > s.floor[tier] and (start := int(s.tally[STEPS])) < end:
                absent = absent[run(s, INSERT, absent, tier, patience, min(_BATCH, int(end - start))) :]
                charge(STEP * int(s.tally[STEPS] - start))
                if self._descent.stopped or (self._over(until) and patience > _FIRST_PATIENCE):
                    return
            if self._over(until):
                return
            patience *= 1 if s.cost[tier] < before else 2
