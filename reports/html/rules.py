"""Compute the HTML page's data on spread constraints, PDBs, pod groups and devices, for each plan.

`states` maps a name to the placement of all pods before the round or after one plan. A pod is identified by
its index in the `Cluster`. The returned dictionaries are read by the page's template and scripts.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any, Final

from ...framework.index.shortfalls import selected_labels
from ...framework.rules.budgets import budgets
from ...framework.rules.spread import SpreadConstraint, constraints_of, group_key
from ...outcomes.measures.skew import domain_counts
from ..placement.domains import natural_sort_key, topology

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Mapping

    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.plan import Plan
    from ...models.topology import Topology, TopologyDevice
    from ...outcomes.outcome import SolvedRound

_MAX_DOMAINS: Final = 12
"""The most domains listed individually; more are grouped by count."""


def spread_rows(cluster: Cluster, states: Mapping[str, State]) -> list[dict[str, Any]]:
    """Return the pending pods' spread constraints, with domain counts and skew in each state.

    Equivalent constraints share a row. `skew` is the largest count minus the global minimum, which is 0 below
    `minDomains`; it is None if no node is eligible.
    """
    pods: dict[Hashable, list[int]] = {}
    constraints: dict[Hashable, SpreadConstraint] = {}
    for i in cluster.pending:
        for constraint in constraints_of(cluster, i):
            key = (group_key(cluster, i, constraint), constraint.is_hard)
            constraints.setdefault(key, constraint)
            pods.setdefault(key, []).append(i)
    return [_spread_row(cluster, states, pods[key], constraint) for key, constraint in constraints.items()]


def _spread_row(
    cluster: Cluster, states: Mapping[str, State], pods: list[int], constraint: SpreadConstraint
) -> dict[str, Any]:
    domain_names = cluster.domains(constraint.topology_key).values
    by_state = {}
    for name, state in states.items():
        current = domain_counts(cluster, state, pods[0], constraint)
        by_state[name] = {
            "counts": _domain_count_texts({domain_names[d]: number for d, number in current.counts.items()}),
            "skew": max(current.counts.values()) - current.minimum if current.counts else None,
        }
    return {
        "namespace": constraint.namespace,
        "pods": selected_labels(constraint.selector),
        "key": constraint.topology_key,
        "when": constraint.when,
        "fallenBack": constraint.fallen_back,
        "hard": constraint.is_hard,
        "maxSkew": constraint.max_skew,
        "minDomains": constraint.min_domains,
        "carriers": len(pods),  # the pending pods that have this constraint
        "states": by_state,
    }


def _domain_count_texts(counts: Mapping[str, int]) -> list[str]:
    if len(counts) <= _MAX_DOMAINS:
        return [f"{domain}: {counts[domain]}" for domain in sorted(counts, key=natural_sort_key)]
    by_count = Counter(counts.values())
    return [f"{by_count[number]} domains with {number}" for number in sorted(by_count, reverse=True)]


def budget_rows(cluster: Cluster, plans: Mapping[str, Plan]) -> list[dict[str, Any]]:
    """Return each PDB's allowed disruptions, and each plan's evictions and violations."""
    rows = []
    for budget in budgets(cluster):
        used = {}
        for name, plan in plans.items():
            evicted = [e for e in plan.evictions if budget.charges(cluster, cluster.pod_index[e.pod])]
            violating = sum(budget.key in e.violates for e in plan.evictions)
            used[name] = {"evicted": len(evicted), "violating": violating}
        rows.append({"budget": budget.key, "allowed": budget.allowed, "used": used})
    return sorted(rows, key=lambda row: -max(usage["evicted"] for usage in row["used"].values()))


def groups_and_devices(rounds: Mapping[str, SolvedRound], key: str | None) -> dict[str, Any]:
    """Return pod groups and devices after each plan, as `solve --show topology` has them.

    `key` is the node label whose values are the domains. If it is None, `topology` chooses one.
    """
    topologies = {name: topology(solved, key) for name, solved in rounds.items()}
    return {
        "groups": _groups(topologies),
        "devices": _devices(topologies),
        "key": next(iter(topologies.values())).key,
    }


def _groups(topologies: Mapping[str, Topology]) -> list[dict[str, Any]]:
    rows: dict[str, dict[str, Any]] = {}
    for name, final_topology in topologies.items():
        for group in final_topology.groups:
            row = rows.setdefault(
                group.pod_group,
                {
                    "group": group.pod_group,
                    "waiting": group.waiting,  # members that were pending before the round
                    "minCount": group.min_count,
                    "after": {},
                },
            )
            row["after"][name] = {
                "placed": group.placed,
                "standing": group.standing,  # all members on nodes, including those that ran before
                "domains": ["without the label" if d is None else d for d in group.domains],
            }
    return list(rows.values())


def _devices(topologies: Mapping[str, Topology]) -> list[dict[str, Any]]:
    rows: dict[tuple[str, str], dict[str, Any]] = {}
    for name, final_topology in topologies.items():
        for location, device in _located_devices(final_topology):
            row = rows.setdefault(
                (location, device.device), {"device": device.device, "place": location, "after": {}}
            )
            row["after"][name] = {
                "state": device.state,
                "placed": device.placed,
                "holders": list(device.holders),
            }
    return list(rows.values())


def _located_devices(final_topology: Topology) -> Iterator[tuple[str, TopologyDevice]]:
    """Yield each device with the node or domain that it belongs to; empty if it spans several domains."""
    for domain in final_topology.domains:
        for node in domain.nodes:
            yield from ((node.node, device) for device in node.devices)
        yield from ((domain.domain or "", device) for device in domain.devices)
    yield from (("", device) for device in final_topology.devices)
