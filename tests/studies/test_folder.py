"""Study folders: storage, validation, locking and crash recovery."""

import multiprocessing
import sys

import orjson
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubestow.models.errors import InputError, KubestowError
from kubestow.models.inputs.study_file import StudyFile
from kubestow.models.results.study_row import StudyRow
from kubestow.reports.studies.tables import conclusion
from kubestow.solver.options import SolveOptions
from kubestow.studies.execute import execute
from kubestow.studies.folder import StudyFolder, locked, writing
from kubestow.studies.pace import RunCounter
from kubestow.studies.parts import COLUMNS, decode, encode
from kubestow.studies.plan import plan_of
from kubestow.studies.report import report_of
from kubestow.studies.rows import Solved, failed, run_fields

VERSIONS = {"kubestow": "1", "ortools": "2"}
STUDY = StudyFile.model_validate(
    {
        "name": "small",
        "instances": [{"generate": "one-app", "with": {"nodes": 1}}],
        "schedulers": ["optimal"],
        "seeds": 3,
    }
)
RUNS = plan_of(STUDY, "study.yaml")


def rows_of(run, **options):
    return (StudyRow(**run_fields(run, "") | {"status": "OPTIMAL", **options}),)


def open_folder(directory, row_format="csv", versions=VERSIONS, runs=RUNS, **options):
    return writing(directory / "out", STUDY, runs, row_format, versions, **options)


def solve_at_once(shared, run, report):
    """Stand in for the function with which a worker solves a run."""
    return Solved(rows_of(run))


def execute_runs(folder, runner=solve_at_once, runs=RUNS, **options):
    """Run one session. Its result counts the runs that were done `before` it, and those done `now`."""
    return execute(folder, runs, SolveOptions(workers=1), RunCounter(), runner, **options)


optional = {
    name: st.none() | kind
    for name, kind in {
        "seed": st.integers(0, 2**31 - 1),
        "error": st.text(min_size=1),
        "number": st.integers(0, 99),
        "tier": st.text(min_size=1),
        "sense": st.sampled_from(["max", "min"]),
        "value": st.integers(-(2**63), 2**63 - 1),
        "bound": st.integers(-(2**63), 2**63 - 1),
        "proven": st.booleans(),
        "tier_seconds": st.floats(0, 1e6),
    }.items()
}
texts = {name: st.text(min_size=1) for name in ("instance", "family", "variant", "status", "input_hash")}


@pytest.mark.slow
@pytest.mark.parametrize("row_format", ["csv", "parquet"])
@settings(max_examples=30)
@given(changes=st.lists(st.fixed_dictionaries({**optional, **texts}), min_size=1, max_size=3))
def test_rows_round_trip(row_format, changes):
    if row_format == "parquet":
        pytest.importorskip("pyarrow")
    rows = [StudyRow(**run_fields(RUNS[0], "") | {"status": ""} | change) for change in changes]
    assert decode(encode(rows, row_format), row_format) == rows


def test_parquet_columns_match_json_field_names():
    pyarrow = pytest.importorskip("pyarrow.parquet")
    import io

    table = pyarrow.read_table(io.BytesIO(encode(rows_of(RUNS[0]), "parquet")))
    assert tuple(table.column_names) == COLUMNS
    assert str(table.schema.field("value").type) == "int64"


def test_run_files_are_compacted_when_session_ends(tmp_path):
    with open_folder(tmp_path) as folder:
        folder.add(rows_of(RUNS[1]))
        folder.add(rows_of(RUNS[0]))
        names = sorted(file.name for file in (tmp_path / "out/runs").iterdir())
        assert names == sorted(f"{run.id}.csv" for run in RUNS[:2])
    assert [file.name for file in (tmp_path / "out/runs").iterdir()] == ["all-000001.csv"]
    assert [row.run for row in StudyFolder(tmp_path / "out").rows_in_plan_order()] == [RUNS[0].id, RUNS[1].id]


def test_parts_left_after_compaction_count_once(tmp_path):
    """A kill between compacting the parts and deleting them leaves this state."""
    with open_folder(tmp_path) as folder:
        folder.add(rows_of(RUNS[0]))
        folder.add(rows_of(RUNS[1]))
        parts = {file: file.read_bytes() for file in (tmp_path / "out/runs").iterdir()}
    for file, content in parts.items():
        file.write_bytes(content)
    assert len(StudyFolder(tmp_path / "out").rows_in_plan_order()) == 2
    with open_folder(tmp_path):
        assert [file.name for file in (tmp_path / "out/runs").iterdir()] == ["all-000002.csv"]


def test_folder_is_readable_during_compaction(tmp_path, monkeypatch):
    """The parts are deleted after the reader has listed them and read the first."""
    with open_folder(tmp_path) as writer:
        writer.add(rows_of(RUNS[0]))
        writer.add(rows_of(RUNS[1]))
        has_compacted = False

        def compact_once_and_decode(content, row_format):
            nonlocal has_compacted
            if not has_compacted:
                has_compacted = True
                writer.compact()
            return decode(content, row_format)

        monkeypatch.setattr("kubestow.studies.folder.decode", compact_once_and_decode)
        assert len(StudyFolder(tmp_path / "out").rows_in_plan_order()) == 2


def test_draft_files_are_ignored_and_removed(tmp_path):
    with open_folder(tmp_path):
        pass
    draft = tmp_path / "out/runs/.x.csv.draft"
    draft.write_text("half a r")
    assert StudyFolder(tmp_path / "out").rows_in_plan_order() == []
    with open_folder(tmp_path):
        assert not draft.exists()


@pytest.mark.slow
def test_finished_runs_are_skipped(tmp_path):
    with open_folder(tmp_path) as folder:
        folder.add(rows_of(RUNS[1]))
        result = execute_runs(folder)
    assert (result.total, result.before, result.now, result.interrupted) == (3, 1, 2, False)


@pytest.mark.slow
def test_extended_study_runs_only_new_runs(tmp_path):
    with open_folder(tmp_path, runs=RUNS[:2]) as folder:
        execute_runs(folder, runs=RUNS[:2])
    with open_folder(tmp_path) as folder:
        assert execute_runs(folder).now == 1


@pytest.mark.slow
def test_runs_that_are_no_longer_part_of_study_are_not_counted(tmp_path):
    with open_folder(tmp_path) as folder:
        execute_runs(folder)
    with open_folder(tmp_path, runs=RUNS[:1]) as folder:
        assert len(folder.rows_in_plan_order()) == 1
    report = report_of(tmp_path / "out")
    n_unplanned = report.beside
    assert (report.planned, report.done, n_unplanned) == (1, 1, 2)
    assert "2 more in the folder are no longer part of the study" in conclusion(report)


@pytest.mark.slow
@pytest.mark.parametrize(
    "retry, n_solved, n_failed", [(False, 0, 1), (True, 1, 0)], ids=["without retry", "with retry"]
)
def test_failed_runs_are_retried_only_on_request(tmp_path, retry, n_solved, n_failed):
    def fail_first_run(shared, run, report):
        return failed(run, "no") if run == RUNS[0] else solve_at_once(shared, run, report)

    with open_folder(tmp_path) as folder:
        execute_runs(folder, fail_first_run)
    with open_folder(tmp_path) as folder:
        result = execute_runs(folder, retry_errors=retry)
    assert (result.now, result.failed) == (n_solved, n_failed)
    assert len(StudyFolder(tmp_path / "out").rows_in_plan_order()) == 3


@pytest.mark.slow
def test_interrupted_run_is_not_stored(tmp_path):
    with open_folder(tmp_path) as folder:
        result = execute_runs(folder, lambda shared, run, report: Solved(rows_of(run), interrupted=True))
        assert (result.now, result.interrupted) == (0, True)
        assert folder.rows_in_plan_order() == []


@pytest.mark.slow
def test_killed_worker_gives_error_row_and_others_continue(tmp_path):
    def killed(shared, run, report):
        import os
        import signal

        if run == RUNS[1]:
            os.kill(os.getpid(), signal.SIGKILL)
        return Solved(rows_of(run))

    with open_folder(tmp_path) as folder:
        result = execute_runs(folder, killed)
        [row] = [row for row in folder.rows_in_plan_order() if row.status == "ERROR"]
    assert (result.now, result.failed) == (3, 1)
    assert row.run == RUNS[1].id
    assert "exited with code -9" in row.error


def try_lock(directory, answer):
    try:
        with locked(directory):
            answer.put("held")
    except KubestowError as error:
        answer.put(str(error))


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="the other process starts as a copy of this one")
def test_lock_excludes_second_process(tmp_path):
    context = multiprocessing.get_context("fork")
    answer = context.SimpleQueue()

    def try_lock_in_other_process():
        process = context.Process(target=try_lock, args=(tmp_path, answer))
        process.start()
        process.join()
        return answer.get()

    with locked(tmp_path):
        assert try_lock_in_other_process() == f"{tmp_path}: another process is writing this study"
    assert try_lock_in_other_process() == "held"


def test_folder_with_unrelated_files_is_rejected(tmp_path):
    (tmp_path / "out").mkdir()
    (tmp_path / "out/thesis.tex").write_text("")
    with pytest.raises(KubestowError, match=r"contains thesis\.tex but no study"), open_folder(tmp_path):
        pass


@pytest.mark.parametrize(
    "options, message",
    [
        pytest.param({"row_format": "parquet"}, "was started with --rows csv", id="another format"),
        pytest.param(
            {"versions": {**VERSIONS, "ortools": "3"}},
            "was started with ortools 2, this is 3",
            id="another solver",
        ),
    ],
)
def test_different_format_or_version_is_rejected(tmp_path, options, message):
    with open_folder(tmp_path):
        pass
    with pytest.raises(KubestowError, match=message), open_folder(tmp_path, **options):
        pass


def test_resume_without_study_raises(tmp_path):
    with (
        pytest.raises(KubestowError, match="there is no study to resume"),
        open_folder(tmp_path, resume=True),
    ):
        pass
    assert not (tmp_path / "out").exists()


@pytest.mark.parametrize(
    "content, message",
    [
        pytest.param(None, "is not a study folder", id="nothing"),
        pytest.param(b"{", "is not JSON", id="no JSON"),
        pytest.param(orjson.dumps({"layout": 99}), "layout: must be 1", id="a later layout"),
    ],
)
def test_invalid_study_folder_raises(tmp_path, content, message):
    if content is not None:
        (tmp_path / "study.json").write_bytes(content)
    with pytest.raises(InputError, match=message):
        StudyFolder(tmp_path)


def test_invalid_part_file_raises(tmp_path):
    with open_folder(tmp_path):
        (tmp_path / "out/runs/x.csv").write_text("a,b\n1,2\n")
        with pytest.raises(InputError, match=r"x\.csv: is not a valid study file"):
            StudyFolder(tmp_path / "out").rows()
        (tmp_path / "out/runs/x.csv").unlink()


def test_dangling_link_among_parts_raises(tmp_path):
    with open_folder(tmp_path) as folder:
        folder.add(rows_of(RUNS[0]))
    (tmp_path / "out/runs/link.csv").symlink_to(tmp_path / "missing")
    with pytest.raises(InputError, match=r"link\.csv.*cannot be read"):
        StudyFolder(tmp_path / "out").rows()
