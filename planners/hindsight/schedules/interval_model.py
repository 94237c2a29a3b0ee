"""The CP-SAT model of a schedule: an interval for each job, and cumulative constraints.

Without its nodes it is a relaxation, which has far fewer symmetries.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np
from ortools.sat.python import cp_model

from ....solver.backends import cpsat
from .problem import Schedule

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....framework.definitions.arrays import Ints
    from ....runtime.deadline import Deadline
    from ....solver.options import SolveOptions
    from .pools import Pools
    from .problem import JobProblem


class IntervalModel:
    """The schedules whose total wait is at most `max_wait`."""

    def __init__(self, problem: JobProblem, pools: Pools, max_wait: int) -> None:
        self._problem, self._max_wait = problem, max_wait
        self._model = model = cp_model.CpModel()
        arrivals = problem.arrivals.tolist()
        self._waits = [model.new_int_var(0, min(max_wait, problem.horizon - a), "") for a in arrivals]
        self._runs = [model.new_bool_var("") for _ in arrivals]
        for arrival, wait, runs in zip(arrivals, self._waits, self._runs, strict=True):
            model.add(wait == problem.horizon - arrival).only_enforce_if(~runs)
        intervals = [self._interval(j, runs) for j, runs in enumerate(self._runs)]
        for usage, capacity in zip(pools.usage, pools.capacities.tolist(), strict=True):
            model.add_cumulative(intervals, usage[problem.kinds].tolist(), capacity)
        model.add(sum(self._waits) <= max_wait)
        model.minimize(sum(self._waits))
        self._counts: list[dict[int, cp_model.IntVar]] = []  # by job and node
        self._add_domains()

    def _interval(self, j: int, is_present: cp_model.IntVar) -> cp_model.IntervalVar:
        start, duration = self._waits[j] + self._problem.arrivals.item(j), self._problem.durations.item(j)
        return self._model.new_optional_fixed_size_interval_var(start, duration, is_present, "")

    def _add_domains(self) -> None:
        """Let each job choose a domain, and limit the sum of each domain's resources."""
        problem, model = self._problem, self._model
        usable = problem.copies > 0
        self._chosen: dict[tuple[int, bytes], cp_model.IntVar] = {}  # by job and set of nodes
        for ids in {ids.tobytes(): ids for ids in problem.domains if ids.max() > 0}.values():
            is_whole = (problem.sizes == 1) | ((problem.domains == ids) | ~usable).all(axis=1)
            choices: dict[int, list[cp_model.IntVar]] = {
                j: [] for j in np.flatnonzero(is_whole[problem.kinds]).tolist()
            }
            for nodes in (ids == domain for domain in np.unique(ids)):
                users = []
                for j in (j for j in choices if usable[problem.kinds[j], nodes].any()):
                    choices[j].append(
                        chosen := self._chosen.setdefault((j, nodes.tobytes()), model.new_bool_var(""))
                    )
                    users.append((j, chosen, problem.sizes.item(problem.kinds[j])))
                self._limit(users, problem.capacities[nodes].sum(axis=0))
            for j, literals in choices.items():
                model.add(sum(literals) == self._runs[j])

    def add_nodes(self) -> None:
        """Make the model exact."""
        problem, model = self._problem, self._model
        users: list[list[tuple[int, cp_model.IntVar, cp_model.IntVar | int]]] = [
            [] for _ in problem.capacities
        ]
        for j, kind in enumerate(problem.kinds.tolist()):
            self._counts.append(counts := {})
            for n in np.flatnonzero(problem.copies[kind]).tolist():
                counts[n] = is_used = model.new_bool_var("")
                if (copies := problem.copies.item(kind, n)) > 1:
                    counts[n] = model.new_int_var(0, copies, "")
                    model.add(counts[n] <= copies * is_used)
                    model.add(counts[n] >= is_used)
                users[n].append((j, is_used, counts[n] if copies > 1 else 1))
            model.add(sum(counts.values()) == problem.sizes.item(kind) * self._runs[j])
        for (j, nodes), chosen in self._chosen.items():
            inside = (count for n, count in self._counts[j].items() if nodes[n])
            model.add(sum(inside) == problem.sizes.item(problem.kinds[j]) * chosen)
        for on_node, capacities in zip(users, problem.capacities, strict=True):
            self._limit(on_node, capacities)

    def _limit(
        self, users: Sequence[tuple[int, cp_model.IntVar, cp_model.IntVar | int]], capacities: Ints
    ) -> None:
        """Limit the resources of some jobs, each with its presence and its number of pods."""
        intervals = [self._interval(j, is_present) for j, is_present, _ in users]
        demands = self._problem.demands[self._problem.kinds[[j for j, _, _ in users]]]
        for amounts, capacity in zip(demands.T.tolist(), capacities.tolist(), strict=True):
            self._model.add_cumulative(
                intervals, [a * user[2] for a, user in zip(amounts, users, strict=True)], capacity
            )

    def solve(self, options: SolveOptions, deadline: Deadline) -> tuple[int, Schedule | None]:
        """Return a bound for all schedules, and the best solution, which has nodes if the model is exact."""
        solver = cpsat.new_solver(replace(options, workers=1), deadline.remaining)
        solver.parameters.linearization_level = 0
        result = cpsat.solve(solver, self._model, if_infeasible="proof", early_bounds=True)
        bound = self._max_wait + 1 if result.infeasible else min(result.bound or 0, self._max_wait + 1)
        if not result.has_solution:
            return bound, None
        problem = self._problem
        nodes = np.zeros(problem.first_pods[-1] if self._counts else 0, np.int64)
        for first, counts in zip(problem.first_pods, self._counts, strict=False):
            chosen = np.repeat(list(counts), [solver.value(count) for count in counts.values()])
            nodes[first : first + len(chosen)] = chosen
        return bound, Schedule(
            problem.arrivals + np.fromiter(map(solver.value, self._waits), np.int64), nodes
        )
