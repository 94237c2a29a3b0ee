"""Validate ResourceClaims, ResourceSlices, DeviceClasses and DeviceTaintRules.

Source: kubernetes pkg/apis/resource/validation; the limits are those of the newest release, so that no served
object is refused.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from ..kubernetes.semver import parse_version
from .common import node_selector_errors
from .faults import (
    FieldError,
    FieldErrors,
    LimitError,
    at_least,
    at_most_items,
    child_path,
    not_negative,
    required_text,
    unique,
)

if TYPE_CHECKING:
    from ..kubernetes.resource_api import (
        CapacityRequestPolicy,
        Device,
        DeviceClaim,
        DeviceClass,
        DeviceConstraint,
        DeviceRequest,
        DeviceSelector,
        DeviceSubRequest,
        DeviceTaint,
        DeviceTaintRule,
        DeviceToleration,
        ExactDeviceRequest,
        ResourceClaim,
        ResourceClaimStatus,
        ResourceClaimTemplate,
        ResourceSlice,
    )

_MAX_SELECTORS = 32
_MAX_EXPRESSION_BYTES = 10 * 1024
_MAX_TOLERATIONS = 16
_MAX_ALTERNATIVES = 8
_MAX_REQUESTS = 32
_MAX_CONSTRAINTS = 32
_MAX_CONSUMERS = 256
_MAX_ALLOCATED_DEVICES = 32
_MAX_ATTRIBUTES_AND_CAPACITIES = 32
_MAX_TAINTS = 16
_MAX_DEVICES_PER_SLICE = 128


def _selector_errors(selectors: Sequence[DeviceSelector], path: str) -> FieldErrors:
    yield from at_most_items(len(selectors), _MAX_SELECTORS, path)
    for index, selector in enumerate(selectors):
        where = f"{path}[{index}].cel"
        if selector.cel is None:
            yield FieldError(where, "required")
            continue
        yield from required_text(selector.cel.expression, f"{where}.expression")
        if len(selector.cel.expression.encode()) > _MAX_EXPRESSION_BYTES:
            yield LimitError(f"{where}.expression", "must have at most 10 KiB")


def _toleration_errors(tolerations: Sequence[DeviceToleration], path: str) -> FieldErrors:
    yield from at_most_items(len(tolerations), _MAX_TOLERATIONS, path)
    for index, item in enumerate(tolerations):
        if item.operator == "Exists" and item.value:
            yield FieldError(f"{path}[{index}].value", "must be empty with operator Exists")


def _request_option_errors(request: ExactDeviceRequest | DeviceSubRequest, path: str) -> FieldErrors:
    yield from required_text(request.device_class_name, f"{path}.deviceClassName")
    if request.allocation_mode == "ExactCount":
        if request.count < 1:
            yield FieldError(f"{path}.count", f"must be greater than 0, not {request.count}")
    elif "count" in request.model_fields_set:
        yield FieldError(f"{path}.count", "cannot be set with allocationMode All")
    yield from _selector_errors(request.selectors, f"{path}.selectors")
    yield from _toleration_errors(request.tolerations, f"{path}.tolerations")


def _request_errors(request: DeviceRequest, path: str) -> FieldErrors:
    yield from required_text(request.name, f"{path}.name")
    if (request.exactly is not None) == bool(request.first_available):
        yield FieldError(path, "must have exactly one of exactly and firstAvailable")
    if request.exactly is not None:
        yield from _request_option_errors(request.exactly, f"{path}.exactly")
    yield from at_most_items(len(request.first_available), _MAX_ALTERNATIVES, f"{path}.firstAvailable")
    for index, alternative in enumerate(request.first_available):
        where = f"{path}.firstAvailable[{index}]"
        yield from required_text(alternative.name, f"{where}.name")
        yield from _request_option_errors(alternative, where)
    yield from unique((item.name for item in request.first_available), f"{path}.firstAvailable", "name")


def _constraint_errors(constraint: DeviceConstraint, names: frozenset[str], path: str) -> FieldErrors:
    attributes = (
        ("matchAttribute", constraint.match_attribute),
        ("distinctAttribute", constraint.distinct_attribute),
    )
    # If both are set, the first applies.
    if all(value is None for _, value in attributes):
        yield FieldError(path, "must have matchAttribute or distinctAttribute")
    for name, value in attributes:
        if value is not None and not all(value.partition("/")):  # needs a domain, a slash and a name
            yield FieldError(f"{path}.{name}", f"must be <domain>/<name>, not {value!r}")
    for index, request in enumerate(constraint.requests):
        if request not in names:
            yield FieldError(
                f"{path}.requests[{index}]", f"must name a request of the claim, not {request!r}"
            )
    yield from unique(constraint.requests, f"{path}.requests", "")


def device_claim_errors(claim: DeviceClaim, path: str) -> FieldErrors:
    """Validate the requests and constraints of a claim."""
    yield from at_most_items(len(claim.requests), _MAX_REQUESTS, f"{path}.requests")
    for index, request in enumerate(claim.requests):
        yield from _request_errors(request, f"{path}.requests[{index}]")
    yield from unique((request.name for request in claim.requests), f"{path}.requests", "name")
    names = frozenset(
        name
        for request in claim.requests
        for name in (request.name, *(f"{request.name}/{item.name}" for item in request.first_available))
    )
    yield from at_most_items(len(claim.constraints), _MAX_CONSTRAINTS, f"{path}.constraints")
    for index, constraint in enumerate(claim.constraints):
        yield from _constraint_errors(constraint, names, f"{path}.constraints[{index}]")


def claim_errors(claim: ResourceClaim) -> FieldErrors:
    """Validate a claim and its allocation."""
    yield from device_claim_errors(claim.spec.devices, "spec.devices")
    yield from claim_status_errors(claim.status)


def claim_status_errors(status: ResourceClaimStatus) -> FieldErrors:
    """Validate a claim's allocation and reservations."""
    yield from at_most_items(len(status.reserved_for), _MAX_CONSUMERS, "status.reservedFor")
    if status.allocation is not None:
        results = status.allocation.devices.results
        yield from at_most_items(len(results), _MAX_ALLOCATED_DEVICES, "status.allocation.devices.results")
        yield from node_selector_errors(status.allocation.node_selector, "status.allocation.nodeSelector")
        for index, result in enumerate(results):
            yield from not_negative(
                result.consumed_capacity, f"status.allocation.devices.results[{index}].consumedCapacity"
            )


def claim_template_errors(template: ResourceClaimTemplate) -> FieldErrors:
    """Validate a template of claims."""
    yield from device_claim_errors(template.spec.spec.devices, "spec.spec.devices")


def device_class_errors(item: DeviceClass) -> FieldErrors:
    """Validate a device class."""
    yield from _selector_errors(item.spec.selectors, "spec.selectors")


def _taint_errors(taint: DeviceTaint, path: str) -> FieldErrors:
    yield from required_text(taint.key, f"{path}.key")


def device_taint_rule_errors(rule: DeviceTaintRule) -> FieldErrors:
    """Validate a rule that taints devices."""
    yield from _taint_errors(rule.spec.taint, "spec.taint")
    if rule.spec.device_selector is not None:
        yield from _selector_errors(rule.spec.device_selector.selectors, "spec.deviceSelector.selectors")


def _version_errors(text: str, path: str) -> FieldErrors:
    try:
        parse_version(text)
    except ValueError as error:
        yield FieldError(f"{path}.version", str(error))


def _policy_errors(policy: CapacityRequestPolicy, path: str) -> FieldErrors:
    if policy.valid_range is not None and policy.valid_values:
        yield FieldError(path, "must have at most one of validRange and validValues")
    if policy.valid_range is not None and policy.valid_range.step == 0:
        yield FieldError(f"{path}.validRange.step", "must be greater than 0")


def device_errors(device: Device, path: str) -> FieldErrors:
    """Validate a device of a slice."""
    yield from required_text(device.name, f"{path}.name")
    yield from at_most_items(
        len(device.attributes) + len(device.capacity), _MAX_ATTRIBUTES_AND_CAPACITIES, f"{path}.attributes"
    )
    for name, attribute in device.attributes.items():
        values = (
            attribute.int_value,
            attribute.bool_value,
            attribute.string_value,
            attribute.version_value,
            attribute.ints,
            attribute.bools,
            attribute.strings,
            attribute.versions,
        )
        if sum(value is not None for value in values) != 1:
            yield FieldError(
                child_path(f"{path}.attributes", name),
                "must have exactly one of int, bool, string and version",
            )
        single = () if attribute.version_value is None else (attribute.version_value,)
        for version in (*single, *(attribute.versions or ())):
            yield from _version_errors(version, child_path(f"{path}.attributes", name))
    for name, item in device.capacity.items():
        if item.request_policy is not None:
            yield from _policy_errors(
                item.request_policy, f"{child_path(f'{path}.capacity', name)}.requestPolicy"
            )
    for index, consumption in enumerate(device.consumes_counters):
        where = f"{path}.consumesCounters[{index}]"
        yield from required_text(consumption.counter_set, f"{where}.counterSet")
    yield from unique(
        (item.counter_set for item in device.consumes_counters), f"{path}.consumesCounters", "counterSet"
    )
    yield from at_most_items(len(device.taints), _MAX_TAINTS, f"{path}.taints")
    for index, taint in enumerate(device.taints):
        yield from _taint_errors(taint, f"{path}.taints[{index}]")
    yield from node_selector_errors(device.node_selector, f"{path}.nodeSelector")


def slice_errors(item: ResourceSlice, *, has_valid_parts: bool = False) -> FieldErrors:
    """Validate a slice. `has_valid_parts` says that each of its devices has passed on its own."""
    spec = item.spec
    yield from required_text(spec.driver, "spec.driver")
    yield from required_text(spec.pool.name, "spec.pool.name")
    yield from at_least(spec.pool.generation, 0, "spec.pool.generation")
    yield from at_least(spec.pool.resource_slice_count, 1, "spec.pool.resourceSliceCount")
    node_selection = (
        spec.node_name,
        spec.node_selector,
        spec.all_nodes or None,
        spec.per_device_node_selection or None,
    )
    # A slice that holds only counters may leave the nodes to the slices with the devices.
    only_counters = spec.shared_counters and not spec.devices
    if not only_counters and sum(value is not None for value in node_selection) != 1:
        yield FieldError(
            "spec",
            "must have exactly one of nodeName, nodeSelector, allNodes and perDeviceNodeSelection",
        )
    yield from node_selector_errors(spec.node_selector, "spec.nodeSelector")
    yield from at_most_items(len(spec.devices), _MAX_DEVICES_PER_SLICE, "spec.devices")
    for index, device in enumerate(() if has_valid_parts else spec.devices):
        yield from device_errors(device, f"spec.devices[{index}]")
    yield from unique((device.name for device in spec.devices), "spec.devices", "name")
    for index, counters in enumerate(spec.shared_counters):
        where = f"spec.sharedCounters[{index}]"
        yield from required_text(counters.name, f"{where}.name")
    yield from unique((counters.name for counters in spec.shared_counters), "spec.sharedCounters", "name")
