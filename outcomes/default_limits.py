"""The default limits on evictions: a plan does no harm beyond that of greedy's run of the same round.

- Of the pods of each PodDisruptionBudget (PDB), it evicts as many as the PDB allows, or as greedy evicts if
  that is more. This number is the PDB's *cap*. Pods match as for the Eviction API.
- It evicts a protected pod only if greedy does.

Source: docs/model.md, "Default limits".
"""

from __future__ import annotations

from collections import Counter
from copy import copy
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ..framework.index.caches import Dependency, cached, invalidate
from ..framework.rules.budgets import budgets, charged_budgets
from ..framework.rules.eviction_budgets import budgets_covering, eviction_budgets
from ..framework.rules.protection import why_protected
from ..framework.runs.greedy import run_to_quiescence
from ..models.eviction_limits import EvictionLimits, GreedyHarm

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from ..framework.index.cluster import Cluster
    from ..models.plan import Limits
    from ..models.snapshot import Snapshot

NO_HARM: Final = GreedyHarm()
"""The strictest limits. A plan within them is within those of any run of greedy."""


def has_default_limits(cluster: Cluster) -> bool:
    """Whether the default limits apply, and the round may evict at all."""
    limits = cluster.snapshot.limits
    return limits.disruption == "greedy" and limits.evictions != 0


def capped_budgets(cluster: Cluster, i: int) -> list[int]:
    """Return the `eviction_budgets` whose caps count the eviction of pod i, by index."""
    pod = cluster.pods[i].pod
    return [b.index for b in budgets_covering(cluster, i) if pod.name not in b.source.status.disrupted_pods]


def protection_of(cluster: Cluster, i: int) -> str | None:
    """Return why pod i is protected; None if it is not, or is not running."""
    info = cluster.pods[i]
    is_running = info.initial_node >= 0 and not info.terminating
    return why_protected(info.pod, cluster.snapshot.now) if is_running else None


def harm_of(cluster: Cluster, victims: Iterable[int]) -> GreedyHarm:
    """Return the harm that a set of evictions does; none counts without default limits."""
    if not has_default_limits(cluster):
        return NO_HARM
    evicted = [v for v in set(victims) if not cluster.pods[v].terminating]
    counts, pdbs = Counter(b for v in evicted for b in capped_budgets(cluster, v)), eviction_budgets(cluster)
    return GreedyHarm(
        frozenset((pdbs[b].key, count) for b, count in counts.items() if count > pdbs[b].allowed),
        frozenset(cluster.pods[v].key for v in evicted if protection_of(cluster, v)),
    )


def set_greedy_harm(cluster: Cluster, harm: GreedyHarm) -> None:
    """Fix the default limits of a round. No search of it may be running."""
    if harm != cluster.greedy_harm:
        cluster.greedy_harm = harm
        invalidate(cluster, Dependency.LIMITS)


def greedy_harm(cluster: Cluster) -> GreedyHarm:
    """Return the harm that a round's plans may do. If that is not known yet, this runs greedy."""
    if cluster.greedy_harm is None:
        whole = copy(cluster)
        whole.pending, whole.caches = cluster.round_pods, {}
        victims = run_to_quiescence(whole).victims if may_do_harm(cluster) else ()
        cluster.greedy_harm = harm_of(cluster, (victim for victim, _, _ in victims))
    return cluster.greedy_harm


def may_do_harm(cluster: Cluster) -> bool:
    """Whether the default limits can restrict a round: it has a PDB or a protected pod."""
    return has_default_limits(cluster) and (
        bool(eviction_budgets(cluster)) or any(protection_of(cluster, i) for i in cluster.bound)
    )


def fixed_limits(cluster: Cluster) -> EvictionLimits:
    """Return a round's limits with greedy's harm, so that they stay the same in a variant of the round."""
    limits = cluster.snapshot.limits
    return replace(limits, greedy_harm=greedy_harm(cluster)) if has_default_limits(cluster) else limits


def with_fixed_limits(cluster: Cluster) -> Snapshot:
    """Return a round's snapshot with its `fixed_limits`."""
    return replace(cluster.snapshot, limits=fixed_limits(cluster))


def limits_of(cluster: Cluster) -> Limits | None:
    """Return the limits that an answer records; None if there are none."""
    return fixed_limits(cluster).document()


class DefaultLimits:
    """The default limits of one round; none under `--disruption any`.

    Attributes
    ----------
    caps : list of int
        By index of `eviction_budgets`.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self._applies = cluster, has_default_limits(cluster)
        harm = greedy_harm(cluster) if self._applies else NO_HARM
        self._protected_victims, evictions = harm.protected_victims, dict(harm.pdb_evictions)
        self._pdbs = eviction_budgets(cluster) if self._applies else ()
        self.caps = [max(pdb.allowed, evictions.get(pdb.key, 0)) for pdb in self._pdbs]
        self._accepted: frozenset[int] = frozenset()  # the latest victims that were within the limits
        self._violable = [
            not self._applies or evictions.get(pdb.key, 0) > pdb.allowed for pdb in budgets(cluster)
        ]

    def caps_of(self, i: int) -> list[int]:
        """Return the indices of the `caps` that count the eviction of pod i."""
        is_counted = self._pdbs and not self._cluster.pods[i].terminating
        return capped_budgets(self._cluster, i) if is_counted else []

    def row_name(self, cap: int) -> str:
        """Return the name of a cap's constraint, in models and certificates."""
        return f"disruption[{self._pdbs[cap].key}]"

    def violable_budgets(self, i: int) -> list[int]:
        """Return the `charged_budgets` of pod i that a plan may violate. The caps imply the others."""
        return [b for b in charged_budgets(self._cluster, i) if self._violable[b]]

    def protects(self, i: int) -> str | None:
        """Return why pod i is protected, unless it is not or greedy evicts it."""
        reason = self._applies and protection_of(self._cluster, i)
        return reason if reason and self._cluster.pods[i].key not in self._protected_victims else None

    def forbids(self, i: int) -> bool:
        """Whether no plan may evict pod i."""
        return self._applies and (any(not self.caps[b] for b in self.caps_of(i)) or bool(self.protects(i)))

    def allows(self, victims: Collection[int], earlier: Counter[int]) -> bool:
        """Whether some pods may be evicted, given the `earlier` evictions that each cap counts."""
        counts = Counter(b for v in victims for b in self.caps_of(v))
        is_within_caps = all(earlier[b] + count <= self.caps[b] for b, count in counts.items())
        return is_within_caps and not any(map(self.protects, victims))

    def exceeded_by(self, victims: Collection[int]) -> tuple[list[int], dict[int, int]]:
        """Return the protected pods among some victims, and their number under each cap that they exceed."""
        if (key := frozenset(victims)) == self._accepted:  # a plan is checked several times
            return [], {}
        counts = sorted(Counter(b for v in victims for b in self.caps_of(v)).items())
        excess = sorted(filter(self.protects, victims)), {b: n for b, n in counts if n > self.caps[b]}
        if not any(excess):
            self._accepted = key
        return excess

    def excesses(self, victims: Collection[int]) -> Iterator[str]:
        """Yield a message for each limit that a set of evictions exceeds."""
        pods, counts = self.exceeded_by(victims)
        for v in pods:
            yield f"{self._cluster.pods[v].key} is evicted, but {self.protects(v)}, and greedy spares it"
        for b, count in counts.items():
            pdb, lost = self._pdbs[b], "1 pod" if count == 1 else f"{count} pods"
            limit = "it allows" if self.caps[b] == pdb.allowed else "greedy evicts"
            yield f"PodDisruptionBudget {pdb.key} loses {lost}, but {limit} only {self.caps[b]}"


@cached(Dependency.STRUCTURE | Dependency.LIMITS, any_queue=True)
def default_limits(cluster: Cluster) -> DefaultLimits:
    """Return a round's default limits."""
    return DefaultLimits(cluster)


def exceeded_default_limit(cluster: Cluster, victims: Collection[int]) -> str:
    """Return the first default limit that some evictions exceed, or an empty string.

    Evictions that do no harm are within any limits, so they need no run of greedy.
    """
    if not has_default_limits(cluster):
        return ""
    if cluster.greedy_harm is None and harm_of(cluster, victims) == NO_HARM:
        return ""
    return next(default_limits(cluster).excesses(victims), "")
