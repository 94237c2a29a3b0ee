"""Match existing nodes to the offers of the node groups.

A node that matches an offer is *owned*: it has that offer's price, counts toward the group's size, and can be
removed by consolidation.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ...models.kubernetes.karpenter import NODE_POOL
from ...models.kubernetes.node import ZONE
from ...models.lifecycle.node_states import node_roles

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...models.inputs.purchases import Catalogue, Offer
    from ...models.kubernetes.node import Node
    from ...models.snapshot import Snapshot

INSTANCE_TYPE: Final = "node.kubernetes.io/instance-type"
_CAPACITY_TYPE: Final = "karpenter.sh/capacity-type"
_HOST: Final = "kubernetes.io/hostname"
_COMMON: Final = frozenset(
    {ZONE, _HOST, "topology.kubernetes.io/region", "kubernetes.io/os", "kubernetes.io/arch"}
)
"""Labels that nodes of many groups share: they identify none."""


def owned_nodes(snapshot: Snapshot, catalogue: Catalogue, group_label: str = "") -> dict[str, int]:
    """Return the index of each existing node's offer, by node name.

    Control-plane and virtual nodes match no offer. An offer that was derived from existing nodes matches
    exactly those. Any other offer matches a node that is in the offer's zone, if it has one, and:

    - with `group_label`, that label's value is the name of the offer's group;
    - otherwise, if the template has an instance type, the node has the same one. Karpenter's capacity type
      and NodePool must agree too, if both the node and the template have that label;
    - otherwise, the node has all labels of the template, and one is more specific than location and platform.

    If several offers match, the one with the most labels wins, and then the first.
    """
    offer_by_node: dict[str, int] = {}
    offers = sorted(enumerate(catalogue.offers), key=lambda item: (-len(_labels(item[1])), item[0]))
    roles = node_roles(snapshot)
    for node in snapshot.nodes:
        for k, offer in offers:
            if _matches_offer(node, offer, group_label) and node.name not in roles:
                offer_by_node[node.name] = k
                break
    return offer_by_node


def _labels(offer: Offer) -> dict[str, str]:
    labels: dict[str, str] = offer.objects[0].get("metadata", {}).get("labels") or {}
    return labels


def _matches_offer(node: Node, offer: Offer, group_label: str) -> bool:
    if source_nodes := offer.copied_from:
        return node.name in source_nodes
    labels, template = node.metadata.labels, _labels(offer)
    if offer.zone and labels.get(ZONE) != offer.zone:
        return False
    if group_label:
        return labels.get(group_label) == offer.group
    if INSTANCE_TYPE in template:
        karpenter_keys = {_CAPACITY_TYPE, NODE_POOL} & labels.keys() & template.keys()
        return all(labels.get(key) == template[key] for key in (INSTANCE_TYPE, *karpenter_keys))
    keys = template.keys() - {_HOST}
    return bool(keys - _COMMON) and all(labels.get(key) == template[key] for key in keys)


def remaining_offers(catalogue: Catalogue, owned: Mapping[str, int]) -> Catalogue:
    """Return the offers with their limits reduced by the existing nodes."""
    existing = {limits.name: 0 for limits in catalogue.limits}
    for k in owned.values():
        existing[catalogue.offers[k].group] += 1
    limits = tuple(
        replace(
            each,
            minimum=max(each.minimum - existing[each.name], 0),
            maximum=None if each.maximum is None else max(each.maximum - existing[each.name], 0),
        )
        for each in catalogue.limits
    )
    return replace(catalogue, limits=limits)
