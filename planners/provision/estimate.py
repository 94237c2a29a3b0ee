"""The purchase that the Cluster Autoscaler would make, one node group at a time.

Pods that fit on existing nodes are placed there. For the rest, the `BinpackingEstimator` tries each offer.
The expander, which is the autoscaler's selection strategy, chooses one, and its nodes are bought. The process
repeats for the remaining pods.

Of a large catalogue the most promising offers are tried, and the others only if none of these helps.

Source: kubernetes/autoscaler cluster-autoscaler core/scaleup/orchestrator.
"""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from itertools import zip_longest
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

import numpy as np

from ...framework.definitions.resources import CPU, MEMORY
from ...framework.runs.quota_causes import over_quota
from ...runtime.deadline import OutOfTime, uninterrupted
from ...simulation.estimator.binpacking import BinpackingEstimator, ExpansionOption, PendingPods
from ..packing.aggregate.dimensions import capacity_tables

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...simulation.estimator.tally import NodeCopy
    from .limits import PurchaseLimits
    from .sample import OfferSample
    from .trial import Counts, ProvisioningProblem

Expander = Literal["least-waste", "price"]
EXPANDERS: Final[tuple[Expander, ...]] = ("least-waste", "price")

# Offers that are tried at each step.
OFFERS_PER_STEP: Final = 8


class Estimate(NamedTuple):
    """A purchase, and the node that it meant for each pod. An unfinished one lacks nodes for some pods."""

    counts: Counts
    node_by_pod: dict[str, str]
    is_finished: bool


class Estimator:
    """Computes the purchase that the autoscaler would make, within the user's limits.

    `sample` is the cluster with template nodes for each offer: `sample.nodes[k]` is a node of offer k.
    """

    def __init__(
        self, provisioning: ProvisioningProblem, sample: OfferSample, limits: PurchaseLimits
    ) -> None:
        self._provisioning, self._sample, self._limits = provisioning, sample, limits

    def choose_purchase(self, expander: Expander) -> Estimate:
        """Add nodes until no offer helps, or until an enforced deadline (`Deadline.enforced`) has passed."""
        counts, templates = list(self._limits.minimum), self._sample.nodes.tolist()
        with uninterrupted():
            packer = _binpacking_estimator(self._sample)
            for template, count in zip(templates, counts, strict=True):
                packer.scale_up(template, count, {})
            packer.place_on_nodes(list(names := self._node_names(tuple(counts))))
        is_finished = False
        with suppress(OutOfTime):
            while choice := self._best_option(packer, tuple(counts), expander):
                offer, option = choice
                counts[offer] += option.nodes
                packer.scale_up(templates[offer], option.nodes, option.pods)
                packer.place_on_nodes(list(names := self._node_names(tuple(counts))))
            is_finished = True
        pods = self._sample.problem.cluster.pods
        return Estimate(tuple(counts), {pods[i].key: names[n] for i, n in packer.placed.items()}, is_finished)

    def _node_names(self, counts: Counts) -> dict[NodeCopy, str]:
        """Return the existing nodes and those of a purchase, sorted by name."""
        sample = self._sample
        names = {(n, 0): sample.problem.cluster.node_names[n] for n in sample.existing.tolist()}
        names_by_offer = self._provisioning.new_node_names(counts)
        for n, new_names in zip(sample.nodes.tolist(), names_by_offer, strict=True):
            names.update(((n, copy), name) for copy, name in enumerate(new_names))
        return dict(sorted(names.items(), key=lambda item: item[1]))

    def _best_option(
        self, packer: BinpackingEstimator, counts: Counts, expander: Expander
    ) -> tuple[int, ExpansionOption] | None:
        """Return the offer that an expander chooses, and its new nodes; None if no offer helps."""

        def may_add(k: int, nodes: int) -> bool:
            return self._limits.permit((*counts[:k], counts[k] + nodes, *counts[k + 1 :]))

        if not (pending := packer.pending):
            return None
        options: dict[int, ExpansionOption] = {}
        for rank, k in enumerate(self._ranked_offers(pending, expander), 1):
            if option := packer.expansion_option(int(self._sample.nodes[k]), partial(may_add, k)):
                options[k] = option
            if options and rank % OFFERS_PER_STEP == 0:  # further batches only if none helped
                break
        if not options:
            return None
        offers = self._provisioning.catalogue.offers
        best = min(options, key=lambda k: options[k].rank(expander, offers[k].price, offers[k].name))
        return best, options[best]

    def _ranked_offers(self, pods: Sequence[int], expander: Expander) -> list[int]:
        """Return the offers that accept some of `pods`, the most promising first.

        The expander's score is estimated from total demand and capacity. The result has the best offer of
        each zone, then the second best of each zone, and so on.
        """
        sample, offers = self._sample, self._provisioning.catalogue.offers
        problem, pod_set = sample.problem, {*pods}
        # Shapes: C pod classes, K offers, R resources.
        pending = [len(pod_set.intersection(cls.pods)) for cls in problem.classes]
        accepts_class = sample.pod_limits(sample.nodes) > 0  # (C, K)
        capacity = np.maximum(np.asarray(problem.initial_free[:, sample.nodes], dtype=float), 0)  # (R, K)
        requests = np.array([cls.request for cls in problem.classes], dtype=float)  # (C, R)
        ranked = []
        for k, offer in enumerate(offers):
            accepted = np.where(accepts_class[:, k], pending, 0)  # pods by class
            demand = accepted @ requests
            if not accepted.any():
                continue
            # How many nodes each resource needs, and how many the pod slots need.
            needed = np.divide(demand, capacity[:, k], out=np.zeros(len(capacity)), where=capacity[:, k] > 0)
            slots = accepted.sum() / max(1, int(problem.initial_slots[sample.nodes[k]]))
            nodes = max(1.0, np.ceil(max(slots, *needed)))
            wasted = 2 - (needed[CPU] + needed[MEMORY]) / nodes  # the sum of the two unused shares
            score = nodes * offer.price / accepted.sum() if expander == "price" else wasted
            ranked.append((score, -int(accepted.sum()), offer.name, k))
        by_zone: dict[str, list[int]] = {}
        for *_, k in sorted(ranked):
            by_zone.setdefault(offers[k].zone, []).append(k)
        return [k for turn in zip_longest(*by_zone.values()) for k in turn if k is not None]


def _binpacking_estimator(sample: OfferSample) -> BinpackingEstimator:
    """Return an estimator for the pending pods that are within their quotas."""
    problem, cluster = sample.problem, sample.problem.cluster
    free, demand = capacity_tables(problem)
    skipped = set(over_quota(cluster, problem.state, cluster.pending))
    classes = {c.index: pods for c in problem.classes if (pods := [i for i in c.pods if i not in skipped])}
    allowed = np.array([problem.classes[c].mask for c in classes], dtype=np.bool_)
    allowed = allowed.reshape(len(classes), cluster.n_nodes)
    pending = PendingPods(list(classes.values()), allowed, demand[list(classes)], free)
    return BinpackingEstimator(problem.state, pending, sample.existing, sample.nodes)
