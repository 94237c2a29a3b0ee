"""Encode `--prefer spread`: distribute pods evenly by minimising Σ over nodes of (final pod count)².

A square is a sum of the odd numbers 1, 3, 5, …, so each further pod on a node gets a Boolean that costs more
than the one before, and the solver sets the cheapest first.
`outcomes.measures.preferences.squared_load` measures the same for a finished plan.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...runtime.checkpoints import with_checkpoints
from ..terms import Terms

if TYPE_CHECKING:
    from ..context import Context


def encode(ctx: Context) -> None:
    """Register the tier `spread`."""
    problem = ctx.problem
    node_of = problem.state.node_of
    n_unevictable = np.bincount(node_of[list(problem.fixed_pods)], minlength=problem.cluster.n_nodes).tolist()
    load = Terms(constant=sum(k * k for k in n_unevictable))
    for node, base in with_checkpoints(enumerate(n_unevictable)):
        victims = problem.victims_on.get(node, ())
        placed = ctx.placed(ctx.classes_on(node), [node])
        max_pods = placed.high + sum(v.size for v in victims)
        steps = Terms()
        for k in range(max_pods):
            literal = ctx.model.new_bool_var(f"load[{problem.cluster.node_names[node]},{base + k + 1}]")
            steps.add(literal, 1)
            load.add(literal, 1, 2 * (base + k) + 1)
        if max_pods:
            remaining = Terms(constant=sum(v.size for v in victims)).extend(ctx.evicted(victims), -1)
            ctx.model.add(steps.expression() >= placed.extend(remaining).expression())
    ctx.goal("spread", "min", load)
