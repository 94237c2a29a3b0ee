"""Encode the tier `desiredCount`: prefer a domain that can also hold a group's future members (KEP-5732).

room[g,n] is the number of further members of group g that would fit on node n, starts[g] is true if g gains a
member, and in[g,k,d] is true if g chooses domain d of topology key k. The tier minimises the shortfalls:

    shortfall(g) >= desiredCount·starts[g] − members on nodes − Σ room[g,n]
    room[g,n] <= upper bound·in[g,k,domain of n]        for every required key k

In addition, room[g,n] pods must fit on n together with all other pods. Only resources and pod slots are
checked, not devices, and nothing is checked if the profile has no resource filter.

`outcomes.measures.group_preferences.desired_count_shortfall` measures the same for a finished plan.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ..framework.cycle.runtime import framework_for
from ..framework.definitions import names
from ..framework.plugins.node_resources_fit import resource_demand
from ..framework.rules.groups import Group, groups
from ..models import tiers
from ..outcomes.measures.group_preferences import UNLIMITED_PODS
from .family import Family
from .linear import add_at_most
from .pod_groups import chosen_domain, classes_of, remaining_members, start_literal
from .terms import Terms

if TYPE_CHECKING:
    from .context import Context
    from .problem import PodClass, Problem

name = names.GANG_SCHEDULING


def applies(problem: Problem) -> bool:
    """Whether there are pending pods. If no group has a `desiredCount`, the tier is the constant 0."""
    return bool(problem.classes)


def encode(ctx: Context) -> None:
    """Register the tier `desiredCount`."""
    cost = Terms()
    for group in groups(ctx.problem.cluster):
        classes = classes_of(ctx.problem, group)
        can_start = group.waiting_reason is None  # otherwise no member can be placed in any cluster state
        if group.desired_count is not None and group.topology_keys and can_start and classes:
            template = next(c for c in classes if group.pending[0] in c.pods)
            shortfall = ctx.model.new_int_var(0, group.desired_count, f"shortfall[{group.key}]")
            missing = Terms().add(start_literal(ctx, group), upper=1, coefficient=group.desired_count)
            for members in (
                ctx.placed(classes),
                remaining_members(ctx, group),
                _total_room(ctx, group, template),
            ):
                missing.extend(members, -1)
            ctx.model.add(shortfall >= missing.expression())
            cost.add(shortfall, upper=group.desired_count)
    ctx.goal(tiers.DESIRED_COUNT, "min", cost)


def _total_room(ctx: Context, group: Group, template: PodClass) -> Terms:
    """Return Σ room[g,n]: the copies of a template pod that fit in the chosen domains beside all others."""
    total = Terms()
    desired = group.desired_count or 0
    cluster = ctx.problem.cluster
    for node in np.flatnonzero(framework_for(cluster, template.pod).static_mask(template.pod)).tolist():
        max_pods = min(_max_pods(ctx, template, node), desired)
        if max_pods <= 0:
            continue
        room = ctx.model.new_int_var(0, max_pods, f"room[{group.key},{cluster.node_names[node]}]")
        for key in group.topology_keys:
            literal = chosen_domain(ctx, group, key).get(int(cluster.group_domains(key).ids[node]))
            ctx.model.add(room <= (0 if literal is None else max_pods * literal))
        _limit_by_free_capacity(ctx, template, node, Terms().add(room, upper=max_pods))
        total.add(room, upper=max_pods)
    return total


def _max_pods(ctx: Context, template: PodClass, node: int) -> int:
    """Bound the copies of a template pod on a node, with no other new pod and all victims evicted."""
    problem = ctx.problem
    demand = resource_demand(problem.cluster, template.pod)
    if demand is None:
        return UNLIMITED_PODS
    victims = problem.victims_on.get(node, ())
    max_pods = int(problem.initial_slots[node]) + sum(v.size for v in victims)
    for r, request in enumerate(demand):
        if request > 0:
            free = int(problem.initial_free[r, node]) + sum(int(v.usage[r]) * v.size for v in victims)
            max_pods = min(max_pods, free // int(request))
    return max_pods


def _limit_by_free_capacity(ctx: Context, template: PodClass, node: int, room: Terms) -> None:
    """Bound `room`, the single variable room[g,n], by the capacity that the plan's pods leave free.

    `template` is the class of the group's first pending member, which stands for the future members.
    """
    problem = ctx.problem
    demand = resource_demand(problem.cluster, template.pod)
    if demand is None:
        return
    # The rows apply only if room[g,n] > 0, because the node may be overcommitted already.
    has_room = ctx.model.new_bool_var(f"roomUsed[{node},{problem.cluster.pods[template.pod].key}]")
    [variable], [upper] = room.variables, room.uppers
    ctx.model.add(variable <= upper * has_room)
    victims = problem.victims_on.get(node, ())
    classes = ctx.classes_on(node)
    usage = problem.cluster.usage
    for r, request in enumerate(demand):
        if request > 0:
            terms = Terms().extend(room, int(request))
            for c in classes:
                terms.extend(ctx.placed([c], [node]), int(usage[c.pod][r]))
            for v in victims:
                terms.extend(ctx.evicted([v]), -int(v.usage[r]))
            free = int(problem.initial_free[r, node])
            add_at_most(ctx.model, terms.coefficients, terms.variables, terms.uppers, free, when=has_room)
    slots = Terms().extend(room).extend(ctx.placed(classes, [node])).extend(ctx.evicted(victims), -1)
    free = int(problem.initial_slots[node])
    add_at_most(ctx.model, slots.coefficients, slots.variables, slots.uppers, free, when=has_room)


FAMILY = Family(name, applies, encode)
