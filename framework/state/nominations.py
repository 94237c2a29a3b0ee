"""Nominated pods and the capacity reserved for them.

A pod's *competitors* are the other nominated pods of equal or higher priority, for which it must leave
capacity. Their usage is cached by node for each queried priority, so neither updates nor queries scan all
nominated pods.

A pod that is being scheduled (*in flight*) is no longer in the queue. Other pods then see its nomination as
a pod of priority 0 without requests, which only takes a pod slot.

Sources: kube-scheduler 1.34.1 backend/queue/nominator.go, schedule_one.go (addGENominatedPods); 1.36.2
backend/queue/scheduling_queue.go (nominatedPodToInfo) for pods in flight.
"""

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple, cast

import numpy as np

from ...models.lazy_dataclass import dataclass
from ..definitions.arrays import Bools, Ints
from ..index.caches import recently_used
from ..index.pod_columns import pod_column
from .dirty_nodes import NEVER, DirtyNodes, Moment

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from ..index.cluster import Cluster
    from ..index.podinfo import PodInfo

_MAX_PRIORITIES: Final = 8
"""The number of priorities cached; the least recently used are dropped first."""

_MAX_SUMS: Final = 16
"""Likewise for the results of `competing_sum`."""

_FEW_CHANGES: Final = 32
"""Up to this many changed nodes are summed individually."""

_NO_SUMS: Final[Ints] = np.zeros(0, dtype=np.int64)


@dataclass(frozen=True, slots=True, eq=False)
class NominatedUsage:
    """The resources that some nominated pods would use on each node.

    Attributes
    ----------
    usage : int[R, N]
        As `State.requested`.
    count : int64[N]
        How many pods they are.
    """

    usage: NDArray[Any]
    count: Ints

    def change(self, n: int, usage: NDArray[Any], by: int) -> None:
        """Add (by 1) or subtract (by -1) a pod with this usage (int[R]) on node n."""
        column = self.usage[:, n]
        (np.add if by > 0 else np.subtract)(column, usage, column)
        self.count[n] += by


@dataclass(slots=True, eq=False)
class _Sums:
    """The `totals` of `amounts` by node at a `moment`. Holding `amounts` keeps its id valid as a key."""

    amounts: Ints | Bools
    totals: Ints
    moment: Moment


class Nominees(NamedTuple):
    """A pod's competitors on one node. Those in flight are not in `pods`, but counted separately."""

    pods: list[int]
    n_without_requests: int


class Nominations:
    """The nominated pods of one state.

    Attributes
    ----------
    node_of : dict
        Pod to node.
    in_flight : frozenset of int
        The pods that are no longer in the queue.
    dirty_nodes : DirtyNodes
        The nodes whose nominations have changed.
    """

    __slots__ = (
        "_min_priority",
        "_n_nodes",
        "_node_array",
        "_nominees",
        "_pods",
        "_pods_on",
        "_priorities",
        "_sums",
        "_usage",
        "_usage_by_min_priority",
        "dirty_nodes",
        "in_flight",
        "node_of",
    )  # fmt: skip

    def __init__(self, cluster: Cluster) -> None:
        self._pods = cluster.pods
        self._usage = cluster.usage
        self._n_nodes = cluster.n_nodes
        self.node_of: dict[int, int] = {}
        self._pods_on: dict[int, tuple[int, ...]] = {}
        self._node_array: NDArray[np.int32] = np.full(len(cluster.pods), -1, dtype=np.int32)
        self._nominees: Ints | None = None  # the keys of `node_of`, once they have been needed
        self._priorities = pod_priorities(cluster)
        self._min_priority = 0  # no nominated pod has a lower one
        self._usage_by_min_priority: dict[int, NominatedUsage] = {}
        self._sums: dict[tuple[int, int, int], _Sums] = {}
        self.in_flight: frozenset[int] = frozenset()
        self.dirty_nodes = DirtyNodes()

    def set_in_flight(self, pods: Iterable[int]) -> None:
        """Set the pods that are in flight."""
        self.in_flight = frozenset(pods)
        self.forget_totals()

    def forget_totals(self) -> None:
        """Drop the cached usage. Before many changes, that is faster than updating it with each."""
        self._usage_by_min_priority.clear()
        self.dirty_nodes = DirtyNodes()  # readers of a new log treat every node as changed

    def nominate(self, i: int, n: int) -> None:
        """Nominate pod i to node n, and to no other."""
        self.withdraw(i)
        priority = self._pods[i].priority
        self._min_priority = min(self._min_priority, priority) if self.node_of else priority
        self.node_of[i] = n
        self._node_array[i] = n
        if self._nominees is not None:
            self._nominees = np.concatenate((self._nominees, (i,)))
        self._pods_on[n] = (*self._pods_on.get(n, ()), i)
        self._change(i, n, 1)

    def withdraw(self, i: int) -> bool:
        """Withdraw pod i's nomination; return whether there was one."""
        n = self.node_of.pop(i, None)
        if n is None:
            return False
        self._node_array[i] = -1
        self._nominees = None
        remaining = tuple(j for j in self._pods_on[n] if j != i)
        if remaining:
            self._pods_on[n] = remaining
        else:
            del self._pods_on[n]
        self._change(i, n, -1)
        return True

    def on(self, n: int) -> tuple[int, ...]:
        """Return the pods nominated to node n that are not in flight, in order of arrival."""
        nominees = self._pods_on.get(n, ())
        return tuple(j for j in nominees if j not in self.in_flight) if self.in_flight else nominees

    def competitors_on(self, i: int, n: int) -> Nominees:
        """Return pod i's competitors on node n."""
        nominees, in_flight = self._pods_on.get(n, ()), self.in_flight
        pods, min_priority = self._pods, self._pods[i].priority
        competitors = [
            j for j in nominees if j != i and pods[j].priority >= min_priority and j not in in_flight
        ]
        # Pods in flight count as priority 0, so only a pod of priority 0 or less has to respect them.
        n_in_flight = 0
        if in_flight and min_priority <= 0:
            n_in_flight = len([j for j in nominees if j != i and j in in_flight])
        return Nominees(competitors, n_in_flight)

    def competitors_by_node(self, i: int) -> dict[int, list[int]]:
        """Return the pods of `competitors_on` for every node that has any, in input order."""
        return {n: pods for n in sorted(self._pods_on) if (pods := self.competitors_on(i, n).pods)}

    def competitors_among(self, i: int, pods: Ints | Bools) -> tuple[Ints, Ints]:
        """Return those of some pods, or of a mask, that are pod i's competitors, and their nodes."""
        competitors: Ints
        if pods.dtype == np.bool_:
            if self._nominees is None:
                self._nominees = np.fromiter(self.node_of, np.int64, len(self.node_of))
            competitors = self._nominees[pods[self._nominees]]
        else:
            competitors = cast("Ints", pods[self._node_array[pods] >= 0])
        if not competitors.size:
            return competitors, competitors
        if (priority := self._pods[i].priority) > self._min_priority or i in self.node_of:
            competitors = competitors[(self._priorities[competitors] >= priority) & (competitors != i)]
        if self.in_flight:
            competitors = competitors[~np.isin(competitors, list(self.in_flight))]
        return competitors, self._node_array[competitors].astype(np.int64)

    def competing_usage(self, i: int) -> NominatedUsage:
        """Return the total usage, by node, of pod i's competitors; read-only."""
        min_priority = self._pods[i].priority
        total = recently_used(
            self._usage_by_min_priority,
            min_priority,
            lambda: self._total_usage(min_priority),
            _MAX_PRIORITIES,
        )
        if i in self.node_of and self._priority(i) >= min_priority:  # pod i ignores its own nomination
            total = NominatedUsage(total.usage.copy(), total.count.copy())
            total.change(self.node_of[i], self._usage_of(i), -1)
        return total

    def competing_sum(self, i: int, amounts: Ints | Bools) -> Ints:
        """Sum a shared array of amounts by pod over pod i's competitors on each node; int64[N].

        The result is read-only, and valid until the next call.
        """
        is_nominated = i in self.node_of  # it ignores its own nomination, so its sums are not shared
        key = self._pods[i].priority, id(amounts), i if is_nominated else -1
        entry = recently_used(self._sums, key, lambda: _Sums(amounts, _NO_SUMS, NEVER), _MAX_SUMS)
        changed, entry.moment = self.dirty_nodes.since(entry.moment), self.dirty_nodes.moment
        if changed is None or len(changed) > _FEW_CHANGES:
            pods, nodes = self.competitors_among(i, np.fromiter(self.node_of, np.int64, len(self.node_of)))
            entry.totals = np.zeros(self._n_nodes, dtype=np.int64)
            np.add.at(entry.totals, nodes, amounts[pods].astype(np.int64))
        else:
            for n in changed:
                entry.totals[n] = sum(map(amounts.item, self.competitors_on(i, n).pods))
        return entry.totals

    def _priority(self, j: int) -> int:
        return 0 if j in self.in_flight else self._pods[j].priority

    def _usage_of(self, j: int) -> NDArray[Any]:
        usage: NDArray[Any] = self._usage[j]
        return np.zeros_like(usage) if j in self.in_flight else usage

    def _total_usage(self, min_priority: int) -> NominatedUsage:
        pods = np.fromiter(self.node_of.keys() - self.in_flight, np.int64)
        pods = pods[self._priorities[pods] >= min_priority]
        usage = np.zeros((self._usage.shape[1], self._n_nodes), dtype=self._usage.dtype)
        np.add.at(usage.T, self._node_array[pods], self._usage[pods])
        count = np.bincount(self._node_array[pods], minlength=self._n_nodes)
        for j in self.node_of.keys() & self.in_flight if min_priority <= 0 else ():
            count[self.node_of[j]] += 1
        return NominatedUsage(usage, count)

    def _change(self, i: int, n: int, by: int) -> None:
        self.dirty_nodes.record(n)
        for min_priority, total in self._usage_by_min_priority.items():
            if self._priority(i) >= min_priority:
                total.change(n, self._usage_of(i), by)

    def copy(self) -> Nominations:
        """Return an independent copy."""
        other = object.__new__(type(self))
        other._pods = self._pods
        other._usage = self._usage
        other._n_nodes = self._n_nodes
        other._priorities = self._priorities
        other._min_priority = self._min_priority
        other.node_of = dict(self.node_of)
        other._pods_on = dict(self._pods_on)
        other._node_array = self._node_array.copy()
        other._nominees = self._nominees  # it is replaced, never changed
        other._usage_by_min_priority = {}  # most copies never need it
        other._sums = {}
        other.in_flight = self.in_flight
        other.dirty_nodes = DirtyNodes()
        return other


@pod_column(np.int64)
def pod_priorities(pods: Sequence[PodInfo]) -> list[int]:
    """Return the priority of each pod."""
    return [info.priority for info in pods]
