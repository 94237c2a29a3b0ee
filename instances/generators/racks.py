"""A seeded generator of racks of GPU nodes, and of gangs that request their devices.

It is a synthetic AI cluster: racks of GPU nodes, partly used by running jobs, and gangs that must start
together in one rack, with a claim for each member.
"""

from __future__ import annotations

import random
from typing import TYPE_CHECKING

from .objects import (
    allocated_status,
    device_claim,
    device_class,
    gang_spec,
    manifest,
    node_manifest,
    node_selector,
    pod_manifest,
    resource_slice,
    timestamp,
)

if TYPE_CHECKING:
    from .generated import Manifest

RACK = "topology.kubernetes.io/rack"
DRIVER = "cards.example.com"
_NODE_SIZE = {"cpu": "64", "memory": "512Gi", "pods": "110"}
_MAX_CLAIM_DEVICES = 32  # the API's limit on one allocation


def racks(
    seed: int, *, racks: int = 64, nodes: int = 16, devices: int = 8, gangs: int = 60, in_use: float = 0.5
) -> list[Manifest]:
    """Gangs of 8 to 128 members with a rack constraint and device claims, in racks that are partly in use.

    Parameters
    ----------
    racks, nodes, devices : int
        Racks, nodes of a rack, devices of a node.
    gangs : int
        Pending gangs of three priorities, from 1/16 of a rack's devices to a whole rack.
    in_use : float
        Share of the nodes whose devices running pods hold; some racks are emptier than others.
    """
    rng = random.Random(f"racks/{seed}/{racks}/{nodes}/{devices}/{gangs}/{in_use}")
    objects = [device_class("card", DRIVER)]
    for r in range(racks):
        busy = min(1.0, max(0.0, rng.gauss(in_use, 0.3)))
        for n in range(nodes):
            name = f"rack{r:03d}-node{n:02d}"
            cards = [{"name": f"card-{d}"} for d in range(devices)]
            objects.append(node_manifest(name, {RACK: f"rack{r:03d}"}, _NODE_SIZE))
            objects.append(resource_slice(f"{name}-cards", name, DRIVER, devices=cards))
            if rng.random() < busy:
                objects += _job(name, devices, min(rng.randint(1, devices), _MAX_CLAIM_DEVICES))
    rack_devices = nodes * devices
    for g in range(gangs):
        members = max(2, rack_devices * rng.choice([1, 2, 2, 3, 4, 4, 6, 8, 12, 16]) // 16)
        devices_per_member = rng.choice([1, 1, 2]) if members * 2 <= rack_devices else 1
        objects += _gang(
            f"gang{g:03d}", members, devices_per_member, rng.choice([100, 1000, 10000]), created=g
        )
    return objects


def _job(node: str, devices: int, allocated: int) -> list[Manifest]:
    """Return a running pod of high priority, and its claim on some of a node's devices."""
    results = [
        {"request": "cards", "driver": DRIVER, "pool": node, "device": f"card-{d}"} for d in range(allocated)
    ]
    claim = _claim(f"{node}-job", allocated)
    claim["status"] = allocated_status(
        results, node_selector("metadata.name", node), f"{node}-job", f"{node}-job"
    )
    pod = _pod(f"{node}-job", f"{node}-job", 100000, created=0)
    pod["metadata"]["uid"] = f"{node}-job"
    pod["spec"]["nodeName"] = node
    pod["status"] = {"phase": "Running"}
    return [claim, pod]


def _gang(name: str, members: int, devices_per_member: int, priority: int, created: int) -> list[Manifest]:
    spec = gang_spec(RACK, minCount=members)
    objects = [manifest("PodGroup", name, apiVersion="scheduling.k8s.io/v1alpha2", spec=spec)]
    for k in range(members):
        pod = _pod(f"{name}-{k}", f"{name}-{k}", priority, created)
        pod["spec"]["schedulingGroup"] = {"podGroupName": name}
        objects += [_claim(f"{name}-{k}", devices_per_member), pod]
    return objects


def _claim(name: str, count: int) -> Manifest:
    return device_claim(name, "cards", {"deviceClassName": "card", "count": count})


def _pod(name: str, claim: str, priority: int, created: int) -> Manifest:
    metadata = {"creationTimestamp": timestamp(60 * created)}
    resources = {"requests": {"cpu": "2", "memory": "8Gi"}, "claims": [{"name": "cards"}]}
    claims = [{"name": "cards", "resourceClaimName": claim}]
    return pod_manifest(
        name, metadata, resources, "registry.example/train:1", priority=priority, resourceClaims=claims
    )
