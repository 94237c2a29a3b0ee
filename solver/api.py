"""The solver's interface: from a snapshot to a verified plan.

The time limit covers all stages of a run (`round_run`).

Ctrl-C ends a search with its best plan, which is still built and replayed. Before the baseline finishes there
is no plan, so the interrupt is raised. A second Ctrl-C is raised immediately.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ..models.progress import ignore_progress
from .options import ProgressCallback, SolveOptions
from .round_run import RoundRun, with_unmet

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..framework.index.cluster import Cluster
    from ..models.plan import Plan
    from ..models.progress import ProgressListener
    from ..models.snapshot import Snapshot
    from .plans.outcome import Outcome, SolvedRound
    from .predictions import Prediction
    from .round_run import Explainer, Proposer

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
    follow_up: Callable[[Cluster], Prediction | None] | None = None,
    explain: Explainer | None = None,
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
    follow_up : callable, optional
        Predicts the caller's work on a plan that violates a PDB, from the time to build and replay it.
    explain : callable, optional
        Adds to the replayed plan, which has no bounds yet, while greedy or the final bounds may still run. It
        gets a deadline for its optional parts.
    """
    with RoundRun(snapshot, options, watch, waited, after, like, follow_up=follow_up) as round_:
        round_.start_greedy(needs_plan=False)
        return round_.with_overrun_note(round_.optimal(progress, known, explain))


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
    time_limit: float = SolveOptions.time_limit,
) -> SolvedRound:
    """Run the greedy baseline as `solve_greedy` does, also returning the cluster and final state.

    It always finishes. If that will be after `time_limit`, the progress line says so.
    """
    options = SolveOptions(prefer=prefer, time_limit=time_limit)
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
    follow_up: Callable[[Cluster], Prediction | None] | None = None,
    explain_optimal: Explainer | None = None,
    explain: Callable[[SolvedRound, SolvedRound], tuple[Plan, Plan]] | None = None,
    propose: Proposer | None = None,
) -> tuple[SolvedRound, SolvedRound]:
    """Solve a round as `solve_both` does, also returning the cluster and the final states.

    `explain` adds the caller's results to both plans. The note about a late run includes its time.
    `explain_optimal` runs earlier, beside the final bounds, like `explain` of `solve_round`.
    `propose` runs before the search, and the answer is at least as good as its plan.
    """
    with RoundRun(snapshot, options, watch, waited, like=like, follow_up=follow_up) as round_:
        if task := round_.start_greedy(needs_plan=True):
            optimal, greedy = (
                with_unmet(round_.optimal(progress, known, explain_optimal, propose)),
                round_.greedy_from(task),
            )
        else:
            greedy = with_unmet(round_.greedy())
            optimal = with_unmet(round_.optimal(progress, known, explain_optimal, propose))
        if explain is not None:
            round_.end_processes()
            optimal_plan, greedy_plan = explain(optimal, greedy)
            optimal, greedy = replace(optimal, plan=optimal_plan), replace(greedy, plan=greedy_plan)
        return round_.with_overrun_note(optimal), greedy


def load_solver() -> None:
    """Import the search and OR-Tools, so that forked processes inherit them."""
    from .decomposition import search  # noqa: F401
