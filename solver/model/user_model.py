"""The parts of a round's model that a user works on with OR-Tools: its tiers, variables and rows."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Any, Literal, Protocol

import numpy as np

from ...models.errors import KubestowError
from ...outcomes.objective import evaluate_outcome
from ...outcomes.outcome import Outcome
from .families import name_rows

if TYPE_CHECKING:
    from ortools.sat.python.cp_model import CpModel, IntVar, LinearExprT

    from ..backends.sparse_rows import Ints
    from .round_model import RoundModel


class SolvedSearch(Protocol):
    """A `CpSolver` after its search, or a solution callback during it."""

    @property
    def response_proto(self) -> Any:
        """The status, and the value of each variable."""


@dataclass(frozen=True, eq=False)
class ModelTier:
    """One tier of the objective, as a linear `expression` to maximise or minimise."""

    name: str
    sense: Literal["max", "min"]
    expression: LinearExprT


@dataclass(frozen=True, eq=False)
class PodCount:
    """A `variable` that counts how many of some equivalent `pods` are placed on a `node`, or evicted from it.

    The decoder takes the pods in this order.
    """

    variable: IntVar
    pods: tuple[str, ...]
    node: str


class UserModel:
    """A new model, whose rows this names. `api.model` adds its decoder and its report."""

    def __init__(self, model: RoundModel) -> None:
        self._model, self._n_variables = model, model.variables
        self._families = name_rows(model.context)
        empty_plan = evaluate_outcome(model.problem.cluster, Outcome(), model.options.prefer)
        self._tier_names = [tier.name for tier in empty_plan.tiers]

    @property
    def cp_model(self) -> CpModel:
        """OR-Tools' own model, without an objective. You may add variables, rows and an objective."""
        return self._model.context.model

    @cached_property
    def tiers(self) -> tuple[ModelTier, ...]:
        """The objective, most important tier first."""
        goals = (self._model.goals[name] for name in self._tier_names if name in self._model.goals)
        return tuple(ModelTier(goal.name, goal.sense, goal.terms.expression()) for goal in goals)

    @property
    def rows(self) -> dict[str, tuple[str, ...]]:
        """The names of the rows of each constraint family."""
        return {each.family: each.rows for each in self._families}

    @cached_property
    def placements(self) -> tuple[PodCount, ...]:
        """A variable for each class of equivalent pending pods, and each node that could take one."""
        problem, counts = self._model.problem, self._model.context.counts
        pods, nodes = [self._keys(cls.pods) for cls in problem.classes], problem.cluster.node_names
        return tuple(PodCount(variable, pods[cls], nodes[node]) for (cls, node), variable in counts.items())

    @cached_property
    def evictions(self) -> tuple[PodCount, ...]:
        """A variable for each class of equivalent running pods that a plan may evict."""
        problem, variables = self._model.problem, self._model.context.evictions
        return tuple(
            PodCount(variables[each.index], self._keys(each.pods), problem.cluster.node_names[each.node])
            for each in problem.victims
        )

    def _keys(self, pods: Sequence[int]) -> tuple[str, ...]:
        return tuple(self._model.problem.cluster.pods[i].key for i in pods)

    def _values(self, solution: SolvedSearch | Sequence[int]) -> Ints:
        """Return the value of each encoded variable, after checking that it lies within its bounds."""
        response = None
        try:
            if isinstance(solution, Sequence | np.ndarray):
                given = np.array(solution, dtype=np.float64).ravel()
            else:
                response = solution.response_proto
                given = np.array(list(response.solution), dtype=np.float64)
        except RuntimeError:
            raise KubestowError("solution: the solver has not run; solve cp_model with it first") from None
        except AttributeError, TypeError, ValueError:
            raise KubestowError("solution: must be a CpSolver, a callback or a list of integers") from None
        if response is not None and response.status.name in ("INFEASIBLE", "MODEL_INVALID"):
            raise KubestowError(f"solution: the solver found none; its status is {response.status.name}")
        if len(given) < self._n_variables:
            problem = f"has {len(given)} values for {self._n_variables} variables"
            raise KubestowError(f"solution: {problem}; pass a solver that found a solution of this model")
        values = given[: self._n_variables].round()
        for variable, value, exact in zip(self.cp_model.proto.variables, values, given, strict=False):
            low, *_, high = list(variable.domain)
            if not low <= value <= high or abs(value - exact) > 1e-4:
                problem = f"must be an integer from {low} to {high}, not {exact:g}"
                raise KubestowError(f"solution: {variable.name} {problem}")
        return values.astype(np.int64)
