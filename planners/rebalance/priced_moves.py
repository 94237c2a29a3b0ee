"""Apply the node relaxation to rebalancing, for bounds and placements of large rounds.

The *node relaxation* is the solver's column generation over the packings of single nodes. It works on a
`PricedModel`, in which keeping a node in use has a cost, its *price*. That model represents an unused node by
a *placeholder* pod that fills it, and a move by an eviction and a new pod (`packing.priced_model`). A *tier*
is one term of the lexicographic objective, given here by its position.
"""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models import tiers
from ...solver.arrays.model import OUT
from ..packing.priced_model import PricedModel, has_array_model
from ..packing.priced_search import PricedSearch
from .node_choice import PACKING_GOALS, is_modelled, move_choice

if TYPE_CHECKING:
    from ...runtime.deadline import Deadline
    from ...solver.arrays.model import Assignment
    from .state import MoveState

# Pairs of a class and a node up to which the relaxation converges in time to help.
_LARGEST_MODEL: Final = 400_000


class PricedMoves(PricedSearch):
    """Converts between plans of moves and the relaxation's model.

    The model is valid for the goals that admit pods or free nodes. It omits the order of the moves.
    """

    state: MoveState

    @cached_property
    def _model(self) -> PricedModel:
        return PricedModel(self.state.problem, move_choice(self.state.problem, self.state.names))

    def has_model_for(self, tier: int) -> bool:
        """Whether the relaxation should work on a tier.

        It must model the tier, and the round must be too large for CP-SAT to go first (`state.is_large`), but
        have at most `_LARGEST_MODEL` placement and eviction variables (`state.estimated_variables`).
        """
        state, mobility = self.state, self.state.problem.mobility
        assert mobility is not None
        name = state.names[tier]
        return (
            mobility.goal in PACKING_GOALS
            and is_modelled(name)
            and tier <= state.names.index(tiers.MOVES)
            and state.is_large
            and state.estimated_variables <= _LARGEST_MODEL
            and has_array_model(state.problem)
        )

    def model(self, tier: int) -> PricedModel:
        """Return the model, which is the same for all tiers."""
        return self._model

    def assignment(self, tier: int) -> Assignment:
        """Return the best plan as an assignment of the model."""
        problem, best = self.state.problem, self.state.incumbent.best
        pods = [pod for cls in problem.classes for pod in cls.pods]
        nodes = np.array([best.placed.get(pod, OUT) for pod in pods], dtype=np.int64)
        return self._model.assignment(nodes, self.state.nodes_in_use(), best.victims)

    def adopt(self, tier: int, hint: Assignment, deadline: Deadline) -> None:
        """Order the moves of the relaxation's solution `hint`, and offer the plan."""
        arrays = self._model.model
        # The pods to place come first in an assignment, before the placeholders and the victims.
        n_pods = arrays.first_item[len(self.state.problem.classes)]
        pairs = zip(arrays.item_class[:n_pods].tolist(), hint.nodes[:n_pods].tolist(), strict=True)
        counts = Counter((cls, node) for cls, node in pairs if node != OUT)
        self.state.offer_placement(self._model.evictions(hint), counts, deadline)
