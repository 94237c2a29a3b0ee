"""The openb trace: a production GPU cluster, in part and as a whole."""

import os
from pathlib import Path
from typing import Any

from kubestow.instances.traces.openb import load_openb
from kubestow.instances.traces.openb_options import OpenbOptions
from kubestow.models.snapshot import Snapshot

from .contest import WITHOUT_BASELINE_SOLVERS, columns, contest, present, raw
from .registry import BenchSpec, Column, register

ROOT = Path(__file__).resolve().parent.parent
TRACE = Path(os.environ.get("KUBESTOW_DATA") or ROOT / ".cache" / "data") / "openb"
SAMPLE = ROOT / "tests" / "data" / "openb"
ALL_NODES, ALL_PODS = 1523, 8152
OVERFULL = 1.3


def overfull(nodes: int) -> int:
    """Return a pod count that exceeds the capacity: 1.3 times these nodes' share of the trace."""
    return int(OVERFULL * ALL_PODS * nodes / ALL_NODES)


def trace(nodes: int, shuffle: int | None, gpus: str, pods: int = 0) -> Snapshot:
    """Read a part of the trace, or of the sample that is bundled for up to 3 nodes."""
    folder, names = (TRACE, ("openb_node_list_all_node.csv", "openb_pod_list_default.csv"))
    if nodes <= 3:
        folder, names = SAMPLE, ("nodes.csv", "pods.csv")
    elif not TRACE.is_dir():
        raise FileNotFoundError(f"the openb trace is not in {TRACE}; docs/openb.md says where to get it")
    options = OpenbOptions(nodes=nodes, pods=pods or overfull(nodes), shuffle=shuffle, gpus=gpus)  # type: ignore[arg-type]
    return load_openb(folder / names[0], folder / names[1], options)


def measure(
    nodes: int, pods: int, shuffle: int | None, gpus: str, seconds: float, rivals: bool
) -> dict[str, Any]:
    snapshot = trace(nodes, shuffle, gpus, pods)
    results = contest(snapshot, seconds, None if rivals else WITHOUT_BASELINE_SOLVERS)
    return {"order": "none" if shuffle is None else str(shuffle), **raw(results)}


def case(
    nodes: int,
    shuffle: int | None,
    seconds: float,
    gpus: str = "summed",
    pods: int = 0,
    *,
    rivals: bool = False,
) -> dict[str, Any]:
    return {
        "nodes": nodes,
        "pods": pods or overfull(nodes),
        "shuffle": shuffle,
        "gpus": gpus,
        "seconds": seconds,
        "rivals": rivals,
    }


OPENB = register(
    BenchSpec(
        name="openb",
        title="The openb trace",
        about="""
The first n nodes of a seeded shuffle, with 1.3 times their share of the pods, so that not all fit. The
last row is the unmodified trace.""",
        cases=(
            case(76, 1, 30.0),
            case(304, 1, 30.0, rivals=True),
            case(761, 1, 60.0),
            case(ALL_NODES, 1, 120.0),
            case(304, 1, 30.0, "devices"),
            case(ALL_NODES, 1, 90.0, "devices"),
            case(ALL_NODES, None, 120.0, pods=ALL_PODS),
        ),
        quick=(case(3, None, 0.5, pods=12),),
        measure=measure,
        fold=present,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("pods", "{pods:,}"),
            Column("shuffle", "{order}"),
            Column("GPUs", "{gpus}"),
            Column("time, s", "{seconds:g}"),
            *columns(),
        ),
    )
)
