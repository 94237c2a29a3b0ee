"""Filtering with nominated pods: a pod must pass both with and without them.

If a node's nominated pods affect only NodeResourcesFit, the pass with them is the stricter one, so one
vectorised capacity check covers both. The other, *mixed* nodes are filtered in bulk if the plugins support it
(`FilterPlugin.filter_after_changes`), and otherwise one by one (`node_filter`).

Filters are identified by their index in `CycleState.active_filters`. A *verdict* is a filter's result for a
node: 0 passes, and any other value is a reason. N counts all nodes, and K a subset of the nodes or pods.

Source: kube-scheduler 1.34.1 framework/runtime/framework.go (RunFilterPluginsWithNominatedPods).
"""

from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ..definitions.arrays import Bools, Ints
from ..plugins.base import LocalFilter
from ..plugins.node_resources_fit import NodeResourcesFit, ResourceRequests
from ..state.nominations import NominatedUsage
from .cycle_state import OUTSIDE, PASSED

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..state.nominations import Nominees
    from ..state.state import State
    from .cycle_state import CycleState

_NONE: Final[Ints] = np.zeros(0, dtype=np.int64)


class RelevantPods(NamedTuple):
    """The pods that matter to a filter other than NodeResourcesFit.

    Attributes
    ----------
    pods : int64[K]
        Ascending.
    filters : frozenset of str
        The filters to which some pods matter.
    """

    pods: Ints
    filters: frozenset[str]

    @classmethod
    def of(cls, cycle: "CycleState", without: tuple[str, ...] = ()) -> "RelevantPods | None":
        """Return the pods relevant to the filters not in `without`; None if none of them depends on pods."""
        pods_by_filter: dict[str, Ints] = {}
        for plugin, data in cycle.active_filters:
            if isinstance(plugin, NodeResourcesFit) or plugin.name in without:
                continue
            pods = plugin.concerned(data)  # a mask, a list of pods, or None
            if pods is not None:
                is_mask = pods.dtype == np.bool_
                pods_by_filter[plugin.name] = (
                    np.flatnonzero(pods) if is_mask else pods.astype(np.int64, copy=False)
                )
        if not pods_by_filter:
            return None
        # The arrays consist of long sorted runs, which a stable sort merges quickly.
        merged = np.sort(np.concatenate(list(pods_by_filter.values())), kind="stable")
        distinct = merged[np.diff(merged, prepend=-1) > 0]
        return cls(distinct, frozenset(pods_by_filter))


class NodeVerdicts(NamedTuple):
    """Verdicts on some nodes.

    Attributes
    ----------
    rejected_by : int8[K]
        The index in `CycleState.active_filters` of the filter that rejects each node, or `PASSED`.
    verdicts : uint8[K]
        That filter's verdict.
    """

    rejected_by: NDArray[np.int8]
    verdicts: NDArray[np.uint8]


class NominatedPods:
    """The nominated pods whose capacity one pod must respect, in one state.

    Parameters
    ----------
    state : State
    i : int
        The pod that is filtered.
    cycle : CycleState
        The PreFilter results of the pod's class in this state.
    relevant : RelevantPods or None
        The pods that matter to a filter other than NodeResourcesFit; None for none.

    Attributes
    ----------
    capacity_only : bool[N]
        The nodes where nominated pods matter to NodeResourcesFit alone.
    mixed_nodes : int64[K]
        The other nodes to which pods are nominated, ascending.
    """

    __slots__ = (
        "_cycle",
        "_fit",
        "_fit_index",
        "_i",
        "_mixed_positions",
        "_nominated_usage",
        "_nominees_on",
        "_relevant",
        "_relevant_nominees",
        "capacity_only",
        "mixed_nodes",
    )  # fmt: skip

    def __init__(self, state: "State", i: int, cycle: "CycleState", relevant: RelevantPods | None) -> None:
        self._i = i  # `cycle.pod` may be another pod of the class
        self._cycle = cycle
        self._relevant = relevant
        self._nominated_usage = state.nominations.competing_usage(i)
        # The nominees of each mixed node that rejected the pod because of them; no pods for other nodes.
        # It stays None unless `update_verdicts` has filtered the mixed nodes in bulk.
        self._nominees_on: Callable[[int], Nominees] | None = None
        self.capacity_only: Bools = self._nominated_usage.count > 0
        # The nominated pods that are relevant, and the index of each one's node in `mixed_nodes`.
        self._relevant_nominees, nodes = (
            (_NONE, _NONE) if relevant is None else state.nominations.competitors_among(i, relevant.pods)
        )
        self.mixed_nodes: Ints = np.bincount(nodes).nonzero()[0]
        self._mixed_positions: Ints = self.mixed_nodes.searchsorted(nodes)
        self.capacity_only[self.mixed_nodes] = False
        # NodeResourcesFit with its data, and its index; past the end if the profile does not run it.
        self._fit_index = len(cycle.active_filters)
        self._fit: tuple[NodeResourcesFit, ResourceRequests] | None = None
        for filter_index, (plugin, data) in enumerate(cycle.active_filters):
            if isinstance(plugin, NodeResourcesFit):
                self._fit_index = filter_index
                self._fit = (plugin, data)

    def any_on(self, nodes: Ints) -> Bools:
        """Return which of some nodes have nominated pods; bool[K]."""
        has_nominees: Bools = self.capacity_only[nodes] | np.isin(nodes, self.mixed_nodes)
        return has_nominees

    def without_capacity(self, state: "State", passed: Bools) -> Ints:
        """Return the `capacity_only` nodes in `passed` (bool[N]) that nominated pods make too full."""
        nodes: Ints = np.flatnonzero(self.capacity_only & passed)
        full: Ints = nodes[self._fit_verdicts(state, nodes) != 0]
        return full

    def update_verdicts(
        self, state: "State", rejected_by: NDArray[np.int8], verdicts: NDArray[np.uint8]
    ) -> Ints:
        """Update a result that was computed without the nominated pods.

        Also save the current nominations, from which `add_to_fork` later builds the messages.

        Parameters
        ----------
        state : State
        rejected_by : int8[N]
            The index of the filter that rejected each node, `PASSED` or `OUTSIDE`; updated in place.
        verdicts : uint8[N]
            That filter's verdict; updated in place.

        Returns
        -------
        int64[K]
            The mixed nodes that still need individual checks.
        """
        # A rejection by a filter that comes before NodeResourcesFit stays the same.
        to_check = (rejected_by == PASSED) | (rejected_by >= self._fit_index)
        nodes = np.flatnonzero(self.capacity_only & to_check & (rejected_by != OUTSIDE))
        new_verdicts = self._fit_verdicts(state, nodes)
        full = new_verdicts != 0
        rejected_by[nodes[full]] = self._fit_index
        verdicts[nodes[full]] = new_verdicts[full]
        # Keep a copy for `add_to_fork`, because the nominations may change before it is called.
        self._nominated_usage = NominatedUsage(
            self._nominated_usage.usage.copy(), self._nominated_usage.count.copy()
        )
        is_considered = rejected_by[self.mixed_nodes] != OUTSIDE
        mixed_verdicts = self.filter_mixed(state)
        if mixed_verdicts is None:
            unchecked: Ints = self.mixed_nodes[is_considered]
            return unchecked
        failed = is_considered & (mixed_verdicts.rejected_by != PASSED)
        rejected_by[self.mixed_nodes[failed]] = mixed_verdicts.rejected_by[failed]
        verdicts[self.mixed_nodes[failed]] = mixed_verdicts.verdicts[failed]
        # Likewise, freeze the nominations of the rejected mixed nodes.
        self._nominees_on = state.nominations.frozen_competitors(self._i, self.mixed_nodes[failed].tolist())
        return _NONE

    def filter_mixed(self, state: "State") -> NodeVerdicts | None:
        """Filter the mixed nodes with their nominated pods; None if they need individual checks."""
        rejected_by = np.full(len(self.mixed_nodes), PASSED, dtype=np.int8)
        verdicts = np.zeros(len(self.mixed_nodes), dtype=np.uint8)
        if self._relevant is None or not self.mixed_nodes.size:
            return NodeVerdicts(rejected_by, verdicts)
        if self._cycle.filters_sequentially:
            return None  # an expensive filter must skip the nodes that earlier filters reject
        signs = np.ones(len(self._relevant_nominees), dtype=np.int64)  # 1 adds a pod, -1 would remove it
        for filter_index, (plugin, data) in enumerate(self._cycle.active_filters):
            new_verdicts: NDArray[np.uint8] | None
            if isinstance(plugin, NodeResourcesFit):
                new_verdicts = self._fit_verdicts(state, self.mixed_nodes)
            elif plugin.name in self._relevant.filters:
                new_verdicts = plugin.filter_after_changes(
                    data, self.mixed_nodes, self._relevant_nominees, self._mixed_positions, signs
                )
            elif isinstance(plugin, LocalFilter):
                new_verdicts = plugin.filter_nodes(data, state, self._cycle.pod, self.mixed_nodes)
            else:
                new_verdicts = plugin.filter_all(data, state, self._cycle.pod)[self.mixed_nodes]
            if new_verdicts is None:
                return None
            newly_rejected = (new_verdicts != 0) & (rejected_by == PASSED)
            rejected_by[newly_rejected] = filter_index
            verdicts[newly_rejected] = new_verdicts[newly_rejected]
        return NodeVerdicts(rejected_by, verdicts)

    def add_to_fork(self, filter_index: int, fork: Any, n: int) -> None:
        """Add a node's nominated pods to a filter's fork, if they caused the node's rejection.

        Call `update_verdicts` first: it saves the nominations that are used here.

        Parameters
        ----------
        filter_index : int
            The filter's index in `CycleState.active_filters`.
        fork : object
            The filter's copy of its data for this node (`FilterPlugin.fork`).
        n : int
        """
        if self.capacity_only[n]:
            if filter_index == self._fit_index and self._fit is not None:
                plugin, _ = self._fit
                plugin.take(fork, self._nominated_usage.usage[:, n], int(self._nominated_usage.count[n]))
            return
        nominees = None if self._nominees_on is None else self._nominees_on(n)
        if nominees is None:
            return
        filter_plugin, _ = self._cycle.active_filters[filter_index]
        for j in nominees.pods:
            filter_plugin.add(fork, j)
        if isinstance(filter_plugin, NodeResourcesFit):
            filter_plugin.take_slots(fork, nominees.n_without_requests)

    def _fit_verdicts(self, state: "State", nodes: Ints) -> NDArray[np.uint8]:
        """Return NodeResourcesFit's verdicts on some nodes with their nominated pods present."""
        if self._fit is None or not nodes.size:
            return np.zeros(len(nodes), dtype=np.uint8)
        plugin, requests = self._fit
        return plugin.filter_with_nominees(requests, state, nodes, self._nominated_usage)
