"""Encode the tier `preferredTopology`: minimise the domains that groups with preferred keys span (KEP-5732).

For a group g and a preferred topology key k, taken[g,k,d] is true if g occupies domain d. The tier is the sum
of beyond[g,k], the number of domains after the first:

    beyond[g,k] >= Σ_d taken[g,k,d] − 1
    a member is newly placed in d  ->  taken[g,k,d]
    g gains a member, and a running member in d is not evicted  ->  taken[g,k,d]

All nodes without the label form one domain. If beyond[g,k] > 0, the tier also has `Group.split_cost`.
`outcomes.measures.group_preferences.preferred_topology_excess` measures the same for a finished
plan.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ..framework.definitions import names
from ..framework.rules.groups import Group, groups
from ..models import tiers
from .family import Family
from .pod_groups import classes_of, start_literal
from .terms import Terms

if TYPE_CHECKING:
    from .context import Context
    from .problem import Problem

name = names.TOPOLOGY_PLACEMENT


def applies(problem: Problem) -> bool:
    """Whether a pending group has a preferred key."""
    return any(g.preferred_keys and g.pending for g in groups(problem.cluster))


def encode(ctx: Context) -> None:
    """Register the tier `preferredTopology`."""
    cost = Terms()
    for group in groups(ctx.problem.cluster):
        if group.pending and group.waiting_reason is None:
            for key in group.preferred_keys:
                cost.extend(_extra_domains(ctx, group, key))
    ctx.goal(tiers.PREFERRED_TOPOLOGY, "min", cost)


def _extra_domains(ctx: Context, group: Group, key: str) -> Terms:
    """Count the domains that a group occupies beyond the first."""
    problem = ctx.problem
    ids = problem.cluster.group_domains(key).ids
    classes = classes_of(problem, group)
    victim_of = problem.victim_of
    started = start_literal(ctx, group)
    occupied = Terms()
    for domain in np.unique(ids).tolist():
        nodes = np.asarray(ids == domain)
        placed_literals = [lit for c in classes if (lit := ctx.placement_literal(c, nodes)) is not None]
        members = [i for i in group.running if nodes[problem.state.node_of[i]]]
        if not placed_literals and not members:
            continue
        literal = ctx.model.new_bool_var(f"taken[{group.key},{key},{domain}]")
        for is_placed in placed_literals:
            ctx.model.add_implication(is_placed, literal)
        for i in members:
            evicted = [ctx.all_evicted(victim_of[i])] if i in victim_of else []
            ctx.model.add_bool_or([literal, started.negated(), *evicted])
        occupied.add(literal, 1)
    upper = max(len(occupied.variables) - 1, 0)
    extra = ctx.model.new_int_var(0, upper, f"beyond[{group.key},{key}]")
    ctx.model.add(extra >= occupied.expression() - 1)
    cost = Terms().add(extra, upper)
    if upper and (weight := group.split_cost(key)):
        is_split = ctx.model.new_bool_var(f"split[{group.key},{key}]")
        ctx.model.add(extra <= upper * is_split)
        cost.add(is_split, 1, weight)
    return cost


FAMILY = Family(name, applies, encode)
