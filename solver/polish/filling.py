"""Bind pending pods to the capacity that a plan leaves free, for example after other pods were relocated."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.state.free_capacity import POD_SLOTS, free_on
from ...outcomes.apply import new_allocations
from ...outcomes.outcome import Outcome
from ...outcomes.packing import by_scores
from ..decoder.decoding import bind_fitting_pods

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...encoders.problem import Problem
    from ...runtime.deadline import Deadline
    from .candidate import EditablePlan


def fill_free_capacity(plan: EditablePlan, problem: Problem, deadline: Deadline) -> None:
    """Append bindings that pass the filters in a plan's final state. Its earlier steps stay valid."""
    pods = list(_pods_with_capacity(plan, problem))
    end = plan.end.copy()
    if bindings := bind_fitting_pods(end, pods, by_scores, deadline):
        allocations = new_allocations(problem.state, end)
        plan.adopt_unless_worse(Outcome.without_roles((*plan.outcome.moves, *bindings), allocations), end)


def _pods_with_capacity(plan: EditablePlan, problem: Problem) -> Iterator[int]:
    """Yield the unscheduled pods whose requests some node has free. That is faster than filtering them."""
    free, placed = free_on(plan.end, slice(None)), plan.outcome.placed
    has_slot, resources = free[POD_SLOTS] > 0, np.maximum(free[:POD_SLOTS], 0)
    for cls in problem.classes:
        if not (pods := [i for i in cls.pods if i not in placed]):
            continue
        fits = (resources >= cls.request[:, None]).all(axis=0) & has_slot & cls.mask
        if cls.served_by_devices or np.count_nonzero(fits):
            yield from pods
