"""Scripts of moves in a cluster with slow pods and other actors.

On a frozen node, the fake kubelet neither starts nor removes pods.

A script steers a replacement to its planned node. By default it installs an admission policy that adds a
scheduling gate to new pods of the moved workloads, and later releases each gated pod.
"""

from support.control_plane.client import pod_path, poll_until
from support.control_plane.objects import anti_affinity, bare_pod, budget, node, workload

LWS = "leaderworkerset.sigs.k8s.io/"


def test_replacements_run_before_old_pods_are_gone(cluster):
    cluster.add(node("n1"))
    cluster.run(
        *(workload(app, 500, **anti_affinity(app)) for app in ("api", "web")),
        workload("db", 500, kind="StatefulSet", **anti_affinity("db")),
    )
    cluster.add(node("n2"), node("n3"))
    answer = cluster.ask("drain", "n1")
    cluster.plane.kubelet.frozen.add("n1")
    with cluster.applying(answer) as await_output:
        await_output("wait until shop/db-0 is replaced")
        for app in ("api", "web"):
            await_output(f"verify that shop/{app}")
            cluster.await_running(app)
        # The admission policy stays until db-0 is replaced, so it also gates an additional web pod.
        # The script has to release that pod.
        cluster.shell("kubectl scale deployment web -n shop --replicas 2")
        await_output("which replaces no moved pod")
        cluster.await_running("web", 2)
    assert (cluster.nodes_of("web"), cluster.cordoned(), cluster.leftovers()) == (["n2", "n3"], ["n1"], [])


def test_last_replica_stays_until_replacement_is_ready(cluster):
    cluster.add(node("n1"))
    cluster.run(workload("web", 500, 2))
    cluster.add(node("n2"))
    answer = cluster.ask("drain", "n1")
    # Neither a node nor a small pod that appears after planning may disturb the script.
    cluster.add(node("added", cores=64))
    cluster.plane.kubelet.frozen.add("n2")
    with cluster.applying(answer) as await_output:
        await_output("is ready")
        assert cluster.nodes_of("web") == ["n1", "n2"]
        cluster.add(bare_pod("arrival", 10, nodeName="n2"))
    assert cluster.nodes_of("web") == ["n2", "n2"]


def test_finished_lost_and_new_pods_do_not_block_drain(cluster):
    cluster.add(node("n1"))
    cluster.run(workload("web", 500, 2), workload("cron", 100, kind="Job"))
    cluster.add(node("n2"))
    answer = cluster.ask("drain", "n1")
    # Three things change after planning. First, the Job's pod finishes.
    cluster.api.call(
        "PATCH", f"{pod_path(cluster.pods('cron')[0])}/status", {"status": {"phase": "Succeeded"}}
    )
    # Second, a web pod is lost. With n2 cordoned, its replacement lands on n1, where the plan expects it.
    cluster.shell("kubectl cordon n2; kubectl wait node/n2 '--for=jsonpath={.spec.taints[0].key}'")
    cluster.api.call("DELETE", pod_path(cluster.pods("web")[0]))
    cluster.await_running("web", 2)
    assert cluster.nodes_of("web") == ["n1", "n1"]
    cluster.shell("kubectl uncordon n2")
    poll_until(lambda: "unschedulable" not in str([item["spec"] for item in cluster.api.list("Node")]))
    # Third, a new pod arrives on the target node.
    cluster.add(bare_pod("arrival", 10, nodeName="n2"))
    assert "skip shop/cron" in cluster.apply(answer).stdout
    assert (cluster.nodes_of("web"), cluster.cordoned(), cluster.leftovers()) == (["n2", "n2"], ["n1"], [])


def test_rollout_stops_run(cluster):
    cluster.add(node("n1"))
    cluster.run(workload("web", 500, 2))
    cluster.add(node("n2"), budget("web", maxUnavailable=1))
    answer = cluster.ask("drain", "n1")
    cluster.plane.kubelet.frozen.add("n2")
    with cluster.applying(answer, code=1) as await_output:
        await_output("is ready")
        cluster.shell("kubectl set image deployment/web main=example.com/app:2 -n shop")
        await_output("is being rolled out")
    assert (cluster.cordoned(), cluster.leftovers()) == ([], [])


def test_maintenance_allows_scheduling_and_keeps_other_cordons(cluster):
    cluster.add(node("n1"), node("n2"))
    cluster.run(workload("web", 500, 2, **anti_affinity("web")))
    cluster.add(node("n3", 32), node("n4", 32))
    answer = cluster.ask("drain", "n1", "n2", "--rolling", 1)
    first, second = (step["cordon"] for step in answer["steps"] if "cordon" in step)
    (cluster.folder / "maintain.sh").write_text(
        'echo "maintaining $1"; until [ -f resume ]; do sleep 0.1; done'
    )
    with cluster.applying(answer, "--steering", "cordons", MAINTAIN="sh maintain.sh") as await_output:
        try:
            await_output(f"maintaining {first}")
            cluster.shell(f"kubectl cordon {second}")
            cluster.run(bare_pod("arrival", 10))
        finally:
            (cluster.folder / "resume").touch()
    assert (cluster.cordoned(), cluster.leftovers()) == ([second], [])


def test_pod_that_is_lost_during_maintenance_is_not_gated(cluster):
    cluster.add(node("n1"), node("n2"))
    cluster.run(workload("web", 500, 2, **anti_affinity("web")))
    cluster.add(node("n3"))
    answer = cluster.ask("drain", "n1", "--rolling", 1)
    (cluster.folder / "maintain.sh").write_text("echo maintaining; until [ -f replaced ]; do sleep 0.1; done")
    with cluster.applying(answer, MAINTAIN="sh maintain.sh") as await_output:
        try:
            await_output("maintaining")
            cluster.shell("kubectl delete pods -n shop --field-selector spec.nodeName=n2")
            cluster.await_running("web", 2)
        finally:
            (cluster.folder / "replaced").touch()
    assert (cluster.nodes_of("web"), cluster.cordoned(), cluster.leftovers()) == (["n2", "n3"], [], [])


def test_rolling_drain_without_maintain_says_so(cluster):
    cluster.add(node("n1"), node("n2"))
    answer = cluster.ask("drain", "n1", "--rolling", 1)
    assert "MAINTAIN is not set" in cluster.apply(answer, APPLY="").stdout
    assert "nothing was changed" in cluster.apply(answer, code=1).stderr


def test_drain_handles_group_restart_and_node_bound_pod(cluster):
    """A LeaderWorkerSet group restarts as a whole, and Longhorn's manager pod belongs to its node.

    The manager is not replaced. The script evicts it last, once its operator has removed its budget.
    """
    members = [workload(app, 500, kind="StatefulSet") for app in ("leader", "worker")]
    for item, node_name in zip(members, ("n1", "n2"), strict=True):
        item["spec"]["template"]["metadata"]["labels"] |= {f"{LWS}name": "chat", f"{LWS}group-index": "0"}
        item["spec"]["template"]["spec"]["nodeSelector"] = {"role": item["metadata"]["name"]}
        cluster.add(node(node_name, role=item["metadata"]["name"]))
    manager = bare_pod("manager", 10, nodeName="n1")
    owner = {"apiVersion": "longhorn.io/v1beta2", "kind": "InstanceManager", "name": "m", "uid": "m"}
    manager["metadata"]["ownerReferences"] = [owner | {"controller": True}]
    cluster.run(*members, manager)
    cluster.add(node("n3", role="leader"), budget("manager", minAvailable=1))
    answer = cluster.ask("drain", "n1")
    # As soon as the script has created its admission policy, delete the worker, as the group's controller
    # would do. The shell pattern matches the arguments of that kubectl call.
    kubectl = cluster.kubectl_with_write_hook(
        pattern="*mutatingadmissionpolicies\\ -f*", command="kubectl delete pod worker-0 -n shop --wait=false"
    )
    with cluster.applying(answer, "--accept-conditions", KUBECTL=kubectl) as await_output:
        assert "verify that shop/worker-0 lands on n2" in await_output("once its operator allows it")
        assert (cluster.nodes_of("leader"), cluster.nodes_of("worker")) == (["n3"], ["n2"])
        assert cluster.nodes_of("manager") == ["n1"]
        cluster.shell("kubectl delete pdb manager -n shop")
    assert (cluster.nodes_of("manager"), cluster.leftovers()) == ([], [])
