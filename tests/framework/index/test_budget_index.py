"""The index of PodDisruptionBudgets finds what a scan finds."""

from itertools import product

from support.builders.core import cluster, node, pod

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.budgets import budgets, budgets_of, charged_budgets
from kubestow.models.kubernetes.policy import PodDisruptionBudget


def test_pdb_index_handles_all_operators_in_input_order():
    expressions = [
        [{"key": "app", "operator": "NotIn", "values": ["a"]}],
        [{"key": "app", "operator": "In", "values": ["a", "b"]}],
        [{"key": "tier", "operator": "Exists"}],
        [{"key": name, "operator": "In", "values": ["a"]} for name in ("app", "tier")],
    ]
    pdbs = [
        PodDisruptionBudget.model_validate(
            {
                "metadata": {"name": f"b{k}", "namespace": namespace},
                "spec": {"selector": {"matchExpressions": requirements}},
            }
        )
        for k, (namespace, requirements) in enumerate(product("xy", expressions))
    ]
    labels = [{}, {"app": "a"}, {"app": "b"}, {"app": "c"}, {"app": "a", "tier": "a"}]
    pods = [pod(f"p{k}", namespace="x").label(pod_labels) for k, pod_labels in enumerate(labels)]
    indexed = build_cluster(cluster(node("n"), *pods, *pdbs))
    matching_pdbs = [[budget.index for budget in budgets_of(indexed, i)] for i in range(len(pods))]
    assert len(budgets(indexed)) == 8
    assert matching_pdbs == [[], [1], [0, 1], [0], [1, 2, 3]]


def test_only_the_disrupted_replica_is_not_charged():
    pdb = PodDisruptionBudget.model_validate(
        {
            "metadata": {"name": "b"},
            "spec": {"selector": {"matchLabels": {"app": "a"}}},
            "status": {"disruptedPods": {"q": "2026-03-01T08:00:00Z"}},
        }
    )
    indexed = build_cluster(cluster(node("n"), *(pod(name).label(app="a").on("n") for name in "pqr"), pdb))
    assert [charged_budgets(indexed, i) for i in range(3)] == [[0], [], [0]]
