"""A subset of a solution's classes: the unit of order search and of lazy cuts."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Component:
    """Classes and victim classes, by index, whose filters depend on each other.

    `choosing` is set if a filter also depends on a family's own variables, such as the chosen devices.
    """

    classes: frozenset[int]
    victims: frozenset[int]
    choosing: bool = False

    def __or__(self, other: Component) -> Component:
        return Component(
            self.classes | other.classes, self.victims | other.victims, self.choosing or other.choosing
        )


EMPTY = Component(frozenset(), frozenset())
