"""The objective of the array model: each tier as a cost to minimise.

Costs come from unscheduled pods, evictions and exceeded PodDisruptionBudgets (PDBs), so all are zero if every
pending pod is placed and no pod is evicted. Tiers are numbered by *position*, from 1 down to the `fallback`
tier. Position 0, `FORBIDDEN_TIER`, counts breaches of hard limits.

Classes are numbered as in the array model: pod classes first, then victim classes. An eviction is charged to
a *level*, the priority of the pods that it serves (`framework.rules.victim_levels`). A victim's *guard* is
the lowest priority that may violate its PDB (KEP-4664).
"""

from __future__ import annotations

from functools import cache, partial
from itertools import compress
from typing import TYPE_CHECKING, Final

from ...encoders.eviction import eviction_limits, violable_budgets
from ...encoders.quota_rows import quota_rows
from ...models import tiers
from ...models.lazy_dataclass import dataclass
from ...outcomes.measures.weights import weights_of
from ...outcomes.trivial_bounds import trivial_bound
from ...runtime.checkpoints import with_checkpoints

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ...encoders.problem import Problem
    from ...encoders.quota_rows import QuotaRow

FORBIDDEN_TIER: Final = 0

type Cost = tuple[tuple[int, int], ...]
"""Pairs of a tier's position and an amount."""

_FORBIDDEN_COST: Final[Cost] = ((FORBIDDEN_TIER, 1),)

type _LevelOf = "Callable[[int, int | None], int | None]"
"""Gives an eviction's level from the victim's priority, and from its guard if it violates a PDB."""


@dataclass(slots=True)
class Allowance:
    """A limit on the evictions among some victim classes, and the cost of each eviction beyond it."""

    limit: int
    classes: list[int]
    excess_cost: Cost
    name: str = ""  # of a hard limit's row in certificates


@dataclass(frozen=True)
class Costs:
    """The objective of the array model.

    Attributes
    ----------
    names : sequence of str
        The tiers; `names[t - 1]` has position t.
    ideal : sequence of int
        Each tier's value at zero cost.
    absence_cost : sequence of Cost
        For each class, the cost of leaving one pod unscheduled or of evicting it.
    violation_cost : mapping
        For each victim class under a PDB that can be exceeded, the additional cost if an eviction violates
        it. Classes that may never violate are omitted.
    budgets : sequence of Allowance
        The PDBs that can be exceeded.
    eviction_limits : sequence of Allowance
        The hard limits: on the total number of evictions, and on those of each PDB by default.
    max_violations : int or None
        The limit on the number of evictions that violate a PDB.
    gang_tiers : sequence of (int, list of int, int)
        For each gang that a tier counts as a whole: the tier's position, the gang's classes, and the number
        of its pods that must be placed.
    planner_rows : sequence of (mapping, int)
        Constraints that a planner adds for the relaxation. Each maps classes to the coefficient of their
        placed or evicted pods, and has a limit on the sum. Local search ignores them.
    quotas : sequence of QuotaRow
        The limits of queues on the resources of their pods.
    placement_costs : sequence of list
        For each pod class, if a tier depends on nodes: the tier's position, a topology key, and the cost on
        the nodes that have that key. Only the relaxation reads them (`node_costs`).
    """

    names: Sequence[str]
    ideal: Sequence[int]
    absence_cost: Sequence[Cost]
    violation_cost: Mapping[int, Cost]
    budgets: Sequence[Allowance]
    eviction_limits: Sequence[Allowance]
    max_violations: int | None
    gang_tiers: Sequence[tuple[int, list[int], int]]
    planner_rows: Sequence[tuple[Mapping[int, int], int]] = ()
    quotas: Sequence[QuotaRow] = ()
    placement_costs: Sequence[list[tuple[int, int, int]]] = ()

    def value_of_cost(self, tier: int, cost: int) -> int:
        """Return the value of the tier at a position, given its cost."""
        return self.ideal[tier - 1] - cost if _is_maximised(self.names[tier - 1]) else cost

    def cost_of_value(self, tier: int, value: int) -> int:
        """Return the cost of the tier at a position, given its value."""
        return self.ideal[tier - 1] - value if _is_maximised(self.names[tier - 1]) else value


def _is_maximised(name: str) -> bool:
    return tiers.kind_of(name) in (tiers.KEPT, "scheduled", "weight")


def build_costs(problem: Problem, names: Sequence[str]) -> Costs:
    """Return the costs of a round whose tiers are `names`."""
    cluster, limits = problem.cluster, problem.cluster.snapshot.limits
    offset = len(problem.classes)  # the number of the first victim class
    names = names[: list(names).index(tiers.FALLBACK) + 1]
    position = {name: t for t, name in enumerate(names, start=1)}
    absence = _unscheduled_costs(problem, position)
    level_of = cache(problem.charged_level)
    eviction_cost = cache(partial(_eviction_cost, level_of, position))
    violation_cost = cache(partial(_violation_cost, level_of, position))
    # A victim that is already terminating costs nothing.
    absence += [() if v.terminating else eviction_cost(v.priority) for v in problem.victims]
    violation: dict[int, Cost] = {}
    budgets = []
    for budget, victims in with_checkpoints(violable_budgets(problem)):
        classes = [offset + v.index for v in victims]
        costs = [violation_cost(v.priority, v.min_priority_to_violate_pdb) for v in victims]
        violation.update(compress(zip(classes, costs, strict=True), costs))
        # Local search must not exceed this PDB if violations are limited, or if some victim may not violate.
        hard = limits.violations is not None or not all(costs)
        # The search does not know which victim violates, so it assumes the most expensive one. That is the
        # `min`: a cost starts with its tier's position, and a lower position is a more important tier.
        excess_cost = _FORBIDDEN_COST if hard else min(costs)
        budgets.append(Allowance(max(budget.allowed, 0), classes, excess_cost))
    return Costs(
        names=names,
        ideal=[trivial_bound(cluster, name) for name in names],
        absence_cost=absence,
        violation_cost=violation,
        budgets=budgets,
        eviction_limits=[
            Allowance(limit.maximum, [offset + v.index for v in limit.victims], _FORBIDDEN_COST, limit.name)
            for limit in with_checkpoints(eviction_limits(problem))
        ],
        max_violations=limits.violations,
        gang_tiers=_gang_tiers(problem, position),
        quotas=quota_rows(problem),
    )


def _unscheduled_costs(problem: Problem, position: Mapping[str, int]) -> list[Cost]:
    """Return the cost of leaving one pod of each pod class unscheduled."""
    weights = weights_of(problem.cluster)

    @cache
    def cost(priority: int, is_protected: bool, weight: int) -> Cost:
        amounts = (
            (tiers.KEPT, int(is_protected)),
            (tiers.weight(priority), weight),
            (tiers.scheduled(priority), 1),
        )
        return tuple((position[name], amount) for name, amount in amounts if amount)

    return [
        cost(cls.priority, cls.pod in problem.cluster.protected_pods, weights.of_pod.get(cls.pod, 0))
        for cls in with_checkpoints(problem.classes)
    ]


def _eviction_cost(level_of: _LevelOf, position: Mapping[str, int], priority: int) -> Cost:
    """Return the cost of one eviction within the PDBs."""
    level = level_of(priority, None)
    return () if level is None else ((position[tiers.evicted(level, priority)], 1),)


def _violation_cost(
    level_of: _LevelOf, position: Mapping[str, int], priority: int, guard: int | None
) -> Cost:
    """Return the additional cost if an eviction violates a PDB; empty if it never may."""
    level = level_of(priority, guard)
    if level is None:
        return ()
    violation = (position[tiers.violations(level)], 1)
    if level == level_of(priority, None):
        return (violation,)
    # A violation moves the eviction of a guarded victim to the level of its guard.
    [(old_tier, _)] = _eviction_cost(level_of, position, priority)
    return violation, (position[tiers.evicted(level, priority)], 1), (old_tier, -1)


def _gang_tiers(problem: Problem, position: Mapping[str, int]) -> list[tuple[int, list[int], int]]:
    """Return the value of `Costs.gang_tiers`."""
    gangs = weights_of(problem.cluster).gangs
    class_of = {pod: cls.index for cls in problem.classes for pod in cls.pods} if gangs else {}
    return [
        (position[gang.tier], sorted({class_of[pod] for pod in gang.members}), gang.needed) for gang in gangs
    ]


def move_costs(problem: Problem) -> Costs:
    """Return the costs of a problem in which pods only move. The only tier counts the moves."""
    absence: list[Cost] = [()] * (len(problem.classes) + len(problem.victims))
    return Costs(
        names=[tiers.MOVES],
        ideal=[0],
        absence_cost=absence,
        violation_cost={},
        budgets=[],
        eviction_limits=[],
        max_violations=None,
        gang_tiers=[],
    )
