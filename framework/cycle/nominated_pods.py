"""Filtering with nominated pods: a pod must pass both with and without them.

NodeResourcesFit only gets stricter with them, so one vectorised check covers both passes. The other filters
run again on the nodes whose nominated pods matter to them.

A *verdict* is a filter's result for a node: 0 passes, and any other value is a reason. N counts all nodes,
and K a subset of the nodes or pods.

Source: kube-scheduler 1.34.1 framework/runtime/framework.go (RunFilterPluginsWithNominatedPods).
"""

from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from ..definitions.arrays import Ints
from ..plugins.base import FilterPlugin, Verdicts
from ..plugins.node_resources_fit import NodeResourcesFit
from .node_filter import NO_CHANGES, verdicts_after

if TYPE_CHECKING:
    from ..state.state import State
    from .cycle_state import CycleState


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


class NominatedPods:
    """The nominated pods whose capacity one pod must respect, in one state.

    Parameters
    ----------
    state : State
    i : int
        The pod that is filtered.
    relevant : RelevantPods or None
        The pods that matter to a filter other than NodeResourcesFit; None for none.

    Attributes
    ----------
    filters : frozenset of str
        The filters other than NodeResourcesFit whose verdicts the nominated pods may change.
    """

    def __init__(self, state: "State", i: int, relevant: RelevantPods | None) -> None:
        self._state, self._i = state, i
        self.usage = state.nominations.competing_usage(i)
        self.filters: frozenset[str] = frozenset()
        if relevant is not None:
            pods, nodes = state.nominations.competitors_among(i, relevant.pods)
            if pods.size:
                self.filters = relevant.filters
                self._nodes: Ints = np.bincount(nodes).nonzero()[0]
                self._changes = NO_CHANGES.plus(pods, self._nodes.searchsorted(nodes), 1)

    def verdicts(self, plugin: FilterPlugin, data: Any) -> Verdicts | None:
        """Return a filter's verdicts with the nominated pods (uint8[N]); None if they make no difference."""
        state, i = self._state, self._i
        if isinstance(plugin, NodeResourcesFit):
            return plugin.filter_with_nominees(data, state, slice(None), self.usage)
        if plugin.name not in self.filters:
            return None
        verdicts = plugin.filter_all(data, state, i).copy()
        verdicts[self._nodes] = verdicts_after(plugin, data, state, i, self._nodes, self._changes)
        return verdicts
