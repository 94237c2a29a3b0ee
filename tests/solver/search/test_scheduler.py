"""The division of time among methods and tiers, with fake methods and an injected clock."""

from collections import Counter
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
        self.state.open_gaps[tier] -= 1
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


class Bounding(Idle):
    name, gives_plans = "bounding", False


def last_turns(search, seconds):
    return [turn[1:3] for turn in search.turns if turn[0] >= LIMIT - seconds]


class Short(Gaining):
    """Its turns fit into the end of a search."""

    def first_budget(self, tier):
        return self.state.sweep_seconds


def test_search_that_puts_plans_first_ends_with_a_turn_on_each_tier_that_a_gain_above_has_changed():
    search = FakeSearch(50_000, 500, 500).run(Bounding, Short, puts_plans_first=True)
    assert last_turns(search, 3 * search.sweep_seconds).count(("gaining", 2)) > 0
    assert {name for name, _ in last_turns(search, 3 * search.sweep_seconds)} == {"gaining"}


def test_tier_that_keeps_gaining_gets_nearly_all_of_the_time():
    class GainingInFirstTier(Gaining):
        def finish_turn(self, tier):
            return tier > 0 or super().finish_turn(tier)

    assert FakeSearch(500, 500, 500).run(GainingInFirstTier).seconds()[0] > 0.9 * LIMIT


def test_stalled_tiers_get_their_turns_from_the_top_and_every_method_tries_each():
    class Other(Idle):
        name = "other"

    turns = FakeSearch(500, 500, 500).run(Other, Idle).turns
    assert list(dict.fromkeys(tier for _, _, tier, _ in turns)) == [0, 1, 2]
    assert len({(name, tier) for _, name, tier, _ in turns}) == 6


def test_turns_use_the_whole_time_limit_and_no_more():
    assert FakeSearch(500, 500, 500).run(Gaining, Idle).now == pytest.approx(LIMIT)


def test_a_stalled_tier_gets_more_time_than_the_tier_below():
    seconds = FakeSearch(500, 500, 0).run(Idle).seconds()
    assert seconds[0] > seconds[1] > seconds[2] == 0


def test_a_method_keeps_its_budget_until_two_turns_in_a_row_have_gained_nothing():
    account, multipliers = Account(), []
    for saving in (3, 0, 1, 0, 0, 0):
        account.record(seconds=1.0, saving=saving)
        multipliers.append(account.budget_multiplier)
    assert multipliers == [1, 1, 1, 1, 2, 4]


def test_a_method_that_gains_gets_more_time_than_one_that_does_not():
    seconds = FakeSearch(500, 0, 0).run(Idle, Gaining).seconds()
    assert seconds["gaining"] > 4 * seconds["idle"] > 0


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


def patience(gaps, seconds, n_gains=0):
    """Return the stall after which the focus leaves the first tier."""
    focus = Focus(min_patience=1)
    for _ in range(n_gains):
        focus.record_gain(0)
    for stall in range(1_000):
        if not focus.standings(gaps, (9,) * len(gaps), seconds, {})[0].patience:
            return stall
        focus.record((9,), (9,), seconds=1)
    return None


def test_a_tier_may_stall_longer_with_more_time_a_wider_gap_or_fewer_tiers_below():
    usual = patience({0: 2, 1: 2, 2: 2}, 200)
    assert patience({0: 2, 1: 2, 2: 2}, 400) > usual > patience({0: 2, 1: 2, 2: 2}, 0) == 1
    assert patience({0: 50, 1: 2, 2: 2}, 200) > usual
    assert patience({0: 2, 1: 2}, 200) > usual


def test_a_tier_that_has_gained_often_may_stall_longer_but_leaves_time_for_the_others():
    usual = patience({0: 10, 1: 2}, 200, n_gains=1)
    assert usual < patience({0: 10, 1: 2}, 200, n_gains=30) <= patience({0: 999, 1: 2}, 200, 999) < 150


@pytest.mark.parametrize(
    "costs, is_delayed", [((9, 9, 9), True), ((9, 9, 8), True), ((9, 8, 9), False), ((8, 9, 9), False)]
)
def test_the_focus_returns_to_a_tier_after_a_gain_in_it_or_above(costs, is_delayed):
    focus = Focus(min_patience=1)
    focus.record((9, 9), (9, 9), seconds=5)
    standings = focus.standings({1: 1, 2: 1}, costs, 10, {})
    assert (standings[1].delay > standings[2].delay) == is_delayed


@pytest.mark.parametrize("first_gap, is_delayed", [(2, False), (100, True)])
def test_a_gain_below_an_unsettled_tier_gives_the_next_tier_no_more_time(first_gap, is_delayed):
    focus, gaps = Focus(min_patience=1), {0: first_gap, 1: 5, 2: 5}
    for _ in range(3):
        focus.record_gain(0)
    focus.standings(gaps, (200, 9, 9), 10, {})
    focus.record((200, 9, 9), (200, 9, 9), seconds=5)
    assert (focus.standings(gaps, (200, 8, 9), 10, {})[2].delay > 0) == is_delayed


def test_a_stalled_tier_waits_for_a_method_that_prepares_another():
    class Preparing(Bounding):
        def prepares(self, tier):
            return tier == 0 and self.state.seconds()[self.name] < LIMIT / 20

        def applies(self, tier):
            return self.prepares(tier)

    class Prepared(Closing):
        def applies(self, tier):
            return tier == 0 and self.state.seconds()["bounding"] >= LIMIT / 20

    turns = FakeSearch(1, 500, 500).run(Idle, Preparing, Prepared, puts_plans_first=True).turns
    names = [name for _, name, _, _ in turns]
    assert {tier for _, _, tier, _ in turns[: names.index("closing")]} == {0}


def test_preparation_that_never_ends_leaves_most_of_the_time_to_the_tier_above():
    class Preparing(Idle):
        name, gives_plans = "preparing", False

        def applies(self, tier):
            return tier == 1

        prepares = applies

    seconds = FakeSearch(500, 500, 0).run(Idle, Preparing, puts_plans_first=True).seconds()
    assert seconds[0] > LIMIT / 2


def test_the_focus_ranks_hundreds_of_open_tiers():
    gaps = dict.fromkeys(range(600), 1_000)
    assert Focus(min_patience=1).standings(gaps, (9,) * 600, 10, {599: 5.0})[599].delay > 0


def test_running_turns_count_towards_a_stall():
    standings = Focus(min_patience=1).standings({0: 1, 1: 1}, (9, 9), 10, {0: 5.0})
    assert standings[0].delay > standings[1].delay == 0


def test_open_tiers_share_less_patience_than_the_time_left():
    focus = Focus(min_patience=1)
    for tier in [*range(8)] * 3:
        focus.record_gain(tier)
    standings = focus.standings(dict.fromkeys(range(8), 1), (9,) * 8, 100, {})
    patiences = [standing.patience for standing in standings.values()]
    assert patiences == sorted(patiences, reverse=True)
    assert 50 < sum(patiences) < 100


def test_of_two_equally_stalled_tiers_the_higher_goes_first():
    focus = Focus(min_patience=1)
    focus.record((9,), (9,), seconds=5)
    focus.record((9, 9), (9, 9), seconds=5)
    standings = focus.standings({0: 1, 1: 500}, (9, 9), 10, {})
    assert 0 < standings[0].delay < standings[1].delay


def test_one_long_failure_costs_as_much_weight_as_the_short_ones_that_lead_up_to_it():
    at_once, doubling = Account(), Account()
    at_once.record(8, short_turn=1)
    for seconds in (1, 2, 4, 8):
        doubling.record(seconds, short_turn=1)
    assert at_once.weight_halvings == doubling.weight_halvings == 4


def test_a_change_above_a_tier_forgives_its_idle_turns():
    """Turns without a gain raise a method's debt, and the lowest debt gets the next turn."""
    account = Account()
    for _ in range(3):
        account.record(seconds=1.0)
    debt = account.debt(first_budget=1.0, weight=1.0)
    account.reset_if_costs_changed(costs_above=())  # as in a new account
    assert account.debt(first_budget=1.0, weight=1.0) == debt
    account.reset_if_costs_changed(costs_above=(7,))
    assert account.debt(first_budget=1.0, weight=1.0) < debt / 2


def test_a_method_that_keeps_stalling_gives_way_to_one_with_a_far_smaller_weight():
    stalled, fresh = Account(), Account()
    for _ in range(6):
        stalled.record(seconds=0.0)
    stalled.budget_multiplier = 1.0
    assert stalled.debt(first_budget=1.0, weight=4.0) > fresh.debt(first_budget=4.0, weight=0.5)


def test_time_that_runs_out_between_turns_ends_the_search():
    class Undecided(Idle):
        def applies(self, tier):
            raise OutOfTime

    assert FakeSearch(5, 0, 0).run(Undecided).turns == []


class FirstBound(Bounding):
    time_weight = 1e-9

    def is_urgent(self, tier):
        return not any(turn[1:3] == (self.name, tier) for turn in self.state.turns)


class Long(Idle):
    name = "long"

    def first_budget(self, tier):
        return 0.2 * LIMIT


@pytest.mark.parametrize("puts_plans_first, n_bounds", [(True, 3), (False, 1)])
def test_long_turn_waits_for_the_urgent_turns_of_all_tiers(puts_plans_first, n_bounds):
    turns = FakeSearch(500, 500, 500).run(Long, FirstBound, puts_plans_first=puts_plans_first).turns
    expected = [*(("bounding", tier) for tier in range(n_bounds)), ("long", 0)]
    assert [turn[1:3] for turn in turns[: n_bounds + 1]] == expected


def test_long_turn_does_not_wait_for_an_urgent_method_beyond_the_patience_of_its_tier():
    class AlwaysUrgent(Idle):
        def applies(self, tier):
            return tier == 2

        def is_urgent(self, tier):
            return True

    turns = FakeSearch(500, 500, 500).run(Long, AlwaysUrgent, puts_plans_first=True).turns
    assert 0 < min(start for start, name, *_ in turns if name == "long") < LIMIT / 10


def test_greedy_is_polled_before_each_turn():
    greedy = Mock(is_running=True)
    turns = FakeSearch(500, 500, 500).run(Gaining, FirstBound, baseline=greedy).turns
    assert [turn[1:3] for turn in turns[:2]] == [("bounding", 0), ("gaining", 0)]
    assert greedy.poll.call_count == len(turns)


def test_progress_shows_only_the_highest_open_tier():
    search, reports = FakeSearch(0, 5, 5), []
    search.progress = reports.append
    search.run(Idle)
    assert {tier for _, _, tier, _ in search.turns} == {1, 2}
    assert {report.tier for report in reports} == {search.names[1]}


@pytest.mark.parametrize("n_gains, is_patient", [(0, False), (3, True)])
def test_tier_that_has_gained_often_may_stall_for_longer(n_gains, is_patient):
    focus = Focus(min_patience=1)
    for _ in range(n_gains):
        focus.record_gain(0)
    focus.record((5,), (5,), seconds=20)
    assert (focus.standings({0: 5}, (5,), seconds=100, running={})[0].patience > 0) == is_patient


def test_turn_that_another_thread_cuts_short_does_not_count_as_a_failure():
    class Overtaken(Idle):
        def run(self, tier, deadline):
            self.state.turns.append((self.state.now, self.name, tier, deadline.remaining))
            self.state.open_gaps[tier] -= 1  # not credited to this method
            self.state.refresh_costs()
            return True

    class Other(Idle):
        name, time_weight = "other", 0.1

    turns = FakeSearch(5, 0, 0).run(Overtaken, Other).turns
    assert [(name, seconds) for _, name, _, seconds in turns] == [("idle", 0.25)] * 5


def test_tier_that_gained_late_may_stall_for_as_long_again_within_its_share():
    def patience_after(gaining_seconds):
        focus = Focus(min_patience=1)
        focus.record((10,), (9,), gaining_seconds)
        return focus.standings({0: 5, 1: 5}, (9, 9), 100, {})[0]

    assert patience_after(1).patience < patience_after(30).patience == 30
    assert patience_after(500).patience == patience_after(500).share < 100


@pytest.mark.parametrize("gap_above, is_delayed", [(2, False), (100, True)])
def test_gains_keep_the_focus_on_a_tier_unless_a_gain_above_will_undo_them(gap_above, is_delayed):
    focus = Focus(min_patience=1)
    for _ in range(3):
        focus.record_gain(0)
    focus.record((9, 10), (9, 9), seconds=20)
    assert (focus.standings({0: gap_above, 1: 5}, (9, 9), 20, {})[1].delay > 0) == is_delayed


def test_stalled_tiers_get_less_time_the_lower_they_are_however_narrow_the_gaps():
    seconds = FakeSearch(1, 1, 1).run(Idle, puts_plans_first=True).seconds()
    assert seconds[0] > seconds[1] > seconds[2]


def test_a_long_turn_runs_only_on_a_tier_whose_share_of_the_time_covers_it():
    class Slow(Idle):
        name, time_weight = "slow", 100

        def first_budget(self, tier):
            return LIMIT / 5

    turns = FakeSearch(500, 500, 500).run(Idle, Slow, puts_plans_first=True).turns
    assert {tier for _, name, tier, _ in turns if name == "slow"} == {0}
    assert {tier for _, name, tier, _ in turns if name == "idle"} == {0, 1, 2}
