"""Required pod affinity in certificates.

A *carrier*, a pod that has the affinity and does not match it, needs a matching pod in its domain. If none
runs there, a pending one must be placed there. For each such domain, named by one of its nodes:

    affinity[POD,term=K,node=N]:  placed carriers − all carriers · placed matching pods <= 0

If the domains are single nodes and only one class matches, a node's knapsack enforces the rule exactly: it
offers the carriers only in *bundles* with one matching pod.

Pods that use one claim need its leader on their node (`cards`), in the row `affinity[POD,claim,node=N]`.
"""

from __future__ import annotations

from collections import defaultdict
from functools import cache, partial
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.definitions import names
from ...framework.rules.affinity import matches_all, required_affinity
from .knapsack import ConditionalLimits, Items

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from .model import NodeModel

_MAX_BUNDLE: Final = 16


class Affinity(NamedTuple):
    """One term of the classes `carriers`. `is_satisfied` marks the nodes on which they need no new match."""

    name: str
    carriers: list[int]
    matching: list[int]
    domain: Ints
    is_satisfied: Bools


def shares_domain(domain: Ints, nodes: Ints) -> Bools:
    """Return which nodes have the same `domain` as one of `nodes`, even if that is -1."""
    is_occupied = np.zeros(len(domain) + 1, dtype=np.bool_)
    is_occupied[domain[nodes]] = True
    return is_occupied[domain]


def affinities_of(model: NodeModel) -> Iterator[Affinity]:
    """Yield the required terms of all pending pods. A victim satisfies a term too: it may leave last."""
    cluster, carriers_by_terms = model.cluster, defaultdict(list)
    for cls, (pod, *_) in enumerate(model.classes):
        if (terms := required_affinity(cluster, pod)) and cluster.profile(pod).filters(
            names.INTER_POD_AFFINITY
        ):
            carriers_by_terms[terms, matches_all(cluster, terms, pod)].append(cls)
    domains_by = cache(lambda key: cluster.domains(key).ids.astype(np.int64))
    for (terms, can_be_first), carriers in carriers_by_terms.items():
        classes, running = model.select(
            terms[0].namespaces, terms[0].selector, partial(matches_all, cluster, terms)
        )
        for number, term in enumerate(terms):
            domain = domains_by(term.topology_key)
            is_satisfied = shares_domain(domain, model.initial_nodes[running]) | can_be_first
            name = f"{cluster.pods[model.classes[carriers[0]][0]].key},term={number}"
            yield Affinity(name, carriers, classes, domain, is_satisfied)
    nodes = np.arange(cluster.n_nodes)
    for cls, (pod, *_) in enumerate(model.classes):
        if pod in model.cards.followers:
            leader = model.cards.leader_of[pod]
            yield Affinity(
                f"{cluster.pods[pod].key},claim", [cls], [model.class_of[leader]], nodes, nodes < 0
            )


def bundled_affinities(model: NodeModel, affinities: Sequence[Affinity]) -> list[Affinity]:
    """Return affinities by node between two classes each, with no class in two of them."""
    chosen, used = [], set[int]()
    for each in affinities:
        classes = {*each.carriers, *each.matching}
        is_pair = len(each.carriers) == len(each.matching) == 1 and not each.is_satisfied.all()
        is_by_node = np.bincount(each.domain + 1)[1:].max(initial=0) == 1
        if (
            is_pair
            and is_by_node
            and model.sizes[each.carriers[0]] <= _MAX_BUNDLE
            and used.isdisjoint(classes)
        ):
            chosen.append(each)
            used |= classes
    return chosen


def with_bundles(
    items: Items, capacity: Ints, rules: Callable[[], ConditionalLimits], pairs: Sequence[tuple[int, int]]
) -> tuple[Items, Callable[[], ConditionalLimits], Ints]:
    """Replace the first item of each pair (carrier, match) by its bundles; drop the items without profit.

    Also return the old positions of each new item's carrier and match, which are equal for a single pod.
    """
    carriers, matches = map(list, zip(*pairs, strict=True))
    singles = np.delete(np.arange(len(items.profit)), carriers)
    # Each new item is `count` copies of the item `first`, plus `extra` copies of the item `second`.
    bundles = [(c, count, m, 1) for c, m in pairs for count in range(1, items.copies[c] + 1)]
    first, count, second, extra = np.array([*((j, 1, j, 0) for j in singles.tolist()), *bundles]).T

    def combined(table: Ints) -> Ints:
        return np.asarray((table[first].T * count + table[second].T * extra).T)

    profit, demand = combined(items.profit), combined(items.demand)
    useful = (profit > 0) & (demand <= capacity).all(axis=1)

    def combined_rules() -> ConditionalLimits:
        """Add two rules for each pair: at most one bundle, and no more matching pods than there are."""
        old = rules()
        counts = np.hstack((first[:, None] == carriers, second[:, None] == matches))
        return ConditionalLimits(
            np.hstack((combined(old.counts), counts))[useful],
            np.hstack((combined(old.carries), counts))[useful],
            np.concatenate((old.spare, np.ones(len(pairs), np.int64), items.copies[matches])),
        )

    new_items = Items(profit[useful], demand[useful], np.where(extra, 1, items.copies[first])[useful])
    return new_items, combined_rules, np.array([first[useful], second[useful]])
