"""Engines give the same results in-process, in subprocesses and on Dask."""

import os
import signal
import socket
import subprocess
import sys
import time
from dataclasses import replace
from multiprocessing.connection import Connection

import pytest
from support.assertions.plans import OPTIONS
from support.builders.combined_rounds import side_by_side
from support.builders.core import cluster as round_of
from support.builders.core import node, pod
from support.generators.rounds import small
from support.runners.study import study

from kubestow.framework.build import build_cluster
from kubestow.models.errors import InternalError, KubestowError
from kubestow.outcomes.bound import tiers_of
from kubestow.runtime.deadline import monotonic
from kubestow.solver.api import solve
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.decomposition.search import search_round
from kubestow.solver.engines.dask_engine import require_dask
from kubestow.solver.engines.engine import BackgroundTask, InProcess, Processes, engine_for
from kubestow.solver.options import SolveOptions

ONE_PART = round_of(node("a", cpu="1"), pod("p").req(cpu="1"))


def study_one(snapshot, options):
    return study([snapshot], options)


def doubled(shared, task, report):
    report(f"{task} in work")
    return shared * task


def refusing(shared, task, report):
    raise KubestowError(f"{task} is not to be done")


def broken(shared, task, report):
    raise ZeroDivisionError("by zero")


def exiting(shared, task, report):
    os._exit(3)


def exiting_first(shared, task, report):
    if task == 1:
        exiting(shared, task, report)
    return task


def failing_to_load(shared, task, report):
    raise ImportError("initialization failed") from KeyboardInterrupt()


def sleeping(shared, task, report):
    try:
        report("ready")
        for _ in range(600):  # a signal that comes just before a sleep does not end it
            time.sleep(0.1)
    except KeyboardInterrupt:
        return f"{task} was told to stop"
    return f"{task} was not told"


@pytest.mark.parametrize("engine", [InProcess(), Processes(2)], ids=["here", "processes"])
class TestLocalEngines:
    @pytest.mark.slow
    def test_every_task_returns_result_and_progress(self, engine):
        messages = []
        results = engine.run(doubled, 10, [1, 2, 3], lambda number, item: messages.append((number, item)))
        assert sorted(results) == [(0, 10), (1, 20), (2, 30)]
        assert sorted(messages) == [(0, "1 in work"), (1, "2 in work"), (2, "3 in work")]

    @pytest.mark.slow
    def test_tasks_start_only_when_slot_is_free(self, engine):
        started = []

        def pieces():
            for k in range(4):
                started.append(k)
                yield k

        for done, _ in enumerate(engine.run(doubled, 1, pieces(), lambda *_: None)):
            assert len(started) <= done + engine.slots

    def test_user_error_keeps_its_message(self, engine):
        with pytest.raises(KubestowError, match="7 is not to be done"):
            list(engine.run(refusing, None, [7], lambda *_: None))


def test_a_bug_in_a_process_keeps_its_traceback():
    with pytest.raises(InternalError, match="ZeroDivisionError: by zero"):
        list(Processes(1).run(broken, None, [1], lambda *_: None))


@pytest.mark.slow
def test_exited_process_is_reported():
    results = dict(Processes(1).run(exiting_first, None, [1, 2], lambda *_: None))
    assert "exited with code 3" in str(results[0].error)
    assert results[1] == 2


def exiting_while_sending(shared, task, report):
    """On the first task, exit after sending half of a message. The patch affects only the child process."""

    def send_half(connection, data):
        os.write(connection.fileno(), data[: len(data) // 2])
        os._exit(3)

    if task == 1:
        pytest.MonkeyPatch().setattr(Connection, "_send", send_half)
    return task


def test_process_that_exits_while_sending_its_result_is_reported():
    results = dict(Processes(1).run(exiting_while_sending, None, [1, 2], lambda *_: None))
    assert "exited with code 3" in str(results[0].error)
    assert results[1] == 2


def reporting_much(path, task, report):
    report(bytes(2**22))  # more than a pipe holds
    path.touch()


@pytest.mark.slow
def test_task_goes_on_while_its_report_is_unread(tmp_path):
    task = BackgroundTask(reporting_much, tmp_path / "done")
    while not (tmp_path / "done").exists():  # if the report blocked the task, the test would time out
        time.sleep(0.01)
    assert len(task.receive()) == 2**22
    task.close()


@pytest.mark.slow
def test_search_fails_if_component_process_exits(round_of_three, monkeypatch):
    monkeypatch.setattr("kubestow.solver.decomposition.search.search_part", exiting)
    with pytest.raises(InternalError, match="exited with code 3"):
        search_result(round_of_three, replace(OPTIONS, workers=2))


def test_ctrl_c_during_import_counts_as_interrupt():
    assert list(Processes(1).run(failing_to_load, None, [1], lambda *_: None)) == []


@pytest.mark.slow
def test_ctrl_c_reaches_workers_and_starts_no_new_task():
    ready = []

    def watch(number, messages):
        ready.append(number)
        if len(ready) == 2:
            os.kill(os.getpid(), signal.SIGINT)

    results = list(Processes(2).run(sleeping, None, ["a", "b", "c"], watch))
    assert sorted(results) == [(0, "a was told to stop"), (1, "b was told to stop")]


@pytest.mark.parametrize(
    "options, slots",
    [(SolveOptions(workers=1), 1), (SolveOptions(workers=3), 3), (SolveOptions(workers=8), 5)],
)
def test_slots_are_limited_by_workers_and_tasks(options, slots):
    with engine_for(options, 5) as engine:
        assert engine.slots == slots


def search_result(snapshot, options):
    cluster = build_cluster(snapshot)
    greedy, _ = greedy_outcome(cluster)
    result = search_round(cluster, greedy, options, None, monotonic(), min_weight=1)
    bounds = {tier.name: (tier.bound, tier.proven) for tier in tiers_of(result.valuation, result.bounds)}
    return result.best, bounds, result.variables


@pytest.fixture(scope="module")
def round_of_three():
    """Three rounds that are proven in a moment."""
    return side_by_side(small(2), small(3), small(8), name="three")


@pytest.fixture(scope="module")
def reference(round_of_three):
    result = search_result(round_of_three, OPTIONS)
    assert all(proven for _, proven in result[1].values())
    return result


@pytest.mark.slow
def test_subprocesses_match_in_process_result(round_of_three, reference):
    """Each of two processes gets one thread of the two workers."""
    assert search_result(round_of_three, replace(OPTIONS, workers=2)) == reference


@pytest.mark.filterwarnings("ignore")
@pytest.mark.slow
def test_dask_matches_in_process_result(round_of_three, reference):
    pytest.importorskip("distributed")
    assert search_result(round_of_three, replace(OPTIONS, engine="dask")) == reference


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore")
def test_existing_dask_scheduler_is_used(round_of_three, reference):
    distributed = pytest.importorskip("distributed")
    with distributed.LocalCluster(
        n_workers=1,
        threads_per_worker=1,
        processes=False,
        protocol="tcp://",
        host="127.0.0.1",
        dashboard_address=None,
    ) as cluster:
        options = replace(OPTIONS, engine="dask", dask=cluster.scheduler_address)
        assert search_result(round_of_three, options) == reference


@pytest.mark.filterwarnings("ignore")
def test_unreachable_dask_scheduler_raises(round_of_three, monkeypatch):
    pytest.importorskip("distributed")
    monkeypatch.setattr("kubestow.solver.engines.dask_engine.CONNECT_TIMEOUT", 0.2)
    with pytest.raises(KubestowError, match=r"--dask: tcp://127\.0\.0\.1:1: cannot be reached"):
        search_result(round_of_three, replace(OPTIONS, engine="dask", dask="tcp://127.0.0.1:1"))


ADDRESSES = ["", "here", "tcp://127.0.0.1:1", "tcp://127.0.0.1:x", "spark://127.0.0.1:1", "tls://127.0.0.1:1"]


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("address", ADDRESSES, ids=repr)
@pytest.mark.parametrize(
    "solve_it", [solve, study_one], ids=["a round of one part", "a study of one instance"]
)
def test_unreachable_dask_address_raises_even_for_trivial_work(address, solve_it, monkeypatch):
    pytest.importorskip("distributed")
    monkeypatch.setattr("kubestow.solver.engines.dask_engine.CONNECT_TIMEOUT", 0.2)
    with pytest.raises(KubestowError, match=f"--dask: {address}: cannot be reached"):
        solve_it(ONE_PART, replace(OPTIONS, engine="dask", dask=address))


@pytest.mark.filterwarnings("ignore")
def test_silent_dask_server_times_out(monkeypatch):
    pytest.importorskip("distributed")
    monkeypatch.setattr("kubestow.solver.engines.dask_engine.CONNECT_TIMEOUT", 0.2)
    with (
        socket.create_server(("127.0.0.1", 0)) as silent,
        pytest.raises(KubestowError, match=r"no answer in 0\.2 s"),
    ):
        require_dask(f"tcp://127.0.0.1:{silent.getsockname()[1]}")


@pytest.mark.filterwarnings("ignore")
def test_dask_worker_or_scheduler_without_workers_is_refused():
    distributed = pytest.importorskip("distributed")
    with distributed.LocalCluster(
        n_workers=1,
        threads_per_worker=1,
        processes=False,
        protocol="tcp://",
        host="127.0.0.1",
        dashboard_address=None,
    ) as cluster:
        require_dask(cluster.scheduler_address)
        with pytest.raises(KubestowError, match="is not a Dask scheduler but a Worker"):
            require_dask(cluster.workers[0].address)
    with (
        distributed.LocalCluster(
            n_workers=0, processes=False, protocol="tcp://", host="127.0.0.1", dashboard_address=None
        ) as cluster,
        pytest.raises(KubestowError, match="the scheduler has no workers"),
    ):
        require_dask(cluster.scheduler_address)


@pytest.mark.parametrize(
    "options, message",
    [
        ({"engine": "spark"}, "--engine: 'spark' is not one of local, dask"),
        ({"dask": "tcp://host:1"}, "--dask: only the dask engine uses it; set the engine to dask"),
    ],
)
def test_invalid_engine_options_raise(options, message):
    with pytest.raises(KubestowError, match=message):
        SolveOptions(**options)


def test_progress_is_that_of_the_whole_round(round_of_three, monkeypatch):
    monkeypatch.setattr("kubestow.solver.decomposition.search.MIN_PART_WEIGHT", 1)
    updates = []
    plan = solve(round_of_three, OPTIONS, updates.append)
    values = {tier.name: tier for tier in plan.tiers}
    assert updates
    for progress in updates:
        tier = values[progress.tier]
        if progress.incumbent is not None and tier.sense == "max":
            assert progress.incumbent <= tier.value
        if progress.bound is not None and tier.sense == "max":
            assert progress.bound >= tier.value


PARENT_OF_TWO = """
import os, time
from kubestow.solver.engines.engine import BackgroundTask
def sleep(shared, task, send):
    send(True)
    time.sleep(600)
tasks = [BackgroundTask(sleep, None) for _ in range(2)]
print(all([task.receive() for task in tasks]), flush=True)
time.sleep(600)
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="the work is not importable, so it needs fork")
def test_child_processes_end_when_their_parent_is_killed():
    with subprocess.Popen([sys.executable, "-P", "-c", PARENT_OF_TWO], stdout=subprocess.PIPE) as parent:
        assert parent.stdout.readline() == b"True\n"
        parent.kill()
        # The children inherit the pipe, so it ends only when they do.
        assert parent.communicate(timeout=120)[0] == b""
