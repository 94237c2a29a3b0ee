"""A solution as individual pods, before its steps are ordered."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...framework.dra.allocation import Allocation


@dataclass(frozen=True)
class Assignment:
    """Placements, victims and allocations; `deallocated` indexes the `claim_keys` released at no cost."""

    placed: Mapping[int, int]
    victims: frozenset[int]
    allocations: Mapping[str, Allocation] = field(default_factory=dict)
    deallocated: tuple[int, ...] = ()
