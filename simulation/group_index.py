"""Choose the index on which a group's cycle runs.

The simulation's own *live* index costs nothing, but has no groups. It serves a group that starts as a whole
and needs no victims. Any other gets a *separate* index, without the pending pods that cannot affect it.
"""

from __future__ import annotations

from copy import copy
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from ..framework.build import build_cluster
from ..framework.cycle.pdb_tracker import PdbTracker
from ..framework.index.group_names import GroupName, group_name, parent_of
from ..framework.index.queue_order import queue_key
from ..framework.rules.groups import groups
from ..framework.rules.supported import require_supported
from ..framework.workload.attempt import try_placement
from ..framework.workload.placement import current_group_info, whole_cluster
from ..framework.workload.units import group_in_cycle, initial_state
from ..framework.workload.variant_selection import variant_for
from ..models.extensions import ACTIVE
from ..models.kubernetes.pod import Pod, PodSchedulingGate
from ..models.kubernetes.scheduling import PodGroup
from ..models.lifecycle.owners import with_spec
from .shortages import lowest_running_priority

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ..framework.index.cluster import Cluster
    from ..framework.index.group_names import UnitName
    from ..framework.queue.queued_pod import QueuedPod
    from ..framework.rules.groups import Group
    from ..framework.state.state import State
    from ..models.snapshot import Snapshot
    from .disruptions import Disruptions
    from .world import World

_GATE: Final = PodSchedulingGate(name="simulate.kubestow/held")


class GroupIndex(NamedTuple):
    """The inputs of a group's cycle. `group` is None if the pods are tried one by one."""

    cluster: Cluster
    state: State
    group: Group | None
    pdb_tracker: PdbTracker


def live_group(world: World, name: UnitName, items: Collection[str]) -> Group | None:
    """Return the group of some members in the live index; None if that cannot serve them."""
    index, stored = world.index, world.objects.get(PodGroup, name.key)
    if ACTIVE or index.has_groups or not isinstance(name, GroupName) or stored is None or parent_of(stored):
        return None
    if world.objects.count_members(name) != len(items):
        return None
    pods = [world.pod(key) for key in items]
    if not all(pod is not None and is_plain(pod) and not index.shapes.may_fall_back(pod) for pod in pods):
        return None
    cluster, state = index.current()
    if index.has_groups or state.nominated or state.claims is not None or state.volumes is not None:
        return None
    # Pods of equal age are in the order of their creation, as in a snapshot.
    infos = [cluster.pods[index.index_of(key)] for key in sorted(items, key=world.objects.position_of)]
    view = copy(cluster)
    view.snapshot, view.caches = replace(cluster.snapshot, pod_groups=(stored,)), {}
    view.pending, view.gated = tuple(info.index for info in sorted(infos, key=queue_key)), ()
    view.pods_with_rare_fields = infos
    [group] = groups(view)
    is_ready = not group.running and group.waiting_reason is None
    return group if is_ready and variant_for(cluster, group.pending[0]).applies(group) else None


def live_index(
    world: World, disruptions: Disruptions, name: UnitName, items: Mapping[str, QueuedPod]
) -> GroupIndex | None:
    """Return the live index with the group of some popped members; None if it cannot serve them."""
    if (group := live_group(world, name, items)) is None:
        return None
    cluster, state = world.index.current()
    variant, pdb_tracker = variant_for(cluster, group.pending[0]), disruptions.pdb_tracker(cluster)
    if cluster.pods[group.members[0]].priority > lowest_running_priority(cluster, state):
        if group.topology_keys:
            return None
        info, everywhere = current_group_info(cluster, state, group), whole_cluster(cluster)
        attempt = try_placement(variant, state.copy(), info, everywhere, pdb_tracker, post_filter=False)
        if len(attempt.assignment) < len(items):
            return None
    return GroupIndex(cluster, state, group, pdb_tracker)


def is_plain(pod: Pod) -> bool:
    """Whether a pod has no queue, claims or volumes, and is not terminating."""
    return not (pod.is_terminating or pod.spec.queueing or pod.spec.resource_claims or pod.spec.volumes)


def separate_index(
    snapshot: Snapshot, unit: Collection[GroupName], popped: Collection[str], first: str
) -> GroupIndex:
    """Index a snapshot for the cycle of a unit's groups, given the keys of its popped members."""
    pods = snapshot.pods
    if not (ACTIVE or snapshot.quotas or snapshot.composite_pod_groups):
        active = {*unit, *(group_name(pod) for pod in pods if _holds_capacity(pod))} - {None}
        pods = tuple(pod for pod in pods if _holds_capacity(pod) or group_name(pod) in active)
    # A pod that is gated for another reason counts as a member, but is not tried.
    pods = tuple(_gated(pod) if pod.key not in popped and group_name(pod) in unit else pod for pod in pods)
    cluster = build_cluster(replace(snapshot, pods=pods))
    require_supported(cluster)
    i = cluster.pod_index.get(first)
    group = None if i is None else group_in_cycle(cluster, i)
    return GroupIndex(cluster, initial_state(cluster), group, PdbTracker(cluster))


def _holds_capacity(pod: Pod) -> bool:
    spec = pod.spec
    return bool(spec.node_name or pod.status.nominated_node_name or spec.resource_claims or spec.volumes)


def _gated(pod: Pod) -> Pod:
    """Return a pending pod with a scheduling gate, so that the cycle does not try it."""
    if pod.spec.node_name or pod.spec.scheduling_gates:
        return pod
    return with_spec(pod, scheduling_gates=(_GATE,))
