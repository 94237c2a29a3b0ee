"""Extended resources that are backed by DRA devices (KEP-5004).

An extended resource maps to a DeviceClass if the class names it in `extendedResourceName`, or if the resource
is called `deviceclass.resource.kubernetes.io/<class>`.

A node whose allocatable lists the resource *offers* it through a device plugin, and NodeResourcesFit checks
it as usual. Whether an allocatable of 0 counts as an offer depends on the release. On any other node, the
scheduler creates an in-memory ResourceClaim for the pod, with one request per container and resource.

Source: plugins/dynamicresources (extendeddynamicresources.go), plugins/noderesources/fit.go.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.kubernetes import resource_api
from ..index.caches import Dependency, cached
from ..index.podinfo import EARLIEST

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ...models.kubernetes.pod import Pod
    from ..definitions.arrays import Bools
    from ..index.cluster import Cluster

PREFIX: Final = "deviceclass.resource.kubernetes.io/"
IN_MEMORY: Final = "<extended-resources>"
"""The name that the claim has in error texts."""


def class_by_resource(classes: Iterable[resource_api.DeviceClass]) -> dict[str, str]:
    """Return the DeviceClass of each resource; if several name the same resource, the newest wins."""
    # Later entries overwrite earlier ones, so the newest class comes last. The smallest name wins ties.
    listed = sorted(classes, key=lambda item: item.name, reverse=True)
    listed.sort(key=lambda item: item.metadata.creation_timestamp or EARLIEST)
    classes_by_resource = {f"{PREFIX}{item.name}": item.name for item in listed}
    classes_by_resource.update(
        {item.spec.extended_resource_name: item.name for item in listed if item.spec.extended_resource_name}
    )
    return classes_by_resource


@cached(Dependency.INPUT)
def mapped_resources(cluster: Cluster) -> Mapping[str, str]:
    """Return the DeviceClass of each resource that maps to one; empty if the gate is off."""
    gates = cluster.gates
    if not (gates.enabled("DynamicResourceAllocation") and gates.enabled("DRAExtendedResource")):
        return {}
    by_resource = class_by_resource(cluster.snapshot.device_classes)
    return {name: by_resource[name] for name in cluster.resources if name in by_resource}


def device_backed_resources(cluster: Cluster, i: int) -> tuple[str, ...]:
    """Return the extended resources of pod i that map to a DeviceClass."""
    mapped = mapped_resources(cluster)
    if not mapped:
        return ()
    request = cluster.pods[i].request
    return tuple(name for name in mapped if request[cluster.resource_index[name]])


@cached(Dependency.NODES)
def nodes_with_allocatable(cluster: Cluster, resource: str) -> Bools:
    """Return which nodes offer a resource themselves; bool[N], shared."""
    minimum = 0 if cluster.release.empty_offers else 1  # a node that does not list the resource gets -1
    amounts = [node.status.allocatable.get(resource, -1) for node in cluster.nodes]
    return np.array([amount >= minimum for amount in amounts], dtype=np.bool_)


def served_resources(cluster: Cluster, i: int, n: int) -> dict[str, str]:
    """Return pod i's resources that need DRA devices on node n, each with its DeviceClass."""
    classes = mapped_resources(cluster)
    return {
        r: classes[r]
        for r in device_backed_resources(cluster, i)
        if not nodes_with_allocatable(cluster, r)[n]
    }


def claim_for(pod: Pod, resources: Mapping[str, str]) -> resource_api.DeviceClaim:
    """Return the in-memory claim for the given extended resources of a pod.

    Parameters
    ----------
    pod : Pod
    resources : mapping
        Resource to device class.
    """
    requests: list[resource_api.DeviceRequest] = []
    for c, container in enumerate((*pod.spec.init_containers, *pod.spec.containers)):
        container_requests = container.resources.requests
        for r, name in enumerate(sorted(container_requests)):
            amount = container_requests[name]
            if name in resources and amount and amount.denominator == 1:
                exactly = resource_api.ExactDeviceRequest(
                    device_class_name=resources[name], count=int(amount)
                )
                requests.append(
                    resource_api.DeviceRequest(name=f"container-{c}-request-{r}", exactly=exactly)
                )
    return resource_api.DeviceClaim(requests=tuple(sorted(requests, key=lambda item: item.name)))
