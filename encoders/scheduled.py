"""Encode the tiers that maximise the number of placed pods, one for each priority.

Two optional tiers come before them. The first maximises the placed pods of `Snapshot.kept`, which
should not lose their place. The second is whether any pod of `Snapshot.asked`, the subject of a query,
is placed.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..framework.definitions import names
from ..framework.planning.measures.weights import placed_weight, weights_of
from ..models import tiers
from .family import Family, Tie
from .terms import Terms

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .context import Context
    from .problem import PodClass, Problem

name = names.PRIORITY_SORT


def applies(problem: Problem) -> bool:
    """Whether the family applies: always, unless pods move (`encoders.moves`)."""
    return bool(problem.classes) and problem.mobility is None


def encode(ctx: Context) -> None:
    """Register the tiers `protected`, `queried_pods` and `scheduled[priority=p]`."""
    if ctx.problem.cluster.protected_pods:
        protected = [c for c in ctx.problem.classes if c.pod in ctx.problem.cluster.protected_pods]
        ctx.goal(tiers.KEPT, "max", ctx.placed(protected), most=sum(c.size for c in protected))
    if ctx.problem.cluster.queried_pods:
        _add_asked_tier(ctx)
    for level in ctx.problem.levels:
        classes = [c for c in ctx.problem.classes if c.priority == level]
        upper = sum(c.placeable for c in classes)
        if ctx.problem.cluster.snapshot.weight_by:
            _add_weight_tier(ctx, tiers.weight(level), classes)
        ctx.goal(tiers.scheduled(level), "max", ctx.placed(classes), most=upper)


def _add_weight_tier(ctx: Context, tier: str, classes: list[PodClass]) -> None:
    """Register a tier that sums the weights of the placed pods, plus 1 for each of its gangs that starts."""
    cluster = ctx.problem.cluster
    terms = Terms()
    weights = weights_of(cluster)
    for cls in classes:
        if weights.of_pod[cls.pod]:
            terms.extend(ctx.placed([cls]), weights.of_pod[cls.pod])
    for gang in weights.gangs:
        if gang.tier == tier:
            placed = ctx.placed(ctx.problem.classes_among(gang.members)).expression()
            started = ctx.model.new_bool_var(f"counted[{cluster.pods[gang.members[0]].key}]")
            ctx.model.add(placed >= gang.needed * started)
            ctx.model.add(placed <= len(gang.members) * started)
            terms.add(started, 1)
    ctx.goal(tier, "max", terms, most=placed_weight(cluster, cluster.pending)[tier])


def _add_asked_tier(ctx: Context) -> None:
    """Register a tier that is 1 if any pod of the query is placed, and otherwise 0."""
    classes = [c for c in ctx.problem.classes if c.pod in ctx.problem.cluster.queried_pods]
    placed = ctx.placed(classes)
    if sum(c.size for c in classes) > 1:
        any_placed = ctx.model.new_bool_var(tiers.ASKED)
        ctx.model.add(placed.expression() >= any_placed)
        placed = Terms([any_placed], [1], [1])
    ctx.goal(tiers.ASKED, "max", placed, most=1)


def couplings(problem: Problem) -> Iterator[Tie]:
    """Couple the pods of the query: their tier counts at most one, so it is no sum over components."""
    if asked := problem.cluster.queried_pods:
        yield Tie([c for c in problem.classes if c.pod in asked], ())


FAMILY = Family(name, applies, encode, ties=couplings)
