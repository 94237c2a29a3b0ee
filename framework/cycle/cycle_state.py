"""The results of PreFilter, passed on to Filter in one cycle."""

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    from ..definitions.status import Status
    from ..plugins.base import FilterPlugin


class CycleState:
    """The results of PreFilter for one pod in one state.

    Attributes
    ----------
    pod : int
    rejected : Status or None
        The status with which PreFilter rejected the pod, which applies to every node.
    entries : list of (plugin, data)
        The filter plugins that did not skip the pod, in order, each with its PreFilter data.
    outside : bool[N] or None
        The nodes that are not filtered because the pod's node affinity names other nodes.
    in_turn : bool
        Whether any plugin runs only on nodes that passed the earlier ones.
    """

    __slots__ = ("entries", "in_turn", "outside", "pod", "rejected")

    def __init__(self, pod: int) -> None:
        self.pod = pod
        self.rejected: Status | None = None
        self.entries: list[tuple[FilterPlugin, Any]] = []
        self.in_turn = False
        self.outside: NDArray[np.bool_] | None = None
