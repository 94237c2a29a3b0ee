"""Tiny, full rounds in which it would help to preempt for a device or for a rack gang."""

from dataclasses import replace
from random import Random

from kubestow.models.kubernetes.kube_version import KubeVersion
from support.builders.core import cluster, group, node, pod
from support.generators.device_shares import gpu_node, pod_with_share, round_of, running_share


def tiny_full_cards(seed):
    """Return a round whose running pods hold most of the shared devices and CPUs."""
    rng = Random(f"full cards {seed}")
    parts = []
    for n in range(rng.randint(1, 2)):
        parts.append(gpu_node(f"n{n}", "1000", cpu=rng.choice("345")))
        for k, milli in enumerate(
            rng.choice((("500", "500"), ("400", "300"), ("1000",), ("300", "300", "300")))
        ):
            parts.append(running_share(f"old-{n}-{k}", f"n{n}", "g0", milli, cpu="1"))
    for k in range(rng.randint(2, 4)):
        cpu, priority = rng.choice("1123"), rng.choice((10, 10, 20))
        if rng.random() < 0.35:
            parts.append([pod(f"plain-{k}").req(cpu=cpu).priority(priority)])
        else:
            parts.append(pod_with_share(f"new-{k}", rng.choice(("100", "300", "500")), cpu, priority))
    return round_of(*parts)


def tiny_full_racks(seed):
    """Return a round with a rack gang and some single pods on full nodes, under a random release."""
    rng = Random(f"full racks {seed}")
    nodes = [node(f"n{n}", cpu="4").label(rack=f"r{n // 2}") for n in range(rng.randint(2, 3))]
    running = [
        pod(f"old-{n}-{k}").req(cpu=cpu).on(f"n{n}")
        for n in range(len(nodes))
        for k, cpu in enumerate(rng.choice(("22", "31", "4", "12", "3")))
    ]
    gang = group("train", "rack", gang=2, priority=10)
    members = [
        pod(f"member-{k}").req(cpu=cpu).priority(10).member("train")
        for k, cpu in enumerate(rng.choice(("22", "11", "33")))
    ]
    single = [
        pod(f"new-{k}").req(cpu=rng.choice("112")).priority(rng.choice((5, 10, 20)))
        for k in range(rng.randint(1, 2))
    ]
    snapshot = cluster(*nodes, *running, gang, *members, *single)
    return replace(
        snapshot, kube_version=rng.choice((KubeVersion.V1_35, KubeVersion.V1_36, KubeVersion.V1_37))
    )
