"""The entry point of local search: the best solution, shared by all threads.

Each call borrows a `Walk`, which has a private copy of the kernel's state, and offers its result. Tiers are
numbered from 1, so `solution.costs[:tier]` ends with the cost of `tier`. A *hint* is an assignment that may
be invalid; the search follows it as far as it can.
"""

from __future__ import annotations

import threading
from contextlib import contextmanager
from functools import cached_property
from itertools import count
from typing import TYPE_CHECKING, Final

import numpy as np

from ...runtime.deadline import Deadline, expiring_when
from ...runtime.memory import collection_paused
from ..arrays.model import OUT, Assignment
from .state import Items, build_state, usable_nodes
from .walk import Solution, TierItems, Walk

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ...framework.definitions.arrays import Bools
    from ..arrays.model import ArrayModel
    from ..kernel.compiler import Kernel
    from ..kernel.search_state import SearchArrays
    from ..kernel.tables import FloatMatrix

# Searches with different seeds give their walks different seeds, if each has no more walks than this.
_MAX_WALKS: Final = 32
# The share of a turn in which the lower tiers stay in place.
_IN_PLACE_SHARE: Final = 0.25


def empty_state(model: ArrayModel, kernel: Kernel) -> SearchArrays:
    """Return the state in which every item of a model is absent. It is shared, so searches copy it."""

    @collection_paused()
    def build() -> SearchArrays:
        counters = [*model.counters, *model.gangs.counters, *model.limit_counters]
        return build_state(model, Items.of(model), usable_nodes(model), counters, kernel)

    # The entry holds the model, so that its id stays unique.
    return model.problem.memo(f"empty state {id(model)}", lambda: (build(), model))[0]


class LocalSearch:
    """Local search on an array model. Several threads may call its methods at once.

    Attributes
    ----------
    lower_bound : callable
        A lower bound on the cost of a tier, given the costs above it. Any thread may call it.
    prices : callable
        The dual values of the capacities in a tier, given the costs above it: by node and dimension, or None.
    pinned : bool array
        The pod classes and victim classes that keep the nodes of the solution given to `reset`.
    improvements : int
        How often a walk has improved the best solution.
    """

    def __init__(self, model: ArrayModel, kernel: Kernel, seed: int) -> None:
        self.model = model
        self._kernel = kernel
        self._seed = seed
        self._empty = empty_state(model, kernel)
        self._items = TierItems.of(model)
        self.best: Solution | None = None
        self.lower_bound: Callable[[Sequence[int]], int] = self._unplaceable
        self.prices: Callable[[Sequence[int]], FloatMatrix | None] = lambda _: None
        # The running members of a pending gang must stay, since its quorum counts on them.
        self.pinned: Bools = np.isin(np.arange(len(model.class_size)), list(model.gangs.running_members))
        self.improvements = 0
        self._lowest_refined_tier = 0  # the tiers below it have only been rebuilt since their last turn
        self._idle_walks: list[Walk] = []
        self._walk_numbers = count()
        self._lock = threading.Lock()

    @property
    def moves(self) -> int:
        """How many changes the walks have made or tried. Walks that are in use are not counted."""
        return sum(walk.moves for walk in self._idle_walks)

    def can_change_tier(self, tier: int) -> bool:
        """Whether any item that may move can change a tier's cost."""
        return not self.pinned[self.model.item_class[self._items.affecting_tier[tier]]].all()

    def load(self, assignment: Assignment, deadline: Deadline) -> None:
        """Offer the assignment of a plan, or as much of it as the array model's stricter rules allow."""
        with self._walk() as (walk, pinned):
            solution = walk.load(assignment)  # None if it breaks such a rule
            self._offer(solution or walk.construct(assignment, deadline), pinned, credit=False)

    def reset(self, assignment: Assignment, pinned: Bools, deadline: Deadline) -> None:
        """Start again from a plan's assignment, with other classes pinned. Running searches are discarded."""
        with self._lock:
            self.best, self.pinned = None, pinned.copy()
        self.load(assignment, deadline)

    def construct(self, hint: Assignment | None, deadline: Deadline) -> bool:
        """Build a solution from a hint, or from nothing; return whether it is the best so far."""
        initial_nodes = self.model.victim_node[self.model.item_class]
        with self._walk() as (walk, pinned):
            hint = self._with_pinned(hint or Assignment(initial_nodes, np.zeros_like(initial_nodes)))
            return self._offer(walk.construct(hint, deadline), pinned)

    def adopt(self, hint: Assignment, costs_to_match: Sequence[int], deadline: Deadline) -> bool:
        """Repair a hint; return whether that gave the best solution.

        `costs_to_match` has the costs of the first few tiers. Only those are repaired, and a worse result is
        discarded.
        """
        with self._walk() as (walk, pinned):
            return self._offer(walk.adopt(self._with_pinned(hint), costs_to_match, deadline), pinned)

    def repair(
        self, hint: Assignment, costs_to_match: Sequence[int], deadline: Deadline, search_seconds: float = 0.0
    ) -> Solution | None:
        """Like `adopt`, but return the result for those tiers alone, and do not offer it."""
        with self._walk() as (walk, _):
            return walk.repair(self._with_pinned(hint), costs_to_match, deadline, search_seconds)

    def combine(self, other: Assignment, costs_to_match: Sequence[int], deadline: Deadline) -> bool:
        """Match the costs of an assignment that is better in the last of those tiers; return whether it did.

        Only the classes of which it has more pods there take their nodes from it, so the best solution keeps
        most of its lead in the lower tiers.
        """
        if (best := self.best) is None:
            return False
        own, item_class = best.assignment, self.model.item_class
        items = self._items.affecting_tier[len(costs_to_match)]
        surplus = (other.nodes[items] != OUT).astype(np.int64) - (own.nodes[items] != OUT)
        is_taken = np.bincount(item_class[items], surplus, len(self.model.class_size))[item_class] > 0
        hint = Assignment(*(np.where(is_taken, new, old) for new, old in zip(other, own, strict=True)))
        return bool(is_taken.any()) and self.adopt(hint, costs_to_match, deadline)

    def improve(self, tier: int, deadline: Deadline) -> bool:
        """Search one tier of the best solution, until another thread beats it; return whether that gained."""
        with self._walk() as (walk, pinned):
            if (start := self.best) is None:
                return False
            costs = start.costs[:tier]
            with expiring_when(lambda: self.best is not None and self.best.costs[:tier] < costs):
                if tier < self._lowest_refined_tier:  # first try to keep the work on that tier
                    solution = walk.improve_in_place(start, tier, deadline.fraction(_IN_PLACE_SHARE))
                    if self._offer(solution, pinned) and solution:
                        if solution.costs[:tier] < costs:
                            return True
                        start = solution
                if improved := self._offer(walk.improve(start, tier, deadline), pinned):
                    self._lowest_refined_tier = tier
                return improved

    @cached_property
    def _unavoidable_costs(self) -> list[int]:
        """The cost of the pods that no plan can place, by tier; entry 0 is unused."""
        costs = [0] * (len(self.model.costs.names) + 1)
        for cls in self.model.problem.classes:
            for tier, amount in self.model.costs.absence_cost[cls.index]:
                costs[tier] += amount * (cls.size - cls.placeable)
        return costs

    def _with_pinned(self, hint: Assignment) -> Assignment:
        """Return a hint in which the pinned classes have their nodes and cards of the best solution."""
        if (best := self.best) is None:
            return hint
        pinned = self.pinned[self.model.item_class]
        nodes = np.where(pinned, best.assignment.nodes, hint.nodes)
        cards = np.where(pinned, best.assignment.cards, hint.cards)
        return Assignment(nodes, cards)

    def _unplaceable(self, given: Sequence[int]) -> int:
        """Return the default `lower_bound`."""
        return self._unavoidable_costs[len(given) + 1]

    @contextmanager
    def _walk(self) -> Iterator[tuple[Walk, Bools]]:
        """Borrow an idle walk, or a new one; also give the pinned classes that it respects."""
        with self._lock:
            pinned = self.pinned
            walk = self._idle_walks.pop() if self._idle_walks else None
        if walk is None:
            seed = _MAX_WALKS * self._seed + next(self._walk_numbers)
            walk = Walk(
                self._empty,
                self._items,
                self._kernel,
                seed,
                # The lambdas look the attributes up at each call, because callers may replace them.
                lower_bound=lambda given: self.lower_bound(given),
                prices=lambda given: self.prices(given),
            )
        walk.pin(pinned[self.model.item_class])
        yield walk, pinned
        self._idle_walks.append(walk)

    def _offer(self, solution: Solution | None, pinned: Bools, *, credit: bool = True) -> bool:
        """Keep a solution if it is the best, unless `reset` has replaced the `pinned` classes of its walk.

        With `credit`, it counts in `improvements`.
        """
        with self._lock:
            if solution is None or pinned is not self.pinned:
                return False
            if self.best is not None and self.best.costs <= solution.costs:
                return False
            self.best = solution
            if credit:
                self.improvements += 1
            return True
