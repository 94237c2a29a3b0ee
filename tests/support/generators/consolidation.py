"""Tiny clusters with prices and offers, and an exhaustive search over purchases and moves.

A node may have the label of a node group. Node groups may have a zone, a maximum size and a stock. The pods
come from `moves_round`: with or without an owner, and with PodDisruptionBudgets, topology spread and
affinity.
"""

from collections import Counter
from dataclasses import replace
from itertools import product
from random import Random

from kubestow.framework.build import build_cluster
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.inputs.purchases import PRICE_SCALE
from kubestow.models.moves import MoveOptions
from kubestow.outcomes.moves.moving import move_cluster_from
from kubestow.planners.consolidate.answer import build_request
from kubestow.solver.options import SolveOptions
from support.generators.moves import moves_round
from support.oracle.exhaustive_moves import best_moves

MAX_NEW_NODES = 2
"""The maximum number of new nodes per offer."""


def tiny_consolidation(seed):
    """Return the cluster of a seed, and the catalogue of nodes that can be added."""
    rng = Random(f"consolidate/{seed}")
    snapshot = moves_round(seed, waiting=rng.random() < 0.5)
    nodes = tuple(_with_size_label(item, rng.choice(["s", "l", "l", None])) for item in snapshot.nodes)
    groups = [_group(rng, "s", ["1", "2"], [1, 1.5]), _group(rng, "l", ["3", "4"], [2, 2.5, 3.25])]
    catalogue = read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": groups})
    return replace(snapshot, nodes=nodes), catalogue


def _with_size_label(item, size):
    if size is None:
        return item
    labels = {**item.metadata.labels, "size": size}
    return item.model_copy(update={"metadata": item.metadata.model_copy(update={"labels": labels})})


def _group(rng, name, sizes, prices):
    allocatable = {"cpu": rng.choice(sizes), "memory": "8Gi"}
    node_group = {
        "name": name,
        "price": rng.choice(prices),
        "template": {"labels": {"size": name}, "allocatable": allocatable},
    }
    node_group["stock"] = rng.choice([0, 1, 1, 2] if name == "s" else [0, 1])
    if rng.random() < 0.3:
        node_group["max"] = rng.choice([1, 2, 3])
    if rng.random() < 0.5:
        node_group["template"]["zone"] = rng.choice("xy")
    return node_group


def best_costs(snapshot, catalogue):
    """Return the lexicographically smallest cost vector of any plan.

    Its entries are the scheduled pods per priority (negated), the price in millionths, the number of moves
    and the number of new nodes.
    """
    offer_by_node = _offer_by_node(snapshot, catalogue)
    request = build_request(snapshot, catalogue, apply_changes, MoveOptions(), "", SolveOptions())
    possible_counts = [
        range(_max_new_nodes(offer, catalogue, offer_by_node) + 1) for offer in catalogue.offers
    ]
    return min(
        _costs_with_purchase(counts, request.provisioning, catalogue, offer_by_node)
        for counts in product(*possible_counts)
    )


def _offer_by_node(snapshot, catalogue):
    """Return the offer that prices each existing node, by node name.

    A node belongs to no offer, and so costs nothing, if it has no `size` label or if the node group of that
    size is restricted to another zone.
    """
    offer_by_size = {offer.group: offer for offer in catalogue.offers}
    offer_by_node = {}
    for node in snapshot.nodes:
        labels = node.metadata.labels
        offer = offer_by_size.get(labels.get("size"))
        if offer is not None and offer.zone in ("", labels["topology.kubernetes.io/zone"]):
            offer_by_node[node.name] = offer
    return offer_by_node


def _costs_with_purchase(counts, provisioning, catalogue, offer_by_node):
    """Return the best cost vector of the plans that buy `counts[k]` nodes of offer k."""
    with_new_nodes = provisioning.expand_with_fitting_daemons(counts).snapshot
    move_cluster = move_cluster_from(build_cluster(with_new_nodes), MoveOptions())
    cluster = move_cluster.cluster
    pending = [i for i in cluster.pending if i not in move_cluster.original_by_replacement]
    priorities = sorted({cluster.pods[i].priority for i in pending}, reverse=True)
    price_of_new_nodes = catalogue.price(counts)

    def scheduled_and_price(state, scheduled_pods):
        nodes_in_use = {cluster.node_names[n] for n in state.node_of.tolist() if n >= 0}
        price_of_kept_nodes = sum(
            offer.price for name, offer in offer_by_node.items() if name in nodes_in_use
        )
        n_scheduled = Counter(cluster.pods[i].priority for i in scheduled_pods)
        return (
            *(-n_scheduled[priority] for priority in priorities),
            price_of_new_nodes + price_of_kept_nodes,
        )

    # `best_moves` appends the number of moves.
    costs = best_moves(cluster, move_cluster.replacement_by_pod, goal=scheduled_and_price).costs
    return (*costs, sum(counts))


def _max_new_nodes(offer, catalogue, offer_by_node):
    """Return how many nodes of an offer can be added to the existing ones."""
    max_new = min(offer.stock, MAX_NEW_NODES)
    max_group_size = next(limit.maximum for limit in catalogue.limits if limit.name == offer.group)
    if max_group_size is None:
        return max_new
    n_existing = sum(other.group == offer.group for other in offer_by_node.values())
    return min(max_new, max(max_group_size - n_existing, 0))


def costs_of(plan):
    """Return a plan's costs in the form of `best_costs`."""
    units = {"price": PRICE_SCALE}
    return tuple(
        round(units.get(tier.name, 1) * (-tier.value if tier.sense == "max" else tier.value))
        for tier in plan.tiers
    )
