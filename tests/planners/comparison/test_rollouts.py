"""A changed template starts a rollout, which completes or hangs."""

import pytest
from support.builders.what_if import changed, cluster, meta, node, pod, workload
from support.runners.rendering import rendered

from kubestow.instances.manifests import snapshot_of
from kubestow.planners.assumptions import of_changes
from kubestow.planners.comparison.rollouts import with_rollouts
from kubestow.planners.comparison.what_if import what_if
from kubestow.reports.rounds.what_if import what_if_report
from kubestow.solver.api import SolveOptions

CPU = "spec.template.spec.containers[0].resources.requests.cpu"
RESTART = "spec.template.metadata.annotations.restartedAt"


def deployment(cores, *more, replicas=4, **spec):
    pods = [
        pod(f"web-old-{n}", "n1", "ReplicaSet/web-old", labels={"pod-template-hash": "old"}) for n in range(4)
    ]
    return cluster(
        node("n1", cpu=str(cores)), workload("Deployment", "web", replicas=replicas, **spec), *pods, *more
    )


def rolling(surge, unavailable):
    return {"strategy": {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}}


def edited(snapshot, field=RESTART, value="now", kind="deploy"):
    return changed(snapshot, {"set": f"{kind}/web", "field": field, "value": value})


def outcome(*arguments, **options):
    [rollout] = with_rollouts(edited(*arguments, **options))[1]
    assert bool(rollout.reason) != rollout.completes
    return rollout.completes, rollout.updated, rollout.ready


def quota(**hard):
    return {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": meta("team"), "spec": {"hard": hard}}


@pytest.mark.parametrize(
    "cores, strategy, cpu, expected",
    [
        (5, rolling(1, 0), "1000m", (True, 4, 4)),
        (4, rolling(1, 0), "500m", (False, 0, 4)),
        (4, rolling(0, 1), "500m", (True, 4, 4)),
        (4, {}, "500m", (True, 4, 4)),
        (4, {}, "9", (False, 0, 3)),
        (4, rolling("10%", "10%"), "500m", (False, 0, 4)),
        (7, rolling(1, 0), "2", (False, 2, 4)),
        (4, {"strategy": {"type": "Recreate"}}, "2", (False, 2, 2)),
    ],
)
def test_a_deployment_rolls_within_its_limits(cores, strategy, cpu, expected):
    change = (RESTART, "now") if cpu == "1000m" else (CPU, cpu)
    assert outcome(deployment(cores, **strategy), *change) == expected


def test_a_quota_stops_the_surge_pod():
    [rollout] = with_rollouts(edited(deployment(8, quota(pods="4"), **rolling(1, 0))))[1]
    assert "ResourceQuota shop/team: pods is limited to 4" in rollout.reason
    assert outcome(deployment(8, quota(pods="5"), **rolling(1, 0))) == (True, 4, 4)


def test_a_pending_pod_takes_the_freed_capacity():
    assert outcome(deployment(4, pod("other", priority=5, preemptionPolicy="Never"), **rolling(0, 1))) == (
        False,
        0,
        3,
    )


def test_a_surge_pod_preempts():
    snapshot = deployment(5, pod("low", "n1", priority=-5), **rolling(1, 0))
    assert outcome(snapshot) == (True, 4, 4)


def test_a_paused_deployment_keeps_its_pods():
    scenario = edited(deployment(4, paused=True), CPU, "9")
    assert with_rollouts(scenario) == (scenario, ())


@pytest.mark.parametrize(
    "partition, cpu, expected, recreated",
    [(0, "2", (False, 1, 2), [1, 2]), (2, "2", (True, 1, 3), [2]), (0, "500m", (True, 3, 3), [0, 1, 2])],
)
def test_a_stateful_set_rolls_from_its_last_pod_to_its_partition(partition, cpu, expected, recreated):
    item = workload(
        "StatefulSet", "web", replicas=3, updateStrategy={"rollingUpdate": {"partition": partition}}
    )
    snapshot = cluster(node("n1"), item, *(pod(f"web-{n}", "n1", "StatefulSet/web") for n in range(3)))
    assert outcome(snapshot, CPU, cpu, "sts") == expected
    assert list(with_rollouts(edited(snapshot, CPU, cpu, "sts"))[0].recreated) == [
        f"shop/web-{n}" for n in recreated
    ]


@pytest.mark.parametrize(
    "limits, cpu, expected",
    [
        ({}, "4", (True, 3, 3)),
        ({}, "5", (False, 0, 2)),
        ({"maxSurge": 1, "maxUnavailable": 0}, "4", (False, 0, 3)),
    ],
)
def test_a_daemon_set_rolls_node_by_node(limits, cpu, expected):
    names = ["n1", "n2", "n3"]
    item = workload("DaemonSet", "web", updateStrategy={"rollingUpdate": limits})
    snapshot = cluster(*map(node, names), item, *(pod(f"web-{n}", n, "DaemonSet/web") for n in names))
    assert outcome(snapshot, CPU, cpu, "ds") == expected


def revision(number, cpu, *node_names):
    """Return a ReplicaSet of the Deployment `web`, and its pods."""
    item = workload("ReplicaSet", f"web-{number}", cpu, owner="Deployment/web", replicas=len(node_names))
    item["metadata"]["annotations"] = {"deployment.kubernetes.io/revision": str(number)}
    pods = (
        pod(f"web-{number}-{n}", node_name, f"ReplicaSet/web-{number}", cpu)
        for n, node_name in enumerate(node_names)
    )
    return item, *pods


@pytest.mark.parametrize(
    "cpu, revisions, expected, removed",
    [
        ("9", revision(1, "1", "n1", "n1"), (False, 0, 2), []),
        ("500m", revision(1, "1", "n1", "n1"), (True, 2, 2), ["1-0", "1-1"]),
        ("500m", revision(1, "1", "n1", "n1")[1:], (True, 2, 2), ["1-0", "1-1"]),
        ("2", (*revision(1, "1", "n1"), *revision(2, "2", "n1")), (False, 1, 2), []),
        ("1", (*revision(1, "1", "n1"), *revision(2, "1", "n1")), (True, 2, 2), ["1-0"]),
        ("1", (*revision(1, "1", "n1"), *revision(2, "2", "n1")), (True, 2, 2), ["2-0"]),
    ],
)
def test_unpausing_replaces_the_outdated_pods(cpu, revisions, expected, removed):
    snapshot = cluster(node("n1"), workload("Deployment", "web", cpu, replicas=2, paused=True), *revisions)
    assert outcome(snapshot, "spec.paused", False) == expected
    after, _ = with_rollouts(edited(snapshot, "spec.paused", False))
    assert sorted(after.removed) == [f"shop/web-{name}" for name in removed]


def test_unpausing_current_deployment_notes_no_rollout():
    scenario = edited(deployment(4, paused=True), "spec.paused", False)
    assert with_rollouts(scenario)[1] == ()
    assert "no rollout is played" in scenario.notes[0]


def test_a_template_that_is_edited_before_unpausing_rolls_out():
    edits = [
        {"set": "deploy/web", "field": f, "value": v} for f, v in ((RESTART, "now"), ("spec.paused", False))
    ]
    scenario = changed(deployment(5, paused=True), *edits)
    assert (scenario.notes, with_rollouts(scenario)[1][0].updated) == ((), 4)


@pytest.mark.parametrize("unavailable, expected", [(1, (True, 2, 2)), (0, (False, 0, 2))])
def test_new_limits_resume_a_rollout_that_hangs(unavailable, expected):
    item = workload("Deployment", "web", "900m", replicas=2, **rolling(1, 0))
    snapshot = cluster(node("n1", cpu="2"), item, *revision(1, "1", "n1", "n1"), *revision(2, "900m", ""))
    assert outcome(snapshot, "spec.strategy", rolling(2, unavailable)["strategy"]) == expected


def test_new_limits_start_no_rollout():
    scenario = edited(deployment(4), "spec.strategy.rollingUpdate.maxSurge", 3)
    assert (scenario.rollouts, scenario.notes) == ({}, ())


def canary(cpu, ready=True, **spec):
    """Return a StatefulSet of which only the last pod is up to date."""
    strategy = {"rollingUpdate": {"partition": 2}}
    pods = [
        pod(f"web-{n}", "n1", "StatefulSet/web", size, labels={"controller-revision-hash": name})
        for n, (size, name) in enumerate([("1", "old"), ("1", "old"), (cpu, "new")])
    ]
    pods[2]["status"]["conditions"] = [{"type": "Ready", "status": str(ready)}]
    item = workload("StatefulSet", "web", cpu, replicas=3, updateStrategy=strategy, **spec)
    return cluster(node("n1"), item, *pods)


@pytest.mark.parametrize(
    "snapshot, partition, expected, recreated",
    [
        (canary("1"), 0, (True, 3, 3), [0, 1]),
        (canary("1"), 1, (True, 2, 3), [1]),
        (canary("2"), 0, (False, 1, 2), [1]),
        (canary("1", ready=False), 0, (False, 0, 2), []),
        (canary("1", ready=False, podManagementPolicy="Parallel"), 0, (False, 0, 2), []),
    ],
)
def test_lowering_a_partition_replaces_the_outdated_pods(snapshot, partition, expected, recreated):
    change = "spec.updateStrategy.rollingUpdate.partition", partition, "sts"
    assert outcome(snapshot, *change) == expected
    assert list(with_rollouts(edited(snapshot, *change))[0].recreated) == [f"shop/web-{n}" for n in recreated]


def test_raising_partition_starts_no_rollout():
    assert not edited(canary("1"), "spec.updateStrategy.rollingUpdate.partition", 3, "sts").rollouts


@pytest.mark.parametrize("kind, short", [("StatefulSet", "sts"), ("DaemonSet", "ds")])
def test_leaving_on_delete_replaces_the_outdated_pods(kind, short):
    item = workload(kind, "web", "2", updateStrategy={"type": "OnDelete"})
    item["spec"] |= {"replicas": 2} if short == "sts" else {}
    pods = pod("web-0", "n1", f"{kind}/web"), pod("web-1", "n2", f"{kind}/web", "2")
    scenario = edited(
        cluster(node("n1"), node("n2"), item, *pods), "spec.updateStrategy.type", "RollingUpdate", short
    )
    after, [rollout] = with_rollouts(scenario)
    assert (rollout.completes, rollout.updated, [*after.removed, *after.recreated]) == (
        True,
        2,
        ["shop/web-0"],
    )


def test_only_added_replicas_are_assumed_to_be_created_at_once():
    def assumed(*changes):
        scenario, _ = with_rollouts(changed(canary("1"), *changes))
        return any("created at once" in text for text in of_changes(canary("1"), scenario))

    restart = {"set": "sts/web", "field": RESTART, "value": "now"}
    assert (assumed(restart), assumed(restart, {"scale": "sts/web", "replicas": 5})) == (False, True)


def test_the_answer_shows_where_a_rollout_hangs():
    snapshot = deployment(4)
    answer = what_if(snapshot, [edited(snapshot, CPU, "9")], SolveOptions(workers=1))
    [scenario] = answer.scenarios
    assert (len(scenario.removed), len(scenario.after.optimal.unschedulable)) == (1, 2)
    text = rendered(what_if_report(answer))
    assert "the rollout of Deployment shop/web hangs" in text
    assert "hangs with 0 of 4 pods updated and 3 ready" in text
    assert "Insufficient cpu" in text


def test_pods_that_restart_on_their_nodes_are_affected():
    pods = (pod(f"web-{n}", "n1", "StatefulSet/web") for n in range(2))
    snapshot = cluster(node("n1"), workload("StatefulSet", "web", replicas=2), *pods)
    answer = what_if(snapshot, [edited(snapshot, kind="sts")], SolveOptions(workers=1))
    text = rendered(what_if_report(answer))
    assert "after the change: 2 pods recreated in place" in text
    assert "Nothing changes" not in text


@pytest.mark.parametrize("pods, created", [("2", 0), ("3", 1)])
def test_expand_creates_the_surge_pod_of_a_rollout(pods, created):
    sets = [workload("ReplicaSet", f"web-{n}", owner="Deployment/web", replicas=3 - n) for n in (1, 2)]
    for revision, item in enumerate(sets, 1):
        item["metadata"]["annotations"] = {"deployment.kubernetes.io/revision": str(revision)}
    running = [pod(f"old-{n}", "n1", "ReplicaSet/web-1") for n in range(2)]
    objects = [node("n1"), workload("Deployment", "web", replicas=2), *sets, *running, quota(pods=pods)]
    assert len(snapshot_of(objects, expand=True).pods) == 2 + created
