"""Manifests for tests of new pods, new nodes and moves; the namespace is `shop`."""

from kubestow.instances.manifests import snapshot_of
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.models.kubernetes.features import FeatureGates
from kubestow.models.kubernetes.kinds import KINDS
from support.builders.what_if import meta, pod, workload

ZONE, HOST = "topology.kubernetes.io/zone", "kubernetes.io/hostname"
WEB = {"matchLabels": {"app": "web"}}


def manifest(kind, name, **fields):
    version = KINDS[kind].model_fields["api_version"].default
    return {"apiVersion": version, "kind": kind, "metadata": meta(name), **fields}


def cluster(*objects, **options):
    return snapshot_of(objects, feature_gates=FeatureGates.parse("DRAWorkloadResourceClaims=true"), **options)


def with_metadata(item, field, values):
    """Return the manifest with `values` added to a metadata field: `labels` or `annotations`."""
    return {**item, "metadata": {**item["metadata"], field: item["metadata"].get(field, {}) | values}}


def replicas(nodes, kind="ReplicaSet", cpu="1", template=(), **spec):
    """A workload `web` with a running pod on each of the nodes."""
    size = {"parallelism" if kind == "Job" else "replicas": len(nodes)}
    pods = [pod(f"web-{k}", on, f"{kind}/web", cpu, **dict(template)) for k, on in enumerate(nodes)]
    return [workload(kind, "web", cpu, template, **size, **spec), *pods]


def spread(key, **more):
    rule = {"maxSkew": 1, "topologyKey": key, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": WEB}
    return {"topologySpreadConstraints": [rule | more]}


def affinity(kind, key):
    return {
        "affinity": {
            kind: {
                "requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": key, "labelSelector": WEB}]
            }
        }
    }


def quota(hard, **spec):
    return manifest("ResourceQuota", "team", spec={"hard": hard, **spec})


def limit_range(**item):
    return manifest("LimitRange", "limits", spec={"limits": [{"type": "Container", **item}]})


def gang(size, **spec):
    """Return the PodGroup `gang`, whose members must share a zone."""
    spec |= {
        "schedulingPolicy": {"gang": {"minCount": size}},
        "schedulingConstraints": {"topology": [{"key": ZONE}]},
    }
    return manifest("PodGroup", "gang", apiVersion="scheduling.k8s.io/v1alpha2", spec=spec)


def in_zone(zone):
    return {"nodeSelectorTerms": [{"matchExpressions": [{"key": ZONE, "operator": "In", "values": [zone]}]}]}


def gpus(zones, count=1):
    """Devices in each zone, their class and the claim template `gpu`."""
    devices = [{"name": f"d{k}"} for k in range(count)]
    slices = [
        manifest(
            "ResourceSlice",
            zone,
            spec={
                "driver": "gpu.example.com",
                "pool": {"name": zone, "generation": 1, "resourceSliceCount": 1},
                "devices": devices,
                "nodeSelector": in_zone(zone),
            },
        )
        for zone in zones
    ]
    return [
        *slices,
        manifest("DeviceClass", "gpu", spec={}),
        manifest("ResourceClaimTemplate", "gpu", spec={"spec": ONE_GPU}),
    ]


def disk(mode="ReadWriteOnce"):
    """The bound claim `data`."""
    csi = {"driver": "disk.example.com", "volumeHandle": "v"}
    claim = manifest(
        "PersistentVolumeClaim",
        "data",
        spec=STORAGE | {"accessModes": [mode], "volumeName": "v"},
        status={"phase": "Bound"},
    )
    return [
        manifest(
            "PersistentVolume", "v", spec={"capacity": {"storage": "1Gi"}, "accessModes": [mode], "csi": csi}
        ),
        with_metadata(claim, "annotations", {"pv.kubernetes.io/bind-completed": "yes"}),
    ]


def offer(name, cpu="4", template=(), **more):
    """Return an entry of a NodeGroups file."""
    return {
        "name": name,
        "template": {"labels": {"pool": name}, "allocatable": {"cpu": cpu}, **dict(template)},
        **more,
    }


def offers(*groups):
    """Return the catalogue of these node groups."""
    return read_catalogue("groups.yaml", {"nodeGroups": list(groups)})


ONE_GPU = {"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "gpu"}}]}}
USES_GPU = {"resourceClaims": [{"name": "gpu", "resourceClaimTemplateName": "gpu"}]}
USES_DISK = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
MEMBER = {"schedulingGroup": {"podGroupName": "gang"}}
STORAGE = {
    "accessModes": ["ReadWriteOnce"],
    "storageClassName": "fast",
    "resources": {"requests": {"storage": "1Gi"}},
}
EPHEMERAL = {"volumes": [{"name": "tmp", "ephemeral": {"volumeClaimTemplate": {"spec": STORAGE}}}]}
FAST = manifest(
    "StorageClass", "fast", provisioner="disk.example.com", volumeBindingMode="WaitForFirstConsumer"
)
KATA = manifest("RuntimeClass", "kata", handler="kata", overhead={"podFixed": {"cpu": "1"}})
