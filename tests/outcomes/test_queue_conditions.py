"""The conditions under which Kueue, Volcano or KAI may differ from a plan. Quotas and nodes are in cores."""

import pytest
from support.builders.ecosystem import HOST, RACK, nodes, obj, pod_set, queue, solve, template, workload
from support.generators.quotas import (
    ANY_FLAVOR,
    cluster_queue,
    kai_job,
    kai_queue,
    kueue_job,
    resource_groups,
)

PREEMPT = {"withinClusterQueue": "LowerPriority"}
TOPOLOGY_QUEUE = [*queue()[:2], *cluster_queue("acme", groups=resource_groups(acme=(99,)))]


def causes(objects):
    return " ".join(item.cause for item in solve(objects).conditions)


def test_job_that_fits_only_until_another_is_admitted_may_preempt():
    jobs = [
        *kueue_job("old", "p", on=["a1x"]),
        *kueue_job("a", "p", priority=5),
        *kueue_job("b", "p", priority=5),
    ]
    solution = solve([*nodes(a1x=9), ANY_FLAVOR, *cluster_queue("p", 2, preemption=PREEMPT), *jobs])
    assert (len(solution.placed), len(solution.evicted), solution.conditions) == (2, 1, ())


@pytest.mark.parametrize(
    "cores, quota, is_conditional",
    [(2, 3, True), (4, 6, True), (2, 2, False), (4, 4, False), (0, 6, False), (6, 6, False)],
)
def test_job_starts_in_part_only_if_quota_exceeds_the_nodes(cores, quota, is_conditional):
    jobs = [*kueue_job("a", "p", count=3), *kueue_job("b", "p", count=3)]
    text = causes([*nodes(a1x=cores), ANY_FLAVOR, *cluster_queue("p", quota), *jobs])
    assert ("only some pods" in text) == is_conditional


def test_job_with_a_rule_that_kueue_does_not_read_may_start_in_part():
    pods = pod_set(2, required=RACK)
    pods["template"]["spec"]["containers"][0]["ports"] = [{"containerPort": 80, "hostPort": 80}]
    assert "only some pods" in causes([*nodes(a1x=4), *TOPOLOGY_QUEUE, workload(pods)])


@pytest.mark.parametrize(
    "job, condition, text",
    [
        (
            [*TOPOLOGY_QUEUE, workload(pod_set(1))],
            ("Ready", "Unknown"),
            "Kueue uses no node that is not ready",
        ),
        ([kai_queue("p"), *kai_job("new", "p")], ("DiskPressure", "True"), "KAI uses no node that has Disk"),
    ],
)
def test_placement_on_a_node_that_the_system_skips_is_conditional(job, condition, text):
    [node] = nodes(a1x=4)
    assert not causes([node, *job])
    node["status"]["conditions"] = [dict(zip(("type", "status"), condition, strict=True))]
    assert text in causes([node, *job])


@pytest.mark.parametrize("level", [RACK, HOST])
def test_preferred_level_falls_back_to_the_level_above(level):
    """Two racks in two blocks hold the pods, and so do four racks of block c."""
    cluster = nodes(a1x=3, b2x=3, c3x=1, c4x=1, c5x=1, c6x=1)
    solution = solve([*cluster, *TOPOLOGY_QUEUE, workload(pod_set(4, preferred=level))])
    assert ({node[0] for node in solution.placed.values()}, solution.proven) == ({"c"}, True)


def test_kai_may_move_pods_for_a_pending_group():
    jobs = [*kai_job("a", "p", on=["a1x"]), *kai_job("b", "p", on=["a1y"]), *kai_job("new", "p", cpu=2)]
    assert "KAI's consolidation" in causes([*nodes(a1x=2, a1y=2), kai_queue("p"), *jobs])


def test_kai_evicts_nothing_for_a_group_that_fits():
    jobs = [*kai_job("old", "p", cpu=3, on=["a1x"]), *kai_job("fits", "p", priority=5)]
    objects = [
        *nodes(a1x=4),
        kai_queue("p"),
        kai_queue("q"),
        *jobs,
        *kai_job("guest", "q", cpu=3, priority=5),
    ]
    assert "KAI evicts only for a job that does not fit" in causes(objects)


@pytest.mark.parametrize("limited", ["top", "leaf"])
def test_only_a_volcano_parents_capability_is_conditional(limited):
    queues = [
        obj(
            "scheduling.volcano.sh/v1beta1",
            "Queue",
            name,
            parent=parent,
            capability={"cpu": 1 if name == limited else 9},
        )
        for name, parent in (("top", None), ("leaf", "top"))
    ]
    tasks = [{"name": "t", "replicas": 2, "template": template()}]
    job = obj("batch.volcano.sh/v1alpha1", "Job", "new", queue="leaf", tasks=tasks)
    assert ("parent Queue" in causes([*nodes(a1x=4), *queues, job])) == (limited == "top")
