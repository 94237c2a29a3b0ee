"""A fix keeps what the user meant if it can, and names what it does not keep."""

import pytest
from support.builders import dumps
from support.control_plane.objects import (
    HOST,
    ZONE,
    anti_affinity,
    bare_pod,
    budget,
    node,
    resource,
    selector,
    workload,
)
from support.generators.quotas import cluster_queue, kueue, kueue_job

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.models.fix_ranking import CONTROL_PLANE, OVERCOMMIT, STRANDED_VICTIM
from kubestow.models.inputs.changes import ChangeSet, Patch
from kubestow.planners.suggest.applying import apply_fix

ROLE = "node-role.kubernetes.io/"


def only_cause(*objects):
    [cause] = ks.pending(snapshot_of(objects), workers=1, time_limit=600).summary.causes
    return cause


def by_affinity(key, value):
    term = {"key": key, "operator": "In", "values": [value]} if value else {"key": key, "operator": "Exists"}
    required = {"nodeSelectorTerms": [{"matchExpressions": [term]}]}
    return {"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": required}}}


@pytest.mark.parametrize("rule", [lambda key, value: {"nodeSelector": {key: value}}, by_affinity])
@pytest.mark.parametrize(
    "selected, actual",
    [
        ((ROLE + "master", "true"), (ROLE + "master", "")),
        ((ROLE + "master", ""), (ROLE + "control-plane", "")),
        (("role", "infra"), (ROLE + "infra", "")),
        (("failure-domain.beta.kubernetes.io/zone", "b"), (ZONE, "b")),
        (("beta.kubernetes.io/arch", "arm64"), ("kubernetes.io/arch", "arm64")),
        (("disk-type", "SSD"), ("disktype", "ssd")),
        ((HOST, "n2"), (HOST, "10.0.0.2")),
    ],
)
def test_first_fix_selects_the_label_as_the_nodes_spell_it(rule, selected, actual):
    nodes = node("n1", 8), node("n2", **dict([actual]))
    [step] = only_cause(*nodes, bare_pod("web", 100, **rule(*selected))).fixes[0].steps
    assert step.text.startswith(f"select {'='.join(actual)} instead of")
    assert (step.supplies, step.loss) == (True, None)


@pytest.mark.parametrize(
    "selected, actual",
    [
        ((ZONE, "east-1a"), (ZONE, "east-1b")),
        (("nvidia.com/gpu", "true"), ("amd.com/gpu", "true")),
        ((ROLE + "master", ""), (ROLE + "worker", "")),
        ((ROLE + "master", "true"), (ROLE + "master", "false")),
        ((HOST, "n-1-1"), (HOST, "n-11")),
    ],
)
def test_label_with_another_meaning_is_not_selected_instead(selected, actual):
    cause = only_cause(node("n1", **dict([actual])), bare_pod("web", 100, nodeSelector=dict([selected])))
    assert "seems to be meant" not in cause.text
    assert [step.supplies for fix in cause.fixes for step in fix.steps] == [None]


@pytest.mark.parametrize(
    "taint, is_copied",
    [
        ("node.cloudprovider.kubernetes.io/uninitialized", False),
        ("node.cilium.io/agent-not-ready", False),
        ("node.kubernetes.io/network-unavailable", False),
        ("node.kubernetes.io/disk-pressure", True),
    ],
)
def test_node_is_copied_only_if_it_has_finished_starting(taint, is_copied):
    fixes = only_cause(node("n1", taint=taint), bare_pod("web", 100)).fixes
    assert ("addNode" in {step.kind for fix in fixes for step in fix.steps}) == is_copied


@pytest.mark.parametrize("limits, loss", [({"memory": "20Gi"}, OVERCOMMIT), ({}, None)])
def test_memory_request_below_its_former_limit_has_a_drawback(limits, loss):
    resources = {"requests": {"memory": "20Gi"}, "limits": limits}
    cache = bare_pod("cache", 0, containers=[{"name": "main", "resources": resources}])
    assert [step.loss for step in only_cause(node("n1"), cache).fixes[0].steps] == [loss]


@pytest.mark.parametrize("own_label, is_named", [("shop", True), ("web", False)])
def test_anti_affinity_that_matches_two_workloads_is_named(own_label, is_named):
    web = dumps.pod("ml/web-0", owner="web")
    db = dumps.pod("ml/db-0", "n1", owner="db")
    web["spec"] |= anti_affinity("shop")
    web["metadata"]["labels"], db["metadata"]["labels"] = {"app": own_label}, {"app": "shop"}
    cause = only_cause(node("n1"), web, db)
    assert ("also matches another workload, ReplicaSet ml/db" in cause.text) == is_named


def test_corrected_affinity_keeps_all_its_values():
    rule = by_affinity("failure-domain.beta.kubernetes.io/zone", "a")
    [required] = rule["affinity"]["nodeAffinity"].values()
    required["nodeSelectorTerms"][0]["matchExpressions"][0]["values"] += ["b"]
    cause = only_cause(*(node(zone, zone=zone) for zone in "abc"), bare_pod("web", 100, **rule))
    assert cause.fixes[0].steps[0].text.startswith(f"select {ZONE} in (a,b) instead of")


def test_corrected_selector_replaces_no_other_label():
    web = bare_pod("web", 100, nodeSelector={"failure-domain.beta.kubernetes.io/zone": "a", ZONE: "b"})
    fixes = only_cause(node("a", zone="a"), node("b", zone="b"), web).fixes
    assert not any(step.supplies for fix in fixes for step in fix.steps)


def near(app, **term):
    terms = [{"topologyKey": HOST, "labelSelector": selector(app), **term}]
    return {"affinity": {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}}


@pytest.mark.parametrize(
    "namespaces, term, is_added", [("a", {}, True), ("ab", {}, False), ("a", {"namespaces": ["b"]}, False)]
)
def test_affinity_gets_the_only_namespace_that_has_its_pods(namespaces, term, is_added):
    peers = [bare_pod("db", 100, nodeName="n1") for _ in namespaces]
    for peer, namespace in zip(peers, namespaces, strict=True):
        peer["metadata"]["namespace"] = namespace
    [step] = only_cause(node("n1"), *peers, bare_pod("web", 100, **near("db", **term))).fixes[0].steps
    assert step.text.startswith("add the namespace a,") == is_added


@pytest.mark.parametrize("workers, loss", [([node("small", 1)], CONTROL_PLANE), ([], None)])
def test_control_plane_is_a_drawback_if_there_are_workers(workers, loss):
    cause = only_cause(node("cp", taint=ROLE + "control-plane"), *workers, bare_pod("web", 2000))
    assert [step.loss for fix in cause.fixes for step in fix.steps if step.kind == "toleration"] == [loss]
    assert (cause.fixes[0].steps[0].kind == "toleration") == (not workers)
    assert "tolerate it" not in (cause.remedy or "")


def test_taint_without_a_step_still_gets_advice():
    host = node("n1")
    host["spec"]["taints"] = [{"key": "kubernetes.io/arch", "value": "arm64", "effect": "NoSchedule"}]
    cause = only_cause(host, bare_pod("web", 100))
    assert (cause.fixes, cause.remedy) == ((), "tolerate it, if the pods can run on such nodes")


def test_selector_of_a_runtime_class_is_named_and_not_dropped():
    runtime = resource("node.k8s.io/v1", "RuntimeClass", "vm", scheduling={"nodeSelector": {"vm": "on"}})
    web = bare_pod("web", 100, runtimeClassName="vm", nodeSelector={"vm": "on"})
    cause = only_cause(node("n1"), runtime | {"handler": "vm"}, web)
    assert "RuntimeClass vm requires the label vm=on" in cause.text
    assert [each.text for each in cause.conflict] == ["nodeSelector vm=on, from RuntimeClass vm"]
    assert not cause.fixes


@pytest.mark.parametrize("kind, is_deleted", [("JobSet", True), ("Database", False)])
def test_owner_of_a_job_is_deleted_only_if_it_is_immutable_too(kind, is_deleted):
    job, pending = workload("web", 5000, kind="Job"), dumps.pod("default/web-0", cpu="5")
    job["metadata"]["ownerReferences"] = [{"apiVersion": "example.com/v1", "kind": kind, "name": "main"}]
    job["status"] = {"active": 1}
    pending["metadata"]["ownerReferences"] = [
        {"apiVersion": "batch/v1", "kind": "Job", "name": "web", "controller": True}
    ]
    lines = only_cause(node("n1"), job, pending).unconfirmed.kubectl
    assert ("delete it" in lines[0], "creates later" in lines[0]) == (is_deleted, not is_deleted)


@pytest.mark.parametrize("labels, is_conditional", [({ROLE + "control-plane": ""}, True), ({}, False)])
def test_new_node_is_conditional_if_the_cluster_has_no_worker(labels, is_conditional):
    [fix] = only_cause(node("n1", **labels), bare_pod("db", 4000, nodeName="n1"), bare_pod("web", 100)).fixes
    assert any("without workers" in each.cause for each in fix.conditions) == is_conditional


def test_change_names_a_pod_and_not_the_pod_that_owns_it():
    executor = bare_pod("executor", 5000)
    owner = {"apiVersion": "v1", "kind": "Pod", "name": "driver", "controller": True}
    executor["metadata"]["ownerReferences"] = [owner]
    change = only_cause(node("n1"), bare_pod("driver", 100, nodeName="n1"), executor).unconfirmed
    assert (change.steps[0].object, change.manager.object) == ("Pod default/executor", "Pod default/driver")


@pytest.mark.parametrize("field, is_default", [("limits", True), ("requests", False)])
def test_request_that_the_template_lacks_is_called_a_default(field, is_default):
    template = dumps.pod_spec() | {"containers": [{"name": "main", "resources": {field: {"cpu": "5"}}}]}
    owner = dumps.workload("ReplicaSet", "ml/web", 1, reports=1, template=template)
    pending = dumps.pod("ml/web-0", owner="web")
    pending["spec"]["containers"] = [{"name": "main", "resources": {"requests": {"cpu": "5"}}}]
    assert ("a default" in only_cause(node("n1"), owner, pending).fixes[0].steps[0].text) == is_default


def test_missing_flavor_is_not_also_called_a_mismatch():
    queue = kueue("ResourceFlavor", "other"), *cluster_queue("team", 4)
    snapshot = snapshot_of([node("n1"), *queue, *kueue_job("web", "team")])
    notes = " ".join(snapshot.notes)
    assert "ResourceFlavor any does not exist" in notes
    assert "no Kueue ResourceFlavor matches" not in notes


def agent_on_a_full_node(*objects):
    agent = dumps.pod("default/agent-0", cpu="1", nodeSelector={HOST: "n1"})
    agent["metadata"]["ownerReferences"][0] |= {"kind": "DaemonSet", "name": "agent"}
    return only_cause(node("n1"), agent, *objects)


@pytest.mark.parametrize("selected, first", [({}, "priority"), ({HOST: "n1"}, "request")])
def test_priority_ranks_lower_if_its_victim_can_run_nowhere_else(selected, first):
    fixes = agent_on_a_full_node(bare_pod("disk", 3500, nodeName="n1", nodeSelector=selected)).fixes
    assert fixes[0].steps[0].kind == first
    losses = [step.loss for fix in fixes for step in fix.steps if step.kind == "priority"]
    assert losses == [STRANDED_VICTIM if selected else None]


def test_priority_that_violates_a_budget_does_not_keep_the_intent():
    closed = budget("db", minAvailable=1) | {"status": {"disruptionsAllowed": 0}}
    fixes = agent_on_a_full_node(bare_pod("db", 3500, nodeName="n1"), closed).fixes
    assert [(fix.violates, fix.steps[0].supplies) for fix in fixes if fix.evicted] == [
        (("default/db",), None)
    ]


@pytest.mark.parametrize("n_gpus", [0, 1])
def test_nodes_are_said_to_have_none_of_a_resource_only_if_that_is_so(n_gpus):
    small = node("small", 1)
    small["status"]["capacity"] |= {"memory": "1Gi", "example.com/gpu": str(n_gpus)}

    def gpu_pod(name, requests, **spec):
        resources = {"requests": requests | {"example.com/gpu": "1"}, "limits": {"example.com/gpu": "1"}}
        return bare_pod(name, 0, containers=[{"name": "main", "resources": resources}], **spec)

    holders = [gpu_pod("holder", {}, nodeName="small")] * n_gpus
    objects = [small, node("large"), *holders, gpu_pod("web", {"cpu": "4", "memory": "8Gi"})]
    text = " ".join(str(ks.pending(snapshot_of(objects), workers=1, time_limit=600)).split())
    assert ("none of the 2 nodes has any" in text) == (n_gpus == 0)


def test_largest_holder_is_named_among_many():
    sizes = {"big": 1500, **{f"small-{k}": 500 for k in range(5)}}
    holders = [dumps.pod(f"ml/{name}", "n1", cpu=f"{cpu}m") for name, cpu in sizes.items()]
    cause = only_cause(node("n1"), *holders, bare_pod("web", 100))
    assert [(each.name, each.pods) for each in cause.details.holders] == [("ml", 5), ("ml/big", 1)]


@pytest.mark.parametrize("claim, is_own", [("data-db-0", True), ("shared", False)])
def test_missing_claim_of_a_replica_may_come_back_with_its_pod(claim, is_own):
    assert ("delete the pod" in only_cause(node("n1"), dumps.pod("ml/db-0", claim=claim)).remedy) == is_own


def test_closed_budget_is_shown_with_its_numbers():
    running = dumps.pod("default/db-0", "n1")
    running["metadata"]["labels"] = {"app": "db"}
    objects = [node("n1"), node("n2"), running, budget("db", minAvailable="80%")]
    objects[-1]["status"] = {
        "expectedPods": 1,
        "currentHealthy": 1,
        "desiredHealthy": 1,
        "disruptionsAllowed": 0,
    }
    text = " ".join(str(ks.drain(snapshot_of(objects), ["n1"], workers=1)).split())
    assert "(1 of 1 pod ready, and it requires 1)" in text


@pytest.mark.parametrize("surge, completes", [(1, False), (2, True)])
def test_rollout_of_a_gang_needs_a_surge_of_its_minimum_size(surge, completes):
    strategy = {"strategy": {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": 0}}}
    web = workload("web", 100, 2, extra=strategy, schedulerName="volcano")
    web["metadata"]["annotations"] = {"scheduling.volcano.sh/group-min-member": "2"}
    pods = [dumps.pod(f"default/web-old-{k}", "n1", owner="web-old") for k in range(2)]
    for pod in pods:
        pod["metadata"]["labels"] = {"app": "web", "pod-template-hash": "old"}
        pod["metadata"]["annotations"] = {"scheduling.k8s.io/group-name": "old"}
        pod["spec"]["schedulerName"] = "volcano"
    pods.append(resource("scheduling.volcano.sh/v1beta1", "PodGroup", "old", spec={"minMember": 2}))
    web["status"] = {"replicas": 2}
    edit = Patch("Deployment/default/web", {"spec": {"template": {"spec": {"nodeSelector": {ZONE: "a"}}}}})
    changes = ChangeSet(name="fix", changes=(edit,))
    outcome = apply_fix(snapshot_of([node("n1"), web, *pods]), changes, may_extend=False)
    assert (not outcome.stalls) == completes
