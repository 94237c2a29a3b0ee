"""The fake API server applies patches as `kubectl patch --local` does."""

import json
import os
import shutil
import subprocess

import pytest

from support.fakes.patches import TestFailed, json_patch, strategic_merge

KUBECTL = shutil.which("kubectl")
P, Q = ({"resource": "pods", "name": name, "uid": name} for name in "pq")


def claim(*consumers):
    status = {"reservedFor": list(consumers)} if consumers else {}
    meta = {"name": "c", "namespace": "d", "uid": "u", "finalizers": ["a/b"]}
    spec = {"devices": {}}
    return {
        "apiVersion": "resource.k8s.io/v1beta1",
        "kind": "ResourceClaim",
        "metadata": meta,
        "spec": spec,
        "status": status,
    }


def volume(**spec):
    return {
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {"name": "v", "uid": "u"},
        "spec": spec,
    }


FREE = {"capacity": {"storage": "1Gi"}}
CLAIM_REF = {"namespace": "d", "name": "c"}
POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "p", "namespace": "d"},
    "spec": {},
    "status": {"conditions": [{"type": "Ready", "status": "True"}]},
}


def expect(path, value):
    return {"op": "test", "path": path, "value": value}


REMOVE = {"op": "remove", "path": "/status/reservedFor"}
CASES = [
    pytest.param(
        volume(**FREE),
        [
            expect("/metadata/uid", "u"),
            expect("/spec/claimRef", None),
            {"op": "add", "path": "/spec/claimRef", "value": CLAIM_REF},
        ],
        id="a missing field is null",
    ),
    pytest.param(
        volume(**FREE, claimRef=CLAIM_REF), [expect("/spec/claimRef", None)], id="present field is not null"
    ),
    pytest.param(volume(**FREE, claimRef=CLAIM_REF), [expect("/spec/claimRef/name", "c")], id="nested field"),
    pytest.param(
        claim(P), [expect("/status/reservedFor", [P]), REMOVE], id="a list is compared entry by entry"
    ),
    pytest.param(claim(P, Q), [expect("/status/reservedFor", [P]), REMOVE], id="list is compared as a whole"),
    pytest.param(claim(), [expect("/status/reservedFor", None)], id="a missing list is null, too"),
    pytest.param(claim(), [REMOVE], id="missing field cannot be removed"),
    pytest.param(
        claim(P),
        {"metadata": {"finalizers": ["c/d"]}, "status": {"reservedFor": [Q], "allocation": {"devices": {}}}},
        id="finalizers are united and consumers are merged by uid",
    ),
    pytest.param(
        POD,
        {"status": {"conditions": [{"type": "X", "status": "True"}], "nominatedNodeName": "n"}},
        id="conditions are merged by type",
    ),
    pytest.param(
        POD,
        {"status": {"conditions": [{"type": "Ready", "status": "False"}]}},
        id="condition of the same type is replaced",
    ),
]


def sorted_lists(value):
    """Sort lists, since a merge does not define their order."""
    if isinstance(value, dict):
        return {name: sorted_lists(item) for name, item in value.items() if item != {}}
    return sorted(map(sorted_lists, value), key=json.dumps) if isinstance(value, list) else value


@pytest.mark.skipif(KUBECTL is None, reason="kubectl is not installed")
@pytest.mark.parametrize("document, patch", CASES)
def test_patch_result_matches_kubectl(document, patch, tmp_path):
    file = tmp_path / "object.json"
    file.write_text(json.dumps(document))
    kind = "json" if isinstance(patch, list) else "strategic"
    command = [KUBECTL, "patch", "--local", "-f", file, "--type", kind, "-p", json.dumps(patch), "-o", "json"]
    settings = {"HOME": str(tmp_path), "KUBECONFIG": "/dev/null", "PATH": os.environ["PATH"]}
    run = subprocess.run(command, capture_output=True, text=True, env=settings, timeout=60, check=False)
    try:
        patched = json_patch(document, patch) if kind == "json" else strategic_merge(document, patch)
    except TestFailed:
        assert run.returncode != 0
        return
    assert run.returncode == 0, run.stderr
    assert sorted_lists(json.loads(run.stdout)) == sorted_lists(patched)
