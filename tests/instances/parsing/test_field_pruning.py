"""Pruning unread fields does not change the parsed objects."""

import json

import pytest

from kubestow.instances import catalogue
from kubestow.instances.parsing.documents import read_documents
from kubestow.instances.parsing.field_pruning import pruned
from kubestow.instances.parsing.files import read_files
from kubestow.instances.parsing.unknown_fields import unknown_fields
from kubestow.models.kubernetes.annotations import READ_ANNOTATIONS
from kubestow.models.kubernetes.kinds import find_kind
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.validation.reading import read

META = {"name": "p", "namespace": "n"}


@pytest.mark.parametrize("name", catalogue.names())
def test_pruned_instance_parses_to_same_objects(name):
    for file, content in read_files([catalogue.path(name)]):
        for raw in read_documents(file, content):
            model = find_kind(raw["kind"], raw["apiVersion"])
            before = json.dumps(raw, default=str)
            remaining = pruned(model, raw)
            assert read(model, remaining, file) == read(model, raw, file)
            assert json.dumps(raw, default=str) == before


def pod(**spec):
    spec = {"containers": [{"name": "c"}], **spec}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": META, "spec": spec}


CASES = [
    pytest.param(
        {**pod(), "metadata": {**META, "managedFields": [{"manager": "m"}], "finalizers": ["f"]}},
        {**pod(), "metadata": {**META, "resourceVersion": "0"}},
        id="Managed fields and finalizers are removed",
    ),
    pytest.param(
        pod(containers=[{"name": "c", "image": "i", "env": [{"name": "E", "value": "v"}], "command": ["c"]}]),
        pod(containers=[{"name": "c", "image": "i"}]),
        id="Environments and commands are removed",
    ),
    pytest.param(
        pod(volumes=[{"name": "v", "secret": {"secretName": "s"}, "hostPath": {"path": "/"}}]),
        pod(volumes=[{"name": "v", "secret": {}, "hostPath": {}}]),
        id="Unread volume sources keep only their names",
    ),
    pytest.param(pod(toplogy=1), pod(toplogy=None), id="An unknown field keeps only its name"),
    pytest.param(
        {**pod(), "metadata": {**META, "annotations": {"a": "b", "volume.kubernetes.io/selected-node": "n"}}},
        {**pod(), "metadata": {**META, "annotations": {"volume.kubernetes.io/selected-node": "n"}}},
        id="Unread annotations are removed",
    ),
    pytest.param(
        {**pod(), "metadata": {**META, "annotations": {"kubernetes.io/config.mirror": "9f86d0", "a": "b"}}},
        {**pod(), "metadata": {**META, "annotations": {"kubernetes.io/config.mirror": "9f86d0"}}},
        id="Mirror annotation is kept",
    ),
    pytest.param(
        pod(containers=None, volumes="x"), pod(containers=None, volumes="x"), id="Invalid values are kept"
    ),
]


@pytest.mark.parametrize("raw, remaining", CASES)
def test_pruning_keeps_only_read_fields(raw, remaining):
    assert pruned(Pod, raw) == remaining
    assert list(unknown_fields(Pod, remaining)) == list(unknown_fields(Pod, raw))


def test_read_annotations_have_prefix_except_known_ones():
    assert {key for key in READ_ANNOTATIONS if "/" not in key} == {
        "vpaUpdates",
        "pod-group-name",
        *("gpu-fraction", "gpu-memory", "gpu-fraction-num-devices"),
    }
