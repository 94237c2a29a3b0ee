"""Choose the pods of each side of the cluster with the aggregate relaxation (`solver.bounds.summed`).

Tiers are optimised in order. Then the minimum relative slack over sides and resources is maximised, which
makes packing easier. Spread over multi-node domains is enforced on the final state. That and the limits per
side are stricter than some orders require, so the result is not a bound.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np
from ortools.sat.python import cp_model

from ...encoders.topology_spread import spread_groups
from ...framework.rules.spread import hard_constraints
from ..backends import cpsat
from ..bounds.summed import SummedModel

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...encoders.problem import Problem
    from ...encoders.topology_spread import SpreadGroup
    from ...framework.vocabulary.arrays import Ints
    from ..deadline import Deadline
    from .params import PackingParams
    from .side import Sides

MILLION = 1_000_000


class Quotas(NamedTuple):
    """Pod counts per side, (sides, classes), and limits per node, (classes, nodes)."""

    coming: Ints
    least: Ints
    most: Ints


def quotas(
    problem: Problem,
    sides: Sides,
    held: Sequence[tuple[str, int]],
    names: Sequence[str],
    new_solver: cpsat.SolverFactory,
    params: PackingParams,
    until: Deadline,
) -> Quotas | None:
    """Optimise the tiers `names` in order, given the fixed tiers `held`; None if no solution is found."""
    sums = SummedModel(problem, sides.nodes)
    # Python integers, because total capacity may exceed 64 bits.
    amounts = [np.maximum(problem.most_free[:, side], 0).astype(object).sum(axis=1) for side in sides.nodes]
    sums.add_room(np.array([[*(-(-amount // MILLION)), 0] for amount in amounts]), 0, MILLION)
    lowest = {}
    for group in spread_groups(problem, hard_constraints):
        if not _node_by_node(group):
            _spread(sums, sides, group)
        elif (cls := _alone(sides, group)) is not None:
            lowest[cls] = sums.model.new_int_var(0, problem.classes[cls].size, "lowest"), group
    for (c, s), variable in sums.placed.items():
        _limit(sums, sides, c, s, variable, lowest.get(c))
    sums.hold(held)
    solver = None
    for name in [*names, None]:
        if name is None:
            sums.model.maximize(sums.slack)
        elif name in sums.goals:
            goal = sums.goals[name]
            sums.model.minimize((1 if goal.sense == "min" else -1) * goal.terms.expression())
        else:
            continue
        seconds = min(params.quota_limit, until.remaining)
        if seconds <= 0:
            return None
        solver = new_solver(seconds)
        solver.parameters.num_workers = 1
        solver.parameters.max_deterministic_time = params.quota_work
        if not cpsat.solve(solver, sums.model, if_infeasible="no_solution").found:
            return None
        if name is not None:
            sums.hold([(name, int(solver.value(sums.goals[name].terms.expression())))])
    assert solver is not None
    coming = np.zeros((len(sides.nodes), len(problem.classes)), dtype=np.int64)
    for (c, s), variable in sums.placed.items():
        coming[s, c] = solver.value(variable)
    least, most = np.zeros_like(sides.caps), sides.caps.copy()
    for c, (variable, group) in lowest.items():
        least[c] = solver.value(variable)
        most[c] = np.minimum(problem.classes[c].limit, least[c] + group.constraint.max_skew)
    return Quotas(coming, least, most)


def _node_by_node(group: SpreadGroup) -> bool:
    """Whether each domain of a constraint is one node."""
    present = np.asarray(group.domain_of)[np.asarray(group.domain_of) >= 0]
    return len(np.unique(present)) == len(present)


def _alone(sides: Sides, group: SpreadGroup) -> int | None:
    """Return the only class that a per-node spread constraint counts, if it may run on every node.

    Each node may then hold the minimum plus `maxSkew`. Otherwise the limit is `maxSkew` (`Sides.caps`).
    """
    matching = group.matching
    if len(matching.classes) != 1 or matching.victims or matching.fixed.any():
        return None
    cls = matching.classes[0]
    everywhere = group.eligible.all() and np.logical_or.reduce(sides.nodes).all() and cls.mask.all()
    return cls.index if everywhere else None


def _limit(
    sums: SummedModel,
    sides: Sides,
    c: int,
    s: int,
    coming: cp_model.IntVar,
    lowest: tuple[cp_model.IntVar, SpreadGroup] | None,
) -> None:
    """Limit a class's pods on a side by the sum of its per-node limits."""
    nodes = int(sides.nodes[s].sum())
    if lowest is None:
        sums.model.add(coming <= int(sides.caps[c, sides.nodes[s]].sum()))
    else:
        fewest, group = lowest
        sums.model.add(coming >= nodes * fewest)
        sums.model.add(coming <= nodes * (fewest + group.constraint.max_skew))


def _spread(sums: SummedModel, sides: Sides, group: SpreadGroup) -> None:
    """Enforce a spread constraint across sides in the final state."""
    domains = np.asarray(group.domain_of, dtype=np.int64)
    most = sum(cls.size for cls in group.matching.classes) + int(group.matching.fixed.sum())
    lowest = sums.model.new_int_var(0, most, "lowest")
    side_of = [int(domains[np.flatnonzero(side)[0]]) for side in sides.nodes]
    for domain in group.domains:
        there = group.eligible & (domains == domain)
        here = [s for s, mine in enumerate(side_of) if mine == domain]
        coming = [sums.placed[cls.index, s] for cls in group.matching.classes for s in here]
        total = cp_model.LinearExpr.sum(coming) + int(group.matching.fixed[there].sum())
        sums.model.add(total >= lowest)
        sums.model.add(total <= lowest + group.constraint.max_skew)
