"""The main loop of every search: methods take turns on the open tiers (`turns`)."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import defaultdict
from contextlib import contextmanager
from typing import TYPE_CHECKING, ClassVar, Final

from ..deadline import Deadline, OutOfTime, monotonic
from ..failures import contained
from ..turns import Account, tier_weights

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from .state import SearchState

# The largest share of the remaining time for one turn, if another method or tier could use it too.
_LONGEST_TURN: Final = 0.35
# Seconds below which the rest of the time is not divided further.
_SHORTEST_TURN: Final = 0.3


class Method(ABC):
    """A source of plans or bounds. It records them in the state, and may keep its own state between turns.

    Attributes
    ----------
    name : str
        As shown in the statistics.
    share : float
        Its weight in the division of time.
    parallel : bool
        Whether it uses all workers itself.
    """

    name: ClassVar[str]
    share: float = 1.0
    parallel: bool = False

    def __init__(self, state: SearchState) -> None:
        self.state = state

    @abstractmethod
    def applies(self, tier: int) -> bool:
        """Whether it is valid for the problem, and can work on a tier now."""

    def is_urgent(self, tier: int) -> bool:
        """Whether its next turn on a tier goes first, because it is cheap or often ends the search."""
        return False

    def first_budget(self, tier: int) -> float:
        """Return the seconds of its first turn on a tier."""
        return 0.25

    @abstractmethod
    def run(self, tier: int, deadline: Deadline) -> bool:
        """Work on a tier, given the plan's values above it; return whether more time could gain anything."""


def schedule(
    state: SearchState, methods: Sequence[Method], before_turn: Callable[[Method], None] = lambda _: None
) -> None:
    """Run methods until all tiers are closed, none can gain, or the time is up."""
    accounts: dict[tuple[Method, int], Account] = defaultdict(Account)
    failed: set[Method] = set()
    while not state.interrupted and not state.deadline.expired:
        costs, turns = state.update(), []
        weights = tier_weights(costs, state.gaps())
        for rank, method in enumerate(methods):
            for tier, weight in weights.items():
                account = accounts[method, tier]
                account.follow(costs[:tier])
                if method not in failed and account.finished != costs[: tier + 1]:
                    with _guarded(method, failed):
                        if method.applies(tier):
                            budget = method.first_budget(tier)
                            urgent = method.is_urgent(tier)
                            debt = 0 if urgent else account.debt(budget, method.share * weight)
                            turns.append((debt, rank, tier, budget))
        if not (turns := [turn for turn in turns if methods[turn[1]] not in failed]):
            return
        _, rank, tier, budget = min(turns)
        method, account, seconds = methods[rank], accounts[methods[rank], tier], state.deadline.remaining
        if len(turns) > 1 and seconds > _SHORTEST_TURN:
            seconds = min(max(_LONGEST_TURN * seconds, _SHORTEST_TURN), account.growth * budget)
        with contained():
            before_turn(method)
        start, gains = monotonic(), state.tally(method.name).gains
        with state.turn_of(method.name), _guarded(method, failed):
            if not _run(method, tier, Deadline.after(seconds)):
                account.finished = state.update()[: tier + 1]
        account.record(monotonic() - start, gained=state.tally(method.name).gains > gains)
        state.report_best(state.names[tier])


@contextmanager
def _guarded(method: Method, failed: set[Method]) -> Iterator[None]:
    """Let an internal error end the method, not the search."""
    failed.add(method)
    with contained():
        yield
        failed.remove(method)


def _run(method: Method, tier: int, deadline: Deadline) -> bool:
    try:
        return method.run(tier, deadline)
    except OutOfTime:  # while building a model
        return False
