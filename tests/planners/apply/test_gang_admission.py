"""Pods that only a gang system can release are left to it."""

import pytest
from support.builders.ecosystem import (
    HOST,
    KUEUE,
    RACK,
    nodes,
    obj,
    pod_set,
    pods,
    queue,
    solve,
    template,
    workload,
)

import kubestow
from kubestow.instances.manifests import snapshot_of
from kubestow.models.errors import InputError
from kubestow.planners.apply.move_reading import moves_in
from kubestow.planners.apply.operations import operations_of
from kubestow.planners.apply.reading import plan_in
from kubestow.planners.apply.requests import requests_of

CLUSTER = [*nodes(a1x=1, a2x=1), *queue()]
WORKLOAD = workload(pod_set(1, required=RACK))


def actions(steps):
    return [step.action for step in steps]


def member(**spec):
    [pod] = pods("p", 1, {KUEUE + "podset": "main"}, {KUEUE + "workload": "acme"}, **spec)
    pod["metadata"]["uid"] = "1"
    return pod


@pytest.mark.parametrize(
    "gang",
    [
        pytest.param([WORKLOAD], id="Kueue workload whose pod does not exist yet"),
        pytest.param(
            [WORKLOAD, member(schedulingGates=[{"name": KUEUE + "topology"}])],
            id="pod that Kueue still gates",
        ),
        pytest.param(
            [obj("batch.volcano.sh/v1alpha1", "Job", "j", tasks=[{"replicas": 1, "template": template()}])],
            id="Volcano job whose pod does not exist yet",
        ),
    ],
)
def test_pods_that_are_missing_or_gated_in_the_cluster_are_not_bound(gang):
    """kubestow creates or ungates these pods while reading the input, so only the plan can place them."""
    assert actions(requests_of(plan_in("plan", solve(CLUSTER + gang).to_dict(), None))) == ["check"]
    answer = kubestow.rebalance(snapshot_of(CLUSTER + gang), "admit", workers=1)
    assert actions(operations_of(moves_in("plan", answer.to_dict(), "gates", {}))) == ["defer"]


@pytest.mark.parametrize("steering", ["gates", "cordons"])
def test_the_moves_that_free_a_rack_are_applied(steering):
    answer = kubestow.rebalance("kueue-free-a-rack", "admit", workers=1).to_dict()
    for pod in answer["execution"]["pods"]:
        pod["uid"] = pod["pod"] if pod["node"] else ""
    operations = operations_of(moves_in("plan", answer, steering, {}))
    action_names = actions(operations)
    assert action_names.count("evict") == action_names.count("place") == len(answer["optimal"]["moves"]) > 0
    assert "until Kueue or Volcano admits the job" in operations[-1].description


@pytest.mark.parametrize("relies, n_bindings", [(False, 1), (True, 0)])
def test_other_pods_are_bound_unless_they_rely_on_a_queued_job(relies, n_bindings):
    term = {"topologyKey": RACK, "labelSelector": {"matchLabels": {KUEUE + "podset": "main"}}}
    affinity = {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term] if relies else []}}
    [other] = pods("other", 1, {}, {}, affinity=affinity)
    other["metadata"]["uid"] = "1"
    plan = plan_in("plan", solve([*nodes(a1x=2), *queue(), WORKLOAD, other]).to_dict(), None)
    assert len(plan.placed()) == 2
    assert actions(requests_of(plan)).count("bind") == n_bindings


def test_a_pod_that_kueue_pinned_is_not_moved():
    cluster = snapshot_of([*CLUSTER, WORKLOAD, member(nodeName="a1x", nodeSelector={HOST: "a1x"})])
    with pytest.raises(InputError, match="needsAdmission"):
        moves_in("plan", kubestow.drain(cluster, ["a1x"], workers=1).to_dict(), "gates", {})


def test_a_released_pod_is_bound():
    assert len(plan_in("plan", solve([*CLUSTER, WORKLOAD, member()]).to_dict(), None).placed()) == 1
