"""Each choice or charge of a queueing system that a translation leaves out makes the answer conditional."""

import pytest
from support.builders.ecosystem import kueue, nodes, obj, solve, template
from support.generators.quotas import (
    ANY_FLAVOR,
    cluster_queue,
    kai_job,
    kai_queue,
    kueue_job,
    resource_groups,
)
from support.generators.reclaiming import TOPOLOGY_FLAVOR, rack_job, rack_queue, running_job

PREEMPT = {"withinClusterQueue": "LowerPriority"}


def causes(objects):
    return " ".join(item.cause for item in solve(objects).conditions)


def gpu_queue(limit):
    unlimited = {"limit": -1, "quota": -1}
    return obj(
        "scheduling.run.ai/v2",
        "Queue",
        "p",
        resources={"cpu": unlimited, "gpu": unlimited | {"limit": limit}},
    )


def with_allocatable(node, **resources):
    node["status"]["allocatable"] |= resources
    return node


def test_victims_are_conditional_if_kai_could_take_other_pods_of_an_elastic_gang():
    jobs = [*kai_job("old", "p", on=["a1x"] * 2, minimum=1), *kai_job("new", "p", priority=5)]
    solution = solve([*nodes(a1x=2), kai_queue("p"), *jobs])
    assert (len(solution.placed), len(solution.evicted)) == (1, 1)
    assert "elastic gang" in solution.conditions[0].cause


def test_kai_evicts_no_single_pod_that_a_subgroup_needs():
    group, *pods = kai_job("old", "p", on=["a1x"] * 3)
    group["spec"] = {"queue": "p", "subGroups": [{"name": name, "minMember": 1} for name in "ab"]}
    for pod, name in zip(pods, "aab", strict=True):
        pod["metadata"]["labels"] = {"kai.scheduler/subgroup-name": name}
    solution = solve([*nodes(a1x=3), kai_queue("p"), group, *pods, *kai_job("new", "p", priority=5)])
    assert list(solution.evicted) == ["default/old-1"]


def test_kai_queue_inherits_the_minimum_run_time():
    top = kai_queue("top")
    top["spec"]["preemptMinRuntime"] = "10m"
    jobs = [*kai_job("old", "p", on=["a1x"]), *kai_job("new", "p", priority=5)]
    assert "minimum run times" in causes([*nodes(a1x=1), top, kai_queue("p", parent="top"), *jobs])


def test_kai_counts_the_slices_of_mig_instances_as_gpus():
    mig = {"nvidia.com/mig-3g.20gb": "1"}
    group, *pods = kai_job("new", "p", count=3, minimum=1)
    for pod in pods:
        pod["spec"]["containers"][0]["resources"]["limits"] = mig
    node = with_allocatable(nodes(a1x=9)[0], **dict.fromkeys(mig, "9"))
    assert len(solve([node, gpu_queue(7), group, *pods]).placed) == 2


@pytest.mark.parametrize(
    "limit, sizes, is_conditional", [(1, (16, 32), True), (-1, (16, 32), False), (1, (16, 16), False)]
)
def test_kai_quota_of_gpu_memory_is_conditional_among_several_card_sizes(limit, sizes, is_conditional):
    cluster = [
        with_allocatable(
            nodes({"nvidia.com/gpu.memory": f"{size}000"}, **{name: 4})[0], **{"nvidia.com/gpu": "1"}
        )
        for name, size in zip(("a1x", "a1y"), sizes, strict=True)
    ]
    group, pod = kai_job("new", "p")
    pod["metadata"]["annotations"] |= {"gpu-memory": "8000"}
    assert ("smallest card" in causes([*cluster, gpu_queue(limit), group, pod])) == is_conditional


@pytest.mark.parametrize("limit, is_conditional", [(1, True), (-1, False)])
def test_kai_quota_of_claims_is_conditional_under_a_limit(limit, is_conditional):
    group, pod = kai_job("new", "p")
    pod["spec"]["resourceClaims"] = [{"name": "gpu", "resourceClaimName": "gpu"}]
    assert (
        "GPUs in ResourceClaims" in causes([*nodes(a1x=4), gpu_queue(limit), group, pod])
    ) == is_conditional


@pytest.mark.parametrize("limit, is_conditional", [(1, True), (-1, False)])
def test_kai_limit_of_a_pod_that_kueue_admits_is_conditional(limit, is_conditional):
    group, pod = kai_job("new", "p")
    pod["metadata"]["labels"] = {"kueue.x-k8s.io/queue-name": "q"}
    objects = [*nodes(a1x=4), ANY_FLAVOR, *cluster_queue("q", 4), kai_queue("p", limit), group, pod]
    assert ("pods that Kueue admits" in causes(objects)) == is_conditional


@pytest.mark.parametrize("tainted_pool, is_conditional", [("a", False), ("b", True)])
def test_toleration_of_another_flavor_is_conditional(tainted_pool, is_conditional):
    cluster = {pool: nodes({"pool": pool}, **{f"{pool}1x": 4})[0] for pool in "ab"}
    cluster[tainted_pool]["spec"]["taints"] = [{"key": "spot", "effect": "NoSchedule"}]
    flavors = [
        kueue(
            "ResourceFlavor",
            "a",
            nodeLabels={"pool": "a"},
            tolerations=[{"key": "spot", "operator": "Exists"}],
        ),
        kueue("ResourceFlavor", "b", nodeLabels={"pool": "b"}),
    ]
    queue = cluster_queue("p", groups=resource_groups(a=(4,), b=(4,)))
    text = causes([*cluster.values(), *flavors, *queue, *kueue_job("new", "p")])
    assert ("tolerations of all" in text) == is_conditional


def test_victims_are_conditional_if_kueue_could_preempt_a_workload_without_pods():
    podless, _ = kueue_job("podless", "p", on=["a1x"])
    jobs = [podless, *kueue_job("old", "p", on=["a1x"]), *kueue_job("new", "p", priority=5)]
    objects = [*nodes(a1x=9), ANY_FLAVOR, *cluster_queue("p", 2, preemption=PREEMPT), *jobs]
    assert "whose pods are not all running" in causes(objects)


def test_volcanos_gpu_memory_is_conditional():
    resource = {"volcano.sh/gpu-memory": "1000"}
    spec = template(schedulerName="volcano")["spec"]
    spec["containers"][0]["resources"]["limits"] = resource
    node = with_allocatable(nodes(a1x=4)[0], **resource)
    assert "must fit on one card" in causes([node, obj("v1", "Pod", "new", **spec)])


def test_requeued_job_is_not_said_to_preempt():
    low = running_job("low", "p", ["a1x"], priority=1)
    owner = {"apiVersion": "batch/v1", "kind": "Job", "name": "low", "uid": "low", "controller": True}
    low[1]["metadata"]["ownerReferences"] = [owner]
    controller = obj("batch/v1", "Job", "low", {"uid": "low"}, template=template())
    others = [*running_job("high", "p", ["a1x"], priority=9), rack_job("new", "p", priority=5)]
    solution = solve(
        [*nodes(a1x=2), *TOPOLOGY_FLAVOR, *rack_queue("p", 9, **PREEMPT), controller, *low, *others]
    )
    assert list(solution.evicted) == ["default/low-0"]
    assert "in turn" not in " ".join(solution.plan.notes)
