"""Large-neighbourhood search: CP-SAT optimises a few nodes at a time while all other variables are fixed.

A step chooses some nodes (`solver.lns.neighbourhoods`) and frees their *decision variables*, the pod counts
and evictions. It also frees the *auxiliary variables* that rows link to them, so every constraint stays
exact. CP-SAT searches this submodel (`solver.model.submodel`), and its solution is accepted if all rows hold
and the objective vector is no worse.

Steps run in parallel threads, each with one CP-SAT worker. The current solution may change during a step, so
the step's result is checked against all rows that it touches.
"""

from __future__ import annotations

from concurrent.futures import FIRST_COMPLETED, Future, wait
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...runtime.work import thread_pool
from ..backends import cpsat
from ..backends.sparse_rows import Sparse
from ..model.round_model import Completion
from .neighbourhoods import Neighbourhoods

if TYPE_CHECKING:
    from collections.abc import Generator, Mapping, Sequence

    from ortools.sat.python import cp_model

    from ...runtime.deadline import Deadline
    from ..backends.sparse_rows import Ints, Rows
    from ..model.round_model import RoundModel
    from ..model.solution import Solution
    from ..model.submodel import Submodel
    from ..options import SolveOptions

# A step is abandoned at this multiple of its target time.
_STEP_TIME_FACTOR: Final = 4
# A step frees auxiliary variables up to this total of free variables, and this many rows from its nodes.
_MAX_FREE: Final = 20_000
_MAX_DISTANCE: Final = 4
# The search ends after this many neighbourhoods with nothing to change.
_MAX_EMPTY_DRAWS: Final = 50


class _Step(NamedTuple):
    """The submodel of some nodes, and the values that it starts from."""

    nodes: Ints
    submodel: Submodel
    base: Ints
    solver: cp_model.CpSolver


class LargeNeighbourhoodSearch:
    """Large-neighbourhood search on a model. Call `start` with a plan, then `run`, then read `solution`."""

    def __init__(self, model: RoundModel, options: SolveOptions) -> None:
        self._model, self._options = model, options
        self.variable_index = model.variable_index
        self._neighbourhoods = Neighbourhoods(self.variable_index, options.seed)
        self._steps = 0
        self._rows: Rows | None = None  # those of the model at the last `start`

    def start(
        self,
        searched_tiers: Sequence[str],
        counts: Mapping[tuple[int, int], int],
        evictions: Mapping[int, int],
        seconds: float,
        protected_tiers: Sequence[str] = (),
    ) -> bool:
        """Start from a plan's counts and evictions; return whether the auxiliary values were found in time.

        Parameters
        ----------
        searched_tiers : sequence of str
            Adjacent tiers to improve as one weighted sum, which must be within `round_model.WEIGHT_LIMIT`.
        counts, evictions : mapping
            The new pods by (class, node), and the evicted pods by victim class.
        protected_tiers : sequence of str
            The tiers that a step must leave lexicographically no worse. They include the searched tiers,
            which are the default.
        """
        model = self._model
        if self._rows is not model.rows:
            self._rows = model.rows
            self._index_auxiliaries(self._rows)
        protected_tiers = protected_tiers or searched_tiers
        self._cost = model.sum_of(searched_tiers)
        self._protected_costs = np.array(
            [model.cost(name) for name in protected_tiers if name in model.goals]
        )
        if model.solve_auxiliaries(counts, evictions, searched_tiers, seconds) is not Completion.COMPLETE:
            return False
        self._submodels = model.submodels
        return True

    def _index_auxiliaries(self, rows: Rows) -> None:
        """Find each row's auxiliary variables, and their nodes; -1 unless rows link them to just one."""
        node_of = np.full(rows.n_variables, -1)
        node_of[self.variable_index.decision_variables] = self.variable_index.node
        entries = rows.terms.with_entries_of(rows.literals)
        is_auxiliary = node_of[entries.column] < 0
        start = np.append(0, np.cumsum(is_auxiliary))[entries.start]
        self._auxiliary = Sparse(start, entries.column[is_auxiliary], entries.value[is_auxiliary])
        node_of_term = node_of[rows.terms.column]
        has_node = node_of_term >= 0
        node_of_row = _only_node(rows.terms.row[has_node], node_of_term[has_node], rows.n_rows)
        # An *entry* is one auxiliary variable in one row. Rows that span several nodes are ignored.
        node_of_entry = node_of_row[self._auxiliary.row]
        has_node = node_of_entry >= 0
        self._auxiliary_node = _only_node(
            self._auxiliary.column[has_node], node_of_entry[has_node], rows.n_variables
        )

    @property
    def point(self) -> Ints:
        """The values of all variables in the current solution."""
        return self._submodels.x

    @property
    def solution(self) -> Solution:
        """The current solution, by class and node."""
        return self.variable_index.solution(self.point)

    def run(self, deadline: Deadline) -> Generator[bool]:
        """Take steps; yield after each whether it improved the plan. Closing it stops the running steps."""
        # Only rows can tell whether the changes of two steps are compatible.
        workers = 1 if self._model.context.nonlinear_rules else self._options.workers
        running: dict[Future[cpsat.Result], _Step] = {}
        pool = thread_pool(workers)
        try:
            while not deadline.expired:
                while len(running) < workers and (step := self._draw(deadline.remaining)):
                    model = step.submodel.model
                    running[pool.submit(cpsat.solve, step.solver, model, if_infeasible="no_solution")] = step
                if not running:
                    return
                done, _ = wait(running, timeout=max(deadline.remaining, 0.0), return_when=FIRST_COMPLETED)
                for future in done:
                    yield self._accept(running.pop(future), future.result())
        finally:
            for step in running.values():
                step.solver.stop_search()
            pool.shutdown()

    def _draw(self, seconds: float) -> _Step | None:
        """Prepare a step; None if the neighbourhoods that were drawn have no variable that can change."""
        self._steps += 1
        if len(self.variable_index.nodes) == 0:
            return None
        for _ in range(_MAX_EMPTY_DRAWS):
            nodes = self._neighbourhoods.draw(self.point)
            submodel = self._model.submodel(self.variables_to_free(nodes))
            if submodel is not None and (submodel.low < submodel.high).any():
                return self._step(nodes, submodel, seconds)
        return None

    def _step(self, nodes: Ints, submodel: Submodel, seconds: float) -> _Step:
        base = self.point[submodel.variables]
        submodel.set_objective(self._cost)
        # Some steps get no hint, so that they can find another solution of equal cost.
        cpsat.set_hint(submodel.model, base if self._steps % 2 else None)
        solver = self._model.new_solver(min(_STEP_TIME_FACTOR * self._neighbourhoods.step_seconds, seconds))
        solver.parameters.num_workers = 1
        solver.parameters.linearization_level = 2  # the strongest LP relaxation
        solver.parameters.random_seed = (self._options.seed + self._steps) % 2**31
        return _Step(nodes, submodel, base, solver)

    def variables_to_free(self, nodes: Ints) -> Ints:
        """Return the variables to free: those on `nodes`, then linked auxiliary ones, nearest first.

        Auxiliary variables of other nodes stay fixed, such as their PDB violations, which depend on the
        evictions there.
        """
        free, their_nodes = self.variable_index.variables_on(nodes)
        free_nodes = np.append(their_nodes, -1)  # -1 for the variables that belong to no single node
        # Breadth-first search along shared rows.
        frontier = free
        for _ in range(_MAX_DISTANCE):
            frontier = np.setdiff1d(self._auxiliary.take(self._submodels.rows_with(frontier)).column, free)
            frontier = frontier[np.isin(self._auxiliary_node[frontier], free_nodes)]
            if len(frontier) == 0 or len(free) + len(frontier) > _MAX_FREE:
                break
            free = np.concatenate((free, frontier))
        return free

    def _accept(self, step: _Step, result: cpsat.Result) -> bool:
        """Accept a solution that is no worse; return whether it is better."""
        improved = False
        if result.has_solution:
            values = cpsat.values(step.solver)
            changed = np.flatnonzero(values != step.base)
            variables = step.submodel.variables[changed]
            delta = (values - step.base)[changed]
            is_stale = (self.point[variables] != step.base[changed]).any()  # another step changed them
            changes = [int(cost[variables] @ delta) for cost in self._protected_costs]
            is_worse = changes > [0] * len(changes)
            if len(changed) and not is_stale and not is_worse:
                rows = self._submodels.set_values(variables, values[changed])
                if len(self._submodels.violated_rows(rows)):
                    self._submodels.set_values(variables, step.base[changed])
                else:
                    improved = int(self._cost[variables] @ delta) < 0
        self._neighbourhoods.learn(
            len(step.nodes), cpsat.spent(step.solver), improved=improved, proven=result.optimal
        )
        return improved


def _only_node(groups: Ints, nodes: Ints, n_groups: int) -> Ints:
    """Return each group's node, given (group, node) pairs; -1 if it has no node, or several."""
    lowest, highest = np.full(n_groups, np.iinfo(np.int64).max), np.full(n_groups, -1)
    np.minimum.at(lowest, groups, nodes)
    np.maximum.at(highest, groups, nodes)
    return np.where(lowest == highest, lowest, -1)
