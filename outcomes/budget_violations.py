"""Decide which victims count as violating their PodDisruptionBudgets (docs/model.md, "A plan").

If a plan evicts more pods than a budget allows, some victims must count as *violating*, so that the others
fit every budget. Each costs one violation at its priority level. The set with the lexicographically smallest
cost is chosen.

A victim with a guard (KEP-4664) may violate only if its node has a legal preemptor of at least the guard's
priority. It then counts at the guard's level, as both a violation and an eviction
(`framework.rules.victim_levels`).
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import replace
from itertools import zip_longest
from typing import TYPE_CHECKING, NamedTuple

from ..models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

# The change in the cost of each tier, most important first.
Cost = tuple[int, ...]


class VictimKind(NamedTuple):
    """The key of equivalent victims: the exceeded budgets that cover them, and the cost of one."""

    budgets: tuple[int, ...]
    cost: Cost


@dataclass(frozen=True)
class Charge:
    """One victim: the budgets that cover it, the cost if it violates them, and whether it may do so.

    A budget is given by its index in `allowed`, the list of the disruptions that each budget still allows.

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
        In the order of their evictions. If the victims that the Eviction API would refuse in this order are
        a cheapest set, that set is chosen. Otherwise, among equivalent victims, the last ones violate.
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
    cost_of: dict[int, Cost] = {}  # of the victims that may violate an exceeded budget
    for c in charges:
        budgets = tuple(b for b in c.budgets if b in excess)
        if budgets and c.may_violate:
            kinds.setdefault(VictimKind(budgets, c.cost), []).append(c.pod)
            cost_of[c.pod] = c.cost
    chosen = _choose(_independent_budgets(excess, kinds), kinds)
    if chosen is not None and max_violations is not None and len(chosen) > max_violations:
        # Fewer violations in total may cost more at a higher level, so the limit couples the budgets.
        chosen = _choose([excess], kinds, max_violations)
    if chosen is None:
        return None
    # Prefer the set that the Eviction API would refuse in this order, if it is equally good.
    refused = [c.pod for c, refusing in simulate_evictions(charges, allowed) if refusing]
    all_may_violate = all(pod in cost_of for pod in refused)
    is_within_limit = max_violations is None or len(refused) <= max_violations
    if all_may_violate and is_within_limit and _total_cost(refused, cost_of) == _total_cost(chosen, cost_of):
        return frozenset(refused)
    return frozenset(chosen)


def _total_cost(pods: Iterable[int], cost_of: Mapping[int, Cost]) -> Cost:
    total: Cost = ()
    for pod in pods:
        total = _add_costs(total, cost_of[pod])
    return total


def _choose(
    components: Iterable[dict[int, int]],
    kinds: Mapping[VictimKind, list[int]],
    max_violations: int | None = None,
) -> list[int] | None:
    """Choose the violating victims of all components; None if that is infeasible.

    A component maps each of its budgets to its *excess*: how many of the budget's victims must violate.
    """
    chosen: list[int] = []
    by_first_budget: dict[int, list[VictimKind]] = {}  # all budgets of a kind are in one component
    for kind in kinds:
        by_first_budget.setdefault(kind.budgets[0], []).append(kind)
    for excess in components:
        covered = sorted((kind for b in excess for kind in by_first_budget.get(b, ())), key=_search_order)
        search = _ViolationSearch(covered, [len(kinds[k]) for k in covered], max_violations)
        search.run(excess)
        if search.best is None:
            return None
        for kind, count in zip(covered, search.best, strict=True):
            victims = kinds[kind]
            chosen += victims[len(victims) - count :]  # the last `count`, which may be 0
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
        self._kinds_under: dict[int, list[int]] = defaultdict(list)  # by budget, the cheapest first
        for k, (budgets, _) in enumerate(kinds):
            for b in budgets:
                self._kinds_under[b].append(k)
        self.best: Sequence[int] | None = None
        self._best_cost: Cost = ()

    def run(self, excess: Mapping[int, int]) -> None:
        """Find `best`, given by how much each budget is exceeded."""
        # Each entry has the counts of the first kinds, and the excess that they leave.
        stack: list[tuple[tuple[int, ...], Mapping[int, int]]] = [((), excess)]
        while stack:
            decided, remaining = stack.pop()
            counts = self._relaxed_counts(decided, remaining)
            if counts is None or (self._max_violations is not None and sum(counts) > self._max_violations):
                continue
            cost: Cost = ()
            for (_, unit_cost), count in zip(self._kinds, counts, strict=True):
                cost = _add_costs(cost, unit_cost, count) if count else cost
            if self.best is not None and cost >= self._best_cost:
                continue
            is_solution = all(sum(counts[k] for k in self._kinds_under[b]) >= n for b, n in excess.items())
            if is_solution:
                self.best, self._best_cost = counts, cost
                continue
            # Branch on the count of the next kind.
            budgets = self._kinds[len(decided)].budgets
            max_useful = min(self._sizes[len(decided)], max(remaining.get(b, 0) for b in budgets))
            for count in range(max_useful + 1):  # the largest count is searched first
                left = {b: n - count if b in budgets else n for b, n in remaining.items()}
                stack.append(((*decided, count), {b: n for b, n in left.items() if n > 0}))

    def _relaxed_counts(self, decided: Sequence[int], excess: Mapping[int, int]) -> list[int] | None:
        """Extend the `decided` counts to all kinds, optimistically; None if they cannot lead to a solution.

        The result may leave a budget exceeded. But its cost and its total count are lower bounds for every
        solution that starts with `decided`, for two reasons:

        1. Budgets that share no undecided victim each need their own violations. Such budgets are picked
           greedily, those with the fewest undecided kinds first, and each takes its cheapest victims.
        2. The total must reach the largest excess. The cheapest remaining victims make up the difference.

        This is exact for nested budgets. If A and B are each exceeded by 1, and a budget over both by 3, the
        result is the cheapest victim of A, the cheapest of B, and the cheapest of the rest.
        """
        n_decided = len(decided)
        counts = [*decided, *[0] * (len(self._kinds) - n_decided)]

        def take_cheapest(kinds: Iterable[int], number: int) -> None:
            for k in kinds:
                taken = min(number, self._sizes[k] - counts[k])
                counts[k] += taken
                number -= taken

        undecided = {b: [k for k in self._kinds_under[b] if k >= n_decided] for b in excess}
        used_kinds: set[int] = set()
        for b in sorted(excess, key=lambda b: (len(undecided[b]), -excess[b])):
            if sum(self._sizes[k] for k in undecided[b]) < excess[b]:
                return None
            if used_kinds.isdisjoint(undecided[b]):
                used_kinds.update(undecided[b])
                take_cheapest(undecided[b], excess[b])
        missing = max(excess.values(), default=0) - sum(counts[n_decided:])
        take_cheapest(range(n_decided, len(counts)), max(missing, 0))
        return counts


def _add_costs(cost: Cost, unit_cost: Cost, count: int = 1) -> Cost:
    """Return `cost + count * unit_cost`; an empty cost is zero."""
    return tuple(p + count * e for p, e in zip_longest(cost, unit_cost, fillvalue=0))
