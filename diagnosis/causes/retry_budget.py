"""Limit the work of all retries for one answer, so that it is linear in the cluster's size."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...runtime.deadline import NEVER

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...runtime.deadline import Deadline

# A unit of work takes about a microsecond.
_MIN_WORK: Final = 1_000_000
_WORK_PER_POD: Final = 20
_ASSURED_SHARE: Final = 0.15
"""The share of the work that is done even after the deadline, so that a small round has all its causes."""


class BudgetSpentError(Exception):
    """A retry has no answer, so its rule must not be named."""


class RetryBudget:
    """The remaining work. Each method raises `BudgetSpentError` if too little is left."""

    def __init__(self, cluster: Cluster, deadline: Deadline = NEVER) -> None:
        self._remaining = _MIN_WORK + _WORK_PER_POD * len(cluster.pods)
        self._deadline, self._optional = deadline, (1 - _ASSURED_SHARE) * self._remaining
        self._per_filtering = 100 + cluster.n_nodes // 50
        self._per_copy = self._per_filtering + len(cluster.pods) // 200

    def spend(self, work: int) -> None:
        """Count some work, such as reading that many pods."""
        if work > self._remaining or (self._remaining - work < self._optional and self._deadline.expired):
            raise BudgetSpentError
        self._remaining -= work

    def spend_on_filters(self) -> None:
        """Count one run of a pod's filters."""
        self.spend(self._per_filtering)

    def spend_on_copy(self, n_changes: int = 0) -> None:
        """Count a copy of the state, in which some pods are removed."""
        self.spend(self._per_copy + n_changes)
