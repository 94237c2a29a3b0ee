"""Large-neighbourhood search: CP-SAT solves the submodel of a few nodes, all other variables are fixed.

A step frees the counts and evictions on some nodes (`solver.lns.neighbourhoods`) and all other variables that
depend on them through rows, so every constraint family stays exact. CP-SAT searches the submodel
(`solver.model.submodel`); its solution is accepted if all rows hold and the objective vector is no worse.
Steps run in parallel threads, each with one CP-SAT worker; if the plan changed during a step, the solution is
checked against all rows that it touches.
"""

from __future__ import annotations

import threading
from concurrent.futures import FIRST_COMPLETED, Future, wait
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...models.tiers import OF_LEVEL
from ..backends import cpsat
from ..backends.sparse_rows import Sparse, entries, extremes
from ..model.round_model import Completion
from ..work import thread_pool
from .neighbourhoods import Neighbourhoods
from .params import DEFAULT

if TYPE_CHECKING:
    from collections.abc import Generator, Mapping, Sequence

    from ortools.sat.python import cp_model

    from ..backends.sparse_rows import Ints, Rows
    from ..deadline import Deadline
    from ..model.round_model import RoundModel
    from ..model.solution import Solution
    from ..model.submodel import Submodel
    from ..options import SolveOptions
    from .neighbourhoods import NeighbourhoodOperator
    from .params import LnsParams


class StepResult(NamedTuple):
    """A step's solution, if any, and whether it is proven optimal."""

    values: Ints | None
    proven: bool = False


@dataclass(frozen=True)
class _Step:
    """A step: the submodel, the values it starts from, and the operator that drew it."""

    operator: NeighbourhoodOperator
    submodel: Submodel
    base: Ints
    solver: cp_model.CpSolver

    def stop(self) -> None:
        """End the search soon, from another thread."""
        self.solver.stop_search()

    def search(self) -> StepResult:
        """Search the submodel, within the solver's limits."""
        result = cpsat.solve(self.solver, self.submodel.model, if_infeasible="no_solution")
        return StepResult(cpsat.values(self.solver) if result.has_solution else None, result.optimal)


class LargeNeighbourhoodSearch:
    """Large-neighbourhood search from one plan of a model."""

    def __init__(self, model: RoundModel, options: SolveOptions, params: LnsParams = DEFAULT) -> None:
        self._model, self._options, self._params = model, options, params
        self.variable_index = model.variable_index
        self._neighbourhoods = Neighbourhoods(self.variable_index, options.seed, params)
        self._steps = 0
        self._rows: Rows | None = None
        self._cost = np.zeros(0, dtype=np.int64)
        self._stopped = threading.Event()

    def start(
        self,
        names: Sequence[str],
        counts: Mapping[tuple[int, int], int],
        evictions: Mapping[int, int],
        seconds: float,
        vector: Sequence[str] = (),
    ) -> bool:
        """Begin at a plan, to improve neighbouring tiers (`weights` must be in range).

        A step is accepted only if it leaves the tiers of `vector` lexicographically no worse.
        Returns whether the plan's other variables could be completed in time.
        """
        model = self._model
        if self._rows is not model.rows:
            self._rows = model.rows
            self._decisive = np.zeros(len(self._rows.low), dtype=bool)
            self._decisive[self.variable_index.decisive] = True
            self._auxiliary = _columns(self._rows, ~self._decisive)
            self._home = self._homes(self._rows)
        self._cost = model.sum_of(names)
        self._tiers = np.array([model.cost(name) for name in vector or names if name in model.goals])
        below = list(vector)[list(vector).index(names[-1]) + 1 :] if vector and names else []
        self._below = [model.cost(name) for name in below if name in model.goals and OF_LEVEL.fullmatch(name)]
        if model.complete(counts, evictions, names, seconds) is not Completion.COMPLETE:
            return False
        self._submodels = model.submodels
        self._neighbourhoods.start(self.point)
        return True

    def _homes(self, rows: Rows) -> Ints:
        """Return the node of each auxiliary variable that rows link to a single node, else -1."""
        nodes = self.variable_index.node_of(rows.terms.column)
        has_node = nodes >= 0
        lowest, highest = extremes(rows.terms.row[has_node], nodes[has_node], len(rows.floor))
        row = self._auxiliary.row
        single = lowest[row] == highest[row]
        lowest, highest = extremes(self._auxiliary.column[single], lowest[row[single]], len(rows.low))
        return np.where(lowest == highest, lowest, -1)

    @property
    def point(self) -> Ints:
        """Values of all variables at the current point."""
        return self._submodels.x

    @property
    def solution(self) -> Solution:
        """The current point as a solution."""
        return self.variable_index.solution(self._submodels.x)

    def run(self, deadline: Deadline) -> Generator[bool, None, None]:
        """Take steps; yield after each whether it improved the plan. Closing it stops the running steps."""
        workers = self._options.workers
        running: dict[Future[StepResult], _Step] = {}
        self._stopped.clear()
        pool = thread_pool(workers)
        try:
            while not deadline.expired:
                while len(running) < workers:
                    step = self._draw(deadline.remaining)
                    if step is None:
                        break
                    running[pool.submit(self._search, step)] = step
                if not running:
                    return
                done, _ = wait(running, timeout=max(deadline.remaining, 0.0), return_when=FIRST_COMPLETED)
                for future in done:
                    yield self._take(running.pop(future), future.result())
        finally:
            self._stopped.set()
            for step in running.values():
                step.stop()
            pool.shutdown()

    def _draw(self, seconds: float) -> _Step | None:
        """Prepare a step; None if no neighbourhood leaves a choice."""
        self._steps += 1
        for _ in range(self._params.max_empty_draws if len(self.variable_index.nodes) else 0):
            operator, nodes = self._neighbourhoods.draw()
            submodel = self._submodels.extract(self.free(nodes))
            if submodel is not None and (submodel.low < submodel.high).any():
                return self._step(operator, submodel, seconds)
        return None

    def _step(self, operator: NeighbourhoodOperator, submodel: Submodel, seconds: float) -> _Step:
        base = self._submodels.x[submodel.variables]
        submodel.set_objective(self._objective(submodel))
        if self._steps % self._params.unhinted_every:
            submodel.model.proto.solution_hint.vars.extend(range(len(base)))
            submodel.model.proto.solution_hint.values.extend(base.tolist())
        solver = self._model.new_solver(min(self._neighbourhoods.step_time_limit, seconds))
        solver.parameters.num_workers = 1
        solver.parameters.linearization_level = 2
        solver.parameters.random_seed = (self._options.seed + self._steps) % 2**31
        return _Step(operator, submodel, base, solver)

    def _objective(self, submodel: Submodel) -> Ints:
        """Return the cost of the tiers being searched, with the tiers below as a tie-break."""
        if not self._below:
            return self._cost
        variables, span = submodel.variables, submodel.high - submodel.low
        lower_tiers = np.sum(
            [rank * cost[variables] for rank, cost in enumerate(reversed(self._below), 1)], axis=0
        )
        scale = int(np.abs(lower_tiers) @ span) + 1
        if scale * max(1, int(np.abs(self._cost[variables]) @ submodel.high)) >= 2**53:
            return self._cost
        objective = np.zeros_like(self._cost)
        objective[variables] = scale * self._cost[variables] + lower_tiers
        return objective

    def _worsens(self, variables: Ints, change: Ints) -> bool:
        """Whether a change makes the objective vector lexicographically worse."""
        deltas = (int(cost[variables] @ change) for cost in self._tiers)
        return next(filter(None, deltas), 0) > 0

    def free(self, nodes: Ints) -> Ints:
        """Counts and evictions on nodes, and the variables that depend on them, the nearest first.

        Variables of other nodes stay fixed: violations there depend on evictions there. If a group is
        evicted whole, the evictions of its members elsewhere are free, too.
        """
        unit_evictions, elsewhere = self.variable_index.unit_evictions(nodes)
        free = self.variable_index.on(nodes)
        free = ring = np.concatenate((free, np.setdiff1d(unit_evictions, free)))
        is_freed = np.zeros(self.variable_index.problem.cluster.n_nodes + 1, dtype=bool)
        is_freed[nodes] = is_freed[elsewhere] = is_freed[-1] = True
        for _ in range(self._params.max_distance):
            positions, _ = entries(self._auxiliary.start, self._submodels.rows_at(ring))
            ring = np.setdiff1d(self._auxiliary.column[positions], free)
            ring = ring[is_freed[self._home[ring]]]
            if len(ring) == 0 or len(free) + len(ring) > self._params.max_free:
                break
            free = np.concatenate((free, ring))
        return free

    def _search(self, step: _Step) -> StepResult:
        return StepResult(None) if self._stopped.is_set() else step.search()

    def _take(self, step: _Step, result: StepResult) -> bool:
        """Accept a solution that is no worse; return whether it is better."""
        values = result.values
        gain = False
        if values is not None:
            changed = np.flatnonzero(values != step.base)
            variables = step.submodel.variables[changed]
            better = int(self._cost[variables] @ (values - step.base)[changed])
            worse = self._worsens(variables, (values - step.base)[changed])
            if len(changed) and not worse and (self.point[variables] == step.base[changed]).all():
                rows = self._submodels.move(variables, values[changed])
                if len(self._submodels.broken(rows)):
                    self._submodels.move(variables, step.base[changed])
                else:
                    gain = better < 0
                    self._follow(variables, (values - step.base)[changed])
        self._neighbourhoods.learn(step.operator, cpsat.spent(step.solver), gain=gain, proven=result.proven)
        return gain

    def _follow(self, variables: Ints, change: Ints) -> None:
        is_decisive = self._decisive[variables]
        self._neighbourhoods.follow(variables[is_decisive], change[is_decisive])


def _columns(rows: Rows, selected: np.ndarray) -> Sparse:
    """Return the kept variables of each row, from both terms and conditions."""
    row = np.concatenate((rows.terms.row, rows.literals.row))
    column = np.concatenate((rows.terms.column, rows.literals.column))
    is_selected = selected[column]
    order = np.argsort(row[is_selected], kind="stable")
    start = np.concatenate(([0], np.cumsum(np.bincount(row[is_selected], minlength=len(rows.floor)))))
    return Sparse(
        start.astype(np.int64), column[is_selected][order], np.ones(int(is_selected.sum()), dtype=np.int64)
    )
