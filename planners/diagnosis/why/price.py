"""Compute what it costs other pods to place a given pod, for `explain --why`.

The best plan of the round is compared with the *forced* plan, the best one that places the pod. The cost is
the first tier in which they differ. It is proven if both plans are proven down to that tier. If time ran out
earlier, the forced plan's bound may still show that there is some cost.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ....models.tiers import ASKED
from ....solver.api import solve_both, solve_round
from .evidence import evidence_of, placement_fields
from .placeable import options_for_step

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....models.plan import Plan, Tier
    from ....models.snapshot import Snapshot
    from ....solver.deadline import Deadline
    from ....solver.options import ProgressCallback, SolveOptions
    from .placeable import Placeability

_BEST_PLAN_SHARE = 0.55
"""The best plan's share of the time; the other plan gets the rest."""


def cost_of_placing(
    snapshot: Snapshot,
    answer: Placeability,
    options: SolveOptions,
    deadline: Deadline,
    progress: ProgressCallback | None,
) -> dict[str, Any]:
    """Return a placeable pod's outcome in the best plan, or the cost of placing it.

    Parameters
    ----------
    snapshot : Snapshot
        The round, with the pods as `asked`.
    answer : Placeability
        A plan that places one of them, used as the answer if no time is left.

    Returns
    -------
    dict
        A JSON value (docs/why.md): `answer` is `placed`, `atACost` or `placeable`.
    """
    keys = frozenset(snapshot.asked)
    placeable = {"answer": "placeable", **placement_fields(answer)}
    if deadline.expired:
        return placeable
    best, greedy = solve_both(
        replace(snapshot, asked=()), options_for_step(options, deadline, _BEST_PLAN_SHARE), progress
    )
    if keys & best.placed().keys():
        return {"answer": "placed", **_placed(best, greedy, keys), **_interruption(best)}
    if best.stats.interrupted or deadline.expired:
        return {**placeable, **_interruption(best)}
    forced = solve_round(snapshot, options_for_step(options, deadline), progress, known=answer.outcome).plan
    if not forced.stats.admissible:
        # Greedy's inadmissible outcome beat every plan that was found.
        return {**placeable, **_interruption(forced)}
    # The forced plan has one more tier, ASKED, which requires the pod to be placed.
    tiers = list(zip(best.tiers, (tier for tier in forced.tiers if tier.name != ASKED), strict=True))
    k = next((k for k, (one, other) in enumerate(tiers) if one.value != other.value), None)
    if k is not None and _better(tiers[k][1], tiers[k][0]):
        # The first search timed out.
        return {"answer": "placed", **_placed(forced, greedy, keys), **_interruption(forced)}
    return {"answer": "atACost", **_cost(best, forced, tiers, k, keys), **_interruption(forced)}


def _interruption(plan: Plan) -> dict[str, bool]:
    """Return the answer's field `interrupted` if Ctrl-C ended the search for a plan."""
    return {"interrupted": True} if plan.stats.interrupted else {}


def _better(one: Tier, other: Tier) -> bool:
    return one.value > other.value if one.sense == "max" else one.value < other.value


def _placed(best: Plan, greedy: Plan, keys: frozenset[str]) -> dict[str, Any]:
    """Return the answer's fields for pods that a plan places: their nodes, victims and greedy's outcome."""
    messages = {item.pod: item.message for item in greedy.unschedulable}
    victims = {item.pod: list(item.victims) for item in best.nominations}
    placed = {pod: node for pod, node in best.placed().items() if pod in keys}
    greedy_nodes = greedy.placed()
    own_victims = {v for pod in placed for v in victims.get(pod, ())}
    terminating = sorted(own_victims - {eviction.pod for eviction in best.evictions})
    return {
        "status": best.status if all(tier.name != ASKED for tier in best.tiers) else "FEASIBLE",
        "placed": placed,
        "victims": sorted(own_victims),
        **({"terminating": terminating} if terminating else {}),
        "greedy": {pod: greedy_nodes.get(pod) for pod in placed},
        "greedyMessages": {pod: messages[pod] for pod in placed if pod in messages},
        "evidence": evidence_of(best),
    }


def _cost(
    best: Plan, forced: Plan, tiers: Sequence[tuple[Tier, Tier]], k: int | None, keys: frozenset[str]
) -> dict[str, Any]:
    """Compare the best plan with the best one that places the pods; tier k is the first that differs."""
    best_placed, placed = best.placed(), forced.placed()
    return {
        "status": best.status if best.status == forced.status else "FEASIBLE",
        "tier": None if k is None else placement_cost_at_tier(tiers, k),
        "placed": {pod: node for pod, node in placed.items() if pod in keys},
        "leftOut": sorted(best_placed.keys() - placed.keys()),
        "evicted": sorted({e.pod for e in forced.evictions} - {e.pod for e in best.evictions}),
        "spared": sorted({e.pod for e in best.evictions} - {e.pod for e in forced.evictions}),
        "evidence": evidence_of(forced),
        **({"bestEvidence": evidence_of(best)} if best.stats.admissible else {}),
    }


def placement_cost_at_tier(tiers: Sequence[tuple[Tier, Tier]], k: int) -> dict[str, Any]:
    """Describe the first tier that differs, and how much of the difference is proven.

    A bound holds given the values of the tiers above. If these are proven, every plan that places the pods is
    worse in one of them or respects the second plan's bound.
    """
    before, after = tiers[k]
    higher_tiers_proven = all(one.proven and other.proven for one, other in tiers[:k])
    limit = after.bound if higher_tiers_proven else None
    is_certain = limit is not None and (
        limit < before.value if before.sense == "max" else limit > before.value
    )
    return {
        "name": before.name,
        "sense": before.sense,
        "best": before.value,
        "bestBound": before.bound if higher_tiers_proven else None,
        "with": after.value,
        "withBound": limit,
        "proven": higher_tiers_proven and before.proven and after.proven,
        "certain": is_certain,
    }
