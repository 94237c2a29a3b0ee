"""Pack nodes of few types so that tiers of placed pods reach given values, with all victims gone.

The aggregate relaxation chooses the pods of each side (`quotas`). Best fit (`best_fit`), or else exact fills
(`packer`), assigns them to nodes.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ..deadline import Deadline, monotonic
from .best_fit import best_fit
from .node_count import NodeCount
from .packer import Packer
from .params import DEFAULT
from .quotas import quotas
from .side import side_of, sides_of, suits

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...encoders.problem import Problem
    from ...framework.vocabulary.arrays import Ints
    from ..backends import cpsat
    from .params import PackingParams
    from .quotas import Quotas
    from .side import Side, Sides


@dataclass(frozen=True)
class Packing:
    """Packing in one problem; `new_solver` makes a solver with a limit in seconds."""

    problem: Problem
    seed: int
    new_solver: cpsat.SolverFactory
    params: PackingParams = DEFAULT
    _tries: Counter[tuple[object, ...]] = field(default_factory=Counter, init=False)
    _quotas: dict[tuple[object, ...], tuple[Quotas, float]] = field(default_factory=dict, init=False)

    @cached_property
    def sides(self) -> Sides:
        """The division of the nodes."""
        return sides_of(self.problem)

    @cached_property
    def worthwhile(self) -> bool:
        """Whether only capacity matters, and there are few node types without victims."""
        if not suits(self.problem) or not self.sides.nodes:
            return False
        chosen = np.logical_or.reduce(self.sides.nodes)
        kinds = np.vstack((self.problem.most_free, self.problem.most_slots, self.sides.caps))[:, chosen]
        return len(np.unique(kinds, axis=1).T) <= self.params.most_types * len(self.sides.nodes)

    @cached_property
    def node_count(self) -> NodeCount:
        """Tiers of placed pods, counted in nodes."""
        return NodeCount(self.problem, self.seed, self.new_solver, self.params)

    @cached_property
    def countable(self) -> bool:
        """Whether only capacity matters, and the feasible nodes are equivalent without victims."""
        if not suits(self.problem) or not self.sides.nodes or self.node_count.nodes is None:
            return False
        if any(cls.served or not cls.bounded for cls in self.problem.classes):  # the counts must be bounds
            return False
        return bool(np.logical_or.reduce(self.sides.nodes)[self.node_count.nodes].all())

    def plan(
        self, fixed: Sequence[tuple[str, int]], names: Sequence[str], effort: int, until: Deadline
    ) -> Mapping[tuple[int, int], int] | None:
        """Find a packing that keeps the tiers `fixed` and optimises `names` in order; None on failure.

        `effort` limits the fills per node, and grows while packing has taken less time than the quotas. Each
        repeated call uses a new seed.
        """
        problem, sides = self.problem, self.sides
        asked = (*fixed, *names, effort)
        earlier = self._tries[asked]
        self._tries[asked] += 1
        known = self._quotas_of(fixed, names, until)
        if known is None:
            return None
        plan, seconds = known
        counts: Counter[tuple[int, int]] = Counter()
        for s, (nodes, demand) in enumerate(zip(sides.nodes, plan.coming, strict=True)):
            side = side_of(problem, nodes, plan.least, plan.most, demand)
            found = None if earlier else best_fit(side)
            if found is None:
                found = self._packed(side, (self.seed, s, earlier), effort, until, seconds)
            if found is None:
                return None
            for n, pattern in zip(np.flatnonzero(nodes).tolist(), found, strict=True):
                counts.update({(c, n): int(pattern[c]) for c in np.flatnonzero(pattern).tolist()})
        return counts

    def _quotas_of(
        self, fixed: Sequence[tuple[str, int]], names: Sequence[str], until: Deadline
    ) -> tuple[Quotas, float] | None:
        """Return the cached quotas and the seconds that they took."""
        asked = (*fixed, *names)
        if asked not in self._quotas:
            start = monotonic()
            found = quotas(self.problem, self.sides, fixed, names, self.new_solver, self.params, until)
            if found is None:
                return None
            self._quotas[asked] = found, monotonic() - start
        return self._quotas[asked]

    def _packed(
        self, side: Side, seed: Sequence[int], effort: int, until: Deadline, seconds: float
    ) -> Ints | None:
        """Pack a side, raising the effort until `seconds` have passed."""
        start = monotonic()
        while True:
            found = Packer(side, (*seed, effort), self.new_solver, self.params).run(until, effort)
            if found is not None or monotonic() - start >= seconds or until.expired:
                return found
            effort *= self.params.more_fillings

    def tried(self, fixed: Sequence[tuple[str, int]], names: Sequence[str], effort: int) -> bool:
        """Whether these arguments were already tried."""
        return self._tries[(*fixed, *names, effort)] > 0
