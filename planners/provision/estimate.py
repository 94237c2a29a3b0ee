"""The cluster autoscaler's estimate: new nodes, one group at a time, filled first-fit decreasing.

Pods that fit on existing nodes are placed there. For the rest, each offer is tried: its nodes are added one
by one, and each takes the remaining pods that fit (`FirstFitPacker`), largest first. The expander, which is
the autoscaler's selection strategy, chooses one offer, and its nodes are bought. The process repeats for the
remaining pods.

Of a large catalogue the most promising offers are tried, and the others only if none of these helps.

Source: kubernetes/autoscaler cluster-autoscaler core/scaleup/orchestrator, estimator/binpacking_estimator.go,
estimator/decreasing_pod_orderer.go, expander/{price,waste}.
"""

from __future__ import annotations

from itertools import zip_longest
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

import numpy as np

from ...framework.definitions.resources import CPU, MEMORY
from ...runtime.deadline import OutOfTime, uninterrupted
from .tally import FirstFitPacker

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .order import ExpansionOption, PurchaseLimits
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
        provisioning, counts = self._provisioning, self._limits.minimum
        with uninterrupted():
            packer = FirstFitPacker(provisioning, self._sample, self._limits)
            placed, pods = packer.place_on_nodes(counts, {})
        while pods:
            options: list[ExpansionOption] = []
            try:
                for rank, offer in enumerate(self._ranked_offers(pods, expander), 1):
                    if option := packer.expansion_option(offer, counts, placed):
                        options.append(option)
                    if options and rank % OFFERS_PER_STEP == 0:  # further batches only if none helped
                        break
            except OutOfTime:
                return Estimate(counts, packer.node_names(counts, placed), is_finished=False)
            if not options:
                break
            chosen = min(options, key=lambda option: self._rank(option, expander))
            counts = chosen.counts
            placed, pods = packer.place_on_nodes(counts, {**placed, **chosen.pods})
        return Estimate(counts, packer.node_names(counts, placed), is_finished=True)

    def _rank(self, option: ExpansionOption, expander: Expander) -> tuple[float, float, str]:
        """Return a sort key that is smallest for the option that an expander chooses."""
        offer = self._provisioning.catalogue.offers[option.offer]
        cost = option.nodes * offer.price / len(option.pods)
        return (cost if expander == "price" else option.waste, -len(option.pods), offer.name)

    def _ranked_offers(self, pods: Sequence[str], expander: Expander) -> list[int]:
        """Return the offers that accept some of `pods`, the most promising first.

        The expander's score is estimated from total demand and capacity. The result has the best offer of
        each zone, then the second best of each zone, and so on.
        """
        sample, offers = self._sample, self._provisioning.catalogue.offers
        problem, pod_keys = sample.problem, {*pods}
        # Shapes: C pod classes, K offers, R resources.
        pending = [sum(problem.cluster.pods[i].key in pod_keys for i in cls.pods) for cls in problem.classes]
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
