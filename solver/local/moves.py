"""Ejection chains: put an item on a node, eject what is in its way, and find places for the ejected pods.

One procedure covers relocation, swaps, victim exchange and the move of a whole gang.
"""

from __future__ import annotations

from operator import attrgetter
from typing import TYPE_CHECKING, Final, TypeVar

from .items import OUT

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from random import Random

    from .items import Gang, Item, Region
    from .layout import Layout

T = TypeVar("T")

by_size: Final = attrgetter("size")

# The emptiest nodes of a region that an ejected pod tries, and the most nodes that one chain ejects from.
_CANDIDATES: Final = 24
_DEPTH: Final = 4


class Chains:
    """Makes moves on a layout; the caller commits or undoes them.

    Attributes
    ----------
    shift : int
        Low bits of the cost to ignore. Items whose cost lies in these bits are not put back.
    """

    def __init__(self, layout: Layout, random: Random) -> None:
        self._layout, self._random = layout, random.random
        self.shift = 0
        self._emptiest: dict[Region, list[int]] = {}
        self._admitting: dict[int, list[int]] = {}
        self._queue: list[Item] = []
        self._limit = 0

    def pick(self, choices: Sequence[T]) -> T:
        """Draw uniformly."""
        return choices[int(self._random() * len(choices))]

    def refresh(self) -> None:
        """Forget which nodes were the emptiest."""
        self._emptiest.clear()

    def forget(self) -> None:
        """Forget which nodes admit which pods."""
        self._admitting.clear()

    def emptiest(self, region: Region) -> list[int]:
        """Return the nodes of a region that had most slack, the fullest of them first."""
        if region not in self._emptiest:
            self._emptiest[region] = sorted(region.nodes, key=self._layout.slack.__getitem__)[-_CANDIDATES:]
        return self._emptiest[region]

    def draw_node(self, region: Region) -> int:
        """Draw a node, with a bias towards slack."""
        if self._random() < 0.25:
            return self.pick(self.emptiest(region))
        a, b = self.pick(region.nodes), self.pick(region.nodes)
        return a if self._layout.slack[a] > self._layout.slack[b] else b

    def admitted(self, item: Item) -> bool:
        """Whether a pending pod could go on some node if that had space. Rare nodes are remembered."""
        admits, nodes = self._layout.admits, item.region.nodes
        if not item.rules or any(admits(item, self.pick(nodes)) for _ in range(2 * _DEPTH)):
            return True
        if item.kind not in self._admitting or self._random() < 0.1:
            self._admitting[item.kind] = [n for n in nodes if admits(item, n)]
        return bool(self._admitting[item.kind])

    def move(self, item: Item, sacrifice: Item | None = None) -> bool:
        """Insert or relocate an item, optionally in exchange for another; False if the move is hopeless."""
        layout, queue = self._layout, self._queue
        self._limit = layout.cost | (1 << self.shift) - 1
        queue.clear()
        if sacrifice is not None:
            self._drop(sacrifice)
        origin = item.node
        if origin != OUT:
            self._eject(item)
            queue.remove(item)
        if not (origin == OUT and self.insert(item)) and not self._force(item, origin):
            return False
        depth = int(self._random() * _DEPTH)
        while queue:
            queue.sort(key=by_size)
            item = queue.pop()
            if item.node != OUT or self.insert(item):
                continue
            depth -= 1
            if not (depth >= 0 and self._force(item, OUT)) and self._allowance() < 0:
                return False
        for node in list(layout.touched):
            self.reprieve(node)
        return True

    def reprieve(self, node: int) -> None:
        """Put back the victims of a node that fit, the most expensive first."""
        layout = self._layout
        free, guard = layout.free[node], layout.guard
        fitting = [v for v in layout.evicted[node] if (free - v.need) & guard == guard and not v.pinned]
        for victim in sorted(fitting, key=lambda v: (-v.marginal_cost(), v.size)):
            if victim.node == OUT and (not self.shift or victim.marginal_cost() >> self.shift):
                self.insert(victim)

    def insert(self, item: Item) -> bool:
        """Put an item, or its whole gang, on nodes that have space."""
        layout, gang = self._layout, item.gang
        if gang is None or gang.present:
            if item.home != OUT:
                return self._first_fit(item, (item.home,))
            region = (gang and gang.region) or item.region
            return self._first_fit(item, [*layout.touched, *self.emptiest(region)])
        if item.home != OUT:
            return self.insert_gang(gang, None)
        nodes = [*layout.touched, *self.emptiest(item.region)[-_DEPTH:]]
        regions = dict.fromkeys(gang.region_of[n] for n in nodes if layout.fits(item, n))
        return any(self.insert_gang(gang, region) for region in regions)

    def insert_gang(self, gang: Gang, region: Region | None) -> bool:
        """Put an absent gang in a region by best fit; an evicted group goes back to its nodes."""
        layout, mark = self._layout, len(self._layout.log)
        nodes = sorted(region.nodes, key=layout.slack.__getitem__) if region else None
        if nodes and gang.leaves:
            if not all(self._insert_leaf(members, domain, nodes) for members, domain in gang.leaves):
                layout.undo(mark)
            return gang.present > 0
        spare = len(gang.members) - gang.quorum
        for member in gang.members:
            spare -= not self._first_fit(member, nodes or (member.home,))
            if spare < 0:
                layout.undo(mark)
                break
        return gang.present > 0

    def _insert_leaf(self, members: Sequence[Item], domain: Sequence[int], nodes: Sequence[int]) -> bool:
        """Put one group of a tree in the first domain that holds it."""
        layout, mark = self._layout, len(self._layout.log)
        domains: dict[int, list[int]] = {}
        smallest = min(map(by_size, members)) * (1 - 1e-9)
        for node in nodes:
            if layout.slack[node] >= smallest:
                domains.setdefault(domain[node], []).append(node)
        for inside in domains.values():
            if all(self._first_fit(member, inside) for member in members):
                return True
            layout.undo(mark)
        return False

    def _first_fit(self, item: Item, nodes: Iterable[int]) -> bool:
        layout = self._layout
        free, guard, need = layout.free, layout.guard, item.need
        for node in nodes:
            if (
                (free[node] - need) & guard == guard
                and layout.admits(item, node)
                and not layout.repels(item, node)
            ):
                layout.put(item, node)
                return True
        return False

    def _allowance(self) -> int:
        """Return how much cost may still be added, if every ejected pod finds a node."""
        return self._limit - self._layout.cost + sum([i.weight for i in self._queue if i.node == OUT])

    def _force(self, item: Item, avoid: int) -> bool:
        """Put an item, or its whole gang, on drawn nodes by ejecting others; change nothing on failure."""
        layout, gang = self._layout, item.gang
        mark, queued = len(layout.log), len(self._queue)
        members = [item] if gang is None or gang.present else gang.members
        gain = sum([m.marginal_cost() for m in members if m not in self._queue])
        allowance = self._allowance() + gain if self._random() < 0.5 else -1
        for member in members:
            if gang and gang.region and member is not item and self._first_fit(member, gang.region.nodes):
                continue
            node = self._target(member, avoid)
            if node == OUT or not self._clear(member, node, allowance):
                if gang and member is not item and gang.present >= max(gang.quorum, 1):
                    break
                layout.undo(mark)
                del self._queue[queued:]
                return False
            layout.put(member, node)
        if item.home != OUT:
            self.reprieve(item.home)
        return True

    def _target(self, item: Item, avoid: int) -> int:
        if item.home != OUT:
            return item.home
        region = (item.gang and item.gang.region) or item.region
        for _ in range(2 * _DEPTH):
            node = self.draw_node(region)
            if node != avoid and self._layout.admits(item, node):
                return node
        node = self.pick(self._admitting.get(item.kind) or (OUT,))
        return node if node not in (OUT, avoid) and self._layout.admits(item, node) else OUT

    def _clear(self, item: Item, node: int, allowance: int) -> bool:
        """Eject until an item fits. New pods can always be ejected, victims within the cost allowance."""
        layout, guard = self._layout, self._layout.guard
        others = [
            i for i in layout.pods[node] if not i.pinned and (i.gang is None or i.gang is not item.gang)
        ]
        cheap: list[Item] = []
        if allowance >= 0:
            strongest = max([item.priority, *[i.priority for i in layout.pods[node]]])
            victims = [v for v in layout.running[node] if v.weight <= allowance and v.priority < strongest]
            cheap = [i for i in (*victims, *others) if not i.pinned and i.marginal_cost() <= allowance]
            cheap = [i for i in cheap if i.gang is not item.gang] if item.gang else cheap
        if item.rules and layout.repels(item, node):
            avoided = {id(tally) for tally in item.rules.avoids}
            for other in (*others, *cheap):
                if other.node != OUT and other.rules and not avoided.isdisjoint(map(id, other.rules.marks)):
                    self._eject(other)
            ties = set(item.rules.ties)
            rivals = (
                [i for i in (*others, *cheap) if i.rules and ties.intersection(i.rules.ties)] if ties else []
            )
            while layout.repels(item, node):
                if not (rivals := [i for i in rivals if i.node != OUT]):
                    return False
                self._eject(self.pick(rivals))
        while (left := layout.free[node] - item.need) & guard != guard:
            if cheap := [i for i in cheap if i.node != OUT]:
                costs = [i.marginal_cost() for i in cheap]
                least = min(costs)
                pool = [i for i, cost in zip(cheap, costs, strict=True) if cost == least]
                enough = [i for i in pool if (left + i.need) & guard == guard]
                self._eject(self.pick(enough) if enough else max(pool, key=by_size))
                allowance -= least
                if allowance < least:
                    cheap = []
            elif others := [i for i in others if i.node != OUT]:
                enough = [i for i in others if (left + i.need) & guard == guard and i.need != item.need]
                chosen = min(enough, key=by_size) if enough else self.pick(others)
                if chosen.size >= item.size or self._random() < 0.2:
                    chosen = min(self.pick(others), self.pick(others), key=by_size)
                self._eject(chosen)
            else:
                return False
        return True

    def _eject(self, item: Item) -> None:
        """Evict a victim, or queue a new pod; a gang member sometimes takes its whole gang along."""
        if item.home != OUT:
            self._drop(item)
            return
        for member in item.gang.members if item.gang and self._random() < 0.7 else (item,):
            if member.node != OUT:
                self._layout.take(member)
                if member not in self._queue:
                    self._queue.append(member)

    def _drop(self, item: Item) -> None:
        gang = item.gang
        for member in gang.members if gang and gang.present <= gang.quorum else (item,):
            if member.node != OUT:
                self._layout.take(member)
