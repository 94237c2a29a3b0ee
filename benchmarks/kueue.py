"""Queued Kueue Workloads on a partly used GPU cluster."""

import json
from collections.abc import Iterator, Sequence
from hashlib import sha256
from pathlib import Path
from random import Random
from typing import Any

from kubestow.instances.manifests import snapshot_of
from kubestow.models.kubernetes.kueue_keys import QUEUE

from .methods import (
    WITHOUT_BASELINE_SOLVERS,
    method_columns,
    raw_results,
    run_methods,
    with_result_cells,
)
from .registry import BenchSpec, Column, Row, register

BLOCK, RACK, HOST, GPU = "example.com/block", "example.com/rack", "kubernetes.io/hostname", "nvidia.com/gpu"
COHORTS = 4
RECORDED = Path(__file__).with_name("kueue-recorded.json")


def _object(kind: str, name: str, **spec: Any) -> dict[str, Any]:
    version = "v1" if kind in ("Node", "Pod") else "kueue.x-k8s.io/v1beta2"
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}


def _pod_spec(gpus: int) -> dict[str, Any]:
    return {
        "containers": [
            {"name": "main", "image": "train", "resources": {"limits": {GPU: gpus, "cpu": 8 * gpus}}}
        ]
    }


def _cluster_queue(number: int, queues: int, gpus: int) -> dict[str, Any]:
    """Return a ClusterQueue. All have equal shares of the GPUs, and some limit their borrowing or lending."""
    share = gpus // queues
    quota = {"name": GPU, "nominalQuota": share}
    if queues > 1 and number % 3:
        quota["borrowingLimit" if number % 3 == 1 else "lendingLimit"] = share // 2
    flavor = {"name": "gpu", "resources": [quota, {"name": "cpu", "nominalQuota": 12 * gpus}]}
    return _object(
        "ClusterQueue",
        f"team-{number}",
        namespaceSelector={},
        cohortName=f"cohort-{number % COHORTS}",
        resourceGroups=[{"coveredResources": [GPU, "cpu"], "flavors": [flavor]}],
    )


def manifests(nodes: int, workloads: int, sliced: float, queues: int = 1) -> Iterator[dict[str, Any]]:
    """Yield the queues, nodes, running pods and Workloads. `sliced` is the share of large ones in slices."""
    random, team_random = Random(1), Random(2)
    names = [f"team-{q}" for q in range(queues)]
    demand = [1 / rank for rank in range(1, queues + 1)]
    yield _object("Topology", "racks", levels=[{"nodeLabel": key} for key in (BLOCK, RACK, HOST)])
    yield _object("ResourceFlavor", "gpu", nodeLabels={"pool": "gpu"}, topologyName="racks")
    for q in range(queues):
        yield _cluster_queue(q, queues, 8 * nodes)
        yield _object("LocalQueue", f"team-{q}", clusterQueue=f"team-{q}")
    for n in range(nodes):
        name = f"node-{n:04}"
        labels = {"pool": "gpu", BLOCK: f"b{n // 100}", RACK: f"r{n // 20 % 5}", HOST: name}
        status = {"allocatable": {"cpu": 96, GPU: 8, "pods": 110}}
        yield _object("Node", name) | {"metadata": {"name": name, "labels": labels}, "status": status}
        if used := random.choice((0, 0, 2, 4, 8)):
            pod = _object("Pod", f"running-{n}", nodeName=name, **_pod_spec(used))
            if queues > 1:
                pod["metadata"]["labels"] = {QUEUE: team_random.choice(names)}
            yield pod
    for w in range(workloads):
        count, gpus = random.choice((4, 8, 8, 12, 16, 32)), random.choice((2, 4, 8, 8))
        request: dict[str, Any] = {"required": RACK if count * gpus <= 64 else BLOCK}
        if random.random() < sliced and request["required"] == BLOCK:
            request |= {"podSetSliceRequiredTopology": RACK, "podSetSliceSize": 4}
        pod_set = {"count": count, "template": {"spec": _pod_spec(gpus)}, "topologyRequest": request}
        yield _object(
            "Workload", f"job-{w}", queueName=team_random.choices(names, demand)[0], podSets=[pod_set]
        )


def input_hash(nodes: int, workloads: int, sliced: float, queues: int) -> str:
    """Return a hash of a case's objects, so that a recorded result is never shown for another input."""
    return sha256(json.dumps(list(manifests(nodes, workloads, sliced, queues))).encode()).hexdigest()[:16]


def recorded_pods(case: Row) -> int | None:
    """Return the number of pods that the real Kueue admitted; None if the case has no record."""
    key = input_hash(case["nodes"], case["workloads"], case["sliced"], case["queues"])
    runs = json.loads(RECORDED.read_text(encoding="utf-8"))["runs"]
    return next((run["admittedPods"] for run in runs if run["inputHash"] == key), None)


def table_rows(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Add Kueue's recorded result, and the gain over it."""
    table = with_result_cells(rows)
    for row in table:
        real, values = recorded_pods(row), row["raw"]["ours"]["values"]
        row["kueue"] = "–" if real is None else f"{real:,}"
        row["gain"] = f"{values['scheduled[priority=0]'] / real - 1:.0%}" if real and values else "–"
    return table


def measure(nodes: int, workloads: int, sliced: float, seconds: float, queues: int = 1) -> dict[str, Any]:
    snapshot = snapshot_of(manifests(nodes, workloads, sliced, queues))
    return {
        "pending": sum(not pod.spec.node_name for pod in snapshot.pods),
        **raw_results(run_methods(snapshot, seconds, WITHOUT_BASELINE_SOLVERS)),
    }


KUEUE = register(
    BenchSpec(
        name="kueue",
        title="Kueue Workloads",
        description="""
Generated nodes with 8 GPUs, in racks of 20 and blocks of 100. About a third of the GPUs are in use, and the
queue asks for more than the rest. Small Workloads require a rack. Large ones require a block, and a share of
those also a rack for each slice of four pods. The 20 queues, in 4 cohorts, own equal shares of the GPUs, and
running pods count against them. Their demand follows Zipf's law, so the busiest reach their borrowing limits
or use up their cohort while others leave quota idle.

Greedy is not Kueue. The column Kueue has the pods that the real controller (commit ff69552e) admitted in one
recorded run, with falling priorities in place of the Workloads' ages. The gain is kubestow's over that.""",
        cases=tuple(
            {"nodes": 1000, "workloads": 100, "sliced": share, "queues": queues, "seconds": 60.0}
            for share, queues in ((0.0, 1), (0.5, 1), (0.0, 20))
        ),
        quick_cases=({"nodes": 8, "workloads": 2, "sliced": 0.5, "queues": 2, "seconds": 0.5},),
        measure=measure,
        table_rows=table_rows,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("Workloads", "{workloads}"),
            Column("sliced", "{sliced:.0%}"),
            Column("queues", "{queues}"),
            Column("pending pods", "{pending:,}"),
            Column("time, s", "{seconds:g}"),
            *method_columns(WITHOUT_BASELINE_SOLVERS)[:2],
            Column("Kueue", "{kueue}"),
            Column("gain", "{gain}"),
            *method_columns(WITHOUT_BASELINE_SOLVERS)[2:],
        ),
    )
)
