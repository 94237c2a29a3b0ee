"""Decide which victims count as violating their PodDisruptionBudgets (docs/model.md, "A plan").

If a plan evicts more pods than a budget allows, some victims must count as *violating*, so that the others
fit every budget. Each costs one violation at its priority level. The set with the lexicographically smallest
cost is chosen.

A victim with a guard (KEP-4664) may violate only if its node has a legal preemptor of at least the guard's
priority. It then counts at the guard's level, as both a violation and an eviction
(`framework.rules.victim_levels`).
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, replace
from functools import reduce
from itertools import zip_longest
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

# The change in the cost of each tier, most important first.
Cost = tuple[int, ...]

# The key of equivalent victims: the exceeded budgets that cover them, and the cost of one.
VictimKind = tuple[tuple[int, ...], Cost]


@dataclass(frozen=True)
class Charge:
    """One victim: the budgets that cover it, the cost if it violates them, and whether it may do so.

    The first nonzero entry of `cost` is positive, so removing a victim always improves a violating set.
    """

    pod: int
    budgets: tuple[int, ...]
    cost: Cost
    may_violate: bool

    def unguarded(self) -> Charge:
        """Return the same victim without its guard."""
        return replace(self, may_violate=True)


def violating_victims(
    charges: Sequence[Charge], allowed: Sequence[int], max_violations: int | None = None
) -> frozenset[int] | None:
    """Choose the violating set; None if the guards or the limit on violations admit none.

    The search is exact. Budgets that share no victim are solved separately. Equivalent victims are counted,
    and the counts are searched by depth-first branch and bound, cheapest kind first.

    Parameters
    ----------
    charges : sequence of Charge
        In the order of their evictions. Of equally good sets, the one that the eviction API would refuse in
        this order is chosen if it is among them; otherwise the last victims of each kind.
    allowed : sequence of int
        The number of disruptions that each budget still allows.
    max_violations : int, optional
        How many victims may violate (`models.eviction_limits`).
    """
    charged = Counter(b for c in charges for b in c.budgets)
    excess = {b: n - allowed[b] for b, n in charged.items() if n > allowed[b]}
    if not excess:
        return frozenset()
    kinds: dict[VictimKind, list[int]] = {}
    cost_of: dict[int, Cost] = {}
    for c in charges:
        budgets = tuple(b for b in c.budgets if b in excess)
        if budgets and c.may_violate:
            kinds.setdefault((budgets, c.cost), []).append(c.pod)
            cost_of[c.pod] = c.cost
    chosen = _choose(_independent_budgets(excess, kinds), kinds)
    if chosen is not None and max_violations is not None and len(chosen) > max_violations:
        # Fewer violations in total may cost more at a higher level, so the limit couples the budgets.
        chosen = _choose([excess], kinds, max_violations)
    if chosen is None:
        return None
    # Prefer the set that the Eviction API would refuse in this order, if it is equally good.
    refused = [c.pod for c, refusing in simulate_evictions(charges, allowed) if refusing]
    if cost_of.keys() >= set(refused) and (max_violations is None or len(refused) <= max_violations):
        costs, min_costs = (reduce(_add_costs, map(cost_of.__getitem__, pods)) for pods in (refused, chosen))
        if costs == min_costs:
            return frozenset(refused)
    return frozenset(chosen)


def _choose(
    components: Iterable[dict[int, int]],
    kinds: Mapping[VictimKind, list[int]],
    max_violations: int | None = None,
) -> list[int] | None:
    """Choose the violating victims for each set of exceeded budgets; None if infeasible."""
    chosen: list[int] = []
    for excess in components:
        # All budgets of a kind are in one component, so testing the first is enough.
        covered = sorted(
            ((budgets, cost) for budgets, cost in kinds if budgets[0] in excess), key=_search_order
        )
        search = _ViolationSearch(covered, [len(kinds[k]) for k in covered], max_violations)
        search.descend(excess)
        if search.best is None:
            return None
        for kind, count in zip(covered, search.best, strict=False):
            chosen += kinds[kind][len(kinds[kind]) - count :]
    return chosen


def _search_order(kind: VictimKind) -> tuple[Cost, int, tuple[int, ...]]:
    """Sort the cheapest kinds first, and among them those that relieve the most budgets."""
    budgets, cost = kind
    return cost, -len(budgets), budgets


def simulate_evictions(
    charges: Iterable[Charge], allowed: Sequence[int], violating: frozenset[int] = frozenset()
) -> Iterator[tuple[Charge, tuple[int, ...]]]:
    """Simulate the Eviction API in order: yield each victim with the budgets that refuse it.

    A victim that is refused, or is in `violating`, does not use up any budget.
    """
    remaining = list(allowed)
    for charge in charges:
        refusing = tuple(b for b in charge.budgets if remaining[b] <= 0)
        yield charge, refusing
        if not refusing and charge.pod not in violating:
            for b in charge.budgets:
                remaining[b] -= 1


def _independent_budgets(excess: Mapping[int, int], kinds: Iterable[VictimKind]) -> list[dict[int, int]]:
    """Partition the exceeded budgets into components that share no victim."""
    together = {b: {b} for b in excess}
    for budgets, _ in kinds:
        joined = set().union(*(together[b] for b in budgets))
        together.update(dict.fromkeys(joined, joined))
    distinct = {id(group): group for group in together.values()}
    return [{b: excess[b] for b in sorted(group)} for group in distinct.values()]


class _ViolationSearch:
    """Depth-first search over how many victims of each kind violate, the cheapest kind first.

    At most `max_violations` violate in total. `best` has the count of each kind in the best solution.
    """

    def __init__(
        self, kinds: Sequence[VictimKind], sizes: Sequence[int], max_violations: int | None = None
    ) -> None:
        self._kinds = kinds
        self._max_violations = max_violations
        self._sizes = sizes
        # `_available[k][b]` is the number of victims under budget b in kind k and all later kinds.
        self._available = [Counter[int]() for _ in range(len(kinds) + 1)]
        for k in range(len(kinds) - 1, -1, -1):
            self._available[k] = self._available[k + 1] + Counter(dict.fromkeys(kinds[k][0], sizes[k]))
        self.best: tuple[int, ...] | None = None
        self._best_cost: Cost = ()

    def descend(self, excess: Mapping[int, int], counts: tuple[int, ...] = (), cost: Cost = ()) -> None:
        """Choose how many of the next and of all later kinds violate, given the earlier ones."""
        k = len(counts)
        largest_excess = max(excess.values())
        if any(n > self._available[k][b] for b, n in excess.items() if n > 0):
            return
        if self._max_violations is not None and sum(counts) + max(0, largest_excess) > self._max_violations:
            return
        if largest_excess <= 0:
            if self.best is None or cost < self._best_cost:
                self.best, self._best_cost = counts, cost
            return
        budgets, unit_cost = self._kinds[k]
        # At least `largest_excess` more victims must violate, and no later kind is cheaper.
        if self.best is not None and _add_costs(cost, unit_cost, largest_excess) >= self._best_cost:
            return
        max_useful = max(0, min(self._sizes[k], max(excess[b] for b in budgets)))
        for count in range(max_useful, -1, -1):
            remaining = {b: n - count if b in budgets else n for b, n in excess.items()}
            self.descend(remaining, (*counts, count), _add_costs(cost, unit_cost, count))


def _add_costs(cost: Cost, unit_cost: Cost, count: int = 1) -> Cost:
    """Return `cost + count * unit_cost`; an empty cost is zero."""
    return tuple(p + count * e for p, e in zip_longest(cost, unit_cost, fillvalue=0))
