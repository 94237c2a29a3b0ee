"""Kueue frees quota without a preemptor: the answer names that condition, and the outcome is scored."""

import pytest
from support.builders.ecosystem import KUEUE, nodes, queue, solve
from support.generators.quotas import ANY_FLAVOR, cluster_queue, kueue_job, resource_groups

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.outcomes.replay import ReplayFailure

CLUSTER = [*nodes(a1x=4), ANY_FLAVOR, *cluster_queue("p", 1)]
NEW = kueue_job("new", "p")


def conditions(**statuses):
    return {"conditions": [{"type": name, "status": str(value)} for name, value in statuses.items()]}


def admitted(name="old", priority=0, pod_status=None, **parts):
    workload, pod = kueue_job(name, "p", priority=priority, on=["a1x"])
    for part, fields in parts.items():
        workload[part] |= fields
    return [workload, pod | {"status": pod_status or {}}]


def causes(objects):
    return " ".join(item.cause for item in solve(objects).conditions)


UNREADY = admitted(status=conditions(PodsReady=False))
EVICTED = {"admission": None} | conditions(Evicted=True)


@pytest.mark.parametrize(
    "old, text",
    [
        (UNREADY, "waitForPodsReady"),
        (admitted()[:1], "waitForPodsReady"),
        (admitted(status=conditions(Admitted=True)), "waitForPodsReady"),
        (admitted(pod_status=conditions(Ready=False)), "waitForPodsReady"),
        (admitted(spec={"maximumExecutionTimeSeconds": 60}), "execution time"),
        (admitted(metadata={"labels": {KUEUE + "max-exec-time-seconds": "60"}}), "execution time"),
        (admitted(spec={"active": False}), "deactivated"),
        (admitted(status=conditions(Evicted=True)), "marked as evicted"),
        (admitted(status={"admissionChecks": [{"name": "a", "state": "Retry"}]}), "admission check"),
    ],
)
def test_workload_that_kueue_may_evict_is_a_condition_if_a_pod_stays_pending(old, text):
    others = [ANY_FLAVOR, *cluster_queue("p", 2), *old, *NEW]
    assert text in causes([*nodes(a1x=1), *others])
    assert not causes([*nodes(a1x=2), *others])


def test_ready_workload_is_no_condition():
    assert not causes([*CLUSTER, *admitted(status=conditions(Admitted=True, PodsReady=True)), *NEW])


@pytest.mark.parametrize("policy", ["Hold", "HoldAndDrain"])
def test_only_a_draining_queue_is_a_condition(policy):
    queues = [ANY_FLAVOR, *cluster_queue("p", 1, stopPolicy=policy), *cluster_queue("q", 1)]
    assert bool(causes([*nodes(a1x=1), *queues, *admitted(), *kueue_job("new", "q")])) == (policy != "Hold")


def test_failed_node_of_a_topology_is_a_condition():
    queues = [*queue()[:2], *cluster_queue("p", groups=resource_groups(acme=(1,)))]
    objects = [*nodes(a1x=1, a2x=1), *queues, *kueue_job("old", "p", on=["a1x"], flavor="acme"), *NEW]
    assert not causes(objects)
    objects[0]["status"] |= conditions(Ready=False)
    assert "node has failed" in causes(objects)


def compared(before, after):
    snapshot = snapshot_of([*CLUSTER, *before])
    result = ks.compare(snapshot, placements=ks.Cluster(snapshot_of([*CLUSTER, *after])), work_limit=1)
    assert ks.check(result.to_dict(), snapshot).holds
    return result


@pytest.mark.parametrize("n_running", [0, 1])
@pytest.mark.parametrize("priority", [-1, 9])
@pytest.mark.parametrize("n_left", [0, 1])
def test_dump_after_a_timeout_is_scored_as_inadmissible(n_running, priority, n_left):
    old = admitted(priority=priority, status=conditions(PodsReady=False))[: 1 + n_running]
    result = compared([*old, *NEW], [*admitted(status=EVICTED)[: 1 + n_left], *admitted("new")])
    given = result.given.plan
    assert (list(given.placed()), len(given.evictions)) == (["default/new-0"], n_running)
    assert (given.released_jobs, given.stats.admissible) == (("default/old",), False)
    assert "waitForPodsReady" in " ".join(str(result).partition("\n\n")[0].split())
    assert "new-0" in str(result.given)


def test_dump_of_pods_after_a_timeout_is_scored():
    assert len(compared([*UNREADY, *NEW], admitted("new")[1:]).given.evicted) == 1


def test_job_that_starts_and_times_out_between_the_dumps_counts_as_pending():
    result = compared([*kueue_job("old", "p"), *NEW], [*admitted(status=EVICTED), *admitted("new")])
    assert (list(result.given.plan.placed()), result.given.plan.stats.admissible) == (["default/new-0"], True)


def test_quota_of_a_workload_that_is_still_admitted_stays_in_use():
    with pytest.raises(ReplayFailure, match="quota"):
        compared([*UNREADY, *NEW], [*UNREADY, *admitted("new")])


def test_best_plan_cannot_release_quota():
    given = compared([*UNREADY, *NEW], [*admitted(status=EVICTED), *admitted("new")]).given.to_dict()
    assert not ks.check(given | {"scheduler": "optimal"}, snapshot_of([*CLUSTER, *UNREADY, *NEW])).holds
