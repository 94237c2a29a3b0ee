"""Build the `Problem` that the encoders read: classes of pending pods, and classes of possible victims.

Equivalent pods form a class, so that the model counts them instead of having variables for each pod. Pods
are equivalent if they have the same *class key*. A pod's *static mask* holds the nodes that pass those
filters that do not depend on other pods. `victim_classes` groups the running pods.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ..framework.cycle.runtime import framework_for
from ..framework.dra.extended import device_backed_resources, nodes_with_allocatable
from ..framework.index.caches import Dependency, cached
from ..framework.index.signature import signature
from ..framework.plugins.node_resources_fit import resource_demand
from ..framework.rules.budgets import budgets
from ..framework.state.state import State
from ..framework.volumes.signature import VolumeSignatures
from ..outcomes.default_limits import default_limits
from ..outcomes.measures.custom_tiers import custom_tiers
from ..outcomes.measures.weights import weights_of
from ..runtime.checkpoints import with_checkpoints
from ..runtime.memory import bulk_allocation
from ..runtime.progress import ProgressListener, ignore_progress
from . import ENCODERS
from .device_problem import may_merge
from .devices.build import device_problem
from .family import no_limit
from .linear_rules import custom_rows
from .node_limits import NodeLimitsPool
from .problem import PodClass, Problem, TierCosts, by_node
from .tier_costs import read_costs
from .victim_classes import moving_classes, preemptible_classes

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterator

    from ..framework.definitions.arrays import Bools, Ints
    from ..framework.index.cluster import Cluster
    from .device_problem import DeviceProblem
    from .mobility import Mobility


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
    problem = _grouped(cluster, listener, mobility, tier_costs(cluster) if mobility is None else {})
    custom_rows(problem)  # a search that builds no model would miss their encoders' mistakes
    return problem


@cached(Dependency.STRUCTURE | Dependency.LIMITS, any_queue=True)
def tier_costs(cluster: Cluster) -> dict[str, TierCosts | None]:
    """Return the `Problem.tier_costs` of a round, which also hold for its parts."""
    tiers = [tier for tier in custom_tiers(cluster).values() if tier.encode and not tier.traits]
    return {tier.name: read_costs(_grouped(cluster, ignore_progress, None, {}), tier) for tier in tiers}


def _grouped(
    cluster: Cluster,
    listener: ProgressListener,
    mobility: Mobility | None,
    costs: dict[str, TierCosts | None],
) -> Problem:
    def cost_key(i: int) -> Hashable:
        return tuple([each.by_pod[i] if each else i for each in costs.values()]) if costs else None

    state = State.initial(cluster)
    all_budgets = tuple(budgets(cluster))
    devices = device_problem(cluster, state, None if mobility is None else mobility.replacement_by_pod)
    class_key = _refined_class_key(cluster, _class_key(cluster, devices), mobility)
    pods_by_key: dict[Hashable, list[int]] = {}
    for i in with_checkpoints(cluster.pending, 1):
        pods_by_key.setdefault((class_key(i), cost_key(i)) if costs else class_key(i), []).append(i)
    if devices is not None and mobility is None:
        pods_by_key = dict(_with_claim_leaders(devices, pods_by_key))
    static_masks = {
        key: framework_for(cluster, pods[0]).static_mask(pods[0])
        for key, pods in with_checkpoints(pods_by_key.items())
    }
    if mobility is None:
        preemptors = ((pods[0], static_masks[key]) for key, pods in pods_by_key.items())
        victims = preemptible_classes(cluster, state, preemptors, listener, cost_key)
    else:
        victims = moving_classes(cluster, state, mobility, class_key, listener)

    problem = Problem(
        cluster=cluster,
        state=state,
        classes=(),
        victims=victims,
        budgets=all_budgets,
        caps=tuple(default_limits(cluster).caps) if mobility is None else (),
        devices=devices,
        mobility=mobility,
        levels=cluster.levels,
        victims_on=by_node(victims),
        tier_costs=costs,
    )
    classes = []
    builder = _ClassBuilder(problem)
    for index, (key, pods) in enumerate(pods_by_key.items()):
        listener("finding classes: classes", index, len(pods_by_key))
        classes.append(builder.build(index, tuple(pods), static_masks[key]))
    return problem.with_classes(classes)


def _with_claim_leaders(
    devices: DeviceProblem, pods_by_key: dict[Hashable, list[int]]
) -> Iterator[tuple[Hashable, list[int]]]:
    """Fill `claim_leaders`, and give each a class of its own, to which a search can charge the devices."""
    infos = devices.cluster.pods
    for claim, users in devices.common.items():
        is_only_claim = all(len(infos[i].pod.spec.resource_claims) == 1 for i in users)
        if len(users) > 1 and is_only_claim and claim not in devices.claims.allocations:
            devices.claim_leaders[min(users, key=lambda i: (-infos[i].priority, i))] = claim
    for key, pods in pods_by_key.items():
        for leader in filter(devices.claim_leaders.__contains__, pods):
            if set(devices.common[devices.claim_leaders[leader]]) == set(pods):
                devices.exchangeable_leaders.add(leader)
            yield (key, leader), [leader]
        if others := [i for i in pods if i not in devices.claim_leaders]:
            yield key, others


def _refined_class_key(
    cluster: Cluster, class_key: Callable[[int], Hashable], mobility: Mobility | None
) -> Callable[[int], Hashable]:
    """Extend a class key so that pods stay apart if the objective or the move rules distinguish them."""
    move_keys = {} if mobility is None else mobility.class_key_by_pod
    weights = weights_of(cluster).of_pod
    # Each of these two sets has its own tier (`encoders.scheduled`).
    queried = cluster.queried_pods
    protected = cluster.protected_pods
    if not (queried or protected or move_keys or weights):
        return class_key
    return lambda i: (
        i in queried,
        i in protected,
        move_keys.get(i),
        weights.get(i),
        class_key(i),
    )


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


class _ClassBuilder:
    """Builds the pod classes of one problem, which share equal requests and limits."""

    def __init__(self, problem: Problem) -> None:
        self._problem = problem
        self._limits = NodeLimitsPool()
        self._limit_functions = [family.limit for family in ENCODERS if family.limit is not no_limit]
        self._requests: dict[tuple[int, ...] | None, Ints] = {}

    def build(self, index: int, pods: tuple[int, ...], static_mask: Bools) -> PodClass:
        """Return a pod class, with the per-node limits of all families applied."""
        cluster = self._problem.cluster
        info = cluster.pods[pods[0]]
        demand = resource_demand(cluster, info.index)
        if demand not in self._requests:
            self._requests[demand] = np.array(demand or [0] * len(cluster.resources), dtype=cluster.dtype)
        limits = self._limits.of_mask(static_mask, len(pods))
        pod_class = PodClass(
            index=index,
            pods=pods,
            priority=info.priority,
            preempts=info.preempts,
            request=self._requests[demand],
            checks_resources=demand is not None,
            mask=limits.mask,
            limit=limits,
        )
        for name in device_backed_resources(cluster, info.index):
            pod_class.served_by_devices[cluster.resource_index[name]] = ~nodes_with_allocatable(cluster, name)
        for limit_of in self._limit_functions:
            if (limit := limit_of(self._problem, pod_class)) is not None:
                limits = self._limits.lowered(limits, limit)
                pod_class.mask, pod_class.limit = limits.mask, limits
        return pod_class
