"""A suite passes only what it has tested, counts scoring, and keeps the evidence of a failure."""

import json
import re
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner
from support.builders.documents import document, pod, written

from kubestow.cli import main
from kubestow.studies.control_plane.manifests import Skipped
from kubestow.studies.external import ExternalScheduler

pytestmark = pytest.mark.slow

ZONE = "topology.kubernetes.io/zone"
SELECTOR = {"matchLabels": {"app": "web"}}
SPREAD = {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": SELECTOR}
KNOWN = Path("best-known.yaml")


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_round(topologySpreadConstraints=[SPREAD])
    place("aaabbbccc")


@pytest.fixture
def skipped(monkeypatch):
    """The names of the instances that the scheduler cannot run."""
    names, place_pods = set(), ExternalScheduler.place

    def place_or_skip(scheduler, snapshot):
        if snapshot.name in names:
            raise Skipped("the server refuses it")
        return place_pods(scheduler, snapshot)

    monkeypatch.setattr(ExternalScheduler, "place", place_or_skip)
    return names


def write_round(*others, **spec):
    capacity = {"allocatable": {"cpu": "16", "pods": "110"}}
    nodes = [document("Node", zone, metadata={"labels": {ZONE: zone}}, status=capacity) for zone in "abc"]
    pods = [pod(f"p{k}", {"labels": {"app": "web"}}, **spec) for k in range(9)]
    for file in ("one.yaml", "two.yaml"):
        written(*nodes, *pods, *others, file=file)


def place(zones, file="mine.csv"):
    Path(file).write_text("\n".join(["pod,node", *(f"p{k},{zone}" for k, zone in enumerate(zones))]))


def regress(*arguments, code=0):
    result = CliRunner().invoke(main, ["regress", *arguments, "-q"])
    assert result.exit_code == code, result.output
    return " ".join(result.output.split())


def record(*instances, code=0, command="cat mine.csv", **fields):
    suite = {"instances": instances or ["one.yaml"], "scheduler": {"command": command, **fields}}
    Path("suite.yaml").write_text(json.dumps(suite | {"workLimit": 1, "workers": 1}))
    return regress("run", ".", "--update", code=code)


def as_earlier_release():
    KNOWN.write_text(re.sub(r"(?m)^.*(unmet\[|\[all|/skipped).*\n", "", KNOWN.read_text()))


def test_scheduler_that_never_ran_fails_every_command(skipped):
    skipped.update(("one.yaml", "../one.yaml"))
    assert "given ran on no instance" in record(code=1)
    assert "1 skipped; scheduler given ran on no instance" in regress("check", ".", code=1)
    regress("init", "new", "one.yaml", "--scheduler=cat mine.csv", "--work-limit=1", "--workers=1", code=1)
    assert not Path("new").exists()


def test_new_skip_fails_until_it_is_accepted_and_is_then_counted(skipped):
    record("one.yaml", "two.yaml")
    skipped.add("two.yaml")
    regress("run", ".", "--update")
    assert "1 as best known, 1 newly skipped" in regress("check", ".", code=1)
    regress("run", ".", "--update", "--accept-worse")
    assert "1 as best known, 1 skipped" in regress("check", ".")
    KNOWN.write_text(re.sub(r".*/skipped.*\n", "", KNOWN.read_text()))
    regress("check", ".", code=1)
    as_earlier_release()
    assert "1 skipped" in regress("check", ".")


@pytest.mark.parametrize("is_declared", [True, False], ids=["own constraint", "default constraint"])
def test_uneven_spread_fails_but_an_earlier_record_passes_until_updated(is_declared):
    if not is_declared:
        write_round(document("Service", "web", spec={"selector": {"app": "web"}}))
    record()
    place("aaaaaaabc")
    assert "worse unmet[spread]" in regress("check", ".", code=1)
    as_earlier_release()
    regress("check", ".")
    place("aaabbbccc")
    regress("run", ".", "--update")
    place("aaaaaaabc")
    regress("check", ".", code=1)


def test_unmet_node_preference_fails():
    term = {
        "weight": 1,
        "preference": {"matchExpressions": [{"key": ZONE, "operator": "In", "values": ["a"]}]},
    }
    write_round(affinity={"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [term]}})
    record()
    place("aabbbbccc")
    assert "worse unmet[preferences] 6 7" in regress("check", ".", code=1)


def test_victim_of_equal_priority_counts():
    write_round(pod("old", nodeName="a"))
    record()
    Path("mine.csv").write_text(Path("mine.csv").read_text() + "\nold,")
    assert "worse evicted[all] 0 1" in regress("check", ".", code=1)


def test_loss_in_eight_of_ten_runs_fails_even_if_the_first_two_are_good():
    Path("mine.sh").write_text("cat mine.csv")
    record(command="sh mine.sh", repeats=10)
    place("aaabbbcc", "worse.csv")
    script = "echo >> runs; case $(($(wc -l < runs) % 10)) in 1|2) cat mine.csv;; *) cat worse.csv;; esac"
    Path("mine.sh").write_text(script)
    assert "1 worse" in regress("check", ".", code=1)
    assert len(Path("runs").read_text()) == 20


def test_scheduler_on_the_command_line_is_repeated_like_the_recorded_one():
    Path("mine.sh").write_text("cat mine.csv")
    record(command="sh mine.sh", repeats=3)
    place("aaabbbcc", "worse.csv")
    Path("other.sh").write_text("echo >> runs; cat worse.csv")
    assert "1 worse" in regress("check", ".", "--scheduler", "sh other.sh", code=1)
    assert len(Path("runs").read_text()) == 3


def test_loss_that_stays_in_doubt_is_reported_and_does_not_lower_the_record():
    Path("mine.sh").write_text("cat mine.csv")
    record(command="sh mine.sh", repeats=10)
    before = KNOWN.read_text()
    place("aaabbbcc", "worse.csv")
    Path("mine.sh").write_text("if rm heads; then cat worse.csv; else touch heads; cat mine.csv; fi")
    assert "in doubt: one.yaml, given: scheduled[priority=0]" in regress("run", ".", "--update")
    assert KNOWN.read_text() == before


def test_crash_is_reported_by_its_first_line_and_its_log_is_kept():
    Path("mine.sh").write_text("cat mine.csv")
    record(command="sh mine.sh")
    regress("check", ".", "--logs=logs")
    assert not Path("logs").exists()
    frames = "yes goroutine | head -n 200000"
    Path("mine.sh").write_text(f"(echo starting; echo 'fatal error: map writes'; {frames}) >&2; exit 2")
    output = regress("check", ".", "--logs=logs", code=1)
    assert "exited with code 2: fatal error: map writes" in output
    assert "log: one.yaml, given: logs/one-given.log" in output
    assert Path("logs/one-given.log").read_text().startswith("starting\nfatal error")


@pytest.mark.parametrize(
    "flags, message",
    [
        (["--scheduler-name=mine"], "--scheduler-name requires --scheduler"),
        (["--scheduler=cat", "--scheduler-name=mine"], "only a binary or program"),
        (["--scheduler=program:cat", "--scheduler-name=No Name"], "must be a DNS subdomain"),
        (["--scheduler=binary:cat", "--scheduler-quiet-period=1"], "only a program"),
    ],
)
def test_setting_that_does_not_apply_is_refused(flags, message):
    assert message in regress("init", "new", "one.yaml", *flags, code=2)


@pytest.mark.parametrize("is_old, n_placed", [(False, 9), (True, 3)])
def test_new_pods_fall_back_as_in_compare_unless_recorded_without_that(is_old, n_placed, monkeypatch):
    hard = SPREAD | {"whenUnsatisfiable": "DoNotSchedule", "fallbackCriteria": ["PreemptionFailed"]}
    write_round(topologySpreadConstraints=[hard | {"minDomains": 4}])
    with monkeypatch.context() as patch:
        if is_old:
            patch.setattr("kubestow.studies.regress.sources.after_first_attempt", lambda snapshot: snapshot)
        regress("init", ".", "one.yaml", "--work-limit=1", "--workers=1")
    [record] = yaml.safe_load(KNOWN.read_text())["instances"].values()
    assert record["greedy"][0]["value"] == record["optimal"][0]["value"] == n_placed
    assert "1 as best known" in regress("check", ".")
