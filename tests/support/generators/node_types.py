"""Rounds without devices on nodes of two types: tiny ones for the exhaustive search, and larger ones."""

import random

from support.builders.core import cluster, node, pod

SMALL, LARGE = {"cpu": "2", "memory": "6Gi"}, {"cpu": "4", "memory": "4Gi"}
CPU, MEMORY = ("500m", "1", "1500m", "2"), ("1Gi", "2Gi", "3Gi")


def nodes_of(allocatables, zones=1):
    """Return one node for each of the `allocatables`, assigned to the zones in turn."""
    return [node(f"n{k}", zone=f"z{k % zones}").offer(offer) for k, offer in enumerate(allocatables)]


def pods_of(rng, number, priorities=(0,)):
    """Return pods with random cpu and memory requests."""
    return [
        pod(f"p{k:03}").req(cpu=rng.choice(CPU), memory=rng.choice(MEMORY)).priority(rng.choice(priorities))
        for k in range(number)
    ]


def tiny_types(seed):
    """Return a round with two or three nodes and up to five pods."""
    rng = random.Random(f"types {seed}")
    allocatables = [SMALL, LARGE, rng.choice((SMALL, LARGE))][: rng.randint(2, 3)]
    return cluster(*nodes_of(allocatables), *pods_of(rng, rng.randint(4, 5), rng.choice(((0,), (0, 10)))))


def tiny_coupled_types(seed):
    """Return a tiny round in two zones, whose pods have topology spread or anti-affinity."""
    rng = random.Random(f"tied types {seed}")
    allocatables = [SMALL, LARGE, rng.choice((SMALL, LARGE))][: rng.randint(2, 3)]
    pods = [item.label(app=rng.choice("ab")) for item in pods_of(rng, rng.randint(3, 4), (0, 10))]
    for k, item in enumerate(pods):
        constraint = rng.choice(("zone", "hostname", "apart", "none"))
        if constraint == "apart":
            pods[k] = item.anti("hostname")
        elif constraint != "none":
            pods[k] = item.spread(constraint, max_skew=1)
    return cluster(*nodes_of(allocatables, zones=2), *pods)


def random_types(seed, nodes, pods):
    """Return a round with nodes of two types; total requests may exceed total capacity."""
    rng = random.Random(f"drawn {seed}")
    return cluster(*nodes_of([(SMALL, LARGE)[k % 2] for k in range(nodes)]), *pods_of(rng, pods))
