"""List the reasons that concern a node's capacity: host ports, resource requests and pod slots.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Its `lift` removes
the rule from a snapshot (see `base`).
"""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction
from functools import partial
from typing import TYPE_CHECKING, Any

from .....framework.definitions import names
from .....framework.index.ports import ANY_ADDRESS
from .....framework.index.shortfalls import format_amount, format_rounded_amount
from .....framework.plugins.node_resources_fit import resource_demand
from .base import Reason, is_filtered_by, on_specs

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from .....framework.index.podinfo import PodInfo
    from .....models.kubernetes.node import Node
    from .....models.kubernetes.pod import Container, PodSpec, ResourceRequirements
    from .....models.snapshot import Snapshot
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
            lift=on_specs(
                subject.keys_of_class(info), partial(_without_port, (port.port, port.protocol, port.ip))
            ),
            facts={"port": port.port, "protocol": port.protocol, "hostIP": port.ip},
        )


def _without_port(port: tuple[int, str, str], spec: PodSpec) -> dict[str, Any]:
    def without_rule(container: Container) -> Container:
        ports = tuple(
            item.model_copy(update={"host_port": 0})
            if (item.host_port, item.protocol, item.host_ip or ANY_ADDRESS) == port
            else item
            for item in container.ports
        )
        return container.model_copy(update={"ports": ports})

    return _each_container(spec, without_rule)


def _each_container(spec: PodSpec, change: Callable[[Container], Container]) -> dict[str, Any]:
    return {
        "containers": tuple(change(item) for item in spec.containers),
        "init_containers": tuple(change(item) for item in spec.init_containers),
    }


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
                lift=on_specs(subject.keys_of_class(info), partial(_without_request, resource)),
                facts={"resource": resource, "wanted": format_amount(resource, requested)},
            )


def _without_request(resource: str, spec: PodSpec) -> dict[str, Any]:
    def without_request(amounts: ResourceRequirements) -> ResourceRequirements:
        return amounts.model_copy(update={"requests": _without_resource(amounts.requests, resource)})

    def without_rule(container: Container) -> Container:
        return container.model_copy(update={"resources": without_request(container.resources)})

    return {
        **_each_container(spec, without_rule),
        "overhead": _without_resource(spec.overhead, resource),
        "resources": None if spec.resources is None else without_request(spec.resources),
    }


def _without_resource(amounts: Mapping[str, Fraction], resource: str) -> dict[str, Fraction]:
    return {name: value for name, value in amounts.items() if name != resource}


def _slots(subject: Subject) -> Reason:
    """Return the rule for the nodes' pod limits; lifting it raises them."""
    extra_slots = Fraction(len(subject.cluster.pods))  # a node may exceed its limit already

    def with_extra_slots(node: Node) -> Node:
        allocatable = dict(node.status.allocatable)
        allocatable["pods"] = allocatable.get("pods", Fraction(0)) + extra_slots
        return node.model_copy(update={"status": node.status.model_copy(update={"allocatable": allocatable})})

    def lift(snapshot: Snapshot) -> Snapshot:
        return replace(snapshot, nodes=tuple(map(with_extra_slots, snapshot.nodes)))

    return Reason(
        kind="slot",
        object=subject.name,
        field="(every pod takes one)",
        text="the node's pod limit (allocatable pods)",
        lift=lift,
    )
