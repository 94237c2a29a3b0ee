"""Show what a plan gains by violating PodDisruptionBudgets, by finding an alternative that violates none."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ..models.plan import Plan, WithoutViolations
from ..models.tiers import kind_of
from ..runtime.held_interrupts import allowing_interrupts
from ..solver.api import solve_round
from .sparing import spare_violating_victims

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ..models.plan import Tier
    from ..outcomes.objective import TierValue
    from ..outcomes.outcome import SolvedRound
    from ..runtime.deadline import Deadline
    from ..runtime.progress import ProgressListener
    from ..solver.options import SolveOptions

_MIN_TIME_SHARE: Final = 0.25
"""The share of the time limit that must be left for the second search."""
_WORK_SHARE: Final = 0.25
"""The second search's share of the work limit, if there is one."""


def estimate_without_violations(solved: SolvedRound) -> WithoutViolations:
    """Summarise the plan itself, without the steps that depend on a violation."""
    spared, value = spare_violating_victims(solved)
    evictions = sum(not solved.cluster.pods[victim].terminating for victim in spared.victims)
    return _summary(solved.plan, value.tiers, len(spared.placed), evictions, proven=False)


def with_searched_alternative(
    solved: SolvedRound, options: SolveOptions, deadline: Deadline, watch: ProgressListener
) -> Plan:
    """Solve a round again without violations, if its own search has left enough time.

    Ctrl-C abandons this step, and marks the plan as interrupted.
    """
    plan, snapshot, seconds = solved.plan, solved.cluster.snapshot, deadline.remaining
    if plan.stats.interrupted or plan.status != "OPTIMAL" or seconds < _MIN_TIME_SHARE * options.time_limit:
        return plan
    options = replace(options, limits=replace(snapshot.limits, violations=0), certifier=None)
    if options.work_limit:
        options = replace(options, work_limit=_WORK_SHARE * options.work_limit)
    else:
        options = replace(options, time_limit=seconds)
    with suppress(KeyboardInterrupt), allowing_interrupts():
        other = solve_round(snapshot, options, watch=watch).plan
        if not other.stats.interrupted:
            proven = other.status == "OPTIMAL"
            summary = _summary(plan, other.tiers, len(other.placed()), len(other.evictions), proven=proven)
            return plan.model_copy(update={"without_violations": summary})
    return plan.model_copy(update={"stats": plan.stats.model_copy(update={"interrupted": True})})


def _summary(
    plan: Plan, tiers: Iterable[Tier | TierValue], scheduled: int, evictions: int, *, proven: bool
) -> WithoutViolations:
    """Summarise an alternative with the given `tiers`, and with `scheduled` pods and `evictions` in total.

    Its `loss` is how many fewer pods it places than `plan`, at the highest priority at which the two differ.
    The tier `scheduled[P]` counts the placed pods of priority P.
    """
    values = {tier.name: tier.value for tier in plan.tiers}
    losses = (
        (tier.name, values[tier.name] - tier.value) for tier in tiers if kind_of(tier.name) == "scheduled"
    )
    name, loss = next(((name, loss) for name, loss in losses if loss), (None, 0))
    return WithoutViolations(
        scheduled=scheduled, evictions=evictions, proven=proven, first_difference=name, loss=loss
    )
