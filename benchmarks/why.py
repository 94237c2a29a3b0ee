"""The speed of `explain --why` for one pod, or one gang, of a large round."""

from dataclasses import dataclass, field
from time import process_time
from typing import Any

from kubestow.diagnosis.why.question import why
from kubestow.instances.generators import generated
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


@dataclass(frozen=True)
class Subject:
    """The pod or gang to ask about, which is named "asked". `extra_spec` is added to each pod's spec."""

    cpu: str
    priority: int
    extra_spec: dict[str, Any] = field(default_factory=dict)
    is_gang: bool = False
    on_one_node: bool = False


_HIGH, _LOW = 10_000, 0  # priorities

SUBJECTS = {
    "size": Subject("500", _HIGH),
    "selector": Subject("1", _HIGH, {"nodeSelector": {"pool": "none"}}),
    "taint": Subject("24", _HIGH),
    "affinity to no pod": Subject(
        "1", _LOW, {"affinity": _pod_affinity("topology.kubernetes.io/zone", "none")}
    ),
    "free capacity": Subject("100m", _LOW),
    "after evictions": Subject("14", _HIGH),
    "after another pod's evictions": Subject("14", _LOW, {"topologySpreadConstraints": [_SPREAD]}),
    "affinity to a pending pod": Subject(
        "100m", _LOW, {"affinity": _pod_affinity("kubernetes.io/hostname", "app3")}
    ),
    "gang: after evictions": Subject("14", _HIGH, is_gang=True),
    "gang: too large for one node": Subject("3", _HIGH, is_gang=True, on_one_node=True),
}
"""The subjects, by what decides whether they can be placed. An untainted node has 16 CPUs."""


def make_large_tainted_nodes(objects: list[generated.Manifest]) -> None:
    """Give some of the nodes in `objects` 64 CPUs and a taint, in place."""
    nodes = [item for item in objects if item["kind"] == "Node"]
    for node in nodes[::LARGE_NODE_INTERVAL]:
        node["spec"] = {"taints": [{"key": "dedicated", "value": "large", "effect": "NoSchedule"}]}
        node["status"]["allocatable"]["cpu"] = "64"


def subject_manifests(subject: Subject) -> list[generated.Manifest]:
    """Return a subject's pod, or its PodGroup and members."""
    spec: dict[str, Any] = {
        "priority": subject.priority,
        "containers": [{"name": "main", "resources": {"requests": {"cpu": subject.cpu, "memory": "1Gi"}}}],
        **subject.extra_spec,
    }
    meta = {"name": "asked", "namespace": "default", "labels": {"app": "asked"}}
    if not subject.is_gang:
        return [{"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": spec}]
    spec["schedulingGroup"] = {"podGroupName": "asked"}
    policy: dict[str, Any] = {"schedulingPolicy": {"gang": {"minCount": GANG_SIZE}}}
    if subject.on_one_node:
        policy["schedulingConstraints"] = {"topology": [{"key": "kubernetes.io/hostname"}]}
    group = {"apiVersion": "scheduling.k8s.io/v1alpha2", "kind": "PodGroup", "metadata": meta, "spec": policy}
    pods = [
        {"apiVersion": "v1", "kind": "Pod", "metadata": {**meta, "name": f"member-{k}"}, "spec": spec}
        for k in range(GANG_SIZE)
    ]
    return [group, *pods]


def measure(nodes: int, pods: int, subject: str) -> dict[str, Any]:
    """Find the headline, the short form of the answer, for one pod or gang among 60 Deployments."""
    objects = generated.deployments(nodes, seed=1, pods_per_node=pods // nodes)
    make_large_tainted_nodes(objects)
    snapshot = load_from_file([*objects, *subject_manifests(SUBJECTS[subject])])
    start = process_time()
    document = why(snapshot, "asked", SolveOptions(workers=1), headline=True)
    return {
        "seconds": process_time() - start,
        "running": sum(bool(pod.spec.node_name) for pod in snapshot.pods),
        "answer": document["answer"],
        "core": ", ".join(row["kind"] for row in document.get("core", ())) or "–",
        "proof": document["proof"]["kind"] if "proof" in document else "a plan",
        "rounds": document.get("roundsAsked", 1),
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
            Column("rounds", "{rounds}"),
            Column("CPU s", "{seconds:.2f}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)
