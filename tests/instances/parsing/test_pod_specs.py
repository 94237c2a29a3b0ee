"""Pods with equal specs are validated once, with the same results as one by one."""

import pytest

from kubestow.instances.manifests import snapshot_of
from kubestow.instances.parsing import objects
from kubestow.models.errors import InputError

CONTAINERS = [{"name": "main", "resources": {"limits": {"cpu": "1"}}}]
TERM = {"topologyKey": "zone", "labelSelector": {"matchLabels": {"app": "a"}}, "matchLabelKeys": ["version"]}
ANTI_AFFINITY = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [TERM]}}


def pod(name, metadata=None, **spec):
    metadata = {"name": name, **(metadata or {})}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": metadata,
        "spec": {"containers": CONTAINERS, **spec},
    }


def test_replicas_on_different_nodes_are_checked_once(monkeypatch):
    checked = []
    monkeypatch.setattr(objects, "check", lambda item, file, stored: checked.append(item.name))
    pods = snapshot_of([pod(f"p{k}", nodeName=f"n{k}") for k in range(3)]).pods
    assert checked == ["p0"]
    assert [item.spec.node_name for item in pods] == ["n0", "n1", "n2"]


def test_pods_read_together_equal_pods_read_alone():
    raw = [
        pod(f"p{version}{uid}", {"labels": {"version": version}, "uid": uid}, affinity=ANTI_AFFINITY)
        for version in "12"
        for uid in ("", "u")
    ]
    raw += [pod("a"), pod("b"), pod("c", nodeName="n"), pod("d", nodeName="m"), pod("e", nodeName="")]
    assert snapshot_of(raw).pods == tuple(snapshot_of([item]).pods[0] for item in raw)


@pytest.mark.parametrize(
    "second, field",
    [
        (pod("not a name", nodeName="n"), "metadata.name"),
        (pod("", {"uid": "u"}, nodeName="n"), "metadata.name"),
        (pod("b", {"labels": {"app": 1}}, nodeName="n"), "metadata.labels"),
        (pod("b", nodeName="not a name"), "spec.nodeName"),
        (pod("b", nodeName=1), "spec.nodeName"),
    ],
)
def test_error_in_pod_with_cached_spec_is_reported(second, field):
    with pytest.raises(InputError) as error:
        snapshot_of([pod("a", nodeName="n"), pod("stored", {"uid": "u"}, nodeName="n"), second])
    assert error.value.field.startswith(field)


def test_unknown_spec_field_is_counted_in_every_replica():
    notes = snapshot_of([pod(name, nodeSelecter={"a": "b"}) for name in "abc"]).notes
    assert any("(and 2 more like it)" in note for note in notes)
