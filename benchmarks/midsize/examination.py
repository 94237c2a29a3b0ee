"""Compare every bound of a round with every plan that some method has found for it."""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Final, NamedTuple

from kubestow.encoders.build import build_problem
from kubestow.encoders.problem import Problem
from kubestow.framework.build import build_cluster
from kubestow.models.snapshot import Snapshot
from kubestow.outcomes.bound import Bound, Source, tiers_of
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.outcomes.outcome import Outcome
from kubestow.planners.check.plans import check_plan
from kubestow.runtime.deadline import NEVER, Deadline, OutOfTime
from kubestow.runtime.work import metering
from kubestow.solver.api import solve_round
from kubestow.solver.arrays.decoding import assignment_of
from kubestow.solver.options import SolveOptions
from kubestow.solver.proofs.certifier import certify
from kubestow.solver.proofs.prover import Prover
from kubestow.solver.search.array_search import new_relaxation
from kubestow.solver.search.exact import WholeModel
from kubestow.solver.search.params import SearchParams
from kubestow.solver.search.scheduler import Method
from kubestow.solver.search.tier_search import RoundSearch

# The work units for bounding one tier of a known plan, by column generation and by branching.
_TIER_WORK: Final = 0.1


class Fault(NamedTuple):
    """A bound that a plan beats or, if `is_veto`, that the verifier rejects."""

    message: str
    is_veto: bool = False


class _CpSatAlone(RoundSearch):
    def methods(self) -> list[Method]:
        return [WholeModel(self.state)]


def faults_of(snapshot: Snapshot, planted: Outcome, work_limit: float) -> Iterator[Fault]:
    """Solve a round in three ways. A bound that one of the searches withdraws raises an error in tests."""
    options = SolveOptions(time_limit=work_limit, work_limit=work_limit, workers=1)
    solved = solve_round(snapshot, replace(options, certifier=certify))
    for finding in check_plan(snapshot, solved.plan):
        if finding.holds is False:
            yield Fault(f"check refutes the plan: {finding}")
    cluster = build_cluster(snapshot)
    problem, costs = build_problem(cluster), evaluate_outcome(cluster, solved.outcome).costs
    bounds = [
        Bound(t.name, t.bound or 0, Source.COMPONENTS, costs[:k]) for k, t in enumerate(solved.plan.tiers)
    ]
    plans = [planted, solved.outcome] if solved.outcome.admissible else [planted]

    def costs_of(plan: Outcome) -> tuple[int, ...]:
        return evaluate_outcome(cluster, plan).costs

    # With another seed and CP-SAT never first, and then CP-SAT alone, from the best plan so far.
    for kind in (RoundSearch, _CpSatAlone):
        with metering():
            search = kind(problem, replace(options, seed=1), params=SearchParams(small_model=0))
            search.run([min(plans, key=costs_of)] if kind is _CpSatAlone else [])
        plans.append(search.best)
        bounds += search.state.incumbent.bounds().values()
    incumbent = search.state.incumbent
    for costs in map(costs_of, plans):
        for bound in bounds:
            cost = costs[search.state.names.index(bound.tier)]
            if bound.covers(costs) and cost < incumbent.cost_of_value(bound.tier, bound.value):
                source = "the answer" if bound.source is Source.COMPONENTS else bound.source
                yield Fault(f"{bound.tier}: a plan beats the bound {bound.value} from {source}")
    yield from faults_of_relaxation(problem, min(plans, key=costs_of))


def faults_of_relaxation(problem: Problem, plan: Outcome) -> list[Fault]:
    """Try to bound each tier beyond a plan's value, which a search never does, and have each bound judged."""
    tiers, prover = tiers_of(evaluate_outcome(problem.cluster, plan)), Prover(problem.cluster)
    faults = []
    with metering():
        if (relaxation := new_relaxation(problem, 0, NEVER)) is None:
            return []
        # The plan's patterns would enter the master unchecked, and hide a knapsack that excludes them.
        objective, start = relaxation.model.costs, assignment_of(relaxation.model, Outcome())
        given: list[int] = []
        for k, tier in enumerate(tiers[: len(objective.names) - 1]):
            cost = objective.cost_of_value(k + 1, tier.value)
            relaxation.improve(given, cost + 1, start, Deadline.after(_TIER_WORK))
            bound = relaxation.bound(given)
            claim = tier.model_copy(update={"bound": objective.value_of_cost(k + 1, bound)})
            with suppress(OutOfTime):
                if bound > 0 and prover.judge(claim, tiers[:k], relaxation, Deadline.after(1)).is_rejected:
                    faults.append(Fault(f"{tier.name}: the verifier rejects {claim.bound}", is_veto=True))
            master, programs = relaxation.solved_master(given), relaxation.integer_programs
            if bound <= cost and (cost > 0 or tier.sense == "max") and master:
                assignment = assignment_of(relaxation.model, plan)
                bound = programs.branch(master, [*given, cost + 1], assignment, _TIER_WORK, NEVER)[0] or 0
            if bound > cost:
                faults.append(Fault(f"{tier.name}: the relaxation excludes a plan that attains {tier.value}"))
            given.append(cost)
    return faults
