"""Random rounds in which several priorities compete for PodDisruptionBudgets (PDBs) and guarded pods.

A running pod's guard is the lowest priority that may violate its PDB (KEP-4664). The rounds include:

- full nodes, and pending pods of two or three priorities, with guards at, between and above them;
- several PDBs, two of which may cover one pod, and pods that a PDB already counts as disrupted;
- pods that reach a guard's priority but fit without an eviction, and pods that never preempt;
- a gang in one rack, and victims that a spread constraint counts.
"""

from random import Random

from hypothesis import strategies as st

from support.builders.core import budget, cluster, group, node, pod

PRIORITIES = (10, 20, 30)
GUARDS = (None, None, 15, 20, 25, 30, 30, 35)
SHAPES = ("plain", "plain", "gang", "spread")


def tiny_guards(seed):
    """Return the tiny round of a seed."""
    return guard_round(Random(seed), f"tiny-guards-{seed}")


tiny_guard_rounds = st.randoms(use_true_random=False).map(lambda rng: guard_round(rng, "tiny-guards"))


def guard_round(rng, name):
    """Generate a round with the given source of randomness."""
    shape = rng.choice(SHAPES)
    names = "abc"[: rng.choice((1, 2, 2, 3))]
    cores = {n: rng.randint(1, 3) for n in names}
    racks = {n: rng.choice(("r1", "r1", "r2")) for n in names}
    nodes = [node(n, zone=racks[n], cpu=str(cores[n])).label(rack=racks[n]) for n in names]
    running = _running(rng, cores)
    priorities = rng.sample(PRIORITIES, rng.choice((2, 2, 3)))
    pending, groups = _pending(rng, priorities, names, shape)
    budgets = [
        _maybe_disrupted(rng, budget(f"b{k}", labels, allowed=rng.choice((0, 0, 0, 1, 1, 2))), running)
        for k, labels in enumerate(
            rng.sample(({"app": "x"}, {"app": "y"}, {"tier": "front"}), rng.randint(1, 3))
        )
    ]
    return cluster(nodes, running, pending, budgets, groups, name=name)


def _running(rng, cores):
    pods = []
    for n, free in cores.items():
        partly_full = rng.choice((0, 0, 0, 1))
        for _ in range(rng.randint(0, free) if partly_full else free):
            item = pod(f"v{len(pods)}").label(app=rng.choice("xy"), tier=rng.choice(("front", "back")))
            item = item.req(cpu="1").on(n).started(rng.randint(1, 9)).priority(rng.choice((0, 0, 5, 10)))
            guard = rng.choice(GUARDS)
            pods.append(item if guard is None else item.guard(guard))
    return rng.sample(pods, min(len(pods), 5))


def _pending(rng, priorities, names, shape):
    pods = []
    for k in range(rng.choice((2, 3, 3, 4))):
        item = pod(f"p{k}").label(app=rng.choice("xyz")).req(cpu=rng.choice(("1", "1", "1", "2")))
        item = item.priority(priorities[k % len(priorities)]).created(rng.randint(1, 9))
        if rng.random() < 0.15:
            item = item.never()
        if rng.random() < 0.3:
            item = item.nodes("hostname", "In", rng.choice(names))
        if shape == "spread" and rng.random() < 0.6:
            item = item.spread("hostname", select={"app": rng.choice("xyz")}, max_skew=rng.choice((1, 1, 2)))
        pods.append(item)
    if shape != "gang":
        return pods, []
    members = [
        pod(f"m{k}").label(app="m").req(cpu="1").priority(rng.choice(priorities)).member("g")
        for k in range(2)
    ]
    return [*pods[:3], *members], [group("g", *rng.choice(((), ("rack",))), gang=2)]


def _maybe_disrupted(rng, item, running):
    if running and rng.random() < 0.1:
        return item.disrupted(rng.choice(running).doc["metadata"]["name"])
    return item
