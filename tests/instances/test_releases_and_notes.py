"""Release detection, rules that differ between releases, and notes on unmodelled input."""

import json
from dataclasses import replace
from datetime import UTC, datetime

import pytest
from support.builders.ecosystem import HOST, RACK, nodes, obj, pod_set, pods, solve, template, workload

import kubestow
from kubestow.framework.events.changes import pod_events
from kubestow.framework.events.events import Action
from kubestow.instances.anonymous.secrets import without_secrets
from kubestow.instances.anonymous.snapshot import Anonymiser, anonymous
from kubestow.instances.manifests import snapshot_of
from kubestow.models.kubernetes.features import FeatureGates
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.kubernetes.snapshot_info import SnapshotInfo
from kubestow.reports.terminal.view import View


def greedy(objects, version):
    return kubestow.greedy(replace(snapshot_of(objects), kube_version=KubeVersion(version)))


def anonymised(objects):
    return list(anonymous(without_secrets(objects), Anonymiser()))


def configuration(**plugins):
    head = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}
    return head | {"profiles": [{"plugins": plugins}]}


def cpu(cores):
    return {"requests": {"cpu": cores}}


@pytest.mark.parametrize(
    "server, kubelets, expected, note",
    [
        ("v1.35.2-gke.1", ("v1.33.0", "v1.34.0"), "1.35", "the API server"),
        ("", ("v1.9.0", "v1.34.3+k3s1"), "1.34", "the newest kubelet"),
        ("v1.36.2-gke.1", ("v1.36.3", ""), "1.36.2", "kube-scheduler 1.36.2,"),
        ("", ("v1.35.9", "v1.36.0"), "1.36.0", "the newest kubelet"),
        ("", ("v1.36.2", "v1.36.10"), "1.36", "the newest kubelet"),
        ("v1.36", ("v1.36.1", ""), "1.36", "the API server"),
        ("v1.30.1", ("", ""), "1.33", "nearest supported release to 1.30"),
        ("", ("fake", ""), "1.36", ""),
    ],
)
def test_the_release_is_detected_unless_chosen(tmp_path, server, kubelets, expected, note):
    objects = nodes(a1x=1, a1y=1)
    for node, version in zip(objects, kubelets, strict=True):
        node["status"]["nodeInfo"] = {"kubeletVersion": version}
    objects.append(SnapshotInfo.raw(datetime(2026, 1, 1, tzinfo=UTC), (), server))
    (file := tmp_path / "cluster.json").write_text(json.dumps(anonymised(objects)))
    detected, chosen = kubestow.load(file), kubestow.load(file, kube_version="1.37")
    assert detected.snapshot.kube_version == expected
    assert note in "".join(detected.notes)
    assert (chosen.snapshot.kube_version, chosen.notes) == ("1.37", ())


@pytest.mark.parametrize("version, text", [("1.33", "No preemption victims"), ("1.34", "not helpful")])
def test_oversized_pod_preemption_message_depends_on_release(version, text):
    assert text in greedy([*nodes(a1x="500m"), *pods("p", 1)], version).plan.unschedulable[0].message


def test_rack_gangs_preempt_from_1_37():
    gang = workload(pod_set(2, required=RACK) | {"template": template(priority=9)})
    objects = [*nodes(a1x=1, a2x=2), *pods("low", 1, nodeName="a2x"), gang]
    no_group_preemption = configuration(podGroupPostFilter={"disabled": [{"name": "*"}]})
    assert greedy(objects, "1.37").evicted == ("default/low-0",)
    assert greedy(objects, "1.36").evicted == greedy([*objects, no_group_preemption], "1.37").evicted == ()


def test_a_profile_may_name_group_plugins():
    named = configuration(
        multiPoint={
            "enabled": [{"name": "GangScheduling"}, {"name": "Coscheduling"}],
            "disabled": [{"name": "PrioritySort"}],
        }
    )
    assert len(greedy([*nodes(a1x=1), *pods("p", 1), named], "1.36").placed) == 1


@pytest.mark.parametrize("version, placed", [("1.36", 0), ("1.37", 1)])
def test_swapped_container_resizes_count_by_release(version, placed):
    containers = [{"name": name, "image": "i", "resources": cpu(n)} for name, n in (("p", 1), ("q", 3))]
    [pod] = pods("resizing", 1, nodeName="a1x", containers=containers)
    pod["status"] = {
        "containerStatuses": [{"name": "p", "resources": cpu(3)}, {"name": "q", "resources": cpu(1)}]
    }
    assert len(greedy([*nodes(a1x=6), pod, *pods("new", 1)], version).placed) == placed


@pytest.mark.parametrize(
    "version, shown_requests, action",
    [("1.34", "2 cpu", Action.UPDATE), ("1.36", "4 cpu", Action.UPDATE_POD_SCALE_DOWN)],
)
def test_events_and_tables_follow_the_pod_level_resize_gate(version, shown_requests, action):
    """The spec requests 2 CPUs, and the status goes from 4 to 2. Only 1.36 has the gate that reads it."""
    [raw] = pods("p", 1, nodeName="a1x", resources=cpu(2))
    old, new = (snapshot_of([raw | {"status": {"resources": cpu(n)}}]).pods[0] for n in (4, 2))
    gates = FeatureGates().known_to(KubeVersion(version))
    assert [event.action for event in pod_events(old, new, gates)] == [action]
    _priority, _class, requests = View(pods={old.key: old}, wide=True, gates=gates).pod_cells(old.key)
    assert requests == shown_requests


@pytest.mark.parametrize("has_volumes", [True, False], ids=["existing volumes", "provisioning"])
def test_volume_binding_prefers_more_free_storage_from_1_37(has_volumes):
    """An 8Gi claim can use 10Gi on a1x or 90Gi on a1y. Before 1.37 the nodes tie, and the first name wins."""

    def storage(kind, name, **fields):
        return {"apiVersion": "storage.k8s.io/v1", "kind": kind, "metadata": {"name": name}, **fields}

    common = {"storageClassName": "local", "accessModes": ["ReadWriteOnce"]}
    objects = [
        *nodes(a1x=1, a1y=1),
        storage("CSIDriver", "lvm", spec={"storageCapacity": True}),
        storage("StorageClass", "local", provisioner="lvm", volumeBindingMode="WaitForFirstConsumer"),
        obj("v1", "PersistentVolumeClaim", "data", resources={"requests": {"storage": "8Gi"}}, **common),
        *pods("db", 1, volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]),
    ]
    for host, size in (("a1x", "10Gi"), ("a1y", "90Gi")):
        term = {"matchExpressions": [{"key": HOST, "operator": "In", "values": [host]}]}
        if has_volumes:
            spec = {
                "capacity": {"storage": size},
                "local": {"path": "/data"},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
            }
            volume = obj("v1", "PersistentVolume", host, **spec, **common)
            objects.append(volume | {"status": {"phase": "Available"}})
        else:
            objects.append(
                storage(
                    "CSIStorageCapacity", host, storageClassName="local", capacity=size, nodeTopology=term
                )
            )
    assert [greedy(objects, version).placed["default/db-0"] for version in ("1.36", "1.37")] == ["a1x", "a1y"]


def test_bind_mount_options_need_a_declared_feature():
    plain_node, declaring_node = nodes(a1x=1, a1y=1)
    declaring_node["status"]["declaredFeatures"] = ["VolumeBindMountOptions"]
    [pod] = pods("p", 1)
    pod["spec"]["containers"][0]["volumeMounts"] = [{"name": "v", "bindMountOptions": ["noexec"]}]
    placed = greedy(anonymised([plain_node, declaring_node, pod]), "1.37").placed
    assert list(placed.values()) == ["node-002"]  # the anonymous name of the second node


@pytest.mark.parametrize(
    "objects, note",
    [
        (pods("p", 2, None, {"volcano.sh/revocable-zone": "*"}), "revocable-zone (2 pods)"),
        (pods("p", 2, evictionResponders=[{"name": "x"}]), "the Pod field spec.evictionResponders (2 pods)"),
        ([*pods("p", 1), configuration() | {"extenders": [{}]}], "extenders (up to 1 pod)"),
        (pods("p", 2, schedulerName="other"), "=default-scheduler (2 pods)"),
    ],
)
def test_unmodelled_input_is_noted_even_after_anonymising(objects, note):
    for variant in (objects, anonymised(objects)):
        assert any(line.endswith(note) for line in solve([*nodes(a1x=2), *variant]).notes)


def test_scheduler_name_can_be_mapped_to_profile(tmp_path):
    (file := tmp_path / "cluster.json").write_text(
        json.dumps([*nodes(a1x=2), *pods("p", 2, schedulerName="other")])
    )
    assert (
        len(kubestow.greedy(kubestow.load(file, scheduler_profiles={"other": "default-scheduler"})).placed)
        == 2
    )
    with pytest.raises(kubestow.KubestowError, match="no profile 'typo'"):
        kubestow.load(file, scheduler_profiles={"other": "typo"})
