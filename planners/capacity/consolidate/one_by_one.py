"""The baseline: provision for pending pods like an autoscaler, then delete or replace single nodes.

A node is deleted if all its pods fit on the remaining nodes, or else replaced by one cheaper node for the
pods that do not. Nodes with the least load per price come first, and no pod moves twice. This follows
Karpenter's single-node consolidation.

Source: kubernetes-sigs/karpenter pkg/controllers/disruption/singlenodeconsolidation.go.
"""

from __future__ import annotations

from functools import lru_cache
from typing import TYPE_CHECKING, Final

from ....framework.planning.packing import first
from ...disruption.rebalance.decoding import outcome_of
from ...disruption.rebalance.starts import candidates, try_moving
from ...disruption.rebalance.value import free_nodes
from .round import PurchaseRound

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....framework.definitions.arrays import Bools
    from ....framework.state.moves import Move
    from ....framework.state.state import State
    from ....models.progress import ProgressListener
    from ....solver.deadline import Deadline
    from .round import ConsolidationRequest

_CACHED_ROUNDS: Final = 8


def one_by_one(
    request: ConsolidationRequest, round_: PurchaseRound, listener: ProgressListener, deadline: Deadline
) -> tuple[PurchaseRound, list[Move]]:
    """Visit each node once; return the purchase and its moves. Replacements stop at the deadline."""
    catalogue = request.provisioning.catalogue
    first_cluster = round_.round.cluster  # `round_` changes with each replacement, and so do the numbers
    moves = list(round_.greedy)
    _, state = outcome_of(round_.problem, moves)
    in_use = ~free_nodes(round_.round.cluster, round_.round.mobility, state)
    receiving_nodes = {node for _, _, node in round_.named(moves)}
    round_after = lru_cache(maxsize=_CACHED_ROUNDS)(lambda counts: PurchaseRound(request, counts, listener))

    def alternatives(name: str) -> Iterator[tuple[PurchaseRound, list[Move], State, Bools]]:
        """Yield the rounds in which to try emptying a node: the current one, then each with a cheaper node.

        Each comes with the moves so far, the state after them, and the nodes in use.
        """
        yield round_, moves, state, in_use.copy()
        for k, offer in sorted(enumerate(catalogue.offers), key=lambda item: item[1].price):
            counts_with_offer = (*round_.counts[:k], round_.counts[k] + 1, *round_.counts[k + 1 :])
            if offer.price >= request.price_of(name) or deadline.expired:
                return
            if catalogue.allows(counts_with_offer):
                other = round_after(counts_with_offer)
                earlier_moves = other.numbered(round_.named(moves))
                _, end = outcome_of(other.problem, earlier_moves)
                yield other, earlier_moves, end, ~free_nodes(other.round.cluster, other.round.mobility, end)

    for number, pods in candidates(round_.problem):
        name = first_cluster.node_names[number]
        if name in receiving_nodes:
            continue
        for other, earlier_moves, before, destinations in alternatives(name):
            cluster = other.round.cluster
            if other.round.mobility.at_floor(cluster.node_index[name], destinations):
                continue  # its node group is at the minimum size
            destinations[cluster.node_index[name]] = False
            evicted = [cluster.pod_index[first_cluster.pods[i].key] for i in pods]
            after, steps = try_moving(other.problem, before, evicted, destinations, first)
            if steps is not None:
                round_, state, in_use = other, after, destinations
                moves = earlier_moves + steps
                receiving_nodes.update(node for _, _, node in round_.named(steps))
                break
    return round_, moves
