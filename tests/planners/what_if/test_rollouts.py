"""A changed template starts a rollout, which completes or hangs.

Unless a test says otherwise, nodes have 4 CPUs and pods request 1.
"""

from typing import NamedTuple

import pytest
from support.builders.what_if import changed, cluster, meta, node, pod, workload
from support.runners.rendering import rendered

from kubestow.instances.manifests import snapshot_of
from kubestow.outcomes.assumptions import of_changes
from kubestow.planners.what_if.answer import what_if
from kubestow.planners.what_if.rollouts import with_rollouts
from kubestow.reports.rounds.what_if import what_if_report
from kubestow.solver.options import SolveOptions

CPU = "spec.template.spec.containers[0].resources.requests.cpu"
RESTART = "spec.template.metadata.annotations.restartedAt"


def deployment_cluster(node_cpus, *more, **spec):
    """Return a cluster of one node that runs the four pods of the Deployment `web`."""
    pods = [
        pod(f"web-old-{n}", "n1", "ReplicaSet/web-old", labels={"pod-template-hash": "old"}) for n in range(4)
    ]
    return cluster(
        node("n1", cpu=str(node_cpus)), workload("Deployment", "web", replicas=4, **spec), *pods, *more
    )


def rolling(surge, unavailable):
    return {"strategy": {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}}


def edited(snapshot, field=RESTART, value="now", kind="deploy"):
    """Return the scenario in which a field of the workload `web` is set. The default is a restart."""
    return changed(snapshot, {"set": f"{kind}/web", "field": field, "value": value})


class Outcome(NamedTuple):
    """How a rollout ends, with the numbers of updated and of ready pods."""

    completes: bool
    updated: int
    ready: int


def completes(*, updated, ready):
    return Outcome(True, updated, ready)


def hangs(*, updated, ready):
    return Outcome(False, updated, ready)


def outcome(snapshot, field=RESTART, value="now", kind="deploy"):
    """Edit the workload as `edited` does, and play the rollout that this starts."""
    _, [rollout] = with_rollouts(edited(snapshot, field, value, kind))
    assert bool(rollout.reason) != rollout.completes  # only a rollout that hangs has a reason
    return Outcome(rollout.completes, rollout.updated, rollout.ready)


def quota(**hard):
    return {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": meta("team"), "spec": {"hard": hard}}


@pytest.mark.parametrize(
    "node_cpus, strategy, change, expected",
    [
        pytest.param(
            5,
            rolling(surge=1, unavailable=0),
            (RESTART, "now"),
            completes(updated=4, ready=4),
            id="the surge pod fits",
        ),
        pytest.param(
            4,
            rolling(surge=1, unavailable=0),
            (CPU, "500m"),
            hangs(updated=0, ready=4),
            id="the surge pod does not fit",
        ),
        pytest.param(
            4,
            rolling(surge=0, unavailable=1),
            (CPU, "500m"),
            completes(updated=4, ready=4),
            id="an old pod makes way first",
        ),
        pytest.param(
            4, {}, (CPU, "500m"), completes(updated=4, ready=4), id="the default limits let one old pod go"
        ),
        pytest.param(4, {}, (CPU, "9"), hangs(updated=0, ready=3), id="no new pod fits"),
        pytest.param(
            4,
            rolling(surge="10%", unavailable="10%"),
            (CPU, "500m"),
            hangs(updated=0, ready=4),
            id="10% rounds to one surge pod and none unavailable",
        ),
        pytest.param(
            7,
            rolling(surge=1, unavailable=0),
            (CPU, "2"),
            hangs(updated=2, ready=4),
            id="the third new pod does not fit",
        ),
        pytest.param(
            4,
            {"strategy": {"type": "Recreate"}},
            (CPU, "2"),
            hangs(updated=2, ready=2),
            id="Recreate removes all old pods, and two new ones fit",
        ),
    ],
)
def test_a_deployment_rolls_within_its_limits(node_cpus, strategy, change, expected):
    assert outcome(deployment_cluster(node_cpus, **strategy), *change) == expected


@pytest.mark.parametrize("cpu, limit", [("500m", 1), ("9", None)])
def test_a_hung_rollout_names_a_limit_with_which_it_completes(cpu, limit):
    _, [rollout] = with_rollouts(edited(deployment_cluster(4, **rolling(surge=1, unavailable=0)), CPU, cpu))
    assert not rollout.completes
    assert rollout.remedy.partition(",")[0] == (f"maxSurge 0 and maxUnavailable {limit}" if limit else "")
    assert outcome(deployment_cluster(4, **rolling(surge=0, unavailable=1)), CPU, cpu).completes == bool(
        limit
    )


def test_a_quota_stops_the_surge_pod():
    _, [rollout] = with_rollouts(
        edited(deployment_cluster(8, quota(pods="4"), **rolling(surge=1, unavailable=0)))
    )
    assert "ResourceQuota shop/team: pods is limited to 4" in rollout.reason
    assert outcome(deployment_cluster(8, quota(pods="5"), **rolling(surge=1, unavailable=0))) == completes(
        updated=4, ready=4
    )


def test_a_pending_pod_takes_the_freed_capacity():
    other = pod("other", priority=5, preemptionPolicy="Never")
    snapshot = deployment_cluster(4, other, **rolling(surge=0, unavailable=1))
    assert outcome(snapshot) == hangs(updated=0, ready=3)


def test_a_surge_pod_preempts():
    snapshot = deployment_cluster(5, pod("low", "n1", priority=-5), **rolling(surge=1, unavailable=0))
    assert outcome(snapshot) == completes(updated=4, ready=4)


def test_a_paused_deployment_keeps_its_pods():
    scenario = edited(deployment_cluster(4, paused=True), CPU, "9")
    assert with_rollouts(scenario) == (scenario, ())


@pytest.mark.parametrize(
    "partition, cpu, expected, recreated",
    [
        pytest.param(0, "2", hangs(updated=1, ready=2), [1, 2], id="the second larger pod does not fit"),
        pytest.param(2, "2", completes(updated=1, ready=3), [2], id="only the last pod is updated"),
        pytest.param(0, "500m", completes(updated=3, ready=3), [0, 1, 2], id="smaller pods all fit"),
    ],
)
def test_a_stateful_set_rolls_from_its_last_pod_to_its_partition(partition, cpu, expected, recreated):
    item = workload(
        "StatefulSet", "web", replicas=3, updateStrategy={"rollingUpdate": {"partition": partition}}
    )
    snapshot = cluster(node("n1"), item, *(pod(f"web-{n}", "n1", "StatefulSet/web") for n in range(3)))
    assert outcome(snapshot, CPU, cpu, "sts") == expected
    after, _ = with_rollouts(edited(snapshot, CPU, cpu, "sts"))
    assert list(after.recreated) == [f"shop/web-{n}" for n in recreated]


@pytest.mark.parametrize(
    "limits, cpu, expected",
    [
        pytest.param({}, "4", completes(updated=3, ready=3), id="each new pod fills its node"),
        pytest.param({}, "5", hangs(updated=0, ready=2), id="the first new pod does not fit"),
        pytest.param(
            {"maxSurge": 1, "maxUnavailable": 0},
            "4",
            hangs(updated=0, ready=3),
            id="no surge pod fits beside an old one",
        ),
    ],
)
def test_a_daemon_set_rolls_node_by_node(limits, cpu, expected):
    names = ["n1", "n2", "n3"]
    item = workload("DaemonSet", "web", updateStrategy={"rollingUpdate": limits})
    snapshot = cluster(*map(node, names), item, *(pod(f"web-{n}", n, "DaemonSet/web") for n in names))
    assert outcome(snapshot, CPU, cpu, "ds") == expected


@pytest.mark.parametrize("surge_nodes", [["n2"], ["n1", "n2", "n3"]])
@pytest.mark.parametrize(
    "cpu, expected", [("4", completes(updated=3, ready=3)), ("5", hangs(updated=0, ready=2))]
)
def test_a_stuck_daemon_set_resumes_once_surging_is_turned_off(surge_nodes, cpu, expected):
    names = ["n1", "n2", "n3"]
    limits = {"maxSurge": len(surge_nodes), "maxUnavailable": 0}
    item = workload("DaemonSet", "web", cpu, updateStrategy={"rollingUpdate": limits})
    pods = [pod(f"old-{n}", n, "DaemonSet/web", labels={"controller-revision-hash": "1"}) for n in names]
    for name in surge_nodes:
        pods.append(pod(f"new-{name}", "", "DaemonSet/web", cpu, labels={"controller-revision-hash": "2"}))
        term = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [name]}]}
        required = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}
        pods[-1]["spec"]["affinity"] = {"nodeAffinity": required}
    snapshot = cluster(*map(node, names), item, *pods)
    without_surge = {"maxSurge": 0, "maxUnavailable": 1}
    assert outcome(snapshot, "spec.updateStrategy.rollingUpdate", without_surge, "ds") == expected


def revision(number, cpu, *node_names):
    """Return a ReplicaSet of the Deployment `web`, and a pod for each node name; "" gives a pending pod."""
    item = workload("ReplicaSet", f"web-{number}", cpu, owner="Deployment/web", replicas=len(node_names))
    item["metadata"]["annotations"] = {"deployment.kubernetes.io/revision": str(number)}
    pods = (
        pod(f"web-{number}-{n}", node_name, f"ReplicaSet/web-{number}", cpu)
        for n, node_name in enumerate(node_names)
    )
    return item, *pods


OLD_REPLICA_SET, *OLD_PODS = revision(1, "1", "n1", "n1")


@pytest.mark.parametrize(
    "cpu, revisions, expected, removed",
    [
        pytest.param("9", [OLD_REPLICA_SET, *OLD_PODS], hangs(updated=0, ready=2), [], id="no new pod fits"),
        pytest.param(
            "500m",
            [OLD_REPLICA_SET, *OLD_PODS],
            completes(updated=2, ready=2),
            ["1-0", "1-1"],
            id="both old pods are replaced",
        ),
        pytest.param(
            "500m",
            OLD_PODS,
            completes(updated=2, ready=2),
            ["1-0", "1-1"],
            id="the old ReplicaSet is not in the input",
        ),
        pytest.param(
            "2",
            (*revision(1, "1", "n1"), *revision(2, "2", "n1")),
            hangs(updated=1, ready=2),
            [],
            id="the second pod of the current revision does not fit",
        ),
        pytest.param(
            "1",
            (*revision(1, "1", "n1"), *revision(2, "1", "n1")),
            completes(updated=2, ready=2),
            ["1-0"],
            id="of two equal revisions the later is current",
        ),
        pytest.param(
            "1",
            (*revision(1, "1", "n1"), *revision(2, "2", "n1")),
            completes(updated=2, ready=2),
            ["2-0"],
            id="the template matches the earlier revision",
        ),
    ],
)
def test_unpausing_replaces_the_outdated_pods(cpu, revisions, expected, removed):
    snapshot = cluster(node("n1"), workload("Deployment", "web", cpu, replicas=2, paused=True), *revisions)
    assert outcome(snapshot, "spec.paused", False) == expected
    after, _ = with_rollouts(edited(snapshot, "spec.paused", False))
    assert sorted(after.removed) == [f"shop/web-{name}" for name in removed]


def test_unpausing_current_deployment_notes_no_rollout():
    scenario = edited(deployment_cluster(4, paused=True), "spec.paused", False)
    _, rollouts = with_rollouts(scenario)
    assert rollouts == ()
    assert "no rollout is played" in scenario.notes[0]


def test_a_template_that_is_edited_before_unpausing_rolls_out():
    edits = [
        {"set": "deploy/web", "field": f, "value": v} for f, v in ((RESTART, "now"), ("spec.paused", False))
    ]
    scenario = changed(deployment_cluster(5, paused=True), *edits)
    _, [rollout] = with_rollouts(scenario)
    assert (scenario.notes, rollout.updated) == ((), 4)


@pytest.mark.parametrize(
    "unavailable, expected", [(1, completes(updated=2, ready=2)), (0, hangs(updated=0, ready=2))]
)
def test_new_limits_resume_a_rollout_that_hangs(unavailable, expected):
    """Two old pods fill the node and the surge pod is pending. Only an unavailable pod frees capacity."""
    item = workload("Deployment", "web", "900m", replicas=2, **rolling(surge=1, unavailable=0))
    snapshot = cluster(node("n1", cpu="2"), item, *revision(1, "1", "n1", "n1"), *revision(2, "900m", ""))
    assert (
        outcome(snapshot, "spec.strategy", rolling(surge=2, unavailable=unavailable)["strategy"]) == expected
    )


def test_new_limits_start_no_rollout():
    scenario = edited(deployment_cluster(4), "spec.strategy.rollingUpdate.maxSurge", 3)
    assert (scenario.rollouts, scenario.notes) == ({}, ())


def canary(cpu, ready=True, **spec):
    """Return a cluster with a StatefulSet of three pods. Only the last, of size `cpu`, is up to date."""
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
        pytest.param(canary("1"), 0, completes(updated=3, ready=3), [0, 1], id="both old pods are replaced"),
        pytest.param(
            canary("1"), 1, completes(updated=2, ready=3), [1], id="the pod below the partition stays"
        ),
        pytest.param(canary("2"), 0, hangs(updated=1, ready=2), [1], id="a second larger pod does not fit"),
        pytest.param(
            canary("1", ready=False),
            0,
            hangs(updated=0, ready=2),
            [],
            id="an unready canary stops the rollout",
        ),
        pytest.param(
            canary("1", ready=False, podManagementPolicy="Parallel"),
            0,
            hangs(updated=0, ready=2),
            [],
            id="an unready canary stops a parallel set too",
        ),
    ],
)
def test_lowering_a_partition_replaces_the_outdated_pods(snapshot, partition, expected, recreated):
    change = "spec.updateStrategy.rollingUpdate.partition", partition, "sts"
    assert outcome(snapshot, *change) == expected
    after, _ = with_rollouts(edited(snapshot, *change))
    assert list(after.recreated) == [f"shop/web-{n}" for n in recreated]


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
    snapshot = deployment_cluster(4)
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


@pytest.mark.parametrize("max_pods, created", [(2, 0), (3, 1)])
def test_expand_creates_the_surge_pod_of_a_rollout_if_the_quota_allows_it(max_pods, created):
    old_set, *running = revision(1, "1", "n1", "n1")
    new_set, _missing_pod = revision(2, "1", "")
    deployment = workload("Deployment", "web", replicas=2)
    objects = [node("n1"), deployment, old_set, new_set, *running, quota(pods=str(max_pods))]
    assert len(snapshot_of(objects, expand=True).pods) == len(running) + created


def test_a_stateful_set_updates_no_pod_while_a_quota_rejects_a_missing_one():
    item = workload("StatefulSet", "web", replicas=2)
    snapshot = cluster(node("n1"), item, pod("web-0", "n1", "StatefulSet/web"), quota(pods="1"))
    assert outcome(snapshot, kind="sts") == hangs(updated=0, ready=1)


def on_one_disk(*more, source=None, **spec):
    """Return two nodes, and a Deployment whose one pod holds a ReadWriteOnce volume on the first."""
    storage = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    claim = {
        "apiVersion": "v1", "kind": "PersistentVolumeClaim", "status": {"phase": "Bound"},
        "metadata": meta("data", annotations={"pv.kubernetes.io/bind-completed": "yes"}),
        "spec": {**storage, "volumeName": "disk", "resources": {"requests": {"storage": "1Gi"}}},
    }  # fmt: skip
    source = source or {"csi": {"driver": "disk.example.com", "volumeHandle": "disk"}}
    volume = {
        "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "disk"},
        "spec": {**storage, **source, "capacity": {"storage": "1Gi"}},
    }  # fmt: skip
    mount = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    old = pod("web-old-0", "n1", "ReplicaSet/web-old", labels={"pod-template-hash": "old"}, **mount)
    deployment = workload("Deployment", "web", template=mount, replicas=1, **spec)
    return cluster(node("n1"), node("n2"), claim, volume, deployment, old, *more)


MOUNT_ONLY = {
    "apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {"name": "disk.example.com"},
    "spec": {"attachRequired": False},
}  # fmt: skip


@pytest.mark.parametrize(
    "more, settings, may_hang",
    [
        ((), {}, True),
        ((), {"strategy": {"type": "Recreate"}}, False),
        ((pod("filler", "n2", cpu="4"),), {}, False),
        ((), rolling(0, 1), False),
        ((MOUNT_ONLY,), {}, False),
        ((), {"source": {"nfs": {"server": "files", "path": "/"}}}, False),
    ],
)
def test_surge_pod_that_may_land_away_from_its_volume_is_a_condition(more, settings, may_hang):
    snapshot = on_one_disk(*more, **settings)
    answer = what_if(snapshot, [edited(snapshot)], SolveOptions(workers=1))
    [rollout] = answer.scenarios[0].rollouts
    assert rollout.completes
    assert ("Multi-Attach" in rollout.risk) == may_hang
    assert any("ReadWriteOnce" in item.cause for item in answer.conditions) == may_hang


def test_surge_pod_that_must_land_away_from_its_volume_hangs():
    _, [rollout] = with_rollouts(edited(on_one_disk(pod("filler", "n1", cpu="3"))))
    assert (rollout.completes, rollout.updated, rollout.ready) == (False, 0, 1)
    assert "shop/web-old-0 holds the ReadWriteOnce volume of shop/data on n1" in rollout.reason
    assert "maxSurge 0" in rollout.remedy
