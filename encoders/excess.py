"""The cost of exceeding the maxSkew of soft topology spread constraints, as a linear expression.

A *carrier* is a pending pod that has the constraint. For each group of carriers with the same constraint, the
cost is the sum of:

    max(0, matching(d) − lowest − maxSkew)     for each domain d that receives a carrier
    a fixed penalty                            for each carrier placed on a node without the topology key

matching(d) counts the matching pods in d in the final state. `lowest` is at most matching(d) of every domain,
or 0 if there are fewer domains than minDomains. Minimising the cost drives `lowest` up and each excess down
to its true value. `outcomes.measures.skew` measures the same for a finished plan.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ..outcomes.measures.skew import price_without_key
from .terms import Terms
from .topology_spread import SpreadGroup, spread_groups

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ..framework.index.cluster import Cluster
    from ..framework.rules.spread import SpreadConstraint
    from .context import Context


def excess(
    ctx: Context, constraints_of: Callable[[Cluster, int], Sequence[SpreadConstraint]], label: str
) -> Terms:
    """Build the cost of the constraints that `constraints_of` returns for each pod."""
    cost = Terms()
    for number, group in enumerate(spread_groups(ctx.problem, constraints_of)):
        cost.extend(_group_excess(ctx, group, f"{label}[{number}]"))
    return cost


def _group_excess(ctx: Context, group: SpreadGroup, label: str) -> Terms:
    """Return the cost of one constraint, summed over its domains."""
    min_count = _lowest(ctx, group, label)
    cost = Terms()
    for domain in group.domains:
        nodes = [*group.members(domain), *group.excluded_nodes(domain)]
        placed_literals = [
            lit for c in group.carriers if (lit := ctx.placement_literal(c, nodes)) is not None
        ]
        skew = (
            group.running_in(ctx, domain, after_evictions=True)
            .extend(group.matches_in(ctx, domain))
            .extend(min_count, -1)
        )
        upper = skew.high - group.constraint.max_skew
        if upper <= 0 or not placed_literals:
            continue
        domain_excess = ctx.model.new_int_var(0, upper, f"{label}/{domain}")
        for literal in placed_literals:
            ctx.model.add(domain_excess >= skew.expression() - group.constraint.max_skew).only_enforce_if(
                literal
            )
        cost.add(domain_excess, upper)
    unlabelled = np.flatnonzero(group.domain_of < 0).tolist()
    for cls in group.carriers:
        price = price_without_key(ctx.problem.cluster, cls.pod, group.constraint)
        cost.extend(ctx.placed([cls], unlabelled), price)
    return cost


def _lowest(ctx: Context, group: SpreadGroup, label: str) -> Terms:
    """Return `lowest`: a variable that is at most every domain's count, or the constant 0."""
    min_count = Terms()
    if group.minimum_is_zero or not group.domains:
        return min_count
    totals = [
        group.running_in(ctx, d, after_evictions=True).extend(group.matches_in(ctx, d)) for d in group.domains
    ]
    upper = group.min_count_bound(totals)
    if upper:
        min_count.add(ctx.model.new_int_var(0, upper, f"{label}/lowest"), upper)
        for total in totals:
            ctx.at_most(Terms().extend(min_count).extend(total, -1), 0)
    return min_count
