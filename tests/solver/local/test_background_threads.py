"""The threads of a search end with the run, however that ends."""

import threading
from dataclasses import replace

import pytest
from support.assertions.plans import AMPLE_SECONDS, OPTIONS
from support.runners.kernels import ensure_compiled, model_of
from support.runners.search_params import only_methods, set_search_parameters

from kubestow.instances.generators.generated import deployments
from kubestow.instances.manifests import snapshot_of
from kubestow.solver import api
from kubestow.solver.failures import STRICT_ENV_VAR
from kubestow.solver.kernel import search
from kubestow.solver.local import background
from kubestow.solver.local.background import BackgroundSearch
from kubestow.solver.local.search import LocalSearch
from kubestow.solver.search.array_methods import LocalSearchMethod
from kubestow.solver.search.relaxation_methods import ColumnGeneration

SNAPSHOT = snapshot_of(deployments(20, seed=1, apps=12, demand=1.2))
THREE_WORKERS = replace(OPTIONS, workers=3)


@pytest.fixture(autouse=True)
def threads(monkeypatch):
    """Start local search before greedy; return the threads that the run starts."""
    ensure_compiled(search)  # local search runs only with its compiled kernel
    # No model counts as small and every model as huge, so CP-SAT does not go first.
    set_search_parameters(monkeypatch, small_model=0, huge_model=0)
    only_methods(monkeypatch, LocalSearchMethod, ColumnGeneration)
    monkeypatch.setattr(api, "_HEAD_START_PODS", 0)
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
    monkeypatch.setattr(ColumnGeneration, "run", raising(KeyboardInterrupt))


def have_ended(threads):
    return len(threads) >= 2 and not any(thread.is_alive() for thread in threads)


def test_a_background_thread_builds_a_solution_by_itself(monkeypatch):
    local, built = LocalSearch(model_of(SNAPSHOT), ensure_compiled(search), 0), threading.Event()
    construct = local.construct
    monkeypatch.setattr(local, "construct", lambda *a, **k: (construct(*a, **k), built.set()))
    head_start = BackgroundSearch(local, 1)  # one thread
    built.wait(AMPLE_SECONDS)
    head_start.stop()
    assert local.best is not None
    assert local.moves > 0


def test_ctrl_c_during_the_search_ends_the_threads_and_keeps_the_plan(threads, monkeypatch):
    monkeypatch.setattr(ColumnGeneration, "run", raising(KeyboardInterrupt))
    plan = api.solve(SNAPSHOT, THREE_WORKERS)
    assert plan.stats.interrupted
    assert plan.stats.verified
    assert have_ended(threads)


@pytest.mark.parametrize("error", [KeyboardInterrupt, ValueError])
@pytest.mark.parametrize("step", ["api.greedy_outcome", "api.build_plan"])
def test_an_error_outside_the_search_ends_the_threads(step, error, threads, monkeypatch):
    end_search_early(monkeypatch)
    monkeypatch.setattr(f"kubestow.solver.{step}", raising(error))
    # A Ctrl-C while the plan is built is raised as `Unreplayed`.
    with pytest.raises((error, api.Unreplayed)):
        api.solve(SNAPSHOT, THREE_WORKERS)
    assert have_ended(threads)


def test_a_fatal_error_of_a_method_ends_the_threads(threads, monkeypatch):
    monkeypatch.setattr(ColumnGeneration, "run", raising(ValueError("no domain")))
    with pytest.raises(ValueError, match="no domain"):
        api.solve(SNAPSHOT, THREE_WORKERS)
    assert have_ended(threads)


def test_errors_of_all_background_threads_become_a_note(threads, monkeypatch):
    monkeypatch.delenv(STRICT_ENV_VAR)  # under it, as in all other tests, internal errors are fatal
    # Each background thread calls this first.
    monkeypatch.setattr(background, "expiring_when", raising(ValueError("no domain")))
    end_search_early(monkeypatch)
    plan = api.solve(SNAPSHOT, THREE_WORKERS)
    assert plan.stats.verified
    assert [note for note in plan.notes if note.startswith("internal error: ValueError: no domain")]
    assert have_ended(threads)
