"""Challenge the bounds of a purchase with the master problem, which uses none of them as a constraint."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ...outcomes.bound import Source
from ...runtime.deadline import Deadline, OutOfTime
from ...runtime.interruption import Interruption
from ...solver.failures import containing_errors
from ...solver.search.scheduler import schedule

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...solver.search.scheduler import Method
    from ...solver.spare_core import Baseline
    from .joint_search import BuyingState

_MAX_PAIRS: Final = 3_000  # of a pod class and a node
# The time for the master problem, and again for the round of its proposal.
_SHARE: Final = 0.025
_MAX_SECONDS: Final = 0.3


def schedule_and_challenge(
    state: BuyingState, methods: Sequence[Method], baseline: Baseline | None = None
) -> None:
    """Run the methods, get a second opinion, and run them again if it has refuted a bound."""
    with Interruption() as interruption:
        schedule(state, methods, state.options.workers, baseline=baseline)
        withdrawn = state.incumbent.withdrawn
        if not (state.interrupted or state.deadline.expired):
            with containing_errors(), suppress(OutOfTime):
                _challenge(state)
        if state.incumbent.withdrawn != withdrawn:
            schedule(state, methods, state.options.workers, baseline=baseline)
    state.interrupted |= interruption.occurred


def _challenge(state: BuyingState) -> None:
    """Search briefly for a better purchase. Its replayed plan withdraws the bounds that it beats."""
    state.commit_candidate()
    closing = {bound.source for name, bound in state.bounds().items() if bound.value == state.value(name)}
    seconds = min(_SHARE * state.options.time_limit, _MAX_SECONDS, state.deadline.remaining / 2)
    if closing <= {Source.COUNTING, Source.PURCHASE_MASTER} or state.trial_seconds > seconds:
        return
    if state.pairs_in_master() > _MAX_PAIRS or (max_nodes := state.max_useful_nodes()) is None:
        return
    with state.turn_of("second opinion"):
        result, counts = state.master(max_nodes).search(Deadline.after(seconds))
        state.interrupted |= result.interrupted
        confirms = result.bounds == state.incumbent.valuation.by_name()
        if counts is not None and not (confirms or state.interrupted):
            state.solve_purchase(counts, seconds)
