"""The topology view of a plan: nodes, pods and devices after a round, grouped by rack, zone or the like.

`kubestow solve --show topology -o json` adds it to the plan document.
"""

from __future__ import annotations

from typing import Literal

from .plan_model import PlanModel

PodState = Literal["placed", "running", "evicted"]
DeviceState = Literal["free", "taken", "spent"]


class TopologyPod(PlanModel):
    """A pod on a node: newly `placed`, still `running`, or `evicted` in this round."""

    pod: str
    state: PodState
    pod_group: str | None = None


class TopologyDevice(PlanModel):
    """A device, and the pod groups or ungrouped pods whose claims hold it.

    Its state is `free`, `taken` (allocated), or `spent` (unallocated, but its shared counters are exhausted).
    `placed` is true if this round allocated it.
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


class TopologyNode(PlanModel):
    """A node with its pods and node-local devices."""

    node: str
    amounts: tuple[Amount, ...]
    pods: tuple[TopologyPod, ...]
    devices: tuple[TopologyDevice, ...]


class TopologyDomain(PlanModel):
    """A topology domain: the nodes that have one value of the label key.

    `domain` is None for the nodes without the label, or for all nodes if there is no key. `within` has the
    values that all its nodes share for the pod groups' other topology keys. `devices` are those that several
    of its nodes can access, but no node of another domain.
    """

    domain: str | None
    within: dict[str, str]
    nodes: tuple[TopologyNode, ...]
    devices: tuple[TopologyDevice, ...]


class TopologyGroup(PlanModel):
    """A pod group after the round.

    `waiting` members were pending, and `placed` of them are newly scheduled. `standing` counts all members
    that are on nodes after the round, and `domains` lists their topology domains.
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
    domains: tuple[TopologyDomain, ...]
    devices: tuple[TopologyDevice, ...]
    groups: tuple[TopologyGroup, ...]
