"""The script that applies a plan of `solve`, in a cluster with a running kube-scheduler."""

import json
import re

import pytest
from support.control_plane.client import poll_until
from support.control_plane.objects import (
    HOST,
    PVC_SPEC,
    USES_GPU,
    bare_pod,
    budget,
    gpu,
    node,
    resource,
    selector,
    workload,
)
from support.fakes.lossy_kubectl import lossy_kubectl
from support.paths import ROOT

import kubestow as ks

STALE_PDBS = (
    "kubectl get pdb -A -o go-template='{{range .items}}"
    "{{ne (print .metadata.generation) (print .status.observedGeneration)}}{{end}}'"
)


@pytest.fixture
def paused_cluster(cluster):
    """A cluster in which a pod is about to preempt, while kube-scheduler is stopped."""
    cluster.add(node("n1", disk="ssd"))
    cluster.run(workload("api", 3000, priorityClassName="mid"))
    cluster.add(node("n2"))
    cluster.run(bare_pod("cache", 3000))
    cluster.plane.stop_scheduler()
    cluster.add(bare_pod("vip", 3000, priorityClassName="high", nodeSelector={"disk": "ssd"}))
    yield cluster
    cluster.plane.start_scheduler()


def test_predicted_preemption_cascade_happens(paused_cluster):
    plan = paused_cluster.ask("solve")
    assert any("would preempt shop/cache in turn" in note for note in plan["notes"])
    paused_cluster.apply(plan, CORDON="0")
    paused_cluster.plane.start_scheduler()
    poll_until(lambda: paused_cluster.nodes_of("api") == ["n2"])
    assert (paused_cluster.nodes_of("vip"), paused_cluster.nodes_of("cache")) == (["n1"], [])


def test_plan_is_refused_if_scheduler_was_first(paused_cluster):
    plan = paused_cluster.ask("solve")
    paused_cluster.plane.start_scheduler()
    paused_cluster.await_running("vip")
    assert "nothing was changed" in paused_cluster.apply(plan, code=1).stderr


def test_plan_is_refused_if_its_node_is_full_or_gone(paused_cluster):
    plan = paused_cluster.ask("solve")
    paused_cluster.add(bare_pod("late", 2000, nodeName="n1"))
    assert "n1 runs pod shop/late" in paused_cluster.apply(plan, code=1).stderr
    paused_cluster.shell("kubectl delete node n1")
    assert "nothing was changed" in paused_cluster.apply(plan, code=1).stderr
    assert paused_cluster.nodes_of("vip") == [""]


def device_preemption(cluster):
    cluster.add(node("n1"), gpu("n1"), resource("v1", "PersistentVolumeClaim", "data", spec=PVC_SPEC))
    cluster.run(workload("holder", 1000, **USES_GPU))
    # kube-scheduler does not preempt for devices, so this pod stays pending.
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    cluster.add(bare_pod("vip", 1000, priorityClassName="high", volumes=volumes, **USES_GPU))
    cluster.await_unschedulable("vip")
    cluster.add(node("n2"))
    return cluster.ask("solve")


def documented_permissions():
    """Return a ClusterRole with the manual's table of permissions."""
    table = (ROOT / "docs/apply.md").read_text().partition("## Permissions for plans of `solve`")[2]
    rules = [
        {
            "apiGroups": ["", "policy", "resource.k8s.io"],
            "resources": re.findall("`(.+?)`", resources),
            "verbs": re.findall(r"\w+", verbs),
        }
        for resources, verbs in re.findall(r"^\| (`.+`) \| ([\w, ]+)", table, flags=re.MULTILINE)
    ]
    return resource("rbac.authorization.k8s.io/v1", "ClusterRole", "", rules=rules)


def test_plan_applies_with_documented_role_despite_lost_responses(cluster):
    volume = {"capacity": {"storage": "1Gi"}, "csi": {"driver": "disk.example.com", "volumeHandle": "disk"}}
    cluster.add(
        resource(
            "v1",
            "PersistentVolume",
            "disk",
            spec=volume | {key: PVC_SPEC[key] for key in ("accessModes", "storageClassName")},
        )
    )
    poll_until(lambda: cluster.api.list("PersistentVolume")[0]["status"]["phase"] == "Available")
    plan, config = device_preemption(cluster), cluster.account("binder", documented_permissions())
    output = cluster.apply(plan, KUBECONFIG=config, KUBECTL=lossy_kubectl(cluster.folder)).stdout
    assert "reserve volume disk" in output
    assert (cluster.nodes_of("vip"), cluster.leftovers()) == (["n1"], [])


def test_cleanup_mode_after_kill_leaves_other_cordons(cluster):
    plan = device_preemption(cluster)
    cluster.shell("kubectl cordon n2")
    cluster.apply(
        plan, code=-9, KUBECTL=cluster.kubectl_with_write_hook("*/eviction*", "kill -9 $SCRIPT_PID")
    )
    assert cluster.nodes_with_hold_taint() == ["n1"]
    cluster.apply(plan, CLEANUP="1")
    assert (cluster.cordoned(), cluster.leftovers()) == (["n2"], [])


def test_only_target_is_closed_and_concurrent_cordon_stays(cluster):
    plan = device_preemption(cluster)
    cluster.plane.kubelet.frozen.add("n1")
    with cluster.applying(plan) as await_output:
        await_output("wait until pod")
        assert cluster.nodes_with_hold_taint() == ["n1"]
        cluster.run(bare_pod("arrival", 10))
        cluster.shell("kubectl cordon n1")
    cluster.await_running("vip")
    cluster.await_unschedulable("holder")
    assert (cluster.cordoned(), cluster.leftovers()) == (["n1"], [])


def test_no_member_of_a_gang_is_bound_while_its_victim_stays(paused_cluster):
    """This release has no PodGroups, so only the planned input has the gang."""
    paused_cluster.add(bare_pod("small", 500, priorityClassName="high"))
    dump = json.loads(paused_cluster.shell("kubectl get nodes,pods,priorityclasses -A -o json").stdout)
    for item in dump["items"]:
        if item["metadata"]["name"] in ("vip", "small"):
            item["spec"]["schedulingGroup"] = {"podGroupName": "train"}
    spec = {"schedulingPolicy": {"gang": {"minCount": 2}}}
    metadata = {"name": "train", "namespace": "shop"}
    dump["items"].append(
        {"apiVersion": "scheduling.k8s.io/v1alpha2", "kind": "PodGroup", "metadata": metadata, "spec": spec}
    )
    plan = ks.solve(ks.load(paused_cluster.save(dump, "dump.json"), kube_version="1.36"), workers=1).to_dict()
    assert (plan["bindings"], len(plan["nominations"])) == ([], 2)
    paused_cluster.plane.kubelet.frozen.add("n1")
    with paused_cluster.applying(plan) as await_output:
        await_output("wait until pod")
        assert paused_cluster.nodes_of("vip") + paused_cluster.nodes_of("small") == ["", ""]
    assert all(paused_cluster.nodes_of("vip") + paused_cluster.nodes_of("small"))


@pytest.mark.parametrize("n_budgets", [1, 2])
def test_deletion_past_pdbs_needs_the_option_and_unchanged_pdbs(n_budgets, paused_cluster):
    def pdb(name, **spec):
        return budget("api", **spec) | {"metadata": {"name": name}}

    def await_status():
        poll_until(lambda: "true" not in paused_cluster.shell(STALE_PDBS).stdout)

    paused_cluster.add(*(pdb(f"pdb-{k}", minAvailable=1) for k in range(n_budgets)))
    await_status()
    plan = paused_cluster.ask("solve")
    paused_cluster.kubestow("apply-plan", paused_cluster.save(plan), code=2)
    paused_cluster.shell("""kubectl patch pdb pdb-0 -n shop --type merge -p '{"spec":{"minAvailable":2}}'""")
    assert "PodDisruptionBudget shop/pdb-0 has" in paused_cluster.apply(plan, "--bypass-pdbs", code=1).stderr
    paused_cluster.shell("""kubectl patch pdb pdb-0 -n shop --type merge -p '{"spec":{"minAvailable":1}}'""")
    paused_cluster.add(pdb("late", maxUnavailable=0))
    await_status()
    assert "shop/late now covers the pod" in paused_cluster.apply(plan, "--bypass-pdbs", code=1).stderr
    assert paused_cluster.nodes_of("api") == ["n1"]
    paused_cluster.shell("kubectl delete pdb late -n shop")
    paused_cluster.apply(plan, "--bypass-pdbs")
    assert paused_cluster.nodes_of("vip") == ["n1"]


def test_plan_is_refused_before_any_change_if_a_new_pdb_refuses(paused_cluster):
    plan = paused_cluster.ask("solve")
    paused_cluster.add(budget("api", minAvailable=1))
    assert "nothing was changed" in paused_cluster.apply(plan, code=1, WAIT_SECONDS="1").stderr


def test_spread_rule_does_not_close_nodes_that_the_pod_cannot_use(cluster):
    cluster.add(node("n1"), gpu("n1"))
    cluster.run(workload("holder", 1000, **USES_GPU))
    cluster.add(node("n2"), node("n3"))
    spread = {
        "maxSkew": 1,
        "topologyKey": HOST,
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": selector("vip"),
    }
    cluster.add(
        bare_pod("vip", 1000, priorityClassName="high", topologySpreadConstraints=[spread], **USES_GPU)
    )
    cluster.await_unschedulable("vip")
    plan = cluster.ask("solve")
    cluster.plane.kubelet.frozen.add("n1")
    with cluster.applying(plan) as await_output:
        await_output("wait until pod")
        assert cluster.nodes_with_hold_taint() == ["n1"]
        cluster.run(bare_pod("arrival", 10))
    cluster.await_running("vip")
