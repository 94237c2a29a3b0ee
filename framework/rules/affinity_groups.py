"""Equal affinity terms of all pods, grouped so that a cycle evaluates each distinct term once.

An incoming pod must be checked against the terms of the existing pods. Pods made from one template have
(*carry*) equal terms. A `TermGroup` is one such term, with a matcher that counts its carriers on each node.

Terms that differ only in their `NotIn` requirements, as those of `mismatchLabelKeys` do, form a *family*. A
pod matches nearly all terms of a family or none, so it is checked against the family, minus its exceptions.
"""

from dataclasses import field
from typing import TYPE_CHECKING, Literal

from ...models.kubernetes.label_index import SelectorIndex
from ...models.lazy_dataclass import dataclass
from ..index.affinity import NO_TERMS, AffinityTerm, PodTerms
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
def term_groups(cluster: Cluster, kind: TermKind) -> tuple[TermGroup, ...]:
    """Return the distinct terms of one kind over all pods of the cluster."""
    # For each term, how often the pods of each count class (`PodInfo.count_class`) carry it.
    weights: dict[AffinityTerm, dict[int, int]] = {}
    for count_class, terms in _terms_by_count_class(cluster):
        for term in getattr(terms, kind):
            carried = weights.setdefault(term, {})
            carried[count_class] = carried.get(count_class, 0) + 1
    return tuple(
        TermGroup(term, cluster.matchers.from_weights(("carriers", kind, term), carried))
        for term, carried in weights.items()
    )


@cached(Dependency.NODES)
def _terms_by_count_class(cluster: Cluster) -> list[tuple[int, PodTerms]]:
    """Return the count classes whose pods have any term, with their terms."""
    all_terms = enumerate([cluster.pods[i].terms for i in cluster.count_class_representatives])
    return [entry for entry in all_terms if entry[1] is not NO_TERMS]


@cached(Dependency.NODES, key=lambda cluster, kind, i: (kind, cluster.pods[i].label_class))
def matching_term_groups(cluster: Cluster, kind: TermKind, i: int) -> tuple[TermGroup, ...]:
    """Return the distinct terms of one kind, over all pods of the cluster, that match incoming pod i."""
    groups, families = term_groups(cluster, kind), _matching_families(cluster, kind, i)
    numbers = (k for family, excepted in families for k in family.members if k not in excepted)
    return tuple([groups[k] for k in sorted(numbers)])


def matching_carriers(cluster: Cluster, kind: TermKind, i: int) -> tuple[TermGroup, ...]:
    """Return the `matching_term_groups` summed by family. Each sum's term lacks the `NotIn` requirements."""
    return _summed_by_family(cluster, kind, i) if term_groups(cluster, kind) else ()


@cached(Dependency.NODES, key=lambda cluster, kind, i: (kind, cluster.pods[i].label_class))
def _summed_by_family(cluster: Cluster, kind: TermKind, i: int) -> tuple[TermGroup, ...]:
    groups, matchers = term_groups(cluster, kind), cluster.matchers
    sums = []
    for family, excepted in _matching_families(cluster, kind, i):
        if family.carriers is None:
            family.carriers = matchers.sum_of([groups[k].carriers for k in family.members])
        carriers = family.carriers
        if excepted:
            own = matchers.sum_of([groups[k].carriers for k in sorted(excepted)])
            carriers = matchers.difference(carriers, own)
        sums.append(TermGroup(family.term, carriers))
    return tuple(sums)


def term_matcher(cluster: Cluster, *terms: AffinityTerm) -> Matcher | None:
    """Return the matcher of the pods that satisfy all of an incoming pod's terms; None if no pod can."""
    pairs = [(term.namespaces, term.selector) for term in terms if term.selector is not None]
    if len(pairs) < len(terms):
        return None
    return cluster.matchers.all_of(pairs)


@dataclass(slots=True, eq=False)
class _Family:
    """The common part of some terms, their positions in `term_groups`, and those that except each label."""

    term: AffinityTerm
    members: list[int] = field(default_factory=list)
    excepting: dict[tuple[str, str], list[int]] = field(default_factory=dict)
    carriers: Matcher | None = None  # of all members, once that is needed


def _matching_families(cluster: Cluster, kind: TermKind, i: int) -> list[tuple[_Family, set[int]]]:
    """Return the families of which a term matches incoming pod i, each with the members that do not."""
    namespace, labels = cluster.pods[i].namespace, cluster.pods[i].labels
    families = []
    for family in _family_index(cluster, kind).matching(namespace, labels):
        # The index uses `term.namespaces`, which is None (all namespaces) for any namespaceSelector that
        # accepts empty labels, such as `team NotIn (a)`. On an existing pod, that selector is matched against
        # the real labels of the incoming pod's namespace and may reject it.
        term = family.term
        if term.namespaces is not None or term.matches_incoming_pod(namespace, labels, cluster.namespaces):
            excepted = {k for label in labels.items() for k in family.excepting.get(label, ())}
            if len(excepted) < len(family.members):
                families.append((family, excepted))
    return families


@cached(Dependency.NODES)
def _family_index(cluster: Cluster, kind: TermKind) -> SelectorIndex[_Family]:
    families: dict[AffinityTerm, _Family] = {}
    for number, group in enumerate(term_groups(cluster, kind)):
        if group.term.selector is None:
            continue
        selector, exceptions = group.term.selector.split_exceptions()
        term = group.term._replace(selector=selector) if exceptions else group.term
        family = families.setdefault(term, _Family(term))
        family.members.append(number)
        for item in exceptions:
            for value in item.values:
                family.excepting.setdefault((item.key, value), []).append(number)
    return SelectorIndex((term.namespaces, term.selector, f) for term, f in families.items() if term.selector)
