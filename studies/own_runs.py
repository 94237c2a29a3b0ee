"""Run a user's scheduler on a round and score its decisions, repeatedly if it decides at random."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..comparison.given import score_given
from ..models.plan import Plan

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..models.snapshot import Snapshot
    from ..outcomes.outcome import SolvedRound
    from ..solver.options import SolveOptions
    from .external import ExternalScheduler


class OwnRun(NamedTuple):
    """A scored run. One that `counts_as_greedy` is valid even if it wastes an eviction."""

    solved: SolvedRound
    seconds: float
    counts_as_greedy: bool


def scored_run(scheduler: ExternalScheduler, snapshot: Snapshot, options: SolveOptions) -> OwnRun:
    """Run a scheduler once; raise KubestowError if it fails or breaks a rule."""
    placements, seconds = scheduler.timed_place(snapshot)
    solved = score_given(snapshot, placements, options, f"scheduler {scheduler.name}")
    return OwnRun(solved, seconds, counts_as_greedy(scheduler, placements))


def counts_as_greedy(scheduler: ExternalScheduler, decisions: object) -> bool:
    """Whether decisions are those of kube-scheduler's algorithm, which may waste an eviction."""
    return scheduler.is_binary or (isinstance(decisions, Plan) and decisions.scheduler == "greedy")


def median_run(runs: Sequence[OwnRun]) -> OwnRun:
    """Return the middle run in the order of the tiers, or the worse of two."""
    return sorted(runs, key=lambda run: run.solved.plan.vector())[len(runs) // 2]


def range_notes(name: str, runs: Sequence[OwnRun]) -> list[str]:
    """Return a note on the tiers in which several runs differ; nothing if there is none."""
    ranges = []
    for tiers in zip(*(run.solved.plan.tiers for run in runs), strict=True):
        values = [tier.value for tier in tiers]
        if min(values) < max(values):
            ranges.append(f"{tiers[0].name} from {min(values)} to {max(values)}")
    return [f"scheduler {name}: the median of {len(runs)} runs, with {', '.join(ranges)}"] if ranges else []
