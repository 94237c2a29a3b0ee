"""The plan that the final passes edit. An edit must pass the filters and leave the objective no worse."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from ...models.lazy_dataclass import dataclass
from ...outcomes.measures.running_gangs import broken_gangs
from ...outcomes.objective import end_state, evaluate_outcome
from ...runtime.deadline import NEVER, Deadline
from ..decoder.deferring import apply_with_retries

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ...framework.dra.allocation import Allocation
    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...outcomes.objective import ObjectiveVector
    from ...outcomes.outcome import Outcome


@dataclass
class EditablePlan:
    """An admissible plan with its objective vector. The filters `rejected` some pods in the last attempt."""

    cluster: Cluster
    outcome: Outcome
    value: ObjectiveVector
    prefer: str
    rejected: Sequence[int] = ()

    @cached_property
    def end(self) -> State:
        """The state in which the plan's steps end; read-only."""
        return end_state(self.cluster, self.outcome)

    def try_replace(self, moves: Sequence[Move], chosen: Mapping[str, Allocation]) -> bool:
        """Replace the plan by these steps and device allocations; return whether that was accepted.

        The steps must have an admissible order, and an objective vector that is no worse.
        """
        attempted = apply_with_retries(self.cluster, moves, chosen)
        self.rejected = [move.pod for move in attempted.rejected]
        outcome = attempted.outcome()
        return outcome is not None and self.adopt_unless_worse(outcome, attempted.end)

    def adopt_unless_worse(self, outcome: Outcome, end: State) -> bool:
        """Replace the plan by an admissible one with its final state; return whether that was accepted."""
        value = evaluate_outcome(self.cluster, outcome, self.prefer, end=end)
        if not value.within_limits or value.costs > self.value.costs:
            return False
        if value.costs == self.value.costs and self.n_broken_gangs(outcome) > self.n_broken_gangs(
            self.outcome
        ):
            return False
        self.outcome, self.value, self.end = outcome, value, end
        return True

    def n_broken_gangs(self, outcome: Outcome) -> int:
        """Count the running gangs that an outcome leaves below their `minCount`."""
        return len(broken_gangs(self.cluster, outcome.placed, outcome.victims))


def apply_by_bisection[T](
    edits: Sequence[T], apply: Callable[[Sequence[T]], bool], deadline: Deadline = NEVER
) -> list[T]:
    """Apply edits in one batch, bisecting a batch that fails; return the edits that were not applied."""
    if not edits or apply(edits):
        return []
    if len(edits) == 1:
        return list(edits)
    halves = edits[: len(edits) // 2], edits[len(edits) // 2 :]
    return [
        edit
        for half in halves
        for edit in (half if deadline.expired else apply_by_bisection(half, apply, deadline))
    ]
