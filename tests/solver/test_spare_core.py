"""A result is computed in a child process or on demand, and handed over once."""

import os
import sys
from multiprocessing import active_children
from threading import Event

import pytest

from kubestow.runtime.deadline import NEVER, Deadline
from kubestow.solver.engines.engine import BackgroundTask
from kubestow.solver.spare_core import SpareCoreTask

needs_fork = pytest.mark.skipif(sys.platform != "linux", reason="needs fork")


@needs_fork
def test_forked_task_runs_in_a_child_and_survives_its_loss():
    parent = os.getpid()
    with SpareCoreTask(os.getpid, forked=True) as task:
        assert task.result() != parent
    with SpareCoreTask(lambda: os.getpid() == parent or os._exit(1), forked=True) as task:
        assert task.result() is True


@pytest.mark.parametrize("forked", [False, pytest.param(True, marks=needs_fork)])
def test_result_is_handed_over_once(forked):
    results = []
    with SpareCoreTask(lambda: 7, forked=forked) as task, task.handing_over_to(results.append):
        assert results == ([] if forked else [7])
        task.result()
        task.poll()
        assert results == [7]
        task.hand_over()
    assert (results, task.is_running) == ([7], False)


@needs_fork
def test_polling_does_not_wait_for_a_running_task():
    with SpareCoreTask(Event().wait, forked=True) as task, task.handing_over_to(pytest.fail):
        task.poll()
        assert task.is_running
        assert task.result_by(Deadline.after(0)) is None


@needs_fork
def test_result_that_has_arrived_is_returned_after_any_deadline():
    with SpareCoreTask(lambda: 7, forked=True) as task:
        task.result()
        assert task.result_by(Deadline(-1)) == task.result_by(NEVER) == 7


@needs_fork
def test_background_task_can_give_way_to_its_parent():
    before = set(active_children())
    task = BackgroundTask(lambda *_: Event().wait(), None)
    try:
        task.lower_priority()
        [process] = set(active_children()) - before
        assert os.getpriority(os.PRIO_PROCESS, process.pid) == min(os.nice(0) + 10, 19)
    finally:
        task.close()
