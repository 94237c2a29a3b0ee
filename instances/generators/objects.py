"""The manifests that generators and traces share.

Keep the order of keys: studies and suites identify an instance by a hash of its text.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Any

from ...models.kubernetes.kinds import KINDS
from ...models.lifecycle.node_factory import HOST

Manifest = dict[str, Any]


def manifest(kind: str, name: str, metadata: Manifest | None = None, **fields: Any) -> Manifest:
    """Return an object. By default it has its model's API version and, if any, the namespace `default`."""
    model = KINDS[kind]
    version = model.model_fields["api_version"].default
    namespace = {"namespace": "default"} if getattr(model, "namespaced", False) else {}
    metadata = {"name": name, **namespace, **(metadata or {})}
    return {"apiVersion": version, "kind": kind, "metadata": metadata, **fields}


def node_manifest(name: str, labels: dict[str, str], size: dict[str, str], **fields: Any) -> Manifest:
    """Return a node with its hostname label, all of whose capacity is allocatable."""
    status = {"allocatable": dict(size), "capacity": dict(size)}
    return manifest("Node", name, {"labels": {HOST: name, **labels}}, **fields, status=status)


def pod_manifest(
    name: str, metadata: Manifest, resources: Manifest, image: str = "registry.example/app:1", **spec: Any
) -> Manifest:
    """Return a pending pod with one container."""
    spec["containers"] = [{"name": "main", "image": image, "resources": resources}]
    return manifest("Pod", name, metadata, spec=spec, status={"phase": "Pending"})


def app_pod(name: str, app: str, requests: dict[str, str], priority: int, created: int) -> Manifest:
    """Return a pending pod of an app. `created` is in seconds, and wraps around after a day."""
    metadata = {"labels": {"app": app}, "creationTimestamp": timestamp(created % 86_400)}
    return pod_manifest(name, metadata, {"requests": requests}, priority=priority)


def running_on(pod: Manifest, node: str) -> Manifest:
    """Make a pod run on a node since its creation, and return it."""
    pod["spec"]["nodeName"] = node
    pod["status"] = {"phase": "Running", "startTime": pod["metadata"]["creationTimestamp"]}
    return pod


def timestamp(seconds: int) -> str:
    """Return the time some seconds after the start of 2026."""
    return f"{(datetime(2026, 1, 1) + timedelta(seconds=seconds)).isoformat()}Z"


def node_selector(key: str, *values: str, operator: str = "In") -> Manifest:
    """Return a NodeSelector with one requirement on a label, or on `metadata.name`."""
    match = "matchFields" if key == "metadata.name" else "matchExpressions"
    return {"nodeSelectorTerms": [{match: [{"key": key, "operator": operator, "values": list(values)}]}]}


def gang_spec(key: str | None, **gang: int) -> Manifest:
    """Return the spec of a gang that must fit in one domain of a label, if there is one."""
    return {
        "schedulingPolicy": {"gang": gang},
        "schedulingConstraints": {"topology": [{"key": key}] if key else []},
    }


def allocated_status(results: list[Manifest], nodes: Manifest, pod: str, uid: str) -> Manifest:
    """Return the status of a ResourceClaim whose devices one pod holds."""
    allocation = {"devices": {"results": results}, "nodeSelector": nodes}
    return {"allocation": allocation, "reservedFor": [{"resource": "pods", "name": pod, "uid": uid}]}


def device_class(name: str, driver: str) -> Manifest:
    """Return a class of all devices of a driver."""
    return manifest(
        "DeviceClass", name, spec={"selectors": [{"cel": {"expression": f'device.driver == "{driver}"'}}]}
    )


def resource_slice(
    name: str, node: str, driver: str, *, slices: int = 1, **content: list[Manifest]
) -> Manifest:
    """Return one of the slices of a node's pool; `content` is `devices` or `sharedCounters`."""
    pool = {"name": node, "generation": 1, "resourceSliceCount": slices}
    return manifest("ResourceSlice", name, spec={"driver": driver, "nodeName": node, "pool": pool, **content})


def device_claim(name: str, request: str, exactly: Manifest) -> Manifest:
    """Return a claim in namespace `default` with one request."""
    return manifest(
        "ResourceClaim", name, spec={"devices": {"requests": [{"name": request, "exactly": exactly}]}}
    )
