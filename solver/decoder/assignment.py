"""A solution as individual pods, before its steps are ordered."""

from __future__ import annotations

from dataclasses import field
from typing import TYPE_CHECKING

from ...models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...framework.dra.allocation import Allocation


@dataclass(frozen=True)
class Assignment:
    """The decisions of a solution, without an order.

    Attributes
    ----------
    placed : mapping
        The node of each newly scheduled pod.
    victims : frozenset of int
    allocations : mapping
        The devices of each claim that the solution allocates.
    deallocated : tuple of int
        The claims that are deallocated, at no cost, as indices in `claim_keys`.
    """

    placed: Mapping[int, int]
    victims: frozenset[int]
    allocations: Mapping[str, Allocation] = field(default_factory=dict)
    deallocated: tuple[int, ...] = ()
