"""Give early turns to *supporters*: the pending pods that the required affinity of a waiting pod needs.

A supporter may have a lower priority, and its guide may have evicted for it although it fits elsewhere. Left
to kube-scheduler, it would then bind in a domain in which it helps nobody.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.rules.affinity_groups import term_matcher
from ...outcomes.apply import fits
from .run import unit_key, units_by_priority

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

    from ...framework.index.cluster import Cluster
    from .run import SteeredRun


def follow_with_supporters(run: SteeredRun, pods: Sequence[int], earlier: Iterable[int] = ()) -> None:
    """Give pods their guide's nodes. Then place the supporters of those that wait, or of `earlier` pods."""
    cluster = run.state.cluster
    run.follow(units_by_priority(cluster, (pod for pod in pods if pod not in run.placed)))
    keys, dependants = _needed_topology_keys(cluster, (p for p in (*earlier, *pods) if p not in run.placed))
    unplaced = [pod for pod in run.guide.nodes if pod not in run.placed] if keys else []
    supporters = [pod for pod in unplaced if cluster.pods[pod].count_class in keys]
    if not supporters:
        return
    units = {unit_key(cluster, pod) for pod in (*supporters, *dependants)}
    turns = units_by_priority(cluster, (pod for pod in unplaced if unit_key(cluster, pod) in units))
    run.follow(turns)
    for pod in supporters:
        if pod not in run.placed:
            _bind_in_same_domains(run, pod, keys[cluster.pods[pod].count_class])
    run.follow(turns)


def _needed_topology_keys(cluster: Cluster, pods: Iterable[int]) -> tuple[dict[int, set[str]], list[int]]:
    """Return the topology keys by which some pods need each count class, and the pods that need any."""
    dependants = [pod for pod in pods if cluster.pods[pod].terms.required_affinity]
    keys: dict[int, set[str]] = defaultdict(set)
    for pod in {cluster.pods[pod].cls: pod for pod in dependants}.values():
        terms = cluster.pods[pod].terms.required_affinity
        if matcher := term_matcher(cluster, *terms):
            for count_class in matcher.weight_by_count_class:
                keys[count_class].update(term.topology_key for term in terms)
    return keys, dependants


def _bind_in_same_domains(run: SteeredRun, pod: int, keys: Collection[str]) -> None:
    """Bind a pod on a free node in the domains of its guide's node, if there is one."""
    cluster, node = run.state.cluster, run.guide.nodes[pod]
    same_domains = [ids == ids[node] for ids in (cluster.domains(key).ids for key in keys)]
    allowed = np.logical_and.reduce([framework_for(cluster, pod).static_mask(pod), *same_domains])
    for other in np.flatnonzero(allowed).tolist():
        if fits(cluster, run.state, pod, other):
            run.steer({pod: other})
            return
