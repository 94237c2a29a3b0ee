"""Tiny random rounds with moves, mixing capacity, PDBs, spread and affinity."""

import random

from support.builders.core import budget, cluster, group, node, pod
from support.builders.devices import (
    claim,
    device_class,
    gpu,
    model,
    pod_with_claims,
    request,
    slice_on,
    template,
)


def moves_round(seed, *, waiting):
    """Draw a round; with `waiting` it also has pending pods."""
    rng = random.Random(f"moves/{seed}")
    free = {name: rng.choice([2, 3, 4]) for name in "abc"[: rng.randint(2, 3)]}
    nodes = [node(name, zone=rng.choice("xy"), cpu=str(cpu), memory="8Gi") for name, cpu in free.items()]
    running = []
    for k in range(rng.randint(2, 4)):
        cpu = rng.choice([1, 1, 2])
        fitting = [name for name in free if free[name] >= cpu]
        if not fitting:
            continue
        initial_node = rng.choice(fitting)
        free[initial_node] -= cpu
        builder = _with_constraints(rng, pod(f"r{k}").req(cpu=str(cpu), memory=f"{rng.randint(1, 2)}Gi"))
        builder = builder.on(initial_node)
        running.append(builder.owned() if rng.random() < 0.9 else builder)
    pods = [
        _with_constraints(rng, pod(f"w{k}").req(cpu=str(rng.choice([1, 2, 3]))).priority(rng.choice([0, 5])))
        for k in range(rng.randint(1, 2) if waiting else 0)
    ]
    budgets = [
        budget(f"b{app}", allowed=rng.choice([0, 1, 1, 2]), app=app) for app in "pq" if rng.random() < 0.5
    ]
    return cluster(*nodes, *running, *pods, *budgets, name=f"moves-{seed}")


def _with_constraints(rng, builder):
    app = rng.choice("pq")
    builder = builder.label(app=app)
    kind = rng.random()
    if kind < 0.2:
        return builder.spread(rng.choice(["zone", "hostname"]), max_skew=1)
    if kind < 0.35:
        return builder.anti(rng.choice(["zone", "hostname"]))
    if kind < 0.45:
        return builder.affinity(rng.choice(["zone", "hostname"]))
    return builder


def moves_round_with_devices(seed):
    """Draw a round in which running pods hold devices that pending pods want, alone or as a gang."""
    rng = random.Random(f"device moves/{seed}")
    objects, devices = [device_class(), template("t")], []
    for name in "ab":
        models = {f"d{k}": rng.choice("xy") for k in range(rng.randint(1, 2))}
        objects += [
            node(name, zone=name, cpu="3"),
            slice_on(name, *(gpu(d, model=m) for d, m in models.items())),
        ]
        devices += [(name, device) for device in models]
    for k, (initial_node, device) in enumerate(rng.sample(devices, rng.randint(1, 2))):
        objects.append(
            claim(
                f"held{k}", has=[("r", initial_node, device)], at=initial_node, users=[f"r{k}"], owner=f"r{k}"
            )
        )
        objects.append(
            pod_with_claims(f"r{k}", made=[("e", f"held{k}")]).req(cpu="1").owned().on(initial_node)
        )
    gang = rng.random() < 0.5
    objects += [group("g", *rng.choice([(), ("zone",)]), gang=2)] if gang else []
    for k in range(2):
        waiting = pod(f"w{k}")
        if rng.random() < 0.6:
            objects.append(claim(f"wanted{k}", request("r", model(rng.choice("xy")))))
            waiting = pod_with_claims(f"w{k}", f"wanted{k}")
        waiting = waiting.req(cpu=rng.choice("1123"))
        objects.append(waiting.member("g") if gang else waiting)
    return cluster(*objects, name=f"device-moves-{seed}")
