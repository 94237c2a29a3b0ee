"""Decide whether any admissible plan places a pod, or starts a pod group.

Leaving other pods unscheduled is admissible, so the pod is first considered as the only pending pod. A
scheduling cycle often finds a node at once (`witness`); otherwise the solver searches that small round. If
this fails too, the search is repeated with the pending pods that could enable the placement
(`pod_dependencies`). If there are none, the first answer is final.

The pod or group is the *subject*. `Snapshot.asked` names its pods, and the tier `ASKED` is 1 if one of
them is placed. A plan is *admissible* if it follows the rules for preemption and pod groups (docs/model.md).
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import Enum
from typing import TYPE_CHECKING

from ....encoders.build import build_problem
from ....framework.build import build_cluster
from ....framework.rules.groups import group_of
from ....framework.rules.supported import require_supported
from ....models.tiers import ASKED
from ....solver.deadline import Deadline, monotonic
from ....solver.decomposition.search import search_round
from ....solver.options import SolveOptions
from ....solver.plans.objective import evaluate_outcome
from ....solver.plans.outcome import Outcome
from ....solver.plans.replay import inadmissible, replay_moves
from ....solver.search.tier_search import RoundSearch
from .pod_dependencies import enabling_pods, pods_selected_by_rules, with_group_members
from .witness import heuristic_plans, plans_after_another_pod

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....framework.index.cluster import Cluster
    from ....models.snapshot import Snapshot


_FIRST_ENABLERS = 64
"""How many counted pods, and how many preemptors, are tried first (`_likely_enablers`)."""
_FIRST_ENABLERS_SHARE = 0.4
"""The share of the remaining time for the search with those few pods."""
MIN_SECONDS = 0.2
"""The minimum time limit of a step, even after the deadline: most steps finish at once."""


class Verdict(Enum):
    """Whether a plan places the pods in `Snapshot.asked`; OPEN if that is undecided."""

    YES = "yes"
    NO = "no"
    OPEN = "open"


@dataclass(frozen=True, eq=False)
class Placeability:
    """An answer and its evidence.

    Attributes
    ----------
    verdict : Verdict
    cluster : Cluster
        The round that was solved.
    outcome : Outcome
        A replayed plan that places the pod, if the verdict is YES.
    ignores_other_pending : bool
        Whether it was decided without the other pending pods.
    """

    verdict: Verdict
    cluster: Cluster
    outcome: Outcome
    ignores_other_pending: bool

    @property
    def places(self) -> bool:
        """Whether there is a plan that places the pod."""
        return self.verdict is Verdict.YES


def options_for_step(options: SolveOptions, deadline: Deadline, share: float = 1.0) -> SolveOptions:
    """Return the options for a step that may use a share of the remaining time."""
    return replace(options, time_limit=max(share * deadline.remaining, MIN_SECONDS))


def placeable(snapshot: Snapshot, options: SolveOptions, like: Cluster | None = None) -> Placeability:
    """Decide whether an admissible plan places one of the pods that `Snapshot.asked` names.

    Parameters
    ----------
    snapshot : Snapshot
        The round, with the pods in `queried_pods`. No plan places a pod that is not in the scheduling queue.
        Of the pods in `protected_pods`, only running ones count.
    options : SolveOptions
        Its `time_limit` applies to this call.
    like : Cluster, optional
        The index of a round that differs little from this one.
    """
    start = monotonic()
    cluster = build_cluster(snapshot, like=like)
    require_supported(cluster)
    targets = cluster.queried_pods.intersection(cluster.pending)
    if not targets:
        return Placeability(Verdict.NO, cluster, Outcome(), ignores_other_pending=True)
    # Optimise only down to the tier ASKED. It is the second tier if `Snapshot.kept` protects some
    # pods.
    tiers = 2 if cluster.protected_pods else 1
    options = SolveOptions(
        time_limit=options.time_limit, workers=options.workers, seed=options.seed, tiers=tiers
    )
    subject_pods = with_group_members(cluster, targets)
    # First, try the subject as the only pending pods: by heuristics, and then with the solver.
    for plan in heuristic_plans(cluster, sorted(subject_pods, key=lambda i: i not in targets)):
        answer = _replayed(cluster, plan, alone=True)
        if answer.verdict is Verdict.YES:
            return answer
    subround = cluster.with_queue(subject_pods)
    search = RoundSearch(build_problem(subround), options, None, start)
    search.run([])
    if search.interrupted:
        raise KeyboardInterrupt
    if search.valuation.by_name()[ASKED]:
        return _replayed(subround, search.best, alone=True)
    # Second, add the pending pods that could enable it: one by heuristics, and then all with the solver.
    others = enabling_pods(cluster, targets)
    if search.bounds[ASKED] == 0 and not others:
        return Placeability(Verdict.NO, cluster, Outcome(), ignores_other_pending=True)
    dependencies = frozenset(pods_selected_by_rules(cluster, subject_pods, others))
    if len(subject_pods) == 1:
        for plan in plans_after_another_pod(cluster, subject_pods[0], others, dependencies):
            answer = _replayed(cluster, plan, alone=False)
            if answer.verdict is Verdict.YES:
                return answer
    return _with_others(cluster, subject_pods, others, options, start)


def _with_others(
    cluster: Cluster, subject_pods: Sequence[int], others: Sequence[int], options: SolveOptions, start: float
) -> Placeability:
    """Search the round of the subject and its enabling pods.

    If they are many, try a few likely ones first.
    """
    likely_enablers = _likely_enablers(cluster, subject_pods, others)
    if likely_enablers:
        subround = cluster.with_queue([*subject_pods, *likely_enablers])
        elapsed = monotonic() - start
        seconds = _FIRST_ENABLERS_SHARE * (options.time_limit - elapsed)
        limited = replace(options, time_limit=max(seconds, 0.1))
        search = RoundSearch(build_problem(subround), limited, None, monotonic())
        search.run([])
        if search.interrupted:
            raise KeyboardInterrupt
        if search.valuation.by_name()[ASKED]:
            return _replayed(subround, search.best, alone=False)
    subround = cluster.with_queue([*subject_pods, *others])
    result = search_round(subround, Outcome(), options, None, start)
    if result.interrupted:
        raise KeyboardInterrupt
    if result.valuation.by_name()[ASKED]:
        return _replayed(subround, result.best, alone=False)
    upper_bound = result.bounds[ASKED][0]
    verdict = Verdict.NO if upper_bound == 0 else Verdict.OPEN
    return Placeability(verdict, cluster, Outcome(), ignores_other_pending=False)


def _likely_enablers(cluster: Cluster, subject_pods: Sequence[int], others: Sequence[int]) -> list[int]:
    """Return the few other pods that are most likely to help.

    These are the pods that the subject's affinity terms or spread constraints count, and the preemptors with
    the highest priority and the smallest CPU request.
    """
    if len(others) <= 2 * _FIRST_ENABLERS:
        return []
    pods = cluster.pods
    dependencies = pods_selected_by_rules(cluster, subject_pods, others)
    preemptors = [j for j in others if pods[j].preempts and group_of(cluster, j) is None]
    preemptors.sort(key=lambda j: (-pods[j].priority, pods[j].request[0], pods[j].cls))
    return [*dict.fromkeys((*dependencies[:_FIRST_ENABLERS], *preemptors[:_FIRST_ENABLERS]))]


def _replayed(cluster: Cluster, outcome: Outcome, *, alone: bool) -> Placeability:
    """Return the answer YES if the plan passes its replay; a plan that fails proves nothing."""
    run = replay_moves(cluster, outcome.moves, outcome.allocations)
    valid = (
        not (run.error or next(inadmissible(cluster, outcome.moves), ""))
        and not cluster.queried_pods.isdisjoint(outcome.placed)
        and evaluate_outcome(cluster, outcome, end=run.end).within_limits
    )
    return Placeability(Verdict.YES if valid else Verdict.OPEN, cluster, outcome, alone)
