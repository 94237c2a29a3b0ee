"""Cover the edges of a conflict graph by cliques: one row for all members instead of one for each pair."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable


def cliques(pairs: Iterable[tuple[int, int]]) -> list[list[int]]:
    """Return cliques of the graph with these edges that together cover every edge.

    Greedy: an edge that is not covered yet grows to a maximal clique, over uncovered edges first. "At most
    one of a clique" is equivalent to "not both of a pair", in fewer rows and with a tighter relaxation.
    """
    neighbours: dict[int, set[int]] = {}
    edges: dict[tuple[int, int], None] = {}
    for a, b in pairs:
        neighbours.setdefault(a, set()).add(b)
        neighbours.setdefault(b, set()).add(a)
        edges[min(a, b), max(a, b)] = None
    cover: list[list[int]] = []
    while edges:
        first, second = next(iter(edges))
        members = [first, second]
        common = neighbours[first] & neighbours[second]
        while common:
            best = min(common, key=lambda c: (-sum((min(c, m), max(c, m)) in edges for m in members), c))
            members.append(best)
            common &= neighbours[best]
        for k, a in enumerate(members):
            for b in members[k + 1 :]:
                edges.pop((min(a, b), max(a, b)), None)
        cover.append(sorted(members))
    return cover
