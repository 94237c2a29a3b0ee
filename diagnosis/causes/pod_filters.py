"""Run one pod's filters one by one, in the order in which they are blamed for its lack of a node."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.index.caches import Dependency, cached, recently_used
from ...framework.plugins import FACTORIES
from ...framework.plugins.base import StaticFilter
from ...framework.plugins.node_resources_fit import NodeResourcesFit
from ...framework.plugins.pod_topology_spread import PodTopologySpread
from ...framework.state.free_capacity import free_on
from .claims import tie_of
from .lift import NOTHING

if TYPE_CHECKING:
    from collections.abc import Container, Hashable, Iterable

    from ...framework.cycle.cycle_state import CycleState
    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...framework.index.shortfalls import Shortfall
    from ...framework.plugins.base import FilterPlugin, Verdicts
    from ...framework.state.state import State
    from .claims import Tie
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
_MAX_STATIC_NODES: Final = 128
_MAX_STATES: Final = 8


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
    suitable, eligible : bool[N]
        The nodes of `among` that pass the permanent filters but `TAINT_FILTERS`, and those that pass all.
    tie : Tie or None
        The shared claims that confine the pod. No node outside them is `suitable`.

    `like` is the same pod's filters with another lift but equal data, whose results are reused.
    """

    suitable: Bools
    eligible: Bools
    tie: Tie | None

    def __init__(
        self,
        state: State,
        pod: int,
        cycle: CycleState,
        among: Bools | None = None,
        lift: Lift = NOTHING,
        like: PodFilters | None = None,
    ) -> None:
        self.state, self.pod, self.lift, self._cycle, self._among = state, pod, lift, cycle, among
        self.data = {plugin: data for plugin, data in cycle.active_filters if plugin.name not in lift.filters}
        for plugin in list(self.data) if lift.fallbacks or lift.min_domains else ():
            if isinstance(plugin, PodTopologySpread):
                data = self.data.pop(plugin)
                if data := plugin.relaxed(data, pod, fallbacks=lift.fallbacks, min_domains=lift.min_domains):
                    self.data[plugin] = data
        order = _order_of(state.cluster, tuple(self.data))
        self.names, self.permanent, self.transient, self.rules, static = order
        self._passing: dict[FilterPlugin, Bools] = {} if like is None else like._passing  # noqa: SLF001
        self.tie = tie_of(state, pod) if names.DYNAMIC_RESOURCES in self.names else None
        if like is not None and like.permanent == self.permanent and like.tie is self.tie:
            self.suitable, self.eligible = like.suitable, like.eligible
            return
        by_static, tolerated, _ = _static_nodes(state.cluster, static, [self.data[each] for each in static])
        nodes = by_static if among is None else by_static & among
        if cycle.excluded_nodes is not None:
            nodes = nodes & ~cycle.excluded_nodes
        if self.tie:
            nodes = nodes & self.tie.nodes
        for plugin in self.permanent:
            if plugin not in static:
                nodes = self.passing(plugin, nodes)
        self.suitable, self.eligible = nodes, nodes & tolerated

    @property
    def among(self) -> Bools:
        """The nodes to consider. For the replacement of a moved pod, those that are not being emptied."""
        return np.ones(self.state.cluster.n_nodes, dtype=np.bool_) if self._among is None else self._among

    def passing(self, plugin: FilterPlugin, nodes: Bools) -> Bools:
        """Return those of some nodes that pass a filter."""
        if plugin.skips_rejected_nodes:
            passes: Bools = plugin.filter_passed(self.data[plugin], self.state, self.pod, nodes) == 0
            return nodes & passes
        if (passing := self._passing.get(plugin)) is None:
            data, state = self.data[plugin], self.state
            if type(plugin) is NodeResourcesFit:  # its own table follows one state, and retries alternate
                return plugin.fitting(data, _free_capacity(state), nodes)
            passing = self._passing[plugin] = plugin.passing(data, state, self.pod)
        return nodes & passing

    def lifted(self, lift: Lift) -> PodFilters:
        """Return the same pod's filters with another lift. A filter whose data stays does not run again."""
        if lift == self.lift:
            return self
        has_equal_data = (lift.fallbacks, lift.min_domains) == (self.lift.fallbacks, self.lift.min_domains)
        return PodFilters(
            self.state, self.pod, self._cycle, self._among, lift, self if has_equal_data else None
        )

    def feasible(self, nodes: Bools | None = None) -> Bools:
        """Return those of some nodes, by default the `eligible` ones, that pass all transient filters."""
        plugin, nodes = self.narrow(self.transient, self.eligible if nodes is None else nodes)
        return nodes if plugin is None else np.zeros(len(nodes), dtype=np.bool_)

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
        plugins, rules = self.transient, self.rules
        if only is not None:
            plugins, rules = ([each for each in some if each.name in only] for some in (plugins, rules))
        for plugin in rules:
            if not np.count_nonzero(self.passing(plugin, nodes)):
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


def _free_capacity(state: State) -> Ints:
    tables = _recent_free_capacity(state.cluster)
    return recently_used(tables, state.version, lambda: free_on(state, slice(None)), _MAX_STATES)


@cached(Dependency.STRUCTURE | Dependency.SNAPSHOT)
def _recent_free_capacity(cluster: Cluster) -> dict[int, Ints]:
    return {}


def _rank(plugin: FilterPlugin) -> tuple[bool, int]:
    """Return the sort key of a filter: cheap ones before expensive ones, and then by `_ORDER`."""
    is_expensive = plugin.skips_rejected_nodes  # it runs only on the nodes that the others let pass
    return is_expensive, _ORDER.index(plugin.name) if plugin.name in _ORDER else len(_ORDER)


class _Order(NamedTuple):
    """Some filters as in `PodFilters`. The `static` ones are permanent, and their data are their verdicts."""

    names: set[str]
    permanent: list[FilterPlugin]
    transient: list[FilterPlugin]
    rules: list[FilterPlugin]
    static: tuple[FilterPlugin, ...]


@cached(Dependency.NODES | Dependency.SNAPSHOT)
def _order_of(cluster: Cluster, plugins: tuple[FilterPlugin, ...]) -> _Order:
    ordered = sorted(plugins, key=_rank)
    permanent = [plugin for plugin in ordered if plugin.name in PERMANENT_FILTERS]
    transient = [plugin for plugin in ordered if plugin not in permanent]
    rules = [plugin for plugin in transient if plugin.name not in CAPACITY_FILTERS]
    static = tuple(plugin for plugin in permanent if isinstance(plugin, StaticFilter))
    return _Order({plugin.name for plugin in plugins}, permanent, transient, rules, static)


class _StaticNodes(NamedTuple):
    """The nodes that pass some static filters but `TAINT_FILTERS`, and the nodes that pass those."""

    suitable: Bools
    tolerated: Bools
    verdicts: list[Verdicts]  # holding these keeps their ids valid


def _static_nodes(
    cluster: Cluster, plugins: tuple[FilterPlugin, ...], verdicts: list[Verdicts]
) -> _StaticNodes:
    """Combine the verdicts of some static filters. Many classes of pods share these arrays."""

    def combine() -> _StaticNodes:
        suitable, tolerated = np.ones((2, cluster.n_nodes), dtype=np.bool_)
        for plugin, by_node in zip(plugins, verdicts, strict=True):
            nodes = tolerated if plugin.name in TAINT_FILTERS else suitable
            nodes &= by_node == 0
        return _StaticNodes(suitable, tolerated, verdicts)

    key = plugins, *map(id, verdicts)
    return recently_used(_recent_static_nodes(cluster), key, combine, _MAX_STATIC_NODES)


@cached(Dependency.NODES | Dependency.TAINTS | Dependency.SNAPSHOT)
def _recent_static_nodes(cluster: Cluster) -> dict[Hashable, _StaticNodes]:
    return {}
