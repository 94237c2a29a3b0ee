"""Run Meta's rebalancer on a JSON problem. A script for its own interpreter: it does not import kubestow."""

import json
import sys
from importlib import import_module
from pathlib import Path
from typing import Any

# The starting set that the documentation of the local search solver recommends.
MOVE_TYPES = ("single", "swap", "tripleLoop")
# Without this limit, the first node that cannot be emptied takes all the time.
SECONDS_PER_MOVE = 0.02
ABSOLUTE = 1  # the bindings take enums by number


def solve(data: dict[str, Any]) -> Any:
    """Minimise the nodes in use, then the moves, and return each pod's node."""
    solver = import_module("rebalancer").ProblemSolver(service_name="benchmark", service_scope="nodes")
    solver.set_object_name("pod").set_container_name("node").set_assignment(data["assignment"])
    for k, (demand, capacity) in enumerate(data["dimensions"]):
        solver.add_object_dimension(f"d{k}", demand, 0.0)
        limit = {"type": ABSOLUTE, "scopeItemLimits": capacity}
        solver.add_constraint(
            {"capacitySpec": {"name": f"d{k}", "scope": "node", "dimension": f"d{k}", "limit": limit}}
        )
    solver.add_partition("apart", data["apart"])
    limit = {"type": ABSOLUTE, "globalLimit": 1}
    solver.add_constraint(
        {"groupCountSpec": {"name": "apart", "scope": "node", "partitionName": "apart", "limit": limit}}
    )
    pod_count_per_node = {"scope": "node", "dimension": "pod_count"}
    solver.add_goal(
        {
            "minimizeContainersSpec": {
                "name": "nodes",
                **pod_count_per_node,
                "filter": {"itemsBlacklist": data["kept"]},
            }
        }
    )
    solver.add_goal_boundary().add_goal({"minimizeMovementSpec": {"name": "moves", **pod_count_per_node}})
    moves: list[Any] = [{f"{name}MoveTypeSpec": {}} for name in MOVE_TYPES]
    solver.add_solver(
        {
            "localSearchSolverSpec": {
                "moveTypeList": moves,
                "timePerMove": SECONDS_PER_MOVE,
                "solveTime": data["seconds"],
            }
        }
    )
    return solver.solve()["assignment"]


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(json.dumps(solve(json.load(sys.stdin))))
