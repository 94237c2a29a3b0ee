"""Quick trials of `suggest`, for rounds that are too large to solve again for each set of changes (*steps*).

Such a trial keeps the best plan of the unchanged round, and tries to *extend* it by the *subject*, the
pending pod or group in question. A success gives a replayed plan that places more pods than that plan. A
failure proves nothing.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations, islice
from typing import TYPE_CHECKING, Final

from ...diagnosis.why.pod_dependencies import with_group_members
from ...framework.build import build_cluster
from ...framework.cycle.runtime import framework_for
from ...framework.state.moves import bound_nodes
from ...models.eviction_limits import EvictionLimits
from ...models.inputs import step_costs
from ...models.inputs.changes import COPY_OF_NODE_PREFIX, AddNodes
from ...models.lifecycle.node_states import issues_of
from ...models.lifecycle.owners import renamed_pod
from ...outcomes.outcome import Outcome
from ...outcomes.replay import inadmissible, replay_moves
from ...solver.steering.run import Guide, SteeredRun
from ...solver.warm import start_from
from .change_sets import changed_fields
from .pod_steps import pods_with_profile
from .trial import StepTrial, TrialRunner

if TYPE_CHECKING:
    from collections.abc import Container, Iterator, Sequence

    from ...framework.index.cluster import Cluster
    from ...outcomes.outcome import SolvedRound
    from .step import Menu, Step, StepInputs


# The most sets of changes to the pod's own spec that are screened, and the most steps in one set.
_MAX_SCREENED_SETS: Final = 200
_MAX_STEPS: Final = 3
# Kinds of steps that help only through evictions, and kinds that change a pod group.
_KINDS_NEEDING_EVICTIONS: Final = (step_costs.PRIORITY, step_costs.BUDGET)
_GROUP_KINDS: Final = (step_costs.MIN_COUNT, step_costs.TOPOLOGY_WIDER, step_costs.TOPOLOGY_DROPPED)


def quick_trial(trials: TrialRunner, before: SolvedRound, steps: tuple[Step, ...]) -> StepTrial:
    """Try a set of steps by extending the plan `before`. A failure must not be used to rule out sets."""
    placed: dict[str, str] = {}
    if not trials.cutoff.expired and (changed := trials.changed_round(steps)):
        trials.rounds += 1
        changed = replace(changed, limits=EvictionLimits(evictions=0))  # no further victims
        moved = ({step.moved_pod} for step in steps if step.moved_pod)  # they are pending again
        cluster = build_cluster(changed, like=before.cluster)
        placed = _extended_plan(before, cluster, trials.inputs.subject.keys, *moved)
    return StepTrial(steps, frozenset(), placed, proven=False)


def _extended_plan(before: SolvedRound, cluster: Cluster, *wanted: Container[str]) -> dict[str, str]:
    """Carry a plan over to a cluster, and add a pod of each `wanted` set with kube-scheduler's cycles.

    Return the node of each placed pod, or nothing on failure.
    """
    plan = start_from(before, cluster) or Outcome()
    replay = replay_moves(cluster, plan.moves, plan.allocations)
    if replay.error:
        return {}
    run = SteeredRun(cluster, Guide({}))
    run.state, run.moves, run.placed = replay.end, list(plan.moves), bound_nodes(plan.moves)
    for keys in wanted:
        targets = [i for i in cluster.pending if cluster.pods[i].key in keys and i not in run.placed]
        run.complete(with_group_members(cluster, targets))
        if run.placed.keys().isdisjoint(targets):
            return {}
    plan = run.outcome()
    if replay_moves(cluster, plan.moves, plan.allocations).error or any(inadmissible(cluster, plan.moves)):
        return {}
    return {cluster.pods[i].key: cluster.node_names[n] for i, n in run.placed.items()} | before.plan.placed()


# -- choosing the sets to try --


def candidates(inputs: StepInputs, menu: Menu, before: SolvedRound) -> list[tuple[Step, ...]]:
    """Return the sets of steps that are worth a trial, in the order of their ranks.

    Steps that change only the subject's own spec are combined into small sets, which are kept if the changed
    pod fits after the best plan. Every other step is a set by itself. Steps that help only through evictions
    are omitted, because extending a plan never evicts.
    """
    if not (pods := pods_with_profile(inputs)):
        return []
    cluster = before.cluster
    # The subject's first pod represents it.
    allowed = framework_for(cluster, pods[0]).static_mask(pods[0])
    # A copy of a node that the pod may not use cannot help, unless the node has an issue. A step
    # names the node to copy in its `source`.
    useless_sources = {
        COPY_OF_NODE_PREFIX + node.name
        for n, node in enumerate(cluster.nodes)
        if not (allowed[n] or issues_of(node))
    }
    own_steps = [
        step
        for step in menu.steps
        if step.subject_only and not step.via_controller and step.kind not in _GROUP_KINDS
    ]
    others = [
        (step,)
        for step in menu.steps
        if step not in own_steps
        and step.kind not in _KINDS_NEEDING_EVICTIONS
        and not (isinstance(step.change, AddNodes) and step.change.source in useless_sources)
    ]
    sets = (steps for size in range(1, _MAX_STEPS + 1) for steps in combinations(own_steps, size))
    # The steps of one series relax the same rule by different amounts, so a set needs at most one of them.
    distinct = (steps for steps in sets if len({step.series for step in steps}) == len(steps))
    fitting = _sets_that_fit(inputs, pods[0], list(islice(distinct, _MAX_SCREENED_SETS)), before)
    return sorted([*fitting, *others], key=lambda steps: (inputs.rank(steps), len(steps)))


def _sets_that_fit(
    inputs: StepInputs, i: int, sets: Sequence[tuple[Step, ...]], before: SolvedRound
) -> Iterator[tuple[Step, ...]]:
    """Yield the sets of steps with which pod i passes the filters after the best plan.

    All sets are screened in one cluster, which has a changed copy of the pod for each set.
    """
    snapshot, pod = inputs.snapshot, before.cluster.pods[i].pod
    only_this_pod = replace(snapshot, pods=(pod,))
    copies = [
        renamed_pod(changed_fields(only_this_pod, steps).pods[0], f"{pod.name}~{k}")
        for k, steps in enumerate(sets)
    ]
    real_names = {**snapshot.real_names, **{copy.key: pod.name for copy in copies}}
    with_copies = replace(snapshot, pods=(*snapshot.pods, *copies), real_names=real_names)
    cluster = build_cluster(with_copies, like=before.cluster)
    plan = start_from(before, cluster) or Outcome()
    state = replay_moves(cluster, plan.moves, plan.allocations).end
    for steps, copy in zip(sets, copies, strict=True):
        j = cluster.pod_index[copy.key]
        if len(framework_for(cluster, j).bindable(state, j)):
            yield steps
