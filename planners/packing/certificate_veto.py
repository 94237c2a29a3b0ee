"""Challenge a planner's bound with the verifier's program, which shares no row with the planner's models.

The program is a relaxation, so a solution that beats the bound is only a proposal. The planner tries to turn
it into a plan, and a plan that passes the replay withdraws the bound.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final, NamedTuple

from ortools.sat.python import cp_model

from ...runtime.deadline import Deadline, OutOfTime
from ...solver.backends.cpsat import new_solver, solve, values
from ...solver.options import SolveOptions

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...certificates.node_choice.relaxation import NodeChoice

TRIAL_SECONDS: Final = 0.3
"""The time in which a planner searches from a proposal."""
# After this time, any solution will do.
_OPTIMISING_SECONDS: Final = 0.2


class Proposal(NamedTuple):
    """A final state that would beat a bound.

    Attributes
    ----------
    purchase : tuple of int
        The new nodes of each offer.
    unused : frozenset of str
        The existing nodes that are freed.
    targets : mapping
        The node of each pod that is placed or moves, by the pod's key; empty if only pools are known.
    """

    purchase: tuple[int, ...]
    unused: frozenset[str]
    targets: Mapping[str, str]


def proposals(program: NodeChoice, tier: str, cost: int, deadline: Deadline) -> Iterator[Proposal]:
    """Yield solutions with less than some cost in a tier.

    The first is the most expensive one, which is the most likely to have a plan. The program adds up the
    copies of an offer, so if that solution buys several, another follows that does not.

    Raises
    ------
    OutOfTime
        If the question is still open at the deadline.
    """
    model = cp_model.CpModel()
    variables = [model.new_int_var(0, upper, "") for upper in program.upper]

    def total(terms: Mapping[int, int]) -> cp_model.LinearExpr:
        return cp_model.LinearExpr.weighted_sum([variables[x] for x in terms], list(terms.values()))

    for row in program.rows.values():
        model.add(total(row.terms) <= row.limit)
    for block, limit in program.blocks:
        model.add(total(dict.fromkeys(block, 1)) <= limit)
    model.add(total(program.costs[tier]) < cost)
    model.maximize(total(program.costs[tier]))
    if (solution := _solution(model, deadline)) is None:
        return
    yield _proposal(program, solution)
    if any(solution[x] > 1 for x in program.used):
        for x in program.used:
            model.add(variables[x] <= 1)
        if (solution := _solution(model, deadline)) is not None:
            yield _proposal(program, solution)


def _solution(model: cp_model.CpModel, deadline: Deadline) -> list[int] | None:
    """Return the values of the variables, or None if the model is infeasible."""
    for end in (min(deadline, Deadline.after(_OPTIMISING_SECONDS)), deadline):
        if not end.expired:
            solver = new_solver(SolveOptions(workers=1), end.remaining)
            result = solve(solver, model, if_infeasible="proof")
            if result.infeasible:
                return None
            if result.has_solution:
                return [int(value) for value in values(solver)]
        model.proto.clear_objective()
    raise OutOfTime


def _proposal(program: NodeChoice, solution: Sequence[int]) -> Proposal:
    used = {name: solution[x] for name, x in zip(program.cluster.node_names, program.used, strict=True)}
    offers = program.premises.stock
    has_single_nodes = len(program.pools) == len(used) and max(used.values(), default=0) <= 1
    return Proposal(
        purchase=tuple(used[name] for name in offers),
        unused=frozenset(name for name, count in used.items() if not count and name not in offers),
        targets=dict(_targets(program, solution)) if has_single_nodes else {},
    )


def _targets(program: NodeChoice, solution: Sequence[int]) -> Iterator[tuple[str, str]]:
    """Give the arrivals of each class to those of its members that do not stay."""
    pods, node_names = program.cluster.pods, program.cluster.node_names
    for cls in program.classes:
        staying = Counter({node: solution[x] for node, x in cls.stays.items()})
        arrivals = Counter({node: solution[x] for node, x in cls.arrives.items()}).elements()
        for pod in cls.members:
            if staying[pods[pod].initial_node] > 0:
                staying[pods[pod].initial_node] -= 1
            elif (node := next(arrivals, None)) is not None:
                yield pods[pod].key, node_names[node]
