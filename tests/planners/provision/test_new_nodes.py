"""Bounds hold for the nodes that a purchase really adds, whatever else is on offer."""

from dataclasses import replace

import pytest
from support.assertions.plans import OPTIONS
from support.builders.what_if import cluster, meta, node, pod, workload

import kubestow as ks
from kubestow.instances.node_groups.existing import existing_shapes
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.errors import BoundContradiction, KubestowError
from kubestow.models.inputs.step_costs import StepCosts
from kubestow.planners.consolidate.answer import consolidate
from kubestow.planners.provision import master
from kubestow.planners.provision.answer import provision
from kubestow.planners.provision.trial import ProvisioningProblem
from kubestow.runtime.deadline import Deadline

ZONE = "topology.kubernetes.io/zone"


def labelled(manifest, **labels):
    manifest["metadata"]["labels"] |= labels
    return manifest


def group(name, price, cpu, taints=()):
    template = {"labels": {"pool": name}, "taints": [*taints], "allocatable": {"cpu": cpu, "memory": "8Gi"}}
    return {"name": name, "price": price, "zones": ["a"], "template": template}


def offers(*groups):
    return read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": list(groups)})


def avoiding(app, key=ZONE):
    term = {"topologyKey": key, "labelSelector": {"matchLabels": {"app": app}}}
    return {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}}


def spread(key, app="web"):
    rule = {"maxSkew": 1, "topologyKey": key, "whenUnsatisfiable": "DoNotSchedule"}
    return {"topologySpreadConstraints": [rule | {"labelSelector": {"matchLabels": {"app": app}}}]}


def gpu_agent(**spec):
    template = {"nodeSelector": {"pool": "gpu"}, "tolerations": [{"operator": "Exists"}], **spec}
    agent = workload("DaemonSet", "agent", cpu="100m", template=template)
    agent["spec"]["selector"]["matchLabels"] = agent["spec"]["template"]["metadata"]["labels"] = {
        "app": "agent"
    }
    return agent


def tiers_of(answer):
    tiers = answer.tiers if hasattr(answer, "tiers") else answer.optimal.tiers
    return {tier.name: (tier.value, tier.bound) for tier in tiers}


SIZES = (group("large", 0.5, "8"), group("medium", 0.2, "4"), group("small", 0.16, "3"))
GPU = group("gpu", 0.2, "4", taints=[{"key": "gpu", "effect": "NoSchedule"}])


@pytest.mark.slow
@pytest.mark.parametrize("planner", [consolidate, provision])
@pytest.mark.parametrize(
    "of_pods, of_daemon",
    [
        pytest.param(avoiding("agent"), {}, id="pods avoid it"),
        pytest.param({}, avoiding("web"), id="it avoids pods"),
    ],
)
def test_daemon_of_an_unused_offer_does_not_change_the_price(planner, of_pods, of_daemon):
    objects = [gpu_agent(**of_daemon)]
    for name, cpu, replicas in (("api", "2700m", 2), ("db", "2700m", 1), ("web", "1500m", 2)):
        host = f"of-{name}" if planner is consolidate else ""
        objects += [labelled(node(host, cpu="8"), pool="large")] if host else []
        objects.append(workload("ReplicaSet", name, cpu, of_pods, replicas=replicas))
        objects += [pod(f"{name}-{k}", host, f"ReplicaSet/{name}", cpu, **of_pods) for k in range(replicas)]
    snapshot = cluster(node("full", cpu="100m"), *objects)
    answer = planner(snapshot, offers(*SIZES, GPU), apply_changes, group_label="pool", options=OPTIONS)
    assert tiers_of(answer)["price"] == (0.64, 0.64)


@pytest.mark.slow
@pytest.mark.parametrize("planner", [provision, consolidate])
@pytest.mark.parametrize("rule", [spread("k3s.io/hostname"), avoiding("web", "k3s.io/hostname")])
@pytest.mark.parametrize("suffix", ["", ".internal"])
def test_label_with_the_hostname_gives_each_new_node_a_domain(planner, rule, suffix):
    objects = [pod(f"web-{k}", **rule) for k in range(7)]
    for name in ("n0", "n1"):
        labels = dict.fromkeys(("kubernetes.io/hostname", "k3s.io/hostname"), name)
        objects += [
            labelled(node(name + suffix), **labels),
            pod(f"db-{name}", name + suffix, cpu="3500m", labels={"app": "db"}),
        ]
    snapshot = cluster(*objects)
    tiers = tiers_of(planner(snapshot, existing_shapes(snapshot), apply_changes, options=OPTIONS))
    assert tiers["scheduled[priority=0]"] == (7, 7)
    assert tiers["nodes"][0] == 7


def test_master_rejects_only_values_that_the_purchase_cannot_reach():
    snapshot = cluster(node("full", cpu="100m"), *(pod(f"p{k}", cpu="2") for k in range(3)))
    provisioning = ProvisioningProblem(snapshot, offers(group("medium", 1, "4")), OPTIONS, apply_changes)
    model = master.PurchaseMaster(provisioning, (2,), None, Deadline.after(600))
    model.excluded = [(1,)]
    values = {"price": 10**6, "nodes": 1}
    rejected = [
        model.rejects((1,), values | {"scheduled[priority=0]": placed}, {}, Deadline.after(600))
        for placed in (2, 3)
    ]
    assert rejected == [False, True]


@pytest.mark.slow
@pytest.mark.parametrize("planner", [provision, consolidate])
def test_master_that_rejects_the_best_plan_is_reported(planner, monkeypatch):
    add_rows = master.add_purchase_rows

    def forbid_everything(context, *arguments):
        context.model.add_bool_or([])
        return add_rows(context, *arguments)

    monkeypatch.setattr(master, "add_purchase_rows", forbid_everything)
    # Only the master can show that the pods never share a zone.
    pods = [pod(app, labels={"app": app}, **avoiding(other)) for app, other in ("ab", "ba")]
    snapshot = cluster(node("full", cpu="100m"), *pods)
    with pytest.raises(BoundContradiction, match="rejects a valid plan"):
        planner(snapshot, offers(*SIZES), apply_changes, options=replace(OPTIONS, time_limit=30))


@pytest.mark.slow
def test_daemons_of_new_nodes_do_not_use_up_the_quota_for_replacements():
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": meta("pods")}
    snapshot = cluster(
        labelled(node("old", cpu="8"), pool="large"),
        workload("DaemonSet", "agent", cpu="100m"),
        workload("ReplicaSet", "web", replicas=1),
        pod("web-0", "old", "ReplicaSet/web"),
        quota | {"spec": {"hard": {"pods": "1"}}},
    )
    result = ks.consolidate(snapshot, offers(*SIZES), group_label="pool", workers=1)
    assert tiers_of(result.answer)["price"] == (0.16, 0.16)
    assert result.answer.execution.pods
    assert ks.check(result, snapshot).holds
    with pytest.raises(KubestowError, match="is a Consolidation; pass a whole result"):
        ks.check(result.answer, snapshot)


@pytest.mark.parametrize(
    "key, is_conditional", [("kai.scheduler/queue", True), ("gpu-fraction", True), ("team", False)]
)
def test_daemon_with_a_queue_or_gpu_share_makes_a_purchase_conditional(key, is_conditional):
    agent = gpu_agent()
    agent["spec"]["template"]["metadata"]["annotations"] = {key: "0.5"}
    queue = {"apiVersion": "scheduling.run.ai/v2", "kind": "Queue", "metadata": {"name": "team"}, "spec": {}}
    answer = ks.provision(cluster(node("n"), agent, queue, pod("p")), offers(GPU), workers=1).answer
    assert any("DaemonSet shop/agent" in each.cause for each in answer.conditions) == is_conditional


def cheapest_steps(snapshot, costs, **options):
    [answer] = ks.suggest(
        snapshot, alternatives=1, costs=StepCosts(costs=costs), workers=1, **options
    ).answer.answers
    return [[step.object for step in each.steps] for each in answer.suggestions if each.cheapest]


@pytest.mark.parametrize("of_pod, of_daemon", [(avoiding("agent"), {}), ({}, avoiding("web"))])
def test_suggest_looks_past_a_node_whose_daemon_repels_the_pod(of_pod, of_daemon):
    snapshot = cluster(node("closed", unschedulable=True), gpu_agent(**of_daemon), pod("p", **of_pod))
    groups = [labelled(node("gpu"), pool="gpu")]
    assert cheapest_steps(snapshot, {"addNode": 1, "uncordon": 5}, node_groups=groups) == [["Node closed"]]


@pytest.mark.parametrize("with_driver", ["a", "b"])
def test_suggest_copies_the_node_that_can_attach_the_volume(with_driver):
    driver = "ebs.csi.aws.com"
    storage = {"apiVersion": "storage.k8s.io/v1"}
    objects = [
        storage | {"kind": "StorageClass", "metadata": {"name": "disk"}, "provisioner": driver}
        | {"volumeBindingMode": "WaitForFirstConsumer"}
    ]  # fmt: skip
    for name in "ab":
        entry = {"name": driver, "nodeID": name, "allocatable": {"count": int(name == with_driver)}}
        csi_node = storage | {"kind": "CSINode", "metadata": {"name": name}, "spec": {"drivers": [entry]}}
        objects += [node(name), csi_node, pod(f"on-{name}", name, cpu="4")]
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": meta("data")}
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    objects += [claim | {"spec": spec | {"storageClassName": "disk"}}, pod("p", volumes=volumes)]
    assert cheapest_steps(cluster(*objects), {"addNode": 8}) == [[f"Node {with_driver}"]]
