"""Replay a stored plan on its instance to recover its final state."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..models.progress import ProgressListener, ignore_progress
from ..models.tiers import preference_among
from ..solver.plans.device_allocations import chosen_devices
from ..solver.plans.outcome import SolvedRound
from ..solver.plans.replay import moves_of, outcome_of, replay

if TYPE_CHECKING:
    from ..framework.index.cluster import Cluster
    from ..models.plan import Plan


def reopen(cluster: Cluster, plan: Plan, watch: ProgressListener = ignore_progress) -> SolvedRound:
    """Replay a plan on its cluster, taking the nominations from the plan.

    Raises
    ------
    ReplayFailure
        If the plan is not valid on this cluster: it was made for another one, or has been changed.
    """
    end = replay(cluster, plan, preference_among(tier.name for tier in plan.tiers), watch)
    outcome = outcome_of(plan, moves_of(cluster, plan), chosen_devices(cluster, plan))
    return SolvedRound(plan, outcome, cluster, end)
