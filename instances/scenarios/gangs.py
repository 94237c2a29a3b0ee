"""Prepare a scenario for the gangs of Kueue, Volcano, KAI, coscheduling and Jobs.

Such gangs are translated into pod groups (`instances.other_schedulers`), and again whenever objects arrive.
"""

from collections.abc import Collection, Iterator
from dataclasses import replace

from ...models.inputs.scenario import Put, Scenario, pod_templates
from ...models.kubernetes.controllers import Deployment, Job, ReplicaSet, StatefulSet
from ...models.kubernetes.custom_workloads import CustomWorkload
from ...models.kubernetes.kueue import KueueWorkload
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.volcano import VolcanoJob
from ...models.lifecycle.gang_marks import has_gang_marks, has_gpu_fraction, needs_cards
from ...models.lifecycle.owners import with_spec
from ...models.snapshot import Snapshot
from ..other_schedulers.gpu_cards import KAI, device_class, driver_of
from ..other_schedulers.kueue_defaults import DefaultQueues
from ..other_schedulers.translate import retranslated
from ..profiles import with_default_profiles

_WithPods = Pod | Job | Deployment | ReplicaSet | StatefulSet


def with_gangs(scenario: Scenario) -> Scenario:
    """Add the translator and the scheduler profiles, if the scenario has such gangs or GPU shares."""
    start = scenario.snapshot
    defaults = DefaultQueues(start)
    events = (
        replace(event, action=Put(tuple(map(defaults.queued, event.action.objects))))
        if isinstance(event.action, Put)
        else event
        for event in scenario.events
    )
    scenario = replace(scenario, events=tuple(events))
    objects = [*start.pods, *start.jobs, *start.deployments, *start.stateful_sets, *start.custom_resources]
    for event in scenario.events:
        if isinstance(event.action, Put):
            objects += event.action.objects
        objects += pod_templates(event.action)
    has_cards = any(item.name == driver_of(KAI) for item in start.device_classes)
    if not has_cards and any(has_gpu_fraction(item) for item in objects if isinstance(item, _WithPods)):
        # Pods that start before the first fraction arrives must hold their cards too.
        start = retranslated(replace(start, device_classes=(*start.device_classes, device_class(KAI))), ())
    if names := {name for item in objects for name in _schedulers(item, start)}:
        return replace(
            scenario, snapshot=_unreserved(with_default_profiles(start, names)), translate=_translate
        )
    return scenario


def _schedulers(item: KubeObject, start: Snapshot) -> Iterator[str]:
    """Yield the scheduler names of an object's pods, if it belongs to a gang system or needs cards."""
    if isinstance(item, VolcanoJob):
        yield item.spec.scheduler_name or "volcano"
    elif isinstance(item, KueueWorkload):
        yield from (pod_set.template.spec.scheduler_name for pod_set in item.spec.pod_sets)
    elif isinstance(item, CustomWorkload):
        yield from (pod_set.template.spec.scheduler_name for pod_set in item.spec.reduced_pod_sets)
    elif isinstance(item, _WithPods) and (has_gang_marks(item) or needs_cards(item, start)):
        yield (item if isinstance(item, Pod) else item.spec.template).spec.scheduler_name


def _translate(snapshot: Snapshot, arrived: Collection[KubeObject]) -> Snapshot:
    """Translate again, releasing the held pods whose gang is now complete."""
    return _unreserved(retranslated(snapshot, arrived))


def _unreserved(snapshot: Snapshot) -> Snapshot:
    """Charge quota to the running pods themselves, so that it is released when they end."""
    pods = (
        with_spec(pod, queueing=queueing.model_copy(update={"reserved": False}))
        if (queueing := pod.spec.queueing) and queueing.reserved
        else pod
        for pod in snapshot.pods
    )
    quotas = (replace(quota, used=0) for quota in snapshot.quotas)
    return replace(snapshot, pods=tuple(pods), quotas=tuple(quotas))
