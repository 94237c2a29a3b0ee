"""The manifest of a workload's pod."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ..base_round import ZONE, Manifest
from .claims import add_device_claim, add_volume_claims
from .model import POOL, Node, Workload

if TYPE_CHECKING:
    from .objects import ObjectList

_REVISION: Final = "pod-template-hash"


def add_pod(objects: ObjectList, workload: Workload, node: Node | None) -> None:
    """Add the next pod of a workload with its claims. It is pending if it has no node or a lost one."""
    owner = f"{workload.name}-{workload.revision}" if workload.revision else workload.name
    name = f"{owner}-{workload.pod_count}"
    workload.pod_count += 1
    pod = objects.add(
        "v1", "Pod", name, workload.namespace, spec=_spec(workload), status={"phase": "Pending"}
    )
    metadata = pod["metadata"]
    metadata["labels"] = {"app": workload.name}
    if workload.revision:
        metadata["labels"][_REVISION] = workload.revision
    metadata["ownerReferences"] = [
        {
            "apiVersion": "batch/v1" if workload.kind == "Job" else "apps/v1",
            "kind": workload.kind,
            "name": owner,
            "uid": f"{workload.namespace}-{owner}",
            "controller": True,
        }
    ]
    if node is not None:
        workload.bind(node)
        if not node.lost:
            pod["spec"]["nodeName"] = node.name
            ready = {"type": "Ready", "status": "True"}
            pod["status"] = {
                "phase": "Running",
                "startTime": metadata["creationTimestamp"],
                "conditions": [ready],
            }
    add_volume_claims(objects, workload, pod, node)
    if workload.gpus or workload.shared_gpu_gib:
        add_device_claim(objects, workload, pod, node)


def _spec(workload: Workload) -> Manifest:
    container: Manifest = {
        "name": "main",
        "image": f"registry.example.com/{workload.name.split('-')[0]}:1",
        "resources": {"requests": {"cpu": f"{workload.cpu}m", "memory": f"{workload.memory}Mi"}},
    }
    if workload.host_port:
        container["ports"] = [{"containerPort": workload.host_port, "hostPort": workload.host_port}]
    spec: Manifest = {"containers": [container], "priorityClassName": workload.priority_class}
    if workload.pool:
        spec["nodeSelector"] = {POOL: workload.pool}
    if workload.toleration:
        spec["tolerations"] = [{"key": workload.toleration, "operator": "Exists", "effect": "NoSchedule"}]
    if workload.anti_affinity_key:
        spec["affinity"] = {"podAntiAffinity": _required_term(workload, workload.anti_affinity_key)}
    if workload.affinity:
        spec.setdefault("affinity", {})["podAffinity"] = _required_term(*workload.affinity)
    if workload.zone_spread is not None:
        constraint = {
            "topologyKey": ZONE,
            "whenUnsatisfiable": "DoNotSchedule",
            "labelSelector": {"matchLabels": {"app": workload.name}},
            **workload.zone_spread,
        }
        if workload.revision:
            constraint["matchLabelKeys"] = [_REVISION]
        spec["topologySpreadConstraints"] = [constraint]
    if workload.gang:
        spec["schedulingGroup"] = {"podGroupName": workload.name}
    return spec


def _required_term(target: Workload, key: str) -> Manifest:
    term = {"labelSelector": {"matchLabels": {"app": target.name}}, "topologyKey": key}
    return {"requiredDuringSchedulingIgnoredDuringExecution": [term]}
