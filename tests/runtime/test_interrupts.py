"""Long calls that Ctrl-C can interrupt."""

import subprocess
import sys

import pytest

from kubestow.runtime.interrupts import run_interruptibly


def test_uninterrupted_call_returns_result():
    assert run_interruptibly(lambda: 7, lambda: None) == (7, False)


def test_error_is_raised_in_calling_thread():
    def fail():
        raise ValueError("no such thing")

    with pytest.raises(ValueError, match="no such thing"):
        run_interruptibly(fail, lambda: None)


def test_thread_that_never_runs_raises_instead_of_hanging(monkeypatch):
    """Without memory for its first frame, a started thread ends without running any Python code."""
    monkeypatch.setattr("_thread.start_new_thread", lambda *_: None)
    with pytest.raises(MemoryError):
        run_interruptibly(lambda: 7, lambda: None)


def output_of(script):
    """Run a script in a separate process, so that its signals reach no other test; return its lines."""
    run = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True)
    return run.stdout.splitlines()


# Defines `work`, which sends Ctrl-C to its own thread, and returns True once it is asked to stop.
DEFINE_WORK = """
import signal, threading

stop_requested = threading.Event()

def work():
    signal.pthread_kill(threading.get_ident(), signal.SIGINT)
    return stop_requested.wait(60)
"""

RUN_WORK = """
from kubestow.runtime.interrupts import run_interruptibly

result, interrupted = run_interruptibly(work, stop_requested.set)
print(f"{result=} {interrupted=}")
"""


def test_interrupt_in_other_thread_stops_work_and_keeps_result():
    assert output_of(DEFINE_WORK + RUN_WORK) == ["result=True interrupted=True"]


RUN_WORK_AS_SOLVER = """
from types import SimpleNamespace
from ortools.sat.python import cp_model
from kubestow.solver.backends import cpsat

solver = SimpleNamespace(solve=lambda *_: work() and cp_model.UNKNOWN, stop_search=stop_requested.set)
result = cpsat.solve(solver, cp_model.CpModel(), if_infeasible="proof", if_interrupted="return")
print(f"{result.interrupted=}")
stop_requested.clear()
try:
    cpsat.solve(solver, cp_model.CpModel(), if_infeasible="proof")
except KeyboardInterrupt:
    print("raised")
"""


@pytest.mark.slow
def test_an_interrupted_solver_returns_or_raises_as_requested():
    assert output_of(DEFINE_WORK + RUN_WORK_AS_SOLVER) == ["result.interrupted=True", "raised"]


INTERRUPT_ONCE_THEN_TWICE = """
import os, signal, time
from kubestow.runtime.interrupts import run_to_the_end

signals_received = []

def on_sigint(number, frame):
    signals_received.append(number)
    raise KeyboardInterrupt

signal.signal(signal.SIGINT, on_sigint)

def work(n_interrupts):
    for n_sent in range(1, n_interrupts + 1):
        os.kill(os.getpid(), signal.SIGINT)
        while len(signals_received) < n_sent:
            time.sleep(0.001)
    return "done"

result, interrupted = run_to_the_end(lambda: work(n_interrupts=1))
print(f"{result=} {interrupted=}")
signals_received.clear()
try:
    run_to_the_end(lambda: work(n_interrupts=2))
except KeyboardInterrupt:
    print("raised")
"""


def test_run_to_the_end_survives_first_interrupt_but_not_second():
    assert output_of(INTERRUPT_ONCE_THEN_TWICE) == ["result='done' interrupted=True", "raised"]
