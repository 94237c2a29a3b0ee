"""The CP-SAT model of a round as an object: encode it, solve it with OR-Tools, decode it (docs/python.md)."""

from __future__ import annotations

from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

from ..encoders.build import build_problem
from ..framework.build import build_cluster
from ..framework.rules.supported import require_supported
from ..models.errors import KubestowError
from ..models.extensions import ACTIVE, registered
from ..models.tiers import CUSTOM_TIERS
from ..solver import user_solution
from ..solver.model.round_model import RoundModel
from ..solver.model.user_model import UserModel
from .clusters import cluster_from, weighted
from .extension_blocks import registered_blocks
from .frames import Frame, frame
from .rounds import explained_solution
from .search import search_options
from .shown import Shown

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from rich.console import RenderableType

    from ..models.eviction_limits import EvictionLimits
    from ..solver.model.user_model import SolvedSearch
    from .clusters import Cluster, Instance
    from .extension_blocks import ExtensionBlock
    from .results import Solution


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


class Model(UserModel, Shown):
    """The result of `encode`. It prints its size by constraint family."""

    def __init__(self, cluster: Cluster, model: RoundModel) -> None:
        super().__init__(model)
        self._cluster, self._extensions = cluster, tuple(ACTIVE)
        unencoded = (name for name in self._tier_names if name in CUSTOM_TIERS and name not in model.goals)
        self._notes = (
            *cluster.notes,
            *(f"tier {name} has no encoder, so the model lacks it" for name in unencoded),
        )

    @property
    def notes(self) -> tuple[str, ...]:
        """Warnings about the input, and about tiers that the model lacks."""
        return self._notes

    def decode(self, solution: SolvedSearch | Sequence[int]) -> Solution:
        """Order a solution's steps and replay them. The plan is `given`, and has no bounds.

        Parameters
        ----------
        solution : CpSolver, callback or sequence of int
            A `CpSolver` that has solved `cp_model`, a callback during its search, or each variable's value.

        Raises
        ------
        KubestowError
            If there is no solution, or no valid order. The message names the step that a filter rejects.
        """
        with self._extended():
            return explained_solution(
                self._cluster, user_solution.decoded(self._model, self._values(solution))
            )

    def exclude(self, solution: SolvedSearch | Sequence[int]) -> None:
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
