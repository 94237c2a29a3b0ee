"""The linear relaxation over node types and device patterns.

With y[c,t] pods of class c on the nodes of type t, and λ[p,t] devices of them that have pattern p:

    Σ_t y[c,t] <= size_c
    Σ_c request_r(c)·y[c,t] <= nodes_t·free_r(t)                      each resource r, and pod slots
    Σ_{c of size s} devices_c·y[c,t] <= Σ_p a_ps·λ[p,t]               each size s of shares
    Σ_{p of units u} λ[p,t] <= nodes_t·devices_u(t)                   devices with u units left
    Σ over classes of a priority y[c,t] >= fixed value                each priority above

Each row sums the model's rows over a node type, and every feasible device load is contained in a pattern, so
the bound holds for every plan. Unlike the model's own relaxation, it cannot split a share across devices.
Bounds are evaluated exactly from the duals (`solver.bounds.lp_relaxation`).

If all pods fit with capacity to spare, the duals are zero and give no guidance. The same rows then minimise
the fraction f of the nodes that holds every pod:

    minimise f:   Σ_t y[c,t] = size_c,   f·nodes_t in place of nodes_t

The dual values of a type's capacity give the cost of using one of its nodes.

Source: Gilmore and Gomory, A linear programming approach to the cutting-stock problem.
"""

from __future__ import annotations

from math import ceil, floor, gcd
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...encoders.linear import HIGHEST, LOWEST
from ..backends.lp import solve_rows
from ..backends.sparse_rows import Rows, Sparse
from ..bounds.lp_relaxation import safe_bound
from .device_patterns import number_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ortools.util.python.solve_interrupter import SolveInterrupter

    from ..backends.sparse_rows import Ints
    from ..bounds.safe_bounds import Floats
    from .device_patterns import DevicePattern
    from .round import LikeNodes, TypeRound


class Objective(NamedTuple):
    """The objective: the weight of a scheduled pod, (classes,), and the cost of a used node, (types,)."""

    pods: Ints
    nodes: Floats


class Relaxed(NamedTuple):
    """An upper bound on the objective `profit`, and a solution of the relaxation.

    - `duals` (classes,): the marginal value of a pod.
    - `pods` (types, classes): the fractional pod counts.
    - `regrets`: per node type, the reduced cost of each device pattern.
    """

    bound: int
    profit: Objective
    duals: Floats
    pods: Floats
    regrets: list[Floats]


class TypeRelaxation:
    """The rows of one round; `patterns` are those of the devices of each node type."""

    def __init__(self, round_: TypeRound, patterns: Sequence[list[DevicePattern]]) -> None:
        self._round, self.patterns = round_, patterns
        self._high: list[int] = []
        self._pod: list[int] = []
        self._rows: list[tuple[list[int], list[int], int]] = []
        self._capacity_rows: list[tuple[int, int]] = []
        self._place: dict[tuple[int, int], int] = {}
        self._taken: list[list[int]] = []
        of_class: dict[int, list[int]] = {}
        for t, (kind, mine) in enumerate(zip(round_.types, patterns, strict=True)):
            for index, variable in self._type(t, kind, mine).items():
                self._place[t, index] = variable
                of_class.setdefault(index, []).append(variable)
        self._size_row: dict[int, int] = {}
        for index, variables in of_class.items():
            self._size_row[index] = len(self._rows)
            self._rows.append((variables, [1] * len(variables), round_.classes[index].size))

    def solve(
        self,
        weights: Ints,
        held: Mapping[int, int],
        seconds: float,
        interrupter: SolveInterrupter | None = None,
    ) -> Relaxed | None:
        """Maximise `weights` (classes,) with at least `held` pods per priority; None if the solver fails."""
        pod = np.array(self._pod, dtype=np.int64)
        counted = pod >= 0
        priorities = np.array([cls.priority for cls in self._round.classes], dtype=np.int64)
        floors = [(np.flatnonzero(counted & (priorities[pod] == p)), least) for p, least in held.items()]
        rows = self._stated(floors)
        cost = np.where(counted, -weights[pod], 0)
        found = solve_rows(rows, cost, seconds, interrupter)
        if found.duals is None or found.values is None:
            return None
        duals = np.zeros(len(weights))
        for index, row in self._size_row.items():
            duals[index] = max(-found.duals[row], 0.0)
        return Relaxed(
            bound=-safe_bound(rows, cost, found.duals),
            profit=Objective(weights, np.zeros(len(self._round.types))),
            duals=duals,
            pods=self._pods(found.values),
            regrets=self._pattern_costs(rows, cost, found.duals),
        )

    def spare(
        self, weights: Ints, seconds: float, interrupter: SolveInterrupter | None = None
    ) -> Relaxed | None:
        """Place every pod on the smallest fraction of the nodes; None if infeasible or the solver fails.

        `weights` are scaled so that each pod's value exceeds the cost of the capacity that it uses.
        """
        sizes, numbers = self._round.sizes, np.array([len(kind.nodes) for kind in self._round.types])
        if len(self._size_row) < len(sizes):
            return None
        part = len(self._high)
        stated = list(self._rows)
        for row, _ in self._capacity_rows:
            variables, amounts, ceiling = stated[row]
            stated[row] = ([*variables, part], [*amounts, -ceiling], 0)
        rows = _rows([*self._high, 1], stated)
        rows.floor[list(self._size_row.values())] = sizes[list(self._size_row)]
        cost = np.zeros(part + 1, dtype=np.int64)
        cost[part] = nodes = int(numbers.sum())
        found = solve_rows(rows, cost, seconds, interrupter)
        if found.duals is None or found.values is None:
            return None
        nodes_cost, takes = np.zeros(len(numbers)), np.zeros(len(sizes))
        for row, t in self._capacity_rows:
            nodes_cost[t] += max(-found.duals[row], 0.0) * self._rows[row][2] / numbers[t]
        for index, row in self._size_row.items():
            takes[index] = max(found.duals[row], 0.0)
        objective = Objective(weights * (1 + ceil((takes / weights).max(initial=0.0))), nodes_cost)
        return Relaxed(
            bound=floor(objective.pods @ sizes - nodes * (1 + found.values[part]) / 2),
            profit=objective,
            duals=objective.pods - takes,
            pods=self._pods(found.values),
            regrets=self._pattern_costs(rows, cost, found.duals),
        )

    def _pods(self, values: Floats) -> Floats:
        """Return the pod counts, (types, classes)."""
        pods = np.zeros((len(self._round.types), len(self._round.classes)))
        for (t, index), variable in self._place.items():
            pods[t, index] = values[variable]
        return pods

    def _pattern_costs(self, rows: Rows, cost: Ints, duals: Floats) -> list[Floats]:
        reduced = _reduced(rows, cost, duals)
        return [reduced[taken] for taken in self._taken]

    def _stated(self, floors: Sequence[tuple[Ints, int]]) -> Rows:
        """Build all rows, with those of the fixed tiers last."""
        held = [(variables.tolist(), [1] * len(variables), HIGHEST) for variables, _ in floors]
        rows = _rows(self._high, [*self._rows, *held])
        rows.floor[len(self._rows) :] = [least for _, least in floors]
        return rows

    def _new(self, most: int, cls: int = -1) -> int:
        self._high.append(most)
        self._pod.append(cls)
        return len(self._high) - 1

    def _type(self, t: int, kind: LikeNodes, patterns: Sequence[DevicePattern]) -> dict[int, int]:
        """Add the variables and rows of a type; return the variable of each class."""
        round_, number = self._round, len(kind.nodes)
        most = np.minimum(round_.sizes, kind.limits * number)
        pods = {c: self._new(int(most[c]), c) for c in np.flatnonzero(most > 0).tolist()}
        for r, capacity in enumerate(kind.capacity.tolist()):
            asking = {c: int(round_.requests[c, r]) for c in pods if round_.requests[c, r] > 0}
            if asking:
                unit = gcd(*asking.values())
                amounts = [amount // unit for amount in asking.values()]
                # total requests fit in 64 bits, but total capacity may not
                every = sum(int(most[c]) * amount for c, amount in zip(asking, amounts, strict=True))
                if number * capacity // unit <= every:
                    self._capacity_rows.append((len(self._rows), t))
                self._rows.append(([pods[c] for c in asking], amounts, min(number * capacity // unit, every)))
        shares: dict[int, tuple[list[int], list[int]]] = {}
        for c, variable in pods.items():
            if kind.sizes[c]:
                variables, amounts = shares.setdefault(int(kind.sizes[c]), ([], []))
                variables.append(variable)
                amounts.append(int(round_.devices[c]))
        devices: dict[int, list[int]] = {}
        self._taken.append([self._new(number * number_of(kind, pattern.units)) for pattern in patterns])
        for pattern, variable in zip(patterns, self._taken[-1], strict=True):
            devices.setdefault(pattern.units, []).append(variable)
            for size, count in pattern.shares:
                if size in shares:
                    shares[size][0].append(variable)
                    shares[size][1].append(-count)
        self._rows += [(variables, amounts, 0) for variables, amounts in shares.values()]
        for units, found in devices.items():
            self._capacity_rows.append((len(self._rows), t))
            self._rows.append((found, [1] * len(found), number * number_of(kind, units)))
        return pods


def _rows(high: Sequence[int], stated: Sequence[tuple[Sequence[int], Sequence[int], int]]) -> Rows:
    """Write rows of variables, amounts and a ceiling, without floors."""
    start = np.concatenate(([0], np.cumsum([len(variables) for variables, _, _ in stated]))).astype(np.int64)
    none = np.zeros(len(stated) + 1, dtype=np.int64)
    return Rows(
        low=np.zeros(len(high), dtype=np.int64),
        high=np.array(high, dtype=np.int64),
        terms=Sparse(
            start,
            np.array([v for variables, _, _ in stated for v in variables], dtype=np.int64),
            np.array([a for _, amounts, _ in stated for a in amounts], dtype=np.int64),
        ),
        floor=np.full(len(stated), LOWEST, dtype=np.int64),
        ceiling=np.array([ceiling for _, _, ceiling in stated], dtype=np.int64),
        literals=Sparse(none, none[:0], none[:0]),
    )


def _reduced(rows: Rows, cost: Ints, duals: Floats) -> Floats:
    """Return each variable's reduced cost."""
    terms = rows.terms
    number = np.diff(terms.start)
    paid = np.repeat(duals, number) * terms.value
    reduced: Floats = cost.astype(float)
    np.subtract.at(reduced, terms.column, paid)
    return reduced
