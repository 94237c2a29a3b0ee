"""A solution of the CP-SAT model of a round, and the subsets of its classes that are ordered together."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .device_solution import DeviceSolution


@dataclass(frozen=True)
class Solution:
    """Newly scheduled pods by (class, node), evictions by victim class, tier values by name, and devices."""

    counts: Mapping[tuple[int, int], int]
    evictions: Mapping[int, int]
    goals: Mapping[str, int]
    devices: DeviceSolution | None = None


@dataclass(frozen=True)
class Component:
    """A set of pod classes and victim classes, by index, whose filters depend on each other.

    The order search handles one component at a time, and a nogood involves only its variables. With
    `depends_on_devices`, a filter also depends on which devices the solution has chosen.
    """

    classes: frozenset[int]
    victims: frozenset[int]
    depends_on_devices: bool = False

    def __or__(self, other: Component) -> Component:
        return Component(
            self.classes | other.classes,
            self.victims | other.victims,
            self.depends_on_devices or other.depends_on_devices,
        )


EMPTY = Component(frozenset(), frozenset())
