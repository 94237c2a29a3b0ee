"""Ctrl-C and SIGTERM in every phase of a command, in processes that are stopped at a known step."""

import json
import subprocess
import sys

import pytest

from kubestow.instances.generators.generated import packing

# Each case runs in a fork of one process that has imported everything. The fork signals itself when the named
# progress step starts.
SCRIPT = """
import json, os, signal, sys, tempfile, threading, time, warnings
from kubestow.cli import main
from kubestow.reports.terminal.progress import ProgressReport
from kubestow.solver.api import load_solver

load_solver()
warnings.filterwarnings("ignore", "This process .* is multi-threaded")  # libraries start idle threads

def run(command, file, phase, number):
    sent = []

    def watch(self, name, done=0, total=0):
        if name.startswith(phase) and not sent:
            sent.append(name)
            # Signal the main thread: another thread might handle the signal only after this step.
            for name in number.split():
                signal.pthread_kill(threading.main_thread().ident, getattr(signal, name))
                time.sleep(0.05)  # signals that arrive together are merged

    ProgressReport.watch = watch
    try:
        main([command, file, "--kube-version=1.36", "-o", "json", "--workers", "1", "--time-limit", "20"])
    except SystemExit as end:
        sys.stdout.flush()
        return end.code

def run_in_fork(*row):
    files = [tempfile.TemporaryFile() for _ in "ab"]
    child = os.fork()
    if not child:
        for number, file in enumerate(files, 1):
            os.dup2(file.fileno(), number)
        os._exit(run(*row))
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    texts = []
    for file in files:
        file.seek(0)
        texts.append(file.read().decode())
    return code, *texts

for row in json.loads(sys.argv[1]):
    print(json.dumps(run_in_fork(*row)), flush=True)
"""

NO_PLAN = "kubestow: interrupted before a plan was found\n"
TWICE = "kubestow: interrupted twice; the plan was not replayed, so it is not printed\n"
BEST = "kubestow: interrupted; this was the best plan so far\n"

ROWS = {
    "while a file is read": ("solve", "reading", "SIGINT", NO_PLAN),
    "while pods are indexed": ("solve", "indexing", "SIGINT", NO_PLAN),
    "while pods are classified": ("compare", "classifying", "SIGINT", NO_PLAN),
    "while greedy runs": ("solve", "greedy", "SIGINT", NO_PLAN),
    "while greedy runs, by SIGTERM": ("compare", "greedy", "SIGTERM", NO_PLAN),
    "while classes are found": ("solve", "finding classes", "SIGINT", BEST),
    "while the model is built": ("solve", "building the model", "SIGINT", BEST),
    "while the model is built, by SIGTERM": ("solve", "building the model", "SIGTERM", BEST),
    "while a plan is replayed": ("solve", "replaying", "SIGINT", BEST),
    "twice while a plan is replayed": ("solve", "replaying", "SIGINT SIGINT", TWICE),
    "while greedy's plan is replayed, before the search": ("compare", "replaying", "SIGTERM", BEST),
}


@pytest.fixture(scope="module")
def outcomes(tmp_path_factory):
    """Exit code, stdout and stderr of every row."""
    file = tmp_path_factory.mktemp("interrupts") / "round.json"
    file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": packing(4, 4, 2, 1.0, 1)}))
    rows = [(command, str(file), phase, number) for command, phase, number, _ in ROWS.values()]
    run = subprocess.run(
        [sys.executable, "-c", SCRIPT, json.dumps(rows)], capture_output=True, text=True, check=False
    )
    assert not run.stderr
    return dict(zip(ROWS, map(json.loads, run.stdout.splitlines()), strict=True))


@pytest.mark.slow
@pytest.mark.parametrize("row", ROWS)
def test_interrupt_prints_best_plan_if_any_and_one_line(row, outcomes):
    command, _, _, line = ROWS[row]
    code, stdout, stderr = outcomes[row]
    assert (code, stderr) == (130, line)
    if line in (NO_PLAN, TWICE):
        assert stdout == ""
        return
    document = json.loads(stdout)
    plan = document if command == "solve" else document["optimal"]
    assert plan["stats"]["interrupted"]
    assert plan["stats"]["verified"]
    assert plan["bindings"]
