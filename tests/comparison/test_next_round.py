"""`Solution.cluster_after` gives the cluster in which a plan has been applied."""

import pickle

import pytest

import kubestow as ks
from kubestow.instances import catalogue


def nodes_by_pod(cluster):
    return {pod.key: pod.spec.node_name for pod in cluster.snapshot.pods}


@pytest.mark.parametrize(
    "name",
    [
        name if name == "rack-linked-cards" else pytest.param(name, marks=pytest.mark.slow)
        for name in catalogue.names()
    ],
)
def test_next_round_runs_placed_pods_and_has_no_capacity_for_others(name, tmp_path):
    before = ks.load(name)
    solution = ks.solve(before, work_limit=5)
    after = solution.cluster_after()
    nodes = nodes_by_pod(after)
    assert solution.placed.items() <= nodes.items()
    assert not any(nodes.get(victim) for victim in solution.evicted)
    (tmp_path / "after.yaml").write_text(after.to_manifest())
    version = before.snapshot.kube_version.value
    reloaded = ks.load(tmp_path / "after.yaml", kube_version=version, expand=False)
    assert nodes_by_pod(reloaded) == nodes
    assert ks.greedy(reloaded).placed == ks.greedy(after).placed
    if not solution.evicted:
        assert ks.greedy(after).placed == {}


def test_victim_with_controller_is_pending_and_uses_its_pdb():
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "web", "controller": True}
    web = ks.pod("web").label(app="web").req(cpu="1").priority(0)
    web = web.changed(lambda raw: raw["metadata"].update(ownerReferences=[owner]))
    cluster = ks.cluster(
        ks.node("a", cpu="2"),
        web.on("a"),
        ks.pod("bare").req(cpu="1").priority(0).on("a"),
        ks.pod("urgent").req(cpu="2").priority(9),
        ks.budget("web", allowed=1, app="web"),
    )
    after = ks.greedy(cluster).cluster_after()
    assert nodes_by_pod(after) == {"default/web": None, "default/urgent": "a"}
    assert after.snapshot.pod_disruption_budgets[0].status.disruptions_allowed == 0
    assert nodes_by_pod(cluster)["default/web"] == "a"


def test_devices_of_extended_resources_stay_in_use(tmp_path):
    (tmp_path / "devices.yaml").write_text("""
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: {name: gpu}
spec: {extendedResourceName: example.com/gpu}
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: a}
spec:
  driver: example.com
  nodeName: a
  pool: {name: a, generation: 1, resourceSliceCount: 1}
  devices: [{name: gpu}]
""")
    pods = ks.pod("p").req(**{"example.com/gpu": "1"}).times(2)
    (tmp_path / "pods.yaml").write_text(ks.cluster(ks.node("a"), pods).to_manifest())
    solution = ks.greedy(tmp_path)
    assert len(solution.placed) == 1
    after = solution.cluster_after()
    assert ks.greedy(after).placed == {}
    (tmp_path / "after.yaml").write_text(after.to_manifest())
    assert ks.greedy(tmp_path / "after.yaml").placed == {}


def test_pickled_solution_has_no_next_round():
    with pytest.raises(ks.KubestowError, match="lacks its cluster"):
        pickle.loads(pickle.dumps(ks.greedy("rack-training-job"))).cluster_after()
