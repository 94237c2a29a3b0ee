"""Equal affinity terms of all pods, grouped so that a cycle evaluates each distinct term once.

An incoming pod must be checked against the terms of the existing pods. Pods made from one template have
(*carry*) equal terms. A `TermGroup` is one such term, with a matcher that counts its carriers on each node.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

from ...models.kubernetes.label_index import SelectorIndex
from ..index.affinity import AffinityTerm
from ..index.caches import Dependency, cached
from ..index.matchers import Matcher

if TYPE_CHECKING:
    from ..index.cluster import Cluster

TermKind = Literal[
    "required_affinity", "required_anti_affinity", "preferred_affinity", "preferred_anti_affinity"
]


@dataclass(frozen=True, slots=True, eq=False)
class TermGroup:
    """One distinct term of some pods, and the matcher of the pods that carry it."""

    term: AffinityTerm
    carriers: Matcher


@cached(Dependency.NODES)
def term_groups(cluster: "Cluster", kind: TermKind) -> tuple[TermGroup, ...]:
    """Return the distinct terms of one kind over all pods of the cluster."""
    # For each term, how often the pods of each count class (`PodInfo.count_class`) carry it.
    weights: dict[AffinityTerm, dict[int, int]] = {}
    for count_class, representative in enumerate(cluster.count_class_representatives):
        terms: tuple[AffinityTerm, ...] = getattr(cluster.pods[representative].terms, kind)
        for term in terms:
            carried = weights.setdefault(term, {})
            carried[count_class] = carried.get(count_class, 0) + 1
    return tuple(
        TermGroup(term, cluster.matchers.from_weights(("carriers", kind, term), carried))
        for term, carried in weights.items()
    )


@cached(Dependency.NODES, key=lambda cluster, kind, i: (kind, cluster.pods[i].label_class))
def matching_term_groups(cluster: "Cluster", kind: TermKind, i: int) -> tuple[TermGroup, ...]:
    """Return the distinct terms of one kind, over all pods of the cluster, that match incoming pod i."""
    if not term_groups(cluster, kind):
        return ()
    info = cluster.pods[i]
    # The index uses `term.namespaces`, which is None (all namespaces) for any namespaceSelector that accepts
    # empty labels, such as `team NotIn (a)`. On an existing pod, that selector is matched against the real
    # labels of the incoming pod's namespace and may reject it, so such candidates are checked again.
    candidates = _term_index(cluster, kind).matching(info.namespace, info.labels)
    return tuple(
        g
        for g in candidates
        if g.term.namespaces is not None
        or g.term.matches_incoming_pod(info.namespace, info.labels, cluster.namespaces)
    )


def term_matcher(cluster: "Cluster", *terms: AffinityTerm) -> Matcher | None:
    """Return the matcher of the pods that satisfy all of an incoming pod's terms; None if no pod can."""
    pairs = [(term.namespaces, term.selector) for term in terms if term.selector is not None]
    if len(pairs) < len(terms):
        return None
    return cluster.matchers.all_of(pairs)


@cached(Dependency.NODES)
def _term_index(cluster: "Cluster", kind: TermKind) -> SelectorIndex[TermGroup]:
    groups = term_groups(cluster, kind)
    return SelectorIndex((g.term.namespaces, g.term.selector, g) for g in groups if g.term.selector)
