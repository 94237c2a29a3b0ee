"""The descent: draw a move, and keep it if the lexicographic cost is no worse.

Most moves leave the cost unchanged. These are judged by the sum of the squared slack of the nodes, which
rewards freeing capacity and gathering it on few nodes, where it can take another pod or spare a victim.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ..work import MOVE, charge
from .construction import repair
from .items import OUT, TIER_BITS
from .moves import Chains, by_size
from .regrouping import regroup
from .repacking import Repacker

if TYPE_CHECKING:
    from collections.abc import Sequence
    from random import Random

    from ..deadline import Deadline
    from .items import Item
    from .layout import Layout

_BATCH: Final = 128
# Pods without a node that one repacking move considers.
_WAITING: Final = 6
# Shares of all moves: rearranging new pods, doing so by repacking, and exchanging an item for a larger one.
_REARRANGE: Final = 0.7
_REPACK: Final = 0.5
_EXCHANGE: Final = 0.15
# Share of the moves of a gang that ruin and recreate.
_REGROUP: Final = 0.4
# A move may scatter this much slack, relative to the squared size of the moved item.
_NOISE: Final = 0.1


class Descent:
    """Local search on one layout.

    Attributes
    ----------
    floors : list of int
        For each tier, the cost at which it needs no more effort.
    """

    def __init__(self, layout: Layout, tiers: int, pools: Sequence[int], random: Random) -> None:
        self.layout, self._random = layout, random.random
        self.chains = Chains(layout, random)
        self._repacker = Repacker(layout, pools, random)
        self.moves = 0
        self.stopped = False
        self.floors = [0] * tiers
        self._shifts = [TIER_BITS * k for k in reversed(range(tiers))]
        self._peers: dict[int, list[Item]] = {}
        for item in layout.items:
            self._peers.setdefault(item.weight, []).append(item)

    def stop(self) -> None:
        """End the search soon; may be called from another thread."""
        self.stopped = True

    def costs(self) -> list[int]:
        """Return the cost of each tier: pods not placed, violations, evictions or skew."""
        return [self.layout.cost >> shift & (1 << TIER_BITS) - 1 for shift in self._shifts]

    def open_tiers(self) -> list[int]:
        """Return the tiers that are above their floor."""
        return [k for k, cost in enumerate(self.costs()) if cost > self.floors[k]]

    def run(self, patience: int, deadline: Deadline, focus: int | None = None) -> None:
        """Search until no tier is open, `patience` moves in a row gain nothing, or the deadline passes."""
        layout, chains = self.layout, self.chains
        shift = chains.shift = 0 if focus is None else self._shifts[focus]
        idle = 0
        while seeds := self._seeds(focus):
            for _ in range(1 + len(layout.items) // (16 * _BATCH)):
                if deadline.expired or self.stopped or idle >= patience:
                    return
                chains.refresh()
                before = layout.cost >> shift
                for _ in range(_BATCH):
                    self._step(seeds[int(self._random() ** 2 * len(seeds))], shift)
                self.moves += _BATCH
                charge(_BATCH * MOVE)
                idle = 0 if layout.cost >> shift < before else idle + _BATCH

    def place_all(self, waiting: list[Item], patience: int, deadline: Deadline) -> None:
        """Reduce the total size of the pods without a node, whatever their priority; `waiting` lists them."""
        idle = 0
        while waiting and idle < patience and not (deadline.expired or self.stopped):
            some = list(dict.fromkeys([self.chains.pick(waiting) for _ in range(_WAITING)]))
            left = self._repacker.move(some[0].region.nodes, some)
            idle += 1
            if left is not None:
                if sum([item.units for item in left]) < sum([item.units for item in some]):
                    idle = 0
                for item in some:
                    waiting.remove(item)
                waiting += left
            self.layout.commit()

    def focus(self, tier: int, patience: int, deadline: Deadline) -> bool:
        """Improve a tier with all less important items out of the way; change nothing unless it improves."""
        layout, shift = self.layout, self._shifts[tier]
        saved, before = layout.save(), layout.cost
        removed = []
        for item in layout.items:
            if item.node != OUT and not item.pinned and not item.marginal_cost() >> shift:
                removed.append((item, item.node))
                for member in item.gang.members if item.gang else (item,):
                    if member.node != OUT:
                        layout.take(member)
                if not layout.consistent(vacant_nodes=True) or layout.cost >> shift > before >> shift:
                    layout.undo()
                layout.commit()
        self.run(patience, deadline, tier)
        self.chains.shift = 0
        for item, node in sorted(removed, key=lambda pair: (-pair[0].weight, pair[0].size)):
            if item.node == OUT and not item.gang and layout.fits(item, node):
                layout.put(item, node)
        repair(layout)
        if layout.cost >= before:
            layout.restore(saved)
        return layout.cost < before

    def _seeds(self, focus: int | None) -> list[list[Item]]:
        """Return the items that cost in each open tier. Tier -1 is for hard limits, the last for fallback."""
        wanted = (k for k in self.open_tiers() if focus in (None, k))
        found: dict[int, list[Item]] = {k: [] for k in (-1, *wanted)}
        last = len(self._shifts) - 1
        for item in self.layout.items:
            if item.node == OUT and not item.pinned:
                for cost in {item.marginal_cost(), item.weight}:
                    if (tier := last - (cost.bit_length() - 1) // TIER_BITS) in found:
                        found[tier].append(item)
            elif last in found and not item.pinned and item.exceeds_skew(hard=False):
                found[last].append(item)
        return [items for items in found.values() if items]

    def _step(self, seeds: Sequence[Item], shift: int) -> None:
        layout, chains = self.layout, self.chains
        item, other, draw = chains.pick(seeds), chains.pick(seeds), self._random()
        if other.size < item.size:
            item = other
        sacrifice = None
        if draw < _REARRANGE or item.node == item.home != OUT:
            if (neighbour := self._neighbour(item)) is None:
                return
            item = neighbour
            if draw < _REPACK and not item.gang:
                self._repack(item, shift)
                return
        elif draw < _REARRANGE + _EXCHANGE and item.node == OUT:
            drawn = (chains.pick(self._peers[item.weight]) for _ in range(8))
            gain = item.marginal_cost()
            peers = [i for i in drawn if i.node != OUT and not i.pinned and i.marginal_cost() <= gain]
            sacrifice = max(peers, key=by_size, default=None)
        before = layout.cost >> shift
        if item.gang and item.home == OUT and sacrifice is None and self._random() < _REGROUP:
            regroup(layout, chains, item.gang)
            keep = layout.cost >> shift <= before
        else:
            keep = chains.move(item, sacrifice) and layout.cost >> shift <= before
        if keep and layout.cost >> shift == before:
            slack = layout.slack
            gathered = sum([slack[n] ** 2 - old**2 for n, old in layout.touched.items()])
            keep = gathered >= -_NOISE * item.size**2 * self._random() ** 4
        if not (keep and layout.consistent(vacant_nodes=shift > 0)):
            layout.undo()
        layout.commit()

    def _repack(self, item: Item, shift: int) -> None:
        layout, before = self.layout, self.layout.cost >> shift
        if self._repacker.move(item.region.nodes, []) is not None:
            for node in list(layout.touched):
                self.chains.reprieve(node)
            if layout.cost >> shift > before or not layout.consistent(vacant_nodes=shift > 0):
                layout.undo()
        layout.commit()

    def _neighbour(self, seed: Item) -> Item | None:
        """Draw a new pod that competes with an item for capacity."""
        layout, chains = self.layout, self.chains
        if seed.home != OUT:
            if not layout.pods[seed.home]:
                return None
            seed = chains.pick(layout.pods[seed.home])
        if not seed.pinned and (pods := layout.pods[chains.draw_node(seed.region)]):
            seed = chains.pick(pods)
        return None if seed.pinned else seed
