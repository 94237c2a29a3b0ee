"""Find out whether a pod lacks capacity only because the free capacity is spread over several nodes.

Running pods are moved by counting, and the pod is retried without them. Their new nodes are tested only for
the commonest rules, so `rebalance` has the last word.
"""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.definitions import names
from ...framework.dra.index import device_index
from ...framework.index.node_selection import required_mask, selector_mask
from ...framework.rules.eviction_budgets import budgets_covering
from ...framework.rules.groups import group_of
from ...framework.rules.tolerations import tolerated_mask
from ...models.kubernetes.requests import pod_requests
from ...models.pending import MAX_NAMES
from .claims import device_supplies
from .facts import fact
from .gang_start import likeliest_domains, missing_members
from .lift import NOTHING, Lift
from .pod_filters import filters_of
from .shortages import resource_supplies
from .volume_locations import locations_of

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from ...models.pending import Fact
    from .retry import Retry
    from .supply import Supply

_MAX_DOMAINS: Final = 4
_MAX_FAILED_NODES: Final = 20
_MOVABILITY_WORK: Final = 30


def fragmentation(retry: Retry, i: int) -> Fact | None:
    """Return the running pods whose moves would let pod i start, with its gang."""
    state, group = retry.state, group_of(retry.cluster, i)
    if (filters := filters_of(state, i)) is None or not (eligible := filters.eligible).any():
        return None
    data = {plugin.name: each for plugin, each in filters.data.items()}
    if names.NODE_RESOURCES_FIT not in data:
        return None
    supplies = resource_supplies(data[names.NODE_RESOURCES_FIT], state, eligible)
    supplies += device_supplies(state, i, eligible) if names.DYNAMIC_RESOURCES in data else ()
    count = max(missing_members(state, group), 1) if group else 1
    if any(each.free.sum() < count * each.needed[eligible].min() for each in supplies):
        return None
    keys = group.topology_keys if group else ()
    merit = supplies[-1].free * eligible
    domains = likeliest_domains(state, group, keys, merit) if group else [eligible]
    for domain in islice(domains, _MAX_DOMAINS):
        moved = _Moves(retry, supplies).for_copies(count, domain & eligible)
        if moved and retry.fits(i, Lift(frozenset(moved))) and not retry.fits(i, NOTHING):
            pods = (retry.cluster.pods[j].key for j in moved[:MAX_NAMES])
            return fact("fragmented", *pods, count=len(moved))
    return None


class _Moves:
    """The free amounts while pods move. Their rows are a pod's supplies, and then all indexed resources."""

    def __init__(self, retry: Retry, supplies: list[Supply]) -> None:
        self._retry, self._supplies, cluster = retry, supplies, retry.cluster
        others = np.maximum(cluster.allocatable - retry.state.requested, 0)
        self._free = np.vstack([*(each.free for each in supplies), others])
        self._needed = np.vstack([*(each.needed for each in supplies), np.zeros_like(others)])
        resources = ("pods", *cluster.resources)
        self._device_rows = [k for k, each in enumerate(supplies) if each.resource not in resources]
        self._n_devices = (
            len(index.inventory.devices) if self._device_rows and (index := device_index(cluster)) else 0
        )

    def for_copies(self, count: int, nodes: Bools) -> list[int]:
        """Return the pods to move so that some nodes hold `count` copies of the pod; none if that fails."""
        sizes = np.array([each.allocatable >= each.needed for each in self._supplies])
        numbers = np.flatnonzero(nodes & sizes.all(axis=0))
        shares = np.minimum(self._free, self._needed) / np.maximum(self._needed, 1)
        nearest = numbers[np.argsort(-shares.sum(axis=0)[numbers], kind="stable")].tolist()
        moved, n_failed = list[int](), 0
        for n in nearest:
            while count and (pods := self._take_one_copy(n, moved)) is not None:
                moved, count, n_failed = moved + pods, count - 1, 0
            if not count or (n_failed := n_failed + 1) > _MAX_FAILED_NODES:
                break
        return [] if count else moved

    def _take_one_copy(self, n: int, moved: list[int]) -> list[int] | None:
        """Reserve a copy's amounts on node n, and return the pods that move for it; None if too few can."""
        retry, free, pods = self._retry, self._free.copy(), list[int]()
        retry.budget.spend_on_filters()
        free[:, n] -= self._needed[:, n]
        lacks = (free[:, n] < 0).any()
        if lacks and (movable := [j for j in retry.state.pods_on(n) if j not in moved and self._may_move(j)]):
            retry.budget.spend(2 * self._n_devices)  # their usage on one node takes a pass over all
            usages = [each.usage(n) for each in self._supplies]
            amounts = {
                j: np.array([*(usage.get(j, 0) for usage in usages), *retry.cluster.pods[j].usage])
                for j in movable
            }
            for j in sorted(amounts, key=lambda j: -amounts[j][free[:, n].argmin()]):
                if amounts[j][free[:, n] < 0].any() and (host := self._host(j, amounts[j], free)) is not None:
                    free[:, n] += amounts[j]
                    free[:, host] -= amounts[j]
                    pods.append(j)
        if (free[:, n] < 0).any():
            return None
        self._free = free
        return pods

    def _host(self, j: int, amounts: Ints, free: Ints) -> int | None:
        """Return the fullest other node for running pod j. Any claims must be for counted devices."""
        state, cluster = self._retry.state, self._retry.cluster
        self._retry.budget.spend_on_filters()
        info, spec = cluster.pods[j], cluster.pods[j].pod.spec
        nodes = (free >= amounts[:, None]).all(axis=0) & tolerated_mask(cluster, spec.tolerations)
        nodes &= required_mask(cluster, spec.node_selector, spec.required_node_affinity)
        nodes[state.node_of[j]] = False
        if not nodes.any() or (spec.resource_claims and not amounts[self._device_rows].any()):
            return None
        for location in locations_of(cluster, j):
            nodes &= selector_mask(cluster, location.nodes)
        numbers = np.flatnonzero(nodes)
        fullest = numbers[np.argsort(free[len(self._supplies) - 1, numbers], kind="stable")]
        for n in fullest[:_MAX_FAILED_NODES].tolist():
            others = [cluster.pods[k] for k in state.pods_on(n)]
            terms = info.terms.required_anti_affinity
            if not any(t.matches_existing_pod(each.namespace, each.labels) for t in terms for each in others):
                return int(n)
        return None

    def _may_move(self, j: int) -> bool:
        """Whether pod j may be evicted, and needs no extended resource that the rows omit."""
        from ...framework.rules.movable import why_not
        from ...models.moves import MoveOptions

        cluster = self._retry.cluster
        info, group = cluster.pods[j], group_of(cluster, j)
        self._retry.budget.spend(_MOVABILITY_WORK)
        return (
            info.initial_node >= 0
            and not self._retry.state.terminating[j]
            and all(name in cluster.resources for name in pod_requests(info.pod) if "/" in name)
            and not (group and (group.topology_keys or group.evicted_whole))
            and not any(budget.refuses(cluster, j) for budget in budgets_covering(cluster, j))
            and why_not(cluster, j, MoveOptions()) is None
        )
