"""The steps of `solve` and `compare` after the replay: analyses of the best plan, and its final bounds.

The analyses are optional. One that misses the time limit is absent from the answer, and a note says so.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

from ...framework.rules.rights import is_held
from ...solver.optional_steps import OptionalSteps, Steps
from ..harm.extra_rights import RightsCount, with_counted_rights
from .equal_rights import EqualRightsSearch
from .without_violations import estimate_without_violations, with_searched_alternative

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...models.plan import Plan
    from ...models.progress import ProgressListener
    from ...solver.deadline import Deadline
    from ...solver.plans.outcome import SolvedRound
    from ...solver.round_run import RoundRun

# The time of an analysis, as a multiple of that to build and replay the plan.
_COUNT_FINISHES: Final = 1.5
_EQUAL_RIGHTS_FINISHES: Final = 4.0


def reserve_analyses(round_: RoundRun, *, with_equal_rights: bool = False) -> None:
    """Let a round's search leave time for the analyses, if its plan can have victims."""
    cluster = round_.cluster
    highest = max(cluster.levels, default=None)
    if highest is not None and any(cluster.pods[i].priority < highest for i in cluster.bound):
        has_second_plan = with_equal_rights and not is_held(cluster)
        round_.clock.analysis_finishes = (_COUNT_FINISHES, _EQUAL_RIGHTS_FINISHES)[: 1 + has_second_plan]


def analysed(
    round_: RoundRun,
    best: SolvedRound,
    explain: Callable[[SolvedRound, Deadline], Plan],
    watch: ProgressListener,
    *,
    greedy: Plan | None = None,
    without_violations: bool = True,
) -> tuple[SolvedRound, Plan | None]:
    """Return the complete answer and, given `greedy`, the best plan found with kube-scheduler's rights.

    `explain` adds the caller's results, such as root causes. It always runs, beside the later analyses.
    """
    clock, deadline = round_.clock, round_.start_analyses()
    runs = round_.baseline.result()
    rights = RightsCount(best.cluster, best.outcome, [runs.outcome, *(runs.better_run or ())[:1]])
    estimate = partial(estimate_without_violations, best)
    fair = EqualRightsSearch(rights, runs, clock, deadline)
    violates = without_violations and any(eviction.violates for eviction in best.plan.evictions)
    on_rights: list[Callable[[], object]] = [rights.relying_pods]
    on_rights += [fair.first_plan, fair.better_plan] if greedy else []
    chains: list[Steps] = [on_rights if rights.applies else [], [estimate] if violates else []]

    is_forked = clock.forks
    with OptionalSteps([] if round_.interrupted else chains, deadline, forked=is_forked) as steps:

        def with_rights(plan: Plan, by: Deadline) -> Plan:
            relying = steps.result(rights.relying_pods, by) if rights.applies else {}
            return with_counted_rights(best.cluster, plan, relying)

        # Greedy's root causes name the rights, if those are known while there is still time for the causes.
        counted = best
        if greedy or not is_forked:
            end_of_waiting = deadline.reserving(clock.short_step_seconds if is_forked else 0.0)
            counted = replace(best, plan=with_rights(best.plan, end_of_waiting))
        plan = with_rights(round_.to_the_end(lambda: explain(counted, deadline)), deadline)
        equal_rights = steps.result(fair.first_plan) if plan.extra_rights else None
        plan = plan.model_copy(update={"without_violations": steps.result(estimate)})
        equal_rights = equal_rights and (steps.result(fair.better_plan) or equal_rights)
        round_.interrupted |= steps.interrupted
    if not round_.interrupted:
        if plan.extra_rights_unknown:
            clock.omit("check whether kube-scheduler could make the plan's preemptions")
        if violates and not plan.without_violations:
            clock.omit("find a plan without PDB violations")
        if greedy and plan.extra_rights and not equal_rights:
            clock.omit("find a plan with only kube-scheduler's preemptions")

    best = round_.with_final_bounds(replace(best, plan=plan))
    if violates:
        best = replace(best, plan=with_searched_alternative(best, clock.options, clock.end_of_work, watch))
    return round_.with_time_notes(best), None if equal_rights is None else equal_rights.plan or greedy
