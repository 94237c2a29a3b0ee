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
from numpy.typing import NDArray

from kubestow.encoders.build import build_problem
from kubestow.encoders.mobility import Mobility
from kubestow.framework.planning.packing import first_node
from kubestow.framework.rules.spread import hard_constraints
from kubestow.framework.state.moves import Move
from kubestow.models.kubernetes.node import HOSTNAME
from kubestow.models.snapshot import Snapshot
from kubestow.planners.disruption.rebalance.assignment import Relocations
from kubestow.planners.disruption.rebalance.decoding import outcome_of, replay_error
from kubestow.planners.disruption.rebalance.order import greedy_order
from kubestow.planners.disruption.rebalance.placement import Placement
from kubestow.planners.disruption.rebalance.round import MoveRequest, move_round
from kubestow.planners.disruption.rebalance.starts import try_moving
from kubestow.planners.disruption.rebalance.value import freed_nodes
from kubestow.planners.packing.exclusion import conflicts
from kubestow.planners.packing.priced_model import base_model
from kubestow.solver.kernel.search import run_task


def describe_free_nodes(snapshot: Snapshot, seconds: float, python: str) -> str:
    """Describe the free nodes and moves of its assignment, and of the part that passes the replay."""
    round_ = move_round(snapshot, MoveRequest(goal="free-nodes"))
    move_spec = round_.mobility
    placement = Placement(build_problem(round_.cluster, mobility=move_spec), run_task, 0)
    data = json.dumps({**_encode(placement, move_spec), "seconds": math.ceil(seconds)})
    with TemporaryDirectory() as folder:
        result, worker = Path(folder, "result.json"), Path(__file__).with_name("rebalancer_worker.py")
        run = subprocess.run(
            [python, "-I", worker, result], input=data, text=True, capture_output=True, check=False
        )
        if run.returncode:
            raise RuntimeError(f"rebalancer failed: {run.stderr[-2000:]}")
        nodes = placement.origin.copy()
        for p, node in json.loads(result.read_text()).items():
            nodes[int(p)] = int(node)
    placement.assign(nodes)
    moves = _ordered_moves(placement, move_spec)
    if error := replay_error(placement.problem, moves):
        raise RuntimeError(error)
    outcome, end = outcome_of(placement.problem, moves)
    free_in_assignment = np.setdiff1d(np.flatnonzero(~move_spec.has_unmovable_pod), placement.node)
    free_after_replay = freed_nodes(round_.cluster, move_spec, end).sum()
    node_counts = f"{free_after_replay:,} ({len(free_in_assignment):,})"
    return f"{node_counts}; {len(outcome.victims):,} moves ({placement.moved.sum():,})"


def _encode(placement: Placement, move_spec: Mobility) -> dict[str, Any]:
    """Return the worker's input: the current assignment, capacity dimensions and anti-affinity groups."""
    cluster, nodes = placement.problem.cluster, range(len(placement.may_receive_pods))
    model = base_model(placement.problem)
    demands = model.demand[placement.pod_class].T.astype(float)
    dimensions = []  # pairs of demand by pod and capacity by node
    for demand, capacity in zip(demands, model.capacity.T, strict=True):
        if largest := demand.max():
            scaled_demand = {p: amount / largest for p, amount in enumerate(demand) if amount}
            dimensions.append((scaled_demand, dict(enumerate(capacity / largest))))
    by_mask, anti_affinity = defaultdict(list), {}
    for k, (key, _, one, other) in enumerate(conflicts(placement.problem)):
        if key == HOSTNAME and (members := (one & other)[cluster.count_class_of[placement.pods]]).any():
            anti_affinity[k] = [str(p) for p in np.flatnonzero(members)]
    for p, pod in enumerate(placement.pods.tolist()):
        mask = placement.allowed[placement.pod_class[p]] & move_spec.rules.nodes(placement.problem.state, pod)
        for key in {rule.topology_key for rule in hard_constraints(cluster, pod)} - {HOSTNAME}:
            mask &= cluster.domains(key).ids == cluster.domains(key).ids[placement.origin[p]]
        mask[placement.origin[p]] = True
        by_mask[mask.tobytes()].append(p)
    for flags, pods in by_mask.items():  # an infeasible node has no capacity for these pods
        dimensions.append((dict.fromkeys(pods, 1.0), {n: float(len(pods) * flags[n]) for n in nodes}))
    return {
        "assignment": {n: [str(p) for p in np.flatnonzero(placement.origin == n)] for n in nodes},
        "dimensions": dimensions,
        "apart": anti_affinity,
        "kept": [str(n) for n in np.flatnonzero(move_spec.has_unmovable_pod)],
    }


def _ordered_moves(placement: Placement, move_spec: Mobility) -> list[Move]:
    """Order the moves. Without a complete order, pods that cannot reach their target take another."""
    original = {new: old for old, new in move_spec.replacement_by_pod.items()}
    leaving = tuple(sorted(original[pod] for pod in placement.pods[placement.moved]))
    targets = Counter(
        zip(
            placement.pod_class[placement.moved].tolist(),
            placement.node[placement.moved].tolist(),
            strict=True,
        )
    )
    if (order := greedy_order(placement.problem, Relocations(leaving, targets))).is_complete:
        return order.moves
    return _best_effort_moves(placement, move_spec, original)


def _best_effort_moves(placement: Placement, move_spec: Mobility, original: dict[int, int]) -> list[Move]:
    """Move pods to their targets in repeated passes, until a pass moves none.

    A last pass sends the pods that remain on nodes to be freed to any node that stays in use.
    """
    state = placement.problem.state.copy()
    nodes = np.arange(len(placement.may_receive_pods))
    in_use = move_spec.has_unmovable_pod | np.isin(nodes, placement.node)
    moves: list[Move] = []

    def try_move(p: int, allowed_nodes: NDArray[np.bool_]) -> None:
        nonlocal state
        pod = original[placement.pods[p]]
        state, steps = try_moving(placement.problem, state, [pod], allowed_nodes, first_node)
        moves.extend(steps or ())

    remaining = np.flatnonzero(placement.moved).tolist()
    while remaining:
        for p in remaining:
            try_move(p, nodes == placement.node[p])
        blocked = [p for p in remaining if state.node_of[placement.pods[p]] < 0]
        if len(blocked) == len(remaining):
            break
        remaining = blocked
    for p in remaining:
        if not in_use[placement.origin[p]]:
            try_move(p, in_use)
    return moves
