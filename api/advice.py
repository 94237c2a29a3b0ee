"""`Advice`, the result type of drain, rebalance, provision, consolidate, suggest and what-if."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ..models.results.consolidation import Consolidation
from ..models.results.drain import Drain
from ..models.results.provision import Provision
from ..models.results.rebalance import Rebalance
from ..models.results.suggest import SuggestDocument
from ..models.results.what_if import WhatIf
from ..reports.terminal.view import EVERYTHING, View
from .results import Result

if TYPE_CHECKING:
    from collections.abc import Iterator

    from rich.console import RenderableType

    from ..models.snapshot import Snapshot
    from .frames import Frame


@dataclass(frozen=True, eq=False, repr=False)
class Advice[Document: (Consolidation, Drain, Rebalance, Provision, SuggestDocument, WhatIf)](Result):
    """The result of a planner.

    Attributes
    ----------
    answer : Consolidation, Drain, Rebalance, Provision, SuggestDocument or WhatIf
        The document of the command of the same name.
    snapshots : tuple of Snapshot
        For `what_if`, the changed cluster of each scenario.
    """

    answer: Document
    snapshots: tuple[Snapshot, ...] = ()

    def report(self, view: View = EVERYTHING) -> RenderableType:
        """Return the report of the command."""
        from ..reports.diagnosis.suggest import suggest_report
        from ..reports.html.changes import change_report

        if isinstance(self.answer, SuggestDocument):
            return suggest_report(self.answer)
        return change_report(self.answer, view)

    def to_frame(self) -> Frame:
        """Return a data frame with a row for each move, node group, step or affected pod."""
        return self._frame(self._rows())

    def _rows(self) -> Iterator[dict[str, Any]]:
        answer: Any = self.answer
        if isinstance(answer, Drain):
            for number, stage in enumerate(answer.stages):
                for batch in stage.batches:
                    yield from ({"stage": number, **move.model_dump()} for move in batch.moves)
        elif isinstance(answer, Rebalance | Consolidation):
            yield from (move.model_dump() for move in answer.optimal.moves)
        elif isinstance(answer, Provision):
            yield from (group.model_dump(exclude={"nodes"}) for group in answer.purchase.bought)
        elif isinstance(answer, SuggestDocument):
            for subject_answer in answer.answers:
                for number, suggestion in enumerate(subject_answer.suggestions):
                    fields = {
                        "subject": subject_answer.subject,
                        "suggestion": number,
                        "cheapest": suggestion.cheapest,
                    }
                    yield from ({**fields, **step.model_dump()} for step in suggestion.steps)
        else:
            for scenario in answer.scenarios:
                yield from ({"scenario": scenario.name, **pod.model_dump()} for pod in scenario.pods)
