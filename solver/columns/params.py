"""Limits of column generation over node types."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, kw_only=True)
class ColumnParams:
    """Dual values are in pods."""

    most_types: int = 64  # each node type is priced separately in every round
    most_patterns: int = 50_000  # patterns of one device, over all node types
    most_weight: int = 1_000_000  # of a pod, in a sum that keeps the order of the priorities
    box: float = 0.004  # first radius of the stabilising box; a wide one prices useless columns
    box_growth: float = 2.0  # if the box binds and no column helps
    settled: float = 0.02  # box slack per node at which the master is tried without the box
    evenness: float = 0.1  # weight of the remaining mean when a relaxed solution is split into columns
    priced_patterns: int = 300  # device patterns in pricing; with all of them, presolve dominates
    priced_each: int = 4  # of these, at least, for each size of share
    pricing_limit: float = 2.0  # seconds for one node type
    pricing_gap: float = 0.001  # relative gap of pricing, for as long as such columns help
    root_rounds: int = 400
    dive_rounds: int = 4
    root_share: float = 0.5  # of the time; the rest is for dives
    spare_share: float = 0.6  # for columns that leave much space, if all pods fit fractionally
    freed_nodes: int = 8  # refilled in each later dive; small sets converge faster than large ones
    freed_sizes: int = 2  # multiples of that number which take turns
    idle_dives: int = 100  # without a gain, after which the search ends


DEFAULT: Final = ColumnParams()
