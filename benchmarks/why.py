"""The speed of `explain --why` for one pod, or one gang, of a large round."""

from time import process_time
from typing import Any

from kubestow.instances.generators import generated
from kubestow.planners.diagnosis.why.question import why
from kubestow.solver.options import SolveOptions

from .baseline import load_from_file
from .registry import BenchSpec, Column, register

LARGE_NODE_INTERVAL = 10
"""One node in this many is large and tainted."""

GANG_SIZE = 8


def _pod_affinity(key: str, app: str) -> dict[str, Any]:
    term = {"topologyKey": key, "labelSelector": {"matchLabels": {"app": app}}}
    return {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}


_SPREAD = {
    "maxSkew": 1,
    "topologyKey": "topology.kubernetes.io/zone",
    "whenUnsatisfiable": "DoNotSchedule",
    "labelSelector": {"matchLabels": {"app": "asked"}},
}

SUBJECTS: dict[str, tuple[str, int, dict[str, Any]]] = {
    "size": ("500", 10_000, {}),
    "selector": ("1", 10_000, {"nodeSelector": {"pool": "none"}}),
    "taint": ("24", 10_000, {}),
    "affinity to no pod": ("1", 0, {"affinity": _pod_affinity("topology.kubernetes.io/zone", "none")}),
    "free capacity": ("100m", 0, {}),
    "after evictions": ("14", 10_000, {}),
    "after another pod's evictions": ("14", 0, {"topologySpreadConstraints": [_SPREAD]}),
    "affinity to a pending pod": ("100m", 0, {"affinity": _pod_affinity("kubernetes.io/hostname", "app3")}),
    "gang: after evictions": ("14", 10_000, {}),
    "gang: too large for one node": ("3", 10_000, {}),
}
"""Each subject, with its CPU request, its priority and further fields of its spec."""


def subject_manifests(objects: list[generated.Manifest], subject: str) -> list[generated.Manifest]:
    """Taint some nodes in `objects`, and return the pod or gang of an entry in `SUBJECTS`."""
    for item in objects:
        if item["kind"] != "Node":
            continue
        number = int(item["metadata"]["name"][-5:])
        if number % LARGE_NODE_INTERVAL == 0:
            item["spec"] = {"taints": [{"key": "dedicated", "value": "large", "effect": "NoSchedule"}]}
            item["status"]["allocatable"]["cpu"] = "64"
    cpu, priority, extra_spec = SUBJECTS[subject]
    spec: dict[str, Any] = {
        "priority": priority,
        "containers": [{"name": "main", "resources": {"requests": {"cpu": cpu, "memory": "1Gi"}}}],
        **extra_spec,
    }
    meta = {"name": "asked", "namespace": "default", "labels": {"app": "asked"}}
    if not subject.startswith("gang"):
        return [{"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": spec}]
    spec["schedulingGroup"] = {"podGroupName": "asked"}
    policy: dict[str, Any] = {"schedulingPolicy": {"gang": {"minCount": GANG_SIZE}}}
    if subject.endswith("one node"):
        policy["schedulingConstraints"] = {"topology": [{"key": "kubernetes.io/hostname"}]}
    group = {"apiVersion": "scheduling.k8s.io/v1alpha2", "kind": "PodGroup", "metadata": meta, "spec": policy}
    pods = [
        {"apiVersion": "v1", "kind": "Pod", "metadata": {**meta, "name": f"member-{k}"}, "spec": spec}
        for k in range(GANG_SIZE)
    ]
    return [group, *pods]


def measure(nodes: int, pods: int, subject: str) -> dict[str, Any]:
    """Find the headline for one pod or gang that is added to a round of 60 Deployments."""
    objects = generated.deployments(nodes, seed=1, pods_per_node=pods // nodes)
    snapshot = load_from_file([*objects, *subject_manifests(objects, subject)])
    start = process_time()
    document = why(snapshot, "asked", SolveOptions(workers=1), headline=True)
    return {
        "seconds": process_time() - start,
        "running": sum(bool(pod.spec.node_name) for pod in snapshot.pods),
        "answer": document["answer"],
        "core": ", ".join(row["kind"] for row in document.get("core", ())) or "–",
        "proof": document["proof"]["kind"] if "proof" in document else "a plan",
        "asked": document.get("roundsAsked", 1),
    }


WHY = register(
    BenchSpec(
        name="why",
        title="Explaining a pending pod",
        description="""
CPU time of `explain --why --headline` for a pod or a gang of 8, with one worker. *Rounds* counts the
subproblems solved.""",
        cases=tuple({"nodes": 1000, "pods": 3000, "subject": subject} for subject in SUBJECTS),
        quick_cases=(
            {"nodes": 20, "pods": 60, "subject": "taint"},
            {"nodes": 20, "pods": 60, "subject": "gang: after evictions"},
        ),
        measure=measure,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("running pods", "{running:,}"),
            Column("pending pods", "{pods:,}"),
            Column("asked about", "{subject}"),
            Column("answer", "{answer}"),
            Column("core", "{core}"),
            Column("proof", "{proof}"),
            Column("rounds", "{asked}"),
            Column("CPU s", "{seconds:.2f}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)
