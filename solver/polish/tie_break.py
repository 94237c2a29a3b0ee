"""Choose among plans of equal tiers, by solving a few nodes again with one more goal."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ..decoder.decoding import count_by_class
from ..model.round_model import Completion, RoundModel

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...encoders.terms import Goal
    from ...outcomes.outcome import Outcome
    from ...runtime.deadline import Deadline
    from ..options import SolveOptions
    from .candidate import EditablePlan
    from .subround import Subround

MAX_VARIABLES: Final = 3_000
"""The size of a subround that CP-SAT solves quickly."""


def break_tie(
    plan: EditablePlan,
    subround: Subround,
    goal_of: Callable[[RoundModel], Goal],
    cost_of: Callable[[Outcome], int],
    options: SolveOptions,
    deadline: Deadline,
) -> None:
    """Minimise a goal in a subround without worsening any tier; adopt the result if its cost is lower."""
    model = RoundModel(subround.problem, replace(options, workers=1), deadline.enforcing())
    names = list(model.goals)
    goal = goal_of(model)
    model.goals[goal.name] = goal
    counts, evictions = count_by_class(subround.problem, subround.start)
    values = {}
    for name in names:  # one at a time, because their weighted sum may not fit in 64 bits
        terms = model.goals[name].terms
        is_auxiliary = not np.isin(
            [v.index for v in terms.variables], model.variable_index.decision_variables
        ).all()
        if is_auxiliary or model.values is None:
            completion = model.solve_auxiliaries(counts, evictions, [name], deadline.remaining)
            if completion is not Completion.COMPLETE:
                return
        assert model.values is not None
        values[name] = terms.constant + int(
            model.values[[v.index for v in terms.variables]] @ np.array(terms.coefficients, dtype=np.int64)
        )
        if is_auxiliary:
            model.require_at_least_as_good(values)
    model.require_at_least_as_good(values)
    solution = model.search([goal.name], deadline.remaining, lambda *_: None).solution
    outcome = None if solution is None else (attempt := subround.decode(solution)).outcome()
    if outcome is not None and cost_of(outcome) < cost_of(plan.outcome):
        plan.adopt_unless_worse(outcome, attempt.end)
