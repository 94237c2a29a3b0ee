"""The division of time among methods and tiers, with fake methods and an injected clock."""

from collections import Counter
from itertools import groupby
from unittest.mock import Mock

import pytest
from support.builders.core import cluster, node, pod

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.runtime.deadline import OutOfTime, use_clock
from kubestow.solver.failures import STRICT_ENV_VAR, collecting_errors
from kubestow.solver.options import SolveOptions
from kubestow.solver.search.params import SearchParams
from kubestow.solver.search.scheduler import Method, schedule
from kubestow.solver.search.state import SearchState
from kubestow.solver.turns import Account, Focus

LIMIT = 60.0


class FakeSearch(SearchState):
    """A search of three tiers with given gaps. `turns` holds each turn's start, method, tier and seconds."""

    def __init__(self, *gaps):
        pods = (pod(f"p{priority}").priority(priority) for priority in range(3))
        problem = build_problem(build_cluster(cluster(node("a"), *pods)))
        super().__init__(problem, SolveOptions(time_limit=LIMIT), SearchParams(), None, 0.0)
        self.open_gaps, self.now, self.turns = list(gaps), 0.0, []

    def refresh_costs(self):
        # Every tier has the bound 1000, so its cost falls as its gap closes.
        self.costs = tuple(1000 + gap for gap in self.open_gaps)
        return self.costs

    def gaps(self):
        return self.open_gaps

    def run(self, *kinds, **options):
        with use_clock(lambda: self.now):
            schedule(self, [kind(self) for kind in kinds], **options)
        return self

    def seconds(self):
        """Return the seconds by method and by tier."""
        total = Counter()
        for _, name, tier, seconds in self.turns:
            total.update({name: seconds, tier: seconds})
        return total


class Idle(Method):
    """Uses all its time and gains nothing."""

    name = "idle"

    def applies(self, tier):
        return True

    def run(self, tier, deadline):
        self.state.turns.append((self.state.now, self.name, tier, deadline.remaining))
        self.state.now = deadline.at
        return self.finish_turn(tier)

    def finish_turn(self, tier):
        """Apply the turn's effect; return whether another turn could gain anything."""
        return True


class Gaining(Idle):
    name = "gaining"

    def finish_turn(self, tier):
        self.state.record_improvement(improved=True)
        return True


class Exhausted(Idle):
    name = "exhausted"

    def finish_turn(self, tier):
        return False


class Closing(Idle):
    name = "closing"

    def finish_turn(self, tier):
        self.state.open_gaps[tier] = 0
        return True


class Urgent(Exhausted):
    name = "urgent"

    def is_urgent(self, tier):
        return True


class Late(Idle):
    name = "late"

    def finish_turn(self, tier):
        raise OutOfTime


class Bounding(Gaining):
    name = "bounding"

    def can_still_improve_plan(self, tier):
        return False


@pytest.mark.parametrize(
    "kinds, ends_with_plans, last_methods",
    [
        ((Bounding, Idle), True, {"idle"}),
        ((Bounding, Idle), False, {"bounding", "idle"}),
        ((Bounding, Exhausted), True, {"bounding"}),
    ],
)
def test_last_turns_go_to_the_plan_if_a_method_can_improve_it(kinds, ends_with_plans, last_methods):
    turns = FakeSearch(500).run(*kinds, ends_with_plans=ends_with_plans).turns
    names = {name for start, name, _, _ in turns if start > 2 / 3 * LIMIT} or {turns[-1][1]}
    assert names == last_methods


class GainingInLastTier(Idle):
    def finish_turn(self, tier):
        self.state.open_gaps[2] -= tier == 2
        return True


@pytest.mark.parametrize("ends_with_plans, has_turns_above", [(True, False), (False, True)])
def test_last_turns_skip_stalled_tiers_while_another_gains(ends_with_plans, has_turns_above):
    turns = FakeSearch(500, 0, 500).run(GainingInLastTier, ends_with_plans=ends_with_plans).turns
    assert any(tier == 0 for start, _, tier, _ in turns if start > 2 / 3 * LIMIT) == has_turns_above


def test_tiers_get_their_turns_from_the_top_and_every_method_tries_each():
    turns = FakeSearch(500, 500, 500).run(Gaining, Idle).turns
    assert [tier for tier, _ in groupby(tier for _, _, tier, _ in turns)][:4] == [0, 1, 2, 0]
    assert len({(name, tier) for _, name, tier, _ in turns}) == 6


def test_a_method_whose_work_outlasts_gains_above_does_not_wait_for_the_focus():
    class Bounding(Idle):
        name, looks_ahead = "bounding", True

    turns = [(name, tier) for _, name, tier, _ in FakeSearch(500, 500, 0).run(Idle, Bounding).turns]
    assert ("idle", 0) in turns[turns.index(("bounding", 1)) : turns.index(("idle", 1))]


def test_turns_use_the_whole_time_limit_and_no_more():
    assert FakeSearch(500, 500, 500).run(Gaining, Idle).now == pytest.approx(LIMIT)


def test_a_wide_gap_gets_more_time_than_the_tier_below():
    seconds = FakeSearch(500, 500, 0).run(Idle).seconds()
    assert seconds[0] > seconds[1] > seconds[2] == 0


def test_a_nearly_closed_tier_yields_most_of_the_time_to_the_tier_below():
    seconds = FakeSearch(1, 500, 0).run(Idle).seconds()
    assert seconds[1] > seconds[0] > 0


def test_a_method_that_gains_gets_more_time_than_one_that_does_not():
    seconds = FakeSearch(500, 0, 0).run(Idle, Gaining).seconds()
    assert seconds["gaining"] > 2 * seconds["idle"] > 0


def test_an_urgent_method_goes_first():
    assert FakeSearch(500, 0, 0).run(Gaining, Urgent).turns[0][1] == "urgent"


@pytest.mark.parametrize("kind", [Exhausted, Closing, Late])
def test_the_search_ends_once_no_turn_can_gain(kind):
    search = FakeSearch(500, 500, 500).run(kind)
    assert max(Counter((name, tier) for _, name, tier, _ in search.turns).values()) == 1
    assert {tier for _, _, tier, _ in search.turns} == {0, 1, 2}


def test_an_exhausted_method_runs_again_after_the_tier_above_has_changed():
    class ClosingFirstTierLate(Idle):
        def finish_turn(self, tier):
            if tier == 1:
                self.state.open_gaps[0] = 0
            return True

    search = FakeSearch(500, 500, 0).run(Exhausted, ClosingFirstTierLate)
    assert [tier for _, name, tier, _ in search.turns if name == "exhausted"] == [0, 1, 1]


@pytest.mark.parametrize("step", ["applies", "first_budget", "finish_turn"])
def test_an_internal_error_ends_only_its_method(step, monkeypatch):
    calls = []

    def fail(*arguments):
        calls.append(arguments)
        raise ValueError("no domain")

    monkeypatch.delenv(STRICT_ENV_VAR)
    monkeypatch.setattr(Gaining, step, fail)
    with collecting_errors() as notes:
        search = FakeSearch(500, 500, 0).run(Gaining, Idle)
    assert len(calls) == len(notes) == 1
    assert notes[0].startswith("internal error: ValueError: no domain")
    assert search.seconds()["idle"] > 0.9 * LIMIT


def test_the_statistics_count_each_methods_turns_seconds_and_plans():
    search = FakeSearch(500, 0, 0).run(Gaining, Idle)
    turns, seconds = Counter(name for _, name, _, _ in search.turns), search.seconds()
    assert {m.name: (m.turns, m.seconds, m.plans) for m in search.statistics()} == {
        "gaining": (turns["gaining"], pytest.approx(seconds["gaining"], abs=1e-3), turns["gaining"]),
        "idle": (turns["idle"], pytest.approx(seconds["idle"], abs=1e-3), 0),
    }


@pytest.mark.parametrize("gap, gain, seconds", [(500, 1, 56), (500, 0, 36), (5, 0, 13)])
def test_a_tier_keeps_the_focus_while_it_gains_for_about_half_of_the_time(gap, gain, seconds):
    focus = Focus()
    tiers = []
    for now in range(60):
        tiers.append(focus.order([0, 1], [1000, 1000], [gap - gain * now, 500], now, end=100)[0])
        focus.turns_since_gain += 1
    assert tiers.index(1) == seconds


def test_the_focus_returns_to_a_tier_that_a_gain_above_has_reopened():
    focus = Focus()
    focus.order([0, 2], [9, 9, 9], [5, 0, 5], now=0, end=100)
    assert focus.order([0, 2], [9, 9, 9], [5, 0, 5], now=60, end=100) == [2, 0]
    assert focus.order([0, 1, 2], [8, 12, 9], [4, 2, 5], now=61, end=100) == [1, 2, 0]


def test_a_change_above_a_tier_forgives_its_idle_turns():
    """Turns without a gain raise a method's debt, and the lowest debt gets the next turn."""
    account = Account()
    for _ in range(3):
        account.record(seconds=1.0, gained=False)
    debt = account.debt(first_budget=1.0, weight=1.0)
    account.reset_if_costs_changed(costs_above=())  # as in a new account
    assert account.debt(first_budget=1.0, weight=1.0) == debt
    account.reset_if_costs_changed(costs_above=(7,))
    assert account.debt(first_budget=1.0, weight=1.0) < debt / 2


def test_a_nearly_closed_tier_shares_the_time_with_the_wide_gaps_below_it():
    focus, tiers = Focus(), [0, 1, 2, 3]
    first = [
        focus.order(tiers, [10_000] * 4, [90 - now, 900, 900, 900], now, end=100)[0] for now in range(60)
    ]
    assert first.index(1) == 30


@pytest.mark.parametrize("tier, seconds", [(0, 36), (1, 13)])
def test_a_gap_of_one_in_twenty_is_worth_a_long_search_only_in_the_first_tier(tier, seconds):
    focus, tiers = Focus(), []
    for now in range(60):
        tiers.append(focus.order([tier, 2], [20, 20, 150], [1 - tier, tier, 20], now, end=100)[0])
        focus.turns_since_gain += 1
    assert tiers.index(2) == seconds


@pytest.mark.parametrize("gain, seconds", [(1, 56), (0, 13)])
def test_last_pods_of_the_highest_open_tier_keep_the_focus_while_they_gain(gain, seconds):
    focus, tiers = Focus(), []
    for now in range(60):
        gaps = [90 - gain * now, 900, 900, 900]
        tiers.append(focus.order([0, 1, 2, 3], [-10_000, *gaps[1:]], gaps, now, end=100)[0])
        focus.turns_since_gain += 1
    assert tiers.index(1) == seconds


def test_a_method_that_keeps_stalling_gives_way_to_one_with_a_far_smaller_weight():
    stalled, fresh = Account(), Account()
    for _ in range(6):
        stalled.record(seconds=0.0, gained=False)
    stalled.budget_multiplier = 1.0
    assert stalled.debt(first_budget=1.0, weight=4.0) > fresh.debt(first_budget=4.0, weight=0.5)


def test_time_that_runs_out_between_turns_ends_the_search():
    class Undecided(Idle):
        def applies(self, tier):
            raise OutOfTime

    assert FakeSearch(5, 0, 0).run(Undecided).turns == []


class FirstBound(Idle):
    name, looks_ahead, time_weight = "bound", True, 1e-9

    def is_urgent(self, tier):
        return not any(turn[1:3] == (self.name, tier) for turn in self.state.turns)


def test_every_open_tier_gets_its_first_bound_before_the_time_ends():
    search = FakeSearch(500, 500, 500)
    search.now = 0.7 * LIMIT
    assert [turn[1:3] for turn in search.run(Gaining, FirstBound).turns[:3]] == [
        ("bound", k) for k in range(3)
    ]


def test_highest_tier_goes_before_lower_bounds_while_greedy_has_a_core():
    search = FakeSearch(500, 500, 500)
    search.now, greedy = 0.7 * LIMIT, Mock(is_running=True)
    turns = search.run(Gaining, FirstBound, baseline=greedy).turns
    assert [turn[1:3] for turn in turns[:2]] == [("bound", 0), ("gaining", 0)]
    assert greedy.poll.call_count == len(turns)


def test_progress_shows_only_the_highest_open_tier():
    search, reports = FakeSearch(0, 5, 5), []
    search.progress = reports.append
    search.run(Idle)
    assert {tier for _, _, tier, _ in search.turns} == {1, 2}
    assert {report.tier for report in reports} == {search.names[1]}
