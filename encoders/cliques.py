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
    edges: dict[tuple[int, int], None] = {}  # an ordered set of the edges that are not covered yet
    for a, b in pairs:
        neighbours.setdefault(a, set()).add(b)
        neighbours.setdefault(b, set()).add(a)
        edges[min(a, b), max(a, b)] = None

    def n_uncovered_edges(vertex: int, members: list[int]) -> int:
        return sum((min(vertex, member), max(vertex, member)) in edges for member in members)

    cover: list[list[int]] = []
    while edges:
        first, second = next(iter(edges))
        members = [first, second]
        common = neighbours[first] & neighbours[second]
        while common:
            # Add the vertex that covers the most uncovered edges; the lowest vertex breaks ties.
            best = min(common, key=lambda c: (-n_uncovered_edges(c, members), c))
            members.append(best)
            common &= neighbours[best]
        for k, a in enumerate(members):
            for b in members[k + 1 :]:
                edges.pop((min(a, b), max(a, b)), None)
        cover.append(sorted(members))
    return cover
