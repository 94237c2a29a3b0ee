"""Remedies for a PDB that allows no disruption."""

import pytest
from support.builders import dumps
from support.builders.core import budget, cluster, node, pod

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.models.kubernetes.budgets import fill_status
from kubestow.models.kubernetes.policy import PodDisruptionBudget
from kubestow.models.lifecycle.budget_status import with_recounted_budgets
from kubestow.planners.moves.pdb_remedies import BudgetRemedies

WEB = pod("web").label(app="web").owned().on("a")


def pdb(**spec):
    selector = {"matchLabels": {"app": "web"}}
    return PodDisruptionBudget.model_validate(
        {"metadata": {"name": "web", "namespace": "default"}, "spec": {"selector": selector, **spec}}
    )


def web_pods(healthy, unready=0):
    pods = [WEB.named(f"web-{k}") for k in range(healthy)]
    return pods + [WEB.named(f"broken-{k}").condition("Ready", "False") for k in range(unready)]


# name -> (the PDB's spec, healthy pods, unready pods, the value of each remedy by its field)
# The remedy "healthy" is a number of unready pods to repair. The others are new values of their fields.
CASES = {
    "only replica is required": ({"minAvailable": 1}, 1, 0, {"minAvailable": 0, "replicas": 2}),
    "all three replicas are required": ({"minAvailable": 3}, 3, 0, {"minAvailable": 2, "replicas": 4}),
    "100 percent of three replicas are required": ({"minAvailable": "100%"}, 3, 0, {"minAvailable": 2}),
    "minAvailable exceeds the replicas": ({"minAvailable": 5}, 3, 0, {"minAvailable": 2, "replicas": 6}),
    "maxUnavailable 0": ({"maxUnavailable": 0}, 3, 0, {"maxUnavailable": 1}),
    "maxUnavailable 0 percent": ({"maxUnavailable": "0%"}, 3, 0, {"maxUnavailable": 1}),
    "one pod is already unavailable": ({"maxUnavailable": 1}, 2, 1, {"healthy": 1, "maxUnavailable": 2}),
    "too few are healthy": ({"minAvailable": 2}, 2, 1, {"healthy": 1, "minAvailable": 1}),
    "one disruption is allowed": ({"maxUnavailable": 1}, 3, 0, {}),
}


@pytest.mark.parametrize("spec, healthy, unready, fields", CASES.values(), ids=CASES)
def test_remedy_gives_smallest_change_per_field(spec, healthy, unready, fields):
    snapshot = cluster(node("a"), *web_pods(healthy, unready), pdb(**spec))
    by_field = {
        remedy.field: remedy for remedy in BudgetRemedies(snapshot).of(snapshot.pod_disruption_budgets[0])
    }
    assert {name: remedy.value for name, remedy in by_field.items()} == fields
    for name, remedy in by_field.items():
        assert str(remedy.value) in remedy.words
        expected_word = "replica" if name == "replicas" else name  # the text may have the singular
        assert expected_word in remedy.words


@pytest.mark.parametrize(
    "spec, healthy, unready, fields",
    [
        pytest.param(spec, healthy, unready, fields, id=name)
        for name, (spec, healthy, unready, fields) in CASES.items()
        if fields
    ],
)
def test_remedy_allows_disruption_and_smaller_change_does_not(spec, healthy, unready, fields):
    def allowed(field, value):
        """Return the disruptions that the PDB allows after a remedy."""
        if field == "healthy":
            pods, new_spec = web_pods(healthy + value, unready - value), spec
        elif field == "replicas":
            pods, new_spec = web_pods(value), spec
        else:
            pods, new_spec = web_pods(healthy, unready), {field: value}
        before = cluster(node("a"), pdb(**spec))
        after = cluster(node("a"), *pods, pdb(**new_spec))
        return with_recounted_budgets(before, after).pod_disruption_budgets[0].status.disruptions_allowed

    for field, value in fields.items():
        assert allowed(field, value) == 1
        smaller_change = value + 1 if field == "minAvailable" else value - 1
        assert allowed(field, smaller_change) == 0


def test_closed_budgets_read_each_pod_a_constant_number_of_times(monkeypatch):
    def pods_read(n_budgets):
        names = [f"w{k}" for k in range(n_budgets)]
        pods = [WEB.named(name).label(app=name) for name in names]
        budgets = [budget(name, {"app": name}, allowed=0) for name in names]
        counts = []

        def counting(budgets, pods, *rest):
            counts.append(len(pods))
            return fill_status(budgets, pods, *rest)

        monkeypatch.setattr("kubestow.planners.moves.pdb_remedies.fill_status", counting)
        ks.drain(cluster(node("a"), node("b"), *pods, *budgets), nodes=["a"], workers=1)
        return sum(counts)

    assert 0 < pods_read(20) <= 10 * pods_read(2)


JOB_POD = pod("cleanup").label(app="web").owned("Job/cleanup").on("b")


@pytest.mark.parametrize(
    "spec, unready, remedies",
    [
        ({"minAvailable": 4}, 0, ["minAvailable 2", "5 replicas"]),
        (
            {"minAvailable": 4},
            1,
            ["1 pod healthy again (only until a Job or rollout ends)", "minAvailable 2"],
        ),
        ({"minAvailable": 4}, 2, ["2 pods healthy again", "minAvailable 2"]),
    ],
)
def test_remedy_does_not_count_the_pod_of_a_job(spec, unready, remedies):
    snapshot = cluster(node("a"), node("b"), *web_pods(3, unready), JOB_POD, pdb(**spec))
    assert [
        each.words for each in BudgetRemedies(snapshot).of(snapshot.pod_disruption_budgets[0])
    ] == remedies


def test_remedy_of_a_failed_sync_excludes_the_job_or_stays_below_the_replicas():
    snapshot = cluster(node("a"), node("b"), *web_pods(3), JOB_POD, pdb(maxUnavailable=1))
    assert [each.words for each in BudgetRemedies(snapshot).without_scale(pdb(maxUnavailable=1))] == [
        "exclude Job default/cleanup from its selector",
        "replace its limit with minAvailable 2",
    ]


def test_remedy_does_not_count_the_surplus_of_a_rollout():
    pods = [dumps.pod(f"default/web-{k}", "a") for k in range(4)]
    snapshot = snapshot_of(
        [dumps.node("a"), dumps.workload("ReplicaSet", "default/web", 3, reports=4), *pods]
    )
    assert BudgetRemedies(snapshot).of(pdb(minAvailable=4))[0].words == "minAvailable 2"


@pytest.mark.parametrize("taint, state", [("unreachable", "unreachable"), ("not-ready", "not ready")])
def test_blocked_drain_says_that_its_node_is_down(taint, state):
    down = node("a").taint(f"node.kubernetes.io/{taint}")
    result = ks.drain(cluster(down, node("b"), *web_pods(0, 2), pdb(minAvailable=1)), ["a"], workers=1)
    assert (result.answer.verdict, result.answer.down) == ("impossible", {"a": state})
    assert result.answer.obstacles[0].remedies[0].words == "2 pods healthy again (on a node that is down: a)"
    report = " ".join(str(result).split())
    assert f"node a is {state}, so evicted pods stay in Terminating" in report
    assert "and no drained node is down: possible" in report


def test_remedy_stays_below_the_minimum_of_an_autoscaler():
    spec = {"scaleTargetRef": {"kind": "ReplicaSet", "name": "web"}, "minReplicas": 2, "maxReplicas": 9}
    autoscaler = dumps.raw("HorizontalPodAutoscaler", "default/web", "autoscaling/v2", spec=spec)
    pods = [dumps.pod(f"default/web-{k}", "a") for k in range(5)]
    replicas = dumps.workload("ReplicaSet", "default/web", 5, reports=5)
    snapshot = snapshot_of([dumps.node("a"), replicas, autoscaler, *pods])
    assert [each.words for each in BudgetRemedies(snapshot).of(pdb(minAvailable="100%"))] == [
        "minAvailable 1"
    ]
