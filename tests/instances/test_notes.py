"""Notes on missing kinds and unknown fields that could change an answer."""

import gzip
import json
from dataclasses import replace

import pytest
from support.paths import DATA

from kubestow.instances.dump import kubectl_resource_name
from kubestow.instances.manifests import snapshot_of
from kubestow.instances.notes.missing_kinds import missing_kinds, missing_owners
from kubestow.instances.parsing.unknown_fields import unknown_fields
from kubestow.models.errors import InputError
from kubestow.models.kubernetes.base import KubeModel
from kubestow.models.kubernetes.features import FeatureGates
from kubestow.models.kubernetes.kinds import KINDS, find_kind
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.kubernetes.upstream_fields import UNREAD_FIELDS


def manifest_of(kind, name, spec=None, **top):
    version = KINDS[kind].model_fields["api_version"].default
    manifest = {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **top}
    return manifest if spec is None else {**manifest, "spec": spec}


def pod(name="p", owner=None, status=None, **spec):
    manifest = manifest_of(
        "Pod", name, {"containers": [{"name": "c", "image": "i"}], **spec}, status=status or {}
    )
    if owner is not None:
        manifest["metadata"]["ownerReferences"] = [{"kind": owner, "name": "w", "controller": True}]
    return manifest


def pod_with_volume_claim(**more):
    return pod(volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}], **more)


def claim(**spec):
    defaults = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    return manifest_of("PersistentVolumeClaim", "data", {**defaults, **spec})


def pod_with_devices(**entry):
    return pod(resourceClaims=[{"name": "g", **entry}])


def pod_with_namespace_selector(selector, kind="podAffinity"):
    term = {"topologyKey": "zone", "labelSelector": {}, "namespaceSelector": selector}
    return pod(affinity={kind: {"requiredDuringSchedulingIgnoredDuringExecution": [term]}})


VOLUME = manifest_of(
    "PersistentVolume",
    "pv",
    {
        "capacity": {"storage": "1Gi"},
        "accessModes": ["ReadWriteOnce"],
        "csi": {"driver": "d", "volumeHandle": "h"},
    },
)
REQUESTS = {"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "gpu"}}]}}
DEVICES = manifest_of("ResourceClaim", "gpus", REQUESTS)
TEMPLATE = manifest_of("ResourceClaimTemplate", "gpus", {"spec": REQUESTS})
RESULT = {"request": "r", "driver": "d", "pool": "p", "device": "0"}
ALLOCATED = manifest_of(
    "ResourceClaim", "gpus", REQUESTS, status={"allocation": {"devices": {"results": [RESULT]}}}
)
GENERATED_CLAIM_STATUS = {"resourceClaimStatuses": [{"name": "g", "resourceClaimName": "gpus"}]}
SELECTOR = {"matchLabels": {"team": "a"}}

MISSING = [
    ("pod without dependencies", [pod()], []),
    ("claim of pending pod", [pod_with_volume_claim()], ["PersistentVolumeClaim"]),
    ("claim of running pod", [pod_with_volume_claim(nodeName="n")], ["PersistentVolumeClaim"]),
    ("claim of finished pod", [pod_with_volume_claim(status={"phase": "Succeeded"})], []),
    ("input has only another claim", [pod_with_volume_claim(), claim() | {"metadata": {"name": "x"}}], []),
    ("the volume of a bound claim", [pod_with_volume_claim(), claim(volumeName="pv")], ["PersistentVolume"]),
    (
        "StorageClass of unbound claim",
        [pod_with_volume_claim(), claim(storageClassName="fast")],
        ["StorageClass"],
    ),
    ("a claim without a class", [pod_with_volume_claim(), claim(storageClassName="")], []),
    ("a claim that no pod uses", [pod(), claim(storageClassName="fast")], []),
    ("CSI volume of pending pod", [pod_with_volume_claim(), claim(volumeName="pv"), VOLUME], ["CSINode"]),
    ("CSI volume of bound pod", [pod_with_volume_claim(nodeName="n"), claim(volumeName="pv"), VOLUME], []),
    ("an inline volume", [pod(volumes=[{"name": "v", "csi": {"driver": "d"}}])], ["CSINode"]),
    ("a ResourceClaim", [pod_with_devices(resourceClaimName="gpus")], ["ResourceClaim"]),
    (
        "the devices of a claim",
        [pod_with_devices(resourceClaimName="gpus"), DEVICES],
        ["DeviceClass", "ResourceSlice"],
    ),
    ("allocated ResourceClaim", [pod_with_devices(resourceClaimName="gpus"), ALLOCATED], []),
    ("a template", [pod_with_devices(resourceClaimTemplateName="gpus")], ["ResourceClaimTemplate"]),
    (
        "the devices of a template",
        [pod_with_devices(resourceClaimTemplateName="gpus"), TEMPLATE],
        ["DeviceClass", "ResourceSlice"],
    ),
    (
        "claim generated from template",
        [
            pod(
                resourceClaims=[{"name": "g", "resourceClaimTemplateName": "gpus"}],
                status=GENERATED_CLAIM_STATUS,
            )
        ],
        ["ResourceClaim"],
    ),
    ("a pod group", [pod(schedulingGroup={"podGroupName": "g"})], ["PodGroup"]),
    ("a Workload", [pod(workloadRef={"name": "w", "podGroup": "g"})], ["Workload"]),
    ("affinity with namespaceSelector", [pod_with_namespace_selector(SELECTOR)], ["Namespace"]),
    (
        "anti-affinity with namespaceSelector",
        [pod_with_namespace_selector(SELECTOR, "podAntiAffinity")],
        ["Namespace"],
    ),
    ("empty namespaceSelector", [pod_with_namespace_selector({})], []),
    ("owner of pending pod", [pod(owner="ReplicaSet")], ["ReplicaSet"]),
    ("owner of running pod", [pod(owner="ReplicaSet", nodeName="n")], []),
    ("owner kind that default spreading ignores", [pod(owner="Job")], []),
]


def kinds(lines):
    return [line.split("depends on ")[1].split(",")[0] for line in lines]


def plural(kind):
    return f"{kind}es" if kind.endswith("s") else f"{kind}s"


@pytest.mark.parametrize("objects, missing", [row[1:] for row in MISSING], ids=[row[0] for row in MISSING])
def test_missing_kind_that_pods_need_is_noted(objects, missing):
    lines = missing_kinds(snapshot_of(objects))
    assert kinds(lines) == [plural(kind) for kind in missing]
    for kind, line in zip(missing, lines, strict=True):
        assert f"add {kubectl_resource_name(kind)} to `kubectl get`" in line
        assert "\n" not in line


@pytest.mark.parametrize("objects, missing", [row[1:] for row in MISSING], ids=[row[0] for row in MISSING])
def test_kinds_supplied_later_are_not_noted(objects, missing):
    assert missing_kinds(snapshot_of(objects), missing) == []


CHILD_GROUP = manifest_of(
    "PodGroup",
    "g",
    {
        "schedulingPolicy": {"basic": {}},
        "parentCompositePodGroupName": "tree",
        "workloadRef": {"workloadName": "w", "templateName": "g"},
    },
    apiVersion="scheduling.k8s.io/v1alpha3",
)
PARENT_GROUP = manifest_of(
    "CompositePodGroup",
    "tree",
    {
        "schedulingPolicy": {"gang": {"minGroupCount": 1}},
        "workloadRef": {"workloadName": "w", "templateName": "tree"},
    },
    apiVersion="scheduling.k8s.io/v1alpha3",
)
MEMBER = pod(schedulingGroup={"podGroupName": "g"})
PARENTS = [
    ("the parent of a pod's group", [MEMBER, CHILD_GROUP], "1.37", FeatureGates(), ["CompositePodGroup"]),
    ("parent exists", [MEMBER, CHILD_GROUP, PARENT_GROUP], "1.37", FeatureGates(), []),
    ("the parent of a group without pods", [pod(), CHILD_GROUP], "1.37", FeatureGates(), []),
    ("release without CompositePodGroup", [MEMBER, CHILD_GROUP], "1.36", FeatureGates(), []),
    (
        "CompositePodGroup gate disabled",
        [MEMBER, CHILD_GROUP],
        "1.37",
        FeatureGates(frozenset({"CompositePodGroup"})),
        [],
    ),
]


@pytest.mark.parametrize(
    "objects, release, gates, missing", [row[1:] for row in PARENTS], ids=[row[0] for row in PARENTS]
)
def test_missing_parent_group_is_noted_if_release_supports_it(objects, release, gates, missing):
    snapshot = replace(snapshot_of(objects, feature_gates=gates), kube_version=KubeVersion(release))
    lines = missing_kinds(snapshot)
    assert kinds(lines) == [plural(kind) for kind in missing]
    assert all("compositepodgroups.scheduling.k8s.io" in line for line in lines)


def test_missing_kind_note_counts_affected_pods():
    pods = [pod_with_volume_claim(), pod_with_volume_claim()]
    pods[1]["metadata"] = {"name": "q"}
    (line,) = missing_kinds(snapshot_of(pods))
    assert line.startswith(
        "2 pods depend on PersistentVolumeClaims, of which the input has none, so each is treated"
    )


def test_missing_owner_kinds_are_noted():
    owned = [
        pod(f"p-{kind.lower()}", kind, nodeName="n") for kind in ("ReplicaSet", "Job", "Node", "DaemonSet")
    ]
    snapshot = snapshot_of(owned)
    assert kinds(missing_owners(snapshot)) == ["ReplicaSets", "DaemonSets", "Jobs"]
    assert kinds(missing_owners(snapshot, ["Job", "ReplicaSet"])) == ["DaemonSets"]


# Unknown fields.

SPREAD = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule"}
UNKNOWN = [
    (
        "in a constraint",
        pod(topologySpreadConstraints=[SPREAD, SPREAD | {"labelSelecter": {}}]),
        "spec.topologySpreadConstraints[1].labelSelecter",
        "labelSelector",
    ),
    ("in a pod", pod(toleration=[]), "spec.toleration", "tolerations"),
    ("at the top level", manifest_of("Node", "n", sepc={}), "sepc", "spec"),
    (
        "in metadata",
        manifest_of("Node", "n") | {"metadata": {"name": "n", "lables": {}}},
        "metadata.lables",
        "labels",
    ),
    (
        "in a container's resources",
        pod(containers=[{"name": "c", "resources": {"request": {"cpu": "1"}}}]),
        "spec.containers[0].resources.request",
        "requests",
    ),
    (
        "in a pod template",
        manifest_of("Deployment", "d", {"template": {"spec": {"containers": [], "nodeSelecter": {}}}}),
        "spec.template.spec.nodeSelecter",
        "nodeSelector",
    ),
    (
        "in a budget",
        manifest_of("PodDisruptionBudget", "b", {"minAvailible": 1}),
        "spec.minAvailible",
        "minAvailable",
    ),
    (
        "in a group's policy",
        manifest_of("PodGroup", "g", {"schedulingPolicy": {"gang": {"minCount": 2, "minimumCount": 2}}}),
        "spec.schedulingPolicy.gang.minimumCount",
        "minCount",
    ),
    (
        "in a map value",
        manifest_of(
            "ResourceSlice",
            "s",
            {"devices": [{"name": "d", "capacity": {"m": {"value": "1", "valeu": "2"}}}]},
        ),
        "spec.devices[0].capacity[m].valeu",
        "value",
    ),
    (
        "in a device of an earlier version",
        manifest_of("ResourceSlice", "s", {"devices": [{"name": "d", "basic": {"attribute": {}}}]}),
        "spec.devices[0].basic.attribute",
        "attributes",
    ),
    ("no similar field", pod(colour="blue"), "spec.colour", ""),
]


@pytest.mark.parametrize("raw, path, nearest", [row[1:] for row in UNKNOWN], ids=[row[0] for row in UNKNOWN])
def test_unknown_field_is_reported_with_path_and_suggestion(raw, path, nearest):
    (unknown,) = unknown_fields(KINDS[raw["kind"]], raw)
    assert unknown == (path, nearest)


KNOWN = [
    ("unread pod fields", pod(securityContext={"x": 1}, hostAliases=[], dnsPolicy="Default")),
    (
        "unread container fields",
        pod(
            containers=[{"name": "c", "env": [{"x": 1}], "volumeMounts": [], "startupProbe": {}, "tty": True}]
        ),
    ),
    (
        "names of resources",
        pod(overhead={"x.com/y": 1}, containers=[{"name": "c", "resources": {"limits": {"z": 1}}}]),
    ),
    (
        "labels and annotations",
        manifest_of("Node", "n") | {"metadata": {"labels": {"a": "b"}, "managedFields": [{}]}},
    ),
    (
        "arguments of plugins",
        manifest_of("KubeSchedulerConfiguration", "c", profiles=[{"pluginConfig": [{"args": {"x": 1}}]}]),
    ),
    (
        "a request of an earlier version",
        manifest_of(
            "ResourceClaim",
            "c",
            {"devices": {"requests": [{"name": "r", "deviceClassName": "g", "count": 1}]}},
        ),
    ),
    ("spec is not a map", manifest_of("Pod", "p", [1])),
    ("list items are not maps", pod(containers=[1, None, [{"x": 1}]])),
]


@pytest.mark.parametrize("raw", [row[1] for row in KNOWN], ids=[row[0] for row in KNOWN])
def test_valid_api_fields_are_not_reported(raw):
    assert list(unknown_fields(KINDS[raw["kind"]], raw)) == []


def test_recorded_objects_have_no_unknown_field():
    n_objects = 0
    for file in sorted((DATA / "conformance").glob("*/*.instance.json.gz")):
        for raw in json.loads(gzip.decompress(file.read_bytes()))["items"]:
            n_objects += 1
            assert list(unknown_fields(find_kind(raw["kind"], raw["apiVersion"]), raw)) == []
    assert n_objects > 1000


def models(base=KubeModel):
    for model in base.__subclasses__():
        yield model
        yield from models(model)


def test_unread_fields_table_lists_only_unmodelled_fields():
    by_name = {model.__name__: model for model in models()}
    assert set(UNREAD_FIELDS) <= set(by_name)
    for name, fields in UNREAD_FIELDS.items():
        assert not fields & {field.alias for field in by_name[name].model_fields.values()}, name


def test_repeated_unknown_fields_share_one_note():
    pods = [pod(f"p{n}", tolerationz=[]) for n in range(3)] + [pod("q", nodSelector={})]
    assert snapshot_of(pods, name="f").notes == (
        "f: Pod default/p0: spec.tolerationz: unknown field ignored (and 2 more like it);"
        " did you mean tolerations?",
        "f: Pod default/q: spec.nodSelector: unknown field ignored; did you mean nodeSelector?",
    )


def test_unknown_field_notes_are_limited():
    notes = snapshot_of([pod(**{f"colour{n}": "blue" for n in range(30)})]).notes
    assert len(notes) == 6
    assert notes[-1] == "25 other unknown fields are ignored, too"


def test_a_required_field_that_is_misspelt_is_named_in_the_error():
    misspelt = {
        "toplogyKey": "zone",
        **{name: value for name, value in SPREAD.items() if name != "topologyKey"},
    }
    with pytest.raises(InputError) as caught:
        snapshot_of([pod(topologySpreadConstraints=[SPREAD, misspelt])])
    assert str(caught.value).endswith(
        "spec.topologySpreadConstraints[1].topologyKey: required; found the unknown field toplogyKey"
    )
