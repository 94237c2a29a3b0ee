"""Workers that share neither memory nor files with the study."""

import multiprocessing
import os
import shutil
import signal
import subprocess
import sys
import threading
from pathlib import Path

import numpy as np
import pytest
from support.docs.extensions import EXAMPLE

import kubestow as ks
from kubestow.encoders.family import Family
from kubestow.framework.plugins.base import StaticFilter
from kubestow.models.errors import KubestowError
from kubestow.solver.engines.dask_engine import open_dask
from kubestow.solver.engines.shipping import pack
from kubestow.solver.options import SolveOptions
from kubestow.studies.pace import RunCounter
from kubestow.studies.session import run_study

CLUSTER = ks.cluster([ks.node(name, cpu="1") for name in "abc"], ks.pod("p").req(cpu="1").times(3))


@pytest.fixture
def first_node_rejected():
    """Register a custom filter that rejects node a. Workers know of it only if it is sent to them."""

    class Closed(StaticFilter):
        name = "Closed"

        def verdicts(self, i):
            return (np.arange(self.cluster.n_nodes) == 0).astype(np.uint8)

        def reasons(self, fork, verdict):
            return ("node(s) were closed",)

    with ks.constraint(Closed, Family("Closed", applies=lambda problem: False, encode=lambda ctx: None)):
        yield


@pytest.fixture
def dask(tmp_path):
    """Start Dask processes on the loopback interface, in another folder."""
    (tmp_path / "elsewhere").mkdir()
    started = []

    def start(*arguments, wait_for, env=None):
        """Return the process, and the address that ends its first log line with the text `wait_for`."""
        local = ["--host=127.0.0.1", "--no-dashboard", "--dashboard-address=127.0.0.1:0"]
        command = [sys.executable, "-m", "dask", *arguments, *local]
        process = subprocess.Popen(
            command, cwd=tmp_path / "elsewhere", stderr=subprocess.PIPE, text=True, env=env
        )
        started.append(process)
        ready_line = next(line for line in process.stderr if wait_for in line)
        return process, ready_line.split()[-1]

    yield start
    for process in started:
        process.kill()
        process.communicate()


@pytest.mark.slow
def test_constraint_holds_in_spawned_process(first_node_rejected, monkeypatch):
    spawn = multiprocessing.get_context("spawn")
    monkeypatch.setattr(multiprocessing, "get_context", lambda method: spawn)
    tier = ks.Study([CLUSTER], workers=1).run().study.instances[0].tiers[0]
    assert (tier.optimal, tier.greedy) == (2, 2)


@pytest.mark.slow
def test_dask_study_survives_worker_loss_and_file_edits(first_node_rejected, dask, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("c.yaml").write_text(CLUSTER.to_manifest())
    Path("v.yaml").write_text("changes: [{cordon: b}]")
    Path("s.yaml").write_text("{instances: [c.yaml], variants: [{name: v, changes: [v.yaml]}]}")
    _, address = dask("scheduler", "--port=0", wait_for="Scheduler at")

    def start_worker():
        options = ("--nthreads=1", "--no-nanny", "--local-directory=.")
        process, _ = dask("worker", address, *options, wait_for="Registered to")
        return process

    first_worker = start_worker()

    class Disturbing(RunCounter):
        def finished(self, run, solved):
            if run.scheduler == "optimal":
                Path("v.yaml").write_text("changes: [{cordon: a}]")
                first_worker.kill()
                start_worker()

    run_study("s.yaml", "out", SolveOptions(engine="dask", dask=address), Disturbing(), form="csv")
    rows = ks.Study.load("out").folder.rows_in_plan_order()
    placed_by_scheduler = {row.scheduler: row.value for row in rows if row.number == 0}  # the first tier
    # With a rejected and b cordoned, one pod fits. With the edited file, which cordons a, two would.
    assert placed_by_scheduler == {"optimal": 1, "greedy": 1}


@pytest.mark.slow
def test_every_kind_of_extension_reaches_a_dask_worker(dask):
    _, address = dask("scheduler", "--port=0", wait_for="Scheduler at")
    dask("worker", address, "--nthreads=1", "--no-nanny", "--local-directory=.", wait_for="Registered to")

    def on_grid(cluster):
        """Return the number of pods that the optimum and greedy place on the grid's feed."""
        with ks.tier("onGrid", "min", EXAMPLE.on_grid, EXAMPLE.encode_on_grid):
            [row] = ks.Study([cluster], engine="dask", dask=address).run().study.instances
        assert row.status == "OPTIMAL", row.error
        return row.tiers[-1].optimal, row.tiers[-1].greedy

    four = ks.cluster(EXAMPLE.nodes, EXAMPLE.database.times(4))
    with ks.constraint(EXAMPLE.SolarOnly, hints=EXAMPLE.SolarHints):
        assert on_grid(four) == (0, 0)
    with ks.constraint(EXAMPLE.PowerFeed, EXAMPLE.POWER):
        assert on_grid(four) == (2, 2)
    with ks.score_plugin(EXAMPLE.PreferUsed, weight=5):
        assert on_grid(four) == (0, 4)
    with ks.placement_plugin(EXAMPLE.OneFeed):
        assert on_grid(EXAMPLE.gang) == (0, 0)
    assert on_grid(four) == on_grid(EXAMPLE.gang) == (0, 3)


def test_unpicklable_object_is_rejected():
    with pytest.raises(ks.KubestowError, match="cannot be sent to a worker"):
        pack(threading.Lock())


STUDY_CODE = {
    "s.yaml": """
instances: [{generate: "rounds:three"}]
schedulers:
- {name: function, python: "mine:schedule"}
- {name: command, command: "sh place.sh --from=placements.csv"}
""",
    "rounds.py": "import kubestow as ks\ndef three(seed):\n    from limits import PODS\n"
    "    return ks.cluster(ks.node('a', cpu='9'), [ks.pod(f'p{k}').req(cpu='1') for k in range(PODS)])",
    "limits.py": "PODS = 3",
    "mine/__init__.py": "from importlib.resources import files\nfrom limits import PODS\n"
    "def schedule(snapshot):\n"
    "    return {f'p{k}': files(__name__).joinpath('node.txt').read_text() for k in range(PODS)}",
    "mine/node.txt": "a",
    "place.sh": 'cat "${1#--from=}"',
    "placements.csv": "pod,node\np0,a\np1,a\np2,a\n",
}


@pytest.mark.slow
def test_dask_worker_runs_the_code_of_the_study_instead_of_its_own_copy(dask, tmp_path):
    folder, installed = tmp_path / "lab", tmp_path / "installed"
    for root in (folder, installed):
        (root / "mine").mkdir(parents=True)
        for name, text in STUDY_CODE.items():
            (root / name).write_text(text)
    (installed / "limits.py").write_text("PODS = 1")
    _, address = dask("scheduler", "--port=0", wait_for="Scheduler at")
    options = ("--nthreads=1", "--no-nanny", "--local-directory=.", "--preload=limits")
    dask(
        "worker",
        address,
        *options,
        wait_for="Registered to",
        env={**os.environ, "PYTHONPATH": str(installed)},
    )

    class WithoutFolder(RunCounter):
        def begin(self, total, done):
            super().begin(total, done)
            shutil.rmtree(folder)

    remote = SolveOptions(engine="dask", dask=address)
    run_study(folder / "s.yaml", tmp_path / "out", remote, WithoutFolder(), form="csv")
    rows = ks.Study.load(tmp_path / "out").folder.rows_in_plan_order()
    assert {row.scheduler: row.error or row.value for row in rows if not row.number} == {
        "function": 3,
        "command": 3,
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    "victim, sent, message",
    [
        ("scheduler", signal.SIGKILL, "the connection to its scheduler was closed"),
        ("scheduler", signal.SIGSTOP, "its scheduler has not answered for 2 s"),
        ("worker", signal.SIGKILL, "its scheduler has had no workers for 2 s"),
    ],
)
def test_lost_cluster_is_an_error(dask, monkeypatch, victim, sent, message):
    scheduler, address = dask("scheduler", "--port=0", wait_for="Scheduler at")
    options = ("--nthreads=1", "--no-nanny", "--local-directory=.")
    worker, _ = dask("worker", address, *options, wait_for="Registered to")
    with open_dask(address, 1) as engine:
        results = engine.run(lambda shared, task, report: task, None, range(3), lambda *update: None)
        assert next(results) == (0, 0)
        monkeypatch.setattr("kubestow.solver.engines.dask_engine.LOST_TIMEOUT", 2)
        (scheduler if victim == "scheduler" else worker).send_signal(sent)
        with pytest.raises(KubestowError, match=f"lost the Dask cluster: {message}"):
            list(results)
