"""Common incidents: every mode of `explain` names the same cause, and `suggest` finds the usual remedy."""

import pytest
from support.builders import ecosystem, lifecycle, what_if
from support.control_plane.objects import (
    DRA,
    HOST,
    bare_pod,
    gpu,
    node,
    resource,
    selector,
    workload,
)

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.models.errors import KubestowError

pytestmark = pytest.mark.slow
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
SPREAD = {"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {}}
TAINTED = {"nodeTaints": [{"key": "spot", "effect": "NoSchedule"}]}


def device_claim(expression):
    exactly = {"deviceClassName": "gpu", "selectors": [{"cel": {"expression": expression}}]}
    claim = resource(
        DRA, "ResourceClaim", "c", spec={"devices": {"requests": [{"name": "r", "exactly": exactly}]}}
    )
    return [claim, resource(DRA, "DeviceClass", "gpu", spec={})]


def volume(claim):
    return {"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": claim}}]}


def near(key):
    return {"affinity": {"podAffinity": {REQUIRED: [{"topologyKey": key, "labelSelector": selector("db")}]}}}


USES_CLAIM = {"resourceClaims": [{"name": "g", "resourceClaimName": "c"}]}
PORT = {"containers": [{"name": "c", "image": "i", "ports": [{"containerPort": 80, "hostPort": 80}]}]}
DISK = {
    "storageClassName": "gp9",
    "accessModes": ["ReadWriteOnce"],
    "resources": {"requests": {"storage": "1Gi"}},
}
CAUSES = {
    "label rack, which the topology spread": ({"topologySpreadConstraints": [SPREAD]}, []),
    "label rack, which the pod affinity": (near("rack"), []),
    "affinity to pods with app=db": (near(HOST), []),
    "host port 80/TCP": (PORT, [bare_pod("old", 1, nodeName="n1", **PORT)]),
    "ResourceClaimTemplate default/t": (
        {"resourceClaims": [{"name": "g", "resourceClaimTemplateName": "t"}]},
        [],
    ),
    'selector device.driver == "x"': (USES_CLAIM, [gpu("n1"), *device_claim('device.driver == "x"')]),
    "matches DeviceClass gpu": (USES_CLAIM, device_claim("true")),
    "default/data (StorageClass gp9 does not exist)": (
        volume("data"),
        [resource("v1", "PersistentVolumeClaim", "data", spec=DISK)],
    ),
}


def common_cause(snapshot, name):
    [cause] = ks.pending(snapshot, workers=1).summary.causes
    for answer in (ks.explain(snapshot, name), ks.why(snapshot, name, workers=1)):
        assert answer.document["rootCause"].items() >= {"kind": cause.kind, "text": cause.text}.items()
        assert cause.text in " ".join(str(answer).split())
    return cause.text


def suggestions(objects, name):
    return ks.suggest(snapshot_of(objects), name, workers=1).answer.answers[0].suggestions


@pytest.mark.parametrize("text", CAUSES)
def test_all_modes_name_the_same_object(text):
    spec, others = CAUSES[text]
    assert text in common_cause(snapshot_of([node("n1"), bare_pod("web", 100, **spec), *others]), "pod/web")


GPU_LIMIT = {"containers": [{"name": "c", "image": "i", "resources": {"limits": {"nvidia.com/gpu": 1}}}]}


@pytest.mark.parametrize(
    "spec, others, remedy",
    [
        ({"schedulingGates": [{"name": "example.com/wait"}]}, [], "controller that set the gate"),
        ({"schedulerName": "other"}, [], "correct schedulerName"),
        (volume("data"), [], "create the missing object"),
        (USES_CLAIM, [], "create the missing object"),
        (*CAUSES["ResourceClaimTemplate default/t"], "create the missing object"),
        (*CAUSES["default/data (StorageClass gp9 does not exist)"], "create the missing object"),
        (*CAUSES['selector device.driver == "x"'], "correct the request"),
        (*CAUSES["matches DeviceClass gpu"], "driver's ResourceSlices"),
    ],
)
def test_cause_outside_the_menu_comes_with_its_remedy(spec, others, remedy):
    snapshot = snapshot_of([node("n1"), bare_pod("web", 100, **spec), *others])
    for ask in (ks.explain, ks.why, ks.suggest):
        text = " ".join(str(ask(snapshot, "web")).split())
        assert remedy in text
        assert "rebalance" not in text


def test_resource_that_no_node_offers_points_to_the_device_plugin():
    snapshot = snapshot_of([node("n1"), bare_pod("web", 100, **GPU_LIMIT)])
    assert common_cause(snapshot, "web") == "none of the eligible nodes offers nvidia.com/gpu"
    assert "device plugin" in " ".join(str(ks.suggest(snapshot, "web", workers=1)).split())


def test_headlines_say_that_a_settled_cluster_needs_nothing():
    snapshot = snapshot_of([node("n1"), bare_pod("web", 100, nodeName="n1")])
    assert "There is no pod to schedule" in str(ks.compare(snapshot, workers=1))
    assert "0 moves, as no allowed move helps" in str(ks.rebalance(snapshot, goal="pack", workers=1))


def test_replicas_with_different_missing_claims_share_a_cause():
    pods = [bare_pod(f"db-{k}", 1, **volume(f"data-{k}")) for k in range(2)]
    [cause] = ks.pending(snapshot_of([node("n1"), *pods])).summary.causes
    assert cause.text == "PersistentVolumeClaim default/data-0, default/data-1 do not exist"


def queued_job(quotas, **pod_spec):
    """Return a Job of two pods, and flavors with these quotas and a node each. `spot` is tainted."""
    flavors = [{"name": k, "resources": [{"name": "cpu", "nominalQuota": v}]} for k, v in quotas.items()]
    job = ecosystem.job(2, {})
    job["spec"]["template"]["spec"].update(pod_spec)
    return [
        *(node(name, pool=name) for name in quotas),
        *(
            ecosystem.kueue("ResourceFlavor", k, nodeLabels={"pool": k}, **(TAINTED if k == "spot" else {}))
            for k in quotas
        ),
        ecosystem.kueue(
            "ClusterQueue",
            "acme",
            namespaceSelector={},
            resourceGroups=[{"coveredResources": ["cpu"], "flavors": flavors}],
        ),
        ecosystem.kueue("LocalQueue", "acme", clusterQueue="acme"),
        job,
    ]


def test_all_modes_name_the_taint_of_a_flavor():
    assert "taint spot:NoSchedule" in common_cause(snapshot_of(queued_job({"spot": 4})), "job/acme")


@pytest.mark.parametrize(
    "objects, kinds",
    [
        pytest.param(queued_job({"spot": 4}), {"toleration"}, id="only flavor"),
        pytest.param(queued_job({"fixed": 0, "spot": 4}), {"toleration"}, id="other flavor is full"),
        pytest.param(queued_job({"fixed": 1}), {"request"}, id="smaller pods fit the quota"),
        pytest.param(queued_job({"spot": 0}), {"toleration", "quota"}, id="no quota either"),
        pytest.param(queued_job({"fixed": 4}, nodeSelector={"pool": "x"}), {"nodeSelector"}, id="selector"),
    ],
)
def test_suggestion_admits_the_whole_job(objects, kinds):
    [match] = [each for each in suggestions(objects, "job/acme") if {s.kind for s in each.steps} == kinds]
    assert len(match.placed) == 2
    assert "in the pod template of Job/acme" in " ".join(match.kubectl)


def stuck_rollout():
    pods = [bare_pod("web-old", 100, nodeName="n1"), bare_pod("web-new", 4000)]
    for pod, revision in zip(pods, ("old", "new"), strict=True):
        owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": f"web-{revision}", "controller": True}
        pod["metadata"] |= {
            "labels": {"app": "web", "pod-template-hash": revision},
            "ownerReferences": [owner],
        }
    return [node("n1"), workload("web", 4000), *pods]


@pytest.mark.parametrize("cpu, edits", [(100, 0), (4500, 1)])
def test_paused_template_is_edited_only_if_it_does_not_fit(cpu, edits):
    item, pod = workload("web", cpu), bare_pod("web-old", 5000)
    item["spec"]["paused"] = True
    pod["metadata"] = stuck_rollout()[2]["metadata"]
    [found] = suggestions([node("n1"), item, pod], "web-old")
    assert [line.split()[:2] for line in found.kubectl] == [*[["#", "in"]] * edits, ["#", "Deployment/web"]]
    assert found.fix.works
    assert found.fix.manager.reason == "paused"


def test_surge_pod_of_a_paused_deployment_gets_max_unavailable():
    objects = stuck_rollout()
    objects[1]["spec"]["paused"] = True
    [found] = [each for each in suggestions(objects, "web-new") if each.steps[0].kind == "rollout"]
    assert found.steps[0].text == "resume the rollout with maxUnavailable 1, so that old pods leave first"
    assert found.fix.works
    assert found.fix.manager.reason == "paused"
    assert all(line.startswith("#") for line in found.kubectl)


@pytest.mark.parametrize("names", [["web"], ["api", "web"]])
def test_gang_names_each_of_its_paused_deployments(names):
    objects = [what_if.node("n1"), lifecycle.gang(2 * len(names))]
    for name in names:
        objects.append(what_if.workload("Deployment", name, "1", lifecycle.MEMBER, replicas=2, paused=True))
        objects += (
            what_if.pod(f"{name}-{k}", "", f"ReplicaSet/{name}-old", "9", **lifecycle.MEMBER)
            for k in range(2)
        )
    lines = suggestions(objects, "gang")[0].kubectl
    paused = [line.partition(":")[0] for line in lines if "is paused" in line]
    assert paused == [f"# Deployment/{name} is paused" for name in names]


def test_surge_pod_gets_max_unavailable():
    [command] = suggestions(stuck_rollout(), "deploy/web")[0].kubectl
    assert command.endswith("""'{"spec":{"strategy":{"rollingUpdate":{"maxUnavailable":1}}}}'""")


@pytest.mark.parametrize(
    "name", ["deploy/web", "deployments.apps/default/web", "rs/web-new", "po/web-new", "web"]
)
def test_workload_stands_for_its_pending_pod(name):
    assert ks.explain(snapshot_of(stuck_rollout()), name).document["pod"] == "default/web-new"


@pytest.mark.parametrize("name, problem", [("deploy/web", "no pending pod"), ("sts/web", "not in the input")])
def test_workload_without_pending_pod_is_an_error(name, problem):
    with pytest.raises(KubestowError, match=problem):
        ks.explain(snapshot_of(stuck_rollout()[:-1]), name)


@pytest.mark.parametrize(
    "label, kind", [("kubernetes.io/arch", "topologyDropped"), ("block", "topologyWider")]
)
def test_only_a_location_widens_a_topology_and_the_group_is_not_patched(label, kind):
    spec = {
        "schedulingPolicy": {"gang": {"minCount": 2}},
        "schedulingConstraints": {"topology": [{"key": "rack"}]},
    }
    objects = [resource("scheduling.k8s.io/v1alpha3", "PodGroup", "train", spec=spec)]
    for k in "ab":
        objects += [
            node(k, zone=k, rack=k, **{label: "x"}),
            bare_pod(k, 4000, schedulingGroup={"podGroupName": "train"}),
        ]
    first = next(each for each in suggestions(objects, "podgroup/train") if "topology" in each.steps[0].kind)
    assert first.steps[0].kind == kind
    assert [line.partition(":")[0] for line in first.kubectl] == ["# PodGroup default/train is immutable"]
