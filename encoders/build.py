"""Build the `Problem` that the encoders read: classes of pending pods, and classes of possible victims.

Equivalent pods form a class, so that the model counts them instead of having variables for each pod. Pods
are equivalent if they have the same *class key*. A pod's *static mask* holds the nodes that pass those
filters that do not depend on other pods. In array shapes, N is the number of nodes and P of pods.

A *victim class* holds the running pods of one node whose eviction costs and frees the same.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial, reduce
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..framework.cycle.runtime import framework_for
from ..framework.dra.extended import device_backed_resources, nodes_with_allocatable
from ..framework.index.signature import signature
from ..framework.planning.measures.custom_tiers import custom_tiers
from ..framework.planning.measures.preferences import occupying_pods
from ..framework.planning.measures.weights import weights_of
from ..framework.plugins.node_resources_fit import resource_demand
from ..framework.rules.budgets import budgets, charged_budgets
from ..framework.rules.eviction_limits import never_evict_mask
from ..framework.rules.eviction_units import eviction_units, preemptor_nodes, unit_group
from ..framework.rules.preemptor_priority import min_preemptor_priority
from ..framework.rules.queue_preemption import queue_class_of
from ..framework.state.state import State
from ..framework.volumes.signature import VolumeSignatures
from ..models.checkpoints import with_checkpoints
from ..models.extensions import ACTIVE, attributed
from ..models.kubernetes.queueing import UNQUEUED
from ..models.memory import bulk_allocation
from ..models.progress import ProgressListener, ignore_progress
from . import ENCODERS, encode
from .device_problem import may_merge
from .devices.build import device_problem
from .family import no_limit
from .node_limits import NodeLimitsPool
from .problem import PodClass, Problem, VictimClass, by_node

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable

    from ..framework.definitions.arrays import Bools, Ints
    from ..framework.index.cluster import Cluster
    from .device_problem import DeviceProblem
    from .mobility import Mobility


# The number of running pods between two progress reports.
_PODS_PER_REPORT: Final = 1024
# Creating more variables only to validate an encoder would delay the search too much.
_MAX_VALIDATED_VARIABLES: Final = 200_000


class _VictimKey(NamedTuple):
    """The values that the pods of one victim class share."""

    node: int
    atomic_group: int | None  # the index of the pod group that is evicted as a whole
    charged_pdbs: tuple[int, ...]
    other_traits: Hashable  # only compared, to keep different pods apart


class _PreemptorReach(NamedTuple):
    """The running pods that the pending pods could preempt, in terms of priorities and queue classes.

    A running pod with a *queue class* may be preempted only from the job queues that list this class.
    """

    evicts_below: Ints  # int64[N]: each node's preemptors may evict pods below this priority
    queue_limited: Bools  # bool[N]: the nodes with a preemptor whose job queue lowers `evicts_below`
    queue_classes: set[str]  # the queue classes that some pending pod may preempt


@bulk_allocation()
def build_problem(
    cluster: Cluster, listener: ProgressListener = ignore_progress, mobility: Mobility | None = None
) -> Problem:
    """Group a round's pods into classes and find potential victims, reporting progress to `listener`.

    Parameters
    ----------
    mobility : Mobility, optional
        The pods that may move. If it is given, they are the victim classes, and no pod is preempted.
    """
    listener("finding classes: pods")
    state = State.initial(cluster)
    all_budgets = tuple(budgets(cluster))
    devices = device_problem(cluster, state, None if mobility is None else mobility.replacement_by_pod)
    class_key = _refined_class_key(cluster, _class_key(cluster, devices), mobility)
    pods_by_key: dict[Hashable, list[int]] = {}
    for i in with_checkpoints(cluster.pending, 1):
        pods_by_key.setdefault(class_key(i), []).append(i)
    static_masks = {
        key: framework_for(cluster, pods[0]).static_mask(pods[0])
        for key, pods in with_checkpoints(pods_by_key.items())
    }
    if mobility is None:
        reach = _preemptor_reach(cluster, pods_by_key, static_masks)
        victims = _preemptible_classes(cluster, state, reach, listener)
    else:
        victims = _moving_classes(cluster, state, mobility, class_key)

    problem = Problem(
        cluster=cluster,
        state=state,
        classes=(),
        victims=victims,
        budgets=all_budgets,
        devices=devices,
        mobility=mobility,
        levels=cluster.levels,
        victims_on=by_node(victims),
    )
    classes = []
    pool = NodeLimitsPool()
    for index, (key, pods) in enumerate(pods_by_key.items()):
        listener("finding classes: classes", index, len(pods_by_key))
        classes.append(_pod_class(problem, index, tuple(pods), static_masks[key], pool))
    problem = replace(problem, classes=tuple(classes))
    _validate_custom_constraints(problem)
    return problem


def _validate_custom_constraints(problem: Problem) -> None:
    """Run custom constraints' encoders, because a search that builds no model would miss their mistakes."""
    names = {extension.name for extension in ACTIVE if extension.kind == "constraint"}
    families = [family for family in ENCODERS if family.name in names and family.applies(problem)]
    if families and sum(int(cls.mask.sum()) for cls in problem.classes) <= _MAX_VALIDATED_VARIABLES:
        encode(problem, families=ENCODERS if problem.devices else families)


def _refined_class_key(
    cluster: Cluster, class_key: Callable[[int], Hashable], mobility: Mobility | None
) -> Callable[[int], Hashable]:
    """Extend a class key so that pods stay apart if the objective or the move rules distinguish them."""
    move_keys = {} if mobility is None else mobility.class_key_by_pod
    weights = weights_of(cluster).of_pod
    # Each of these two sets has its own tier (`encoders.scheduled`).
    queried = cluster.queried_pods
    protected = cluster.protected_pods
    if not (queried or protected or move_keys or weights or custom_tiers(cluster)):
        return class_key
    return lambda i: (
        i in queried,
        i in protected,
        move_keys.get(i),
        weights.get(i),
        _tier_traits(cluster, i),
        class_key(i),
    )


def _tier_traits(cluster: Cluster, i: int) -> Hashable:
    """Return the further fields of pod i that custom tiers read."""
    tiers = custom_tiers(cluster).values()
    return tuple([attributed(f"tier {t.name}", t.traits)(cluster.pods[i]) for t in tiers if t.traits])


def _class_key(cluster: Cluster, devices: DeviceProblem | None) -> Callable[[int], Hashable]:
    """Return a function that gives each pod's class key: its signature, ignoring names of private claims.

    A private ResourceClaim has only one user. Pods whose private claims have equal requests share a class if
    counting them together is still exact (`may_merge`).
    """
    if devices is None or devices.distinct_devices:
        return lambda i: cluster.pods[i].cls  # equal for pods that no filter or score can distinguish
    volumes = VolumeSignatures(cluster)

    def key(i: int) -> Hashable:
        info = cluster.pods[i]
        private = devices.private_claims[i]
        specs = tuple(devices.spec(claim) for claim in private)
        all_private = len(private) == len(info.pod.spec.resource_claims)
        if not private or not all_private or not all(may_merge(spec) for spec in specs):
            return info.cls
        numbers = tuple(spec.number for spec in specs)
        return (info.count_class, *signature(info, volumes.of(i), numbers))

    return key


def _pod_class(
    problem: Problem, index: int, pods: tuple[int, ...], static_mask: Bools, pool: NodeLimitsPool
) -> PodClass:
    """Build a pod class, with the per-node limits of all families applied."""
    cluster = problem.cluster
    info = cluster.pods[pods[0]]
    demand = resource_demand(cluster, info.index)
    with_limit = partial(
        PodClass,
        index=index,
        pods=pods,
        priority=info.priority,
        preempts=info.preempts,
        request=np.array(demand or [0] * len(cluster.resources), dtype=cluster.dtype),
        checks_resources=demand is not None,
        served_by_devices={
            cluster.resource_index[name]: ~nodes_with_allocatable(cluster, name)
            for name in device_backed_resources(cluster, info.index)
        },
    )
    limits = pool.of_mask(static_mask, len(pods))
    pod_class = with_limit(mask=limits.mask, limit=limits)
    for family in ENCODERS:
        if family.limit is not no_limit and (limit := family.limit(problem, pod_class)) is not None:
            limits = pool.lowered(limits, limit)
            pod_class = with_limit(mask=limits.mask, limit=limits)
    return pod_class


def _preemptor_reach(
    cluster: Cluster, pods_by_key: dict[Hashable, list[int]], static_masks: dict[Hashable, Bools]
) -> _PreemptorReach:
    """Return which running pods the pending pods could preempt. Both dictionaries are by class key."""
    masks_by_priority: dict[int, dict[int, Bools]] = {}  # classes share their masks
    queue_classes: set[str] = set()
    queue_limited = np.zeros(cluster.n_nodes, dtype=np.bool_)
    for key, pods in pods_by_key.items():
        info, mask = cluster.pods[pods[0]], static_masks[key]
        queueing = info.pod.spec.queueing or UNQUEUED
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


def _preemptible_classes(
    cluster: Cluster, state: State, reach: _PreemptorReach, listener: ProgressListener
) -> tuple[VictimClass, ...]:
    """Return the running pods that a preemptor could evict, grouped by cost and freed resources.

    Pods that an eviction limit protects are excluded. A group that is evicted as a whole is included only
    if every member has a possible preemptor.
    """
    protected = never_evict_mask(cluster)
    unevictable_groups = _unevictable_groups(cluster, reach, protected)
    claims = _reserved_claims(state)
    pods_by_key: dict[_VictimKey, list[int]] = {}
    node_of, evicts_below = state.node_of.tolist(), reach.evicts_below.tolist()
    has_custom_tiers = bool(custom_tiers(cluster))
    is_occupying = occupying_pods(cluster).tolist()
    for number, i in enumerate(cluster.bound):
        if number % _PODS_PER_REPORT == 0:
            listener("finding victims: pods", number, len(cluster.bound))
        info = cluster.pods[i]
        node = node_of[i]
        group = unit_group(cluster, i)
        min_evictor_priority = min_preemptor_priority(cluster, i)
        if group is not None:
            is_evictable = group.index not in unevictable_groups
        elif queue_class := queue_class_of(cluster, i):
            is_evictable = queue_class in reach.queue_classes
        else:
            # A job queue limits only whom its pods evict, not which terminating pods they wait for. So
            # `evicts_below` may be too low for a terminating pod, which stays a candidate to be safe.
            may_be_awaited = info.terminating and reach.queue_limited[node]
            is_evictable = min_evictor_priority <= evicts_below[node] or may_be_awaited
        if not is_evictable or (protected is not None and protected[i]):
            continue
        charged_pdbs = () if info.terminating else tuple(charged_budgets(cluster, i))
        atomic_group = None if group is None else group.index
        traits = (
            info.cls,
            info.usage,
            info.min_priority_to_violate_pdb,
            info.terminating,
            is_occupying[i],
            min_evictor_priority,
            claims.get(i, ()),
            has_custom_tiers and _tier_traits(cluster, i),
        )
        pods_by_key.setdefault(_VictimKey(node, atomic_group, charged_pdbs, traits), []).append(i)
    return _victim_classes(cluster, pods_by_key)


def _moving_classes(
    cluster: Cluster, state: State, mobility: Mobility, class_key: Callable[[int], Hashable]
) -> tuple[VictimClass, ...]:
    """Return the movable pods, grouped by the resources they free and their replacement's class."""
    claims = _reserved_claims(state)
    pods_by_key: dict[_VictimKey, list[int]] = {}
    for i, replacement in mobility.replacement_by_pod.items():
        info = cluster.pods[i]
        traits = (class_key(replacement), info.count_class, info.usage, claims.get(i, ()))
        key = _VictimKey(int(state.node_of[i]), None, mobility.pdbs_by_pod[i], traits)
        pods_by_key.setdefault(key, []).append(i)
    return _victim_classes(cluster, pods_by_key)


def _unevictable_groups(cluster: Cluster, reach: _PreemptorReach, protected: Bools | None) -> frozenset[int]:
    """Return the groups that are only evicted as a whole and have a member no pending pod can preempt.

    `protected` (bool[P]) marks the pods that an eviction limit protects.
    """

    def is_unevictable(i: int) -> bool:
        if protected is not None and protected[i]:
            return True
        if queue_class := queue_class_of(cluster, i):
            return queue_class not in reach.queue_classes
        return bool(cluster.pods[i].priority >= reach.evicts_below[list(preemptor_nodes(cluster, i))].max())

    # `Group.evicted_together` lists the running pods that are evicted together.
    return frozenset(
        group.index for group in eviction_units(cluster) if any(map(is_unevictable, group.evicted_together))
    )


def _victim_classes(cluster: Cluster, pods_by_key: dict[_VictimKey, list[int]]) -> tuple[VictimClass, ...]:
    return tuple(
        _victim_class(cluster, index, key, pods)
        for index, (key, pods) in enumerate(with_checkpoints(pods_by_key.items()))
    )


def _victim_class(cluster: Cluster, index: int, key: _VictimKey, pods: list[int]) -> VictimClass:
    """Build the class of the running pods that share `key`, listing the most recently started pod first."""
    if len(pods) > 1:
        pods = sorted(pods, key=lambda i: (cluster.pods[i].start, i), reverse=True)
    first = cluster.pods[pods[0]]
    return VictimClass(
        index=index,
        node=key.node,
        pods=tuple(pods),
        priority=first.priority,
        min_preemptor_priority=min_preemptor_priority(cluster, first.index),
        usage=cluster.usage[first.index],
        terminating=first.terminating,
        min_priority_to_violate_pdb=first.min_priority_to_violate_pdb,
        pdb_indices=key.charged_pdbs,
        unit=key.atomic_group,
    )


def _reserved_claims(state: State) -> dict[int, tuple[str, ...]]:
    """Map each running pod to the ResourceClaims that are reserved for it and released when it leaves."""
    claims_by_pod: dict[int, tuple[str, ...]] = {}
    if state.claims is not None:
        for key, consumers in state.claims.reserved.items():
            for i in consumers:
                if isinstance(i, int):
                    claims_by_pod[i] = (*claims_by_pod.get(i, ()), key)
    return claims_by_pod
