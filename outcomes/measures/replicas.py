"""Find the workloads that the loss of one node or one zone would take down.

A *workload* is a Deployment, a StatefulSet or another controller that keeps a number of replicas. Members of
pod groups are excluded, since they are of no use without each other.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...framework.definitions.arrays import distinct
from ...framework.index.caches import Dependency, cached
from ...framework.rules.groups import groups
from ...models.kubernetes.node import ZONE
from ...models.lifecycle.owners import Owners, owner_key
from ...models.plan import ExposedWorkload, Exposure
from .soft_constraints import unmet_soft_constraints

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from numpy.typing import NDArray

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State

    NodeOfPod = NDArray[np.int32]


class Workloads(NamedTuple):
    """The workload and the controller of each pod, as numbers; -1 if it is no replica. Both are int64[P].

    They differ during a rollout, in which a Deployment has several ReplicaSets.
    """

    names: list[str]
    workload_of: Ints
    controller_of: Ints


@cached(Dependency.STRUCTURE, any_queue=True)
def workloads(cluster: Cluster) -> Workloads:
    """Number the workloads and the controllers. A terminating pod is no replica."""
    owners = Owners(cluster.snapshot)
    workload_numbers: dict[str, int] = {}
    by_controller: dict[tuple[str, str], tuple[int, int]] = {}
    by_references: dict[tuple[str, int], tuple[int, int]] = {}  # replicas often share that object
    numbers = []
    for info in cluster.pods:
        pod = info.pod
        references = info.namespace, id(pod.metadata.owner_references)
        if references not in by_references:
            if (key := owner_key(pod)) not in by_controller:
                by_controller[key] = -1, -1
                if name := owners.replicated_workload(pod):
                    workload = workload_numbers.setdefault(name, len(workload_numbers))
                    by_controller[key] = workload, len(by_controller)
            by_references[references] = by_controller[key]
        numbers.append((-1, -1) if info.terminating else by_references[references])
    table = np.array(numbers, dtype=np.int64).reshape(-1, 2)
    table[[pod for group in groups(cluster) for pod in group.members]] = -1
    return Workloads(list(workload_numbers), table[:, 0].copy(), table[:, 1].copy())


def exposure_of(cluster: Cluster, end: State, placed: Iterable[int], before: State | None = None) -> Exposure:
    """Return the workloads of some `placed` pods that end with several replicas, all on one node or zone.

    Zones count only if the cluster has several. With a state `before`, the workloads that were as exposed in
    it are omitted.
    """
    return exposure_on(cluster, end.node_of, placed, None if before is None else before.node_of)


def exposure_on(
    cluster: Cluster, node_of: NodeOfPod, placed: Iterable[int], before: NodeOfPod | None
) -> Exposure:
    """Return `exposure_of`, given the node of each pod in place of the states."""
    names, workload_of, _ = workloads(cluster)
    changed = distinct(workload_of[np.fromiter(placed, np.int64)])
    changed = changed[changed >= 0]
    counts, node, zone = _only_domains(cluster, node_of)
    is_exposed: Bools = (counts > 1) & ((node >= 0) | (zone >= 0))
    if before is not None:
        old_counts, old_node, old_zone = _only_domains(cluster, before)
        is_exposed &= (old_counts < 2) | ((node >= 0) & (old_node < 0)) | ((zone >= 0) & (old_zone < 0))
    exposed = (
        ExposedWorkload(
            workload=names[w],
            replicas=int(counts[w]),
            node=cluster.node_names[node[w]] if node[w] >= 0 else None,
            zone=cluster.domains(ZONE).values[zone[w]] if zone[w] >= 0 else None,
        )
        for w in changed[is_exposed[changed]].tolist()
    )
    return Exposure.of(exposed)


def has_visible_cost(cluster: Cluster, end: State, placed: Mapping[int, int]) -> bool:
    """Whether a report would show an exposed workload or an unmet soft constraint."""
    unmet = unmet_soft_constraints(cluster, end, placed)
    return bool(unmet.total or exposure_of(cluster, end, placed).workloads)


def shares_node_with_replica(cluster: Cluster, end: State, placed: Mapping[int, int]) -> bool:
    """Whether a placed pod has another replica of its workload on its node."""
    workload_of = workloads(cluster).workload_of
    return any(
        workload_of[pod] >= 0 and (workload_of[end.pods_on(node)] == workload_of[pod]).sum() > 1
        for pod, node in placed.items()
    )


def doubled_replicas(cluster: Cluster, state: State) -> int:
    """Count the replicas beyond the first of their workload on each node."""
    workload_of = workloads(cluster).workload_of
    replicas = np.flatnonzero((workload_of >= 0) & (state.node_of >= 0))
    return len(replicas) - len(distinct(workload_of[replicas] * cluster.n_nodes + state.node_of[replicas]))


def _only_domains(cluster: Cluster, node_of: NodeOfPod) -> tuple[Ints, Ints, Ints]:
    """Return each workload's replicas, and the node and the zone that have all of them, or -1."""
    names, workload_of, _ = workloads(cluster)
    replicas = np.flatnonzero((workload_of >= 0) & (node_of >= 0))
    owner, nodes = workload_of[replicas], node_of[replicas].astype(np.int64)

    def only_value(values: Ints) -> Ints:
        lowest, highest = np.full(len(names), np.iinfo(np.int64).max), np.full(len(names), -1)
        np.minimum.at(lowest, owner, values)
        np.maximum.at(highest, owner, values)
        return np.where(lowest == highest, highest, -1)

    zones = cluster.domains(ZONE)
    zone_ids = zones.ids[nodes].astype(np.int64) if zones.size > 1 else np.full(len(nodes), -1)
    return np.bincount(owner, minlength=len(names)), only_value(nodes), only_value(zone_ids)
