"""The compiled loops of this process. They change no result, so they may be installed at any time."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Final, NamedTuple

from .dry_runs import search_candidates
from .free_capacity import exclude_short_nodes, find_shortages, update_free_capacity
from .group_reprieve import reprieve_units
from .node_ranks import rank_nodes
from .spread_choice import best_node_with_spread

if TYPE_CHECKING:
    from ..index.cluster import Cluster

MIN_NODES: Final = 100
"""With fewer nodes, a round is too short to gain from the loops."""


class Loops(NamedTuple):
    """The entry point of each loop."""

    rank_nodes: Callable[..., None]
    exclude_short_nodes: Callable[..., None]
    find_shortages: Callable[..., None]
    update_free_capacity: Callable[..., None]
    best_node_with_spread: Callable[..., int]
    search_candidates: Callable[..., tuple[int, int, int, int, int]]
    reprieve_units: Callable[..., int]


INTERPRETED: Final = Loops(
    rank_nodes,
    exclude_short_nodes,
    find_shortages,
    update_free_capacity,
    best_node_with_spread,
    search_candidates,
    reprieve_units,
)

_installed: list[Loops] = []


def install(loops: Loops) -> None:
    """Use some loops from now on."""
    _installed[:] = [loops]


def loops_for(cluster: Cluster) -> Loops | None:
    """Return the installed loops; None if there are none, or if the cluster's amounts exceed 64 bits."""
    if _installed and cluster.n_nodes >= MIN_NODES and cluster.dtype is not object:
        return _installed[0]
    return None
