"""Per-node filter and score results of a pod class, cached across scheduling cycles.

A class is a set of pods that every plugin treats alike, and its *view* holds its results on every node. Such
pods are usually scheduled consecutively, and each cycle changes only one node. Plugins whose result depends
only on the node and its own pods are therefore rerun only on changed nodes. Plugins that depend on other
nodes run in every cycle, at the cost of a few array operations.

There are three kinds of plugins:

- *Static* ones ignore other pods (`Scope.NODE`). They run once.
- *Local* ones also read the pods of the node itself. They run again when these pods change.
- The others read other nodes too, and are not cached. Among them are the *relative* scorers, such as those
  that normalise their scores over the feasible nodes.

A node's *points* are the weighted sum of its static and local scores.

`ClassViews` keeps the `ClassView` of each class, which starts from the static scores in `StaticScores`.

N is the number of nodes. Ranks are stored as `points * N + tie-breaker`, so that one `argmax` finds the best
node. A *moment* is a point in a log of changed nodes (`DirtyNodes`).
"""

from collections.abc import Hashable, Iterable, Sequence
from functools import partial, reduce
from operator import or_
from typing import TYPE_CHECKING, Any, Final, NamedTuple, cast

import numpy as np

from ..definitions import names
from ..definitions.arrays import Bools, Ints
from ..definitions.status import Status
from ..index.caches import ProbationCache
from ..loops.active import loops_for
from ..loops.node_ranks import INFEASIBLE
from ..plugins.base import LocalFilter, Plugin, Scope, ScorePlugin
from ..state.dirty_nodes import NEVER, DirtyNodes
from .load_cache import LoadCache, NodeResults, Points
from .resource_ranking import ResourceRanking, resource_ranking

if TYPE_CHECKING:
    from ..definitions.profile import Profile
    from ..state.state import State
    from .cycle_state import CycleState

_MAX_BYTES: Final = 2**26
"""Memory limit for all views of one framework; the least recently used are dropped first."""

_BYTES_PER_NODE: Final = 17
"""The size of a view for each node: two int64 rankings and one Boolean mask."""

_MAX_SINGLE_NODES: Final = 64
"""Up to this many nodes are evaluated individually; more are evaluated as a batch."""

_MAX_FORKS: Final = 3
"""Up to this many nodes, trying whether each passes is faster than filtering them with arrays."""

_MIN_VIEWS: Final = 8
"""This many views are kept even if they exceed the memory limit."""

_MAX_RANKINGS: Final = 256
"""The maximum number of cached rankings; beyond it, all are dropped."""


class StaticRanking(NamedTuple):
    """One pod's scores from the plugins that depend only on the pod and the node (`Scope.NODE`).

    Attributes
    ----------
    key : hashable
        Equal for pods with equal results.
    ranks : int64[N]
        The weighted sum of the scores, times N, plus a tie-breaker that favours the smallest node name.
    relative_scorers : list of ScorePlugin
        The static scorers that are relative, and therefore not part of `ranks`.
    errors : dict
        The scorers whose PreScore fails, with its status.
    """

    key: Hashable
    ranks: Ints
    relative_scorers: list[ScorePlugin]
    errors: dict[ScorePlugin, Status]


class _LocalScorer(NamedTuple):
    """A scorer that reads the pods of one node, with its PreScore data and its weight in the profile."""

    plugin: ScorePlugin
    data: Any
    weight: int


class StaticScores:
    """A cache of the `StaticRanking`s of one framework. `nodes` holds the indices of all nodes."""

    def __init__(self, scorers: Sequence[ScorePlugin], profile: Profile, name_ranks: Ints) -> None:
        self.nodes: Ints = np.arange(len(name_ranks), dtype=np.int64)
        self._scorers = [plugin for plugin in scorers if plugin.scope is Scope.NODE]
        self._weights = profile.weights
        self._tie_breakers: Ints = len(name_ranks) - 1 - name_ranks
        self._rankings: dict[Hashable, StaticRanking] = {}

    def of(self, i: int) -> StaticRanking:
        """Return the ranking for pod i. It is shared, so do not modify it."""
        key = tuple([plugin.score_key(i) for plugin in self._scorers])
        ranking = self._rankings.get(key)
        if ranking is None:
            if len(self._rankings) >= _MAX_RANKINGS:
                self._rankings.clear()
            ranking = self._rankings[key] = self._rank(key, i)
        return ranking

    def _rank(self, key: Hashable, i: int) -> StaticRanking:
        unused = cast("State", None)  # plugins of this scope never read the state
        total: Ints = np.zeros(len(self.nodes), dtype=np.int64)
        relative_scorers: list[ScorePlugin] = []
        errors: dict[ScorePlugin, Status] = {}
        for plugin in self._scorers:
            data = plugin.pre_score(unused, i, self.nodes)
            if isinstance(data, Status):
                errors[plugin] = data
            elif data is not None:
                raw = plugin.score(data, unused, i, self.nodes)
                if plugin.is_relative and (raw != raw[0]).any():
                    relative_scorers.append(plugin)
                else:  # the normalised scores do not depend on which nodes are feasible
                    total += plugin.normalize(data, raw) * self._weights[plugin.name]
        return StaticRanking(key, total * len(self.nodes) + self._tie_breakers, relative_scorers, errors)


class ClassView:
    """The cached results of one pod class on every node.

    Attributes
    ----------
    ranks : int64[N]
        Each node's rank: the higher the better. `INFEASIBLE` if a static or local filter rejects it.
    relative_scorers : list of ScorePlugin
        The relative scorers, in profile order. Their scores are not part of `ranks`.
    error : Status or None
        An error that ends the cycle if several nodes are feasible.
    key : hashable or None
        Equal for classes that can share one view; None if this one cannot.
    """

    __slots__ = (
        "_depends_only_on_load",
        "_local_scorers",
        "_moment",
        "_n_nodes",
        "_node_change_moment",
        "_nodes",
        "_ranking",
        "_ranks_view",
        "_static_mask",
        "_static_mask_view",
        "_static_ranks",
        "_static_ranks_view",
        "error",
        "key",
        "ranks",
        "relative_scorers",
    )

    def __init__(
        self, scorers: list[ScorePlugin], profile: Profile, cycle_state: CycleState, static: StaticScores
    ) -> None:
        static_ranking = static.of(cycle_state.pod)
        self._static_ranks = static_ranking.ranks
        n_nodes = len(self._static_ranks)
        self._n_nodes, self._nodes = n_nodes, static.nodes
        self._ranking: ResourceRanking | None = None
        self._moment = NEVER
        self._node_change_moment = NEVER
        self._static_mask: Bools = np.empty(n_nodes, dtype=np.bool_)  # `refresh` fills this and `ranks`
        self._local_scorers: list[_LocalScorer] = []
        self.relative_scorers: list[ScorePlugin] = []
        self.error: Status | None = None
        for scorer in scorers:
            if scorer.scope is not Scope.NODE:
                self._classify_scorer(scorer, profile.weights[scorer.name], cycle_state.pod, static.nodes)
            elif scorer in static_ranking.relative_scorers:
                self.relative_scorers.append(scorer)
            else:
                self.error = self.error or static_ranking.errors.get(scorer)
        local_plugins: list[tuple[Plugin, Any]] = [
            *_local_filters(cycle_state),
            *((scorer.plugin, scorer.data) for scorer in self._local_scorers),
        ]
        self._depends_only_on_load = all(plugin.depends_only_on_load(data) for plugin, data in local_plugins)
        self.key = self._sharing_key(cycle_state, static_ranking)
        self.ranks: Ints = np.empty(n_nodes, dtype=np.int64)
        # For a few nodes, Python integers read through memory views are faster than array operations.
        self._static_mask_view = self._static_mask.data
        self._static_ranks_view = self._static_ranks.data
        self._ranks_view = self.ranks.data

    @property
    def has_final_ranks(self) -> bool:
        """Whether `ranks` alone decides among the feasible nodes."""
        return not self.relative_scorers and self.error is None

    @property
    def loop_ranking(self) -> tuple[Ints, ResourceRanking] | None:
        """The static ranks and the arguments of the compiled loop, if these alone give `ranks`."""
        return (self._static_ranks, self._ranking) if self._ranking and self.error is None else None

    @property
    def passing_mask(self) -> Bools:
        """The nodes that pass every static and local filter; bool[N]."""
        mask: Bools = self.ranks != INFEASIBLE
        return mask

    def _sharing_key(self, cycle_state: CycleState, static_ranking: StaticRanking) -> Hashable | None:
        """Return a key made of everything that the view's results depend on; None if that is unknown."""
        # Built-in plugins keep their local data for the framework's lifetime, and use one object for
        # equal data. Its id therefore identifies it. A custom plugin makes no such promise.
        filters = tuple(
            (p, id(data)) for p, data in cycle_state.active_filters if p.scope is not Scope.CLUSTER
        )
        scorers = tuple((scorer.plugin, id(scorer.data)) for scorer in self._local_scorers)
        all_built_in = all(plugin.name in names.BUILT_IN for plugin, _ in (*filters, *scorers))
        if not (self._depends_only_on_load and all_built_in):
            return None
        return (
            static_ranking.key,
            id(cycle_state.excluded_nodes),
            self.error,
            *self.relative_scorers,
            filters,
            scorers,
        )

    def _classify_scorer(self, plugin: ScorePlugin, weight: int, i: int, all_nodes: Ints) -> None:
        """File a scorer that depends on other pods under the relative or the local scorers."""
        if plugin.is_relative:
            if plugin.may_prefer(i):
                self.relative_scorers.append(plugin)
            return
        # A local scorer reads the state in Score only, so its PreScore needs none.
        data = plugin.pre_score(cast("State", None), i, all_nodes)
        if isinstance(data, Status):
            self.error = self.error or data
        elif data is not None:
            self._local_scorers.append(_LocalScorer(plugin, data, weight))

    def _filter_static(self, cycle_state: CycleState, nodes: int | slice) -> None:
        """Run the static filters, which ignore other pods, on one node or a range."""
        # The data of such a plugin is its verdict for every node.
        verdicts = [data[nodes] for plugin, data in cycle_state.active_filters if plugin.scope is Scope.NODE]
        if cycle_state.excluded_nodes is not None:
            verdicts.append(cycle_state.excluded_nodes[nodes])
        self._static_mask[nodes] = np.logical_not(reduce(or_, verdicts)) if verdicts else True

    def refresh(
        self,
        view_number: int,
        cycle_state: CycleState,
        state: State,
        changed_nodes: DirtyNodes,
        loads: LoadCache,
    ) -> None:
        """Re-evaluate the nodes that have changed since the last call.

        Parameters
        ----------
        view_number : int
            The key under which `loads` stores this view's results.
        cycle_state : CycleState
            The PreFilter results of a pod of the class.
        state : State
            The state, which logs the nodes whose pods have changed.
        changed_nodes : DirtyNodes
            The log of nodes whose own fields, such as taints, have changed.
        loads : LoadCache
            Cache for results that depend only on a node's allocatable and requested resources.
        """
        dirty = self._catch_up(cycle_state, state, changed_nodes)
        if dirty == [] or self._rank_by_loop(cycle_state, state, dirty):
            return
        if dirty is None or len(dirty) * 4 > self._n_nodes:  # beyond a quarter, evaluating all is faster
            passes = self._static_mask
            for plugin, data in _local_filters(cycle_state):
                passes = passes & plugin.passing(data, state, cycle_state.pod)
            self.ranks.fill(INFEASIBLE)
            passed = passes.nonzero()[0]
            points = self._points(cycle_state, state, passed)
            self.ranks[passed] = self._static_ranks[passed] + points * self._n_nodes
            return
        static_mask = self._static_mask_view
        stale = [n for n in set(dirty) if static_mask[n]]
        if len(stale) > _MAX_SINGLE_NODES or (stale and not self._depends_only_on_load):
            nodes = np.array(stale, dtype=np.int64)
            passes, points = self._evaluate(cycle_state, state, nodes)
            ranks = self._static_ranks[nodes] + points * self._n_nodes
            self.ranks[nodes] = np.where(passes, ranks, INFEASIBLE)
        elif stale:
            self._record(
                stale, loads.points(view_number, state, stale, partial(self._evaluate, cycle_state, state))
            )

    def _rank_by_loop(self, cycle_state: CycleState, state: State, dirty: list[int] | None) -> bool:
        """Re-evaluate some nodes, or all, if a compiled loop covers this class; return whether one does."""
        cluster = state.cluster
        if (loops := loops_for(cluster)) is None:
            return False
        self._ranking = self._ranking or resource_ranking(_local_filters(cycle_state), self._local_scorers)
        if self._ranking is None:
            return False
        loops.rank_nodes(
            self._nodes if dirty is None else np.array(dirty, dtype=np.int64),
            cluster.allocatable,
            cluster.allowed_pods,
            state.requested,
            state.nonzero,
            state.pod_count,
            self._static_mask,
            self._static_ranks,
            self.ranks,
            *self._ranking,
        )
        return True

    def _catch_up(self, cycle_state: CycleState, state: State, changed_nodes: DirtyNodes) -> list[int] | None:
        """Read both logs and update the static mask. Return the nodes to re-evaluate, or None for all."""
        pods_changed = state.dirty_nodes.since(self._moment)
        self._moment = state.dirty_nodes.moment
        fields_changed = changed_nodes.since(self._node_change_moment)
        self._node_change_moment = changed_nodes.moment
        # A log returns None if it cannot tell which nodes changed.
        if fields_changed is None:
            self._filter_static(cycle_state, slice(None))
            return None
        if not fields_changed:
            return pods_changed
        for n in set(fields_changed):
            self._filter_static(cycle_state, n)
            self.ranks[n] = INFEASIBLE
        return None if pods_changed is None else [*pods_changed, *fields_changed]

    def _evaluate(self, cycle_state: CycleState, state: State, nodes: Ints) -> NodeResults:
        """Run the local filters, and the local scorers on the nodes that pass."""
        i, filters = cycle_state.pod, _local_filters(cycle_state)
        if len(nodes) <= _MAX_FORKS and all(
            not plugin.check(plugin.fork(data, state, i, n))
            for plugin, data in filters
            for n in nodes.tolist()
        ):
            return nodes >= 0, self._points(cycle_state, state, nodes)
        points = np.zeros(len(nodes), dtype=np.int64)
        passes = points == 0
        for plugin, data in filters:
            passes &= plugin.filter_nodes(data, state, i, nodes) == 0
        points[passes] = self._points(cycle_state, state, nodes[passes])
        return passes, points

    def _points(self, cycle_state: CycleState, state: State, nodes: Ints) -> Ints:
        """Return the weighted sum of the local scores of some nodes that pass."""
        points = np.zeros(len(nodes), dtype=np.int64)
        for plugin, data, weight in self._local_scorers if len(nodes) else ():
            scores = plugin.score(data, state, cycle_state.pod, nodes)
            points += scores if weight == 1 else scores * weight
        return points

    def _record(self, nodes: Iterable[int], results: Iterable[Points]) -> None:
        """Record the results of a few nodes."""
        n_nodes = self._n_nodes
        static_ranks, ranks = self._static_ranks_view, self._ranks_view
        for n, points in zip(nodes, results, strict=True):
            ranks[n] = INFEASIBLE if points is None else static_ranks[n] + points * n_nodes

    def local_scores(self, nodes: Ints) -> Ints:
        """Return the points of some nodes of `passing_mask`; int64[K]."""
        totals: Ints = self.ranks[nodes] // self._n_nodes
        return totals

    def best_node(self) -> int | None:
        """Return the node of `passing_mask` with the highest rank, or None if there is none."""
        n = int(self.ranks.argmax())
        return n if self._ranks_view[n] != INFEASIBLE else None

    def best(self, passed: Bools) -> int | None:
        """Return the node in `passed` (bool[N]) with the highest rank, or None if there is none."""
        if passed[n := int(self.ranks.argmax())]:
            return n
        nodes = passed.nonzero()[0]
        return nodes.item(self.ranks[nodes].argmax()) if nodes.size else None


def _local_filters(cycle_state: CycleState) -> list[tuple[LocalFilter, Any]]:
    return [(plugin, data) for plugin, data in cycle_state.active_filters if isinstance(plugin, LocalFilter)]


class ClassViews:
    """The views of one framework. Classes with equal requests and static results share one."""

    __slots__ = (
        "_changed_nodes",
        "_loads",
        "_number_of_class",
        "_number_of_key",
        "_profile",
        "_scorers",
        "_static",
        "_views",
    )

    def __init__(
        self, scorers: list[ScorePlugin], profile: Profile, name_ranks: Ints, max_bytes: int = _MAX_BYTES
    ) -> None:
        self._scorers = scorers
        self._profile = profile
        self._static = StaticScores(scorers, profile, name_ranks)
        # A view has the number of the first class that used it.
        self._number_of_class: dict[int, int] = {}
        self._number_of_key: dict[Hashable, int] = {}
        self._changed_nodes = DirtyNodes()
        self._loads = LoadCache()
        max_views = max(_MIN_VIEWS, max_bytes // (_BYTES_PER_NODE * max(len(name_ranks), 1)))
        self._views: ProbationCache[int, ClassView] = ProbationCache(max_views)

    def __len__(self) -> int:
        return len(self._views)

    def mark_changed(self, nodes: Ints) -> None:
        """Record that the given nodes' own fields have changed, so that the views re-evaluate them."""
        for n in nodes.tolist():
            self._changed_nodes.record(n)

    def of(self, cls: int, cycle_state: CycleState, state: State) -> ClassView | None:
        """Return the up-to-date view of a class, given the PreFilter results of one of its pods.

        Return None if PreFilter rejected the pod.
        """
        if cycle_state.rejected is not None:
            return None
        number = self._number_of_class.get(cls)
        new_view, view = partial(ClassView, self._scorers, self._profile, cycle_state, self._static), None
        if number is None:
            view = new_view()
            number = cls if view.key is None else self._number_of_key.setdefault(view.key, cls)
            self._number_of_class[cls] = number
        view = self._views.get(number, lambda: view or new_view())
        view.refresh(number, cycle_state, state, self._changed_nodes, self._loads)
        return view
