"""Group the running pods that a plan may evict or move into victim classes.

A *victim class* holds the running pods of one node whose eviction costs and frees the same. N is the number
of nodes.
"""

from __future__ import annotations

from collections import Counter
from functools import reduce
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..framework.rules.eviction_limits import never_evict_mask
from ..framework.rules.eviction_units import eviction_units, preemptor_nodes
from ..framework.rules.preemptor_priority import min_preemptor_priority
from ..framework.rules.queue_preemption import pods_with_queue_class, queue_class_of
from ..framework.rules.rights import is_held
from ..framework.state.nominations import pod_priorities
from ..models.kubernetes.queueing import UNQUEUED
from ..outcomes.default_limits import default_limits, has_default_limits
from ..outcomes.measures.preferences import occupancy_test
from ..outcomes.rights.obstacles import never_needed_mask
from ..runtime.checkpoints import checkpoint, with_checkpoints
from .problem import VictimClass

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Hashable, Iterable

    from ..framework.definitions.arrays import Bools, Ints
    from ..framework.index.cluster import Cluster
    from ..framework.state.state import State
    from ..runtime.progress import ProgressListener
    from .mobility import Mobility

# The number of victim classes between two progress reports.
_CLASSES_PER_REPORT: Final = 256


class _PreemptorReach(NamedTuple):
    """The running pods that the pending pods could preempt, in terms of priorities and queue classes.

    A running pod with a *queue class* may be preempted only from the job queues that list this class.
    """

    evicts_below: Ints  # int64[N]: each node's preemptors may evict pods below this priority
    queue_limited: Bools  # bool[N]: the nodes with a preemptor whose job queue lowers `evicts_below`
    queue_classes: set[str]  # the queue classes that some pending pod may preempt


def preemptible_classes(
    cluster: Cluster,
    state: State,
    preemptors: Iterable[tuple[int, Bools]],
    listener: ProgressListener,
    cost_key: Callable[[int], Hashable],
) -> tuple[VictimClass, ...]:
    """Return the running pods that a preemptor could evict, grouped by cost and freed resources.

    `preemptors` has a pod of each pending class, with the nodes that pass its static filters. `cost_key`
    differs for pods that a custom tier may distinguish.
    """
    victims = _preemptible_pods(cluster, state, _preemptor_reach(cluster, preemptors))
    claims, is_occupying = _reserved_claims(state), occupancy_test(cluster)

    limits = default_limits(cluster)

    def charged_pdbs(i: int) -> tuple[int, ...]:
        return () if cluster.pods[i].terminating else tuple(limits.violable_budgets(i))

    def caps_of(i: int) -> tuple[int, ...]:
        return tuple(limits.caps_of(i))

    unit_of = {i: unit.index for unit in eviction_units(cluster) for i in unit.evicted_together}.get

    def traits(i: int) -> Hashable:
        return (
            unit_of(i),
            charged_pdbs(i),
            caps_of(i),
            is_occupying(i),
            min_preemptor_priority(cluster, i),
            claims.get(i, ()),
            cost_key(i),
        )

    # `cls` covers a pod's priority, usage and guard. Most victims are the only one of theirs on their node.
    keys = list(zip([cluster.pods[i].cls for i in victims], state.node_of[victims].tolist(), strict=True))
    n_pods = Counter(keys)
    members: dict[Hashable, list[int]] = {}
    for i, key in with_checkpoints(zip(victims, keys, strict=True), 1):
        members.setdefault(i if n_pods[key] == 1 else (key, traits(i)), []).append(i)
    return _victim_classes(cluster, state, members.values(), charged_pdbs, caps_of, unit_of, listener)


def moving_classes(
    cluster: Cluster,
    state: State,
    mobility: Mobility,
    class_key: Callable[[int], Hashable],
    listener: ProgressListener,
) -> tuple[VictimClass, ...]:
    """Return the movable pods, grouped by the resources they free and their replacement's class."""
    claims, node_of, pdbs = _reserved_claims(state), state.node_of.tolist(), mobility.pdbs_by_pod
    members: dict[Hashable, list[int]] = {}
    for i, replacement in mobility.replacement_by_pod.items():
        info = cluster.pods[i]
        key = node_of[i], pdbs[i], class_key(replacement), info.count_class, info.usage, claims.get(i, ())
        members.setdefault((key, i in mobility.only_replicas), []).append(i)
    classes = members.values()
    return _victim_classes(cluster, state, classes, pdbs.__getitem__, lambda _: (), lambda _: None, listener)


def _preemptor_reach(cluster: Cluster, preemptors: Iterable[tuple[int, Bools]]) -> _PreemptorReach:
    masks_by_priority: dict[int, dict[int, Bools]] = {}  # classes share their masks
    queue_classes: set[str] = set()
    queue_limited = np.zeros(cluster.n_nodes, dtype=np.bool_)
    for i, mask in preemptors:
        info = cluster.pods[i]
        queueing = (info.has_rare_fields and info.pod.spec.queueing) or UNQUEUED
        if queueing.preempts and mask.any():
            queue_classes.update(queueing.preempts)
        if info.preempts:
            priority = min(info.priority, queueing.evicts_below)
            masks_by_priority.setdefault(priority, {})[id(mask)] = mask
            if priority < info.priority:
                queue_limited |= mask
    evicts_below = np.full(cluster.n_nodes, np.iinfo(np.int64).min, dtype=np.int64)
    for priority, masks in masks_by_priority.items():
        nodes = reduce(np.logical_or, masks.values())
        evicts_below[nodes] = np.maximum(evicts_below[nodes], priority)
    return _PreemptorReach(evicts_below, queue_limited, queue_classes)


def _preemptible_pods(cluster: Cluster, state: State, reach: _PreemptorReach) -> list[int]:
    """Return the running pods that a preemptor could evict, in input order.

    Pods that an eviction limit protects are excluded. A group that is evicted as a whole is included only
    if every member has a possible preemptor.
    """
    node_of, priorities = state.node_of, pod_priorities(cluster)
    is_running = node_of >= 0
    is_evictable = np.zeros(len(node_of), dtype=np.bool_)
    is_evictable[is_running] = priorities[is_running] < reach.evicts_below[node_of[is_running]]
    for i in np.flatnonzero(state.terminating).tolist():
        # A job queue limits only whom its pods evict, not which terminating pods they wait for. So
        # `evicts_below` may be too low for a terminating pod, which stays a candidate to be safe.
        is_within_reach = min_preemptor_priority(cluster, i) <= reach.evicts_below[node_of[i]]
        is_evictable[i] = is_within_reach or reach.queue_limited[node_of[i]]
    for i in pods_with_queue_class(cluster):
        is_evictable[i] = is_running[i] and queue_class_of(cluster, i) in reach.queue_classes
    for unit in eviction_units(cluster):
        if ordinary := [i for i in unit.evicted_together if not queue_class_of(cluster, i)]:
            evicts_below = reach.evicts_below[list(preemptor_nodes(cluster, ordinary[0]))].max()
            is_evictable[ordinary] = priorities[ordinary] < evicts_below
    if (protected := never_evict_mask(cluster)) is not None:
        is_evictable &= ~protected
    if has_default_limits(cluster):
        candidates = np.flatnonzero(is_evictable).tolist()
        is_evictable[list(filter(default_limits(cluster).forbids, with_checkpoints(candidates, 1)))] = False
    if is_held(cluster):
        is_evictable &= ~never_needed_mask(cluster)
    for unit in eviction_units(cluster):
        pods = list(unit.evicted_together)
        is_evictable[pods] = is_evictable[pods].all()
    victims: list[int] = np.flatnonzero(is_evictable).tolist()
    return victims


def _victim_classes(
    cluster: Cluster,
    state: State,
    members: Collection[list[int]],
    pdbs_of: Callable[[int], tuple[int, ...]],
    caps_of: Callable[[int], tuple[int, ...]],
    unit_of: Callable[[int], int | None],
    listener: ProgressListener,
) -> tuple[VictimClass, ...]:
    """Build a class from each list of equivalent pods, with the most recently started pod first."""
    infos, node_of = cluster.pods, state.node_of.tolist()
    usage_rows: dict[int, Ints] = {}  # replicas share their usage in memory
    classes = []
    for index, pods in enumerate(members):
        if index % _CLASSES_PER_REPORT == 0:
            listener("finding victims: classes", index, len(members))
            checkpoint(4 * min(_CLASSES_PER_REPORT, len(members) - index))
        if len(pods) > 1:
            pods.sort(key=lambda i: (infos[i].start, i), reverse=True)
        first = infos[i := pods[0]]
        if (usage := usage_rows.get(id(first.usage))) is None:
            usage = usage_rows[id(first.usage)] = cluster.usage[i]
        classes.append(
            VictimClass(  # keywords would double the time that this takes
                index,
                node_of[i],
                tuple(pods),
                first.priority,
                min_preemptor_priority(cluster, i),
                usage,
                first.terminating,
                first.min_priority_to_violate_pdb,
                pdbs_of(i),
                unit_of(i),
                caps_of(i),
            )
        )
    return tuple(classes)


def _reserved_claims(state: State) -> dict[int, tuple[str, ...]]:
    """Map each running pod to the ResourceClaims that are reserved for it and released when it leaves."""
    claims_by_pod: dict[int, tuple[str, ...]] = {}
    if state.claims is not None:
        for key, consumers in state.claims.reserved.items():
            for i in consumers:
                if isinstance(i, int):
                    claims_by_pod[i] = (*claims_by_pod.get(i, ()), key)
    return claims_by_pod
