"""List the reasons that concern a node's capacity: host ports, resource requests and pod slots.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Its `lift` removes
the rule from a snapshot (see `base`).
"""

from __future__ import annotations

from fractions import Fraction
from typing import TYPE_CHECKING

from ....framework.definitions import names
from ....framework.index.ports import ANY_ADDRESS, HostPort
from ....framework.index.shortfalls import format_amount, format_rounded_amount
from ....framework.plugins.node_resources_fit import resource_demand
from ...edits import CONTAINERS, Edit, at, dropping, dropping_keys, in_turn, on_pods, on_specs
from .base import Reason, is_filtered_by

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....framework.index.podinfo import PodInfo
    from .base import Subject


def reasons(subject: Subject) -> Iterator[Reason]:
    """Yield the capacity rules."""
    if any(is_filtered_by(subject, info, names.NODE_RESOURCES_FIT) for info in subject.representatives):
        yield _slots(subject)
    for info in subject.representatives:
        yield from _ports(subject, info)
        yield from _requests(subject, info)


# -- host ports --


def _ports(subject: Subject, info: PodInfo) -> Iterator[Reason]:
    if not is_filtered_by(subject, info, names.NODE_PORTS):
        return
    for port in sorted(info.ports, key=lambda item: (item.port, item.protocol, item.ip)):
        yield Reason(
            kind="hostPort",
            object=f"Pod {info.key}",
            field="spec.containers[].ports[].hostPort",
            text=f"hostPort {port.port}/{port.protocol}"
            + ("" if port.ip == ANY_ADDRESS else f" on {port.ip}"),
            lift=on_specs(subject.keys_of_class(info), f"{CONTAINERS}.ports", _without_port(port)),
            facts={"port": port.port, "protocol": port.protocol, "hostIP": port.ip},
        )


def _without_port(port: HostPort) -> Edit:
    addresses = (port.ip, "", None) if port.ip == ANY_ADDRESS else (port.ip,)
    return in_turn(*(dropping(host_port=port.port, protocol=port.protocol, host_ip=ip) for ip in addresses))


# -- requests and slots --


def _requests(subject: Subject, info: PodInfo) -> Iterator[Reason]:
    if not is_filtered_by(subject, info, names.NODE_RESOURCES_FIT):
        return
    has_profile = info.scheduler in subject.cluster.profiles
    request = resource_demand(subject.cluster, info.index) if has_profile else info.request
    amounts = zip(subject.cluster.resources, request or (), strict=request is not None)
    for resource, requested in reversed(list(amounts)):
        if requested > 0:
            yield Reason(
                kind="request",
                object=f"Pod {info.key}",
                field=f"spec.containers[].resources.requests[{resource}]",
                text=f"request of {format_rounded_amount(resource, requested)} {resource}",
                lift=on_pods(subject.keys_of_class(info), _without_request(resource)),
                facts={"resource": resource, "wanted": format_amount(resource, requested)},
            )


def _without_request(resource: str) -> Edit:
    paths = f"{CONTAINERS}.resources.requests", "resources.requests", "overhead"
    return in_turn(*(at(f"spec.{path}", dropping_keys(resource)) for path in paths))


def _slots(subject: Subject) -> Reason:
    """Return the rule for the nodes' pod limits; lifting it raises them."""
    extra_slots = Fraction(len(subject.cluster.pods))  # a node may exceed its limit already

    return Reason(
        kind="slot",
        object=subject.name,
        field="(every pod takes one)",
        text="the node's pod limit (allocatable pods)",
        lift=at("nodes.status.allocatable", lambda old: {**old, "pods": old.get("pods", 0) + extra_slots}),
    )
