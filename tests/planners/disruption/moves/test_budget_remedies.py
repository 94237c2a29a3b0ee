"""Remedies for a PDB that allows no disruption."""

import pytest
from support.builders.core import budget, cluster, node, pod

import kubestow as ks
from kubestow.models.kubernetes.budgets import fill_status
from kubestow.models.kubernetes.policy import PodDisruptionBudget
from kubestow.models.lifecycle.budget_status import with_recounted_budgets
from kubestow.planners.disruption.moves.obstacles import BudgetRemedies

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

        monkeypatch.setattr("kubestow.planners.disruption.moves.obstacles.fill_status", counting)
        ks.drain(cluster(node("a"), node("b"), *pods, *budgets), nodes=["a"], workers=1)
        return sum(counts)

    assert 0 < pods_read(20) <= 10 * pods_read(2)
