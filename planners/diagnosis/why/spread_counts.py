"""Count the running pods of a topology spread constraint by domain, for the report of `explain --why`.

The `subject` is the pod in question, and a `reason` is one of the rules that keep it pending.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from ....framework.rules.spread import constraints_of, eligible_nodes, spread_matches

if TYPE_CHECKING:
    from ....framework.index.cluster import Cluster
    from .reasons import Reason, Subject


def spread_counts_field(subject: Subject, reason: Reason) -> dict[str, Any]:
    """Return the `counts` field for one of the pod's own spread constraints; empty for other reasons."""
    if reason.kind != "topologySpread" or "constraint" not in reason.facts:
        return {}
    # The members of a group may differ, so count for the one that has the constraint.
    i = subject.cluster.pod_index[reason.object.removeprefix("Pod ")]
    if subject.cluster.pods[i].scheduler not in subject.cluster.profiles:  # no scheduler counts for it
        return {}
    return {"counts": spread_counts(subject.cluster, i, reason.facts["constraint"])}


def spread_counts(cluster: Cluster, i: int, number: int) -> dict[str, Any]:
    """Return the counts of pod i's spread constraint at index `number`, as JSON values.

    Returns
    -------
    dict
        `maxSkew`, `minDomains`, `domains` (`domain`, `pods`, by name), `minimum` (0 below minDomains) and
        `minimumAt`, the domains that have it.
    """
    constraint = next(c for c in constraints_of(cluster, i) if c.index == number)
    mask, domains = eligible_nodes(cluster, i, constraint), cluster.domains(constraint.topology_key)
    counts: Counter[str] = Counter(
        {domains.values[d]: 0 for d, eligible in zip(domains.ids.tolist(), mask, strict=True) if eligible}
    )
    for v in cluster.bound:
        info = cluster.pods[v]
        if mask[info.initial_node] and not info.terminating and spread_matches(cluster, constraint, i, v):
            counts[domains.values[int(domains.ids[info.initial_node])]] += 1
    enough = len(counts) >= constraint.min_domains
    minimum = min(counts.values(), default=0)
    return {
        "maxSkew": constraint.max_skew,
        "minDomains": constraint.min_domains,
        "topologyKey": constraint.topology_key,
        "domains": [{"domain": name, "pods": count} for name, count in sorted(counts.items())],
        "minimum": minimum if enough else 0,
        "minimumAt": sorted(name for name, count in counts.items() if count == minimum) if enough else [],
    }
