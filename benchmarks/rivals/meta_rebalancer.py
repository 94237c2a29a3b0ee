"""Free nodes with Meta's rebalancer, and replay its assignment as moves.

It gets capacities, feasible nodes and per-node anti-affinity. Pods with topology spread or a gang stay in
their domain. Disruption budgets only affect the order of the moves, which kubestow finds.
"""

import json
import math
import subprocess
from collections import Counter, defaultdict
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np

from kubestow.encoders.build import build_problem
from kubestow.encoders.mobility import Mobility
from kubestow.framework.planning.packing import first
from kubestow.framework.rules.spread import hard_constraints
from kubestow.framework.state.moves import Move
from kubestow.models.kubernetes.node import HOSTNAME
from kubestow.models.snapshot import Snapshot
from kubestow.planners.disruption.rebalance.assignment import Relocations
from kubestow.planners.disruption.rebalance.decoding import outcome_of, replay_error
from kubestow.planners.disruption.rebalance.order import greedy_order
from kubestow.planners.disruption.rebalance.round import MoveRequest, move_round
from kubestow.planners.disruption.rebalance.starts import try_moving
from kubestow.planners.disruption.rebalance.value import free_nodes
from kubestow.planners.packing.exclusion import conflicts
from kubestow.planners.packing.placement import Placement


def free(snapshot: Snapshot, seconds: float, python: str) -> str:
    """Describe the free nodes and moves of its assignment, and of the part that passes the replay."""
    round_ = move_round(snapshot, MoveRequest(goal="free-nodes"))
    mobility = round_.mobility
    at = Placement(build_problem(round_.cluster, mobility=mobility), 0)
    data = json.dumps({**_encode(at, mobility), "seconds": math.ceil(seconds)})
    with TemporaryDirectory() as folder:
        result, worker = Path(folder, "result.json"), Path(__file__).with_name("rebalancer_worker.py")
        run = subprocess.run(
            [python, "-I", worker, result], input=data, text=True, capture_output=True, check=False
        )
        if run.returncode:
            raise RuntimeError(f"rebalancer failed: {run.stderr[-2000:]}")
        for p, node in json.loads(result.read_text()).items():
            at.node[int(p)] = int(node)
    moves = _ordered(at, mobility)
    if fault := replay_error(at.problem, moves):
        raise RuntimeError(fault)
    outcome, end = outcome_of(at.problem, moves)
    claimed = np.setdiff1d(np.flatnonzero(~mobility.kept), at.node)
    replayed = free_nodes(round_.cluster, mobility, end).sum()
    return f"{replayed:,} ({len(claimed):,}); {len(outcome.victims):,} moves ({at.moved.sum():,})"


def _encode(at: Placement, mobility: Mobility) -> dict[str, Any]:
    cluster, nodes = at.problem.cluster, range(len(at.open))
    dimensions = [
        ({p: x / unit for p, x in enumerate(demand) if x}, dict(enumerate(capacity / unit)))
        for demand, capacity, unit in zip(at.demand, at.capacity, at.demand.max(axis=1), strict=True)
    ]
    by_mask, apart = defaultdict(list), {}
    for k, (key, _, one, other) in enumerate(conflicts(at.problem)):
        if key == HOSTNAME and (members := (one & other)[cluster.unit_of[at.pods]]).any():
            apart[k] = [str(p) for p in np.flatnonzero(members)]
    for p, pod in enumerate(at.pods.tolist()):
        mask = at.allowed[at.pod_class[p]] & mobility.rules.nodes(at.problem.state, pod)
        for key in {rule.topology_key for rule in hard_constraints(cluster, pod)} - {HOSTNAME}:
            mask &= cluster.domains(key).ids == cluster.domains(key).ids[at.origin[p]]
        mask[at.origin[p]] = True
        by_mask[mask.tobytes()].append(p)
    for flags, pods in by_mask.items():  # an infeasible node has no capacity for these pods
        dimensions.append((dict.fromkeys(pods, 1.0), {n: float(len(pods) * flags[n]) for n in nodes}))
    return {
        "assignment": {n: [str(p) for p in np.flatnonzero(at.origin == n)] for n in nodes},
        "dimensions": dimensions,
        "apart": apart,
        "kept": [str(n) for n in np.flatnonzero(mobility.kept)],
    }


def _ordered(at: Placement, mobility: Mobility) -> list[Move]:
    """Order the moves. Without a complete order, pods that cannot reach their target take another."""
    original = {new: old for old, new in mobility.successors.items()}
    leaving = tuple(sorted(original[pod] for pod in at.pods[at.moved]))
    targets = Counter(zip(at.pod_class[at.moved].tolist(), at.node[at.moved].tolist(), strict=True))
    if (order := greedy_order(at.problem, Relocations(leaving, targets))).is_complete:
        return order.moves
    state, moves, nodes = at.problem.state.copy(), list[Move](), np.arange(len(at.open))
    in_use, queue, exact = mobility.kept | np.isin(nodes, at.node), np.flatnonzero(at.moved).tolist(), True
    while queue:
        for p in queue:
            if exact or not in_use[at.origin[p]]:
                within = nodes == at.node[p] if exact else in_use
                state, steps = try_moving(at.problem, state, [original[at.pods[p]]], within, first)
                moves += steps or ()
        deferred = [p for p in queue if exact and state.node_of[at.pods[p]] < 0]
        queue, exact = deferred, len(deferred) < len(queue)
    return moves
