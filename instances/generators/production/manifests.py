"""The Kubernetes objects of a production-shaped cluster, as a dump would contain them."""

from collections.abc import Iterator
from typing import Any, Final
from uuid import NAMESPACE_URL, uuid5

from ....models.kubernetes.annotations import BIND_COMPLETED
from ....models.kubernetes.kinds import KINDS
from ..base_round import HOSTNAME, ZONE, Manifest
from ..devices import card_slices
from ..objects import (
    allocated_status,
    device_class,
    gang_spec,
    node_selector,
)
from ..racks import DRIVER, RACK
from .layout import DISKS_PER_NODE, PRIORITIES, App, ClusterLayout, Node, Replica
from .pod_spec import class_name, pod_spec, selector

_DISK_DRIVER: Final = "disk.csi.example.com"


def production(
    seed: int, *, nodes: int, situation: str, density: float, experimental: float
) -> list[Manifest]:
    """Generate a cluster with node pools, DaemonSets, volumes, PDBs, gangs and a random constraint mix.

    Parameters
    ----------
    situation : str
        One of `layout.SITUATIONS`, which decides the pods that are pending.
    density : float
        The typical probability that an app has each *feature*, a constraint from the lists in `layout`.
    experimental : float
        The same for the proposed features "guard", "fallback" and "composite".
    """
    layout = ClusterLayout(seed, nodes, situation, density, experimental)
    classes = {class_name(app): app for app in layout.apps if app.priority in PRIORITIES}
    objects = [
        *map(_priority_class, classes.values()),
        *(_object("Namespace", name) for name in sorted({app.namespace for app in layout.apps})),
        _object("StorageClass", "ssd", provisioner=_DISK_DRIVER, volumeBindingMode="WaitForFirstConsumer"),
        device_class("gpu", DRIVER),
    ]
    for node in layout.nodes:
        if not node.lost:
            objects += _node(node, layout.sharing)
    for app in layout.apps:
        objects += _workload(app, layout)
    return objects


def _object(
    kind: str, name: str, namespace: str = "", owner: Manifest | None = None, **fields: Any
) -> Manifest:
    meta: Manifest = {"name": name, "uid": f"{kind.lower()}-{name}"}
    if namespace:
        meta["namespace"] = namespace
    if owner:
        reference = {"apiVersion": owner["apiVersion"], "kind": owner["kind"], "controller": True}
        meta["ownerReferences"] = [reference | {key: owner["metadata"][key] for key in ("name", "uid")}]
    version = KINDS[kind].model_fields["api_version"].default
    return {"apiVersion": version, "kind": kind, "metadata": meta, **fields}


def _priority_class(app: App) -> Manifest:
    item = _object("PriorityClass", class_name(app), value=PRIORITIES[app.priority])
    if "never-preempts" in app.features:
        item["preemptionPolicy"] = "Never"
    if "guard" in app.features:  # KEP-4664: only critical pods may preempt in violation of its PDB
        item["allowDisruptionByPriorityGreaterThanOrEqual"] = PRIORITIES["critical"]
    return item


def _node(node: Node, sharing: str) -> Iterator[Manifest]:
    pool = node.pool
    labels = {HOSTNAME: node.name, ZONE: node.zone, "pool": pool.name, "role": pool.role}
    labels["example.com/price"] = str(pool.price)
    taints = [] if pool.role == "apps" else [{"key": "role", "value": pool.role, "effect": "NoSchedule"}]
    if node.soft_taint:
        taints.append({"key": "example.com/retiring", "effect": "PreferNoSchedule"})
    if pool.gpus:
        labels[RACK] = node.rack
        yield from card_slices(node.name, pool.gpus, sharing)
    size = {"cpu": f"{pool.cpu}m", "memory": f"{pool.memory}Mi", "pods": str(pool.pods)}
    item = _object(
        "Node", node.name, spec={"taints": taints}, status={"allocatable": size, "capacity": {**size}}
    )
    item["metadata"]["labels"] = labels
    yield item
    driver = {"name": _DISK_DRIVER, "nodeID": node.name, "topologyKeys": [ZONE]}
    yield _object(
        "CSINode", node.name, spec={"drivers": [{**driver, "allocatable": {"count": DISKS_PER_NODE}}]}
    )


def _controller(kind: str, app: App, owner: Manifest | None = None) -> Manifest:
    template = {"metadata": {"labels": {"app": app.name}}, "spec": pod_spec(app)}
    spec: Manifest = {"selector": selector(app), "template": template}
    if kind == "Job":
        spec |= {"parallelism": len(app.replicas), "manualSelector": True}
    elif kind != "DaemonSet":
        spec["replicas"] = len(app.replicas)
    if kind == "StatefulSet":
        spec["podManagementPolicy"] = "Parallel"
        spec["volumeClaimTemplates"] = [{"metadata": {"name": "disk"}, "spec": _disk_request()}]
    return _object(kind, app.name, app.namespace, owner, spec=spec)


def _workload(app: App, layout: ClusterLayout) -> Iterator[Manifest]:
    owner = None
    for kind in ("Deployment", app.kind) if app.kind == "ReplicaSet" else (app.kind,):
        owner = _controller(kind, app, owner)
        yield owner
    if "gang" in app.features:
        yield from _gang(app)
    if "budget" in app.features and app.kind != "Job":
        yield _budget(app)
    if app.gpus:
        spec = {"spec": _gpu_request(app, layout.sharing)}
        yield _object("ResourceClaimTemplate", app.name, app.namespace, spec=spec)
    for number, replica in enumerate(app.replicas):
        if app.kind == "DaemonSet" and not replica.running:
            continue
        pod = _object("Pod", f"{app.name}-{number}", app.namespace, owner, spec=pod_spec(app))
        minute, second = divmod(layout.rng.randrange(3600), 60)
        time = f"2026-01-0{1 if replica.running else 2}T00:{minute:02}:{second:02}Z"
        pod["metadata"] |= {"labels": {"app": app.name}, "creationTimestamp": time}
        pod["status"] = _status(app, replica, time)
        if replica.node and replica.running:
            pod["spec"]["nodeName"] = replica.node.name
        if app.kind == "StatefulSet":
            yield from _attach_disk(pod, replica.node)
        if app.gpus:
            yield _attach_gpus(pod, app, replica, layout.sharing)
        yield pod


def _status(app: App, replica: Replica, time: str) -> Manifest:
    if replica.running:
        return {"phase": "Running", "startTime": time, "conditions": [{"type": "Ready", "status": "True"}]}
    # With "fallback" (KEP-3990), a hard spread constraint turns soft once the pod's conditions show failure.
    if "fallback" not in app.features:
        return {"phase": "Pending"}
    failed = {"status": "False", "lastTransitionTime": time}
    unschedulable = {"type": "PodScheduled", "reason": "Unschedulable", **failed}
    return {
        "phase": "Pending",
        "conditions": [unschedulable, {"type": "NodeProvisioningInProgress", **failed}],
    }


def _gang(app: App) -> Iterator[Manifest]:
    def group(kind: str, name: str, key: str, gang: Manifest) -> Manifest:
        spec = gang_spec(key, **gang) | {"priorityClassName": class_name(app)}
        return _object(kind, name, app.namespace, spec=spec)

    leaf = group("PodGroup", app.name, RACK, {"minCount": len(app.replicas)})
    leaf["apiVersion"] = "scheduling.k8s.io/v1alpha2"
    if "composite" in app.features:  # the PodGroup gets a CompositePodGroup as its parent
        root = group("CompositePodGroup", f"{app.name}-root", ZONE, {"minGroupCount": 1})
        leaf["apiVersion"] = "scheduling.k8s.io/v1beta1"
        leaf["spec"]["parentCompositePodGroupName"] = root["metadata"]["name"]
        for item in (root, leaf):
            item["spec"]["workloadRef"] = {"workloadName": app.name, "templateName": item["metadata"]["name"]}
        yield root
    yield leaf


def _budget(app: App) -> Manifest:
    healthy, desired = sum(replica.running for replica in app.replicas), len(app.replicas) * 3 // 4
    status = {
        "disruptionsAllowed": max(0, healthy - desired),
        "currentHealthy": healthy,
        "desiredHealthy": desired,
        "expectedPods": len(app.replicas),
    }
    spec = {"selector": selector(app), "maxUnavailable": "25%"}
    return _object("PodDisruptionBudget", app.name, app.namespace, spec=spec, status=status)


def _disk_request() -> Manifest:
    return {
        "storageClassName": "ssd",
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": "100Gi"}},
    }


def _attach_disk(pod: Manifest, node: Node | None) -> Iterator[Manifest]:
    """Give a pod a claim, bound in the zone where the pod runs or ran."""
    name, namespace = f"disk-{pod['metadata']['name']}", pod["metadata"]["namespace"]
    pod["spec"]["volumes"] = [{"name": "disk", "persistentVolumeClaim": {"claimName": name}}]
    claim = _object("PersistentVolumeClaim", name, namespace, spec=_disk_request())
    if node:
        claim["metadata"]["annotations"] = {BIND_COMPLETED: "yes"}
        claim["spec"]["volumeName"] = name
        claim["status"] = {"phase": "Bound"}
        spec = _disk_request()
        spec["capacity"] = spec.pop("resources")["requests"]
        spec["csi"] = {"driver": _DISK_DRIVER, "volumeHandle": name}
        spec["claimRef"] = {"name": name, "namespace": namespace}
        spec["nodeAffinity"] = {"required": node_selector(ZONE, node.zone)}
        yield _object("PersistentVolume", name, spec=spec, status={"phase": "Bound"})
    yield claim


def _gpu_request(app: App, sharing: str) -> Manifest:
    half = "half-gpu" in app.features
    exact: Manifest = {"deviceClassName": "gpu", "count": app.gpus}
    if sharing == "shared" and half:
        exact["capacity"] = {"requests": {"milli": "500"}}
    elif sharing == "partitioned":
        cut = "half" if half else "whole"
        exact["selectors"] = [{"cel": {"expression": f'device.attributes["{DRIVER}"].cut == "{cut}"'}}]
    request: Manifest = {"exactly": exact}
    if "first-available" in app.features:
        request = {"firstAvailable": [{**exact, "name": "all"}, {**exact, "name": "one", "count": 1}]}
    return {"devices": {"requests": [{"name": "gpu", **request}]}}


def _attach_gpus(pod: Manifest, app: App, replica: Replica, sharing: str) -> Manifest:
    """Give a pod its ResourceClaim; running pods hold whole GPUs."""
    name, node = pod["metadata"]["name"], pod["spec"].get("nodeName")
    pod["status"]["resourceClaimStatuses"] = [{"name": "gpu", "resourceClaimName": name}]
    claim = _object("ResourceClaim", name, app.namespace, pod, spec=_gpu_request(app, sharing))
    if node:
        result: Manifest = {"request": "gpu", "driver": DRIVER, "pool": node}
        if sharing == "shared":
            result |= {"shareID": str(uuid5(NAMESPACE_URL, name)), "consumedCapacity": {"milli": "1000"}}
        results = [{**result, "device": f"card-{replica.first_gpu + k}"} for k in range(app.gpus)]
        nodes = node_selector("metadata.name", node)
        claim["status"] = allocated_status(results, nodes, name, pod["metadata"]["uid"])
    return claim
