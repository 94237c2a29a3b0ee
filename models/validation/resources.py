"""Validate the requests and limits of containers and pods, and the resources of nodes.

Unlike the API server, this accepts a request for an extended resource without a limit. The scheduler does not
need one, and inputs made for a study often leave the limits out.

Source: kubernetes pkg/apis/core/validation (ValidateResourceRequirements).
"""

from collections.abc import Collection, Mapping
from fractions import Fraction

from ..kubernetes.pod import ResourceRequirements
from ..kubernetes.quantity import format_quantity
from ..kubernetes.requests import is_extended_resource, pod_level_resource
from .faults import FieldError, FieldErrors, child_path, not_negative


def amount_errors(amounts: Mapping[str, Fraction], path: str) -> FieldErrors:
    """Find amounts that are negative, or fractional for an indivisible resource."""
    yield from not_negative(amounts, path)
    for name, quantity in amounts.items():
        if quantity.denominator != 1 and (name == "pods" or is_extended_resource(name)):
            yield FieldError(child_path(path, name), f"must be an integer, not {format_quantity(quantity)}")


def name_errors(amounts: Mapping[str, Fraction], path: str) -> FieldErrors:
    """Find names that are not container resources."""
    for name in amounts:
        if name in ("cpu", "memory", "ephemeral-storage") or name.startswith("hugepages-"):
            continue
        if "/" not in name or not (is_extended_resource(name) or "kubernetes.io/" in name):
            yield FieldError(
                child_path(path, name),
                "is not a container resource; use cpu, memory, ephemeral-storage, hugepages-<size> "
                "or <domain>/<name>",
            )


def _limit_errors(resources: ResourceRequirements, path: str) -> FieldErrors:
    for name, request in resources.requests.items():
        limit = resources.limits.get(name)
        if limit is None or request is limit or request == limit:
            continue
        if request > limit:
            message = f"must be at most the limit of {format_quantity(limit)}, not {format_quantity(request)}"
        elif is_extended_resource(name) or name.startswith("hugepages-"):
            message = f"must equal the limit of {format_quantity(limit)}, not {format_quantity(request)}"
        else:
            continue
        yield FieldError(child_path(f"{path}.requests", name), message)


def container_resource_errors(
    resources: ResourceRequirements, claims: Collection[str], path: str
) -> FieldErrors:
    """Validate a container's resources; `claims` are the names of the pod's resource claims."""
    for part, amounts in (("limits", resources.limits), ("requests", resources.requests)):
        if amounts:
            yield from name_errors(amounts, f"{path}.{part}")
            yield from amount_errors(amounts, f"{path}.{part}")
    if resources.limits:
        yield from _limit_errors(resources, path)
    seen: set[tuple[str, str | None]] = set()
    for index, claim in enumerate(resources.claims):
        where = f"{path}.claims[{index}]"
        if claim.name not in claims:
            yield FieldError(f"{where}.name", f"must be one of the pod's resource claims, not {claim.name!r}")
        if (claim.name, claim.request) in seen:
            yield FieldError(where, f"duplicate {claim.name!r}")
        seen.add((claim.name, claim.request))


def pod_resource_errors(resources: ResourceRequirements | None, path: str) -> FieldErrors:
    """Validate the resources of a pod as a whole (KEP-2837)."""
    if resources is None:
        return
    for part, amounts in (("limits", resources.limits), ("requests", resources.requests)):
        for name in amounts:
            if not pod_level_resource(name):
                yield FieldError(
                    child_path(f"{path}.{part}", name),
                    "is not a pod-level resource; use cpu, memory or hugepages-<size>",
                )
        yield from amount_errors(amounts, f"{path}.{part}")
    yield from _limit_errors(resources, path)
