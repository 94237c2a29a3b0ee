"""Counters for required pod affinity and for the topology keys of nested pod groups."""

from __future__ import annotations

from collections import Counter
from functools import partial
from typing import TYPE_CHECKING

from ...framework.rules.affinity import matches_incoming, required_affinity
from ...framework.vocabulary import names
from .items import Tie

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...encoders.problem import PodClass, Problem
    from ...framework.index.affinity import AffinityTerm
    from .items import Item


class Colocation(Tie):
    """Items that share one domain."""

    def __init__(self, domain: list[int]) -> None:
        self._domain = domain
        self._counts: dict[int, int] = {}

    def admits(self, item: Item, node: int) -> bool:
        """Whether the node is in the domain that the others use."""
        return not self._counts or self._domain[node] in self._counts

    def change(self, item: Item, node: int, by: int) -> None:
        """Count an item."""
        d = self._domain[node]
        if count := self._counts.pop(d, 0) + by:
            self._counts[d] = count

    def holds(self) -> bool:
        """Whether at most one domain is used."""
        return len(self._counts) <= 1

    def rejects(self, item: Item) -> bool:
        """Whether an item is outside the fullest domain."""
        return self._domain[item.node] != max(self._counts, key=self._counts.__getitem__)


class Affinity(Tie):
    """Pods that need a matching pod in their domain at the end. All other items of the tie match."""

    def __init__(self, domain: list[int], carriers: set[int], matching: Counter[int]) -> None:
        self.domain, self.carriers, self.matching = domain, carriers, matching
        self._needing: Counter[int] = Counter()
        self._lacking: set[int] = set()

    def admits(self, item: Item, node: int) -> bool:
        """Whether a carrier finds a matching pod."""
        return item.pod not in self.carriers or self.matching[self.domain[node]] > 0

    def change(self, item: Item, node: int, by: int) -> None:
        """Count a carrier or a matching pod."""
        d = self.domain[node]
        (self._needing if item.pod in self.carriers else self.matching)[d] += by
        (self._lacking.add if self._needing[d] and not self.matching[d] else self._lacking.discard)(d)

    def holds(self) -> bool:
        """Whether every carrier has a matching pod."""
        return not self._lacking

    def rejects(self, item: Item) -> bool:
        """Whether an item is a carrier without one."""
        return not self.admits(item, item.node)


def affinity_ties(problem: Problem) -> Iterator[tuple[Tie, set[int]]]:
    """Yield a tie and its pods for each required affinity term."""
    cluster = problem.cluster
    by_terms: dict[Sequence[AffinityTerm], list[PodClass]] = {}
    for cls in problem.asking(names.INTER_POD_AFFINITY, problem.classes):
        if terms := required_affinity(cluster, cls.pod):
            by_terms.setdefault(terms, []).append(cls)

    def matches(terms: Sequence[AffinityTerm], pod: int) -> bool:
        return all(matches_incoming(cluster, term, pod) for term in terms)

    for each, classes in by_terms.items():
        matching = problem.select(partial(matches, each), among=each[0].selector)
        carriers = {pod for cls in classes for pod in cls.pods}
        others = {p for c in matching.classes for p in c.pods} | {p for v in matching.victims for p in v.pods}
        for term in each:
            ids = cluster.domains(term.topology_key).ids
            if others and others <= carriers and not matching.fixed.any():  # the first pod chooses the domain
                yield Colocation(ids.tolist()), carriers
            else:
                fixed = Counter(ids[matching.fixed > 0].tolist())
                yield Affinity(ids.tolist(), carriers, fixed), carriers | others
