"""The values and bounds of the tiers that a user adds with `kubestow.tier`."""

from __future__ import annotations

from numbers import Real
from types import MappingProxyType
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.errors import ExtensionError
from ...models.extensions import attributed
from ...models.tiers import CUSTOM_TIERS, CustomTier

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ...framework.index.cluster import Cluster

#: The largest magnitude of a value. Sums of a few values are exact as floats.
MAX_VALUE: Final = 2**50
#: The magnitude that stands for a missing bound during a search. No plan attains it.
UNBOUNDED: Final = 2**52


def custom_tiers(cluster: Cluster) -> Mapping[str, CustomTier]:
    """Return the custom tiers of a round by name."""
    return {} if cluster.snapshot.ignores_custom_tiers else CUSTOM_TIERS.data


def custom_value(
    tier: CustomTier, cluster: Cluster, placed: Mapping[int, int], victims: Iterable[int]
) -> int:
    """Return a custom tier's value for a plan."""
    label = f"tier {tier.name}"
    value = attributed(label, tier.value)(
        cluster.for_custom_plugins(), MappingProxyType(placed), frozenset(victims)
    )
    if not isinstance(value, Real | np.bool_) or not abs(float(value)) <= MAX_VALUE or float(value) % 1:
        raise ExtensionError(
            f"{label}: its value must be an integer within ±2**50, not {value!r}; rescale it"
        )
    return int(float(value))


def missing_bound(tier: CustomTier) -> int:
    """Return the bound that a custom tier has until its encoder gives one."""
    return UNBOUNDED if tier.sense == "max" else -UNBOUNDED


def reported_bound(name: str, bound: int | None) -> int | None:
    """Return a tier's bound, or None in place of `missing_bound`."""
    return None if bound is None or (name in CUSTOM_TIERS and abs(bound) >= UNBOUNDED) else bound
