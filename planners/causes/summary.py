"""Group a plan's unscheduled pods by root cause, and find those that another order would place."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ...models.lifecycle.startup import has_not_started, startup_obstacle
from ...models.pending import PendingCause, PendingSummary, StartingPods
from ...solver.api import solve_greedy_round, solve_round
from ...solver.lateness import clearly_exceeds, sufficient_limit
from ...solver.plans.document import nominate_waiting, unscheduled_pods
from .grouping import grouped, root_causes
from .root_cause import RootCause

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...models.plan import Plan
    from ...models.progress import ProgressListener
    from ...models.snapshot import Snapshot
    from ...solver.options import ProgressCallback, SolveOptions
    from ...solver.plans.outcome import SolvedRound

# The kinds of causes that no other scheduling order can remove.
_ORDER_INDEPENDENT: Final = ("held", "rejected", "size")
_ORDER_CAUSE: Final = RootCause("order", "fit, but not in kube-scheduler's order")


def pending_causes(solved: SolvedRound, better: Plan | None = None) -> tuple[PendingCause, ...]:
    """Return the causes of a plan's unscheduled pods, most pods first.

    Parameters
    ----------
    better : Plan, optional
        A better plan of the same round. The additional pods that it places are reported as pending only
        because of the scheduling order.
    """
    if not solved.plan.unschedulable:
        return ()
    cluster, state = solved.cluster, solved.end.copy()
    nominate_waiting(solved.outcome, state)
    gained = set() if better is None else _gained(cluster, solved.plan, better)
    keys = {i: cluster.pods[i].key for i, _ in unscheduled_pods(cluster, solved.outcome)}
    causes = root_causes(state, (i for i, key in keys.items() if key not in gained))
    return grouped({key: causes.get(i, _ORDER_CAUSE) for i, key in keys.items()})


def with_causes(solved: SolvedRound) -> Plan:
    """Return a round's plan with the causes of its unscheduled pods."""
    return solved.plan.model_copy(update={"pending_causes": pending_causes(solved)})


def _gained(cluster: Cluster, plan: Plan, better: Plan) -> set[str]:
    """Return the pods that `better` places in addition to `plan`.

    Only the net gain at each priority and in each class counts, not a pod that takes another's place.
    """
    before, after = plan.placed(), better.placed()
    infos = {key: cluster.pods[cluster.pod_index[key]] for key in (*before, *after)}
    by_priority = Counter(infos[key].priority for key in after)
    by_priority.subtract(infos[key].priority for key in before)
    by_class = Counter(infos[key].cls for key in after)
    by_class.subtract(infos[key].cls for key in before)
    gained = set()
    for key in after:
        info = infos[key]
        if key not in before and by_priority[info.priority] > 0 and by_class[info.cls] > 0:
            by_priority[info.priority] -= 1
            by_class[info.cls] -= 1
            gained.add(key)
    return gained


def pending_summary(
    snapshot: Snapshot, options: SolveOptions, progress: ProgressCallback | None, watch: ProgressListener
) -> PendingSummary:
    """Run kube-scheduler's algorithm, and return the causes of the pods that it leaves pending.

    The rest of the time limit is used to search for a better plan, which shows the pods that another order
    would place.
    """
    time_limit = options.time_limit
    greedy = solve_greedy_round(options.applied_to(snapshot), watch=watch, time_limit=time_limit)
    plan, causes = greedy.plan, pending_causes(greedy)
    # The summary is complete once it is known which further pods another order would place.
    complete = all(cause.kind in _ORDER_INDEPENDENT for cause in causes)
    interrupted = plan.stats.interrupted
    seconds = options.time_limit - plan.stats.wall_seconds
    # The search starts by running greedy again, so it needs at least that much time.
    if not complete and seconds > plan.stats.wall_seconds and not interrupted:
        options = replace(options, time_limit=seconds)
        best = solve_round(snapshot, options, progress, watch=watch, like=greedy.cluster).plan
        causes, interrupted = pending_causes(greedy, best), best.stats.interrupted
        # That is known if every tier is proven, down to the last one that counts placed pods.
        placements = [k for k, tier in enumerate(best.tiers) if tier.name.startswith("scheduled[")]
        complete = all(tier.proven for tier in best.tiers[: max(placements, default=-1) + 1])
    notes: tuple[str, ...] = ()
    if clearly_exceeds(greedy_seconds := plan.stats.wall_seconds, time_limit):
        notes = (
            f"the time limit of {time_limit:g} s was exceeded: kube-scheduler's algorithm and its replay "
            f"always finish, and took {greedy_seconds:.1f} s; "
            f"raise the limit to {sufficient_limit(greedy_seconds)} s",
        )
    return PendingSummary(
        notes=notes,
        instance=plan.instance,
        pending=len(plan.placed()) + len(plan.unschedulable),
        scheduled=len(plan.placed()),
        evictions=len(plan.evictions),
        causes=causes,
        complete=complete,
        interrupted=interrupted,
        conditions=plan.conditions,
        starting=_starting_pods(snapshot),
    )


def _starting_pods(snapshot: Snapshot) -> tuple[StartingPods, ...]:
    """Group the scheduled pods that have not started by their obstacle, most pods first."""
    nodes = {node.name: node for node in snapshot.nodes}
    pods_by_obstacle: dict[str, list[str]] = defaultdict(list)
    for pod in filter(has_not_started, snapshot.pods):
        pods_by_obstacle[startup_obstacle(pod, nodes.get(pod.spec.node_name or ""))].append(pod.key)
    groups = (StartingPods(text=text, pods=tuple(pods)) for text, pods in pods_by_obstacle.items())
    return tuple(sorted(groups, key=lambda group: -len(group.pods)))
