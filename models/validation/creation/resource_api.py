"""Validate new ResourceClaims and DeviceClasses.

Source: kubernetes pkg/apis/resource/validation.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from ...kubernetes.requests import is_extended_resource
from ..faults import FieldError, FieldErrors
from .metadata import map_errors
from .names import (
    format_errors,
    full_attribute_name_error,
    label_name_error,
    label_value_error,
    object_name_error,
    qualified_name_error,
)
from .resources import resource_name_error

if TYPE_CHECKING:
    from ...kubernetes.resource_api import (
        DeviceClaim,
        DeviceClass,
        DeviceSubRequest,
        DeviceToleration,
        ExactDeviceRequest,
        ResourceClaim,
        ResourceClaimTemplate,
    )


def _toleration_errors(tolerations: Sequence[DeviceToleration], path: str) -> FieldErrors:
    for index, item in enumerate(tolerations):
        yield from format_errors(item.key, qualified_name_error, f"{path}[{index}].key")
        yield from format_errors(item.value, label_value_error, f"{path}[{index}].value")


def _request_errors(request: ExactDeviceRequest | DeviceSubRequest, path: str) -> FieldErrors:
    yield from format_errors(request.device_class_name, object_name_error, f"{path}.deviceClassName")
    yield from _toleration_errors(request.tolerations, f"{path}.tolerations")


def _claim_errors(claim: DeviceClaim, path: str) -> FieldErrors:
    for index, request in enumerate(claim.requests):
        where = f"{path}.requests[{index}]"
        yield from format_errors(request.name, label_name_error, f"{where}.name")
        if request.exactly is not None:
            yield from _request_errors(request.exactly, f"{where}.exactly")
        for number, alternative in enumerate(request.first_available):
            yield from format_errors(
                alternative.name, label_name_error, f"{where}.firstAvailable[{number}].name"
            )
            yield from _request_errors(alternative, f"{where}.firstAvailable[{number}]")
    for index, constraint in enumerate(claim.constraints):
        for name, value in (
            ("matchAttribute", constraint.match_attribute),
            ("distinctAttribute", constraint.distinct_attribute),
        ):
            # If both are set, the API server validates only the first.
            if value is not None:
                if problem := full_attribute_name_error(value):
                    yield FieldError(f"{path}.constraints[{index}].{name}", problem)
                break


def new_claim_errors(claim: ResourceClaim) -> FieldErrors:
    """Validate a new claim."""
    yield from _claim_errors(claim.spec.devices, "spec.devices")


def new_claim_template_errors(template: ResourceClaimTemplate) -> FieldErrors:
    """Validate a new template of claims."""
    yield from map_errors(template.spec.metadata, "spec.metadata")
    yield from _claim_errors(template.spec.spec.devices, "spec.spec.devices")


def new_device_class_errors(item: DeviceClass) -> FieldErrors:
    """Validate a new device class."""
    name = item.spec.extended_resource_name
    if name is None:
        return
    is_valid = is_extended_resource(name) and not resource_name_error(name)
    if not is_valid:
        yield FieldError(
            "spec.extendedResourceName",
            f"must be <domain>/<name> outside kubernetes.io, such as nvidia.com/gpu, not {name!r}",
        )
