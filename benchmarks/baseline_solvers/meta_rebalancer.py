"""Free nodes with Meta's rebalancer, and replay its assignment as moves.

It gets capacities, feasible nodes and per-node anti-affinity. Pods with topology spread or a gang stay in
their domain. Disruption budgets only affect the order of the moves, which kubestow finds.

The rebalancer returns an *assignment*: a node for each pod. kubestow's `Placement` holds it, and numbers the
movable pods by *position*, which is also how they are named for the rebalancer. A move evicts a running pod
and binds its *replacement*, a pending copy. These arrays of a `Placement` are indexed by position:

    pods         the cluster's index of the replacement
    pod_class    its class; `allowed[pod_class]` is a mask of the nodes that it may use
    origin       its node in the input
    node         its node in the assignment
    moved        whether those two differ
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

Dimension = tuple[dict[int, float], dict[int, float]]
"""A resource, as the rebalancer sees it: the demand by position, and the capacity by node."""


def describe_free_nodes(snapshot: Snapshot, seconds: float, python: str) -> str:
    """Run the rebalancer with the interpreter `python`, and return a table cell: "8 (10); 40 moves (52)".

    The cell has the free nodes and the moves that pass the replay. The numbers in brackets are those of the
    rebalancer's whole assignment.
    """
    round_ = move_round(snapshot, MoveRequest(goal="free-nodes"))
    move_spec = round_.mobility
    # kubestow's local search never runs on this placement, so its kernel and seed do not matter.
    placement = Placement(build_problem(round_.cluster, mobility=move_spec), kernel=run_task, seed=0)
    worker_input = {**_encode(placement, move_spec), "seconds": math.ceil(seconds)}
    nodes = placement.origin.copy()
    for position, node in _run_worker(python, worker_input).items():
        nodes[int(position)] = int(node)
    placement.assign(nodes)
    moves = _ordered_moves(placement, move_spec)
    if error := replay_error(placement.problem, moves):
        raise RuntimeError(error)
    outcome, end = outcome_of(placement.problem, moves)
    free_in_assignment = np.setdiff1d(np.flatnonzero(~move_spec.cannot_be_freed), placement.node)
    free_after_replay = freed_nodes(round_.cluster, move_spec, end).sum()
    node_counts = f"{free_after_replay:,} ({len(free_in_assignment):,})"
    return f"{node_counts}; {len(outcome.victims):,} moves ({placement.moved.sum():,})"


def _run_worker(python: str, worker_input: dict[str, Any]) -> dict[str, str]:
    """Run `rebalancer_worker.py`, and return the node of each position."""
    worker = Path(__file__).with_name("rebalancer_worker.py")
    with TemporaryDirectory() as folder:
        result_file = Path(folder, "result.json")
        command: list[str | Path] = [python, "-I", worker, result_file]
        data = json.dumps(worker_input)
        run = subprocess.run(command, input=data, text=True, capture_output=True, check=False)
        if run.returncode:
            raise RuntimeError(f"rebalancer failed: {run.stderr[-2000:]}")
        assignment: dict[str, str] = json.loads(result_file.read_text())
    return assignment


def _encode(placement: Placement, move_spec: Mobility) -> dict[str, Any]:
    """Return the worker's input. `kept` lists the nodes that cannot be freed."""
    nodes = range(placement.problem.cluster.n_nodes)
    return {
        "assignment": {n: _names(placement.origin == n) for n in nodes},
        "dimensions": _resource_dimensions(placement) + _feasibility_dimensions(placement, move_spec),
        "apart": _anti_affinity_groups(placement),
        "kept": _names(move_spec.cannot_be_freed),
    }


def _names(mask: NDArray[np.bool_]) -> list[str]:
    """Return the rebalancer's names for the positions or nodes in a mask."""
    return [str(index) for index in np.flatnonzero(mask)]


def _resource_dimensions(placement: Placement) -> list[Dimension]:
    """Return a dimension for each requested resource, scaled so that the largest request is 1."""
    model = base_model(placement.problem)
    demand_by_resource = model.demand[placement.pod_class].T.astype(float)
    dimensions = []
    for demand, capacity in zip(demand_by_resource, model.capacity.T, strict=True):
        if largest := demand.max():
            scaled_demand = {position: amount / largest for position, amount in enumerate(demand) if amount}
            dimensions.append((scaled_demand, dict(enumerate(capacity / largest))))
    return dimensions


def _feasibility_dimensions(placement: Placement, move_spec: Mobility) -> list[Dimension]:
    """Keep pods on their feasible nodes, by an artificial resource for each distinct set of such nodes.

    Each pod with that set needs one unit. A feasible node has enough for all of them; the others have none.
    """
    positions_by_nodes = defaultdict(list)
    for position in range(len(placement.pods)):
        positions_by_nodes[_feasible_nodes(placement, move_spec, position).tobytes()].append(position)
    dimensions = []
    for mask_bytes, positions in positions_by_nodes.items():
        capacity = np.where(np.frombuffer(mask_bytes, dtype=np.bool_), float(len(positions)), 0.0)
        dimensions.append((dict.fromkeys(positions, 1.0), dict(enumerate(capacity.tolist()))))
    return dimensions


def _feasible_nodes(placement: Placement, move_spec: Mobility, position: int) -> NDArray[np.bool_]:
    """Return a mask of the nodes to which a pod may move, and of its own node."""
    cluster, state = placement.problem.cluster, placement.problem.state
    replacement, origin = int(placement.pods[position]), placement.origin[position]
    class_nodes: NDArray[np.bool_] = placement.allowed[placement.pod_class[position]]
    mask = class_nodes & move_spec.rules.nodes(state, replacement)
    for key in {rule.topology_key for rule in hard_constraints(cluster, replacement)} - {HOSTNAME}:
        domain_of = cluster.domains(key).ids
        mask &= domain_of == domain_of[origin]
    mask[origin] = True
    return mask


def _anti_affinity_groups(placement: Placement) -> dict[int, list[str]]:
    """Return groups of pods of which a node may have only one: those that have a rule and also match it."""
    # The masks of `conflicts` are indexed by count class, a set of pods that all selectors treat equally.
    count_class = placement.problem.cluster.count_class_of[placement.pods]
    groups = {}
    for number, (topology_key, _, has_rule, matches_rule) in enumerate(conflicts(placement.problem)):
        is_member = has_rule[count_class] & matches_rule[count_class]
        if topology_key == HOSTNAME and is_member.any():
            groups[number] = _names(is_member)
    return groups


def _ordered_moves(placement: Placement, move_spec: Mobility) -> list[Move]:
    """Order the moves. Without a complete order, pods that cannot reach their target take another."""
    original_of = {replacement: pod for pod, replacement in move_spec.replacement_by_pod.items()}
    leaving = tuple(sorted(original_of[replacement] for replacement in placement.pods[placement.moved]))
    targets = Counter(  # the moved pods by (class, target node)
        zip(
            placement.pod_class[placement.moved].tolist(),
            placement.node[placement.moved].tolist(),
            strict=True,
        )
    )
    if (order := greedy_order(placement.problem, Relocations(leaving, targets))).is_complete:
        return order.moves
    return _best_effort_moves(placement, move_spec, original_of)


def _best_effort_moves(placement: Placement, move_spec: Mobility, original_of: dict[int, int]) -> list[Move]:
    """Move pods to their targets in repeated passes, until a pass moves none.

    A last pass sends the pods that remain on nodes to be freed to any node that stays in use.
    """
    state = placement.problem.state.copy()
    nodes = np.arange(placement.problem.cluster.n_nodes)
    in_use = move_spec.cannot_be_freed | np.isin(nodes, placement.node)
    moves: list[Move] = []

    def try_move(position: int, allowed_nodes: NDArray[np.bool_]) -> None:
        nonlocal state
        pod = original_of[placement.pods[position]]
        state, steps = try_moving(placement.problem, state, [pod], allowed_nodes, first_node)
        moves.extend(steps or ())

    remaining = np.flatnonzero(placement.moved).tolist()
    while remaining:
        for position in remaining:
            try_move(position, nodes == placement.node[position])
        # A pod has not moved if its replacement is still unbound.
        blocked = [position for position in remaining if state.node_of[placement.pods[position]] < 0]
        if len(blocked) == len(remaining):
            break
        remaining = blocked
    for position in remaining:
        if not in_use[placement.origin[position]]:
            try_move(position, in_use)
    return moves
