"""PodDisruptionBudgets as the Eviction API applies them to moved pods.

An empty selector covers the whole namespace. Unlike in preemption (`budgets`), a pod with several budgets
is rejected. An unhealthy pod is evicted free of charge if `unhealthyPodEvictionPolicy` allows it, or if the
budget already has enough healthy pods.

A budget *charges* a pod if evicting it uses up one of the allowed disruptions. It *gains* a healthy pod
whenever an unhealthy one is moved, because the replacement is assumed to become healthy.

Source: kubernetes pkg/registry/core/pod/storage/eviction.go.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ...models.kubernetes.budgets import is_healthy
from ...models.lazy_dataclass import dataclass
from ...models.lifecycle.eviction import disruptions_allowed, needs_disruption
from ..index.caches import Dependency, cached
from .budgets import selecting_pdbs

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ...models.kubernetes.policy import PodDisruptionBudget
    from ..index.cluster import Cluster


@dataclass(frozen=True, slots=True)
class EvictionBudget:
    """One PodDisruptionBudget.

    Attributes
    ----------
    index : int
        Its position among the budgets that select any pod, in input order.
    key : str
        `namespace/name`.
    allowed : int
        How many more disruptions its status allows; 0 or more.
    source : PodDisruptionBudget
    """

    index: int
    key: str
    allowed: int
    source: PodDisruptionBudget

    def covers(self, cluster: Cluster, i: int) -> bool:
        """Whether the budget covers pod i."""
        info, selector = cluster.pods[i], self.source.spec.selector
        return (
            info.namespace == self.source.namespace and selector is not None and selector.matches(info.labels)
        )

    def is_healthy(self, cluster: Cluster, i: int) -> bool:
        """Whether the budget's status counts pod i as healthy."""
        return is_healthy(cluster.pods[i].pod, self.source.status.disrupted_pods, cluster.snapshot.now)

    def refuses(self, cluster: Cluster, i: int, gained: int = 0) -> bool:
        """Whether the budget refuses to evict pod i, once it has `gained` more healthy pods."""
        return not disruptions_allowed(self.source, gained) and self.charges(cluster, i, gained)

    def charges(self, cluster: Cluster, i: int, gained: int = 0) -> bool:
        """Whether evicting pod i, which the budget covers, uses up one of its disruptions."""
        pod = cluster.pods[i].pod
        # A pod without a node is the replacement of a moved pod, and is healthy once it is bound.
        return not pod.spec.node_name or needs_disruption(pod, self.source, cluster.snapshot.now, gained)


@cached(Dependency.STRUCTURE)
def eviction_budgets(cluster: Cluster) -> tuple[EvictionBudget, ...]:
    """Return the budgets of a cluster that select pods, in input order."""
    return tuple(_budget_by_position(cluster).values())


@cached(Dependency.STRUCTURE)
def _budget_by_position(cluster: Cluster) -> dict[int, EvictionBudget]:
    resolved: dict[int, EvictionBudget] = {}
    for position, item in enumerate(cluster.snapshot.pod_disruption_budgets):
        if item.spec.selector is not None:
            allowed = max(item.status.disruptions_allowed or 0, 0)
            resolved[position] = EvictionBudget(len(resolved), item.key, allowed, item)
    return resolved


@cached(Dependency.STRUCTURE, key=lambda cluster, i: cluster.pods[i].label_class)
def budgets_covering(cluster: Cluster, i: int) -> tuple[EvictionBudget, ...]:
    """Return the budgets that cover pod i, in input order."""
    return tuple(map(_budget_by_position(cluster).__getitem__, selecting_pdbs(cluster, i)))


def budgets_charged_for(cluster: Cluster, i: int) -> tuple[EvictionBudget, ...]:
    """Return the budgets that lose a disruption if pod i is evicted."""
    return tuple(budget for budget in budgets_covering(cluster, i) if budget.charges(cluster, i))


def possible_gains(cluster: Cluster, pods: Iterable[int]) -> Counter[int]:
    """Return how many healthy pods each budget (by index) can gain if these pods are replaced."""
    unhealthy = [(b, i) for i in pods for b in budgets_covering(cluster, i) if not b.is_healthy(cluster, i)]
    gains: Counter[int] = Counter()
    # Each replaced unhealthy pod may unblock the eviction of others, so repeat until nothing changes.
    while True:
        new_gains = Counter(b.index for b, i in unhealthy if not b.refuses(cluster, i, gains[b.index]))
        if new_gains == gains:
            return gains
        gains = new_gains


def never_evictable(cluster: Cluster, pods: Collection[int]) -> dict[int, EvictionBudget]:
    """Return the pods that a budget protects in every order of replacement."""
    gains = possible_gains(cluster, pods)
    return {i: b for i in pods for b in budgets_covering(cluster, i) if b.refuses(cluster, i, gains[b.index])}
