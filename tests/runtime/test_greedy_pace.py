"""Greedy's estimated end decides how long the search goes on, and whether the limit is called too short."""

from dataclasses import replace
from types import SimpleNamespace

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node, pod

from kubestow.framework.build import build_cluster
from kubestow.runtime.deadline import use_clock
from kubestow.runtime.greedy_pace import GreedyPace
from kubestow.runtime.progress import BACKGROUND_WORK, ignore_progress
from kubestow.solver import api, replayed_plan
from kubestow.solver.greedy_run import Baseline
from kubestow.solver.plan_search import PlanSearch
from kubestow.solver.round_bounds import RoundBounds
from kubestow.solver.round_clock import RoundClock
from kubestow.solver.spare_core import ExpectedEnd

TEN_PODS = cluster(node("a", cpu="10"), pod("p").req(cpu="1").times(10))


def test_estimate_is_the_end_of_the_pass_at_its_own_rate():
    now, ends = [0.0], []
    with use_clock(lambda: now[0]):
        pace = GreedyPace(ignore_progress, ends.append)
        for time, phase, done in [(0, "1", 0), (0.5, "1", 5), (2, "1", 10), (50, "2", 0), (52, "2", 50)]:
            now[0] = time
            pace(phase, done, 100)
    assert ends == [20, 54]


@pytest.mark.parametrize("limit, remarks", [(10, {"--time-limit 60 would do"}), (60, set())])
def test_short_limit_is_announced_while_greedy_runs(limit, remarks):
    now, seen = [0.0], set()

    def three_seconds_per_pod(phase, done=0, total=0):
        if phase.startswith("greedy, pass 1"):
            now[0] = 3.0 * done
            seen.update(text.partition(": ")[2] for text in BACKGROUND_WORK if done == 2 and "limit" in text)

    with use_clock(lambda: now[0]):
        api.solve(TEN_PODS, replace(OPTIONS, time_limit=limit), watch=three_seconds_per_pod)
    assert seen == remarks
    assert not any("limit" in text for text in BACKGROUND_WORK)


def test_greedy_without_a_limit_recommends_none():
    now, seen = [0.0], set()

    def minute_per_pod(phase, done=0, total=0):
        now[0] = max(now[0], 60.0 * done * phase.startswith("greedy, pass 1"))
        seen.update(text for text in BACKGROUND_WORK if "limit" in text)

    with use_clock(lambda: now[0]):
        plan = api.solve_greedy_round(TEN_PODS, watch=minute_per_pod).plan
    assert len(plan.placed()) == 10
    assert not seen
    assert not any("limit" in note for note in plan.notes)


def test_remark_counts_the_output_after_greedy_and_agrees_with_the_note():
    """Indexing takes 8 s and greedy 3 s, which is within the limit. The output is not."""
    now, seen = [0.0], set()

    def slow_indexing_and_output(phase, done=0, total=0):
        now[0] = max(now[0], 8.0 + 0.3 * done * phase.startswith("greedy, pass 1"))
        if phase == replayed_plan.PLAN_DOCUMENT_PHASE:
            now[0] = 20.0
            seen.update(text.partition(": ")[2] for text in BACKGROUND_WORK if "limit" in text)

    with use_clock(lambda: now[0]):
        plan = api.solve(TEN_PODS, replace(OPTIONS, time_limit=12), watch=slow_indexing_and_output)
    assert seen == {"--time-limit 50 would do"}
    assert plan.notes[-1].endswith("raise the limit to 50 s")


def test_remark_goes_when_greedy_catches_up():
    now, is_shown = [0.0], []

    def slow_first_pod(phase, done=0, total=0):
        if phase.startswith("greedy, pass 1") and done:
            now[0] = 4.0 + done
            is_shown.append(any("limit" in text for text in BACKGROUND_WORK))

    with use_clock(lambda: now[0]):
        api.solve(TEN_PODS, replace(OPTIONS, time_limit=20), watch=slow_first_pod)
    assert is_shown[1]
    assert not is_shown[-1]


class SlowGreedy:
    """A process that reports one estimate, and then stays busy."""

    is_busy = False

    def receive(self):
        self.is_busy = True
        return ExpectedEnd(100.0)

    def close(self):
        pass


def search_beside(process, time_limit):
    indexed, clock = build_cluster(TEN_PODS), RoundClock(replace(OPTIONS, time_limit=time_limit))
    greedy = Baseline(indexed, clock, ignore_progress)
    greedy.task.process = process
    return clock, PlanSearch(indexed, clock, greedy, RoundBounds(indexed, clock), ignore_progress)


def test_search_goes_on_until_greedy_can_end():
    with use_clock(lambda: 0.0):
        clock, search = search_beside(SlowGreedy(), 10)
        with clock:
            assert search.end_of_search().at == pytest.approx(100, abs=1)


def test_search_ends_earlier_if_decoding_is_slow():
    with use_clock(lambda: 0.0):
        _, search = search_beside(SimpleNamespace(is_busy=True), 100)
        ends = [search.end_of_search(seconds).at for seconds in (1, 2)]
    assert ends[0] - ends[1] > 1


def test_a_planners_round_does_not_report_its_share_of_the_limit_as_too_short():
    now, seen = [0.0], set()

    def three_seconds_per_pod(phase, done=0, total=0):
        if phase.startswith("greedy, pass 1"):
            now[0] = 3.0 * done
            seen.update(text for text in BACKGROUND_WORK if "limit" in text)

    with use_clock(lambda: now[0]):
        api.solve(TEN_PODS, replace(OPTIONS, time_limit=10, outer_time_limit=60), watch=three_seconds_per_pod)
    assert (now[0] > 20, seen) == (True, set())
