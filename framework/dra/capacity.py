"""How much of a device's capacities a request takes (consumable capacity, KEP-5075).

For each capacity of the device, a request consumes the requested amount, rounded up according to the
capacity's policy. Without a requested amount it consumes the policy's default, or else the whole capacity.

    range:  max(min, min + step * ceil((requested - min) / step)), at most max
    values: the smallest listed value that is at least the requested amount

Source: k8s.io/dynamic-resource-allocation/structured (consumable_capacity.go).
"""

from __future__ import annotations

from fractions import Fraction
from typing import TYPE_CHECKING

from .devices import qualified

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...models.kubernetes import resource_api as api

Amounts = dict[str, Fraction]
"""Amounts by the fully qualified name of their capacity."""


UsageLimits = tuple[tuple[str, int, int], ...]
"""For each capacity, its name and the most that others may consume, as a numerator and a denominator."""


def is_within(used: Amounts, limits: UsageLimits) -> bool:
    """Whether no consumed amount exceeds its limit. Comparing `Fraction`s takes several times as long."""
    for name, limit, scale in limits:
        if name in used:
            numerator, denominator = used[name].as_integer_ratio()
            if numerator * scale > limit * denominator:
                return False
    return True


def rounded(requested: Fraction | None, capacity: api.DeviceCapacity) -> Fraction | None:
    """Return the amount consumed of a capacity; None if its policy allows no sufficient amount."""
    policy = capacity.request_policy
    if policy is None:
        return capacity.value if requested is None else requested
    if requested is None:
        if policy.default is not None:
            return policy.default
        requested = capacity.value
    if policy.valid_range is not None:
        return _in_range(requested, policy.valid_range)
    if policy.valid_values:
        return min((value for value in policy.valid_values if value >= requested), default=None)
    return requested


def _in_range(requested: Fraction, allowed: api.CapacityRequestPolicyRange) -> Fraction | None:
    minimum = allowed.min if allowed.min is not None else Fraction(0)
    amount = max(requested, minimum)
    if allowed.step:
        steps = -((minimum - amount) // allowed.step)  # rounded up
        amount = minimum + steps * allowed.step
    return None if allowed.max is not None and amount > allowed.max else amount


def capacities(device: api.Device, driver: str) -> dict[str, api.DeviceCapacity]:
    """Return a device's capacities by full name; one spelled with its domain wins over one without."""
    qualified_last = sorted(device.capacity.items(), key=lambda item: "/" in item[0])
    return {qualified(name, driver): capacity for name, capacity in qualified_last}


def consumption(
    device: api.Device, driver: str, requested: Mapping[str, Fraction], *, any_spelling: bool = False
) -> Amounts | None:
    """Return the amount that a request consumes of each capacity of a device.

    With `any_spelling` (`Release.qualifies_capacities`), names are compared with their domains.

    Returns
    -------
    dict or None
        None if the device lacks a capacity that is asked for, or cannot give an amount that is enough.
    """
    available = capacities(device, driver)
    by_full_name = {qualified(name, driver): amount for name, amount in requested.items()}
    names, published = (by_full_name, available) if any_spelling else (requested, device.capacity)
    if not names.keys() <= published.keys():
        return None
    amounts: Amounts = {}
    for name, capacity in available.items():
        amount = rounded(by_full_name.get(name), capacity)
        if amount is None or amount > capacity.value:
            return None
        amounts[name] = amount
    return amounts
