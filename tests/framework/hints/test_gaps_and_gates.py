"""Events that upstream's hints miss, or ignore when a feature gate is off."""

import pytest
from support.builders.changes import Queue, hint
from support.builders.core import node, pod

from kubestow.models.kubernetes.controllers import Service

QUEUE, SKIP = "Queue", "QueueSkip"
WEB = pod("other").label(app="web").on("n")


PORT = {"name": "i", "restartPolicy": "Always", "ports": [{"containerPort": 80, "hostPort": 80}]}
SIDECAR = pod("other").changed(lambda d: d["spec"].update(initContainers=[PORT]))


def pod_with_label_key(value):
    return pod("me").label(app="web", v=value).spread("zone", select={"app": "web"}, match_label_keys=["v"])


def test_deleting_last_self_affine_pod_does_not_requeue():
    """Upstream misses that the waiting pod could now be placed anywhere as the first of its kind."""
    assert hint("InterPodAffinity", pod("me").label(app="web").affinity("zone"), WEB, None) == SKIP


def test_node_leaving_node_selector_does_not_requeue():
    pending_pod = pod("me").label(app="web").spread("zone").select(disk="ssd")
    ssd, hdd = (node("n", zone="z1").label(disk=disk) for disk in ("ssd", "hdd"))
    assert hint("PodTopologySpread", pending_pod, ssd, hdd) == SKIP


@pytest.mark.parametrize(
    "before, after, queue_name",
    [
        pytest.param("hdd", "ssd", "unschedulable", id="only the added affinity starts to match"),
        pytest.param("none", "ssd", "backoff", id="the added and the pod's affinity start to match"),
        pytest.param("none", "hdd", "unschedulable", id="added affinity does not match"),
    ],
)
def test_added_affinity_alone_does_not_requeue(before, after, queue_name):
    terms = [{"matchExpressions": [{"key": "disk", "operator": "In", "values": ["ssd"]}]}]
    required = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}
    profile = {"pluginConfig": [{"name": "NodeAffinity", "args": {"addedAffinity": required}}]}
    queue = Queue(pod("me").nodes("disk", "In", "hdd", "ssd"), configuration={"profiles": [profile]})
    queue.rejected("NodeAffinity")
    queue.change(node("n").label(disk=before), node("n").label(disk=after))
    assert queue.where("me") == queue_name


def test_more_hugepages_requeue_although_listed_as_ignored():
    """The filter ignores only extended resources, so it still rejects a pod for hugepages."""
    name = "hugepages-2Mi"
    profile = {"pluginConfig": [{"name": "NodeResourcesFit", "args": {"ignoredResources": [name]}}]}
    resources = {"requests": {name: "2Mi"}, "limits": {name: "2Mi"}}
    pending_pod = pod("me").changed(lambda d: d["spec"]["containers"][0].update(resources=resources))
    larger = node("n").offer({name: "4Mi"})
    queue = Queue(pending_pod, configuration={"profiles": [profile]})
    queue.rejected("NodeResourcesFit")
    queue.change(node("n"), larger)
    assert queue.where("me") == "backoff"


def test_new_node_without_an_ignored_resource_does_not_requeue():
    """The filter would accept the node, but upstream's hint is not given the ignored resources."""
    name = "example.com/licence"
    profile = {"pluginConfig": [{"name": "NodeResourcesFit", "args": {"ignoredResources": [name]}}]}
    resources = {"requests": {name: "1"}, "limits": {name: "1"}}
    pending_pod = pod("me").changed(lambda d: d["spec"]["containers"][0].update(resources=resources))
    queue = Queue(pending_pod, configuration={"profiles": [profile]})
    queue.rejected("NodeResourcesFit")
    queue.change(None, node("n"))
    assert queue.where("me") == "unschedulable"


def test_hint_uses_default_spread_constraints():
    """Default constraints select the pods that the pod's Services select."""
    hard = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule"}
    args = {"defaultingType": "List", "defaultConstraints": [hard]}
    profile = {"pluginConfig": [{"name": "PodTopologySpread", "args": args}]}
    service = Service.model_validate({"metadata": {"name": "s"}, "spec": {"selector": {"app": "web"}}})
    for objects, queue_name in (((service,), "backoff"), ((), "unschedulable")):
        queue = Queue(pod("me").label(app="web"), configuration={"profiles": [profile]}, objects=objects)
        queue.rejected("PodTopologySpread")
        assert queue.remove(WEB).where("me") == queue_name


@pytest.mark.parametrize(
    "plugin, pending_pod, old, new, gate",
    [
        pytest.param(
            "NodeResourcesFit",
            pod("me").req(cpu="1"),
            pod("other").req(cpu="2").on("n"),
            pod("other").req(cpu="1").on("n"),
            "InPlacePodVerticalScaling",
            id="a pod that shrinks",
        ),
        pytest.param(
            "NodePorts",
            pod("me").host_port(80),
            SIDECAR.on("n"),
            None,
            "SidecarContainers",
            id="a sidecar's port",
        ),
        pytest.param(
            "PodTopologySpread",
            *[pod("me").label(app="web").spread("zone", node_taints="Honor")] * 2,
            pod("me").label(app="web").spread("zone", node_taints="Honor").tolerate("k"),
            "NodeInclusionPolicyInPodTopologySpread",
            id="taints that a constraint honors",
        ),
        pytest.param(
            "PodTopologySpread",
            pod_with_label_key("1"),
            pod_with_label_key("1"),
            pod_with_label_key("2"),
            "MatchLabelKeysInPodTopologySpread",
            id="matchLabelKeys value changes",
        ),
    ],
)
def test_hint_skips_event_when_gate_is_off(plugin, pending_pod, old, new, gate):
    assert hint(plugin, pending_pod, old, new) == QUEUE
    assert hint(plugin, pending_pod, old, new, gates=f"{gate}=false") == SKIP
