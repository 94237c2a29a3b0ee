"""Scoring placements that another scheduler made, and the placement that a cluster currently has."""

import json
import re
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubestow as ks
from kubestow.cli import main
from kubestow.comparison.compare import regressions
from kubestow.comparison.given import score_given
from kubestow.instances import catalogue
from kubestow.instances.inputs.placements import named_placements
from kubestow.instances.manifests import parse_snapshot
from kubestow.instances.writing import snapshot_json
from kubestow.models.moves import MoveOptions
from kubestow.planners.round_measures import measured
from kubestow.solver.options import SolveOptions

NODES = [ks.node(name, cpu="2") for name in "ab"]
P, Q = (ks.pod(name).req(cpu="1").label(app=name).owned() for name in "pq")
BIG = ks.pod("z").req(cpu="2")
BEFORE, AFTER = ks.cluster(NODES, P, Q, BIG), ks.cluster(NODES, P.on("a"), Q.on("b"), BIG)
BINDING = "---\n{apiVersion: v1, kind: Binding, metadata: {name: %s}, target: {name: %s}}\n"


@pytest.fixture
def compare(tmp_path):
    def run(cluster, *arguments, stdin=None):
        (tmp_path / "c.yaml").write_text(cluster.to_manifest())
        return CliRunner().invoke(
            main, ["compare", str(tmp_path / "c.yaml"), "--workers=1", *arguments], stdin
        )

    return run


@pytest.mark.parametrize("name", catalogue.names())
def test_greedys_placements_get_greedys_tiers(name):
    snapshot = ks.load(name).snapshot
    # Another scheduler would get the snapshot as JSON, which must not change the plan.
    exported = parse_snapshot([("written", snapshot_json(snapshot))], name=name)
    plan = ks.greedy(exported).plan
    assert plan.steps == ks.greedy(snapshot).plan.steps
    placed = sorted(plan.placed().items())
    victims = [(eviction.pod, None) for eviction in plan.evictions]
    with_victims = named_placements(snapshot, "csv", placed + victims)
    without_victims = named_placements(snapshot, "csv", placed)  # scoring then chooses the victims itself
    for given in (plan, with_victims, without_victims):
        assert score_given(snapshot, given, SolveOptions()).plan.tiers == plan.tiers


@pytest.mark.parametrize(
    "content",
    [
        "pod,node\ndefault/p,a\nq,b\nz,\n",
        '"Node";"Pod"\r\na;p\r\nb;q\r\n'.encode("utf-16"),
        BINDING % ("p", "a") + BINDING % ("q", "b"),
        AFTER.to_manifest(),
        json.dumps(ks.greedy(BEFORE).to_dict()),
    ],
    ids=["csv", "spreadsheet", "bindings", "dump", "plan"],
)
def test_each_placement_format_is_scored_and_checked(compare, content):
    document = json.loads(compare(BEFORE, "--placements=-", "-ojson", stdin=content).stdout)
    assert [document[plan]["tiers"][0]["value"] for plan in ("given", "optimal")] == [2, 3]
    assert ks.check(document, BEFORE).holds
    document["given"]["tiers"][0]["value"] = 3
    assert not ks.check(document, BEFORE).holds


@pytest.mark.parametrize(
    "rows, code, message",
    [
        ("p,a", 0, "behind the optimum in scheduled pods of priority 0: 1 against 3"),
        ("p,a\nz,a", 1, "binds default/z to a: NodeResourcesFit: Insufficient cpu"),
        ("p,c", 2, "'c' is not a node"),
        ("x,a", 2, "pod 'x': is not in"),
        ("p,a\np,b", 2, "two different values"),
    ],
)
def test_placements_give_expected_exit_code_and_message(compare, rows, code, message):
    result = compare(BEFORE, "--placements=-", stdin=f"pod,node\n{rows}\n")
    assert (result.exit_code, message in result.output) == (code, True), result.output


def test_given_placements_are_reordered_to_pass_filters():
    cluster = ks.cluster(NODES, P.named("plain"), P.spread("kubernetes.io/hostname"))
    given = ks.compare(cluster, placements={"plain": "a", "p": "a"}, workers=1).given
    assert [step.bind for step in given.plan.steps] == ["default/p", "default/plain"]


def test_half_a_gang_is_rejected():
    cluster = ks.cluster(NODES, ks.group("g", gang=2), P.member("g"), Q.member("g"))
    with pytest.raises(ks.KubestowError, match="default/g"):
        ks.compare(cluster, placements={"p": "a"})


def test_a_missing_pod_is_a_victim_only_with_a_preemptor():
    before = ks.cluster(NODES, P.on("a"), Q.on("b"), BIG.priority(9))
    result = ks.compare(before, placements=ks.cluster(NODES, BIG.on("a")), workers=1)
    assert [e.pod for e in result.given.plan.evictions] == ["default/p"]
    assert "count as running: 1" in result.notes[-1]


def test_reschedule_reports_pods_that_could_run(compare):
    assert "c.yaml --reschedule" in compare(AFTER).stdout
    assert "1 pending pod could run: default/z" in " ".join(compare(AFTER, "--reschedule").stdout.split())
    daemons = [ks.pod(f"d{n}").owned("DaemonSet/d").on(n) for n in "ab"]
    cluster = ks.cluster(NODES, daemons, P.on("a"), Q.on("b"), BIG)
    document = json.loads(compare(cluster, "--reschedule", "-lapp=q", "-ojson").stdout)
    assert document["hindsight"] == {
        "rescheduled": ["default/q"],
        "admitted": ["default/z"],
        "displaced": [],
        "nodesUsed": 2,
        "nodesSufficient": 1,
    }
    assert ks.check(document, cluster).holds


def test_round_measures_count_the_pod_that_a_move_admits():
    measures = measured(AFTER.snapshot, SolveOptions(workers=1))
    assert measures.admitted_by_moves == 1


def test_compare_notes_the_arguments_that_it_ignores():
    rescheduled = ks.compare(AFTER, reschedule=True, without_evictions=True, workers=1)
    assert "without_evictions is ignored, because reschedule evicts no pod" in rescheduled.notes
    plain = ks.compare(AFTER, moves=MoveOptions(ignore_host_path=True), workers=1)
    assert "moves is ignored, because it applies only with reschedule" in plain.notes


def test_a_pod_on_a_cordoned_node_stays():
    cluster = ks.cluster(NODES[0].cordoned(), NODES[1], P.on("a"), Q.on("b"))
    assert ks.compare(cluster, reschedule=True, workers=1).given.placed == {"default/q": "b"}


@pytest.mark.parametrize(
    "cpu, n_regressions",
    [
        pytest.param("1", 0, id="all four pods still fit"),
        pytest.param("2", 2, id="two pods fit"),
        pytest.param("5", 2, id="no pod fits"),
    ],
)
def test_a_regression_is_seen_when_the_priority_changes(cpu, n_regressions):
    """If fewer pods fit, the optimal and the greedy plan each count as one regression."""
    before, after = (
        ks.compare(ks.cluster(NODES, pods.times(4)), workers=1).comparison
        for pods in (P, P.req(cpu=cpu).priority(9))
    )
    assert len(regressions(before, after)) == n_regressions


def test_documented_scheduler_runs():
    page, names = (Path(ks.__file__).parent / "docs/schedulers.md").read_text(), {}
    exec("".join(re.findall(r"```python\n(.*?)```", page, re.S)), names)
    assert names["schedule"](names["pair"]) == {"default/web": "small"}


def test_pod_that_a_pdb_lists_as_disrupted_is_not_reprieved_as_violating():
    running = ks.pod("v").req(cpu="1").on("n")
    snapshot = ks.cluster(
        ks.node("n", cpu="3"),
        running.named("covered").label(app="v").priority(3),
        running.named("uncovered").priority(2),
        running.named("disrupted").label(app="v").priority(1),
        ks.budget("k", allowed=0, app="v"),
        P.priority(9),
    ).snapshot
    [pdb] = snapshot.pod_disruption_budgets
    status = pdb.status.model_copy(update={"disrupted_pods": {"disrupted": snapshot.now}})
    snapshot = replace(snapshot, pod_disruption_budgets=(pdb.model_copy(update={"status": status}),))
    given = named_placements(snapshot, "csv", [("default/p", "n")])
    plan = score_given(snapshot, given, SolveOptions()).plan
    assert [eviction.pod for eviction in plan.evictions] == ["default/disrupted"]


def test_guarded_pod_within_its_pdb_is_the_inferred_victim_as_in_greedy():
    running = ks.pod("v").req(cpu="1").label(app="v").on("a")
    guarded = running.named("guarded").priority(1).guard(100)
    snapshot = ks.cluster(
        NODES[0], running.priority(2), guarded, ks.budget("k", allowed=1, app="v"), P.priority(9)
    ).snapshot
    given = named_placements(snapshot, "csv", [("default/p", "a")])
    for plan in (ks.greedy(snapshot).plan, score_given(snapshot, given, SolveOptions()).plan):
        assert [eviction.pod for eviction in plan.evictions] == ["default/guarded"]


def test_pod_that_only_the_given_plan_leaves_pending_is_not_blamed_on_kube_scheduler(compare):
    result = compare(ks.cluster(NODES, P, Q), "--placements", "-", stdin="pod,node\ndefault/p,a\n")
    assert "this plan leaves enough free capacity unused" in result.stdout
    assert "kube-scheduler's order" not in result.stdout
    assert "next:" not in result.stdout


def test_new_violation_is_a_regression_of_greedy_although_it_places_more():
    node, running = ks.node("n", cpu=1), ks.pod("db").req(cpu=1).label(app="db").on("n")
    before, after = (
        ks.compare(ks.cluster(node, running, ks.budget("db", allowed=0, app="db"), pod), workers=1).comparison
        for pod in (ks.pod("web").req(cpu=cpu).priority(9) for cpu in (2, 1))
    )
    assert regressions(before, after) == ["greedy: PDB violations rose from 0 to 1"]
