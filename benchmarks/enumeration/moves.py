"""Examine `rebalance` and `drain`."""

from __future__ import annotations

from collections import Counter
from itertools import chain, combinations, permutations, product
from typing import TYPE_CHECKING, Final

import kubestow as ks

from .generator import Generator, Size
from .manifests import PRICE_ANNOTATION
from .referee import Change, claims_of, scheduled_tiers, wrong_values

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from kubestow.models.results.rebalance import MoveGoal

    from .referee import Referee
    from .world import World


GOALS: Final[tuple[MoveGoal, ...]] = ("admit", "admit", "free-nodes", "cheapest", "pack", "spread", "skew")
_MAX_EXTRA_MOVES: Final = 3


def subsets[T](items: Sequence[T], max_size: int | None = None) -> Iterator[tuple[T, ...]]:
    """Yield the subsets of some items, smallest first."""
    sizes = range(1 + (len(items) if max_size is None else max_size))
    return chain.from_iterable(combinations(items, size) for size in sizes)


def move_sets(
    world: World, closed: Collection[str], max_extra: int = _MAX_EXTRA_MOVES
) -> Iterator[dict[str, frozenset[str]]]:
    """Yield the sets of moves that empty some nodes: their pods, and up to `max_extra` others."""
    leaving = [pod for pod in world.pods if pod.node in closed]
    if not all(pod.is_movable for pod in leaving):
        return
    open_nodes = world.node_names.difference(closed)
    for extra in subsets([pod for pod in world.pods if pod.is_movable and pod.node not in closed], max_extra):
        yield {pod.name: open_nodes - {pod.node} for pod in (*leaving, *extra)}


def examine_rebalance(referee: Referee) -> Iterator[str]:
    """Compare an answer with the sets of a few moves."""
    rng = referee.rng
    goal, max_moves = rng.choice(GOALS), rng.choice((None, None, None, 1, 2))
    size = Size(nodes=(2, 4), running=(2, 3), pending=(1, 2) if goal == "admit" else (0, 1))
    world = Generator(rng).world(size, holds_daemons=True)
    price = PRICE_ANNOTATION if goal == "cheapest" else ""
    plan = referee.ask(ks.rebalance, world, goal, max_moves=max_moves, price=price).optimal
    world = world if goal == "admit" else world.without_pending()
    claims = claims_of(plan.tiers)
    end = referee.replay(world, plan.steps, plan.moves)
    if isinstance(end, str):
        yield f"{goal}: {end}"
        return
    placement = {pod.name: pod.node for pod in end.pods if pod.node}
    values = (
        scheduled_tiers(world, placement)
        | _goal_values(world, placement)
        | world.move_costs([move.pod.partition("/")[2] for move in plan.moves])
    )
    changes = _assignments(world) if goal in ("spread", "skew") else _emptyings(world, goal)
    allowed = (change for change in changes if max_moves is None or len(change.moves) <= max_moves)
    for fault in chain(wrong_values(claims, values), referee.refute(claims, allowed)):
        yield f"{goal}: {fault}"


def _emptyings(world: World, goal: str) -> Iterator[Change]:
    constant_tiers = {"fallback": 0, "desiredCount": 0}  # those of `admit`, above the moves
    if not any(workload.share for workload in world.workloads):  # it has an alternative for each card size
        constant_tiers["firstAvailable"] = 0
    for closed in subsets(sorted(world.node_names), 0 if goal == "admit" else None):
        costs = _node_values(world, world.node_names.difference(closed)) | constant_tiers
        for moves in move_sets(world, closed):
            text = f"empty {list(closed)}, move {list(moves)}"
            yield Change(text, world, costs | world.move_costs(moves), moves, frozenset(closed))


def _assignments(world: World) -> Iterator[Change]:
    initial = {pod.name: pod.node for pod in world.pods}
    for moves in move_sets(world, ()):
        for nodes in product(*map(sorted, moves.values())):
            targets = dict(zip(moves, nodes, strict=True))
            costs = _goal_values(world, initial | targets) | world.move_costs(moves)
            pinned = {name: frozenset({node}) for name, node in targets.items()}
            yield Change(f"move {targets}", world, costs, pinned)


def _node_values(world: World, used: Collection[str]) -> dict[str, int]:
    price = sum(world.node(name).shape.assumed_price for name in used)
    return {"freeNodes": len(world.nodes) - len(used), "pack": len(used), "price": price}


def _goal_values(world: World, placement: Mapping[str, str]) -> dict[str, int]:
    """Return the value of every goal (docs/rebalance.md) if the pods are on these nodes."""
    apps = {node.name: [daemon.app for daemon in world.daemons_on(node)] for node in world.nodes}
    for pod in world.pods:
        if pod.name in placement:
            apps[placement[pod.name]].append(pod.workload.app)
    spread = sum(len(each) ** 2 for each in apps.values())
    return _node_values(world, set(placement.values())) | {"spread": spread, "skew": _skew(world, apps)}


def _skew(world: World, apps: Mapping[str, list[str]]) -> int:
    excess = {}  # by constraint; equal ones of several workloads count once
    for workload in world.workloads:
        rules = [rule for rule in workload.rules if rule.kind == "spread"]
        for rule in rules:
            eligible = tuple(
                node
                for node in world.nodes
                if all(node.domain(each.key) for each in rules)
                and workload.disk in ("", node.shape.disk)
                and (not rule.honours_taints or (workload.selects(node) and not node.cordoned))
            )
            counts: Counter[str] = Counter()
            for node in eligible:
                counts[node.domain(rule.key)] += apps[node.name].count(rule.app)
            ceiling = rule.max_skew + (min(counts.values()) if len(counts) >= rule.min_domains else 0)
            constraint = (rule.key, rule.app, rule.max_skew, rule.min_domains, eligible)
            excess[constraint] = sum(max(count - ceiling, 0) for count in counts.values())
    return sum(excess.values())


def examine_drain(referee: Referee) -> Iterator[str]:
    """Apply a possible drain, or look for an order of an impossible one."""
    rng = referee.rng
    world = Generator(rng).world(Size(nodes=(3, 4), running=(2, 4), pending=(0, 1)), holds_daemons=True)
    nodes = rng.sample(sorted(world.node_names), rng.choice((1, 1, 2)))
    if (members := [pod for pod in world.pods if pod.node and pod.workload.gang]) and rng.random() < 0.7:
        nodes = [max(members, key=lambda pod: pod.workload.cpu).node]  # the others may have to make way
    rolling = rng.choice((None, None, 1))
    answer = referee.ask(ks.drain, world, nodes, rolling=rolling)
    referee.totals[f"drains {answer.verdict}"] += 1
    world = world.without_pending()
    drained = world.with_cordons(dict.fromkeys(nodes, True))
    if answer.verdict == "possible":
        moves = [move for stage in answer.stages for batch in stage.batches for move in batch.moves]
        end = referee.replay(world if rolling else drained, answer.steps, moves)
        if isinstance(end, str):
            yield end
        elif not rolling and any(pod.node in nodes for pod in end.pods):
            yield "a pod remains on a drained node"
    elif answer.verdict == "impossible":
        orders = _rolling_orders(referee, world, nodes) if rolling else _drains(referee, drained, nodes)
        if order := next(orders, None):
            yield f"the drain of {nodes} is called impossible, but this works: {order}"


def _drains(referee: Referee, world: World, nodes: Collection[str]) -> Iterator[str]:
    """Yield the valid sets of moves. Besides the nodes' pods, they may have other members of their gangs."""
    gangs = {pod.workload.pod_group for pod in world.pods if pod.node in nodes and pod.workload.gang}
    allowed = {pod.name for pod in world.pods if pod.node in nodes or pod.workload.pod_group in gangs}
    changes = [Change("", world, {}, moves) for moves in move_sets(world, nodes) if moves.keys() <= allowed]
    for change in referee.sample([change for change in changes if change.placeable() is not None]):
        if referee.apply(change):
            yield f"move {list(change.moves)}"


def _rolling_orders(referee: Referee, start: World, nodes: Collection[str]) -> Iterator[str]:
    """Yield the orders of the nodes in which each is emptied without a pod waiting for it."""
    for order in permutations(nodes):
        world = start
        for name in order:
            world = world.with_cordons({name: True})
            moves = next(move_sets(world, [name]), None)
            if moves is None or (end := referee.apply(Change("", world, {}, moves))) is None:
                break
            world = end.with_cordons({name: False})
        else:
            yield f"empty {list(order)} in turn"
