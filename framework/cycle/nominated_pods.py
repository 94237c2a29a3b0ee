"""Filtering with nominated pods: a pod must pass both with and without them.

NodeResourcesFit only gets stricter with them, so one vectorised check covers both passes. The other filters
run again on the nodes whose nominated pods matter to them.

A *verdict* is a filter's result for a node: 0 passes, and any other value is a reason. N counts all nodes,
and K a subset of the nodes or pods.

Source: kube-scheduler 1.34.1 framework/runtime/framework.go (RunFilterPluginsWithNominatedPods).
"""

from typing import TYPE_CHECKING, Any, NamedTuple, cast

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..plugins.base import FilterPlugin, Verdicts
from ..plugins.node_resources_fit import NodeResourcesFit
from .importance import importance_of
from .node_filter import NO_CHANGES, verdicts_after

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State
    from .cycle_state import CycleState


class RelevantPods(NamedTuple):
    """The pods that matter to a filter other than NodeResourcesFit.

    Attributes
    ----------
    listed : int64[K]
        Distinct, and not in the `mask`.
    mask : bool[P] or None
        Further pods. Filters to which most pods matter share such a mask among all classes.
    filters : frozenset of str
        The filters to which some pods matter.
    """

    listed: Ints
    mask: Bools | None
    filters: frozenset[str]

    @classmethod
    def of(cls, cycle: "CycleState", without: tuple[str, ...] = ()) -> "RelevantPods | None":
        """Return the pods relevant to the filters not in `without`; None if none of them depends on pods."""
        lists: list[Ints] = [np.zeros(0, dtype=np.int64)]
        mask: Bools | None = None
        filters = set()
        for plugin, data in cycle.active_filters:
            is_ignored = isinstance(plugin, NodeResourcesFit) or plugin.name in without
            if is_ignored or (pods := plugin.concerned(data)) is None:
                continue
            filters.add(plugin.name)
            if pods.dtype == np.bool_:
                mask = cast("Bools", pods if mask is None else mask | pods)
            else:
                lists.append(pods.astype(np.int64, copy=False))
        if not filters:
            return None
        # The arrays consist of long sorted runs, which a stable sort merges quickly.
        merged = np.sort(np.concatenate(lists), kind="stable")
        is_new = np.ones(len(merged), dtype=np.bool_) if mask is None else ~mask[merged]
        is_new[1:] &= merged[1:] != merged[:-1]
        return cls(merged[is_new], mask, frozenset(filters))

    @property
    def nbytes(self) -> int:
        """The most memory that it holds."""
        return self.listed.nbytes + (0 if self.mask is None else self.mask.nbytes)

    def below(self, cluster: "Cluster", priority: int) -> Ints:
        """Return those of a lower priority."""
        priorities = importance_of(cluster).priorities
        lower = self.listed[priorities[self.listed] < priority]
        if self.mask is None:
            return lower
        return np.concatenate((lower, np.flatnonzero(self.mask & (priorities < priority))))

    def competitors(self, state: "State", i: int) -> tuple[Ints, Ints]:
        """Return those that are pod i's competitors, and their nodes."""
        nominations, pods = state.nominations, self.listed
        if self.mask is not None:
            pods = np.concatenate((pods, nominations.among(self.mask)))
        return nominations.competitors_among(i, pods)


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
            pods, nodes = relevant.competitors(state, i)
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
