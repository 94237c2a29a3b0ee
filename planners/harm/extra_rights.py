"""Find the placements of a plan that rely on a preemption which kube-scheduler does not make.

The evictions that it would not make are taken out of the plan, and the rest is passed through the filters.
A pod *relies* on a right if it then no longer fits its node, or if its gang no longer starts.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from ...framework.definitions import rights
from ...framework.planning.measures.group_rules import broken_groups
from ...framework.planning.rights.needed_victims import needless_victims
from ...framework.planning.rights.obstacles import free_devices
from ...framework.rules.queue_preemption import queue_class_of
from ...framework.rules.rights import is_held, reach_of
from ...framework.state.moves import Bind, Deallocate
from ...framework.state.state import NO_ALLOCATIONS, State
from ...models.plan import ExtraRight
from ...solver.plans.apply import apply_move, deallocate, fits

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ...framework.index.cluster import Cluster
    from ...models.plan import Plan
    from ...solver.plans.outcome import Outcome, SolvedRound


def with_extra_rights(solved: SolvedRound, plan: Plan | None = None) -> Plan:
    """Return a round's plan, or a later version of it, with its `extra_rights`."""
    cluster = solved.cluster
    pods_by_key: dict[tuple[str, int], list[str]] = defaultdict(list)
    for i, right in relying_pods(cluster, solved.outcome).items():
        pods_by_key[right.name, cluster.pods[i].priority].append(cluster.pods[i].key)
    entries = (
        ExtraRight(right=name, priority=priority, pods=tuple(sorted(pods)))
        for (name, priority), pods in sorted(pods_by_key.items(), key=lambda item: (-item[0][1], item[0][0]))
    )
    return (plan or solved.plan).model_copy(update={"extra_rights": tuple(entries)})


def relying_pods(cluster: Cluster, outcome: Outcome) -> dict[int, rights.Right]:
    """Return the right on which each such pod of an admissible plan relies."""
    relying: dict[int, rights.Right] = {}
    if is_held(cluster) or not outcome.admissible:
        return relying
    placed, victims = dict(outcome.placed), set(outcome.victims)
    while spared := {v for each in needless_victims(cluster, placed, victims) for v in each.victims}:
        victims -= spared
        rejected = _rejected(cluster, outcome, placed, victims)
        relying |= {i: right for i, right in rejected.items() if right is not None}
        placed = {i: node for i, node in placed.items() if i not in rejected}
        for group in broken_groups(cluster, placed, victims):
            right = next((relying[i] for i in group.members if i in relying), None)
            for i in group.members:
                if placed.pop(i, None) is not None and right is not None:
                    relying[i] = right
    return relying


def _rejected(
    cluster: Cluster, outcome: Outcome, placed: Collection[int], victims: Collection[int]
) -> dict[int, rights.Right | None]:
    """Apply some of a plan's steps. Return the pods that do not fit, each with the right that it lacks."""
    spared_on: dict[int, list[int]] = defaultdict(list)
    for v in outcome.victims.keys() - victims:
        spared_on[cluster.pods[v].initial_node].append(v)
    state, rejected = State.initial(cluster), {}
    for move in outcome.moves:
        if isinstance(move, Deallocate):
            deallocate(cluster, state, [move.claim])
        elif not isinstance(move, Bind):
            if move.pod in victims:
                apply_move(cluster, state, move)
        elif move.pod in placed:
            choices = (outcome.allocations, NO_ALLOCATIONS) if outcome.allocations else (NO_ALLOCATIONS,)
            chosen = next((each for each in choices if fits(cluster, state, move.pod, move.node, each)), None)
            if chosen is None:
                rejected[move.pod] = _right_of(state, move, spared_on.get(move.node, ()), spared_on.values())
            else:
                apply_move(cluster, state, move, chosen)
    return rejected


def _right_of(
    state: State, move: Bind, spared_here: Collection[int], spared: Iterable[Collection[int]]
) -> rights.Right | None:
    cluster = state.cluster
    if (right := reach_of(cluster, move.pod).right) is not None:
        return right
    if free_devices(state, move.pod, move.node) is None:
        return rights.FOR_DEVICE
    priority = cluster.pods[move.pod].priority
    if any(cluster.pods[v].terminating and cluster.pods[v].priority >= priority for v in spared_here):
        return rights.OF_TERMINATING
    if cluster.pods[move.pod].pod.spec.queueing and any(
        queue_class_of(cluster, v) for on in spared for v in on
    ):
        return rights.BY_QUEUE
    return rights.BEYOND_NEED if spared_here else None
