"""The real controllers behave as the answers predict."""

from support.control_plane.client import pod_path, poll_until
from support.control_plane.objects import node, workload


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
