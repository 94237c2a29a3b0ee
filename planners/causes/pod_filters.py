"""Run one pod's filters one by one, in the order in which they are blamed for its lack of a node."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.index.caches import Dependency, cached, recently_used
from ...framework.plugins import FACTORIES, StaticFilter
from .claims import tie_of

if TYPE_CHECKING:
    from collections.abc import Container, Hashable

    from ...framework.cycle.cycle_state import CycleState
    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...framework.index.shortfalls import Shortfall
    from ...framework.plugins import FilterPlugin
    from ...framework.state.state import State

TAINT_FILTERS: Final = (names.NODE_UNSCHEDULABLE, names.TAINT_TOLERATION)
"""The filters through which an issue keeps pods off a node."""
VOLUME_FILTERS: Final = (names.VOLUME_ZONE, names.VOLUME_BINDING)
_OTHER_STATIC_FILTERS: Final = tuple(
    name
    for name, factory in FACTORIES.items()
    if issubclass(factory, StaticFilter) and name in names.BUILT_IN - {*VOLUME_FILTERS, *TAINT_FILTERS}
)
# Filters whose verdict does not depend on other pods, in the order in which they are applied.
PERMANENT_FILTERS: Final = (*VOLUME_FILTERS, *_OTHER_STATIC_FILTERS, *TAINT_FILTERS)
_ORDER: Final = (*PERMANENT_FILTERS, names.NODE_RESOURCES_FIT)
_RULES_BETWEEN_PODS: Final = (names.NODE_PORTS, names.INTER_POD_AFFINITY)
_MAX_STATIC_RESULTS: Final = 256


class FilterOrder:
    """Some filters, sorted and divided by their kind.

    Attributes
    ----------
    permanent, transient : list of FilterPlugin
        Those of `PERMANENT_FILTERS`, and the others.
    static, stateful : list of FilterPlugin
        The permanent filters whose PreFilter data is their array of verdicts, and the other permanent ones.
    """

    def __init__(self, plugins: tuple[FilterPlugin, ...]) -> None:
        ordered = sorted(plugins, key=_rank)
        self.names = {plugin.name for plugin in plugins}
        self.permanent = [plugin for plugin in ordered if plugin.name in PERMANENT_FILTERS]
        self.transient = [plugin for plugin in ordered if plugin not in self.permanent]
        self.static: list[FilterPlugin] = [
            plugin for plugin in self.permanent if isinstance(plugin, StaticFilter)
        ]
        self.stateful = [plugin for plugin in self.permanent if plugin not in self.static]


class PodFilters:
    """The active filters of a pod in a state, which must not change. Do not modify the masks.

    Attributes
    ----------
    data : dict
        The PreFilter result of each filter.
    suitable, tolerated : bool[N]
        The nodes that pass the permanent filters other than `TAINT_FILTERS`, and those that pass the latter.
    tie : Tie or None
        The shared claims that confine the pod. No node outside them is `suitable`.
    """

    def __init__(self, state: State, pod: int, cycle: CycleState) -> None:
        self.state, self.pod = state, pod
        self.data = dict(cycle.active_filters)
        self.order = _order_of(state.cluster, tuple(self.data))
        self._passing: dict[FilterPlugin, Bools] = {}
        key = self.order, *[id(self.data[plugin]) for plugin in self.order.static]
        self.suitable, self.tolerated, _ = recently_used(
            _static_results(state.cluster), key, self._static_result, _MAX_STATIC_RESULTS
        )
        self.suitable, self.tolerated = self._narrowed(self.order.stateful, self.suitable, self.tolerated)
        if cycle.excluded_nodes is not None:
            self.suitable = self.suitable & ~cycle.excluded_nodes
        self.tie = tie_of(state, pod) if names.DYNAMIC_RESOURCES in self.order.names else None
        if self.tie:
            self.suitable = self.suitable & self.tie.nodes

    def passing(self, plugin: FilterPlugin, nodes: Bools) -> Bools:
        """Return those of some nodes that pass a filter."""
        if plugin.skips_rejected_nodes:
            passes: Bools = plugin.filter_passed(self.data[plugin], self.state, self.pod, nodes) == 0
            return nodes & passes
        if plugin not in self._passing:
            self._passing[plugin] = plugin.passing(self.data[plugin], self.state, self.pod)
        return nodes & self._passing[plugin]

    def last_transient(
        self, nodes: Bools, only: Container[str | None] | None = None
    ) -> tuple[FilterPlugin | None, Bools]:
        """Return any transient filter that removes the last of some nodes, and the nodes before it.

        A rule between pods that alone removes all goes first, since no free capacity would help.
        """
        plugins = [each for each in self.order.transient if only is None or each.name in only]
        for plugin in plugins:
            if plugin.name in _RULES_BETWEEN_PODS and not self.passing(plugin, nodes).any():
                return plugin, nodes
        for plugin in plugins:
            if not np.count_nonzero(passing := self.passing(plugin, nodes)):
                return plugin, nodes
            nodes = passing
        return None, nodes

    def rejection(self, plugin: FilterPlugin, n: int) -> tuple[str, tuple[Shortfall, ...]]:
        """Return a filter's message for node n, and the requirements that the node does not meet."""
        fork = plugin.fork(self.data[plugin], self.state, self.pod, n)
        if not (verdict := plugin.check(fork)):
            return "", ()
        return ", ".join(plugin.reasons(fork, verdict)), plugin.shortfalls(
            fork, verdict, self.state, self.pod
        )

    def _static_result(self) -> tuple[Bools, Bools, list[Any]]:
        """Return the masks of the static filters, and their verdicts, whose ids are the cache key."""
        all_nodes = np.ones(self.state.cluster.n_nodes, dtype=np.bool_)
        verdicts = [self.data[plugin] for plugin in self.order.static]
        return *self._narrowed(self.order.static, all_nodes, all_nodes), verdicts

    def _narrowed(
        self, plugins: list[FilterPlugin], suitable: Bools, tolerated: Bools
    ) -> tuple[Bools, Bools]:
        for plugin in plugins:
            if plugin.name in TAINT_FILTERS:
                tolerated = self.passing(plugin, tolerated)
            else:
                suitable = self.passing(plugin, suitable)
        return suitable, tolerated


def filters_of(state: State, i: int) -> PodFilters | None:
    """Return the filters of pod i; None if it is rejected before any node is tried."""
    cycle = framework_for(state.cluster, i).pre_filter(state, i)
    return PodFilters(state, i, cycle) if cycle.rejected is None else None


def _rank(plugin: FilterPlugin) -> tuple[bool, int]:
    """Return the sort key of a filter: cheap ones before expensive ones, and then by `_ORDER`."""
    is_expensive = plugin.skips_rejected_nodes  # it runs only on the nodes that the others let pass
    return is_expensive, _ORDER.index(plugin.name) if plugin.name in _ORDER else len(_ORDER)


@cached(Dependency.NODES | Dependency.SNAPSHOT)
def _order_of(cluster: Cluster, plugins: tuple[FilterPlugin, ...]) -> FilterOrder:
    return FilterOrder(plugins)


@cached(Dependency.NODES | Dependency.TAINTS)
def _static_results(cluster: Cluster) -> dict[Hashable, tuple[Bools, Bools, list[Any]]]:
    """Return the cache of the static filters' masks. Most pods share their verdicts with many others."""
    return {}
