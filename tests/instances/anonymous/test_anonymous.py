"""An anonymised snapshot is the same round with different names."""

import json
import re
from dataclasses import replace
from unittest.mock import ANY

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st
from support.assertions.plans import OPTIONS, check_same
from support.generators.devices import tiny_devices, tiny_mixed
from support.generators.group_trees import tiny_trees
from support.generators.groups import tiny_groups
from support.generators.metamorphic import to_documents
from support.generators.rounds import small, tiny
from support.generators.volumes import tiny_volumes

from kubestow.api.saving import save_snapshot
from kubestow.instances import catalogue
from kubestow.instances.anonymous.pseudonyms import CATEGORIES, Pseudonyms
from kubestow.instances.anonymous.snapshot import Anonymiser, anonymous
from kubestow.instances.manifests import load_snapshot, snapshot_of
from kubestow.instances.saved_objects import raw_objects
from kubestow.models.errors import KubestowError
from kubestow.models.lifecycle.daemons import is_mirror
from kubestow.runtime.progress import ignore_progress
from kubestow.solver.api import solve, solve_greedy_round

PUBLIC_NAMES = {
    "default",
    "kube-system",
    "default-scheduler",
    "metadata.name",
    "pods",
    "podgroups",
    "v1",
    "List",
    "nvidia.com/gpu",
}
NAME_FIELDS = {
    "name",
    "namespace",
    "generateName",
    "uid",
    "nodeName",
    "image",
    "claimName",
    "storageClassName",
    "volumeName",
    "driver",
    "pool",
    "device",
    "string",
    "schedulerName",
    "podGroupName",
    "serviceName",
    "deviceClassName",
    "resourceClaimName",
    "resourceClaimTemplateName",
    "priorityClassName",
    "nominatedNodeName",
    "provisioner",
}
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
LABEL_MAP_FIELDS = {"labels", "matchLabels", "nodeSelector", "selector"}
NAME_LIST_FIELDS = {"values", "namespaces", "names", "strings"}


def anonymised(objects):
    return list(anonymous(objects, Anonymiser()))


def identifying_strings(value, key=""):
    """Yield the names, values of labels and images in raw objects."""
    if isinstance(value, dict):
        if value.get("kind") == "KubeSchedulerConfiguration":  # its plugin and resource names are public
            return
        for name, item in value.items():
            if name in LABEL_MAP_FIELDS and isinstance(item, dict):
                yield from (text for text in item.values() if isinstance(text, str))
            elif name in NAME_FIELDS and isinstance(item, str):
                yield item
            yield from identifying_strings(item, name)
    elif isinstance(value, list):
        for item in value:
            if isinstance(item, str) and key in NAME_LIST_FIELDS:
                yield item
            yield from identifying_strings(item, key)


def all_strings(value):
    if isinstance(value, dict):
        for name, item in value.items():
            yield name
            yield from all_strings(item)
    elif isinstance(value, list):
        for item in value:
            yield from all_strings(item)
    elif isinstance(value, str):
        yield value


def greedy_summary(snapshot):
    """Return greedy's tiers and bindings, pods and nodes by their numbers."""
    plan = solve_greedy_round(snapshot).plan
    pods = {pod.key: number for number, pod in enumerate(snapshot.pods)}
    nodes = {node.name: number for number, node in enumerate(snapshot.nodes)}
    pairs = [(pods[item.pod], nodes[item.node]) for item in plan.bindings if item.pod in pods]
    return [(tier.name, tier.value) for tier in plan.tiers], pairs, len(plan.evictions)


@pytest.mark.parametrize("name", catalogue.names())
def test_anonymised_instance_has_same_greedy_plan(name):
    before = load_snapshot(catalogue.path(name))
    after = snapshot_of(anonymised(raw_objects(catalogue.path(name))))
    assert after.now == before.now
    assert after.notes == before.notes
    assert greedy_summary(after) == greedy_summary(before)


@pytest.mark.parametrize("name", catalogue.names())
def test_anonymised_instance_contains_no_original_name(name):
    raw = raw_objects(catalogue.path(name))
    names = {
        text
        for text in identifying_strings(raw)
        if text not in PUBLIC_NAMES and not text.startswith("system-")
    }
    names -= {text for text in names if text.endswith(".io/no-provisioner")}
    remaining = set(all_strings(anonymised(raw)))
    assert names
    assert not names & remaining
    long_names = {text for text in names if len(text) > 5}
    assert not [
        (text, other)
        for text in long_names
        for other in remaining
        if re.search(rf"\b{re.escape(text)}\b", other)
    ]


QUICK_INSTANCES = ["zone-spread-dead-end", "guard-service", "tree-two-blocks"]


@pytest.mark.parametrize(
    "name",
    [
        pytest.param(name, marks=() if name in QUICK_INSTANCES else pytest.mark.slow)
        for name in catalogue.names()
    ],
)
def test_anonymised_instance_has_same_optimum(name):
    before = load_snapshot(catalogue.path(name))
    after = snapshot_of(anonymised(raw_objects(catalogue.path(name))))
    check_same(before, solve(before, OPTIONS), solve(after, OPTIONS))


GENERATORS = [tiny, small, tiny_groups, tiny_devices, tiny_mixed, tiny_volumes, tiny_trees]


@pytest.mark.slow
@pytest.mark.parametrize("make", GENERATORS)
@pytest.mark.parametrize("seed", [0, 401])  # 401 has a shared pool between the pools of two nodes.
def test_anonymised_random_round_has_same_greedy_plan(make, seed):
    original = make(seed)
    raw = to_documents(original)
    gates = {"feature_gates": original.feature_gates}
    before, after = snapshot_of(raw, **gates), snapshot_of(anonymised(raw), **gates)
    release = {"kube_version": original.kube_version}
    assert greedy_summary(replace(after, **release)) == greedy_summary(replace(before, **release))


@pytest.mark.slow
@pytest.mark.parametrize("make", GENERATORS)
@pytest.mark.parametrize("seed", [0])
def test_anonymised_random_round_has_same_optimum(make, seed):
    original = make(seed)
    raw = to_documents(original)
    gates = {"feature_gates": original.feature_gates}
    release = {"kube_version": original.kube_version}
    before = replace(snapshot_of(raw, **gates), **release)
    after = replace(snapshot_of(anonymised(raw), **gates), **release)
    check_same(before, solve(before, OPTIONS), solve(after, OPTIONS))


@pytest.mark.slow
def test_pseudonym_of_an_address_avoids_a_preserved_address():
    pseudonyms = Pseudonyms()
    pseudonyms.preserve(["10.0.0.1"])
    pseudonyms.collect_or_get("ip", "192.0.2.7")
    pseudonyms.assign()
    assert pseudonyms.collect_or_get("ip", "192.0.2.7") == "10.0.0.2"


@settings(max_examples=40)
@given(st.dictionaries(st.text(min_size=1, max_size=8), st.sampled_from(sorted(CATEGORIES)), max_size=40))
def test_pseudonyms_are_unique_and_preserve_order(category_of):
    pseudonyms = Pseudonyms()
    for text, category in category_of.items():
        pseudonyms.collect_or_get(category, text)
    pseudonyms.assign()
    by_text = {text: pseudonyms.collect_or_get(category, text) for text, category in category_of.items()}
    assert len(set(by_text.values())) == len(by_text)
    for category in CATEGORIES:
        renamed_texts = [
            text for text in sorted(category_of) if category_of[text] == category and by_text[text] != text
        ]
        assert [by_text[text] for text in renamed_texts] == sorted(by_text[text] for text in renamed_texts)


def pod(name="web-0", labels=None, **spec):
    meta = {"name": name, "namespace": "shop", "labels": labels or {}}
    manifest = {"apiVersion": "v1", "kind": "Pod", "metadata": meta}
    return {**manifest, "spec": {"containers": [{"name": "c", "image": "registry.acme.com/web"}], **spec}}


def node_affinity(*terms):
    """Node affinity with these terms."""
    return {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": list(terms)}}}


def manifest_of(kind, name, version="v1", **fields):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def test_ephemeral_claim_name_follows_pod_pseudonym():
    volumes = [{"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": {}}}}]
    claim = manifest_of("PersistentVolumeClaim", "web-0-scratch")
    one, other = anonymised([pod(volumes=volumes), claim])
    expected = f"{one['metadata']['name']}-{one['spec']['volumes'][0]['name']}"
    assert other["metadata"]["name"] == expected


def test_ambiguous_ephemeral_claim_keeps_names_with_note():
    volumes = [[{"name": name, "ephemeral": {"volumeClaimTemplate": {"spec": {}}}}] for name in ("c", "b-c")]
    pods = [pod("a-b", volumes=volumes[0]), pod("a", volumes=volumes[1]), pod("d")]
    claim = manifest_of("PersistentVolumeClaim", "a-b-c")
    anonymiser = Anonymiser()
    renamed = list(anonymous([*pods, claim], anonymiser))
    assert [item["metadata"]["name"] for item in renamed] == ["a-b", "a", ANY, "a-b-c"]
    assert renamed[2]["metadata"]["name"] != "d"
    assert anonymiser.notes[0].endswith("are ambiguous: a-b-c")


def test_pods_and_claims_of_a_stateful_set_keep_their_numbers():
    spec = {"volumeClaimTemplates": [{"metadata": {"name": "data"}}]}
    claim = manifest_of("PersistentVolumeClaim", "data-web-1")
    owner, one, other = anonymised(
        [manifest_of("StatefulSet", "web", "apps/v1", spec=spec), pod("web-1"), claim]
    )
    name = owner["metadata"]["name"]
    template = owner["spec"]["volumeClaimTemplates"][0]["metadata"]["name"]
    assert one["metadata"]["name"] == f"{name}-1"
    assert other["metadata"]["name"] == f"{template}-{name}-1"


def test_replica_set_name_follows_deployment_pseudonym():
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web-5d8f9", "controller": True}
    member = pod("web-5d8f9-abcde", {"pod-template-hash": "5d8f9"})
    member["metadata"]["ownerReferences"] = [owner]
    deployment, renamed = anonymised([manifest_of("Deployment", "web", "apps/v1"), member])
    name = renamed["metadata"]["ownerReferences"][0]["name"]
    head, _, last = name.rpartition("-")
    assert head == deployment["metadata"]["name"]
    assert renamed["metadata"]["labels"] == {"pod-template-hash": last}


WORKLOADS = """
{apiVersion: v1, kind: Node, metadata: {name: n1}, status: {allocatable: {cpu: "8", pods: "110"}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: i}]}}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-5d8f9-x
  labels: {app: web}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-5d8f9, uid: u1, controller: true}]
spec: {nodeName: n1, containers: [{name: c, image: i}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 3
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: i}]}}
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: db-1}, spec: {nodeName: n1, containers: [{name: c, image: i}]}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-db-1}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: crunch}
spec:
  parallelism: 2
  completions: 4
  completionMode: Indexed
  template: {spec: {containers: [{name: c, image: i}]}}
"""


def test_expand_creates_same_pods_after_anonymising():
    raw = list(yaml.safe_load_all(WORKLOADS))
    before, after = (snapshot_of(items, expand=True) for items in (raw, anonymised(raw)))
    for snapshot in (before, after):
        collections = (snapshot.pods, snapshot.persistent_volume_claims, snapshot.replica_sets)
        assert [len(objects) for objects in collections] == [2 + 6, 1 + 2, 1]
    assert greedy_summary(after) == greedy_summary(before)


def test_node_gets_same_pseudonym_in_every_field():
    field = {"key": "metadata.name", "operator": "In", "values": ["worker-7"]}
    label = {"key": "kubernetes.io/hostname", "operator": "In", "values": ["worker-7"]}
    affinity = node_affinity({"matchFields": [field], "matchExpressions": [label]})
    node = manifest_of("Node", "worker-7")
    node["metadata"]["labels"] = {"kubernetes.io/hostname": "worker-7"}
    renamed = anonymised(
        [
            node,
            pod(nodeName="worker-7", affinity=affinity),
            manifest_of("CSINode", "worker-7", "storage.k8s.io/v1"),
        ]
    )
    assert "worker-7" not in json.dumps(renamed)
    assert json.dumps(renamed).count("node-001") == 6


def test_label_values_compared_as_numbers_are_kept():
    requirement = {"key": "cores", "operator": "Gt", "values": ["15"]}
    affinity = node_affinity({"matchExpressions": [requirement]})
    node = manifest_of("Node", "a")
    node["metadata"]["labels"] = {"cores": "16", "customer": "4711"}
    renamed, _ = anonymised([node, pod(affinity=affinity)])
    assert sorted(renamed["metadata"]["labels"].values()) == ["16", "value-002"]


@pytest.mark.parametrize(
    "zones", ["europe-west1-b__europe-west1-c", "us-east-1a__us-east-1b", "a__b"], ids=lambda zones: zones
)
def test_multi_zone_volume_label_uses_zone_pseudonyms(zones):
    volume = manifest_of("PersistentVolume", "pv")
    volume["metadata"]["labels"] = {"topology.kubernetes.io/zone": zones}
    nodes = [manifest_of("Node", name) for name in ("n", "m")]
    for node, zone in zip(nodes, zones.split("__"), strict=True):
        node["metadata"]["labels"] = {"topology.kubernetes.io/zone": zone}
    renamed = anonymised([volume, *nodes])
    key = "topology.kubernetes.io/zone"
    new = [item["metadata"]["labels"][key] for item in renamed]
    assert new[0] == f"{new[1]}__{new[2]}"
    # A zone of the form region-area-letter keeps that form.
    assert (new[1].count("-") == 2) == (zones.split("__")[0].count("-") == 2)


def test_image_with_default_tag_gets_same_pseudonym():
    node = manifest_of(
        "Node", "n", status={"images": [{"names": ["registry.acme.com/web:latest"], "sizeBytes": 9}]}
    )
    renamed, one = anonymised([node, pod()])
    assert renamed["status"]["images"][0]["names"] == [one["spec"]["containers"][0]["image"]]


def test_unread_fields_are_dropped():
    node = manifest_of(
        "Node", "n", spec={"providerID": "aws:///acme"}, status={"nodeInfo": {"machineID": "acme"}}
    )
    node["metadata"]["annotations"] = {"acme.com/owner": "acme"}
    secret = manifest_of("Secret", "acme", data={"acme": "acme"})
    condition = {"type": "acme.com/Ready", "status": "True", "reason": "AcmeSays", "message": "acme"}
    member = {**pod(acme="acme"), "status": {"conditions": [condition]}}
    member["spec"]["containers"][0]["env"] = [{"name": "acme", "value": "acme"}]
    assert "acme" not in json.dumps(anonymised([node, secret, member])).lower()


def test_mirror_pod_stays_mirror_with_new_hash():
    mirror = pod()
    mirror["metadata"]["annotations"] = {"kubernetes.io/config.mirror": "9f86d081884c7d65"}
    [renamed] = anonymised([mirror])
    assert is_mirror(snapshot_of([renamed], name="s").pods[0])
    assert "9f86d081" not in json.dumps(renamed)


def test_opaque_selector_keeps_its_strings_with_note():
    slices = manifest_of("ResourceSlice", "s", "resource.k8s.io/v1")
    attributes = {"model": {"string": "A100"}}
    pool = {"name": "n", "resourceSliceCount": 1}
    slices["spec"] = {
        "driver": "gpu.acme.com",
        "pool": pool,
        "devices": [{"name": "d", "attributes": attributes}],
    }
    expression = 'device.attributes["gpu.acme.com"].model.startsWith("A1")'
    # A name that equals a kept value is kept too.
    kind = manifest_of("DeviceClass", "A100", "resource.k8s.io/v1")
    kind["spec"] = {"selectors": [{"cel": {"expression": expression}}]}
    anonymiser = Anonymiser()
    renamed = list(anonymous([slices, kind], anonymiser))
    assert renamed[0]["spec"]["driver"] == "gpu.acme.com"
    assert renamed[0]["spec"]["devices"][0]["attributes"] == attributes
    assert renamed[1]["spec"] == kind["spec"]
    assert anonymiser.notes[0].startswith("2 driver names and attribute values are not anonymised")


@pytest.mark.parametrize(
    "driver",
    [
        pytest.param("gpu.acme.com", id="A vendor's driver"),
        pytest.param("gpu.k8s.io", id="A driver in the k8s.io domain"),
        pytest.param("dra.kubernetes.io", id="A driver in the kubernetes.io domain"),
        pytest.param("kubernetes.io", id="The domain itself"),
        pytest.param("ebs.csi.aws.com", id="A driver that keeps its name"),
        pytest.param("resource.kubernetes.io", id="The domain of standard attributes"),
    ],
)
def test_driver_has_same_pseudonym_in_slices_and_selectors(driver):
    device = {"name": "d", "attributes": {f"{driver}/model": {"string": "A100"}}}
    slices = manifest_of("ResourceSlice", "s", "resource.k8s.io/v1")
    slices["spec"] = {"driver": driver, "pool": {"name": "n", "resourceSliceCount": 1}, "devices": [device]}
    kind = manifest_of("DeviceClass", "acme", "resource.k8s.io/v1")
    kind["spec"] = {
        "selectors": [
            {"cel": {"expression": f'device.driver == "{driver}"'}},
            {"cel": {"expression": f'"model" in device.attributes["{driver}"]'}},
            {"cel": {"expression": f'"{driver}" in device.attributes'}},
        ]
    }
    renamed, other = anonymised([slices, kind])
    pseudonym = renamed["spec"]["driver"]
    assert list(renamed["spec"]["devices"][0]["attributes"]) == [f"{pseudonym}/model"]
    assert [item["cel"]["expression"] for item in other["spec"]["selectors"]] == [
        f'device.driver == "{pseudonym}"',
        f'"model" in device.attributes["{pseudonym}"]',
        f'"{pseudonym}" in device.attributes',
    ]


def test_standard_attribute_domain_is_not_anonymised():
    slices = manifest_of("ResourceSlice", "s", "resource.k8s.io/v1")
    attributes = {"resource.kubernetes.io/pcieRoot": {"string": "pci0000:00"}}
    device = {"name": "d", "attributes": attributes}
    slices["spec"] = {"driver": "gpu.k8s.io", "pool": {"name": "n"}, "devices": [device]}
    [renamed] = anonymised([slices])
    assert list(renamed["spec"]["devices"][0]["attributes"]) == list(attributes)


def test_v1beta1_claim_is_converted_to_v1():
    claim = manifest_of("ResourceClaim", "c", "resource.k8s.io/v1beta1")
    claim["spec"] = {"devices": {"requests": [{"name": "r", "deviceClassName": "acme"}]}}
    [renamed] = anonymised([claim])
    assert renamed["apiVersion"] == "resource.k8s.io/v1"
    [request] = renamed["spec"]["devices"]["requests"]
    assert set(request["exactly"]) == {"deviceClassName"}
    assert "acme" not in json.dumps(renamed)


@pytest.mark.parametrize(
    "disruption",
    [
        {"consolidationPolicy": "WhenEmpty"},
        {"consolidationPolicy": "WhenEmptyOrUnderutilized"},
        {"budgets": [{"nodes": "0", "reasons": ["Empty", "Underutilized", "Drifted"]}]},
    ],
)
def test_node_pool_keeps_its_disruption_settings(disruption):
    [pool] = anonymised([manifest_of("NodePool", "acme", "karpenter.sh/v1", spec={"disruption": disruption})])
    assert pool["spec"]["disruption"] == disruption


def test_kai_priority_label_follows_its_class():
    labels = {"kai.scheduler/queue": "acme", "priorityClassName": "urgent"}
    objects = [manifest_of("PriorityClass", "urgent", "scheduling.k8s.io/v1", value=7), pod(labels=labels)]
    assert snapshot_of(objects).pods[0].priority == snapshot_of(anonymised(objects)).pods[0].priority == 7


def test_snapshot_with_names_that_must_stay_is_written_only_if_forced(tmp_path):
    kind = manifest_of("DeviceClass", "gpu", "resource.k8s.io/v1")
    kind["spec"] = {"selectors": [{"cel": {"expression": 'device.driver.startsWith("gpu.acme")'}}]}
    source, output = tmp_path / "class.json", tmp_path / "shared.json"
    source.write_text(json.dumps(kind))
    with pytest.raises(KubestowError, match=r"are not anonymised.*pass --force"):
        save_snapshot([str(source)], str(output), "", ignore_progress, anonymise=True)
    assert not output.exists()
    save_snapshot([str(source)], str(output), "", ignore_progress, anonymise=True, force=True)
    assert "gpu.acme" in output.read_text()
