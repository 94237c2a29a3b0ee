"""The volumes, PersistentVolumeClaims and ResourceClaims of a fleet's pods."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ....models.kubernetes.annotations import BIND_COMPLETED
from ..base_round import HOSTNAME, ZONE, Manifest
from ..objects import (
    node_selector,
)
from .model import GPU_GIB, Node, Workload

if TYPE_CHECKING:
    from .objects import ObjectList

DISK_DRIVER: Final = "disk.csi.example.com"
GPU_DRIVER: Final = "gpu.example.com"
RESOURCE_API: Final = "resource.k8s.io/v1"


def add_volume(objects: ObjectList, node: Node, *, local: bool) -> Manifest:
    """Add a PersistentVolume on a node's own disk, or in its zone."""
    name = f"pv-{len(objects)}"
    spec: Manifest = {
        "storageClassName": "local" if local else "zonal",
        "accessModes": ["ReadWriteOnce"],
        "capacity": {"storage": "1Ti"},
        "nodeAffinity": {"required": _same_domain(node, HOSTNAME if local else ZONE)},
    }
    if local:
        spec["local"] = {"path": f"/mnt/{name}"}
    else:
        spec["csi"] = {"driver": DISK_DRIVER, "volumeHandle": name}
    return objects.add("v1", "PersistentVolume", name, spec=spec, status={"phase": "Available"})


def add_volume_claims(objects: ObjectList, workload: Workload, pod: Manifest, node: Node | None) -> None:
    """Add and mount a pod's claims. A zonal volume outlives a lost node; a local one does not.

    A workload has either zonal volumes or one local volume, never both.
    """
    n_claims = workload.zonal_volumes + (1 if workload.local_volume else 0)
    for number in range(n_claims):
        name = f"data{number}-{pod['metadata']['name']}"
        spec = {
            "storageClassName": "local" if workload.local_volume else "zonal",
            "accessModes": ["ReadWriteOnce"],
            "resources": {"requests": {"storage": "500Gi"}},
        }
        claim = objects.add(
            "v1", "PersistentVolumeClaim", name, workload.namespace, spec=spec, status={"phase": "Pending"}
        )
        mount = {"name": f"data{number}", "persistentVolumeClaim": {"claimName": name}}
        pod["spec"].setdefault("volumes", []).append(mount)
        if node is None:
            continue
        volume = node.free_disks.pop() if workload.local_volume else add_volume(objects, node, local=False)
        if volume:  # empty for a disk of a lost node
            _bind(claim, volume)


def add_device_claim(objects: ObjectList, workload: Workload, pod: Manifest, node: Node | None) -> None:
    """Give a pod a ResourceClaim from a template, and allocate it if the pod has a node."""
    name, shared_gib = f"{pod['metadata']['name']}-gpu", workload.shared_gpu_gib
    template = f"gpus-{workload.gpus}-share-{shared_gib}"
    request: Manifest = {
        "deviceClassName": f"{'shared' if shared_gib else 'whole'}.{GPU_DRIVER}",
        "allocationMode": "ExactCount",
        "count": workload.gpus or 1,
    }
    if shared_gib:
        request["capacity"] = {"requests": {"memory": f"{shared_gib}Gi"}}
    spec = {"devices": {"requests": [{"name": "gpu", "exactly": request}]}}
    if not objects.has("ResourceClaimTemplate", template, workload.namespace):
        objects.add(RESOURCE_API, "ResourceClaimTemplate", template, workload.namespace, spec={"spec": spec})
    claim = objects.add(RESOURCE_API, "ResourceClaim", name, workload.namespace, spec=spec)
    reference = {key: pod["metadata"][key] for key in ("name", "uid")}
    claim["metadata"]["ownerReferences"] = [dict(reference, apiVersion="v1", kind="Pod", controller=True)]
    pod["spec"]["resourceClaims"] = [{"name": "gpu", "resourceClaimTemplateName": template}]
    pod["status"]["resourceClaimStatuses"] = [{"name": "gpu", "resourceClaimName": name}]
    if node is not None:
        allocation = _allocate(objects, workload, node)
        claim["status"] = {"allocation": allocation, "reservedFor": [{"resource": "pods", **reference}]}


def _bind(claim: Manifest, volume: Manifest) -> None:
    claim["spec"]["volumeName"] = volume["metadata"]["name"]
    claim["metadata"]["annotations"] = {BIND_COMPLETED: "yes"}
    claim["status"] = {"phase": "Bound"}
    volume["spec"]["claimRef"] = {key: claim["metadata"][key] for key in ("name", "namespace", "uid")}
    volume["status"] = {"phase": "Bound"}


def _allocate(objects: ObjectList, workload: Workload, node: Node) -> Manifest:
    gib = workload.shared_gpu_gib or GPU_GIB
    available = [index for index, free in enumerate(node.free_gpu_gib) if free >= gib]
    results: list[Manifest] = []
    for index in available[: workload.gpus or 1]:
        node.free_gpu_gib[index] -= gib
        result = {"request": "gpu", "driver": GPU_DRIVER, "pool": node.name, "device": f"gpu-{index}"}
        share = {"shareID": objects.new_uid(), "consumedCapacity": {"memory": f"{gib}Gi"}}
        results.append({**result, **share} if workload.shared_gpu_gib else result)
    return {"devices": {"results": results}, "nodeSelector": _same_domain(node, HOSTNAME)}


def _same_domain(node: Node, key: str) -> Manifest:
    return node_selector(key, node.labels[key])
