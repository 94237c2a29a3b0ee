"""Place pod groups in two stages: first choose each group's topology domain, then nodes within it.

The master problem (`encoders.domains.master`) bounds the pods that groups can place, tier by tier. Its
solutions are expanded into plans with one small subproblem per domain. An infeasible subproblem adds a
no-good cut to the master, which is then solved again. If all groups must share one domain, there is one
master for each such domain. Every plan belongs to one of them, so a bound is the maximum over the masters.

A *choice* is a list of (group, domain) pairs, and a *level* is a priority.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ...encoders import ENCODERS
from ...encoders.domains.master import DomainMaster, domain_masters
from ...encoders.pod_groups import classes_of
from ...framework.definitions import names
from ...framework.rules.groups import groups
from ...models import tiers
from ...outcomes.measures.group_rules import broken_groups
from ...runtime.deadline import Deadline
from ..backends import cpsat
from ..backends.cpsat import cp_solver
from ..decoder.assignment import Assignment
from ..decoder.components import relations_of
from ..decoder.decoding import assign_pods
from ..model.round_model import RoundModel

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping

    from ortools.sat.python import cp_model

    from ...encoders.problem import Problem
    from ...framework.dra.allocation import Allocation
    from ..options import SolveOptions

_ALTERNATIVE_SHARE = 0.6  # of the time, for each of several alternative models
_MIN_PARALLEL_WORKERS = 8  # any of CP-SAT's strategies may find the proof
_LARGE_MODEL = 1_500  # variables from which presolve would take most of the time
_FIRST_RESTART_SECONDS = 1.5  # until a restart with another seed; doubled each time
_CUT_ROUNDS = 20  # rounds of no-good cuts
_DOMAIN_SECONDS = 2.0  # for placing the pods of one domain
_MIN_SECONDS = 0.1
_CHOICE_SHARE = 0.8  # of the time, for choosing domains; the rest is for placing pods in them
_LEVEL_SHARE = 0.6  # of that, for a level that is not the last


_Floors = tuple[int, ...]
"""For each priority above the one being solved, the number of group members that a solution must place."""


class _MasterWithCuts:
    """A master problem with its no-good cuts, and what earlier solves have shown.

    Attributes
    ----------
    refuted, undecided : list
        The cuts, each a set of (group, domain) pairs: those that are proven not to fit, and those for which
        the search ended without a solution or a proof.
    bounds : dict
        By `_Floors`: an upper bound on the members of the next priority that a plan with those floors places.
    solved : set
        The floors whose bound is the master's optimum.
    solutions : dict
        By floors: an optimal solution with the present cuts.
    expanded : list
        The last (group, domain) pairs that were turned into a complete plan.
    """

    def __init__(self, make: Callable[[], DomainMaster]) -> None:
        self._make = make
        self.refuted: list[list[tuple[int, int]]] = []
        self.undecided: list[list[tuple[int, int]]] = []
        self.bounds: dict[_Floors, int] = {}
        self.solved: set[_Floors] = set()
        self.solutions: dict[_Floors, cp_model.CpSolver] = {}
        self.expanded: list[tuple[int, int]] = []

    @cached_property
    def master(self) -> DomainMaster:
        """The master problem over domains."""
        return self._make()

    def record(self, floors: _Floors, result: cpsat.Result) -> None:
        """Keep the bound of a search that had no unproven cut. An infeasible master has the bound -1."""
        bound = -1 if result.infeasible else result.bound
        if bound is not None:
            self.bounds[floors] = min(bound, self.bounds.get(floors, bound))
            if result.optimal or result.infeasible:
                self.solved.add(floors)

    def model(self, cuts: Iterable[list[tuple[int, int]]]) -> cp_model.CpModel:
        """Return a copy of the model with some cuts."""
        model = self.master.model.clone()
        for pairs in cuts:
            self.master.exclude(model, pairs)
        return model


@dataclass
class DomainRelaxation:
    """Bounds and plans for the groups of a problem."""

    problem: Problem
    options: SolveOptions

    def __post_init__(self) -> None:
        self._masters = [_MasterWithCuts(make) for make in domain_masters(self.problem)]

    def _cuts_are_valid(self, master: DomainMaster) -> bool:
        """Whether every plan satisfies the `refuted` cuts of a master, so that they may enter a bound.

        A cut says that some groups do not fit in their domains, alone and without evictions. That holds in
        every plan only if there are no victims, and no filter that other pods can help to pass.
        """
        problem = self.problem
        has_filters_between_pods = bool(relations_of(problem).components)
        if problem.victims or has_filters_between_pods:
            return False
        # A master merges equivalent groups into a type, so a cut also excludes the other groups of the same
        # types. Affinity and custom rules may treat those differently.
        rules = (f for f in ENCODERS if f.name == names.INTER_POD_AFFINITY or not f.built_in)
        has_merged_groups = any(group_type.n_groups > 1 for group_type in master.types)
        return not (has_merged_groups and any(family.applies(problem) for family in rules))

    @property
    def applies(self) -> bool:
        """Whether some pending groups have a domain to choose."""
        return bool(self._masters)

    def bounds(
        self, values: Mapping[str, int], deadline: Deadline, proven: Collection[str] = ()
    ) -> dict[str, int]:
        """Bound the placed pods of each priority, from the highest down, given the plan's `values` above.

        Stops at the first tier whose bound the plan does not attain: bounds below depend on its value. The
        `proven` tiers are not solved again.
        """
        bounds: dict[str, int] = {}
        if not self._masters:
            return bounds
        for level in self.problem.levels:
            name = tiers.scheduled(level)
            pending = sum(cls.size for cls in self.problem.classes if cls.priority == level)
            is_closed = name in proven or values[name] == pending
            bound = values[name] if is_closed else self._bound(values, level, pending, deadline)
            if bound is None:
                break
            bounds[name] = bound
            if values[name] < bound:
                break
        return bounds

    def _bound(self, values: Mapping[str, int], level: int, pending: int, deadline: Deadline) -> int | None:
        """Bound the placed pods of a priority over all masters; None if time ran out for one of them."""
        bound = -1
        for with_cuts in self._masters:
            members = self._max_members(with_cuts, values, level, deadline)
            if members is None:
                return None
            pods_outside_groups = with_cuts.master.max_ungrouped_pods.get(level, 0)
            bound = max(bound, members + pods_outside_groups)
            if bound == pending:
                break
        return bound

    def _max_members(
        self, with_cuts: _MasterWithCuts, values: Mapping[str, int], level: int, deadline: Deadline
    ) -> int | None:
        """Bound the placed group members of a priority in one master; -1 if it cannot reach the `values`."""
        master = with_cuts.master
        if level not in master.placed_members:
            return 0
        above = [each for each in self.problem.levels if each > level and each in master.placed_members]
        # The group members that each level above must place to keep its value.
        floors = tuple(
            values[tiers.scheduled(each)] - master.max_ungrouped_pods.get(each, 0) for each in above
        )
        if floors not in with_cuts.solved:
            model = with_cuts.model(with_cuts.refuted if self._cuts_are_valid(master) else ())
            for each, floor in zip(above, floors, strict=True):
                model.add(master.placed_members[each].expression() >= floor)
            model.maximize(master.placed_members[level].expression())
            with_cuts.record(floors, self._search(model, deadline)[0])
        return with_cuts.bounds.get(floors)

    def plan(self, deadline: Deadline) -> Assignment | None:
        """Place groups by domains, higher priorities first, then their members node by node."""
        return max(self._assignments(deadline), key=self._pods_by_level, default=None)

    def _pods_by_level(self, assignment: Assignment) -> list[int]:
        levels = [self.problem.cluster.pods[i].priority for i in assignment.placed]
        return [levels.count(level) for level in self.problem.levels]

    def _assignments(self, deadline: Deadline) -> Iterator[Assignment]:
        """For each master, choose domains and expand them, again after each cut, until all pods fit."""
        for with_cuts in self._masters:
            end = deadline.fraction(1.0 if with_cuts is self._masters[-1] else _ALTERNATIVE_SHARE)
            for _ in range(_CUT_ROUNDS):
                chosen = self._choose(with_cuts, end.fraction(_CHOICE_SHARE))
                if not chosen or chosen == with_cuts.expanded or end.expired:
                    break
                assignment, complete = self._expand(with_cuts, chosen, end)
                yield assignment
                if len(assignment.placed) == len(self.problem.cluster.pending):
                    return
                if complete:
                    with_cuts.expanded = chosen
                    break
                with_cuts.solutions.clear()
                with_cuts.master.tighten_overlap_rows()

    def _choose(self, with_cuts: _MasterWithCuts, deadline: Deadline) -> list[tuple[int, int]] | None:
        """Solve a master level by level, with all its cuts; return its choice, or None if none was found."""
        master, model = with_cuts.master, with_cuts.model([*with_cuts.refuted, *with_cuts.undecided])
        is_relaxation = not with_cuts.undecided and (not with_cuts.refuted or self._cuts_are_valid(master))
        best: cp_model.CpSolver | None = None  # a solver holds the solution that it found
        floors: _Floors = ()
        for level in sorted(master.placed_members, reverse=True):
            members = master.placed_members[level].expression()
            if floors in with_cuts.solutions:
                best = with_cuts.solutions[floors]
            else:
                model.maximize(members)
                if best is not None:
                    cpsat.set_hint(model, cpsat.values(best))
                end = deadline.fraction(1 if level == min(master.placed_members) else _LEVEL_SHARE)
                result, solver = self._search(model, end)
                if is_relaxation:
                    with_cuts.record(floors, result)
                if not result.has_solution:
                    break
                best = solver
                if result.optimal:
                    with_cuts.solutions[floors] = solver
            floors = (*floors, int(best.value(members)))
            model.add(members >= floors[-1])
        return None if best is None else master.chosen(best)

    def _expand(
        self, with_cuts: _MasterWithCuts, chosen: list[tuple[int, int]], deadline: Deadline
    ) -> tuple[Assignment, bool]:
        """Give the pods of the `chosen` groups their nodes; return the assignment, and whether all fit.

        Each set of overlapping domains is solved separately. A set whose groups do not fit is recorded as a
        cut. Its groups are dropped, and so are those that depend on them.
        """
        placed: dict[int, int] = {}
        allocations: dict[str, Allocation] = {}
        deallocated: set[int] = set()
        complete = True
        for pairs in _overlapping_components(with_cuts.master, chosen):
            part = self._subproblem(with_cuts.master, pairs)
            model = RoundModel(part, self.options)
            self._start_all(model, pairs)
            placement_tiers = [tiers.scheduled(level) for level in part.levels]
            seconds = max(_MIN_SECONDS, deadline.remaining)
            result = model.search(placement_tiers, min(_DOMAIN_SECONDS, seconds), lambda *_: None)
            if result.interrupted:
                raise KeyboardInterrupt
            if result.solution is None:
                cuts = with_cuts.refuted if result.infeasible else with_cuts.undecided
                cuts.append(pairs)
                complete = False
                continue
            assignment = assign_pods(part, result.solution)
            placed.update(assignment.placed)
            allocations.update(assignment.allocations)
            deallocated.update(assignment.deallocated)
        # Dropping a group may leave its tree without a quorum, so this repeats.
        while broken := broken_groups(self.problem.cluster, placed, victims=()):
            complete = False
            for i in (i for group in broken for i in group.members):
                placed.pop(i, None)
        return Assignment(placed, frozenset(), allocations, tuple(sorted(deallocated))), complete

    def _start_all(self, model: RoundModel, pairs: list[tuple[int, int]]) -> None:
        """Require every chosen group to reach its quorum."""
        all_groups, context = groups(self.problem.cluster), model.context
        for g, _ in pairs:
            placed = context.placed(classes_of(context.problem, all_groups[g]))
            missing = all_groups[g].quorum - len(all_groups[g].running)
            if missing > 0:
                context.model.add(placed.expression() >= missing)

    def _subproblem(self, master: DomainMaster, pairs: list[tuple[int, int]]) -> Problem:
        """Return the problem of some groups, each on the nodes of its domain, without evictions."""
        all_groups = groups(self.problem.cluster)
        members = [
            (cls, master.nodes(g, domain))
            for g, domain in pairs
            for cls in classes_of(self.problem, all_groups[g])
        ]
        classes = tuple(
            replace(cls, index=k, mask=cls.mask & nodes, limit=np.where(nodes, cls.limit, 0))
            for k, (cls, nodes) in enumerate(members)
        )
        levels = tuple(sorted({c.priority for c in classes}, reverse=True))
        return replace(self.problem, classes=classes, victims=(), victims_on={}, levels=levels)

    def _search(self, model: cp_model.CpModel, deadline: Deadline) -> tuple[cpsat.Result, cp_model.CpSolver]:
        """Solve with restarts of doubling length. The first uses only the default strategy, the quickest."""
        size = max(1.0, len(model.proto.variables) / _LARGE_MODEL)
        seconds, seed = size * _FIRST_RESTART_SECONDS, self.options.seed
        best: tuple[cpsat.Result, cp_model.CpSolver] | None = None
        while True:
            workers = self.options.workers if best else 1
            solver = _solver(model, min(deadline, Deadline.after(seconds)), seed, workers)
            result = cpsat.solve(solver, model, if_infeasible="proof")
            if result.optimal or result.infeasible:
                return result, solver
            if best is None or _placed_pods(result, solver) > _placed_pods(*best):
                best = result, solver
            if deadline.expired:
                return best
            seconds *= 2
            seed = (seed + 1) % 2**31


def _solver(model: cp_model.CpModel, deadline: Deadline, seed: int, workers: int) -> cp_model.CpSolver:
    workers = max(workers, _MIN_PARALLEL_WORKERS) if workers > 1 else workers
    solver = cp_solver(max(_MIN_SECONDS, deadline.remaining), workers=workers, seed=seed)
    # A tree of groups is bounded by the total capacity of all domains, which CP-SAT detects only if the
    # linear relaxation includes every row.
    solver.parameters.linearization_level = 2
    if len(model.proto.variables) > _LARGE_MODEL:
        solver.parameters.cp_model_probing_level = 0
        solver.parameters.max_presolve_iterations = 1
    return solver


def _placed_pods(result: cpsat.Result, solver: cp_model.CpSolver) -> float:
    """Return the number of pods that a search places, or -1 if it found no solution."""
    return solver.objective_value if result.has_solution else -1.0


def _overlapping_components(
    master: DomainMaster, chosen: list[tuple[int, int]]
) -> list[list[tuple[int, int]]]:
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
