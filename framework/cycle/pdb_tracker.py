"""Track the remaining disruptions of each PodDisruptionBudget (PDB), and the eviction limits, in a round.

Evicting a pod *charges* its PDBs: each loses one allowed disruption. A victim whose priority class protects
its PDBs (a *guarded* pod, KEP-4664) is charged immediately, because it goes through the Eviction API. Other
victims are deleted, and are charged at the end of the pass over the queue.

The user may also limit the number of evictions and of PDB violations (`RemainingLimits`). kube-scheduler
has no such limits, so the greedy baseline skips any preemption that would exceed one. A victim counts as a
violation if earlier victims have exhausted one of its PDBs. The other victims fit within every PDB, so this
count is an upper bound on the plan's violations.

Source: docs/model.md, "Limits on evictions".
"""

from array import array
from collections.abc import Callable, Iterable
from copy import copy
from dataclasses import field, replace
from itertools import count
from typing import TYPE_CHECKING

from ...models.lazy_dataclass import dataclass
from ..index.caches import Dependency, cached
from ..rules.budgets import budgets, charged_budgets

if TYPE_CHECKING:
    from ..index.cluster import Cluster


_tracker_numbers = count(1)  # gives each tracker a unique number


@dataclass(slots=True)
class RemainingLimits:
    """The remainder of the user's limits on evictions and PDB violations.

    Attributes
    ----------
    cluster : Cluster
    evictions, violations : int or None
        How many more there may be of each; None if that is not limited.
    remaining : list of int
        The remaining disruptions of each budget, by `Budget.index`.
    evicted : set of int
        The victims counted so far.
    """

    cluster: Cluster
    evictions: int | None
    violations: int | None
    remaining: list[int]
    evicted: set[int] = field(default_factory=set)

    @classmethod
    def of(cls, cluster: Cluster) -> RemainingLimits:
        """Return the limits at the start of a round."""
        limits = cluster.snapshot.limits
        return cls(cluster, limits.evictions, limits.violations, [b.allowed for b in budgets(cluster)])

    def copy(self) -> RemainingLimits:
        """Return an independent copy."""
        return replace(self, remaining=list(self.remaining), evicted=set(self.evicted))

    def allows(self, victims: Iterable[int]) -> bool:
        """Whether these further victims may be evicted; pods terminating in the input always may."""
        after = self.copy()
        after.spend(victims)
        return all(left is None or left >= 0 for left in (after.evictions, after.violations))

    def spend(self, victims: Iterable[int]) -> None:
        """Count victims against the limits, skipping those that are already counted or terminating."""
        for j in victims:
            if j in self.evicted or self.cluster.pods[j].terminating:
                continue
            self.evicted.add(j)
            charged = charged_budgets(self.cluster, j)
            violates = any(self.remaining[b] <= 0 for b in charged)
            if self.evictions is not None:
                self.evictions -= 1
            if violates and self.violations is not None:
                self.violations -= 1
            if not violates:
                for b in charged:
                    self.remaining[b] -= 1


class _BudgetsToCharge(dict[int, list[int]]):
    """The PDBs that evicting each pod would charge, filled in on first use."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self._shared = cluster, _charges_by_pod(cluster)

    def __missing__(self, i: int) -> list[int]:
        if (charged := self._shared.get(i)) is None:
            charged = self._shared[i] = charged_budgets(self._cluster, i)
        self[i] = charged
        return charged


class PdbTracker:
    """Tracks the remaining disruptions of each PDB, and the eviction limits, in one round.

    There are two separate accounts, and callers report each victim to both:

    - `charge` updates `allowed`, the PDBs as kube-scheduler sees them. Most victims are charged only at the
      end of a pass over the queue.
    - `count_evictions` updates `limits` as soon as a victim is chosen. To recognise violations at that time,
      `limits` keeps its own count for each PDB, which a violating victim does not lower.

    Attributes
    ----------
    allowed : array of int
        The remaining disruptions of each PDB, by `Budget.index`; never below 0.
    budgets_to_charge : callable
        Returns the PDBs that evicting a pod would charge, or none if it is already charged; shared.
    limits : RemainingLimits or None
        None if the user has set no limits.
    """

    __slots__ = ("_charged_pods", "_charges", "_tracker_number", "allowed", "budgets_to_charge", "limits")

    def __init__(self, cluster: Cluster) -> None:
        self._tracker_number = next(_tracker_numbers)
        self.allowed = array("q", [budget.allowed for budget in budgets(cluster)])  # NumPy copies it quickly
        self._charged_pods: set[int] = set()
        self._charges = _BudgetsToCharge(cluster)
        self.budgets_to_charge: Callable[[int], list[int]] = self._charges.__getitem__
        self.limits = RemainingLimits.of(cluster) if cluster.snapshot.limits.has_user_limits else None

    @property
    def moment(self) -> tuple[int, int]:
        """A cache key that changes with each charge and differs between trackers."""
        return self._tracker_number, len(self._charged_pods)

    @property
    def charged_pods(self) -> frozenset[int]:
        """The pods that have been charged."""
        return frozenset(self._charged_pods)

    def charge(self, victims: Iterable[int]) -> None:
        """Charge the budgets of victims, each once."""
        for i in victims:
            for b in self.budgets_to_charge(i):
                self.allowed[b] = max(0, self.allowed[b] - 1)
            self._charged_pods.add(i)
            self._charges[i] = []

    def within_limits(self, victims: Iterable[int]) -> bool:
        """Whether the eviction limits allow these victims in addition to earlier ones."""
        return self.limits is None or self.limits.allows(victims)

    def count_evictions(self, victims: Iterable[int]) -> None:
        """Count victims against the limits on evictions, each once."""
        if self.limits is not None:
            self.limits.spend(victims)

    def trial(self) -> PdbTracker:
        """Return a tracker for a trial run.

        `count_evictions` on it leaves this tracker unchanged. A trial must not call `charge`, because the two
        trackers share `allowed`, and are the same object if there are no limits.
        """
        if self.limits is None:
            return self
        other = copy(self)
        other.limits = self.limits.copy()
        return other


@cached(Dependency.PODS)
def _charges_by_pod(cluster: Cluster) -> dict[int, list[int]]:
    """Return the table of each pod's PDBs, which all trackers of a cluster share and fill."""
    return {}
