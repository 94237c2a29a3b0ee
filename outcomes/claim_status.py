"""Convert a plan's allocations to the ResourceClaim status that kube-scheduler would write.

Source: resource.k8s.io/v1 (AllocationResult); k8s.io/dynamic-resource-allocation/structured for results and
configurations; plugins/dynamicresources for the claims of extended resources (KEP-5004).
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from ..framework.dra.extended import claim_for, served_resources
from ..framework.dra.index import device_index
from .device_allocations import newest_devices

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ..framework.dra.allocation import Allocation
    from ..framework.dra.devices import Device, DeviceId
    from ..framework.dra.index import DeviceIndex
    from ..framework.index.cluster import Cluster
    from ..models.kubernetes.resource_api import (
        DeviceClaim,
        DeviceRequest,
        DeviceSubRequest,
        ExactDeviceRequest,
    )


class ClaimStatuses:
    """Writes `status.allocation` for a cluster whose plan allocates devices."""

    def __init__(self, cluster: Cluster) -> None:
        index = device_index(cluster)
        assert index is not None
        self._cluster = cluster
        self._index: DeviceIndex = index
        self._newest: Mapping[DeviceId, Device] = newest_devices(index)

    def allocation(self, claim: DeviceClaim, allocation: Allocation) -> dict[str, Any]:
        """Return the `status.allocation` of a claim that has requests."""
        served = {result.request for result in allocation.results}
        requests = {name: request for name, request in _requests_by_name(claim) if name in served}
        results = []
        for result, written in zip(allocation.results, allocation.document(), strict=True):
            device, request = self._newest[result.id].spec, requests.get(result.request)
            if request is not None and request.tolerations:
                dumped = (t.model_dump(by_alias=True, mode="json") for t in request.tolerations)
                # An empty effect means every effect, and the API omits it.
                written["tolerations"] = [
                    {name: value for name, value in item.items() if value not in (None, "")}
                    for item in dumped
                ]
            for name, conditions in (
                ("bindingConditions", device.binding_conditions),
                ("bindingFailureConditions", device.binding_failure_conditions),
            ):
                if conditions:
                    written[name] = list(conditions)
            results.append(written)
        devices: dict[str, Any] = {"results": results}
        if config := [*self._class_configs(requests), *_claim_configs(claim, requests)]:
            devices["config"] = config
        status: dict[str, Any] = {"devices": devices}
        if allocation.selector is not None:
            status["nodeSelector"] = allocation.selector.model_dump(
                by_alias=True, mode="json", exclude_defaults=True
            )
        return status

    def _class_configs(
        self, requests: Mapping[str, ExactDeviceRequest | DeviceSubRequest]
    ) -> Iterator[dict[str, Any]]:
        """Yield the configuration that each request inherits from its DeviceClass."""
        for name, request in requests.items():
            device_class = self._index.classes.get(request.device_class_name)
            if device_class is not None:
                for text in device_class.spec.config:
                    yield {**json.loads(text), "source": "FromClass", "requests": [name]}

    def generated_claim(self, pod: int, node: int) -> tuple[DeviceClaim, tuple[dict[str, Any], ...]]:
        """Return the claim for a pod's extended resources on a node, and its `requestMappings`."""
        resources = served_resources(self._cluster, pod, node)
        spec = self._cluster.pods[pod].pod.spec
        claim = claim_for(self._cluster.pods[pod].pod, resources)
        named = {request.name for request in claim.requests}
        mappings = []
        for c, container in enumerate((*spec.init_containers, *spec.containers)):
            for r, resource in enumerate(sorted(container.resources.requests)):
                request = f"container-{c}-request-{r}"
                if request in named:
                    mappings.append(
                        {
                            "containerName": container.name,
                            "resourceName": resource,
                            "requestName": request,
                        }
                    )
        return claim, tuple(mappings)


def _requests_by_name(claim: DeviceClaim) -> Iterator[tuple[str, ExactDeviceRequest | DeviceSubRequest]]:
    """Yield each request and subrequest with the name by which allocation results refer to it."""
    for request in claim.requests:
        if request.exactly is not None:
            yield request.name, request.exactly
        for alternative in request.first_available:
            yield f"{request.name}/{alternative.name}", alternative


def _claim_configs(claim: DeviceClaim, requests: Mapping[str, object]) -> Iterator[dict[str, Any]]:
    """Yield the claim's own configurations that apply to all requests or to an allocated one."""
    served = {*requests, *(name.partition("/")[0] for name in requests)}
    for text in claim.config:
        config = json.loads(text)
        if not config.get("requests") or not served.isdisjoint(config["requests"]):
            yield {**config, "source": "FromClaim"}


def spec_document(claim: DeviceClaim) -> dict[str, Any]:
    """Return the spec of a claim for extended resources, whose requests each count devices of one class."""
    return {"devices": {"requests": [_request_document(request) for request in claim.requests]}}


def _request_document(request: DeviceRequest) -> dict[str, Any]:
    assert request.exactly is not None
    exactly = request.exactly
    document = {
        "deviceClassName": exactly.device_class_name,
        "allocationMode": exactly.allocation_mode,
        "count": exactly.count,
    }
    return {"name": request.name, "exactly": document}
