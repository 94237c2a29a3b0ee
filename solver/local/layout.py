"""The state of local search: items on nodes, with incremental cost, feasibility tests and undo."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from .items import NO_PRIORITY, OUT

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...framework.vocabulary.arrays import Ints
    from .items import Item


class BitField(NamedTuple):
    """Where a dimension lies in a packed integer, and the amount that counts as one unit of it."""

    offset: int
    mask: int
    unit: int


class Layout:
    """Items on nodes. All items start `OUT`.

    A node's free capacity is one integer with a bit field for each dimension and a guard bit above each
    field. Subtracting a need clears a guard bit exactly if that dimension is short, so one subtraction tests
    all dimensions.

    Attributes
    ----------
    slack : list of float
        Free capacity by node, in the units of `Item.size`.
    pods, running, evicted : list of list of Item
        By node: the new pods, the possible victims that stay, and those that leave.
    log : list of (Item, int)
        Changes since the last commit, each with the item's previous node.
    touched : dict
        Nodes changed since the last commit, with their slack at that commit.
    """

    def __init__(
        self, items: list[Item], free: list[int], slack: list[float], guard: int, scarcest: BitField
    ) -> None:
        self._offset, self._mask, self._unit = scarcest
        self.items, self.free, self.slack, self.guard = items, free, slack, guard
        self.pods: list[list[Item]] = [[] for _ in free]
        self.running: list[list[Item]] = [[] for _ in free]
        self.evicted: list[list[Item]] = [[] for _ in free]
        self.log: list[tuple[Item, int]] = []
        self.touched: dict[int, float] = {}
        self.cost = 0
        for item in items:
            item.units = -(-(item.need >> self._offset & self._mask) // self._unit)
            if item.home != OUT:
                self.evicted[item.home].append(item)
            for budget in item.budgets:
                budget.left -= 1
            self.cost += item.marginal_cost()

    def units(self, free: int) -> int:
        """Return the whole units of the scarcest dimension in a free capacity."""
        return (free >> self._offset & self._mask) // self._unit

    def amounts(self, packed: Sequence[int]) -> Ints:
        """Unpack needs or free capacities; int64[len(packed), D]."""
        guards = [bit for bit in range(self.guard.bit_length()) if self.guard >> bit & 1]
        fields = list(zip([0, *(bit + 1 for bit in guards)], guards, strict=False))
        rows = {each: [(each & (1 << end) - 1) >> start for start, end in fields] for each in set(packed)}
        return np.array([rows[each] for each in packed], dtype=np.int64).reshape(len(packed), len(fields))

    def fits(self, item: Item, node: int) -> bool:
        """Whether an item that is `OUT` can go on a node now."""
        guard = self.guard
        return (
            (self.free[node] - item.need) & guard == guard
            and self.admits(item, node)
            and not self.repels(item, node)
        )

    def admits(self, item: Item, node: int) -> bool:
        """Whether static filters, the gang's domain and topology spread allow a node."""
        if item.home == OUT:
            gang = item.gang
            if not item.region.has[node] or (gang and gang.region and not gang.region.has[node]):
                return False
        if item.rules:
            for spread, matches, carries in item.rules.spreads:
                d = -1 if spread.weight else spread.domain[node]
                if (
                    d >= 0
                    and (carries or spread.carriers[d])
                    and spread.counts[d] + matches > spread.least + spread.skew
                ):
                    return False
            for tie in item.rules.ties:
                if not tie.admits(item, node):
                    return False
        return True

    def repels(self, item: Item, node: int) -> bool:
        """Whether anti-affinity, a host port or a filter keeps an item off a node."""
        if item.rules:
            for counts, domain in item.rules.avoids:
                if counts[domain[node]] and domain[node] >= 0:
                    return True
            for tie in item.rules.ties:
                if tie.repels(item, node):
                    return True
        return False

    def may_move(self, item: Item, node: int) -> bool:
        """Whether spread and anti-affinity allow a pod in the domains of a node that it is not in yet."""
        origin, rules = item.node, item.rules
        assert rules is not None
        for spread, matches, _ in rules.spreads:
            d = spread.domain[node]
            enters = d >= 0 and (origin == OUT or d != spread.domain[origin])
            if enters and (spread.frozen or spread.counts[d] + matches > spread.least + spread.skew):
                return False
        for counts, domain in rules.avoids:
            if counts[d := domain[node]] and d >= 0 and (origin == OUT or d != domain[origin]):
                return False
        return True

    def put(self, item: Item, node: int) -> None:
        """Put an item that is `OUT` on a node, without any test."""
        self.log.append((item, OUT))
        self.touched.setdefault(node, self.slack[node])
        item.node = node
        self.free[node] -= item.need
        self.slack[node] -= item.size
        self.cost -= item.weight
        if item.home == OUT:
            self.pods[node].append(item)
        else:
            self.evicted[node].remove(item)
            self.running[node].append(item)
            for budget in item.budgets:
                if budget.left < 0:
                    self.cost -= budget.weight
                budget.left += 1
        if item.rules or item.gang:
            self.cost += _count(item, node, 1)

    def take(self, item: Item) -> None:
        """Take an item off its node."""
        node = item.node
        self.log.append((item, node))
        self.touched.setdefault(node, self.slack[node])
        item.node = OUT
        self.free[node] += item.need
        self.slack[node] += item.size
        self.cost += item.weight
        if item.home == OUT:
            self.pods[node].remove(item)
        else:
            self.running[node].remove(item)
            self.evicted[node].append(item)
            for budget in item.budgets:
                budget.left -= 1
                if budget.left < 0:
                    self.cost += budget.weight
        if item.rules or item.gang:
            self.cost += _count(item, node, -1)

    def apply(self, changes: Mapping[Item, int], *, vacant_nodes: bool) -> bool:
        """Move items to nodes that have the capacity; undo all if that breaks another rule."""
        moved = [item for item, node in changes.items() if item.node != node]
        for item in moved:
            if item.node != OUT:
                self.take(item)
        for item in moved:
            if (node := changes[item]) != OUT:
                if self.repels(item, node):
                    break
                self.put(item, node)
        else:
            if self.consistent(vacant_nodes=vacant_nodes):
                return True
        self.undo()
        return False

    def undo(self, length: int = 0) -> None:
        """Revert the changes after the first `length` entries of the log."""
        for item, node in reversed(self.log[length:]):
            if node == OUT:
                self.take(item)
            else:
                self.put(item, node)
        del self.log[length:]

    def commit(self) -> None:
        """Forget the log."""
        self.log.clear()
        self.touched.clear()

    def save(self) -> list[int]:
        """Return the node of each item."""
        return [item.node for item in self.items]

    def restore(self, nodes: Sequence[int]) -> None:
        """Return to a saved state."""
        changed = [(item, node) for item, node in zip(self.items, nodes, strict=True) if item.node != node]
        for item, _ in changed:
            if item.node != OUT:
                self.take(item)
        for item, node in changed:
            if node != OUT:
                self.put(item, node)
        self.commit()

    def consistent(self, *, vacant_nodes: bool) -> bool:
        """Whether the logged changes keep the spread constraints, the quorums and a preemptor per victim.

        With `vacant_nodes`, victims on nodes without new pods need no preemptor.
        """
        for item, _ in self.log:
            if item.gang and 0 < item.gang.present < item.gang.quorum:
                return False
            if item.rules:
                for spread, _, _ in item.rules.spreads:
                    if not spread.holds():
                        return False
                for tie in item.rules.ties:
                    if not tie.holds():
                        return False
        return not any(
            self.unserved(n) for n in self.touched if self.evicted[n] and (self.pods[n] or not vacant_nodes)
        )

    def unserved(self, node: int) -> list[Item]:
        """Return the victims of a node that have no preemptor."""
        strongest = max([item.priority for item in self.pods[node]], default=NO_PRIORITY)
        return [
            v
            for v in self.evicted[node]
            if v.priority >= strongest
            and not (
                v.gang and any(p.priority > v.priority for m in v.gang.members for p in self.pods[m.home])
            )
        ]


def _count(item: Item, node: int, by: int) -> int:
    """Update the counters of an item; return the change in the cost of fallen-back spread."""
    change = 0
    if item.rules:
        for counts, domain in item.rules.marks:
            counts[domain[node]] += by
        for spread, matches, carries in item.rules.spreads:
            change -= spread.weight and spread.cost()
            spread.change(node, by * matches, by * carries)
            change += spread.weight and spread.cost()
        for tie in item.rules.ties:
            tie.change(item, node, by)
    if gang := item.gang:
        gang.present += by
        gang.region = gang.region_of.get(node) if gang.present else None
    return change
