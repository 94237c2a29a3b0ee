"""Unknown fields, values, kinds and releases make the answers that they could change conditional."""

import pytest
from support.builders.ecosystem import (
    job,
    kueue,
    nodes,
    obj,
    placed_count,
    pods,
    quota_queue,
    with_saved_copies,
)
from support.builders.lifecycle import cluster, manifest, quota, replicas, with_metadata
from support.builders.what_if import budget, node, pod, priority_class, workload

import kubestow as ks
from kubestow.api.notes import conditions_on
from kubestow.models.conditions import deletion_conditions
from kubestow.models.ecosystem.rules import UnmodelledRules
from kubestow.models.errors import InputError

NODES = [node("a"), node("b")]
CLAIM = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}


def stored(item, **fields):
    return {**item, **fields, "metadata": {**item["metadata"], "uid": item["metadata"]["name"]}}


def causes(answer):
    return [item.cause.removeprefix("not modelled: ") for item in answer]


def pending_causes(*objects):
    """Return the causes on the pending pods; each saved copy must have as many."""
    copies = [causes(conditions_on(cluster(*copy))) for copy in with_saved_copies([*NODES, *objects])]
    assert len(set(map(len, copies))) == 1
    return copies[0]


def drain_causes(*objects):
    snapshot = cluster(*NODES, *replicas("ab"), *objects)
    return causes(ks.drain(snapshot, ["a"], workers=1).answer.conditions)


def test_unknown_field_of_a_budget_affects_only_evictions_of_its_pods():
    keep = stored(budget(maxUnavailable=1, domainCeiling=1))
    assert drain_causes(keep) == ["the PodDisruptionBudget field spec.domainCeiling"]
    assert drain_causes(stored(budget(selector={"matchLabels": {"app": "other"}}, domainCeiling=1))) == []
    assert pending_causes(keep, pod("new")) == []


@pytest.mark.parametrize("item", [quota({}, ceiling=1), manifest("LimitRange", "team", spec={"ceiling": 1})])
def test_unknown_field_of_an_admission_policy_affects_only_pods_that_are_yet_to_be_admitted(item):
    expected = [f"the {item['kind']} field spec.ceiling"]
    assert drain_causes(stored(item)) == pending_causes(stored(item), pod("new")) == expected
    assert pending_causes(stored(item), stored(pod("new"))) == []


@pytest.mark.parametrize(
    "item, spec",
    [
        (priority_class("high", 10), {"priorityClassName": "high"}),
        (manifest("RuntimeClass", "vm", handler="vm"), {"runtimeClassName": "vm"}),
        (manifest("StorageClass", "fast", provisioner="disk.example.com"), CLAIM),
    ],
)
def test_unknown_field_of_a_class_affects_only_the_pods_that_use_it(item, spec):
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    objects = [
        stored(item, ceiling=1),
        manifest("PersistentVolumeClaim", "data", spec=claim | {"storageClassName": "fast"}),
    ]
    cause = f"the {item['kind']} field ceiling"
    assert cause in pending_causes(*objects, pod("new", **spec))
    assert cause not in pending_causes(*objects, pod("new"))


@pytest.mark.parametrize(
    "spec, path",
    [
        ({"preemptionPolicy": "Novel"}, "preemptionPolicy"),
        ({"restartPolicy": "Novel"}, "restartPolicy"),
        ({"tolerations": [{"key": "a", "operator": "Novel"}]}, "tolerations.operator"),
        (
            {"topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "a", "whenUnsatisfiable": "Novel"}]},
            "topologySpreadConstraints.whenUnsatisfiable",
        ),
    ],
)
def test_unknown_value_is_a_condition_if_stored_and_otherwise_an_error(spec, path):
    pods = [stored(pod(name, **spec)) for name in "xy"]
    assert pending_causes(*pods) == [f"the value Novel of the Pod field spec.{path}"]
    assert len(conditions_on(cluster(*NODES, *pods))[0].pods) == 2
    with pytest.raises(InputError, match="Novel"):
        cluster(pod("new", **spec))


def test_unknown_value_of_a_budget_or_taint_is_a_condition():
    keep = stored(budget(maxUnavailable=1, unhealthyPodEvictionPolicy="Novel"))
    assert drain_causes(keep) == [
        "the value Novel of the PodDisruptionBudget field spec.unhealthyPodEvictionPolicy"
    ]
    tainted = stored(node("c", taints=[{"key": "a", "effect": "Novel"}]))
    assert pending_causes(tainted, pod("new")) == ["the value Novel of the Node field spec.taints.effect"]


@pytest.mark.parametrize(
    "version, kind, is_condition",
    [
        ("scheduling.k8s.io/v1alpha1", "Reservation", True),
        ("scheduling.koordinator.sh/v1alpha1", "Reservation", True),
        ("compute.cnrm.cloud.google.com/v1", "Reservation", False),
        ("rabbitmq.com/v1beta1", "Queue", False),
        ("example.com/v1", "TrainJob", False),
        ("resource.k8s.io/v1", "DeviceQuota", False),  # the pod has no ResourceClaim
        ("snapshot.storage.k8s.io/v1", "VolumeSnapshot", False),
        ("networking.k8s.io/v1", "Ingress", False),
    ],
)
def test_unknown_kind_is_recognised_by_its_api_group(version, kind, is_condition):
    assert pending_causes(obj(version, kind, "acme"), pod("new")) == [f"{kind} objects"] * is_condition


def test_unknown_kind_in_the_policy_group_affects_evictions():
    assert drain_causes(obj("policy/v2", "EvictionWindow", "night")) == ["EvictionWindow objects"]


def test_fields_of_the_newest_release_are_quiet():
    assert pending_causes(stored(pod("new", volumes=[{"name": "a", "emptyDir": {"mode": 511}}]))) == []


@pytest.mark.parametrize("version, is_newer", [("v1.38.2", False), ("v1.39.0-gke.1", True)])
def test_newer_kubernetes_is_a_condition_even_without_pending_pods(version, is_newer):
    newest = node("c")
    newest["status"]["nodeInfo"] = {"kubeletVersion": version}
    assert pending_causes(newest) == ["what has changed since Kubernetes 1.38, in 1.39"] * is_newer


def kueue_controller(tag):
    item = workload("Deployment", "kueue", replicas=0)
    item["spec"]["template"]["spec"]["containers"][0]["image"] = f"example.com/kueue/kueue:{tag}"
    return item


@pytest.mark.parametrize("tag, is_newer", [("v0.20.3", False), ("v0.21.0@sha256:0a", True), ("main", False)])
def test_newer_project_is_a_condition_on_its_pods(tag, is_newer):
    queued = job(1, {})
    snapshot = cluster(*NODES, *quota_queue(4), queued, pod("other"), kueue_controller(tag))
    conditions = conditions_on(snapshot)
    assert causes(conditions) == ["kueue 0.21, which is newer than the support tables"] * is_newer
    assert conditions_on(ks.Cluster(snapshot).assuming_harmless("kueue").snapshot) == ()
    assert all("shop/other" not in item.pods for item in conditions)


@pytest.mark.parametrize(
    "tag, winner, conditions", [("v0.20.0", "plain", 0), ("v0.19.0", "urgent", 0), ("main", "plain", 1)]
)
def test_default_workload_priority_class_applies_from_its_release(tag, winner, conditions):
    urgent = with_metadata(job(1, {}), "labels", {"kueue.x-k8s.io/priority-class": "urgent"})
    jobs = [job(1, {}), urgent]
    jobs[0]["metadata"]["name"], urgent["metadata"]["name"] = "plain", "urgent"
    classes = [
        kueue("WorkloadPriorityClass", name) | {"value": value}
        for name, value in (("default", 9), ("urgent", 5))
    ]
    result = ks.solve(cluster(*NODES, *quota_queue(1), *classes, *jobs, kueue_controller(tag)), workers=1)
    assert [winner in key for key in result.plan.placed()] == [True]
    assert len(result.conditions) == conditions


@pytest.mark.parametrize(
    "group, kind, affects_new_pods",
    [
        ("policy.kruise.io", "PodUnavailableBudget", False),
        ("rollout-operator.grafana.com", "ZoneAwarePodDisruptionBudget", False),
        ("apps.kruise.io", "WorkloadSpread", True),
        ("apps.kruise.io", "PersistentPodState", True),
    ],
)
def test_object_of_a_known_webhook_affects_its_own_namespace(group, kind, affects_new_pods):
    here, elsewhere = (obj(f"{group}/v1", kind, "x", {"namespace": name}) for name in ("shop", "other"))
    assert drain_causes(elsewhere, here) == [f"{kind} objects"]
    assert drain_causes(elsewhere) == drain_causes(obj("example.com/v1", kind, "x")) == []
    assert pending_causes(here, pod("new")) == [f"{kind} objects"] * affects_new_pods
    assert pending_causes(elsewhere, pod("new")) == []


@pytest.mark.parametrize("key", ["pub.kruise.io/related-pub", "apps.kruise.io/matched-workloadspread"])
def test_mark_of_a_known_webhook_affects_only_deletions(key):
    marked = with_metadata(pod("marked", "a", "ReplicaSet/web"), "annotations", {key: "x"})
    for copy in with_saved_copies([*NODES, marked]):
        snapshot = cluster(*copy)
        assert causes(deletion_conditions(snapshot, snapshot.pods)) == [key]
    assert pending_causes(with_metadata(pod("new"), "annotations", {key: "x"})) == []


@pytest.mark.parametrize(
    "kind, field, value, is_condition",
    [
        ("Job", "activeDeadlineSeconds", 60, True),
        ("Job", "successPolicy", {"rules": [{"succeededCount": 1}]}, True),
        ("StatefulSet", "persistentVolumeClaimRetentionPolicy", {"whenScaled": "Delete"}, True),
        (
            "StatefulSet",
            "persistentVolumeClaimRetentionPolicy",
            {"whenDeleted": "Retain", "whenScaled": "Retain"},
            False,
        ),
    ],
)
def test_field_that_acts_over_time_affects_only_simulations(kind, field, value, is_condition):
    for copy in with_saved_copies([*NODES, stored(workload(kind, "web", **{field: value}))]):
        rules = UnmodelledRules(cluster(*copy))
        assert rules.all_names(["evictions"]) == []
        assert rules.all_names(["simulations"]) == [f"{kind}.spec.{field}"] * is_condition


def test_expanding_a_replicated_kind_that_is_not_read_is_conditional():
    clones = workload("Deployment", "web") | {"apiVersion": "apps.kruise.io/v1alpha1", "kind": "CloneSet"}
    clones["metadata"].pop("uid", None)
    assert causes(conditions_on(cluster(*NODES, clones))) == []
    expected = ["the pods of CloneSet shop/web; add a WorkloadKind"]
    for item in (clones, stored(clones)):
        assert causes(conditions_on(cluster(*NODES, item, expand=True))) == expected
    namesake = clones | {"apiVersion": "example.com/v1"}
    known = workload("Deployment", "api")
    assert causes(conditions_on(cluster(*NODES, namesake, known, expand=True))) == []
    alone = conditions_on(cluster(*NODES, namesake, expand=True))
    assert causes(alone) == ["the pods that CloneSet shop/web may create"]


@pytest.mark.parametrize(
    "spec, taints, n_conditions",
    [
        ({"os": {"name": "linux"}}, [], 1),
        ({"os": {"name": "windows"}}, [], 0),
        ({"os": {"name": "linux"}, "nodeSelector": {"kubernetes.io/os": "linux"}}, [], 0),
        ({"os": {"name": "linux"}}, [{"key": "os", "effect": "NoSchedule"}], 0),
    ],
)
def test_operating_system_is_a_condition_if_an_eligible_node_runs_another(spec, taints, n_conditions):
    windows = with_metadata(node("w"), "labels", {"kubernetes.io/os": "windows"}) | {
        "spec": {"taints": taints}
    }
    assert len(pending_causes(windows, pod("new", **spec))) == n_conditions


def test_deadline_of_a_pod_affects_only_simulations():
    rules = UnmodelledRules(cluster(*NODES, pod("new", activeDeadlineSeconds=60)))
    assert rules.all_names(["evictions"]) == []
    assert rules.all_names(["simulations"]) == ["Pod.spec.activeDeadlineSeconds"]


@pytest.mark.parametrize(
    "kind, part, fields, name",
    [
        ("Pod", "status", {"extraNodeAllocatableResources": [{}]}, "status.extraNodeAllocatableResources"),
        (
            "Pod",
            "status",
            {"nodeAllocatableResourceClaimStatuses": [{}]},
            "status.nodeAllocatableResourceClaimStatuses",
        ),
        ("Pod", "status", {"acme": {"cpu": "3"}}, "status.acme"),
        ("Pod", "spec", {"acmeResources": {"cpu": "3"}}, "spec.acmeResources"),
        ("Node", "status", {"acme": {"cpu": "3"}}, "status.acme"),
        ("Pod", "status", {"conditions": [{"type": "Ready", "status": "True", "acme": 1}]}, None),
        ("Pod", "status", {"extraNodeAllocatableResources": []}, None),
    ],
)
def test_unknown_field_that_may_hold_a_nodes_resources_is_a_condition(kind, part, fields, name):
    [node], running = nodes(a1x=4), pods("old", 2, nodeName="a1x")
    for item in (node, *running):
        item["metadata"] |= {"uid": item["metadata"]["name"], "resourceVersion": "1"}
        item.setdefault("status", {"phase": "Running"})
    (node if kind == "Node" else running[1])[part] |= fields
    causes = (f"not modelled: the {kind} field {name}",) if name else ()
    assert placed_count([node, *running, *pods("new", 1)], causes) == 1
