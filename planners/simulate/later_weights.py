"""Check `weight_by` against a whole scenario, since one of its rounds may have nothing that it names."""

from collections.abc import Iterator
from dataclasses import replace

from ...models.errors import KubestowError
from ...models.inputs.scenario import Put, Scenario, pod_templates
from ...models.kubernetes.controllers import DaemonSet, Deployment, Job, ReplicaSet, StatefulSet
from ...models.kubernetes.custom_workloads import CustomWorkload
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.node import Node
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import pod_requests
from ...simulation.snapshots import objects_of


def with_checked_weight(scenario: Scenario) -> Scenario:
    """Let rounds lack the annotation or resource of `weight_by`; raise KubestowError if all objects do."""
    snapshot = scenario.snapshot
    if snapshot.weight_by in ("", "gangs", "cpu", "memory", "ephemeral-storage"):
        return scenario
    objects = [*objects_of(snapshot), *snapshot.custom_resources]
    objects += (group.template for group in (scenario.autoscaler.groups if scenario.autoscaler else ()))
    for event in scenario.events:
        objects += event.action.objects if isinstance(event.action, Put) else pod_templates(event.action)
    names = {snapshot.weight_by, snapshot.weight_by.partition(":")[0]}
    if not any(name in names for item in objects for name in _weights_in(item)):
        raise KubestowError(
            f"weight by {snapshot.weight_by!r}: nothing in {scenario.name} has it; "
            "choose pods, gangs, a resource, a DeviceClass or annotation:KEY"
        )
    return replace(scenario, snapshot=replace(snapshot, is_weight_checked=True))


def _weights_in(item: KubeObject) -> Iterator[str]:
    annotations: list[str] = []
    if isinstance(item, Node):
        yield from item.status.allocatable
    elif item.kind == "DeviceClass":
        yield item.name
    elif isinstance(item, Pod):
        yield from pod_requests(item)
        annotations += item.metadata.annotations
    elif isinstance(item, DaemonSet | Deployment | Job | ReplicaSet | StatefulSet):
        annotations += item.spec.template.metadata.annotations
    elif isinstance(item, CustomWorkload):
        for pod_set in item.spec.reduced_pod_sets:
            annotations += pod_set.template.metadata.annotations
    yield from (f"annotation:{key}" for key in annotations)
