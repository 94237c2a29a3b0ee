"""The solver's interface: from a snapshot to a verified plan.

The time limit covers all stages of a run (`round`).

Ctrl-C ends a search with its best plan, which is still built and replayed. Before the baseline finishes there
is no plan, so the interrupt is raised. A second Ctrl-C is raised immediately.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING

from ..runtime.progress import ignore_progress
from .options import ProgressCallback, SolveOptions
from .round import RoundRequest, run_greedy, run_round

if TYPE_CHECKING:
    from ..framework.index.cluster import Cluster
    from ..models.plan import Plan
    from ..models.snapshot import Snapshot
    from ..outcomes.outcome import Outcome, SolvedRound
    from ..runtime.progress import ProgressListener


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
    """Solve a round as `solve` does, also returning the cluster and final state; see `RoundRequest`."""
    request = RoundRequest(
        progress=progress, listener=watch, loading_seconds=waited, known=known, after=after, like=like
    )
    return run_round(snapshot, options, request).best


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
    return run_greedy(snapshot, options, RoundRequest(listener=watch, loading_seconds=waited, like=like))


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
    request = RoundRequest(
        progress=progress,
        listener=watch,
        loading_seconds=waited,
        known=known,
        like=like,
        with_greedy_plan=True,
    )
    answer = run_round(snapshot, options, request)
    assert answer.greedy is not None
    return answer.best, answer.greedy


def load_solver() -> None:
    """Import the search and OR-Tools, so that forked processes inherit them."""
    from .decomposition import search  # noqa: F401
