"""Bundles of Rancher's support-bundle-kit, which writes "null" for null and for the empty string."""

import json
import re

import pytest
import yaml

from kubestow.instances.manifests import parse_snapshot, snapshot_of
from kubestow.models.errors import InputError

ROLE = "node-role.kubernetes.io/worker"
IN_BUNDLE = "bundle/yamls/namespaced/default/v1/objects.yaml"


def stored(kind, name, api_version="v1", labels=None, **fields):
    metadata = {"name": name, "uid": name, "creationTimestamp": None, "labels": labels or {}}
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields}


TERM = {"matchExpressions": [{"key": ROLE, "operator": "In", "values": [""]}]}
POD_SPEC = {
    "containers": [{"name": "main", "image": "web"}],
    "nodeSelector": {ROLE: ""},
    "affinity": {
        "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [TERM]}}
    },
}
CONDITION = {"lastTransitionTime": None, "type": "PodScheduled", "status": "False"}
CLAIM_SPEC = {
    "storageClassName": "",
    "accessModes": ["ReadWriteOnce"],
    "resources": {"requests": {"storage": "1Gi"}},
}
DRIVER = {"topologyKeys": None, "name": "disk.example.com", "nodeID": "a"}
OBJECTS = [
    stored("Node", "a", labels={ROLE: ""}, status={"allocatable": {"cpu": "1", "pods": "10"}}),
    stored("Pod", "web", spec=POD_SPEC, status={"conditions": [CONDITION]}),
    stored("PersistentVolumeClaim", "data", spec=CLAIM_SPEC),
    stored("CSINode", "a", "storage.k8s.io/v1", spec={"drivers": [DRIVER]}),
]


def collected(objects, file):
    """Load objects after the replacements that the kit makes."""
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}, separators=(",", ":"))
    text = re.sub(r'("[a-zA-Z]+":)null,', r'\1"null",', text).replace('""', '"null"')
    return parse_snapshot([(file, yaml.safe_dump(json.loads(text)).encode())], name=file)


@pytest.mark.parametrize("file", [IN_BUNDLE, "yamls/cluster/v1/nodes.yaml", "cluster/v1/nodes.yaml"])
@pytest.mark.parametrize("field", ["nodes", "pods", "persistent_volume_claims", "csi_nodes"])
def test_bundle_loads_like_the_original_objects(file, field):
    assert getattr(collected(OBJECTS, file), field) == getattr(snapshot_of(OBJECTS), field) != ()


def test_object_named_null_keeps_its_name_and_references():
    node = stored("Node", "null")
    pod = stored("Pod", "web", spec=POD_SPEC | {"nodeName": "null"})
    snapshot = collected([node, pod], IN_BUNDLE)
    assert snapshot.nodes[0].name == snapshot.pods[0].spec.node_name == "null"


def test_file_outside_a_bundle_restores_times_and_lists_but_keeps_strings():
    snapshot = collected(OBJECTS, "copy.yaml")
    assert snapshot.pods[0].metadata.creation_timestamp is None
    assert snapshot.csi_nodes == snapshot_of(OBJECTS).csi_nodes
    assert snapshot.nodes[0].metadata.labels[ROLE] == snapshot.pods[0].spec.node_selector[ROLE] == "null"


def test_new_manifest_with_null_text_as_time_is_rejected():
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "a", "creationTimestamp": "null"}}
    with pytest.raises(InputError, match="'null' is not a time"):
        snapshot_of([node])


@pytest.mark.parametrize("file", [IN_BUNDLE, "copy.yaml"])
def test_other_invalid_field_is_still_reported(file):
    with pytest.raises(InputError, match=r"spec\.priority"):
        collected([stored("Pod", "web", spec=POD_SPEC | {"priority": "high"})], file)
