"""A study that is killed at any moment loses no finished run and repeats none."""

import multiprocessing
import os
import random
import sys
import time
from itertools import islice

import pytest
from support.builders.traces import event, openb_tables, pod, write_simkube_trace
from support.fakes.study_runs import LoggingRunner
from support.sweeps import few_or_all

from kubestow.solver.options import SolveOptions
from kubestow.studies.execute import execute
from kubestow.studies.folder import StudyFolder, writing
from kubestow.studies.pace import RunCounter
from kubestow.studies.plan import plan_of
from kubestow.studies.reading import read_study

STUDY = """
instances:
- {generate: packing, seeds: 10, with: {nodes: 1, pods_per_node: 1, priorities: 1, utilisation: 1}}
- {trace: shop.sktrace, cluster: {nodes: [{allocatable: {cpu: "4"}}]}, every: 1s}
- {openb: {nodes: nodes.csv, pods: pods.csv}, seeds: 10}
schedulers: [optimal]
seeds: 2
"""
N_RUNS = (10 + 20 + 10) * 2  # instances times seeds; the trace is sampled at 0 to 19 s


class PipeReporter(RunCounter):
    """Write the ID of each finished run to a pipe."""

    def __init__(self, pipe):
        super().__init__()
        self._pipe = pipe

    def finished(self, run, solved):
        super().finished(run, solved)
        os.write(self._pipe, f"{run.id}\n".encode())


def run_study(directory, row_format, pipe):
    file, study = read_study(directory / "study.yaml")
    runs = plan_of(study, file)

    with writing(directory / "results", study, runs, row_format, {"kubestow": "of a test"}) as folder:
        execute(
            folder,
            runs,
            SolveOptions(workers=2, engine="local"),
            PipeReporter(pipe),
            LoggingRunner(directory / "begun"),
        )


class StudyProcess:
    """Runs the study in a forked process, which avoids repeating imports."""

    def __init__(self, directory, row_format):
        reading, writing_end = os.pipe()
        self.process = multiprocessing.get_context("fork").Process(
            target=run_study, args=(directory, row_format, writing_end)
        )
        self.process.start()
        os.close(writing_end)
        self.finished_ids = os.fdopen(reading)

    def wait_for_remaining_ids(self):
        """Wait for the process to end; return the IDs of finished runs that have not been read yet."""
        rest = self.finished_ids.read().split()
        self.finished_ids.close()
        self.process.join()
        return rest


def started_runs(directory):
    file = directory / "begun"
    return file.read_text().split() if file.exists() else []


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="sessions start as copies of this process")
@pytest.mark.parametrize(
    "row_format, kills",
    [
        pytest.param("csv", 5, id="five times"),
        pytest.param("parquet", few_or_all(2, 20), id="in Parquet", marks=pytest.mark.slow),
    ],
)
def test_killed_study_loses_and_repeats_no_run(tmp_path, row_format, kills):
    if row_format == "parquet":
        pytest.importorskip("pyarrow")
    (tmp_path / "study.yaml").write_text(STUDY)
    write_simkube_trace(tmp_path / "shop.sktrace", event(0, pod("a")), event(19, pod("b")))
    openb_tables(tmp_path)
    results = tmp_path / "results"
    rng = random.Random(kills)
    # All killed sessions together await fewer than 60 runs, so that the kills hit an unfinished study.
    max_runs_between_kills = min(12, 60 // kills)
    stored = set()
    for _ in range(kills):
        n_started_before = len(started_runs(tmp_path))
        killed = StudyProcess(tmp_path, row_format)
        n_awaited = rng.randrange(max_runs_between_kills)
        reported = [line.strip() for line in islice(killed.finished_ids, n_awaited)]
        time.sleep(rng.uniform(0, 0.02))
        killed.process.kill()
        reported += killed.wait_for_remaining_ids()
        assert not set(started_runs(tmp_path)[n_started_before:]) & stored
        stored_now = set(StudyFolder(results).rows()) if (results / "study.json").exists() else set()
        assert stored_now >= stored | set(reported)
        stored = stored_now
    n_started_before = len(started_runs(tmp_path))
    last = StudyProcess(tmp_path, row_format)
    last.wait_for_remaining_ids()
    assert last.process.exitcode == 0
    assert not set(started_runs(tmp_path)[n_started_before:]) & stored
    folder = StudyFolder(results)
    assert len(folder.planned) == N_RUNS
    assert [row.run for row in folder.rows_in_plan_order()] == folder.planned
    assert len(list((results / "runs").iterdir())) == 1
