"""Replay a consolidation's plan and build its document."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.state.moves import bound_nodes
from ...models import tiers
from ...models.inputs.purchases import PRICE_SCALE
from ...models.results.consolidation import ConsolidationPlan, ReturnedNode
from ..provision.purchase_tiers import bought_nodes, purchase_tiers
from ..rebalance.decoding import end_of, replayed_end
from ..rebalance.document import replay_to_document
from ..rebalance.value import freed_nodes

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...outcomes.bound import Bound
    from ...runtime.progress import ProgressListener
    from .round import ConsolidationRequest
    from .state import PurchasePlan


def plan_document(
    request: ConsolidationRequest,
    plan: PurchasePlan,
    bounds: Mapping[str, Bound] | None,
    listener: ProgressListener,
) -> ConsolidationPlan:
    """Replay a plan and build its document. `bounds` is by tier name, and None for the baseline."""
    purchase_round, offers = plan.purchase_round, request.provisioning.catalogue.offers
    cluster = purchase_round.move_round.cluster
    problem, outcome = purchase_round.problem, plan.outcome
    # Only the moves and steps of this document are used, so it needs no tiers.
    reported = replay_to_document(
        purchase_round.move_round, outcome, (), listener, replayed_end(problem, outcome)
    )
    end = end_of(problem, outcome)
    is_removed = freed_nodes(cluster, purchase_round.move_round.mobility, end)
    new_pods: dict[str, list[str]] = {}
    for i, n in sorted(bound_nodes(plan.outcome.moves).items()):
        new_pods.setdefault(cluster.node_names[n], []).append(cluster.pods[i].key)
    return ConsolidationPlan(
        bought=bought_nodes(offers, purchase_round.expanded.nodes, new_pods),
        returned=tuple(
            ReturnedNode(
                node=name,
                group=offers[request.owned[name]].group,
                zone=offers[request.owned[name]].zone,
                price=request.price_of(name) / PRICE_SCALE,
            )
            for n, name in enumerate(cluster.node_names)
            if is_removed[n]
        ),
        price=next(tier.value for tier in plan.tiers if tier.name == tiers.PRICE) / PRICE_SCALE,
        tiers=tuple(purchase_tiers(plan.tiers, bounds)),
        moves=reported.moves,
        bindings=reported.bindings,
        steps=reported.steps,
        batches=reported.batches,
        exposure=reported.exposure,
    )
