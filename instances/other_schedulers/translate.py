"""Translate all gangs and queues of other systems in a snapshot, by running each adapter in turn."""

from collections.abc import Collection
from dataclasses import replace
from typing import Final

from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.pod import Pod
from ...models.lifecycle.owners import with_spec
from ...models.snapshot import Snapshot
from ..profiles import with_default_profiles
from . import coscheduling, exclusive_topology, gpu_shares, jobs, kai, kueue, operators, volcano
from .kueue_defaults import DefaultQueues
from .translation import HELD, Translation

# The order matters. Among other things, a pod joins only the first gang that claims it.
_ADAPTERS: Final = (
    operators.create_pods,  # first, so that all others see these pods
    volcano.translate,
    kai.translate,
    coscheduling.translate,
    jobs.translate,
    kueue.translate,  # after the gang schedulers, whose gangs take precedence
    exclusive_topology.translate,
    operators.translate,  # groups only the pods that are still in no gang
    gpu_shares.translate,  # last, when all pods exist
)


def translated(snapshot: Snapshot, creating: Collection[KubeObject] | None = None) -> Snapshot:
    """Return a snapshot in which other systems' gangs are pod groups and queued jobs have pending pods.

    Parameters
    ----------
    creating : collection of KubeObject, or None
        The queued jobs whose missing pods are created. None means all jobs; an empty collection, no job.
    """
    if not _is_translated(snapshot):
        return _run_adapters(snapshot, creating)
    # Kubestow wrote this snapshot, without its quotas, jobs and rules' origins. Translate it again for those.
    again = retranslated(snapshot, creating=())
    return replace(
        snapshot, quotas=again.quotas, imposed_rules=again.imposed_rules, managed_jobs=again.managed_jobs
    )


def _run_adapters(snapshot: Snapshot, creating: Collection[KubeObject] | None) -> Snapshot:
    defaults = DefaultQueues(snapshot)
    snapshot = defaults.applied()
    creating = None if creating is None else list(map(defaults.queued, creating))
    translation = Translation(replace(snapshot, quotas=()), creating)
    for adapter in _ADAPTERS:
        adapter(translation)
    result = with_default_profiles(translation.result(), translation.schedulers)
    return replace(result, quotas=()) if snapshot.ignores_quotas else result


def _is_translated(snapshot: Snapshot) -> bool:
    """Whether a snapshot has pod groups or `queueing` fields that an earlier translation added."""
    has_translated_groups = any(group.spec.translated_from for group in snapshot.pod_groups)
    return has_translated_groups or any(pod.spec.queueing for pod in snapshot.pods)


def retranslated(snapshot: Snapshot, creating: Collection[KubeObject] | None = None) -> Snapshot:
    """Translate a snapshot again after its workloads changed; `creating` is as in `translated`.

    The groups and `queueing` fields of the earlier translation are removed first.
    """
    translated_groups = {group.key for group in snapshot.pod_groups if group.spec.translated_from}
    pods = (
        with_spec(pod, scheduling_group=None)
        if (group := pod.spec.scheduling_group)
        and f"{pod.namespace}/{group.pod_group_name}" in translated_groups
        else pod
        for pod in map(without_translation, snapshot.pods)
    )
    return _run_adapters(
        replace(
            snapshot,
            pods=tuple(pods),
            pod_groups=tuple(g for g in snapshot.pod_groups if not g.spec.translated_from),
            composite_pod_groups=tuple(
                g for g in snapshot.composite_pod_groups if not g.spec.translated_from
            ),
        ),
        creating,
    )


def with_new_pods_translated(snapshot: Snapshot) -> Snapshot:
    """Put new pods into the gangs and queues of other systems, such as Volcano, if the input has any."""
    return retranslated(snapshot, ()) if snapshot.managed_jobs else snapshot


def without_translation(pod: Pod) -> Pod:
    """Undo a pod's translation: restore its own priority, and remove `queueing` and kubestow's own gate."""
    if (queueing := pod.spec.queueing) is None:
        return pod
    priority = pod.spec.priority if queueing.pod_priority is None else queueing.pod_priority
    gates = tuple(gate for gate in pod.spec.scheduling_gates if gate != HELD)
    return with_spec(pod, queueing=None, priority=priority, scheduling_gates=gates)
