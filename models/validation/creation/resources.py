"""Validate the requests and limits of new containers and pods.

Unlike the API server, this accepts a request for an extended resource without a limit.

Source: kubernetes pkg/apis/core/validation (ValidateResourceRequirements, validateContainerResourceName).
"""

from collections.abc import Iterable, Mapping
from fractions import Fraction
from functools import lru_cache

from ...kubernetes.pod import Container, Pod, PodSpec, ResourceRequirements
from ...kubernetes.quantity import format_quantity, parse_quantity
from ...kubernetes.requests import aggregate_containers, is_extended_resource
from ..faults import FieldError, FieldErrors, child_path
from .names import format_errors, label_name_error, qualified_name_error

_HUGE_PAGES = "hugepages-"


@lru_cache(maxsize=4096)
def resource_name_error(name: str) -> str:
    """Return why a string is not a container resource name; empty if it is one."""
    # A ResourceQuota names an extended resource as `requests.<name>`, so that must be valid too.
    if is_extended_resource(name) and (problem := qualified_name_error(f"requests.{name}")):
        return problem
    return qualified_name_error(name)


@lru_cache(maxsize=4096)
def _page_size(name: str) -> Fraction:
    """Return the size of a page by the resource's name; 0 if it has none."""
    try:
        size = parse_quantity(name.removeprefix(_HUGE_PAGES))
    except ValueError:
        return Fraction(0)
    return size if size > 0 and size.denominator == 1 else Fraction(0)


def new_amount_errors(amounts: Mapping[str, Fraction], path: str) -> FieldErrors:
    """Find invalid resource names, and amounts that are not a multiple of the huge page size."""
    for name, quantity in amounts.items():
        if problem := resource_name_error(name):
            yield FieldError(child_path(path, name), problem)
        elif name.startswith(_HUGE_PAGES):
            page_size = _page_size(name)
            if not page_size:
                yield FieldError(child_path(path, name), "must include a page size, such as hugepages-2Mi")
            elif quantity % page_size:
                amount = format_quantity(quantity)
                yield FieldError(child_path(path, name), f"must be a multiple of the page size, not {amount}")


def new_resource_errors(resources: ResourceRequirements, path: str) -> FieldErrors:
    """Validate the resources of a container, or of a pod as a whole."""
    requests, limits = resources.requests, resources.limits
    if requests:
        yield from new_amount_errors(requests, f"{path}.requests")
    if limits:
        yield from new_amount_errors(limits, f"{path}.limits")
    huge_page_names = [name for name in (*requests, *limits) if name.startswith(_HUGE_PAGES)]
    if huge_page_names:
        yield from _huge_page_errors(requests, limits, huge_page_names, path)
    if resources.claims:
        yield from _claim_errors(resources, f"{path}.claims")


def new_pod_level_errors(spec: PodSpec, path: str) -> FieldErrors:
    """Find containers that together request more than their pod, or have a higher limit (KEP-2837)."""
    pod_level = spec.resources
    if pod_level is None:
        return
    totals = aggregate_containers(Pod.model_construct(spec=spec), _effective_requests)
    for name, quantity in totals.items():
        pod_amount = pod_level.requests.get(name)
        if pod_amount is not None and quantity > pod_amount:
            yield FieldError(
                child_path(f"{path}.resources.requests", name),
                f"must be at least what the containers request, {format_quantity(quantity)}, "
                f"not {format_quantity(pod_amount)}",
            )
    for index, container in enumerate(spec.containers):
        for name, quantity in container.resources.limits.items():
            pod_amount = pod_level.limits.get(name)
            if pod_amount is not None and quantity > pod_amount:
                yield FieldError(
                    child_path(f"{path}.containers[{index}].resources.limits", name),
                    f"must be at most the pod's limit of {format_quantity(pod_amount)}, "
                    f"not {format_quantity(quantity)}",
                )


def _effective_requests(container: Container) -> Mapping[str, Fraction]:
    return {**container.resources.limits, **container.resources.requests}


def _huge_page_errors(
    requests: Mapping[str, Fraction],
    limits: Mapping[str, Fraction],
    huge_page_names: Iterable[str],
    path: str,
) -> FieldErrors:
    for name in huge_page_names:
        if name not in limits:
            yield FieldError(child_path(f"{path}.limits", name), "required with a request for huge pages")
    if not {"cpu", "memory"} & (requests.keys() | limits.keys()):
        yield FieldError(path, "must request cpu or memory along with huge pages")


def _claim_errors(resources: ResourceRequirements, path: str) -> FieldErrors:
    """Find a claim that is referenced both as a whole and by request."""
    fully_used: set[str] = set()
    partly_used: set[str] = set()
    for index, claim in enumerate(resources.claims):
        if claim.name in fully_used or (not claim.request and claim.name in partly_used):
            yield FieldError(f"{path}[{index}]", f"duplicate {claim.name!r}")
        if claim.request:
            partly_used.add(claim.name)
        else:
            fully_used.add(claim.name)
        yield from format_errors(claim.request, label_name_error, f"{path}[{index}].request")
