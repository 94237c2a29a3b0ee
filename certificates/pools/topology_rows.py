"""Add anti-affinity and topology spread to the relaxation by pools.

The rows hold for the final placement, whatever the order of bindings. A *carrier* is a pending pod that has
the constraint in its spec. A *pool* is a set of nodes that share the relaxation's variables, and a class's
`limit` is the most of its pods that each node can hold.

`Row(terms, limit)` is the inequality `Σ coefficient·variable <= limit`. Its `terms` map variables to
coefficients, so the union `a | b` of terms with different variables is their sum.
"""

from __future__ import annotations

from collections import defaultdict
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from ...framework.definitions import names
from ...framework.rules.affinity import incoming_term_matches, required_anti_affinity
from ...framework.rules.spread import (
    SpreadConstraint,
    eligible_nodes,
    group_key,
    hard_constraints,
    spread_matches,
)
from ...runtime.checkpoints import with_checkpoints
from .program import Row
from .relaxation import MAX_POOLS, PendingClass, Relaxation

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable

    from ...framework.definitions.arrays import Ints
    from ...framework.index.affinity import AffinityTerm
    from ...models.kubernetes.label_selectors import CompiledSelector


def _anti_affinity_carriers(model: Relaxation) -> dict[AffinityTerm, list[PendingClass]]:
    """Return, for each anti-affinity term, the carriers of which a domain can take at most one.

    Such a carrier matches the term itself, and all nodes that it can use have the term's topology key.
    """
    cluster = model.cluster
    terms: dict[AffinityTerm, list[PendingClass]] = defaultdict(list)
    for cls in model.classes:
        pod = cls.pod
        if cluster.profile(pod).filters(names.INTER_POD_AFFINITY):
            for term in required_anti_affinity(cluster, pod):
                always_in_domain = cluster.domains(term.topology_key).present[cls.limit > 0].all()
                if always_in_domain and incoming_term_matches(cluster, term, pod):
                    terms[term].append(cls)
    return terms


def _spread_carriers(model: Relaxation) -> list[tuple[SpreadConstraint, list[PendingClass]]]:
    """Return each distinct spread constraint with those of its carriers that are sure to count toward it.

    Such a carrier matches the selector, and all nodes that it can use are eligible for the constraint.
    """
    cluster = model.cluster
    spreads: dict[Hashable, tuple[SpreadConstraint, list[PendingClass]]] = {}
    for cls in model.classes:
        pod = cls.pod
        if cluster.profile(pod).filters(names.POD_TOPOLOGY_SPREAD):
            for constraint in hard_constraints(cluster, pod):
                usable = (cls.limit > 0) & cluster.domains(constraint.topology_key).present
                always_counted = eligible_nodes(cluster, pod, constraint)[usable].all()
                if always_counted and spread_matches(cluster, constraint, pod, pod):
                    _, carriers = spreads.setdefault(group_key(cluster, pod, constraint), (constraint, []))
                    carriers.append(cls)
    return list(spreads.values())


def add_topology_rows(model: Relaxation) -> None:
    """Add rows for each constraint whose selector matches its own carriers."""
    cluster = model.cluster
    # Index the running pods and one pod of each class by their labels, to evaluate selectors quickly.
    by_labels = defaultdict(list)
    class_of = {cls.pod: cls for cls in model.classes}
    for i in (*cluster.bound, *class_of):
        by_labels[cluster.pods[i].label_class].append(i)

    def select(selector: CompiledSelector | None, matches: Callable[[int], bool]) -> list[int]:
        """Return the running pods and class representatives that the selector and `matches` accept."""
        labels = (
            list(by_labels)
            if selector is None
            else np.flatnonzero(cluster.matchers.label_mask(None, selector)).tolist()
        )
        return [i for k in labels for i in by_labels.get(k, ()) if matches(i)]

    for number, (term, classes) in with_checkpoints(enumerate(_anti_affinity_carriers(model).items())):
        running = [
            i
            for i in select(term.selector, partial(incoming_term_matches, cluster, term))
            if i not in class_of
        ]
        _anti_affinity(model, f"{cluster.pods[classes[0].pod].key},{number}", term, classes, running)
    for number, (constraint, classes) in with_checkpoints(enumerate(_spread_carriers(model))):
        matching = select(constraint.selector, partial(spread_matches, cluster, constraint, classes[0].pod))
        running = [i for i in matching if i not in class_of and not cluster.pods[i].terminating]
        incoming = [class_of[i] for i in matching if i in class_of]
        _spread(model, f"{cluster.pods[classes[0].pod].key},{number}", constraint, classes, running, incoming)


def _unevictable(model: Relaxation, running: list[int]) -> list[int]:
    """Return those of some running pods that no plan can evict."""
    return [i for i in running if i not in model.eviction_variables]


def _anti_affinity(
    model: Relaxation, label: str, term: AffinityTerm, classes: list[PendingClass], running: list[int]
) -> None:
    """Add the rows of one term: a domain takes at most one carrier, once its matching pods are evicted.

    `label` identifies the term in row names. `classes` are its carriers, and `running` are the running pods
    that it matches. For all pools together, and for each pool alone:

        domains:        placed            <= the number of domains whose matching pods can all be evicted
        vacantDomains:  placed − evicted  <= the number of domains that have no matching pod
    """
    ids = model.cluster.domains(term.topology_key).ids
    staying = _unevictable(model, running)
    feasible = np.any([cls.limit for cls in classes], axis=0)
    # The nodes whose domains can take a pod after evictions, and those whose domains can without any.
    usable = feasible & ~np.isin(ids, ids[model.initial_nodes[staying]])
    vacant = usable & ~np.isin(ids, ids[model.initial_nodes[running]])
    pools = np.unique(model.pools[feasible]).tolist()
    for name, selected_pools in (("all", pools), *((pool, [pool]) for pool in pools)):
        in_pools = np.isin(model.pools, selected_pools)
        placed = model.placed(classes, selected_pools)
        domains = set(ids[usable & in_pools].tolist())
        n_vacant = len(np.unique(ids[vacant & in_pools]))
        n_carriers = sum(len(cls.pods) for cls in classes)
        if n_vacant < n_carriers:  # otherwise every carrier has a vacant domain, and neither row can bind
            minus_evicted = model.negated_eviction_terms(
                i for i in running if ids[model.initial_nodes[i]] in domains
            )
            model.rows[f"domains[{label},pool={name}]"] = Row(placed, len(domains))
            model.rows[f"vacantDomains[{label},pool={name}]"] = Row(placed | minus_evicted, n_vacant)


def _spread(
    model: Relaxation,
    label: str,
    constraint: SpreadConstraint,
    carriers: list[PendingClass],
    running: list[int],
    incoming: list[PendingClass],
) -> None:
    """Add the rows of one constraint: a domain that receives a carrier ends within maxSkew of the minimum.

    `running` and `incoming` are the running pods and the pending classes that the selector matches.
    Victims count toward the minimum, because they may be evicted after the last binding.

    The minimum count over all domains starts at `low`, and grows by the variable `rise` to at most `high`.
    A domain's `lead` is its initial count minus `low`. The first row is for all domains together, and the
    others are for each domain:

        spread:   placed carriers                   <= Σ max_carriers
        minimum:  rise − placed matching pods       <= lead
        skew:     placed carriers − evicted − rise  <= max(maxSkew − lead, 0)

    The last limit is at least 0 because a domain may stay above maxSkew if it receives no carrier.
    """
    ids = model.cluster.domains(constraint.topology_key).ids
    counted = eligible_nodes(model.cluster, carriers[0].pod, constraint) & (ids >= 0)
    domains, skew = np.unique(ids[counted]), constraint.max_skew
    if not len(domains):
        return

    def by_domain(on_nodes: Ints) -> Ints:
        return np.bincount(ids[counted], on_nodes[counted]).astype(np.int64)[domains]

    def count(pods: Iterable[int]) -> Ints:
        return by_domain(np.bincount(model.initial_nodes[list(pods)], minlength=len(ids)))

    current = count(running)
    max_incoming = by_domain(np.sum([cls.limit for cls in incoming], axis=0))
    if len(domains) < (constraint.min_domains or 1):  # with too few domains, the minimum counts as 0
        low, high = 0, 0
    else:
        low, high = int(current.min()), int((current + max_incoming).min())
    # The most carriers that each domain can receive, with the highest minimum and all possible evictions.
    max_carriers = np.clip(high + skew - count(_unevictable(model, running)), 0, max_incoming)
    model.rows[f"spread[{label}]"] = Row(model.placed(carriers), int(max_carriers.sum()))
    if len(domains) > MAX_POOLS:  # the pools are too coarse to tell the domains apart
        return
    max_rise = high - low
    [rise] = model.add_variables(f"minimum[{label}]", max_total=max_rise, uppers=[max_rise])
    for domain, lead in zip(domains.tolist(), (current - low).tolist(), strict=True):
        inside = ids == domain
        touching = set(model.pools[inside].tolist())  # the pools with a node in the domain
        contained = touching - set(model.pools[~inside].tolist())  # those with no node outside it
        # Pools may span domains. To keep the rows valid, undercount the carriers, which they limit, and
        # overcount the matching pods, which raise the minimum.
        placed = model.placed(carriers, contained)
        minus_evicted = model.negated_eviction_terms(i for i in running if inside[model.initial_nodes[i]])
        model.rows[f"minimum[{label},domain={domain}]"] = Row(
            {rise: 1} | model.placed(incoming, touching, factor=-1), lead
        )
        model.rows[f"skew[{label},domain={domain}]"] = Row(
            {rise: -1} | placed | minus_evicted, max(skew - lead, 0)
        )
