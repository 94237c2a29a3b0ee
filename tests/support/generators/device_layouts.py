"""Tiny rounds with partitions, several capacities, constraints and several requests on the same nodes."""

import random
from dataclasses import replace

from kubestow.framework.build import build_cluster
from kubestow.solver.baseline import greedy_outcome
from support.builders.core import cluster, node
from support.builders.devices import (
    alternative,
    claim,
    device_class,
    first_of,
    gpu,
    model,
    pod_with_claims,
    request,
    slice_on,
)

_PARTITIONS = {"half0": ("s0",), "half1": ("s1",), "whole": ("s0", "s1")}


def _devices(rng, family):
    if family == "partitions":
        return [
            gpu(
                f"{name}-{k}",
                takes={f"card{k}": dict.fromkeys(slices, "1") | {"memory": str(3 * len(slices))}},
                model=name.strip("01"),
                root=k,
            )
            for k in range(rng.randint(1, 2))
            for name, slices in _PARTITIONS.items()
        ]
    if family == "shares":
        return [
            gpu(
                f"shared{k}",
                capacity={"memory": rng.choice(("6", "8")), "cores": "1"},
                shared=True,
                model="shared",
                root=k,
            )
            for k in range(2)
        ]
    return [
        gpu(f"{kind}{k}", model=kind, root=rng.randint(0, 1)) for kind in ("gpu", "nic") for k in range(2)
    ]


def _node(rng, name, families):
    devices = [device for family in families for device in _devices(rng, family)]
    counters = {f"card{k}": {"s0": "1", "s1": "1", "memory": rng.choice("566")} for k in range(2)}
    return [
        node(name, cpu=rng.choice("348")),
        slice_on(name, *devices, of=2),
        slice_on(name, name=f"{name}-counters", counters=counters, of=2),
    ]


def _request(rng, name, family, build=request):
    count = rng.choice((1, 1, 1, 2))
    if family == "shares":
        capacity = {"memory": rng.choice("2347"), "cores": rng.choice(("200m", "500m", "600m"))}
        return build(name, model("shared"), count=count, capacity=rng.choice((capacity,) * 4 + (None,)))
    kinds = ("half", "whole") if family == "partitions" else ("gpu", "nic")
    return build(name, model(*rng.sample(kinds, rng.choice((1, 1, 1, 2)))), count=count)


def _claim(rng, families):
    """Return the requests and the constraint of a claim."""
    requests = [_request(rng, name, rng.choice(families)) for name in "rs"[: rng.choice((1, 1, 2))]]
    if rng.random() < 0.1:
        requests = [first_of("r", *(_request(rng, name, rng.choice(families), alternative) for name in "ab"))]
    return requests, rng.choice(({}, {}, {}, {"match": "root"}, {"distinct": "root"}))


def tiny_layouts(seed):
    """Return a round whose running pods have the devices that the allocator gave them."""
    rng = random.Random(f"layouts {seed}")
    families = rng.sample(["partitions", "shares", "exclusive"], rng.choice((1, 1, 2)))
    hardware = [each for name in "ab"[: rng.randint(1, 2)] for each in _node(rng, name, families)]
    claims = {name: _claim(rng, families) for name in ("old0", "old1", "old2", "p0", "p1", "p2")}

    def pod_and_claim(name, priority, **status):
        requests, constraint = claims[name]
        builder = pod_with_claims(name, name).req(cpu="1").priority(priority)
        return [
            builder.on(status["at"]) if status else builder,
            claim(name, *requests, **constraint, **status),
        ]

    def snapshot(pods):
        return replace(
            cluster(device_class(), *hardware, *(each for pair in pods for each in pair)), kube_version="1.36"
        )

    earlier = build_cluster(snapshot(pod_and_claim(name, 0) for name in list(claims)[:3]))
    outcome, _ = greedy_outcome(earlier)
    pods = [pod_and_claim(name, rng.choice((10, 10, 20))) for name in list(claims)[3:]]
    for pod, number in outcome.placed.items():
        key, at = earlier.pods[pod].key, earlier.node_names[number]
        has = [(each["request"], at, each["device"], each) for each in outcome.allocations[key].document()]
        name = key.partition("/")[2]
        pods.append(pod_and_claim(name, rng.choice((0, 0, 15, 30)), has=has, at=at, users=[name]))
    return snapshot(pods)
