"""Search for a cheap purchase on which kube-scheduler places as many pods as the best plan does.

The best plan may need *steering*: its pods must go to the planned nodes. kube-scheduler ("greedy") places one
pod at a time and prefers empty nodes, so left to itself it may need more nodes.

A *purchase* (`Counts`) is a number of new nodes for each offer, and a *trial* is a purchase with greedy's
plan. Only pods that some purchase may place count as *unplaced*.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ...runtime.deadline import monotonic
from .supply import offer_of_each_node
from .zones import evened

if TYPE_CHECKING:
    from ...runtime.deadline import Deadline
    from .covering import Covering
    from .supply import Supply
    from .trial import Counts, PurchaseEvaluation

# The most purchases that are tried.
_MAX_TRIALS: Final = 60
# With time for fewer trials than this, nodes are added in larger steps.
_MANY_TRIALS: Final = 8
# Adding nodes is given up after this many steps in a row that place no further pod.
_PATIENCE: Final = 6
# A spare core tries each step with its added nodes repeated this many more times.
_LOOK_AHEAD: Final = 3
# How often the whole purchase is then doubled.
_DOUBLINGS: Final = 3
# `_remove_nodes` multiplies an offer's saving by this if the best purchase has fewer nodes of that offer.
_EXTRA_NODE_WEIGHT: Final = 1e3


def try_even_zones(supply: Supply, trial: PurchaseEvaluation) -> None:
    """Run greedy with a trial's nodes spread over the zones, if that leaves workloads in one zone."""
    zones = {each.zone for each in trial.exposure.workloads if each.zone}
    supply.provisioning.evaluate_greedy(evened(supply.limits, trial.counts, zones))


class UnsteeredSearch:
    """Adds nodes for the pods that greedy leaves pending, and then takes nodes away again.

    `seconds` is the expected time of one greedy round.
    """

    def __init__(
        self, supply: Supply, covering: Covering, best: PurchaseEvaluation, deadline: Deadline, seconds: float
    ) -> None:
        self._supply = supply
        self._covering = covering
        self._best = best
        self._deadline = deadline
        self._seconds = seconds
        self._trials = 0

    def run(self) -> PurchaseEvaluation | None:
        """Return the purchase with greedy's plan, or None if no purchase that was tried suffices."""
        self._add_nodes()
        self._multiply_purchase()
        self._even_out_zones()  # removing nodes may use up the time
        self._remove_nodes()
        self._even_out_zones()
        return self._cheapest()

    def _even_out_zones(self) -> None:
        if (cheapest := self._cheapest()) is not None and self._has_time():
            try_even_zones(self._supply, cheapest)

    def _greedy(self, counts: Counts, likely_next: Counts | None = None) -> PurchaseEvaluation:
        """Return a purchase with greedy's plan. A spare core tries `likely_next`, for `_cheapest`."""
        start = monotonic()
        trial = self._supply.provisioning.evaluate_greedy(counts, likely_next)
        self._seconds = max(self._seconds, monotonic() - start)
        self._trials += 1
        return trial.with_greedy_plan

    def _cheapest(self) -> PurchaseEvaluation | None:
        """Return the cheapest purchase so far on which greedy places enough pods, if there is one."""
        trials = self._supply.provisioning.evaluations.values()
        sufficient = (
            trial.with_greedy_plan for trial in trials if trial.greedy_placed >= self._best.placed_by_level
        )
        return min(
            sufficient,
            key=lambda trial: (trial.price, sum(trial.counts), trial.exposure.counts),
            default=None,
        )

    def _has_time(self) -> bool:
        return self._trials < _MAX_TRIALS and self._deadline.remaining > self._seconds

    def _add_nodes(self) -> None:
        """Add nodes until greedy places enough pods.

        Greedy fills new nodes with other pods too, so capacity for just the unplaced pods may not suffice.
        The steps therefore buy nodes for 2, 4, 8, ... times as many pods, and grow faster if time is short.
        """
        supply = self._supply
        trial = self._best.with_greedy_plan
        idle_steps = 0  # steps in a row that placed no further pod
        factor = 1
        allowed = np.ones(self._covering.pod_limits.shape, dtype=np.bool_)
        while idle_steps < _PATIENCE and self._has_time():
            if (cheapest := self._cheapest()) is not None and cheapest.price <= trial.price:
                return
            unplaced_by_class = supply.unplaced_by_class(
                supply.packing_of_plan(trial.counts, trial.plan.placed())
            )
            hurried = self._deadline.remaining < _MANY_TRIALS * self._seconds
            factor *= 4 if hurried else 2
            # This is enough for all pending pods.
            max_factor = 1 + supply.n_pods // max(int(unplaced_by_class.sum()), 1)
            pods = unplaced_by_class * min(factor, max_factor)
            added = self._covering.additional_nodes(trial.counts, pods, allowed)
            if not added:
                added = self._covering.additional_nodes(trial.counts, pods)
            if not added:
                return
            before = trial
            counts = larger = supply.counts(np.append(offer_of_each_node(trial.counts), added))
            for offer in added * _LOOK_AHEAD if supply.provisioning.has_spare_core else ():
                larger = supply.limits.with_one_node([offer], larger)
            trial = self._greedy(counts, larger)
            other = supply.provisioning.evaluations.get(larger, trial)
            if trial.placed_by_level < other.greedy_placed < self._best.placed_by_level:
                trial = other.with_greedy_plan  # neither suffices, so go on from the closer one
            idle_steps = 0 if trial.placed_by_level > before.placed_by_level else idle_steps + 1
            allowed[:, added] = idle_steps == 0  # the next step avoids offers that did not help

    def _multiply_purchase(self) -> None:
        """If no purchase suffices yet, double the best one until greedy places enough pods.

        That keeps its mix of offers, and adds capacity for pods that need the domain of other pods.
        """
        counts = self._best.counts
        for _ in range(_DOUBLINGS):
            if self._cheapest() is not None or not self._has_time():
                return
            # Add one node for each node of the purchase, as far as the limits allow.
            for offer in offer_of_each_node(counts).tolist():
                counts = self._supply.limits.with_one_node([offer], counts)
            self._greedy(counts)

    def _remove_nodes(self) -> None:
        """Remove nodes from the cheapest purchase while greedy still places enough pods.

        Each try removes several nodes of one offer. After a failure, that offer's next try removes half as
        many.
        """
        supply, best = self._supply, self._best
        if (cheapest := self._cheapest()) is None:
            return
        # The nodes to remove at once, by offer: at first half of those beyond the best purchase.
        steps = np.maximum((np.array(cheapest.counts) - best.counts + 1) // 2, 1)
        while cheapest.price > best.price and self._has_time():
            steps = np.minimum(steps, cheapest.counts)
            # Try the largest saving first, and strongly prefer offers with more nodes than the best purchase.
            has_extra_nodes = np.greater(cheapest.counts, best.counts)
            node_savings = supply.prices + 1  # so that a node without a price is still worth removing
            savings = steps * node_savings * np.where(has_extra_nodes, _EXTRA_NODE_WEIGHT, 1)
            if not savings.any():
                break
            k = int(savings.argmax())
            counts = (*cheapest.counts[:k], cheapest.counts[k] - int(steps[k]), *cheapest.counts[k + 1 :])
            # Greedy is not expected to succeed for less than the best plan's price.
            price = supply.provisioning.catalogue.price(counts)
            is_worth_trying = supply.limits.permit(counts) and price >= best.price
            halfway = (*counts[:k], cheapest.counts[k] - int(steps[k]) // 2, *counts[k + 1 :])
            if (
                is_worth_trying
                and (trial := self._greedy(counts, halfway)).placed_by_level >= best.placed_by_level
            ):
                cheapest = trial
            else:
                steps[k] //= 2
