"""Encode required inter-pod affinity and anti-affinity, of pending and of running pods.

A *carrier* is a pod that has a term. For anti-affinity, in each domain d of the term's topology key:

- New pods that conflict in both binding orders do not share d. (Upstream resolves a term's namespaces
  differently for incoming and for existing pods, so a conflict can hold in one order only.)
- A new pod that conflicts with a running pod is placed in d only if that pod is evicted.

For the affinity terms T of a class, a *match* is a pod that satisfies all of T. A pod of the class is placed
in a term's domain d only if d has a running match, a new match of another class, or the *starter*. The
starter is the one pod that uses upstream's first-pod rule: a pod that matches its own terms may be scheduled
if no other pod matches them, so every running match must be evicted. Classes that both carry and match T
cannot be each other's first match: except for the starter, they need another one. Victims still count as
matches, because they may be evicted later; this makes the model a relaxation.

Source: kube-scheduler 1.34.1 interpodaffinity/filtering.go.

*Fixed* pods are the running pods that no plan evicts. `ids` gives each node's domain, or -1 if the node lacks
the topology label. `Problem.classes_filtered_by` selects the classes whose scheduler profile has this filter.
`ctx.placement_literal` gives the literal that a pod of a class is placed on some nodes, and `ctx.all_evicted`
that a whole victim class is evicted.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from ..framework.definitions import names
from ..framework.rules.affinity import (
    existing_term_matches,
    incoming_term_matches,
    matches_all,
    repelling_keys,
    required_affinity,
    required_anti_affinity,
)
from ..framework.rules.affinity_groups import term_groups
from .cliques import cliques
from .conflicts import at_most_one_class, require_eviction
from .family import Family, Relation, Tie
from .terms import Terms

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from ..framework.definitions.arrays import Bools
    from ..framework.index.affinity import AffinityTerm
    from ..framework.index.cluster import Cluster
    from .context import Context
    from .problem import Matching, PodClass, Problem, VictimClass

name = names.INTER_POD_AFFINITY


def applies(problem: Problem) -> bool:
    """Whether a pending or a running pod carries a required term."""
    cluster = problem.cluster
    return any(
        required_affinity(cluster, c.pod) or required_anti_affinity(cluster, c.pod) for c in problem.classes
    ) or any(required_anti_affinity(cluster, p) for p in cluster.bound)


def encode(ctx: Context) -> None:
    """Add the rows of both kinds of terms."""
    _anti_affinity_among_pending(ctx)
    _anti_affinity_of_pending(ctx)
    _anti_affinity_of_running(ctx)
    _add_affinity(ctx)


def _domains(ctx: Context, key: str, classes: Iterable[PodClass]) -> Iterator[Bools]:
    """Yield the node mask of each domain of a key in which any of the classes may be placed."""
    ids = ctx.problem.cluster.domains(key).ids
    reached = {int(d) for c in classes for d in np.unique(ids[c.mask]) if d >= 0}
    for domain in sorted(reached):
        yield np.asarray(ids == domain)


def _matching(problem: Problem, *terms: AffinityTerm) -> Matching:
    """Return the pods that satisfy all of an incoming pod's terms."""
    is_one_selector = len(terms) == 1 and terms[0].selector is not None
    matches = None if is_one_selector else partial(matches_all, problem.cluster, terms)
    return problem.memo(
        ("matching terms", terms),
        lambda: problem.select_by_labels(matches, among=terms[0].selector, namespaces=terms[0].namespaces),
    )


def _repelled(problem: Problem, term: AffinityTerm) -> Matching:
    """Return the incoming pods that an existing pod's term matches."""
    if _is_symmetric(term):
        return _matching(problem, term)
    return problem.select_by_labels(
        partial(existing_term_matches, problem.cluster, term), among=term.selector
    )


def _is_symmetric(term: AffinityTerm) -> bool:
    """Whether a term covers the same namespaces on an incoming pod and on an existing one."""
    return term.namespaces is not None or term.namespace_selector is None or term.namespace_selector.is_empty


def _anti_affinity_among_pending(ctx: Context) -> None:
    """Keep new pods that conflict in both binding orders out of each other's domains."""
    problem = ctx.problem
    cluster = problem.cluster
    filtered_classes = problem.classes_filtered_by(name, problem.classes)
    keys = sorted({t.topology_key for c in filtered_classes for t in required_anti_affinity(cluster, c.pod)})
    filtered = frozenset(filtered_classes)
    for key in keys:
        candidates = {
            (a, b) if a.index <= b.index else (b, a)
            for a in filtered_classes
            for term in required_anti_affinity(cluster, a.pod)
            if term.topology_key == key
            for b in _matching(problem, term).classes
            if b in filtered
        }
        pairs = [
            (a, b)
            for a, b in sorted(candidates, key=lambda pair: (pair[0].index, pair[1].index))
            if key in repelling_keys(cluster, a.pod, b.pod) & repelling_keys(cluster, b.pod, a.pod)
        ]
        self_conflicting = [a for a, b in pairs if a is b]
        classes = {c.index: c for pair in pairs for c in pair}
        conflict_cliques = cliques((a.index, b.index) for a, b in pairs if a is not b)
        for nodes in _domains(ctx, key, classes.values()):
            node_list = np.flatnonzero(nodes).tolist()
            for cls in self_conflicting:
                ctx.at_most(ctx.placed([cls], node_list), 1)
            for members in conflict_cliques:
                at_most_one_class(ctx, [classes[i] for i in members], node_list)


def _anti_affinity_of_pending(ctx: Context) -> None:
    """Place a pending carrier in a domain only if the running pods that its term matches are evicted."""
    problem = ctx.problem
    cluster = problem.cluster
    for cls in problem.classes_filtered_by(name, problem.classes):
        for term in required_anti_affinity(cluster, cls.pod):
            matching = _matching(problem, term)
            for nodes in _domains(ctx, term.topology_key, [cls]):
                if matching.fixed[nodes].any():
                    _forbid(ctx, cls, nodes)
                else:
                    require_eviction(ctx, cls, nodes, [v for v in matching.victims if nodes[v.node]])


def _anti_affinity_of_running(ctx: Context) -> None:
    """Place a pod in a domain only if the running carriers whose terms match it are evicted."""
    problem = ctx.problem
    cluster = problem.cluster
    victims = _repelling_victims(problem)
    for group in term_groups(cluster, "required_anti_affinity"):
        repelled = problem.classes_filtered_by(name, _repelled(problem, group.term).classes)
        if not repelled:
            continue
        ids = cluster.domains(group.term.topology_key).ids
        n_fixed_carriers = problem.state.counts(group.carriers).copy()
        for v in victims.get(group.term, ()):
            n_fixed_carriers[v.node] -= v.size
        for cls in repelled:
            _forbid(ctx, cls, np.isin(ids, ids[n_fixed_carriers > 0]) & (ids >= 0))
            for v in victims.get(group.term, ()):
                if ids[v.node] >= 0:
                    require_eviction(ctx, cls, np.asarray(ids == ids[v.node]), [v])


def _forbid(ctx: Context, cls: PodClass, nodes: Bools) -> None:
    for node in np.flatnonzero(nodes & cls.mask).tolist():
        variable = ctx.count(cls, node)
        if variable is not None:
            ctx.model.add(variable == 0)


def _classes_by_terms(problem: Problem) -> dict[tuple[AffinityTerm, ...], list[PodClass]]:
    """Group the classes that have this filter by their required affinity terms, omitting those without."""
    groups: dict[tuple[AffinityTerm, ...], list[PodClass]] = {}
    for cls in problem.classes_filtered_by(name, problem.classes):
        if terms := tuple(required_affinity(problem.cluster, cls.pod)):
            groups.setdefault(terms, []).append(cls)
    return groups


def deadlocked_classes(problem: Problem) -> set[int]:
    """Return the classes that can never bind, because every pod that their affinity matches waits too.

    The rows on the final placement would accept such a cycle, although none of its pods can be the first.
    """
    awaited: dict[int, set[int]] = {}  # class -> the classes of which one must be bound before it
    for terms, classes in _classes_by_terms(problem).items():
        matching = _matching(problem, *terms)
        if not (matching.victims or len(matching.fixed_nodes)):
            # No match is running, so a class that does not match its own terms must wait for another class.
            pending = {cls.index for cls in matching.classes}
            awaited |= {cls.index: pending for cls in classes if cls.index not in pending}
    # A class is released once one of its matches is no longer waiting. Those that remain are deadlocked.
    while released := [cls for cls, matches in awaited.items() if not matches <= awaited.keys()]:
        for cls in released:
            del awaited[cls]
    return set(awaited)


def _add_affinity(ctx: Context) -> None:
    problem = ctx.problem
    for index in sorted(deadlocked_classes(problem)):
        _forbid(ctx, problem.classes[index], problem.classes[index].mask)
    for terms, classes in _classes_by_terms(problem).items():
        _add_affinity_terms(ctx, terms, classes)


def _add_affinity_terms(ctx: Context, terms: tuple[AffinityTerm, ...], classes: list[PodClass]) -> None:
    """Require a match or the starter in each domain that receives a pod with these affinity terms."""
    problem = ctx.problem
    cluster = problem.cluster
    matches_terms = problem.by_labels(lambda j: all(incoming_term_matches(cluster, t, j) for t in terms))
    matching = _matching(problem, *terms)
    # The classes that match their own terms, one of which may supply the starter.
    starter_classes = [c for c in classes if matches_terms(c.pod)]
    has_topology_key = np.zeros(cluster.n_nodes, bool)
    for term in terms:
        has_topology_key |= cluster.domains(term.topology_key).ids >= 0
    matching_victims = [v for v in matching.victims if has_topology_key[v.node]]
    # The first-pod rule can apply only if every running match can be evicted.
    starter_on: dict[int, Terms] = {}
    if starter_classes and not matching.fixed[has_topology_key].any():
        starter_on = _add_starter_literals(ctx, starter_classes, matching_victims)
    for cls in classes:
        # Classes that match their own terms cannot be each other's first match. They may rely on the starter
        # instead. Any other class that needs the starter already has it among its `supporting_classes`.
        supporting_classes = list(matching.classes)
        if cls in starter_classes:
            supporting_classes = [c for c in supporting_classes if c not in starter_classes]
        for term in terms:
            ids = cluster.domains(term.topology_key).ids
            _forbid(ctx, cls, ids < 0)
            for nodes in _domains(ctx, term.topology_key, [cls]):
                if matching.fixed[nodes].any() or any(nodes[v.node] for v in matching_victims):
                    continue  # the domain has a running match
                node_list = np.flatnonzero(nodes).tolist()
                n_supporters = ctx.placed(supporting_classes, node_list)
                if cls in starter_classes:
                    for node in node_list:
                        n_supporters.extend(starter_on.get(node, Terms()))
                is_placed = ctx.placement_literal(cls, nodes)
                if is_placed is not None:
                    ctx.at_most(Terms().add(is_placed, 1).extend(n_supporters, -1), 0)


def _add_starter_literals(
    ctx: Context, starter_classes: list[PodClass], matching_victims: list[VictimClass]
) -> dict[int, Terms]:
    """Return, by node, a literal that the starter is placed there; at most one of them is true."""
    literals: dict[int, Terms] = {}
    total = Terms()
    for node in range(ctx.problem.cluster.n_nodes):
        placed = ctx.placed(starter_classes, [node])
        if not placed.variables:
            continue
        literal = ctx.model.new_bool_var(
            f"starts[{ctx.problem.cluster.node_names[node]},{len(ctx.model.proto.variables)}]"
        )
        ctx.at_most(Terms().add(literal, 1).extend(placed, -1), 0)
        for v in matching_victims:
            ctx.model.add_implication(literal, ctx.all_evicted(v))
        literals[node] = Terms().add(literal, 1)
        total.add(literal, 1)
    ctx.at_most(total, 1)
    return literals


def couplings(problem: Problem) -> Iterator[Tie]:
    """Couple the carriers of required terms, pending or evictable, to the pods that the terms match.

    A `Tie` lists classes and victims that must be solved together.
    """
    attracted: dict[tuple[AffinityTerm, ...], list[PodClass]] = {}
    for cls in problem.classes:
        if terms := required_affinity(problem.cluster, cls.pod):
            attracted.setdefault(terms, []).append(cls)
    for terms, classes in attracted.items():
        matching = _matching(problem, *terms)
        if matching.classes or matching.victims:
            yield Tie([*matching.classes, *classes], matching.victims)
        else:
            # Without a match that can be placed or evicted, the classes are independent of each other.
            yield from (Tie([cls], ()) for cls in classes)
    yield from couplings_of(problem, required_anti_affinity)
    for term, victims in _repelling_victims(problem).items():
        if repelled := _repelled(problem, term).classes:
            yield Tie(repelled, victims)


def _repelling_victims(problem: Problem) -> dict[AffinityTerm, list[VictimClass]]:
    """Group the possible victims by their required anti-affinity terms."""
    victims_by_term: dict[AffinityTerm, list[VictimClass]] = {}
    for victim in problem.victims:
        for term in required_anti_affinity(problem.cluster, victim.pod):
            victims_by_term.setdefault(term, []).append(victim)
    return victims_by_term


def couplings_of(
    problem: Problem, terms_of: Callable[[Cluster, int], Sequence[AffinityTerm]]
) -> Iterator[Tie]:
    """Couple pending carriers of terms to the pods that each term matches."""
    for term, classes in _carriers(problem, terms_of).items():
        matching = _matching(problem, term)  # a superset of its matches as an existing pod's term
        yield Tie([*matching.classes, *classes], matching.victims)


def _carriers(
    problem: Problem, terms_of: Callable[[Cluster, int], Sequence[AffinityTerm]]
) -> dict[AffinityTerm, list[PodClass]]:
    carriers: dict[AffinityTerm, list[PodClass]] = {}
    for cls in problem.classes:
        for term in terms_of(problem.cluster, cls.pod):
            carriers.setdefault(term, []).append(cls)
    return carriers


def order_sensitive(problem: Problem) -> Iterator[Relation]:
    """Relate carriers of affinity to their matches, and pairs that conflict in only one binding order."""
    cluster = problem.cluster
    one_way = _one_way_pairs(problem)
    for cls in problem.classes:
        terms = required_affinity(cluster, cls.pod)
        if terms and problem.classes_filtered_by(name, [cls]):
            matching = _matching(problem, *terms)
            # `supporting`: the class may have to be bound before a matching victim is evicted.
            yield Relation(cls, matching.classes, matching.victims, supporting=True)
        if cls in one_way:
            yield Relation(cls, list(one_way[cls]))


def _one_way_pairs(problem: Problem) -> dict[PodClass, dict[PodClass, None]]:
    """Return, for each class, the classes with which it conflicts in only one binding order.

    This happens only if an anti-affinity term is not symmetric, or a profile lacks the filter.
    """
    cluster = problem.cluster
    unfiltered = frozenset(problem.classes).difference(problem.classes_filtered_by(name, problem.classes))
    pairs: dict[PodClass, dict[PodClass, None]] = {}
    for term, carriers in _carriers(problem, required_anti_affinity).items():
        if _is_symmetric(term) and not unfiltered:
            continue
        matching = _matching(problem, term).classes
        # These classes also reject a domain that already contains the carrier.
        mutual = frozenset(_repelled(problem, term).classes) - unfiltered
        one_sided = [c for c in matching if c not in mutual]
        for carrier in carriers:
            # A carrier without the filter ignores its own term, so any match may be one-sided.
            candidates = matching if carrier in unfiltered else one_sided
            for other in candidates:
                if _one_way(cluster, carrier.pod, other.pod):
                    pairs.setdefault(carrier, {})[other] = None
                    pairs.setdefault(other, {})[carrier] = None
    return pairs


def _one_way(cluster: Cluster, a: int, b: int) -> bool:
    """Whether some anti-affinity between two pending pods holds in one order of binding only."""

    def rejecting_keys(later: int, earlier: int) -> set[str]:
        return repelling_keys(cluster, later, earlier) if cluster.profile(later).filters(name) else set()

    return rejecting_keys(a, b) != rejecting_keys(b, a)


FAMILY = Family(name, applies, encode, ties=couplings, order_sensitive=order_sensitive)
