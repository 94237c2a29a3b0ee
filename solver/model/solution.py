"""A solution of the round model."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .device_solution import DeviceSolution


@dataclass(frozen=True)
class Solution:
    """Newly scheduled pods by (class, node), victims by class, goal values by name, and devices."""

    counts: Mapping[tuple[int, int], int]
    evictions: Mapping[int, int]
    goals: Mapping[str, int]
    devices: DeviceSolution | None = None
