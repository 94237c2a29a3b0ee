"""DefaultPreemption: holds a pod back while the victims of its preemption are being deleted.

It registers pod deletions only so that its PreEnqueue runs again. Whether the pod is retried is decided by
the hints of the plugin that rejected it.

Source: kube-scheduler 1.34.1 plugins/defaultpreemption.
"""

from typing import ClassVar

from ...models.kubernetes.pod import Pod
from ..definitions import names
from ..events.events import Action, ClusterEvent, Resource
from .base import HintPlugin, QueueingHint, Registration, skip


class DefaultPreemption(HintPlugin):
    """Never requeues a pod by itself."""

    name: ClassVar[str] = names.DEFAULT_PREEMPTION

    def events_to_register(self) -> tuple[Registration, ...]:
        """Register pod deletions."""
        return (Registration(ClusterEvent(Resource.POD, Action.DELETE), self._after_deletion),)

    def _after_deletion(self, pod: Pod, old: Pod, new: None) -> QueueingHint:
        return skip("preemption alone requeues no pod")
