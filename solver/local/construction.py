"""Starting points of local search: a given assignment made feasible, or a packing of a relaxed solution."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from .items import OUT
from .regrouping import insert_best

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence
    from random import Random

    from ..bounds.capacities import Capacities
    from ..bounds.pool_relaxation import Selection
    from ..bounds.safe_bounds import Floats
    from ..deadline import Deadline
    from .items import Item
    from .layout import Layout
    from .moves import Chains

# Nodes that are compared for one pod, before all nodes are.
_WINDOW: Final = 256
# Slightly above 1, so that equal losses go to the emptier node.
_WORST_FIT: Final = 1.02
_PLENTY: Final = 1e30


Place = tuple[int, "Sequence[int]"]
"""Space for one pod: its node, and the classes that may take it."""


def load(layout: Layout, nodes: Sequence[int]) -> None:
    """Put pinned items on the given nodes, and the other items if they have capacity and no conflict."""
    pairs = list(zip(layout.items, nodes, strict=True))
    broken = {item.gang for item, node in pairs if item.gang and node == OUT != item.home}
    pairs = [(item, OUT if item.gang in broken else node) for item, node in pairs]
    layout.restore([node if item.pinned or item.home != OUT else OUT for item, node in pairs])
    for item, node in pairs:
        if item.node != OUT or node == OUT or not item.region.has[node] or layout.repels(item, node):
            continue
        if (layout.free[node] - item.need) & layout.guard == layout.guard:
            layout.put(item, node)
    repair(layout)


def repair(layout: Layout) -> None:
    """Remove new pods and put victims back until spread, quorums and preemptors are in order."""
    coupled = [
        item for item in layout.items if item.home == OUT and (item.gang or item.rules) and not item.pinned
    ]
    while True:
        layout.commit()
        for item in coupled:
            if item.node != OUT and _breaks_a_rule(item):
                layout.take(item)
        for node in range(len(layout.free)):
            for victim in layout.unserved(node):
                for member in victim.gang.members if victim.gang else (victim,):
                    if member.node == OUT and not member.pinned:
                        _put_back(layout, member)
        if not layout.log:
            return


def fill(layout: Layout, deadline: Deadline) -> None:
    """Put back victims and place pods wherever they fit, the most valuable and smallest first."""
    waiting = [item for item in layout.items if item.node == OUT and not (item.pinned or item.gang)]
    free, guard, hopeless = layout.free, layout.guard, set[int]()
    for item in sorted(waiting, key=lambda item: (-item.marginal_cost(), item.size)):
        if item.home != OUT:
            if layout.fits(item, item.home):
                layout.put(item, item.home)
        elif item.kind not in hopeless and not deadline.expired:
            nodes = [n for n in item.region.nodes if (free[n] - item.need) & guard == guard]
            nodes.sort(key=layout.slack.__getitem__)
            if (node := next((n for n in nodes if layout.fits(item, n)), OUT)) == OUT:
                hopeless.add(item.kind)
            else:
                layout.put(item, node)
    repair(layout)


def loosen(layout: Layout, waiting: list[Item], random: Random) -> int:
    """Free more capacity at the least cost, by one more victim or a larger one; return the units gained.

    Pods that make way for a returning victim join the `waiting` ones.
    """
    nodes = random.choice(waiting).region.nodes
    nodes = random.sample(nodes, min(len(nodes), _WINDOW))

    def distinct(victims: list[list[Item]]) -> dict[tuple[int, int], Item]:
        return {
            (v.marginal_cost(), v.units): v for n in nodes for v in victims[n] if not (v.pinned or v.gang)
        }

    running, evicted = distinct(layout.running), distinct(layout.evicted)
    pairs = [(a[0] - b[0], b[1] - a[1], a, b) for a in running for b in (*evicted, (0, 0)) if a[1] > b[1]]
    if not pairs or min(pairs)[0] >= max(item.weight for item in waiting):
        return 0
    _, loss, gone, kept = min(pairs)
    layout.take(running[gone])
    if kept in evicted:
        _put_back(layout, evicted[kept])
    waiting += [item for item, _ in layout.log if item.home == OUT and item.units]
    layout.commit()
    return -loss


def _breaks_a_rule(item: Item) -> bool:
    if item.gang and item.gang.present < item.gang.quorum:
        return True
    ties = item.rules.ties if item.rules else ()
    return item.exceeds_skew(hard=True) or any(tie.rejects(item) for tie in ties)


def _put_back(layout: Layout, victim: Item) -> None:
    node, guard = victim.home, layout.guard
    for item in sorted(layout.pods[node], key=lambda item: item.weight):
        if not item.pinned and (
            (layout.free[node] - victim.need) & guard != guard or layout.repels(victim, node)
        ):
            layout.take(item)
    layout.put(victim, node)


def arrange(layout: Layout, places: Iterable[Place], leaving: Mapping[int, int]) -> list[Item]:
    """Evict victims by class and give each place to a pod that fits; return a pod for each unused place.

    The layout needs a `repair` afterwards.
    """
    layout.restore([item.node if item.pinned or item.gang else item.home for item in layout.items])
    evictions, queues = Counter(leaving), defaultdict[int, "list[Item]"](list)
    for item in (item for item in layout.items if not (item.pinned or item.gang)):
        if item.home == OUT:
            queues[item.kind].append(item)
        elif evictions[item.kind] > 0:
            evictions[item.kind] -= 1
            layout.take(item)
    unused = []
    for node, kinds in places:
        pods = [queues[kind][-1] for kind in kinds if queues[kind]]
        fitting = [
            i
            for i in pods
            if (layout.free[node] - i.need) & layout.guard == layout.guard
            and i.region.has[node]
            and not layout.repels(i, node)
        ]
        if not fitting:
            unused.append(kinds)
            continue
        # Spread is only preferred here: later places may even it out.
        item = max(fitting, key=lambda i: (layout.admits(i, node), bool(i.rules), len(queues[i.kind])))
        layout.put(queues[item.kind].pop(), node)
    left = [queue.pop() for kinds in unused if (queue := max([queues[kind] for kind in kinds], key=len))]
    for item in layout.items:
        if item.home == OUT != item.node and not (item.pinned or item.gang) and _breaks_a_rule(item):
            layout.take(item)
            left.append(item)
    layout.commit()
    return [item for item in left if item.units]


def pack(
    layout: Layout,
    chains: Chains,
    capacities: Capacities,
    selection: Selection,
    random: Random,
    deadline: Deadline,
) -> list[Item]:
    """Evict the selected victims, and place the selected pods, the largest and most constrained first.

    Returns the selected pods that found no node. The layout needs a `repair` afterwards.
    """
    layout.restore([item.node if item.pinned else item.home for item in layout.items])
    _evict(layout, selection, random)
    left = [round(count) for count in selection.placed]
    chosen = []
    for item in layout.items:
        if item.home == OUT and not item.pinned and left[item.kind] > 0:
            left[item.kind] -= 1
            chosen.append(item)
    random.shuffle(chosen)
    chosen.sort(key=lambda item: -item.size / len(item.region.nodes))
    gangs = [g for g, n in Counter(item.gang for item in chosen if item.gang).items() if n >= g.quorum]
    for gang in sorted(gangs, key=lambda g: (-len(g.regions), -len(g.members) * g.members[0].size)):
        if not deadline.expired:
            insert_best(layout, chains, gang, gang.regions)
    _spread_out(layout, capacities, [item for item in chosen if not item.gang], random, deadline)
    layout.commit()
    return [item for item in chosen if item.node == OUT and not item.gang and item.units]


def usable_capacity_lost(free: Floats, demand: Floats, remaining: Floats) -> Floats:
    """Rate nodes for a pod; lower is better, and infinite if it does not fit. `free` has shape (D, nodes).

    A node's usable capacity is the share of the remaining demand that its scarcest dimension can hold. Losing
    little of it keeps one dimension from stranding another.
    """
    asked = np.flatnonzero(demand)
    scale = np.maximum(remaining[asked, None], 1)
    shares = free[asked] / scale
    kept = (shares - demand[asked, None] / scale).min(axis=0, initial=_PLENTY)
    return np.where(kept >= 0, shares.min(axis=0, initial=_PLENTY) - _WORST_FIT * kept, np.inf)


def _evict(layout: Layout, selection: Selection, random: Random) -> None:
    by_pod = {item.pod: item for item in layout.items}
    for victims, count in selection.evicted:
        items = [item for v in victims for pod in v.pods if not (item := by_pod[pod]).pinned]
        for item in random.sample(items, min(len(items), round(count))):
            for member in item.gang.members if item.gang else (item,):
                if member.node != OUT:
                    layout.take(member)


def _spread_out(
    layout: Layout, capacities: Capacities, items: Sequence[Item], random: Random, deadline: Deadline
) -> None:
    free = np.maximum(capacities.free, 0).astype(float)
    for item in layout.items:
        if item.home == OUT and item.node != OUT:
            free[:, item.node] -= capacities.demand[item.kind]
        elif item.home != OUT and item.node == OUT:
            free[:, item.home] += capacities.release[item.kind]
    remaining = capacities.demand[[item.kind for item in items]].sum(axis=0, dtype=float)
    orders = {
        r: np.array(random.sample(r.nodes, len(r.nodes))) for r in dict.fromkeys(i.region for i in items)
    }
    hopeless: set[int] = set()
    for item in items:
        if deadline.expired:
            return
        demand, order = capacities.demand[item.kind], orders[item.region]
        start = _WINDOW * (random.randrange(len(order)) // _WINDOW)
        for nodes in () if item.kind in hopeless else (order[start : start + _WINDOW], order):
            loss = usable_capacity_lost(free[:, nodes], demand, remaining)
            best = nodes[np.argsort(loss, kind="stable")[: np.count_nonzero(loss < np.inf)]]
            if (node := next((n for n in best.tolist() if layout.fits(item, n)), OUT)) != OUT:
                layout.put(item, node)
                free[:, node] -= demand
                break
        else:
            hopeless.add(item.kind)
        remaining -= demand
