"""What a suite says about a user's scheduler: changed pods, exposure, repeats, and the stored optimum."""

import json
import re
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubestow as ks
from kubestow.cli import main

pytestmark = pytest.mark.slow

NODES = [ks.node(name, cpu="2") for name in "ab"]
CLUSTER = ks.cluster(NODES, ks.pod("p").req(cpu="1"), ks.pod("q").req(cpu="2"))
MINE = {"name": "mine", "command": "cat mine.csv"}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("c.yaml").write_text(CLUSTER.to_manifest())
    place("p,a q,b")


def place(rows):
    Path("mine.csv").write_text("\n".join(["pod,node", *rows.split()]))


def run(*arguments, code=0):
    result = CliRunner().invoke(main, [*arguments, "-q"])
    assert result.exit_code == code, result.output
    return result.stdout


def record(**fields):
    suite = {"instances": ["c.yaml"], "schedulers": [MINE], "workLimit": 1, **fields}
    Path("suite.yaml").write_text(json.dumps(suite))
    run("regress", "run", ".", "--update")


def check(*flags, code=0):
    """Return the first instance's results by scheduler."""
    document = json.loads(run("regress", "check", ".", "-ojson", *flags, code=code))
    return {each["scheduler"]: each for each in document["instances"][0]["rounds"]}


def test_failed_check_names_tier_and_pods_with_both_nodes():
    record()
    place("p,b")
    mine = check(code=1)["mine"]
    assert mine["firstDifference"] == "scheduled[priority=0]"
    assert [(p["pod"], p["change"], p["before"], p["now"]) for p in mine["pods"]] == [
        ("default/q", "unscheduled", "b", None),
        ("default/p", "moved", "a", "b"),
    ]
    assert re.search(r"default/q +0 +b +pending", run("regress", "check", ".", code=1))


def test_own_scheduler_is_checked_against_stored_optimum_unless_asked(monkeypatch):
    record()
    assert check("--solve")["optimal"]["verdict"] == "equal"
    monkeypatch.setattr("kubestow.studies.regress.running.solve_both_rounds", None)
    assert set(check()) == {"greedy", "mine"}
    known = Path("best-known.yaml")
    known.write_text(known.read_text().replace("value: 2, bound: 2", "value: 1, bound: 1"))
    assert check(code=1)["mine"]["verdict"] == "contradiction"


def write_replicas():
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "1", "controller": True}
    pods = [
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "ownerReferences": [owner]}}
        | {"spec": {"containers": [{"name": "main", "image": "web"}]}}
        for name in "pq"
    ]
    Path("c.yaml").write_text("\n---\n".join([ks.cluster(NODES).to_manifest(), *map(json.dumps, pods)]))


def test_stacked_replicas_fail_but_an_old_record_keeps_its_verdict_until_updated():
    write_replicas()
    record()
    place("p,a q,a")
    mine = check(code=1)["mine"]
    assert (mine["firstDifference"], [pod["change"] for pod in mine["pods"]]) == (
        "exposed[node]",
        ["exposed"] * 2,
    )
    assert {pod["workload"].split()[0] for pod in mine["pods"]} == {"ReplicaSet"}
    known = Path("best-known.yaml")
    known.write_text(re.sub(r"(?m)^(.*(exposed\[|unmet\[|\[all)|.*/plan:|      ).*\n", "", known.read_text()))
    assert check()["mine"]["verdict"] == "equal"
    place("p,a q,b")
    run("regress", "run", ".", "--update")
    place("p,a q,a")
    assert check(code=1)["mine"]["verdict"] == "worse"


def test_random_scheduler_shows_its_range_and_fails_only_beyond_chance():
    Path("coin.sh").write_text(
        "if rm heads; then echo pod,node; echo p,a; else touch heads; cat mine.csv; fi"
    )
    record(schedulers=[{"name": "mine", "command": "sh coin.sh", "repeats": 10}])
    assert check()["mine"]["tiers"][0]["knownRange"] == [1, 2]
    assert re.search(r"within chance +scheduled\S+ +1 \(1 to 2\)", run("regress", "check", "."))
    Path("coin.sh").write_text("echo pod,node; echo p,a")
    assert check(code=1)["mine"]["runs"] == 40  # ten runs with the worse result could be chance
    Path("coin.sh").write_text("echo pod,node")
    assert (check(code=1)["mine"]["verdict"], check(code=1)["mine"]["runs"]) == ("worse", 10)


def test_study_reports_median_of_repeats_with_range():
    Path("coin.sh").write_text("if rm heads; then echo pod,node; else touch heads; cat mine.csv; fi")
    entry = {"name": "mine", "command": "sh coin.sh", "repeats": 3}
    result = ks.Study([CLUSTER], schedulers=["optimal", "greedy", entry], workers=1).run()
    assert result.study.instances[0].tiers[0].named == {"mine": 2}
    assert "the median of 3 runs, with scheduled[priority=0] from 0 to 2" in str(result.notes)


def test_same_entries_work_in_suite_and_study():
    Path("minute.yaml").write_text(json.dumps({"duration": "1m", "cluster": {"files": ["c.yaml"]}}))
    entries = {
        "instances": [
            {"scenario": "minute.yaml", "seeds": 2},
            {"source": "c.yaml", "name": "old", "kubeVersion": "1.34"},
            {"path": "c*.yaml"},
        ],
        "schedulers": ["greedy", {"name": "mine", "python": "idea:all", "folder": ".", "timeout": 60.5}],
    }
    Path("idea.py").write_text("import kubestow as ks\nall = ks.greedy")
    record(**entries)
    Path("study.yaml").write_text(json.dumps(entries))
    run("study", "study.yaml", "--into=out", "--rows=csv", "--workers=1")
    releases = {row.instance: row.kube_version for row in ks.Study.load("out").folder.rows_in_plan_order()}
    assert releases["old"] == "1.34"
    judged = json.loads(run("regress", "check", ".", "-ojson"))["instances"]
    assert [item["instance"] for item in judged] == list(releases)
    Path("idea.py").write_text("all = lambda snapshot: {}")
    assert check(code=1)["mine"]["firstDifference"] == "scheduled"


@pytest.mark.parametrize(
    "scheduler, message",
    [
        ("kube-scheduler", "kube-scheduler: is neither on PATH nor in KUBEBUILDER_ASSETS"),
        ("binary:./mine", "./mine: is not an executable file"),
        ("binary:/bin/sh", "etcd: is neither on PATH nor in KUBEBUILDER_ASSETS"),
    ],
)
@pytest.mark.parametrize("command", ["compare", "study", "regress init rounds"])
def test_missing_program_is_one_line(command, scheduler, message):
    arguments = [*command.split(), "c.yaml", "--scheduler", scheduler]
    result = CliRunner().invoke(main, arguments, env={"PATH": "/nowhere", "KUBEBUILDER_ASSETS": None})
    assert (result.exit_code, result.stderr.count("\n")) == (2, 1)
    assert message in result.stderr


def test_documented_pytest_test_passes():
    page = (Path(ks.__file__).parent / "docs/schedulers.md").read_text(encoding="utf-8")
    Path("prototype.py").write_text(re.search(r"(?s)```python\n(.*?)```", page)[1])
    names = {}
    exec(re.search(r'(?s)```py title="test_prototype.py"\n(.*?)```', page)[1], names)
    names["test_prototype_is_not_behind_greedy"]()


def test_solutions_are_ordered_by_their_tiers():
    result = ks.compare(CLUSTER, scheduler="printf 'pod,node\\np,a'", workers=1)
    given, optimal = result.given, result.optimal
    assert (given < optimal, given <= optimal, given > optimal, given >= optimal) == (
        True,
        True,
        False,
        False,
    )
    assert (optimal >= result.greedy, optimal > result.greedy) == (True, False)
    assert max(given, optimal) is optimal
    with pytest.raises(ks.KubestowError, match="different tiers"):
        assert given < ks.greedy("guard-service")
