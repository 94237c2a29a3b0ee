"""Add anti-affinity and topology spread to the relaxation of certificate versions 1 and 2.

The rows hold for the final placement, whatever the order of bindings. A *carrier* is a pending pod that has
the constraint in its spec.
"""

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
    """Add rows for each constraint whose selector matches its own carriers."""
    cluster = model.cluster
    # Group the classes by the anti-affinity terms and spread constraints that they carry.
    terms: dict[AffinityTerm, list[PendingClass]] = defaultdict(list)
    spreads: dict[Hashable, tuple[SpreadConstraint, list[PendingClass]]] = {}
    for cls in model.classes:
        pod, filters = cls.pod, cluster.profile(cls.pod).filters
        if filters(names.INTER_POD_AFFINITY):
            for term in required_anti_affinity(cluster, pod):
                if cluster.domains(term.topology_key).present[cls.limit > 0].all() and matches_incoming(
                    cluster, term, pod
                ):
                    terms[term].append(cls)
        if filters(names.POD_TOPOLOGY_SPREAD):
            for constraint in hard_constraints(cluster, pod):
                usable = (cls.limit > 0) & cluster.domains(constraint.topology_key).present
                if eligible_nodes(cluster, pod, constraint)[usable].all() and spread_matches(
                    cluster, constraint, pod, pod
                ):
                    spreads.setdefault(group_key(cluster, pod, constraint), (constraint, []))[1].append(cls)
    # Index the running pods and one pod of each class by their labels, to evaluate selectors quickly.
    by_labels = defaultdict(list)
    class_of = {cls.pod: cls for cls in model.classes}
    for i in (*cluster.bound, *class_of):
        by_labels[cluster.pods[i].label_cls].append(i)

    def select(selector: CompiledSelector | None, matches: Callable[[int], bool]) -> list[int]:
        labels = (
            list(by_labels)
            if selector is None
            else np.flatnonzero(cluster.units.label_mask(None, selector)).tolist()
        )
        return [i for k in labels for i in by_labels.get(k, ()) if matches(i)]

    for number, (term, classes) in enumerate(terms.items()):
        running = [
            i for i in select(term.selector, partial(matches_incoming, cluster, term)) if i not in class_of
        ]
        _anti_affinity(model, f"{cluster.pods[classes[0].pod].key},{number}", term, classes, running)
    for number, (constraint, classes) in enumerate(spreads.values()):
        matching = select(constraint.selector, partial(spread_matches, cluster, constraint, classes[0].pod))
        running = [i for i in matching if i not in class_of and not cluster.pods[i].terminating]
        incoming = [class_of[i] for i in matching if i in class_of]
        _spread(model, f"{cluster.pods[classes[0].pod].key},{number}", constraint, classes, running, incoming)


def _anti_affinity(
    model: Relaxation, label: str, term: AffinityTerm, classes: list[PendingClass], running: list[int]
) -> None:
    """Add the rows of one term: a domain takes at most one pod, once its matching pods are evicted."""
    ids = model.cluster.domains(term.topology_key).ids
    fixed = [i for i in running if i not in model.evicted]
    reached = np.any([cls.limit for cls in classes], axis=0)
    usable = reached & ~np.isin(ids, ids[model.initial_nodes[fixed]])
    vacant = usable & ~np.isin(ids, ids[model.initial_nodes[running]])
    pools = np.unique(model.pools[reached]).tolist()
    for name, selected_pools in (("all", pools), *((pool, [pool]) for pool in pools)):
        in_pools, placed = np.isin(model.pools, selected_pools), model.placed(classes, selected_pools)
        domains, empty = set(ids[usable & in_pools].tolist()), len(np.unique(ids[vacant & in_pools]))
        if empty < sum(len(cls.pods) for cls in classes):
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
    """Add the rows of one constraint: a domain that receives a carrier ends within maxSkew of the minimum.

    Victims count toward the minimum, because they may be evicted after the last binding.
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

    current, reachable = count(running), by_domain(np.sum([cls.limit for cls in incoming], axis=0))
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
