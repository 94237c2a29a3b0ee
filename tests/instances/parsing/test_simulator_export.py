"""Exports of kube-scheduler-simulator load as instances; similar documents are refused."""

import json

import pytest

from kubestow.framework.build import build_cluster
from kubestow.instances.manifests import parse_snapshot
from kubestow.models.errors import InputError


def meta(name, **more):
    return {"name": name, "uid": f"uid-{name}", "resourceVersion": "7", **more}


EXPORT = {
    "pods": [
        {
            "metadata": meta("web", namespace="shop"),
            "spec": {
                "containers": [{"name": "c", "image": "i", "resources": {"requests": {"cpu": "1"}}}],
                "priorityClassName": "high",
                "priority": 100,
                "schedulerName": "default-scheduler",
                "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}],
            },
            "status": {"phase": "Pending"},
        }
    ],
    "nodes": [{"metadata": meta("n"), "spec": {}, "status": {"allocatable": {"cpu": "2", "pods": "9"}}}],
    "pvs": [
        {
            "metadata": meta("disk"),
            "spec": {
                "accessModes": ["ReadWriteOnce"],
                "capacity": {"storage": "1Gi"},
                "hostPath": {"path": "/d"},
            },
        }
    ],
    "pvcs": [
        {
            "metadata": meta("data", namespace="shop"),
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
        }
    ],
    "storageClasses": [{"metadata": meta("slow"), "provisioner": "example.com/slow"}],
    "priorityClasses": [{"metadata": meta("high"), "value": 100}],
    "schedulerConfig": {"profiles": [{"schedulerName": "default-scheduler"}]},
    "namespaces": [{"metadata": meta("shop")}],
}


def load(document):
    return parse_snapshot([("export.json", json.dumps(document).encode())], name="export")


def test_every_kind_is_read():
    snapshot = load(EXPORT)
    kinds = (
        *(snapshot.pods, snapshot.nodes, snapshot.persistent_volumes, snapshot.persistent_volume_claims),
        *(snapshot.storage_classes, snapshot.priority_classes, snapshot.namespaces),
    )
    assert [[item.name for item in items] for items in kinds] == [
        ["web"], ["n"], ["disk"], ["data"], ["slow"], ["high"], ["shop"],
    ]  # fmt: skip
    assert snapshot.pods[0].spec.priority == 100
    assert snapshot.configuration is not None
    assert not snapshot.notes


@pytest.mark.parametrize("point", ["filter", "multiPoint"])
def test_older_export_with_removed_plugins_loads(point):
    names = ["EBSLimits", "GCEPDLimits", "NodeVolumeLimits", "AzureDiskLimits", "CinderLimits"]
    plugins = {point: {"enabled": [{"name": name} for name in names]}, "permit": {}}
    profile = {"schedulerName": "default-scheduler", "plugins": plugins}
    snapshot = load(EXPORT | {"schedulerConfig": {"healthzBindAddress": "", "profiles": [profile]}})
    assert not snapshot.notes
    assert "default-scheduler" in build_cluster(snapshot).profiles


def test_null_sections_are_empty():
    snapshot = load(dict.fromkeys(EXPORT) | {"nodes": EXPORT["nodes"]})
    assert (len(snapshot.nodes), snapshot.pods, snapshot.configuration) == (1, (), None)


POD_WITHOUT_CONTAINERS = {"metadata": {"name": "a"}, "spec": {}}
INVALID_EXPORTS = {
    "field is not a list": (EXPORT | {"pods": {}}, "pods", "must be a list"),
    "an object that would be refused": (
        EXPORT | {"pods": [POD_WITHOUT_CONTAINERS]},
        "Pod default/a",
        "containers",
    ),
    "unknown field": (EXPORT | {"jobs": []}, "kind", "required"),
    "nodes alone": ({"nodes": []}, "kind", "required"),
}


@pytest.mark.parametrize("document, field, message", INVALID_EXPORTS.values(), ids=INVALID_EXPORTS)
def test_invalid_export_raises(document, field, message):
    with pytest.raises(InputError) as error:
        load(document)
    assert field in str(error.value)
    assert message in str(error.value)
