"""Count the soft constraints that a plan misses, as regression suites record them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..outcomes.measures.preferences import soft_spread_constraints
from ..outcomes.measures.skew import excess
from ..outcomes.measures.soft_constraints import unmet_soft_constraints

if TYPE_CHECKING:
    from ..outcomes.outcome import SolvedRound


def unmet_counts(solved: SolvedRound) -> tuple[int, int]:
    """Return the unmet preferences, and the pods beyond a soft maxSkew, including the profile's defaults."""
    final = solved.cluster, solved.end, solved.outcome.placed
    unmet = unmet_soft_constraints(*final)
    return unmet.total - unmet.topology_spread, excess(*final, soft_spread_constraints)
