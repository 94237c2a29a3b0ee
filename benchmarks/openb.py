"""The openb trace: a production GPU cluster, in part and as a whole."""

from pathlib import Path
from typing import Any

from kubestow.instances.traces.openb import load_openb
from kubestow.instances.traces.openb_options import OpenbOptions
from kubestow.models.snapshot import Snapshot

from .datasets.files import data_folder
from .methods import (
    BASELINE_SOLVERS,
    PEERS,
    WITHOUT_BASELINE_SOLVERS,
    method_columns,
    methods_for,
    raw_results,
    run_methods,
    with_result_cells,
)
from .registry import BenchSpec, Column, register

ROOT = Path(__file__).resolve().parent.parent
TRACE = data_folder() / "openb"
SAMPLE = ROOT / "tests" / "data" / "openb"
ALL_NODES, ALL_PODS = 1523, 8152
OVERLOAD = 1.3


def overload_pod_count(nodes: int) -> int:
    """Return a pod count that exceeds the capacity: 1.3 times these nodes' share of the trace."""
    return int(OVERLOAD * ALL_PODS * nodes / ALL_NODES)


def load_trace(nodes: int, shuffle: int | None, gpus: str, pods: int = 0) -> Snapshot:
    """Read a part of the trace; for up to 3 nodes, read the bundled sample instead.

    `shuffle` is the seed of the order, or None for the original one. `pods=0` overloads the nodes.
    """
    folder, names = (TRACE, ("openb_node_list_all_node.csv", "openb_pod_list_default.csv"))
    if nodes <= 3:
        folder, names = SAMPLE, ("nodes.csv", "pods.csv")
    elif not TRACE.is_dir():
        raise FileNotFoundError(f"the openb trace is not in {TRACE}; docs/input.md says where to get it")
    options = OpenbOptions(nodes=nodes, pods=pods or overload_pod_count(nodes), shuffle=shuffle, gpus=gpus)  # type: ignore[arg-type]
    return load_openb(folder / names[0], folder / names[1], options)


def measure(
    nodes: int, pods: int, shuffle: int | None, gpus: str, seconds: float, rivals: bool
) -> dict[str, Any]:
    """Solve a part of the trace with kubestow, greedy and the peers, and the baseline solvers if `rivals`."""
    snapshot = load_trace(nodes, shuffle, gpus, pods)
    methods = methods_for(snapshot) if rivals else WITHOUT_BASELINE_SOLVERS
    results = run_methods(snapshot, seconds, [*methods, *(PEERS if gpus == "summed" else ())])
    return {"order": "none" if shuffle is None else str(shuffle), **raw_results(results)}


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
        "pods": pods or overload_pod_count(nodes),
        "shuffle": shuffle,
        "gpus": gpus,
        "seconds": seconds,
        "rivals": rivals,
    }


OPENB = register(
    BenchSpec(
        name="openb",
        title="The openb trace",
        description="""
The first n nodes of a seeded shuffle, with 1.3 times their share of the pods, so that not all fit. The
last row is the unmodified trace. *GPUs* are [summed per node, or devices](input.md#the-openb-trace).

Three direct models run on the second row only, so their other cells are empty: CP-SAT with a Boolean per pod
and node, CP-SAT with counts of equivalent pods, and an integer program in HiGHS. They get the same time and
2 threads, and their plans are replayed.

Meta's [Rebalancer](https://pypi.org/project/rebalancer/) runs on the rows with summed GPUs.
It gets the same CPU time: twice the time limit, on one core. It has the best settings that we
found: a start with the smallest pods first, fast single moves, swaps and chains, and a goal that prefers to
leave large pods pending. Its plans are replayed too.""",
        cases=(
            case(76, 1, 30.0),
            case(304, 1, 30.0, rivals=True),
            case(761, 1, 30.0),
            case(ALL_NODES, 1, 30.0),
            case(304, 1, 30.0, "devices"),
            case(ALL_NODES, 1, 90.0, "devices"),
            case(ALL_NODES, None, 30.0, pods=ALL_PODS),
        ),
        quick_cases=(case(3, None, 0.5, pods=12),),
        measure=measure,
        table_rows=with_result_cells,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("pods", "{pods:,}"),
            Column("shuffle", "{order}"),
            Column("GPUs", "{gpus}"),
            Column("time, s", "{seconds:g}"),
            *method_columns(("ours", *PEERS, *BASELINE_SOLVERS, "greedy")),
        ),
    )
)
