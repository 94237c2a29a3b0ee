"""Make the rows of topology spread stricter, for a program that seeks a plan and not a bound.

In the relaxation (`topology_rows`), a constraint's minimum may rise by a fraction of a pod, and evictions do
not lower it. Local search allows neither.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ..kernel.tables import Lists, group_by

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Ints
    from ..arrays.model import ArrayModel
    from ..kernel.tables import FloatVector
    from .columns import Columns
    from .program import Program
    from .tier_program import TierProgram


class SpreadMinima:
    """The `minimum` rows of a program. `variables` has the variable `risen` of each of their constraints."""

    def __init__(self, model: ArrayModel, program: Program) -> None:
        self._program = program
        labels = [label for label in program.row_labels if label.kind == "minimum"]
        self._constraint = np.full(len(program.limit), len(labels))  # by row; any other row gets a dummy
        links = []
        for number, (_, counter, first, key) in enumerate(labels):
            self._constraint[first : first + model.keys.sizes[key]] = number
            for k in counter.matching:
                if (
                    k >= model.n_pod_classes
                    and (domain := model.keys.domains[key][model.victim_node[k]]) >= 0
                ):
                    links.append((k - model.n_pod_classes + program.n_pending, first + domain))
        self._victims, self._victim_rows = np.array(links, dtype=np.int64).reshape(-1, 2).T
        is_rise = (self._constraint[program.terms.values[:, 0]] < len(labels)) & (program.coefficients > 0)
        self.variables: Ints = np.unique(
            program.terms.start.searchsorted(np.flatnonzero(is_rise), "right") - 1
        )

    def evictions(self, patterns: Columns) -> FloatVector:
        """Count, for each row, the evictions of some patterns that lower its domain's count."""
        counts = np.bincount(patterns.pattern[:, 0], patterns.pattern[:, 1], len(self._program.upper))
        return np.bincount(self._victim_rows, counts[self._victims], len(self._program.limit)).astype(float)

    def rises(self, plan: Columns) -> FloatVector:
        """Return by how many pods a plan raises each minimum; negative if it lowers it."""
        _, rows, amounts = plan.entries(self._program)
        slack = self._program.limit - np.bincount(rows, amounts, len(self._constraint)) - self.evictions(plan)
        rises = np.append(self._program.denominator[self.variables], 0.0)
        np.minimum.at(rises, self._constraint, slack)
        return rises[:-1]

    def victim_rows(self, tier_program: TierProgram, rises: FloatVector) -> Lists:
        """Return by variable the rows that count its evictions, except for minima that the plan lowers."""
        is_strict = ((rises >= 0) & (tier_program.upper[self.variables] > 0))[
            self._constraint[self._victim_rows]
        ]
        return group_by(self._victims[is_strict], self._victim_rows[is_strict], len(self._program.upper))
