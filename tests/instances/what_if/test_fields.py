"""Setting and patching fields, and resolving object references."""

from dataclasses import replace

import pytest
from support.builders.what_if import budget, changed, cluster, node, pod, priority_class, workload

from kubestow.instances import catalogue
from kubestow.instances.manifests import load_snapshot
from kubestow.instances.what_if.fields import path_of
from kubestow.models.errors import KubestowError

CLASSES = [priority_class("high", 9), priority_class("low", 2)]
TAINT = {"key": "a", "effect": "NoSchedule"}
CLUSTER = cluster(
    node("n1", taints=[TAINT]),
    pod("p", priorityClassName="low"),
    workload("Deployment", "web", replicas=0),
    budget(minAvailable=1),
    *CLASSES,
)


def test_a_field_of_every_object_of_a_round_can_be_set():
    """Fractional quantities must survive the edit."""
    snapshot = load_snapshot(catalogue.path("what-if-web"))
    for kind, item in (
        ("node", snapshot.nodes[0]),
        *(("pod", each) for each in snapshot.pods),
        *(("job", each) for each in snapshot.jobs),
    ):
        target = "/".join([kind, *([item.namespace] if item.namespace else []), item.name])
        after = changed(snapshot, set_to(target, "metadata.labels.new", "yes")).snapshot
        labels = {**item.metadata.labels, "new": "yes"}
        metadata = item.metadata.model_copy(update={"labels": labels})
        assert item.model_copy(update={"metadata": metadata}) in (*after.nodes, *after.pods, *after.jobs)


@pytest.mark.parametrize(
    "text, path",
    [
        ("spec.priority", ["spec", "priority"]),
        ("spec.tolerations[0].key", ["spec", "tolerations", 0, "key"]),
        (
            r"metadata.labels.topology\.kubernetes\.io/zone",
            ["metadata", "labels", "topology.kubernetes.io/zone"],
        ),
        ("a[0][12]", ["a", 0, 12]),
    ],
)
def test_field_path_is_parsed(text, path):
    assert path_of(text) == path


@pytest.mark.parametrize("text", ["", ".", "a.", ".a", "a..b", "a[", "a[x]", "[0]", "a[0]b"])
def test_invalid_field_path_raises(text):
    with pytest.raises(KubestowError):
        path_of(text)


def set_to(target, field, value):
    return {"set": target, "field": field, "value": value}


@pytest.mark.parametrize(
    "change, is_applied",
    [
        pytest.param(set_to("pod/p", "spec.priority", 5), lambda s: s.pods[0].priority == 5, id="a number"),
        pytest.param(
            set_to("pod/shop/p", r"metadata.labels.a\.b/c", "x"),
            lambda s: s.pods[0].metadata.labels == {"app": "web", "a.b/c": "x"},
            id="a new label",
        ),
        pytest.param(
            set_to("Pod shop/p", "spec.containers[0].resources.requests.cpu", "500m"),
            lambda s: s.pods[0].spec.containers[0].resources.requests["cpu"] * 2 == 1,
            id="within a list",
        ),
        pytest.param(
            set_to("pods/p", "spec.tolerations[0]", {"key": "a", "operator": "Exists"}),
            lambda s: s.pods[0].spec.tolerations[0].key == "a",
            id="appending to a list",
        ),
        pytest.param(
            set_to("no/n1", "spec.taints[0]", None), lambda s: s.nodes[0].spec.taints == (),
            id="null removes a list item",
        ),
        pytest.param(
            set_to("node/n1", "spec.taints", None), lambda s: s.nodes[0].spec.taints == (),
            id="null removes a field",
        ),
        pytest.param(
            set_to("pod/p", "spec.priorityClassName", "high"),
            lambda s: s.pods[0].priority == 9,
            id="new class sets the priority",
        ),
        pytest.param(
            {"patch": "pod/p", "with": {"spec": {"priorityClassName": "high", "priority": 3}}},
            lambda s: s.pods[0].priority == 3,
            id="a patched priority overrides the class",
        ),
        pytest.param(
            {"patch": "node/n1", "with": {"spec": {"taints": None, "unschedulable": True}}},
            lambda s: s.nodes[0].spec.unschedulable and not s.nodes[0].spec.taints,
            id="a patch of two fields",
        ),
        pytest.param(
            {"profile": {"kind": "KubeSchedulerConfiguration",
                         "apiVersion": "kubescheduler.config.k8s.io/v1",
                         "profiles": [{"schedulerName": "other"}]}},
            lambda s: s.configuration.profiles[0].scheduler_name == "other",
            id="another profile",
        ),
    ],
)  # fmt: skip
def test_set_and_patch_change_field(change, is_applied):
    after = changed(CLUSTER, change)
    assert is_applied(after.snapshot)
    assert after.snapshot != CLUSTER
    assert not after.notes


def test_other_fields_are_unchanged():
    after = changed(CLUSTER, set_to("pod/p", "spec.priority", 5)).snapshot
    assert replace(after, pods=CLUSTER.pods) == CLUSTER
    spec = after.pods[0].spec
    assert spec.model_copy(update={"priority": 2}) == CLUSTER.pods[0].spec


@pytest.mark.parametrize(
    "change, note",
    [
        (set_to("pod/p", "spec.priority", 2), "Pod shop/p: the change does not affect scheduling"),
        (
            {
                "patch": "deploy/web",
                "with": {"spec": {"paused": True, "template": {"spec": {"priority": 2}}}},
            },
            "Deployment shop/web: the template applies only once the rollout is resumed",
        ),
    ],
)
def test_ineffective_change_adds_note(change, note):
    assert changed(CLUSTER, change).notes == (note,)


@pytest.mark.parametrize(
    "change, message",
    [
        (set_to("pod/q", "spec.priority", 1), "changes[0]: set: there is no Pod q in the input"),
        (
            set_to("pod/p", "spec.priorty", 1),
            "Pod shop/p: spec.priorty: unknown field; did you mean priority?",
        ),
        (set_to("pod/p", "spec.priority", "x"), "Pod shop/p: spec.priority: must be an integer"),
        (set_to("pod/p", "spec.priorityClassName", "none"), "there is no PriorityClass 'none'"),
        (set_to("pod/p", "spec.priority.x", 1), "'x' is not inside a map"),
        (set_to("pod/p", "spec.containers[3].name", "x"), "there is no item [3]"),
        (set_to("pod/p", "metadata.name", "x"), "name and namespace cannot change"),
        (set_to("pdb/keep", "spec.minAvailable", -1), "PodDisruptionBudget shop/keep: spec.minAvailable"),
        (set_to("frob/p", "spec.x", 1), "'frob/p' is not an object reference"),
        ({"profile": {"kind": "KubeSchedulerConfiguration", "profiles": 3}}, "profiles: must be a list"),
    ],
)
def test_invalid_change_raises(change, message):
    with pytest.raises(KubestowError) as error:
        changed(CLUSTER, change)
    assert message in str(error.value)


def in_namespace(item, namespace):
    return {**item, "metadata": {**item["metadata"], "namespace": namespace}}


def test_ambiguous_name_resolves_to_default_namespace_or_raises():
    same_name = [in_namespace(pod("p"), "a"), in_namespace(pod("p"), "b")]
    with pytest.raises(KubestowError, match="'pod/p' is ambiguous: Pod a/p or Pod b/p"):
        changed(cluster(*same_name), set_to("pod/p", "spec.priority", 1))
    after = changed(
        cluster(*same_name, in_namespace(pod("p"), "default")), set_to("pod/p", "spec.priority", 1)
    )
    assert [item.priority for item in after.snapshot.pods] == [0, 0, 1]


def test_an_edited_pod_gets_the_api_servers_defaults():
    limit = set_to("pod/p", "spec.containers[0].resources.limits", {"nvidia.com/gpu": 2})
    assert (
        changed(CLUSTER, limit).snapshot.pods[0].spec.containers[0].resources.requests["nvidia.com/gpu"] == 2
    )
    ports = set_to("pod/p", "spec.containers[0].ports", [{"containerPort": 80}])
    after = changed(CLUSTER, ports, set_to("pod/p", "spec.hostNetwork", True))
    assert after.snapshot.pods[0].spec.containers[0].ports[0].host_port == 80
