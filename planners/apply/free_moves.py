"""Find the workloads whose recreated pods need no *steering*, so that kube-scheduler may choose their nodes.

Steering forces a recreated pod onto its planned node, which takes time and permissions. It can be skipped for
a workload if the rest of the plan remains feasible whichever nodes kube-scheduler chooses.

A `MoveCluster` is the indexed cluster with a pending replacement for each moved pod. Its
`original_by_replacement` maps the index of each replacement to that of the evicted pod.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.state.moves import Bind
from ...framework.state.state import State
from ...models.lifecycle.node_factory import CORDON_TAINT
from ...models.node_matching import tolerates
from .dependencies import counted_classes, has_ordering_rules, matched_classes

if TYPE_CHECKING:
    from collections.abc import Collection, Container, Iterable, Mapping, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...outcomes.moves.moving import MoveCluster


def tolerates_cordons(cluster: Cluster, i: int) -> bool:
    """Whether kube-scheduler may bind a pod to a cordoned node."""
    gates = cluster.snapshot.feature_gates
    return any(tolerates(item, CORDON_TAINT, gates) for item in cluster.pods[i].pod.spec.tolerations)


def unsteered_workloads(
    move_cluster: MoveCluster,
    changes: Iterable[object],
    emptied: Collection[str],
    workloads: Mapping[int, str],
) -> dict[str, tuple[str, ...]]:
    """Map each workload that needs no steering to some nodes, one of which always has room for its pods.

    The test is sufficient, not necessary, and applies only if all moves leave nodes that stay cordoned. A
    workload qualifies if:

    - its moved pods are equivalent, and interact with other moved pods only through capacity;
    - the moved pods are too few to fill all target nodes that accept it;
    - it cannot take the capacity that a steered pod needs.

    `changes` are the plan's steps, and `workloads` has the workload of each pod that they bind.
    """
    cluster = move_cluster.cluster
    target = {change.pod: change.node for change in changes if isinstance(change, Bind)}
    cordoned = {cluster.node_index[name] for name in emptied}
    all_leave_cordoned_nodes = all(
        i in move_cluster.original_by_replacement
        and cluster.pods[move_cluster.original_by_replacement[i]].initial_node in cordoned
        for i in target
    )
    if not target or move_cluster.rules.nominees or not all_leave_cordoned_nodes:
        return {}
    state = State.initial(cluster)
    nodes = np.unique(list(target.values()))
    # `free` has a row for each resource, then one for pod slots, and a column for each target node.
    free = np.vstack((cluster.allocatable - state.requested, cluster.allowed_pods - state.pod_count))
    free = free[:, nodes]
    sizes = np.column_stack((cluster.usage[list(target)], np.ones(len(target), dtype=np.int64)))
    size = dict(zip(target, sizes, strict=True))
    max_size = sizes.max(axis=0)  # for each resource, the largest request of any moved pod
    pods: dict[str, list[int]] = defaultdict(list)
    for i in target:
        pods[workloads[i]].append(i)
    # One pod stands for all pods that differ only in their claims.
    constrained: set[int] = set()
    for i in {cluster.pods[i].cls_ignoring_claims: i for i in target}.values():
        constrained |= counted_classes(cluster, i)
        constrained |= matched_classes(cluster, cluster.pods[i].terms.required_anti_affinity)
    unsteered: dict[str, tuple[str, ...]] = {}
    reachable: dict[str, Bools] = {}  # the target nodes that an unsteered workload's pods might choose
    for workload, members in pods.items():
        i = members[0]
        if len({cluster.pods[k].cls for k in members}) > 1 or not _is_independent(
            move_cluster, i, constrained
        ):
            continue
        framework = framework_for(cluster, i)
        to_fill = _pods_to_fill(free, size[i], max_size)
        if to_fill.sum() >= len(target):  # otherwise the filters need not run
            to_fill = np.where(np.isin(nodes, framework.bindable(state, i), kind="table"), to_fill, 0)
        if to_fill.sum() >= len(target):  # the other moved pods are too few to fill all its nodes
            roomiest = _roomiest_columns(to_fill, n_moved=len(target))
            unsteered[workload] = tuple(sorted(cluster.node_names[nodes[k]] for k in roomiest))
            reachable[workload] = framework.static_mask(i)[nodes]
    column = {node: k for k, node in enumerate(nodes.tolist())}
    bindings = {
        workload: [(column[target[i]], size[i]) for i in members] for workload, members in pods.items()
    }
    harmless = _harmless_workloads(free, bindings, reachable)
    return {workload: unsteered[workload] for workload in sorted(harmless)}


def _pods_to_fill(free: Ints, size: Ints, max_size: Ints) -> Ints:
    """Return, for each node, how many other pods must arrive before a pod of `size` may no longer fit.

    No arrival is larger than `max_size`. With 10 CPUs free, a size of 3 and a `max_size` of 4, the result is
    2: the pod fits after one arrival, but perhaps not after two. `free` is by resource and node.
    """
    requested = size > 0
    spare = free[requested] - size[requested, None]
    return np.asarray(np.maximum((spare // max_size[requested, None] + 1).min(axis=0), 0))


def _roomiest_columns(to_fill: Ints, n_moved: int) -> Ints:
    """Return a few nodes that the moved pods cannot all fill. The script checks that one still has room.

    If possible, they have room for twice the moved pods, as a margin for changes since the snapshot.
    `to_fill` is the result of `_pods_to_fill`, and the nodes are returned as indices into it.
    """
    by_room = np.argsort(-to_fill, kind="stable")[: np.count_nonzero(to_fill)]
    n_needed = np.searchsorted(np.cumsum(to_fill[by_room]), 2 * n_moved) + 1
    return by_room[:n_needed]


def _harmless_workloads(
    free: Ints, bindings: Mapping[str, Sequence[tuple[int, Ints]]], reachable: Mapping[str, Bools]
) -> set[str]:
    """Return the workloads of `reachable` that cannot take the capacity that a steered pod needs.

    `free` is by resource and node. `bindings` has each workload's planned pods, as the node's column in
    `free` and the pod's size. `reachable` has the nodes that each candidate workload might choose, as a mask.

    In the worst case, all pods of an unsteered workload choose the same reachable node. A workload that could
    then harm a steered pod is steered too. Its pods now need their planned capacity in turn, so the test
    repeats until nothing changes.
    """
    unsteered = set(reachable)
    steered_usage, worst_case_usage = np.zeros_like(free), np.zeros_like(free)

    def worst_case(workload: str) -> Ints:
        _, size = bindings[workload][0]  # its pods are equivalent
        return np.outer(size * len(bindings[workload]), reachable[workload])

    for workload in unsteered:
        worst_case_usage += worst_case(workload)
    newly_steered = bindings.keys() - unsteered
    while unsteered:
        for column, size in (pod for workload in newly_steered for pod in bindings[workload]):
            steered_usage[:, column] += size
        contested = ((steered_usage > 0) & (steered_usage + worst_case_usage > free)).any(axis=0)
        newly_steered = {workload for workload in unsteered if (reachable[workload] & contested).any()}
        if not newly_steered:
            break
        unsteered -= newly_steered
        for workload in newly_steered:
            worst_case_usage -= worst_case(workload)
    return unsteered


def _is_independent(move_cluster: MoveCluster, i: int, constrained: Container[int]) -> bool:
    """Whether pod i interacts with the other moved pods only by competing for capacity.

    `constrained` has the count classes that the affinity, anti-affinity or spread of a moved pod selects.
    """
    cluster = move_cluster.cluster
    info = cluster.pods[i]
    spec = info.pod.spec
    return not (
        info.ports
        or spec.resource_claims
        or i in move_cluster.rules.cohort
        or any(volume.persistent_volume_claim or volume.ephemeral for volume in spec.volumes)
        or tolerates_cordons(cluster, i)
        or has_ordering_rules(cluster, i)
        or info.count_class in constrained
        or info.terms.required_anti_affinity
    )
