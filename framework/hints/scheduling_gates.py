"""SchedulingGates: a pod waits until its last gate is removed.

Source: kube-scheduler 1.34.1 plugins/schedulinggates.
"""

from typing import ClassVar

from ...models.kubernetes.pod import Pod
from ..definitions import names
from ..events.changes import identity
from ..events.events import Action, ClusterEvent, Resource
from .base import HintPlugin, QueueingHint, Registration, queue, skip


class SchedulingGates(HintPlugin):
    """Requeues a pod when its scheduling gates are removed."""

    name: ClassVar[str] = names.SCHEDULING_GATES

    def events_to_register(self) -> tuple[Registration, ...]:
        """Register the removal of the last gate."""
        event = ClusterEvent(Resource.POD, Action.UPDATE_POD_SCHEDULING_GATES_ELIMINATED)
        return (Registration(event, self._after_gates),)

    def _after_gates(self, pod: Pod, old: Pod | None, new: Pod) -> QueueingHint:
        if identity(new) != identity(pod):
            return skip("another pod's scheduling gates changed")
        return queue("the pod's scheduling gates were removed")
