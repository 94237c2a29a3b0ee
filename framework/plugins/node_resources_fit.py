"""NodeResourcesFit: a pod's requested resources must be free on the node.

`base` describes the methods. `i` is the pod being scheduled and `n` a node. A *verdict* is 0 if the node
passes, and otherwise selects a reason. A *fork* is the filter's data for one node, on which preemption adds
and removes other pods (`j`).

The filter also requires a free *slot*, since a node allows only so many pods. An extended resource is
*served* if DRA devices may provide it; it is then checked here only on nodes that offer it through a device
plugin.

Source: kube-scheduler 1.34.1 plugins/noderesources (fit.go, resource_allocation.go, least_allocated.go,
most_allocated.go, requested_to_capacity_ratio.go).
"""

from collections.abc import Sequence
from functools import cached_property
from operator import gt
from typing import TYPE_CHECKING, ClassVar, Final, cast

import numpy as np

from ...models.errors import KubestowError
from ...models.kubernetes.config import NodeResourcesFitArgs, PluginArgs, UtilizationShapePoint
from ...models.kubernetes.requests import is_extended_resource
from ...models.lazy_dataclass import dataclass
from ..definitions import names
from ..definitions.arrays import Bools, Ints
from ..definitions.status import Code
from ..dra.extended import mapped_resources
from ..dra.extended import nodes_with_allocatable as nodes_that_offer
from ..index.caches import Dependency, cached, recently_used
from ..index.shortfalls import Shortfall, short_of
from ..loops.active import loops_for
from ..rules.scored_resources import Amounts, ScoredResources, weighted_rows
from ..state.free_capacity import POD_SLOTS, FreeCapacity, free_on
from .base import MAX_NODE_SCORE, LocalFilter, Nodes, ScorePlugin, Verdicts

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

TOO_MANY_PODS: Final = "Too many pods"

# The filter's verdicts: too little is free now, or a request exceeds the node's whole allocatable.
_SHORT: Final = 1
_OVERSIZED: Final = 2

_ALL: Final = slice(None)

_MAX_PRIORITIES: Final = 8
"""The number of priorities whose free capacity is cached; the least recently used are dropped first."""


@dataclass(eq=False)
class ResourceRequests:
    """The resources that a pod requests, as parallel lists.

    `rows` holds each resource's index in `Cluster.resources`, and `served` whether DRA devices may provide
    it.
    """

    rows: list[int]
    amounts: list[int]
    served_by_devices: list[bool]

    @cached_property
    def table(self) -> Ints:
        """The index and the amount of each resource; int64[R, 2]."""
        return np.array((self.rows, self.amounts), dtype=np.int64).T


@dataclass(slots=True, eq=False)
class Shortages:
    """The possible reasons of a rejection. `table` has a mask of nodes for each, and then their union."""

    reasons: list[str]
    table: Bools

    @property
    def union(self) -> Bools:
        """The nodes that have any shortage; read-only."""
        mask: Bools = self.table[-1]
        return mask


@dataclass(slots=True, eq=False)
class _Fork:
    """One node's free capacity; `free` has an amount for each requested row."""

    requests: ResourceRequests
    node: int
    free: list[int]
    slots: int


class NodeResourcesFit(LocalFilter, ScorePlugin):
    """Rejects nodes with insufficient resources; scores by LeastAllocated, MostAllocated or a shape."""

    name: ClassVar[str] = names.NODE_RESOURCES_FIT
    codes: ClassVar[tuple[Code, ...]] = (Code.SUCCESS, Code.UNSCHEDULABLE, Code.UNRESOLVABLE)

    def __init__(self, cluster: Cluster, args: PluginArgs) -> None:
        super().__init__(cluster, args)
        fit = cast("NodeResourcesFitArgs", args)
        self._is_checked = checked_resources(cluster, fit)
        self.strategy = fit.scoring_strategy
        self._scored_rows = weighted_rows(cluster, self.strategy.resources)
        shape = self.strategy.requested_to_capacity_ratio
        self.shape: Ints = np.zeros(0, dtype=np.int64)
        if self.strategy.type == "RequestedToCapacityRatio":
            if shape is None or not shape.shape:
                raise KubestowError(
                    f"KubeSchedulerConfiguration: {self.name}: scoringStrategy: "
                    "requestedToCapacityRatio.shape needs at least one point"
                )
            self.shape = shape_table(shape.shape)
        self._requests: dict[tuple[int, ...], ResourceRequests] = {}
        self._scored: dict[tuple[int, ...], ScoredResources] = {}
        self._reasons = [f"Insufficient {name}" for name in cluster.resources]
        self._smallest = [int(row.min()) if row.size else 0 for row in cluster.allocatable]
        self._all_nodes: Bools = np.ones(cluster.n_nodes, dtype=np.bool_)
        self._free = FreeCapacity()
        self._free_by_priority: dict[int, FreeCapacity] = {}
        self._served = {cluster.resource_index[name] for name in mapped_resources(cluster)}

    def pre_filter(self, state: State, i: int) -> ResourceRequests:
        """Return the pod's requests, in the order in which shortages are reported."""
        info = self.cluster.pods[i]
        requests = self._requests.get(info.request)
        if requests is None:
            rows = [r for r, amount in enumerate(info.request) if amount > 0 and self._is_checked[r]]
            served = [r in self._served for r in rows]
            requests = self._requests[info.request] = ResourceRequests(
                rows, [info.request[r] for r in rows], served
            )
        return requests

    def is_state_independent(self, i: int) -> bool:
        """Return True: PreFilter does not depend on the state."""
        return True

    def depends_only_on_load(self, data: ResourceRequests | ScoredResources) -> bool:
        """Whether the result depends only on a node's allocatable and requested amounts.

        `data` is that of the score or of the filter. The filter does not qualify if a request is served.
        """
        return isinstance(data, ScoredResources) or not any(data.served_by_devices)

    def filter_nodes(self, data: ResourceRequests, state: State, i: int, nodes: Nodes) -> Verdicts:
        """Return the verdicts of some nodes."""
        if isinstance(nodes, slice) and nodes == _ALL:
            return self.verdicts_of(data, self.shortages(data, self.free_capacity(state)))
        return self.verdicts_of(data, self.shortages(data, free_on(state, nodes), nodes), nodes)

    def passing(self, data: ResourceRequests, state: State, i: int) -> Bools:
        """Return the nodes that have no shortage."""
        return self.fitting(data, self.free_capacity(state), self._all_nodes)

    def fitting(self, data: ResourceRequests, free: Amounts, among: Bools) -> Bools:
        """Return those nodes of a mask that have no shortage, given the `free` capacity of all nodes."""
        if (loops := loops_for(self.cluster)) is None or any(data.served_by_devices):
            return among & ~self.shortages(data, free).union
        passed = among.copy()
        loops.exclude_short_nodes(passed, free, data.table)
        return passed

    def free_capacity(self, state: State, i: int | None = None) -> Amounts:
        """Return `FreeCapacity.of` a state; without a pod, nominations are ignored."""
        if i is None or not state.nominated:
            return self._free.of(state)
        priority = self.cluster.pods[i].priority
        return recently_used(self._free_by_priority, priority, FreeCapacity, _MAX_PRIORITIES).of(state, i)

    def shortages(self, data: ResourceRequests, free: Amounts, nodes: Nodes = _ALL) -> Shortages:
        """Return the shortages of some nodes, given their `free` capacity."""
        table = np.empty((len(data.rows) + 2, free.shape[1]), dtype=np.bool_)
        if (
            nodes is _ALL
            and (loops := loops_for(self.cluster)) is not None
            and not any(data.served_by_devices)
        ):
            loops.find_shortages(table, free, data.table)
        else:
            union = np.less(free[POD_SLOTS], 1, out=table[0])
            for k, r in enumerate(data.rows):
                is_short = np.less(free[r], data.amounts[k], out=table[k + 1])
                if data.served_by_devices[k]:  # DynamicResources checks the nodes that lack the resource
                    is_short &= nodes_that_offer(self.cluster, self.cluster.resources[r])[nodes]
                union = union | is_short
            table[-1] = union
        return Shortages(self.possible_reasons(data), table)

    def possible_reasons(self, data: ResourceRequests) -> list[str]:
        """Return the reason for a lack of pod slots, and that for each request."""
        return [TOO_MANY_PODS, *map(self._reasons.__getitem__, data.rows)]

    def exceeds_any_node(self, data: ResourceRequests) -> bool:
        """Whether a request is above the whole allocatable of some node."""
        return any(map(gt, data.amounts, map(self._smallest.__getitem__, data.rows)))

    def verdicts_of(self, data: ResourceRequests, shortages: Shortages, nodes: Nodes = _ALL) -> Verdicts:
        """Return the verdicts of some nodes, given their `shortages`."""
        verdicts = shortages.union.view(np.uint8)
        if not self.cluster.release.oversized_unresolvable:  # 1.33 reports this as an ordinary shortage
            return verdicts
        oversized = None
        for k, r in enumerate(data.rows):
            if (amount := data.amounts[k]) > self._smallest[r]:
                exceeds = shortages.table[k + 1] & (self.cluster.allocatable[r][nodes] < amount)
                oversized = exceeds if oversized is None else oversized | exceeds
        # An oversized request is also insufficient, so the sum is 0, `_SHORT` or `_OVERSIZED`.
        return verdicts if oversized is None else verdicts + oversized.view(np.uint8)

    def fork(self, data: ResourceRequests, state: State, i: int, n: int) -> _Fork:
        """Return the node's free capacity."""
        cluster = self.cluster
        if any(data.served_by_devices):
            data = self._requests_on(data, n)
        allocatable, used = cluster.allocatable, state.requested
        free = []
        for r in data.rows:
            free.append(allocatable.item(r, n) - used.item(r, n))
        return _Fork(data, n, free, cluster.allowed_pods.item(n) - state.pod_count.item(n))

    def _requests_on(self, requests: ResourceRequests, n: int) -> ResourceRequests:
        """Return the requests on node n, excluding those that devices serve there."""
        cluster = self.cluster
        checked = [
            k
            for k, r in enumerate(requests.rows)
            if not requests.served_by_devices[k] or nodes_that_offer(cluster, cluster.resources[r])[n]
        ]
        if len(checked) == len(requests.rows):
            return requests
        return ResourceRequests(
            [requests.rows[k] for k in checked],
            [requests.amounts[k] for k in checked],
            [requests.served_by_devices[k] for k in checked],
        )

    def add(self, fork: _Fork, j: int) -> None:
        """Subtract pod j's usage from the free capacity."""
        usage = self.cluster.pods[j].usage
        fork.slots -= 1
        for k, r in enumerate(fork.requests.rows):
            fork.free[k] -= usage[r]

    def remove(self, fork: _Fork, j: int) -> None:
        """Give pod j's usage back."""
        usage = self.cluster.pods[j].usage
        fork.slots += 1
        for k, r in enumerate(fork.requests.rows):
            fork.free[k] += usage[r]

    def take_slots(self, fork: _Fork, count: int) -> None:
        """Add this many pods without requests to the node, or remove them."""
        fork.slots -= count

    def check(self, fork: _Fork) -> int:
        """Filter the node. A request above its whole allocatable cannot be resolved by preemption."""
        verdict = _SHORT if fork.slots < 1 else 0
        for k, amount in enumerate(fork.requests.amounts):
            if amount > fork.free[k]:
                verdict = max(verdict, _SHORT)
                if amount > self.cluster.allocatable[fork.requests.rows[k], fork.node]:
                    return _OVERSIZED if self.cluster.release.oversized_unresolvable else _SHORT
        return verdict

    def reasons(self, fork: _Fork, verdict: int) -> tuple[str, ...]:
        """Name every shortage."""
        short = zip(fork.requests.rows, fork.requests.amounts, fork.free, strict=True)
        insufficient = [self._reasons[r] for r, amount, free in short if amount > free]
        return ((TOO_MANY_PODS,) if fork.slots < 1 else ()) + tuple(insufficient)

    def shortfalls(self, fork: _Fork, verdict: int, state: State, i: int) -> tuple[Shortfall, ...]:
        """Report every shortage with its amounts."""
        cluster, n = self.cluster, fork.node
        shortfalls: list[Shortfall] = []
        if fork.slots < 1:
            shortfalls.append(short_of("pods", 1, fork.slots, int(cluster.allowed_pods[n])))
        for r, amount, free in zip(fork.requests.rows, fork.requests.amounts, fork.free, strict=True):
            if amount > free:
                shortfalls.append(
                    short_of(cluster.resources[r], amount, free, int(cluster.allocatable[r, n]))
                )
        return tuple(shortfalls)

    def pre_score(self, state: State, i: int, nodes: Ints) -> ScoredResources:
        """Choose the resources that count, made once for equal requests."""
        request = self.cluster.pods[i].score_request
        scored = self._scored.get(request)
        if scored is None:
            scored = ScoredResources.of(self.cluster, i, self._scored_rows, defaults=True)
            self._scored[request] = scored
        return scored

    def score(self, data: ScoredResources, state: State, i: int, nodes: Ints) -> Ints:
        """Average the configured resources' scores by weight."""
        has_resource, allocatable, used = data.on(state, nodes)
        points, weights = self._points(used, allocatable), data.selection.weights
        if has_resource is not None:
            weights = weights * has_resource
        if self.strategy.type == "RequestedToCapacityRatio":
            # Upstream leaves resources that score 0 out of this average.
            weights = weights * (points > 0)
        total: Ints = np.add.reduce(points * weights, axis=0)
        divisor = np.maximum(np.add.reduce(weights, axis=0), 1)
        if self.strategy.type == "RequestedToCapacityRatio":
            # Round halves up, using integer arithmetic to stay exact.
            total, divisor = 2 * total + divisor, 2 * divisor
        average: Ints = total // divisor
        return average

    def _points(self, used: Amounts, allocatable: Amounts) -> Ints:
        """Score each resource by itself: int64, 0..100."""
        match self.strategy.type:
            case "LeastAllocated":
                points: Amounts = np.maximum(allocatable - used, 0) * MAX_NODE_SCORE // allocatable
            case "MostAllocated":
                points = np.minimum(used, allocatable) * MAX_NODE_SCORE // allocatable
            case "RequestedToCapacityRatio":
                points = self.shape[(np.minimum(used, allocatable) * 100 // allocatable).astype(np.int64)]
        return points.astype(np.int64, copy=False)


def checked_resources(cluster: Cluster, fit: NodeResourcesFitArgs) -> list[bool]:
    """Return whether the plugin checks each resource of the cluster; extended ones may be ignored."""
    ignored, groups = set(fit.ignored_resources), set(fit.ignored_resource_groups)
    return [
        not (is_extended_resource(name) and (name in ignored or name.split("/")[0] in groups))
        for name in cluster.resources
    ]


def resource_demand(cluster: Cluster, i: int) -> tuple[int, ...] | None:
    """Return the free capacity that pod i needs, by cluster resource; 0 for ignored resources.

    Returns
    -------
    tuple of int or None
        None if the pod's profile does not filter by resources, including pod slots.
    """
    info = cluster.pods[i]
    if (checked := _checked_by_profile(cluster)[info.scheduler]) is None:
        return None
    if all(checked):
        return info.request
    return tuple(
        amount if is_checked else 0 for amount, is_checked in zip(info.request, checked, strict=True)
    )


@cached(Dependency.INPUT, any_queue=True)
def _checked_by_profile(cluster: Cluster) -> dict[str, list[bool] | None]:
    """Return `checked_resources` for each profile; None if it does not filter by resources."""
    return {
        name: checked_resources(cluster, cast("NodeResourcesFitArgs", profile.args(names.NODE_RESOURCES_FIT)))
        if profile.filters(names.NODE_RESOURCES_FIT)
        else None
        for name, profile in cluster.profiles.items()
    }


def shape_table(shape: Sequence[UtilizationShapePoint]) -> Ints:
    """Return the score (0..100) of each utilisation 0..100: linear between points, constant outside them.

    Source: plugins/helper/shape_score.go; divisions truncate toward zero.
    """
    points = [(point.utilization, point.score * 10) for point in shape]  # configured scores are 0..10
    table: list[int] = []
    for used in range(101):
        right = next((k for k, (x, _) in enumerate(points) if used <= x), None)
        if right is None:
            table.append(points[-1][1])
        elif right == 0:
            table.append(points[0][1])
        else:
            (x0, y0), (x1, y1) = points[right - 1], points[right]
            rise = (y1 - y0) * (used - x0)
            step = abs(rise) // (x1 - x0)
            table.append(y0 + (step if rise >= 0 else -step))
    return np.array(table, dtype=np.int64)
