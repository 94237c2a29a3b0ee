"""NodePorts: two pods on a node cannot have the same host port.

`base` describes the methods. `i` is the pod being scheduled and `n` a node. A *verdict* is 0 if the node
passes, and otherwise selects a reason. A *fork* is the filter's data for one node, on which preemption adds
and removes other pods (`j`).

Source: kube-scheduler 1.34.1 plugins/nodeports.
"""

from typing import TYPE_CHECKING, ClassVar, Final

import numpy as np

from ...models.lazy_dataclass import dataclass
from ..definitions import names
from ..definitions.arrays import Ints
from ..definitions.status import Code
from ..index.caches import Dependency, cached
from ..index.matchers import Matcher
from ..index.ports import HostPort, conflict
from ..index.shortfalls import Shortfall, format_pod_names
from .base import LocalFilter, Nodes, Verdicts

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

REASON: Final = "node(s) didn't have free ports for the requested pod ports"


@dataclass(slots=True, eq=False)
class _PortConflicts:
    """PreFilter's data: the matcher of the pods with a conflicting port, and their number on each node."""

    matcher: Matcher
    conflicts: Ints


@dataclass(slots=True, eq=False)
class _Fork:
    """One node's number of conflicting pods, which changes as a dry run adds and removes pods."""

    matcher: Matcher
    node: int
    conflicts: int


class NodePorts(LocalFilter):
    """Rejects nodes where a pod holds a host port that the pod wants."""

    name: ClassVar[str] = names.NODE_PORTS
    fixed_reasons: ClassVar[bool] = True
    codes: ClassVar[tuple[Code, ...]] = (Code.SUCCESS, Code.UNSCHEDULABLE)

    def is_state_independent(self, i: int) -> bool:
        """Whether the pod has no host ports."""
        return not self.cluster.pods[i].ports

    def pre_filter(self, state: State, i: int) -> _PortConflicts | None:
        """Count the pods in the way on each node; skips a pod without host ports."""
        ports = self.cluster.pods[i].ports
        if not ports:
            return None
        matcher = port_matcher(self.cluster, ports)
        return _PortConflicts(matcher, state.counts(matcher))

    def shortfalls(self, fork: _Fork, verdict: int, state: State, i: int) -> tuple[Shortfall, ...]:
        """Name each occupied port and the pod that uses it."""
        cluster = self.cluster
        with_ports = [j for j in state.pods_on(fork.node) if cluster.pods[j].ports]
        shortfalls: list[Shortfall] = []
        for port in sorted(cluster.pods[i].ports):
            holders = [j for j in with_ports if conflict((port,), cluster.pods[j].ports)]
            if holders:
                name = f"{port.port}/{port.protocol}"
                text = f"host port {name} is taken by {format_pod_names(cluster, holders)}"
                facts = {"port": port.port, "pods": [cluster.pods[j].key for j in holders]}
                shortfalls.append(Shortfall(f"host port {name}", text, facts=facts))
        return tuple(shortfalls)

    def filter_nodes(self, data: _PortConflicts, state: State, i: int, nodes: Nodes) -> Verdicts:
        """Return the verdicts of some nodes."""
        return (data.conflicts[nodes] > 0).view(np.uint8)

    def fork(self, data: _PortConflicts, state: State, i: int, n: int) -> _Fork:
        """Return how many pods are in the way on the node."""
        return _Fork(data.matcher, n, int(data.conflicts[n]))

    def concerned(self, data: _PortConflicts) -> Ints:
        """Return which pods hold one of the ports."""
        return _holders(self.cluster, data.matcher)

    def filter_after_changes(
        self, data: _PortConflicts, nodes: Ints, pods: Ints, at: Ints, by: Ints
    ) -> Verdicts:
        """Filter some nodes after each of `pods` is added (`by` is 1) or removed (-1) on `nodes[at]`."""
        conflicts = data.conflicts[nodes]
        np.add.at(conflicts, at, by * data.matcher.weights_of(self.cluster.count_class_of[pods]))
        return (conflicts > 0).view(np.uint8)

    def add(self, fork: _Fork, j: int) -> None:
        """Count pod j."""
        fork.conflicts += fork.matcher.weight_by_count_class.get(self.cluster.pods[j].count_class, 0)

    def remove(self, fork: _Fork, j: int) -> None:
        """Stop counting pod j."""
        fork.conflicts -= fork.matcher.weight_by_count_class.get(self.cluster.pods[j].count_class, 0)

    def check(self, fork: _Fork) -> int:
        """Return the node's verdict."""
        return int(fork.conflicts > 0)

    def reasons(self, fork: _Fork, verdict: int) -> tuple[str, ...]:
        """Report that a port is taken."""
        return (REASON,)


def port_matcher(cluster: Cluster, ports: frozenset[HostPort]) -> Matcher:
    """Return the matcher of the pods that hold a host port in conflict with any of these."""

    def weigh() -> dict[int, int]:
        holders = _pods_by_port(cluster)
        candidates = (cluster.pods[j] for port in ports for j in holders.get(port.port, ()))
        return {info.count_class: 1 for info in candidates if conflict(ports, info.ports)}

    return cluster.matchers.get(("ports", ports), weigh)


@cached(Dependency.STRUCTURE)
def _pods_by_port(cluster: Cluster) -> dict[int, list[int]]:
    """Return, for each host port number, a pod of each count class that uses it."""
    holders: dict[int, list[int]] = {}
    for j in cluster.count_class_representatives:
        for used in cluster.pods[j].ports:
            holders.setdefault(used.port, []).append(j)
    return holders


@cached(Dependency.PODS, key=lambda _cluster, matcher: matcher.number)
def _holders(cluster: Cluster, matcher: Matcher) -> Ints:
    """Return the pods of a matcher; shared, because many classes want the same ports."""
    return cluster.matched_pods(matcher)
