"""Limits of exact packing."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, kw_only=True)
class PackingParams:
    """A limit is in seconds, and work in CP-SAT's deterministic time."""

    most_types: int = 4  # node types per side; with more, the aggregate bound is seldom attained
    quota_limit: float = 5.0
    quota_work: float = 0.5
    pool: int = 26  # pods that a node is filled from; each half has 2^13 subsets
    least_pool: int = 12
    most_pool: int = 32
    brim: int = 8  # a node is filled arbitrarily until it has space for this many pods
    large_first: float = 0.5  # preference for large pods; small ones have more subsets at the end
    few: int = 20  # fills of a node beyond which the next nodes are filled more tightly
    closest: float = 0.125  # least part of an even share of the slack that a node may leave
    tries: int = 4  # pools for one node before up to `most_emptied` nodes are emptied
    most_emptied: int = 6
    restart: int = 30  # failures after which all nodes are emptied
    last: int = 4  # nodes that are filled together at the end
    most_listed: int = 20_000  # their patterns
    most_covered: int = 400  # patterns given to CP-SAT; with more, `branches` are tried on one node first
    branches: int = 3
    cover_work: float = 0.5
    efforts: tuple[int, ...] = (3, 30, 150)  # fills per node after which a target is abandoned
    more_fillings: int = 4  # factor of the effort while packing takes less time than the quotas did
    most_assignments: int = 3_000_000  # tried for one class when all patterns are listed
    listing_seconds: float = 2.5  # with less time than this, proportionally fewer are tried
    most_dived: int = 5_000  # the best patterns, which a dive chooses from
    dive_steps: int = 150
    refusals: int = 6  # rejected patterns after which up to `most_back` steps are undone
    most_back: int = 8
    most_chosen: int = 3_000  # patterns up to which CP-SAT decides
    choice_work: float = 1.0


DEFAULT: Final = PackingParams()
