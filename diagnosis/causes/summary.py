"""Group a plan's unscheduled pods by root cause, and find those that another order would place."""

from __future__ import annotations

from collections import Counter, defaultdict
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ...comparison.harm.extra_rights import with_extra_rights
from ...comparison.harm.notes import harm_notes
from ...framework.definitions.names import NODE_RESOURCES_FIT
from ...framework.rules.queue_preemption import queue_class_of
from ...framework.rules.rights import is_held
from ...models.conditions import gap_conditions, relevant_conditions
from ...models.lifecycle.startup import Startup, has_not_started
from ...models.pending import PendingCause, PendingSummary, StartingPods, Victim
from ...models.tiers import kind_of, level_tier
from ...outcomes.document import nominate_waiting, unscheduled_pods
from ...runtime.deadline import NEVER, Deadline, OutOfTime
from ...runtime.timetable import SEARCH_STAGE, Timetable
from ...solver.api import solve_greedy_round, solve_round
from ...solver.options import SolveOptions
from .broken_rules import broken_rules
from .details import no_preemption
from .evidence import contradictions, creation_failures
from .facts import RootCause, fact
from .fragmentation import fragmentation
from .grouping import grouped, root_causes
from .guards import guard_causes
from .ineffective_selectors import ineffective_selectors
from .lifted_limits import plan_beyond_limits
from .retry import Retry
from .retry_budget import BudgetSpentError
from .root_cause import root_cause

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.plan import Plan
    from ...models.plan_model import VerdictCondition
    from ...models.snapshot import Snapshot
    from ...outcomes.outcome import SolvedRound
    from ...runtime.progress import ProgressListener
    from ...solver.options import ProgressCallback

    WithFixes = Callable[
        [SolvedRound, Sequence[PendingCause], SolveOptions, Deadline, Deadline, ProgressListener],
        tuple[tuple[PendingCause, ...], bool],
    ]

# The kinds of causes that no other scheduling order can remove.
_ORDER_INDEPENDENT: Final = ("held", "rejected", "size")
_SHORTAGES: Final = ("shortage", "mixed-shortage", "devices", "gang", "gang-topology")
_ORDER_CAUSE: Final = RootCause("order", fact("order"))
SMALL_NODES: Final = 30
"""Up to this many nodes, a cluster is small: its summary comes early, and trials solve the whole round."""
_FEW_PODS: Final = 50
_CROWDED_SHARE: Final = 0.2
"""The share of the time for the searches in a small cluster with more pods, where they rarely finish."""
_ORDER_SHARE: Final = 0.5
"""The share of the searches' time for a better order. Fixes get the rest."""
_POD_SECONDS: Final = 5.0
"""The time for that search if one pod is explained."""
_MIN_ROUNDS: Final = 4
"""That search repeats greedy and replays its own plan, so it needs the time of this many greedy rounds."""


def pending_causes(
    solved: SolvedRound,
    better: Plan | None = None,
    *,
    is_summary: bool = False,
    deadline: Deadline | None = None,
) -> tuple[PendingCause, ...]:
    """Return the causes of a plan's unscheduled pods, most pods first.

    Parameters
    ----------
    better : Plan, optional
        A better plan of the same round. The additional pods that it places are reported as pending only
        because of the scheduling order, or of a right that kube-scheduler lacks. Neither applies to the plan
        of a user's scheduler.
    is_summary : bool
        Whether the causes are those of `explain`. They are then grouped by request, and may name the default
        limits even for kube-scheduler's plan, as they say what any plan would need.
    deadline : Deadline, optional
        It ends the retries of a large round. If it leaves time, a short search shows which further pods
        of an optimal plan the default limits hold back.
    """
    if not solved.plan.unschedulable:
        return ()
    state = solved.end.copy()
    nominate_waiting(solved.outcome, state)
    gained = {} if better is None or solved.plan.scheduler == "given" else _gain_causes(solved, better)
    pods = [i for i, _ in unscheduled_pods(solved.cluster, solved.outcome)]
    retry = Retry(state, deadline=deadline or NEVER)
    causes = root_causes(state, (i for i in pods if i not in gained), retry=retry)
    is_optimal = solved.plan.scheduler == "optimal"
    guarded = guard_causes(retry, causes, with_defaults=is_optimal or is_summary)
    may_search = is_optimal and any(causes[i].kind not in _ORDER_INDEPENDENT for i in causes.keys() - guarded)
    if may_search and deadline and (beyond := plan_beyond_limits(solved, deadline)):
        plan, limit = beyond
        causes |= {i: causes[i]._replace(fact=limit) for i in _gained(solved, plan) & causes.keys()}
    causes |= guarded
    causes = {i: causes.get(i) or gained.get(i, _ORDER_CAUSE) for i in pods}
    return tuple(_with_fragmentation(retry, each) for each in grouped(state, causes, by_request=is_summary))


def _with_fragmentation(retry: Retry, cause: PendingCause) -> PendingCause:
    """Add to a lack of free capacity the pods whose moves would end it."""
    if cause.details and cause.fact and cause.fact.rule in _SHORTAGES and cause.kind != "pinned":
        with suppress(BudgetSpentError):
            if moves := fragmentation(retry, retry.cluster.pod_index[cause.pods[0]]):
                details = cause.details.model_copy(update={"facts": (*cause.details.facts, moves)})
                return cause.model_copy(update={"details": details})
    return cause


def with_causes(solved: SolvedRound) -> Plan:
    """Return a round's plan with the causes of its unscheduled pods."""
    return solved.plan.model_copy(update={"pending_causes": pending_causes(solved)})


def cause_of_pod(cluster: Cluster, state: State, i: int) -> RootCause:
    """Return the cause of pod i at its turn. A search or a retry may show what a plan needs to place it."""
    retry = Retry(state)
    cause = root_cause(cluster, state, i, retry)
    guarded = guard_causes(retry, {i: cause}).get(i)
    return (
        _extra_right(cluster, i, guarded or cause)
        or guarded
        or guard_causes(retry, {i: cause}, with_defaults=True).get(i, cause)
    )


def _extra_right(cluster: Cluster, i: int, cause: RootCause) -> RootCause | None:
    """Return the extra right by which a short search places pod i."""
    if cause.kind in (*_ORDER_INDEPENDENT, "nodes") or not _may_use_extra_right(cluster, i, cause):
        return None
    deadline, snapshot = Deadline.after(_POD_SECONDS), cluster.snapshot
    with suppress(OutOfTime):
        watch = deadline.fraction(1 / (1 + _MIN_ROUNDS)).enforcing()
        greedy = solve_greedy_round(snapshot, watch=watch, like=cluster)
        if (seconds := deadline.remaining) > _MIN_ROUNDS * greedy.plan.stats.wall_seconds:
            best = solve_round(snapshot, SolveOptions(time_limit=seconds, workers=1), like=cluster)
            if best.plan.stats.interrupted:
                raise KeyboardInterrupt
            gain = _gain_causes(greedy, with_extra_rights(best)).get(i, _ORDER_CAUSE)
            return None if gain is _ORDER_CAUSE else gain
    return None


def _may_use_extra_right(cluster: Cluster, i: int, cause: RootCause) -> bool:
    """Whether a search is worthwhile. kube-scheduler itself preempts for a plain pod that lacks capacity."""
    info = cluster.pods[i]
    is_plain = not (info.has_rare_fields or cause.kind == "constraint" or cause.fact.rule == "devices")
    return not is_held(cluster) and any(
        other.terminating
        or (not is_plain and (other.priority < info.priority or queue_class_of(cluster, other.index)))
        for other in (cluster.pods[v] for v in cluster.bound)
    )


def _gain_causes(solved: SolvedRound, better: Plan) -> dict[int, RootCause]:
    """Return why only `better` places some pods. It may have used an extra right for a replica."""
    pods, index = solved.cluster.pods, solved.cluster.pod_index
    right_by_pod = {index[key]: entry.right for entry in better.extra_rights for key in entry.pods}
    gained = _gained(solved, better)
    unused: dict[int, list[str]] = defaultdict(list)
    for i in sorted(right_by_pod.keys() - gained):
        unused[pods[i].cls_ignoring_claims].append(right_by_pod[i])
    causes = {}
    for i in sorted(gained):
        of_replicas = unused[pods[i].cls_ignoring_claims]
        right = right_by_pod.get(i) or (of_replicas.pop() if of_replicas else None)
        causes[i] = RootCause("order", fact("extra-right", right=right)) if right else _ORDER_CAUSE
    return causes


def _gained(solved: SolvedRound, better: Plan) -> set[int]:
    """Return the pods that `better` places in addition, while only pods of lower priority wait instead.

    A pod that takes the place of an equivalent one does not count, and nor does a nominated pod, which
    kube-scheduler binds once its victims have ended.
    """
    pods, index = solved.cluster.pods, solved.cluster.pod_index
    before = {index[key] for key in solved.plan.placed()} | solved.outcome.waiting.keys()
    after = [index[key] for key in better.placed()]
    surplus = Counter(pods[i].cls_ignoring_claims for i in after)
    surplus.subtract(pods[i].cls_ignoring_claims for i in before)
    displaced = {pods[i].priority for i in before if surplus[pods[i].cls_ignoring_claims] < 0}
    gained = set()
    for i in after:
        info = pods[i]
        if (
            i not in before
            and surplus[info.cls_ignoring_claims] > 0
            and all(p < info.priority for p in displaced)
        ):
            surplus[info.cls_ignoring_claims] -= 1
            gained.add(i)
    return gained


def pending_summary(
    snapshot: Snapshot,
    options: SolveOptions,
    progress: ProgressCallback | None,
    watch: ProgressListener,
    with_fixes: WithFixes,
) -> PendingSummary:
    """Run kube-scheduler's algorithm, and return the causes of the pods that it leaves pending.

    The rest of the time limit is used to search for a better plan, which shows the pods that another order
    would place, and then for fixes.
    """
    timetable = Timetable(options.time_limit, is_timed=options.work_limit is None)
    greedy = solve_greedy_round(options.applied_to(snapshot), watch=watch, time_limit=options.time_limit)
    timetable.end_stage("greedy and its replay")
    plan, causes = greedy.plan, pending_causes(greedy, is_summary=True, deadline=timetable.end)
    harm = tuple(harm_notes(greedy, deadline=timetable.end))
    recorded = (*contradictions(snapshot, plan), *creation_failures(snapshot))
    selectors, starting = ineffective_selectors(greedy.cluster), _starting_pods(snapshot)
    is_quiet = not (plan.placed() or plan.unschedulable)
    broken = (
        broken_rules(greedy.cluster, timetable.end.reserving(plan.stats.wall_seconds)) if is_quiet else ()
    )
    # The summary is complete once it is known which further pods another order would place.
    complete = all(cause.kind in _ORDER_INDEPENDENT for cause in causes)
    interrupted = plan.stats.interrupted
    with timetable.charging(SEARCH_STAGE):
        is_crowded = greedy.cluster.n_nodes <= SMALL_NODES and len(greedy.cluster.pods) > _FEW_PODS
        search_end = timetable.end.fraction(_CROWDED_SHARE) if is_crowded else timetable.end
        seconds = _ORDER_SHARE * search_end.remaining
        if not complete and seconds > _MIN_ROUNDS * plan.stats.wall_seconds and not interrupted:
            # Preferences change no cause, so only the tiers of the levels are searched.
            levels = (k for k, tier in enumerate(plan.tiers, 1) if level_tier(tier.name))
            n_tiers = options.tiers or max(levels, default=None)
            search = replace(options, time_limit=seconds, outer_time_limit=options.time_limit, tiers=n_tiers)
            best = with_extra_rights(
                solve_round(snapshot, search, progress, watch=watch, like=greedy.cluster)
            )
            causes = pending_causes(greedy, best, is_summary=True, deadline=timetable.end)
            interrupted = best.stats.interrupted
            # That is known if every tier is proven, down to the last one that counts placed pods.
            placements = [k for k, tier in enumerate(best.tiers) if kind_of(tier.name) == "scheduled"]
            complete = all(tier.proven for tier in best.tiers[: max(placements, default=-1) + 1])
        causes = tuple(_with_preemption(greedy, cause) for cause in causes)
        if not interrupted:
            causes, interrupted = with_fixes(greedy, causes, options, timetable.end, search_end, watch)
    return PendingSummary(
        notes=(*harm, *timetable.notes("greedy", "finding the causes")),
        instance=plan.instance,
        pending=len(plan.placed()) + len(plan.unschedulable),
        scheduled=len(plan.placed()),
        evictions=len(plan.evictions),
        causes=causes,
        complete=complete,
        interrupted=interrupted,
        conditions=_conditions(snapshot, plan, causes),
        starting=starting,
        broken_rules=broken,
        observations=recorded,
        ineffective_selectors=selectors,
        victims=tuple(Victim(**dict(each)) for each in sorted(plan.evictions, key=lambda e: not e.violates)),
    )


def _with_preemption(greedy: SolvedRound, cause: PendingCause) -> PendingCause:
    """Add to a lack of free capacity why preemption does not help."""
    if cause.kind not in ("capacity", "pinned") or not (cause.details and cause.details.amounts):
        return cause
    if cause.details.nearest and cause.details.nearest.plugin != NODE_RESOURCES_FIT:
        return cause
    details = cause.details.model_copy(update={"preemption": no_preemption(greedy.end, cause.details)})
    return cause.model_copy(update={"details": details})


def _conditions(
    snapshot: Snapshot, plan: Plan, causes: Sequence[PendingCause]
) -> tuple[VerdictCondition, ...]:
    """Return those conditions of a plan that could change the summary."""
    if plan.placed():
        return plan.conditions
    if not causes:  # no further node makes a pod wait
        return tuple(each for each in plan.conditions if each not in gap_conditions(snapshot, "nodes"))
    pods = snapshot.pods_named(each.pod for each in plan.unschedulable)
    any_node_matters = any(cause.kind not in ("held", "rejected") for cause in causes)
    return relevant_conditions(snapshot, plan.conditions, pods, nodes_matter=any_node_matters)


def _starting_pods(snapshot: Snapshot) -> tuple[StartingPods, ...]:
    """Group the scheduled pods that have not started by their obstacle, most pods first."""
    startup, groups = Startup(snapshot), defaultdict(list)
    for pod in filter(has_not_started, snapshot.pods):
        groups[startup.obstacle(pod)].append(pod)
    return tuple(
        StartingPods(text=text, pods=tuple(pod.key for pod in pods), message=startup.message(pods[0]))
        for text, pods in sorted(groups.items(), key=lambda group: -len(group[1]))
    )
