"""Encode QueueQuota: the final usage of each job queue's quota is within its limit.

Quotas form a tree. A child k covers `retained[k]` of its usage U[k] itself, and only the excess E[k] counts
for its parent. With y[c,n] pods of class c placed on node n:

    U[q] = initial usage + Σ amount·y[c,n] − Σ amount·evicted[v] + Σ children k (E[k] − initial E[k])
    E[k] >= U[k] − retained[k],  E[k] >= 0,  U[q] <= limit[q]

A quota that is already exceeded in the input forces no eviction: either its row holds, or no placement raises
its usage. The filter may reject more than that, so the replay decides. For any other quota, checking the
final state is enough: placements only add usage, and victims may be evicted first.

`reclaim_rows` adds the limits on evictions from other queues.

Source: docs/gangs.md; kueue pkg/cache/scheduler/resource_node.go.

A `QuotaNode` is a node of the quota tree, not of the cluster. Its `placed` and `released` list the pod
classes and victim classes that are charged to it directly, with the amount for each pod.
"""

from __future__ import annotations

from math import gcd
from typing import TYPE_CHECKING, Final

import numpy as np

from ..framework.definitions import names
from ..framework.index.quota_charges import charges_by_nodes, charges_on, is_charged
from .family import Family, Tie
from .linear import add_at_most
from .quota_rows import binding_quotas
from .reclaim_rows import add_reclaim_rows, binding_reclaim_limits
from .terms import Terms

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ortools.sat.python import cp_model

    from ..framework.definitions.arrays import Ints
    from ..models.quota_tree import QuotaUsage
    from .context import Context
    from .problem import PodClass, Problem
    from .quota_rows import QuotaNode

name = names.QUEUE_QUOTA

_DIGIT: Final = 2**15
"""The base of the digits into which E is split, since byte amounts are too large for one variable."""


def applies(problem: Problem) -> bool:
    """Whether the pending pods could exceed a quota, or reclaim more than a queue borrows."""
    return bool(binding_quotas(problem) or binding_reclaim_limits(problem))


def encode(ctx: Context) -> None:
    """Add a row for each quota that the pending pods could exceed, and the limits on reclaiming."""
    add_reclaim_rows(ctx)
    for node in binding_quotas(ctx.problem):
        limit = node.quota.limit or 0
        if node.usage <= limit:
            _at_most(ctx, node, _usage(ctx, node), limit)
        else:
            _within_limit_or_not_raised(ctx, node, limit, when=None)


def _at_most(
    ctx: Context, node: QuotaNode, terms: Terms, limit: int, when: cp_model.IntVar | None = None
) -> None:
    row = (terms.coefficients, terms.variables, terms.uppers, limit - terms.constant)
    add_at_most(ctx.model, *row, when=when, name=f"quota[{node.quota.name}]")


def _usage(ctx: Context, node: QuotaNode) -> Terms:
    """Return U for a quota: an expression that is at least its final usage, and may equal it."""
    terms = Terms(constant=node.usage - sum(child.initial_excess for child in node.children))
    for cls, nodes, amount in node.placed:
        terms.extend(ctx.placed([cls], np.flatnonzero(nodes & cls.mask).tolist()), amount)
    for victim, amount in node.released:
        terms.extend(ctx.evicted([victim]), -amount)
    for child in node.children:
        terms.extend(_excess(ctx, child) if child.quota.retained else _usage(ctx, child))
    return terms


def _excess(ctx: Context, node: QuotaNode) -> Terms:
    """Return E, the part of a quota's usage that counts for its parent."""

    def build() -> Terms:
        usage = _usage(ctx, node)
        if not usage.variables:
            return Terms(constant=node.initial_excess)
        excess = Terms()
        # E is a multiple of the gcd. It gets one variable per digit, and `unit` is that digit's place value.
        unit = gcd(usage.constant - node.quota.retained, *usage.coefficients)
        highest = usage.high - node.quota.retained
        while unit <= highest:
            upper = min(highest // unit, _DIGIT - 1)
            excess.add(ctx.model.new_int_var(0, upper, f"borrowed[{node.quota.name},{unit}]"), upper, unit)
            unit *= _DIGIT
        _at_most(ctx, node, usage.extend(excess, -1), node.quota.retained)  # U − E <= retained
        return excess

    return ctx.memo(("quota excess", node), build)


def _within_limit_or_not_raised(
    ctx: Context, node: QuotaNode, limit: int, when: cp_model.IntVar | None
) -> None:
    """If `when` holds (always if None), keep the usage within a limit, or let no placement raise it.

    A descendant without a retained amount passes all its usage on, so no new pod may be charged to it, nor to
    the quota itself. A descendant with a retained amount must stay within that amount, or else not be raised
    either, which is the same condition one level down.
    """
    within = ctx.model.new_bool_var(f"within[{node.quota.name}]")
    not_raised = ctx.model.new_bool_var(f"unreached[{node.quota.name}]")
    ctx.model.add_bool_or([within, not_raised, *([] if when is None else [~when])])
    _at_most(ctx, node, _usage(ctx, node), limit, within)
    passing_on = [node]
    for quota_node in passing_on:  # the list grows while it is traversed
        for cls, nodes, _ in quota_node.placed:
            ctx.at_most(ctx.placed([cls], np.flatnonzero(nodes & cls.mask).tolist()), 0, when=not_raised)
        for child in quota_node.children:
            if child.quota.retained:
                _within_limit_or_not_raised(ctx, child, child.quota.retained, not_raised)
            else:
                passing_on.append(child)


def limit(problem: Problem, cls: PodClass) -> Ints | None:
    """Bound the class's pods on each node by its quotas, with every possible victim evicted."""
    if not is_charged(problem.cluster, cls.pod):
        return None
    usage = problem.memo("least quota usage", lambda: _without_victims(problem))
    limits = np.full(problem.cluster.n_nodes, cls.size, dtype=np.int64)
    for nodes, amounts in charges_by_nodes(problem.cluster, cls.pod):
        fitting = [
            free // amount for quota, amount in amounts if (free := usage.available(quota)) is not None
        ]
        limits[nodes] = np.minimum(limits[nodes], min([cls.size, *fitting]))
    return limits


def _without_victims(problem: Problem) -> QuotaUsage:
    assert problem.state.quotas is not None
    usage = problem.state.quotas.usage.copy()
    for victim in problem.victims:
        if is_charged(problem.cluster, victim.pod):
            usage.charge(charges_on(problem.cluster, victim.pod, victim.node), -victim.size)
    return usage


def couplings(problem: Problem) -> Iterator[Tie]:
    """Couple the classes and victims below each quota that could be exceeded, or that is reclaimed."""
    for _, classes in binding_reclaim_limits(problem):
        yield Tie((), [each.victim for each in classes])
    for node in binding_quotas(problem):
        below = list(node.subtree())
        yield Tie(
            [cls for item in below for cls, _, _ in item.placed],
            [victim for item in below for victim, _ in item.released],
        )


FAMILY = Family(name, applies, encode, limit=limit, ties=couplings)
