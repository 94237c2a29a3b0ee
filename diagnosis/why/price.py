"""Compute what it costs other pods to place a given pod, for `explain --why`.

The best plan of the round is compared with the *forced* plan, the best one that places the pod. The cost is
the first tier in which they differ. It is proven if both plans are proven down to that tier. If time ran out
earlier, the forced plan's bound may still show that there is some cost.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ...models.extensions import ACTIVE
from ...models.tiers import ASKED
from ...solver.api import solve_both, solve_round
from ...solver.unchecked_proofs import note_unchecked
from .evidence import evidence_of, placement_fields
from .placeable import options_for_step

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...models.plan import Plan, Tier
    from ...models.snapshot import Snapshot
    from ...runtime.deadline import Deadline
    from ...solver.options import ProgressCallback, SolveOptions
    from .placeable import Placeability

_BEST_PLAN_SHARE = 0.55
"""The best plan's share of the time; the forced plan gets the rest."""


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
        The round; `Snapshot.asked` names the pods.
    answer : Placeability
        A plan that places one of them, used as the answer if no time is left.

    Returns
    -------
    dict
        A JSON value (docs/explain.md): `answer` is `placed`, `atACost` or `placeable`.
    """
    keys = frozenset(snapshot.asked)
    placeable = {"answer": "placeable", **placement_fields(answer)}
    if deadline.expired:
        return placeable
    best, greedy = solve_both(
        replace(snapshot, asked=()), options_for_step(options, deadline, _BEST_PLAN_SHARE), progress
    )
    if keys & best.placed().keys():
        return {"answer": "placed", **_placed(best, best.status, greedy, keys), **_interruption(best)}
    if best.stats.interrupted or deadline.expired:
        return {**placeable, **_interruption(best)}
    forced = solve_round(snapshot, options_for_step(options, deadline), progress, known=answer.outcome).plan
    if not forced.stats.admissible:
        # The solver returned greedy's outcome, which breaks a rule of the model and shows no cost.
        return {**placeable, **_interruption(forced)}
    note_unchecked(best, forced)
    # The forced plan has one more tier, ASKED, which requires the pod to be placed.
    tiers = list(zip(best.tiers, (tier for tier in forced.tiers if tier.name != ASKED), strict=True))
    k = next((k for k, (in_best, in_forced) in enumerate(tiers) if in_best.value != in_forced.value), None)
    if k is not None:
        in_best, in_forced = tiers[k]
        if _better(in_forced, in_best):
            # The first search timed out, so the forced plan is the best one known, but not proven to be.
            return {"answer": "placed", **_placed(forced, "FEASIBLE", greedy, keys), **_interruption(forced)}
    # Without a differing tier, the plans tie. The answer is still `atACost`, with `tier` null, because the
    # plan that the solver returns for the round does not place the pod.
    return {"answer": "atACost", **_cost(best, forced, tiers, k, keys), **_interruption(forced)}


def _interruption(plan: Plan) -> dict[str, bool]:
    """Return the answer's field `interrupted` if Ctrl-C ended the search for a plan."""
    return {"interrupted": True} if plan.stats.interrupted else {}


def _better(one: Tier, other: Tier) -> bool:
    return one.value > other.value if one.sense == "max" else one.value < other.value


def _placed(plan: Plan, status: str, greedy: Plan, keys: frozenset[str]) -> dict[str, Any]:
    """Return the answer's fields for the pods among `keys` that a plan places.

    These are their nodes, their victims, and their outcome in `greedy`, which is kube-scheduler's plan.
    """
    messages = {item.pod: item.message for item in greedy.unschedulable}
    victims = {item.pod: list(item.victims) for item in plan.nominations}
    placed = {pod: node for pod, node in plan.placed().items() if pod in keys}
    greedy_nodes = greedy.placed()
    own_victims = {v for pod in placed for v in victims.get(pod, ())}
    # Victims that are not evicted were terminating already.
    terminating = sorted(own_victims - {eviction.pod for eviction in plan.evictions})
    return {
        "status": status,
        "placed": placed,
        "victims": sorted(own_victims),
        **({"terminating": terminating} if terminating else {}),
        "greedy": {pod: greedy_nodes.get(pod) for pod in placed},
        "greedyMessages": {pod: messages[pod] for pod in placed if pod in messages},
        "evidence": evidence_of(plan),
    }


def _cost(
    best: Plan, forced: Plan, tiers: Sequence[tuple[Tier, Tier]], k: int | None, keys: frozenset[str]
) -> dict[str, Any]:
    """Compare the best plan with the forced one; tier k is the first that differs, or None for a tie."""
    best_placed, placed = best.placed(), forced.placed()
    exchanged = keys | (best_placed.keys() - placed.keys())
    pending = (item for plan in (best, forced) for item in plan.unschedulable if item.pod in exchanged)
    rejectors = {name for item in pending for name in item.blocked_by}
    custom = [each.name for each in ACTIVE if each.kind == "constraint" and each.name in rejectors]
    return {
        **({"customConstraints": custom} if custom else {}),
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
    """Describe tier k, the first that differs; `tiers` pairs those of the best and the forced plan.

    `proven` means that the cost is exact. `certain` means only that there is some cost: the forced plan's
    bound is already worse than the best plan's value. A tier's bound holds only given the values of the tiers
    above, so bounds are reported only if those are proven.
    """
    best, forced = tiers[k]
    higher_tiers_proven = all(in_best.proven and in_forced.proven for in_best, in_forced in tiers[:k])
    forced_bound = forced.bound if higher_tiers_proven else None
    is_certain = forced_bound is not None and (
        forced_bound < best.value if best.sense == "max" else forced_bound > best.value
    )
    return {
        "name": best.name,
        "sense": best.sense,
        "best": best.value,
        "bestBound": best.bound if higher_tiers_proven else None,
        "with": forced.value,
        "withBound": forced_bound,
        "proven": higher_tiers_proven and best.proven and forced.proven,
        "certain": is_certain,
    }
