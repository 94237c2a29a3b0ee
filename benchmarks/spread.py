"""The openb trace as apps that are spread over zones: capacity alone does not decide the plan."""

from dataclasses import replace
from typing import Any

from kubestow.models.kubernetes.label_selectors import LabelSelector
from kubestow.models.kubernetes.node import ZONE, Node
from kubestow.models.kubernetes.pod import Pod, TopologySpreadConstraint
from kubestow.models.snapshot import Snapshot

from .contest import WITHOUT_BASELINE_SOLVERS, columns, contest, present, raw
from .openb import trace
from .registry import BenchSpec, Case, Column, register

APPS, ZONES, MAX_SKEW = 40, 3, 2


def in_apps(snapshot: Snapshot) -> Snapshot:
    """Assign pods to zone-spread apps, and nodes to zones, round-robin."""
    nodes = tuple(_in_zone(node, f"zone-{k % ZONES}") for k, node in enumerate(snapshot.nodes))
    pods = tuple(_of_app(pod, f"app-{k % APPS}") for k, pod in enumerate(snapshot.pods))
    return replace(snapshot, nodes=nodes, pods=pods)


def _in_zone(node: Node, zone: str) -> Node:
    labels = {**node.metadata.labels, ZONE: zone}
    return node.model_copy(update={"metadata": node.metadata.model_copy(update={"labels": labels})})


def _of_app(pod: Pod, app: str) -> Pod:
    labels = {**pod.metadata.labels, "app": app}
    even = TopologySpreadConstraint(
        max_skew=MAX_SKEW,
        topology_key=ZONE,
        when_unsatisfiable="DoNotSchedule",
        label_selector=LabelSelector(match_labels={"app": app}),
    )
    return pod.model_copy(
        update={
            "metadata": pod.metadata.model_copy(update={"labels": labels}),
            "spec": pod.spec.model_copy(update={"topology_spread_constraints": (even,)}),
        }
    )


def measure(nodes: int, shuffle: int | None, gpus: str, pods: int, seconds: float) -> dict[str, Any]:
    """Plan a part of the trace in apps."""
    snapshot = in_apps(trace(nodes, shuffle, gpus, pods))
    return {"pending": len(snapshot.pods), **raw(contest(snapshot, seconds, WITHOUT_BASELINE_SOLVERS))}


def case(nodes: int, shuffle: int | None, gpus: str, seconds: float, pods: int = 0) -> Case:
    return {"nodes": nodes, "shuffle": shuffle, "gpus": gpus, "pods": pods, "seconds": seconds}


SPREAD = register(
    BenchSpec(
        name="spread",
        title="The openb trace with topology spread",
        about="""
The same pods form 40 apps, each spread over 3 zones with `maxSkew: 2`.""",
        cases=tuple(case(nodes, 1, gpus, 30.0) for gpus in ("summed", "devices") for nodes in (76, 304)),
        quick=(case(3, None, "summed", 0.5, pods=12),),
        measure=measure,
        fold=present,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("pods", "{pending:,}"),
            Column("GPUs", "{gpus}"),
            Column("time, s", "{seconds:g}"),
            *columns(WITHOUT_BASELINE_SOLVERS),
        ),
    )
)
