"""The CP-SAT model of a round as an object: encode it, solve it with OR-Tools, decode it (docs/python.md)."""

from __future__ import annotations

from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Literal

import numpy as np

from ..encoders.build import build_problem
from ..framework.build import build_cluster
from ..framework.rules.supported import require_supported
from ..models.errors import KubestowError
from ..models.extensions import ACTIVE, registered
from ..models.tiers import CUSTOM_TIERS
from ..outcomes.objective import evaluate_outcome
from ..outcomes.outcome import Outcome
from ..solver import user_solution
from ..solver.model.families import name_rows
from ..solver.model.round_model import RoundModel
from .clusters import cluster_from, weighted
from .extension_blocks import registered_blocks
from .frames import Frame, frame
from .rounds import explained_solution
from .search import search_options
from .shown import Shown

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ortools.sat.python.cp_model import (
        CpModel,
        CpSolver,
        CpSolverSolutionCallback,
        IntVar,
        LinearExprT,
    )
    from rich.console import RenderableType

    from ..models.eviction_limits import EvictionLimits
    from ..solver.backends.sparse_rows import Ints
    from .clusters import Cluster, Instance
    from .extension_blocks import ExtensionBlock
    from .results import Solution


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


def encode(
    instance: Instance,
    *,
    weight_by: str | None = None,
    prefer: str = "none",
    limits: EvictionLimits | None = None,
    extensions: Sequence[ExtensionBlock] = (),
) -> Model:
    """Build the CP-SAT model of a round, without solving it; arguments as in `solve`.

    Raises
    ------
    KubestowError
        If the input is invalid or uses an unsupported feature.
    """
    options = search_options({"prefer": prefer} | ({"limits": limits} if limits else {}))
    if options.limits.rights != "full":
        raise KubestowError("limits: the model cannot express kube-scheduler's rights; use full rights")
    with registered_blocks(extensions):
        cluster = weighted(cluster_from(instance), weight_by)
        indexed = build_cluster(options.applied_to(cluster.snapshot))
        require_supported(indexed)
        return Model(cluster, RoundModel(build_problem(indexed), options))


class Model(Shown):
    """The result of `encode`. It prints its size by constraint family.

    Attributes
    ----------
    cp_model : CpModel
        OR-Tools' own model, without an objective. You may add variables, rows and an objective.
    tiers : tuple of ModelTier
        The objective, most important tier first.
    rows : dict
        The names of the rows of each constraint family.
    """

    cp_model: CpModel
    tiers: tuple[ModelTier, ...]
    rows: dict[str, tuple[str, ...]]

    def __init__(self, cluster: Cluster, model: RoundModel) -> None:
        self._cluster, self._model, self._extensions = cluster, model, tuple(ACTIVE)
        self._families, self._n_variables = name_rows(model.context), model.variables
        self.cp_model = model.context.model
        self.rows = {each.family: each.rows for each in self._families}
        empty_plan = evaluate_outcome(model.problem.cluster, Outcome(), model.options.prefer)
        names = [tier.name for tier in empty_plan.tiers]
        goals = (model.goals[name] for name in names if name in model.goals)
        self.tiers = tuple(ModelTier(goal.name, goal.sense, goal.terms.expression()) for goal in goals)
        unencoded = (name for name in names if name in CUSTOM_TIERS and name not in model.goals)
        self._notes = (
            *cluster.notes,
            *(f"tier {name} has no encoder, so the model lacks it" for name in unencoded),
        )

    @property
    def notes(self) -> tuple[str, ...]:
        """Warnings about the input, and about tiers that the model lacks."""
        return self._notes

    @cached_property
    def placements(self) -> tuple[PodCount, ...]:
        """A variable for each class of equivalent pending pods, and each node that could take one."""
        problem = self._model.problem
        pods, nodes = [self._keys(cls.pods) for cls in problem.classes], problem.cluster.node_names
        counts = self._model.context.counts
        return tuple(PodCount(variable, pods[cls], nodes[node]) for (cls, node), variable in counts.items())

    @cached_property
    def evictions(self) -> tuple[PodCount, ...]:
        """A variable for each class of equivalent running pods that a plan may evict."""
        problem, variables = self._model.problem, self._model.context.evictions
        return tuple(
            PodCount(variables[each.index], self._keys(each.pods), problem.cluster.node_names[each.node])
            for each in problem.victims
        )

    def decode(self, solution: CpSolver | CpSolverSolutionCallback | Sequence[int]) -> Solution:
        """Order a solution's steps and replay them. The plan is `given`, and has no bounds.

        Parameters
        ----------
        solution : CpSolver, CpSolverSolutionCallback or sequence of int
            A solver that has solved `cp_model`, a callback during its search, or each variable's value.

        Raises
        ------
        KubestowError
            If there is no solution, or no valid order. The message names the step that a filter rejects.
        """
        with self._extended():
            return explained_solution(
                self._cluster, user_solution.decoded(self._model, self._values(solution))
            )

    def exclude(self, solution: CpSolver | Sequence[int]) -> None:
        """Add rows that exclude a solution and, if it has no order, others that fail for the same reason."""
        with self._extended():
            user_solution.exclude(self._model, self._values(solution))

    def to_frame(self) -> Frame:
        """Return a data frame with the numbers of variables and rows of each constraint family."""
        return frame(
            {"family": each.family, "variables": each.variables, "rows": len(each.rows)}
            for each in self._families
        )

    def report(self) -> RenderableType:
        """Return the size of the model as it was encoded."""
        from ..reports.rounds.model_size import model_size_report

        sizes = [(each.family, each.variables, len(each.rows)) for each in self._families]
        return model_size_report(self._cluster.name, sizes, len(self.tiers))

    def _keys(self, pods: Sequence[int]) -> tuple[str, ...]:
        return tuple(self._model.problem.cluster.pods[i].key for i in pods)

    @contextmanager
    def _extended(self) -> Iterator[None]:
        """Register the extensions with which the model was built."""
        own = set(map(str, self._extensions))
        if others := [each for each in ACTIVE if str(each) not in own]:
            raise KubestowError(f"the model was built without {others[0]}; encode the round again")
        with ExitStack() as stack:
            for extension in self._extensions:
                if str(extension) not in map(str, ACTIVE):
                    stack.enter_context(registered(extension))
            yield

    def _values(self, solution: CpSolver | CpSolverSolutionCallback | Sequence[int]) -> Ints:
        """Return the value of each encoded variable, after checking that it lies within its bounds."""
        try:
            response = getattr(solution, "response_proto", None)
            given = np.array(list(solution if response is None else response.solution), dtype=np.float64)  # type: ignore[arg-type]
        except RuntimeError:
            raise KubestowError(
                "solution: the solver has not run; call solver.solve(model.cp_model)"
            ) from None
        except (TypeError, ValueError):
            raise KubestowError("solution: must be a CpSolver, a callback or a list of integers") from None
        if response is not None and response.status.name in ("INFEASIBLE", "MODEL_INVALID"):
            raise KubestowError(f"solution: the solver found none; its status is {response.status.name}")
        if given.ndim != 1 or len(given) < self._n_variables:
            problem = f"has {len(given)} values for {self._n_variables} variables"
            raise KubestowError(f"solution: {problem}; pass a solver that found a solution of this model")
        values = given[: self._n_variables].round()
        for variable, value, exact in zip(self.cp_model.proto.variables, values, given, strict=False):
            low, *_, high = list(variable.domain)
            if not low <= value <= high or abs(value - exact) > 1e-4:
                raise KubestowError(
                    f"solution: {variable.name} must be an integer from {low} to {high}, not {exact:g}"
                )
        return values.astype(np.int64)
