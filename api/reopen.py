"""Replay a stored plan on its instance to recover its final state."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..framework.build import build_cluster
from ..models.extensions import differing_rules
from ..models.other_systems import without_reservations
from ..models.tiers import preference_among
from ..outcomes.device_allocations import chosen_devices
from ..outcomes.outcome import SolvedRound
from ..outcomes.replay import ReplayFailure, moves_of, outcome_of, replay, replay_moves
from ..runtime.progress import ProgressListener, ignore_progress

if TYPE_CHECKING:
    from ..framework.index.cluster import Cluster
    from ..models.plan import Plan


def reopen(cluster: Cluster, plan: Plan, watch: ProgressListener = ignore_progress) -> SolvedRound:
    """Replay a plan on its cluster, taking the nominations from the plan.

    If the plan depends on constraints or tiers that are not registered, only its steps are replayed.

    Raises
    ------
    ReplayFailure
        If the plan is not valid on this cluster: it was made for another one, or has been changed.
    """
    if released := plan.valid_releases():
        cluster = build_cluster(without_reservations(cluster.snapshot, released))
    moves, chosen = moves_of(cluster, plan), chosen_devices(cluster, plan)
    if differing_rules(plan.extensions):
        run = replay_moves(cluster, moves, chosen, watch)
        if run.error:
            raise ReplayFailure(f"the plan fails its replay: {run.error}")
        end = run.end
    else:
        end = replay(cluster, plan, preference_among(tier.name for tier in plan.tiers), watch)
    return SolvedRound(plan, outcome_of(plan, moves, chosen), cluster, end)
