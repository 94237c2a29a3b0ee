"""Validate new ResourceSlices and DeviceTaintRules.

Unlike the API server, this accepts a slice with both shared counters and devices (as kube-scheduler 1.34
does), a request policy on an unshared device, and a policy range that ends beyond the capacity.

Source: kubernetes pkg/apis/resource/validation (validateResourceSliceSpec and its callees).
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from fractions import Fraction

from ...kubernetes import resource_api
from ...kubernetes.quantity import format_quantity, unit_ceil
from ..faults import FieldError, FieldErrors, at_most_items, child_path, required_text, unique
from .metadata import new_node_selector_errors
from .names import (
    attribute_name_error,
    driver_name_error,
    format_errors,
    label_name_error,
    label_value_error,
    list_format_errors,
    object_name_error,
    pool_name_error,
    qualified_name_error,
)

_MAX_STRING_BYTES = 64
_MAX_CONDITIONS = 4
_MAX_COUNTERS = 32
_MAX_VALID_VALUES = 10
_MAX_CONSUMED_SETS = 2
# Applies if any device has taints or counters.
_MAX_DEVICES = 64
# Counter sets in a slice without devices, and in one with devices (as in 1.34).
_MAX_SETS, _MAX_SETS_WITH_DEVICES = 8, 32


def new_slice_errors(item: resource_api.ResourceSlice, *, has_valid_parts: bool = False) -> FieldErrors:
    """Validate a new slice. `has_valid_parts` says that each device and counter set has passed on its own."""
    spec = item.spec
    yield from format_errors(spec.driver, driver_name_error, "spec.driver")
    yield from format_errors(spec.pool.name, pool_name_error, "spec.pool.name")
    yield from _node_selection_errors(spec, "spec")
    if spec.node_selector is not None and len(spec.node_selector.node_selector_terms) != 1:
        yield FieldError("spec.nodeSelector.nodeSelectorTerms", "must have exactly one term")
    if any(device.taints or device.consumes_counters for device in spec.devices):
        yield from at_most_items(len(spec.devices), _MAX_DEVICES, "spec.devices")
    for index, device in enumerate(() if has_valid_parts else spec.devices):
        yield from new_device_errors(device, bool(spec.per_device_node_selection), f"spec.devices[{index}]")
    maximum = _MAX_SETS_WITH_DEVICES if spec.devices else _MAX_SETS
    yield from at_most_items(len(spec.shared_counters), maximum, "spec.sharedCounters")
    for index, counters in enumerate(() if has_valid_parts else spec.shared_counters):
        yield from new_counter_set_errors(counters, f"spec.sharedCounters[{index}]")


def new_device_errors(device: resource_api.Device, per_device: bool, path: str) -> FieldErrors:
    """Validate a device of a new slice, whose `perDeviceNodeSelection` is `per_device`."""
    yield from _device_errors(device, path)
    yield from _device_node_selection_errors(device, per_device, path)


def new_counter_set_errors(counters: resource_api.CounterSet, path: str) -> FieldErrors:
    """Validate a counter set of a new slice."""
    yield from format_errors(counters.name, label_name_error, f"{path}.name")
    yield from _counter_errors(counters.counters, f"{path}.counters")


def _node_selection_errors(
    item: resource_api.Device | resource_api.ResourceSliceSpec, path: str
) -> FieldErrors:
    if item.node_name is not None:
        yield from required_text(item.node_name, f"{path}.nodeName")
        yield from format_errors(item.node_name, object_name_error, f"{path}.nodeName")
    yield from new_node_selector_errors(item.node_selector, f"{path}.nodeSelector")
    if item.all_nodes is False:
        yield FieldError(f"{path}.allNodes", "must be true if set")
    if isinstance(item, resource_api.ResourceSliceSpec) and item.per_device_node_selection is False:
        yield FieldError(f"{path}.perDeviceNodeSelection", "must be true if set")


def _device_node_selection_errors(device: resource_api.Device, per_device: bool, path: str) -> FieldErrors:
    node_selection = (device.node_name, device.node_selector, device.all_nodes)
    given = sum(value is not None for value in node_selection)
    if per_device and given != 1:
        yield FieldError(path, "must have exactly one of nodeName, nodeSelector and allNodes")
    elif given and not per_device:
        yield FieldError(path, "can select nodes only with perDeviceNodeSelection")
    yield from _node_selection_errors(device, path)


def _counter_errors(counters: Mapping[str, resource_api.Counter], path: str) -> FieldErrors:
    if not counters:
        yield FieldError(path, "required")
    yield from at_most_items(len(counters), _MAX_COUNTERS, path)
    for name in counters:
        if problem := label_name_error(name):
            yield FieldError(path, problem)


def _device_errors(device: resource_api.Device, path: str) -> FieldErrors:
    yield from format_errors(device.name, label_name_error, f"{path}.name")
    for name, attribute in device.attributes.items():
        if problem := attribute_name_error(name):
            yield FieldError(f"{path}.attributes", problem)
        where = child_path(f"{path}.attributes", name)
        texts = [("string", attribute.string_value), ("version", attribute.version_value)]
        texts += [(f"strings[{k}]", text) for k, text in enumerate(attribute.strings or ())]
        texts += [(f"versions[{k}]", text) for k, text in enumerate(attribute.versions or ())]
        for field, text in texts:
            if text is not None and len(text.encode()) > _MAX_STRING_BYTES:
                yield FieldError(f"{where}.{field}", f"must have at most {_MAX_STRING_BYTES} bytes")
        for field in ("ints", "bools", "strings", "versions"):
            if getattr(attribute, field) == ():
                yield FieldError(f"{where}.{field}", "must have a value")
    for name, capacity in device.capacity.items():
        if problem := attribute_name_error(name):
            yield FieldError(f"{path}.capacity", problem)
        # A policy for an unshared device has no effect, so the scheduler ignores it.
        if device.allow_multiple_allocations and capacity.request_policy is not None:
            where = f"{child_path(f'{path}.capacity', name)}.requestPolicy"
            yield from _policy_errors(capacity.request_policy, capacity.value, where)
    for index, taint in enumerate(device.taints):
        yield from _taint_errors(taint, f"{path}.taints[{index}]")
    yield from at_most_items(len(device.consumes_counters), _MAX_CONSUMED_SETS, f"{path}.consumesCounters")
    for index, consumption in enumerate(device.consumes_counters):
        where = f"{path}.consumesCounters[{index}]"
        yield from format_errors(consumption.counter_set, label_name_error, f"{where}.counterSet")
        yield from _counter_errors(consumption.counters, f"{where}.counters")
    yield from _condition_errors(device, path)


def _taint_errors(taint: resource_api.DeviceTaint, path: str) -> FieldErrors:
    yield from format_errors(taint.key, qualified_name_error, f"{path}.key")
    yield from format_errors(taint.value, label_value_error, f"{path}.value")


def _condition_errors(device: resource_api.Device, path: str) -> FieldErrors:
    for name, conditions in (
        ("bindingConditions", device.binding_conditions),
        ("bindingFailureConditions", device.binding_failure_conditions),
    ):
        yield from at_most_items(len(conditions), _MAX_CONDITIONS, f"{path}.{name}")
        yield from list_format_errors(conditions, qualified_name_error, f"{path}.{name}")
        yield from unique(conditions, f"{path}.{name}", "")
    for index, condition in enumerate(device.binding_failure_conditions):
        if condition in device.binding_conditions:
            yield FieldError(
                f"{path}.bindingFailureConditions[{index}]", f"{condition!r} is in bindingConditions too"
            )
    if bool(device.binding_conditions) != bool(device.binding_failure_conditions):
        missing = "bindingFailureConditions" if device.binding_conditions else "bindingConditions"
        yield FieldError(
            f"{path}.{missing}",
            "required: bindingConditions and bindingFailureConditions must be set together",
        )


def _policy_errors(policy: resource_api.CapacityRequestPolicy, maximum: Fraction, path: str) -> FieldErrors:
    if not policy.valid_values and policy.valid_range is None:
        return
    if policy.default is None:
        yield FieldError(f"{path}.default", "required with validValues and with validRange")
    elif policy.valid_values:
        yield from _value_errors(policy.valid_values, policy.default, maximum, f"{path}.validValues")
    elif policy.valid_range is not None:
        yield from _range_errors(policy.valid_range, policy.default, maximum, f"{path}.validRange")


def _value_errors(values: Sequence[Fraction], default: Fraction, maximum: Fraction, path: str) -> FieldErrors:
    yield from at_most_items(len(values), _MAX_VALID_VALUES, path)
    for index, value in enumerate(values):
        if index and value <= values[index - 1]:
            yield FieldError(f"{path}[{index}]", "must be greater than the previous value")
        if value > maximum:
            yield FieldError(
                f"{path}[{index}]",
                f"must be at most the capacity, {format_quantity(maximum)}, not {format_quantity(value)}",
            )
    if default not in values:
        yield FieldError(path, f"must include the default, {format_quantity(default)}")


def _range_errors(
    allowed: resource_api.CapacityRequestPolicyRange, default: Fraction, maximum: Fraction, path: str
) -> FieldErrors:
    if allowed.min is None:
        yield FieldError(f"{path}.min", "required")
        return
    if allowed.min > maximum:
        yield FieldError(f"{path}.min", f"must be at most the capacity, {format_quantity(maximum)}")
    if allowed.max is not None and allowed.min > allowed.max:
        yield FieldError(f"{path}.max", f"must be at least min, {format_quantity(allowed.min)}")
    if default < allowed.min or (allowed.max is not None and default > allowed.max):
        yield FieldError(f"{path}.default", f"{format_quantity(default)} is outside validRange")
    if not allowed.step:
        return
    for name, value in (("default", default), ("max", allowed.max)):
        # Older releases round up to whole units before this check; either form is accepted.
        if value is None or not (value - allowed.min) % allowed.step:
            continue
        if (unit_ceil(value) - unit_ceil(allowed.min)) % unit_ceil(allowed.step):
            yield FieldError(f"{path}.step", f"must evenly divide the distance from min to {name}")


def new_taint_rule_errors(rule: resource_api.DeviceTaintRule) -> FieldErrors:
    """Validate a new rule that taints devices."""
    yield from _taint_errors(rule.spec.taint, "spec.taint")
    selector = rule.spec.device_selector
    if selector is not None:
        yield from format_errors(selector.driver, driver_name_error, "spec.deviceSelector.driver")
        yield from format_errors(selector.pool, pool_name_error, "spec.deviceSelector.pool")
        yield from format_errors(selector.device, label_name_error, "spec.deviceSelector.device")
