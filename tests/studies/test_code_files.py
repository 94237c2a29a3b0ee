"""A run's id covers the user's code, and the run executes the bytes that were hashed."""

import json
import os
import sys
from pathlib import Path

import pytest

import kubestow as ks
from kubestow.models.errors import KubestowError
from kubestow.models.inputs.study_file import StudyFile
from kubestow.solver.options import SolveOptions
from kubestow.studies.external import ExternalScheduler
from kubestow.studies.origins import digest_of
from kubestow.studies.pace import RunCounter
from kubestow.studies.plan import plan_of
from kubestow.studies.session import run_study
from kubestow.studies.user_code import UserCode, digest_of_code, import_function

CLUSTER = ks.cluster(ks.node("a", cpu="4"), [ks.pod(f"p{k}").req(cpu="1") for k in range(3)])
SCHEDULE = "def schedule(snapshot):\n    return {f'p{k}': 'a' for k in range(LIMIT)}\n"
FILES = {
    "c.yaml": CLUSTER.to_manifest(),
    "single.py": f"from policy import LIMIT\n{SCHEDULE}",
    "lazy.py": "import importlib\ndef schedule(seed):\n"
    "    import space.part\n    importlib.import_module('policy')",
    "policy.py": "LIMIT = 1",
    "space/part.py": "",
    "space/unused.py": "",
    "bundle/__init__.py": "from .rules import schedule",
    "bundle/rules.py": f"import elsewhere\n{SCHEDULE}",
    "bundle/weights.json": "{}",
    "on_path/elsewhere.py": "",
    "rules.yaml": "",
    "calls.txt": "",
    "bin/my-scheduler": "#!/bin/sh\n",
}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    (tmp_path / "bin/my-scheduler").chmod(0o755)
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path / "on_path")
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=os.pathsep)
    yield
    for name in [name for name in sys.modules if name.partition(".")[0] in MODULES]:
        del sys.modules[name]


MODULES = ("single", "lazy", "policy", "space", "bundle", "elsewhere")


def run_id(**fields):
    with UserCode("s.yaml").extended(()):
        study = StudyFile.model_validate({"instances": ["c.yaml"], "schedulers": ["greedy"], **fields})
        return plan_of(study, "s.yaml")[0].id


def edit(name):
    Path(name).write_text(f"{FILES[name]}\n# edited\n")


@pytest.mark.parametrize(
    "entry, edited, is_repeated",
    [
        ({"python": "single:schedule"}, "policy.py", True),
        ({"python": "single:schedule"}, "lazy.py", False),
        ({"python": "lazy:schedule"}, "policy.py", True),
        ({"python": "lazy:schedule"}, "space/part.py", True),
        ({"python": "lazy:schedule"}, "space/unused.py", False),
        ({"python": "bundle:schedule"}, "bundle/rules.py", True),
        ({"python": "bundle.rules:schedule"}, "bundle/weights.json", True),
        ({"python": "bundle:schedule"}, "on_path/elsewhere.py", True),
        ({"extensions": "single:schedule"}, "policy.py", True),
        ({"command": "python3 single.py"}, "policy.py", True),
        ({"command": "python3 -m bundle"}, "bundle/rules.py", True),
        ({"command": "sh -c 'python3 single.py | cat'"}, "policy.py", True),
        ({"command": "my-scheduler --rules=rules.yaml"}, "rules.yaml", True),
        ({"command": "my-scheduler --rules=rules.yaml"}, "bin/my-scheduler", True),
        ({"command": "my-scheduler --log-file=calls.txt"}, "calls.txt", False),
    ],
)
def test_edit_repeats_the_runs_of_a_scheduler_that_uses_the_file(entry, edited, is_repeated):
    schedulers = [{"name": "mine", **entry}]
    before = run_id(schedulers=schedulers)
    edit(edited)
    assert (run_id(schedulers=schedulers) != before) == is_repeated


def test_edited_import_repeats_the_runs_of_a_generator_or_a_passed_function():
    def ids():
        function = import_function("lazy:schedule", ".")
        passed = ExternalScheduler.of(function, 1).with_code().digest()
        return {run_id(instances=[{"generate": "lazy:schedule"}]), digest_of_code(function), passed}

    before = ids()
    assert ids() == before
    edit("policy.py")
    assert not ids() & before


def test_single_file_keeps_the_hash_of_earlier_releases():
    scheduler = ExternalScheduler.of("python:policy:LIMIT", 1).with_code()
    assert scheduler.digest() == digest_of([("", FILES["policy.py"].encode())])


def test_changed_file_of_a_command_fails_its_run():
    scheduler = ExternalScheduler.of("my-scheduler --rules=rules.yaml", 1).with_code()
    assert scheduler.on_this_machine() == scheduler
    for name in ("rules.yaml", "bin/my-scheduler"):
        edit(name)
        with pytest.raises(KubestowError, match=f"{Path(name).name} has changed since the study started"):
            scheduler.on_this_machine()


@pytest.mark.slow
def test_run_executes_the_code_that_the_study_has_hashed():
    class Editing(RunCounter):
        def begin(self, total, done):
            super().begin(total, done)
            Path("policy.py").write_text("LIMIT = 3")

    def placed():
        run_study("s.yaml", "out", SolveOptions(workers=1), Editing(), form="csv")
        return ks.Study.load("out").folder.rows_in_plan_order()[0].value

    study = {"instances": ["c.yaml"], "schedulers": [{"name": "mine", "python": "single:schedule"}]}
    Path("s.yaml").write_text(json.dumps(study))
    assert [placed(), placed()] == [1, 3]
