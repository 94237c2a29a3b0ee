"""The solver's interface: from a snapshot to a verified plan.

The time limit covers all stages of a run (`round_run`).

Ctrl-C ends a search with its best plan, which is still built and replayed. Before the baseline finishes there
is no plan, so the interrupt is raised. A second Ctrl-C is raised immediately.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING

from ..models.progress import ignore_progress
from .options import ProgressCallback, SolveOptions
from .round_run import RoundRun

if TYPE_CHECKING:
    from ..framework.index.cluster import Cluster
    from ..models.plan import Plan
    from ..models.progress import ProgressListener
    from ..models.snapshot import Snapshot
    from .plans.outcome import Outcome, SolvedRound

__all__ = ["SolveOptions", "solve", "solve_both", "solve_greedy"]


def solve(
    snapshot: Snapshot,
    options: SolveOptions | None = None,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
) -> Plan:
    """Find the provably best round of a cluster.

    Parameters
    ----------
    snapshot : Snapshot
    options : SolveOptions, optional
    progress : callable, optional
        Called with each tier's incumbent and bound during search.
    watch : ProgressListener
        Receives the progress of indexing, the baseline and the replay.

    Returns
    -------
    Plan
        Replayed and never worse than greedy's. `stats.interrupted` is true if Ctrl-C ended the search.

    Raises
    ------
    KubestowError
        If the round needs an unsupported feature; a round is never solved in part.
    BoundContradiction
        If a bound is withdrawn (a bug), and KUBESTOW_STRICT is 1.
    """
    return solve_round(snapshot, options or SolveOptions(), progress, watch=watch).plan


def solve_round(
    snapshot: Snapshot,
    options: SolveOptions,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
    known: Outcome | None = None,
    after: SolvedRound | None = None,
    like: Cluster | None = None,
) -> SolvedRound:
    """Solve a round as `solve` does, also returning the cluster and final state.

    Parameters
    ----------
    waited : float
        Seconds spent loading the input; they count in `stats.wall_seconds`, not in the time limit.
    known : Outcome, optional
        An admissible starting plan, used if it is better than greedy's.
    after : SolvedRound, optional
        A similar earlier round to warm-start from (`solver.warm`). It does not change proven tier values, but
        may change which optimal plan is returned.
    like : Cluster, optional
        A cluster with mostly the same pods, whose indexed pod data is reused.
    """
    with RoundRun(snapshot, options, watch, waited, after, like) as round_:
        return round_.with_time_notes(round_.with_final_bounds(round_.optimal(progress, known)))


def solve_greedy(snapshot: Snapshot, prefer: str = "none") -> Plan:
    """Run the greedy baseline until nothing changes, within the limits of the snapshot."""
    return solve_greedy_round(snapshot, prefer).plan


def solve_greedy_round(
    snapshot: Snapshot,
    prefer: str = "none",
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
    like: Cluster | None = None,
    time_limit: float | None = None,
) -> SolvedRound:
    """Run the greedy baseline as `solve_greedy` does, also returning the cluster and final state.

    It always finishes. If that will be after a given `time_limit`, the progress line says so.
    """
    options = SolveOptions(
        prefer=prefer, time_limit=time_limit or SolveOptions.time_limit, outer_time_limit=time_limit or inf
    )
    with RoundRun(snapshot, options, watch, waited, like=like) as round_:
        return round_.greedy()


def solve_both(
    snapshot: Snapshot,
    options: SolveOptions | None = None,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
    known: Outcome | None = None,
    like: Cluster | None = None,
) -> tuple[Plan, Plan]:
    """Solve a round with both schedulers: the optimal plan, then greedy's; options as for `solve_round`."""
    optimal, greedy = solve_both_rounds(
        snapshot, options or SolveOptions(), progress, watch=watch, waited=waited, known=known, like=like
    )
    return optimal.plan, greedy.plan


def solve_both_rounds(
    snapshot: Snapshot,
    options: SolveOptions,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
    known: Outcome | None = None,
    like: Cluster | None = None,
) -> tuple[SolvedRound, SolvedRound]:
    """Solve a round as `solve_both` does, also returning the cluster and the final states."""
    with RoundRun(snapshot, options, watch, waited, like=like) as round_:
        optimal, greedy = round_.both(progress, known)
        return round_.with_time_notes(round_.with_final_bounds(optimal)), greedy


def load_solver() -> None:
    """Import the search and OR-Tools, so that forked processes inherit them."""
    from .decomposition import search  # noqa: F401
