"""PreEnqueue: pods that the queue keeps out before any scheduling attempt.

Source: kube-scheduler 1.34.1 plugins/schedulinggates, plugins/dynamicresources, plugins/defaultpreemption.
"""

from collections.abc import Callable, Mapping
from typing import Final

from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.pod import Pod
from ..definitions import names
from ..definitions.default_plugins import PRE_ENQUEUE
from ..definitions.profile import Profile
from ..dra.pod_claims import UnusableClaimError
from ..events.changes import identity
from ..events.objects import ObjectStore
from ..hints.dynamic_resources import pod_claims
from .gangs import Gangs
from .queued_pod import QueuedPod

PREEMPTING: Final = "waiting for the preemption for this pod to be finished"


class PreEnqueue:
    """The PreEnqueue plugins of every profile.

    Parameters
    ----------
    profiles : mapping
        By schedulerName.
    objects : ObjectStore
        The store in which ResourceClaims are looked up.
    gates : FeatureGates
    preempting : set of str
        The identities of pods whose victims are still being deleted; the preempting component keeps it up to
        date.
    gangs : Gangs
    """

    def __init__(
        self,
        profiles: Mapping[str, Profile],
        objects: ObjectStore,
        gates: FeatureGates,
        preempting: set[str],
        gangs: Gangs,
    ) -> None:
        self._pod_claims = pod_claims(objects, gates)
        self.preempting = preempting
        checks: dict[str, Callable[[Pod], str]] = {names.DYNAMIC_RESOURCES: self._check_claims}
        if gangs.enabled:
            checks[names.GANG_SCHEDULING] = gangs.reason
        if gates.enabled("PodSchedulingReadiness"):
            checks[names.SCHEDULING_GATES] = _scheduling_gates
        if gates.enabled("SchedulerAsyncPreemption"):
            checks[names.DEFAULT_PREEMPTION] = self._check_preemption
        self._checks = {
            name: {plugin: checks[plugin] for plugin in _pre_enqueue_plugins(profile) if plugin in checks}
            for name, profile in profiles.items()
        }

    def run(self, item: QueuedPod) -> bool:
        """Run the PreEnqueue plugins for a pod, starting with the one that last rejected it.

        A plugin that refuses becomes the pod's gating plugin, and one of its rejectors.

        Returns
        -------
        bool
            Whether all plugins admit it.
        """
        checks = self._checks[item.scheduler]
        order = checks
        if item.gating_plugin in checks:
            order = {item.gating_plugin: checks[item.gating_plugin], **checks}
        for plugin, check in order.items():
            if check(item.pod):
                item.gating_plugin = plugin
                item.unschedulable_plugins.add(plugin)
                return False
        item.gating_plugin = ""
        return True

    def admits(self, item: QueuedPod) -> bool:
        """Whether `run` would admit a pod."""
        return not any(check(item.pod) for check in self._checks[item.scheduler].values())

    def _check_claims(self, pod: Pod) -> str:
        if not pod.spec.resource_claims:
            return ""
        try:
            self._pod_claims.of(pod)
        except UnusableClaimError as problem:
            return str(problem)
        return ""

    def _check_preemption(self, pod: Pod) -> str:
        return PREEMPTING if self.preempting and identity(pod) in self.preempting else ""


def _pre_enqueue_plugins(profile: Profile) -> tuple[str, ...]:
    """Return a profile's PreEnqueue plugins.

    SchedulingGates is always included, because the API server never binds a gated pod. GangScheduling also
    applies in every profile, as in a round.
    """
    return tuple(dict.fromkeys((*profile.points[PRE_ENQUEUE], names.SCHEDULING_GATES, names.GANG_SCHEDULING)))


def _scheduling_gates(pod: Pod) -> str:
    if not pod.spec.scheduling_gates:
        return ""
    gates = ", ".join(gate.name for gate in pod.spec.scheduling_gates)
    return f"waiting for scheduling gates: {gates}"
