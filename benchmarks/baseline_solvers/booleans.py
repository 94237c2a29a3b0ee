"""One Boolean for each pod and node, solved by CP-SAT: the published constraint-programming fallback.

    x[p,n] in {0,1}, Σ_n x[p,n] <= 1, Σ_p request(p)·x[p,n] <= free(n) + requests of the victims on n

For each priority, highest first, it maximises placed pods, then minimises PDB violations and evictions,
fixing each objective value in turn. Spread constraints apply to the final counts.

A round with groups, devices, inter-pod affinity or guarded PDBs (KEP-4664) gets no plan, because these are
not modelled. Neither is the competition for volumes, but such a round is still tried: the replay in
`benchmarks.methods` rejects any assignment that breaks a volume rule.
"""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import numpy as np

from kubestow.encoders.linear import add_at_most
from kubestow.framework.dra.index import device_index
from kubestow.framework.rules.affinity import required_affinity, required_anti_affinity
from kubestow.framework.rules.groups import groups
from kubestow.framework.rules.spread import eligible_nodes, group_key, hard_constraints, spread_matches
from kubestow.models import tiers
from kubestow.solver.decoder.assignment import Assignment

from . import BaselineResult

if TYPE_CHECKING:
    from ortools.sat.python import cp_model

    from kubestow.encoders.problem import Problem
    from kubestow.framework.rules.spread import SpreadConstraint


class _BuildTimeout(Exception):
    """The time was up before the model was built."""


def plan(problem: Problem, seconds: float, workers: int) -> BaselineResult:
    """Build and solve the model; building counts against the time limit."""
    unsupported = _unsupported_feature(problem)
    if unsupported:
        return BaselineResult(note=f"no {unsupported}")
    deadline = time.monotonic() + seconds
    try:
        return _BooleanModel(problem, deadline).search(workers)
    except _BuildTimeout:
        return BaselineResult(note="not built in time")


def _unsupported_feature(problem: Problem) -> str:
    cluster = problem.cluster
    index = device_index(cluster)
    if any(group.pending for group in groups(cluster)):
        return "groups"
    if index is not None and any(index.needs_devices(c.pod) for c in problem.classes):
        return "devices"
    if any(
        required_affinity(cluster, c.pod) or required_anti_affinity(cluster, c.pod) for c in problem.classes
    ):
        return "affinity"
    if any(victim_class.min_priority_to_violate_pdb is not None for victim_class in problem.victims):
        return "guarded budgets"
    return ""


@dataclass
class _Domain:
    """One topology domain of a spread constraint.

    Attributes
    ----------
    initial_count : int
        The running pods that the constraint counts.
    count_changes : list
        The terms that change that count: plus one for a placed pod, and minus one for an evicted pod.
    constrained_placements : list
        The variables that place a pod which has the constraint in this domain.
    """

    initial_count: int = 0
    count_changes: list[cp_model.LinearExprT] = field(default_factory=list)
    constrained_placements: list[cp_model.IntVar] = field(default_factory=list)


class _BooleanModel:
    """The CP-SAT model.

    `on_node[n][i]` is true if pod i is placed on node n. `evicted[v]` is true if the running pod v is
    evicted, and `violating[v]` if that eviction violates a PodDisruptionBudget (PDB).
    """

    def __init__(self, problem: Problem, deadline: float) -> None:
        from ortools.sat.python import cp_model

        self.problem = problem
        self.deadline = deadline
        self.model = cp_model.CpModel()
        self.on_node: list[dict[int, cp_model.IntVar]] = [{} for _ in range(problem.cluster.n_nodes)]
        self.class_of = {i: c for c in problem.classes for i in c.pods}
        for cls in problem.classes:
            nodes = np.flatnonzero(cls.mask).tolist()
            for i in cls.pods:
                if time.monotonic() > deadline:
                    raise _BuildTimeout
                row = [self.model.new_bool_var("") for _ in nodes]
                self.model.add_at_most_one(row)
                for n, x in zip(nodes, row, strict=True):
                    self.on_node[n][i] = x
        self.evicted = {
            v: self.model.new_bool_var("") for victim_class in problem.victims for v in victim_class.pods
        }
        self.violating: dict[int, cp_model.IntVar] = {}
        self.victim_class_of = {
            v: victim_class for victim_class in problem.victims for v in victim_class.pods
        }
        for n in range(problem.cluster.n_nodes):
            self._add_capacity(n)
        self._add_preemptor_rule()
        self._add_pdbs()
        self._add_spread()

    def _add_capacity(self, n: int) -> None:
        if time.monotonic() > self.deadline:
            raise _BuildTimeout
        problem = self.problem
        on_node = self.on_node[n]
        victims = [v for victim_class in problem.victims_on.get(n, ()) for v in victim_class.pods]
        columns = [*on_node.values(), *(self.evicted[v] for v in victims)]
        upper_bounds = [1] * len(columns)  # all variables are Boolean
        requests = [self.class_of[i].request for i in on_node]
        freed = [self.victim_class_of[v].usage for v in victims]
        for r in range(len(problem.cluster.resources)):
            amounts = [int(request[r]) for request in requests]
            if any(amounts):
                amounts += [-int(usage[r]) for usage in freed]
                add_at_most(self.model, amounts, columns, upper_bounds, int(problem.initial_free[r, n]))
        slots = [1] * len(on_node) + [-1] * len(victims)
        add_at_most(self.model, slots, columns, upper_bounds, int(problem.initial_slots[n]))

    def _add_preemptor_rule(self) -> None:
        """Allow an eviction only if a higher-priority pod is placed on the victim's node."""
        for v, evicted in self.evicted.items():
            victim_class = self.victim_class_of[v]
            incoming = [
                x
                for i, x in self.on_node[victim_class.node].items()
                if self.class_of[i].preempts
                and self.class_of[i].priority >= victim_class.min_preemptor_priority
            ]
            self.model.add_bool_or([*incoming, evicted.negated()])

    def _add_pdbs(self) -> None:
        """Count each eviction beyond a PDB's allowance as a violation."""
        for b, budget in enumerate(self.problem.budgets):
            charged = [v for v in self.evicted if b in self.victim_class_of[v].pdb_indices]
            if len(charged) <= budget.allowed:
                continue
            for v in charged:
                if v not in self.violating:
                    self.violating[v] = self.model.new_bool_var("")
                    self.model.add_implication(self.violating[v], self.evicted[v])
            within_budget = sum(self.evicted[v] - self.violating[v] for v in charged)
            self.model.add(within_budget <= budget.allowed)

    def _add_spread(self) -> None:
        cluster = self.problem.cluster
        pods_by_constraint: dict[object, tuple[SpreadConstraint, list[int]]] = {}
        for cls in self.problem.classes:
            for constraint in hard_constraints(cluster, cls.pod):
                key = group_key(cluster, cls.pod, constraint)
                pods_by_constraint.setdefault(key, (constraint, []))[1].extend(cls.pods)
        for constraint, pods in pods_by_constraint.values():
            if time.monotonic() > self.deadline:
                raise _BuildTimeout
            self._add_max_skew(constraint, pods)

    def _add_max_skew(self, constraint: SpreadConstraint, pods: list[int]) -> None:
        """Limit the final skew of every domain that receives a pod with this constraint."""
        domains = self._domains(constraint, pods)
        min_count = self.model.new_int_var(0, len(self.problem.cluster.pods), "")
        for domain in domains:
            self.model.add(min_count <= domain.initial_count + sum(domain.count_changes))
        if len(domains) < constraint.min_domains:  # Kubernetes then takes the global minimum to be zero
            self.model.add(min_count == 0)
        for domain in domains:
            if domain.constrained_placements:
                receives_pod = self.model.new_bool_var("")
                self.model.add_max_equality(receives_pod, domain.constrained_placements)
                slack = int(constraint.max_skew - domain.initial_count)
                row = self.model.add(sum(domain.count_changes) <= min_count + slack)
                row.only_enforce_if(receives_pod)

    def _domains(self, constraint: SpreadConstraint, pods: list[int]) -> list[_Domain]:
        """Return the domains of the constraint that `pods` share, and keep them off nodes without its key."""
        cluster, state = self.problem.cluster, self.problem.state
        representative = pods[0]
        domain_of = cluster.domains(constraint.topology_key).ids  # by node; -1 without the topology key
        is_counted = eligible_nodes(cluster, representative, constraint) & (domain_of >= 0)
        counted_nodes = set(np.flatnonzero(is_counted).tolist())
        matches_selector = self.problem.by_labels(
            lambda i: spread_matches(cluster, constraint, representative, i)
        )
        domains = {d: _Domain() for d in np.unique(domain_of[is_counted]).tolist()}
        for i in cluster.bound:
            n = int(state.node_of[i])
            if n in counted_nodes and not cluster.pods[i].terminating and matches_selector(i):
                domain = domains[int(domain_of[n])]
                domain.initial_count += 1
                if i in self.evicted:
                    domain.count_changes.append(-self.evicted[i])
        constrained_pods = set(pods)
        for n, d in enumerate(domain_of.tolist()):
            for i, is_placed in self.on_node[n].items():
                if n in counted_nodes and matches_selector(i):
                    domains[d].count_changes.append(is_placed)
                if i not in constrained_pods:
                    continue
                if d < 0:
                    self.model.add(is_placed == 0)
                else:
                    domains[d].constrained_placements.append(is_placed)
        return list(domains.values())

    def search(self, workers: int) -> BaselineResult:
        """Search the tiers from the highest priority down, each with half of the remaining time."""
        from ortools.sat.python import cp_model

        bounds: dict[str, int] = {}
        best: Assignment | None = None
        proven = True
        goals = self._goals()
        for number, (name, terms, maximise) in enumerate(goals):
            remaining = self.deadline - time.monotonic()
            if remaining <= 0:
                proven = False
                break
            total = cp_model.LinearExpr.sum(terms)
            if maximise:
                self.model.maximize(total)
            else:
                self.model.minimize(total)
            solver = cp_model.CpSolver()
            solver.parameters.max_time_in_seconds = remaining if number == len(goals) - 1 else remaining / 2
            solver.parameters.num_workers = workers
            status = solver.solve(self.model)
            if status not in (cp_model.OPTIMAL, cp_model.FEASIBLE):
                proven = False
                break
            value = sum(solver.value(x) for x in terms)
            bounds[name] = round(solver.best_objective_bound)
            proven &= status == cp_model.OPTIMAL
            self.model.add(total >= value if maximise else total <= value)
            best = self._assignment(solver)
        return BaselineResult(best, bounds, proven, "" if best else "no solution in time")

    def _goals(self) -> list[tuple[str, list[cp_model.IntVar], bool]]:
        """Return each tier's name, the variables that it sums, and whether it is maximised."""
        goals: list[tuple[str, list[cp_model.IntVar], bool]] = []
        for level in self.problem.levels:
            placed = [
                x
                for on_node in self.on_node
                for i, x in on_node.items()
                if self.class_of[i].priority == level
            ]
            if placed:
                goals.append((tiers.scheduled(level), placed, True))
            # The victims whose evictions count in the tiers of this priority level.
            level_victims = {
                v: cls
                for v, cls in self.victim_class_of.items()
                if self.problem.charged_level(cls.priority) == level
            }
            violations = [self.violating[v] for v in level_victims if v in self.violating]
            if violations:
                goals.append((tiers.violations(level), violations, False))
            for priority in sorted({cls.priority for cls in level_victims.values()}, reverse=True):
                victims = [
                    self.evicted[v]
                    for v, cls in level_victims.items()
                    if cls.priority == priority and not cls.terminating
                ]
                if victims:
                    goals.append((tiers.evicted(level, priority), victims, False))
        return goals

    def _assignment(self, solver: cp_model.CpSolver) -> Assignment:
        placed = {
            i: n
            for n, on_node in enumerate(self.on_node)
            for i, x in on_node.items()
            if solver.boolean_value(x)
        }
        return Assignment(placed, frozenset(v for v, x in self.evicted.items() if solver.boolean_value(x)))
