"""Apply the aggregate relaxation (`packing.aggregate`) to provisioning, for a bound and a first purchase.

To keep it small, equivalent offers are merged into one node type, and dominated types are omitted. Offers
are read from the *sample*, a copy of the cluster with two new nodes of each offer (`sample`).
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from ...framework.rules.groups import group_of
from ...models import tiers
from ..packing.aggregate.dimensions import capacity_tables
from ..packing.aggregate.relaxation import AggregateRelaxation
from ..packing.priced_model import NEW_NODES_TIER, OptionalNodes

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping

    from ...framework.definitions.arrays import Ints
    from .supply import Supply
    from .trial import Counts


@dataclass
class _NodeType:
    """Offers of one price whose nodes are equivalent for all pending pods.

    Attributes
    ----------
    node : int
        A node of the sample that represents them.
    capacity : int[D]
        One node's capacity in each dimension.
    pod_limits : int64[C]
        The most pods of each class on one node.
    max_nodes : int
        The most nodes of all these offers together.
    """

    node: int
    offers: list[int]
    price: int
    capacity: Ints
    pod_limits: Ints
    max_nodes: int = 0

    def dominates(self, other: _NodeType, sizes: Ints) -> bool:
        """Whether a node of this type can replace each node of `other`, which must cost at least as much.

        `sizes` has the number of pods in each class.
        """
        # It cannot run out if it has a node for each pod that it accepts.
        is_unlimited = self.max_nodes >= sizes[self.pod_limits > 0].sum()
        return bool(
            is_unlimited
            and (self.pod_limits >= other.pod_limits).all()
            and (self.capacity >= other.capacity).all()
        )


class PurchaseRelaxation(AggregateRelaxation):
    """The aggregate relaxation of all purchases with at most `max_nodes` of each offer."""

    def __init__(self, supply: Supply, max_nodes: Counts) -> None:
        self._supply = supply
        self._types = _node_types(supply, max_nodes)
        sample = supply.sample
        max_copies = {node_type.node: node_type.max_nodes for node_type in self._types}
        price_by_node = {node_type.node: node_type.price for node_type in self._types}
        budget = supply.limits.budget
        nodes = np.array([*sample.existing, *max_copies], dtype=np.int64)
        choice = OptionalNodes(
            tier_names=[*supply.level_tiers, tiers.PRICE, NEW_NODES_TIER],
            nodes=nodes,
            always_in_use=np.isin(nodes, sample.existing),
            prices=supply.node_prices,
            limits=[] if budget is None else [(price_by_node, budget)],  # one row: total price <= budget
        )
        placeable = np.array([len(pods) for pods in sample.placeable], dtype=np.int64)
        super().__init__(sample.problem, choice, max_copies, placeable)

    def purchase(self, copies_in_use: Mapping[int, int]) -> Counts:
        """Return the nodes to buy of each offer, given the copies of each type's node in a solution.

        The offers of a type are typically its zones, and its nodes are spread evenly over them. But if it
        accepts a gang that must share one domain, its offers are filled one after the other.
        """
        groups = (group_of(self.problem.cluster, cls.pod) for cls in self.problem.classes)
        colocated_classes = [c for c, group in enumerate(groups) if group and group.topology_keys]
        limits = self._supply.limits
        counts = limits.minimum
        for node_type in self._types:
            is_colocated = node_type.pod_limits[colocated_classes].any()
            already_counted = sum(limits.minimum[k] for k in node_type.offers)
            for _ in range(copies_in_use.get(node_type.node, 0) - already_counted):
                counts = limits.with_one_node(node_type.offers, counts, evenly=not is_colocated)
        return counts


def _node_types(supply: Supply, max_nodes: Counts) -> list[_NodeType]:
    """Merge equivalent offers, and return the types that no other dominates, cheapest first."""
    sample = supply.sample
    capacity, _ = capacity_tables(sample.problem)
    pod_limits = sample.pod_limits(sample.nodes)
    types: dict[Hashable, _NodeType] = {}
    for offer, (node, price) in enumerate(zip(sample.nodes.tolist(), supply.prices.tolist(), strict=True)):
        if max_nodes[offer] and pod_limits[:, offer].any():
            key = price, *capacity[:, node].tolist(), pod_limits[:, offer].tobytes()
            node_type = types.setdefault(
                key, _NodeType(node, [], price, capacity[:, node], pod_limits[:, offer])
            )
            node_type.offers.append(offer)
            node_type.max_nodes += max_nodes[offer]
    sizes = sample.sizes
    undominated: list[_NodeType] = []
    for node_type in sorted(types.values(), key=lambda each: (each.price, -int(each.pod_limits.sum()))):
        if not any(other.dominates(node_type, sizes) for other in undominated):
            undominated.append(node_type)
    return undominated
