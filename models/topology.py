"""Pods and allocated devices after a round, grouped by rack, zone or another domain.

`kubestow solve --show topology -o json` adds `model_dump(by_alias=True)` to the plan.
"""

from __future__ import annotations

from typing import Literal

from .plan_model import PlanModel

PodState = Literal["placed", "running", "evicted"]
DeviceState = Literal["free", "taken", "spent"]


class SeatedPod(PlanModel):
    """A pod on a node, which this round may have `evicted` or `placed`."""

    pod: str
    state: PodState
    pod_group: str | None = None


class SeatedDevice(PlanModel):
    """A device, and the pod groups and ungrouped pods whose claims hold it.

    `spent`: it is unallocated, but its counters are exhausted. `placed`: this round allocated it.
    """

    device: str
    state: DeviceState
    placed: bool = False
    holders: tuple[str, ...] = ()


class Amount(PlanModel):
    """The requested and allocatable amounts of a node's resource; CPU in millicores."""

    resource: str
    requested: int
    allocatable: int


class SeatingNode(PlanModel):
    """A node with its pods and node-local devices."""

    node: str
    amounts: tuple[Amount, ...]
    pods: tuple[SeatedPod, ...]
    devices: tuple[SeatedDevice, ...]


class SeatingDomain(PlanModel):
    """The nodes with one value of the key; None means unlabelled nodes, or all if there is no key.

    `within` has the values that all these nodes share for the pod groups' other keys. `devices` are
    accessible from several of its nodes and from no other domain.
    """

    domain: str | None
    within: dict[str, str]
    nodes: tuple[SeatingNode, ...]
    devices: tuple[SeatedDevice, ...]


class SeatedGroup(PlanModel):
    """A pod group after the round.

    `placed` of its `waiting` members are newly scheduled; `standing` adds the surviving running members.
    `domains` lists the topology domains that contain members.
    """

    pod_group: str
    placed: int
    waiting: int
    standing: int
    min_count: int | None
    domains: tuple[str | None, ...]


class Topology(PlanModel):
    """A cluster grouped by one node label; `key` is None if no label divides it.

    `devices` are accessible from more than one domain.
    """

    key: str | None
    domains: tuple[SeatingDomain, ...]
    devices: tuple[SeatedDevice, ...]
    groups: tuple[SeatedGroup, ...]
