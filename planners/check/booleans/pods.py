"""Pod rows: node capacity, victims and their preemptors, budgets and guards, groups.

Each follows from the rules of a plan, applied to its final state. Composite groups have no rows of their own.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....framework.definitions import names
from ....framework.index.quota_charges import charges_on, is_charged
from ....framework.rules.budgets import budgets
from ....framework.rules.eviction_units import preemptor_nodes, units
from ....framework.rules.groups import OFF_KEY, Group, groups
from ....solver.plans.preemptors import serves

if TYPE_CHECKING:
    from ....framework.index.cluster import Cluster
    from .model import Booleans, Linear


def add_pods(made: Booleans) -> None:
    """Add the rows."""
    if all(_fits(made.cluster, i) for i in made.cluster.pending):
        _capacity_rows(made)
    _quota_rows(made)
    _victims(made)
    _budgets(made)
    for group in groups(made.cluster):
        _group(made, group)


def _fits(cluster: Cluster, i: int) -> bool:
    return cluster.profile(i).calls(names.NODE_RESOURCES_FIT, "pre_filter", "filter")


def _capacity_rows(made: Booleans) -> None:
    """Limit the requests of a node's new pods to the capacity that the other pods finally leave.

    A node that holds more than it offers from the start takes nothing by that; only resources that every
    scheduler looks at, and that no device serves, have rows.
    """
    cluster = made.cluster
    for r, name in enumerate(cluster.resources):
        if "/" in name:
            continue
        for n in range(cluster.n_nodes):
            running = {
                v: int(cluster.usage[v][r]) for v in cluster.bound if cluster.pods[v].initial_node == n
            }
            coming = [
                (amount, made.at[i, n])
                for i in cluster.pending
                if (i, n) in made.at
                and (amount := min(int(cluster.usage[i][r]), cluster.pods[i].request[r])) > 0
            ]
            if coming:
                leaving = [(-amount, made.gone[v]) for v, amount in running.items() if v in made.gone]
                used = sum(running.values())
                made.at_most([*coming, *leaving], max(int(cluster.allocatable[r][n]) - used, 0))


def _quota_rows(made: Booleans) -> None:
    """Limit the charges to a quota to what is available, and what victims release anywhere in its tree."""
    cluster, start, emptied = made.cluster, made.start.quotas, made.emptied.quotas
    if start is None or emptied is None:
        return
    charged: dict[str, list[tuple[int, Linear]]] = {}
    for (i, n), placed in made.at.items():
        for name, amount in charges_on(cluster, i, n) if is_charged(cluster, i) else ():
            charged.setdefault(name, []).append((amount, placed))
    released: dict[str, list[tuple[int, Linear]]] = {}
    for v, gone in made.gone.items():
        for name, amount in charges_on(cluster, v, cluster.pods[v].initial_node):
            released.setdefault([name, *start.usage.path(name)][-1], []).append((-amount, gone))
    for name, terms in charged.items():
        now, without_victims = start.usage.available(name), emptied.usage.available(name)
        if now is not None and without_victims is not None:
            made.at_most([*terms, *released.get([*start.usage.path(name)][-1], ())], now)
            made.at_most(terms, without_victims)


def _victims(made: Booleans) -> None:
    """Allow an eviction only if a pod that may preempt it is placed; units are evicted together."""
    cluster, limits = made.cluster, made.cluster.snapshot.limits
    for v, leaves in made.gone.items():
        able = [i for i in cluster.pending if serves(cluster, i, v)]
        made.model.add(leaves <= made.placed(able, preemptor_nodes(cluster, v)))
    for unit in units(cluster):
        first, *others = unit.unit
        for v in others:
            made.model.add(_leaves(made, v) == _leaves(made, first))
    if limits.evictions is not None:
        evicted = [leaves for v, leaves in made.gone.items() if not cluster.pods[v].terminating]
        made.model.add(sum(evicted) <= limits.evictions)


def _leaves(made: Booleans, v: int) -> Linear:
    return made.gone.get(v, 0)


def _budgets(made: Booleans) -> None:
    """Limit victims by their budgets, except for violating victims, which a guard forbids."""
    cluster, violating = made.cluster, {}
    covering = {
        budget: [v for v in made.victims if budget.charges(cluster, v) and not cluster.pods[v].terminating]
        for budget in budgets(cluster)
    }
    for v in {v for victims in covering.values() for v in victims}:
        violates = violating[v] = made.model.new_bool_var(f"{v} violates")
        made.model.add(violates <= made.gone[v])
        guard = cluster.pods[v].guard
        if guard is not None:
            able = [i for i in cluster.pending if serves(cluster, i, v) and cluster.pods[i].priority >= guard]
            made.model.add(violates <= made.placed(able, preemptor_nodes(cluster, v)))
    for budget, victims in covering.items():
        made.model.add(sum(made.gone[v] - violating[v] for v in victims) <= budget.allowed)
    if cluster.snapshot.limits.violations is not None:
        made.model.add(sum(violating.values()) <= cluster.snapshot.limits.violations)


def _group(made: Booleans, group: Group) -> None:
    """Hold a group that gains a member to its quorum and to one domain of each key."""
    cluster, model = made.cluster, made.model
    comes = {i: made.placed([i]) for i in group.pending}
    stays = {v: 1 - _leaves(made, v) for v in group.running}
    if group.waits is not None:
        model.add(sum(comes.values()) == 0)
        return
    for gains in comes.values():
        model.add(group.quorum * gains <= sum(comes.values()) + sum(stays.values()))
    for key in group.topology_keys:
        ids = cluster.domains(key).ids
        chosen = {
            domain: model.new_bool_var(f"{group.key} in {key} {domain}")
            for domain in range(len(cluster.domains(key).values))
        }
        model.add_at_most_one(chosen.values())
        for i in group.pending:
            for n in made.nodes_of(i):
                model.add(made.at[i, n] <= (0 if ids[n] == OFF_KEY else chosen[int(ids[n])]))
        for v, stay in stays.items():
            home = int(ids[cluster.pods[v].initial_node])
            for gains in comes.values():
                model.add(gains + stay <= 1 + (0 if home == OFF_KEY else chosen[home]))
