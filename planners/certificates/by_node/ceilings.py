"""Anti-affinity and topology spread as limits on the pods in a domain, at the end of every valid order."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from ....framework.definitions import names
from ....framework.rules.affinity import matches_existing, matches_incoming, required_anti_affinity
from ....framework.rules.spread import eligible_nodes, group_key, hard_constraints, spread_matches

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from numpy.typing import NDArray

    from ....framework.definitions.arrays import Ints
    from ....framework.index.affinity import AffinityTerm
    from ....framework.index.cluster import Cluster
    from ....framework.rules.spread import SpreadConstraint
    from .model import NodeModel


@dataclass(frozen=True, eq=False)
class Ceiling:
    """A domain that receives a carrier ends with at most `limit` counted pods, above the minimum for spread.

    Attributes
    ----------
    name : str
        A carrier and its constraint; empty if the ceiling has no rows.
    domain : int32[N]
        A number for each value of the topology `key`; -1 on nodes that take no part.
    carriers, counted : list of int
        Classes.
    running : list of int
        The running pods that count unless they leave.
    raising : list of int or None
        The classes that raise the minimum; None if the minimum is 0.
    """

    name: str
    key: str
    domain: NDArray[np.int32]
    limit: int
    carriers: list[int]
    counted: list[int]
    running: list[int]
    raising: list[int] | None = None

    def by_domain(self, nodes: Ints) -> Ints:
        """Count some nodes, with repetition, by domain. A last entry is zero, and stands for domain -1."""
        domains = self.domain[nodes]
        return np.bincount(domains[domains >= 0], minlength=self.domain.max() + 2)


def constraint_name(cluster: Cluster, pod: int, constraint: AffinityTerm | SpreadConstraint) -> str:
    """Name a pod's constraint by its position among the pod's constraints of that kind."""
    terms: Sequence[object] = required_anti_affinity(cluster, pod)
    kind, constraints = (
        ("antiAffinity", terms) if constraint in terms else ("spread", hard_constraints(cluster, pod))
    )
    return f"{cluster.pods[pod].key},{kind}={constraints.index(constraint)}"


def ceilings_of(model: NodeModel) -> list[Ceiling]:
    """Return the ceilings of a round."""
    return [*_anti_affinity(model), *_spread(model)]


def _anti_affinity(model: NodeModel) -> Iterator[Ceiling]:
    """Whichever of two pods is bound later is rejected, by its own term or by that of the other."""
    cluster, pods = model.cluster, [members[0] for members in model.classes]
    filtered = [cluster.profile(pod).filters(names.INTER_POD_AFFINITY) for pod in pods]
    pending, running = defaultdict(list), defaultdict(list)
    for cls, pod in enumerate(pods):
        for term in dict.fromkeys(required_anti_affinity(cluster, pod)) if filtered[cls] else ():
            pending[term].append(cls)
    for pod in cluster.bound:
        for term in dict.fromkeys(required_anti_affinity(cluster, pod)):
            running[term].append(pod)
    for term in {**pending, **running}:
        key, domain = term.topology_key, cluster.domains(term.topology_key).ids
        classes, matching = model.select(
            term.namespaces, term.selector, partial(matches_incoming, cluster, term)
        )
        repelled = [cls for cls in classes if filtered[cls] and matches_existing(cluster, term, pods[cls])]
        if repelled and running[term]:
            yield Ceiling("", key, domain, 0, repelled, [], running[term])
        counted = set(repelled)
        for limit in (0, 1):
            if carriers := [cls for cls in pending[term] if (cls in counted) == limit]:
                name = constraint_name(cluster, pods[carriers[0]], term)
                yield Ceiling(name, key, domain, limit, carriers, repelled, matching)


def _spread(model: NodeModel) -> Iterator[Ceiling]:
    """The last carrier in a domain saw the earlier ones. Other matching pods may be bound after it."""
    cluster, pods = model.cluster, [members[0] for members in model.classes]
    groups: dict[Hashable, tuple[SpreadConstraint, dict[int, None]]] = {}
    for cls, pod in enumerate(pods):
        for constraint in hard_constraints(cluster, pod):
            groups.setdefault(group_key(cluster, pod, constraint), (constraint, {}))[1][cls] = None
    for constraint, carriers in groups.values():
        pod, key = pods[next(iter(carriers))], constraint.topology_key
        domain = np.where(eligible_nodes(cluster, pod, constraint), cluster.domains(key).ids, -1)
        matches = partial(spread_matches, cluster, constraint, pod)
        classes, matching = model.select(frozenset((constraint.namespace,)), constraint.selector, matches)
        has_minimum = np.count_nonzero(np.bincount(domain + 1)[1:]) >= max(constraint.min_domains, 1)
        yield Ceiling(
            name=constraint_name(cluster, pod, constraint),
            key=key,
            domain=domain,
            limit=constraint.max_skew,
            carriers=list(carriers),
            counted=[cls for cls in classes if cls in carriers],
            running=[other for other in matching if not cluster.pods[other].terminating],
            raising=classes if has_minimum else None,
        )
