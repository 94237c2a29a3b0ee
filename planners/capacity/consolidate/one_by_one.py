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
from .round import BoughtRound

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....framework.definitions.arrays import Bools
    from ....framework.state.moves import Move
    from ....framework.state.state import State
    from ....models.progress import ProgressListener
    from ....solver.deadline import Deadline
    from .round import Ask

_KEPT_ROUNDS: Final = 8


def one_by_one(
    ask: Ask, at: BoughtRound, watch: ProgressListener, until: Deadline
) -> tuple[BoughtRound, list[Move]]:
    """Visit each node once; return the purchase and its moves. Replacements stop at the deadline."""
    catalogue, moves = ask.market.catalogue, list(at.greedy)
    state = outcome_of(at.problem, moves)[1]
    in_use = ~free_nodes(at.round.cluster, at.round.mobility, state)
    first_cluster, targets = at.round.cluster, {node for _, _, node in at.named(moves)}
    round_after = lru_cache(maxsize=_KEPT_ROUNDS)(lambda counts: BoughtRound(ask, counts, watch))

    def options(name: str) -> Iterator[tuple[BoughtRound, list[Move], State, Bools]]:
        yield at, moves, state, in_use.copy()
        for k, offer in sorted(enumerate(catalogue.offers), key=lambda item: item[1].price):
            more = (*at.counts[:k], at.counts[k] + 1, *at.counts[k + 1 :])
            if offer.price >= ask.price_of(name) or until.expired:
                return
            if catalogue.allows(more):
                other = round_after(more)
                done = other.numbered(at.named(moves))
                end = outcome_of(other.problem, done)[1]
                yield other, done, end, ~free_nodes(other.round.cluster, other.round.mobility, end)

    for number, pods in candidates(at.problem):
        name = first_cluster.node_names[number]
        for other, done, before, within in () if name in targets else options(name):
            cluster = other.round.cluster
            if other.round.mobility.at_floor(cluster.node_index[name], within):
                continue
            within[cluster.node_index[name]] = False
            leaving = [cluster.pod_index[first_cluster.pods[i].key] for i in pods]
            after, steps = try_moving(other.problem, before, leaving, within, first)
            if steps is not None:
                at, moves, state, in_use = other, done + steps, after, within
                targets.update(node for _, _, node in at.named(steps))
                break
    return at, moves
