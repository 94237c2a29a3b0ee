"""Strengthen the CP-SAT model of rebalancing with rows that hard topology spread implies for final counts.

kube-scheduler checks a spread constraint only when it binds a pod. With preemption, evictions after the last
binding can leave any skew, so the general rows (`encoders.topology_spread`) say little about final counts.
In rebalancing, each eviction is followed by the binding of a replacement, which allows stronger rows.

Let count(d) be the final number of matching pods in domain d, and call d *receiving* if a matching pod is
bound there. Let `level` be the highest count of a receiving domain minus maxSkew, or 0 if that is negative.
If all matching pods have the constraint, every valid plan satisfies:

    (1) count(d) <= level + maxSkew     for every receiving domain d
    (2) Σ deficit(d) <= Σ growth(d)     over all domains

The *deficit* of a domain is max(level − count(d), 0). Its *growth* is count(d) − level if that is between 1
and maxSkew − 1, and otherwise 0; it is also at most the number of pods that are bound in d.

Row (1) is the definition of `level`. For row (2), take the last binding into any domain that ends with
level + maxSkew pods:

- That binding passed the filter, so every domain had at least `level` pods at that moment.
- A domain that ends below `level` has therefore lost at least its deficit since.
- Every pod evicted since then was replaced, so other domains have gained at least as much in total.
- A domain that gained has received a later binding, so it ends below level + maxSkew. It had at least `level`
  pods, so it gained at most its growth.

With a maxSkew of 1 the growth is always 0, so no domain ends below `level`.

A `SpreadGroup` is one constraint with its *carriers*, the classes of pods to bind that have it. Its
`matching.classes` are the classes of pods to bind that its selector matches, and `matching.victims` those of
the movable running pods. `Terms` is a linear expression.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...encoders.moves import movable_by_class
from ...encoders.terms import Terms
from ...encoders.topology_spread import spread_groups
from ...framework.rules.spread import hard_constraints

if TYPE_CHECKING:
    from ...encoders.context import Context
    from ...encoders.problem import Problem
    from ...encoders.topology_spread import SpreadGroup


def add_final_spread_rows(context: Context) -> None:
    """Add the rows of each constraint whose matching pods all carry it."""
    for group in spread_groups(context.problem, hard_constraints):
        # With fewer domains than minDomains, the filter takes the minimum as 0, and so implies no `level`.
        compares_domains = group.n_existing_domains > 0 and not group.minimum_is_zero
        if compares_domains and _is_self_contained(context.problem, group):
            _add_rows(context, group)


def _is_self_contained(problem: Problem, group: SpreadGroup) -> bool:
    """Whether a constraint meets the assumptions of the proof in the module docstring."""
    assert problem.mobility is not None
    # Every binding of a matching pod is checked by the filter.
    if group.self_matching_indices != {cls.index for cls in group.matching.classes}:
        return False
    # Every such binding is counted: no pod can go to a node that the node inclusion policies exclude.
    uncounted_nodes = ~group.eligible & (group.domain_of >= 0)
    if any((cls.mask & uncounted_nodes).any() for cls in group.self_matching_carriers):
        return False
    # Every eviction of a matching pod is followed by the binding of a matching replacement. A virtual machine
    # that migrates live does not qualify, because it runs until it is replaced.
    movable, migrating = movable_by_class(problem), problem.mobility.rules.migrating
    replaced = {victims.index for index in group.self_matching_indices for victims in movable.get(index, ())}
    return all(
        victims.index in replaced and migrating.isdisjoint(victims.pods) for victims in group.matching.victims
    )


def _add_rows(context: Context, group: SpreadGroup) -> None:
    """Add rows (1) and (2) for one constraint."""
    model, max_skew = context.model, group.constraint.max_skew
    # A movable pod is counted through its replacement, which is in `matching.classes`.
    n_pods = int(group.matching.fixed.sum()) + sum(cls.size for cls in group.matching.classes)
    # After the binding that the module's proof takes, each domain has at least `level` pods, and one has at
    # least maxSkew more.
    max_level = max(n_pods - max_skew, 0) // group.n_existing_domains
    level = Terms().add(model.new_int_var(0, max_level, "level"), upper=max_level) if max_level else Terms()
    deficits_minus_growth = Terms()
    for domain in group.domains:
        nodes = group.members(domain)
        staying = group.running_in(context, domain, after_evictions=True)
        arrivals = group.matches_in(context, domain)
        above_level = Terms().extend(staying).extend(arrivals).extend(level, factor=-1)  # count(d) − level
        for cls in group.self_matching_carriers:
            if (is_receiving := context.placement_literal(cls, nodes)) is not None:
                context.at_most(above_level, max_skew, when=is_receiving)  # row (1)
        if max_level == 0:  # no domain can have a deficit
            continue
        # Require level − count(d) <= deficit. With a maxSkew of 1, row (2) forces every deficit to 0.
        beyond_deficit = Terms().extend(above_level, factor=-1)
        if max_skew > 1:
            deficit = model.new_int_var(0, max_level, "deficit")
            beyond_deficit.add(deficit, upper=max_level, coefficient=-1)
            growth = _growth(context, above_level, arrivals, max_skew)
            deficits_minus_growth.add(deficit, upper=max_level).extend(growth, factor=-1)
        # Consolidation may buy nodes. A domain of only such nodes counts only if one of them is bought.
        context.at_most(beyond_deficit, 0, when=context.any_node_exists(nodes))
    context.at_most(deficits_minus_growth, 0)  # row (2)


def _growth(context: Context, above_level: Terms, arrivals: Terms, max_skew: int) -> Terms:
    """Return a variable that is at most a domain's growth. `above_level` is count(d) − level."""
    max_growth = max_skew - 1
    growth = Terms().add(context.model.new_int_var(0, max_growth, "growth"), upper=max_growth)
    grows = context.model.new_bool_var("grows")
    # growth <= max_growth · grows, so it is 0 unless the domain `grows`.
    context.at_most(Terms().extend(growth).add(grows, upper=1, coefficient=-max_growth), 0)
    # growth <= arrivals
    context.at_most(Terms().extend(growth).extend(arrivals, factor=-1), 0)
    # If the domain grows: growth <= count(d) − level <= max_growth.
    context.at_most(Terms().extend(growth).extend(above_level, factor=-1), 0, when=grows)
    context.at_most(above_level, max_growth, when=grows)
    return growth
