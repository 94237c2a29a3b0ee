"""The model sizes that decide which methods apply; docs/algorithms.md describes them."""

from __future__ import annotations

from typing import Final

from ...models.lazy_dataclass import dataclass


@dataclass(frozen=True, kw_only=True)
class SearchParams:
    """Sizes count the placement and eviction variables of the CP-SAT model."""

    # Up to this size CP-SAT goes first, with all tiers in one weighted sum.
    small_model: int = 1_200
    # Beyond this, CP-SAT waits while local search works on a wide gap.
    medium_model: int = 10_000
    # Beyond this, CP-SAT solves only neighbourhoods, and only for the tiers that the array model lacks.
    huge_model: int = 60_000
    # Beyond this, no model is built, because it would take gigabytes.
    max_model: int = 500_000


DEFAULT: Final = SearchParams()


def default_params() -> SearchParams:
    """Return the default search parameters."""
    return DEFAULT
