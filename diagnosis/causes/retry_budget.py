"""Limit the work of all retries for one answer, so that it is linear in the cluster's size and repeatable."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster

# A unit of work takes about a microsecond.
_MIN_WORK: Final = 1_000_000
_WORK_PER_POD: Final = 10


class BudgetSpentError(Exception):
    """A retry has no answer, so its rule must not be named."""


class RetryBudget:
    """The remaining work. Each method raises `BudgetSpentError` if too little is left."""

    def __init__(self, cluster: Cluster) -> None:
        self._remaining = _MIN_WORK + _WORK_PER_POD * len(cluster.pods)
        self._per_filtering = 100 + cluster.n_nodes // 50
        self._per_copy = self._per_filtering + len(cluster.pods) // 200

    def spend(self, work: int) -> None:
        """Count some work, such as reading that many pods."""
        if work > self._remaining:
            raise BudgetSpentError
        self._remaining -= work

    def spend_on_filters(self) -> None:
        """Count one run of a pod's filters."""
        self.spend(self._per_filtering)

    def spend_on_copy(self, n_changes: int = 0) -> None:
        """Count a copy of the state, in which some pods are removed."""
        self.spend(self._per_copy + n_changes)
