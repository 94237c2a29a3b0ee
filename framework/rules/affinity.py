"""Required and preferred inter-pod affinity terms of the pods of a cluster, and which pods they match.

Source: kube-scheduler 1.34.1 framework/types.go (AffinityTerm), plugins/interpodaffinity/plugin.go.

`i` and `j` are indices into `Cluster.pods`. The *incoming* pod is the one being scheduled. Its terms resolve
namespaces differently from those of an existing pod (see `index.affinity`).
"""

from collections.abc import Iterable

from ..index.affinity import AffinityTerm
from ..index.cluster import Cluster


def incoming_term_matches(cluster: Cluster, term: AffinityTerm, j: int) -> bool:
    """Whether a term of an incoming pod matches pod j."""
    info = cluster.pods[j]
    return term.matches_existing_pod(info.namespace, info.labels)


def existing_term_matches(cluster: Cluster, term: AffinityTerm, i: int) -> bool:
    """Whether a term of an existing pod matches incoming pod i."""
    info = cluster.pods[i]
    return term.matches_incoming_pod(info.namespace, info.labels, cluster.namespaces)


def required_affinity(cluster: Cluster, i: int) -> tuple[AffinityTerm, ...]:
    """Return the required affinity terms of pod i."""
    return cluster.pods[i].terms.required_affinity


def required_anti_affinity(cluster: Cluster, i: int) -> tuple[AffinityTerm, ...]:
    """Return the required anti-affinity terms of pod i."""
    return cluster.pods[i].terms.required_anti_affinity


def preferred_affinity(cluster: Cluster, i: int) -> tuple[AffinityTerm, ...]:
    """Return the preferred affinity terms of pod i."""
    return cluster.pods[i].terms.preferred_affinity


def preferred_anti_affinity(cluster: Cluster, i: int) -> tuple[AffinityTerm, ...]:
    """Return the preferred anti-affinity terms of pod i."""
    return cluster.pods[i].terms.preferred_anti_affinity


def matches_all(cluster: Cluster, terms: Iterable[AffinityTerm], j: int) -> bool:
    """Whether pod j satisfies every one of an incoming pod's terms."""
    return all(incoming_term_matches(cluster, term, j) for term in terms)


def repelling_keys(cluster: Cluster, i: int, j: int) -> set[str]:
    """Return the topology keys of the anti-affinity terms between the incoming pod i and pod j."""
    incoming_terms = cluster.pods[i].terms.required_anti_affinity
    existing_terms = cluster.pods[j].terms.required_anti_affinity
    keys = {term.topology_key for term in incoming_terms if incoming_term_matches(cluster, term, j)}
    return keys | {term.topology_key for term in existing_terms if existing_term_matches(cluster, term, i)}
