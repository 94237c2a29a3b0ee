"""The model sizes that decide which methods apply; docs/algorithms.md describes them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ..lns.params import DEFAULT as LNS
from ..lns.params import LnsParams


@dataclass(frozen=True, kw_only=True)
class SearchParams:
    """Sizes count the placement and eviction variables of the CP-SAT model."""

    small_model: int = 1_200  # up to which CP-SAT goes first, with all tiers in one weighted sum
    huge_model: int = 60_000  # beyond which CP-SAT gets only the tiers that the array model lacks
    max_model: int = 500_000  # beyond which a model takes gigabytes
    lns: LnsParams = LNS


DEFAULT: Final = SearchParams()


def default_params() -> SearchParams:
    """Return the default search parameters."""
    return DEFAULT
