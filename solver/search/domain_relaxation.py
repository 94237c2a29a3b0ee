"""The relaxation of rounds with pod groups to domains: domains first, then nodes within each domain.

The master problem (`encoders.domains.master`) bounds the pods that groups can place, tier by tier. Its
solutions are expanded into plans with one small subproblem per domain. An infeasible subproblem adds a
no-good cut to the master, which is then solved again.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property
from random import Random
from typing import TYPE_CHECKING

import numpy as np

from ...encoders.domains.master import DomainMaster, domain_masters
from ...encoders.pod_groups import classes_of
from ...framework.planning.measures.group_rules import broken_groups
from ...framework.rules.groups import groups
from ...models import tiers
from ..backends import cpsat
from ..backends.cpsat import cp_solver
from ..deadline import NEVER, Deadline
from ..model.round_model import RoundModel
from ..ordering.assignment import Assignment
from ..ordering.components import relations_of
from ..ordering.decoding import assign_pods

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ortools.sat.python import cp_model

    from ...encoders.problem import PodClass, Problem
    from ...framework.dra.allocation import Allocation
    from ..options import SolveOptions

_STEP = 0.3  # seconds for one neighbourhood
_ALTERNATIVE_SHARE = 0.6  # of the time, for each of several alternative models
_WORKERS = 8  # the CP-SAT strategy that finds the proof varies
_LARGE_MODEL = 1_500  # variables from which presolve would take most of the time
_FIRST_TRY = 1.5  # seconds until a restart with another seed; doubled each time
_CUT_ROUNDS = 20  # rounds of no-good cuts
_DOMAIN_SECONDS = 2.0  # for placing the pods of one domain
_MIN_SECONDS = 0.1


class _MasterWithCuts:
    """A master problem with its no-good cuts: proven ones, and those from unfinished searches."""

    def __init__(self, make: Callable[[], DomainMaster]) -> None:
        self._make = make
        self.refuted: list[list[tuple[int, int]]] = []
        self.undecided: list[list[tuple[int, int]]] = []

    @cached_property
    def master(self) -> DomainMaster:
        """The master problem over domains."""
        return self._make()

    def model(self, *, proven: bool | None = None) -> cp_model.CpModel:
        """Copy the model with all cuts, only the proven ones (`proven=True`), or none (`proven=False`)."""
        model = self.master.model.clone()
        out = [*self.refuted, *self.undecided] if proven is None else self.refuted if proven else []
        for together in out:
            self.master.exclude(model, together)
        return model


@dataclass
class DomainRelaxation:
    """Bounds and plans for the groups of a problem."""

    problem: Problem
    options: SolveOptions

    def __post_init__(self) -> None:
        self._masters = [_MasterWithCuts(make) for make in domain_masters(self.problem)]
        # A domain alone was too small without evictions. If there are no victims and no filters that depend
        # on other pods, that is true in every plan.
        self._cuts_are_valid = not self.problem.victims and not relations_of(self.problem).components

    @property
    def applies(self) -> bool:
        """Whether some pending groups have a domain to choose."""
        return bool(self._masters)

    def bounds(self, values: Mapping[str, int], deadline: Deadline) -> dict[str, int]:
        """Bound the tiers `scheduled` from the highest priority down, the tiers above keeping their values.

        Stops at the first tier whose bound the plan does not attain: bounds below depend on its value.
        """
        bounds: dict[str, int] = {}
        if not self._masters:
            return bounds
        models: list[tuple[DomainMaster, cp_model.CpModel]] = []
        for level in self.problem.levels:
            name = tiers.scheduled(level)
            total = sum(cls.size for cls in self.problem.classes if cls.priority == level)
            if values[name] == total and level == self.problem.levels[-1]:
                bounds[name] = total
                break
            if not models:
                models = [(each.master, each.model(proven=self._cuts_are_valid)) for each in self._masters]
            bound = self._bound(models, level, total, deadline)
            if bound is None:
                return bounds
            bounds[name] = bound
            if values[name] < bounds[name]:
                break
            for master, model in models:
                terms = master.grouped.get(level)
                if terms is not None:
                    model.add(terms.expression() >= values[name] - master.single.get(level, 0))
        return bounds

    def _bound(
        self, models: list[tuple[DomainMaster, cp_model.CpModel]], level: int, every: int, deadline: Deadline
    ) -> int | None:
        """Bound a priority's placed pods over all models; None if time ran out for one of them."""
        bound = -1
        for master, model in models:
            best = self._best(master, model, level, deadline)
            if best is None:
                return None
            bound = max(bound, best + master.single.get(level, 0))
            if bound == every:
                break
        return bound

    def _best(
        self, master: DomainMaster, model: cp_model.CpModel, level: int, deadline: Deadline
    ) -> int | None:
        terms = master.grouped.get(level)
        if terms is None:
            return 0
        model.maximize(terms.expression())
        result, _ = self._search(model, deadline)
        if result.infeasible:
            return -1
        return result.bound

    def plan(self, deadline: Deadline) -> Assignment | None:
        """Place groups by domains, higher priorities first, then their members node by node."""
        best: Assignment | None = None
        for number, choices in enumerate(self._masters):
            share = 1.0 if number + 1 == len(self._masters) else _ALTERNATIVE_SHARE
            assignment = self._plan(choices, deadline.fraction(share))
            if assignment is not None and (best is None or self._better(assignment, best)):
                best = assignment
            if best is not None and len(best.placed) == len(self.problem.cluster.pending):
                break
        return best

    def _better(self, one: Assignment, other: Assignment) -> bool:
        def placed(assignment: Assignment) -> list[int]:
            levels = [self.problem.cluster.pods[i].priority for i in assignment.placed]
            return [levels.count(level) for level in self.problem.levels]

        return placed(one) > placed(other)

    def _plan(self, choices: _MasterWithCuts, deadline: Deadline) -> Assignment | None:
        placed: Assignment | None = None
        for _ in range(_CUT_ROUNDS):
            chosen = self._choose(choices, deadline.fraction(0.8))
            if chosen is None or deadline.expired:
                return placed
            assignment, complete = self._expand(choices, chosen, deadline)
            if placed is None or self._better(assignment, placed):
                placed = assignment
            if complete:
                return placed
            choices.master.refine()
        return placed

    def _choose(self, choices: _MasterWithCuts, deadline: Deadline) -> list[tuple[int, int]] | None:
        """Solve a model by domains tier by tier; return the (group, domain) pairs chosen."""
        master, model = choices.master, choices.model()
        solver = self._solver(model, deadline)
        for level in self.problem.levels:
            terms = master.grouped.get(level)
            if terms is None:
                continue
            model.maximize(terms.expression())
            end = deadline.fraction(1 if level == min(master.grouped) else 0.6)
            result, solver = self._search(model, end, enough=end.fraction(0.1))
            if not result.has_solution:
                return None
            if not result.optimal:
                solver = self._improve(master, model, solver, result.bound or 0, end)
            model.add(terms.expression() >= int(solver.value(terms.expression())))
        return master.chosen(solver)

    def _improve(
        self,
        master: DomainMaster,
        model: cp_model.CpModel,
        best: cp_model.CpSolver,
        bound: int,
        deadline: Deadline,
    ) -> cp_model.CpSolver:
        """Solve again and again for the domains around a few nodes, with all other counts fixed."""
        random, counts, size = Random(self.options.seed), list(master.counts.values()), 2.0
        domains = np.array([count.nodes for count in counts])
        nodes = np.flatnonzero(domains.any(axis=0)).tolist()
        proper = domains[domains.sum(axis=1) < len(nodes)]
        while not deadline.expired and best.objective_value < bound:
            freed = proper[proper[:, random.choices(nodes, k=round(size))].any(axis=1)].any(axis=0)
            fixed = np.flatnonzero(~domains[:, freed].any(axis=1)) if freed.any() else ()
            part, solver = model.clone(), self._solver(model, min(deadline, Deadline.after(_STEP)))
            for k in fixed:
                part.add(counts[k].variable == best.value(counts[k].variable))
            solver.parameters.num_workers, solver.parameters.random_seed = 1, random.getrandbits(30)
            result = cpsat.solve(solver, part, if_infeasible="no_solution")
            if _placing(result, solver) >= best.objective_value:
                best = solver
            if result.optimal and not len(fixed):
                break
            size = max(2.0, size * (1.02 if result.optimal else 0.9))
        return best

    def _expand(
        self, choices: _MasterWithCuts, chosen: list[tuple[int, int]], deadline: Deadline
    ) -> tuple[Assignment, bool]:
        """Place the chosen pods, separately for each set of overlapping domains; also return if all fit.

        A choice that does not fit is recorded as a cut, and dropped with the groups that depend on it.
        """
        placed: dict[int, int] = {}
        allocations: dict[str, Allocation] = {}
        deallocated: set[int] = set()
        complete = True
        for pairs in _sharing(choices.master, chosen):
            part = self._part(choices.master, pairs)
            model = RoundModel(part, self.options)
            self._start_all(model, pairs)
            names = [tiers.scheduled(level) for level in part.levels]
            seconds = max(_MIN_SECONDS, deadline.remaining)
            result = model.search(names, min(_DOMAIN_SECONDS, seconds), lambda value, bound: None)
            if result.interrupted:
                raise KeyboardInterrupt
            if result.solution is None:
                (choices.refuted if result.infeasible else choices.undecided).append(pairs)
                complete = False
                continue
            assignment = assign_pods(part, result.solution)
            placed.update(assignment.placed)
            allocations.update(assignment.allocations)
            deallocated.update(assignment.deallocated)
        while broken := broken_groups(self.problem.cluster, placed, ()):
            complete = False
            for i in (i for group in broken for i in group.members):
                placed.pop(i, None)
        return Assignment(placed, frozenset(), allocations, tuple(sorted(deallocated))), complete

    def _start_all(self, model: RoundModel, pairs: list[tuple[int, int]]) -> None:
        """Hold every chosen group to its quorum."""
        every, context = groups(self.problem.cluster), model.context
        for g, _ in pairs:
            placed = context.placed(classes_of(context.problem, every[g]))
            missing = every[g].quorum - len(every[g].running)
            if missing > 0:
                context.model.add(placed.expression() >= missing)

    def _part(self, master: DomainMaster, pairs: list[tuple[int, int]]) -> Problem:
        """Return the problem of some groups, each on the nodes of its domain, without evictions."""
        all_groups = groups(self.problem.cluster)
        members = [
            (cls, master.nodes(g, domain))
            for g, domain in pairs
            for cls in classes_of(self.problem, all_groups[g])
        ]
        classes = tuple(self._narrowed(k, cls, nodes) for k, (cls, nodes) in enumerate(members))
        levels = tuple(sorted({c.priority for c in classes}, reverse=True))
        return replace(self.problem, classes=classes, victims=(), victims_on={}, levels=levels)

    def _narrowed(self, index: int, cls: PodClass, nodes: np.ndarray) -> PodClass:
        return replace(
            cls, index=index, mask=np.asarray(cls.mask & nodes), limit=np.where(nodes, cls.limit, 0)
        )

    def _search(
        self, model: cp_model.CpModel, deadline: Deadline, enough: Deadline = NEVER
    ) -> tuple[cpsat.Result, cp_model.CpSolver]:
        """Solve with restarts of doubling length; after `enough`, any solution ends them."""
        size = max(1.0, len(model.proto.variables) / _LARGE_MODEL)
        seconds, seed = size * _FIRST_TRY, self.options.seed
        best: tuple[cpsat.Result, cp_model.CpSolver] | None = None
        while True:
            solver = self._solver(model, min(deadline, Deadline.after(seconds)))
            solver.parameters.random_seed = seed
            result = cpsat.solve(solver, model, if_infeasible="proof")
            if result.optimal or result.infeasible:
                return result, solver
            if best is None or _placing(result, solver) > _placing(*best):
                best = result, solver
            if deadline.expired or (best[0].has_solution and enough.expired):
                return best
            seconds, seed = 2 * seconds, seed + 1

    def _solver(self, model: cp_model.CpModel, deadline: Deadline) -> cp_model.CpSolver:
        solver = cp_solver(seed=self.options.seed)
        parameters = solver.parameters
        parameters.max_time_in_seconds = max(_MIN_SECONDS, deadline.remaining)
        parameters.num_workers = self.options.workers
        if self.options.workers > 1:
            parameters.num_workers = max(self.options.workers, _WORKERS)
        # A tree of groups is bounded by the total capacity of all domains, which CP-SAT detects only if the
        # linear relaxation includes every row.
        parameters.linearization_level = 2
        if len(model.proto.variables) > _LARGE_MODEL:
            parameters.cp_model_probing_level = 0
            parameters.max_presolve_iterations = 1
        return solver


def _placing(result: cpsat.Result, solver: cp_model.CpSolver) -> float:
    """Return the number of pods that a search places, or -1 if it found no solution."""
    return solver.objective_value if result.has_solution else -1.0


def _sharing(master: DomainMaster, chosen: list[tuple[int, int]]) -> list[list[tuple[int, int]]]:
    """Partition (group, domain) pairs into components whose domains share nodes."""
    components: list[tuple[np.ndarray, list[tuple[int, int]]]] = []
    for pair in chosen:
        nodes, pairs = master.nodes(*pair), [pair]
        disjoint = []
        for other, other_pairs in components:
            if (other & nodes).any():
                nodes, pairs = np.asarray(nodes | other), [*other_pairs, *pairs]
            else:
                disjoint.append((other, other_pairs))
        components = [*disjoint, (nodes, pairs)]
    return [pairs for _, pairs in components]
