"""Long calls that Ctrl-C can interrupt."""

import subprocess
import sys

import pytest

from kubestow.solver.backends.interrupts import run_interruptibly


def test_uninterrupted_call_returns_result():
    assert run_interruptibly(lambda: 7, lambda: None) == (7, False)


def test_error_is_raised_in_calling_thread():
    def fail():
        raise ValueError("no such thing")

    with pytest.raises(ValueError, match="no such thing"):
        run_interruptibly(fail, lambda: None)


# Use a separate process, so that the signals reach no other test.
SCRIPT = """
import signal, threading
from kubestow.solver.backends.interrupts import run_interruptibly

asked = threading.Event()

def work():
    signal.pthread_kill(threading.get_ident(), signal.SIGINT)
    return asked.wait(60)

print(run_interruptibly(work, asked.set))
"""


def test_interrupt_in_other_thread_stops_work_and_keeps_result():
    run = subprocess.run([sys.executable, "-c", SCRIPT], capture_output=True, text=True, check=True)
    assert run.stdout.strip() == "(True, True)"


@pytest.mark.slow
def test_an_interrupted_solver_returns_or_raises_as_requested():
    script = SCRIPT.replace("print(run_interruptibly(work, asked.set))", LEAVING)
    run = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True)
    assert run.stdout.splitlines() == ["True", "left"]


LEAVING = """
from types import SimpleNamespace
from ortools.sat.python import cp_model
from kubestow.solver.backends import cpsat

solver = SimpleNamespace(solve=lambda *_: work() and cp_model.UNKNOWN, stop_search=asked.set)
print(cpsat.solve(solver, cp_model.CpModel(), if_infeasible="proof", if_interrupted="return").interrupted)
asked.clear()
try:
    cpsat.solve(solver, cp_model.CpModel(), if_infeasible="proof")
except KeyboardInterrupt:
    print("left")
"""


TWICE = """
import os, signal, time
from kubestow.solver.backends.interrupts import run_to_the_end

heard = []

def note(number, frame):
    heard.append(number)
    raise KeyboardInterrupt

signal.signal(signal.SIGINT, note)

def work(times):
    for time_ in range(1, times + 1):
        os.kill(os.getpid(), signal.SIGINT)
        while len(heard) < time_:
            time.sleep(0.001)
    return "done"

print(run_to_the_end(lambda: work(1)))
heard.clear()
try:
    run_to_the_end(lambda: work(2))
except KeyboardInterrupt:
    print("left")
"""


def test_short_work_survives_first_interrupt_but_not_second():
    run = subprocess.run([sys.executable, "-c", TWICE], capture_output=True, text=True, check=True)
    assert run.stdout == "('done', True)\nleft\n"
