"""The real controllers behave as the answers predict."""

import pytest
from support.control_plane.client import pod_path, poll_until
from support.control_plane.objects import bare_pod, node, resource, workload

from kubestow.models.kubernetes.workload_kinds import BUILT_IN_KINDS


def requests(cluster):
    """Return each pod's CPU request, in the order of their names."""
    return [pod["spec"]["containers"][0]["resources"]["requests"]["cpu"] for pod in cluster.pods()]


def predicted_edit(cluster, kind, cpu):
    """Set the CPU request of the workload `web`, and return the scenario that what-if predicted for that."""
    edit = f"{kind}/shop/web:spec.template.spec.containers[0].resources.requests.cpu={cpu}"
    [scenario] = cluster.ask("what-if", "--set", edit)["scenarios"]
    cluster.shell(f"kubectl set resources {kind} web -n shop --requests cpu={cpu}")
    return scenario


def test_unready_statefulset_pod_blocks_drain_of_successor(cluster):
    cluster.add(node("n1"))
    cluster.run(workload("db", 500, 2, "StatefulSet"))
    cluster.add(node("n2"))
    unready = {"status": {"conditions": [{"type": "Ready", "status": "False"}]}}
    cluster.api.call("PATCH", f"{pod_path(cluster.pods('db')[0])}/status", unready)
    answer = cluster.ask("drain", "n1", code=1)
    assert [(item["pod"], item["reason"]) for item in answer["staying"]] == [
        ("shop/db-1", "unready-predecessor")
    ]
    assert answer["verdict"] == "impossible"


def test_lower_partition_resumes_rollout_that_hangs_as_predicted(cluster):
    cluster.add(node("n1"))
    cluster.run(
        workload("db", 1000, 3, "StatefulSet", {"updateStrategy": {"rollingUpdate": {"partition": 2}}})
    )
    before = cluster.uids("db")
    cluster.shell("kubectl set resources statefulset db -n shop --requests cpu=2")
    poll_until(lambda: cluster.uids("db") - before)
    cluster.await_running("db", 3)
    answer = cluster.ask("what-if", "--set", "sts/shop/db:spec.updateStrategy.rollingUpdate.partition=0")
    [rollout] = answer["scenarios"][0]["rollouts"]
    assert (rollout["completes"], rollout["updated"], rollout["ready"]) == (False, 1, 2)
    assert rollout["reason"].startswith("shop/db-1 is pending")

    patch = '{"spec":{"updateStrategy":{"rollingUpdate":{"partition":0}}}}'
    cluster.shell(f"kubectl patch statefulset db -n shop -p '{patch}'")
    cluster.await_unschedulable("db")
    assert [pod["spec"].get("nodeName") for pod in cluster.pods("db")] == ["n1", None, "n1"]


@pytest.mark.parametrize("kind", BUILT_IN_KINDS)
def test_deleted_pod_is_replaced_when_the_table_says(cluster, kind):
    cluster.add(node("n1"))
    cluster.run(workload("web", 500, kind=kind), workload("marker", 500, kind="Job"))
    before = cluster.uids("web")
    cluster.plane.kubelet.frozen.add("n1")
    cluster.shell("kubectl delete pod -n shop -l app=web --wait=false")
    if BUILT_IN_KINDS[kind].replaces == "at-once":
        poll_until(lambda: cluster.uids("web") - before)
    else:  # a Job reacts only after a second, so by then the other controller has seen its deletion
        cluster.shell("kubectl delete pod -n shop -l app=marker --wait=false")
        poll_until(lambda: cluster.uids("marker"))
        assert not cluster.uids("web") - before
    cluster.plane.kubelet.frozen.clear()
    poll_until(lambda: (uids := cluster.uids("web")) and not uids & before)


@pytest.mark.parametrize("kind", BUILT_IN_KINDS)
def test_template_edit_has_the_effect_that_the_table_says(cluster, kind):
    cluster.add(node("n1"))
    cluster.run(workload("web", 500, kind=kind))
    before, effect = cluster.uids("web"), BUILT_IN_KINDS[kind].template_edit
    cluster.shell(
        f"kubectl set resources {kind} web -n shop --requests cpu=1", code=int(effect == "rejected")
    )
    if effect == "rolls-out":
        poll_until(lambda: (uids := cluster.uids("web")) and not uids & before)
    elif effect == "new-pods":
        cluster.shell(f"kubectl scale {kind} web -n shop --replicas 2")
        cluster.await_running("web", 2)
        assert set(requests(cluster)) == {"500m", "1"}


def test_surging_daemon_set_keeps_the_predicted_pods(cluster):
    """An unready pod goes at once and uses no surge, and a second edit replaces the pending pods."""
    surge = {"updateStrategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}}
    cluster.add(node("n1"), node("n2"), node("n3"), workload("web", 1000, kind="DaemonSet", extra=surge))
    cluster.await_running("web", 3)
    unready = {"status": {"conditions": [{"type": "Ready", "status": "False"}]}}
    cluster.api.call("PATCH", f"{pod_path(cluster.pods('web')[0])}/status", unready)

    for cpu in "89":
        before = {f"shop/{pod['metadata']['name']}" for pod in cluster.pods()}
        scenario = predicted_edit(cluster, "ds", cpu)
        poll_until(lambda cpu=cpu: sorted(requests(cluster)) == ["1", "1", cpu, cpu])
        after = {f"shop/{pod['metadata']['name']}" for pod in cluster.pods()}
        assert (set(scenario["removed"]), len(scenario["newPods"])) == (before - after, 2)


def test_stuck_deployment_scales_as_predicted(cluster):
    surge = {"strategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}}
    cluster.add(node("n1"))
    cluster.run(workload("web", 100, 3, extra=surge))
    cluster.shell("kubectl set resources deployment web -n shop --requests cpu=9")
    poll_until(lambda: len(cluster.pods("web")) == 4)
    [scenario] = cluster.ask("what-if", "--scale", "deploy/shop/web=7")["scenarios"]
    assert sorted(pod["change"] for pod in scenario["pods"]) == ["comes"] * 3 + ["queues"]
    cluster.shell("kubectl scale deployment web -n shop --replicas 7")
    is_bound = [False] * 2 + [True] * 6
    poll_until(lambda: sorted("nodeName" in pod["spec"] for pod in cluster.pods("web")) == is_bound)


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "DaemonSet"])
def test_rollback_keeps_the_old_pods(cluster, kind):
    extra = {"podManagementPolicy": "Parallel"} if kind == "StatefulSet" else {}
    cluster.add(node("n1"), node("n2"), workload("web", 1000, 2, kind, extra))
    cluster.await_running("web", 2)
    predicted_edit(cluster, kind, "9")
    cluster.await_unschedulable("web")
    old = [pod["metadata"] for pod in cluster.pods() if "nodeName" in pod["spec"]]
    scenario = predicted_edit(cluster, kind, "1")
    assert not any(meta["name"] in str([scenario["removed"], scenario["pods"]]) for meta in old)
    cluster.shell(f"kubectl rollout status {kind} web -n shop")
    assert {meta["uid"] for meta in old} <= cluster.uids()


def test_stateful_set_replaces_a_failed_pod_in_the_revision_of_its_ordinal(cluster):
    cluster.add(node("n1"))
    cluster.run(
        workload("web", 1000, 2, "StatefulSet", {"updateStrategy": {"rollingUpdate": {"partition": 1}}})
    )
    predicted_edit(cluster, "sts", "2")
    poll_until(lambda: requests(cluster) == ["1", "2"])
    cluster.await_running("web", 2)
    before = cluster.uids()
    for pod in cluster.pods():
        cluster.api.call("PATCH", f"{pod_path(pod)}/status", {"status": {"phase": "Failed"}})
    poll_until(lambda: len(cluster.uids() - before) == 2)
    assert requests(cluster) == ["1", "2"]


@pytest.mark.parametrize("policy", ["OrderedReady", "Parallel"])
@pytest.mark.parametrize("obstacle", ["rejected", "terminating"])
def test_stateful_set_updates_no_pod_until_its_last_ordinal_is_back(cluster, policy, obstacle):
    cluster.add(node("n1"))
    cluster.run(workload("web", 1000, 2, "StatefulSet", {"podManagementPolicy": policy}))
    if obstacle == "rejected":
        cluster.add(
            resource("v1", "LimitRange", "cpu", spec={"limits": [{"type": "Pod", "min": {"cpu": "3"}}]})
        )
    else:
        cluster.plane.kubelet.frozen.add("n1")
    cluster.shell(f"kubectl delete pod web-1 -n shop --wait={obstacle == 'rejected'}")
    [rollout] = predicted_edit(cluster, "sts", "2")["rollouts"]
    assert rollout["completes"] == (obstacle == "terminating")
    cluster.shell("kubectl wait sts web -n shop --for jsonpath={.status.observedGeneration}=2")
    assert requests(cluster) == ["1"]
    cluster.shell("kubectl delete limitrange --all -n shop")
    cluster.plane.kubelet.frozen.clear()
    poll_until(lambda: requests(cluster) == ["2", "2"])


@pytest.mark.parametrize("kind, total", [("ReplicaSet", 2), ("Deployment", 3)])
def test_replica_set_adopts_a_bare_pod_but_a_deployment_does_not(cluster, kind, total):
    cluster.add(node("n1"), bare_pod("web", 100), workload("web", 100, 2, kind))
    cluster.shell(f"kubectl wait {kind} web -n shop --for jsonpath={{.status.readyReplicas}}=2")
    cluster.await_running("web", total)


def test_script_cleans_up_under_a_kuberc(cluster):
    options = {"delete": ("interactive", "true"), "patch": ("dry-run", "client"), "get": ("output", "wide")}
    defaults = [
        {"command": command, "options": [{"name": name, "default": value}]}
        for command, (name, value) in options.items()
    ]
    kuberc = {"apiVersion": "kubectl.config.k8s.io/v1beta1", "kind": "Preference", "defaults": defaults}
    cluster.add(node("n1"))
    cluster.run(workload("web", 500))
    cluster.add(node("n2"))
    cluster.apply(cluster.ask("drain", "n1"), KUBERC=str(cluster.save(kuberc, "kuberc")))
    assert cluster.nodes_of("web") == ["n2"]
    assert not cluster.leftovers()
