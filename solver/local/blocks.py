"""Search disjoint blocks of nodes in forked processes, and merge their changes.

Blocks still share budgets and spread constraints. Each block gets a share of every budget, which can only
overestimate the cost, and one block alone may change the counts of a spread constraint.
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from ..engines.base import Lost
from ..engines.engine import Processes, may_start_processes
from ..work import metered
from .items import OUT

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from random import Random

    from .items import Item
    from .layout import Layout

LEAST_NODES = 100


def block_count(layout: Layout, workers: int) -> int:
    """Return how many blocks are worth a process each."""
    if sys.platform != "linux" or metered() or not may_start_processes():
        return 1
    pending = [item for item in layout.items if item.home == OUT]
    simple = [item for item in pending if not _spans_blocks(item)]
    nodes = {n for region in {item.region for item in simple} for n in region.nodes}
    return (
        max(1, min(workers, min(len(nodes), len(simple)) // LEAST_NODES))
        if 2 * len(simple) > len(pending)
        else 1
    )


def search_blocks(
    layout: Layout, count: int, random: Random, search: Callable[[list[bool]], int], *, vacant_nodes: bool
) -> int | None:
    """Run `search` on each block; return the sum of its results, or None after Ctrl-C."""
    blocks = [random.randrange(count) for _ in layout.free]
    seed, before = random.getrandbits(32), layout.save()

    def work(_: None, block: int, __: object) -> tuple[int, dict[int, int]]:
        random.seed(seed)
        mine = [b == block for b in blocks]
        _restrict(layout, mine, block, count, random)
        random.seed(seed + block)
        return search(mine), {k: node for k, node in enumerate(layout.save()) if node != before[k]}

    results = [result for _, result in Processes(count).run(work, None, range(count), lambda *_: None)]
    for result in results:
        if isinstance(result, Lost):
            raise result.error
        layout.apply({layout.items[k]: node for k, node in result[1].items()}, vacant_nodes=vacant_nodes)
        layout.commit()
    return sum(moves for moves, _ in results) if len(results) == count else None


def _spans_blocks(item: Item) -> bool:
    return bool(item.pinned or item.gang or (item.rules and item.rules.ties))


def _restrict(layout: Layout, mine: Sequence[bool], block: int, count: int, random: Random) -> None:
    """Confine this process's copy of the layout to a block. All processes draw the same random numbers."""
    items = layout.items
    for region in {item.region for item in items if item.home == OUT}:
        region.nodes = [n for n in region.nodes if mine[n]]
    for budget in dict.fromkeys(budget for item in items for budget in item.budgets):
        budget.left = (budget.left + (block + random.randrange(count)) % count) // count
    spreads = dict.fromkeys(spread for item in items if item.rules for spread, _, _ in item.rules.spreads)
    owners = {spread: random.randrange(count) for spread in spreads if spread.couples_nodes()}
    for spread, owner in owners.items():
        if owner != block:
            spread.frozen = dict(spread.counts)
    for item in items:
        if (node := max(item.node, item.home)) != OUT:
            inside = mine[node]
        else:
            own = [owners[s] for s, _, _ in item.rules.spreads if s in owners] if item.rules else []
            inside = (own[0] if own else random.randrange(count)) == block and bool(item.region.nodes)
        item.pinned = _spans_blocks(item) or not inside
