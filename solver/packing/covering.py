"""A covering relaxation that tests whether pods fit on a given number of nodes.

    minimise Σ_p λ_p
    Σ_p a_cp·λ_p + s_c >= size_c         for each class c
    Σ over the classes of a tier s_c <= spare of the tier
    0 <= s_c <= size_c, 0 <= λ_p

λ_p nodes have pattern p, and s_c pods of class c stay unscheduled. For integer dual values π_c >= 0, let μ be
the highest value of a pattern and `need` the minimum value of the pods that must be scheduled. If nodes·μ <
need, the pods do not fit. Otherwise no node has a pattern p with μ − π·a_p > nodes·μ − need. Integer
arithmetic makes this exact for any dual values.

Source: Gilmore and Gomory, A linear programming approach to the cutting-stock problem; Farley, A note on
bounding a class of linear programming problems; fixing by reduced costs before patterns are listed as in
Baldacci, Christofides and Mingozzi, An exact algorithm for the vehicle routing problem based on the set
partitioning formulation.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ..colgen.master import TOLERANCE, MasterSolution, RestrictedMaster, generate_columns

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.vocabulary.arrays import Bools, Ints
    from ..bounds.safe_bounds import Floats
    from ..deadline import Deadline
    from .pool import Counts

# Dual values are multiples of 1 / SCALE; sums over the pods of a node are exact in 64-bit floats.
SCALE = 2**30

# Patterns that are added to the program at once, at most.
MOST_ADDED = 40

# Penalty for an uncovered pod, in nodes; it keeps the initial master feasible.
UNCOVERED = 5.0


@dataclass(frozen=True)
class Covering:
    """A covering problem.

    - `patterns` (patterns, classes): every feasible node load is contained in one.
    - `sizes` (classes,): the pod counts.
    - `tiers`, `spare`: a partition of the classes, and how many pods of each part may stay unscheduled.
    """

    patterns: Counts
    nodes: int
    sizes: Ints
    tiers: Sequence[Ints]
    spare: Sequence[int]

    def least_cost(self, prices: Ints) -> int:
        """Return the minimum total dual value of the pods that must be scheduled."""
        total = int(prices @ self.sizes)
        for classes, spare in zip(self.tiers, self.spare, strict=True):
            values = np.repeat(prices[classes], self.sizes[classes])
            total -= int(np.sort(values)[::-1][:spare].sum())
        return total


class Proof(NamedTuple):
    """Whether the pods provably do not fit, and if they may, which patterns are `usable`.

    `slack` (patterns,) is each pattern's value below the highest, in multiples of 1 / `SCALE`.
    """

    refuted: bool
    slack: Ints
    usable: Bools


def prove(covering: Covering, prices: Floats) -> Proof:
    """Evaluate the bound and reduced-cost fixing at some dual values, in integers."""
    scaled = np.floor(np.clip(prices, 0.0, 1.0) * SCALE)
    values = (covering.patterns.astype(np.float64) @ scaled).astype(np.int64)
    highest = int(values.max(initial=0))
    gap = covering.nodes * highest - covering.least_cost(scaled.astype(np.int64))
    slack = highest - values
    return Proof(gap < 0, slack, slack <= gap)


class Relaxed(NamedTuple):
    """An LP solution: nodes used, dual values in nodes (classes,), and each pattern's multiplicity."""

    nodes: float
    prices: Floats
    taken: dict[int, float]


class Relaxation:
    """The linear relaxation, solved by column generation."""

    def __init__(self, covering: Covering) -> None:
        self._patterns, self._as_floats = covering.patterns, covering.patterns.astype(np.float32)
        self._master = master = RestrictedMaster()
        self._rows, self._spare = master.add_rows(lower=covering.sizes), master.add_rows(upper=covering.spare)
        for c, size in enumerate(covering.sizes):
            master.add_variable(0, (c, 1), (self._spare, [c in tier for tier in covering.tiers]), upper=size)
        for row in self._rows:
            master.add_variable(UNCOVERED, (row, 1))
        self._columns: dict[int, None] = {}
        self._add(covering.patterns.argmax(axis=0).tolist())

    def spare(self, spare: Sequence[int]) -> None:
        """Change how many pods of each tier may stay unscheduled."""
        for row, number in zip(self._spare, spare, strict=True):
            self._master.rows[row].upper_bound = float(number)

    def solve(self, demand: Ints, until: Deadline, most: float = np.inf) -> Relaxed | None:
        """Cover a demand by class; None on failure, on timeout, or if it needs more than `most` nodes."""
        for row, number in zip(self._rows, demand.tolist(), strict=True):
            self._master.rows[row].lower_bound = float(number)
        too_many = False

        def price(solution: MasterSolution) -> bool:
            nonlocal too_many
            duals = solution.duals[self._rows]
            values = self._as_floats @ duals.astype(np.float32)
            too_many = solution.objective > most * float(values.max(initial=1.0)) + TOLERANCE
            best = np.sort(np.argpartition(-values, min(MOST_ADDED, len(values) - 1))[:MOST_ADDED])
            return not too_many and self._add(best[self._patterns[best] @ duals > 1 + TOLERANCE].tolist())

        found = generate_columns(self._master, price, until)
        if found is None or too_many:
            return None
        taken = dict(zip(self._columns, found.multiplicity.tolist(), strict=True))
        return Relaxed(found.objective, found.duals[self._rows], taken)

    def _add(self, patterns: Sequence[int]) -> bool:
        """Add patterns to the master; return whether any was new."""
        new = dict.fromkeys(pattern for pattern in patterns if pattern not in self._columns)
        for pattern in new:
            self._master.add_column(1, (self._rows, self._patterns[pattern]))
        self._columns |= new
        return bool(new)
