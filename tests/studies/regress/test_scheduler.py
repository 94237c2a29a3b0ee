"""A suite that tracks the user's scheduler."""

import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubestow as ks
from kubestow.cli import main
from kubestow.instances.suites.file import load_suite
from kubestow.models.errors import KubestowError
from kubestow.studies.external import ExternalScheduler
from kubestow.studies.regress.scheduler import earlier_scheduler
from kubestow.studies.regress.timing import time_schedulers

CLUSTER = ks.cluster(ks.node("a", cpu="2"), ks.pod("p"), ks.pod("q"))
SCHEDULER = "--scheduler=cat 'my placements.csv'"


def regress(*arguments, code=0):
    result = CliRunner().invoke(main, ["regress", *arguments])
    assert result.exit_code == code, result.output
    return result.output


@pytest.fixture(autouse=True)
def _repository(tmp_path, monkeypatch):
    (tmp_path / "repository").mkdir()
    monkeypatch.chdir(tmp_path / "repository")
    Path("c.yaml").write_text(CLUSTER.to_manifest())
    Path("my placements.csv").write_text("pod,node\np,a\n")


@pytest.mark.slow
def test_check_runs_stored_scheduler_in_moved_repository_from_another_folder(tmp_path, monkeypatch):
    regress("init", "ci/rounds", "c.yaml", SCHEDULER, "--workers=1")
    monkeypatch.chdir(tmp_path)
    shutil.move("repository", "moved")
    regress("check", "moved/ci/rounds")
    Path("moved/my placements.csv").write_text("pod,node\n")
    assert "does not pass: 1 worse" in regress("check", "moved/ci/rounds", code=1)
    regress("check", "moved/ci/rounds", "--scheduler=printf 'pod,node\\np,a'")


def test_check_fails_if_recorded_scheduler_is_not_named():
    regress("init", "rounds", "c.yaml", SCHEDULER, "--workers=1")
    Path("rounds/suite.yaml").write_text("instances: [../c.yaml]")
    output = regress("check", "rounds", code=1)
    assert "does not pass: 1 without a run of the recorded scheduler" in output
    assert "Pass --scheduler" in output


@pytest.mark.parametrize(
    "content, preserved_text",
    [
        (b"# ours\ninstances: [c.yaml]", b"# ours\ninstances"),
        (b"\xef\xbb\xbf# ours\r\ninstances:\r\n- c.yaml\r\n", b"# ours\r\ninstances"),
        (b'{"instances": ["c.yaml"]}', b"c.yaml"),
        ("instances: [c.yaml]".encode("utf-16"), b"c.yaml"),
    ],
    ids=["block", "windows", "json", "utf-16"],
)
def test_update_adds_scheduler_to_suite_without_one(content, preserved_text):
    Path("suite.yaml").write_bytes(content)
    regress("run", ".", "--update", SCHEDULER)
    assert load_suite(".").scheduler.command == "cat 'my placements.csv'"
    assert preserved_text in Path("suite.yaml").read_bytes()


@pytest.mark.parametrize(
    "entry, message",
    [
        ("{}", "scheduler: must have either command or python"),
        ("{command: x, python: 'a:b'}", "scheduler: must have either command or python"),
        ("{command: x, folder: gone}", "scheduler.folder: "),
        ("{command: x, timeout: 0}", "scheduler.timeout: "),
        ("""{command: "x '"}""", "is not a command"),
    ],
)
def test_invalid_scheduler_entry_is_one_line(entry, message):
    Path("suite.yaml").write_text(f"instances: [c.yaml]\nscheduler: {entry}")
    [line] = regress("check", ".", code=2).splitlines()
    assert "suite.yaml: " in line
    assert message in line


def test_base_checkout_without_module_is_refused():
    Path("base").mkdir()
    with pytest.raises(KubestowError, match="base: has no module mine"):
        earlier_scheduler(ExternalScheduler.of("python:mine:schedule", 1), "base")


@pytest.mark.parametrize(
    "now, before, slower", [(2.0, 1.0, True), (1.4, 1.0, False), (0.04, 0.001, False), (1.0, 0.0, True)]
)
def test_scheduler_is_slower_beyond_ratio_and_noise(now, before, slower, monkeypatch):
    monkeypatch.setattr(ExternalScheduler, "timed_place", lambda self, _: (None, float(self.command[0])))
    current, other = (ExternalScheduler.of(str(seconds), 1) for seconds in (now, before))
    timing = time_schedulers(current, other, {"c": None}, repeats=3, max_ratio=1.5, watch=lambda row: None)
    assert timing.slower == (("c", "all together") if slower else ())
