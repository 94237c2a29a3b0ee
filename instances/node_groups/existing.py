"""Derive default node groups from a cluster's existing nodes, for when `--node-groups` is not given.

An *offer* is one kind of node that can be bought. Prices are in millionths.
"""

from collections import defaultdict
from fractions import Fraction
from typing import Final

from ...models.errors import KubestowError
from ...models.inputs.purchases import PRICE_SCALE, Catalogue, GroupLimits, Offer
from ...models.kubernetes.node import ZONE, Node
from ...models.lifecycle.node_states import node_roles
from ...models.snapshot import Snapshot
from ..other_schedulers.gpu_cards import KAI, cards_of
from .shapes import copy_of, shapes_of

_GIB: Final = 2**30
_PRICES: Final = "assumed prices, since no node groups were given: 0.03 per CPU, 0.004 per GiB and 1 per GPU"


def existing_shapes(snapshot: Snapshot, *, exact: bool = False) -> Catalogue:
    """Offer copies of one worker node of each shape; `exact` is as in `shapes_of`.

    Raises
    ------
    KubestowError
        If the cluster has no worker node.
    """
    shapes = shapes_of(
        snapshot, (node for node in _workers(snapshot) if node.status.allocatable), exact=exact
    )
    if not shapes:
        raise KubestowError("the cluster has no worker node to copy; pass --node-groups")
    offers = tuple(
        Offer(
            name=node.name,
            group=f"like-{node.name}",
            zone=node.metadata.labels.get(ZONE, ""),
            objects=(node.to_manifest(),),
            price=_price(node, snapshot.name),
            copied_from=tuple(each.name for each in (node, *others)),
        )
        for node, *others in shapes
    )
    return Catalogue(offers, tuple(GroupLimits(name=offer.group) for offer in offers), notes=(_PRICES,))


def _workers(snapshot: Snapshot) -> list[Node]:
    """Return the workers or, if there are none, the control-plane nodes that accept any pod."""
    roles = node_roles(snapshot)
    return [node for node in snapshot.nodes if node.name not in roles] or [
        node
        for node in snapshot.nodes
        if roles[node.name] == "control-plane" and not copy_of(node).spec.taints
    ]


def _price(node: Node, file: str) -> int:
    """Return a node's assumed price (see `_PRICES`), rounded to thousandths."""
    amounts = defaultdict(Fraction, node.status.allocatable | node.status.capacity)
    gpus = sum(amount for name, amount in amounts.items() if name.endswith("/gpu"))
    system, cards = cards_of(node, file)
    has_sharing_plugin = system != KAI  # `cards_of` defaults to KAI for a node without HAMi or Volcano vGPU
    if has_sharing_plugin:  # it advertises each card as several GPUs, so count the physical cards
        gpus = Fraction(len(cards))
    price = amounts["cpu"] * Fraction("0.03") + amounts["memory"] / _GIB * Fraction("0.004") + gpus
    return max(round(price * 1000), 1) * PRICE_SCALE // 1000
