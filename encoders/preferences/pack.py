"""Encode `--prefer pack`: minimise the number of nodes that are not empty in the final state.

`outcomes.measures.preferences.nodes_in_use` measures the same for a finished plan.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...outcomes.measures.preferences import occupied_nodes, occupying_pods
from ...runtime.checkpoints import with_checkpoints
from ..terms import Terms

if TYPE_CHECKING:
    from ..context import Context


def encode(ctx: Context) -> None:
    """Register the tier `pack`."""
    problem = ctx.problem
    always_used = occupied_nodes(problem.cluster, problem.state, list(problem.fixed_pods))
    is_occupying = occupying_pods(problem.cluster)
    used = Terms(constant=int(always_used.sum()))
    for node in with_checkpoints(np.flatnonzero(~always_used).tolist()):
        victims = [v for v in problem.victims_on.get(node, ()) if is_occupying[v.pods[0]]]
        if not ctx.classes_on(node) and not victims:
            continue
        literal = ctx.model.new_bool_var(f"used[{problem.cluster.node_names[node]}]")
        for cls in ctx.classes_on(node):
            is_placed = ctx.placement_literal(cls, [node])
            if is_placed is not None:
                ctx.model.add_implication(is_placed, literal)
        for v in victims:
            ctx.model.add(v.size * literal >= v.size - ctx.evictions[v.index])
        used.add(literal, 1)
    ctx.goal("pack", "min", used)
