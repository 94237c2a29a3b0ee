"""Whole pods in whole nodes: what may stand on a node together, and how often each pattern is taken.

Nodes of one type have the same room for those who may move or come, and the same classes may stand on them.
A master program chooses how often each pattern of a type is taken; where the prices π of the classes at its
optimum let no pattern of a type be worth more than z_t, every plan keeps, for what it places of each class,

    Σ_c π_c·placed_c <= Σ_n z_t(n)·(1 − free[n])

since what stands on a node in the end is a pattern. That is one more row of the sums
(`planners.disruption.rebalance.sums`). The bound on z_t is CP-SAT's own, so the row holds whatever the
master's tolerances.

Source: Gilmore and Gomory, A linear programming approach to the cutting-stock problem.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

import numpy as np
from ortools.sat.python import cp_model

from ....encoders.moves import leavers_of
from ....solver.backends import cpsat
from ....solver.backends.cpsat import cp_solver
from ....solver.colgen.master import MasterSolution, RestrictedMaster, generate_columns
from ....solver.colgen.pricing import Pricer
from .patterns import NodeType, Pattern, Prices

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....encoders.problem import Problem
    from ....framework.vocabulary.arrays import Bools, Ints
    from ....solver.deadline import Deadline
    from .sums import MoveSums

#: Types of nodes beyond which those of one size are taken for one type, with the most room of any.
_MOST_TYPES: Final = 24

# Prices are whole numbers: this many units for the largest.
_SCALE: Final = 10_000

# Seconds for the best pattern of one type, at most.
_PRICING_LIMIT: Final = 1.0


@dataclass
class Packing:
    """The patterns of one problem, and the master that chooses among them.

    Attributes
    ----------
    due : ints
        Of each class, how many stand somewhere in the end in any case.
    more : ints
        Of each class, how many may come besides.
    """

    problem: Problem
    sums: MoveSums
    types: list[NodeType] = field(init=False)
    patterns: list[dict[Pattern, None]] = field(init=False)

    def __post_init__(self) -> None:
        problem = self.problem
        n = len(problem.classes)
        self.due = np.zeros(n, dtype=np.int64)
        for index, victims in leavers_of(problem).items():
            self.due[index] = sum(v.size for v in victims)
        self.more = np.array([c.size for c in problem.classes], dtype=np.int64) - self.due
        self._sizes = [self.sums.least(c) for c in problem.classes]
        self.types = self._types()
        self.patterns = [{(): None} for _ in self.types]

    def _types(self) -> list[NodeType]:
        problem, mobility = self.problem, self.problem.mobility
        assert mobility is not None
        n_nodes = problem.cluster.n_nodes
        allowed = np.array([c.mask for c in problem.classes]).reshape(len(problem.classes), n_nodes).copy()
        for index, victims in leavers_of(problem).items():
            allowed[index, [v.node for v in victims]] = True
        room = self.sums.room
        groups: dict[tuple[object, ...], list[int]] = {}
        for node in range(n_nodes):
            key = (
                *room[:, node].tolist(),
                allowed[:, node].tobytes(),
                bool(mobility.kept[node]),
                self._price(node),
            )
            groups.setdefault(key, []).append(node)
        if len(groups) > _MOST_TYPES:
            groups = {}
            for node in range(n_nodes):
                size = problem.cluster.allocatable[:2, node].tolist()
                groups.setdefault((*size, bool(mobility.kept[node]), self._price(node)), []).append(node)
        found = []
        for nodes in groups.values():
            most = room[:, nodes].max(axis=1)
            some: Bools = np.any(allowed[:, nodes], axis=1)
            limits = [self._limit(c, most) if some[c] else 0 for c in range(len(problem.classes))]
            kept = bool(mobility.kept[nodes[0]])
            found.append(NodeType(tuple(nodes), tuple(int(x) for x in most), tuple(limits), kept))
        return found

    def _price(self, node: int) -> int:
        prices = None if self.problem.mobility is None else self.problem.mobility.prices
        return 1 if prices is None else int(prices[node])

    def _limit(self, cls: int, room: Ints) -> int:
        fits = [int(r) // int(a) for r, a in zip(room, self._sizes[cls], strict=True) if a > 0]
        return int(min([self.due[cls] + self.more[cls], *fits]))

    # -- patterns --

    def see(self, node_of: Sequence[int]) -> None:
        """Take note of the patterns of a plan, by the node of each pod in its end."""
        mobility = self.problem.mobility
        assert mobility is not None
        class_of = {i: c.index for c in self.problem.classes for i in c.pods}
        there: dict[int, dict[int, int]] = {}
        for pod, cls in (*class_of.items(), *((v, class_of[i]) for v, i in mobility.successors.items())):
            node = node_of[pod]
            if node >= 0:
                of = there.setdefault(node, {})
                of[cls] = of.get(cls, 0) + 1
        for k, kind in enumerate(self.types):
            for node in kind.nodes:
                self.patterns[k][tuple(sorted(there.get(node, {}).items()))] = None

    def tighten(self, until: Deadline) -> bool:
        """Generate patterns and return whether that converged; each round adds a cut to the relaxation."""
        assert self.problem.mobility is not None
        master, admit = RestrictedMaster(), self.problem.mobility.goal == "admit"
        cover = master.add_rows(lower=self.due)
        supply = master.add_rows(upper=[len(kind.nodes) for kind in self.types])

        def add(k: int, pattern: Pattern) -> None:
            cost = 0 if admit or self.types[k].kept else self._price(self.types[k].nodes[0])
            master.add_column(cost, (supply[k], 1), *pattern)

        def price(solution: MasterSolution) -> bool:
            duals = np.maximum(solution.duals[cover], 0.0)
            scaled = [round(dual * _SCALE / max(duals.max(), 1e-12)) for dual in duals.tolist()]
            bounds, new = [], False
            for k, known in enumerate(self.patterns):
                bound, pattern = self._best(k, scaled, until)
                bounds.append(bound)
                if pattern is not None and pattern not in known:
                    known[pattern], new = None, True
                    add(k, pattern)
            self.sums.add_prices(self.types, Prices(tuple(scaled), tuple(bounds)), self.due)
            return new

        for k, patterns in enumerate(self.patterns):
            for pattern in patterns:
                add(k, pattern)
        levels = sorted({cls.priority for cls in self.problem.classes})
        for cls in self.problem.classes:
            if admit and (pending := self.more[cls.index]):
                master.add_variable(-(10 ** levels.index(cls.priority)), (cls.index, -1), upper=pending)
        return generate_columns(master, price, until) is not None

    def _best(self, k: int, duals: Sequence[int], until: Deadline) -> tuple[int, Pattern | None]:
        """Return an upper bound on the dual value of a type's patterns, and the best pattern found."""
        kind, model = self.types[k], cp_model.CpModel()
        used = [c for c, p in enumerate(duals) if p > 0 and kind.limits[c] > 0]
        x = {c: model.new_int_var(0, kind.limits[c], f"x{c}") for c in used}
        for r, room in enumerate(kind.room):
            amounts = [int(self._sizes[c][r]) for c in used]
            divisor = math.gcd(*amounts) or 1
            model.add(
                sum((a // divisor) * x[c] for a, c in zip(amounts, used, strict=True)) <= room // divisor
            )
        seconds = max(min(_PRICING_LIMIT, until.remaining), 0.05)
        bound, found = Pricer(model, cp_solver, maximize=True).solve([duals[c] for c in used], seconds)
        if bound is None:
            return sum(duals[c] * kind.limits[c] for c in used), None
        return bound, tuple((c, n) for c, n in zip(used, found[-1][: len(used)].tolist(), strict=True) if n)

    # -- whole numbers --

    def chosen(self, solver: cp_model.CpSolver) -> list[dict[Pattern, int]] | None:
        """Choose how often each pattern is taken, in whole numbers, for the fewest or cheapest nodes.

        For goals of nodes; None where no choice is found in time.
        """
        model = cp_model.CpModel()
        cover: list[list[cp_model.LinearExprT]] = [[] for _ in self.due]
        cost: list[cp_model.LinearExprT] = []
        taken: list[dict[Pattern, cp_model.IntVar]] = []
        for k, kind in enumerate(self.types):
            often = {
                p: model.new_int_var(0, len(kind.nodes), f"{k}.{j}") for j, p in enumerate(self.patterns[k])
            }
            model.add(sum(often.values()) <= len(kind.nodes))
            for pattern, variable in often.items():
                for c, number in pattern:
                    cover[c].append(number * variable)
                if pattern and not kind.kept:
                    cost.append(self._price(kind.nodes[0]) * variable)
            taken.append(often)
        for c, due in enumerate(self.due.tolist()):
            if due:
                model.add(sum(cover[c]) >= due)
        model.minimize(sum(cost))
        if not cpsat.solve(solver, model, if_infeasible="no_solution").found:
            return None
        return [{p: n for p, v in often.items() if (n := solver.value(v))} for often in taken]
