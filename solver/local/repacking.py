"""Ruin and recreate: take pods off a few nodes of one pool, and fill these nodes again by subset sums.

Ejection chains leave small gaps on many nodes; exact fills close them. A move may also evict a twin of a
victim in its place, which changes the sums that two nodes can reach. It is planned on copies of the free
capacities, so only a promising move touches the layout.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .items import OUT

if TYPE_CHECKING:
    from collections.abc import Sequence
    from random import Random

    from .items import Item
    from .layout import Layout

# Pods taken off each node, and the shares of the moves that exchange victims or prefer lean pods.
_TAKEN: Final = 5
_EXCHANGE: Final = 0.5
_LEAN: Final = 0.3


class Repacker:
    """Makes ruin-and-recreate moves; the caller commits or undoes them.

    Parameters
    ----------
    pools : sequence of int
        The pool of each node. Pods that move within a pool seldom change a spread domain.
    """

    def __init__(self, layout: Layout, pools: Sequence[int], random: Random) -> None:
        self._layout, self._random = layout, random.random
        members: dict[int, list[int]] = {}
        for node, pool in enumerate(pools):
            members.setdefault(pool, []).append(node)
        self._peers = [members[pool] for pool in pools]

    def move(self, region: Sequence[int], waiting: list[Item]) -> list[Item] | None:
        """Repack nodes near one of a region; return the pods left without a node, or None for no change."""
        layout, random, guard, units = self._layout, self._random, self._layout.guard, self._layout.units
        first = self._with_space(region)
        peers = self._peers[first] if random() < 0.8 else region
        nodes = [first, self._with_space(peers), peers[int(random() * len(peers))]][: 2 + (random() < 0.5)]
        free = {node: layout.free[node] for node in nodes}
        before = sum([units(amounts) ** 2 for amounts in free.values()])
        changes = self._exchange(free) if random() < _EXCHANGE else {}
        pool = list(waiting)
        for node in free:
            movable = [i for i in layout.pods[node] if not i.pinned and not i.gang and i.units]
            for taken in range(len(movable)):
                if taken >= _TAKEN and free[node] & guard == guard:
                    break
                pool.append(movable.pop(int(random() * len(movable))))
                free[node] += pool[-1].need
            if free[node] & guard != guard:
                return None
        order = list(free)
        if random() < _LEAN:  # another dimension may strand the first node: give it the pods that need least
            pool.sort(key=lambda item: item.size / item.units)
        else:
            pool.sort(key=lambda item: -item.units * random() if item.node != OUT else -item.units)
            order.sort(key=lambda _: random())
        for node in order:
            for item in self._fill(node, free[node], pool):
                pool.remove(item)
                free[node] -= item.need
                changes[item] = node
        added = sum([item.units for item in pool]) - sum([item.units for item in waiting])
        if added > 0 or (not added and sum([units(amounts) ** 2 for amounts in free.values()]) < before):
            return None
        changes.update(dict.fromkeys(pool, OUT))
        return pool if self._apply(changes) else None

    def _with_space(self, nodes: Sequence[int]) -> int:
        """Draw a node, preferably one that is not full."""
        layout, random = self._layout, self._random
        for _ in range(16):
            node = nodes[int(random() * len(nodes))]
            if layout.units(layout.free[node]):
                break
        return node

    def _exchange(self, free: dict[int, int]) -> dict[Item, int]:
        """Plan to keep a victim and to evict one of the same cost on another of the nodes."""
        layout = self._layout
        twins = [
            (victim, other)
            for a in free
            for victim in layout.evicted[a]
            for b in free
            if a != b
            for other in layout.running[b]
            if other.units >= victim.units
            and other.weight == victim.weight
            and other.budgets == victim.budgets
        ]
        if not twins:
            return {}
        victim, other = twins[int(self._random() * len(twins))]
        if victim.pinned or other.pinned or victim.gang or other.gang:
            return {}
        free[victim.home] -= victim.need
        free[other.home] += other.need
        return {victim: victim.home, other: OUT}

    def _fill(self, node: int, free: int, pool: list[Item]) -> list[Item]:
        """Choose the pods that fill a node best in the scarcest dimension; earlier ones are preferred."""
        guard, space = self._layout.guard, self._layout.units(free)
        fitting = [i for i in pool if (free - i.need) & guard == guard and i.region.has[node]]
        reachable, mask, history = 1, (2 << space) - 1, []  # bit s: some subset has the sum s
        for item in fitting:
            history.append(reachable)
            reachable |= reachable << item.units & mask
            if reachable >> space:
                break
        target, chosen, misfit = reachable.bit_length() - 1, [], False
        for k in range(len(history) - 1, -1, -1):
            if not history[k] >> target & 1:
                item = fitting.pop(k)
                target -= item.units
                if (free - item.need) & guard == guard:
                    free -= item.need
                    chosen.append(item)
                else:
                    misfit = True
        return chosen + self._fill(node, free, fitting) if misfit else chosen

    def _apply(self, changes: dict[Item, int]) -> bool:
        layout = self._layout
        moved = [item for item, node in changes.items() if item.node != node]
        for item in moved:
            if item.node != OUT:
                layout.take(item)
        for item in moved:
            if (node := changes[item]) != OUT:
                if layout.repels(item, node):
                    layout.undo()
                    return False
                layout.put(item, node)
        if layout.consistent(vacant_nodes=True):
            return True
        layout.undo()
        return False
