"""Random rounds for the refill search, constrained only by capacity, PDBs, guards and topology spread.

The rounds include:

- nodes on which CPU and memory are about equally scarce, and victims that use them in different ratios;
- overlapping PodDisruptionBudgets (PDBs), some of which allow no disruption;
- guards at and above the priorities of the pending pods;
- large pods that need two victims, and pods that never preempt;
- running pods whose priority is too high for some of the pending pods;
- a spread constraint over zones or nodes.
"""

from random import Random

from support.builders.core import budget, cluster, node, pod


def tiny_refills(seed):
    """Return the tiny round of a seed."""
    rng = Random(f"tiny-refills-{seed}")
    names = "abc"[: rng.choice((2, 2, 3))]
    size = rng.choice((2, 3, 4))
    nodes = [node(n, zone="x" if n == "a" else "y", cpu=str(size), memory=f"{size}Gi") for n in names]
    running = _running(rng, names, size)
    levels = rng.choice(((20,), (20, 20, 30), (10, 20)))
    shape = rng.choice(("plain", "plain", "zone", "hostname"))
    pending = []
    for k in range(rng.choice((1, 2, 2))):
        cpu, memory = rng.choice(((1, 1), (1, 2), (2, 1), (2, 2)))
        item = pod(f"p{k}").label(app=f"n{k}").req(cpu=str(cpu), memory=f"{memory}Gi")
        item = item.priority(rng.choice(levels)).created(k).times(rng.choice((1, 2)))
        if rng.random() < 0.1:
            item = item.never()
        if shape != "plain":
            item = item.spread(shape, max_skew=rng.choice((1, 2)))
        pending.append(item)
    budgets = [
        budget(f"b{k}", labels, allowed=rng.choice((0, 0, 1)))
        for k, labels in enumerate(
            rng.sample(({"app": "x"}, {"app": "y"}, {"tier": "front"}), rng.randint(1, 3))
        )
    ]
    return cluster(nodes, running, pending, budgets, name=f"tiny-refills-{seed}")


def _running(rng, names, size):
    pods = []
    for n in names:
        cpu = memory = size
        while len(pods) < 6:
            request = rng.choice(((1, 1), (1, 2), (2, 1)))
            cpu, memory = cpu - request[0], memory - request[1]
            if min(cpu, memory) < 0 or rng.random() < 0.1:
                break
            item = pod(f"v{len(pods)}").label(app=rng.choice("xy"), tier=rng.choice(("front", "back")))
            item = item.req(cpu=str(request[0]), memory=f"{request[1]}Gi").on(n)
            item = item.priority(rng.choice((0, 0, 5, 10)))
            pods.append(item.guard(rng.choice((15, 20, 30))) if rng.random() < 0.15 else item)
    return pods
