"""The scheduling framework of one profile: calls plugins at their extension points.

`cycle` and `preemption` use it to filter and score nodes. Pods (`i`) and nodes (`n`) are indices into the
`Cluster`; N is the number of nodes and K of a subset. A filter returns a *verdict* for each node: 0 passes,
and any other value is a reason. A *view* holds the cached results of one class of equivalent pods
(`class_view`), and a *fork* is a filter's copy of its data for one node.

There are three ways to filter: `filter_all` gives every node's reason, `filter_node` and `filter_nominated`
check one node, and `feasible_mask` and `best_node_if_feasible` use a view to find feasible nodes quickly,
without reasons.

Source: kube-scheduler 1.34.1 framework/runtime/framework.go, schedule_one.go.
"""

from collections.abc import Hashable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final, cast

import numpy as np

from ..definitions import names
from ..definitions.arrays import Bools, Ints
from ..definitions.default_plugins import FILTER, PRE_FILTER, PRE_SCORE, SCORE
from ..definitions.names import BUILT_IN
from ..definitions.plugin_reads import reads_only_node_rules, unrestricted_plugins
from ..definitions.profile import Profile
from ..definitions.status import SUCCESS, Code, Status
from ..dra.verdicts import ERROR, FITS
from ..index.caches import Dependency, cached, recently_used
from ..loops.active import loops_for
from ..plugins import FACTORIES
from ..plugins.base import FilterPlugin, Plugin, Scope, ScorePlugin, StaticFilter
from ..plugins.dynamic_resources import NOTHING_FREED, DynamicResources, FreedClaim
from ..plugins.lost_state import LostScore, without_pre_filter
from ..plugins.node_affinity import NodeAffinity
from ..plugins.node_resources_fit import NodeResourcesFit
from ..plugins.pod_topology_spread import PodTopologySpread
from ..plugins.queue_quota import QueueQuota
from ..state.nominations import pod_priorities
from ..state.state import NO_ALLOCATIONS
from .binding import Binding
from .class_view import ClassView, ClassViews
from .cycle_state import CachedPreFilter, CycleState, PluginOrder
from .filter_result import STATUS_OUTSIDE, FilterResult, FilterRun, StaticResult
from .node_filter import NodeFilter
from .node_rules import node_rules_key
from .nominated_pods import RelevantPods, verdicts_after
from .static_masks import StaticMasks

if TYPE_CHECKING:
    from ..dra.allocation import Allocation
    from ..index.cluster import Cluster
    from ..state.state import State

_MAX_RELEVANT_BYTES: Final = 2**24
"""The memory that `Framework.relevant_pods` caches over all classes before it is cleared."""

_MAX_STATIC_RESULTS: Final = 128

_REASONS_BY_VERDICTS: Final = frozenset(
    {names.NODE_UNSCHEDULABLE, names.NODE_NAME, names.TAINT_TOLERATION, names.NODE_AFFINITY}
)
"""The static filters whose reasons are equal for pods that share the array of verdicts.

Preemption resolves none of their rejections.
"""

_PreFilterResult = tuple[dict[FilterPlugin, Any], Status | None]
"""The data of each plugin that does not skip a pod, and PreFilter's rejection, if any."""


class Framework:
    """The plugins of one profile on one cluster.

    Attributes
    ----------
    cluster : Cluster
    profile : Profile
    resources_filter : NodeResourcesFit or None
        None if the profile does not filter with it.
    device_filter : DynamicResources or None
        Likewise.
    custom_filters : list of FilterPlugin
        Users' plugins that run at PreFilter or Filter.
    has_custom_pre_score : bool
        Whether a user's plugin has a PreScore, which may end a cycle in an error.
    last_failed : bool
        Whether the latest cycle found no node, so that the next one will probably need all verdicts too.
    """

    def __init__(self, cluster: Cluster, profile: Profile) -> None:
        self.cluster = cluster
        self.profile = profile
        plugins: dict[str, Plugin] = {
            name: factory(
                cluster if name in names.BUILT_IN else cluster.for_custom_plugins(), profile.args(name)
            )
            for name, factory in (FACTORIES.data | {QueueQuota.name: QueueQuota}).items()
            if any(name in profile.points[point] for point in (PRE_FILTER, FILTER, SCORE))
        }

        def plugins_at(point: str) -> list[Plugin]:
            return [plugins[name] for name in profile.points[point]]

        self._pre_filters = [p for p in plugins_at(PRE_FILTER) if isinstance(p, FilterPlugin)]
        # A profile may disable the PreFilter or PreScore of a plugin that needs its state. As upstream, such
        # a plugin then fails (`lost_state`). Other filters without PreFilter keep working.
        without_filter_state = profile.missing_state(FILTER, PRE_FILTER)
        without_score_state = profile.missing_state(SCORE, PRE_SCORE)
        filters = (
            p
            if p in self._pre_filters
            else without_pre_filter(cluster, p, lost=p.name in without_filter_state)
            for p in plugins_at(FILTER)
        )
        scorers = (
            LostScore(cluster, p.name) if p.name in without_score_state else p for p in plugins_at(SCORE)
        )
        self._filters = [p for p in filters if isinstance(p, FilterPlugin)]
        unrestricted = unrestricted_plugins()
        self._unrestricted_filters = [p for p in self._filters if p.name in unrestricted]
        self._sequential_filters = {p for p in self._filters if p.skips_rejected_nodes}
        self._scores = [p for p in scorers if isinstance(p, ScorePlugin) and p.scores]
        self._binding = Binding(cluster, profile)
        # The plugins whose `pre_filter` method is called, in order. That includes the filters that have no
        # PreFilter in the profile (NodeName, ...), because this method also prepares their data.
        self._pre_filter_order = [
            *self._pre_filters,
            *(p for p in self._filters if p not in self._pre_filters),
        ]
        self.custom_filters = [p for p in self._pre_filter_order if p.name not in BUILT_IN]
        self.has_custom_pre_score = any(
            p.name not in BUILT_IN and type(p).pre_score is not ScorePlugin.pre_score for p in self._scores
        )
        # The plugins that override `update_taints`.
        self._taint_readers = [
            p for p in self._pre_filter_order if type(p).update_taints is not Plugin.update_taints
        ]
        self._static_masks = StaticMasks(
            cluster, self._binding, self._pre_filter_order, self._filters, self._pre_filters
        )
        self._sharing = [p for p in self._pre_filter_order if reads_only_node_rules(p.name)]
        self._not_sharing = [p for p in self._pre_filter_order if p not in self._sharing]
        self._nothing_cached = CachedPreFilter({}, PluginOrder(self._pre_filter_order, self._filters))
        self._pre_filters_by_node_rules: dict[int, CachedPreFilter] = {}
        self._cached_pre_filters: dict[int, CachedPreFilter] = {}
        self._last: tuple[tuple[int, int], CycleState] | None = None  # by state version and class
        self._last_for_node: tuple[tuple[int, int], _PreFilterResult] | None = None  # of `filter_node`
        self._orders: dict[Hashable, PluginOrder] = {}
        self._relevant: dict[Hashable, RelevantPods | None] = {}
        self._relevant_size = 0
        self._shareable_filters = {
            p for p in self._filters if isinstance(p, StaticFilter) and p.name in _REASONS_BY_VERDICTS
        }
        self._static_results: dict[Hashable, StaticResult] = {}
        self._views = ClassViews(self._scores, profile, cluster.name_ranks)
        self._none_rejected = np.zeros(cluster.n_nodes, dtype=np.uint8)
        self.last_failed = False
        self.resources_filter = next((p for p in self._filters if isinstance(p, NodeResourcesFit)), None)
        self.device_filter = next((p for p in self._filters if isinstance(p, DynamicResources)), None)

    def pre_filter(self, state: State, i: int) -> CycleState:
        """Run PreFilter for pod i.

        It stops at a plugin that returns UnschedulableAndUnresolvable or an error. After Unschedulable, the
        remaining plugins still run. Pods of one class in one state share the result.
        """
        info = self.cluster.pods[i]
        key = state.version, info.cls
        if self._last is not None and self._last[0] == key:
            return self._last[1]
        constant = self._cached_pre_filters.get(info.cls_ignoring_claims) or self._constant_pre_filters(
            state, i
        )
        cycle = CycleState(i)
        cycle.excluded_nodes = constant.excluded_nodes
        data_by_plugin, order = constant.constant_data, constant.order
        if order.stateful:
            data_by_plugin, cycle.rejected = _run_pre_filters(order.stateful, data_by_plugin, state, i)
        cycle.active_filters = [(p, data_by_plugin[p]) for p in order.filters if p in data_by_plugin]
        cycle.filters_sequentially = not self._sequential_filters.isdisjoint(data_by_plugin)
        self._last = key, cycle
        return cycle

    def _constant_pre_filters(self, state: State, i: int) -> CachedPreFilter:
        """Run the PreFilters that do not depend on the state, and cache their results.

        A rejection is not cached, because an earlier plugin may reject the pod first. The result for
        ResourceClaims always depends on the state, so pods that differ only in their claims
        (`PodInfo.cls_ignoring_claims`) share an entry.
        """
        key = node_rules_key(self.cluster, i)
        if (shared := self._pre_filters_by_node_rules.get(key)) is None:
            shared = self._with_pre_filters(self._nothing_cached, state, i, self._sharing)
            shared.excluded_nodes = self._excluded_nodes(i, shared.constant_data)
            self._pre_filters_by_node_rules[key] = shared
        constant = self._with_pre_filters(shared, state, i, self._not_sharing)
        self._cached_pre_filters[self.cluster.pods[i].cls_ignoring_claims] = constant
        return constant

    def _with_pre_filters(
        self, earlier: CachedPreFilter, state: State, i: int, plugins: list[FilterPlugin]
    ) -> CachedPreFilter:
        """Add the results of those of some further plugins that are constant for pod i."""
        data_by_plugin, stateful = earlier.constant_data.copy(), list(earlier.order.stateful)
        for plugin in plugins:
            if plugin.is_state_independent(i) and not isinstance(data := plugin.pre_filter(state, i), Status):
                stateful.remove(plugin)
                if data is not None:
                    data_by_plugin[plugin] = data
        if (order := self._orders.get(key := (tuple(stateful), *data_by_plugin))) is None:
            filters = [p for p in self._filters if p in stateful or p in data_by_plugin]
            order = self._orders[key] = PluginOrder(stateful, filters)
        return CachedPreFilter(data_by_plugin, order, earlier.excluded_nodes)

    def _excluded_nodes(self, i: int, data_by_plugin: Mapping[FilterPlugin, Any]) -> Bools | None:
        """Return the nodes that are not filtered because pod i's node affinity lists others by name."""
        for plugin in self._pre_filters:
            if isinstance(plugin, NodeAffinity) and plugin in data_by_plugin:
                listed_nodes = plugin.nodes(i)
                return None if listed_nodes is None else ~listed_nodes
        return None

    def filter_all(
        self, state: State, i: int, *, nominated: bool = False, within: Bools | None = None
    ) -> FilterResult:
        """Filter every node for pod i.

        Parameters
        ----------
        state : State
        i : int
        nominated : bool
            Whether to account for nominated pods of equal or higher priority. The pod must then pass both
            with and without them.
        within : bool[N], optional
            The nodes whose verdicts matter; per-node filters skip the others.
        """
        cycle = self.pre_filter(state, i)
        result = FilterResult(cycle, state, self.static_result(cycle))
        if cycle.rejected is not None:
            return result
        nominated = nominated and bool(state.nominated)
        without_nominees = []
        for plugin, data in cycle.active_filters[len(result.runs) :]:
            if isinstance(plugin, NodeResourcesFit):  # nominated pods only make it stricter, so it runs once
                shortages = plugin.shortages(data, plugin.free_capacity(state, i if nominated else None))
                result.add(FilterRun(plugin, data, plugin.verdicts_of(data, shortages), nominated, shortages))
                continue
            if plugin.skips_rejected_nodes:
                nodes = result.passed if within is None else result.passed & within
                run = FilterRun(plugin, data, plugin.filter_passed(data, state, i, nodes))
            else:
                run = FilterRun(plugin, data, plugin.filter_all(data, state, i))
            if nominated and (repeated := self._with_nominees(run, state, i)):
                without_nominees.append(run)
                run = repeated
            result.add(run)
        for run in without_nominees:
            result.add(run)
        return result

    def static_result(self, cycle: CycleState) -> StaticResult:
        """Return the result of a cycle's first filters. It holds the arrays whose ids are its key."""
        identities = []
        for plugin, data in cycle.active_filters if cycle.rejected is None else ():
            if plugin not in self._shareable_filters:
                break
            identities.append((plugin, id(data)))
        make = partial(StaticResult, cycle, len(identities), self.cluster.n_nodes)
        key = id(cycle.excluded_nodes), *identities
        return recently_used(self._static_results, key, make, _MAX_STATIC_RESULTS)

    def _with_nominees(self, run: FilterRun, state: State, i: int) -> FilterRun | None:
        """Repeat a filter's run with pod i's competitors on their nodes; None if none matters to it."""
        plugin, data, verdicts = run.plugin, run.data, run.verdicts
        if plugin.scope is Scope.NODE or (relevant := self.relevant_pods(plugin, data, i)) is None:
            return None
        capacity = plugin.as_capacity(data, state, i)
        if capacity is None or not capacity.verdict:
            pods, nodes = state.nominations.competitors_among(i, relevant.selection)
            if not pods.size:
                return None
        else:  # its sums include the competitors, so only those on the other nodes remain
            is_full = (capacity.spare < 0) & capacity.nodes & (verdicts == 0)
            verdicts = verdicts + is_full.view(np.uint8) * capacity.verdict
            if capacity.nodes.all():
                return FilterRun(plugin, data, verdicts, with_nominees=True, capacity=capacity)
            pods, nodes = state.nominations.competitors_among(i, relevant.selection)
            remains = ~capacity.nodes[nodes]
            pods, nodes = pods[remains], nodes[remains]
        verdicts = verdicts_after(plugin, data, state, i, verdicts, (pods, nodes))
        return FilterRun(plugin, data, verdicts, with_nominees=True, capacity=capacity)

    def filter_node(self, state: State, i: int, n: int, skip: frozenset[str] = frozenset()) -> Status:
        """Return whether pod i may be bound to node n now: Filter without nominations, Reserve, PreBind.

        The filters named in `skip` are ignored. A node passes if the filters' rules allow it, even if
        kube-scheduler's device search would miss the solution (`FilterPlugin.check_exactly`).
        """
        info = self.cluster.pods[i]
        constant = self._cached_pre_filters.get(info.cls_ignoring_claims) or self._constant_pre_filters(
            state, i
        )
        data_by_plugin, order = constant.constant_data, constant.order
        if order.stateful_for_node:
            key = state.version, info.cls
            if self._last_for_node is None or self._last_for_node[0] != key:
                self._last_for_node = key, _run_pre_filters(order.stateful_for_node, data_by_plugin, state, i)
            data_by_plugin, rejection = self._last_for_node[1]
            if rejection is not None:
                return rejection
        if constant.excluded_nodes is not None and constant.excluded_nodes[n]:
            return STATUS_OUTSIDE
        for plugin, is_static, domain_filter in order.node_filters:
            if skip and plugin.name in skip:
                continue
            if domain_filter is not None:
                if (rejection := domain_filter.node_rejection(state, i, n)) is not None:
                    return rejection
            # The data of a static filter is its verdict for each node, so a pass needs no fork.
            elif (data := data_by_plugin.get(plugin)) is not None and (not is_static or data.item(n)):
                fork = plugin.fork(data, state, i, n)
                if verdict := plugin.check_exactly(fork):
                    return plugin.status(fork, verdict)
        return (self._binding.may_fail and self._binding.error(state, i)) or SUCCESS

    def verify_node(self, state: State, i: int, n: int) -> Status:
        """Return `filter_node`, but ask users' filters about pod i itself, whatever its class is."""
        for plugin in self._unrestricted_filters:
            data = plugin.verdicts(i) if isinstance(plugin, StaticFilter) else plugin.pre_filter(state, i)
            if isinstance(data, Status):
                return data
            if data is not None and (verdict := plugin.check_exactly(fork := plugin.fork(data, state, i, n))):
                return plugin.status(fork, verdict)
        return self.filter_node(state, i, n)

    def bindable(self, state: State, i: int, *, nominated: bool = False) -> Ints:
        """Return the nodes to which pod i may be bound now; `nominated` as in `filter_all`."""
        if self._binding.error(state, i) is not None:
            return np.zeros(0, dtype=np.int64)
        return self.filter_all(state, i, nominated=nominated).feasible

    def binding_error(self, state: State, i: int) -> Status | None:
        """Return the node-independent Reserve or PreBind error of pod i, or None."""
        return self._binding.error(state, i)

    def filter_nominated(self, state: State, i: int, n: int) -> Status:
        """Filter one node for pod i with the pods nominated to it, and without them."""
        cycle = self.pre_filter(state, i)
        if cycle.rejected is not None:
            return cycle.rejected
        return NodeFilter(self.cluster, state, cycle, n).run(state.nominations.competitors_on(i, n))

    def reserve(self, state: State, i: int, n: int) -> Mapping[str, Allocation]:
        """Run Reserve: return the allocations for placing pod i on node n (`State.place`)."""
        if state.claims is None:
            return NO_ALLOCATIONS
        for plugin, data in self.pre_filter(state, i).active_filters:
            if isinstance(plugin, DynamicResources):
                return plugin.reserve(data, state, i, n)
        return NO_ALLOCATIONS

    def free_claim(self, state: State, i: int, result: FilterResult) -> FreedClaim:
        """Run DynamicResources' PostFilter: return the claim of pod i to reallocate, if any."""
        for plugin, data in result.cycle_state.active_filters:
            if isinstance(plugin, DynamicResources):
                return plugin.post_filter(data, state, i, result.rejected_by(plugin.name))
        return NOTHING_FREED

    def relevant_pods(self, plugin: FilterPlugin, data: Any, i: int) -> RelevantPods | None:
        """Return which pods matter to a filter other than NodeResourcesFit; shared, None for none.

        They are the same for every pod of a class in every state.
        """
        key = self.cluster.pods[i].cls, plugin
        if key not in self._relevant:
            if self._relevant_size > _MAX_RELEVANT_BYTES:
                self.forget_pods()
            if (concerned := plugin.concerned(data)) is not None and id(concerned) not in self._relevant:
                # Filters to which most pods matter share one mask among all classes.
                relevant = RelevantPods(concerned, pod_priorities(self.cluster))
                self._relevant[id(concerned)] = relevant
                self._relevant_size += relevant.nbytes
            self._relevant[key] = self._relevant.get(id(concerned))
        return self._relevant[key]

    def class_view(self, state: State, i: int) -> ClassView | None:
        """Return the per-node results of pod i's class; None if its filters must run individually."""
        cycle = self.pre_filter(state, i)
        return None if cycle.filters_sequentially else self._views.of(self.cluster.pods[i].cls, cycle, state)

    def view_with_devices(self, state: State, i: int, within: Bools | None) -> tuple[ClassView, Bools] | None:
        """Return the view of a pod that needs devices, and its `feasible_mask`.

        Pods that differ only in their claims share the view. None if the filters must run individually: the
        allocator fails on a node or is not the last filter, or a user's plugin may read the claims.
        """
        cycle, devices = self.pre_filter(state, i), self.device_filter
        if devices is None or not (cycle.filters_sequentially and self.profile.is_built_in):
            return None
        last, data = cycle.active_filters[-1]
        key = ~self.cluster.pods[i].cls_ignoring_claims  # negative, unlike a class
        if last is not devices or (view := self._views.of(key, cycle, state)) is None:
            return None
        # An error also counts on a node that passes only beside its nominated pods, so ask about all these.
        asked = view.passing_mask if within is None else view.passing_mask & within
        verdicts = devices.filter_passed(data, state, i, asked)
        if np.count_nonzero(asked & (verdicts == ERROR)):
            return None
        return view, self.feasible_mask(view, state, i, asked & (verdicts == FITS))

    def feasible_nodes(self, view: ClassView, state: State, i: int, within: Bools | None) -> Ints:
        """Return the indices of the nodes in the mask that `feasible_mask` returns."""
        return np.flatnonzero(self.feasible_mask(view, state, i, within))

    def feasible_mask(self, view: ClassView, state: State, i: int, within: Bools | None) -> Bools:
        """Return the mask of nodes that pass all filters, including nominated pods; bool[N].

        Parameters
        ----------
        view : ClassView
            The view of pod i's class in this state.
        state : State
        i : int
        within : bool[N] or None
            The nodes to consider; None for all.
        """
        cycle = self.pre_filter(state, i)
        passed = view.passing_mask if within is None else view.passing_mask & within
        # The view covers all filters except those that read other nodes.
        for plugin, data in cycle.active_filters:
            if plugin.scope is Scope.CLUSTER and plugin is not self.device_filter:  # see `view_with_devices`
                passed = passed & plugin.passing(data, state, i)
        if state.nominated and np.count_nonzero(passed):
            for plugin, data in cycle.active_filters:
                if isinstance(plugin, NodeResourcesFit):
                    passed = plugin.fitting(data, plugin.free_capacity(state, i), passed)
                elif plugin.scope is not Scope.NODE and (
                    run := self._with_nominees(FilterRun(plugin, data, self._none_rejected), state, i)
                ):
                    passed = passed & (run.verdicts == 0)
        return passed

    def best_node_if_feasible(self, view: ClassView, state: State, i: int) -> int | None:
        """Return the view's best node if pod i passes all filters there; None leaves the choice open.

        This shortcut runs the filters that depend on other nodes for the best node only. After None, use
        `feasible_mask`.
        """
        if state.nominated:
            return None
        n = view.best_node()
        if n is None:
            return None
        for plugin, data in self.pre_filter(state, i).active_filters:
            if plugin.scope is Scope.CLUSTER and plugin.check(plugin.fork(data, state, i, n)):
                return None
        return n

    def best_node_by_loop(self, view: ClassView, state: State, i: int, passed: Bools) -> int | None:
        """Return the best node in `passed`, or -1 if it is empty; None if no compiled loop covers pod i."""
        loops = loops_for(self.cluster)
        if loops is None or view.error is not None or len(view.relative_scorers) != 1:
            return None
        [scorer] = view.relative_scorers
        if type(scorer) is not PodTopologySpread:
            return None
        return scorer.best_node_by_loop(
            loops, state, i, passed, view.ranks, self.profile.weights[scorer.name]
        )

    def totals(self, view: ClassView, state: State, i: int, nodes: Ints) -> Ints | Status:
        """Return the total scores of feasible nodes (int64[K]), equal to the sum of the results of `score`.

        Parameters
        ----------
        view : ClassView
            The view of pod i's class in this state.
        state : State
        i : int
        nodes : int64[K]
        """
        if view.error is not None:
            return view.error
        # The view has the sum of the scores that depend on one node only. The others are computed here.
        scores = self.score(state, i, nodes, view.relative_scorers)
        return scores if isinstance(scores, Status) else sum(scores.values(), view.local_scores(nodes))

    def follow_taints(self, nodes: Ints) -> None:
        """Update the cached results after the hard taints or cordons of the given nodes have changed.

        PreferNoSchedule taints must be unchanged, and no spread constraint may count nodes by their taints.
        """
        for plugin in self._taint_readers:
            plugin.update_taints(nodes)
        self._static_masks.forget()
        self._static_results.clear()
        self._last = None
        self._last_for_node = None
        self._views.mark_changed(nodes)

    def forget_pods(self) -> None:
        """Clear the per-pod caches after pods of existing classes were added."""
        self._last = None
        self._last_for_node = None
        self._relevant = {}
        self._relevant_size = 0

    def statically_passing(self, i: int) -> Bools:
        """Return `static_mask` as if no plugin rejected pod i outright, or failed to bind it."""
        return self._static_masks.passed(i)

    def static_mask(self, i: int) -> Bools:
        """Return where pod i passes the filters that do not depend on other pods; bool[N], shared."""
        return self._static_masks.of(i)

    def score(
        self, state: State, i: int, nodes: Ints, scorers: list[ScorePlugin] | None = None
    ) -> dict[str, Ints] | Status:
        """Score feasible nodes for pod i, by default with all of the profile's scorers.

        Returns
        -------
        dict of plugin to int64[len(nodes)]
            Normalised and weighted, in the order of the profile; a plugin that skipped has no entry. A
            `Status` where a plugin ended the cycle with an error.
        """
        scores: dict[str, Ints] = {}
        for plugin in self._scores if scorers is None else scorers:
            data = plugin.pre_score(state, i, nodes)
            if isinstance(data, Status):
                return data
            if data is not None:
                raw = plugin.score(data, state, i, nodes)
                scores[plugin.name] = plugin.normalize(data, raw) * self.profile.weights[plugin.name]
        return scores

    def competes_for_resources_only(self, state: State, i: int) -> bool:
        """Whether other pods affect pod i's filters only through resources, also after some are removed."""
        cycle = self.pre_filter(state, i)
        return (
            self.profile.is_built_in
            and cycle.rejected is None
            and all(
                p is self.resources_filter or isinstance(p, StaticFilter) for p, _ in cycle.active_filters
            )
        )

    def scores_by_other_nodes(self, i: int) -> bool:
        """Whether a node's score for pod i may depend on the pods of other nodes."""
        return any(p.scope is Scope.CLUSTER and p.may_prefer(i) for p in self._scores)

    def raw_score(self, name: str, i: int, nodes: Ints) -> Ints:
        """Score nodes with one plugin that depends only on the pod and the nodes, before normalisation.

        Returns
        -------
        int64[len(nodes)]
            Zeros if the profile does not score with the plugin, or if it skips.
        """
        no_state = cast("State", None)  # such a plugin never reads it
        for plugin in self._scores:
            if plugin.name == name:
                data = plugin.pre_score(no_state, i, nodes)
                if data is not None and not isinstance(data, Status):
                    return plugin.score(data, no_state, i, nodes)
        return np.zeros(len(nodes), dtype=np.int64)


def _run_pre_filters(
    plugins: Sequence[FilterPlugin], constant_data: dict[FilterPlugin, Any], state: State, i: int
) -> _PreFilterResult:
    """Run some stateful PreFilters for pod i, and add their data to a copy of the constant data."""
    data_by_plugin, rejection = constant_data.copy(), None
    for plugin in plugins:
        data = plugin.pre_filter(state, i)
        if isinstance(data, Status):
            rejection = data
            if data.code in (Code.UNRESOLVABLE, Code.ERROR):
                break
        elif data is not None:
            data_by_plugin[plugin] = data
    return data_by_plugin, rejection


def framework_for(cluster: Cluster, i: int) -> Framework:
    """Return the framework of pod i's profile; raises `KeyError` if its schedulerName has no profile."""
    frameworks, scheduler = _frameworks(cluster), cluster.pods[i].scheduler
    if (framework := frameworks.get(scheduler)) is None:
        framework = frameworks[scheduler] = Framework(cluster, cluster.profiles[scheduler])
    return framework


@cached(Dependency.NODES | Dependency.SNAPSHOT)
def _frameworks(cluster: Cluster) -> dict[str, Framework]:
    """Return the frameworks by profile. They are updated in place for new pods and taints."""
    return {}


def existing_frameworks(cluster: Cluster) -> list[Framework]:
    """Return the frameworks that have been built so far, at most one for each profile."""
    return list(_frameworks(cluster).values())
