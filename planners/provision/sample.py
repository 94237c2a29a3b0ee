"""The *sample*: the cluster with two new nodes of each offer, which stand for any number of them.

Running the filters on it once tells which pods each offer accepts, and how many. The second node shows
which topology domains the nodes of an offer share. Array shapes use K for offers and C for pod classes.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ...encoders.build import build_problem
from ...encoders.topology_spread import spread_groups
from ...framework.rules.node_domains import has_domain_per_node
from ...framework.rules.spread import hard_constraints
from ..packing.exclusion import pod_limits

if TYPE_CHECKING:
    from ...encoders.problem import Problem
    from ...encoders.topology_spread import SpreadGroup
    from ...framework.definitions.arrays import Bools, Ints
    from .trial import ProvisioningProblem


@dataclass(frozen=True)
class OfferSample:
    """The capacities and pod limits of offered and existing nodes.

    Attributes
    ----------
    nodes, second_copies : int array (K,)
        The two nodes of each offer in the problem.
    existing : int array
        The nodes of the cluster.
    """

    problem: Problem
    nodes: Ints
    second_copies: Ints
    existing: Ints

    def pod_limits(self, nodes: Ints) -> Ints:
        """Return the most pods of each class on each of `nodes`, with shape (C, len(nodes))."""
        return pod_limits(self.problem)[:, nodes]

    def has_domain_per_node(self, key: str) -> bool:
        """Whether each new node of some offer is a further domain of a topology key."""
        return has_domain_per_node(self.problem.cluster, key, self.nodes)

    @property
    def sizes(self) -> Ints:
        """The number of pods in each class; int64[C]."""
        return np.array([cls.size for cls in self.problem.classes], dtype=np.int64)

    @cached_property
    def placeable(self) -> list[tuple[int, ...]]:
        """For each class, its first n pods, where n is an upper bound on those that any purchase places.

        n is 0 if no node or offer accepts the class. Topology spread lowers n if there are fewer domains than
        minDomains, or if some domain has no offer.
        """
        problem = self.problem
        pods = [cls.pods if cls.mask.any() else () for cls in problem.classes]
        is_new = ~np.isin(np.arange(problem.cluster.n_nodes), self.existing)
        for group in spread_groups(problem, hard_constraints):
            if self.has_domain_per_node(group.constraint.topology_key):
                continue  # each node bought is a further domain, so the sample's domains give no limit
            max_pods = _max_new_pods(group, is_new)
            if max_pods is None:
                continue
            # The limit applies to a class that has the constraint and matches its selector, unless the class
            # can go to a node that the constraint does not count.
            for cls in group.self_matching_carriers:
                uncounted_nodes = cls.mask & ~group.eligible & (group.domain_of >= 0)
                if not uncounted_nodes.any():
                    pods[cls.index] = pods[cls.index][:max_pods]
        return pods


def _max_new_pods(group: SpreadGroup, is_new: Bools) -> int | None:
    """Return the most pods that a spread constraint admits after any purchase; None if there is no limit.

    A domain in which nothing is offered cannot gain capacity. If it can hold 3 matching pods and maxSkew is
    1, then the minimum over the domains is at most 3, and no domain can have more than 4.

    `group` is the constraint, and `is_new` marks the sample's nodes that stand for offers.
    """
    domains = [list(group.members(d)) for d in group.domains]  # the nodes of each
    # By node: the matching pods that run now. Provisioning evicts no pod, so all of them are `fixed`. A new
    # node's DaemonSet pods exist only if it is bought, and omitting them can only raise the result.
    running = np.where(is_new, 0, group.matching.fixed)
    max_matching = running.copy()  # by node, once it is full
    for cls in group.matching.classes:
        max_matching += cls.limit
    caps_on_minimum = [max_matching[nodes].sum() for nodes in domains if not is_new[nodes].any()]
    if not caps_on_minimum and not group.minimum_is_zero:
        return None
    # With fewer domains than minDomains, Kubernetes takes the minimum to be 0.
    highest_minimum = 0 if group.minimum_is_zero else min(caps_on_minimum)
    ceiling = highest_minimum + group.constraint.max_skew
    max_pods = 0
    for nodes in domains:
        limit = ceiling if is_new[nodes].any() else min(ceiling, max_matching[nodes].sum())
        max_pods += max(limit - running[nodes].sum(), 0)
    return max_pods


def sample_offers(provisioning: ProvisioningProblem) -> OfferSample:
    """Build the sample."""
    expanded = provisioning.expand_with_fitting_daemons((2,) * len(provisioning.catalogue.offers))
    cluster = provisioning.cluster_of(expanded)
    problem = build_problem(cluster)
    pairs = np.array([cluster.node_index[n] for names in expanded.nodes for n in names], dtype=np.int64)
    existing = np.setdiff1d(np.arange(cluster.n_nodes), pairs)
    return OfferSample(problem, nodes=pairs[::2], second_copies=pairs[1::2], existing=existing)
