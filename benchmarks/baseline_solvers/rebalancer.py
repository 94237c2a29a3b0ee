"""Meta's Rebalancer, whose local search moves objects between containers. One holds the pending pods.

The settings are the best that we found on the openb trace: a greedy start, three types of moves, and a goal
that prefers to leave large pods pending. Rebalancer comes with the extra `bench`.
"""

from __future__ import annotations

import os
import time
from importlib import import_module
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.definitions.resources import CPU, MEMORY
from kubestow.framework.rules.groups import groups
from kubestow.solver.decoder.assignment import Assignment

from . import BaselineResult

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from kubestow.encoders.problem import Problem

    Floats = NDArray[np.float64]

_PENDING: Final = "pending"
_MOVES: Final = ("singleFastMoveTypeSpec", "swapMoveTypeSpec", "singleChainFastMoveTypeSpec")
_ABSOLUTE_LIMIT: Final = 1  # Rebalancer takes its enums as numbers
# How much a pod's share of each resource adds to its size. Other resources, such as GPUs, weigh 1.
_WEIGHTS: Final = {CPU: 0.4, MEMORY: 0.1}
# The largest pod is worth this much less than a pod without requests.
_MAX_DISCOUNT: Final = 0.5


def plan(problem: Problem, seconds: float, workers: int) -> BaselineResult:
    """Search for the CPU time that `workers` threads have in `seconds`.

    Rebalancer limits only wall time, so this confines the process to one core.
    """
    if not _has_only_capacities(problem):
        return BaselineResult(note="only capacities are modelled")
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
    try:
        rebalancer = import_module("rebalancer")
    except ImportError:
        return BaselineResult(note="Rebalancer is not installed")
    deadline = time.monotonic() + seconds * workers
    pods = [i for cls in problem.classes for i in cls.pods]
    # Shapes: (P, R) and (N, R).
    demand = np.array([cls.request for cls in problem.classes for _ in cls.pods], dtype=float)
    free = np.maximum(problem.initial_free, 0).T.astype(float)
    weights = np.array([_WEIGHTS.get(r, 1.0) for r in range(free.shape[1])])
    sizes = demand @ (weights / np.maximum(free.sum(axis=0), 1))
    demand, free = np.c_[demand, np.ones(len(pods))], np.c_[free, np.maximum(problem.initial_slots, 0)]

    solver = rebalancer.ProblemSolver(service_name="kubestow", service_scope="benchmark")
    solver.set_log_level("ERR").set_object_name("pod").set_container_name("host")
    names, nodes = [str(i) for i in pods], [str(n) for n in range(len(free))]
    start: dict[str, list[str]] = {name: [] for name in (_PENDING, *nodes)}
    for name, n in zip(names, _smallest_first(demand, free), strict=True):
        start[nodes[n] if n >= 0 else _PENDING].append(name)
    solver.set_assignment(start)
    _add_capacities(solver, names, demand, nodes, free)
    values = 1 - _MAX_DISCOUNT * sizes / (sizes.max() or 1)
    solver.add_object_dimension("value", dict(zip(names, values.tolist(), strict=True)))
    solver.add_goal({"toFreeSpec": {"name": "place", "containers": [_PENDING], "dimension": "value"}})
    search = {
        "solveTime": max(1, round(deadline - time.monotonic())),
        "randomSeed": 1,
        "moveTypeList": [{move: {}} for move in _MOVES],
    }
    solver.add_solver({"localSearchSolverSpec": search})
    placed = {int(pod): int(node) for pod, node in solver.solve()["assignment"].items() if node != _PENDING}
    return BaselineResult(Assignment(placed, frozenset()))


def _has_only_capacities(problem: Problem) -> bool:
    """Whether the pending pods have one priority, and only requests decide where they fit."""
    cluster = problem.cluster
    frameworks = ((cls.pod, framework_for(cluster, cls.pod)) for cls in problem.classes)
    return (
        len(problem.levels) == 1
        and not problem.victims
        and not any(group.pending for group in groups(cluster))
        and all(
            f.competes_for_resources_only(problem.state, i) and f.static_mask(i).all() for i, f in frameworks
        )
    )


def _smallest_first(demand: Floats, capacity: Floats) -> list[int]:
    """Return each pod's node, or -1. The last dimension is the pod slots.

    Pods are taken by increasing GPUs, then CPU. Each goes to the node with the fewest free GPUs, then the
    most free CPU. Any resource besides CPU and memory counts as GPUs.
    """
    gpus = slice(max(CPU, MEMORY) + 1, -1)
    free, node_of = capacity.copy(), [-1] * len(demand)
    for p in np.lexsort((demand[:, CPU], demand[:, gpus].sum(axis=1))).tolist():
        if len(fitting := np.flatnonzero((free >= demand[p]).all(axis=1))):
            best = np.lexsort((-free[fitting, CPU], free[fitting, gpus].sum(axis=1)))[0]
            node_of[p] = int(fitting[best])
            free[node_of[p]] -= demand[p]
    return node_of


def _add_capacities(solver: Any, pods: list[str], demand: Floats, nodes: list[str], free: Floats) -> None:
    """Constrain each dimension that can run out, in units that keep the amounts small integers."""
    solver.add_scope("node", {node: node for node in nodes})
    for d, (amounts, limits) in enumerate(zip(demand.T, free.T, strict=True)):
        if not amounts.any():
            continue
        name, unit = f"dimension-{d}", np.gcd.reduce(amounts.astype(np.int64))
        solver.add_object_dimension(name, dict(zip(pods, (amounts / unit).tolist(), strict=True)))
        by_node = dict(zip(nodes, (limits // unit).tolist(), strict=True))
        limit = {"type": _ABSOLUTE_LIMIT, "globalLimit": 0, "scopeItemLimits": by_node}
        solver.add_constraint(
            {"capacitySpec": {"name": name, "scope": "node", "dimension": name, "limit": limit}}
        )
