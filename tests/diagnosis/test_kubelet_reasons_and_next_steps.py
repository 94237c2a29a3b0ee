"""Answers use the kubelet's own reason, and name the option or step that the question needs."""

import pytest
from support.builders import core
from support.control_plane.objects import HOST, bare_pod, node

import kubestow as ks
from kubestow.instances.manifests import load_snapshot, snapshot_of
from kubestow.models.errors import KubestowError
from kubestow.models.inputs.template import Template
from kubestow.planners.fit.copies import FitOptions, fit
from kubestow.planners.rebalance.api import rebalance
from kubestow.planners.rebalance.round import MoveRequest
from kubestow.reports.diagnosis.wording import worded
from kubestow.solver.options import SolveOptions

OPTIONS = SolveOptions(time_limit=60, workers=1)
NO_CNI = "container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady"


def only_cause(objects):
    [cause] = ks.pending(snapshot_of(objects), workers=1).summary.causes
    return cause


def unready(name, message):
    item = node(name)
    item["spec"] = {"taints": [{"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"}]}
    item["status"]["conditions"] = [{"type": "Ready", "status": "False", "message": message}]
    return item


@pytest.mark.parametrize(
    "message, remedy",
    [
        (NO_CNI, "install a CNI plugin, or repair its pod on the node"),
        ("PLEG is not healthy: pleg was last seen active 3m5s ago", "restart the container runtime"),
        ("something else", "inspect the kubelet, container runtime and network plugin"),
    ],
)
def test_remedy_of_an_unready_node_follows_the_kubelet_message(message, remedy):
    cause = only_cause([unready("n1", message), bare_pod("web", 100)])
    assert "n1 is not ready" in cause.text
    assert cause.remedy == remedy


@pytest.mark.parametrize("message, adds_node", [(NO_CNI, False), ("container runtime is down", True)])
def test_no_node_is_suggested_while_no_node_has_a_network_plugin(message, adds_node):
    text = str(ks.suggest(snapshot_of([unready("n1", message), bare_pod("web", 100)]), "web", workers=1))
    assert "repair it" in text
    assert ("add a node like" in text) == adds_node


@pytest.mark.parametrize(
    "resource, remedy",
    [
        ("ephemeral-storage", "localStorageCapacityIsolation"),
        ("hugepages-2Mi", "reserve huge pages"),
        ("example.com/fpga", "device plugin"),
    ],
)
def test_remedy_of_an_absent_resource_depends_on_its_source(resource, remedy):
    pod = bare_pod("web", 100)
    resources = pod["spec"]["containers"][0]["resources"]
    resources["requests"][resource] = "2Mi"
    resources["limits"] = {resource: "2Mi"}
    assert remedy in only_cause([node("n1"), pod]).remedy


def test_new_pod_with_a_node_name_is_not_said_to_wait_for_an_image():
    pod = bare_pod("web", 100, nodeName="n1") | {"status": {"phase": "Pending"}}
    [group] = ks.pending(snapshot_of([node("n1"), pod])).summary.starting
    assert "has not reported" in group.text


def test_objects_without_a_separator_get_a_remedy(tmp_path):
    file = tmp_path / "chart.yaml"
    file.write_text("apiVersion: v1\nkind: Node\nmetadata: {name: a}\n" * 2)
    with pytest.raises(KubestowError, match=r"line 4: .* put a line `---` before it"):
        load_snapshot(file)


@pytest.mark.parametrize(
    "placeholder_priority, cpu, names_option", [(-10, "3", True), (0, "3", False), (-10, "500m", False)]
)
def test_fit_names_the_option_if_preemption_makes_room(placeholder_priority, cpu, names_option):
    placeholder = core.pod("placeholder").req(cpu=cpu).priority(placeholder_priority).on("a")
    snapshot = core.cluster(core.node("a", cpu="3"), placeholder)
    template = Template(core.cluster(core.node("a"), core.pod("user").req(cpu="2")).pods[0])
    answer = worded(fit(snapshot, template, FitOptions(), OPTIONS))
    assert ("--evict" in (answer.cause.remedy or "")) == names_option
    with_evictions = fit(snapshot, template, FitOptions(evict=True), OPTIONS)
    assert (with_evictions.optimal.copies > answer.optimal.copies) == names_option


def dns_replicas(node_names):
    term = {"topologyKey": HOST, "labelSelector": {"matchLabels": {"app": "dns"}}}
    preferred = {
        "preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "podAffinityTerm": term}]
    }
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "dns", "uid": "dns", "controller": True}
    for k, name in enumerate(node_names):
        pod = bare_pod(f"dns-{k}", 100, nodeName=name, affinity={"podAntiAffinity": preferred})
        pod["metadata"] |= {"labels": {"app": "dns"}, "ownerReferences": [owner]}
        yield pod


def skew_causes(*objects, goal="skew"):
    return worded(rebalance(snapshot_of(objects), MoveRequest(goal=goal), OPTIONS)).skew_causes


def test_rebalance_names_replicas_that_violate_their_preferred_anti_affinity():
    [cause] = skew_causes(node("a"), node("b"), *dns_replicas("aa"))
    assert cause.pods == ("default/dns-0", "default/dns-1")
    assert "preferred anti-affinity" in cause.text
    assert cause.remedy.startswith("evict one")


def test_no_eviction_is_advised_if_the_other_node_is_full():
    small = node("b")
    small["status"]["capacity"]["cpu"] = "50m"
    [cause] = skew_causes(node("a"), small, *dns_replicas("aa"))
    assert "more cpu" in cause.text
    assert cause.remedy is None


@pytest.mark.parametrize("hosts, goal", [("ab", "skew"), ("aab", "skew"), ("aa", "spread")])
def test_replicas_that_end_evenly_spread_are_not_named(hosts, goal):
    assert skew_causes(node("a"), node("b"), *dns_replicas(hosts), goal=goal) == ()
