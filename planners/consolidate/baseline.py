"""Compute the baseline of a consolidation, and replay it. The result is small enough to leave a process."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ...runtime.deadline import OutOfTime
from .document import plan_document
from .one_by_one import one_by_one
from .state import PurchasePlan

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...framework.state.moves import Move
    from ...models.results.consolidation import ConsolidationPlan
    from ...runtime.deadline import Deadline
    from ...runtime.progress import ProgressListener
    from ..provision.trial import Counts
    from .round import ConsolidationRequest, PurchaseRound


class Baseline(NamedTuple):
    """The baseline's purchase and moves, with their costs and their replayed document.

    Attributes
    ----------
    is_finished : bool
        Whether it has visited every node.
    """

    counts: Counts
    moves: tuple[Move, ...]
    costs: tuple[int, ...]
    document: ConsolidationPlan
    is_finished: bool


def run_baseline(
    request: ConsolidationRequest,
    minimum: Counts,
    start: PurchaseRound,
    round_after: Callable[[Counts], PurchaseRound],
    end_of_replacing: Deadline,
    deadline: Deadline,
    listener: ProgressListener,
) -> Baseline:
    """Run kube-scheduler after the autoscaler's purchase, and then `one_by_one` with the two deadlines.

    If kube-scheduler does not finish, the plan has only the `minimum` purchase.
    """
    try:
        bindings = start.greedy_moves(deadline)
    except OutOfTime:
        plan, is_finished = PurchasePlan.of(round_after(minimum), ()), False
    else:
        round_, moves, is_finished = one_by_one(
            request, start, bindings, round_after, end_of_replacing, deadline
        )
        plan = PurchasePlan.of(round_, moves)
    document = plan_document(request, plan, None, listener)
    return Baseline(plan.purchase_round.counts, plan.outcome.moves, plan.costs, document, is_finished)
