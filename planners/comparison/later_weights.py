"""Check `weight_by` against a whole scenario, since one of its rounds may have nothing that it names."""

from collections.abc import Iterator
from dataclasses import replace

from ...models.inputs.scenario import Put, Scenario, pod_templates
from ...models.kubernetes.controllers import DaemonSet, Deployment, Job, ReplicaSet, StatefulSet
from ...models.kubernetes.custom_workloads import CustomWorkload
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.node import Node
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import pod_requests
from ...simulation.snapshots import objects_of


def with_checked_weight(scenario: Scenario) -> Scenario:
    """Let rounds lack the annotation or resource of `weight_by`, if any object of the scenario has it."""
    snapshot = scenario.snapshot
    if not snapshot.weight_by:
        return scenario
    objects = [*objects_of(snapshot), *snapshot.custom_resources]
    objects += (group.template for group in (scenario.autoscaler.groups if scenario.autoscaler else ()))
    for event in scenario.events:
        objects += event.action.objects if isinstance(event.action, Put) else pod_templates(event.action)
    names = {snapshot.weight_by, snapshot.weight_by.partition(":")[0]}
    is_known = any(name in names for item in objects for name in _weights_in(item))
    return replace(scenario, snapshot=replace(snapshot, is_weight_checked=is_known))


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
