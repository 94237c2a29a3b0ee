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
    from .model import BooleanModel, Linear


def add_pods(booleans: BooleanModel) -> None:
    """Add the rows."""
    if all(_fits(booleans.cluster, i) for i in booleans.cluster.pending):
        _capacity_rows(booleans)
    _quota_rows(booleans)
    _victims(booleans)
    _budgets(booleans)
    for group in groups(booleans.cluster):
        _group(booleans, group)


def _fits(cluster: Cluster, i: int) -> bool:
    return cluster.profile(i).calls(names.NODE_RESOURCES_FIT, "pre_filter", "filter")


def _capacity_rows(booleans: BooleanModel) -> None:
    """Limit the requests of a node's new pods to the capacity that the other pods finally leave.

    An overcommitted node has no free capacity. Only resources that every scheduler checks, and that no device
    serves, have rows.
    """
    cluster = booleans.cluster
    for r, name in enumerate(cluster.resources):
        if "/" in name:
            continue
        for n in range(cluster.n_nodes):
            running = {
                v: int(cluster.usage[v][r]) for v in cluster.bound if cluster.pods[v].initial_node == n
            }
            incoming = [
                (amount, booleans.placement[i, n])
                for i in cluster.pending
                if (i, n) in booleans.placement
                and (amount := min(int(cluster.usage[i][r]), cluster.pods[i].request[r])) > 0
            ]
            if incoming:
                outgoing = [
                    (-amount, booleans.evicted[v]) for v, amount in running.items() if v in booleans.evicted
                ]
                used = sum(running.values())
                booleans.at_most([*incoming, *outgoing], max(int(cluster.allocatable[r][n]) - used, 0))


def _quota_rows(booleans: BooleanModel) -> None:
    """Limit the charges to a quota to what is available, and what victims release anywhere in its tree."""
    cluster, start, emptied = booleans.cluster, booleans.start.quotas, booleans.emptied.quotas
    if start is None or emptied is None:
        return
    charged: dict[str, list[tuple[int, Linear]]] = {}
    for (i, n), placed in booleans.placement.items():
        for name, amount in charges_on(cluster, i, n) if is_charged(cluster, i) else ():
            charged.setdefault(name, []).append((amount, placed))
    released: dict[str, list[tuple[int, Linear]]] = {}
    for v, is_evicted in booleans.evicted.items():
        for name, amount in charges_on(cluster, v, cluster.pods[v].initial_node):
            released.setdefault([name, *start.usage.path(name)][-1], []).append((-amount, is_evicted))
    for name, terms in charged.items():
        now, without_victims = start.usage.available(name), emptied.usage.available(name)
        if now is not None and without_victims is not None:
            booleans.at_most([*terms, *released.get([*start.usage.path(name)][-1], ())], now)
            booleans.at_most(terms, without_victims)


def _victims(booleans: BooleanModel) -> None:
    """Allow an eviction only if a pod that may preempt it is placed; units are evicted together."""
    cluster, limits = booleans.cluster, booleans.cluster.snapshot.limits
    for v, is_evicted in booleans.evicted.items():
        preemptors = [i for i in cluster.pending if serves(cluster, i, v)]
        booleans.model.add(is_evicted <= booleans.placed(preemptors, preemptor_nodes(cluster, v)))
    for unit in units(cluster):
        first, *others = unit.unit
        for v in others:
            booleans.model.add(_leaves(booleans, v) == _leaves(booleans, first))
    if limits.evictions is not None:
        evicted = [
            is_evicted for v, is_evicted in booleans.evicted.items() if not cluster.pods[v].terminating
        ]
        booleans.model.add(sum(evicted) <= limits.evictions)


def _leaves(booleans: BooleanModel, v: int) -> Linear:
    return booleans.evicted.get(v, 0)


def _budgets(booleans: BooleanModel) -> None:
    """Limit victims by their budgets, except for violating victims, which a guard forbids."""
    cluster, violating = booleans.cluster, {}
    covering = {
        budget: [
            v for v in booleans.victims if budget.charges(cluster, v) and not cluster.pods[v].terminating
        ]
        for budget in budgets(cluster)
    }
    for v in {v for victims in covering.values() for v in victims}:
        violates = violating[v] = booleans.model.new_bool_var(f"{v} violates")
        booleans.model.add(violates <= booleans.evicted[v])
        guard = cluster.pods[v].guard
        if guard is not None:
            preemptors = [
                i for i in cluster.pending if serves(cluster, i, v) and cluster.pods[i].priority >= guard
            ]
            booleans.model.add(violates <= booleans.placed(preemptors, preemptor_nodes(cluster, v)))
    for budget, victims in covering.items():
        booleans.model.add(sum(booleans.evicted[v] - violating[v] for v in victims) <= budget.allowed)
    if cluster.snapshot.limits.violations is not None:
        booleans.model.add(sum(violating.values()) <= cluster.snapshot.limits.violations)


def _group(booleans: BooleanModel, group: Group) -> None:
    """Require a group that gains a member to reach its quorum within one domain of each key."""
    cluster, model = booleans.cluster, booleans.model
    is_placed = {i: booleans.placed([i]) for i in group.pending}
    stays = {v: 1 - _leaves(booleans, v) for v in group.running}
    if group.waits is not None:
        model.add(sum(is_placed.values()) == 0)
        return
    for gains in is_placed.values():
        model.add(group.quorum * gains <= sum(is_placed.values()) + sum(stays.values()))
    for key in group.topology_keys:
        ids = cluster.domains(key).ids
        chosen = {
            domain: model.new_bool_var(f"{group.key} in {key} {domain}")
            for domain in range(len(cluster.domains(key).values))
        }
        model.add_at_most_one(chosen.values())
        for i in group.pending:
            for n in booleans.nodes_of(i):
                model.add(booleans.placement[i, n] <= (0 if ids[n] == OFF_KEY else chosen[int(ids[n])]))
        for v, stay in stays.items():
            domain_id = int(ids[cluster.pods[v].initial_node])
            for gains in is_placed.values():
                model.add(gains + stay <= 1 + (0 if domain_id == OFF_KEY else chosen[domain_id]))
