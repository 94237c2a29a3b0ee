"""The descent: draw a move, and keep it if the lexicographic cost is no worse.

Most moves leave the cost unchanged. These are judged by the sum of the squared slack of the nodes, which
rewards freeing capacity and gathering it on few nodes, where it can take another pod or spare a victim.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ..deadline import NEVER, Deadline
from ..work import MOVE, charge
from .blocks import block_count, search_blocks
from .construction import fill, loosen
from .items import OUT, TIER_BITS
from .moves import Chains, by_size
from .regrouping import regroup
from .repacking import Repacker

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from random import Random

    from .items import Item
    from .layout import Layout

_BATCH: Final = 128
# Pods without a node that one repacking move considers.
_WAITING: Final = 4
# Shares of all moves: rearranging new pods, doing so by repacking, and exchanging an item for a larger one.
_REARRANGE: Final = 0.7
_REPACK: Final = 0.5
_EXCHANGE: Final = 0.15
# Share of the moves of a gang that ruin and recreate.
_REGROUP: Final = 0.4
# Seconds that the search runs alone, and then in blocks; longer in a large layout.
_ALONE: Final = 0.15
_IN_BLOCKS: Final = 0.8
# A move may scatter this much slack, relative to the squared size of the moved item.
_NOISE: Final = 0.1


class Descent:
    """Local search on one layout.

    Attributes
    ----------
    floors : list of int
        For each tier, the cost at which it needs no more effort.
    """

    def __init__(
        self, layout: Layout, tiers: int, pools: Sequence[int], random: Random, workers: int = 1
    ) -> None:
        self._pools, self._generator, self._workers = pools, random, workers
        self.layout, self._random = layout, random.random
        self.chains = Chains(layout, random)
        self._repacker = Repacker(layout, pools, random)
        self.moves = 0
        self._until = NEVER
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
        shift = self.chains.shift = 0 if focus is None else self._shifts[focus]
        self._repeat(
            lambda: self._batch(focus),
            lambda: self.layout.cost >> shift,
            patience,
            deadline,
            vacant_nodes=shift > 0,
        )

    def place_all(self, waiting: list[Item], patience: int, deadline: Deadline) -> int:
        """Find nodes for the `waiting` pods by repacking; return the units of those that still wait."""
        selected = [*waiting, *[item for pods in self.layout.pods for item in pods]]

        def size() -> int:
            waiting[:] = [item for item in selected if item.node == OUT and not item.pinned]
            return sum([item.units for item in waiting])

        self._repeat(lambda: self._place(waiting), size, patience, deadline, vacant_nodes=True)
        return size()

    def make_space(self, waiting: list[Item], patience: int, deadline: Deadline) -> None:
        """Free as much more capacity as the waiting pods need and repack, for as long as that halves them."""
        size = sum([item.units for item in waiting])
        while size and not (deadline.expired or self.stopped):
            wanted = size
            while wanted > 0 and not deadline.expired:
                wanted -= loosen(self.layout, waiting, self._generator) or wanted
            left = self.place_all(waiting, patience, deadline.fraction(0.6))
            size = left if left <= size / 2 else 0

    def _repeat(
        self,
        batch: Callable[[], bool],
        measure: Callable[[], int],
        patience: int,
        deadline: Deadline,
        *,
        vacant_nodes: bool,
    ) -> None:
        """Make batches of moves while they lower a measure, alone and in blocks by turns."""
        scale, best, gained = (1 + len(self.layout.items) / 10_000) ** 0.7, measure(), self.moves

        def alone(until: Deadline) -> bool:
            nonlocal best, gained
            self._until = until
            while True:
                if (now := measure()) < best:
                    best, gained = now, self.moves
                if self.stopped or self.moves - gained >= patience:
                    return False
                if until.expired:
                    return not deadline.expired
                if not batch():
                    return False

        def in_block(mine: list[bool]) -> int:
            pools = [pool if inside else OUT for pool, inside in zip(self._pools, mine, strict=True)]
            self._repacker, start = Repacker(self.layout, pools, self._generator), self.moves
            self.chains.forget()
            alone(min(deadline, Deadline.after(scale * _IN_BLOCKS)))
            return self.moves - start

        while alone(min(deadline, Deadline.after(scale * _ALONE))):
            if (
                deadline.remaining > 2 * scale * _ALONE
                and (count := block_count(self.layout, self._workers)) > 1
            ):
                moves = search_blocks(
                    self.layout, count, self._generator, in_block, vacant_nodes=vacant_nodes
                )
                self.stopped |= moves is None
                self.moves += moves or 0

    def _moves(self) -> Iterator[None]:
        """Count the moves of one batch, which is long enough to pay for a pass over all items."""
        for number in range(_BATCH + len(self.layout.items) // 16):
            if not number % _BATCH:
                self.chains.refresh()
            if not number % 16:
                charge(16 * MOVE)
                if self.stopped or self._until.expired:
                    return
            self.moves += 1
            yield

    def _batch(self, focus: int | None) -> bool:
        seeds = self._seeds(focus)
        for _ in self._moves() if seeds else ():
            self._step(seeds[int(self._random() ** 2 * len(seeds))], self.chains.shift)
        return bool(seeds)

    def _place(self, waiting: list[Item]) -> bool:
        """Reduce the total size of the pods without a node, whatever their priority."""
        for _ in self._moves():
            if not waiting:
                break
            some = list(dict.fromkeys([self.chains.pick(waiting) for _ in range(_WAITING)]))
            if (left := self._repacker.move(some[0].region.nodes, some)) is not None:
                for item in some:
                    waiting.remove(item)
                waiting += left
            self.layout.commit()
        return bool(waiting)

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
        if layout.cost >> shift < before >> shift:
            for item, node in sorted(removed, key=lambda pair: (-pair[0].weight, pair[0].size)):
                if item.node == OUT and not item.gang and layout.fits(item, node):
                    layout.put(item, node)
            fill(layout, NEVER)
        if layout.cost >= before:
            layout.restore(saved)
        return layout.cost < before

    def _seeds(self, focus: int | None) -> list[list[Item]]:
        """Return the items that cost in each open tier. Tier -1 is for hard limits, the last for fallback."""
        wanted = (k for k in self.open_tiers() if focus in (None, k))
        found: dict[int, list[Item]] = {k: [] for k in (-1, *wanted)}
        last = len(self._shifts) - 1
        admitted: dict[int, bool] = {}
        for item in self.layout.items:
            if item.node == OUT and not item.pinned:
                if item.home == OUT and item.kind not in admitted:
                    admitted[item.kind] = self.chains.admitted(item)
                if item.home == OUT and not admitted[item.kind]:
                    continue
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
