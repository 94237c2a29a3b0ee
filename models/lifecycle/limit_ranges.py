"""LimitRange admission: default resources, and the bounds that a new pod must respect.

Sources: kubernetes plugin/pkg/admission/limitranger, pkg/apis/core/v1/defaults.go.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from fractions import Fraction

from ..kubernetes.admission_policies import LimitRange, LimitRangeItem
from ..kubernetes.pod import Container, Pod, ResourceRequirements
from ..kubernetes.quantity import format_quantity
from ..kubernetes.requests import aggregate_containers
from ..kubernetes.storage import PersistentVolumeClaim
from .owners import with_spec


def with_default_resources(pod: Pod, ranges: Sequence[LimitRange]) -> Pod:
    """Fill in the requests and limits that a pod's containers omit."""
    requests: dict[str, Fraction] = {}
    limits: dict[str, Fraction] = {}
    # With `|` the right side wins. So the first LimitRange takes precedence, and within an item the bounds
    # serve as defaults only where none is given.
    for limit_range in reversed(ranges):
        for item in limit_range.spec.limits:
            if item.type == "Container":
                limits |= item.max | item.default
                requests |= item.min | item.max | item.default | item.default_request
    if not requests:
        return pod

    def with_defaults(container: Container) -> Container:
        declared = container.resources
        resources = declared.model_copy(
            update={"requests": requests | declared.requests, "limits": limits | declared.limits}
        )
        return container.model_copy(update={"resources": resources})

    return with_spec(
        pod,
        containers=tuple(map(with_defaults, pod.spec.containers)),
        init_containers=tuple(map(with_defaults, pod.spec.init_containers)),
    )


def pod_resources(pod: Pod) -> ResourceRequirements:
    """Return a pod's total requests and limits, without overhead."""
    declared = pod.spec.resources or ResourceRequirements()
    requests = aggregate_containers(pod, lambda container: container.resources.requests)
    limits = aggregate_containers(pod, lambda container: container.resources.limits)
    return declared.model_copy(
        update={"requests": requests | declared.requests, "limits": limits | declared.limits}
    )


def range_violations(pod: Pod, ranges: Sequence[LimitRange]) -> Iterator[str]:
    """Yield the reasons for which LimitRanges reject a pod that has its defaults."""
    for limit_range in ranges:
        containers = [item.resources for item in (*pod.spec.containers, *pod.spec.init_containers)]
        resources_by_type = {"Container": containers, "Pod": [pod_resources(pod)]}
        for item in limit_range.spec.limits:
            for resources in resources_by_type.get(item.type, ()):
                for rule, name, bound in _violated_bounds(item, resources.requests, resources.limits):
                    amount = format_quantity(bound)
                    yield f"LimitRange {limit_range.key}: the {rule} for {name} per {item.type} is {amount}"


def claim_violations(claim: PersistentVolumeClaim, ranges: Sequence[LimitRange]) -> Iterator[str]:
    """Yield the reasons for which LimitRanges reject a PersistentVolumeClaim."""
    requests = claim.spec.resources.requests
    for limit_range in ranges:
        for item in (item for item in limit_range.spec.limits if item.type == "PersistentVolumeClaim"):
            for rule, name, bound in _violated_bounds(item, requests, requests):
                amount = format_quantity(bound)
                yield f"LimitRange {limit_range.key}: the {rule} for {name} per {item.type} is {amount}"


def _violated_bounds(
    item: LimitRangeItem, requests: Mapping[str, Fraction], limits: Mapping[str, Fraction]
) -> Iterator[tuple[str, str, Fraction]]:
    """Yield the name of the rule, the resource and the bound of each violation."""
    for name, bound in item.min.items():
        if requests.get(name, 0) < bound or limits.get(name, bound) < bound:
            yield "minimum", name, bound
    for name, bound in item.max.items():
        if name not in limits or max(limits[name], requests.get(name, 0)) > bound:
            yield "maximum", name, bound
    for name, bound in item.max_limit_request_ratio.items():
        if not limits.get(name) or limits[name] > bound * requests.get(name, 0):
            yield "maximum ratio of limit to request", name, bound
    for name, bound in item.default.items():
        # A limit that came from the default must not be below the request.
        if limits.get(name) == bound and requests.get(name, 0) > bound:
            yield "default limit", name, bound
