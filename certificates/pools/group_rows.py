"""Add pod groups, trees of groups and the quotas of queues to the relaxation of certificate version 5.

A group *starts* if it gains a member. It must then have its quorum, in one domain of its topology keys. A
group has a variable `starts[d]` for each domain d, at most one of which is 1.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

import numpy as np

from ...framework.rules.composites import Composite
from ...framework.rules.eviction_units import eviction_units
from ...framework.workload.composite_rules import joint_domains
from ...outcomes.measures.weights import weights_of
from ..knapsacks.quotas import Quotas
from .program import Row
from .relaxation import all_groups

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Ints
    from ...framework.rules.groups import Group
    from .relaxation import PendingClass, Relaxation

    # By the pools of a domain and a group's `starts`: its least demand, and a divisor of each member's.
    Rivals = dict[tuple[int, ...], dict[int, tuple[Ints, Ints]]]

# How many of the largest demands serve as the unit of a rounded row.
_N_UNITS = 4


def _missing_members(group: Group) -> int:
    """Return the fewest new members with which a group can have its quorum."""
    if isinstance(group, Composite):
        return sum(sorted(map(_missing_members, group.children))[: group.needed_groups])
    return max(group.quorum - len(group.running), 0)


def add_group_rows(model: Relaxation) -> None:
    """Add the rows of groups that start, and of those that are evicted whole."""
    cluster = model.cluster
    class_of = {pod: cls for cls in model.classes for pod in cls.pods}
    starts: dict[int, list[int]] = {}
    rivals: Rivals = defaultdict(dict)
    for group in all_groups(cluster):
        classes = list(dict.fromkeys(class_of[pod] for pod in group.members if pod in class_of))
        if not classes or not (group.is_constrained or group.parent or isinstance(group, Composite)):
            continue
        name = f"{group.key},composite" if isinstance(group, Composite) else group.key
        pools_by_start = _add_domains(model, name, group, classes)
        own = starts[group.index] = list(pools_by_start)
        # Branching on one of many similar groups would gain nothing.
        size = f"priority={cluster.pods[classes[0].pod].priority},size={_missing_members(group)}"
        model.branchable_sums.setdefault(f"groups[{size}]", []).extend(own)
        if isinstance(group, Composite):  # a child that lacks members has its quorum only if it starts
            lacking = [child for child in group.children if _missing_members(child)]
            needed = group.needed_groups - (len(group.children) - len(lacking))
            terms = {x: -1 for child in lacking for x in starts.get(child.index, ())}
            model.rows[f"children[{name}]"] = Row(terms | dict.fromkeys(own, max(needed, 0)), 0)
        else:
            amounts = model.amounts[[pod for cls in classes for pod in cls.pods]]
            smallest = np.sort(amounts, axis=0)[: max(_missing_members(group), 1)].sum(axis=0)
            for start, pools in pools_by_start.items():
                rivals[tuple(pools)][start] = smallest, np.gcd.reduce(amounts, axis=0)
    _add_whole_groups(model, rivals)
    for gang in weights_of(cluster).gangs:  # a tier may count a gang as one
        name = cluster.pods[gang.members[0]].key
        [counts] = model.add_variables(f"counts[{name}]", max_total=1, uppers=[1])
        model.costs[gang.tier][counts] = -1
        placed = model.placed((class_of[pod] for pod in gang.members), factor=-1)
        model.rows[f"gang[{name}]"] = Row({counts: gang.needed, **placed}, 0)
    for unit in eviction_units(cluster):
        _add_unit(model, unit.evicted_together)


def _add_domains(
    model: Relaxation, name: str, group: Group, classes: list[PendingClass]
) -> dict[int, list[int]]:
    """Add a group's `starts`, and return their pools. Its domains count as one if a pool spans several."""
    pools = sorted({pool for cls in classes for pool in cls.variables})
    domain_of_node = joint_domains(model.cluster, group)
    domains = {pool: set(domain_of_node[model.pools == pool].tolist()) for pool in pools}
    pools_by_domain = {0: pools}
    if all(len(each) == 1 for each in domains.values()):
        pools_by_domain = {d: [pool for pool in pools if d in domains[pool]] for (d,) in domains.values()}
    starts = model.add_variables(
        f"starts[{name}]", max_total=1, uppers=(int(d >= 0) for d in pools_by_domain)
    )
    for start, (domain, inside) in zip(starts, pools_by_domain.items(), strict=True):
        quorum = {start: max(_missing_members(group), 1), **model.placed(classes, inside, factor=-1)}
        model.rows[f"quorum[{name},domain={domain}]"] = Row(quorum, 0)
        for number, cls in enumerate(classes):
            placed = model.placed([cls], inside)
            max_placed = min(len(cls.pods), sum(model.upper[x] for x in placed))
            model.rows[f"members[{name},class={number},domain={domain}]"] = Row(
                {start: -max_placed, **placed}, 0
            )
    return dict(zip(starts, pools_by_domain.values(), strict=True))


def _add_whole_groups(model: Relaxation, rivals: Rivals) -> None:
    """Count each domain's capacity in whole groups: three nodes hold only one gang that needs two."""
    victims, free = list(model.eviction_variables), model.free.copy()
    np.add.at(free, model.initial_nodes[victims], model.amounts[victims])
    for number, (pools, groups) in enumerate(rivals.items()):
        demands, divisors = map(np.array, zip(*groups.values(), strict=True))
        divisor = np.maximum(np.gcd.reduce(divisors, axis=0), 1)
        usable = np.maximum(free[np.isin(model.pools, pools)], 0) // divisor * divisor
        for d, capacity in enumerate(map(sum, usable.T.tolist())):
            for unit in sorted(set(demands[:, d].tolist()) - {0})[-_N_UNITS:]:
                terms = dict(zip(groups, (demands[:, d] // unit).tolist(), strict=True))
                if sum(terms.values()) > capacity // unit:
                    name = f"wholeGroups[{number},dimension={d},unit={unit}]"
                    model.rows[name] = Row(terms, capacity // unit).reduced()


def _add_unit(model: Relaxation, members: tuple[int, ...]) -> None:
    """Tie the evictions of each set of a group's equivalent members to one variable."""
    pods = model.cluster.pods
    equivalent: dict[tuple[int, ...], list[int]] = {}
    for pod in members:
        equivalent.setdefault(tuple(model.eviction_variables.get(pod, ())), []).append(pod)
    if any(equivalent):
        [evicted] = model.add_variables(f"unit[{pods[members[0]].key}]", max_total=1, uppers=[1])
        for variables, same in equivalent.items():
            for kind, sign in (("unitAtMost", 1), ("unitAtLeast", -1)):
                terms = {evicted: -sign * len(same), **dict.fromkeys(variables, sign)}
                model.rows[f"{kind}[{pods[same[0]].key}]"] = Row(terms, 0)


def add_quota_rows(model: Relaxation) -> None:
    """Add each quota's rows: with all its children, and without each one that retains an amount."""
    if not model.cluster.snapshot.quotas:
        return
    copies = np.array([cls.limit for cls in model.classes])
    quotas = Quotas(model.cluster, [cls.pod for cls in model.classes], copies, model.eviction_variables)
    for name in (name for name, quota in quotas.quotas.items() if quota.limit is not None):
        for without in ("", *(child for child in quotas.children[name] if quotas.quotas[child].retained)):
            charges, releases, limit = quotas.row(name, 1, [without])
            # A variable counts with its smallest charge, or its largest release.
            terms = {
                x: int(by_node[(model.pools == pool) & (copies[cls] > 0)].min())
                for cls, by_node in charges.items()
                for pool, x in model.classes[cls].variables.items()
            }
            for pod, amount in sorted(releases.items(), key=lambda item: item[1]):
                terms |= dict.fromkeys(model.eviction_variables[pod], -amount)
            if charges and max(releases.values(), default=0) < 2**62:
                model.rows[f"quota[{name};without={without}]"] = Row(terms, limit).reduced()
