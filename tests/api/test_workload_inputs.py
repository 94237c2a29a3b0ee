"""Workload manifests through the Python API: expansion, device weights and file arguments."""

import json

import pytest
from support.builders.lifecycle import USES_GPU, ZONE, cluster, gpus, manifest, spread
from support.builders.what_if import node, pod, workload

import kubestow as ks


def saved(folder, *objects):
    path = folder / "objects.json"
    path.write_text(json.dumps(objects))
    return str(path)


@pytest.mark.parametrize("criterion, placed", [("PreemptionFailed", 3), ("NodeProvisioningFailed", 1)])
def test_expanded_pods_fall_back_after_one_attempt(tmp_path, criterion, placed):
    web = workload("Deployment", "web", template=spread(ZONE, fallbackCriteria=[criterion]), replicas=3)
    loaded = ks.load(saved(tmp_path, node("a"), node("b", "b", "100m"), web), expand=True)
    result = ks.compare(loaded, workers=1)
    assert len(result.optimal.placed) == len(result.greedy.placed) == placed
    assert any(criterion in note for note in result.notes)
    assert ks.check(result, loaded).holds


def test_workload_without_pods_proves_nothing():
    assert "no pod to schedule" in str(ks.solve(cluster(node("a"), workload("Deployment", "web")), workers=1))


def with_claim(users, **request):
    requests = [{"name": "r", "exactly": {"deviceClassName": "gpu", **request}}]
    return cluster(
        node("a"),
        *gpus("a", 3),
        workload("Deployment", "web", template=USES_GPU, replicas=2),
        manifest("ResourceClaim", "large", spec={"devices": {"requests": requests}}),
        *(
            pod(name, labels={"app": name}, resourceClaims=[{"name": "c", "resourceClaimName": "large"}])
            for name in users
        ),
        expand=True,
    )


def test_weight_by_device_class():
    snapshot = with_claim("p", count=3)
    assert len(ks.solve(snapshot, workers=1).placed) == 2
    result = ks.solve(snapshot, weight_by="gpu", workers=1)
    assert (list(result.placed), result.to_dict()["tiers"][0]["value"], result.proven) == (
        ["shop/p"],
        3,
        True,
    )
    assert ks.check(result, snapshot).holds


@pytest.mark.parametrize("users, mode, cause", [("pq", "ExactCount", "share"), ("p", "All", "not fixed")])
def test_devices_without_weight_per_pod_are_refused(users, mode, cause):
    with pytest.raises(ks.KubestowError, match=f"shop/large.*{cause}"):
        ks.solve(with_claim(users, allocationMode=mode), weight_by="gpu", workers=1)


def test_fit_takes_file_name(tmp_path):
    file = saved(tmp_path, workload("Deployment", "web"))
    assert "4 copies" in str(ks.fit(cluster(node("a")), file, workers=1))


def test_placements_in_code_block(tmp_path):
    (file := tmp_path / "given.csv").write_text("```csv\npod,node\np,a\n```\n")
    result = ks.compare(cluster(node("a"), pod("p")), placements=file, workers=1)
    assert result.to_dict()["given"]["tiers"][0]["value"] == 1


def test_suggest_lists_what_new_node_assumes():
    result = ks.suggest(cluster(node("a"), pod("full", "a", cpu="4"), pod("p")), "p", workers=1)
    line = "new nodes run no DaemonSet, as the input has none"
    assert line in result.to_dict()["assumptions"]
    assert line in str(result)
