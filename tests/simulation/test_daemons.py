"""DaemonSets put a pod on every eligible node."""

import json

import pytest
from support.runners.simulation import Run, scenario


def containers(cpu):
    return [{"name": "m", "resources": {"requests": {"cpu": str(cpu)}}}]


def agent(**pod_spec):
    """Return a DaemonSet whose pods request 1 CPU. They are named agent-0, agent-1, ... as they appear."""
    template = {
        "metadata": {"labels": {"app": "agent"}},
        "spec": {**pod_spec, "containers": containers(cpu=1)},
    }
    return {
        "apiVersion": "apps/v1",
        "kind": "DaemonSet",
        "metadata": {"name": "agent", "uid": "uid-of-daemon-set"},
        "spec": {"selector": {"matchLabels": {"app": "agent"}}, "template": template},
    }


def work(cpu, **spec):
    """Return an ordinary pod."""
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "work"},
        "spec": {**spec, "containers": containers(cpu)},
    }


def node(name, labels=None, **spec):
    """Return a node with 4 CPUs."""
    return {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": name, "labels": {"host": name, **(labels or {})}},
        "spec": spec,
        "status": {"allocatable": {"cpu": "4", "pods": "9"}},
    }


def tainted_node(name, effect):
    return node(name, taints=[{"key": "role", "value": "db", "effect": effect}])


def run(tmp_path, objects, *events, duration="2m", **scenario_fields):
    """Simulate a cluster that starts with these objects."""
    document = {"kind": "Scenario", "duration": duration, "cluster": {"objects": objects}, "events": events}
    return Run(scenario(tmp_path, json.dumps(document | scenario_fields)))


def nodes_with_agent(result):
    """Return the nodes that have an agent at the end."""
    pods = result.simulation.world.objects.pods_on
    nodes = ("n-1", "n-2", "big-0")
    return [name for name in nodes if any("agent" in pod.name for pod in pods(name).values())]


SSD_NODE = node("n-2", labels={"disk": "ssd"})
HAS_DISK = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "disk", "operator": "Exists"}]}]}
CORDON_TAINT = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}


@pytest.mark.parametrize(
    "second_node, daemon_set, expected_nodes",
    [
        pytest.param(node("n-2"), agent(), ["n-1", "n-2"], id="one on each node"),
        pytest.param(SSD_NODE, agent(nodeSelector={"disk": "ssd"}), ["n-2"], id="its nodeSelector counts"),
        pytest.param(
            SSD_NODE,
            agent(affinity={"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": HAS_DISK}}),
            ["n-2"],
            id="its node affinity counts",
        ),
        pytest.param(tainted_node("n-2", "NoSchedule"), agent(), ["n-1"], id="taint excludes the node"),
        pytest.param(
            tainted_node("n-2", "NoSchedule"),
            agent(tolerations=[{"key": "role", "operator": "Exists"}]),
            ["n-1", "n-2"],
            id="tolerated taint does not exclude the node",
        ),
        pytest.param(
            tainted_node("n-2", "PreferNoSchedule"),
            agent(),
            ["n-1", "n-2"],
            id="a soft taint does not exclude it",
        ),
        pytest.param(
            node("n-2", unschedulable=True, taints=[CORDON_TAINT]),
            agent(),
            ["n-1", "n-2"],
            id="a cordoned node takes it",
        ),
    ],
)
def test_daemon_runs_on_eligible_nodes(tmp_path, second_node, daemon_set, expected_nodes):
    assert nodes_with_agent(run(tmp_path, [daemon_set, node("n-1"), second_node])) == expected_nodes


def test_daemon_pod_has_node_affinity_and_default_tolerations(tmp_path):
    result = run(tmp_path, [agent(), node("n-1")])
    pod = result.simulation.world.pod("default/agent-0")
    [term] = pod.spec.affinity.node_affinity.required.node_selector_terms
    [field] = term.match_fields
    assert (field.key, field.operator, field.values) == ("metadata.name", "In", ("n-1",))
    assert {
        (t.key.removeprefix("node.kubernetes.io/"), t.operator, t.effect) for t in pod.spec.tolerations
    } == {
        ("not-ready", "Exists", "NoExecute"),
        ("unreachable", "Exists", "NoExecute"),
        ("disk-pressure", "Exists", "NoSchedule"),
        ("memory-pressure", "Exists", "NoSchedule"),
        ("pid-pressure", "Exists", "NoSchedule"),
        ("unschedulable", "Exists", "NoSchedule"),
    }
    assert pod.metadata.controller.uid == "uid-of-daemon-set"


def test_daemon_pods_follow_added_and_deleted_nodes(tmp_path):
    events = [{"at": "10s", "add": [node("n-2")]}, {"at": "20s", "delete": "Node n-1"}]
    result = run(tmp_path, [agent(), node("n-1")], *events)
    assert result.bound("agent-1") == (10.001, "n-2")  # a scheduling cycle takes 1 ms
    assert result.times("PodGone", pod="default/agent-0") == [20.0]
    assert nodes_with_agent(result) == ["n-2"]


def test_pending_daemon_pod_is_deleted_with_its_node(tmp_path):
    objects = [agent(), node("n-1"), work(cpu=4, nodeName="n-1")]
    result = run(tmp_path, objects, {"at": "20s", "delete": "Node n-1"})
    assert result.of("PodBound") == []
    assert result.times("PodGone", pod="default/agent-0") == [20.0]


@pytest.mark.parametrize("effect, expected_nodes", [("NoSchedule", ["n-1"]), ("NoExecute", [])])
def test_new_taint_evicts_daemon_only_with_no_execute(tmp_path, effect, expected_nodes):
    result = run(tmp_path, [agent(), node("n-1")], {"at": "10s", "add": [tainted_node("n-1", effect)]})
    assert nodes_with_agent(result) == expected_nodes


def test_daemon_pod_is_recreated_until_daemon_set_is_deleted(tmp_path):
    events = [
        {"at": "10s", "delete": "Pod default/agent-0"},
        {"at": "1m", "delete": "DaemonSet default/agent"},
    ]
    result = run(tmp_path, [agent(), node("n-1")], *events)
    assert result.bound("agent-1") == (40.001, "n-1")  # 10 s + 30 s to terminate + 1 ms to schedule
    assert nodes_with_agent(result) == []


@pytest.mark.parametrize(
    "daemon_set, expected_pods",
    [
        pytest.param(
            agent(priorityClassName="system-node-critical"), ["agent-0"], id="a critical daemon preempts"
        ),
        pytest.param(agent(), ["work"], id="daemon without priority waits"),
    ],
)
def test_daemon_preempts_only_with_higher_priority(tmp_path, daemon_set, expected_pods):
    result = run(tmp_path, [node("n-1"), work(cpu=4)], {"at": "10s", "add": [daemon_set]})
    assert [pod.name for pod in result.simulation.world.objects.pods_on("n-1").values()] == expected_pods


def test_drain_does_not_evict_daemon(tmp_path):
    result = run(tmp_path, [agent(), node("n-1"), work(cpu=1)], {"at": "10s", "drain": "n-1"})
    assert [e["pod"] for e in result.of("PodEvicted")] == ["default/work"]
    assert nodes_with_agent(result) == ["n-1"]


AUTOSCALER = {
    "scanInterval": "10s",
    "unneeded": "1m",
    "groups": [
        {
            "name": "big",
            "template": {"allocatable": {"cpu": "4", "pods": "9"}},
            "max": 3,
            "provisioning": "5s",
        }
    ],
}
UNUSABLE_NODE = tainted_node("n-1", "NoSchedule")


@pytest.mark.parametrize(
    "cpu, new_nodes",
    [
        pytest.param(3, ["big-0"], id="the pod fits beside the daemon"),
        pytest.param(4, [], id="no node is ordered for a pod that does not"),
    ],
)
def test_autoscaler_accounts_for_daemon_requests(tmp_path, cpu, new_nodes):
    result = run(tmp_path, [agent(), UNUSABLE_NODE, work(cpu)], autoscaler=AUTOSCALER)
    assert sum(e["nodes"] for e in result.of("ScaleUp")) == len(new_nodes)
    assert nodes_with_agent(result) == new_nodes


def test_no_node_is_ordered_for_a_pending_daemon_pod(tmp_path):
    result = run(tmp_path, [agent(), node("n-1"), work(cpu=4, nodeName="n-1")], autoscaler=AUTOSCALER)
    assert result.of("ScaleUp") == []


def test_node_with_only_a_daemon_pod_is_removed(tmp_path):
    deletion = {"at": "30s", "delete": "Pod default/work"}
    result = run(
        tmp_path, [agent(), UNUSABLE_NODE, work(cpu=3)], deletion, duration="5m", autoscaler=AUTOSCALER
    )
    assert [e["node"] for e in result.of("ScaleDown")] == ["big-0"]
