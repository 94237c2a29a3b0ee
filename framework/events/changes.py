"""Derive scheduler events from an object's old and new version.

A finished pod counts as deleted. Assigned and unscheduled pods have separate handlers, so binding a pod is an
addition for one and a deletion for the other.

`occurrences` is the entry point. An `Occurrence` is an event together with the two versions and its
*audience*, the pending pods for which the queue evaluates its queueing hints.

Source: kube-scheduler 1.34.1 eventhandlers.go, framework/events.go.
"""

from collections.abc import Callable, Iterator
from enum import Enum
from typing import Final, NamedTuple

from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.node import Node
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import held_requests
from ..index.group_names import group_name
from . import events
from .events import Action, ClusterEvent, Resource


class Audience(Enum):
    """The pending pods that an event is evaluated for."""

    ALL = "all"
    OWN = "own"
    """Only the pod that changed."""
    LOWER_OR_EQUAL = "lower or equal"
    """Pods of at most the changed pod's priority, for which it counted as running on its nominated node."""
    NOBODY = "nobody"


class Occurrence(NamedTuple):
    """One event with the objects that are passed to the hints."""

    event: ClusterEvent
    old: KubeObject | None
    new: KubeObject | None
    audience: Audience = Audience.ALL

    def is_evaluated_for(self, pod: Pod) -> bool:
        """Whether the queue evaluates hints for this pending pod."""
        if self.audience is Audience.OWN:
            return isinstance(self.new, Pod) and identity(self.new) == identity(pod)
        if self.audience is Audience.LOWER_OR_EQUAL:
            return isinstance(self.old, Pod) and pod.priority <= self.old.priority
        return self.audience is Audience.ALL


RESOURCES: Final[dict[str, Resource]] = {
    "PersistentVolume": Resource.PERSISTENT_VOLUME,
    "PersistentVolumeClaim": Resource.PERSISTENT_VOLUME_CLAIM,
    "CSINode": Resource.CSI_NODE,
    "CSIDriver": Resource.CSI_DRIVER,
    "CSIStorageCapacity": Resource.CSI_STORAGE_CAPACITY,
    "VolumeAttachment": Resource.VOLUME_ATTACHMENT,
    "StorageClass": Resource.STORAGE_CLASS,
    "ResourceClaim": Resource.RESOURCE_CLAIM,
    "ResourceSlice": Resource.RESOURCE_SLICE,
    "DeviceClass": Resource.DEVICE_CLASS,
    "Workload": Resource.WORKLOAD,
    "PodGroup": Resource.POD_GROUP,
    "CompositePodGroup": Resource.COMPOSITE_POD_GROUP,
}
"""Kinds with one event per addition, update or deletion. Nodes and pods have more specific events."""

_ALL_ON: Final = FeatureGates()


def identity(pod: Pod) -> str:
    """Return an id that distinguishes a pod from a later one of the same name: its uid, or else its key."""
    meta = pod.metadata
    return meta.uid or meta.key


def occurrences(
    old: KubeObject | None, new: KubeObject | None, gates: FeatureGates = _ALL_ON
) -> tuple[Occurrence, ...]:
    """Return the events of one change, in the order in which the handlers emit them.

    Parameters
    ----------
    old, new : KubeObject or None
        The versions before and after: `old` is None for an addition, and `new` for a deletion.

    Returns
    -------
    tuple of Occurrence
        Empty if the scheduler ignores the change, such as an unwatched kind or a node heartbeat.
    """
    if isinstance(new, Pod) or isinstance(old, Pod):
        return _pod_occurrences(_unfinished_pod(old), _unfinished_pod(new), gates)
    item = new if new is not None else old
    if isinstance(item, Node):
        return tuple(_node_occurrences(old, new))
    resource = RESOURCES.get(item.kind) if item is not None else None
    if resource is None:
        return ()
    if old is None:
        action = Action.ADD
    elif new is None:
        action = Action.DELETE
    else:
        action = Action.UPDATE
    return (Occurrence(ClusterEvent(resource, action), old, new),)


def _unfinished_pod(item: KubeObject | None) -> Pod | None:
    return item if isinstance(item, Pod) and not item.is_terminal else None


def _pod_occurrences(old: Pod | None, new: Pod | None, gates: FeatureGates) -> tuple[Occurrence, ...]:
    """Return the events of a pod's change, split between the handlers of assigned and of pending pods."""
    if (
        old is not None
        and new is not None
        and old.metadata is not new.metadata
        and identity(old) != identity(new)
    ):
        # Informers may merge a deletion and the addition of a pod of the same name into one update.
        return (*_pod_occurrences(old, None, gates), *_pod_occurrences(None, new, gates))
    was_assigned = old is not None and bool(old.spec.node_name)
    is_assigned = new is not None and bool(new.spec.node_name)
    if was_assigned:
        if is_assigned or new is None:
            return _assigned_occurrences(old, new, gates)
        return (*_assigned_occurrences(old, None, gates), *_pending_occurrences(None, new))
    if is_assigned:
        return (*_assigned_occurrences(None, new, gates), *_pending_occurrences(old, None))
    return _pending_occurrences(old, new)


def _assigned_occurrences(old: Pod | None, new: Pod | None, gates: FeatureGates) -> tuple[Occurrence, ...]:
    if new is not None and old is not None:
        return tuple([Occurrence(event, old, new) for event in pod_events(old, new, gates)])
    if new is not None:
        return (Occurrence(events.ASSIGNED_POD_ADD, None, new),)
    if old is not None:
        return (Occurrence(events.ASSIGNED_POD_DELETE, old, None),)
    return ()


def _pending_occurrences(old: Pod | None, new: Pod | None) -> tuple[Occurrence, ...]:
    if old is None:
        if new is None:
            return ()
        # A new pending pod can help others only if it completes their pod group.
        audience = Audience.NOBODY if group_name(new) is None else Audience.ALL
        return (Occurrence(events.POD_ADD, None, new, audience),)
    if new is None:
        emitted: tuple[Occurrence, ...] = (Occurrence(events.POD_DELETE, old, None, Audience.NOBODY),)
    else:
        emitted = tuple([Occurrence(event, old, new, Audience.OWN) for event in pod_events(old, new)])
    nominated = old.status.nominated_node_name
    if nominated and (new is None or new.status.nominated_node_name != nominated):
        # For pods of equal or lower priority, it counted as running on that node.
        emitted = (*emitted, Occurrence(events.ASSIGNED_POD_DELETE, old, None, Audience.LOWER_OR_EQUAL))
    return emitted


def _node_occurrences(old: KubeObject | None, new: KubeObject | None) -> Iterator[Occurrence]:
    if isinstance(old, Node) and isinstance(new, Node):
        for changed, action in _NODE_CHANGES:
            if changed(old, new):
                yield Occurrence(_NODE_EVENTS[action], old, new)
    elif new is not None:
        yield Occurrence(events.NODE_ADD, None, new)
    else:
        yield Occurrence(events.NODE_DELETE, old, None)


def _conditions(node: Node) -> dict[str, str]:
    return {item.type: item.status for item in node.status.conditions}


# Pairs of (whether an aspect differs between the old and the new node, the action that this emits).
_NODE_CHANGES: Final[tuple[tuple[Callable[[Node, Node], bool], Action], ...]] = (
    (lambda old, new: old.spec.unschedulable and not new.spec.unschedulable, Action.UPDATE_NODE_TAINT),
    (lambda old, new: old.status.allocatable != new.status.allocatable, Action.UPDATE_NODE_ALLOCATABLE),
    (lambda old, new: old.metadata.labels != new.metadata.labels, Action.UPDATE_NODE_LABEL),
    (lambda old, new: old.spec.taints != new.spec.taints, Action.UPDATE_NODE_TAINT),
    (
        lambda old, new: old.status is not new.status and _conditions(old) != _conditions(new),
        Action.UPDATE_NODE_CONDITION,
    ),
    (lambda old, new: old.metadata.annotations != new.metadata.annotations, Action.UPDATE_NODE_ANNOTATION),
    (
        lambda old, new: old.status.declared_features != new.status.declared_features,
        Action.UPDATE_NODE_DECLARED_FEATURE,
    ),
)


_NODE_EVENTS: Final = {action: ClusterEvent(Resource.NODE, action) for _, action in _NODE_CHANGES}


def pod_events(old: Pod, new: Pod, gates: FeatureGates = _ALL_ON) -> tuple[ClusterEvent, ...]:
    """Return the events of a pod's update: one for each aspect that changed, else one general update."""
    if old.spec is new.spec and old.metadata is new.metadata and _same_status(old, new):
        # Fast path for most updates.
        return (events.ASSIGNED_POD_UPDATE if new.spec.node_name else events.POD_UPDATE,)
    resource = Resource.ASSIGNED_POD if new.spec.node_name else Resource.UNSCHEDULABLE_POD
    actions = [action for changed, action in _POD_CHANGES if changed(old, new)]
    if _scaled_down(old, new, gates):
        # In upstream's order, a scale-down comes right after a label change, if there is one.
        position = 1 if Action.UPDATE_POD_LABEL in actions else 0
        actions.insert(position, Action.UPDATE_POD_SCALE_DOWN)
    return tuple(ClusterEvent(resource, action) for action in actions or [Action.UPDATE])


def _same_status(old: Pod, new: Pod) -> bool:
    """Whether all status fields that can trigger a specific event are unchanged, mostly by identity."""
    before, after = old.status, new.status
    return (
        before.container_statuses is after.container_statuses
        and before.init_container_statuses is after.init_container_statuses
        and before.resources is after.resources
        and before.allocated_resources == after.allocated_resources
        and before.resource_claim_statuses is after.resource_claim_statuses
    )


def _scaled_down(old: Pod, new: Pod, gates: FeatureGates) -> bool:
    before, after = held_requests(old, gates), held_requests(new, gates)
    return any(name not in after or after[name] < amount for name, amount in before.items())


_POD_CHANGES: Final[tuple[tuple[Callable[[Pod, Pod], bool], Action], ...]] = (
    (lambda old, new: old.metadata.labels != new.metadata.labels, Action.UPDATE_POD_LABEL),
    (
        lambda old, new: bool(old.spec.scheduling_gates) and not new.spec.scheduling_gates,
        Action.UPDATE_POD_SCHEDULING_GATES_ELIMINATED,
    ),
    (lambda old, new: len(old.spec.tolerations) != len(new.spec.tolerations), Action.UPDATE_POD_TOLERATION),
    (
        lambda old, new: old.status.resource_claim_statuses != new.status.resource_claim_statuses,
        Action.UPDATE_POD_GENERATED_RESOURCE_CLAIM,
    ),
)


def schedulable_change(old: Pod, new: Pod) -> bool:
    """Whether an update of a pending pod could make it schedulable, if queueing hints are off.

    Changes to the pod's status are ignored, except for the claims that were created for it.
    """
    return (
        old.spec != new.spec
        or old.metadata.labels != new.metadata.labels
        or old.metadata.annotations != new.metadata.annotations
        or old.metadata.deletion_timestamp != new.metadata.deletion_timestamp
        or old.metadata.owner_references != new.metadata.owner_references
        or old.status.resource_claim_statuses != new.status.resource_claim_statuses
        or old.status.extended_resource_claim_status != new.status.extended_resource_claim_status
    )
