"""A greedy covering heuristic that chooses further nodes for pods that stay pending.

Classes of equivalent pods are sorted by priority and then by the size of a pod, highest first. Each step
fills one empty node of each offer (a kind of node that can be bought) with the remaining pods, in that order.
Among the nodes that take a pod of the first class, it adds the one that holds the most for its price.

Array shapes use C for pod classes and K for offers.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.rules.affinity import required_affinity
from ...framework.rules.groups import group_of
from ..packing.aggregate.dimensions import capacity_tables

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from ...solver.backends.lp import Floats
    from .limits import PurchaseLimits
    from .sample import OfferSample
    from .trial import Counts

# The most classes with which a node is filled. If there are more, evenly spaced ones are used.
_MAX_CLASSES: Final = 96


class Covering:
    """Fills new nodes by capacity alone. The caller finds out whether the pods can really go there."""

    def __init__(self, sample: OfferSample, limits: PurchaseLimits) -> None:
        problem = sample.problem
        self._limits = limits
        free, demand = capacity_tables(problem)
        self._capacity, self._demand = free[:, sample.nodes].astype(float), demand.astype(float)
        self.pod_limits = sample.pod_limits(sample.nodes)
        self._prices = np.array([offer.price for offer in limits.catalogue.offers], dtype=float)
        self._priority = np.array([cls.priority for cls in problem.classes])
        self._colocated = np.array(
            [_is_colocated(sample, cls.pod) for cls in problem.classes], dtype=np.bool_
        )

    def additional_nodes(self, counts: Counts, pods: Ints, allowed: Bools | None = None) -> list[int]:
        """Return the offers of the nodes to add to a purchase, within the limits.

        Parameters
        ----------
        counts : tuple of int
            The nodes of each offer that are bought so far.
        pods : int64[C]
            The pods of each class that need a node.
        allowed : bool[C, K], optional
            The offers that each class may use.
        """
        pod_limits = self.pod_limits if allowed is None else self.pod_limits * allowed
        pods = pods * pod_limits.any(axis=1)
        # A pod's size is its share of the total demand, summed over the dimensions.
        size = self._demand @ (1 / np.maximum(pods @ self._demand, 1)) + 1e-9
        order = np.lexsort((-size, -self._priority))
        should_spread_nodes = not self._colocated[pods > 0].any()
        added: list[int] = []
        while len(active := order[pods[order] > 0]):
            classes = active[:: 1 + len(active) // _MAX_CLASSES]
            contents = self._fill(classes, pods, pod_limits)
            useful = np.flatnonzero(contents[0])  # the offers that hold a pod of the first class
            # Rounding keeps floating-point noise from deciding between equally good offers.
            price_per_size = np.round(self._prices[useful] / (size[classes] @ contents)[useful], 3)
            # At equal price per size, prefer the least bought offer, which spreads the nodes over zones.
            tie_breaker = np.array(counts)[useful] if should_spread_nodes else np.zeros_like(useful)
            for offer in useful[np.lexsort((tie_breaker, price_per_size))].tolist():
                larger = self._limits.with_one_node([offer], counts)
                is_within_limits = larger != counts
                if is_within_limits:
                    added.append(offer)
                    counts = larger
                    pods[classes] -= contents[:, offer]
                    break
            else:  # the limits allow no node for the first class, and perhaps none for many others
                is_for_sale = [self._limits.with_one_node([k], counts) != counts for k in range(len(counts))]
                pods[~pod_limits[:, is_for_sale].any(axis=1)] = 0
                pods[classes[0]] = 0
        return added

    def _fill(self, classes: Ints, pods: Ints, pod_limits: Ints) -> Ints:
        """Fill one empty node of each offer with pods of `classes`, in that order.

        `pods` has the pods to place by class, and `pod_limits` the most on one node by class and offer. Entry
        [j, k] of the result is the number of pods of `classes[j]` on the node of offer k.
        """
        free: Floats = self._capacity.copy()
        wanted, demands = np.minimum(pod_limits[classes], pods[classes, None]), self._demand[classes]
        contents = np.zeros_like(wanted)
        rows = np.arange(len(classes))
        while True:  # most classes soon fit no node, and are dropped together
            later = demands[rows, :, None]
            rows = rows[(((later <= free) | (later == 0)).all(axis=1) & (wanted[rows] > 0)).any(axis=1)]
            if not len(rows):
                return contents
            j, rows = rows[0], rows[1:]
            demand, contents[j] = demands[j], wanted[j]
            if (requested := demand > 0).any():
                contents[j] = np.minimum(wanted[j], (free[requested] // demand[requested, None]).min(axis=0))
                free -= demand[:, None] * contents[j]


def _is_colocated(sample: OfferSample, pod: int) -> bool:
    """Whether a gang or affinity ties a pod to a domain such as a zone. New nodes should then not spread."""
    cluster = sample.problem.cluster
    group = group_of(cluster, pod)
    terms = required_affinity(cluster, pod)
    return bool(group and group.topology_keys) or not all(
        sample.has_domain_per_node(term.topology_key) for term in terms
    )
