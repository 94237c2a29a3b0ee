"""Large-neighbourhood search: CP-SAT optimises a few nodes at a time while all other variables are fixed.

A step chooses some nodes (`solver.lns.neighbourhoods`) and frees their *decision variables*, the pod counts
and evictions. It also frees the *auxiliary variables* that rows link to them, so every constraint stays
exact. CP-SAT searches this submodel (`solver.model.submodel`), and its solution is accepted if all rows hold
and the objective vector is no worse.

Steps run in parallel threads, each with one CP-SAT worker. The current solution may change during a step, so
the step's result is checked against all rows that it touches.
"""

from __future__ import annotations

import threading
from concurrent.futures import FIRST_COMPLETED, Future, wait
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...models.tiers import LEVEL_TIER_PATTERN
from ..backends import cpsat
from ..backends.sparse_rows import Sparse, min_max_by_group, row_entry_positions
from ..model.round_model import Completion
from ..work import thread_pool
from .neighbourhoods import Neighbourhoods
from .params import DEFAULT

if TYPE_CHECKING:
    from collections.abc import Generator, Mapping, Sequence

    from ortools.sat.python import cp_model

    from ..backends.sparse_rows import Bools, Ints, Rows
    from ..deadline import Deadline
    from ..model.round_model import RoundModel
    from ..model.solution import Solution
    from ..model.submodel import Submodel, Submodels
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
    """Large-neighbourhood search on a model. Call `start` with a plan, then `run`, then read `solution`."""

    def __init__(self, model: RoundModel, options: SolveOptions, params: LnsParams = DEFAULT) -> None:
        self._model, self._options, self._params = model, options, params
        self.variable_index = model.variable_index
        self._neighbourhoods = Neighbourhoods(self.variable_index, options.seed, params)
        self._steps = 0
        self._stopped = threading.Event()
        # `start` sets the remaining attributes. These describe the model:
        self._rows: Rows | None = None
        self._is_decision: Bools  # by variable
        self._auxiliary: Sparse  # the auxiliary variables of each row
        self._auxiliary_node: Ints  # by variable; see `_auxiliary_nodes`
        self._submodels: Submodels  # cuts submodels out of the model, around the current solution
        # These have a cost for each variable:
        self._cost = np.zeros(0, dtype=np.int64)  # of the searched tiers, as one weighted sum
        self._protected_costs: Ints  # a row for each protected tier
        self._tie_break_costs: list[Ints]  # for the tiers that break ties, most important first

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
            self._is_decision = np.zeros(self._rows.n_variables, dtype=bool)
            self._is_decision[self.variable_index.decision_variables] = True
            self._auxiliary = _columns(self._rows, ~self._is_decision)
            self._auxiliary_node = self._auxiliary_nodes(self._rows)
        protected_tiers = protected_tiers or searched_tiers
        self._cost = model.sum_of(searched_tiers)
        self._protected_costs = np.array(
            [model.cost(name) for name in protected_tiers if name in model.goals]
        )
        tie_break_tiers = _tie_break_tiers(searched_tiers, protected_tiers)
        self._tie_break_costs = [model.cost(name) for name in tie_break_tiers if name in model.goals]
        if model.solve_auxiliaries(counts, evictions, searched_tiers, seconds) is not Completion.COMPLETE:
            return False
        self._submodels = model.submodels
        self._neighbourhoods.start(self.point)
        return True

    def _auxiliary_nodes(self, rows: Rows) -> Ints:
        """Return the node of each auxiliary variable that rows link to a single node, else -1."""
        node_of_term = self.variable_index.node_of(rows.terms.column)
        has_node = node_of_term >= 0
        node_of_row = _only_node(rows.terms.row[has_node], node_of_term[has_node], rows.n_rows)
        # An *entry* is one auxiliary variable in one row. Rows that span several nodes are ignored.
        node_of_entry = node_of_row[self._auxiliary.row]
        has_node = node_of_entry >= 0
        return _only_node(self._auxiliary.column[has_node], node_of_entry[has_node], rows.n_variables)

    @property
    def point(self) -> Ints:
        """The values of all variables in the current solution."""
        return self._submodels.x

    @property
    def solution(self) -> Solution:
        """The current solution, by class and node."""
        return self.variable_index.solution(self.point)

    def run(self, deadline: Deadline) -> Generator[bool, None, None]:
        """Take steps; yield after each whether it improved the plan. Closing it stops the running steps."""
        # Only rows can tell whether the changes of two steps are compatible.
        workers = 1 if self._model.context.nonlinear_rules else self._options.workers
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
                    yield self._accept(running.pop(future), future.result())
        finally:
            self._stopped.set()
            for step in running.values():
                step.stop()
            pool.shutdown()

    def _draw(self, seconds: float) -> _Step | None:
        """Prepare a step; None if the neighbourhoods that were drawn have no variable that can change."""
        self._steps += 1
        if len(self.variable_index.nodes) == 0:
            return None
        for _ in range(self._params.max_empty_draws):
            operator, nodes = self._neighbourhoods.draw()
            submodel = self._model.submodel(self.variables_to_free(nodes))
            if submodel is not None and (submodel.low < submodel.high).any():
                return self._step(operator, submodel, seconds)
        return None

    def _step(self, operator: NeighbourhoodOperator, submodel: Submodel, seconds: float) -> _Step:
        base = self.point[submodel.variables]
        submodel.set_objective(self._objective(submodel))
        # Some steps get no hint, so that they can find another solution of equal cost.
        is_hinted = self._steps % self._params.unhinted_every != 0
        if is_hinted:
            submodel.model.proto.solution_hint.vars.extend(range(len(base)))
            submodel.model.proto.solution_hint.values.extend(base.tolist())
        solver = self._model.new_solver(min(self._neighbourhoods.step_time_limit, seconds))
        solver.parameters.num_workers = 1
        solver.parameters.linearization_level = 2  # the strongest LP relaxation
        solver.parameters.random_seed = (self._options.seed + self._steps) % 2**31
        return _Step(operator, submodel, base, solver)

    def _objective(self, submodel: Submodel) -> Ints:
        """Return the cost of the tiers being searched, with the tiers below as a tie-break."""
        if not self._tie_break_costs:
            return self._cost
        variables, span = submodel.variables, submodel.high - submodel.low
        # The last tier has weight 1, the one above it 2, and so on. This only approximates their order;
        # `_worsens` enforces it.
        tie_break = np.sum(
            [weight * cost[variables] for weight, cost in enumerate(reversed(self._tie_break_costs), 1)],
            axis=0,
        )
        # The scale puts the searched tiers above any tie-break. The sum must stay exact as a float.
        scale = int(np.abs(tie_break) @ span) + 1
        if scale * max(1, int(np.abs(self._cost[variables]) @ submodel.high)) >= 2**53:
            return self._cost
        objective = np.zeros_like(self._cost)
        objective[variables] = scale * self._cost[variables] + tie_break
        return objective

    def _worsens(self, variables: Ints, change: Ints) -> bool:
        """Whether a change makes the objective vector lexicographically worse."""
        deltas = (int(cost[variables] @ change) for cost in self._protected_costs)
        first_change = next((delta for delta in deltas if delta), 0)
        return first_change > 0

    def variables_to_free(self, nodes: Ints) -> Ints:
        """Return the variables to free: those on `nodes`, then linked auxiliary ones, nearest first.

        Auxiliary variables of other nodes stay fixed, such as their PDB violations, which depend on the
        evictions there. If a group is evicted whole, the evictions of its members on other nodes are freed
        too.
        """
        # The eviction variables of all members of such groups, and the node of each.
        group_evictions, member_nodes = self.variable_index.unit_evictions(nodes)
        free = self.variable_index.variables_on(nodes)
        free = np.concatenate((free, np.setdiff1d(group_evictions, free)))
        is_free_node = np.zeros(self.variable_index.problem.cluster.n_nodes + 1, dtype=bool)
        is_free_node[nodes] = True
        is_free_node[member_nodes] = True
        is_free_node[-1] = True  # for variables that belong to no single node
        # Breadth-first search along shared rows.
        frontier = free
        for _ in range(self._params.max_distance):
            frontier = np.setdiff1d(self._auxiliaries_linked_to(frontier), free)
            frontier = frontier[is_free_node[self._auxiliary_node[frontier]]]
            if len(frontier) == 0 or len(free) + len(frontier) > self._params.max_free:
                break
            free = np.concatenate((free, frontier))
        return free

    def _auxiliaries_linked_to(self, variables: Ints) -> Ints:
        """Return the auxiliary variables that share a row with any of these variables, with repeats."""
        rows = self._submodels.rows_with(variables)
        entries, _ = row_entry_positions(self._auxiliary.start, rows)
        return self._auxiliary.column[entries]

    def _search(self, step: _Step) -> StepResult:
        return StepResult(None) if self._stopped.is_set() else step.search()

    def _accept(self, step: _Step, result: StepResult) -> bool:
        """Accept a solution that is no worse; return whether it is better."""
        values = result.values
        improved = False
        if values is not None:
            changed = np.flatnonzero(values != step.base)
            variables = step.submodel.variables[changed]
            delta = (values - step.base)[changed]
            is_stale = (self.point[variables] != step.base[changed]).any()  # another step changed them
            if len(changed) and not is_stale and not self._worsens(variables, delta):
                rows = self._submodels.set_values(variables, values[changed])
                if len(self._submodels.violated_rows(rows)):
                    self._submodels.set_values(variables, step.base[changed])
                else:
                    improved = int(self._cost[variables] @ delta) < 0
                    self._update_neighbourhoods(variables, delta)
        self._neighbourhoods.learn(
            step.operator, cpsat.spent(step.solver), improved=improved, proven=result.proven
        )
        return improved

    def _update_neighbourhoods(self, variables: Ints, change: Ints) -> None:
        is_decision = self._is_decision[variables]
        self._neighbourhoods.update(variables[is_decision], change[is_decision])


def _only_node(groups: Ints, nodes: Ints, n_groups: int) -> Ints:
    """Return each group's node, given (group, node) pairs; -1 if it has no node, or several."""
    lowest, highest = min_max_by_group(groups, nodes, n_groups)  # they differ for an empty group
    return np.where(lowest == highest, lowest, -1)


def _tie_break_tiers(searched_tiers: Sequence[str], protected_tiers: Sequence[str]) -> list[str]:
    """Return the protected tiers below the searched ones that belong to a priority level."""
    if not searched_tiers:
        return []
    first_below = protected_tiers.index(searched_tiers[-1]) + 1
    return [name for name in protected_tiers[first_below:] if LEVEL_TIER_PATTERN.fullmatch(name)]


def _columns(rows: Rows, selected: Bools) -> Sparse:
    """Return the `selected` variables of each row, from both its terms and its enforcement literals."""
    row = np.concatenate((rows.terms.row, rows.literals.row))
    column = np.concatenate((rows.terms.column, rows.literals.column))
    is_selected = selected[column]
    order = np.argsort(row[is_selected], kind="stable")
    start = np.concatenate(([0], np.cumsum(np.bincount(row[is_selected], minlength=rows.n_rows))))
    return Sparse(
        start.astype(np.int64), column[is_selected][order], np.ones(int(is_selected.sum()), dtype=np.int64)
    )
