"""Plans that place pods which only a gang system can release are refused."""

import pytest
from support.ecosystem import HOST, KUEUE, RACK, nodes, obj, pod_set, pods, queue, solve, template, workload

import kubestow
from kubestow.instances.manifests import snapshot_of
from kubestow.models.errors import InputError
from kubestow.planners.apply.move_reading import moves_in
from kubestow.planners.apply.reading import plan_in

CLUSTER = [*nodes(a1x=1, a2x=1), *queue()]
WORKLOAD = workload(pod_set(1, required=RACK))


def member(**spec):
    [pod] = pods("p", 1, {KUEUE + "podset": "main"}, {KUEUE + "workload": "acme"}, **spec)
    pod["metadata"]["uid"] = "1"
    return pod


@pytest.mark.parametrize(
    "gang",
    [
        [WORKLOAD],
        [WORKLOAD, member(schedulingGates=[{"name": KUEUE + "topology"}])],
        [obj("batch.volcano.sh/v1alpha1", "Job", "j", tasks=[{"replicas": 1, "template": template()}])],
    ],
)
def test_created_and_ungated_pods_are_not_bound(gang):
    with pytest.raises(InputError, match="needsAdmission"):
        plan_in("plan", solve(CLUSTER + gang).to_dict(), None)
    answer = kubestow.rebalance(snapshot_of(CLUSTER + gang), "admit", workers=1)
    with pytest.raises(InputError, match="needsAdmission"):
        moves_in("plan", answer.to_dict(), "gates", {})


def test_a_pod_that_kueue_pinned_is_not_moved():
    cluster = snapshot_of([*CLUSTER, WORKLOAD, member(nodeName="a1x", nodeSelector={HOST: "a1x"})])
    with pytest.raises(InputError, match="needsAdmission"):
        moves_in("plan", kubestow.drain(cluster, ["a1x"], workers=1).to_dict(), "gates", {})


def test_a_released_pod_is_bound():
    assert len(plan_in("plan", solve([*CLUSTER, WORKLOAD, member()]).to_dict(), None).placed()) == 1
