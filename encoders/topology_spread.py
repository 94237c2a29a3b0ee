"""Encode hard topology spread constraints (`whenUnsatisfiable: DoNotSchedule`).

A *carrier* is a pending pod that has the constraint. Carriers form one group K if they have equal namespace,
key, effective selector, maxSkew, minDomains and eligible nodes. For each group:

    remaining(d) + bound_by(d) − lowest <= maxSkew      for every domain d that receives a carrier
    lowest <= running(d') + new_matching(d')            for every domain d'
    lowest  = 0                                         with fewer domains than minDomains
    lowest <= the highest minimum that an order reaches (`outcomes.spread_reach`)

All counts cover matching, non-terminating pods on eligible nodes. `running` are those in the input, and
`remaining` those that are not evicted. `bound_by(d)` are the new ones whose own filter enforces K's limit:
the carriers of K, and of any group whose constraint implies that of K (`is_implied_by`).

The left side excludes other new pods and evicted victims, while `lowest` includes both, because a matching
pod without the constraint may be bound later, and a victim may be evicted later.

To see that every valid order satisfies the row, take the last pod of `bound_by(d)` to be bound. Its filter
counted at least the left side in d, and a minimum of at most `lowest`. Its maxSkew is at most K's.

When planning purchases, the solver decides which of the nodes in `Problem.optional` exist. A domain that has
only such nodes counts towards `lowest` and minDomains only if one of them is bought.

Source: KEP-895, KEP-3022, KEP-3094; kube-scheduler 1.34.1 podtopologyspread/filtering.go.
"""

from __future__ import annotations

from dataclasses import field
from functools import cached_property, partial
from typing import TYPE_CHECKING

import numpy as np

from ..framework.definitions import names
from ..framework.definitions.arrays import distinct
from ..framework.rules.spread import (
    SpreadConstraint,
    eligible_nodes,
    group_key,
    hard_constraints,
    spread_matches,
)
from ..models.lazy_dataclass import dataclass
from ..outcomes.spread_reach import highest_minima
from .family import Family, Relation, Tie
from .terms import Terms

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    import numpy.typing as npt

    from ..framework.definitions.arrays import Bools
    from ..framework.index.cluster import Cluster
    from .context import Context
    from .problem import Matching, PodClass, Problem, VictimClass

name = names.POD_TOPOLOGY_SPREAD


@dataclass(eq=False)
class SpreadGroup:
    """The carriers of one constraint, with its domains and the pods that its selector matches.

    Attributes
    ----------
    self_matching_indices : frozenset of int
        The indices of the carrier classes that match the selector themselves.
    domain_of : int32[nodes]
        Each node's domain; -1 if it lacks the topology label.
    eligible : bool[nodes]
        The nodes whose pods are counted under the constraint's inclusion policies.
    domains : tuple of int
        The domains with eligible nodes. The first `n_existing_domains` exist even if no node is bought.
    highest_minimum : int or None
        A bound on the minimum that follows from the carriers' other constraints.
    """

    constraint: SpreadConstraint
    carriers: tuple[PodClass, ...]
    self_matching_indices: frozenset[int]
    domain_of: npt.NDArray[np.int32]
    eligible: Bools
    domains: tuple[int, ...]
    n_existing_domains: int
    matching: Matching
    highest_minimum: int | None = None

    @property
    def minimum_is_zero(self) -> bool:
        """Whether there are always fewer domains than minDomains (KEP-3022), so that the minimum is 0."""
        return len(self.domains) < self.constraint.min_domains

    @property
    def minimum_may_be_zero(self) -> bool:
        """Whether there are fewer domains than minDomains if none is bought."""
        return self.n_existing_domains < self.constraint.min_domains

    def is_implied_by(self, other: SpreadGroup) -> bool:
        """Whether the other constraint counts the same pods and is at least as strict as this one.

        Its carriers then satisfy this constraint too, and belong to this group's `bound_by`.
        """
        own, stricter = self.constraint, other.constraint
        # A constraint is stricter while its minimum is 0. So whenever ours is 0, the other's must be too.
        minimum_is_no_higher = (
            other.minimum_is_zero
            or not self.minimum_may_be_zero
            or stricter.min_domains >= own.min_domains  # too few domains for us are too few for the other
        )
        return (
            stricter.namespace == own.namespace
            and stricter.topology_key == own.topology_key
            and stricter.selector == own.selector
            and stricter.max_skew <= own.max_skew
            and minimum_is_no_higher
            and np.array_equal(other.eligible, self.eligible)
        )

    def members(self, domain: int) -> Sequence[int]:
        """Return the eligible nodes of a domain, whose pods are counted."""
        return self._members.get(domain, ())

    def excluded_nodes(self, domain: int) -> Sequence[int]:
        """Return the nodes of a domain that the inclusion policies exclude."""
        return self._excluded_nodes.get(domain, ())

    def carriers_in(self, ctx: Context, domain: int, others: Sequence[SpreadGroup] = ()) -> Terms:
        """Count the matching carriers of this group and of `others` placed on a domain's eligible nodes."""
        counted = {c.index: c for group in (self, *others) for c in group.self_matching_carriers}
        return ctx.placed(counted.values(), self.members(domain))

    def matches_in(self, ctx: Context, domain: int) -> Terms:
        """Count all matching pods placed on a domain's eligible nodes."""
        return ctx.placed(self.matching.classes, self.members(domain))

    def running_in(self, ctx: Context, domain: int, *, after_evictions: bool) -> Terms:
        """Count the matching running pods of a domain, optionally without the evicted ones."""
        victims = self._victims.get(domain, ())
        terms = Terms(constant=self._fixed.get(domain, 0) + sum(v.size for v in victims))
        return terms.extend(ctx.evicted(victims), -1) if after_evictions else terms

    def min_count_bound(self, totals: Sequence[Terms], n_existing: int | None = None) -> int:
        """Bound the minimum count by each domain's maximum, and by the average number of pods.

        Parameters
        ----------
        totals : sequence of Terms
            The count in each domain: a constant plus a bounded number of newly scheduled pods. Domains that
            exist regardless of purchases come first.
        n_existing : int, optional
            The number of domains that exist regardless of purchases; all by default.
        """
        n_existing = len(totals) if n_existing is None else n_existing
        n_pods = sum(t.constant for t in totals) + sum(c.size for c in self.matching.classes)
        average = n_pods // max(1, n_existing)
        reachable = average if self.highest_minimum is None else self.highest_minimum
        return max(0, min([average, reachable, *(total.high for total in totals[:n_existing])]))

    @cached_property
    def self_matching_carriers(self) -> list[PodClass]:
        """Carriers that match the selector."""
        return [c for c in self.carriers if c.index in self.self_matching_indices]

    @cached_property
    def _members(self) -> dict[int, list[int]]:
        return _by_domain(self.domain_of, self.eligible)

    @cached_property
    def _excluded_nodes(self) -> dict[int, list[int]]:
        return _by_domain(self.domain_of, ~self.eligible)

    @cached_property
    def _victims(self) -> dict[int, list[VictimClass]]:
        by_domain: dict[int, list[VictimClass]] = {}
        for v in self.matching.victims:
            if self.eligible[v.node]:
                by_domain.setdefault(int(self.domain_of[v.node]), []).append(v)
        return by_domain

    @cached_property
    def _fixed(self) -> dict[int, int]:
        fixed = self.matching.fixed
        nodes = np.flatnonzero(self.eligible & (fixed > 0) & (self.domain_of >= 0))
        return dict(enumerate(np.bincount(self.domain_of[nodes], fixed[nodes]).astype(int).tolist()))


def _by_domain(domain_of: npt.NDArray[np.int32], nodes: Bools) -> dict[int, list[int]]:
    """Group nodes by domain, omitting those without one."""
    grouped: dict[int, list[int]] = {}
    chosen = np.flatnonzero(nodes & (domain_of >= 0))
    for node, domain in zip(chosen.tolist(), domain_of[chosen].tolist(), strict=True):
        grouped.setdefault(domain, []).append(node)
    return grouped


def spread_groups(
    problem: Problem, constraints_of: Callable[[Cluster, int], Sequence[SpreadConstraint]]
) -> tuple[SpreadGroup, ...]:
    """Group the classes by the constraints that they carry; cached for each problem."""
    return problem.memo(("spread groups", constraints_of), lambda: _build_groups(problem, constraints_of))


@dataclass
class _Carriers:
    """The carriers of one constraint, while they are collected for a `SpreadGroup`."""

    constraint: SpreadConstraint
    eligible: Bools
    classes: list[PodClass] = field(default_factory=list)
    self_matching_indices: set[int] = field(default_factory=set)


def _collect_carriers(
    problem: Problem, constraints_of: Callable[[Cluster, int], Sequence[SpreadConstraint]]
) -> list[_Carriers]:
    """Return the carriers of each distinct constraint."""
    cluster = problem.cluster
    by_key: dict[tuple[object, ...], _Carriers] = {}
    for cls in problem.classes:
        for constraint in constraints_of(cluster, pod := cls.pods[0]):
            if (carriers := by_key.get(key := group_key(cluster, pod, constraint))) is None:
                carriers = by_key[key] = _Carriers(constraint, eligible_nodes(cluster, pod, constraint))
            if not carriers.classes or carriers.classes[-1] is not cls:  # a pod may repeat a constraint
                carriers.classes.append(cls)
            if constraint.self_match and constraint.counting_selector:
                carriers.self_matching_indices.add(cls.index)
    return list(by_key.values())


def _build_groups(
    problem: Problem, constraints_of: Callable[[Cluster, int], Sequence[SpreadConstraint]]
) -> tuple[SpreadGroup, ...]:
    cluster = problem.cluster
    exists = np.ones(cluster.n_nodes, dtype=np.bool_)
    exists[list(problem.optional)] = False
    domains_by_scope: dict[tuple[str, int], tuple[tuple[int, ...], int]] = {}
    is_plain_round = constraints_of is hard_constraints and problem.mobility is None and not problem.optional
    minima = highest_minima(cluster) if is_plain_round else {}
    groups = []
    for carriers in _collect_carriers(problem, constraints_of):
        constraint, eligible = carriers.constraint, carriers.eligible
        domain_of = cluster.domains(constraint.topology_key).ids
        scope = constraint.topology_key, id(eligible)  # equal masks are one object
        if scope not in domains_by_scope:
            domains_by_scope[scope] = _eligible_domains(domain_of, eligible, exists)
        domains, n_existing = domains_by_scope[scope]
        groups.append(
            SpreadGroup(
                constraint=constraint,
                carriers=tuple(carriers.classes),
                self_matching_indices=frozenset(carriers.self_matching_indices),
                domain_of=domain_of,
                eligible=eligible,
                domains=domains,
                n_existing_domains=n_existing,
                matching=_matching_pods(
                    problem, constraint, carriers.classes[0].pod, include_terminating=False
                ),
                highest_minimum=minima.get(group_key(cluster, carriers.classes[0].pod, constraint))
                if minima
                else None,
            )
        )
    return tuple(groups)


def _eligible_domains(
    domain_of: npt.NDArray[np.int32], eligible: Bools, exists: Bools
) -> tuple[tuple[int, ...], int]:
    """Return the domains with eligible nodes, and how many of them exist without buying a node.

    The existing domains come first. `exists` marks the nodes that need not be bought.
    """
    counted = eligible & (domain_of >= 0)
    existing = distinct(domain_of[counted & exists])
    purchasable = sorted({*distinct(domain_of[counted]).tolist()} - {*existing.tolist()})
    return (*existing.tolist(), *purchasable), len(existing)


def _matching_pods(
    problem: Problem, constraint: SpreadConstraint, pod: int, *, include_terminating: bool
) -> Matching:
    """Return the pods that a pod's constraint counts; shared by equal selectors."""
    is_plain = constraint.counting_selector is not None
    return problem.memo(
        ("counted by spread", constraint.namespace, constraint.selector, include_terminating),
        lambda: problem.select_by_labels(
            None if is_plain else partial(spread_matches, problem.cluster, constraint, pod),
            terminating=include_terminating,
            among=constraint.selector,
            namespaces=frozenset((constraint.namespace,)),
        ),
    )


def applies(problem: Problem) -> bool:
    """Whether a pending pod carries a hard constraint."""
    return any(hard_constraints(problem.cluster, c.pod) for c in problem.classes)


def encode(ctx: Context) -> None:
    """Add the skew rows of every hard constraint."""
    add_skews(ctx, hard_constraints)


def add_skews(ctx: Context, constraints_of: Callable[[Cluster, int], Sequence[SpreadConstraint]]) -> None:
    """Add the skew rows of the constraints that `constraints_of` returns for each pod."""
    problem = ctx.problem
    groups = spread_groups(problem, constraints_of)
    by_selector: dict[tuple[object, ...], list[SpreadGroup]] = {}
    for group in groups:
        by_selector.setdefault((group.constraint.namespace, group.constraint.selector), []).append(group)
    for number, group in enumerate(groups):
        same_selector = by_selector[group.constraint.namespace, group.constraint.selector]
        stricter_groups = [
            other for other in same_selector if other is not group and group.is_implied_by(other)
        ]
        label = f"{problem.cluster.pods[group.carriers[0].pod].key}/{group.constraint.topology_key}/{number}"
        unlabelled = np.flatnonzero(group.domain_of < 0).tolist()
        for variable in ctx.placed(group.carriers, unlabelled).variables:
            ctx.model.add(variable == 0)
        min_count = Terms() if group.minimum_is_zero else _add_min_count(ctx, group, label)
        reachable = {int(d) for c in group.carriers for d in distinct(group.domain_of[c.mask]) if d >= 0}
        for domain in sorted(reachable):
            bound_by = group.carriers_in(ctx, domain, stricter_groups)
            _skew_rows(ctx, group, domain, bound_by, min_count, f"skew[{label}/{domain}]")


def _add_min_count(ctx: Context, group: SpreadGroup, label: str) -> Terms:
    """Add and return `lowest`, which is at most the count of every domain that exists; empty if always 0."""
    totals = [
        group.running_in(ctx, d, after_evictions=False).extend(group.matches_in(ctx, d))
        for d in group.domains
    ]
    upper = group.min_count_bound(totals, group.n_existing_domains)
    min_count = Terms()
    if not upper:
        return min_count
    min_count.add(ctx.model.new_int_var(0, upper, f"lowest[{label}]"), upper=upper)
    purchases = [ctx.any_node_exists(group.members(d)) for d in group.domains[group.n_existing_domains :]]
    conditions = [None] * group.n_existing_domains + purchases  # None: the domain always counts
    for total, is_bought in zip(totals, conditions, strict=True):
        if total.low < upper:
            ctx.at_most(Terms().extend(min_count).extend(total, -1), 0, when=is_bought)
    if group.minimum_may_be_zero:  # `lowest` is 0 unless enough domains are bought to reach minDomains
        enough = ctx.model.new_bool_var(f"enough[{label}]")
        ctx.at_most(Terms().extend(min_count).add(enough, upper=1, coefficient=-upper), 0)
        missing = Terms(constant=group.constraint.min_domains - group.n_existing_domains)
        for is_bought in purchases:
            assert is_bought is not None
            missing.add(is_bought, upper=1, coefficient=-1)
        ctx.at_most(missing, 0, when=enough)
    return min_count


def _skew_rows(
    ctx: Context, group: SpreadGroup, domain: int, bound_by: Terms, min_count: Terms, label: str
) -> None:
    """Keep one domain within maxSkew of `min_count` whenever it receives a carrier."""
    max_skew = group.constraint.max_skew
    remaining = group.running_in(ctx, domain, after_evictions=True)
    running_skew = Terms().extend(remaining).extend(min_count, -1)
    final_skew = Terms().extend(running_skew).extend(bound_by)

    def limit_if_placed(cls: PodClass, nodes: Sequence[int], skew: Terms, limit: int, name: str = "") -> None:
        if skew.high > limit:
            is_placed = ctx.placement_literal(cls, nodes)
            if is_placed is not None:
                ctx.at_most(skew, limit, when=is_placed, name=name)

    # The running pods alone may exceed maxSkew, which is allowed as long as no carrier joins them.
    may_be_skewed_already = remaining.high > max_skew
    if not may_be_skewed_already:
        ctx.at_most(final_skew, max_skew, name=label)
    for cls in group.carriers:
        if may_be_skewed_already:
            limit_if_placed(cls, group.members(domain), final_skew, max_skew, label)
        if excluded_nodes := group.excluded_nodes(domain):
            # A carrier on such a node is not in `bound_by`, but its own filter still checks the domain.
            own_count = 1 if cls.index in group.self_matching_indices else 0
            limit_if_placed(cls, excluded_nodes, running_skew, max_skew - own_count)


def couplings_of(
    problem: Problem, constraints_of: Callable[[Cluster, int], Sequence[SpreadConstraint]]
) -> Iterator[Tie]:
    """Couple the carriers of each constraint to the classes and victims that it counts."""
    for group in spread_groups(problem, constraints_of):
        yield Tie([*group.carriers, *group.matching.classes], group.matching.victims)


def couplings(problem: Problem) -> Iterator[Tie]:
    """Couple the classes and victims of hard constraints."""
    return couplings_of(problem, hard_constraints)


def order_sensitive(problem: Problem) -> Iterator[Relation]:
    """Relate each carrier of a hard constraint to the pods that it counts."""
    for cls in problem.classes:
        for constraint in hard_constraints(problem.cluster, cls.pod):
            # The filter ignores terminating pods. Including them is safe: a relation may list too many.
            counted = _matching_pods(problem, constraint, cls.pod, include_terminating=True)
            yield Relation(cls, counted.classes, counted.victims)


FAMILY = Family(name, applies, encode, ties=couplings, order_sensitive=order_sensitive)
