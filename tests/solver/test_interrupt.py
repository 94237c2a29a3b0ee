"""Ctrl-C during a search: it stops at once, keeps its best solution and says that it was interrupted."""

import json
import subprocess
import sys

import pytest

from kubestow.instances.generators.generated import packing
from kubestow.instances.manifests import snapshot_of
from kubestow.solver.api import solve_both
from kubestow.solver.options import SolveOptions
from kubestow.solver.search import tier_search as search

# Use a separate process, so that the signal reaches no other test.
CTRL_C_DURING_SEARCH = """
import json, os, signal, threading
from kubestow.instances.generators.generated import deployments
from kubestow.instances.manifests import snapshot_of
from kubestow.solver.api import solve
from kubestow.solver.options import SolveOptions

signals_sent = []

def interrupt(progress):
    # Progress from another thread shows that the search is under way, with threads that must be stopped.
    if threading.current_thread() is not threading.main_thread() and not signals_sent:
        signals_sent.append(progress)
        os.kill(os.getpid(), signal.SIGINT)

# This round cannot be proven within the limit, so the search is still running when the signal comes.
pods = deployments(20, seed=1, apps=12, demand=1.2)
plan = solve(snapshot_of(pods), SolveOptions(time_limit=30, workers=2), interrupt)
print(json.dumps({"signals": len(signals_sent), "status": plan.status, **plan.stats.model_dump()}))
"""


@pytest.mark.slow
def test_ctrl_c_returns_best_plan_so_far():
    run = subprocess.run(
        [sys.executable, "-c", CTRL_C_DURING_SEARCH], capture_output=True, text=True, check=True
    )
    report = json.loads(run.stdout)
    assert report["signals"] == 1
    assert report["interrupted"]
    assert report["verified"]
    assert report["status"] == "FEASIBLE"


# CP-SAT can install its own SIGINT handler, which must not outlive a search. This round has pod groups, so
# that CP-SAT also runs on the separate model that places them.
CTRL_C_AFTER_SEARCH = """
import os, signal, time
from kubestow.instances.manifests import snapshot_of
from kubestow.instances.generators.racks import racks
from kubestow.solver.api import solve
from kubestow.solver.options import SolveOptions

plan = solve(snapshot_of(racks(1, racks=2, nodes=2, devices=2, gangs=2)), SolveOptions(workers=1))
try:
    os.kill(os.getpid(), signal.SIGINT)
    time.sleep(10)
except KeyboardInterrupt:
    print("raised")
"""


@pytest.mark.slow
def test_ctrl_c_handler_is_restored_after_search():
    run = subprocess.run(
        [sys.executable, "-c", CTRL_C_AFTER_SEARCH], capture_output=True, text=True, check=True
    )
    assert run.stdout == "raised\n"


SIGTERM_DURING_SEARCH = """
import os, signal, sys
from kubestow.cli import main
from kubestow.reports.terminal.progress import ProgressReport

signals_sent = []

def terminate_once(self, progress):
    if not signals_sent:
        signals_sent.append(progress)
        os.kill(os.getpid(), signal.SIGTERM)

ProgressReport.__call__ = terminate_once
signal.signal(signal.SIGINT, {sigint_handler})
main(["solve", sys.argv[1], "-o", "json", "--workers", "2", "--time-limit", "120", "--kube-version=1.36"])
"""


@pytest.mark.parametrize(
    "sigint_handler",
    ["signal.default_int_handler", "signal.SIG_IGN"],
    ids=["in a terminal", "in the background of a shell, which ignores Ctrl-C"],
)
@pytest.mark.slow
def test_sigterm_ends_a_search_with_its_best_plan(sigint_handler, tmp_path):
    file = tmp_path / "round.json"
    items = packing(nodes=24, pods_per_node=8, priorities=4, utilisation=1.0, seed=1)
    file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    script = SIGTERM_DURING_SEARCH.replace("{sigint_handler}", sigint_handler)
    run = subprocess.run(
        [sys.executable, "-c", script, str(file)], capture_output=True, text=True, check=False, timeout=100
    )
    assert run.returncode == 130
    assert run.stderr == "kubestow: interrupted; this was the best plan so far\n"
    assert json.loads(run.stdout)["stats"]["interrupted"] is True


def test_ctrl_c_before_search_returns_greedy_plan(monkeypatch):
    repair, calls = search.repair, []

    def interrupted_once(*args):
        calls.append(args)
        if len(calls) == 1:
            raise KeyboardInterrupt
        return repair(*args)

    monkeypatch.setattr(search, "repair", interrupted_once)
    optimal, greedy = solve_both(
        snapshot_of(packing(nodes=2, pods_per_node=3, priorities=1, utilisation=0.9, seed=0)),
        SolveOptions(workers=1),
    )
    assert optimal.stats.interrupted
    assert optimal.vector() == greedy.vector()
    assert optimal.bindings
