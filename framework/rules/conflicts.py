"""Required anti-affinity and host ports, as conflicts between count classes.

A *count class* is a set of pods, running or not, that selectors and ports cannot tell apart.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...models.kubernetes.node import HOSTNAME
from ..index.ports import conflict
from .affinity_groups import term_groups, term_matcher

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from numpy.typing import NDArray

    from ..definitions.arrays import Bools
    from ..index.cluster import Cluster


def conflicts(cluster: Cluster, pods: Iterable[int]) -> Iterator[tuple[str, NDArray[np.int32], Bools, Bools]]:
    """Yield each anti-affinity term of the cluster, and each set of host ports of some pods.

    The values are the topology key, each node's domain (-1 if it has none), the count classes that have the
    term or ports, and those that must not share a domain with them.
    """
    for group in term_groups(cluster, "required_anti_affinity"):
        if (matcher := term_matcher(cluster, group.term)) is not None:
            key = group.term.topology_key
            # `weights` has an entry for each count class, which is positive if the class is included.
            has_term, matches_term = group.carriers.weights > 0, matcher.weights > 0
            yield key, cluster.domains(key).ids, has_term, matches_term
    ports_by_count_class = [cluster.pods[i].ports for i in cluster.count_class_representatives]
    for ports in dict.fromkeys(cluster.pods[i].ports for i in pods):
        if ports:
            same = [ports == other for other in ports_by_count_class]
            clashing = [conflict(ports, other) for other in ports_by_count_class]
            yield HOSTNAME, np.arange(cluster.n_nodes, dtype=np.int32), np.array(same), np.array(clashing)
