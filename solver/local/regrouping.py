"""Ruin and recreate for gangs: take a few off their nodes, and pack them again with a waiting one."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .items import OUT

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .items import Gang, Region
    from .layout import Layout
    from .moves import Chains

_MOST_REMOVED: Final = 6


def insert_best(layout: Layout, chains: Chains, gang: Gang, regions: Iterable[Region]) -> None:
    """Put an absent gang in the region in which it takes the fullest nodes, if any region has space."""
    best: tuple[tuple[int, float], Region] | None = None
    needed = sum([member.size for member in gang.members[-max(gang.quorum, 1) :]])
    for region in regions:
        slack, mark = [layout.slack[n] for n in region.nodes], len(layout.log)
        if sum(slack) >= needed * (1 - 1e-9) and chains.insert_gang(gang, region):
            lost = sum([old**2 - layout.slack[n] ** 2 for n, old in zip(region.nodes, slack, strict=True)])
            if best is None or (-gang.present, lost) < best[0]:
                best = (-gang.present, lost), region
            layout.undo(mark)
    if best is not None:
        chains.insert_gang(gang, best[1])


def regroup(layout: Layout, chains: Chains, gang: Gang) -> None:
    """Take a gang and some others off their nodes, and insert them again; the caller commits or undoes."""
    gangs = {gang: None}
    nodes = [chains.draw_node(gang.members[0].region) for _ in range(3)]
    for _ in range(1 + chains.pick(range(_MOST_REMOVED))):
        pods = layout.pods[chains.pick(gang.region_of[chains.pick(nodes[:2])].nodes)]
        if pods and (other := chains.pick(pods)).gang and not other.pinned:
            gangs[other.gang] = None
    for each in gangs:
        for member in each.members:
            if member.node != OUT:
                layout.take(member)
    nodes += layout.touched
    order = list(gangs)
    if chains.pick((False, True)):
        order.sort(key=lambda g: (-g.members[0].size, -len(g.members)))
    for each in order:
        insert_best(layout, chains, each, dict.fromkeys(filter(None, map(each.region_of.get, nodes))))
    for node in list(layout.touched):
        chains.reprieve(node)
