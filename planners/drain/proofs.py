"""Prove that no order of steps completes a drain: by counting, with the solver, or by exhaustive search.

In a rolling drain, some node is the first to be uncordoned again. Until then, only pods on cordoned nodes
move, and leaving a cordoned node frees no usable capacity. The node's pods that fit nowhere else must thus
all be unavailable at once. If PodDisruptionBudgets forbid that for every node, no order exists.

All three proofs assume that pods leave only the drained nodes. They are skipped if `task.restarts_groups`:
an eviction then makes a controller delete the pod's whole group, which frees capacity on other nodes too.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, NamedTuple

from ...framework.rules.eviction_budgets import budgets_charged_for, possible_gains
from ...framework.rules.groups import group_of
from ...framework.rules.spread import hard_constraints
from ...models.lifecycle.eviction import disruptions_allowed
from ...models.results.drain import Obstacle
from ...outcomes.depth_first import Verdict
from ..moves.obstacles import closed_budgets, find_shortage, unmovable
from .every_order import EveryOrder

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ...framework.state.moves import Change
    from ...framework.state.state import State
    from ..moves.task import DrainTask
    from .rounds import DrainSolver

    Proof = Callable[[State, tuple[int, ...], "PlacementNeed"], Obstacle | None]
    """Proves that some nodes cannot be emptied first, because too few of their pods fit elsewhere."""


class PlacementNeed(NamedTuple):
    """A requirement that at least `number` of `pods` fit on other nodes.

    If a PDB is the reason, `budget` is its key: of 5 pods whose PDB allows 2 disruptions, 3 must fit.
    """

    pods: list[int]
    number: int
    budget: str | None = None


def certain_obstacles(task: DrainTask) -> tuple[Obstacle, ...]:
    """Return the obstacles that counting alone proves: unmovable pods, budgets, total capacity."""
    move_cluster = task.move_cluster
    obstacles: list[Obstacle] = []
    if not task.options.leave_unmovable:
        obstacles += unmovable(move_cluster, task.nodes)
    # A PDB may still block a pod after an option has made it movable.
    blocking = [move_cluster.cluster.pod_index[key] for each in obstacles for key in each.pods]
    obstacles += closed_budgets(move_cluster, [*task.pods, *blocking])

    def prove_by_counting(state: State, nodes: tuple[int, ...], need: PlacementNeed) -> Obstacle | None:
        uncordoned = move_cluster.nodes_except((*nodes, *task.initially_cordoned))
        overflow = find_shortage(move_cluster, state, need.pods, need.number, uncordoned)
        if overflow is None:
            return None
        pods, shortage = overflow
        subset = PlacementNeed(pods, min(need.number, len(pods)), need.budget)
        return _capacity_obstacle(task, nodes, subset).model_copy(update={"shortage": shortage})

    if not task.restarts_groups:
        obstacles += _for_every_first_node(task, prove_by_counting)
    return tuple(obstacles)


def searched_obstacles(task: DrainTask, solver: DrainSolver) -> tuple[Obstacle, ...]:
    """Return the capacity obstacles that the solver proves, if any."""

    def search(state: State, nodes: tuple[int, ...], need: PlacementNeed) -> Obstacle | None:
        # The nodes' other pods may leave first, so they must not repel the replacements.
        state = state.copy()
        for i in {i for n in nodes for i in task.movable_on(state, n)}.difference(need.pods):
            state.remove(i)
        upper_bound = solver.max_placeable(task, state, need.pods, {*nodes, *task.initially_cordoned})
        return (
            _capacity_obstacle(task, nodes, need).model_copy(update={"fit": upper_bound})
            if upper_bound < need.number
            else None
        )

    return () if task.restarts_groups else tuple(_for_every_first_node(task, search))


def search_all_orders(task: DrainTask) -> tuple[tuple[Change, ...] | None, tuple[Obstacle, ...]]:
    """Search all orders of a small drain; return a valid one, or the obstacle that none exists."""
    if task.restarts_groups:
        return None, ()
    result = EveryOrder(task).run()
    if result.verdict is Verdict.FOUND:
        return result.moves, ()
    is_incomplete = _terminating_pods_may_help(task) or _slow_evictions_may_help(task)
    if result.verdict is Verdict.LIMIT_REACHED or is_incomplete:
        return None, ()
    pods = task.move_cluster.cluster.pods
    return None, (
        Obstacle(
            kind="order",
            pods=tuple(pods[i].key for i in task.pods),
            nodes=tuple(map(task.name, task.nodes)),
        ),
    )


def _terminating_pods_may_help(task: DrainTask) -> bool:
    """Whether a valid order might need a pod that is terminating in the input to still be present.

    The exhaustive search starts after those pods have left. Such a pod uses capacity, repels other pods and
    no longer counts for spread, so its absence can only hurt a pod with affinity to it. If it has a group or
    devices, it is assumed to matter.
    """
    cluster = task.move_cluster.cluster
    terms = [
        term
        for new in task.move_cluster.replacement_by_pod.values()
        for term in cluster.pods[new].terms.required_affinity
    ]
    return any(
        info.pod.spec.resource_claims
        or group_of(cluster, info.index) is not None
        or any(term.matches_existing_pod(info.namespace, info.labels) for term in terms)
        for info in (cluster.pods[step.pod] for step in task.terminating_pod_steps)
    )


def _slow_evictions_may_help(task: DrainTask) -> bool:
    """Whether a valid order might bind a pod while an evicted one is still terminating.

    The exhaustive search removes each evicted pod at once. A terminating pod satisfies affinity, like a
    running pod, but spread constraints ignore it, like an absent one. So it can help only if both matter.
    """
    cluster = task.move_cluster.cluster
    replacements = task.move_cluster.replacement_by_pod.values()
    terms = [term for new in replacements for term in cluster.pods[new].terms.required_affinity]
    evictable = (cluster.pods[i] for i in (*task.pods, *replacements))
    # The spread constraints that a drain affects are checked by `rules.spread`, and the others by the filter.
    has_spread_in_rules = bool(task.move_cluster.rules.spread.original_pods)
    has_spread = has_spread_in_rules or any(hard_constraints(cluster, i) for i in replacements)
    return has_spread and any(
        term.matches_existing_pod(i.namespace, i.labels) for i in evictable for term in terms
    )


def _for_every_first_node(task: DrainTask, prove: Proof) -> Iterator[Obstacle]:
    """Yield an obstacle for each way to begin the drain, or nothing if `prove` fails for one of them.

    A rolling drain may empty any one of its nodes first. Any other drain empties all its nodes together.
    """
    state = task.start()
    # By PDB, the disruptions that it may gain when unhealthy pods are replaced.
    gains = possible_gains(task.move_cluster.cluster, task.pods)
    obstacles: list[Obstacle] = []
    for nodes in [(n,) for n in task.nodes] if task.is_rolling else [task.nodes]:
        pods = [i for n in nodes for i in task.movable_on(state, n)]
        proofs = (prove(state, nodes, need) for need in _needs(task, pods, gains))
        proof = next((each for each in proofs if each is not None), None)
        if proof is None:
            return
        obstacles.append(proof)
    yield from obstacles


def _needs(task: DrainTask, pods: list[int], gains: Counter[int]) -> Iterator[PlacementNeed]:
    """Yield the minimum numbers of pods that must be placed elsewhere when their nodes are empty.

    Without rolling, all pods must be placed. In a rolling drain, before the first node is uncordoned, its
    migrating pods must have moved, and no PDB may have more unavailable pods than it allows.
    """
    if not task.is_rolling:
        if pods:
            yield PlacementNeed(pods, len(pods))
        return
    if migrating := [i for i in pods if i in task.move_cluster.rules.migrating]:
        yield PlacementNeed(migrating, len(migrating))
    covered: dict[str, list[int]] = defaultdict(list)
    allowed: dict[str, int] = {}
    for i in pods:
        for budget in budgets_charged_for(task.move_cluster.cluster, i):
            if budget.is_healthy(task.move_cluster.cluster, i):
                covered[budget.key].append(i)
                allowed[budget.key] = disruptions_allowed(budget.source, gains[budget.index])
    for key, members in covered.items():
        if len(members) > allowed[key]:
            yield PlacementNeed(members, len(members) - allowed[key], key)


def _capacity_obstacle(task: DrainTask, nodes: tuple[int, ...], need: PlacementNeed) -> Obstacle:
    return Obstacle(
        kind="room",
        pods=tuple(task.move_cluster.cluster.pods[i].key for i in need.pods),
        nodes=tuple(map(task.name, nodes)),
        budget=need.budget,
        needed=need.number,
        migrates=not task.move_cluster.rules.migrating.isdisjoint(need.pods),
    )
