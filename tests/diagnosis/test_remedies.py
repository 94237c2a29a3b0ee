"""Answers to ordinary incidents name the object at fault, and a remedy that works."""

import pytest
from support.builders import core
from support.control_plane.objects import HOST, bare_pod, budget, node, workload

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.models.errors import KubestowError

CONTROL_PLANE = "node-role.kubernetes.io/control-plane"


def text_of(answer):
    return " ".join(str(answer).split())


def only_cause(objects):
    [cause] = ks.pending(snapshot_of(objects), workers=1).summary.causes
    return cause


def running(name, on, namespace="default", **spec):
    """Return a ReplicaSet and its one ready pod."""
    owner, pod = workload(name, 100, kind="ReplicaSet", **spec), bare_pod(name, 100, nodeName=on, **spec)
    reference = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": name, "uid": name, "controller": True}
    owner["metadata"] |= {"namespace": namespace, "uid": name}
    pod["metadata"] |= {"namespace": namespace, "ownerReferences": [reference]}
    pod["status"] = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    return [owner, pod]


@pytest.mark.parametrize(
    "condition, obstacle",
    [("PodReadyToStartContainers", "sandbox"), ("Initialized", "init containers"), ("Ready", "an image")],
)
def test_scheduled_pod_in_phase_pending_is_reported_as_not_started(condition, obstacle):
    pod = bare_pod("web", 100, nodeName="n1")
    pod["status"] = {"phase": "Pending", "conditions": [{"type": condition, "status": "False"}]}
    snapshot = snapshot_of([node("n1"), pod, *running("db", "n1")])
    answer = ks.pending(snapshot)
    [group] = answer.summary.starting
    assert group.pods == ("default/web",)
    assert obstacle in group.text
    assert "no pod waits for a node" in text_of(answer)
    with pytest.raises(KubestowError, match=obstacle):
        ks.explain(snapshot, "web")


@pytest.mark.parametrize(
    "selector, remedy",
    [
        ({"edge": "true"}, "label the intended node: kubectl label node NODE edge=true"),
        ({"disk": "sdd"}, "inspect the value of disk: the nodes have 'ssd'"),
        ({"node.kubernetes.io/instance-type": "large"}, None),
    ],
)
def test_unmatched_selector_gets_a_remedy_that_keeps_it(selector, remedy):
    objects = [node("n1", disk="ssd"), bare_pod("web", 100, nodeSelector=selector)]
    assert only_cause(objects).remedy == remedy
    [answer] = ks.suggest(snapshot_of(objects), "web", workers=1).answer.answers
    assert answer.suggestions
    assert answer.remedy == (remedy or "")


def test_pods_pinned_to_full_nodes_share_a_cause_that_names_the_nodes():
    objects = []
    for name in ("n1", "n2"):
        pinned = bare_pod(f"agent-{name}", 100, nodeSelector={HOST: name})
        objects += [node(name, 1), bare_pod(f"big-{name}", 1000, nodeName=name), pinned]
    cause = only_cause(objects)
    assert cause.text == "not enough free cpu on nodes selected by name: n1, n2"
    assert "enlarge the node" in cause.remedy


def test_last_worker_is_not_blamed_on_the_control_plane_alone():
    snapshot = snapshot_of([node("cp", taint=CONTROL_PLANE), node("n1"), *running("web", "n1")])
    [kept] = ks.rebalance(snapshot, goal="free-nodes", workers=1).answer.kept
    assert "no other worker is left" in kept.reason


@pytest.mark.parametrize("has_budget", [False, True])
def test_freeing_a_node_names_the_system_pod_that_stops_the_autoscaler(has_budget):
    objects = [node("n1"), node("n2"), *running("dns", "n1", "kube-system"), bare_pod("db", 1, nodeName="n2")]
    if has_budget:
        objects.append(budget("dns", minAvailable=0))
        objects[-1]["metadata"]["namespace"] = "kube-system"
    text = text_of(ks.rebalance(snapshot_of(objects), goal="free-nodes", workers=1))
    assert "1 move" in text
    assert ("first hour): kube-system/dns" in text) != has_budget


@pytest.mark.parametrize("has_data", [False, True])
def test_pod_of_a_removed_node_is_not_sent_away_from_its_data(has_data):
    volumes = [{"name": "data", "hostPath": {"path": "/data"}}] if has_data else []
    objects = [node("n1"), bare_pod("store", 100, nodeSelector={HOST: "n2"}, volumes=volumes)]
    [answer] = ks.suggest(snapshot_of(objects), "store", workers=1).answer.answers
    assert bool(answer.suggestions) != has_data
    assert "bring that node back" in answer.remedy


@pytest.mark.parametrize("selector", [{}, {HOST: "n1"}])
def test_host_port_conflict_names_the_holder(selector):
    pods = [bare_pod("old", 100, nodeName="n1"), bare_pod("new", 100, nodeSelector=selector)]
    for pod in pods:
        pod["spec"]["containers"][0]["ports"] = [{"containerPort": 80, "hostPort": 80}]
    remedy = only_cause([node("n1"), *pods]).remedy
    assert (
        remedy == "change or drop the host port, or free it if its users, such as default/old, do not need it"
    )


@pytest.mark.parametrize("has_budget", [False, True])
def test_drain_is_conditional_on_the_budget_of_a_storage_manager(has_budget):
    manager = bare_pod("manager", 100, nodeName="n1")
    owner = {"apiVersion": "longhorn.io/v1beta2", "kind": "InstanceManager", "name": "m", "uid": "m"}
    manager["metadata"]["ownerReferences"] = [owner | {"controller": True}]
    budgets = [budget("manager", minAvailable=1)] if has_budget else []
    answer = ks.drain(snapshot_of([node("n1"), node("n2"), manager, *budgets]), ["n1"], workers=1).answer
    assert answer.verdict == "possible"
    assert any("last healthy replica" in item.cause for item in answer.conditions) == has_budget


@pytest.mark.parametrize("is_full", [False, True])
def test_skew_that_remains_gets_its_cause(is_full):
    spread = {"maxSkew": 1, "topologyKey": HOST, "whenUnsatisfiable": "ScheduleAnyway"}
    spread["labelSelector"] = {"matchLabels": {"tier": "web"}}
    objects = [node("n1"), node("n2", 1), bare_pod("big", 1000 if is_full else 1, nodeName="n2")]
    for name in ("a", "b", "c"):
        owner, pod = running(name, "n1", topologySpreadConstraints=[spread])
        for metadata in (pod["metadata"], owner["spec"]["template"]["metadata"]):
            metadata["labels"] = metadata["labels"] | {"tier": "web"}
        objects += [owner, pod]
    text = text_of(ks.rebalance(snapshot_of(objects), goal="skew", workers=1))
    assert ("Why skew remains" in text) == is_full
    assert (f"cannot move to {HOST}=n2, which has the fewest: not enough free cpu" in text) == is_full


def waiting(reason):
    return [{"name": "main", "state": {"waiting": {"reason": reason, "message": "details"}}}]


@pytest.mark.parametrize(
    "status, obstacle",
    [
        (
            {"phase": "Pending", "containerStatuses": waiting("ImagePullBackOff")},
            "ImagePullBackOff for example.com/app:1; check",
        ),
        ({"phase": "Failed", "reason": "OutOfcpu"}, "free some cpu on that node"),
        ({"phase": "Pending", "initContainerStatuses": waiting("CrashLoopBackOff")}, "CrashLoopBackOff"),
        ({"phase": "Pending", "containerStatuses": waiting("ContainerCreating")}, "a volume"),
        ({"phase": "Failed", "reason": "NodeAffinity"}, "the kubelet of n1 rejected"),
    ],
)
def test_pod_that_has_not_started_gets_the_kubelets_reason(status, obstacle):
    pod, evicted = bare_pod("web", 100, nodeName="n1"), bare_pod("old", 100, nodeName="n1")
    pod["status"], evicted["status"] = status, {"phase": "Failed", "reason": "Evicted"}
    snapshot = snapshot_of([node("n1"), pod, evicted])
    [group] = ks.pending(snapshot).summary.starting
    assert group.pods == ("default/web",)
    assert obstacle in group.text
    with pytest.raises(KubestowError, match=obstacle):
        ks.explain(snapshot, "web")


def test_host_port_of_a_daemon_set_is_one_cause_that_names_it():
    def agent(name, host):
        return core.pod(f"{name}-{host}").host_port(80).owned(f"DaemonSet/{name}").select({HOST: host})

    pods = [each for host in "ab" for each in (agent("old", host).priority(9).on(host), agent("new", host))]
    [cause] = ks.pending(core.cluster(*map(core.node, "ab"), *pods), workers=1).summary.causes
    assert cause.pods == ("default/new-a", "default/new-b")
    assert "DaemonSet default/old" in cause.remedy
