"""Measure the skew of topology spread constraints in a state.

A domain's skew is its number of matching pods minus the minimum over all domains. Terminating pods are not
counted, and only domains with an eligible node are considered.

Source: kube-scheduler 1.34.1 podtopologyspread/filtering.go; KEP-3022 for minDomains.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np
import numpy.typing as npt

from ...framework.index.caches import Dependency, cached
from ...framework.rules.spread import (
    SpreadConstraint,
    constraints_of,
    count_matcher,
    eligible_nodes,
    group_key,
    requires_all_keys,
)
from ...models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Mapping, Sequence

    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State


@dataclass(frozen=True)
class DomainCounts:
    """The matching pods in each domain, the minimum that maxSkew refers to, and each node's domain."""

    counts: dict[int, int]
    minimum: int
    domain_of: npt.NDArray[np.int32]

    def skew(self, node: int, newcomers: int) -> int | None:
        """Skew of the node's domain with this many more pods in it; None on a node without the key."""
        domain = int(self.domain_of[node])
        return None if domain < 0 else self.counts.get(domain, 0) + newcomers - self.minimum


def domain_counts(cluster: Cluster, state: State, pod: int, constraint: SpreadConstraint) -> DomainCounts:
    """Count the pods that match a pod's constraint, domain by domain."""
    domain_of = cluster.domains(constraint.topology_key).ids
    eligible = eligible_nodes(cluster, pod, constraint) & (domain_of >= 0)
    counts = dict.fromkeys(np.unique(domain_of[eligible]).tolist(), 0)
    if (matcher := count_matcher(cluster, constraint)) is not None:
        totals = np.bincount(domain_of[eligible], state.counts(matcher, alive=True)[eligible])
        counts = {domain: int(totals[domain]) for domain in counts}
    below_min_domains = len(counts) < constraint.min_domains
    minimum = 0 if below_min_domains or not counts else min(counts.values())
    return DomainCounts(counts=counts, minimum=minimum, domain_of=domain_of)


def excess(
    cluster: Cluster,
    end: State,
    placed: Mapping[int, int],
    constraints_of: Callable[[Cluster, int], Sequence[SpreadConstraint]],
) -> int:
    """Sum the excess over maxSkew in the final domains of newly scheduled pods, for some constraints.

    The new pods that have the same constraint (its *carriers*) are taken together. Each domain that received
    a carrier adds ``max(0, matching pods in the domain − minimum − maxSkew)``. Each carrier on a node without
    the topology key adds `price_without_key`.

    Parameters
    ----------
    cluster, end : Cluster, State
        `end` holds the remaining running pods and the newly scheduled ones.
    placed : mapping
        The node of each newly scheduled pod.
    constraints_of : callable
        Returns the constraints of a pod that are to be measured.
    """
    groups: dict[Hashable, tuple[list[int], SpreadConstraint]] = {}
    for i in placed:
        for constraint in constraints_of(cluster, i):
            groups.setdefault(group_key(cluster, i, constraint), ([], constraint))[0].append(i)
    total = 0
    for carriers, constraint in groups.values():
        counts_now = domain_counts(cluster, end, carriers[0], constraint)
        received = {int(counts_now.domain_of[placed[i]]) for i in carriers} - {-1}
        total += sum(
            max(0, counts_now.counts.get(d, 0) - counts_now.minimum - constraint.max_skew) for d in received
        )
        total += sum(
            price_without_key(cluster, i, constraint) for i in carriers if counts_now.domain_of[placed[i]] < 0
        )
    return total


@cached(Dependency.STRUCTURE)
def running_constraints(cluster: Cluster) -> list[tuple[int, SpreadConstraint]]:
    """Return the distinct constraints, hard or soft, that running pods declare; each with one such pod."""
    distinct: dict[Hashable, tuple[int, SpreadConstraint]] = {}
    for i in cluster.bound:
        if cluster.pods[i].pod.spec.topology_spread_constraints and not cluster.pods[i].terminating:
            for constraint in constraints_of(cluster, i):
                distinct.setdefault(group_key(cluster, i, constraint), (i, constraint))
    return list(distinct.values())


def total_excess(cluster: Cluster, state: State) -> int:
    """Sum, over the `running_constraints` and their domains, the pods beyond the minimum plus maxSkew."""
    total = 0
    for pod, constraint in running_constraints(cluster):
        counts_now = domain_counts(cluster, state, pod, constraint)
        total += sum(
            max(0, count - counts_now.minimum - constraint.max_skew) for count in counts_now.counts.values()
        )
    return total


def price_without_key(cluster: Cluster, pod: int, constraint: SpreadConstraint) -> int:
    """Return a soft constraint's cost on a node without the key, which exceeds that of any domain.

    Soft constraints avoid such nodes, except the system's defaults (`requires_all_keys`).
    """
    if not requires_all_keys(cluster, pod):
        return 0
    return _price_without_key(cluster, pod, constraint)


@cached(Dependency.STRUCTURE, key=group_key)
def _price_without_key(cluster: Cluster, pod: int, constraint: SpreadConstraint) -> int:
    matcher = count_matcher(cluster, constraint)
    pending = _pending_pods(cluster)
    selected = () if matcher is None else (cluster.pods[j] for j in cluster.matched_pods(matcher).tolist())
    # No domain can hold more than all matching pods that are running or pending.
    matching = 0
    for info in selected:
        is_running = info.initial_node >= 0 and not info.terminating
        if is_running or info.index in pending:
            matching += 1
    return 1 + max(0, matching - constraint.max_skew)


@cached(Dependency.STRUCTURE)
def _pending_pods(cluster: Cluster) -> frozenset[int]:
    return frozenset(cluster.pending)
