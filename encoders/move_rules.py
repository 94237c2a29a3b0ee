"""The move rules that constrain the end state: Job retries, quotas, pods that move together, nominations."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

import numpy as np

from .linear import add_at_most

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ortools.sat.python import cp_model

    from .context import Context
    from .mobility import Mobility


def encode_move_rules(ctx: Context, mobility: Mobility) -> None:
    """Add the rows. `Mobility.distinctions` keeps the pods concerned in classes of their own."""
    problem, rules = ctx.problem, mobility.rules
    victim_of = {pod: v for v in problem.victims for pod in v.pods}
    class_of = {pod: c for c in problem.classes for pod in c.pods}
    for limit in mobility.retry_limits:
        victims = {victim_of[i].index: victim_of[i] for i in limit.pods}
        ctx.at_most(ctx.evicted(victims.values()), limit.retries, name=f"retries[{limit.job}]")
    for quota, growth, free in rules.allowances.quotas:
        one_each = {victim_of[i].index: i for i in growth}.values()
        added = ctx.evicted([victim_of[i] for i in one_each]).weighted([growth[i] for i in one_each])
        ctx.at_most(added, free, name=f"quota[{quota}]")
    for pods in rules.wholes:
        moves = ctx.model.new_bool_var(f"whole[{pods[0]}]")
        for i in pods:
            ctx.model.add(ctx.evictions[victim_of[i].index] == victim_of[i].size * moves)
    for pods in rules.sharers:
        for one, other in pairwise(class_of[mobility.successors[i]] for i in pods):
            for node in np.flatnonzero(one.mask | other.mask).tolist():
                ctx.model.add(
                    ctx.placed([one], [node]).expression() == ctx.placed([other], [node]).expression()
                )
    if not mobility.admits:  # otherwise a nominated pod may be placed elsewhere
        for node, priority in sorted(
            {(n, problem.cluster.pods[i].priority) for i, n in rules.nominees.items()}
        ):
            _reserve(ctx, mobility, node, priority)


def _reserve(ctx: Context, mobility: Mobility, node: int, priority: int) -> None:
    """Keep replacements up to a priority out of the capacity of the nominated pods from that priority up."""
    problem, cluster = ctx.problem, ctx.problem.cluster
    nominees = [
        i for i, n in mobility.rules.nominees.items() if n == node and cluster.pods[i].priority >= priority
    ]
    classes = [c for c in ctx.classes_on(node) if c.priority <= priority and c.bounded and not c.served]
    victims = problem.victims_on.get(node, ())
    terms = ctx.placed(classes, [node]).extend(ctx.evicted(victims))
    for r, free in enumerate(problem.free_now[:, node] - cluster.usage[nominees].sum(axis=0)):
        amounts = [*(int(c.request[r]) for c in classes), *(-int(v.usage[r]) for v in victims)]
        add_at_most(ctx.model, amounts, terms.variables, terms.uppers, max(int(free), 0))


def add_floors(model: cp_model.CpModel, mobility: Mobility, free: Mapping[int, cp_model.IntVar]) -> None:
    """Keep node groups at their minimum size, given a literal for each node that may become free."""
    for nodes, most in mobility.floors:
        model.add(sum(free[n] for n in nodes if n in free) <= most)
