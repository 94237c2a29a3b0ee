"""The results of PreFilter, which one scheduling cycle passes on to Filter.

Most plugins compute the same PreFilter data for a pod class in every cycle, so `CachedPreFilter` keeps it.
Only the other, *stateful* plugins run again.
"""

from typing import TYPE_CHECKING, Any, NamedTuple

from ..plugins import FilterPlugin

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    from ..definitions.arrays import Bools
    from ..definitions.status import Status


ActiveFilters = list[tuple[FilterPlugin, Any]]
"""The filter plugins, in order, each with its PreFilter result."""


class CycleState:
    """The results of PreFilter for one pod in one state.

    Attributes
    ----------
    pod : int
    rejected : Status or None
        The status with which PreFilter rejected the pod, which applies to every node.
    active_filters : list of (plugin, data)
        The filter plugins that did not skip the pod, in order, each with its PreFilter data.
    excluded_nodes : bool[N] or None
        The nodes that are not filtered because the pod's node affinity names other nodes.
    filters_sequentially : bool
        Whether any plugin runs only on nodes that passed the earlier ones.
    """

    __slots__ = ("active_filters", "excluded_nodes", "filters_sequentially", "pod", "rejected")

    def __init__(self, pod: int) -> None:
        self.pod = pod
        self.rejected: Status | None = None
        self.active_filters: ActiveFilters = []
        self.filters_sequentially = False
        self.excluded_nodes: NDArray[np.bool_] | None = None


class CachedPreFilter(NamedTuple):
    """The cached PreFilter results of one class of pods.

    Attributes
    ----------
    constant_data : dict
        The data of each state-independent plugin that does not skip the pod.
    stateful : list of FilterPlugin
        The plugins that run in every cycle, in order.
    excluded_nodes : bool[N] or None
        As in `CycleState`.
    """

    constant_data: dict[FilterPlugin, Any]
    stateful: list[FilterPlugin]
    excluded_nodes: "Bools | None" = None
