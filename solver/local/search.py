"""Local search on all cores: several walks that share their best solution."""

from __future__ import annotations

import threading
from collections import defaultdict
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ..arrays.model import Assignment
from ..deadline import Deadline, monotonic
from ..turns import Account, tier_weights
from .state import Items, build_state, usable_nodes
from .walk import Solution, TierItems, Walk

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...framework.definitions.arrays import Bools
    from ..arrays.model import ArrayModel
    from ..kernel.compiler import Kernel
    from ..kernel.tables import FloatMatrix

# Seconds of a background thread's first turn on a tier, and of its longest.
_FIRST_TURN: Final = 0.2
_LONGEST_TURN: Final = 3.0
# Seconds for the quick searches of the first solution.
_CONSTRUCTION: Final = 1.0
# Threads beyond this gain little, and each has its own copy of the state.
_MAX_THREADS: Final = 16


class LocalSearch:
    """The best solution of an array model, and the walks that improve it.

    Attributes
    ----------
    floor : callable
        A lower bound on the cost of a tier, given the costs above it. Background threads call it too.
    prices : callable
        Likewise, the dual values of the capacities, float[N, D], or None.
    pinned : bool[C + V]
        Classes that keep the nodes of the solution given to `reset`.
    improvements : int
        How often a walk has improved the best solution.
    background_seconds : float
    """

    def __init__(self, model: ArrayModel, kernel: Kernel, seed: int, tiers: int | None = None) -> None:
        self.model, self._kernel, self._seed = model, kernel, seed
        counters = [*model.counters, *model.gangs.counters]
        self._empty = build_state(model, Items.of(model), usable_nodes(model), counters, kernel)
        self._items, self._tiers = TierItems.of(model), tiers
        self.best: Solution | None = None
        self.floor: Callable[[Sequence[int]], int] = self._unplaceable
        self.prices: Callable[[Sequence[int]], FloatMatrix | None] = lambda _: None
        self.pinned: Bools = np.isin(np.arange(len(model.size)), list(model.gangs.running_members))
        self.improvements, self.background_seconds = 0, 0.0
        self._walks: dict[int, Walk] = {}
        self._accounts: dict[int, dict[int, Account]] = defaultdict(lambda: defaultdict(Account))
        self._goals: dict[int, tuple[int, ...]] = {}  # by walk: the costs that it is trying to beat
        self._threads: list[threading.Thread] = []
        self._errors: list[BaseException] = []
        self._lock, self._pausing = threading.Lock(), threading.Event()

    @property
    def moves(self) -> int:
        """How many changes all walks have made or tried."""
        return sum(walk.moves for walk in self._walks.values())

    def has_candidates(self, tier: int) -> bool:
        """Whether any item that may move can change the cost at a position."""
        return not self.pinned[self.model.item_class[self._items.candidates[tier]]].all()

    def load(self, assignment: Assignment, deadline: Deadline) -> None:
        """Offer the assignment of a plan, or as much of it as the counters allow."""
        walk = self._walk(0)
        self._offer(walk.load(assignment) or walk.construct(assignment, deadline), credit=False)

    def reset(self, assignment: Assignment, pinned: Bools, deadline: Deadline) -> None:
        """Start again from a plan's assignment, with other classes pinned. Background threads are paused."""
        self.pause()
        self.best, self.pinned = None, pinned
        self.load(assignment, deadline)

    def construct(self, hint: Assignment | None, deadline: Deadline, walk: int = 0) -> bool:
        """Build a solution from a hint, or from nothing; return whether it is the best so far."""
        homes = self.model.home[self.model.item_class]
        hint = self._with_pinned(hint or Assignment(homes, np.zeros_like(homes)))
        return self._offer(self._walk(walk).construct(hint, deadline))

    def adopt(self, hint: Assignment, alternative: Sequence[int], deadline: Deadline) -> bool:
        """Repair a hint for the first tiers, whose costs should beat `alternative`; return if it gained."""
        return self._offer(self._walk(0).adopt(self._with_pinned(hint), alternative, deadline))

    def improve(self, tier: int, deadline: Deadline, walk: int = 0) -> bool:
        """Search one tier of the best solution; return whether that gained."""
        if (start := self.best) is None:
            return False
        self._goals[walk] = start.costs[:tier]
        try:
            return self._offer(self._walk(walk).improve(start, tier, deadline))
        finally:
            del self._goals[walk]

    def resume(self, threads: int) -> None:
        """Search in some background threads, until `pause`."""
        if self._threads:
            return
        self._pausing.clear()
        for number in range(1, min(threads, _MAX_THREADS) + 1):
            self._threads.append(
                threading.Thread(target=self._run_in_background, args=(number,), daemon=True)
            )
            self._threads[-1].start()

    def pause(self) -> None:
        """End the background threads, once they have offered their gains. The first error is raised here."""
        self._pausing.set()
        while self._threads:
            self._threads[-1].join()
            self._threads.pop()
        if self._errors:
            error, self._errors = self._errors[0], []
            raise error

    @cached_property
    def _forced(self) -> list[int]:
        costs = [0] * (len(self.model.costs.names) + 1)
        for cls, absence in zip(self.model.problem.classes, self.model.costs.absence, strict=False):
            for tier, amount in absence:
                costs[tier] += amount * (cls.size - cls.placeable)
        return costs

    def _with_pinned(self, hint: Assignment) -> Assignment:
        if (best := self.best) is None:
            return hint
        pinned = self.pinned[self.model.item_class]
        return Assignment._make(np.where(pinned, *pair) for pair in zip(best.assignment, hint, strict=True))

    def _unplaceable(self, given: Sequence[int]) -> int:
        return self._forced[len(given) + 1]

    def _walk(self, number: int) -> Walk:
        def stopped() -> bool:
            goal, best = self._goals.get(number, ()), self.best
            overtaken = best is not None and best.costs[: len(goal)] < goal
            return overtaken or (number > 0 and self._pausing.is_set())

        if number not in self._walks:
            seed = self._seed * _MAX_THREADS * 2 + number
            self._walks[number] = Walk(
                self._empty,
                self._items,
                self._kernel,
                seed,
                lambda g: self.floor(g),
                stopped,
                lambda g: self.prices(g),
            )
        self._walks[number].pin(self.pinned[self.model.item_class])
        return self._walks[number]

    def _offer(self, solution: Solution | None, *, credit: bool = True) -> bool:
        with self._lock:
            if solution is None or (self.best is not None and self.best.costs <= solution.costs):
                return False
            self.best = solution
            self.improvements += credit
            return True

    def _run_in_background(self, number: int) -> None:
        try:
            while not self._pausing.is_set():
                start = monotonic()
                if self._take_turn(number):
                    self.background_seconds += monotonic() - start
                else:
                    self._pausing.wait(_FIRST_TURN)
        except Exception as error:
            self._errors.append(error)

    def _take_turn(self, number: int) -> bool:
        """Work on the open tier that is due, by the scheduler's rule; False if there is none."""
        if number not in self._walks:  # every thread builds a solution of its own first
            self.construct(None, Deadline.after(_CONSTRUCTION), walk=number)
            return True
        if (best := self.best) is None:
            return False
        costs, accounts = best.costs[: self._tiers], self._accounts[number]
        values = [self.model.costs.value(k + 1, cost) for k, cost in enumerate(costs)]
        weights = tier_weights(values, [cost - self.floor(costs[:k]) for k, cost in enumerate(costs)])
        for k in weights:
            accounts[k].follow(costs[:k])
        due = [
            (accounts[k].debt(_FIRST_TURN, weight), k)
            for k, weight in weights.items()
            if self.has_candidates(k + 1)
        ]
        if not due:
            return False
        k, start = min(due)[1], monotonic()
        gained = self.improve(
            k + 1, Deadline.after(min(accounts[k].growth * _FIRST_TURN, _LONGEST_TURN)), number
        )
        accounts[k].record(monotonic() - start, gained=gained)
        accounts[k].growth = min(accounts[k].growth, _LONGEST_TURN / _FIRST_TURN)
        return True
