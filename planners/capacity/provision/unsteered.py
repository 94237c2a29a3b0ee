"""The cheapest purchase found on which kube-scheduler, left to itself, places as many pods as the best plan.

kube-scheduler places one pod at a time and prefers empty nodes, so it may need more nodes than a packing.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ....solver.deadline import monotonic
from .supply import offers_of

if TYPE_CHECKING:
    from ....solver.deadline import Deadline
    from .covering import Covering
    from .supply import Supply
    from .trial import Counts, PurchaseEvaluation

# Purchases that are tried at most, and the number below which the steps are larger.
_MAX_TRIALS: Final = 60
_MANY_TRIALS: Final = 8
# Additions in a row that may place no further pod.
_PATIENCE: Final = 6


class UnsteeredSearch:
    """Adds nodes for the pods that greedy leaves pending, and then takes nodes away again.

    `seconds` is the expected time of one greedy round.
    """

    def __init__(
        self, supply: Supply, covering: Covering, best: PurchaseEvaluation, deadline: Deadline, seconds: float
    ) -> None:
        self._supply, self._covering, self._best, self._deadline = supply, covering, best, deadline
        self._seconds, self._trials = seconds, 0

    def run(self) -> PurchaseEvaluation | None:
        """Return the purchase with greedy's plan, or None if no purchase that was tried suffices."""
        self._add_nodes()
        return None if (cheapest := self._cheapest()) is None else self._remove_nodes(cheapest)

    def _greedy(self, counts: Counts) -> PurchaseEvaluation:
        start, trial = monotonic(), self._supply.provisioning.evaluate(counts, 0)
        self._seconds, self._trials = max(self._seconds, monotonic() - start), self._trials + 1
        return trial.unsteered

    def _cheapest(self) -> PurchaseEvaluation | None:
        sufficient = (
            t for t in self._supply.provisioning.evaluations.values() if t.greedy_placed >= self._best.placed
        )
        return min((t.unsteered for t in sufficient), key=lambda t: t.objective[1:], default=None)

    def _has_time(self) -> bool:
        return self._trials < _MAX_TRIALS and self._deadline.remaining > self._seconds

    def _add_nodes(self) -> None:
        """Greedy gives new nodes to other pods too, so each step buys for more pods than the last."""
        supply, trial, idle, factor = self._supply, self._best.unsteered, 0, 1
        allowed = np.ones(self._covering.pod_limits.shape, dtype=np.bool_)
        while idle < _PATIENCE and self._has_time():
            if (cheapest := self._cheapest()) is not None and cheapest.price <= trial.price:
                return
            absent = supply.absent(supply.packing(trial.counts, trial.plan.placed()))
            hurried = self._deadline.remaining < _MANY_TRIALS * self._seconds
            factor *= 4 if hurried else 2
            pods = absent * min(factor, 1 + len(supply.pod_class) // max(absent.sum(), 1))
            added = self._covering.additional_nodes(trial.counts, pods, allowed)
            if not (added := added or self._covering.additional_nodes(trial.counts, pods)):
                return
            before, trial = trial, self._greedy(supply.counts(np.append(offers_of(trial.counts), added)))
            idle = 0 if trial.placed > before.placed else idle + 1
            allowed[:, added] = not idle

    def _remove_nodes(self, cheapest: PurchaseEvaluation) -> PurchaseEvaluation:
        """Bisect the number of nodes of each offer, where that can save most first."""
        supply, best = self._supply, self._best
        steps = np.maximum((np.array(cheapest.counts) - best.counts + 1) // 2, 1)
        while cheapest.price > best.price and self._has_time():
            steps = np.minimum(steps, cheapest.counts)
            savings = steps * (supply.prices + 1) * np.where(np.greater(cheapest.counts, best.counts), 1e3, 1)
            if not savings.any():
                break
            k = int(savings.argmax())
            counts = (*cheapest.counts[:k], cheapest.counts[k] - int(steps[k]), *cheapest.counts[k + 1 :])
            possible = (
                supply.limits.permit(counts) and supply.provisioning.catalogue.price(counts) >= best.price
            )
            if possible and (trial := self._greedy(counts)).placed >= best.placed:
                cheapest = trial
            else:
                steps[k] //= 2
        return cheapest
