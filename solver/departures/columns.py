"""Column generation over victim sets. Every iteration proves a lower bound."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ..colgen.master import MasterSolution, generate_columns
from .choices import list_choices
from .demand import demand_of, scarce_resources
from .groups import Groups
from .kinds import Kinds
from .lagrangian import SCALE, DualValues, evaluate
from .master import Master
from .params import DEFAULT

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...encoders.problem import Problem, VictimClass
    from ...framework.vocabulary.arrays import Bools, Ints
    from ..bounds.safe_bounds import Floats
    from ..deadline import Deadline
    from .choices import Choices
    from .demand import Demand, Scarce
    from .groups import GroupColumn
    from .lagrangian import Best
    from .params import DepartureParams

# Largest dual value, in victims; it keeps sums over all pods within 64 bits.
HIGHEST = 1024.0


class Column(NamedTuple):
    """A node type, a victim set, and the newly scheduled pods by demand row."""

    kind: int
    choice: int
    pods: tuple[int, ...]


@dataclass
class _Ascent:
    """The column generation of one tier: its best bound, the box around the dual values, and rounds left."""

    master: Master
    bound: int
    best: tuple[DualValues, Best] | None
    middle: Floats
    radius: Floats
    rounds: int


class Departures:
    """Column generation for one demand; `known` has all columns found, in the master's order."""

    def __init__(
        self,
        problem: Problem,
        kinds: Kinds,
        scarce: Scarce,
        demand: Demand,
        choices: Choices,
        params: DepartureParams = DEFAULT,
    ) -> None:
        self._problem, self._scarce, self.params = problem, scarce, params
        self.kinds, self.demand, self.choices = kinds, demand, choices
        self.known: dict[Column, None] = {}
        self._groups = Groups(choices, len(kinds.kinds), params.most_groups)
        self._of_groups: list[GroupColumn] = []
        self._best: tuple[DualValues, Best] | None = None
        self._ascents: dict[tuple[object, ...], _Ascent] = {}

    def bound(self, name: str, fixed: Mapping[str, int], until: Deadline, attained: int) -> int | None:
        """Return a tier's lower bound given the fixed tiers, or None without dual values.

        The search ends once the bound reaches `attained`, the incumbent's value. A later call resumes it.
        """
        if (key := (name, *fixed.items())) not in self._ascents:
            if (center := self._initial_duals(name, fixed, until)) is None:
                return None
            # Each tier keeps one master: earlier values of the fixed tiers seldom return.
            self._ascents = {other: run for other, run in self._ascents.items() if other[0] != name}
            self._ascents[key] = self._ascend(center, name, fixed)
        params, run = self.params, self._ascents[key]
        master, least = run.master, params.least_box * self.weight
        self._best = run.best

        def price(solution: MasterSolution) -> bool:
            value = self._add_groups(solution, name, fixed, master)
            boxed, run.rounds = solution.box_slack > params.settled, run.rounds - 1
            if value > run.bound:
                run.bound, run.middle = value, master.pod_duals(solution)
                if boxed:
                    run.radius = np.maximum.reduce((run.radius, params.box * run.middle, least))
            else:
                run.radius = run.radius * params.shrinkage
            if solution.objective - run.bound / SCALE <= params.settled:
                if not boxed:
                    run.rounds = 0  # converged
                run.radius = run.radius * params.growth
            master.box(run.middle, run.radius)
            return run.rounds > 0 and -(-run.bound // SCALE) < attained

        if -(-run.bound // SCALE) < attained:
            generate_columns(master, price, until, run.rounds)
        run.best = self._best
        return -(-run.bound // SCALE)

    def _ascend(self, center: MasterSolution, name: str, fixed: Mapping[str, int]) -> _Ascent:
        """Start column generation in a box around some dual values."""
        master = Master(self.kinds, self.demand, np.ones(self._groups.number, dtype=np.int64), name, fixed)
        for column in self._of_groups:
            master.add(*column)
        self._best = None
        bound, middle = self._add_groups(center, name, fixed, master), master.pod_duals(center)
        radius = np.maximum(self.params.box * middle, self.params.least_box * self.weight)
        master.box(middle, radius)
        return _Ascent(master, bound, self._best, middle, radius, self.params.rounds)

    def by_ladder(self, kind: int, node: int) -> list[list[VictimClass]]:
        """Return a node's victims for each ladder of its type, in eviction order."""
        rows = self._scarce.rows
        alone = len(rows) == 1
        found = []
        for of_kind, freed in self.choices.ladders[kind]:
            mine = []
            for v in self._problem.victims_on.get(node, ()):
                usage = (*v.usage.tolist(), 1)
                given = tuple(int(usage[r]) for r in rows)
                if self.kinds.of_victim[v.index] == of_kind and (given == freed[1] or (alone and any(given))):
                    mine.append(v)
            found.append(sorted(mine, key=lambda v: (-int((*v.usage, 1)[rows[0]]), v.index)))
        return found

    def _initial_duals(self, name: str, fixed: Mapping[str, int], until: Deadline) -> MasterSolution | None:
        """Solve the aggregate relaxation; its demand, budget and tier rows are numbered as in any master."""
        scarce, demand = self._scarce, self.demand
        nowhere = np.zeros(0, dtype=np.int64)
        master = Master(self.kinds, demand, nowhere, name, fixed)
        reached: Bools = np.asarray((demand.limit > 0).any(axis=0))
        # Total capacity may exceed 64 bits, and the initial dual values need not be exact.
        capacity = np.maximum(scarce.free[:, reached], 0).sum(axis=1, dtype=np.float64)
        victims = Counter[tuple[int, tuple[float, ...]]]()
        for v in self._problem.victims:
            kind, usage = self.kinds.of_victim[v.index], (*v.usage.tolist(), 1)
            if not reached[v.node]:
                continue
            given = np.array([usage[r] for r in scarce.rows], dtype=np.int64)
            if kind < 0:
                capacity += v.size * given
            else:
                victims[kind, tuple((given / scarce.units[:, 0]).tolist())] += v.size
        master.pool(demand.need, capacity / scarce.units[:, 0], victims)
        zeros = np.zeros(len(demand.size))
        master.box(zeros, zeros + HIGHEST)
        return master.solve(until.remaining)

    def find(self, found: MasterSolution, name: str, fixed: Mapping[str, int], master: Master) -> int:
        """Add the best columns at the master's dual values; return how many were new."""
        before = len(self.known)
        for column in self._learn(
            evaluate(self.choices, self.kinds, self.demand, fixed, _integer_duals(master, found, name))
        ):
            self.give(master, column)
        return len(self.known) - before

    def _add_groups(self, found: MasterSolution, name: str, fixed: Mapping[str, int], master: Master) -> int:
        """Add each group's best column at the master's dual values; return the Lagrangian bound."""
        duals = _integer_duals(master, found, name)
        best = evaluate(self.choices, self.kinds, self.demand, fixed, duals)
        if self._best is None or best.value > self._best[1].value:
            self._best = duals, best
        self._learn(best)
        for column in self._groups.columns(best):
            self._of_groups.append(column)
            master.add(*column)
        return best.value

    def forget(self, excess: float) -> None:
        """Drop columns that cost over `excess` victims more than their type's best, at the best duals."""
        if self._best is None:
            return
        duals, best = self._best
        cost = self.kinds.costs(duals.tiers, duals.budgets)

        def column_cost(choice: int, pods: Sequence[int]) -> int:
            leaving = self.choices.leaving(choice, len(cost))
            return int(leaving @ cost) - int(np.array(pods, dtype=np.int64) @ duals.pods)

        least = list(map(column_cost, best.choice.tolist(), best.pods.tolist()))
        most = int(excess * SCALE)
        self.known = {q: None for q in self.known if column_cost(q.choice, q.pods) <= least[q.kind] + most}

    def _learn(self, best: Best) -> list[Column]:
        """Store the best columns and return the new ones."""
        found = map(Column, range(len(best.choice)), best.choice.tolist(), map(tuple, best.pods.tolist()))
        new = [column for column in found if column not in self.known]
        self.known.update(dict.fromkeys(new))
        return new

    def give(self, master: Master, column: Column) -> None:
        """Add a column to the master."""
        leaving = self.choices.leaving(column.choice, len(self.kinds.kinds))
        master.add(column.kind, np.array(column.pods, dtype=np.int64), leaving)

    @property
    def weight(self) -> Floats:
        """Pod size per demand row, scaled to a mean of 1 over all pods."""
        need = self.demand.need[0].astype(float)
        mean: Floats = need * self.demand.size.sum() / max(float(need @ self.demand.size), 1.0)
        return mean


def departures_of(
    problem: Problem, fixed: Mapping[str, int], params: DepartureParams = DEFAULT
) -> Departures | None:
    """Set up column generation; None if it is too large or no tighter than the aggregate relaxation."""
    if problem.mobility is not None or problem.optional or not problem.fits_in_64_bits:
        return None
    if not problem.victims or not problem.classes:
        return None
    scarce = scarce_resources(problem, params)
    if scarce is None:
        return None
    demand = demand_of(problem, scarce, fixed)
    if not len(demand.size):
        return None
    reached = int((demand.limit > 0).any(axis=0).sum())
    if demand.least.sum() > params.most_pods * reached:
        return None
    kinds = Kinds(problem, [name for name, value in fixed.items() if not value])
    choices = list_choices(problem, kinds, scarce, demand, params) if kinds.kinds else None
    if choices is None and len(scarce.rows) > 1:  # one resource has far fewer victim sets
        return departures_of(problem, fixed, replace(params, most_rows=1))
    return None if choices is None else Departures(problem, kinds, scarce, demand, choices, params)


def _integer_duals(master: Master, found: MasterSolution, name: str) -> DualValues:
    """Scale the dual values to integers; the tier being minimised has weight 1."""
    tiers = {tier: int(_scaled(-found.duals[row])) for tier, row in master.tier_rows.items()}
    budgets = _scaled(-found.duals[master.budget_rows])
    return DualValues(_scaled(master.pod_duals(found)), budgets, {name: SCALE, **tiers})


def _scaled(duals: Floats) -> Ints:
    """Clip dual values against overflow and round them down to multiples of 1 / `SCALE`."""
    found: Ints = np.floor(np.clip(duals, 0.0, HIGHEST) * SCALE).astype(np.int64)
    return found
