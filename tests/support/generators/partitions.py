"""Tiny rounds in which devices are partitions of a card and share its counters."""

from random import Random

from support.builders.core import cluster, node
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_, slice_on


def _slices(rng, name):
    """Return two slices of a node: one with the partitions of a card, and one with their shared counters."""
    devices = [
        gpu(
            f"g{k}",
            takes={"card": {"memory": rng.choice("1122")}},
            numa=rng.choice([0, 0, 1]),
            taints=rng.choice([(), (), [("worn", "NoSchedule")]]),
        )
        for k in range(rng.choice([2, 3, 4]))
    ]
    counters = {"card": {"memory": rng.choice("344")}}
    counter_slice = slice_(f"{name}-n", pool=name, of=2, counters=counters, nodeName=name)
    return slice_on(name, *devices, of=2), counter_slice


def partitioned_objects(seed):
    """Return the objects of a round with one or two cards, and a few pods with one claim each."""
    rng = Random(seed)
    names = rng.choice(["a", "ab"])
    objects = [device_class(), *map(node, names), *(_slices(rng, name) for name in names)]
    for k in range(rng.choice([1, 2, 3])):
        devices = request("r", count=rng.choice([1, 2, 2]), tolerate=rng.choice([(), (), ("worn",)]))
        objects.append(claim(f"c{k}", devices, match=rng.choice([None, "numa"])))
        objects.append(pod_with_claims(f"p{k}", f"c{k}").priority(rng.choice([0, 1])))
    return objects


def tiny_partitions(seed):
    return cluster(*partitioned_objects(seed), name=f"tiny-partitions-{seed}")
