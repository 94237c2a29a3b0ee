"""The results of PreFilter, which one scheduling cycle passes on to Filter.

Most plugins compute the same PreFilter data for a pod class in every cycle, so `CachedPreFilter` keeps it.
Only the other, *stateful* plugins run again, and their data is merged into the cached list in plugin order.
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ..plugins import FilterPlugin

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    from ..definitions.arrays import Bools
    from ..definitions.status import Status


# `FilterResult` stores, for each node, the index in `CycleState.active_filters` of the filter that rejected
# it, or:
PASSED: Final = -1
"""The node passed every filter."""
OUTSIDE: Final = -2
"""The node was not filtered, because the pod's node affinity names other nodes."""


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
        self.active_filters: list[tuple[FilterPlugin, Any]] = []
        self.filters_sequentially = False
        self.excluded_nodes: NDArray[np.bool_] | None = None


ActiveFilters = list[tuple[FilterPlugin, Any]]
"""The filter plugins, in order, each with its PreFilter result."""

_PLACEHOLDER: Final = object()


class _Template(NamedTuple):
    """The filters of a `CycleState`, with placeholders for the data of stateful plugins."""

    active_filters: ActiveFilters
    placeholder_positions: list[int]
    filters_sequentially: bool


class CachedPreFilter:
    """The cached PreFilter results of one class of pods.

    Parameters
    ----------
    filters : sequence of FilterPlugin
        The plugins that filter, in order.
    excluded_nodes : bool[N] or None
        As in `CycleState`.
    constant_data : mapping
        The data of each state-independent plugin.
    stateful : list of FilterPlugin
        The state-dependent plugins, in order.
    """

    __slots__ = ("_constant_data", "_filters", "_templates", "excluded_nodes", "stateful")

    def __init__(
        self,
        filters: Sequence[FilterPlugin],
        excluded_nodes: "Bools | None",
        constant_data: Mapping[str, Any],
        stateful: list[FilterPlugin],
    ) -> None:
        self._filters = filters
        self._constant_data = constant_data
        self._templates: dict[tuple[str, ...], _Template] = {}
        self.excluded_nodes = excluded_nodes
        self.stateful = stateful

    def with_data(self, variable_data: Mapping[str, Any]) -> tuple[ActiveFilters, bool]:
        """Return the values of `CycleState.active_filters` and `CycleState.filters_sequentially`.

        Parameters
        ----------
        variable_data : mapping
            The PreFilter data of the `stateful` plugins that did not skip the pod, by plugin name.
        """
        names = tuple(variable_data)
        template = self._templates.get(names)
        if template is None:
            template = self._templates[names] = self._template(names)
        active_filters, placeholder_positions, filters_sequentially = template
        if placeholder_positions:
            active_filters = active_filters.copy()
            for k in placeholder_positions:
                plugin, _ = active_filters[k]
                active_filters[k] = (plugin, variable_data[plugin.name])
        return active_filters, filters_sequentially

    def _template(self, names: tuple[str, ...]) -> _Template:
        """Return the template for cycles in which the stateful plugins in `names` have data."""
        data_by_plugin = {**self._constant_data, **dict.fromkeys(names, _PLACEHOLDER)}
        active_filters = [
            (plugin, data_by_plugin[plugin.name]) for plugin in self._filters if plugin.name in data_by_plugin
        ]
        placeholder_positions = [k for k, (_, data) in enumerate(active_filters) if data is _PLACEHOLDER]
        return _Template(
            active_filters,
            placeholder_positions,
            any(plugin.skips_rejected_nodes for plugin, _ in active_filters),
        )
