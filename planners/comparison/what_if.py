"""Compare a round before and after changes to its cluster, solving each with both schedulers."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...framework.build import build_cluster
from ...framework.rules.spread import fallen_back_constraints
from ...instances.parsing.objects import first_few
from ...instances.what_if.apply import apply_changes
from ...models.errors import KubestowError, is_interrupt
from ...models.inputs.changes import Outage, ZoneDown
from ...models.lifecycle.budget_status import with_recounted_budgets
from ...models.lifecycle.pod_factory import after_failed_attempt
from ...models.progress import ignore_progress
from ...models.results.what_if import (
    RecreatedPod,
    Round,
    TierValue,
    WhatIf,
    WhatIfPod,
    WhatIfScenario,
    WhatIfTier,
)
from ...models.tiers import importance
from ...simulation.node_pods import NodePods
from ...solver.api import SolveOptions, solve_both, solve_greedy_round
from ..assumptions import of_changes
from .rollouts import with_rollouts

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

    from ...models.inputs.changes import ChangedCluster
    from ...models.kubernetes.pod import Pod
    from ...models.plan import Plan, Tier
    from ...models.progress import ProgressListener
    from ...models.results.what_if import Fate
    from ...models.snapshot import Snapshot
    from ...solver.options import ProgressCallback


def what_if(
    snapshot: Snapshot,
    scenarios: Sequence[ChangedCluster],
    options: SolveOptions | None = None,
    progress: ProgressCallback | None = None,
    *,
    begin: Callable[[str], None] = lambda name: None,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
) -> WhatIf:
    """Solve a round, and solve it again after each set of changes.

    If the changes have no effect on the cluster, its plans are reused.

    Parameters
    ----------
    snapshot : Snapshot
    scenarios : sequence of ChangedCluster
        The cluster after each set of changes.
    options : SolveOptions, optional
        `time_limit` is for each round.
    progress, watch : callable, optional
        As for `api.solve`, of every round.
    begin : callable
        Called with the name of each round before it is solved; empty for the first.
    waited : float
        Seconds that it took to read the input.

    Returns
    -------
    WhatIf
        With fewer scenarios after Ctrl-C; before the first plan the interrupt is raised.

    Raises
    ------
    KubestowError
        If a round needs an unsupported feature.
    """
    begin("")
    before = _solved(snapshot, options, progress, watch, waited)
    results: list[WhatIfScenario] = []
    interrupted = _was_interrupted(before)
    try:
        for changed in scenarios:
            if interrupted:
                break
            begin(changed.change_set.name)
            scenario = _solve_scenario(snapshot, before, changed, options, progress, watch)
            results.append(scenario)
            interrupted = _was_interrupted(scenario.after)
    except BaseException as error:
        if not is_interrupt(error):
            raise
        interrupted = True
    return WhatIf(instance=snapshot.name, before=before, scenarios=tuple(results), interrupted=interrupted)


def _solve_scenario(
    snapshot: Snapshot,
    before: Round,
    changed: ChangedCluster,
    options: SolveOptions | None,
    progress: ProgressCallback | None,
    watch: ProgressListener,
) -> WhatIfScenario:
    """Solve the changed cluster, and compare it with `before`, the solved round of `snapshot`."""
    with_daemons, daemons = settled(snapshot, changed)
    changed, rollouts = with_rollouts(replace(changed, snapshot=with_daemons))
    cluster = changed.snapshot
    after = before if cluster == snapshot else _solved(cluster, options, progress, watch, waited=0.0)
    if with_fallbacks := _with_fallbacks(cluster, changed, after.optimal, after.greedy):
        after = _solved(with_fallbacks, options, progress, watch, waited=0.0)
    greedy_nodes = _final_nodes(cluster, after.greedy, changed.unreachable)
    outage_notes = _outage_notes(snapshot, changed, greedy_nodes, options)
    changed = replace(changed, notes=(*changed.notes, *outage_notes))
    scenario = _scenario(snapshot, changed, cluster, daemons, before, after)
    return scenario.model_copy(update={"rollouts": rollouts})


def _solved(
    snapshot: Snapshot,
    options: SolveOptions | None,
    progress: ProgressCallback | None,
    watch: ProgressListener,
    waited: float,
) -> Round:
    optimal, greedy = solve_both(snapshot, options, progress, watch=watch, waited=waited)
    return Round(optimal=optimal, greedy=greedy)


def _with_fallbacks(snapshot: Snapshot, changed: ChangedCluster, *plans: Plan) -> Snapshot | None:
    """Mark the new pods that stayed pending as having failed an attempt.

    Return None unless that activates the `fallbackCriteria` of some spread constraint.
    """
    unscheduled = {item.pod for plan in plans for item in plan.unschedulable}
    failed = unscheduled & {*changed.new_pods, *changed.recreated}
    if not failed or any(plan.stats.interrupted for plan in plans):
        return None
    tried = {pod.key: after_failed_attempt(pod) for pod in snapshot.pods if pod.key in failed}
    cluster = build_cluster(replace(snapshot, pods=tuple(tried.values())))
    if not any(fallen_back_constraints(cluster, i) for i in cluster.pending):
        return None
    return replace(snapshot, pods=tuple(tried.get(pod.key, pod) for pod in snapshot.pods))


def _outage_notes(
    snapshot: Snapshot,
    changed: ChangedCluster,
    final_nodes: Mapping[str, str | None],
    options: SolveOptions | None,
) -> Iterator[str]:
    """Yield a note if the outcome would differ had a lost zone's nodes stayed unreachable, not deleted."""
    changes = tuple(
        Outage(c.value, c.key) if isinstance(c, ZoneDown) else c for c in changed.change_set.changes
    )
    if changes == changed.change_set.changes:
        return
    try:
        other = apply_changes(snapshot, replace(changed.change_set, changes=changes))
    except KubestowError:  # a later change depends on the deletion
        return
    other, _ = with_rollouts(replace(other, snapshot=settled(snapshot, other)[0]))
    cluster = (options or SolveOptions()).applied_to(other.snapshot)
    plan = solve_greedy_round(cluster).plan
    if retried := _with_fallbacks(cluster, other, plan):
        plan = solve_greedy_round(retried).plan
    running_if_deleted, running_in_outage = (
        {pod for pod, node in each.items() if node}
        for each in (final_nodes, _final_nodes(cluster, plan, other.unreachable))
    )
    if affected := running_if_deleted ^ running_in_outage:
        yield (
            "this deletes the nodes; if they stay unreachable (--outage), kube-scheduler runs "
            f"{len(running_in_outage)} of the pods instead of {len(running_if_deleted)}, "
            f"which affects {first_few(sorted(affected))}"
        )


def _was_interrupted(solved: Round) -> bool:
    return solved.optimal.stats.interrupted or solved.greedy.stats.interrupted


# -- objects that controllers add --


def settled(before: Snapshot, changed: ChangedCluster) -> tuple[Snapshot, tuple[str, ...]]:
    """Return a changed cluster with the DaemonSets' pods of its new nodes, and recounted PDBs.

    Returns
    -------
    snapshot : Snapshot
    daemons : tuple of str
        The new pods of DaemonSets, by key.
    """
    snapshot = changed.snapshot
    nodes = {node.name: node for node in snapshot.nodes}
    daemons: list[Pod] = []
    if changed.new_nodes:
        pods = NodePods(before, snapshot)
        daemons = [
            pod for name in changed.new_nodes for pod in pods.of(nodes[name], changed.peers.get(name, ()))
        ]
        snapshot = replace(snapshot, pods=(*snapshot.pods, *daemons))
    return with_recounted_budgets(before, snapshot), tuple(pod.key for pod in daemons)


# -- comparison --


def _scenario(
    snapshot: Snapshot,
    changed: ChangedCluster,
    cluster: Snapshot,
    daemons: tuple[str, ...],
    before: Round,
    after: Round,
) -> WhatIfScenario:
    tiers = _tiers(before, after)
    return WhatIfScenario(
        name=changed.change_set.name,
        title=changed.change_set.title,
        changes=changed.change_set.document(),
        new_nodes=changed.new_nodes,
        lost_nodes=changed.lost_nodes,
        made_again=tuple(RecreatedPod(pod=pod, node=node) for pod, node in changed.recreated.items()),
        lost=changed.lost,
        removed=changed.removed,
        new_pods=changed.new_pods,
        daemons=daemons,
        notes=changed.notes,
        assumptions=tuple(of_changes(snapshot, changed)),
        after=after,
        tiers=tiers,
        first_difference=next((tier.name for tier in tiers if _differs(tier)), None),
        pods=tuple(_pods((snapshot, before.optimal), (cluster, after.optimal), changed, {*daemons})),
        greedy_pods=tuple(_pods((snapshot, before.greedy), (cluster, after.greedy), changed, {*daemons})),
    )


def _tiers(before: Round, after: Round) -> tuple[WhatIfTier, ...]:
    """Pair the tiers of two rounds, the most important first."""
    old, new = _by_name(before), _by_name(after)
    senses = {tier.name: tier.sense for tier in (*after.optimal.tiers, *before.optimal.tiers)}
    return tuple(
        WhatIfTier(name=name, sense=senses[name], before=old.get(name), after=new.get(name))
        for name in sorted(senses, key=importance)
    )


def _by_name(solved: Round) -> dict[str, TierValue]:
    greedy: Mapping[str, Tier] = {tier.name: tier for tier in solved.greedy.tiers}
    return {
        tier.name: TierValue(
            optimal=tier.value, bound=tier.bound, proven=tier.proven, greedy=greedy[tier.name].value
        )
        for tier in solved.optimal.tiers
    }


def _differs(tier: WhatIfTier) -> bool:
    """Whether the optima of a tier differ; a tier that one round lacks counts as 0 there."""
    before, after = (0 if value is None else value.optimal for value in (tier.before, tier.after))
    return before != after


def _pods(
    before: tuple[Snapshot, Plan], after: tuple[Snapshot, Plan], changed: ChangedCluster, daemons: set[str]
) -> Iterator[WhatIfPod]:
    """Yield the pods whose outcome changed, by name; new daemons are reported elsewhere."""
    old, new = _final_nodes(*before), _final_nodes(*after, changed.unreachable)
    evicted_before, evicted_after = ({item.pod for item in plan.evictions} for _, plan in (before, after))
    lost, removed, created = {*changed.lost}, {*changed.removed}, {*changed.new_pods}
    for pod in sorted((old.keys() | new.keys()) - daemons):
        old_node, new_node = old.get(pod), new.get(pod)
        change: Fate | None
        if pod in lost or (pod in removed and pod not in new):
            change = "lost" if pod in lost else "removed"
        elif pod in created:
            change = "comes" if new_node is not None else "queues"
        elif (pod in evicted_before) != (pod in evicted_after) and pod not in changed.recreated:
            change = "evicted" if pod in evicted_after else "spared"
        else:
            change = _change(old_node, new_node)
        if change is not None:
            yield WhatIfPod(pod=pod, before=old_node, after=new_node, change=change)


def _change(before: str | None, after: str | None) -> Fate | None:
    if before == after:
        return None
    if before is None:
        return "starts"
    return "waits" if after is None else "moves"


def _final_nodes(snapshot: Snapshot, plan: Plan, unreachable: Collection[str] = ()) -> dict[str, str | None]:
    """Return each pod's final node; None if it has none."""
    placed, evicted = plan.placed(), {item.pod for item in plan.evictions}
    final_nodes = {
        pod.key: None if pod.key in evicted else pod.spec.node_name or placed.get(pod.key)
        for pod in snapshot.pods
        if not pod.is_terminal
    }

    down = set(unreachable)
    return {pod: None if node in down else node for pod, node in final_nodes.items()}
