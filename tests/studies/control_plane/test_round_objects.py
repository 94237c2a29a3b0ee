"""The objects that a control plane gets for a round."""

import io
import pickle
from dataclasses import replace
from pathlib import Path

import pytest
from support.builders.documents import definition, document, gang, node, pod, written

import kubestow as ks
from kubestow.models.lifecycle.owners import with_spec
from kubestow.studies.control_plane.manifests import manifest_of
from kubestow.studies.control_plane.round_objects import round_objects
from kubestow.studies.shrinking.cases import loaded, written_case_of

NOTED = {"annotations": {"example.com/queue": "a"}}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def objects_for(*documents, renamed=None):
    return round_objects(ks.load(written(node(), *documents)).snapshot, renamed or {})


def kinds(objects):
    return sorted(entry.manifest["kind"] for entry in objects.cluster)


def test_pod_is_sent_as_written_with_its_priority_and_without_assigned_fields():
    assigned = {"uid": "1", "resourceVersion": "7", "creationTimestamp": "2026-01-01T00:00:00Z"}
    original = pod("p", NOTED | assigned, priorityClassName="high", hostname="kept")
    high = document("PriorityClass", "high", "scheduling.k8s.io/v1", value=9)
    [entry] = objects_for(original, high).pending
    assert entry.manifest["metadata"] == {"name": "p", "namespace": "default", **NOTED}
    assert entry.manifest["spec"].items() >= (original["spec"] | {"priority": 9}).items()
    assert entry.rebuilt["metadata"]["annotations"] == NOTED["annotations"]


def test_gang_keeps_its_own_api():
    objects = objects_for(*gang("g", 2))
    [group] = (entry for entry in objects.cluster if entry.manifest["kind"] == "PodGroup")
    assert (group.manifest["apiVersion"], group.is_required) == ("scheduling.x-k8s.io/v1alpha1", True)
    assert ["schedulingGroup" in entry.manifest["spec"] for entry in objects.pending] == [False, False]


def test_secrets_and_objects_that_call_out_are_left_out():
    webhook = {"strategy": "Webhook", "webhook": {"clientConfig": {"url": "https://127.0.0.1:1"}}}
    objects = objects_for(
        document("Secret", "s", data={"key": "c2VjcmV0"}),
        {"apiVersion": "v1", "kind": "SecretList", "items": [{"metadata": {"name": "t"}}]},
        document("ValidatingWebhookConfiguration", "w", "admissionregistration.k8s.io/v1"),
        document("APIService", "v1.example.com", "apiregistration.k8s.io/v1"),
        document("ConfigMap", "c", data={"key": "value"}),
        definition("Queue", conversion=webhook),
    )
    assert kinds(objects) == ["ConfigMap", "Node"]
    assert ["conversion" in each["spec"] for each in objects.definitions] == [False]
    assert "APIService, ValidatingWebhookConfiguration" in objects.notes[0]
    assert "queues.example.com" in objects.notes[1]


def test_yaml_decimal_stays_a_number_in_a_custom_resource():
    Path("round.yaml").write_text(
        "apiVersion: example.com/v1\nkind: Load\nmetadata: {name: a}\nspec: {x: 0.5}"
    )
    [entry] = round_objects(ks.load("round.yaml").snapshot, {}).cluster
    assert entry.manifest["spec"] == {"x": 0.5}


def test_changed_object_is_rebuilt_and_removed_object_is_not_sent():
    snapshot = ks.load(written(node(), pod("p"), pod("q"), document("ConfigMap", "c"))).snapshot
    edited = with_spec(snapshot.pods[0], node_selector={"pool": "new"})
    objects = round_objects(replace(snapshot, pods=(edited,)), {})
    assert [entry.manifest["spec"]["nodeSelector"] for entry in objects.pending] == [{"pool": "new"}]
    assert kinds(objects) == ["ConfigMap", "Node"]


def test_file_that_changed_after_loading_is_not_sent():
    snapshot = ks.load(written(node(), pod("p"))).snapshot
    written(node(), pod("p"), document("ConfigMap", "c"))
    objects = round_objects(snapshot, {})
    assert (kinds(objects), len(objects.pending)) == (["Node"], 1)
    assert "cannot be read again" in objects.notes[0]


def test_scheduler_name_changes_only_on_request():
    for renamed, expected in (({}, "default-scheduler"), ({"default-scheduler": "mine"}, "mine")):
        [entry] = objects_for(pod("p"), renamed=renamed).pending
        assert {each["spec"]["schedulerName"] for each in (entry.manifest, entry.rebuilt)} == {expected}


def test_rebuilt_claim_for_all_devices_has_no_count():
    requests = [{"name": "r", "exactly": {"deviceClassName": "card", "allocationMode": "All"}}]
    claim = document("ResourceClaim", "c", "resource.k8s.io/v1", spec={"devices": {"requests": requests}})
    [item] = ks.load(written(claim)).snapshot.resource_claims
    assert "count" not in manifest_of(item)["spec"]["devices"]["requests"][0]["exactly"]


def test_case_for_shrinking_keeps_unread_kinds_and_annotations_but_no_secret():
    extra = [document("ConfigMap", "c"), document("Secret", "s"), definition("Queue")]
    snapshot = ks.load(written(node(), pod("p", NOTED), *extra)).snapshot
    case = written_case_of(snapshot)
    objects = round_objects(loaded(case, snapshot), {})
    assert "Secret" not in {each["kind"] for each in case}
    assert (kinds(objects), len(objects.definitions)) == (["ConfigMap", "Node"], 1)
    assert objects.pending[0].manifest["metadata"]["annotations"] == NOTED["annotations"]


def test_piped_documents_are_sent_as_written_and_no_secret_is_kept(monkeypatch):
    extra = [document("ConfigMap", "c"), document("Secret", "s", data={"key": "c2VjcmV0"})]
    file = Path(written(node(), pod("p", NOTED), definition("Queue"), *extra))
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(file.read_bytes())))
    snapshot = ks.load("-", keep_documents=True).snapshot
    assert round_objects(snapshot, {}) == round_objects(ks.load(file).snapshot, {})
    assert b"c2VjcmV0" not in pickle.dumps(snapshot)
