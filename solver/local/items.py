"""The pods that local search decides on, and the counters that couple them."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from typing import Final, Protocol

OUT: Final = -1
"""The node of a pending pod that is not placed, and of a victim that is evicted."""

TIER_BITS: Final = 32
"""A cost is one integer with this many bits for each tier, the most important tier highest."""

NO_PRIORITY: Final = -(2**63)

Tally = tuple[list[int], list[int]]
"""Pod counts by domain, and the domain of each node (-1 without the topology key)."""


@dataclass(slots=True, eq=False)
class Region:
    """A set of nodes, as a list and as a flag by node."""

    nodes: list[int]
    has: bytes


@dataclass(slots=True, eq=False)
class Budget:
    """Evictions that are still allowed, and the cost of each one beyond them."""

    left: int
    weight: int


class Spread:
    """A topology spread constraint, judged as if all victims left before the first binding.

    It is hard if `weight` is 0. Otherwise it has fallen back, and each pod beyond maxSkew costs that much.
    """

    __slots__ = (
        "carriers",
        "counts",
        "domain",
        "from_zero",
        "frozen",
        "histogram",
        "least",
        "peaks",
        "skew",
        "weight",
    )

    def __init__(
        self, domain: list[int], counts: dict[int, int], skew: int, *, from_zero: bool, weight: int = 0
    ) -> None:
        self.domain, self.counts, self.skew, self.from_zero = domain, counts, skew, from_zero
        self.weight = weight
        self.frozen: dict[int, int] | None = None  # counts that a move must restore
        self.carriers = dict.fromkeys(counts, 0)
        self.histogram = Counter(counts.values())
        self.peaks: dict[int, int] = {}  # the histogram of the domains that have a new carrier
        self.least = 0 if from_zero else min(counts.values(), default=0)

    def change(self, node: int, matches: int, carriers: int) -> None:
        """Add at most one matching pod and one carrier on a node; negative numbers remove them."""
        d = self.domain[node]
        if d < 0:
            return
        old, peaks = self.counts[d], self.peaks
        new = self.counts[d] = old + matches
        if self.carriers[d]:
            peaks[old] -= 1
            if not peaks[old]:
                del peaks[old]
        self.carriers[d] += carriers
        if self.carriers[d]:
            peaks[new] = peaks.get(new, 0) + 1
        self.histogram[old] -= 1
        self.histogram[new] += 1
        if not self.from_zero and (new < self.least or not self.histogram[self.least]):
            self.least = new

    def holds(self) -> bool:
        """Whether every domain with a new carrier is within maxSkew, or need not be."""
        if self.frozen is not None and self.counts != self.frozen:
            return False
        return bool(self.weight) or not self.peaks or max(self.peaks) <= self.least + self.skew

    def couples_nodes(self) -> bool:
        """Whether a pod on one node can matter to another node."""
        return self.least > 0 or len(self.counts) < len(self.domain) - self.domain.count(-1)

    def exceeded(self, node: int) -> bool:
        """Whether a node's domain is beyond maxSkew."""
        return self.counts.get(self.domain[node], 0) > self.least + self.skew

    def cost(self) -> int:
        """Return the cost of the pods beyond maxSkew."""
        limit = self.least + self.skew
        return self.weight * sum([(count - limit) * n for count, n in self.peaks.items() if count > limit])


class Tie(Protocol):
    """Any other constraint between items. Spread and anti-affinity are inlined because they are common."""

    def admits(self, item: Item, node: int) -> bool:
        """Whether an item may go on a node once that has space."""
        return True

    def repels(self, item: Item, node: int) -> bool:
        """Whether an item cannot go on a node now; ejecting items of the tie from it may help."""
        return False

    def change(self, item: Item, node: int, by: int) -> None:
        """Follow an item on to a node (1) or off it (-1)."""

    def holds(self) -> bool:
        """Whether the constraint is satisfied."""

    def rejects(self, item: Item) -> bool:
        """Whether a new pod must be removed to satisfy it."""


@dataclass(slots=True, eq=False)
class Gang:
    """Items of which none or at least `quorum` are on nodes, all within one of the `regions`.

    A pending pod group is a gang. So is a running group that is evicted whole; it has no regions.
    A tree of groups has `leaves`: the members of each pod group, and each node's domain for them.
    """

    quorum: int
    regions: list[Region]
    members: list[Item] = field(default_factory=list)
    region_of: dict[int, Region] = field(default_factory=dict)
    leaves: list[tuple[list[Item], list[int]]] = field(default_factory=list)
    present: int = 0
    region: Region | None = None


@dataclass(slots=True, eq=False)
class Rules:
    """Constraints between pods, shared by equivalent items.

    Attributes
    ----------
    marks, avoids : list of Tally
        Counters that the item increments, and counters that must be zero in its domain.
    spreads : list of (Spread, int, int)
        Each with 1 if the item matches the selector, and 1 if it carries the constraint.
    """

    marks: list[Tally] = field(default_factory=list)
    avoids: list[Tally] = field(default_factory=list)
    spreads: list[tuple[Spread, int, int]] = field(default_factory=list)
    ties: tuple[Tie, ...] = ()


@dataclass(slots=True, eq=False)
class Item:
    """A pending pod, or a running pod that may be evicted.

    Attributes
    ----------
    kind : int
        Index of the pod class or of the victim class.
    need : int
        All capacity dimensions, packed into one integer (see `Layout`).
    size : float
        The same as one number, weighted by scarcity.
    weight : int
        The cost of being `OUT`.
    region : Region
        Nodes that a pending pod may use.
    home : int
        The node of a running pod; `OUT` for a pending pod.
    priority : int
        `NO_PRIORITY` for a pending pod that cannot preempt.
    units : int
        The need in the scarcest dimension, in the units of `Layout.units`, rounded up.
    pinned : bool
        Whether the search must leave the item as it is.
    """

    pod: int
    kind: int
    need: int
    size: float
    weight: int
    region: Region
    home: int
    priority: int
    rules: Rules | None
    budgets: tuple[Budget, ...] = ()
    gang: Gang | None = None
    node: int = OUT
    pinned: bool = False
    units: int = 0

    def join(self, tie: Tie) -> None:
        """Subject the item to a tie."""
        rules = self.rules or Rules()
        self.rules = replace(rules, ties=(*rules.ties, tie))

    def exceeds_skew(self, *, hard: bool) -> bool:
        """Whether a placed pod is beyond the maxSkew of one of its hard, or fallen-back, constraints."""
        return self.rules is not None and any(
            carries and hard != bool(spread.weight) and spread.exceeded(self.node)
            for spread, _, carries in self.rules.spreads
        )

    def marginal_cost(self) -> int:
        """Return the cost of the item being `OUT`, given all other items."""
        cost, spent = self.weight, self.node != OUT
        for budget in self.budgets:
            if budget.left < spent:
                cost += budget.weight
        return cost
