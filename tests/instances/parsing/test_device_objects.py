"""Slices, claims and their pods are read from templates, with the results of the full validation."""

from copy import deepcopy
from functools import reduce
from operator import getitem

import pytest
from support.builders.devices import DRIVER, gpu

from kubestow.instances.manifests import snapshot_of
from kubestow.instances.parsing import objects
from kubestow.instances.parsing.device_objects import DeviceReader
from kubestow.models.errors import InputError

COUNTERS = {"card": {"memory": "4"}}
VALUES = (
    None,
    "",
    "Not valid!",
    "x" * 65,
    "é" * 33,
    "2031-01-01T00:00:00Z",
    -1,
    True,
    [],
    {},
    {"y": 1},
    [None],
)


def manifest(kind, name, spec):
    version = "v1" if kind == "Pod" else "resource.k8s.io/v1"
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}


def partitions(name):
    devices = [gpu(f"g{k}", takes=COUNTERS, capacity={"memory": "4"}, uuid=name * 33, numa=1) for k in (0, 1)]
    sets = [{"name": "card", "counters": {"memory": {"value": "4"}}}]
    spec = {"driver": DRIVER, "nodeName": name, "pool": {"name": name}}
    return manifest("ResourceSlice", name, {**spec, "devices": devices, "sharedCounters": sets})


def allocated_claim(name):
    result = {"request": "r", "driver": DRIVER, "pool": name, "device": "g0", "consumedCapacity": {"m": "1"}}
    term = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [name]}]}
    allocation = {
        "devices": {"results": [{**result, "shareID": name}]},
        "nodeSelector": {"nodeSelectorTerms": [term]},
        "allocationTimestamp": "2026-01-01T00:00:00Z",
    }
    consumer = {"resource": "pods", "name": name, "uid": name}
    return {
        **manifest(
            "ResourceClaim",
            name,
            {"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "gpu"}}]}},
        ),
        "status": {"allocation": allocation, "reservedFor": [consumer]},
    }


def claiming_pod(name):
    containers = [{"name": "main", "resources": {"claims": [{"name": "gpu"}]}}]
    claims = [{"name": "gpu", "resourceClaimName": name}]
    return manifest("Pod", name, {"containers": containers, "resourceClaims": claims})


def paths(value):
    if isinstance(value, dict | list):
        for key in value if isinstance(value, dict) else range(len(value)):
            yield (key,)
            yield from ((key, *rest) for rest in paths(value[key]))


def variants(raw):
    yield raw
    for *parents, key in paths(raw):
        for value in (*VALUES, ...):
            changed = deepcopy(raw)
            parent = reduce(getitem, parents, changed)
            parent[key] = value
            if value is ...:
                del parent[key]
            yield changed


def outcome(*raw):
    try:
        return snapshot_of(raw)
    except InputError as error:
        return str(error)


@pytest.mark.slow
@pytest.mark.parametrize("stored", [False, True])
@pytest.mark.parametrize("build", [partitions, allocated_claim, claiming_pod])
def test_templates_agree_with_full_validation_for_any_changed_field(monkeypatch, build, stored):
    first, second = build("a"), build("b")
    for raw in (first, second):
        raw["metadata"]["uid"] = raw["metadata"]["name"] * stored
    from_templates = [outcome(first, raw) for raw in variants(second)]
    for reader in (DeviceReader, objects.ReplicaReader):
        monkeypatch.setattr(reader, "read", lambda *_, **__: None)
    for raw, actual in zip(variants(second), from_templates, strict=True):
        assert actual == outcome(first, raw), raw


def test_only_the_first_pod_needs_full_validation(monkeypatch):
    checked = []
    monkeypatch.setattr(objects, "check", lambda item, file, stored: checked.append(item.kind))
    snapshot_of([build(name) for name in "abc" for build in (partitions, allocated_claim, claiming_pod)])
    assert checked == ["Pod"]
