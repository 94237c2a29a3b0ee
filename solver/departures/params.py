"""Limits of column generation over victim sets."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, kw_only=True)
class DepartureParams:
    """Dual values and costs are in victims."""

    most_choices: int = 400_000  # victim sets of all node types together
    most_signatures: int = 16  # distinct sets of feasible classes; beyond it they are merged
    most_units: int = 4_000  # resolution of a resource on one node; amounts are rounded down
    scarce: float = 0.6  # share of the free capacity that pods must request for a second resource to count
    stranded: float = 0.1  # or the share of the first resource that a shortage of it strands
    most_rows: int = 2  # resources that count, including pod slots
    most_pods: float = 8.0  # per node; with more, the aggregate relaxation is as tight
    box: float = 0.1  # radius of the stabilising box, relative to the dual values
    least_box: float = 0.5  # its least radius for a pod of mean size, since dual values may start at 0
    most_groups: int = 100  # rows for node types; one row per node makes the master slow
    growth: float = 2.0  # of a box that binds
    shrinkage: float = 0.7  # of the box after a round without gain
    settled: float = 0.01  # gap between the master and the bound at which pricing ends
    rounds: int = 40
    penalty: float = 4.0  # in a dive, for leaving out a pod of mean size
    most_excess: float = 0.25  # largest reduced cost of the columns that a dive starts with
    dive_share: float = 0.1  # of the free nodes, fixed in each step
    dive_rounds: int = 2  # of pricing in each step
    dive_rise: float = 0.5  # of the master's objective, at which the dive ends


DEFAULT: Final = DepartureParams()
