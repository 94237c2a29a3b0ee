"""Column generation: the Dantzig-Wolfe formulation of a whole round model.

Where nodes are alike, a model is its linking rows plus a choice of one pattern for each node (Dantzig and
Wolfe). A master LP chooses how often; its duals price the pattern that would help most, found by CP-SAT on
the rows of one node. Each round of pricing also proves a bound,

    Σ_r side_r·π_r + Σ_shared min(d·low, d·high) + Σ_types members·min over patterns x of (c − Aᵀπ)·x

which counts what fits a node in whole pods and so is tighter than that of `solver.bounds.lp_relaxation`.
Costs of patterns are rounded down to multiples of 1 / `SCALE`, all else to the safe side: the bound holds
exactly.

In the end CP-SAT takes the best whole numbers of the patterns known.

Source: Dantzig and Wolfe, Decomposition principle for linear programs; smoothing as in Wentges, Weighted
Dantzig-Wolfe decomposition for linear mixed-integer programming.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import numpy as np

from ...models.errors import InternalError
from ..backends.lp import limits
from ..bounds.lp_relaxation import linear
from ..bounds.safe_bounds import least, reduced_costs, sum_below, usable
from ..colgen.master import TOLERANCE, MasterSolution, RestrictedMaster, generate_columns
from ..colgen.pricing import Pricer
from ..deadline import Deadline, monotonic
from ..model.submodel import Submodels
from ..work import thread_pool
from .integer_master import Effects, IntegerMaster
from .params import DEFAULT

if TYPE_CHECKING:
    from concurrent.futures import Executor

    from ortools.sat.python import cp_model

    from ..backends import cpsat
    from ..backends.sparse_rows import Ints, Rows
    from ..bounds.safe_bounds import Floats
    from .node_types import NodeType, NodeTypes
    from .params import PatternParams


# Costs of patterns are multiples of 1 / SCALE.
SCALE = 2**20


@dataclass
class Patterns:
    """Patterns known so far, by type of block: each an assignment of the block's variables."""

    known: dict[bytes, dict[bytes, Ints]] = field(default_factory=dict)

    def of(self, kind: NodeType) -> list[Ints]:
        """Patterns of a type."""
        return list(self.known.get(kind.key, {}).values())

    def add(self, kind: NodeType, pattern: Ints) -> bool:
        """Keep a pattern; return whether it is new."""
        return self.known.setdefault(kind.key, {}).setdefault(pattern.tobytes(), pattern) is pattern

    def learn(self, blocks: NodeTypes, values: Ints, before: Ints | None = None) -> int:
        """Keep the patterns of a solution of the whole model; return how many are new.

        Parameters
        ----------
        before : ints, optional
            A solution whose patterns are known.
        """
        new = 0
        for kind in blocks.types:
            members = np.stack(kind.members)
            patterns = values[members]
            if before is not None:
                patterns = patterns[(patterns != before[members]).any(axis=1)]
            new += sum(self.add(kind, pattern.copy()) for pattern in patterns)
        return new


class ColumnGeneration:
    """Bounds and solutions from the patterns of one model, for one cost.

    Attributes
    ----------
    bound : int or None
        No solution of the model costs less, as far as pricing has shown.
    """

    def __init__(
        self,
        rows: Rows,
        blocks: NodeTypes,
        patterns: Patterns,
        cost: Ints,
        new_solver: cpsat.SolverFactory,
        params: PatternParams = DEFAULT,
    ) -> None:
        self._params = params
        self.bound: int | None = None
        self._blocks, self._patterns, self._cost = blocks, patterns, cost
        self._links = linear(rows.subset(blocks.linking))
        self._effects = Effects(self._links, cost)
        self._pricing = [Pricer(_node_model(rows, kind), new_solver) for kind in blocks.types]
        self._stable: tuple[float, Floats] | None = None
        self._stopped = False

    def stop(self) -> None:
        """End the pricing soon, from another thread."""
        self._stopped = True
        for part in self._pricing:
            part.stop()

    def tighten(self, until: Deadline, workers: int, target: int) -> None:
        """Price patterns until the bound cannot rise, reaches the target, or time is out."""
        master, links, kinds, params = RestrictedMaster(), self._links, self._blocks.types, self._params
        linking = master.add_rows(limits(links.floor), limits(links.ceiling))
        sizes = [len(kind.members) for kind in kinds]
        convexity = master.add_rows(sizes, sizes)
        for v in self._blocks.shared.tolist():
            master.add_variable(
                self._cost[v], self._effects.columns.of(v), lower=links.low[v], upper=links.high[v]
            )
        for kind, row in zip(kinds, convexity, strict=True):
            for cost, effect in self._effects.of(kind, self._patterns.of(kind)):
                master.add_column(cost, (linking, effect), (row, 1))
        smooth, gap, slow = params.smoothing, 0.0, False

        def price(solution: MasterSolution) -> bool:
            nonlocal smooth, gap, slow
            if self._stopped:
                return False
            duals, begin, improving = solution.duals[linking], monotonic(), False
            smooth, center = (0.0, duals) if self._stable is None else (smooth, self._stable[1])
            found = self._price(smooth * center + (1 - smooth) * duals, pool, workers, until, gap)
            slow |= monotonic() - begin > params.slow_pricing * math.ceil(len(kinds) / workers)
            for kind, row, patterns in zip(kinds, convexity, found, strict=True):
                new = [pattern for pattern in patterns if self._patterns.add(kind, pattern)]
                for cost, effect in self._effects.of(kind, new):
                    master.add_column(cost, (linking, effect), (row, 1))
                    improving |= cost - float(effect @ duals) - solution.duals[row] < -TOLERANCE
            if self.bound is not None and self.bound >= min(
                target, math.ceil(solution.objective - TOLERANCE)
            ):
                return False
            exact = smooth == 0.0 and gap == 0.0
            gap = params.pricing_gap if slow and (improving or smooth > 0.0) else 0.0
            smooth = params.smoothing if improving else 0.0
            return improving or not exact

        with thread_pool(workers) as pool:
            generate_columns(master, price, until)

    def best(self, values: Ints, solver: cp_model.CpSolver) -> Ints | None:
        """Take the best whole numbers of the patterns known; return a solution of the whole model.

        Parameters
        ----------
        values : ints, shape (variables,)
            A solution to start from.
        """
        patterns = [self._patterns.of(kind) for kind in self._blocks.types]
        return IntegerMaster(self._links, self._blocks, patterns, self._cost).best(values, solver)

    def _price(
        self, duals: Floats, pool: Executor, workers: int, until: Deadline, gap: float
    ) -> list[list[Ints]]:
        """Find patterns that help at some duals, and the bound that this proves."""
        y, sides = usable(self._links, duals)
        low, high = reduced_costs(self._effects.columns, self._cost, y)
        costs = np.floor(low * SCALE).astype(np.int64)

        threads = max(1, workers // len(self._pricing))

        def price(pricer: Pricer, kind: NodeType) -> tuple[int | None, list[Ints]]:
            return pricer.solve(costs[kind.first].tolist(), until.remaining, gap, threads)

        answers = list(pool.map(price, self._pricing, self._blocks.types))
        bounds = [bound for bound, _ in answers if bound is not None]
        if len(bounds) == len(answers):
            whole = sum(b * len(k.members) for b, k in zip(bounds, self._blocks.types, strict=True))
            shared = self._blocks.shared
            apart = least(self._links.low[shared], self._links.high[shared], (low[shared], high[shared]))
            total = sum_below(np.concatenate((y * sides, apart, [whole / SCALE])))
            if self._stable is None or total > self._stable[0]:
                self._stable = (total, duals)
            self.bound = max(math.ceil(total), math.ceil(total) if self.bound is None else self.bound)
        return [patterns for _, patterns in answers]


def _node_model(rows: Rows, kind: NodeType) -> cp_model.CpModel:
    submodel = Submodels(rows.subset(kind.local), np.zeros_like(rows.low)).extract(kind.first)
    if submodel is None:
        raise InternalError("the constraints of a node exclude its current pods")
    return submodel.model
