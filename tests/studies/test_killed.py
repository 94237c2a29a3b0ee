"""A study that is killed at any moment loses no finished run and repeats none."""

import multiprocessing
import os
import random
import sys
import time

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


class PipeReporter(RunCounter):
    """Write the ID of each finished run to a pipe."""

    def __init__(self, pipe):
        super().__init__()
        self._pipe = pipe

    def finished(self, run, solved):
        super().finished(run, solved)
        os.write(self._pipe, f"{run.id}\n".encode())


def session(directory, form, pipe):
    file, study = read_study(directory / "study.yaml")
    runs = plan_of(study, file)

    with writing(directory / "results", study, runs, form, {"kubestow": "of a test"}) as folder:
        execute(
            folder,
            runs,
            SolveOptions(workers=2, engine="local"),
            PipeReporter(pipe),
            LoggingRunner(directory / "begun"),
        )


class Session:
    """A session in a forked process, which avoids repeating imports."""

    def __init__(self, place, form):
        reading, writing_end = os.pipe()
        self.process = multiprocessing.get_context("fork").Process(
            target=session, args=(place, form, writing_end)
        )
        self.process.start()
        os.close(writing_end)
        self.reports = os.fdopen(reading)

    def ended(self):
        rest = self.reports.read().split()
        self.reports.close()
        self.process.join()
        return rest


def started_runs(directory):
    file = directory / "begun"
    return file.read_text().split() if file.exists() else []


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="sessions start as copies of this process")
@pytest.mark.parametrize(
    "form, kills",
    [
        pytest.param("csv", 5, id="five times"),
        pytest.param("parquet", few_or_all(2, 20), id="in Parquet", marks=pytest.mark.slow),
    ],
)
def test_killed_study_loses_and_repeats_no_run(tmp_path, form, kills):
    if form == "parquet":
        pytest.importorskip("pyarrow")
    (tmp_path / "study.yaml").write_text(STUDY)
    write_simkube_trace(tmp_path / "shop.sktrace", event(0, pod("a")), event(19, pod("b")))
    openb_tables(tmp_path)
    results = tmp_path / "results"
    rng = random.Random(kills)
    stored = set()
    for _ in range(kills):
        before = len(started_runs(tmp_path))
        killed = Session(tmp_path, form)
        reported = [
            line.strip()
            for _, line in zip(range(rng.randrange(min(12, 60 // kills))), killed.reports, strict=False)
        ]
        time.sleep(rng.uniform(0, 0.02))
        killed.process.kill()
        reported += killed.ended()
        assert not set(started_runs(tmp_path)[before:]) & stored
        stored_now = set(StudyFolder(results).rows()) if (results / "study.json").exists() else set()
        assert stored_now >= stored | set(reported)
        stored = stored_now
    before = len(started_runs(tmp_path))
    last = Session(tmp_path, form)
    last.ended()
    assert last.process.exitcode == 0
    assert not set(started_runs(tmp_path)[before:]) & stored
    folder = StudyFolder(results)
    assert len(folder.planned) == 80
    assert [row.run for row in folder.rows_in_plan_order()] == folder.planned
    assert len(list((results / "runs").iterdir())) == 1
