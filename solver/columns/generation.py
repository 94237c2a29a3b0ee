"""Column generation over node types. Every iteration proves an upper bound.

The master maximises the weight of the placed pods, with one row per pod class and one per node type.
At any duals π >= 0 of the classes the Lagrangian

    Σ_c size_c·π_c + Σ_t nodes_t·max over columns x of t of Σ_c (weight_c − π_c)·x_c

bounds Σ weight·pods of every plan. It is exact, because duals are rounded to multiples of 1 / `SCALE` and
summed as integers. Pricing is heuristic, over the relaxation's best patterns, while that yields improving
columns. A last exact iteration over all patterns proves the bound.

Source: Dantzig and Wolfe, Decomposition principle for linear programs.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

import numpy as np

from ..colgen.master import TOLERANCE, MasterSolution, RestrictedMaster, generate_columns
from ..work import thread_pool
from .device_patterns import useful
from .pricing import Column, Pricing

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from concurrent.futures import Executor

    from ..backends import cpsat
    from ..backends.sparse_rows import Ints
    from ..bounds.safe_bounds import Floats
    from ..deadline import Deadline
    from .device_patterns import DevicePattern
    from .params import ColumnParams
    from .round import TypeRound
    from .type_relaxation import Relaxed

# Duals are multiples of 1 / SCALE.
SCALE = 2**20


class Columns:
    """The columns of one round, for one objective.

    - `left` (classes,), `nodes` (types,): the pods and nodes that are not fixed yet.
    - `known`: pairs of node type and column, in the master's order.
    - `bound`: an upper bound for the whole round, if one is known.
    """

    def __init__(
        self,
        round_: TypeRound,
        patterns: Sequence[list[DevicePattern]],
        relaxed: Relaxed,
        new_solver: cpsat.SolverFactory,
        workers: int,
        params: ColumnParams,
    ) -> None:
        self._round, self._params = round_, params
        self._weights, self._costs = relaxed.profit
        self._workers = workers
        most, each = params.priced_patterns, params.priced_each
        chosen = [
            useful(mine, regrets, most, each) for mine, regrets in zip(patterns, relaxed.regrets, strict=True)
        ]
        self._pricing = self._models(chosen, new_solver)
        whole = all(len(few) == len(mine) for few, mine in zip(chosen, patterns, strict=True))
        self._exact = self._pricing if whole else self._models(patterns, new_solver)
        self.known: list[tuple[int, Column]] = []
        self.bound: int | None = None
        self._seen: set[tuple[int, bytes]] = set()
        self._center, self._relaxed = relaxed.duals, relaxed.bound
        self._spare = bool(self._costs.any())
        self.leave(round_.sizes.copy(), [len(kind.nodes) for kind in round_.types])
        self._stopped = False

    def _models(
        self, patterns: Sequence[list[DevicePattern]], new_solver: cpsat.SolverFactory
    ) -> list[Pricing]:
        types = zip(self._round.types, patterns, strict=True)
        return [Pricing(self._round, kind, mine, new_solver) for kind, mine in types]

    def stop(self) -> None:
        """End the pricing soon, from another thread."""
        self._stopped = True
        for part in (*self._pricing, *self._exact):
            part.stop()

    @property
    def stopped(self) -> bool:
        """Whether `stop` was called."""
        return self._stopped

    def tighten(self, until: Deadline, rounds: int, *, whole: bool = False) -> MasterSolution | None:
        """Price for at most `rounds` iterations, then solve the master; None if it fails.

        `whole` means that nothing is fixed yet, so exact pricing bounds the whole round.
        """
        master, params = self._master, self._params
        radius: Floats = params.box * self._weights.astype(float)
        best, gap, proven = math.inf, params.pricing_gap, False
        final: MasterSolution | None = None

        def price(solution: MasterSolution) -> bool:
            nonlocal radius, best, gap, proven, final
            duals = np.maximum(solution.duals[self._class_rows], 0.0)
            bound, columns = self._price(self._pricing, duals, pool, until, gap)
            new = [(t, q) for t, found in enumerate(columns) for q in found if self._learn(t, q)]
            improving = any(self.reduced_cost(t, q, solution) < -TOLERANCE for t, q in new)
            if bound is not None and whole and self._exact is self._pricing:
                self._record_bound(bound)
            if bound is not None and bound < best:
                best, self._center, proven = bound, duals, not gap
            if whole and solution.box_slack <= params.settled * sum(self.nodes):
                master.unbox()
                free = self._solve(until.remaining)
                if free is not None and free.objective >= self._relaxed - TOLERANCE:
                    final = free  # more pricing cannot beat the relaxation's bound
                    return False
            retry_exactly = not improving and whole and gap
            gap = 0.0 if retry_exactly else params.pricing_gap
            if not improving and not retry_exactly:
                if solution.box_slack <= TOLERANCE:
                    return False
                self._center, radius = duals, radius * params.box_growth
            master.box(self._center, radius)
            return not self._stopped

        master.box(self._center, radius)
        with thread_pool(self._workers) as pool:
            generate_columns(master, price, until, rounds)
            if final is not None:
                return final
            if whole and not (proven and self._exact is self._pricing):
                self._prove(pool, until)
        self._master.unbox()
        return self._solve(max(until.remaining, 1.0))

    def seed(self, relaxed: Relaxed, until: Deadline) -> None:
        """Decompose the relaxation's solution into initial columns."""
        gains = self._gains(relaxed.duals)

        def take_apart(t: int) -> list[Column]:
            return list(self._apart(t, relaxed.pods[t], gains, until))

        with thread_pool(self._workers) as pool:
            for t, mine in enumerate(pool.map(take_apart, range(len(self.nodes)))):
                for column in mine:
                    self._learn(t, column)

    def _apart(self, t: int, rest: Floats, gains: Ints, until: Deadline) -> Iterator[Column]:
        """Yield columns close to the remaining pods' mean per node, subtracting each as often as it fits."""
        nodes = self.nodes[t]
        while nodes and not until.expired and not self._stopped:
            mean = rest / nodes
            most = np.ceil(mean - TOLERANCE).astype(np.int64)
            even = self._params.evenness * SCALE * self._weights * mean / np.maximum(most, 1)
            _, found = self._pricing[t].best(
                gains + even.astype(np.int64), most, self._params.pricing_limit, self._params.pricing_gap
            )
            if not found or not found[-1].pods.any():
                return
            yield found[-1]
            pods = found[-1].pods
            number = min(nodes, max(1, int((rest[pods > 0] // pods[pods > 0]).min())))
            rest, nodes = np.maximum(rest - number * pods, 0.0), nodes - number

    def objective(self, t: int, column: Column) -> float:
        """Return a column's objective coefficient on a node type."""
        return float(self._weights @ column.pods - self._costs[t])

    def reduced_cost(self, t: int, column: Column, solution: MasterSolution) -> float:
        """Return the objective lost per use of a column; negative if the column improves the master."""
        duals = np.maximum(solution.duals, 0.0)
        return float(
            duals[self._type_rows[t]] - self.objective(t, column) + duals[self._class_rows] @ column.pods
        )

    def leave(self, left: Ints, nodes: Sequence[int]) -> None:
        """Rebuild the master for the remaining pods of each class and nodes of each type."""
        self.left, self.nodes = left, list(nodes)
        self._master, self._held = RestrictedMaster(maximize=True), list[int]()
        self._class_rows = self._master.add_rows(upper=left)
        self._type_rows = self._master.add_rows(upper=nodes)
        self._master.stabilize(self._class_rows)
        for q, (t, column) in enumerate(self.known):
            if nodes[t] and (column.pods <= left).all():
                self._add_to_master(q)

    def _gains(self, duals: Floats) -> Ints:
        """Return each class's weight minus its dual value, times `SCALE`, rounded down."""
        gains: Ints = np.maximum(self._weights * SCALE - np.ceil(duals * SCALE).astype(np.int64), 0)
        return gains

    def _prove(self, pool: Executor, until: Deadline) -> None:
        """Bound the round by the best columns of all patterns, at the best duals known."""
        scaled, columns = self._price(self._exact, self._center, pool, until, 0.0)
        for t, mine in enumerate(columns):
            for column in mine:
                self._learn(t, column)
        if scaled is not None:
            self._record_bound(scaled)

    def _record_bound(self, scaled: int) -> None:
        if self._spare:
            return  # this objective includes node costs
        bound = scaled // SCALE
        self.bound = bound if self.bound is None else min(bound, self.bound)

    def _price(
        self, models: Sequence[Pricing], duals: Floats, pool: Executor, until: Deadline, gap: float
    ) -> tuple[int | None, list[list[Column]]]:
        """Find columns at some duals, and the bound that they prove, times `SCALE`; None on timeout."""
        gains, scaled_duals = self._gains(duals), np.ceil(duals * SCALE).astype(np.int64)
        costs = np.floor(self._costs * SCALE).astype(np.int64)
        seconds = min(self._params.pricing_limit, max(until.remaining, 0.01))

        def price(t: int) -> tuple[int | None, list[Column]]:
            if self._stopped or not self.nodes[t]:
                return 0, []
            bound, found = models[t].best(gains, self.left, seconds, gap)
            return None if bound is None else max(bound - int(costs[t]), 0), found

        answers = list(pool.map(price, range(len(self.nodes))))
        scaled = [bound for bound, _ in answers]
        columns = [found for _, found in answers]
        if self._stopped or any(bound is None for bound in scaled):
            return None, columns
        apart = sum(p * n for p, n in zip(scaled_duals.tolist(), self.left.tolist(), strict=True))
        return apart + sum(b * n for b, n in zip(scaled, self.nodes, strict=True) if b), columns

    def _learn(self, t: int, column: Column) -> bool:
        """Add a column to the master; return whether it is new."""
        key = (t, column.pods.tobytes())
        if key in self._seen:
            return False
        self._seen.add(key)
        self.known.append((t, column))
        self._add_to_master(len(self.known) - 1)
        return True

    def _add_to_master(self, q: int) -> None:
        """Give the master the q-th column."""
        t, column = self.known[q]
        self._held.append(q)
        self._master.add_column(
            self.objective(t, column), (self._class_rows, column.pods), (self._type_rows[t], 1)
        )

    def _solve(self, seconds: float) -> MasterSolution | None:
        """Solve the master; the columns that it does not have are never taken."""
        found = self._master.solve(seconds)
        if found is None:
            return None
        multiplicity = np.zeros(len(self.known))
        multiplicity[self._held] = found.multiplicity
        return found._replace(multiplicity=multiplicity)
