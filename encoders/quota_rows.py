"""The tree of job queue quotas in terms of pod classes, and its limits as plain linear constraints.

A quota covers its `retained` amount itself; only its usage above that counts for its parent. A quota is
*binding* if the pending pods could exceed its limit.
"""

from __future__ import annotations

from dataclasses import field
from functools import partial
from itertools import islice, product
from typing import TYPE_CHECKING, Final, NamedTuple

from ..framework.index.quota_charges import charges_by_nodes, charges_on, is_charged
from ..models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..framework.definitions.arrays import Bools
    from ..models.quota_tree import Quota
    from .problem import PodClass, Problem, VictimClass

# Enough for both cases of five descendants with a retained amount (see `quota_rows`).
_MAX_ROWS_PER_QUOTA: Final = 32

Placed = list[tuple["PodClass", "Bools", int]]
"""Entries of (class, node mask, the amount of quota that one pod placed on those nodes uses)."""
Released = list[tuple["VictimClass", int]]
"""Entries of (victim class, the amount of quota that one eviction frees)."""


@dataclass(eq=False)
class QuotaNode:
    """A quota with its initial usage, the classes that are charged to it directly, and its children."""

    quota: Quota
    usage: int
    placed: Placed = field(default_factory=list)
    released: Released = field(default_factory=list)
    children: list[QuotaNode] = field(default_factory=list)

    def subtree(self) -> Iterator[QuotaNode]:
        """Yield this quota and its descendants."""
        yield self
        for child in self.children:
            yield from child.subtree()

    @property
    def initial_excess(self) -> int:
        """The initial usage that its parent counts."""
        return max(self.usage - self.quota.retained, 0)

    @property
    def can_bind(self) -> bool:
        """Whether placing all pending pods may exceed its limit."""
        demand = sum(cls.size * amount for node in self.subtree() for cls, _, amount in node.placed)
        return self.quota.limit is not None and demand > max(self.quota.limit - self.usage, 0)


class QuotaRow(NamedTuple):
    """`Σ amount · placed − Σ amount · evicted <= limit`, which every admissible plan satisfies.

    `without` names the descendants whose usage the row leaves out.
    """

    name: str
    placed: Placed
    released: Released
    limit: int
    without: tuple[str, ...] = ()


def binding_quotas(problem: Problem) -> list[QuotaNode]:
    """Return the quotas whose limit the pending pods may exceed."""
    return problem.memo("binding quotas", partial(_binding_quotas, problem))


def _binding_quotas(problem: Problem) -> list[QuotaNode]:
    if problem.state.quotas is None:
        return []
    cluster, initial = problem.cluster, problem.state.quotas.usage
    nodes = {name: QuotaNode(quota, initial.usage[name]) for name, quota in initial.quotas.items()}
    for cls in problem.classes:
        if is_charged(cluster, cls.pod):
            for mask, amounts in charges_by_nodes(cluster, cls.pod):
                if (mask & cls.mask).any():
                    for name, amount in amounts:
                        if name in nodes:
                            nodes[name].placed.append((cls, mask, amount))
    for victim in problem.victims:
        if is_charged(cluster, victim.pod):
            for name, amount in charges_on(cluster, victim.pod, victim.node):
                if name in nodes:
                    nodes[name].released.append((victim, amount))
    for node in nodes.values():
        if node.quota.parent in nodes:
            nodes[node.quota.parent].children.append(node)
    return [node for node in nodes.values() if node.can_bind]


def quota_rows(problem: Problem) -> list[QuotaRow]:
    """Return linear rows for the binding quotas.

    Every valid plan satisfies them. They are also sufficient, unless a limit is already exceeded in the input
    or more than five descendants of one quota have a retained amount. Each of those doubles the rows, because
    `max(0, usage − retained)` has two cases.
    """
    return [
        row._replace(limit=row.limit + max((node.quota.limit or 0) - node.usage, 0))
        for node in binding_quotas(problem)
        for row in _lower_bounds(node)
        if row.placed
    ]


def _lower_bounds(node: QuotaNode) -> list[QuotaRow]:
    """Return linear lower bounds of the change in a quota's usage, each a row's activity minus its limit.

    A child adds `max(0, usage − retained)` to its parent, which is at least each of its two arguments. Each
    choice of one argument per child therefore gives one bound.
    """
    cases = []  # for each child, the lower bounds of the change in what it adds
    for child in node.children:
        name, unused = child.quota.name, max(child.quota.retained - child.usage, 0)
        if not any(descendant.placed or descendant.released for descendant in child.subtree()):
            continue  # its usage cannot change
        child_bounds = [row._replace(limit=row.limit + unused) for row in _lower_bounds(child)]
        if child.quota.retained:
            child_bounds.append(
                QuotaRow(name, [], [], child.initial_excess, without=(name,))
            )  # the argument 0
        cases.append(child_bounds)
    return [
        QuotaRow(
            node.quota.name,
            [*node.placed, *(entry for row in chosen for entry in row.placed)],
            [*node.released, *(entry for row in chosen for entry in row.released)],
            sum(row.limit for row in chosen),
            tuple(name for row in chosen for name in row.without),
        )
        for chosen in islice(product(*cases), _MAX_ROWS_PER_QUOTA)
    ]
