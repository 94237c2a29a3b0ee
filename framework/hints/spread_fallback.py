"""KEP-3990's additions to PodTopologySpread's hints: the pod's own status, and time.

Upstream does not implement them. If the gate PodTopologySpreadFallbackMode is off, the hints equal
upstream's.

A hard constraint *falls back*, that is, becomes soft, once all its `fallbackCriteria` hold: preemption has
failed, or node provisioning has failed or timed out (`index.fallback`). A pod is retried when that happens.
"""

from collections.abc import Hashable
from datetime import UTC, datetime
from typing import TYPE_CHECKING, cast

from ...models.kubernetes.pod import Pod, TopologySpreadConstraint
from ..events.changes import identity
from ..events.events import Action, ClusterEvent, Resource
from ..events.time_event import TIME_PASSED, Moment
from ..index.fallback import criteria_held, falls_back, may_fall_back
from .base import QueueingHint, Registration, queue, skip
from .pod_topology_spread import PodTopologySpread

if TYPE_CHECKING:
    from ...models.kubernetes.config import PodTopologySpreadArgs


class FallbackSpread(PodTopologySpread):
    """Also requeues a pod when one of its own or default constraints starts to fall back."""

    def events_to_register(self) -> tuple[Registration, ...]:
        """Register upstream's events, the pod's own status, and time if there is a timeout."""
        events = super().events_to_register()
        if not self.gates.enabled("PodTopologySpreadFallbackMode"):
            return events
        pod_updated = ClusterEvent(Resource.UNSCHEDULABLE_POD, Action.UPDATE)
        events = (*events, Registration(pod_updated, self._after_status, concerns=self._may_fall_back))
        if self._args.node_provisioning_timeout is not None:
            timeout = Registration(TIME_PASSED, self._after_time, concerns=self._may_fall_back)
            events = (*events, timeout)
        return events

    def traits(self, pod: Pod) -> Hashable:
        """Return a key that is equal for pods with equal hint results; unique if the pod can fall back."""
        if self._may_fall_back(pod):
            return identity(pod)
        return super().traits(pod)

    def _may_fall_back(self, pod: Pod) -> bool:
        return self.gates.enabled("PodTopologySpreadFallbackMode") and may_fall_back(pod, self._args)

    @property
    def _args(self) -> PodTopologySpreadArgs:
        return cast("PodTopologySpreadArgs", self.args)

    def _falling_back(self, pod: Pod, now: datetime | None) -> set[int]:
        """Return the indices of the constraints that fall back; the timeout is ignored if `now` is None."""
        args = self._args
        if now is None:
            args = args.model_copy(update={"node_provisioning_timeout": None})
        criteria = criteria_held(pod, args, now or datetime.max.replace(tzinfo=UTC))
        constraints: tuple[TopologySpreadConstraint, ...] = (
            pod.spec.topology_spread_constraints or args.default_constraints
        )
        return {
            k for k, c in enumerate(constraints) if c.is_hard and falls_back(c.fallback_criteria, criteria)
        }

    def _after_status(self, pod: Pod, old: Pod | None, new: Pod | None) -> QueueingHint:
        if old is None or new is None or identity(new) != identity(pod):
            return skip("another pod's status changed")
        if self._falling_back(new, None) - self._falling_back(old, None):
            return queue("a constraint starts to fall back")
        return skip("no constraint starts to fall back")

    def _after_time(self, pod: Pod, old: object, new: Moment) -> QueueingHint:
        if self._falling_back(pod, new.now) - self._falling_back(pod, None):
            return queue("node provisioning timed out")
        return skip("node provisioning has not timed out yet")
