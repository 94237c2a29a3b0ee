"""Run local search in background threads while the greedy baseline runs.

On a large round greedy takes long, and would leave the other cores idle. The threads stop when the search
scheduler takes over, which continues from their best solution.
"""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING, Final

from ..deadline import Deadline, expiring_when, monotonic
from ..turns import tier_weights

if TYPE_CHECKING:
    from .search import LocalSearch

# Seconds for a thread's first solution, and then for the first open tier in each pass over the tiers.
_TURN: Final = 1.0


class BackgroundSearch:
    """Threads that each build a solution, and then improve the best one.

    `tiers` is how many of the first tiers they search; None means all. `seconds` sums the threads' time.
    """

    def __init__(self, local: LocalSearch, threads: int, tiers: int | None = None) -> None:
        self.local = local
        self.seconds = 0.0
        self._tiers = tiers
        self._stopping = threading.Event()
        self._errors: list[Exception] = []
        self.threads = [threading.Thread(target=self._run, daemon=True) for _ in range(threads)]
        for thread in self.threads:
            thread.start()

    def stop(self) -> None:
        """End the threads, once they have offered their solutions. The first error is raised here."""
        self._stopping.set()
        for thread in self.threads:
            thread.join()
        if self._errors:
            error, self._errors = self._errors[0], []
            raise error

    def _run(self) -> None:
        start = monotonic()
        try:
            with expiring_when(self._stopping.is_set):
                self.local.construct(hint=None, deadline=Deadline.after(_TURN))
                while not self._stopping.is_set() and (weights := self._open_tiers()):
                    for tier, weight in weights.items():
                        if not self._stopping.is_set():
                            self.local.improve(tier, Deadline.after(weight * _TURN))
        except Exception as error:
            self._errors.append(error)
        self.seconds += monotonic() - start

    def _open_tiers(self) -> dict[int, float]:
        """Return a share of `_TURN` for each tier in which the best solution may improve, numbered from 1."""
        local = self.local
        costs = () if local.best is None else local.best.costs[: self._tiers]
        gaps = []
        for tier, cost in enumerate(costs, start=1):
            costs_above = costs[: tier - 1]
            gaps.append(cost - local.lower_bound(costs_above) if local.can_change_tier(tier) else 0)
        weights = tier_weights(costs, gaps, stalls={})  # these threads keep no record of fruitless turns
        return {index + 1: weight for index, weight in weights.items()}
