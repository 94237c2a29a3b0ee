"""Encode preemption: each eviction needs a preemptor, and evictions and PDB violations have a cost.

y[c,n] counts the pods of class c placed on node n. Of victim class v, evicted[v] pods are evicted, and
violating[v] of those exceed a PodDisruptionBudget (PDB). A victim's *guard* A is the priority that a
preemptor needs to violate its PDB (KEP-4664).

    evicted[v] > 0  ->  Σ y[c,n] >= 1    over preempting classes c of higher priority, n the node of v
                                         (for a group evicted as a whole: the nodes of all its members)
    Σ over the victims v that PDB b covers of (evicted[v] − violating[v]) <= disruptionsAllowed(b)
    violating[v] <= evicted[v]
    violating[v] > 0 and v has guard A  ->  Σ y[c,n] >= 1 over preempting classes c of priority >= A

A *level* is a priority of pending pods. A victim is charged to the lowest level above its own priority; a
guarded, violating victim to the lowest that is also >= A (`framework.rules.victim_levels`). Each level has a
tier for violations and one for each victim priority. If the guard raises the level of a violating victim,
then violating[v] counts at that higher level, and only evicted[v] − violating[v] at the ordinary one.

Terminating pods cost nothing, and need a preemptor of higher priority only if they are stuck. Eviction limits
(`models.eviction_limits`) exclude protected pods from the victims, and add global rows:

    Σ evicted[v] <= evictions,    Σ violating[v] <= violations
    Σ over the victims v that PDB b covers of evicted[v] <= cap(b)     (`outcomes.default_limits`)

If cap(b) is disruptionsAllowed(b), its row replaces that of the PDB.

A pod with a *queue class* may be evicted only by pods of the job queues that list this class.

Source: docs/model.md, "The objective"; KEP-4664; kube-scheduler 1.34.1 defaultpreemption;
`framework.rules.budgets`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..framework.definitions import names
from ..framework.rules.eviction_units import preemptor_nodes
from ..framework.rules.queue_preemption import may_evict, preempts_by_priority, queue_class_of
from ..models import tiers
from ..outcomes.default_limits import default_limits
from .family import Family, Tie
from .terms import Terms

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ortools.sat.python import cp_model

    from ..framework.rules.budgets import Budget
    from .context import Context
    from .problem import PodClass, Problem, VictimClass

name = names.DEFAULT_PREEMPTION


def applies(problem: Problem) -> bool:
    """Whether the round may preempt, as opposed to moving pods. Without victims, the tiers are 0."""
    return bool(problem.classes) and problem.mobility is None


def encode(ctx: Context) -> None:
    """Add the rows for preemptors and budgets and register the tiers."""
    preemptors = _Preemptors(ctx)
    if not ctx.problem.partial:  # in a subproblem, the preemptor may be one of the omitted pods
        for v in ctx.problem.victims:
            variable = ctx.evictions[v.index]
            ctx.model.add(variable <= v.size * preemptors.of_victim(v))
    violating = _budget_rows(ctx, preemptors)
    _limit_rows(ctx, violating)
    _add_tiers(ctx, violating)


class _Preemptors:
    """Literals that may be true only if a victim has a newly placed preemptor of a minimum priority."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        cluster = ctx.problem.cluster
        # Whether a queue limits whom some pod evicts.
        self._has_limited_preemptors = not all(
            preempts_by_priority(cluster, c.pod) for c in ctx.problem.classes
        )
        # If the preemptors have priorities 10 and 20, "at least 11" and "at least 15" both mean "at least
        # 20", and share a literal. The first dictionary has it under (nodes, 20). For quick lookup, the
        # second has it under (nodes, 11) and (nodes, 15).
        self._by_lowest_priority: dict[tuple[tuple[int, ...], int], cp_model.IntVar] = {}
        self._by_requested_priority: dict[tuple[tuple[int, ...], int], cp_model.IntVar] = {}

    def of_victim(self, v: VictimClass) -> cp_model.IntVar:
        """Return a literal that implies that a pod which may evict the victim is placed, given job queues."""
        ctx, cluster = self._ctx, self._ctx.problem.cluster
        queue_class = queue_class_of(cluster, v.pod)  # empty if it has none
        if not self._has_limited_preemptors and not queue_class:
            return self.of_priority(v, v.min_preemptor_priority)
        nodes = preemptor_nodes(cluster, v.pod)
        everywhere = len(nodes) == cluster.n_nodes

        def new_literal() -> cp_model.IntVar:
            candidates = (
                ctx.problem.classes if everywhere else {c: None for n in nodes for c in ctx.classes_on(n)}
            )
            literal = ctx.model.new_bool_var(f"preemptor[{cluster.pods[v.pod].key}]")
            placed = ctx.placed(_preemptors_of(ctx.problem, v, candidates), None if everywhere else nodes)
            ctx.at_most(Terms().add(literal, 1).extend(placed, -1), 0)
            return literal

        victim_traits = (queue_class, v.terminating, v.min_preemptor_priority)
        return ctx.memo(("queued preemptor", None if everywhere else nodes, victim_traits), new_literal)

    def of_priority(self, v: VictimClass, priority: int) -> cp_model.IntVar:
        """Return a literal that implies that a preemptor of at least this priority is placed.

        It must be on the victim's node, or on a node of the group that is evicted with the victim.
        """
        ctx = self._ctx
        nodes = preemptor_nodes(ctx.problem.cluster, v.pod)
        cached_literal = self._by_requested_priority.get((nodes, priority))
        if cached_literal is not None:
            return cached_literal
        classes = {
            c.index: c for n in nodes for c in ctx.classes_on(n) if c.preempts and c.priority >= priority
        }
        lowest_priority = min((c.priority for c in classes.values()), default=priority)
        key = (nodes, lowest_priority)
        if key not in self._by_lowest_priority:
            node_names = ",".join(ctx.problem.cluster.node_names[n] for n in nodes)
            literal = ctx.model.new_bool_var(f"preemptor[{node_names},{lowest_priority}]")
            ctx.at_most(Terms().add(literal, 1).extend(ctx.placed(classes.values(), nodes), -1), 0)
            self._by_lowest_priority[key] = literal
        self._by_requested_priority[nodes, priority] = self._by_lowest_priority[key]
        return self._by_lowest_priority[key]


def _preemptors_of(problem: Problem, v: VictimClass, classes: Iterable[PodClass]) -> list[PodClass]:
    """Return those of the classes whose priority and queue let them evict the victim."""
    outranking = (c for c in classes if c.preempts and c.priority >= v.min_preemptor_priority)
    return [c for c in outranking if may_evict(problem.cluster, c.pod, v.pod)]


def _budget_rows(ctx: Context, preemptors: _Preemptors) -> dict[int, cp_model.IntVar]:
    """Add the rows of the PDBs; return violating[v] by index, for each class that may violate a PDB."""
    violating: dict[int, cp_model.IntVar] = {}
    for budget, victims in violable_budgets(ctx.problem):
        allowed_evictions = Terms()
        for v in victims:
            if v.index not in violating:
                violating[v.index] = _violating(ctx, preemptors, v)
            allowed_evictions.extend(ctx.evicted([v])).add(violating[v.index], v.size, -1)
        ctx.at_most(allowed_evictions, budget.allowed, name=f"budget[{budget.key}]")
    return violating


def _limit_rows(ctx: Context, violating: dict[int, cp_model.IntVar]) -> None:
    """Add the rows of the limits on evictions."""
    limits = ctx.problem.cluster.snapshot.limits
    for limit in eviction_limits(ctx.problem):
        ctx.at_most(ctx.evicted(limit.victims), limit.maximum, name=f"limit[{limit.name}]")
    if limits.violations is not None:
        violations = Terms()
        for v in ctx.problem.victims:
            if v.index in violating:
                violations.add(violating[v.index], v.size)
        ctx.at_most(violations, limits.violations, name="limit[violations]")


class EvictionLimit(NamedTuple):
    """A hard limit on the evictions among some victims. `name` is that of its row in certificates."""

    name: str
    maximum: int
    victims: list[VictimClass]


def eviction_limits(problem: Problem) -> Iterator[EvictionLimit]:
    """Yield the limit on all evictions, if there is one, and each cap of a PDB that could be exceeded."""
    if (maximum := problem.cluster.snapshot.limits.evictions) is not None:
        yield EvictionLimit("maxEvictions", maximum, [v for v in problem.victims if not v.terminating])
    counted: dict[int, list[VictimClass]] = {}
    for v in problem.victims if problem.caps else ():
        for cap in v.cap_indices:
            counted.setdefault(cap, []).append(v)
    for cap, victims in counted.items():
        if sum(v.size for v in victims) > problem.caps[cap]:
            yield EvictionLimit(default_limits(problem.cluster).row_name(cap), problem.caps[cap], victims)


def _violating(ctx: Context, preemptors: _Preemptors, v: VictimClass) -> cp_model.IntVar:
    """Add violating[v], and require a preemptor that reaches the victim's guard if it is positive."""
    key = ctx.problem.cluster.pods[v.pod].key
    variable = ctx.model.new_int_var(0, v.size, f"violating[{key}]")
    ctx.model.add(variable <= ctx.evictions[v.index])
    if v.min_priority_to_violate_pdb is not None and not ctx.problem.partial:
        ctx.model.add(
            variable
            <= v.size
            * preemptors.of_priority(v, max(v.min_priority_to_violate_pdb, v.min_preemptor_priority))
        )
    return variable


def _add_tiers(ctx: Context, violating: dict[int, cp_model.IntVar]) -> None:
    """Register the violation and eviction tiers of every level."""
    evictions = (
        EvictionCount(
            v.priority, v.min_priority_to_violate_pdb, ctx.evictions[v.index], v.size, violating.get(v.index)
        )
        for v in ctx.problem.victims
        if not v.terminating  # terminating pods cost nothing
    )
    for tier, terms in eviction_tiers(ctx.problem, evictions).items():
        # A class has no more violating victims than evicted ones.
        ctx.goal(tier, "min", terms, least=0)


class EvictionCount(NamedTuple):
    """Victims of equal cost: the number evicted, at most `size`, and the number that violate a budget."""

    priority: int
    guard: int | None
    evicted: cp_model.IntVar
    size: int
    violating: cp_model.IntVar | None


def eviction_tiers(problem: Problem, evictions: Iterable[EvictionCount]) -> dict[str, Terms]:
    """Return the terms of each violation and eviction tier, level by level."""
    violations = {level: Terms() for level in problem.levels}
    evicted: dict[tuple[int, int], Terms] = {}
    for v in evictions:
        level = problem.charged_level(v.priority)
        if level is None:
            continue
        level_evictions = evicted.setdefault((level, v.priority), Terms()).add(v.evicted, v.size)
        violation_level = problem.charged_level(v.priority, v.guard)
        if v.violating is None or violation_level is None:
            continue
        violations[violation_level].add(v.violating, v.size)
        if violation_level != level:  # the guard moves the violating victims to a higher level
            level_evictions.add(v.violating, v.size, -1)
            evicted.setdefault((violation_level, v.priority), Terms()).add(v.violating, v.size)
    terms_by_tier: dict[str, Terms] = {}
    for level in problem.levels:
        terms_by_tier[tiers.violations(level)] = violations[level]
        for priority in sorted((q for charged_level, q in evicted if charged_level == level), reverse=True):
            terms_by_tier[tiers.evicted(level, priority)] = evicted[level, priority]
    return terms_by_tier


def violable_budgets(problem: Problem) -> Iterator[tuple[Budget, list[VictimClass]]]:
    """Yield each PDB that evictions could violate, with its victims; other PDBs never bind."""
    covered: dict[int, list[VictimClass]] = {}
    for v in problem.victims:
        for b in v.pdb_indices:
            covered.setdefault(b, []).append(v)
    for b, victims in covered.items():
        if sum([len(v.pods) for v in victims]) > problem.budgets[b].allowed:
            yield problem.budgets[b], victims


def couplings(problem: Problem) -> Iterator[Tie]:
    """Couple the victims that share a binding PDB or limit, and a queue's victims to their preemptors."""
    if problem.mobility is not None:
        return
    by_queue_class: dict[tuple[str, int], list[VictimClass]] = {}
    for v in problem.victims:
        if queue_class := queue_class_of(problem.cluster, v.pod):
            by_queue_class.setdefault((queue_class, v.priority), []).append(v)
    for victims in by_queue_class.values():
        yield Tie(_preemptors_of(problem, victims[0], problem.classes), victims)
    violable = list(violable_budgets(problem))
    for _, victims in violable:
        yield Tie((), victims)
    limits = problem.cluster.snapshot.limits
    for limit in eviction_limits(problem):
        if sum(v.size for v in limit.victims) > limit.maximum:
            yield Tie((), limit.victims)
    may_violate = {v.index: v for _, victims in violable for v in victims}
    if limits.violations is not None and sum(v.size for v in may_violate.values()) > limits.violations:
        yield Tie((), list(may_violate.values()))


FAMILY = Family(name, applies, encode, ties=couplings)
