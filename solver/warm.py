"""Warm starts: reuse the results of one round in a similar round.

Successive rounds of a simulation, and variants of one instance, share most objects. They reuse:

- *The index entries* of unchanged pods, through the `like` argument of `build_cluster`.
- *The plan*, whose pods and nodes are matched by name. The search keeps the steps that pass the filters,
  completes them (`search.repair`) and treats the result like any other candidate.

Source: docs/algorithms.md.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..framework.dra.index import claim_keys
from ..framework.state.moves import Bind, Deallocate, Leave, Mark
from ..outcomes.outcome import Outcome

if TYPE_CHECKING:
    from ..framework.index.cluster import Cluster
    from ..framework.state.moves import Move
    from ..outcomes.outcome import SolvedRound


def start_from(before: SolvedRound, cluster: Cluster) -> Outcome | None:
    """Map an earlier plan to a new round; None if none of the pods that it binds is still pending.

    The result may be inadmissible.
    """
    pending = frozenset(cluster.pending)
    moves = [move for old in before.outcome.moves if (move := _mapped(before, cluster, old)) is not None]
    moves = [move for move in moves if not isinstance(move, Bind) or move.pod in pending]
    if not any(isinstance(move, Bind) for move in moves):
        return None
    keys = frozenset(claim_keys(cluster))
    chosen = {key: allocation for key, allocation in before.outcome.allocations.items() if key in keys}
    return Outcome(moves=tuple(moves), allocations=chosen, admissible=False)


def _mapped(before: SolvedRound, cluster: Cluster, move: Move) -> Move | None:
    """Map a step to another cluster's indices; None if its objects are missing."""
    if isinstance(move, Deallocate):
        key = claim_keys(before.cluster)[move.claim]
        return Deallocate(claim_keys(cluster).index(key)) if key in claim_keys(cluster) else None
    pod = cluster.pod_index.get(before.cluster.pods[move.pod].key)
    if pod is None:
        return None
    info = cluster.pods[pod]
    if isinstance(move, Bind):
        node = cluster.node_index.get(before.cluster.node_names[move.node])
        return None if node is None else Bind(pod, node)
    if info.initial_node < 0 or (isinstance(move, Mark) and info.terminating):
        return None
    return Mark(pod) if isinstance(move, Mark) else Leave(pod)
