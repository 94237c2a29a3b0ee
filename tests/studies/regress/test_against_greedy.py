"""A suite compares a scheduler with greedy, and a new profile with the recorded one."""

import json
import re
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubestow as ks
from kubestow.cli import main
from kubestow.instances.suites.create import suite_fields
from kubestow.instances.suites.file import load_suite

PODS = [ks.pod("p").req(cpu="2"), ks.pod("q").req(cpu="2"), ks.pod("wide").req(cpu="4")]
CLUSTER = ks.cluster(ks.node("a", cpu="4"), ks.node("b", cpu="4"), *PODS)  # greedy spreads, and loses `wide`
SCHEDULER = "--scheduler=cat placements.csv"
GATE = "--fail-if-worse-than-greedy"
PACKING = {
    "pluginConfig": [{"name": "NodeResourcesFit", "args": {"scoringStrategy": {"type": "MostAllocated"}}}]
}


def regress(*arguments, code=0):
    result = CliRunner().invoke(main, ["regress", *arguments, "--workers=1", "--work-limit=1", "--quiet"])
    assert result.exit_code == code, result.output
    return result.stdout if "json" in arguments else " ".join(result.output.split())


def place(rows):
    Path("placements.csv").write_text("\n".join(["pod,node", *rows.split(), ""]))


def write_round(profile=None, cluster=CLUSTER):
    head = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}
    configuration = json.dumps(head | {"profiles": [profile]}) if profile else ""
    Path("c.yaml").write_text(f"{cluster.to_manifest()}\n---\n{configuration}\n")


@pytest.fixture(autouse=True)
def _repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_round()


@pytest.mark.parametrize(
    "rows, counts", [("p,a q,a wide,b", (1, 0, 0)), ("p,b q,a", (0, 1, 0)), ("", (0, 0, 1))]
)
def test_init_and_check_count_wins_ties_and_losses(rows, counts):
    place(rows)
    for arguments in (("init", "s", "c.yaml", SCHEDULER), ("check", "s")):
        [standing] = json.loads(regress(*arguments, "-o", "json"))["againstGreedy"]
        assert (standing["better"], standing["equal"], standing["worse"]) == counts
    regress("check", "s", GATE, code=counts[2])


def test_gate_is_stored_and_fails_until_the_loss_is_fixed():
    place("p,a")
    assert "scheduled[priority=0] 2 1 default/q" in regress("init", "s", "c.yaml", SCHEDULER, GATE, code=1)
    output = regress("check", "s", code=1)
    assert "1 as best known; given is worse than greedy in 1 round" in output
    assert "does not pass: given is worse than greedy in 1 round" in output
    assert regress("check", "s", "-o", "name", code=1).startswith("../c.yaml")
    place("p,a q,b")
    regress("check", "s")


def test_gate_without_scheduler_is_refused():
    assert "pass --scheduler" in regress("init", "s", "c.yaml", GATE, code=2)


@pytest.mark.slow
def test_better_profile_passes_and_its_removal_fails():
    regress("init", "s", "c.yaml")
    write_round(PACKING)
    output = regress("check", "s")
    assert "1 better; 1 with a changed profile" in output
    assert "default/wide 0 pending b" in output
    regress("run", "s", "--update")
    write_round()
    regress("run", "s", "--update")
    assert "default/wide 0 b pending" in regress("check", "s", code=1)
    regress("run", "s", "--update", "--accept-worse")
    assert regress("check", "s").endswith("1 as best known")


def test_profile_that_gains_by_dropping_a_filter_fails():
    cluster = ks.cluster(ks.node("a", cpu="4"), *PODS)
    write_round(cluster=cluster)
    regress("init", "s", "c.yaml")
    write_round({"plugins": {"multiPoint": {"disabled": [{"name": "NodeResourcesFit"}]}}}, cluster)
    assert "does not pass: 1 changed" in regress("check", "s", code=1)


def test_new_profile_does_not_excuse_other_changes():
    regress("init", "s", "c.yaml")
    write_round(PACKING, ks.cluster(ks.node("a", cpu="8"), *PODS))
    assert "does not pass: 1 changed" in regress("check", "s", code=1)


def test_earlier_record_fails_on_new_profile_and_names_the_pods():
    regress("init", "s", "c.yaml")
    known = Path("s/best-known.yaml")
    known.write_text(re.sub(r".*input/parts.*\n", "", known.read_text()))
    write_round(PACKING)
    assert "default/wide 0 pending b" in regress("check", "s", code=1)


def test_options_override_only_their_own_settings():
    Path("suite.yaml").write_text(
        "{instances: [c.yaml], workLimit: 5, seed: 3, featureGates: {GenericWorkload: false}}"
    )
    suite = load_suite(".", suite_fields({"time_limit": 2, "feature_gates": "GangScheduling=false"}))
    assert (suite.time_limit, suite.work_limit, suite.seed) == (2, None, 3)
    assert suite.instances[0].gates_off == ("GangScheduling", "GenericWorkload")
    assert "set them there" in regress("run", ".", "--update", "--kube-version=1.34", code=2)


def test_gain_by_an_eviction_that_no_plan_may_make_is_no_win():
    """Greedy evicts `spare`. The scheduler evicts a pod of higher priority, and also places `wide`."""
    write_round(
        cluster=ks.cluster(
            ks.node("a", cpu="4"),
            ks.node("b", cpu="1"),
            ks.pod("bare").req(cpu="4").priority(20).on("a"),
            ks.pod("spare").req(cpu="1").owned().on("b"),
            ks.pod("small").req(cpu="1").priority(9),
            ks.pod("wide").req(cpu="3").priority(9),
        )
    )
    place("bare, small,a wide,a")
    [standing] = json.loads(regress("init", "s", "c.yaml", SCHEDULER, "-o", "json"))["againstGreedy"]
    assert (standing["better"], standing["notCompared"]) == (0, 1)
