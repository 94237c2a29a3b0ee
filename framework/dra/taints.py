"""Device taints and the tolerations of requests (KEP-5055).

Source: k8s.io/dynamic-resource-allocation/resourceclaim (ToleratesTaint), resourceslice/tracker.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...models.kubernetes import resource_api as api
    from .devices import Device
    from .selection import Selections

_REPELLING: Final = ("NoSchedule", "NoExecute")


def repels(taint: api.DeviceTaint) -> bool:
    """Whether a taint excludes requests that do not tolerate it; the effect `None` is only informational."""
    return taint.effect in _REPELLING


def tolerates(toleration: api.DeviceToleration, taint: api.DeviceTaint) -> bool:
    """Whether a toleration matches a taint."""
    if toleration.effect and toleration.effect != taint.effect:
        return False
    if toleration.key and toleration.key != taint.key:
        return False
    return toleration.operator == "Exists" or toleration.value == taint.value


def tolerated(taints: Iterable[api.DeviceTaint], tolerations: tuple[api.DeviceToleration, ...]) -> bool:
    """Whether all taints are tolerated."""
    return all(any(tolerates(t, taint) for t in tolerations) for taint in taints)


def apply_taints(
    devices: Iterable[Device], rules: Iterable[api.DeviceTaintRule], selections: Selections
) -> None:
    """Give every device its repelling taints: its own, then those of the rules that name it."""
    rules = [rule for rule in rules if repels(rule.spec.taint) and rule.spec.device_selector is not None]
    for device in devices:
        if not (rules or device.spec.taints):
            continue
        device_taints = tuple(taint for taint in device.spec.taints if repels(taint))
        rule_taints = tuple(rule.spec.taint for rule in rules if _selects(rule.spec, device, selections))
        device.taints = device_taints + rule_taints


def _selects(rule: api.DeviceTaintRuleSpec, device: Device, selections: Selections) -> bool:
    """Whether a rule selects a device. A selector that fails on the device does not select it."""
    selector = rule.device_selector
    assert selector is not None
    id_ = device.id
    fields = ((selector.driver, id_.driver), (selector.pool, id_.pool), (selector.device, id_.device))
    if any(name is not None and name != actual for name, actual in fields):
        return False
    if selector.device_class_name is None and not selector.selectors:
        return True
    selection = selections.of(selector.device_class_name, selector.selectors)
    return selection is not None and selection.match(device) is True
