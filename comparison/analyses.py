"""The analyses of `solve` and `compare`, which take the replayed plan and return further fields for it.

They are optional. One that misses the time limit is absent from the answer, and a note says so.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ..framework.rules.rights import is_held
from ..models.lazy_dataclass import dataclass
from ..runtime.interrupts import run_to_the_end
from ..runtime.memory import collection_paused
from ..solver.optional_steps import OptionalSteps, Steps
from ..solver.round import Findings, run_round
from .equal_rights import EqualRightsSearch
from .harm.extra_rights import RightsCount, rights_fields
from .without_violations import estimate_without_violations, with_searched_alternative

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ..framework.index.cluster import Cluster
    from ..models.plan import Plan
    from ..models.snapshot import Snapshot
    from ..solver.options import SolveOptions
    from ..solver.round import ReplayedRound, RoundAnswer, RoundRequest

type Explain = "Callable[[ReplayedRound], tuple[Mapping[str, Any], Any]]"
"""Returns fields of the best plan, such as root causes, and any other value. It always runs."""

# The time of an analysis, as a multiple of that to build and replay the plan.
_COUNT_FINISHES: Final = 1.5
_EQUAL_RIGHTS_FINISHES: Final = 4.0


class Analysed(NamedTuple):
    """The other value of `explain` and, in a comparison, the best plan found with kube-scheduler's rights."""

    explained: Any
    equal_rights: Plan | None


def run_analysed(
    snapshot: Snapshot,
    options: SolveOptions,
    request: RoundRequest,
    explain: Explain,
    *,
    without_violations: bool = True,
) -> RoundAnswer:
    """Run a round with its analyses, whose value is `Analysed`."""
    analyses = Analyses(options, explain, request.with_greedy_plan, without_violations)
    answer = run_round(snapshot, options, request, analyses)
    if not analyses.seeks_alternative(answer.best.plan):
        return answer
    plan = with_searched_alternative(answer.best, options, answer.deadline, request.listener)
    return answer._replace(best=replace(answer.best, plan=plan))


@dataclass(frozen=True)
class Analyses:
    """The extra rights of a plan, its alternatives without them and without violations, and `explain`."""

    options: SolveOptions
    explain: Explain
    is_comparison: bool = False
    without_violations: bool = True

    def seeks_alternative(self, plan: Plan) -> bool:
        """Whether a plan gets an alternative without PDB violations."""
        return self.without_violations and any(eviction.violates for eviction in plan.evictions)

    def finishes(self, cluster: Cluster) -> Sequence[float]:
        """Return the time to leave for each analysis; none unless the plan can have victims."""
        highest = max(cluster.levels, default=None)
        if highest is None or all(cluster.pods[i].priority >= highest for i in cluster.bound):
            return ()
        return (_COUNT_FINISHES, _EQUAL_RIGHTS_FINISHES)[: 1 + (self.is_comparison and not is_held(cluster))]

    def run(self, round_: ReplayedRound) -> Findings:
        """Run the optional analyses, if possible in processes beside `explain`."""
        best, runs, greedy, time = round_
        rights = RightsCount(best.cluster, best.outcome, [runs.outcome, *(runs.better_run or ())[:1]])
        estimate, violates = partial(estimate_without_violations, best), self.seeks_alternative(best.plan)
        fair = EqualRightsSearch(rights, runs, self.options, time)
        on_rights: list[Callable[[], object]] = [rights.relying_pods]
        on_rights += [fair.first_plan, fair.better_plan] if greedy else []
        chains: list[Steps] = [on_rights if rights.applies else [], [estimate] if violates else []]

        with OptionalSteps(
            [] if time.is_interrupted else chains, time.deadline, forked=time.may_fork
        ) as steps:

            def counted(reserved_seconds: float = 0.0) -> dict[str, Any]:
                by = time.deadline.reserving(reserved_seconds)
                return rights_fields(
                    best.cluster, steps.result(rights.relying_pods, by) if rights.applies else {}
                )

            # Greedy's root causes name the rights, if those are known while there is time for the causes.
            if greedy or not time.may_fork:
                plan = best.plan.model_copy(update=counted(time.short_step_seconds if time.may_fork else 0.0))
                round_ = round_._replace(best=replace(best, plan=plan))
            with collection_paused():
                (explained_fields, explained), was_interrupted = run_to_the_end(partial(self.explain, round_))
            fields = {**explained_fields, **counted()}
            equal_rights = steps.result(fair.first_plan) if fields["extra_rights"] else None
            fields["without_violations"] = steps.result(estimate)
            equal_rights = equal_rights and (steps.result(fair.better_plan) or equal_rights)

        is_missing = {
            "check whether kube-scheduler could make the plan's preemptions": fields["extra_rights_unknown"],
            "find a plan without PDB violations": violates and not fields["without_violations"],
            "find a plan with only kube-scheduler's preemptions": (
                greedy and fields["extra_rights"] and not equal_rights
            ),
        }
        is_interrupted = time.is_interrupted or was_interrupted or steps.interrupted
        omitted = [step for step, missing in is_missing.items() if missing and not is_interrupted]
        fair_plan = equal_rights.plan or greedy.plan if equal_rights and greedy else None
        return Findings(fields, omitted, is_interrupted, Analysed(explained, fair_plan))
