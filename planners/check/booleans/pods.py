"""Add capacity, quotas, preemption, PodDisruptionBudgets and pod groups to the independent Boolean model.

Each constraint states a rule of valid plans for the final placement. CompositePodGroups are not modelled.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from ....framework.definitions import names
from ....framework.index.quota_charges import charges_on, is_charged
from ....framework.rules.budgets import budgets
from ....framework.rules.eviction_units import eviction_units, preemptor_nodes
from ....framework.rules.groups import NO_DOMAIN, Group, groups
from ....framework.rules.reclaiming import initial_usage, owners_of, reclaim_limits
from ....outcomes.default_limits import default_limits
from ....outcomes.preemptors import may_preempt

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ....framework.index.cluster import Cluster
    from .model import BooleanModel, Linear


def add_pods(booleans: BooleanModel) -> None:
    """Add all constraints of this module to the model."""
    # A pod whose profile does not check resources may overcommit a node, so then no capacity row holds.
    if all(_checks_resources(booleans.cluster, i) for i in booleans.cluster.pending):
        _capacity_rows(booleans)
    _quota_rows(booleans)
    _preemption_rows(booleans)
    _reclaim_rows(booleans)
    _budget_rows(booleans)
    for group in groups(booleans.cluster):
        _group_rows(booleans, group)


def _checks_resources(cluster: Cluster, i: int) -> bool:
    return cluster.profile(i).calls(names.NODE_RESOURCES_FIT, "pre_filter", "filter")


def _capacity_rows(booleans: BooleanModel) -> None:
    """Limit the requests of each node's new pods to its free capacity after evictions.

    An overcommitted node has no free capacity. Extended resources such as `nvidia.com/gpu` get no rows,
    because a scheduler profile may ignore them and DRA devices may provide them.
    """
    cluster = booleans.cluster
    for r, name in enumerate(cluster.resources):
        is_extended_resource = "/" in name
        if is_extended_resource:
            continue
        # The filter checks a pod's request, but later pods see its usage. The two differ during an in-place
        # resize, and the smaller one keeps the model a relaxation.
        demand = {i: min(int(cluster.usage[i][r]), cluster.pods[i].request[r]) for i in cluster.pending}
        for n in range(cluster.n_nodes):
            running = {
                v: int(cluster.usage[v][r]) for v in cluster.bound if cluster.pods[v].initial_node == n
            }
            incoming = [
                (amount, booleans.placement[i, n])
                for i, amount in demand.items()
                if amount > 0 and (i, n) in booleans.placement
            ]
            if incoming:
                outgoing = [
                    (-amount, booleans.evicted[v]) for v, amount in running.items() if v in booleans.evicted
                ]
                used = sum(running.values())
                booleans.at_most([*incoming, *outgoing], max(int(cluster.allocatable[r][n]) - used, 0))


def _quota_rows(booleans: BooleanModel) -> None:
    """Limit each quota's new charges to its available amount, plus the amount that victims release.

    Quotas form trees, in which they may borrow from each other, so every victim under the same root counts.
    """
    cluster, start = booleans.cluster, booleans.start.quotas
    after_all_evictions = booleans.state_without_victims.quotas
    if start is None or after_all_evictions is None:
        return

    def root_of(quota: str) -> str:
        return [quota, *start.usage.path(quota)][-1]

    charged: dict[str, list[tuple[int, Linear]]] = {}
    for (i, n), placed in booleans.placement.items():
        if is_charged(cluster, i):
            for name, amount in charges_on(cluster, i, n):
                charged.setdefault(name, []).append((amount, placed))
    released: dict[str, list[tuple[int, Linear]]] = {}
    for v, is_evicted in booleans.evicted.items():
        for name, amount in charges_on(cluster, v, cluster.pods[v].initial_node):
            released.setdefault(root_of(name), []).append((-amount, is_evicted))
    for name, terms in charged.items():
        now, without_victims = start.usage.available(name), after_all_evictions.usage.available(name)
        if now is not None and without_victims is not None:
            # An eviction anywhere in the tree frees at most the victim's charge for this quota.
            booleans.at_most([*terms, *released.get(root_of(name), ())], now)
            # It may free less, for example under a borrowing limit, so also cap the total.
            booleans.at_most(terms, without_victims)


def _preemption_rows(booleans: BooleanModel) -> None:
    """Allow an eviction only if a pod that may preempt the victim is placed.

    A group that can only be evicted as a whole is evicted completely or not at all.
    """
    cluster, limits = booleans.cluster, booleans.cluster.snapshot.limits
    for v, is_evicted in booleans.evicted.items():
        preemptors = [i for i in cluster.pending if may_preempt(cluster, i, v)]
        booleans.model.add(is_evicted <= booleans.placed(preemptors, preemptor_nodes(cluster, v)))
    for group in eviction_units(cluster):
        first, *others = group.evicted_together
        for v in others:
            booleans.model.add(_is_evicted(booleans, v) == _is_evicted(booleans, first))
    if limits.evictions is not None:
        evicted = [
            is_evicted for v, is_evicted in booleans.evicted.items() if not cluster.pods[v].terminating
        ]
        booleans.model.add(sum(evicted) <= limits.evictions)
    defaults, counted = default_limits(cluster), defaultdict(list)
    for v, is_evicted in booleans.evicted.items():
        for cap in defaults.caps_of(v):
            counted[cap].append(is_evicted)
    for cap, evictions in counted.items():
        booleans.model.add(sum(evictions) <= defaults.caps[cap])


def _reclaim_rows(booleans: BooleanModel) -> None:
    """Take jobs from another queue or cohort only while it borrows; only the last may end the borrowing.

    A job counts only if all that it frees reaches the borrowed quota, so not below a lending limit.
    """
    cluster, model, usage = booleans.cluster, booleans.model, initial_usage(booleans.cluster)

    def freed(amounts: Mapping[str, int], quota: str) -> int:
        paths = ((list(usage.path(name)), amount) for name, amount in amounts.items())
        return sum(
            amount
            for path, amount in paths
            if quota in path and not any(usage.quotas[step].retained for step in path[: path.index(quota)])
        )

    for limit in reclaim_limits(cluster):
        members = [i for i in cluster.pending if limit.owner in owners_of(cluster, i)]
        borrows = {quota: model.new_bool_var(f"{quota} is borrowed") for quota in limit.quotas}
        earlier, last = [], []
        for job in limit.jobs:
            v = job.pods[0]
            earlier.append(model.new_bool_var(f"{v} is reclaimed earlier"))
            last.append(model.new_bool_var(f"{v} is reclaimed last"))
            own_preemptors = booleans.placed([i for i in members if may_preempt(cluster, i, v)])
            model.add(earlier[-1] + last[-1] >= _is_evicted(booleans, v) - own_preemptors)
            model.add(earlier[-1] + last[-1] <= sum(borrows.values()))
        model.add_at_most_one(last)
        for quota, is_borrowed in borrows.items():
            terms: list[tuple[int, Linear]] = [
                (freed(job.amounts, quota), each) for job, each in zip(limit.jobs, earlier, strict=True)
            ]
            total = sum(amount for amount, _ in terms)
            booleans.at_most([*terms, (total, is_borrowed)], total + usage.borrowed(quota) - 1)


def _is_evicted(booleans: BooleanModel, v: int) -> Linear:
    return booleans.evicted.get(v, 0)


def _budget_rows(booleans: BooleanModel) -> None:
    """Limit evictions to each PodDisruptionBudget, except for those that count as violations.

    A victim may require a minimum priority of any preemptor that violates its PDB (KEP-4664).
    """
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
        min_priority = cluster.pods[v].min_priority_to_violate_pdb
        if min_priority is not None:
            preemptors = [
                i
                for i in cluster.pending
                if may_preempt(cluster, i, v) and cluster.pods[i].priority >= min_priority
            ]
            booleans.model.add(violates <= booleans.placed(preemptors, preemptor_nodes(cluster, v)))
    for budget, victims in covering.items():
        booleans.model.add(sum(booleans.evicted[v] - violating[v] for v in victims) <= budget.allowed)
    if cluster.snapshot.limits.violations is not None:
        booleans.model.add(sum(violating.values()) <= cluster.snapshot.limits.violations)


def _group_rows(booleans: BooleanModel, group: Group) -> None:
    """Require a group with a newly placed member to reach its quorum in one domain of each topology key."""
    cluster, model = booleans.cluster, booleans.model
    is_placed = {i: booleans.placed([i]) for i in group.pending}
    stays = {v: 1 - _is_evicted(booleans, v) for v in group.running}
    if group.waiting_reason is not None:  # the group cannot be scheduled in this round
        model.add(sum(is_placed.values()) == 0)
        return
    # If any member is placed, the placed and the staying members together must reach the quorum.
    for member_placed in is_placed.values():
        model.add(group.quorum * member_placed <= sum(is_placed.values()) + sum(stays.values()))
    for key in group.topology_keys:
        ids = cluster.group_domains(key).ids
        chosen = {
            domain: model.new_bool_var(f"{group.key} in {key} {domain}")
            for domain in range(len(cluster.group_domains(key).values))
        }
        model.add_at_most_one(chosen.values())
        for i in group.pending:
            for n in booleans.nodes_of(i):
                model.add(booleans.placement[i, n] <= (0 if ids[n] == NO_DOMAIN else chosen[int(ids[n])]))
        # If a member is placed and a running member stays, the latter must be in the chosen domain.
        for v, running_stays in stays.items():
            domain_id = int(ids[cluster.pods[v].initial_node])
            in_chosen_domain = 0 if domain_id == NO_DOMAIN else chosen[domain_id]
            for member_placed in is_placed.values():
                model.add(member_placed + running_stays <= 1 + in_chosen_domain)
