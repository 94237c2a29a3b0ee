"""Strengthen the CP-SAT model of rebalancing with rows that hard topology spread implies for final counts.

The encoder allows for pods that leave after the last binding. A move, however, ends with a binding. So if all
matching pods have the constraint, there is a `level` for which the final count of each domain d obeys

    count(d) <= level + maxSkew                       for every domain d that receives a pod
    Σ max(level − count(d), 0) <= Σ growth(d)

where growth(d) is count(d) − level if that is between 1 and maxSkew − 1, and otherwise 0.

Proof: let `level` be the highest count of a receiving domain, less maxSkew. The last binding into any domain
with that count saw `level` pods or more in every domain. From then on the total cannot fall, because every
evicted pod is replaced, and only domains that end below `level + maxSkew` receive pods.

With a maxSkew of 1 nothing can grow, so every receiving domain ends within the skew of the final minimum.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....encoders.moves import movable_by_class
from ....encoders.terms import Terms
from ....encoders.topology_spread import spread_groups
from ....framework.rules.spread import hard_constraints

if TYPE_CHECKING:
    from ....encoders.context import Context
    from ....encoders.problem import Problem
    from ....encoders.topology_spread import SpreadGroup


def add_final_spread_rows(context: Context) -> None:
    """Add the rows of each constraint whose matching pods all carry it."""
    for group in spread_groups(context.problem, hard_constraints):
        if (
            group.n_existing_domains
            and not group.minimum_is_zero
            and _is_self_contained(context.problem, group)
        ):
            _add_rows(context, group)


def _is_self_contained(problem: Problem, group: SpreadGroup) -> bool:
    """Whether each new matching pod is checked and counted, and each evicted one is then replaced by one."""
    assert problem.mobility is not None
    movable, migrating = movable_by_class(problem), problem.mobility.rules.migrating
    replaced = {victim.index for index in group.self_matching_indices for victim in movable.get(index, ())}
    uncounted_nodes = ~group.eligible & (group.domain_of >= 0)
    return (
        group.self_matching_indices == {cls.index for cls in group.matching.classes}
        and not any((cls.mask & uncounted_nodes).any() for cls in group.self_matching_carriers)
        and all(v.index in replaced and migrating.isdisjoint(v.pods) for v in group.matching.victims)
    )


def _add_rows(context: Context, group: SpreadGroup) -> None:
    model, max_skew = context.model, group.constraint.max_skew
    n_pods = int(group.matching.fixed.sum()) + sum(cls.size for cls in group.matching.classes)
    max_level = max(n_pods - max_skew, 0) // group.n_existing_domains
    level = Terms().add(model.new_int_var(0, max_level, "level"), max_level) if max_level else Terms()
    net_deficit = Terms()  # the second row of the module docstring: all deficits minus all growth
    for domain in group.domains:
        nodes = group.members(domain)
        above_level = group.running_in(context, domain, after_evictions=True)  # becomes count(d) − level
        arrivals = group.matches_in(context, domain)
        above_level.extend(arrivals).extend(level, -1)
        for cls in group.self_matching_carriers:
            if (receives := context.placement_literal(cls, nodes)) is not None:
                context.at_most(above_level, max_skew, when=receives)
        if not max_level:
            continue
        deficit = Terms().extend(above_level, -1)
        if max_skew > 1:
            # With a maxSkew of 1 there is no growth, so the deficit must be 0 and needs no variable.
            variable = model.new_int_var(0, max_level, "deficit")
            deficit.add(variable, max_level, -1)
            net_deficit.add(variable, max_level).extend(_growth(context, above_level, arrivals, max_skew), -1)
        context.at_most(deficit, 0, when=context.any_node_exists(nodes))
    context.at_most(net_deficit, 0)


def _growth(context: Context, above_level: Terms, arrivals: Terms, max_skew: int) -> Terms:
    """Return a variable that is at most a domain's growth."""
    growth = Terms().add(context.model.new_int_var(0, max_skew - 1, "growth"), max_skew - 1)
    grows = context.model.new_bool_var("grows")
    context.at_most(Terms().extend(growth).add(grows, 1, 1 - max_skew), 0)
    context.at_most(Terms().extend(growth).extend(arrivals, -1), 0)
    context.at_most(Terms().extend(growth).extend(above_level, -1), 0, when=grows)
    context.at_most(above_level, max_skew - 1, when=grows)
    return growth
