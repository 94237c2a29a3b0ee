"""The interface between a search and the methods of the node relaxation (`relaxation_methods`).

`solve`, `provision` and `rebalance` each implement it, so that they can share those methods. A *candidate*
is a solution that has not been turned into a plan yet.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...outcomes.bound import Source
    from ...runtime.deadline import Deadline
    from ..arrays.model import Assignment
    from ..local.walk import Solution
    from ..node_relaxation.relaxation import NodeRelaxation
    from .state import SearchState


class RelaxedProblem(ABC):
    """An array model for some tiers of a search, with the conversions from and to its plans.

    The model for a tier must be a relaxation: every plan that is no worse than the best one, in that tier and
    those above it, must be a solution of the model. It `has_drafts` if it implements `repair`.
    """

    has_drafts = False

    def __init__(self, state: SearchState) -> None:
        self.state = state

    @abstractmethod
    def has_model_for(self, tier: int) -> bool:
        """Whether a model is valid for a tier, and small enough to be worth solving."""

    @abstractmethod
    def start_relaxation(self, tier: int) -> NodeRelaxation | None:
        """Return the relaxation of a tier's model, building it if its kernel is ready."""

    @abstractmethod
    def relaxation(self, tier: int) -> NodeRelaxation | None:
        """Return the relaxation of a tier's model, if it has been built."""

    @abstractmethod
    def costs(self, tier: int) -> tuple[int, ...]:
        """Return the model's costs of the best plan or candidate, down to a tier."""

    @abstractmethod
    def assignment(self, tier: int) -> Assignment:
        """Return the best plan or candidate as an assignment of the model.

        It is only a starting point. Its costs in the model may differ from `costs`, and no bound relies on
        them.
        """

    def pinned_classes(self) -> set[int]:
        """Return the classes of the model that `adopt` leaves as they are."""
        return set()

    @abstractmethod
    def add_bound(self, tier: int, cost: int, source: Source) -> None:
        """Record a lower bound on a tier's cost in the model, given `costs` above it."""

    @abstractmethod
    def adopt(self, tier: int, hint: Assignment, deadline: Deadline) -> None:
        """Repair an assignment and offer the result. A gain is credited to the current method."""

    def repair(
        self, hint: Assignment, costs: Sequence[int], deadline: Deadline, search_seconds: float = 0.0
    ) -> Solution | None:
        """Return a solution near a hint for the first tiers alone, with at most some costs there.

        That is quicker than `adopt`, and offers nothing. Local search goes on from it for `search_seconds`.
        """
        raise NotImplementedError
