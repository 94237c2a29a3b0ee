"""State the tiers that the array model lacks as terms, so that the search for preferences keeps them."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.definitions.arrays import distinct
from ...framework.rules.spread import count_matcher, eligible_nodes
from ...outcomes.measures.skew import running_constraints
from ..arrays.counters import NODE_KEY, Rule
from ..kernel.search_state import CHANGED_DOMAINS, MOVED_MEMORY, SQUARED_LOAD, TOTAL_SKEW
from .costs import live_pods
from .terms import PreferenceCounter

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...framework.definitions.arrays import Ints
    from .terms import PreferenceTerms


def keep_squared_load(terms: PreferenceTerms) -> None:
    """Keep the tier `spread`: the sum of the squared pod counts of the nodes."""
    pods = np.arange(len(terms.cluster.pods))
    terms.add_counter(PreferenceCounter(Rule.PAIRS, NODE_KEY, 0, SQUARED_LOAD, 1, pods, pods))


def keep_total_skew(terms: PreferenceTerms) -> None:
    """Keep the tier `skew`: the pods beyond the maxSkew of the running pods' constraints."""
    cluster = terms.cluster
    for pod, constraint in running_constraints(cluster):
        key = terms.key(constraint.topology_key, eligible_nodes(cluster, pod, constraint))
        rule = Rule.CEILING if terms.keys.sizes[key] < constraint.min_domains else Rule.SPREAD
        pods = live_pods(cluster, count_matcher(cluster, constraint))
        terms.add_counter(PreferenceCounter(rule, key, constraint.max_skew, TOTAL_SKEW, 1, pods, pods))


def keep_domains(terms: PreferenceTerms, label: str, pods: Ints, nodes: Ints) -> None:
    """Keep some pods in the domains of their nodes."""
    ids = terms.cluster.domains(label).ids
    for domain in distinct(ids[nodes]).tolist():
        terms.add_penalty(CHANGED_DOMAINS, ids != domain, 1, pods[ids[nodes] == domain])


def keep_moved_memory(terms: PreferenceTerms, replacement_by_pod: Mapping[int, int]) -> None:
    """Keep the tier `movedMemory`, to the KiB."""
    cluster = terms.cluster
    kibibytes = cluster.usage[list(replacement_by_pod), cluster.resource_index["memory"]] // 1024
    replacements, everywhere = np.array(list(replacement_by_pod.values())), np.ones(cluster.n_nodes, np.bool_)
    for amount in distinct(kibibytes).tolist():
        terms.add_penalty(MOVED_MEMORY, everywhere, min(amount, 2**31 - 1), replacements[kibibytes == amount])
