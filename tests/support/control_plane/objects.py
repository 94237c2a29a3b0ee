"""Manifests that a real API server accepts. CPU is in millicores, except for nodes."""

import re

import yaml

from support.paths import ROOT

ZONE, HOST = "topology.kubernetes.io/zone", "kubernetes.io/hostname"
DRA = "resource.k8s.io/v1"
GPU_CLAIM_SPEC = {"devices": {"requests": [{"name": "gpu", "exactly": {"deviceClassName": "gpu"}}]}}
USES_GPU = {"resourceClaims": [{"name": "gpu", "resourceClaimTemplateName": "gpu"}]}
"""The pod spec fields that give a pod its own claim for one GPU."""

PVC_SPEC = {
    "accessModes": ["ReadWriteOnce"],
    "storageClassName": "zonal",
    "resources": {"requests": {"storage": "1Gi"}},
}


def resource(version, kind, name, labels=None, **fields):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "labels": labels or {}}, **fields}


def node(name, cores=4, zone="a", taint=None, **labels):
    amounts = {"cpu": str(cores), "memory": "16Gi", "pods": "110"}
    status = {"capacity": amounts, "conditions": [{"type": "Ready", "status": "True"}]}
    spec = {"taints": [{"key": taint, "effect": "NoSchedule"}] if taint else []}
    return resource("v1", "Node", name, {HOST: name, ZONE: zone, **labels}, spec=spec, status=status)


def selector(app):
    return {"matchLabels": {"app": app}}


def anti_affinity(app, key=HOST):
    """Return the pod spec fields of a required anti-affinity against the pods of `app`.

    Tests also use it to force steering: an apply script never leaves such a pod's node to kube-scheduler,
    but directs the pod to the planned one.
    """
    terms = [{"topologyKey": key, "labelSelector": selector(app)}]
    return {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}}


def workload(name, cpu, replicas=1, kind="Deployment", extra=None, **pod_spec):
    """Return a workload or, for the kind Pod, a bare pod. `extra` goes into the workload's own spec."""
    container = {"name": "main", "image": "example.com/app:1", "resources": {"requests": {"cpu": f"{cpu}m"}}}
    pod_spec = {"containers": [container], **pod_spec}
    if kind == "Pod":
        return resource("v1", kind, name, {"app": name}, spec=pod_spec)
    spec = {"template": {"metadata": {"labels": {"app": name}}, "spec": pod_spec}, **(extra or {})}
    if kind == "Job":
        pod_spec["restartPolicy"] = "Never"
        return resource(
            "batch/v1", kind, name, spec={"parallelism": replicas, "completions": replicas, **spec}
        )
    if kind != "DaemonSet":
        spec["replicas"] = replicas
    if kind == "ReplicationController":
        return resource("v1", kind, name, spec=spec)
    return resource("apps/v1", kind, name, spec={"selector": selector(name), **spec})


def bare_pod(name, cpu, **spec):
    return workload(name, cpu, kind="Pod", **spec)


def budget(app, **spec):
    return resource("policy/v1", "PodDisruptionBudget", app, spec={"selector": selector(app), **spec})


def gpu(node_name, count=1):
    devices = [{"name": f"gpu-{number}"} for number in range(count)]
    pool = {"name": node_name, "generation": 1, "resourceSliceCount": 1}
    spec = {"driver": "gpu.example.com", "nodeName": node_name, "pool": pool, "devices": devices}
    return resource(DRA, "ResourceSlice", node_name, spec=spec)


def shared_objects():
    """Return the classes and templates that every test may refer to."""
    storage = {"provisioner": "disk.example.com", "volumeBindingMode": "WaitForFirstConsumer"}
    return [
        resource("scheduling.k8s.io/v1", "PriorityClass", "mid", value=100),
        resource("scheduling.k8s.io/v1", "PriorityClass", "high", value=1000),
        resource("storage.k8s.io/v1", "StorageClass", "zonal", **storage),
        resource(DRA, "DeviceClass", "gpu", spec={}),
        resource(DRA, "ResourceClaimTemplate", "gpu", spec={"spec": GPU_CLAIM_SPEC}),
    ]


def documented_role(page):
    """Return the ClusterRole of a manifest, or of a YAML block, under docs/."""
    blocks = re.split(r"^(?:```\w*|---)$", (ROOT / "docs" / page).read_text(), flags=re.MULTILINE)
    return yaml.safe_load(next(block for block in blocks if "\nkind: ClusterRole\n" in block))
