"""Baseline solvers for a round, each modelled as its users would write it.

A baseline solver is a function `plan(problem, seconds, workers) -> BaselineResult`. It receives the indexed
round, including the nodes that pass each pod's static filters, and returns placements and victims. kubestow
then replays and evaluates them. No baseline solver receives greedy's outcome.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from kubestow.solver.decoder.assignment import Assignment


@dataclass(frozen=True)
class BaselineResult:
    """The result of a baseline solver.

    Attributes
    ----------
    assignment : Assignment or None
        Its last solution; None if it found none.
    bounds : mapping
        The proven bound of each tier that it reached, in tier order.
    proven : bool
        Whether it proved every tier that it models.
    note : str
        Why there is no solution, such as an unsupported feature.
    """

    assignment: Assignment | None = None
    bounds: Mapping[str, int] = field(default_factory=dict)
    proven: bool = False
    note: str = ""
