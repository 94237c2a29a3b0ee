"""Quotas per class and zone that let filled nodes satisfy hard spread constraints.

A cell is a set of nodes that share all coarse topology domains. With y[k,z] pods of class k in cell z:

    maximise Σ weight_k·y[k,z]
    Σ_{equivalent classes k} y[k,z] <= Σ_{nodes n of z} open[n]
    the rows of these constraints (`encoders.topology_spread`), a cell as one node of it

Differences within a cell are left to the filters, so the quotas are neither a plan nor a bound. Source:
docs/model.md.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import numpy as np

from ...encoders.context import Context
from ...encoders.topology_spread import add_skews, spread_groups
from ...framework.rules.spread import hard_constraints
from ..backends import cpsat

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...encoders.problem import PodClass, Problem
    from ...framework.index.cluster import Cluster
    from ...framework.rules.spread import SpreadConstraint
    from ...framework.vocabulary.arrays import Bools, Ints
    from ..deadline import Deadline
    from .slots import Slots

COARSE = 2
"""Minimum mean number of nodes per domain of a coarse topology key."""


@dataclass
class Quotas:
    """Each node's cell, (nodes,), and the remaining quotas, (problem classes, cells)."""

    cell_of: Ints
    left: Ints

    def nodes(self, cls: int) -> Bools:
        """Return the mask of nodes with quota left for a class."""
        found: Bools = (self.left[cls] > 0)[self.cell_of]
        return found

    def take(self, cls: int, node: int) -> None:
        """Charge one pod to the quota of a node's cell."""
        self.left[cls, self.cell_of[node]] -= 1


def spread_out(
    problem: Problem,
    slots: Slots,
    weights: Ints,
    new_solver: cpsat.SolverFactory,
    until: Deadline,
) -> Quotas | None:
    """Maximise `weights` (round classes,) over quotas; None without coarse constraints or on timeout."""
    cell_of = _cells(problem)
    if cell_of is None:
        return None
    first = np.unique(cell_of, return_index=True)[1]
    places = np.zeros((len(weights), len(first)), dtype=np.int64)
    np.add.at(places.T, cell_of, slots.open.T)
    classes = tuple(_narrowed(cls, slots, cell_of, first) for cls in problem.classes)
    context = Context(replace(problem, classes=classes, victims=(), victims_on={}, devices=None))
    add_skews(context, _coarse)
    for c, like in enumerate(slots.round.classes):
        for cell, node in enumerate(first.tolist()):
            mine = context.placed([classes[cls.index] for cls in like.classes], [node])
            context.at_most(mine, int(places[c, cell]))
    values = [int(weights[slots.class_of[cls.pod]]) for cls in problem.classes]
    context.model.maximize(
        sum(w * context.placed([cls]).expression() for w, cls in zip(values, classes, strict=True))
    )
    solver = new_solver(max(until.remaining, 0.01))
    if not cpsat.solve(solver, context.model, if_infeasible="no_solution").found:
        return None
    left = np.zeros((len(classes), len(first)), dtype=np.int64)
    for (index, node), variable in context.counts.items():
        left[index, cell_of[node]] = solver.value(variable)
    return Quotas(cell_of, left)


def _coarse(cluster: Cluster, pod: int) -> Sequence[SpreadConstraint]:
    """Return the hard constraints of a pod whose domains have several nodes."""
    found = []
    for constraint in hard_constraints(cluster, pod):
        domains = np.unique(cluster.domains(constraint.topology_key).ids)
        if len(domains) * COARSE <= cluster.n_nodes:
            found.append(constraint)
    return found


def _cells(problem: Problem) -> Ints | None:
    """Number the cells, one for each node; None without coarse constraints."""
    groups = spread_groups(problem, _coarse)
    if not groups:
        return None
    distinct = {(g.domain_of.tobytes(), g.eligible.tobytes()): (g.domain_of, g.eligible) for g in groups}
    rows = np.array([row for pair in distinct.values() for row in pair], dtype=np.int64)
    return np.asarray(np.unique(rows, axis=1, return_inverse=True)[1].reshape(-1))


def _narrowed(cls: PodClass, slots: Slots, cell_of: Ints, first: Ints) -> PodClass:
    """Restrict a class to one representative node per cell, which gets all of the cell's slots."""
    limit = np.zeros_like(cls.limit)
    np.add.at(limit, first[cell_of], np.minimum(cls.limit, slots.open[slots.class_of[cls.pod]]))
    limit = np.minimum(limit, cls.size)
    return replace(cls, mask=np.asarray(limit > 0), limit=limit)
