"""Run one pod's filters one by one, in the order in which they are blamed for its lack of a node."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.index.caches import Dependency, cached
from ...framework.plugins import FACTORIES
from ...framework.plugins.base import StaticFilter
from ...framework.plugins.pod_topology_spread import PodTopologySpread
from .claims import tie_of
from .lift import NOTHING

if TYPE_CHECKING:
    from collections.abc import Container, Iterable

    from ...framework.cycle.cycle_state import CycleState
    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...framework.index.shortfalls import Shortfall
    from ...framework.plugins.base import FilterPlugin
    from ...framework.state.state import State
    from .lift import Lift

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
CAPACITY_FILTERS: Final = (names.NODE_RESOURCES_FIT, names.DYNAMIC_RESOURCES)


class PodFilters:
    """The filters of a pod that are not lifted, in a state that must not change. Do not modify the masks.

    Attributes
    ----------
    data : dict
        The PreFilter result of each filter.
    permanent, transient : list of FilterPlugin
        Those of `PERMANENT_FILTERS`, and the others.
    rules : list of FilterPlugin
        The transient ones that are not about capacity.
    among : bool[N]
        The nodes to consider. For the replacement of a moved pod, those that are not being emptied.
    suitable, eligible : bool[N]
        Those of them that pass the permanent filters other than `TAINT_FILTERS`, and those that pass all.
    tie : Tie or None
        The shared claims that confine the pod. No node outside them is `suitable`.
    """

    def __init__(
        self, state: State, pod: int, cycle: CycleState, among: Bools | None = None, lift: Lift = NOTHING
    ) -> None:
        self.state, self.pod, self.lift, self._cycle = state, pod, lift, cycle
        self.data = {plugin: data for plugin, data in cycle.active_filters if plugin.name not in lift.filters}
        for plugin in list(self.data) if lift.fallbacks or lift.min_domains else ():
            if isinstance(plugin, PodTopologySpread):
                data = self.data.pop(plugin)
                if data := plugin.relaxed(data, pod, fallbacks=lift.fallbacks, min_domains=lift.min_domains):
                    self.data[plugin] = data
        self.names, self.permanent, self.transient = _order_of(state.cluster, tuple(self.data))
        self.rules = [plugin for plugin in self.transient if plugin.name not in CAPACITY_FILTERS]
        self._passing: dict[FilterPlugin, Bools] = {}
        self.among = np.ones(state.cluster.n_nodes, dtype=np.bool_) if among is None else among
        self.tie = tie_of(state, pod) if names.DYNAMIC_RESOURCES in self.names else None
        nodes = self.among if cycle.excluded_nodes is None else self.among & ~cycle.excluded_nodes
        self.suitable = self.eligible = nodes & self.tie.nodes if self.tie else nodes
        for plugin in self.permanent:
            self.eligible = self.passing(plugin, self.eligible)
            if plugin.name not in TAINT_FILTERS:
                self.suitable = self.eligible

    def passing(self, plugin: FilterPlugin, nodes: Bools) -> Bools:
        """Return those of some nodes that pass a filter."""
        if plugin.skips_rejected_nodes:
            passes: Bools = plugin.filter_passed(self.data[plugin], self.state, self.pod, nodes) == 0
            return nodes & passes
        if plugin not in self._passing:
            self._passing[plugin] = plugin.passing(self.data[plugin], self.state, self.pod)
        return nodes & self._passing[plugin]

    def lifted(self, lift: Lift) -> PodFilters:
        """Return the same pod's filters with another lift."""
        return PodFilters(self.state, self.pod, self._cycle, self.among, lift)

    def feasible(self) -> Bools:
        """Return the nodes that pass all filters."""
        plugin, nodes = self.narrow(self.transient, self.eligible)
        return nodes & (plugin is None)

    def narrow(self, plugins: Iterable[FilterPlugin], nodes: Bools) -> tuple[FilterPlugin | None, Bools]:
        """Apply filters in turn. Return any that removes the last of some nodes, and the nodes before it."""
        for plugin in plugins:
            if not np.count_nonzero(passing := self.passing(plugin, nodes)):
                return plugin, nodes
            nodes = passing
        return None, nodes

    def last_transient(
        self, nodes: Bools, only: Container[str | None] | None = None
    ) -> tuple[FilterPlugin | None, Bools]:
        """Return the transient filter to blame if some nodes all fail, and the nodes that reach it.

        That is a rule that alone rejects them all, since no free capacity would help. Next comes a filter
        without which a node passes. Capacity is never blamed if the rules together reject all nodes.
        """
        plugins = [each for each in self.transient if only is None or each.name in only]
        rules = [each for each in self.rules if each in plugins]
        for plugin in rules:
            if not self.passing(plugin, nodes).any():
                return plugin, nodes
        last, reaching = self.narrow(plugins, nodes)
        if last is None or not rules:
            return last, reaching
        for plugin in dict.fromkeys((last, *plugins)):
            obstacle, remaining = self.narrow((each for each in plugins if each is not plugin), nodes)
            if obstacle is None:
                return plugin, reaching if plugin is last else remaining
        rule, remaining = self.narrow(rules, nodes)
        return (rule, remaining) if rule else (last, reaching)

    def rejection(self, plugin: FilterPlugin, n: int) -> tuple[str, tuple[Shortfall, ...]]:
        """Return a filter's message for node n, and the requirements that the node does not meet."""
        fork = plugin.fork(self.data[plugin], self.state, self.pod, n)
        if not (verdict := plugin.check(fork)):
            return "", ()
        return ", ".join(plugin.reasons(fork, verdict)), plugin.shortfalls(
            fork, verdict, self.state, self.pod
        )


def filters_of(state: State, i: int, among: Bools | None = None, lift: Lift = NOTHING) -> PodFilters | None:
    """Return the filters of pod i; None if it is rejected before any node is tried."""
    cycle = framework_for(state.cluster, i).pre_filter(state, i)
    return PodFilters(state, i, cycle, among, lift) if cycle.rejected is None else None


def feasible_nodes(state: State, i: int, among: Bools | None, lift: Lift) -> Bools:
    """Return the nodes to which pod i may be bound, if some rules are lifted."""
    filters = filters_of(state, i, among, lift)
    if filters is None or framework_for(state.cluster, i).binding_error(state, i) is not None:
        return np.zeros(state.cluster.n_nodes, dtype=np.bool_)
    return filters.feasible()


def _rank(plugin: FilterPlugin) -> tuple[bool, int]:
    """Return the sort key of a filter: cheap ones before expensive ones, and then by `_ORDER`."""
    is_expensive = plugin.skips_rejected_nodes  # it runs only on the nodes that the others let pass
    return is_expensive, _ORDER.index(plugin.name) if plugin.name in _ORDER else len(_ORDER)


@cached(Dependency.NODES | Dependency.SNAPSHOT)
def _order_of(
    cluster: Cluster, plugins: tuple[FilterPlugin, ...]
) -> tuple[set[str], list[FilterPlugin], list[FilterPlugin]]:
    """Return the names of some filters, and the permanent and the transient ones in order."""
    ordered = sorted(plugins, key=_rank)
    permanent = [plugin for plugin in ordered if plugin.name in PERMANENT_FILTERS]
    return {plugin.name for plugin in plugins}, permanent, [each for each in ordered if each not in permanent]
