"""The measures of `--prefer` on a final state, matching the model in `encoders.preferences`.

Each measure takes the final state `end`, and `placed`, which maps each newly scheduled pod to its node.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, Literal

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.index.caches import Dependency, cached
from ...framework.index.cluster import Cluster
from ...framework.rules.affinity import incoming_term_matches, preferred_affinity, preferred_anti_affinity
from ...framework.rules.affinity_groups import term_matcher
from ...framework.rules.spread import SpreadConstraint, soft_constraints
from ...framework.state.state import State
from ...models.kubernetes.annotations import MIRROR
from ...models.kubernetes.workload_kinds import KindTable
from ...models.lifecycle.daemons import keeps_node_in_use
from .skew import excess

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.affinity import AffinityTerm

PreferenceValue = Callable[[Cluster, State, Mapping[int, int]], int]


def nodes_in_use(cluster: Cluster, end: State, placed: Mapping[int, int]) -> int:
    """Nodes that are not empty in the end state."""
    return int(occupied_nodes(cluster, end, np.flatnonzero(end.node_of >= 0)).sum())


def occupied_nodes(cluster: Cluster, state: State, pods: Sequence[int] | Ints) -> Bools:
    """Return the nodes that some placed pods keep in use; bool[N]."""
    indices = np.array(pods, dtype=np.int64)
    return (
        np.bincount(state.node_of[indices[occupying_pods(cluster)[indices]]], minlength=cluster.n_nodes) > 0
    )


@cached(Dependency.INPUT, any_queue=True)
def occupying_pods(cluster: Cluster) -> Bools:
    """Return the pods that keep their node in use; bool[P]. A newly scheduled pod always does."""
    return np.fromiter(map(occupancy_test(cluster), range(len(cluster.pods))), np.bool_, len(cluster.pods))


def occupancy_test(cluster: Cluster) -> Callable[[int], bool]:
    """Return a function that gives one entry of `occupying_pods`."""
    kinds = KindTable(cluster.snapshot.custom_resources)
    by_kind: dict[object, bool] = {}

    def is_occupying(i: int) -> bool:
        if (info := cluster.pods[i]).initial_node < 0:
            return True
        metadata = info.pod.metadata
        owner = metadata.controller
        key = owner and (owner.api_version, owner.kind), MIRROR in metadata.annotations, info.terminating
        if key not in by_kind:
            by_kind[key] = keeps_node_in_use(info.pod, kinds)
        return by_kind[key]

    return is_occupying


def squared_load(cluster: Cluster, end: State, placed: Mapping[int, int]) -> int:
    """Sum over nodes of the squared number of pods in the end state."""
    return sum(int(k) ** 2 for k in _pods_by_node(cluster, end))


def _pods_by_node(cluster: Cluster, end: State) -> np.ndarray[tuple[int], np.dtype[np.intp]]:
    return np.bincount(end.node_of[end.node_of >= 0], minlength=cluster.n_nodes)


def soft_points(cluster: Cluster, end: State, placed: Mapping[int, int]) -> int:
    """Sum the soft-constraint scores of newly scheduled pods in the final state (``--prefer scores``).

    Each criterion yields 0 to 100 points, times the weight that the pod's profile gives the plugin:

    - NodeAffinity: the weights of the preferred terms that the node matches;
    - ImageLocality: kube-scheduler's own score of the node;
    - TaintToleration: minus 100 for each PreferNoSchedule taint that is not tolerated;
    - InterPodAffinity: the weight of each preferred term that another pod in the domain matches, minus that
      of each preferred anti-affinity term that one matches;
    - PodTopologySpread: minus 100 for each pod beyond the maxSkew of a ScheduleAnyway constraint, in domains
      that received a new pod with that constraint (`skew.excess`).

    The result does not depend on the order in which the pods were placed.
    """
    total = 0
    n_matching: dict[tuple[AffinityTerm, int], int] = {}  # by (term, domain)
    for i, node in placed.items():
        total += int(static_points(cluster, i)[node])
        weight = plugin_weight(cluster, i, names.INTER_POD_AFFINITY)
        for term, sign in preferred_terms(cluster, i):
            domain = int(cluster.domains(term.topology_key).ids[node])
            if domain < 0 or not weight:
                continue
            if (term, domain) not in n_matching:
                n_matching[term, domain] = _matching_in(cluster, end, term, domain)
            n_other_matches = n_matching[term, domain] - int(incoming_term_matches(cluster, term, i))
            if n_other_matches > 0:
                total += weight * sign * term.weight
    for weight, pods in _by_weight(cluster, placed, names.POD_TOPOLOGY_SPREAD).items():
        if weight:
            total -= 100 * weight * excess(cluster, end, pods, soft_spread_constraints)
    return total


def max_points(cluster: Cluster) -> int:
    """Return an upper bound of `soft_points`: each queued pod on its best node, all preferences met."""
    total = 0
    for i in cluster.pending:
        total += max(0, int(static_points(cluster, i).max(initial=0)))
        weight = plugin_weight(cluster, i, names.INTER_POD_AFFINITY)
        total += weight * sum(term.weight for term, sign in preferred_terms(cluster, i) if sign > 0)
    return total


@cached(Dependency.STRUCTURE, key=lambda cluster, i: cluster.pods[i].cls_ignoring_claims)
def static_points(cluster: Cluster, i: int) -> Ints:
    """Return pod i's points on each node from the criteria that ignore other pods; int64[N], shared."""
    framework = framework_for(cluster, i)
    all_nodes = np.arange(cluster.n_nodes, dtype=np.int64)
    points = np.zeros(cluster.n_nodes, dtype=np.int64)
    for name, factor in _STATIC_POINTS.items():
        weight = plugin_weight(cluster, i, name)
        if weight:
            points += factor * weight * framework.raw_score(name, i, all_nodes)
    return points


def plugin_weight(cluster: Cluster, i: int, plugin: str) -> int:
    """Return the weight of a score plugin in the pod's profile, 0 if it does not score."""
    return cluster.profile(i).weights.get(plugin, 0)


def preferred_terms(cluster: Cluster, i: int) -> Iterator[tuple[AffinityTerm, int]]:
    """Yield the pod's preferred terms with a sign: 1 for affinity, -1 for anti-affinity."""
    for term in preferred_affinity(cluster, i):
        yield term, 1
    for term in preferred_anti_affinity(cluster, i):
        yield term, -1


def soft_spread_constraints(cluster: Cluster, i: int) -> tuple[SpreadConstraint, ...]:
    """Return the constraints of pod i that are declared soft; fallbacks have their own tier."""
    return tuple(c for c in soft_constraints(cluster, i) if not c.fallen_back)


def _by_weight(cluster: Cluster, placed: Mapping[int, int], plugin: str) -> dict[int, dict[int, int]]:
    """Split `placed` by the weight that each pod's profile gives a plugin."""
    grouped: dict[int, dict[int, int]] = {}
    for i, node in placed.items():
        grouped.setdefault(plugin_weight(cluster, i, plugin), {})[i] = node
    return grouped


def _matching_in(cluster: Cluster, end: State, term: AffinityTerm, domain: int) -> int:
    """Count the pods in a domain that match a term."""
    matcher = term_matcher(cluster, term)
    return 0 if matcher is None else int(end.tally(matcher, cluster.domains(term.topology_key).bins)[domain])


# Points for one unit of a plugin's raw score.
_STATIC_POINTS: Mapping[str, int] = MappingProxyType(
    {names.NODE_AFFINITY: 1, names.IMAGE_LOCALITY: 1, names.TAINT_TOLERATION: -100}
)

# Preference -> (sense, value of an end state given the pods that the round placed).
PREFERENCE_VALUES: Mapping[str, tuple[Literal["max", "min"], PreferenceValue]] = MappingProxyType(
    {"scores": ("max", soft_points), "pack": ("min", nodes_in_use), "spread": ("min", squared_load)}
)
