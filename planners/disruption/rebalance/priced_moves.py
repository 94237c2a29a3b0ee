"""A round with moves in the node relaxation."""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ....models import tiers
from ....solver.arrays.model import OUT
from ...packing.priced_model import PricedModel, has_array_model
from ...packing.priced_search import PricedSearch
from .node_choice import PACKING_GOALS, is_modelled, move_choice

if TYPE_CHECKING:
    from ....solver.arrays.model import Assignment
    from ....solver.deadline import Deadline
    from .state import MoveState

# Pairs of a class and a node up to which the relaxation converges in time to help.
_LARGEST_MODEL: Final = 400_000


class PricedMoves(PricedSearch):
    """The model is valid for the goals that admit pods or free nodes. It omits the order of the moves."""

    state: MoveState

    @cached_property
    def _model(self) -> PricedModel:
        return PricedModel(self.state.problem, move_choice(self.state.problem, self.state.names))

    def describes(self, tier: int) -> bool:
        """Whether the tier is modelled. CP-SAT gets the small rounds, and the aggregate bound huge ones."""
        state, mobility = self.state, self.state.problem.mobility
        assert mobility is not None
        name = state.names[tier]
        return (
            mobility.goal in PACKING_GOALS
            and is_modelled(name)
            and tier <= state.names.index(tiers.MOVES)
            and state.large
            and state.decisions <= _LARGEST_MODEL
            and has_array_model(state.problem)
        )

    def model(self, tier: int) -> PricedModel:
        """See `PricedSearch`."""
        return self._model

    def assignment(self, tier: int) -> Assignment:
        """See `RelaxedProblem`."""
        problem, best = self.state.problem, self.state.incumbent.best
        pods = [pod for cls in problem.classes for pod in cls.pods]
        nodes = np.array([best.placed.get(pod, OUT) for pod in pods], dtype=np.int64)
        return self._model.assignment(nodes, self.state.nodes_in_use(), best.victims)

    def adopt(self, tier: int, hint: Assignment, deadline: Deadline) -> None:
        """See `RelaxedProblem`."""
        model = self._model
        count, classes = model.model.first_item[len(self.state.problem.classes)], model.model.item_class
        pairs = zip(classes[:count].tolist(), hint.nodes[:count].tolist(), strict=True)
        counts = Counter(pair for pair in pairs if pair[1] != OUT)
        self.state.offer_placement(model.evictions(hint), counts, deadline)
