"""The example of docs/schedulers.md: a real kube-scheduler with a MostAllocated profile."""

import json

from support.control_plane.objects import bare_pod, node

STRATEGY = {"type": "MostAllocated", "resources": [{"name": "cpu", "weight": 1}]}
PROFILE = {"pluginConfig": [{"name": "NodeResourcesFit", "args": {"scoringStrategy": STRATEGY}}]}


def test_most_allocated_is_optimal_where_default_is_not(cluster, request):
    request.addfinalizer(cluster.plane.start_scheduler)
    cluster.plane.stop_scheduler()
    small = [bare_pod(name, 2000, priorityClassName="mid") for name in "ab"]
    cluster.add(node("n1"), node("n2"), *small, bare_pod("large", 4000))
    cluster.shell("kubectl get nodes,pods -A -o json > before.json")
    cluster.plane.start_scheduler({"profiles": [PROFILE]})
    for name in ("a", "b", "large"):
        cluster.await_running(name)
    cluster.shell("kubectl get nodes,pods -A -o json > after.json")
    before, after = cluster.folder / "before.json", cluster.folder / "after.json"
    result = json.loads(cluster.kubestow("compare", before, "--placements", after, "-o", "json"))
    assert [len(result[plan]["bindings"]) for plan in ("greedy", "given", "optimal")] == [2, 3, 3]
