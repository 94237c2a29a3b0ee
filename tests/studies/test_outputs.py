"""The files that a scheduler writes neither fail nor repeat its runs."""

import json

import pytest

from kubestow.solver.options import SolveOptions
from kubestow.studies.pace import RunCounter
from kubestow.studies.session import run_study

pytestmark = pytest.mark.slow

PACKAGE = """
from pathlib import Path
def schedule(snapshot):
    with Path(__file__).with_name("times.csv").open("a") as file:
        file.write("1\\n")
    return {}
"""
COMMAND = {"command": "sh run.sh --stats timed/times.csv timed/settings"}


@pytest.fixture
def run(tmp_path):
    (tmp_path / "timed").mkdir()
    (tmp_path / "timed/__init__.py").write_text(PACKAGE)
    (tmp_path / "timed/settings").write_text("a")
    (tmp_path / "run.sh").write_text('echo 1 >> "$2"; echo pod,node')

    def new_runs(entry, seeds):
        instance = {"generate": "packing", "seeds": seeds, "with": {"nodes": 2}}
        file = tmp_path / "study.yaml"
        file.write_text(json.dumps({"instances": [instance], "schedulers": [{"name": "mine", **entry}]}))
        session = run_study(file, tmp_path / "out", SolveOptions(workers=1), RunCounter(), form="csv")
        assert not session.failed
        return session.now

    return new_runs


@pytest.mark.parametrize("exists", [False, True])
@pytest.mark.parametrize("entry", [COMMAND, {"python": "timed:schedule"}])
def test_written_file_is_found_and_others_still_count(tmp_path, run, entry, exists):
    if exists:
        (tmp_path / "timed/times.csv").touch()
    assert [run(entry, 3), run(entry, 3)] == [3, 0]
    assert (tmp_path / "timed/times.csv").read_text() == "1\n" * 3
    (tmp_path / "timed/settings").write_text("b")
    assert run(entry, 1) == 1


@pytest.mark.parametrize("outputs", ["timed", ["./timed/*.csv"]])
def test_declared_output_never_counts(tmp_path, run, outputs):
    (tmp_path / "timed/times.csv").touch()
    assert [run(COMMAND | {"outputs": outputs}, 1) for _ in range(2)] == [1, 0]
