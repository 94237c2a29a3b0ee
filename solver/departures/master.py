"""The master problem of preemption: a column is one node's victims and newly scheduled pods.

    minimise Σ_k (within_k·N_k + breaking_k·W_k) + Σ_d ((π̂_d + δ_d)·u_d − (π̂_d − δ_d)·v_d)
    Σ_q pods_qd·λ_q + u_d − v_d >= z_d                   each row of the demand
    Σ over the rows of level l of z_d >= least_l         each level, 0 <= z_d <= size_d
    N_k + W_k >= Σ_q leaving_qk·λ_q                      each kind of victims
    Σ over the kinds that charge b of N_k <= allowed_b   each budget
    Σ_k (within_tk·N_k + breaking_tk·W_k) <= fixed_t      each tier above
    Σ_{q of type} λ_q = nodes of the type                each type of nodes

Only its duals count for the bound (`solver.departures.lagrangian`). The columns u, and v which represent pods
placed beyond the demand, hold the dual of each row in a box (`solver.colgen.master`).

The initial dual values come from a program that pools the capacity of all nodes.

Source: Dantzig and Wolfe, Decomposition principle for linear programs.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ..colgen.master import MasterSolution, RestrictedMaster

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...framework.vocabulary.arrays import Ints
    from ..bounds.safe_bounds import Floats
    from .demand import Demand
    from .kinds import Kinds


class Master(RestrictedMaster):
    """Minimises the tier `name` given the `fixed` tiers; `times` (T,) counts each type's nodes."""

    def __init__(
        self, kinds: Kinds, demand: Demand, times: Ints, name: str, fixed: Mapping[str, int]
    ) -> None:
        super().__init__()
        self._demand = self.add_rows(lower=np.zeros(len(demand.size)))
        levels = self.add_rows(lower=demand.least)
        self.stabilize(self._demand)
        for row, size, level in zip(self._demand, demand.size, demand.level, strict=True):
            self.add_variable(0, (row, -1), (levels[level], 1), upper=size)
        self._kinds = self.add_rows(lower=np.zeros(len(kinds.kinds)))
        self.budget_rows = self.add_rows(upper=kinds.allowed)
        self.tier_rows = {t: self.add_rows(upper=most)[0] for t, most in fixed.items() if t in kinds.tiers}
        for k, row in enumerate(self._kinds):
            ways = [(kinds.within, kinds.charged[:, k])]
            if kinds.may_break[k]:
                ways.append((kinds.breaking, np.zeros(len(self.budget_rows), dtype=bool)))
            for costs, charged in ways:
                tiers = [(r, costs[tier][k]) for tier, r in self.tier_rows.items() if tier in costs]
                cost = costs[name][k] if name in costs else 0
                self.add_variable(cost, (row, 1), (self.budget_rows, charged), *tiers)
        self._types = self.add_rows(times, times)

    def pool(self, need: Ints, free: Floats, victims: Mapping[tuple[int, tuple[float, ...]], int]) -> None:
        """Treat all nodes as one, with victims counted by (kind, resources freed)."""
        resources = self.add_rows(upper=free)
        for d, row in enumerate(self._demand):
            self.add_variable(0, (row, 1), (resources, need[:, d]))
        for (kind, freed), size in victims.items():
            self.add_variable(0, (self._kinds[kind], -1), (resources, np.negative(freed)), upper=size)

    def add(self, kind: int, pods: Ints, leaving: Ints) -> None:
        """Add a column of a node type: pods by demand row, victims by kind."""
        self.add_column(0, (self._demand, pods), (self._kinds, -leaving), (self._types[kind], 1))

    def pod_duals(self, solution: MasterSolution) -> Floats:
        """Return the dual values of the demand rows."""
        return np.maximum(solution.duals[self._demand], 0.0)
