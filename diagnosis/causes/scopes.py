"""Find the rule that leaves pod `i` only some of the nodes: its volumes, a node's name or a selector."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.cycle.node_rules import node_rules_key
from ...framework.index.caches import Dependency, cached
from ...framework.index.shortfalls import format_condition
from ...framework.volumes.pod_volumes import uses_of
from ...models.kubernetes.node import HOSTNAME
from .facts import fact
from .unbound_claims import needs_free_volume
from .volume_locations import locations_of

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.label_selectors import NodeSelectorTerm
    from ...models.pending import Fact


def _scope_key(cluster: Cluster, i: int) -> Hashable:
    return ("pod", i) if uses_of(cluster).of(i).claims else node_rules_key(cluster, i)


@cached(Dependency.STRUCTURE, key=_scope_key)
def scope_of(cluster: Cluster, i: int) -> Fact:
    """Return the narrowest rule about a pod's nodes."""
    if locations := locations_of(cluster, i):
        is_local = any(location.is_node for location in locations)
        return fact("volume-nodes") if is_local else fact("volume-zone", location=locations[0].selector)
    if names_its_node(cluster, i):
        return fact("named-nodes")
    if needs_free_volume(cluster, i):
        return fact("free-volume-nodes")
    selector = selector_of(cluster, i)
    return fact("selected-nodes", selector=selector) if selector else fact("any-node")


def is_tied_to_node(cluster: Cluster, i: int) -> bool:
    """Whether a pod names its node, or has a local volume there."""
    return names_its_node(cluster, i) or scope_of(cluster, i).rule == "volume-nodes"


def selector_of(cluster: Cluster, i: int) -> str:
    """Return a pod's conditions on node labels as a selector.

    It is empty if the pod has no conditions, several alternative terms, or a term on node fields.
    """
    terms = required_terms(cluster, i)
    if len(terms) > 1 or any(term.match_fields for term in terms):
        return ""
    labels = (f"{key}={value}" for key, value in sorted(cluster.pods[i].pod.spec.node_selector.items()))
    return ",".join([*labels, *(format_condition(item) for term in terms for item in term.compiled.labels)])


def names_its_node(cluster: Cluster, i: int) -> bool:
    """Whether a pod selects its node by name, as those of a DaemonSet do."""
    by_term = [
        any(item.operator == "In" for item in term.match_fields)
        or any(item.operator == "In" and item.key == HOSTNAME for item in term.match_expressions)
        for term in required_terms(cluster, i)
    ]
    return HOSTNAME in cluster.pods[i].pod.spec.node_selector or (bool(by_term) and all(by_term))


def required_terms(cluster: Cluster, i: int) -> tuple[NodeSelectorTerm, ...]:
    """Return the alternatives of a pod's required node affinity."""
    required = cluster.pods[i].pod.spec.required_node_affinity
    return required.node_selector_terms if required else ()
