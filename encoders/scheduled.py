"""Encode the tiers that maximise the placed pods.

In the order of the objective, they are:

1. `KEPT`, if there are *protected* pods, which must not lose their place: how many of the pending ones among
   them are placed.
2. `ASKED`, if there are *queried* pods, those that `explain --why` or `suggest` asks about: 1 if any is
   placed.
3. For each priority: the weight of its placed pods, if `Snapshot.weight_by` is set, and then their number.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..framework.definitions import names
from ..models import tiers
from ..outcomes.measures.weights import placed_weight, weights_of
from .family import Family, Tie
from .terms import Terms

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .context import Context
    from .problem import PodClass, Problem

# Built-in families are named after plugins, and this is the plugin that puts higher priorities first.
name = names.PRIORITY_SORT


def applies(problem: Problem) -> bool:
    """Whether there are pending pods, and no pods move: `encoders.moves` has its own tiers."""
    return bool(problem.classes) and problem.mobility is None


def encode(ctx: Context) -> None:
    """Register the tiers. Each gets a known upper bound on its value as `most`."""
    if ctx.problem.cluster.protected_pods:
        protected = [c for c in ctx.problem.classes if c.pod in ctx.problem.cluster.protected_pods]
        ctx.goal(tiers.KEPT, "max", ctx.placed(protected), most=sum(c.size for c in protected))
    if ctx.problem.cluster.queried_pods:
        _add_queried_tier(ctx)
    for level in ctx.problem.levels:
        classes = [c for c in ctx.problem.classes if c.priority == level]
        upper = sum(c.placeable for c in classes)
        if ctx.problem.cluster.snapshot.weight_by:
            _add_weight_tier(ctx, tiers.weight(level), classes)
        ctx.goal(tiers.scheduled(level), "max", ctx.placed(classes), most=upper)


def _add_weight_tier(ctx: Context, tier: str, classes: list[PodClass]) -> None:
    """Register a tier that sums the weights of the placed pods of one priority.

    If `weight_by` is "gangs", a gang's members weigh nothing, and the gang counts 1 if it starts. Otherwise
    `weights.gangs` is empty.
    """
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
            # A gang either starts, with all the members that it needs, or has none placed.
            ctx.model.add(placed >= gang.needed * started)
            ctx.model.add(placed <= len(gang.members) * started)
            terms.add(started, upper=1)
    weight_of_all_pending = placed_weight(cluster, cluster.pending)[tier]
    ctx.goal(tier, "max", terms, most=weight_of_all_pending)


def _add_queried_tier(ctx: Context) -> None:
    """Register a tier that is 1 if any queried pod is placed, and otherwise 0."""
    classes = [c for c in ctx.problem.classes if c.pod in ctx.problem.cluster.queried_pods]
    placed = ctx.placed(classes)
    if sum(c.size for c in classes) > 1:  # the count of a single pod is already 0 or 1
        any_placed = ctx.model.new_bool_var(tiers.ASKED)
        ctx.model.add(placed.expression() >= any_placed)
        placed = Terms().add(any_placed, upper=1)
    ctx.goal(tiers.ASKED, "max", placed, most=1)


def couplings(problem: Problem) -> Iterator[Tie]:
    """Keep the queried pods in one component: summed over several, their tier could exceed 1."""
    if queried := problem.cluster.queried_pods:
        yield Tie(classes=[c for c in problem.classes if c.pod in queried], victims=())


FAMILY = Family(name, applies, encode, ties=couplings)
