"""Documents for a scheduler that reads more than kubestow does."""

import json
from pathlib import Path


def document(kind, name, version="v1", metadata=None, **fields):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, **(metadata or {})}, **fields}


def node(name="n", cpu="4"):
    return document("Node", name, status={"allocatable": {"cpu": cpu, "memory": "16Gi", "pods": "110"}})


def pod(name, metadata=None, **spec):
    containers = [{"name": "main", "image": "app", "resources": {"requests": {"cpu": "1"}}}]
    return document("Pod", name, metadata=metadata, spec={"containers": containers, **spec})


def definition(kind, group="example.com", version="v1", scope="Cluster", **spec):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    plural = f"{kind.lower()}s"
    spec |= {"group": group, "scope": scope, "names": {"kind": kind, "plural": plural}}
    spec["versions"] = [{"name": version, "served": True, "storage": True, "schema": schema}]
    return document("CustomResourceDefinition", f"{plural}.{group}", "apiextensions.k8s.io/v1", spec=spec)


def gang(name, size):
    """Return a PodGroup of the Coscheduling plugin, and its pods."""
    labels = {"labels": {"scheduling.x-k8s.io/pod-group": name}}
    group = document("PodGroup", name, "scheduling.x-k8s.io/v1alpha1", spec={"minMember": size})
    return [group, *(pod(f"{name}-{k}", labels) for k in range(size))]


def written(*documents, file="round.yaml"):
    Path(file).write_text("\n---\n".join(map(json.dumps, documents)))
    return file
