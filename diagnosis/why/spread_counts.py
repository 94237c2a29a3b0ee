"""Count the running pods of a topology spread constraint by domain, for the report of `explain --why`.

The `subject` is the pod in question, and a `reason` is one of the rules that keep it pending.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...framework.rules.spread import constraints_of
from ...framework.state.state import State
from ...outcomes.measures.skew import domain_counts

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from .reasons.base import Reason, Subject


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
    spread = domain_counts(cluster, State.initial(cluster), i, constraint)
    counts = {cluster.domains(constraint.topology_key).values[d]: count for d, count in spread.counts.items()}
    enough, minimum = len(counts) >= constraint.min_domains, spread.minimum
    return {
        "maxSkew": constraint.max_skew,
        "minDomains": constraint.min_domains,
        "topologyKey": constraint.topology_key,
        "domains": [{"domain": name, "pods": count} for name, count in sorted(counts.items())],
        "minimum": minimum,
        "minimumAt": sorted(name for name, count in counts.items() if count == minimum) if enough else [],
    }
