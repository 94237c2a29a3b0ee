"""Compute the baseline of a consolidation, and replay it. The result is small enough to leave a process."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ....solver.deadline import OutOfTime
from ..provision.estimate import Estimator
from ..provision.sample import sample_offers
from .document import plan_document
from .one_by_one import one_by_one
from .state import PurchasePlan

if TYPE_CHECKING:
    from collections.abc import Callable

    from ....framework.state.moves import Move
    from ....models.progress import ProgressListener
    from ....models.results.consolidation import ConsolidationPlan
    from ....solver.deadline import Deadline
    from ..provision.order import PurchaseLimits
    from ..provision.trial import Counts
    from .round import ConsolidationRequest, PurchaseRound


class Baseline(NamedTuple):
    """The baseline's purchase and moves, with their costs and their replayed document.

    Attributes
    ----------
    autoscaler_purchase : tuple of int
        The nodes that the cluster autoscaler would buy for the pending pods. The baseline starts from those.
    is_finished : bool
        Whether it has visited every node.
    """

    autoscaler_purchase: Counts
    counts: Counts
    moves: tuple[Move, ...]
    costs: tuple[int, ...]
    document: ConsolidationPlan
    is_finished: bool


def run_baseline(
    request: ConsolidationRequest,
    limits: PurchaseLimits,
    round_after: Callable[[Counts], PurchaseRound],
    end_of_replacing: Deadline,
    deadline: Deadline,
    listener: ProgressListener,
) -> Baseline:
    """Provision like an autoscaler, and then run `one_by_one`, which gets the two deadlines."""
    provisioning, purchase = request.provisioning, limits.minimum
    start = None
    with suppress(OutOfTime), deadline.enforced():
        if provisioning.pending and provisioning.catalogue.offers:
            estimator = Estimator(provisioning, sample_offers(provisioning), limits)
            purchase = estimator.choose_purchase("price").counts
        start = round_after(purchase), round_after(purchase).greedy_moves(deadline)
    if start is None:
        plan, is_finished = PurchasePlan.of(round_after(limits.minimum), ()), False
    else:
        round_, moves, is_finished = one_by_one(request, *start, round_after, end_of_replacing, deadline)
        plan = PurchasePlan.of(round_, moves)
    document = plan_document(request, plan, None, listener)
    return Baseline(
        purchase, plan.purchase_round.counts, plan.outcome.moves, plan.costs, document, is_finished
    )
