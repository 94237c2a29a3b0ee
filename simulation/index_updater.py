"""Keep the scheduler's `Cluster` index and `State` up to date with the object store.

Changes are recorded when they happen, and applied together on the next read. The index has a fixed numbering
of *slots*, each for pods of one *shape*, meaning that no scheduling rule can distinguish them. A new pod
takes a free slot of its shape. If there is none, that shape's slots are doubled, which keeps the amortised
cost of an arrival constant. A pod of a new shape causes a rebuild of the index.

Every pod group would be a new shape, so the index has groups only if a single pod's cycle may read them.

The index is *stale* if it needs such a rebuild. A *dirty* pod or node has a change that is not applied yet.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import replace
from datetime import datetime
from enum import Enum, auto
from typing import Final, TypeGuard

import numpy as np

from ..framework.build import classify
from ..framework.definitions.plugin_reads import has_unlisted_plugin
from ..framework.definitions.profile import Profile, profiles_of
from ..framework.definitions.releases import release_of
from ..framework.dra.allocation import Allocation
from ..framework.dra.index import device_index
from ..framework.events.changes import identity
from ..framework.events.objects import ObjectStore
from ..framework.index.group_names import GroupName, group_name
from ..framework.index.podinfo import EARLIEST, PodInfo, terminates_by_preemption
from ..framework.state.state import NO_ALLOCATIONS
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.node import Node
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.policy import PodDisruptionBudget
from ..models.kubernetes.scheduling import CompositePodGroup, PodGroup
from ..models.kubernetes.workload_kinds import BUILT_IN_KINDS
from ..models.lifecycle.owners import with_metadata, with_spec, with_status
from ..models.snapshot import OBJECT_FIELDS, Snapshot
from .clock_reads import was_clock_read, watching_the_clock
from .live_cluster import LiveCluster, LiveState
from .shapes import Shapes
from .slots import ShapeSlots, Slot, Slots
from .snapshots import snapshot_of_store

_INDEXED: Final = frozenset(OBJECT_FIELDS) - {
    "Node",
    "Pod",
    "PodDisruptionBudget",
    "PriorityClass",
    *BUILT_IN_KINDS,
}
"""The kinds whose changes rebuild the index. Only a controller's selector matters, and it is immutable."""

_MAX_UNUSED_CLASSES: Final = 1024


class PodChange(Enum):
    """How a pod has changed."""

    CREATED = auto()
    """It is new and pending."""
    BOUND = auto()
    """It was bound; only its node and status changed."""
    STATUS_UPDATED = auto()
    """It is on a node, and only its status changed."""
    DELETED = auto()
    OTHER = auto()


class IndexUpdater:
    """Applies changes of the object store to the scheduler's cluster index and state.

    Parameters
    ----------
    objects : ObjectStore
    base : Snapshot
        Supplies the name, the feature gates and the scheduler configuration.
    now : callable
        Returns the current virtual time.

    Attributes
    ----------
    profiles : dict
        By scheduler name.
    shapes : Shapes
        Computes the shape of each pod.
    forecasts : list of callable
        Each returns pods that will soon arrive. A rebuild reserves slots for them, which saves later ones.
    rebuilds : int
        How often the index was rebuilt.
    revision : int
        Increases whenever nodes change or the index is rebuilt, and with users' plugins at every change.
    group_revision : int
        Increases whenever a group is added or deleted, or its spec changes.
    has_groups : bool
        Whether the index has the pod groups. If not, each group has the priority of its members.
    """

    def __init__(self, objects: ObjectStore, base: Snapshot, now: Callable[[], datetime]) -> None:
        self._objects = objects
        self._base = base
        self._now = now
        self._gates = base.feature_gates.known_to(base.kube_version)
        self.profiles: dict[str, Profile] = profiles_of(
            base.configuration, release_of(base.kube_version), self._gates, file=base.name
        )
        self._slots = Slots()
        self.shapes = Shapes(self.profiles, self._gates, now, lambda: len(self._slots))
        self._dirty_pods: dict[str, PodChange] = {}
        self._allocations: dict[str, Mapping[str, Allocation]] = {}
        self._dirty_nodes: dict[str, None] = {}
        self.has_custom_plugins = has_unlisted_plugin()
        self._class_numbers: dict[Hashable, int] = {}
        self._first_class_number = 0
        self._refreshed_at: datetime | None = None
        self._other_objects_changed = False
        self._stale = True
        self._start_times_changed = False
        self._cluster: LiveCluster | None = None
        self._state: LiveState | None = None
        self.forecasts: list[Callable[[], Iterable[Pod]]] = []
        self.rebuilds = 0
        self.revision = 0
        self.group_revision = 0
        self.has_groups = self._needs_groups = self.has_custom_plugins or bool(base.quotas)

    # -- queries ------------------------------------------------------------

    def current(self) -> tuple[LiveCluster, LiveState]:
        """Return the up-to-date cluster and state; the caller must not modify the state."""
        has_changes = self._stale or self._other_objects_changed or bool(self._dirty_pods)
        nodes_changed = bool(self._dirty_nodes)
        if not self._stale:
            self._update_nodes()
        if not self._stale:
            self._update_pods()
        if self._stale:
            self._rebuild()
        assert self._cluster is not None
        assert self._state is not None
        if self.has_custom_plugins and (has_changes or self._refreshed_at != self._now()):
            self.revision += has_changes or self.plugins_read_clock
            self._refresh_custom_plugins(self._cluster, self._state, nodes_changed=nodes_changed)
        return self._cluster, self._state

    @property
    def plugins_read_clock(self) -> bool:
        """Whether users' plugins may have read the time since it, or the cluster, last changed."""
        return self.has_custom_plugins and (self._cluster is None or was_clock_read(self._cluster.snapshot))

    def reserves_claims(self, pod: Pod) -> bool:
        """Whether a pod's scheduler records that the pod uses its resource claims."""
        profile = self.profiles.get(pod.spec.scheduler_name)
        return profile is None or profile.reserves_claims

    def index_of(self, key: str) -> int:
        """Return a pod's index; `KeyError` if it does not affect scheduling."""
        return self._slots.by_pod[key].index

    def shape_of(self, key: str) -> Hashable:
        """Return the shape of a pod in the index."""
        return self._slots.by_pod[key].shape_slots.shape

    def __len__(self) -> int:
        return len(self._slots)

    def is_indexed(self, key: str) -> bool:
        """Whether a pod is in the index; finished pods and pods of removed nodes are not."""
        return key in self._slots.by_pod

    def key(self, i: int) -> str:
        """Return the key of the pod in slot i."""
        assert self._cluster is not None
        return self._cluster.pods[i].key

    def record_pod_change(self, key: str, change: PodChange) -> None:
        """Record a pod's change; several changes between two reads count as `OTHER`."""
        self._dirty_pods[key] = PodChange.OTHER if key in self._dirty_pods else change

    def record_change(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Record a change of an object other than a pod."""
        item = new if new is not None else old
        self._other_objects_changed = True
        if isinstance(item, Node):
            self._dirty_nodes[item.name] = None
        elif isinstance(item, PodDisruptionBudget):
            if not (isinstance(old, PodDisruptionBudget) and new is not None and _same_spec(old, new)):
                self._stale = True
        elif item is not None and item.kind in _INDEXED:
            # A group's status does not affect pods that are scheduled individually.
            only_group_status = _is_group(old) and _is_group(new) and old.spec == new.spec
            if only_group_status:
                return
            self.group_revision += _is_group(item)
            if isinstance(new, PodGroup):
                members = self._objects.members(GroupName(new.namespace, "", new.name, ""))
                self._check_group(new, members)
            self._needs_groups |= isinstance(item, CompositePodGroup)
            self._stale |= self.has_groups or self._needs_groups or not isinstance(item, PodGroup)

    def _check_group(self, group: PodGroup, members: Iterable[Pod]) -> None:
        """Note if a group has more effect on other pods than its members have by themselves."""
        priority = group.spec.priority or 0
        if group.spec.resource_claims or any(pod.priority != priority for pod in members):
            self._needs_groups = True

    def _check_member(self, pod: Pod) -> None:
        if not self._needs_groups and (name := group_name(pod)) is not None:
            if name.workload:
                self._needs_groups = True
            elif (group := self._objects.get(PodGroup, name.key)) is not None:
                self._check_group(group, (pod,))

    def set_allocations(self, key: str, allocations: Mapping[str, Allocation]) -> None:
        """Record the device allocations of a pod that is about to be bound."""
        if allocations:
            self._allocations[key] = allocations

    def touch(self, key: str) -> None:
        """Re-evaluate a pod's time-dependent state (KEP-3990's timeout)."""
        self._dirty_pods[key] = PodChange.OTHER

    def fallback_keys(self, pod: Pod) -> list[str]:
        """Return the topology keys of a pending pod's constraints that have fallen back now."""
        if not self.shapes.may_fall_back(pod):
            return []
        if pod.key not in self._slots.by_pod:
            # A group's cycle builds an index of its own, so this one may not have its new members yet.
            self.current()
        assert self._cluster is not None
        # The profile's default constraints apply only to pods with a controller or a service.
        by_default = not self._cluster.pods[self.index_of(pod.key)].default_selector.is_empty
        return self.shapes.fallback_keys(pod, by_default=by_default)

    # -- incremental updates ------------------------------------------------------------

    def _refresh_custom_plugins(self, cluster: LiveCluster, state: LiveState, *, nodes_changed: bool) -> None:
        """Let every change reach users' plugins, since nothing says which fields they read."""
        budgets = cluster.snapshot.pod_disruption_budgets  # see `_rebuild`
        snapshot = snapshot_of_store(self._objects, self._base, self._now(), pod_disruption_budgets=budgets)
        slots = self._slots.by_pod
        cluster.refresh(
            watching_the_clock(snapshot),
            lambda: ((slot.index for slot in slots.values()), state.node_of),
            nodes_changed=nodes_changed,
        )
        state.forget_counts()
        self._other_objects_changed = False
        self._refreshed_at = snapshot.now

    def _update_nodes(self) -> None:
        """Apply the recorded node changes in place, or mark the index stale if that is impossible."""
        if not self._dirty_nodes:
            return
        cluster, state = self._cluster, self._state
        assert cluster is not None
        assert state is not None
        changed = {name: self._objects.get(Node, name) for name in self._dirty_nodes}
        existing = [node for node in changed.values() if node is not None]
        # The state of volumes and devices cannot follow arbitrary node changes.
        if state.volumes is not None or state.claims is not None or not cluster.can_hold_in_64_bits(existing):
            self._stale = True
            return
        self._dirty_nodes = {}
        old_index = cluster.node_index
        self.revision += 1
        # If no node was added or removed, the numbering stays.
        if len(existing) == len(changed) and all(name in old_index for name in changed):
            counts_are_stale = cluster.change_nodes({old_index[node.name]: node for node in existing})
            if counts_are_stale:
                state.forget_counts()
            return
        for name, node in changed.items():
            n = old_index.get(name)
            if node is None and n is not None:
                for i in state.pods_on(n):
                    self._dirty_pods[cluster.pods[i].key] = PodChange.OTHER
                    state.remove(i)
        nodes = tuple(self._objects.all(Node))
        cluster.set_nodes(nodes)
        state.renumber(np.array([old_index.get(node.name, -1) for node in nodes], dtype=np.int64))

    def _update_pods(self) -> None:
        """Apply the recorded pod changes to their slots, or mark the index stale if a pod gets no slot."""
        if not self._dirty_pods:
            return
        cluster, state = self._cluster, self._state
        assert cluster is not None
        assert state is not None
        dirty, self._dirty_pods = self._dirty_pods, {}
        pods, slots = self._objects.by_key(Pod), self._slots.by_pod
        without_slot: list[tuple[str, Pod, Hashable]] = []
        for key, change in dirty.items():
            slot = slots.get(key)
            pod = pods.get(key)
            if slot is not None and self._try_shortcut(cluster, state, key, slot, pod, change):
                continue
            if slot is None and change is PodChange.CREATED and pod is not None:
                without_slot.append((key, pod, self.shapes.of(pod)))
            elif pod is not None and self._affects_scheduling(pod):
                shape = self._shape_of(pod, slot)
                if slot is None or not self._update_or_release_slot(cluster, state, slot, pod, shape):
                    without_slot.append((key, pod, shape))
            elif slot is not None:
                self._release_slot(state, key, slot)
        # Assign slots last, so that those released above can be reused.
        for key, pod, shape in without_slot:
            self._check_member(pod)
            shape_slots = None if self._needs_groups > self.has_groups else self._slots.of_shape(shape)
            if shape_slots is None or not (shape_slots.free or self._add_slots(cluster, state, shape_slots)):
                self._stale = True
                return
            self._update_slot(cluster, state, self._slots.acquire(key, identity(pod), shape_slots), pod)
        if self._start_times_changed:
            cluster.forget_starts()
            self._start_times_changed = False

    def _update_or_release_slot(
        self, cluster: LiveCluster, state: LiveState, slot: Slot, pod: Pod, shape: Hashable
    ) -> bool:
        """Return whether a changed pod keeps its slot, which it does if its UID and shape are the same."""
        if slot.uid == identity(pod) and slot.shape_slots.shape == shape:
            self._update_slot(cluster, state, slot, pod)
            return True
        self._release_slot(state, pod.key, slot)
        return False

    def _shape_of(self, pod: Pod, slot: Slot | None) -> Hashable:
        """Return a pod's shape. A bound pod keeps its slot's, unless its spec, labels or owner changed."""
        if slot is None or slot.uid != identity(pod) or not pod.spec.node_name:
            return self.shapes.of(pod)
        if slot.pod is None or self.shapes.equivalent(slot.pod, pod):
            return slot.shape_slots.shape
        return self.shapes.of(pod)

    def _try_shortcut(
        self, cluster: LiveCluster, state: LiveState, key: str, slot: Slot, pod: Pod | None, change: PodChange
    ) -> bool:
        """Apply a deletion, status update or binding without computing a shape; return whether it was one."""
        if change is PodChange.DELETED:
            self._release_slot(state, key, slot)
            return True
        if pod is None:
            return False
        i = slot.index
        if change is PodChange.BOUND and not pod.is_terminating:
            node = cluster.node_index.get(pod.spec.node_name or "")
            if node is not None:
                self._update_status(cluster.pods[i], slot, pod)
                if state.nominated:  # only saves a call
                    state.withdraw_nomination(i)
                state.place(i, node, self._allocations.pop(key, NO_ALLOCATIONS))
                return True
        if change is PodChange.STATUS_UPDATED or self._only_status_changed(state, slot, pod):
            self._update_status(cluster.pods[i], slot, pod)
            return True
        return False

    def _add_slots(self, cluster: LiveCluster, state: LiveState, shape_slots: ShapeSlots) -> bool:
        """Double the slots of a shape; return whether that was possible without a rebuild."""
        if state.volumes is not None or state.claims is not None:
            return False
        first, count = len(cluster.pods), self._slots.growth(shape_slots)
        slot_to_copy = shape_slots.slots[0]
        if not cluster.grow([slot_to_copy] * count):
            return False
        state.grow(count)
        self._slots.add(shape_slots, range(first, first + count))
        return True

    def _affects_scheduling(self, pod: Pod) -> bool:
        node = pod.spec.node_name
        return not pod.is_terminal and (not node or self._objects.get(Node, node) is not None)

    def _release_slot(self, state: LiveState, key: str, slot: Slot) -> None:
        i = slot.index
        if state.nominated:  # only saves a call
            state.withdraw_nomination(i)
        if state.node_of[i] >= 0:
            state.remove(i)
        self._slots.release(key)

    def _only_status_changed(self, state: LiveState, slot: Slot, pod: Pod) -> bool:
        """Whether a pod stays on its node and differs from its indexed version only in its status."""
        indexed = slot.pod
        return (
            indexed is not None
            and indexed.spec is pod.spec
            and indexed.metadata is pod.metadata
            and not pod.is_terminating
            and not pod.is_terminal
            and state.node_of[slot.index] >= 0
        )

    def _update_status(self, info: PodInfo, slot: Slot, pod: Pod) -> None:
        slot.pod = info.pod = pod
        start = pod.status.start_time or self._base.now
        if info.start is not start and info.start != start:
            info.start = start
            self._start_times_changed = True

    def _update_slot(self, cluster: LiveCluster, state: LiveState, slot: Slot, pod: Pod) -> None:
        """Bring one slot up to date with the pod in it."""
        i = slot.index
        info: PodInfo = cluster.pods[i]
        self._update_status(info, slot, pod)
        spec, metadata = pod.spec, pod.metadata
        if self.has_custom_plugins:
            info.cls = info.cls_ignoring_claims = self._annotated_class(slot, pod)
        info.key = metadata.key
        info.created = metadata.creation_timestamp or EARLIEST
        terminating = metadata.deletion_timestamp is not None
        info.terminating = terminating
        info.preempted = terminating and terminates_by_preemption(pod)
        node = cluster.node_index.get(spec.node_name, -1) if spec.node_name else -1
        current_node = int(state.node_of[i])
        if current_node != node:
            if current_node >= 0:
                state.remove(i)
            if node >= 0:
                state.withdraw_nomination(i)
                state.place(i, node, self._allocations.pop(info.key, NO_ALLOCATIONS))
        if bool(state.terminating[i]) != terminating:
            if terminating:
                state.mark_terminating(i)
            else:
                state.unmark_terminating(i)
        nominated_name = pod.status.nominated_node_name
        nominated = cluster.node_index.get(nominated_name, -1) if nominated_name and node < 0 else -1
        if state.nominated.get(i, -1) != nominated:
            state.withdraw_nomination(i)
            if nominated >= 0:
                state.nominate(i, nominated)

    def _annotated_class(self, slot: Slot, pod: Pod) -> int:
        """Return a class of the pod's own, because users' plugins may read any of its fields.

        Names and annotations are no part of the shape, because each arrival would then cause a rebuild.
        """
        key = id(slot.shape_slots), identity(pod), pod.key, frozenset(pod.metadata.annotations.items())
        if len(self._class_numbers) > len(self._slots) + _MAX_UNUSED_CLASSES:
            self._stale = True  # a rebuild drops the results of classes that are gone
        return self._class_numbers.setdefault(key, self._first_class_number + len(self._class_numbers))

    # -- full rebuild ------------------------------------------------------------

    def _rebuild(self) -> None:
        """Build a new index with a slot for each pod, and as many spare ones for each repeated shape."""
        self.rebuilds += 1
        self.revision += 1
        live = [pod for pod in self._objects.all(Pod) if self._affects_scheduling(pod)]
        forecast = [pod for each in self.forecasts for pod in each()]
        for pod in live:
            self._check_member(pod)
        evicts_groups = release_of(self._base.kube_version).enabling(self._gates.on).whole_groups
        has_victims = len({pod.priority for pod in (*live, *forecast)}) > 1
        self.has_groups = self._needs_groups or (evicts_groups and has_victims)
        self.shapes.distinguish_groups(on=self.has_groups)
        shapes = [self.shapes.of(pod) for pod in live]
        self.shapes.retain(live)
        counts = Counter(shapes)
        first_of_shape: dict[Hashable, Pod] = {}
        slot_pods: list[Pod] = []
        for pod, shape in zip(live, shapes, strict=True):
            first_of_shape.setdefault(shape, pod)
            slot_pods.append(_unbound(pod))
        spare_shapes: list[Hashable] = []
        for shape, n_pods in counts.items():
            if n_pods > 1:
                spare_shapes += [shape] * n_pods
        for pod in forecast:
            if (shape := self.shapes.of(pod)) not in first_of_shape:
                first_of_shape[shape] = pod
                spare_shapes.append(shape)
        slot_pods += [_unbound(first_of_shape[shape]) for shape in spare_shapes]
        # A PDB's status changes without a rebuild, so the index must not keep its `disrupted_pods`.
        # `Disruptions.pdb_tracker` reads the current ones for each preemption.
        uncharged = tuple(
            with_status(budget, disrupted_pods={}) for budget in self._objects.all(PodDisruptionBudget)
        )
        snapshot = snapshot_of_store(self._objects, self._base, self._now(), pod_disruption_budgets=uncharged)
        if not self.has_groups:
            snapshot, slot_pods = replace(snapshot, pod_groups=()), _without_groups(slot_pods)
        cluster = LiveCluster(replace(snapshot, pods=tuple(slot_pods)))
        self._keep_devices(cluster)
        classify(cluster)
        state = LiveState(cluster)
        old_claims = self._state.claims if self._state is not None else None
        self._cluster, self._state = cluster, state
        occupied = [(pod.key, identity(pod), shape) for pod, shape in zip(live, shapes, strict=True)]
        self._slots = Slots(occupied, spare_shapes)
        self._class_numbers, self._first_class_number = {}, len(cluster.pods)
        # Keep the allocations that the old state has but the stored claims do not show.
        if state.claims is not None and old_claims is not None:
            for claim, allocation in old_claims.allocations.items():
                if claim not in state.claims.allocations and self._claim_exists(claim):
                    state.allocate(claim, allocation)
        for pod in live:
            self._update_slot(cluster, state, self._slots.by_pod[pod.key], pod)
        self._stale = False
        self._start_times_changed = False
        self._dirty_nodes = {}
        self._dirty_pods = {}

    def _keep_devices(self, cluster: LiveCluster) -> None:
        """Reuse the inventory of devices if it is the same, because each new claim causes a rebuild."""
        if self._cluster is None or self._state is None or self._state.claims is None or self._dirty_nodes:
            return
        old, new = self._cluster.snapshot, cluster.snapshot
        if self.has_custom_plugins or old.device_taint_rules or new.device_taint_rules:
            return
        before, after = device_index(self._cluster), device_index(cluster)
        if before and after and old.resource_slices == new.resource_slices:
            after.inventory = before.inventory
            after.inventory.forget_selections()

    def _claim_exists(self, claim: str) -> bool:
        from ..models.kubernetes.resource_api import ResourceClaim

        return self._objects.get(ResourceClaim, claim) is not None


def _same_spec(old: PodDisruptionBudget, new: KubeObject) -> bool:
    return isinstance(new, PodDisruptionBudget) and old.spec == new.spec


def _is_group(item: KubeObject | None) -> TypeGuard[PodGroup | CompositePodGroup]:
    return isinstance(item, (PodGroup, CompositePodGroup))


def _without_groups(pods: Iterable[Pod]) -> list[Pod]:
    return [with_spec(pod, scheduling_group=None) if pod.spec.scheduling_group else pod for pod in pods]


def _unbound(pod: Pod) -> Pod:
    """Return a pod without its node and deletion time, as the model for the slots of its shape.

    A pod whose status reports resources is returned as it is, because its usage depends on that status. No
    other pod has its shape, so its slot is never reused.
    """
    if pod.status.container_statuses or pod.status.resources:
        return pod
    spec = pod.spec
    if not (spec.node_name or pod.metadata.deletion_timestamp):
        return pod
    return with_metadata(with_spec(pod, node_name=None) if spec.node_name else pod, deletion_timestamp=None)
