"""Decode a solution of a round's model that a user has found, with the decoder and the replay of `solve`.

Unlike the search, this repairs nothing and adds no pod: the plan has exactly the solution's decisions.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..framework.state.moves import Bind, bound_nodes, pods_leaving
from ..models.errors import KubestowError
from ..models.plan import Stats
from ..outcomes.document import build_plan
from ..outcomes.objective import evaluate_outcome
from ..outcomes.outcome import SolvedRound
from ..outcomes.replay import ReplayFailure, broken_rule_of, replay, replay_moves
from ..runtime.deadline import Deadline
from .decoder.decoding import apply_and_fill, assign_pods
from .decoder.pdb_order import compliant_victims_first
from .decoder.sequencer import Sequencer
from .model.solution import EMPTY, Component

if TYPE_CHECKING:
    from ..encoders.problem import Problem
    from .backends.sparse_rows import Ints
    from .decoder.assignment import Assignment
    from .decoder.sequencer import OrderResult
    from .model.round_model import RoundModel
    from .model.solution import Solution


def decoded(model: RoundModel, values: Ints) -> SolvedRound:
    """Return the replayed plan of the values of a model's variables.

    Raises
    ------
    ReplayFailure
        If its steps have no valid order, or the plan is not admissible.
    """
    problem, prefer = model.problem, model.options.prefer
    cluster, assignment = problem.cluster, assign_pods(problem, _solution(model, values))
    order = _order(model, assignment)
    if order.moves is None:
        verdict = "has no valid order" if order.conflict else "got no valid order within the search's limit"
        raise ReplayFailure(f"the solution {verdict}: {_blocked_step(problem, assignment, order)}")
    outcome, end = apply_and_fill(problem, order.moves, assignment.allocations, order=())
    value = evaluate_outcome(cluster, outcome, prefer, end=end)
    if rule := broken_rule_of(cluster, outcome.moves, value):
        raise ReplayFailure(f"the solution is not admissible: {rule}")
    outcome, value = compliant_victims_first(cluster, outcome, value, prefer)
    stats = Stats(variables=model.variables, constraints=model.constraints, verified=True, admissible=True)
    plan = build_plan(cluster, outcome, value, None, "given", stats)
    return SolvedRound(plan, outcome, cluster, replay(cluster, plan, prefer))


def exclude(model: RoundModel, values: Ints) -> None:
    """Add a row that excludes a solution and, if it has no order, others that fail for the same reason."""
    problem, solution = model.problem, _solution(model, values)
    order = _order(model, assign_pods(problem, solution))
    everything = Component(
        classes=frozenset(cls.index for cls in problem.classes),
        victims=frozenset(victim.index for victim in problem.victims),
        depends_on_devices=problem.devices is not None,
    )
    first = model.constraints
    model.add_nogood(order.conflict or everything, order.relaxing if order.conflict else EMPTY, solution)
    for index in range(first, model.constraints):
        model.context.model.proto.constraints[index].name = f"excluded[{index}]"


def _solution(model: RoundModel, values: Ints) -> Solution:
    solution, problem = model.variable_index.solution(values), model.problem
    n_placed = [0] * len(problem.classes)
    for (index, _), count in solution.counts.items():
        n_placed[index] += count
    for cls in problem.classes:
        if n_placed[cls.index] > cls.size:
            pod = problem.cluster.pods[cls.pod].key
            raise KubestowError(f"solution: places {n_placed[cls.index]} pods like {pod}, of {cls.size}")
    return solution


def _order(model: RoundModel, assignment: Assignment) -> OrderResult:
    return Sequencer(model.problem).order(assignment, Deadline.after(model.options.time_limit))


def _blocked_step(problem: Problem, assignment: Assignment, order: OrderResult) -> str:
    """Describe a step that cannot follow the steps which the decoder could take."""
    cluster, bound = problem.cluster, bound_nodes(order.partial)
    conflicting = {i for index in (order.conflict or EMPTY).classes for i in problem.classes[index].pods}
    for pod in sorted(assignment.placed.keys() - bound, key=lambda i: (i not in conflicting, i)):
        moves = [*order.partial, Bind(pod, assignment.placed[pod])]
        if error := replay_moves(cluster, moves, assignment.allocations).error:
            return error
    for victim in sorted(assignment.victims.difference(pods_leaving(order.partial))):
        return f"{cluster.pods[victim].key} cannot leave before its preemptor is bound"
    return "a victim has no preemptor that is bound after it"
