"""Evaluate node selectors on all nodes at once, checking each requirement once per label value.

Sources: component-helpers scheduling/corev1/nodeaffinity, kube-scheduler 1.34.1 plugins/nodeaffinity.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING

import numpy as np

from ...models.kubernetes.label_selectors import CompiledNodeSelector, CompiledTerm, NodeSelector, Requirement
from ..definitions.arrays import Bools
from .caches import Dependency, cached

if TYPE_CHECKING:
    from .cluster import Cluster


def requirement_mask(cluster: Cluster, item: Requirement) -> Bools:
    """Return which nodes' labels satisfy one condition; bool[N]."""
    domains = cluster.domains(item.key)
    match item.operator:
        case "Exists":
            return domains.present
        case "DoesNotExist":
            return ~domains.present
        case "In" | "NotIn":
            is_listed = np.zeros(domains.size, dtype=np.bool_)
            is_listed[[domains.numbers[value] for value in item.values if value in domains.numbers]] = True
            listed = domains.to_nodes(is_listed, missing=False)
            return listed if item.operator == "In" else ~listed
        case "Gt" | "Lt":
            matches = np.array([item.matches({item.key: value}) for value in domains.values], dtype=np.bool_)
            return domains.to_nodes(matches, missing=False)


def term_mask(cluster: Cluster, term: CompiledTerm) -> Bools:
    """Return which nodes satisfy one term: all its conditions hold; bool[N]."""
    if term.unparsable or not (term.labels or term.fields):
        return np.zeros(cluster.n_nodes, dtype=np.bool_)
    mask = np.ones(cluster.n_nodes, dtype=np.bool_)
    for item in term.fields:
        named = np.zeros(cluster.n_nodes, dtype=np.bool_)
        named[[cluster.node_index[name] for name in item.values if name in cluster.node_index]] = True
        mask &= named if item.operator == "In" else ~named
    for item in term.labels:
        mask &= requirement_mask(cluster, item)
    return mask


@cached(Dependency.NODES)
def selector_mask(cluster: Cluster, selector: CompiledNodeSelector) -> Bools:
    """Return which nodes satisfy any term of a selector; bool[N], shared between equal selectors."""
    mask = np.zeros(cluster.n_nodes, dtype=np.bool_)
    for term in selector.terms:
        mask |= term_mask(cluster, term)
    return mask


@cached(
    Dependency.NODES,
    key=lambda _cluster, wanted, selector: (
        tuple(sorted(wanted.items())),
        None if selector is None else selector.compiled,
    ),
)
def required_mask(cluster: Cluster, wanted: Mapping[str, str], selector: NodeSelector | None) -> Bools:
    """Return which nodes satisfy a pod's nodeSelector and its required node affinity.

    Parameters
    ----------
    cluster : Cluster
    wanted : mapping
        The pod's `nodeSelector`: every pair must be a label of the node.
    selector : NodeSelector or None
        The required node affinity; None matches all nodes, and a selector without terms matches none.

    Returns
    -------
    bool[N], shared
    """
    compiled = None if selector is None else selector.compiled
    mask = np.ones(cluster.n_nodes, dtype=np.bool_)
    for key, value in wanted.items():
        domains = cluster.domains(key)
        mask &= domains.ids == domains.numbers.get(value, -2)  # no node has -2; -1 means "no such label"
    if compiled is not None:
        mask &= selector_mask(cluster, compiled)
    return mask
