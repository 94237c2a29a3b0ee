"""The openb trace as apps that are spread over zones: capacity alone does not decide the plan."""

from dataclasses import replace
from typing import Any

from kubestow.models.kubernetes.label_selectors import LabelSelector
from kubestow.models.kubernetes.node import ZONE, Node
from kubestow.models.kubernetes.pod import Pod, TopologySpreadConstraint
from kubestow.models.snapshot import Snapshot

from .methods import WITHOUT_BASELINE_SOLVERS, method_columns, raw_results, run_methods, with_result_cells
from .openb import load_trace
from .registry import BenchSpec, Case, Column, register

APPS, ZONES, MAX_SKEW = 40, 3, 2


def with_zone_spread(snapshot: Snapshot) -> Snapshot:
    """Assign pods to zone-spread apps, and nodes to zones, round-robin."""
    nodes = tuple(_in_zone(node, f"zone-{k % ZONES}") for k, node in enumerate(snapshot.nodes))
    pods = tuple(_in_app(pod, f"app-{k % APPS}") for k, pod in enumerate(snapshot.pods))
    return replace(snapshot, nodes=nodes, pods=pods)


def _in_zone(node: Node, zone: str) -> Node:
    labels = {**node.metadata.labels, ZONE: zone}
    return node.model_copy(update={"metadata": node.metadata.model_copy(update={"labels": labels})})


def _in_app(pod: Pod, app: str) -> Pod:
    labels = {**pod.metadata.labels, "app": app}
    constraint = TopologySpreadConstraint(
        max_skew=MAX_SKEW,
        topology_key=ZONE,
        when_unsatisfiable="DoNotSchedule",
        label_selector=LabelSelector(match_labels={"app": app}),
    )
    return pod.model_copy(
        update={
            "metadata": pod.metadata.model_copy(update={"labels": labels}),
            "spec": pod.spec.model_copy(update={"topology_spread_constraints": (constraint,)}),
        }
    )


def measure(nodes: int, shuffle: int | None, gpus: str, pods: int, seconds: float) -> dict[str, Any]:
    """Solve a part of the trace after adding zone spread."""
    snapshot = with_zone_spread(load_trace(nodes, shuffle, gpus, pods))
    return {
        "pending": len(snapshot.pods),
        **raw_results(run_methods(snapshot, seconds, WITHOUT_BASELINE_SOLVERS)),
    }


def case(nodes: int, shuffle: int | None, gpus: str, seconds: float, pods: int = 0) -> Case:
    return {"nodes": nodes, "shuffle": shuffle, "gpus": gpus, "pods": pods, "seconds": seconds}


SPREAD = register(
    BenchSpec(
        name="spread",
        title="The openb trace with topology spread",
        description="""
The same pods form 40 apps, each spread over 3 zones with `maxSkew: 2`.""",
        cases=tuple(case(nodes, 1, gpus, 30.0) for gpus in ("summed", "devices") for nodes in (76, 304)),
        quick_cases=(case(3, None, "summed", 0.5, pods=12),),
        measure=measure,
        table_rows=with_result_cells,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("pods", "{pending:,}"),
            Column("GPUs", "{gpus}"),
            Column("time, s", "{seconds:g}"),
            *method_columns(WITHOUT_BASELINE_SOLVERS),
        ),
    )
)
