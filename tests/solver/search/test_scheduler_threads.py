"""The scheduler in several threads, with fake methods. Barriers and events order the steps."""

import threading
from collections import Counter

import pytest
from support.assertions.plans import AMPLE_SECONDS
from support.builders.core import cluster, node, pod

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.runtime.deadline import NEVER, monotonic
from kubestow.solver.options import SolveOptions
from kubestow.solver.search.params import SearchParams
from kubestow.solver.search.scheduler import Method, schedule, search_lock_released
from kubestow.solver.search.state import SearchState


class FakeSearch(SearchState):
    """A search whose first tiers have given gaps."""

    def __init__(self, *gaps):
        pods = (pod(f"p{priority}").priority(priority) for priority in range(3))
        problem = build_problem(build_cluster(cluster(node("a"), *pods)))
        super().__init__(problem, SolveOptions(time_limit=AMPLE_SECONDS), SearchParams(), None, monotonic())
        self.open_gaps = list(gaps)

    def refresh_costs(self):
        # Every tier has the bound 1000, so its cost falls as its gap closes.
        self.costs = tuple(1000 + gap for gap in self.open_gaps)
        return self.costs

    def gaps(self):
        return self.open_gaps


class Scripted(Method):
    """Calls `turn` with the tier, once for each tier and costs."""

    name = "scripted"

    def __init__(self, state, turn, *, concurrent=True):
        super().__init__(state)
        self.turn, self.concurrent = turn, concurrent

    def applies(self, tier):
        return True

    def run(self, tier, deadline):
        self.turn(tier)
        return False


def wait_until_cancelled():
    """Wait until this thread's turn is cancelled; return whether it was.

    Cancelling a turn makes every deadline in its thread expire, even `NEVER`.
    """
    deadline = monotonic() + AMPLE_SECONDS / 2
    while not NEVER.expired and monotonic() < deadline:
        threading.Event().wait(0.001)
    return NEVER.expired


def test_unlocked_blocks_of_different_tiers_overlap():
    search, barrier, threads = FakeSearch(5, 5, 5), threading.Barrier(3), {}

    def turn(tier):
        with search_lock_released():
            barrier.wait(AMPLE_SECONDS)
        threads[tier] = threading.get_ident()
        search.record_improvement(improved=True)

    schedule(search, [Scripted(search, turn)], threads=3)
    assert len(set(threads.values())) == 3
    assert [(each.turns, each.plans) for each in search.statistics()] == [(3, 3)]


def test_turns_with_the_same_exclusion_key_never_overlap():
    search, running, peaks = FakeSearch(5, 5, 5), Counter(), []

    def turn(tier):
        running["turns"] += 1
        with search_lock_released():
            threading.Event().wait(0.01)
        peaks.append(running["turns"])
        running["turns"] -= 1

    method = Scripted(search, turn)
    method.exclusion_key = lambda tier: "shared"
    schedule(search, [method], threads=3)
    assert peaks == [1, 1, 1]


def test_method_that_is_not_concurrent_runs_in_the_calling_thread():
    search, threads = FakeSearch(5, 5, 5), []

    def wait(tier):
        with search_lock_released():
            threading.Event().wait(0.01)

    exclusive = Scripted(search, lambda tier: threads.append(threading.get_ident()), concurrent=False)
    schedule(search, [Scripted(search, wait), exclusive], threads=3)
    assert threads == [threading.get_ident()] * 3


def test_closing_a_tier_cancels_the_turn_below_and_runs_it_again():
    """Both tiers start together. Tier 0 closes while tier 1 waits, which makes the latter's turn obsolete."""
    search, barrier, events = FakeSearch(5, 5), threading.Barrier(2), []

    def turn(tier):
        if search.open_gaps[0] == 0:
            events.append(f"tier {tier} runs again")
            return
        with search_lock_released():
            barrier.wait(AMPLE_SECONDS)
            if tier == 1 and wait_until_cancelled():
                events.append("tier 1 is cancelled")
        if tier == 0:
            search.open_gaps[0] = 0

    schedule(search, [Scripted(search, turn)], threads=2)
    assert events == ["tier 1 is cancelled", "tier 1 runs again"]


@pytest.mark.parametrize("failing_tier", [0, 1], ids=["calling thread", "helper thread"])
@pytest.mark.parametrize("error", [KeyboardInterrupt, ValueError])
def test_error_in_one_thread_cancels_the_other_and_is_raised(error, failing_tier):
    search, barrier, cancellations = FakeSearch(5, 5), threading.Barrier(2), []

    def turn(tier):
        with search_lock_released():
            barrier.wait(AMPLE_SECONDS)
            if tier == failing_tier:
                raise error
            cancellations.append(wait_until_cancelled())

    with pytest.raises(error):
        schedule(search, [Scripted(search, turn)], threads=2)
    assert cancellations == [True]


def test_endless_locked_turns_do_not_keep_another_thread_from_ending_its_turn():
    search, has_started, turns = FakeSearch(5), threading.Event(), []

    def closing_turn(tier):
        with search_lock_released():
            has_started.wait(AMPLE_SECONDS)
        search.open_gaps[tier] = 0

    def locked_turn(tier, deadline):
        has_started.set()
        turns.append(tier)
        threading.Event().wait(0.005)
        return len(turns) < 1000

    endless = Scripted(search, None)
    endless.run = locked_turn
    schedule(search, [Scripted(search, closing_turn), endless], threads=2)
    assert 0 < len(turns) < 1000
