"""Decide whether any admissible plan places a pod, or starts a pod group.

Leaving other pods unscheduled is admissible, so the pod is first considered as the only pending pod.
kube-scheduler's cycles often find a node at once (`witness`); otherwise the solver searches that small round.
If this fails too, both are repeated with the pending pods that could enable the placement
(`pod_dependencies`). If there are none, the first answer is final.

The pod or group is the *subject*. `Snapshot.asked` names its pods, and the tier `ASKED` is 1 if one of
them is placed. A plan is *admissible* if it follows the rules for preemption and pod groups (docs/model.md).
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import Enum
from typing import TYPE_CHECKING

from ...framework.build import build_cluster
from ...framework.definitions.resources import CPU
from ...framework.rules.groups import group_of
from ...framework.rules.supported import require_supported
from ...models.tiers import ASKED
from ...outcomes.objective import evaluate_outcome
from ...outcomes.outcome import Outcome
from ...outcomes.replay import inadmissible, replay_moves
from ...outcomes.rights.obstacles import may_preempt_under_rights
from ...outcomes.roles import with_roles
from ...runtime.deadline import Deadline, monotonic
from ...solver.decomposition.search import search_round
from ...solver.options import SolveOptions
from ...solver.steering.run import Guide, SteeredRun, units_by_priority
from .pod_dependencies import enabling_pods, pods_selected_by_rules, with_group_members
from .witness import heuristic_plans

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.index.cluster import Cluster
    from ...models.snapshot import Snapshot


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
        A replayed plan that places the pod, if the verdict is YES; otherwise the empty one.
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
    # First, try these as the only pending pods.
    answer = _decided(cluster, pods_to_place, (), options, start)
    if answer.places or not (enablers := enabling_pods(cluster, queried)):
        return answer
    # Second, add the pending pods that could enable it. Of many, try a few first.
    if likely_enablers := _likely_enablers(cluster, pods_to_place, enablers):
        seconds = _FIRST_ENABLERS_SHARE * (options.time_limit - (monotonic() - start))
        hurried = replace(options, time_limit=max(seconds, 0.1))
        if (answer := _decided(cluster, pods_to_place, likely_enablers, hurried, monotonic())).places:
            return answer
    return _decided(cluster, pods_to_place, enablers, options, start)


def _decided(
    cluster: Cluster, pods: Sequence[int], enablers: Sequence[int], options: SolveOptions, start: float
) -> Placeability:
    """Decide with only some pods in the queue: by kube-scheduler's cycles, or else by the solver.

    `start` is when the time limit began.
    """
    cluster, ignores_other_pending = cluster.with_queue([*pods, *enablers]), not enablers
    for outcome in heuristic_plans(cluster, [*enablers[:1], *pods]):
        if (answer := _replayed(cluster, outcome, ignores_other_pending=ignores_other_pending)).places:
            return answer
    result = search_round(cluster, Outcome(), options, None, start)
    if result.interrupted:
        raise KeyboardInterrupt
    if result.valuation.by_name()[ASKED]:
        return _replayed(cluster, result.best, ignores_other_pending=ignores_other_pending)
    verdict = Verdict.NO if result.bounds[ASKED].value == 0 else Verdict.OPEN
    return Placeability(verdict, cluster, Outcome(), ignores_other_pending)


def _likely_enablers(cluster: Cluster, subject_pods: Sequence[int], enablers: Sequence[int]) -> list[int]:
    """Return the few enabling pods that are most likely to help; none if there are few enough to try all.

    These are the pods that the subject's affinity terms or spread constraints select, and the preemptors
    with the highest priority and the smallest CPU request.
    """
    if len(enablers) <= 2 * _FIRST_ENABLERS:
        return []
    pods, selected = cluster.pods, pods_selected_by_rules(cluster, subject_pods, enablers)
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
        outcome = steered.outcome()
    valid = (
        not cluster.queried_pods.isdisjoint(outcome.placed)
        and not (run := replay_moves(cluster, outcome.moves, outcome.allocations)).error
        and not next(inadmissible(cluster, outcome.moves), "")  # it yields the violated rules
        and evaluate_outcome(cluster, outcome, end=run.end).within_limits  # the limits on evictions
    )
    outcome = with_roles(cluster, outcome) if valid else Outcome()
    return Placeability(Verdict.YES if valid else Verdict.OPEN, cluster, outcome, ignores_other_pending)
