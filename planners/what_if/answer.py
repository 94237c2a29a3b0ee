"""Compare a round before and after changes to its cluster, solving each with both schedulers.

A *scenario* is one set of changes. `what_if` solves the unchanged round once. For each scenario it then adds
the pods that controllers would create (`with_daemons_and_budgets`, `with_rollouts`), solves that round, and
compares the two tier by tier and pod by pod. The *tiers* are the terms of the lexicographic objective, and
*greedy* is kube-scheduler's algorithm.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from ...comparison.first_attempt import after_first_attempt, after_timeout
from ...comparison.harm.extra_rights import with_extra_rights
from ...comparison.harm.notes import harm_notes
from ...diagnosis.causes.summary import with_causes
from ...instances.node_pods import NewNodePodFactory
from ...instances.what_if.apply import apply_changes
from ...models.errors import KubestowError, is_interrupt
from ...models.inputs.changes import Outage, ZoneDown
from ...models.lifecycle.budget_status import with_recounted_budgets
from ...models.lifecycle.daemons import belongs_to_node
from ...models.lifecycle.quotas import with_uncharged_pods
from ...models.notes import first_few
from ...models.plan_model import VerdictCondition
from ...models.results.what_if import (
    RecreatedPod,
    Round,
    TierValue,
    WhatIf,
    WhatIfPod,
    WhatIfScenario,
    WhatIfTier,
)
from ...models.tiers import importance, in_order
from ...outcomes.assumptions import of_changes, ordinal_conditions, template_conditions
from ...outcomes.node_conditions import target_conditions
from ...runtime.checkpoints import with_checkpoints
from ...runtime.deadline import NEVER, Deadline
from ...runtime.progress import ignore_progress
from ...solver.api import solve_both_rounds, solve_greedy_round
from ...solver.options import SolveOptions
from .rollouts import with_rollouts

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

    from ...models.inputs.changes import ChangedCluster
    from ...models.kubernetes.node import Node
    from ...models.kubernetes.pod import Pod
    from ...models.plan import Plan, Tier
    from ...models.results.what_if import Fate
    from ...models.snapshot import Snapshot
    from ...runtime.progress import ProgressListener
    from ...solver.options import ProgressCallback

# The effect of a scenario on one pod (its `Fate`). The strings are part of the JSON output.
_NOW_PLACED: Final = "starts"
_NOW_PENDING: Final = "waits"
_ON_ANOTHER_NODE: Final = "moves"
_NOW_EVICTED: Final = "evicted"
_NO_LONGER_EVICTED: Final = "spared"
_NEW_AND_PLACED: Final = "comes"
_NEW_AND_PENDING: Final = "queues"
_LOST_WITHOUT_REPLACEMENT: Final = "lost"
_NO_LONGER_NEEDED: Final = "removed"


class _Solved(NamedTuple):
    """Both plans of a round, and the notes on their harm."""

    round_: Round
    harm: tuple[str, ...]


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
        After Ctrl-C, it has the scenarios finished so far. If the unchanged round has no plan yet, the
        interrupt is raised instead.

    Raises
    ------
    KubestowError
        If a round needs an unsupported feature.
    """
    begin("")
    before = _solve_both(snapshot, options, progress, watch, waited)
    results: list[WhatIfScenario] = []
    interrupted = _was_interrupted(before.round_)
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
    conditions = template_conditions(snapshot, {item.pod for each in results for item in each.made_again})
    for each, changed in zip(results, scenarios, strict=False):
        recreated = {item.pod for item in each.made_again}
        targets = [(pod, node) for pod, node in each.after.optimal.placed().items() if pod in recreated]
        conditions += target_conditions(replace(snapshot, nodes=_all_nodes(snapshot, changed)), targets)
    at_risk = dict.fromkeys(item.workload for each in results for item in each.rollouts if item.risk)
    conditions += tuple(
        VerdictCondition(cause=f"the rollout of {name} may hang on a ReadWriteOnce volume", pods=())
        for name in at_risk
    )
    return WhatIf(
        instance=snapshot.name,
        before=before.round_,
        scenarios=tuple(results),
        interrupted=interrupted,
        conditions=conditions,
    )


def _all_nodes(snapshot: Snapshot, changed: ChangedCluster) -> tuple[Node, ...]:
    """Return the nodes after a change, and those that it removes."""
    return tuple({node.name: node for node in (*snapshot.nodes, *changed.snapshot.nodes)}.values())


def _solve_scenario(
    snapshot: Snapshot,
    solved_before: _Solved,
    changed: ChangedCluster,
    options: SolveOptions | None,
    progress: ProgressCallback | None,
    watch: ProgressListener,
) -> WhatIfScenario:
    """Solve the changed cluster, and compare it with the solved round of `snapshot`."""
    with_daemons, daemons = with_daemons_and_budgets(snapshot, changed)
    changed, rollouts = with_rollouts(replace(changed, snapshot=with_daemons))
    snapshot_after, before = after_first_attempt(changed.snapshot), solved_before.round_
    after, harm = (
        solved_before
        if snapshot_after == snapshot
        else _solve_both(snapshot_after, options, progress, watch, waited=0.0)
    )
    if with_fallbacks := _with_fallbacks(snapshot_after, changed, after.optimal, after.greedy):
        after, harm = _solve_both(with_fallbacks, options, progress, watch, waited=0.0)
    if conditions := tuple(ordinal_conditions(changed, after.optimal)):
        optimal = after.optimal.model_copy(update={"conditions": after.optimal.conditions + conditions})
        after = Round(optimal=optimal, greedy=after.greedy)
    greedy_nodes = _final_nodes(snapshot_after, after.greedy, changed.unreachable)
    outage_notes = _outage_notes(snapshot, changed, greedy_nodes, options)
    changed = replace(
        changed,
        notes=(*changed.notes, *outage_notes, *harm),
    )
    scenario = _scenario_result(snapshot, changed, snapshot_after, daemons, before, after)
    return scenario.model_copy(update={"rollouts": rollouts})


def _solve_both(
    snapshot: Snapshot,
    options: SolveOptions | None,
    progress: ProgressCallback | None,
    watch: ProgressListener,
    waited: float,
) -> _Solved:
    options = options or SolveOptions()
    deadline = NEVER if options.work_limit else Deadline.after(options.time_limit)
    optimal, greedy = solve_both_rounds(snapshot, options, progress, watch=watch, waited=waited)
    round_ = Round(optimal=with_extra_rights(optimal, with_causes(optimal)), greedy=with_causes(greedy))
    return _Solved(round_, tuple(harm_notes(optimal, greedy, deadline=deadline)))


def _with_fallbacks(
    snapshot: Snapshot, changed: ChangedCluster, optimal: Plan, greedy: Plan
) -> Snapshot | None:
    """Return the snapshot after a timeout of each new or recreated pod that stayed pending.

    A spread constraint with `fallbackCriteria` may then be soft, so the caller must solve again.
    Return None if no constraint becomes soft.
    """
    left_by_greedy = {item.pod for item in greedy.unschedulable}
    unscheduled = left_by_greedy.union(item.pod for item in optimal.unschedulable)
    failed = unscheduled & {*changed.new_pods, *changed.recreated}
    if not failed or optimal.stats.interrupted or greedy.stats.interrupted:
        return None
    return after_timeout(snapshot, failed, left_by_greedy)


def _outage_notes(
    snapshot: Snapshot,
    changed: ChangedCluster,
    final_nodes: Mapping[str, str | None],
    options: SolveOptions | None,
) -> Iterator[str]:
    """Yield a note if greedy's outcome depends on how the loss of a zone is modelled.

    `ZoneDown` deletes the zone's nodes, whereas an `Outage` leaves them in the cluster as unreachable. This
    runs the scenario again with outages. `final_nodes` is greedy's outcome with the nodes deleted.
    """
    changes = tuple(
        Outage(c.value, c.key) if isinstance(c, ZoneDown) else c for c in changed.change_set.changes
    )
    if changes == changed.change_set.changes:
        return
    try:
        outage = apply_changes(snapshot, replace(changed.change_set, changes=changes))
    except KubestowError:  # a later change depends on the deletion
        return
    with_daemons, _ = with_daemons_and_budgets(snapshot, outage)
    outage, _ = with_rollouts(replace(outage, snapshot=with_daemons))
    cluster = (options or SolveOptions()).applied_to(after_first_attempt(outage.snapshot))
    plan = solve_greedy_round(cluster).plan
    if with_fallbacks := _with_fallbacks(cluster, outage, plan, plan):
        plan = solve_greedy_round(with_fallbacks).plan
    running_if_deleted = {pod for pod, node in final_nodes.items() if node}
    running_in_outage = {pod for pod, node in _final_nodes(cluster, plan, outage.unreachable).items() if node}
    if affected := running_if_deleted ^ running_in_outage:
        yield (
            "this deletes the nodes; if they stay unreachable (--outage), kube-scheduler runs "
            f"{len(running_in_outage)} of the pods instead of {len(running_if_deleted)}, "
            f"which affects {first_few(sorted(affected))}"
        )


def _was_interrupted(solved: Round) -> bool:
    return solved.optimal.stats.interrupted or solved.greedy.stats.interrupted


# -- objects that controllers add --


def with_daemons_and_budgets(before: Snapshot, changed: ChangedCluster) -> tuple[Snapshot, tuple[str, ...]]:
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
        pods = NewNodePodFactory(before, snapshot)
        daemons = [
            pod
            for name in changed.new_nodes
            for pod in with_checkpoints(pods.of(nodes[name], changed.peers.get(name, ())))
        ]
        snapshot = with_uncharged_pods(snapshot, daemons)
    return with_recounted_budgets(before, snapshot), tuple(pod.key for pod in daemons)


# -- comparison --


def _scenario_result(
    snapshot: Snapshot,
    changed: ChangedCluster,
    cluster: Snapshot,
    daemons: tuple[str, ...],
    before: Round,
    after: Round,
) -> WhatIfScenario:
    """Compare `before`, the solved round of `snapshot`, with `after`, that of the changed `cluster`."""
    tiers = _paired_tiers(before, after)

    def changed_pods(plan_before: Plan, plan_after: Plan) -> tuple[WhatIfPod, ...]:
        return tuple(_changed_pods(snapshot, plan_before, cluster, plan_after, changed, set(daemons)))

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
        first_difference=next((tier.name for tier in tiers if _optima_differ(tier)), None),
        pods=changed_pods(before.optimal, after.optimal),
        greedy_pods=changed_pods(before.greedy, after.greedy),
    )


def _paired_tiers(before: Round, after: Round) -> tuple[WhatIfTier, ...]:
    """Pair the tiers of two rounds, the most important first."""
    old, new = _tier_values(before), _tier_values(after)
    senses = {tier.name: tier.sense for tier in (*after.optimal.tiers, *before.optimal.tiers)}
    return tuple(
        WhatIfTier(name=name, sense=senses[name], before=old.get(name), after=new.get(name))
        for name in in_order(sorted(senses, key=importance))
    )


def _tier_values(solved: Round) -> dict[str, TierValue]:
    """Return both schedulers' values of each tier, by the tier's name."""
    greedy: Mapping[str, Tier] = {tier.name: tier for tier in solved.greedy.tiers}
    return {
        tier.name: TierValue(
            optimal=tier.value,
            bound=tier.bound,
            proven=tier.proven,
            proof=tier.proof,
            checked=tier.checked,
            greedy=greedy[tier.name].value,
        )
        for tier in solved.optimal.tiers
    }


def _optima_differ(tier: WhatIfTier) -> bool:
    """Whether the optima of a tier differ; a tier that one round lacks counts as 0 there."""
    before, after = (0 if value is None else value.optimal for value in (tier.before, tier.after))
    return before != after


def _changed_pods(
    snapshot_before: Snapshot,
    plan_before: Plan,
    snapshot_after: Snapshot,
    plan_after: Plan,
    changed: ChangedCluster,
    new_daemons: set[str],
) -> Iterator[WhatIfPod]:
    """Yield the pods whose outcome differs between two plans, sorted by key, except `new_daemons`."""
    nodes_before = _final_nodes(snapshot_before, plan_before)
    nodes_after = _final_nodes(snapshot_after, plan_after, changed.unreachable)
    evicted_before = {item.pod for item in plan_before.evictions}
    evicted_after = {item.pod for item in plan_after.evictions}
    lost, removed, created = set(changed.lost), set(changed.removed), set(changed.new_pods)
    unreachable = set(changed.unreachable)
    stuck = {item.key: item for item in snapshot_after.pods if item.spec.node_name in unreachable}
    still_bound = {key for key, item in stuck.items() if belongs_to_node(item)}
    for pod in sorted((nodes_before.keys() | nodes_after.keys()) - new_daemons - still_bound):
        old_node, new_node = nodes_before.get(pod), nodes_after.get(pod)
        fate: Fate
        if pod in lost:
            fate = _LOST_WITHOUT_REPLACEMENT
        elif pod in removed and pod not in nodes_after:
            fate = _NO_LONGER_NEEDED
        elif pod in created:
            fate = _NEW_AND_PENDING if new_node is None else _NEW_AND_PLACED
        elif (pod in evicted_before) != (pod in evicted_after) and pod not in changed.recreated:
            fate = _NOW_EVICTED if pod in evicted_after else _NO_LONGER_EVICTED
        elif old_node == new_node:
            continue
        elif old_node is None:
            fate = _NOW_PLACED
        elif new_node is None:
            fate = _NOW_PENDING
        else:
            fate = _ON_ANOTHER_NODE
        stuck_on = stuck[pod].spec.node_name if pod in stuck else None
        yield WhatIfPod(pod=pod, before=old_node, after=new_node, change=fate, stuck_on=stuck_on)


def _final_nodes(snapshot: Snapshot, plan: Plan, unreachable: Collection[str] = ()) -> dict[str, str | None]:
    """Return each pod's node after a plan; None if the pod is pending, evicted or on an unreachable node."""
    placed, evicted = plan.placed(), {item.pod for item in plan.evictions}
    final_nodes = {
        pod.key: None if pod.key in evicted else pod.spec.node_name or placed.get(pod.key)
        for pod in snapshot.pods
        if not pod.is_terminal
    }
    unreachable_nodes = set(unreachable)
    return {pod: None if node in unreachable_nodes else node for pod, node in final_nodes.items()}
