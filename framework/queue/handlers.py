"""Event handlers, which translate cluster changes into calls to the queue.

`change` accepts any object and derives its events (`Occurrence`). An event either adds, updates or deletes a
pending pod in the queue, or may requeue the unschedulable pods in its `Audience`. Queueing hints select these
pods; if their gate is off, `_preselected` applies kube-scheduler's older checks.

Source: kube-scheduler 1.34.1 eventhandlers.go.
"""

from collections.abc import Callable

from ...models.kubernetes.controllers import Namespace
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.node import Node
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup
from ..definitions import names
from ..events import events
from ..events.changes import Audience, Occurrence, occurrences
from ..events.events import Action, ClusterEvent, Resource
from ..index.affinity import parse_terms
from ..index.group_names import GroupName, group_name, parent_of
from .node_check import may_fit
from .queued_pod import QueuedPod
from .scheduling_queue import SchedulingQueue


class EventHandlers:
    """Updates the queue's object store and notifies the queue.

    Parameters
    ----------
    queue : SchedulingQueue
    """

    def __init__(self, queue: SchedulingQueue) -> None:
        self._queue = queue

    def change(self, old: KubeObject | None, new: KubeObject | None) -> tuple[Occurrence, ...]:
        """Handle the addition, change or deletion of an object.

        Parameters
        ----------
        old, new : KubeObject or None
            The versions before and after.

        Returns
        -------
        tuple of Occurrence
            The events that the change emits, whether or not any pod waits for them.
        """
        self._release(old)
        self._release(new)
        self._queue.objects.apply(old, new)
        emitted = occurrences(old, new, self._queue.gates)
        if not emitted:
            return ()
        if not self._queue.trees.enabled and isinstance(new or old, CompositePodGroup):
            return ()  # a scheduler without group trees does not watch them
        updated = False
        for occurrence in emitted:
            event, audience = occurrence.event, occurrence.audience
            if audience is Audience.OWN:  # the event concerns only the changed pod itself
                # One update may be several events; the queue derives them itself.
                if not updated:
                    self._update(occurrence)
                updated = True
                continue
            if event is events.POD_ADD or event is events.POD_DELETE:
                self._add_or_delete(occurrence)
            if audience is not Audience.NOBODY:
                self._requeue_affected(occurrence)
        return emitted

    def _release(self, item: KubeObject | None) -> None:
        """Take the pods out of the backlog for which a change may alter PreEnqueue or the group's hints."""
        if isinstance(item, Pod):
            self._queue.release(item)
        elif isinstance(item, PodGroup) and not (parent_of(item) or item.spec.resource_claims):
            self._queue.backlog.release(GroupName(item.namespace, "", item.name, ""))
        elif item is not None and item.kind in ("PodGroup", "CompositePodGroup", "Workload", "ResourceClaim"):
            self._queue.release_all()

    # Shortcuts of `change` for callers that already know the kind of pod change.

    def pod_added(self, pod: Pod) -> None:
        """Handle the addition of a pending pod."""
        queue = self._queue
        queue.release(pod)
        queue.objects.put_pod(pod)
        if queue.responsible_for(pod):
            queue.add(pod)
        if group_name(pod) is not None:
            self._notify(events.POD_ADD, None, pod)

    def pod_bound(self, old: Pod, new: Pod) -> None:
        """Handle the binding of a pending pod."""
        queue = self._queue
        queue.release(old)
        queue.objects.put_pod(new)
        self._notify(events.ASSIGNED_POD_ADD, None, new)
        if queue.responsible_for(old):
            queue.delete(old)
        if old.status.nominated_node_name:
            # Its reservation ends. For pods of at most its priority, that is like the deletion of a pod.
            self._requeue_affected(Occurrence(events.ASSIGNED_POD_DELETE, old, None, Audience.LOWER_OR_EQUAL))

    def pod_updated(self, old: Pod, new: Pod) -> None:
        """Handle an update of an assigned pod that raises no more specific event."""
        self._queue.objects.put_pod(new)
        self._notify(events.ASSIGNED_POD_UPDATE, old, new)

    def pod_removed(self, pod: Pod) -> None:
        """Handle the completion or deletion of an assigned pod."""
        self._queue.release(pod)
        self._queue.objects.remove(pod)
        self._notify(events.ASSIGNED_POD_DELETE, pod, None)

    def _notify(self, event: ClusterEvent, old: Pod | None, new: Pod | None) -> None:
        """Call `_requeue_affected` for a pod event, unless no pod is unschedulable or in flight."""
        if self._queue.can_requeue_any_pod(event):
            self._requeue_affected(Occurrence(event, old, new))

    def _update(self, occurrence: Occurrence) -> None:
        old, new = occurrence.old, occurrence.new
        if isinstance(old, Pod) and isinstance(new, Pod) and self._queue.responsible_for(old):
            self._queue.update(old, new)

    def _add_or_delete(self, occurrence: Occurrence) -> None:
        pod = occurrence.new or occurrence.old
        if not isinstance(pod, Pod) or not self._queue.responsible_for(pod):
            return
        if occurrence.event is events.POD_ADD:
            self._queue.add(pod)
        else:
            self._queue.delete(pod)

    def _requeue_affected(self, occurrence: Occurrence) -> None:
        """Let the queue retry the unschedulable pods that an event may help."""
        if not self._queue.is_of_interest(occurrence.event):  # no plugin is registered for it
            return
        # This audience means that a pod lost its nomination, which matters only for this scheduler's pods.
        if occurrence.audience is Audience.LOWER_OR_EQUAL and not (
            isinstance(occurrence.old, Pod) and self._queue.responsible_for(occurrence.old)
        ):
            return
        if self._queue.hints_enabled:
            self._queue.move_all(occurrence)
        else:
            self._queue.move_all(occurrence, self._preselected(occurrence))

    def _preselected(self, occurrence: Occurrence) -> Callable[[QueuedPod], bool] | None:
        """Return which pods to consider without hints; None for all.

        An added or changed node is first pre-checked against each pod. Added or changed pods only concern
        pods whose rules depend on other pods.
        """
        changed = occurrence.new
        if isinstance(changed, Node):
            objects = self._queue.objects
            return lambda item: may_fit(item.pod, changed, objects, self._queue.gates)
        event = occurrence.event
        scaled = event.action == Action.UPDATE_POD_SCALE_DOWN
        if isinstance(changed, Pod) and event.resource is Resource.ASSIGNED_POD and not scaled:
            return lambda item: self._depends_on(item, changed)
        if occurrence.audience is Audience.LOWER_OR_EQUAL:
            return lambda item: occurrence.is_evaluated_for(item.pod)
        return None

    def _depends_on(self, item: QueuedPod, other: Pod) -> bool:
        """Whether another pod may satisfy a waiting pod's spread constraints or required affinity."""
        if names.POD_TOPOLOGY_SPREAD in item.unschedulable_plugins and item.pod.namespace == other.namespace:
            return True
        namespace = self._queue.objects.get(Namespace, other.namespace)
        namespaces = {other.namespace: namespace.metadata.labels if namespace is not None else {}}
        terms = parse_terms(item.pod, namespaces).required_affinity
        return any(
            term.matches_incoming_pod(other.namespace, other.metadata.labels, namespaces) for term in terms
        )
