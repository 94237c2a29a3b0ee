"""Examine `provision` and consolidation."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from itertools import combinations_with_replacement
from typing import TYPE_CHECKING, Any, NamedTuple

import kubestow as ks
from kubestow.instances.node_groups.file import read_catalogue

from .generator import Generator, Size
from .manifests import GROUP_LABEL, node_groups_document
from .moves import move_sets, subsets
from .referee import Change, beaten_bound, claims_of, scheduled_tiers, wrong_values

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence

    from kubestow.models.results.provision import BoughtNodes

    from .referee import Referee
    from .world import Node, World


def offer_options(world: World) -> dict[str, Any]:
    """Return the arguments that give a planner the node groups, if there are any."""
    if not world.groups:
        return {}
    return {"node_groups": read_catalogue("groups", node_groups_document(world)), "group_label": GROUP_LABEL}


def templates(world: World) -> list[Node]:
    """Return a node of each group and zone, or without groups a copy of each different node."""
    if world.groups:
        return [group.node(zone) for group in world.groups for zone in group.zones]
    copies = (replace(node, cordoned=False) for node in world.nodes)
    return list({replace(node, name=""): node for node in copies}.values())


def price_of(world: World, node: Node) -> int | None:
    """Return a node's price; None if it belongs to no group, and so is never removed."""
    if not world.groups:
        return node.shape.assumed_price
    return next((group.price for group in world.groups if group.name == node.group), None)


class _Purchase(NamedTuple):
    """Some new nodes, and the cluster that they join."""

    before: World
    nodes: Sequence[Node]

    @property
    def text(self) -> str:
        return f"buy {[node.name for node in self.nodes]}"

    @property
    def after(self) -> World:
        return self.before.with_nodes(self.nodes)

    def price(self, kept: Iterable[Node] = ()) -> int:
        return sum(price_of(self.before, node) or 0 for node in (*self.nodes, *kept))

    def is_allowed(self, removed: Collection[str] = ()) -> bool:
        """Whether the new nodes hold their DaemonSet pods, and every group stays within its limits."""
        world = self.before
        for group in world.groups:
            new = Counter(node.zone for node in self.nodes if node.group == group.name)
            old = [node.name for node in world.nodes if node.group == group.name]
            # A group that cannot grow need not reach its minimum.
            can_grow = world.capacity(group.node("")) >= 0
            minimum = group.minimum if can_grow else min(group.minimum, len(old))
            if sum(name not in removed for name in old) + new.total() < minimum:
                return False
            if new and group.maximum is not None and len(old) + new.total() > group.maximum:
                return False
            if new and group.stock is not None and max(new.values()) > group.stock:
                return False
        return all(world.capacity(node) >= 0 for node in self.nodes)


def _purchases(world: World, max_nodes: int) -> Iterator[_Purchase]:
    for size in range(max_nodes + 1):
        for nodes in combinations_with_replacement(templates(world), size):
            named = [replace(node, name=f"{node.name}-bought{k}") for k, node in enumerate(nodes)]
            yield _Purchase(world, named)


def _purchase_of(world: World, bought: Iterable[BoughtNodes]) -> _Purchase:
    """Return the nodes that an answer buys."""
    groups = {group.name: group for group in world.groups}
    nodes = []
    for item in bought:
        copied = item.group.removeprefix("like-")
        template = groups[item.group].node(item.zone) if groups else world.node(copied)
        nodes += [replace(template, name=name, cordoned=False) for name in item.nodes]
    return _Purchase(world, nodes)


def examine_provision(referee: Referee) -> Iterator[str]:
    """Solve the round after an answer's purchase, and after other purchases."""
    rng = referee.rng
    world = Generator(rng).world(Size(nodes=(1, 3), running=(2, 4), pending=(1, 3)))
    # A limit below the price of the groups' minimum sizes would be an input error.
    max_price = sum(group.price * group.minimum for group in world.groups) + rng.choice((150, 300, 500))
    limit = {"max_price": max_price / 1000} if rng.random() < 0.2 else {}
    answer = referee.ask(ks.provision, world, **offer_options(world), **limit)
    claims = claims_of(answer.tiers, price_scale=1000)

    def is_allowed(purchase: _Purchase) -> bool:
        return purchase.is_allowed() and (not limit or purchase.price() <= max_price)

    def change_of(purchase: _Purchase) -> Change:
        costs = {"price": purchase.price(), "nodes": len(purchase.nodes)}
        return Change(purchase.text, purchase.after, costs)

    chosen = _purchase_of(world, answer.purchase.bought)
    if not is_allowed(chosen):
        yield f"the answer breaks a limit: {chosen.text}"
    pins = {key.partition("/")[2]: (node,) for key, node in answer.plan.placed().items()}
    placed = referee.solve(chosen.after, targets={pod.name: pins.get(pod.name, ()) for pod in world.pending})
    yield from wrong_values(claims, {**scheduled_tiers(world, placed), **change_of(chosen).costs})
    values = {**scheduled_tiers(world, referee.solve(chosen.after)), **change_of(chosen).costs}
    if fault := beaten_bound(claims, values):
        yield f"{fault} by the answer's own purchase"
    purchases = _purchases(world, min(len(world.pending) + 1, 5))
    yield from referee.refute(claims, map(change_of, filter(is_allowed, purchases)))


def examine_consolidation(referee: Referee) -> Iterator[str]:
    """Apply an answer, and compare it with small purchases, removals and sets of moves."""
    world = Generator(referee.rng).world(Size(nodes=(2, 3), running=(1, 3), pending=(0, 1), replicas=(1, 2)))
    plan = referee.ask(ks.consolidate, world, **offer_options(world)).optimal
    claims = claims_of(plan.tiers, price_scale=1000)
    chosen, removed = _purchase_of(world, plan.bought), {item.node for item in plan.returned}
    end = referee.replay(chosen.after, plan.steps, plan.moves)
    if isinstance(end, str):
        yield end
        return
    if not chosen.is_allowed(removed) or any(pod.node in removed for pod in end.pods):
        yield f"the answer breaks a limit or removes a node in use: {chosen.text}, remove {sorted(removed)}"
    placed = scheduled_tiers(world, {pod.name for pod in end.pods if pod.node})
    yield from wrong_values(
        claims,
        placed
        | _costs(chosen, removed)
        | world.move_costs([move.pod.partition("/")[2] for move in plan.moves]),
    )
    yield from referee.refute(claims, _consolidations(world))


def _costs(purchase: _Purchase, removed: Collection[str]) -> dict[str, int]:
    kept = (node for node in purchase.before.nodes if node.name not in removed)
    return {"price": purchase.price(kept), "nodes": len(purchase.nodes)}


def _consolidations(world: World) -> Iterator[Change]:
    priced = [node.name for node in world.nodes if price_of(world, node) is not None]
    for purchase in _purchases(world, 3):
        after = purchase.after
        for removed in filter(purchase.is_allowed, subsets(priced)):
            costs = _costs(purchase, removed)
            for moves in move_sets(after, removed, max_extra=1 + (len(purchase.nodes) < 2)):
                text = f"{purchase.text}, remove {list(removed)}, move {list(moves)}"
                yield Change(text, after, costs | world.move_costs(moves), moves, frozenset(removed))
