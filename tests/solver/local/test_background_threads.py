"""The threads of a search, and greedy's process, end with the run, however that ends."""

import os
import threading
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.assertions.plans import AMPLE_SECONDS, OPTIONS
from support.generators.variants import without_default_limits
from support.runners.kernels import ensure_compiled
from support.runners.search_params import only_methods, set_search_parameters

from kubestow.instances.generators.generated import deployments
from kubestow.instances.manifests import snapshot_of
from kubestow.models.errors import KubestowError
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.runtime.checkpoints import checkpoint
from kubestow.runtime.deadline import Deadline, use_clock
from kubestow.solver import api, finishing, greedy_run, plan_search, replayed_plan
from kubestow.solver.engines.engine import BackgroundTask
from kubestow.solver.kernel import search
from kubestow.solver.search.array_methods import LocalSearchMethod
from kubestow.solver.search.relaxation_methods import ColumnGeneration

SNAPSHOT = without_default_limits(snapshot_of(deployments(20, seed=1, apps=12, demand=1.2)))
THREE_WORKERS = replace(OPTIONS, workers=3)


@pytest.fixture(autouse=True)
def threads(monkeypatch):
    """Run greedy beside the search; return the threads that the run starts."""
    ensure_compiled(search)  # local search runs only with its compiled kernel
    # No model counts as small and every model as huge, so CP-SAT does not go first.
    set_search_parameters(monkeypatch, small_model=0, huge_model=0)
    only_methods(monkeypatch, LocalSearchMethod, ColumnGeneration)
    monkeypatch.setattr(greedy_run, "_LATE_BASELINE_PODS", 0)
    started, start = set(), threading.Thread.start

    def recording(self):
        start(self)
        started.add(self)

    monkeypatch.setattr(threading.Thread, "start", recording)
    return started


def raising(error):
    def fail(*arguments):
        raise error

    return fail


def end_search_early(monkeypatch):
    """Press Ctrl-C in the first turn of column generation, so that the test need not wait for the limit."""
    monkeypatch.setattr(BackgroundTask, "is_busy", False)  # so the search first waits for greedy
    monkeypatch.setattr(ColumnGeneration, "run", raising(KeyboardInterrupt))


def have_ended(threads):
    return len(threads) >= 2 and not any(thread.is_alive() for thread in threads)


@pytest.mark.slow
@pytest.mark.parametrize("is_lost", [False, True])
def test_late_baseline_equals_greedy_alone(is_lost, monkeypatch):
    only_methods(monkeypatch)  # the search ends at once, with the empty plan
    if is_lost:
        monkeypatch.setattr(greedy_run, "_greedy_task", lambda *_: os._exit(1))
    optimal, greedy = api.solve_both(SNAPSHOT, THREE_WORKERS)
    assert greedy.steps == api.solve_greedy(SNAPSHOT).steps
    assert optimal.vector() <= greedy.vector()


def test_the_progress_line_names_the_wait_for_greedy(monkeypatch):
    only_methods(monkeypatch)
    monkeypatch.setattr(BackgroundTask, "is_busy", True)  # so its result is not taken in earlier
    phases = []
    api.solve(SNAPSHOT, THREE_WORKERS, watch=lambda phase, *_: phases.append(phase))
    assert "waiting for greedy" in phases


def test_ctrl_c_after_greedy_keeps_the_plan(threads, monkeypatch):
    end_search_early(monkeypatch)
    plan = api.solve(SNAPSHOT, THREE_WORKERS)
    assert plan.stats.interrupted
    assert plan.vector() <= api.solve_greedy(SNAPSHOT).vector()
    assert have_ended(threads)


def test_search_starts_before_greedy_ends_and_ctrl_c_then_stops_both(threads, monkeypatch):
    monkeypatch.setattr(greedy_run, "_greedy_task", lambda *_: threading.Event().wait(AMPLE_SECONDS))
    monkeypatch.setattr(ColumnGeneration, "run", raising(KeyboardInterrupt))
    with pytest.raises(KeyboardInterrupt):
        api.solve(SNAPSHOT, THREE_WORKERS)
    assert have_ended(threads)


@pytest.mark.parametrize("step", ["greedy_run.greedy_outcome", "replayed_plan.build_plan"])
def test_error_outside_the_search_reaches_the_caller(step, threads, monkeypatch):
    end_search_early(monkeypatch)
    monkeypatch.setattr(f"kubestow.solver.{step}", raising(KubestowError("unsupported")))
    with pytest.raises(KubestowError, match="unsupported"):
        api.solve(SNAPSHOT, THREE_WORKERS)
    assert not any(thread.is_alive() for thread in threads)


def test_a_fatal_error_of_a_method_ends_the_threads(threads, monkeypatch):
    monkeypatch.setattr(ColumnGeneration, "run", raising(ValueError("no domain")))
    with pytest.raises(ValueError, match="no domain"):
        api.solve(SNAPSHOT, THREE_WORKERS)
    assert have_ended(threads)


def test_plan_is_finished_while_greedy_runs_and_replaced_if_greedy_is_better(monkeypatch):
    monkeypatch.setattr("kubestow.solver.finishing._FILLING_SECONDS", -1)  # so that the plan stays empty
    only_methods(monkeypatch)
    monkeypatch.setattr(BackgroundTask, "is_busy", True)
    replayed, replay = [], replayed_plan.replay

    def recording(cluster, plan, *arguments):
        replayed.append(len(plan.placed()))
        return replay(cluster, plan, *arguments)

    expected = len(api.solve_greedy(SNAPSHOT).placed())
    monkeypatch.setattr(replayed_plan, "replay", recording)
    assert len(api.solve(SNAPSHOT, THREE_WORKERS).placed()) == expected
    assert replayed == [0, expected]


def test_first_solution_gets_a_sweep_after_the_deadline_while_greedy_runs():
    now, deadlines = 100.0, []
    local = SimpleNamespace(
        improvements=0, best=None, construct=lambda hint, deadline: deadlines.append(deadline)
    )
    for is_greedy_running in (True, False):
        state = Mock(deadline=Deadline(now - 5), sweep_seconds=2.0)
        arrays, greedy = Mock(local=local, has_constructed=False), Mock(is_running=is_greedy_running)
        with use_clock(lambda: now):
            LocalSearchMethod(state, arrays, greedy).run(0, state.deadline)
    assert deadlines == [Deadline(now + 2), Deadline(now)]


def test_plan_is_not_built_if_a_better_greedy_ends_while_it_is_polished(monkeypatch):
    only_methods(monkeypatch)
    monkeypatch.setattr(BackgroundTask, "is_busy", True)
    replayed, replay, polished = [], replayed_plan.replay, finishing.polished

    def ending_greedy(*arguments):
        monkeypatch.setattr(BackgroundTask, "is_busy", False)
        return polished(*arguments)

    def recording(cluster, plan, *arguments):
        replayed.append(len(plan.placed()))
        return replay(cluster, plan, *arguments)

    expected = len(api.solve_greedy(SNAPSHOT).placed())
    monkeypatch.setattr(finishing, "polished", ending_greedy)
    monkeypatch.setattr(replayed_plan, "replay", recording)
    api.solve(SNAPSHOT, THREE_WORKERS)
    assert replayed == [expected]


def test_step_is_aborted_soon_after_the_end_that_leaves_time_for_output(monkeypatch):
    now, aborted_at = [0.0], []

    def endless(*_):
        try:
            while True:
                now[0] += 0.01
                checkpoint(64)
        finally:
            aborted_at.append(now[0])

    only_methods(monkeypatch, LocalSearchMethod)
    monkeypatch.setattr(LocalSearchMethod, "run", endless)
    monkeypatch.setattr(BackgroundTask, "is_busy", True)
    monkeypatch.setattr("kubestow.solver.round_clock.RoundClock.reserved_seconds", 20.0)
    with use_clock(lambda: now[0]):
        api.solve(SNAPSHOT, replace(THREE_WORKERS, time_limit=60))
    assert 30 < aborted_at[-1] < 45


@pytest.mark.slow
def test_steered_search_starts_beside_greedy_and_is_no_worse(monkeypatch):
    snapshot = replace(SNAPSHOT, limits=EvictionLimits(rights="kube-scheduler"))
    monkeypatch.setattr(plan_search, "may_preempt_under_rights", lambda _: True)
    monkeypatch.setattr(BackgroundTask, "is_busy", True)
    phases = []
    plan = api.solve(
        snapshot, replace(THREE_WORKERS, time_limit=3), watch=lambda phase, *_: phases.append(phase)
    )
    assert phases.index("searching for a first plan") < phases.index(greedy_run.WAITING_PHASE)
    assert plan.vector() <= api.solve_greedy(snapshot).vector()
