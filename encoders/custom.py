"""Turn a user's constraint or tier into a `Family` that validates its encoder and names it in errors."""

from __future__ import annotations

from collections import defaultdict
from itertools import chain
from numbers import Integral
from typing import TYPE_CHECKING, Any

from ..framework.index.real_names import overlay
from ..models.errors import ExtensionError
from ..models.extensions import attributed
from ..outcomes.measures.custom_tiers import MAX_VALUE, custom_tiers
from .family import Family, Relation, Tie, no_relations, no_ties
from .terms import Terms

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from ..models.tiers import CustomTier
    from .context import Context
    from .problem import PodClass, Problem, TierCosts, VictimClass


def constraint_family(family: Family, *, is_local: bool, is_static: bool = False) -> Family:
    """Wrap a constraint's family. It is inactive in a round whose profiles all disable its filter.

    Without `ties`, it couples all pods, unless its filter `is_local` to one node. Without
    `order_sensitive`, any step of a coupled pod may change its filter's result, unless that `is_static`.
    """
    label = f"constraint {family.name}"

    def hook(function: Callable[..., Any], inactive_result: object) -> Callable[..., Any]:
        def evaluate(problem: Problem, *arguments: object) -> object:
            result = function(problem, *arguments)
            return list(result) if inactive_result == () else result  # a generator raises only when read

        evaluate.__name__ = getattr(function, "__name__", "a hook")
        named = attributed(label, evaluate)

        def call(problem: Problem, *arguments: object) -> object:
            if not any(profile.filters(family.name) for profile in problem.cluster.profiles.values()):
                return inactive_result
            return named(_with_real_names(problem), *arguments)

        return call

    def couple_all(problem: Problem) -> list[Tie]:
        return [Tie(problem.classes, problem.victims)] if family.applies(problem) else []

    def relate_all(problem: Problem) -> Iterable[Relation]:
        if is_static or not family.applies(problem):
            return ()
        carriers = problem.classes_filtered_by(family.name, problem.classes)
        if is_local:
            return _relations_on_shared_nodes(problem, carriers)
        return [Relation(cls, problem.classes, problem.victims, supporting=True) for cls in carriers]

    return Family(
        family.name,
        hook(family.applies, False),
        lambda ctx: _run_encoder(ctx, label, family.encode),
        limit=hook(family.limit, None),
        ties=hook(couple_all if family.ties is no_ties and not is_local else family.ties, ()),
        order_sensitive=hook(
            relate_all if family.order_sensitive is no_relations else family.order_sensitive, ()
        ),
        heedless=hook(family.heedless, False),
        own_moves=hook(family.own_moves, False),
    )


def _with_real_names(problem: Problem) -> Problem:
    """Return the problem with the cluster that users' code reads."""
    if (cluster := problem.cluster.for_custom_plugins()) is problem.cluster:
        return problem
    return overlay(problem, cluster=cluster, state=overlay(problem.state, cluster=cluster))


def _relations_on_shared_nodes(problem: Problem, carriers: Iterable[PodClass]) -> Iterator[Relation]:
    """Relate each carrier to the classes and victims that can be on one of its nodes."""
    by_mask: dict[bytes, list[PodClass]] = defaultdict(list)
    for cls in problem.classes:
        by_mask[cls.mask.tobytes()].append(cls)
    related: dict[bytes, tuple[list[PodClass], list[VictimClass]]] = {}
    for cls in carriers:
        if (key := cls.mask.tobytes()) not in related:
            overlapping = (group for group in by_mask.values() if (group[0].mask & cls.mask).any())
            related[key] = list(chain(*overlapping)), [v for v in problem.victims if cls.mask[v.node]]
        yield Relation(cls, *related[key], supporting=True)


def tier_family(tier: CustomTier) -> Family:
    """Return the family of a tier. It couples all pods, because the value need not be a sum over them."""

    def applies(problem: Problem) -> bool:
        return problem.mobility is None and tier.name in custom_tiers(problem.cluster)

    def encode(ctx: Context) -> None:
        if tier.encode is not None:
            ctx.goal(tier.name, tier.sense, tier_terms(ctx, tier))

    def ties(problem: Problem) -> list[Tie]:
        return [Tie(problem.classes, problem.victims)] if applies(problem) else []

    return Family(tier.name, applies, encode, ties=ties)


def tier_terms(ctx: Context, tier: CustomTier) -> Terms:
    """Return a tier's value in a model: from its costs if they have been read, or else from its encoder."""
    assert tier.encode is not None
    label, costs = f"tier {tier.name}", ctx.problem.tier_costs.get(tier.name)
    terms = _cost_terms(ctx, costs) if costs else _as_terms(ctx, label, _run_encoder(ctx, label, tier.encode))
    if max(-terms.low, terms.high) > MAX_VALUE:
        raise ExtensionError(f"{label}: the encoder's expression can exceed ±2**50; use coarser units")
    return terms


def _cost_terms(ctx: Context, costs: TierCosts) -> Terms:
    terms = Terms(constant=costs.constant)
    for cls in ctx.problem.classes:
        row = costs.rows[costs.by_pod[cls.pod]]
        [nodes] = (cls.mask & (row != 0)).nonzero()
        terms.extend(ctx.placed([cls], nodes.tolist()).weighted(row[nodes].tolist()))
    for victim in ctx.problem.victims:
        if cost := costs.by_pod[victim.pod]:
            terms.extend(ctx.evicted([victim]), cost)
    return terms


def call_encoder(ctx: Context, label: str, encode: Callable[[Context], Any]) -> Any:
    """Call a user's encoder, and report its exceptions under `label`."""
    problem = _with_real_names(ctx.problem)
    return attributed(label, encode)(ctx if problem is ctx.problem else overlay(ctx, problem=problem))


def _run_encoder(ctx: Context, label: str, encode: Callable[[Context], Any]) -> Any:
    """Call a user's encoder, validate what it adds to the model, and return its result."""
    model, proto = ctx.model, ctx.model.proto
    n_goals, n_constraints, n_variables = len(ctx.goals), len(proto.constraints), len(proto.variables)
    result = call_encoder(ctx, label, encode)
    if len(ctx.goals) > n_goals or proto.has_objective() or proto.has_floating_point_objective():
        raise ExtensionError(
            f"{label}: an encoder cannot call model.maximize, model.minimize or ctx.goal; "
            "return the expression from the encoder of a ks.tier (docs/extend.md)"
        )
    if len(proto.assumptions):
        raise ExtensionError(f"{label}: an encoder cannot add assumptions; add constraints")
    if error := model.validate():
        raise ExtensionError(f"{label}: CP-SAT rejects the encoder's model: {error}")
    has_holes = any(len(proto.variables[k].domain) > 2 for k in range(n_variables, len(proto.variables)))
    if has_holes or not all(
        is_row(proto.constraints[k]) for k in range(n_constraints, len(proto.constraints))
    ):
        ctx.nonlinear_rules.append(label)
    return result


def is_row(constraint: Any) -> bool:
    """Whether a CP-SAT constraint is linear with one interval, or a clause that such rows express."""
    if constraint.has_linear():
        return len(constraint.linear.domain) == 2
    return bool(constraint.has_bool_and() or constraint.has_bool_or() or constraint.has_at_most_one())


def _as_terms(ctx: Context, label: str, expression: Any) -> Terms:
    """Convert the result of a tier's encoder to terms whose variables are not negative."""
    from ortools.sat.python import cp_model

    try:
        if isinstance(expression, Terms):
            expression = expression.expression()
        if isinstance(expression, Integral):
            return Terms(constant=int(expression))
        if not isinstance(expression, cp_model.LinearExpr) or not expression.is_integer():
            raise TypeError
        flat = cp_model.FlatIntExpr(expression)
    except TypeError, ValueError:
        raise ExtensionError(
            f"{label}: the encoder must return Terms or a linear expression with integer coefficients"
        ) from None
    terms = Terms(constant=flat.offset)
    for variable, coefficient in zip(flat.vars, flat.coeffs, strict=True):
        low, *_, high = list(variable.proto.domain)
        shifted = variable
        if low:
            shifted = ctx.model.new_int_var(0, high - low, f"shifted[{variable.name}]")
            ctx.model.add(shifted == variable - low)
            terms.constant += coefficient * low
        terms.add(shifted, high - low, coefficient)
    return terms
