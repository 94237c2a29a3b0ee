"""Tiny clusters with prices and offers, and an exhaustive search over purchases and moves.

A node may have the label of a node group. Node groups may have a zone, a maximum size and a stock. The pods
come from `moves_round`: with or without an owner, and with PodDisruptionBudgets, topology spread and
affinity.
"""

from dataclasses import replace
from itertools import product
from random import Random

from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.inputs.purchases import PRICE_SCALE
from kubestow.models.moves import MoveOptions
from kubestow.planners.capacity.consolidate.answer import build_request
from kubestow.planners.disruption.moves.moving import build_move_cluster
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
    sizes = {item.name: item.metadata.labels.get("size") for item in snapshot.nodes}
    zones = {item.name: item.metadata.labels["topology.kubernetes.io/zone"] for item in snapshot.nodes}
    offers = {offer.group: offer for offer in catalogue.offers}
    group_by_node = {n: size for n, size in sizes.items() if size and offers[size].zone in ("", zones[n])}
    limits = {item.name: item.maximum for item in catalogue.limits}
    provisioning = build_request(
        snapshot, catalogue, apply_changes, MoveOptions(), "", SolveOptions()
    ).provisioning
    best = None
    for counts in product(range(MAX_NEW_NODES + 1), repeat=len(catalogue.offers)):
        if any(
            n > _max_new_nodes(offer, limits, group_by_node)
            for n, offer in zip(counts, catalogue.offers, strict=True)
        ):
            continue
        move_problem = build_move_cluster(
            provisioning.expand_with_fitting_daemons(counts).snapshot, MoveOptions()
        )
        cluster, new_price = move_problem.cluster, catalogue.price(counts)
        levels = sorted(
            {
                cluster.pods[i].priority
                for i in cluster.pending
                if i not in move_problem.original_by_replacement
            },
            reverse=True,
        )

        def costs_of_end_state(state, admitted, cluster=cluster, new_price=new_price, levels=levels):
            nodes_in_use = {cluster.node_names[n] for n in state.node_of.tolist() if n >= 0}
            price = sum(offers[size].price for n, size in group_by_node.items() if n in nodes_in_use)
            placed = [cluster.pods[i].priority for i in admitted]
            return (*(-placed.count(level) for level in levels), new_price + price)

        costs = best_moves(cluster, move_problem.replacement_by_pod, costs_of_end_state).costs
        costs = (*costs, sum(counts))
        best = costs if best is None else min(best, costs)
    return best


def _max_new_nodes(offer, limits, group_by_node):
    """Return how many nodes of an offer can be added to the existing ones."""
    maximum = limits[offer.group]
    existing = list(group_by_node.values()).count(offer.group)
    return min(offer.stock, MAX_NEW_NODES if maximum is None else max(maximum - existing, 0))


def costs_of(plan):
    """Return a plan's costs in the form of `best_costs`."""
    units = {"price": PRICE_SCALE}
    return tuple(
        round(units.get(tier.name, 1) * (-tier.value if tier.sense == "max" else tier.value))
        for tier in plan.tiers
    )
