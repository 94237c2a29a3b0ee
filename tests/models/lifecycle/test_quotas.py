"""The StorageClass to which a ResourceQuota charges a PersistentVolumeClaim."""

import pytest
from support.builders.ecosystem import obj

from kubestow.instances.anonymous.snapshot import Anonymiser, anonymous
from kubestow.instances.manifests import snapshot_of
from kubestow.models.lifecycle.quotas import Quotas

DEFAULT = "storageclass.kubernetes.io/is-default-class"
BETA_DEFAULT = "storageclass.beta.kubernetes.io/is-default-class"
BETA_CLASS = "volume.beta.kubernetes.io/storage-class"
KEYS = {name: f"{name}.storageclass.storage.k8s.io/persistentvolumeclaims" for name in "ab"}


def storage_class(name, day, annotation=DEFAULT):
    meta = {
        "name": name,
        "creationTimestamp": f"2026-01-0{day}T00:00:00Z",
        "annotations": {annotation: "true"},
    }
    return {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": meta, "provisioner": "x"}


@pytest.mark.parametrize(
    "classes, annotations, spec, charged",
    [
        ([storage_class("a", 1), storage_class("b", 2)], {}, {}, ["b"]),
        ([storage_class("b", 1), storage_class("a", 1)], {}, {}, ["a"]),
        ([storage_class("a", 1), storage_class("b", 2, BETA_DEFAULT)], {}, {}, ["b"]),
        ([storage_class("a", 1)], {BETA_CLASS: "b"}, {}, ["b"]),
        ([], {BETA_CLASS: "b"}, {"storageClassName": "a"}, ["b"]),
        ([storage_class("a", 1)], {BETA_CLASS: ""}, {}, []),
        ([storage_class("a", 1)], {}, {"storageClassName": ""}, []),
    ],
)
def test_claim_is_charged_to_its_class_or_the_newest_default(classes, annotations, spec, charged):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, **spec}
    claim = obj("v1", "PersistentVolumeClaim", "data", {"annotations": annotations}, **spec)
    quota = obj("v1", "ResourceQuota", "team", hard=dict.fromkeys(KEYS.values(), "5"))
    [updated] = Quotas(snapshot_of([*classes, claim, quota])).updated()
    assert [name for name, key in KEYS.items() if updated.status.used[key]] == charged


def test_anonymous_class_keeps_the_beta_default_annotation():
    [renamed] = anonymous([storage_class("a", 1, BETA_DEFAULT)], Anonymiser())
    assert renamed["metadata"]["annotations"] == {BETA_DEFAULT: "true"}
