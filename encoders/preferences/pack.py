"""Encode `--prefer pack`: minimise the number of nodes that have a pod in the final state.

`framework.planning.measures.preferences.nodes_in_use` measures the same for a finished plan.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...models.checkpoints import with_checkpoints
from ..terms import Terms

if TYPE_CHECKING:
    from ..context import Context


def encode(ctx: Context) -> None:
    """Register the tier `pack`."""
    problem = ctx.problem
    node_of = problem.state.node_of
    n_unevictable = np.bincount(node_of[list(problem.fixed_pods)], minlength=problem.cluster.n_nodes)
    used = Terms(constant=int((n_unevictable > 0).sum()))
    for node in with_checkpoints(np.flatnonzero(n_unevictable == 0).tolist()):
        victims = problem.victims_on.get(node, ())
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
