"""Rounds in which pods share devices by capacity: tiny ones for the exhaustive search, and larger ones."""

import random

from support.builders.core import cluster, node
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on

SIZES = ("810", "470", "320", "230", "650", "160", "1000")
CORES = ("500m", "1", "2")


def shared(name, milli="1000"):
    """Return a device that several claims can share; its capacity is given in thousandths."""
    return gpu(name, capacity={"milli": milli}, shared=True)


def pod_with_share(name, milli, cpu="1", priority=0, count=None):
    """Return a pod that requests `milli` thousandths of each of `count` devices, and its claim."""
    capacity = {"milli": milli}
    resource_claim = claim(f"of-{name}", request("r", count=count, capacity=capacity), owner=name)
    return [pod_with_claims(name, f"of-{name}").req(cpu=cpu).priority(priority), resource_claim]


def gpu_node(name, *millis, cpu="4", zone=None):
    """Return a node and its shared devices, with these capacities in thousandths."""
    return [
        node(name, cpu=cpu, zone=zone),
        slice_on(name, *(shared(f"g{k}", milli) for k, milli in enumerate(millis))),
    ]


def round_of(*parts):
    """Build a round from the lists of objects that the functions above return."""
    return cluster(device_class("gpu"), *(thing for part in parts for thing in part))


def random_shares(seed, nodes, pods, devices, priorities=(0,), cpu=("2", "3", "4")):
    """Return a random round with at most `devices` devices per node."""
    rng = random.Random(seed)
    gpu_nodes = [
        gpu_node(f"n{k}", *["1000"] * rng.randint(1, devices), cpu=rng.choice(cpu)) for k in range(nodes)
    ]
    pending = [
        pod_with_share(f"p{k:03}", rng.choice(SIZES), rng.choice(CORES), rng.choice(priorities))
        for k in range(pods)
    ]
    return round_of(*gpu_nodes, *pending)


def tiny_shares(seed):
    """Return a round with up to two nodes and five pods, small enough for the exhaustive search."""
    rng = random.Random(f"tiny {seed}")
    priorities = rng.choice(((0,), (0, 10)))
    return random_shares(seed, rng.randint(1, 2), rng.randint(4, 5), 2, priorities, cpu=("2", "3"))


def running_share(name, node_name, device, milli, priority=0, cpu="1"):
    """Return a running pod that holds `milli` thousandths of a device, and its claim."""
    share = {"shareID": f"share-of-{name}", "consumedCapacity": {"milli": milli}}
    resource_claim = claim(
        f"of-{name}",
        request("r", capacity={"milli": milli}),
        has=[("r", node_name, device, share)],
        at=node_name,
        users=[name],
        owner=name,
    )
    return [pod_with_claims(name, f"of-{name}").req(cpu=cpu).priority(priority).on(node_name), resource_claim]


def tiny_coupled_shares(seed):
    """Return a tiny round in two zones, with topology spread, anti-affinity and possible victims."""
    rng = random.Random(f"tied {seed}")
    zones = ("z1", "z2", rng.choice(("z1", "z2")))[: rng.randint(2, 3)]
    gpu_nodes = [
        gpu_node(f"n{k}", "1000", cpu=rng.choice(("2", "3")), zone=zone) for k, zone in enumerate(zones)
    ]
    pending = []
    for k in range(rng.randint(3, 4)):
        builder, resource_claim = pod_with_share(
            f"p{k}", rng.choice(("300", "600")), priority=rng.choice((10, 20))
        )
        builder = builder.label(app=rng.choice("ab"))
        constraint = rng.choice(("zone", "hostname", "apart", "none"))
        if constraint == "apart":
            builder = builder.anti("hostname")
        elif constraint != "none":
            builder = builder.spread(constraint, max_skew=1)
        pending.append([builder, resource_claim])
    running = [
        running_share(f"r{k}", f"n{k}", "g0", rng.choice(("500", "700")), priority=rng.choice((0, 15)))
        for k in range(rng.randint(0, len(zones)))
    ]
    return round_of(*gpu_nodes, *pending, *running)


def users_of_share(names, milli, priority, node_name=None, devices=(), count=None, cpu="500m"):
    """Return pods that use one claim, and that claim. They run if they have a node and its `devices`."""
    name = f"of-{names[0]}"
    share = {"shareID": f"share-{name}", "consumedCapacity": {"milli": milli}}
    resource_claim = claim(
        name,
        request("r", count=len(devices) or count, capacity={"milli": milli}),
        has=[("r", node_name, device, share) for device in devices],
        at=node_name,
        users=names if node_name else (),
    )
    pods = [pod_with_claims(each, name).req(cpu=cpu).priority(priority) for each in names]
    return [*(each.on(node_name) if node_name else each for each in pods), resource_claim]


def tiny_common_claims(seed):
    """Return a tiny round with holders on several cards, in which a claim may have two users or two cards."""
    rng = random.Random(f"common {seed}")
    parts = [gpu_node("n0", "1000", "1000", cpu=rng.choice(("2", "3")))]
    parts += [gpu_node("n1", "600", cpu="1")] * rng.randint(0, 1)
    for k in range(2):
        names, devices = (
            [f"r{k}a", f"r{k}b"][: rng.randint(1, 2)],
            rng.sample(["g0", "g1"], rng.choice((1, 1, 2))),
        )
        first, *others = users_of_share(names, rng.choice(("300", "500")), 0, "n0", devices)
        parts.append([first.priority(rng.choice((0, 0, 15))), *others])
    for k in range(rng.randint(2, 3)):
        names = [f"p{k}a", f"p{k}b"][: 1 if k else rng.randint(1, 2)]
        milli, cpu = rng.choice(("200", "400", "600", "800")), rng.choice(("500m", "1"))
        parts.append(users_of_share(names, milli, rng.choice((10, 20)), count=rng.choice((1, 1, 2)), cpu=cpu))
        if rng.random() < 0.4:  # the users differ
            parts[-1][0] = parts[-1][0].priority(rng.choice((10, 20))).req(cpu="2")
    return round_of(*parts)
