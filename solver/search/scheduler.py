"""The main loop of every search: methods take turns on the open tiers, in one thread or in several.

`turns` has the rules that divide the time. The `Focus` ranks the tiers, and a thread works on the first one
that has a free method.

One lock guards the search state. A turn holds it throughout, except in its `search_lock_released` blocks, so
only those run in parallel. Between two turns, a thread that waits for the lock goes first.
"""

from __future__ import annotations

import threading
from abc import ABC, abstractmethod
from collections import defaultdict
from contextlib import contextmanager, suppress
from contextvars import ContextVar, copy_context
from itertools import product
from math import inf
from typing import TYPE_CHECKING, ClassVar, Final, NamedTuple

from ...models.lazy_dataclass import dataclass
from ...runtime.deadline import Deadline, OutOfTime, expiring_when, monotonic, uninterrupted
from ..failures import containing_errors
from ..turns import Account, Focus, Standing, success_rate
from .fair_lock import FairLock

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Hashable, Iterator, Sequence

    from ..spare_core import Baseline
    from .state import SearchState

# The largest share of the remaining time for one turn, if another method or tier could use it too.
_LONGEST_TURN: Final = 0.35
# Seconds below which the rest of the time is not divided further.
_SHORTEST_TURN: Final = 0.3
# Times in `SearchState.sweep_seconds`: to try a few methods on a tier, the first budget beyond which a turn
# is long, and what each open tier gets at the end of a search that puts plans first.
_TRIAL_SWEEPS: Final = 3
_LONG_SWEEPS: Final = 3
_ENDING_SWEEPS: Final = 1.5
# That end takes at most this share of the search's time.
_ENDING_SHARE: Final = 0.2
# If plans go first, a turn without a gain counts as several if it is longer than this (`Account.record`).
_SHORT_SWEEPS: Final = 1.5
# Other tiers wait at most this long for a method that prepares a stalled one.
_PREPARING_SWEEPS: Final = 24
# The time is divided as if no more were left than this multiple of the time so far, plus some sweeps.
_PLANNING_RATIO: Final = 3
_PLANNING_SWEEPS: Final = 40
# If plans go first, a better bound counts as a gain only if it closes this share of the gap.
_NOTABLE_RISE: Final = 0.1
# Threads beyond this gain little, and each has its own copy of the local search state.
MAX_THREADS: Final = 16


class Method(ABC):
    """A source of plans or bounds. It records them in the state, and may keep its own state between turns.

    Attributes
    ----------
    name : str
        As shown in the statistics.
    time_weight : float
        Its weight in the division of time.
    concurrent : bool
        Whether it may run in any thread; it then computes in `search_lock_released` blocks. The other methods
        run in the calling thread.
    gives_plans : bool
        Whether its turns can improve the plan.
    """

    name: ClassVar[str]
    time_weight: float = 1.0
    concurrent: bool = False
    gives_plans: bool = True

    def __init__(self, state: SearchState) -> None:
        self.state = state

    @abstractmethod
    def applies(self, tier: int) -> bool:
        """Whether it is valid for the problem, and can work on a tier now."""

    def restart(self) -> None:
        """Forget what it gave up for lack of time, since the search starts with a new deadline."""
        return

    def is_urgent(self, tier: int) -> bool:
        """Whether its next turn on a tier goes first, because it is cheap or often ends the search."""
        return False

    def prepares(self, tier: int) -> bool:
        """Whether other methods wait for its work on a tier, which then goes on for a while if it stalls."""
        return False

    def weight(self, tier: int) -> float:
        """Return its weight on a tier."""
        return self.time_weight

    def first_budget(self, tier: int) -> float:
        """Return the seconds of its first turn on a tier."""
        return 0.25

    def exclusion_key(self, tier: int) -> Hashable:
        """Return a key for the data that its turn changes. Turns with the same key never overlap."""
        return self, tier

    @abstractmethod
    def run(self, tier: int, deadline: Deadline) -> bool:
        """Work on a tier, given the plan's values above it; return whether more time could gain anything."""


@dataclass(eq=False)
class _Turn:
    """One run of a method on a tier, with a budget of `seconds`.

    `given` holds the costs above the tier at the start. It `is_stalling` if its time counts towards the
    tier's stall (`Focus`). `waited` is the time waited for the lock.
    """

    method: Method
    tier: int
    given: tuple[int, ...]
    seconds: float
    start: float
    is_stalling: bool
    waited: float = 0.0
    was_unlocked: bool = False


class _Bid(NamedTuple):
    """A turn that a method could take. The smallest wins.

    `distance` says whether the tier's time is up, and has its delay (`Focus`). `rank` is the method's place
    in the list.
    """

    distance: tuple[bool, float]
    tier: int
    is_routine: bool
    debt: float
    rank: int
    seconds: float


_current: ContextVar[tuple[_Scheduler, _Turn | None] | None] = ContextVar("turn", default=None)


def schedule(
    state: SearchState,
    methods: Sequence[Method],
    threads: int = 1,
    audit: Callable[[], None] = lambda: None,
    baseline: Baseline | None = None,
    *,
    puts_plans_first: bool = False,
    focus: Focus | None = None,
) -> None:
    """Run methods until all tiers are closed, none can gain, or the time is up.

    `audit` runs before each turn of the calling thread. It may withdraw bounds, which reopens their tiers.
    The `baseline` is polled before every turn, and keeps one of the threads idle while it runs.
    If it `puts_plans_first`, a long turn waits for the urgent turns of all tiers that have patience left, and
    the search ends with short turns on the plan. A search that goes on with a later deadline passes the same
    `focus` again.
    """
    for method in methods:
        method.restart()
    with suppress(OutOfTime):  # also between turns, while a method decides whether it applies
        threads, focus = min(threads, MAX_THREADS), focus or new_focus(state)
        _Scheduler(state, methods, threads, audit, baseline, puts_plans_first, focus).run()


def new_focus(state: SearchState) -> Focus:
    """Return the `Focus` of a search that has had no turn."""
    return Focus(_TRIAL_SWEEPS * state.sweep_seconds)


@contextmanager
def search_lock_released(*, needs_costs_above: bool = True) -> Iterator[None]:
    """Let other turns run during a block, which must not change the search state.

    Its deadlines expire as soon as the turn is obsolete: the search ends, the tier is closed, or, if
    `needs_costs_above`, a cost above it has changed. The best plan may be another one after the block.
    """
    scheduler, turn = _current.get() or (None, None)
    if scheduler is None or scheduler.threads == 1:
        yield
    elif turn is None:  # between two turns
        with scheduler.lock.released():
            yield
    else:
        with scheduler.released(turn, needs_costs_above=needs_costs_above):
            yield


class _Scheduler:
    """One run of `schedule`. The calling thread is the main one, and the others are helpers."""

    def __init__(
        self,
        state: SearchState,
        methods: Sequence[Method],
        threads: int,
        audit: Callable[[], None],
        baseline: Baseline | None,
        puts_plans_first: bool,
        focus: Focus,
    ) -> None:
        self._audit, self._baseline, self._puts_plans_first = audit, baseline, puts_plans_first
        self._withdrawn = state.incumbent.withdrawn
        self._state = state
        self._methods = methods
        self.threads = threads
        self._accounts: dict[tuple[Method, int], Account] = defaultdict(Account)
        self._open_tiers: list[int] = []  # as of the last choice of a turn
        self._exhausted: set[int] = set()  # those on which no method could work then
        self._focus = focus
        self._failed: set[Method] = set()
        self._running: list[_Turn] = []
        self.lock = FairLock()
        self._context = copy_context()
        self._helpers: list[threading.Thread] = []
        self._errors: list[BaseException] = []
        self._stopping = False

    def run(self) -> None:
        token = _current.set((self, None))
        try:
            self._take_turns(is_main=True)
        finally:
            _current.reset(token)
            self._stopping = True
            for helper in self._helpers:
                helper.join()
        if self._errors:
            raise self._errors[0]

    def _take_turns(self, *, is_main: bool) -> None:
        """Take turns until the end. A thread without a turn waits, as another turn may add work."""
        state = self._state
        try:
            self.lock.acquire()
            is_last = [threading.current_thread()] == self._helpers[-1:]
            while not (self._stopping or state.interrupted):
                state.update_deadline()
                if state.deadline.expired:
                    return
                if self._baseline is not None:
                    with uninterrupted():
                        self._baseline.poll()
                if is_last and self._is_core_lent:
                    self.lock.wait(_SHORTEST_TURN)
                elif turn := self._next_turn(is_main=is_main):
                    self._take(turn)
                    # A lower tier may get worse while a higher one improves, so only the highest is shown.
                    state.report_best(state.names[min(self._open_tiers, default=turn.tier)])
                    self.lock.give_way()
                elif is_main and not (self._open_tiers and self._running):
                    return
                else:
                    self.lock.wait(_SHORTEST_TURN)
        finally:
            self._stopping = True
            with suppress(RuntimeError):  # Ctrl-C came while this thread waited for the lock
                self.lock.release()

    @property
    def _is_core_lent(self) -> bool:
        return self._baseline is not None and self._baseline.is_running

    def _next_turn(self, *, is_main: bool) -> _Turn | None:
        """Choose a tier and a method. Unless plans go first, only the main thread takes urgent turns."""
        self._state.refresh_costs()
        if is_main:
            self._audit()
        if self._withdrawn != self._state.incumbent.withdrawn:  # methods may have stopped at a wrong bound
            self._withdrawn = self._state.incumbent.withdrawn
            self._accounts.clear()
        costs, gaps, now = self._state.costs, self._state.gaps(), monotonic()
        self._open_tiers = [tier for tier, gap in enumerate(gaps) if gap > 0]
        if now > self._state.deadline.at or not (pairs := list(self._free_pairs(is_main=is_main))):
            return None
        workable = {tier for _, tier in pairs} | {turn.tier for turn in self._running}
        # Only the main thread sees all methods.
        self._exhausted = (set(self._open_tiers) if is_main else self._exhausted) - workable
        tiers = {tier: gaps[tier] for tier in self._open_tiers if tier not in self._exhausted}
        seconds, sweep = self._state.deadline.at - now, self._state.sweep_seconds
        until_due, standings = self._until_due(tiers, seconds, is_main=is_main), self._standings(tiers, now)
        bids = []
        for rank, tier in pairs:
            if (method := self._methods[rank]) not in self._failed:
                with self._guarded(method):
                    delay = 0.0 if self._is_awaited(method, tier) else standings[tier].delay
                    bids.append(self._bid(rank, tier, (until_due[tier] < sweep / 2, delay), is_main=is_main))
        # Drop the bids that a method made before it raised an error for a later tier.
        if not (bids := [bid for bid in bids if self._methods[bid.rank] not in self._failed]):
            return None
        preferred = self._for_plans(bids, until_due, standings) if self._puts_plans_first else bids
        _, tier, is_routine, _, rank, wanted_seconds = min(preferred or bids)
        # It gets all of the time, unless something else could use some.
        if len(bids) + len(self._running) > 1 and seconds > _SHORTEST_TURN:
            seconds = min(max(_LONGEST_TURN * seconds, _SHORTEST_TURN), wanted_seconds)
        method, seconds = self._methods[rank], min(seconds, max(until_due[tier], sweep))
        if self._puts_plans_first and len(tiers) > 1 and (patience := standings[tier].patience):
            seconds = min(seconds, max(patience / self.threads, method.first_budget(tier), 2 * sweep))
        is_stalling = method.gives_plans or (self._puts_plans_first and is_routine)
        return _Turn(method, tier, costs[:tier], seconds, now, is_stalling)

    def _is_awaited(self, method: Method, tier: int) -> bool:
        """Whether a method may take a turn on a stalled tier: to prepare others, or a short first one."""
        account, sweep = self._accounts[method, tier], self._state.sweep_seconds
        is_short = method.first_budget(tier) <= _LONG_SWEEPS * sweep
        may_prepare = account.spent < _PREPARING_SWEEPS * sweep and method.prepares(tier)
        return may_prepare or (method.gives_plans and is_short and not account.turns)

    def _until_due(self, tiers: Collection[int], seconds: float, *, is_main: bool) -> dict[int, float]:
        """Return for each open tier how many of the `seconds` left it may use. Those below need the rest.

        Only the main thread sees to that, since threads on different tiers undo each other's work.
        """
        if not (self._puts_plans_first and is_main):
            return dict.fromkeys(self._open_tiers, inf)
        most = _ENDING_SHARE * (self._state.deadline.at - self._state.start) / max(len(tiers), 1)
        ending = min(_ENDING_SWEEPS * self._state.sweep_seconds, most)
        return {tier: seconds - ending * sum(k > tier for k in tiers) for tier in self._open_tiers}

    def _standings(self, gaps: dict[int, int], now: float) -> dict[int, Standing]:
        """Ask the `Focus`. A long limit is planned in steps, so that the plan is good at any time."""
        state = self._state
        running: dict[int, float] = defaultdict(float)
        for turn in self._running:
            running[turn.tier] += turn.is_stalling * (now - turn.start)
        planned = _PLANNING_RATIO * (now - state.start) + _PLANNING_SWEEPS * state.sweep_seconds
        n_threads = max(self.threads - self._is_core_lent, 1)
        return self._focus.standings(
            gaps, state.costs, n_threads * min(state.deadline.at - now, planned), running
        )

    def _for_plans(
        self, bids: list[_Bid], until_due: dict[int, float], standings: dict[int, Standing]
    ) -> list[_Bid]:
        """Return the bids that go before the others if the search puts plans first."""
        sweep = self._state.sweep_seconds
        budget = {bid: self._methods[bid.rank].first_budget(bid.tier) for bid in bids}
        bids = [bid for bid in bids if budget[bid] <= max(until_due[bid.tier], sweep)]
        if min(until_due.values()) < sweep / 2:
            return [bid for bid in bids if self._methods[bid.rank].gives_plans]
        short = [bid for bid in bids if budget[bid] <= _LONG_SWEEPS * sweep]
        bids = [bid for bid in bids if bid in short or self._is_worth(bid, budget[bid], standings)]
        is_long_next = bool(bids) and min(bids).is_routine and min(bids) not in short
        urgent = [bid for bid in short if not bid.is_routine and standings[bid.tier].patience]
        return urgent if is_long_next and urgent else bids

    def _is_worth(self, bid: _Bid, budget: float, standings: dict[int, Standing]) -> bool:
        """Whether a tier deserves a long turn. A method that is not concurrent stops all threads."""
        n_threads = 1 if self._methods[bid.rank].concurrent else self.threads
        return bid.tier == min(standings) or n_threads * budget <= standings[bid.tier].share

    def _free_pairs(self, *, is_main: bool) -> Iterator[tuple[int, int]]:
        """Yield the position of each method with each open tier on which this thread could run it now."""
        costs = self._state.costs
        busy = {turn.method.exclusion_key(turn.tier) for turn in self._running}
        for (rank, method), tier in product(enumerate(self._methods), self._open_tiers):
            account = self._accounts[method, tier]
            account.reset_if_costs_changed(costs[:tier])
            # A method that could gain no more is skipped until a cost down to its tier changes.
            if method not in self._failed and account.finished_at_costs != costs[: tier + 1]:
                with self._guarded(method):
                    is_free = (is_main or method.concurrent) and method.exclusion_key(tier) not in busy
                    if is_free and method.applies(tier):
                        yield rank, tier

    def _bid(self, rank: int, tier: int, distance: tuple[bool, float], *, is_main: bool) -> _Bid:
        """Return a method's bid for a tier."""
        method = self._methods[rank]
        account, budget = self._accounts[method, tier], method.first_budget(tier)
        # Tiers tend to be alike.
        weight = method.weight(tier) * success_rate([self._accounts[method, k] for k in range(tier + 1)])
        is_urgent = (is_main or self._puts_plans_first) and method.is_urgent(tier)
        # A method that is not concurrent stops all threads, and one that is running uses some already.
        n_running = sum(turn.method is method and turn.tier == tier for turn in self._running)
        n_threads = 1 + n_running if method.concurrent else 1 + bool(self._helpers)
        debt = 0 if is_urgent else n_threads * account.debt(budget, weight)
        return _Bid(distance, tier, not is_urgent, debt, rank, account.budget_multiplier * budget)

    def _take(self, turn: _Turn) -> None:
        """Run a turn, and record its time and gains."""
        state, method = self._state, turn.method
        account = self._accounts[method, turn.tier]
        start, costs_before, gap = monotonic(), state.costs[: turn.tier + 1], state.gaps()[turn.tier]
        token, has_prepared = _current.set((self, turn)), False
        self._running.append(turn)
        try:
            with state.turn_of(method.name) as tally, self._guarded(method):
                was_preparing = method.prepares(turn.tier)
                may_gain_more = _run(method, turn.tier, Deadline.after(turn.seconds))
                has_prepared = was_preparing and not method.prepares(turn.tier)
                if not may_gain_more:
                    costs = state.refresh_costs()
                    # If the costs above changed during the turn, its verdict is about another problem.
                    changed_by_other_thread = turn.was_unlocked and costs[: turn.tier] != turn.given
                    if not changed_by_other_thread:
                        account.finished_at_costs = costs[: turn.tier + 1]
        finally:
            self._running.remove(turn)
            _current.reset(token)
        seconds = monotonic() - start - turn.waited
        costs = state.refresh_costs()[: turn.tier + 1] if tally.plans else costs_before
        saving = max(costs_before[-1] - costs[-1], costs < costs_before)
        rise = (
            gap - state.gaps()[turn.tier] - (costs_before[-1] - state.costs[turn.tier]) if tally.bounds else 0
        )
        is_notable = rise >= _NOTABLE_RISE * gap if self._puts_plans_first else tally.bounds > 0
        short_turn = _SHORT_SWEEPS * state.sweep_seconds if self._puts_plans_first else inf
        # A turn that another thread's gain has cut short says nothing about its method.
        is_overtaken = state.costs[: turn.tier + 1] != costs_before and seconds < turn.seconds / 2
        if saving or not is_overtaken:
            account.record(seconds, saving=saving, has_raised_bound=is_notable, short_turn=short_turn)
        if saving:
            self._focus.record_gain(turn.tier)
        if has_prepared:
            self._focus.forget(turn.tier)
        elif turn.is_stalling:
            self._focus.record(costs_before, state.costs[: turn.tier + 1], seconds)

    @contextmanager
    def released(self, turn: _Turn, *, needs_costs_above: bool) -> Iterator[None]:
        """See `search_lock_released`. Other threads start with the first such block."""

        def is_obsolete() -> bool:
            is_outdated = needs_costs_above and self._state.costs[: turn.tier] != turn.given
            return self._stopping or turn.tier not in self._open_tiers or is_outdated

        if is_obsolete():
            raise OutOfTime
        while len(self._helpers) < self.threads - 1:
            helper = threading.Thread(target=self._context.copy().run, args=(self._help,), daemon=True)
            helper.start()
            self._helpers.append(helper)
        turn.was_unlocked = True
        with self.lock.released(), expiring_when(is_obsolete):
            yield
            start = monotonic()
        turn.waited += monotonic() - start

    def _help(self) -> None:
        _current.set((self, None))
        try:
            self._take_turns(is_main=False)
        except BaseException as error:
            self._errors.append(error)

    @contextmanager
    def _guarded(self, method: Method) -> Iterator[None]:
        """Let an internal error end the method, not the search."""
        succeeded = False
        with containing_errors():
            yield
            succeeded = True
        if not succeeded:
            self._failed.add(method)


def _run(method: Method, tier: int, deadline: Deadline) -> bool:
    try:
        return method.run(tier, deadline)
    except OutOfTime:  # while building a model, or because the turn is obsolete
        return False
