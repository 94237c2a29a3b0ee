"""The state of the compiled loops, and its construction from the items of a `Layout`.

Numba's cache does not watch this file: touch `loops.py` after changing `Arrays` or the constants.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from ..local.items import OUT, TIER_BITS
from ..local.ties import Affinity

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Iterator, Sequence

    from ...framework.vocabulary.arrays import Bools, Ints
    from ..bounds.safe_bounds import Floats
    from ..local.items import Item
    from ..local.layout import Layout

# How far an item may move: not at all, between nodes, or also in and out of the plan.
PINNED: Final = 0
MOVABLE: Final = 1
FREE: Final = 2

# Entries of `Arrays.tally`: random state, repair steps, domains beyond their limit, and three lengths.
SEED, STEPS, BROKEN, HOT, LOGGED, WEIGHTED = range(6)


class Arrays(NamedTuple):
    """Items on nodes. `x_start[k]:x_start[k + 1]` is the range of k's entries in the list of that name.

    All constraints between pods are *counters*: in a domain that holds a carrier, the count must not exceed
    `least + skew`. Spread is `relative` to its minimum. A conflict allows only the carrier's own mark, and
    pod affinity counts its matching pods negatively, with a limit of -1.
    """

    # by item
    need: Ints
    node: Ints
    home: Ints
    origin: Ints  # the node of a running pod that may move; leaving it costs 1 in the last tier
    original: Ints  # the item whose need and links count while it is there
    kind: Ints
    failures: Ints  # by kind
    region: Ints
    priority: Ints
    freedom: Ints
    group: Ints
    rank: Ints  # its position in `peers`
    link_start: Ints
    links: Ints  # a counter, what the item adds to the count, and whether it is a carrier
    before: Ints  # circular lists of each node's new pods and running pods; their heads follow the items
    after: Ints
    logged: Bools
    log: Ints  # an item and its previous node
    # by node
    open: Bools
    free: Ints
    penalty: Floats
    resident_start: Ints
    residents: Ints  # possible victims, by decreasing priority
    listed: Bools
    hot: Ints  # nodes that may be overloaded
    raised: Bools
    weighted: Ints  # nodes whose penalty has grown
    # by region
    allowed: Bools
    region_start: Ints
    region_nodes: Ints
    # by group of items with the same weight and budgets
    weight: Ints
    similar: Ints  # the range of groups with the same weight
    group_start: Ints
    peers: Ints  # the `absent` ones come first
    absent: Ints
    budget_start: Ints
    budgets: Ints
    # by budget
    left: Ints
    budget_tier: Ints
    # by counter
    key: Ints  # its row of `domain`
    domain: Ints
    skew: Ints
    relative: Bools
    least: Ints
    at_least: Ints  # domains whose count is the minimum
    member_start: Ints
    members: Ints
    cell_start: Ints
    counts: Ints
    carriers: Ints
    # by tier, with the hard limits first, and by dimension
    cost: Ints
    floor: Ints
    limit: Ints
    scale: Floats
    tally: Ints


class _Counter(NamedTuple):
    domain: Sequence[int]
    counts: dict[int, int]
    skew: int
    relative: bool = False


def tier_costs(cost: int, tiers: int) -> list[int]:
    """Split a packed cost into the hard limits and the tiers."""
    return [cost >> TIER_BITS * k & (1 << TIER_BITS) - 1 for k in range(tiers, -1, -1)]


def _ints(values: Iterable[object]) -> Ints:
    return np.array(list(values), dtype=np.int64)


def _starts(sizes: Iterable[int]) -> Ints:
    return np.cumsum([0, *sizes], dtype=np.int64)


def _by_owner(owners: Ints, count: int) -> tuple[Ints, Ints]:
    """Return the start of each owner's entries, and the entries' indices in that order."""
    return _starts(np.bincount(owners, minlength=count)), np.argsort(owners, kind="stable")


def build_arrays(layout: Layout, need: Ints, free: Ints, tiers: int) -> Arrays:
    """Copy a layout whose items are all `OUT`. Every item is pinned, and has no region yet."""
    items, nodes = layout.items, len(layout.free)
    if not need.shape[1]:  # the loops expect a dimension
        need, free = np.zeros((len(items), 1), dtype=np.int64), np.zeros((nodes, 1), dtype=np.int64)
    home, priority = _ints(i.home for i in items), _ints(i.priority for i in items)
    victims = np.flatnonzero(home != OUT)
    victims = victims[np.lexsort((-priority[victims], home[victims]))]
    scale = np.maximum(np.count_nonzero(need, axis=0), 1) / np.maximum(need.sum(axis=0, dtype=float), 1)
    heads = np.arange(len(items) + 2 * nodes)
    kinds: dict[Hashable, int] = {}
    return Arrays(
        need=need,
        node=np.full(len(items), OUT),
        home=home,
        origin=np.full(len(items), OUT),
        original=np.arange(len(items)),
        kind=_ints(kinds.setdefault((i.home, i.kind), len(kinds)) for i in items),
        failures=np.zeros_like(home),
        region=np.zeros_like(home),
        priority=priority,
        freedom=np.full(len(items), PINNED),
        before=heads,
        after=heads.copy(),
        logged=np.zeros(len(items), dtype=np.bool_),
        log=np.zeros((len(items), 2), dtype=np.int64),
        open=np.ones(nodes, dtype=np.bool_),
        free=free,
        penalty=np.tile(scale, (nodes, 1)),
        resident_start=_by_owner(home[victims], nodes)[0],
        residents=victims,
        listed=np.zeros(nodes, dtype=np.bool_),
        hot=np.zeros(nodes, dtype=np.int64),
        raised=np.zeros(nodes, dtype=np.bool_),
        weighted=np.zeros(nodes, dtype=np.int64),
        allowed=np.zeros((0, nodes), dtype=np.bool_),
        region_start=_starts(()),
        region_nodes=_ints(()),
        **_groups(items, tiers),
        **_counters(items, nodes),
        cost=_ints(tier_costs(layout.cost, tiers)),
        floor=np.zeros(tiers + 1, dtype=np.int64),
        limit=np.zeros(tiers + 1, dtype=np.int64),
        scale=scale,
        tally=_ints((1, 0, 0, 0, 0, 0)),
    )


def with_regions(s: Arrays, masks: Bools, region: Ints, seed: int) -> Arrays:
    """Give each item its row of `masks`. A region's nodes are shuffled, so any run of them is a sample."""
    random, rows = np.random.default_rng(seed), dict[bytes, int]()
    region = _ints(rows.setdefault(mask.tobytes(), len(rows)) for mask in masks)[region]
    masks = np.frombuffer(b"".join(rows), dtype=np.bool_).reshape(len(rows), -1).copy()
    order, s.tally[SEED] = random.permutation(masks.shape[1]), random.integers(1, 2**31 - 1)
    return s._replace(
        region=region,
        allowed=masks,
        region_start=_starts(masks.sum(axis=1)),
        region_nodes=np.append(order[np.nonzero(masks[:, order])[1]], 0),  # an empty region reads one entry
    )


def freedom_of(item: Item) -> int:
    """Return how far the loops may move an item, given the constraints that they know."""
    if item.pinned or (item.rules and not all(isinstance(tie, Affinity) for tie in item.rules.ties)):
        return PINNED
    return FREE if item.gang is None else MOVABLE if item.home == OUT else PINNED


def _groups(items: Sequence[Item], tiers: int) -> dict[str, Any]:
    keys = sorted(dict.fromkeys((i.weight, i.budgets) for i in items), key=lambda key: key[0])
    index = {key: g for g, key in enumerate(keys)}
    group = _ints(index[i.weight, i.budgets] for i in items)
    start, peers = _by_owner(group, len(keys))
    budgets = {b: k for k, b in enumerate(dict.fromkeys(b for _, each in keys for b in each))}
    weights = np.unique(np.array([weight for weight, _ in keys], dtype=object), return_inverse=True)[1]
    return {
        "group": group,
        "rank": np.argsort(peers),
        "weight": _ints(tier_costs(weight, tiers) for weight, _ in keys).reshape(-1, tiers + 1),
        "similar": np.stack([np.searchsorted(weights, weights, side) for side in ("left", "right")], axis=1),
        "group_start": start,
        "peers": peers,
        "absent": np.diff(start),
        "budget_start": _starts(len(each) for _, each in keys),
        "budgets": _ints(budgets[b] for _, each in keys for b in each),
        "left": _ints(min(b.left, len(items)) for b in budgets),
        "budget_tier": _ints(tier_costs(b.weight, tiers).index(1) for b in budgets),
    }


def _links(
    items: Sequence[Item], counters: dict[Hashable, _Counter]
) -> Iterator[tuple[int, Hashable, int, int]]:
    """Collect the counters; yield each item with a counter, its count there and whether it is a carrier."""
    ruled = [(k, item, item.rules) for k, item in enumerate(items) if item.rules]
    for _, item, rules in ruled:
        for tally in rules.avoids if item.home == OUT else ():
            own = any(tally is mark for mark in rules.marks)
            if (id(tally), own) not in counters:
                counters[id(tally), own] = _Counter(tally[1], dict(enumerate(tally[0])), int(own))
    for k, item, rules in ruled:
        marks, avoids = [id(t) for t in rules.marks], [id(t) for t in rules.avoids if item.home == OUT]
        for name in dict.fromkeys(marks + avoids):
            for own in (False, True):
                carries = name in avoids and own == (name in marks)
                if (name, own) in counters and (carries or name in marks):
                    yield k, (name, own), int(name in marks), int(carries)
        for spread, matches, carrier in rules.spreads:
            if not spread.weight:
                counters.setdefault(
                    spread, _Counter(spread.domain, spread.counts, spread.skew, not spread.from_zero)
                )
                yield k, spread, matches, carrier
        for tie in rules.ties:
            if isinstance(tie, Affinity):
                if tie not in counters:
                    counters[tie] = _Counter(tie.domain, {d: -n for d, n in tie.matching.items()}, -1)
                yield (k, tie, 0, 1) if item.pod in tie.carriers else (k, tie, -1, 0)


def _counters(items: Sequence[Item], nodes: int) -> dict[str, Any]:
    counters: dict[Hashable, _Counter] = {}
    found = list(_links(items, counters))
    index = {name: g for g, name in enumerate(counters)}
    table = _ints((k, index[name], count, carries) for k, name, count, carries in found).reshape(-1, 4)
    rows: dict[bytes, int] = {}
    key, counts = [], []
    for counter in counters.values():
        domain = np.array(counter.domain, dtype=np.int64)
        used = np.unique(domain[domain >= 0])
        domain = np.where(domain >= 0, np.searchsorted(used, domain), -1)
        key.append(rows.setdefault(domain.tobytes(), len(rows)))
        counts.append(_ints(counter.counts.get(d, 0) for d in used.tolist()))
    relative = np.array([counter.relative for counter in counters.values()], dtype=np.bool_)
    least = relative * _ints(each.min() if len(each) else 0 for each in counts)
    member_start, by_counter = _by_owner(table[:, 1], len(counters))
    cells = np.concatenate([_ints(()), *counts])
    return {
        "link_start": _by_owner(table[:, 0], len(items))[0],
        "links": table[:, 1:].copy(),
        "key": _ints(key),
        "domain": np.frombuffer(b"".join(rows), dtype=np.int64).reshape(len(rows), nodes).copy(),
        "skew": _ints(counter.skew for counter in counters.values()),
        "relative": relative,
        "least": least,
        "at_least": _ints((each == n).sum() for each, n in zip(counts, least, strict=True)),
        "member_start": member_start,
        "members": table[by_counter, 0],
        "cell_start": _starts(map(len, counts)),
        "counts": cells,
        "carriers": np.zeros_like(cells),
    }
