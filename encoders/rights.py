"""Hold evictions to kube-scheduler's rights: each victim must be in a preemptor's way.

`framework.planning.rights.needed_victims` defines that by a sequence of events on each node. These rows are
necessary conditions on its first and its last eviction, and the search excludes the other solutions that it
rejects. On node n, early[c] <= y[c,n] counts the pods of class c that arrive before any eviction: none if
its devices are taken, and only as many as fit of those for which kube-scheduler does not preempt. For each
resource r, including pod slots:

    first[n,r] -> Σ usage_r(c)·early[c] > free_r(n), and an early preemptor requests r
    last[n,r]  -> Σ usage_r(c)·y[c,n] − Σ usage_r(v)·(evicted[v] − is_last[v]) > free_r(n),
                  and a preemptor requests r;  Σ is_last[v] <= 1,  is_last[v] <= evicted[v]

A victim needs some first[n,r] and some last[n,r], unless a pod is placed that may conflict with one in
another filter. The sum omits groups that are evicted whole. Such a group needs a first[n,r] on one of its
nodes, and its eviction replaces first[n,r] for the node's other victims.

Source: docs/model.md, "Rights"; kube-scheduler 1.34.1 defaultpreemption.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..framework.definitions import names
from ..framework.planning.rights.obstacles import (
    demand_of,
    early_nodes,
    nodes_with_conflicts,
    usage_of,
)
from ..framework.rules.rights import is_held
from .family import Family
from .linear import add_at_most
from .terms import Terms

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .context import Context
    from .problem import PodClass, Problem, VictimClass

name = names.PREEMPTION_RIGHTS


def applies(problem: Problem) -> bool:
    """Whether a whole round is held to kube-scheduler's rights, and may preempt."""
    may_preempt = bool(problem.victims) and problem.mobility is None
    return may_preempt and not problem.partial and is_held(problem.cluster)


def encode(ctx: Context) -> None:
    """Allow evictions only on the nodes, and of the groups, for which a preemption can start."""
    may_start: dict[int, Terms] = {}
    for node, victims in ctx.problem.victims_on.items():
        rows = _NodeRows(ctx, node)
        may_start[node] = rows.first_shortages().extend(rows.conflicts)
        if ordinary := [v for v in victims if v.unit is None]:
            in_units = ctx.evicted(v for v in victims if v.unit is not None)
            _require(ctx, ordinary, in_units.extend(may_start[node]))
            _require(ctx, ordinary, rows.last_shortages(ordinary).extend(rows.conflicts))
    for members in ctx.problem.eviction_units.values():
        reasons = Terms()
        for node in sorted({v.node for v in members}):
            reasons.extend(may_start[node])
        _require(ctx, members, reasons)


def _require(ctx: Context, victims: Iterable[VictimClass], reasons: Terms) -> None:
    """Forbid the eviction of the victims unless some of the reasons' variables is positive."""
    literal = ctx.model.new_bool_var("has_reason")
    ctx.at_most(Terms().add(literal, 1).extend(reasons, -1), 0)
    for v in victims:
        ctx.at_most(ctx.evicted([v]).add(literal, 1, -v.size), 0)


class _NodeRows:
    """The rows of one node. `conflicts` counts its new pods that may conflict with a victim."""

    def __init__(self, ctx: Context, node: int) -> None:
        cluster = ctx.problem.cluster
        self._ctx, self._node = ctx, node
        self._classes = ctx.classes_on(node)
        self._free: list[int] = [
            *ctx.problem.initial_free[:, node].tolist(),
            int(ctx.problem.initial_slots[node]),
        ]
        self._demand = {c: demand_of(cluster, c.pod, node) for c in self._classes}
        self.conflicts = ctx.placed(
            (c for c in self._classes if nodes_with_conflicts(cluster, c.pod)[node]), [node]
        )

    def first_shortages(self) -> Terms:
        """Return the sum of first[n,r]."""
        ctx, cluster = self._ctx, self._ctx.problem.cluster
        classes = [c for c in self._classes if early_nodes(cluster, c.pod)[self._node]]
        preemptors, others = [c for c in classes if c.preempts], [c for c in classes if not c.preempts]
        early = ctx.placed(preemptors, [self._node])
        fitting = Terms()
        for c in others if preemptors else ():
            count = ctx.placed([c], [self._node])
            variable = ctx.model.new_int_var(0, count.high, f"early[{cluster.pods[c.pod].key}]")
            ctx.at_most(Terms().add(variable, count.high).extend(count, -1), 0)
            fitting.add(variable, count.high)
        for r, free in enumerate(self._free) if fitting.variables else ():
            demands = [self._demand[c][r] for c in others]
            add_at_most(ctx.model, demands, fitting.variables, fitting.uppers, max(free, 0))
        pods = [c.pod for c in (*preemptors, *others)]
        return self._shortages("first", preemptors, early.extend(fitting), pods)

    def last_shortages(self, victims: list[VictimClass]) -> Terms:
        """Return the sum of last[n,r]."""
        ctx = self._ctx
        is_last = Terms()
        for v in victims:
            literal = ctx.model.new_bool_var(f"is_last[{ctx.problem.cluster.pods[v.pod].key}]")
            ctx.model.add(literal <= ctx.evictions[v.index])
            is_last.add(literal, 1)
        ctx.at_most(is_last, 1)
        counts = ctx.placed(self._classes, [self._node]).extend(ctx.evicted(victims), -1).extend(is_last)
        pods = [c.pod for c in self._classes] + 2 * [v.pod for v in victims]
        return self._shortages("last", [c for c in self._classes if c.preempts], counts, pods)

    def _shortages(self, label: str, preemptors: list[PodClass], counts: Terms, pods: list[int]) -> Terms:
        """Return a literal for each resource that implies its shortage. Term k counts pods like `pods[k]`."""
        ctx, cluster = self._ctx, self._ctx.problem.cluster
        usages = [usage_of(cluster, i) for i in pods]
        literals = Terms()
        for r, free in enumerate(self._free):
            if not (requesting := [c for c in preemptors if self._demand[c][r] > 0]):
                continue
            used = counts.weighted(
                [k * usage[r] for k, usage in zip(counts.coefficients, usages, strict=True)]
            )
            if used.high > free:
                literal = ctx.model.new_bool_var(f"{label}[{cluster.node_names[self._node]},{r}]")
                negated = [-coefficient for coefficient in used.coefficients]
                add_at_most(ctx.model, negated, used.variables, used.uppers, -free - 1, when=literal)
                ctx.at_most(Terms().add(literal, 1).extend(ctx.placed(requesting, [self._node]), -1), 0)
                literals.add(literal, 1)
        return literals


FAMILY = Family(name, applies, encode)
