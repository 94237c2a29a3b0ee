"""Pods with equal specs are validated once, with the same results as one by one."""

from copy import deepcopy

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


def stored_pod(k):
    token, time = f"kube-api-access-{k}", f"2026-03-01T08:00:0{k}Z"
    metadata = {"uid": f"u{k}", "namespace": "shop", "labels": {"app": "a"}, "creationTimestamp": time}
    raw = pod(
        f"p{k}",
        {**metadata, "resourceVersion": f"1{k}", "managedFields": [{"time": time}]},
        nodeName=f"n{k}",
        hostname=f"p{k}",
        containers=[{**CONTAINERS[0], "volumeMounts": [{"name": token}]}],
        volumes=[
            {"name": token, "projected": {}},
            {"name": "data", "persistentVolumeClaim": {"claimName": f"c{k}"}},
        ],
    )
    conditions = [{"type": "Ready", "status": "True", "lastProbeTime": None}]
    return deepcopy({**raw, "status": {"phase": "Running", "startTime": time, "conditions": conditions}})


def test_stored_replicas_with_their_own_volumes_are_checked_once(monkeypatch):
    checked = []
    monkeypatch.setattr(objects, "check", lambda item, file, stored: checked.append(item.name))
    pods = snapshot_of(map(stored_pod, range(3))).pods
    assert checked == ["p0"]
    assert [item.spec.volumes[0].name for item in pods] == [f"kube-api-access-{k}" for k in range(3)]


def edited_copies(value):
    """Yield copies with one value replaced, one field removed or one added, at any depth."""
    yield from (None, True, 0, 1, float("nan"), "", "null", "data", "ü", "2027-01-01T00:00:00Z", [], {}, [1])
    if isinstance(value, dict):
        yield from ({**value, name: ["x"]} for name in ("nmae", "bindMountOptions", "evictionResponders"))
        for name, item in value.items():
            yield {key: other for key, other in value.items() if key != name}
            yield from ({**value, name: edited} for edited in edited_copies(item))
    elif isinstance(value, list):
        for k, item in enumerate(value):
            yield from ([*value[:k], edited, *value[k + 1 :]] for edited in edited_copies(item))


def loaded(raw):
    try:
        snapshot = snapshot_of(raw)
    except InputError as error:
        return str(error)
    pods = [(item.key, item.model_dump(exclude_unset=True)) for item in snapshot.pods]
    return pods, snapshot.now, snapshot.notes, snapshot.unmodelled


@pytest.mark.slow
@pytest.mark.parametrize(
    "replica", [stored_pod, lambda k: pod(f"p{k}", {"labels": {"a": "b"}}, nodeName=f"n{k}")]
)
def test_any_edited_replica_loads_as_with_full_validation(replica, monkeypatch):
    pairs = zip(edited_copies(replica(1)), edited_copies(replica(2)), strict=True)
    inputs = [[replica(0), *pair, replica(3)] for pair in pairs]
    results = list(map(loaded, inputs))
    monkeypatch.setattr(objects.ReplicaReader, "read", lambda self, raw, stored: None)
    for raw, result in zip(inputs, results, strict=True):
        assert result == loaded(raw), raw[1]
