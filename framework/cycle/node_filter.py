"""Filter one node repeatedly, as pods are added and removed.

Preemption dry runs and filtering with nominated pods need this. Each plugin works on a *fork*, a copy of its
data for this node, so the state is unchanged. Adding and removing pods corresponds to upstream's AddPod and
RemovePod hooks. Like those, it checks neither for terminating pods nor for empty spread selectors.

`Nominees.n_without_requests` counts nominated pods that have no requests and only take a pod slot.
"""

from typing import TYPE_CHECKING, Any

from ..definitions.status import SUCCESS, Status
from ..plugins.base import FilterPlugin, StaticFilter
from ..plugins.node_resources_fit import NodeResourcesFit
from ..state.nominations import Nominees
from .cycle_state import CycleState

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State


class NodeFilter:
    """The filters of one pod on one node."""

    __slots__ = ("_forks", "_pod_dependent")

    def __init__(self, cluster: Cluster, state: State, cycle: CycleState, n: int) -> None:
        self._forks: list[tuple[FilterPlugin, Any]] = []
        self._pod_dependent: list[tuple[FilterPlugin, Any]] = []
        for plugin, data in cycle.active_filters:
            if isinstance(plugin, StaticFilter) and not data.item(n):
                continue  # verdict 0: the node passes, whatever its pods are
            fork = plugin.fork(data, state, cycle.pod, n)
            if plugin.depends_on_pods:
                self._pod_dependent.append((plugin, fork))
            elif not plugin.skips_rejected_nodes and not plugin.check(fork):
                # It passes whatever the node's pods are. An expensive filter (`skips_rejected_nodes`) is not
                # checked ahead like this, because it should run only once the earlier filters have passed.
                continue
            self._forks.append((plugin, fork))

    def add(self, *pods: int) -> None:
        """Add pods to the node."""
        for plugin, fork in self._pod_dependent:
            for j in pods:
                plugin.add(fork, j)

    def remove(self, *pods: int) -> None:
        """Remove pods from the node."""
        for plugin, fork in self._pod_dependent:
            for j in pods:
                plugin.remove(fork, j)

    def check(self) -> Status:
        """Filter the node as it is now."""
        for plugin, fork in self._forks:
            verdict = plugin.check(fork)
            if verdict:
                return plugin.status(fork, verdict)
        return SUCCESS

    def run(self, nominated: Nominees) -> Status:
        """Filter the node with the nominated pods on it, then without them; the first failure counts.

        The second pass is needed because a required affinity must not depend on a pod that may never arrive.
        """
        if nominated.pods or nominated.n_without_requests:
            self._add_nominees(nominated, 1)
            status = self.check()
            self._add_nominees(nominated, -1)
            if not status.ok:
                return status
        return self.check()

    def passes(self, nominated: Nominees) -> bool:
        """Whether `run` succeeds."""
        if not (nominated.pods or nominated.n_without_requests):
            return self._passes()
        self._add_nominees(nominated, 1)
        passes_with_nominees = self._passes()
        self._add_nominees(nominated, -1)
        return passes_with_nominees and self._passes()

    def _passes(self) -> bool:
        return not any(plugin.check(fork) for plugin, fork in self._forks)

    def _add_nominees(self, nominated: Nominees, sign: int) -> None:
        for plugin, fork in self._pod_dependent:
            add_nominees(plugin, fork, nominated, sign)


def add_nominees(plugin: FilterPlugin, fork: Any, nominated: Nominees, sign: int = 1) -> None:
    """Add a node's nominated pods to one filter's fork, or remove them if `sign` is -1."""
    change = plugin.add if sign > 0 else plugin.remove
    for j in nominated.pods:
        change(fork, j)
    if nominated.n_without_requests and isinstance(plugin, NodeResourcesFit):
        plugin.take_slots(fork, sign * nominated.n_without_requests)
