"""Compute the value of every tier of an outcome, whichever scheduler produced it.

Values come from placements, evictions and the framework's rules, independently of the solver. Source:
docs/model.md.

The tiers repeat for each *level*, a priority of pending pods, and every eviction is charged to one level. If
a plan exceeds a PodDisruptionBudget (PDB), `budget_violations` chooses which victims count as *violating*. A
victim's *guard* is the lowest priority that may violate its PDB (KEP-4664).
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ..framework.index.caches import Dependency, cached
from ..framework.rules.budgets import budgets, charged_budgets
from ..framework.rules.eviction_limits import broken_limits
from ..framework.rules.eviction_units import preemptor_nodes
from ..framework.rules.reclaiming import excess_victims
from ..framework.rules.victim_levels import charged_level, victim_priorities
from ..framework.state.moves import Mark
from ..framework.state.state import State
from ..models import tiers
from ..models.lazy_dataclass import dataclass
from .apply import apply_moves
from .budget_violations import Charge, simulate_evictions, violating_victims
from .default_limits import exceeded_default_limit
from .measures.custom_tiers import custom_tiers, custom_value
from .measures.preferences import PREFERENCE_VALUES
from .measures.soft_tiers import FinalState, soft_values
from .measures.weights import placed_weight

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..framework.index.cluster import Cluster
    from ..models.plan import Sense
    from .outcome import Outcome


@dataclass(frozen=True)
class TierValue:
    """Value of one tier."""

    name: str
    sense: Sense
    value: int

    @property
    def cost(self) -> int:
        """Value to compare by: smaller is better."""
        return -self.value if self.sense == "max" else self.value


@dataclass(frozen=True)
class ObjectiveVector:
    """An outcome's tier values, and the budgets that each violating victim violates.

    Attributes
    ----------
    within_limits : bool
        False if the outcome is invalid: no violating set respects the guards (KEP-4664) and the violation
        limit, or another eviction limit is exceeded.
    api_order_matches : bool
        Whether the Eviction API, called in step order, rejects only the violating victims.
    excess : str
        The default limit that the outcome exceeds, if it would otherwise be `within_limits`.
    """

    tiers: tuple[TierValue, ...]
    violates: Mapping[int, tuple[str, ...]]
    within_limits: bool
    api_order_matches: bool = True
    excess: str = ""

    @property
    def costs(self) -> tuple[int, ...]:
        """Costs in order: lexicographically smaller is better."""
        return tuple(t.cost for t in self.tiers)

    def by_name(self) -> dict[str, int]:
        """Tier name -> value."""
        return {t.name: t.value for t in self.tiers}


def evaluate_outcome(
    cluster: Cluster, outcome: Outcome, prefer: str = "none", *, end: State | None = None
) -> ObjectiveVector:
    """Compute every tier of an outcome, most important first.

    Parameters
    ----------
    end : State, optional
        The outcome's final state, if already known; it is not modified.
    """
    pods = cluster.pods
    evicted = [v for v in outcome.victims if not pods[v].terminating]
    charges = _charges(cluster, outcome, evicted)
    allowed = [b.allowed for b in budgets(cluster)]
    violating = violating_victims(charges, allowed, cluster.snapshot.limits.violations)
    # `violating_victims` has enforced the limit on violations, so only the other limits are tested here.
    is_valid = violating is not None and not any(broken_limits(cluster, evicted, violations=0))
    is_valid = is_valid and not excess_victims(cluster, outcome.placed, evicted)
    excess = exceeded_default_limit(cluster, evicted) if is_valid else ""
    if violating is None:
        violating = _violating_if_invalid(charges, allowed, cluster.snapshot.limits.violations)
    values = _level_tiers(cluster, outcome, evicted, violating)
    values += _preference_tiers(cluster, outcome, end_state(cluster, outcome) if end is None else end, prefer)
    if custom := custom_tiers(cluster).values():
        values += [
            TierValue(t.name, t.sense, custom_value(t, cluster, outcome.placed, outcome.victims))
            for t in custom
        ]
        by_name = {value.name: value for value in values}
        values = [by_name[name] for name in tiers.in_order(list(by_name))]
    refused = {c.pod for c, refusing in simulate_evictions(charges, allowed) if refusing}
    return ObjectiveVector(
        tiers=tuple(values),
        violates=_violates(cluster, charges, allowed, violating),
        within_limits=is_valid and not excess,
        excess=excess,
        api_order_matches=refused == violating,
    )


def _violating_if_invalid(
    charges: Sequence[Charge], allowed: Sequence[int], max_violations: int | None
) -> frozenset[int]:
    """Choose the violating victims of an invalid outcome: ignore the guards and, if necessary, the limit."""
    unguarded = [c.unguarded() for c in charges]
    violating = violating_victims(unguarded, allowed, max_violations)
    if violating is None:
        violating = violating_victims(unguarded, allowed)
    assert violating is not None  # every victim may violate
    return violating


def _level_tiers(
    cluster: Cluster, outcome: Outcome, evicted: Sequence[int], violating: frozenset[int]
) -> list[TierValue]:
    """Return the tiers that count placed pods, violations and evictions."""
    pods = cluster.pods
    placed = Counter(pods[i].priority for i in outcome.placed)
    costs: Counter[str] = Counter()
    kinds = Counter(
        [(pods[v].priority, pods[v].min_priority_to_violate_pdb, v in violating) for v in evicted]
    )
    for (priority, guard, violates), count in kinds.items():
        costs.update(dict.fromkeys(_cost(cluster, priority, guard, violates=violates), count))
    values: list[TierValue] = []
    weights = placed_weight(cluster, outcome.placed)
    # Planners add these two tiers: how many protected pods are placed, and whether any queried pod is.
    if cluster.protected_pods:
        values.append(TierValue(tiers.KEPT, "max", sum(i in outcome.placed for i in cluster.protected_pods)))
    if cluster.queried_pods:
        is_any_placed = any(i in outcome.placed for i in cluster.queried_pods)
        values.append(TierValue(tiers.ASKED, "max", 1 if is_any_placed else 0))
    for level, victims in victim_priorities(cluster).items():
        if cluster.snapshot.weight_by:
            values.append(TierValue(tiers.weight(level), "max", weights[tiers.weight(level)]))
        values.append(TierValue(tiers.scheduled(level), "max", placed[level]))
        values += [TierValue(name, "min", costs[name]) for name in _tiers_of_victims(level, victims)]
    return values


def _preference_tiers(cluster: Cluster, outcome: Outcome, end: State, prefer: str) -> list[TierValue]:
    """Return the tiers below the levels, which measure soft constraints in the final state `end`."""
    final = FinalState(cluster, end, outcome.placed, outcome.allocations)
    values = [TierValue(name, "min", value) for name, value in soft_values(final)]
    if prefer != "none":
        sense, value_of = PREFERENCE_VALUES[prefer]
        values.append(TierValue(prefer, sense, value_of(cluster, end, outcome.placed)))
    return values


def end_state(cluster: Cluster, outcome: Outcome) -> State:
    """Return the state in which the outcome's moves end; the caller may change it."""
    if kept := _kept_end_state(cluster).pop((id(outcome.moves), id(outcome.allocations)), None):
        return kept[0]
    state = State.initial(cluster)
    apply_moves(cluster, state, outcome.moves, outcome.allocations)
    return state


def keep_end_state(cluster: Cluster, outcome: Outcome, state: State) -> None:
    """Hand over the state in which some moves have ended, for the first call of `end_state` on them."""
    (kept := _kept_end_state(cluster)).clear()
    if not state.nominated:
        kept[id(outcome.moves), id(outcome.allocations)] = state, outcome  # the outcome keeps the ids valid


@cached(Dependency.STRUCTURE | Dependency.SNAPSHOT)
def _kept_end_state(cluster: Cluster) -> dict[tuple[int, int], tuple[State, Outcome]]:
    return {}


def _charges(cluster: Cluster, outcome: Outcome, evicted: Sequence[int]) -> list[Charge]:
    """Return a `Charge` for each victim that a PDB covers, in order of eviction."""
    pods = cluster.pods
    strongest: dict[int, int] = {}  # node -> the highest priority of a preemptor placed there
    has_guards = any(pods[v].min_priority_to_violate_pdb is not None for v in evicted)
    for i, node in outcome.placed.items() if has_guards else ():
        if pods[i].preempts:
            strongest[node] = max(strongest.get(node, pods[i].priority), pods[i].priority)
    mark_position = {move.pod: k for k, move in enumerate(outcome.moves) if isinstance(move, Mark)}
    names = [
        n
        for level, priorities in victim_priorities(cluster).items()
        for n in _tiers_of_victims(level, priorities)
    ]
    # By priority and guard: how a violation changes each tier in `names`.
    costs: dict[tuple[int, int | None], tuple[int, ...]] = {}
    charges = []
    for v in sorted(evicted, key=mark_position.__getitem__):
        charged = tuple(charged_budgets(cluster, v))
        if not charged:
            continue
        priority, guard = pods[v].priority, pods[v].min_priority_to_violate_pdb
        may_violate = True
        if guard is not None:
            required = max(guard, priority + 1)  # a preemptor must reach the guard, and outrank the victim
            may_violate = any(
                n in strongest and strongest[n] >= required for n in preemptor_nodes(cluster, v)
            )
        if (priority, guard) not in costs:
            change = _cost(cluster, priority, guard, violates=True)
            change.subtract(_cost(cluster, priority, guard, violates=False))
            costs[priority, guard] = tuple(change[name] for name in names)
        charges.append(Charge(v, charged, costs[priority, guard], may_violate))
    return charges


def _tiers_of_victims(level: int, victims: Sequence[int]) -> list[str]:
    return [tiers.violations(level), *(tiers.evicted(level, q) for q in victims)]


def _cost(cluster: Cluster, priority: int, guard: int | None, *, violates: bool) -> Counter[str]:
    """Return a victim's contribution to each tier; a guarded victim that violates counts at its guard."""
    levels = cluster.levels
    level = charged_level(levels, priority, guard if violates else None)
    if level is None:  # no pending pod reaches its guard: the outcome is invalid, so ignore the guard
        level = charged_level(levels, priority)
    if level is None:  # no pending pod outranks the victim
        return Counter()
    return Counter([tiers.evicted(level, priority), *([tiers.violations(level)] if violates else ())])


def _violates(
    cluster: Cluster, charges: Sequence[Charge], allowed: Sequence[int], violating: frozenset[int]
) -> dict[int, tuple[str, ...]]:
    """Return the names of the PDBs that each violating victim violates.

    These are the PDBs that refuse its eviction in step order. If none does, because the filters require it to
    leave before compliant victims, they are those of its PDBs that the compliant victims use up.
    """
    keys = [b.key for b in budgets(cluster)]
    n_compliant = Counter(b for c in charges if c.pod not in violating for b in c.budgets)  # by PDB
    violated_by_victim = {}
    for charge, refusing in simulate_evictions(charges, allowed, violating):
        if charge.pod in violating:
            used_up = [b for b in charge.budgets if n_compliant[b] >= allowed[b]]
            violated_by_victim[charge.pod] = tuple(keys[b] for b in refusing or used_up)
    return violated_by_victim
