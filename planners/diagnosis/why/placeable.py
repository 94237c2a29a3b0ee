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
from ....framework.definitions.resources import CPU
from ....framework.planning.rights.obstacles import may_preempt_under_rights
from ....framework.rules.groups import group_of
from ....framework.rules.supported import require_supported
from ....models.tiers import ASKED
from ....solver.deadline import Deadline, monotonic
from ....solver.decomposition.search import search_round
from ....solver.options import SolveOptions
from ....solver.plans.objective import evaluate_outcome
from ....solver.plans.outcome import Outcome
from ....solver.plans.replay import inadmissible, replay_moves
from ....solver.plans.roles import with_roles
from ....solver.search.tier_search import RoundSearch
from ....solver.steering.run import Guide, SteeredRun, units_by_priority
from .pod_dependencies import enabling_pods, pods_selected_by_rules, with_group_members
from .witness import heuristic_plans, plans_after_another_pod

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....framework.index.cluster import Cluster
    from ....models.snapshot import Snapshot


_FIRST_ENABLERS = 64
"""How many enabling pods of each of the two sorts in `_likely_enablers` are tried first."""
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
        The round. No plan places a pod that is not in the scheduling queue, such as a gated one.
        `Snapshot.kept` may name running pods, which are then never evicted. In the cluster's index, `asked`
        is called `queried_pods`, and `kept` is called `protected_pods`.
    options : SolveOptions
        Only `time_limit`, `workers` and `seed` are used. The time limit applies to this call.
    like : Cluster, optional
        The index of a round that differs little from this one.
    """
    start = monotonic()
    cluster = build_cluster(snapshot, like=like)
    require_supported(cluster)
    queried = cluster.queried_pods.intersection(cluster.pending)
    if not queried:
        return Placeability(Verdict.NO, cluster, Outcome(), ignores_other_pending=True)
    # Optimise only down to the tier ASKED. If pods are protected, their tier precedes it.
    n_tiers = 2 if cluster.protected_pods else 1
    options = SolveOptions(
        time_limit=options.time_limit, workers=options.workers, seed=options.seed, tiers=n_tiers
    )
    pods_to_place = with_group_members(cluster, queried)  # a member may need the rest of its group
    # First, try these as the only pending pods: by heuristics, and then with the solver.
    queried_first = sorted(pods_to_place, key=lambda i: i not in queried)
    for plan in heuristic_plans(cluster, queried_first):
        answer = _replayed(cluster, plan, ignores_other_pending=True)
        if answer.verdict is Verdict.YES:
            return answer
    subround = cluster.with_queue(pods_to_place)
    search = _searched(subround, options, start)
    if search.valuation.by_name()[ASKED]:
        return _replayed(subround, search.best, ignores_other_pending=True)
    # Second, add the pending pods that could enable it: one by heuristics, and then all with the solver.
    enablers = enabling_pods(cluster, queried)
    if search.bounds[ASKED] == 0 and not enablers:
        return Placeability(Verdict.NO, cluster, Outcome(), ignores_other_pending=True)
    selected = pods_selected_by_rules(cluster, pods_to_place, enablers)
    if len(pods_to_place) == 1:
        for plan in plans_after_another_pod(cluster, pods_to_place[0], enablers, frozenset(selected)):
            answer = _replayed(cluster, plan, ignores_other_pending=False)
            if answer.verdict is Verdict.YES:
                return answer
    if likely_enablers := _likely_enablers(cluster, enablers, selected):  # of many, try a few first
        subround = cluster.with_queue([*pods_to_place, *likely_enablers])
        seconds = _FIRST_ENABLERS_SHARE * (options.time_limit - (monotonic() - start))
        search = _searched(subround, replace(options, time_limit=max(seconds, 0.1)), monotonic())
        if search.valuation.by_name()[ASKED]:
            return _replayed(subround, search.best, ignores_other_pending=False)
    return _with_enablers(cluster, [*pods_to_place, *enablers], options, start)


def _searched(cluster: Cluster, options: SolveOptions, start: float) -> RoundSearch:
    """Search a round without progress reports or initial plans; `start` is when its time limit began."""
    search = RoundSearch(build_problem(cluster), options, None, start)
    search.run([])
    if search.interrupted:
        raise KeyboardInterrupt
    return search


def _with_enablers(cluster: Cluster, queue: list[int], options: SolveOptions, start: float) -> Placeability:
    """Search the round whose queue has the subject and all its enabling pods."""
    subround = cluster.with_queue(queue)
    result = search_round(subround, Outcome(), options, None, start)
    if result.interrupted:
        raise KeyboardInterrupt
    if result.valuation.by_name()[ASKED]:
        return _replayed(subround, result.best, ignores_other_pending=False)
    upper_bound = result.bounds[ASKED].value
    verdict = Verdict.NO if upper_bound == 0 else Verdict.OPEN
    return Placeability(verdict, cluster, Outcome(), ignores_other_pending=False)


def _likely_enablers(cluster: Cluster, enablers: Sequence[int], selected: Sequence[int]) -> list[int]:
    """Return the few enabling pods that are most likely to help; none if there are few enough to try all.

    These are the pods `selected` by the subject's affinity terms or spread constraints, and the preemptors
    with the highest priority and the smallest CPU request.
    """
    if len(enablers) <= 2 * _FIRST_ENABLERS:
        return []
    pods = cluster.pods
    preemptors = [j for j in enablers if pods[j].preempts and group_of(cluster, j) is None]
    preemptors.sort(key=lambda j: (-pods[j].priority, pods[j].request[CPU], pods[j].cls))
    return [*dict.fromkeys((*selected[:_FIRST_ENABLERS], *preemptors[:_FIRST_ENABLERS]))]


def _replayed(cluster: Cluster, outcome: Outcome, *, ignores_other_pending: bool) -> Placeability:
    """Return the answer YES if the plan passes its replay; a plan that fails proves nothing."""
    if outcome.victims and may_preempt_under_rights(cluster):
        guide = Guide.of(outcome)
        steered = SteeredRun(cluster, guide)
        steered.follow(units_by_priority(cluster, guide.nodes))
        steered.complete(list(guide.nodes))
        outcome = with_roles(cluster, steered.outcome())
    run = replay_moves(cluster, outcome.moves, outcome.allocations)
    valid = (
        not run.error
        and not next(inadmissible(cluster, outcome.moves), "")  # it yields the violated rules
        and not cluster.queried_pods.isdisjoint(outcome.placed)
        and evaluate_outcome(cluster, outcome, end=run.end).within_limits  # the limits on evictions
    )
    return Placeability(Verdict.YES if valid else Verdict.OPEN, cluster, outcome, ignores_other_pending)
