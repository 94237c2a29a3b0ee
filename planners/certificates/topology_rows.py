"""Rows for self-anti-affinity and topology spread: conditions that hold at the end of every valid order."""

from __future__ import annotations

from collections import defaultdict
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from ...framework.definitions import names
from ...framework.rules.affinity import matches_incoming, required_anti_affinity
from ...framework.rules.spread import (
    SpreadConstraint,
    eligible_nodes,
    group_key,
    hard_constraints,
    spread_matches,
)
from .program import Row
from .relaxation import MAX_POOLS, PendingClass, Relaxation

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable

    from ...framework.definitions.arrays import Ints
    from ...framework.index.affinity import AffinityTerm
    from ...models.kubernetes.label_selectors import CompiledSelector


def add_topology_rows(model: Relaxation) -> None:
    """Add the rows of all constraints that match the pods that carry them."""
    cluster = model.cluster
    terms: dict[AffinityTerm, list[PendingClass]] = defaultdict(list)
    spreads: dict[Hashable, tuple[SpreadConstraint, list[PendingClass]]] = {}
    for kind in model.kinds:
        pod, filters = kind.pod, cluster.profile(kind.pod).filters
        for term in required_anti_affinity(cluster, pod) if filters(names.INTER_POD_AFFINITY) else ():
            if cluster.domains(term.topology_key).present[kind.limit > 0].all() and matches_incoming(
                cluster, term, pod
            ):
                terms[term].append(kind)
        for each in hard_constraints(cluster, pod) if filters(names.POD_TOPOLOGY_SPREAD) else ():
            usable = (kind.limit > 0) & cluster.domains(each.topology_key).present
            if eligible_nodes(cluster, pod, each)[usable].all() and spread_matches(cluster, each, pod, pod):
                spreads.setdefault(group_key(cluster, pod, each), (each, []))[1].append(kind)
    by_labels = defaultdict(list)
    kind_of = {kind.pod: kind for kind in model.kinds}
    for i in (*cluster.bound, *kind_of):
        by_labels[cluster.pods[i].label_cls].append(i)

    def select(selector: CompiledSelector | None, matches: Callable[[int], bool]) -> list[int]:
        labels = (
            list(by_labels)
            if selector is None
            else np.flatnonzero(cluster.units.label_mask(None, selector)).tolist()
        )
        return [i for k in labels for i in by_labels.get(k, ()) if matches(i)]

    for number, (term, kinds) in enumerate(terms.items()):
        running = [
            i for i in select(term.selector, partial(matches_incoming, cluster, term)) if i not in kind_of
        ]
        _anti_affinity(model, f"{cluster.pods[kinds[0].pod].key},{number}", term, kinds, running)
    for number, (each, kinds) in enumerate(spreads.values()):
        matching = select(each.selector, partial(spread_matches, cluster, each, kinds[0].pod))
        running = [i for i in matching if i not in kind_of and not cluster.pods[i].terminating]
        incoming = [kind_of[i] for i in matching if i in kind_of]
        _spread(model, f"{cluster.pods[kinds[0].pod].key},{number}", each, kinds, running, incoming)


def _anti_affinity(
    model: Relaxation, label: str, term: AffinityTerm, kinds: list[PendingClass], running: list[int]
) -> None:
    """A domain takes one pod, and only after its matching pods are evicted."""
    ids = model.cluster.domains(term.topology_key).ids
    fixed = [i for i in running if i not in model.evicted]
    reached = np.any([kind.limit for kind in kinds], axis=0)
    usable = reached & ~np.isin(ids, ids[model.initial_nodes[fixed]])
    vacant = usable & ~np.isin(ids, ids[model.initial_nodes[running]])
    pools = np.unique(model.pools[reached]).tolist()
    for name, selected_pools in (("all", pools), *((pool, [pool]) for pool in pools)):
        in_pools, placed = np.isin(model.pools, selected_pools), model.placed(kinds, selected_pools)
        domains, empty = set(ids[usable & in_pools].tolist()), len(np.unique(ids[vacant & in_pools]))
        if empty < sum(len(kind.pods) for kind in kinds):
            evictions = model.evictions_of(i for i in running if ids[model.initial_nodes[i]] in domains)
            model.rows[f"domains[{label},pool={name}]"] = Row(placed, len(domains))
            model.rows[f"vacantDomains[{label},pool={name}]"] = Row(placed | evictions, empty)


def _spread(
    model: Relaxation,
    label: str,
    constraint: SpreadConstraint,
    carriers: list[PendingClass],
    running: list[int],
    incoming: list[PendingClass],
) -> None:
    """A domain that receives a carrier ends at most maxSkew above the minimum, in which victims count."""
    ids = model.cluster.domains(constraint.topology_key).ids
    counted = eligible_nodes(model.cluster, carriers[0].pod, constraint) & (ids >= 0)
    domains, skew = np.unique(ids[counted]), constraint.max_skew
    if not len(domains):
        return

    def by_domain(on_nodes: Ints) -> Ints:
        return np.bincount(ids[counted], on_nodes[counted]).astype(np.int64)[domains]

    def count(pods: Iterable[int]) -> Ints:
        return by_domain(np.bincount(model.initial_nodes[list(pods)], minlength=len(ids)))

    current, reachable = count(running), by_domain(np.sum([kind.limit for kind in incoming], axis=0))
    too_few = len(domains) < (constraint.min_domains or 1)
    low, high = (0, 0) if too_few else (int(current.min()), int((current + reachable).min()))
    space = np.clip(high + skew - count(i for i in running if i not in model.evicted), 0, reachable)
    model.rows[f"spread[{label}]"] = Row(model.placed(carriers), int(space.sum()))
    if len(domains) > MAX_POOLS:
        return
    [rise] = model.block(f"minimum[{label}]", high - low, [high - low])
    for domain, lead in zip(domains.tolist(), (current - low).tolist(), strict=True):
        inside = ids == domain
        touching = set(model.pools[inside].tolist())
        placed = model.placed(carriers, touching - set(model.pools[~inside].tolist()))
        evictions = model.evictions_of(i for i in running if inside[model.initial_nodes[i]])
        model.rows[f"minimum[{label},domain={domain}]"] = Row(
            {rise: 1} | model.placed(incoming, touching, -1), lead
        )
        model.rows[f"skew[{label},domain={domain}]"] = Row(
            {rise: -1} | placed | evictions, max(skew - lead, 0)
        )
