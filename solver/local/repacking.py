"""Ruin and recreate: take pods off a few nodes of one pool, and fill these nodes again by subset sums.

Ejection chains leave small gaps on many nodes; exact fills close them. A move may also evict a twin of a
victim in its place, which changes the sums that two nodes can reach. It is planned on copies of the free
capacities, so only a promising move touches the layout.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, TypeVar

from .items import OUT

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence
    from random import Random

    from .items import Item
    from .layout import Layout

T = TypeVar("T")

# Pods taken off each node, and the shares of the moves that exchange victims or prefer lean pods.
_TAKEN: Final = 7
_EXCHANGE: Final = 0.6
_LEAN: Final = 0.2


class Repacker:
    """Makes ruin-and-recreate moves; the caller commits or undoes them.

    Parameters
    ----------
    pools : sequence of int
        The pool of each node, or `OUT` to leave it alone. Nodes of a pool share their spread domains.
    """

    def __init__(self, layout: Layout, pools: Sequence[int], random: Random) -> None:
        self._layout, self._random = layout, random.random
        self._pools = pools
        self._nodes: dict[int, list[int]] = {}
        by_cost: dict[Hashable, list[Item]] = {}
        for node, pool in enumerate(pools):
            if pool != OUT:
                self._nodes.setdefault(pool, []).append(node)
        self._twins_of: dict[Item, list[Item]] = {}
        for item in layout.items:
            if item.home != OUT and not (item.gang or item.pinned):
                twins = self._twins_of[item] = by_cost.setdefault((item.weight, item.budgets), [])
                twins.append(item)
        self._spacious: dict[int, list[int]] = {}
        self._evicted: dict[int, list[Item]] = {}
        self._age = 0

    def _refresh(self) -> None:
        """List the nodes that are not full by pool, and the evicted victims by their list of twins."""
        layout = self._layout
        self._age = len(layout.free) // 4
        self._evicted.clear()
        for pool, nodes in self._nodes.items():
            self._spacious[pool] = [n for n in nodes if layout.units(layout.free[n])] or list(nodes)
            for victim in [v for n in nodes for v in layout.evicted[n]]:
                self._evicted.setdefault(id(self._twins_of.get(victim)), []).append(victim)

    def move(self, region: Sequence[int], waiting: list[Item]) -> list[Item] | None:
        """Repack nodes near one of a region; return the pods left without a node, or None for no change."""
        layout, random, guard, units = self._layout, self._random, self._layout.guard, self._layout.units
        self._age -= 1
        if self._age < 0:
            self._refresh()
        anchor = self._pick(region)
        first = self._with_space(anchor)
        changes = self._exchange(first) if random() < _EXCHANGE else {}
        nodes = [first, *[victim.home for victim in changes]]
        if not changes or random() < 0.4:
            nodes.append(self._with_space(anchor if random() < 0.8 else self._pick(region)))
        if not changes and random() < 0.5:
            nodes.append(anchor)
        free = {node: layout.free[node] for node in nodes}
        before = sum([units(amounts) ** 2 for amounts in free.values()])
        for victim, node in changes.items():
            free[victim.home] += victim.need if node == OUT else -victim.need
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
        if not layout.apply(changes, vacant_nodes=True):
            return None
        for node, amounts in free.items():
            if node != first and units(amounts):
                self._spacious[self._pools[node]].append(node)
        return pool

    def _pick(self, choices: Sequence[T]) -> T:
        return choices[int(self._random() * len(choices))]

    def _with_space(self, near: int) -> int:
        """Draw a node of the same pool, preferably one that is not full."""
        layout, nodes = self._layout, self._spacious[self._pools[near]]
        for _ in range(8):
            if layout.units(layout.free[node := self._pick(nodes)]):
                break
        return node

    def _exchange(self, node: int) -> dict[Item, int]:
        """Plan to keep a victim and to evict a twin of the same cost, one of the two on this node."""
        layout, pools = self._layout, self._pools
        here = layout.evicted[node] + layout.running[node]
        best: tuple[int, Item, Item] | None = None
        for _ in range(12 if here else 0):
            one = self._pick(here)
            twins = self._twins_of.get(one)
            if twins and one.node != OUT:
                twins = self._evicted.get(id(twins))
            if not twins:
                continue
            other = self._pick(twins)
            kept, gone = (one, other) if one.node == OUT else (other, one)
            if (
                kept.node == OUT != gone.node
                and gone.units >= kept.units
                and not (one.pinned or other.pinned)
            ):
                rank = 2 * bool(layout.units(layout.free[other.home])) + (pools[other.home] == pools[node])
                if best is None or rank > best[0]:
                    best = rank, kept, gone
        return {} if best is None else {best[1]: best[1].home, best[2]: OUT}

    def _fill(self, node: int, free: int, pool: list[Item]) -> list[Item]:
        """Choose the pods that fill a node best in the scarcest dimension; earlier ones are preferred."""
        guard, space, may_move = self._layout.guard, self._layout.units(free), self._layout.may_move
        fitting = [
            i
            for i in pool
            if (free - i.need) & guard == guard
            and (i.node == node or (i.region.has[node] and (not i.rules or may_move(i, node))))
        ]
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
