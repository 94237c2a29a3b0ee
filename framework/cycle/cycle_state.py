"""The results of PreFilter, which one scheduling cycle passes on to Filter.

Most plugins compute the same PreFilter data for a pod class in every cycle, so `CachedPreFilter` keeps it.
Only the other, *stateful* plugins run again.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from ...models.lazy_dataclass import dataclass
from ..definitions import names
from ..plugins.base import DomainFilter, FilterPlugin, StaticFilter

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


class PluginOrder:
    """The plugins that may apply to a pod, in order. Many classes of pods share one.

    Attributes
    ----------
    stateful : sequence of FilterPlugin
        The plugins whose PreFilter runs in every cycle.
    filters : sequence of FilterPlugin
        The filters that are stateful or have constant data.
    stateful_for_node : list of FilterPlugin
        The stateful plugins whose PreFilter must run even to filter a single node.
    node_filters : list of (FilterPlugin, bool, DomainFilter or None)
        Each of `filters`, whether it is static, and the plugin again if it is a `DomainFilter`.
    """

    __slots__ = ("filters", "node_filters", "stateful", "stateful_for_node")

    def __init__(self, stateful: Sequence[FilterPlugin], filters: Sequence[FilterPlugin]) -> None:
        self.stateful = stateful
        self.filters = filters
        # A user's subclass may override the methods that `node_rejection` bypasses.
        direct: dict[FilterPlugin, DomainFilter] = {
            p: p for p in stateful if isinstance(p, DomainFilter) and p.name in names.BUILT_IN
        }
        self.stateful_for_node = [p for p in stateful if p not in direct]
        self.node_filters = [(p, isinstance(p, StaticFilter), direct.get(p)) for p in filters]


@dataclass(slots=True, eq=False)
class CachedPreFilter:
    """The cached PreFilter results of one class of pods.

    Attributes
    ----------
    constant_data : dict
        The data of each state-independent plugin that does not skip the pod.
    order : PluginOrder
    excluded_nodes : bool[N] or None
        As in `CycleState`.
    """

    constant_data: dict[FilterPlugin, Any]
    order: PluginOrder
    excluded_nodes: Bools | None = None
