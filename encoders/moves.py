"""Encode moves: a running pod is evicted, and its replacement is placed.

The movable pods are the victim classes v, and moved[v] is their eviction variable. y[c,n] counts the pods of
class c placed on node n. A class holds replacements, and possibly pods that are pending in the input:

    Σ_n y[c,n] >= Σ moved[v]                     over the v whose replacements are of class c
    Σ_n y[c,n] − Σ moved[v] <= pending(c)        a replacement exists only once its pod is evicted
    Σ moved[v] <= the limit on moves

Moves need no preemptor. PodDisruptionBudgets add no row: they limit simultaneous disruptions, which the step
ordering handles, and pods that can never be disrupted are not victims.

A node n is *free* if no movable pod stays or is placed on it:

    free[n] -> moved[v] = size(v), y[c,n] = 0        (a node that can be bought: free[n] = 1 − bought[n])
    Σ request_r(c)·y[c,n] + Σ usage_r(v)·(size(v) − moved[v]) <= capacity_r(n)·(1 − free[n])

The second row is implied by the first and the capacity constraint, but makes the linear relaxation as tight
as the aggregate bound. It is scaled, with requests rounded down.

`Mobility` holds the movable pods, the limits and the goal. The rows on capacity in this module omit classes
whose profile does not check resources, and those with a resource that DRA devices may provide.

Source: docs/rebalance.md; docs/model.md, "Moves".
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, Final

import numpy as np

from ..framework.definitions import names
from ..models import tiers
from . import skew_repair
from .family import Family, Tie
from .linear import LOWEST, add_at_most, add_row
from .preferences import PREFERENCES
from .terms import Terms

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ortools.sat.python import cp_model

    from .context import Context
    from .mobility import Mobility
    from .problem import PodClass, Problem, VictimClass

# Built-in families are named after plugins. No plugin moves pods; this family replaces that of preemption.
name = names.DEFAULT_PREEMPTION

#: The largest capacity of a node in the scaled rows; sums of Booleans stay far below 2^31.
_MAX_SCALED_CAPACITY: Final = 2**16


def encode_move_rules(ctx: Context, mobility: Mobility) -> None:
    """Add the rows for Job retries, quotas, pods that move together, and nominated pods.

    `Mobility.class_key_by_pod` keeps the affected pods in classes of their own.
    """
    problem, rules = ctx.problem, mobility.rules
    victim_of = {pod: v for v in problem.victims for pod in v.pods}
    class_of = {pod: c for c in problem.classes for pod in c.pods}
    for limit in mobility.retry_limits:
        victims = {victim_of[i].index: victim_of[i] for i in limit.pods}
        ctx.at_most(ctx.evicted(victims.values()), limit.retries, name=f"retries[{limit.job}]")
    for quota_limit in rules.allowances.quotas:
        growth = quota_limit.growth
        # `growth` is the additional quota that each pod's replacement uses. One pod represents its class.
        representatives = {victim_of[i].index: i for i in growth}.values()
        added = ctx.evicted([victim_of[i] for i in representatives]).weighted(
            [growth[i] for i in representatives]
        )
        ctx.at_most(added, quota_limit.free, name=f"quota[{quota_limit.quota}]")
    for pods in rules.evicted_together:  # all of these pods move, or none
        all_move = ctx.model.new_bool_var(f"all_move[{pods[0]}]")
        for i in pods:
            ctx.model.add(ctx.evictions[victim_of[i].index] == victim_of[i].size * all_move)
    for pods in rules.volume_sharers:  # these pods move to the same node
        for one, other in pairwise(class_of[mobility.replacement_by_pod[i]] for i in pods):
            for node in np.flatnonzero(one.mask | other.mask).tolist():
                ctx.model.add(
                    ctx.placed([one], [node]).expression() == ctx.placed([other], [node]).expression()
                )
    # A nominated pod that stays pending keeps capacity reserved on its node. If the round schedules pending
    # pods, it is placed like any other instead.
    if not mobility.schedules_pending:
        nominations = {(node, problem.cluster.pods[i].priority) for i, node in rules.nominees.items()}
        for node, priority in sorted(nominations):
            _reserve_for_nominees(ctx, mobility, node, priority)


def _reserve_for_nominees(ctx: Context, mobility: Mobility, node: int, priority: int) -> None:
    """Reserve capacity on a node for its nominated pods of at least this priority.

    As in kube-scheduler, the reservation applies only to pods of at most this priority. For each resource:

        requests of such pods placed here − usage of the pods that move away <= max(free − reserved, 0)

    The bound is never negative, so that nominees that do not fit now force no pod to move.
    """
    problem, cluster = ctx.problem, ctx.problem.cluster
    nominees = [
        i for i, n in mobility.rules.nominees.items() if n == node and cluster.pods[i].priority >= priority
    ]
    classes = [
        c
        for c in ctx.classes_on(node)
        if c.priority <= priority and c.checks_resources and not c.served_by_devices
    ]
    victims = problem.victims_on.get(node, ())
    terms = ctx.placed(classes, [node]).extend(ctx.evicted(victims))  # the classes, then the victims
    for r, free in enumerate(problem.initial_free[:, node] - cluster.usage[nominees].sum(axis=0)):
        amounts = [*(int(c.request[r]) for c in classes), *(-int(v.usage[r]) for v in victims)]
        add_at_most(ctx.model, amounts, terms.variables, terms.uppers, max(int(free), 0))


def add_min_group_sizes(
    model: cp_model.CpModel, mobility: Mobility, free: Mapping[int, cp_model.IntVar]
) -> None:
    """Keep node groups at their minimum size, given a literal for each node that may become free."""
    for nodes, max_emptied in mobility.max_emptied_by_group:
        model.add(sum(free[n] for n in nodes if n in free) <= max_emptied)


def applies(problem: Problem) -> bool:
    """Whether the round moves pods."""
    return problem.mobility is not None


def encode(ctx: Context) -> None:
    """Add the rows for replacements, the move limit, and the tiers of the goal and of the moves."""
    problem = ctx.problem
    mobility = problem.mobility
    assert mobility is not None
    movable = movable_by_class(problem)
    for cls in problem.classes:
        moved = movable.get(cls.index, ())
        if moved:
            label = problem.cluster.pods[cls.pod].key
            unreplaced = ctx.evicted(moved).extend(ctx.placed([cls]), -1)
            ctx.at_most(unreplaced, 0, name=f"unreplaced[{label}]")
            newly_placed = ctx.placed([cls]).extend(ctx.evicted(moved), -1)
            ctx.at_most(newly_placed, n_pending(problem, cls), name=f"newly_placed[{label}]")
    all_moved = ctx.evicted(problem.victims)
    if mobility.requested_max_moves is not None:
        ctx.at_most(all_moved, mobility.requested_max_moves, name="limit[moves]")
    encode_move_rules(ctx, mobility)
    _add_goal_tiers(ctx, mobility, movable)
    if mobility.only_replicas:
        stopping = [v for v in problem.victims if v.pod in mobility.only_replicas]
        ctx.goal(tiers.OUTAGES, "min", ctx.evicted(stopping))
    ctx.goal(tiers.MOVES, "min", all_moved, most=mobility.requested_max_moves)
    if mobility.minimises_moved_memory:
        memory = problem.cluster.resources.index("memory")
        ctx.goal(
            tiers.MOVED_MEMORY, "min", all_moved.weighted([int(v.usage[memory]) for v in problem.victims])
        )


def movable_by_class(problem: Problem) -> dict[int, list[VictimClass]]:
    """Return, by class index, the movable pods whose replacements belong to the class."""

    def find() -> dict[int, list[VictimClass]]:
        if problem.mobility is None:
            return {}
        class_of = {i: c.index for c in problem.classes for i in c.pods}
        by_class: dict[int, list[VictimClass]] = {}
        for v in problem.victims:
            by_class.setdefault(class_of[problem.mobility.replacement_by_pod[v.pod]], []).append(v)
        return by_class

    return problem.memo("movable by class", find)


def n_pending(problem: Problem, cls: PodClass) -> int:
    """Count the pods of a class that are pending in the input, as opposed to replacements."""
    return cls.size - sum(v.size for v in movable_by_class(problem).get(cls.index, ()))


def _add_goal_tiers(ctx: Context, mobility: Mobility, movable: dict[int, list[VictimClass]]) -> None:
    """Register the tiers for pending pods, if the round schedules them, and then those of the goal."""
    problem = ctx.problem
    if mobility.schedules_pending:
        for level in problem.levels:
            classes = [c for c in problem.classes if c.priority == level]
            upper = sum(min(n_pending(problem, c), int(c.limit.sum())) for c in classes)
            newly_placed = ctx.placed(classes)
            for cls in classes:
                newly_placed.extend(ctx.evicted(movable.get(cls.index, ())), -1)
            ctx.goal(tiers.scheduled(level), "max", newly_placed, least=0, most=upper)
    if mobility.goal in PREFERENCES:  # the same objectives as those of `--prefer`
        PREFERENCES[mobility.goal].encode(ctx)
    elif mobility.goal == tiers.SKEW:
        skew_repair.encode(ctx)
    elif mobility.goal != "admit":  # that goal is only to schedule pending pods, which has its tiers above
        _add_free_node_tiers(ctx, mobility)


def _add_free_node_tiers(ctx: Context, mobility: Mobility) -> None:
    """Add free[n] for each node that may be emptied, and the tiers for the price and the free nodes."""
    cluster = ctx.problem.cluster
    n_free, price = Terms(), Terms()
    emptiable_nodes = np.flatnonzero(~mobility.cannot_be_freed).tolist()
    for node in emptiable_nodes:
        is_free = ctx.model.new_bool_var(f"free[{cluster.node_names[node]}]")
        if node in ctx.bought:  # a node that can be bought is free exactly if it is not bought
            ctx.model.add(is_free + ctx.bought[node] == 1)
        victims = ctx.problem.victims_on.get(node, ())
        for v in victims:  # size(v)·free[n] <= moved[v]
            add_row(ctx.model, (-1, v.size), (ctx.evictions[v.index], is_free), LOWEST, 0)
        for cls in ctx.classes_on(node):  # y[c,n] <= upper·(1 − free[n])
            upper = int(cls.limit[node])
            add_row(ctx.model, (1, upper), (ctx.counts[cls.index, node], is_free), LOWEST, upper)
        _add_load_rows(ctx, node, victims, is_free)
        n_free.add(is_free, upper=1)
        if mobility.prices is not None:
            price.add(is_free, upper=1, coefficient=-int(mobility.prices[node]))
    add_min_group_sizes(ctx.model, mobility, dict(zip(emptiable_nodes, n_free.variables, strict=True)))
    if mobility.prices is not None:
        # The price of the nodes in use is that of all nodes, minus that of the free ones.
        price.constant = int(mobility.prices.sum())
        ctx.goal(tiers.PRICE, "min", price)
    ctx.goal(tiers.FREE_NODES, "max", n_free)


def _add_load_rows(ctx: Context, node: int, victims: Sequence[VictimClass], is_free: cp_model.IntVar) -> None:
    """Add the scaled rows: load + capacity·free[n] <= capacity, for the pod slots and each resource.

    `capacity` is the amount that the node's unmovable pods leave for the movable and the new ones.
    """
    problem = ctx.problem
    classes = [
        c
        for c in problem.classes_filtered_by(names.NODE_RESOURCES_FIT, ctx.classes_on(node))
        if c.checks_resources and not c.served_by_devices
    ]
    placed, moved = ctx.placed(classes, [node]), ctx.evicted(victims)
    # (request by class, usage by victim class, free capacity), for the pod slots and then each resource
    amounts: list[tuple[list[int], list[int], int]] = [
        ([1] * len(classes), [1] * len(victims), int(problem.initial_slots[node]))
    ]
    amounts += [
        (
            [int(c.request[r]) for c in classes],
            [int(v.usage[r]) for v in victims],
            int(problem.initial_free[r, node]),
        )
        for r in range(len(problem.cluster.resources))
    ]
    for requests, usages, free_now in amounts:
        capacity = free_now + sum(u * v.size for u, v in zip(usages, victims, strict=True))
        if free_now < 0 or capacity <= 0 or not (any(requests) or any(usages)):
            continue
        scale = -(-capacity // _MAX_SCALED_CAPACITY)  # rounded up
        scaled_usages = [u // scale for u in usages]
        row = placed.weighted([request // scale for request in requests]).extend(
            moved.weighted([-usage for usage in scaled_usages])
        )
        row.constant = sum(usage * v.size for usage, v in zip(scaled_usages, victims, strict=True))
        row.add(is_free, upper=1, coefficient=capacity // scale)
        ctx.at_most(row, capacity // scale, name=f"free.load[{problem.cluster.node_names[node]}]")


def couplings(problem: Problem) -> Iterator[Tie]:
    """Couple each moved pod to its replacement, and the pods that share a volume or a limit.

    The solver never decomposes a round of moves. To do so, it would also have to couple the pods that are
    evicted together, and the nodes of a group with a minimum size.
    """
    if problem.mobility is None:
        return
    for index, victims in movable_by_class(problem).items():
        yield Tie([problem.classes[index]], victims)
    victim_of = {pod: v for v in problem.victims for pod in v.pods}
    for pods in (
        *problem.mobility.rules.volume_sharers,
        *(limit.pods for limit in problem.mobility.retry_limits),
    ):
        yield Tie((), [victim_of[i] for i in pods])
    for quota_limit in problem.mobility.rules.allowances.quotas:
        yield Tie((), [victim_of[i] for i in quota_limit.growth])
    if problem.mobility.requested_max_moves is not None:
        yield Tie((), problem.victims)


FAMILY = Family(name, applies, encode, ties=couplings)
