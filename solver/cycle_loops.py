"""Load the compiled loops of the scheduling cycle (`framework.loops`) for a round that gains from them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ..framework.loops.active import MIN_NODES
from ..framework.rules.groups import groups

if TYPE_CHECKING:
    from ..framework.index.cluster import Cluster

# With fewer cycles, importing Numba takes longer than the loops save.
_MIN_CYCLES: Final = 3_000


def prepare_cycles(cluster: Cluster, n_cycles: int) -> None:
    """Prepare for about this many cycles. Call it before forking, so that children share the code."""
    if n_cycles >= _MIN_CYCLES and cluster.n_nodes >= MIN_NODES:
        from .kernel.compiler import install_cycle_loops

        install_cycle_loops()


def prepare_greedy(cluster: Cluster) -> None:
    """Prepare for a greedy run. Groups that preempt may bind one at a time, each after a pass over all."""
    n_groups = sum(bool(group.pending) and not group.topology_keys for group in groups(cluster))
    prepare_cycles(cluster, len(cluster.pending) + n_groups**2)
