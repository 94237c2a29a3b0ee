"""Match each victim with a preemptor (docs/model.md).

A pod may be a victim's preemptor if:

- it is newly placed on the victim's node, after the victim has left;
- its priority is at least the victim's `min_preemptor_priority`; and
- its preemption policy is not `Never`.

If the pod is in a gang, the victim must leave before the gang's first member is bound. In a tree of groups,
that gang is the topmost one. If the victim's group is evicted whole, the preemptor may be on the node of any
member (`framework.rules.eviction_units`).
"""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING

from ..framework.rules.composites import gang_of
from ..framework.rules.eviction_units import preemptor_nodes
from ..framework.rules.preemptor_priority import min_preemptor_priority
from ..framework.rules.queue_preemption import may_evict
from ..framework.state.moves import Bind, Leave

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ..framework.index.cluster import Cluster
    from ..framework.state.moves import Move


def may_preempt(cluster: Cluster, pod: int, victim: int) -> bool:
    """Whether a pod on one of the victim's `preemptor_nodes` may be its preemptor."""
    preemptor = cluster.pods[pod]
    outranks = preemptor.preempts and preemptor.priority >= min_preemptor_priority(cluster, victim)
    return outranks and may_evict(cluster, pod, victim)


def _nearest_first(cluster: Cluster, victim: int) -> Iterable[int]:
    """Return the nodes on which a victim's preemptor may run, starting with the victim's own."""
    nodes = preemptor_nodes(cluster, victim)
    return nodes if len(nodes) == 1 else dict.fromkeys((cluster.pods[victim].initial_node, *nodes))


def preemptor_by_victim(
    cluster: Cluster, moves: Sequence[Move], preferred: frozenset[int] = frozenset()
) -> dict[int, int | None]:
    """Name a preemptor for each victim; None if no pod bound afterwards qualifies.

    Parameters
    ----------
    preferred : frozenset of int
        The pods to choose if they qualify. Otherwise the qualifying pod that is bound first is chosen.
    """
    victim_nodes = {move.pod: _nearest_first(cluster, move.pod) for move in moves if isinstance(move, Leave)}
    if not victim_nodes:
        return {}
    gang_start: dict[int, int] = {}  # gang -> the step at which its first member is bound
    bound_on: dict[int, list[tuple[int, int]]] = {}  # node -> (start step, pod) for each pod bound there
    for k, move in enumerate(moves):
        if isinstance(move, Bind):
            gang = gang_of(cluster, move.pod)
            # The pod can preempt only victims that leave before this step.
            start = k if gang is None else gang_start.setdefault(gang, k)
            bound_on.setdefault(move.node, []).append((start, move.pod))
    by_victim: dict[int, int | None] = {}
    for k, move in enumerate(moves):
        if isinstance(move, Leave):
            nodes = victim_nodes[move.pod]
            later = [pod for node in nodes for start, pod in bound_on.get(node, ()) if start > k]
            by_victim[move.pod] = None
            for pod in chain(filter(preferred.__contains__, later), later):
                if may_preempt(cluster, pod, move.pod):
                    by_victim[move.pod] = pod
                    break
    return by_victim
