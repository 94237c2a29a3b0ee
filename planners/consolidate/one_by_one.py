"""The baseline: provision for pending pods like an autoscaler, then delete or replace single nodes.

A node is deleted if all its pods fit on the remaining nodes, or else replaced by one cheaper node for the
pods that do not. Nodes with the least load per price come first, and no pod moves twice. This follows
Karpenter's single-node consolidation.

Source: kubernetes-sigs/karpenter pkg/controllers/disruption/singlenodeconsolidation.go.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ...framework.state.moves import bound_nodes
from ...outcomes.packing import first_node
from ..rebalance.decoding import outcome_of, passes_replay
from ..rebalance.starts import candidates, try_moving
from ..rebalance.value import freed_nodes

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ...framework.definitions.arrays import Bools
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...runtime.deadline import Deadline
    from ..provision.trial import Counts
    from .round import ConsolidationRequest, PurchaseRound


class _PartialPlan(NamedTuple):
    """The round after a purchase of new nodes, the moves so far, their end state, and the nodes in use."""

    purchase: PurchaseRound
    moves: list[Move]
    end: State
    in_use: Bools


def _plan_after(purchase: PurchaseRound, moves: list[Move]) -> _PartialPlan:
    _, end = outcome_of(purchase.problem, moves)
    in_use = ~freed_nodes(purchase.move_round.cluster, purchase.move_round.mobility, end)
    return _PartialPlan(purchase, moves, end, in_use)


def one_by_one(
    request: ConsolidationRequest,
    purchase_round: PurchaseRound,
    bindings: Sequence[Move],
    round_after: Callable[[Counts], PurchaseRound],
    end_of_replacing: Deadline,
    deadline: Deadline,
) -> tuple[PurchaseRound, list[Move], bool]:
    """Visit each node once, after some `bindings`; return the purchase, its moves, and whether it finished.

    Trying a replacement needs another round, which is slow, so that has an earlier deadline.
    """
    catalogue = request.provisioning.catalogue
    # Buying a node changes the indices of pods and nodes, so they pass from round to round by name.
    first_cluster = purchase_round.move_round.cluster
    plan = _plan_after(purchase_round, list(bindings))
    receiving_nodes = {first_cluster.node_names[node] for node in bound_nodes(plan.moves).values()}
    is_finished = True
    cheapest_first = sorted(enumerate(catalogue.offers), key=lambda item: item[1].price)

    def alternatives(current: _PartialPlan, name: str) -> Iterator[_PartialPlan]:
        """Yield the plans in which to try emptying a node: the current one, then each with a cheaper node."""
        nonlocal is_finished
        yield current
        counts = current.purchase.counts
        for k, offer in cheapest_first:
            counts_with_offer = (*counts[:k], counts[k] + 1, *counts[k + 1 :])
            if offer.price >= request.price_of(name):
                return
            if catalogue.allows(counts_with_offer):
                if end_of_replacing.expired:
                    is_finished = False
                    return
                larger = round_after(counts_with_offer)
                yield _plan_after(
                    larger, [larger.renumbered(move, current.purchase) for move in current.moves]
                )

    for node_index, pods in candidates(purchase_round.problem):
        if deadline.expired:
            return plan.purchase, plan.moves, False
        name = first_cluster.node_names[node_index]
        if name in receiving_nodes:
            continue  # emptying it would move a pod that this plan has just placed
        for purchase, moves, before, in_use in alternatives(plan, name):
            cluster = purchase.move_round.cluster
            destinations = in_use.copy()
            if purchase.move_round.mobility.is_group_at_min_size(cluster.node_index[name], destinations):
                continue
            destinations[cluster.node_index[name]] = False
            evicted = [cluster.pod_index[first_cluster.pods[i].key] for i in pods]
            after, steps = try_moving(purchase.problem, before, evicted, destinations, first_node)
            # A new node may add a spread domain, or DaemonSet pods, that make an earlier binding invalid.
            if steps is not None and (purchase is plan.purchase or passes_replay(purchase.problem, moves)):
                plan = _PartialPlan(purchase, [*moves, *steps], after, destinations)
                receiving_nodes.update(cluster.node_names[node] for node in bound_nodes(steps).values())
                break
    return plan.purchase, plan.moves, is_finished
