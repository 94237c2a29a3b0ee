"""What all public operations share: Ctrl-C, protected inputs, and running in a pool of processes."""

import multiprocessing
import shutil

import pytest

import kubestow as ks
from kubestow.instances import scenarios
from kubestow.solver.engines.engine import Processes, has_spare_core
from kubestow.solver.options import SolveOptions
from kubestow.solver.search.scheduler import _Scheduler


def press_ctrl_c(*_, **__):
    raise KeyboardInterrupt


@pytest.mark.slow
@pytest.mark.parametrize(
    "call, kind",
    [
        (lambda: ks.solve("zone-spread-dead-end", workers=1), ks.Solution),
        (lambda: ks.compare("zone-spread-dead-end", workers=1), ks.Compared),
        (lambda: ks.pending("zone-spread-dead-end", workers=1), ks.Pending),
        (lambda: ks.Study(["zone-spread-dead-end"], workers=1).run(), ks.Studied),
    ],
    ids=["solve", "compare", "pending", "study"],
)
def test_ctrl_c_raises_with_the_best_result(monkeypatch, call, kind):
    monkeypatch.setattr(_Scheduler, "run", press_ctrl_c)
    with pytest.raises(KeyboardInterrupt) as caught:
        call()
    assert isinstance(caught.value.result, kind)
    assert caught.value.result.interrupted


def test_ctrl_c_before_any_plan_has_no_result(monkeypatch):
    monkeypatch.setattr("kubestow.api.clusters.load", press_ctrl_c)
    with pytest.raises(KeyboardInterrupt) as caught:
        ks.solve("zone-spread-dead-end")
    assert caught.value.result is None


def test_simulation_log_does_not_replace_the_scenario(tmp_path):
    file = shutil.copy(scenarios.path(scenarios.NAMES[0]), tmp_path / "scenario.yaml")
    before = file.read_bytes()
    with pytest.raises(ks.KubestowError, match="is also an input"):
        ks.simulate(file, log=file)
    assert file.read_bytes() == before


def double(_shared, task, _listener):
    return 2 * task


def use_child_processes():
    return has_spare_core(SolveOptions(workers=2)), sorted(Processes(2).run(double, None, [3, 4], print))


@pytest.mark.slow
def test_worker_of_a_pool_can_search_in_child_processes():
    with multiprocessing.get_context("fork").Pool(1) as pool:
        assert pool.apply(use_child_processes) == (True, [(0, 6), (1, 8)])
