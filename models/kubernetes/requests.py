"""A pod's resource requests, in the scheduler's integer units.

Amounts are integers: cpu in thousandths of a core, everything else in whole units. Each container's amount
is rounded up to a thousandth when it is read (`AmountField`), as the API server stores it, so cpu is exact;
the rest is rounded up once, after the sum over containers. Amounts are capped at 2**63 - 1, the largest that
the API can hold.

    request = max(sum of containers and sidecars,
                  for each init container: its own request + the sidecars declared before it)
    with a pod-level request for cpu, memory or hugepages in its place, plus the overhead

The resource `pods` is not part of a request, because every pod takes exactly one.

During an in-place resize a running pod has three amounts: *desired* (its spec), *allocated* (granted by the
kubelet) and *actual* (in effect). The largest counts: for each container before 1.37, and for the totals of
the pod from 1.37 on.

Source: kube-scheduler 1.34.1, component-helpers/resource/helpers.go, framework/types.go (CalculateResource),
noderesources/resource_allocation.go.
"""

from collections.abc import Callable, Mapping
from fractions import Fraction
from functools import lru_cache

from .features import FeatureGates
from .pod import Container, ContainerStatus, Pod
from .quantity import milli_ceil, unit_ceil

Amounts = dict[str, Fraction]

MAX_AMOUNT = 2**63 - 1

DEFAULT_REQUESTS: Mapping[str, Fraction] = {"cpu": Fraction(1, 10), "memory": Fraction(200 * 2**20)}
"""The requests that scores assume for a container without any: a tenth of a core and 200 MiB."""


@lru_cache(maxsize=4096)
def counted_resource(name: str) -> bool:
    """Whether a resource affects scheduling; other names are ignored on both pods and nodes."""
    if "/" not in name:
        return name in ("cpu", "memory", "ephemeral-storage", "pods") or name.startswith(
            ("hugepages-", "attachable-volumes-")
        )
    return "kubernetes.io/" in name or not name.startswith("requests.")


@lru_cache(maxsize=4096)
def is_extended_resource(name: str) -> bool:
    """Whether a resource is an extended one, outside Kubernetes' own domain (as `nvidia.com/gpu`)."""
    return "/" in name and "kubernetes.io/" not in name and not name.startswith("requests.")


@lru_cache(maxsize=4096)
def pod_level_resource(name: str) -> bool:
    """Whether a resource may be requested for the pod as a whole (KEP-2837)."""
    return name in ("cpu", "memory") or name.startswith("hugepages-")


def amount(name: str, quantity: Fraction) -> int:
    """Return a quantity in the scheduler's unit for this resource, rounded up."""
    return min(milli_ceil(quantity) if name == "cpu" else unit_ceil(quantity), MAX_AMOUNT)


def in_units(amounts: Mapping[str, Fraction]) -> dict[str, int]:
    """Return the counted resources of a map in the scheduler's units; also valid for a node's allocatable."""
    return {name: amount(name, quantity) for name, quantity in amounts.items() if counted_resource(name)}


def _add_into(into: Amounts, more: Mapping[str, Fraction]) -> None:
    for name, quantity in more.items():
        into[name] = into[name] + quantity if name in into else quantity


def _max_into(into: Amounts, other: Mapping[str, Fraction]) -> None:
    for name, quantity in other.items():
        if name not in into or quantity > into[name]:
            into[name] = quantity


def aggregate_containers(pod: Pod, amounts_of: Callable[[Container], Mapping[str, Fraction]]) -> Amounts:
    """Combine per-container amounts by the rule above, without pod-level ones and without overhead.

    Parameters
    ----------
    pod : Pod
        The pod whose containers are combined.
    amounts_of : callable
        The amounts of one container.
    """
    total: Amounts = {}
    for container in pod.spec.containers:
        _add_into(total, amounts_of(container))
    if not pod.spec.init_containers:
        return total
    sidecars: Amounts = {}
    peak: Amounts = {}
    for container in pod.spec.init_containers:
        requests = amounts_of(container)
        if container.is_sidecar:
            _add_into(total, requests)
            _add_into(sidecars, requests)
            _max_into(peak, sidecars)
        else:
            demand = dict(requests)
            _add_into(demand, sidecars)
            _max_into(peak, demand)
    _max_into(total, peak)
    return total


def pod_level_requests(pod: Pod) -> Mapping[str, Fraction]:
    """Return the requests made for the pod as a whole, of the resources for which that is possible."""
    if pod.spec.resources is None:
        return {}
    return {
        name: quantity for name, quantity in pod.spec.resources.requests.items() if pod_level_resource(name)
    }


def _spec_requests(container: Container) -> Mapping[str, Fraction]:
    return container.resources.requests


def _with_defaults(
    amounts_of: Callable[[Container], Mapping[str, Fraction]], defaults: Mapping[str, Fraction]
) -> Callable[[Container], Mapping[str, Fraction]]:
    return lambda container: {**defaults, **amounts_of(container)}


def _running_requests(pod: Pod) -> Callable[[Container], Mapping[str, Fraction]]:
    """Return a function that gives a container's requests: the maximum of desired, actual and allocated."""
    statuses: dict[str, ContainerStatus] = {}
    for status in (*pod.status.container_statuses, *pod.status.init_container_statuses):
        if status.resources is not None:
            statuses[status.name] = status
    if not statuses:
        return _spec_requests
    infeasible = _resize_infeasible(pod)
    non_sidecar_inits = {item.name for item in pod.spec.init_containers if not item.is_sidecar}

    def amounts_of(container: Container) -> Mapping[str, Fraction]:
        status = statuses.get(container.name)
        if status is None or status.resources is None or container.name in non_sidecar_inits:
            return container.resources.requests
        largest = {} if infeasible else dict(container.resources.requests)
        _max_into(largest, status.resources.requests)
        _max_into(largest, status.allocated_resources)
        return largest

    return amounts_of


def _resize_infeasible(pod: Pod) -> bool:
    pending = pod.condition("PodResizePending")
    return pending is not None and pending.reason == "Infeasible"


def _running_pod_level(pod: Pod) -> Mapping[str, Fraction]:
    """Return pod-level requests during a resize: the largest of desired, actual and allocated (KEP-5419)."""
    desired = pod_level_requests(pod)
    if not desired or pod.status.resources is None:
        return desired
    largest = {} if _resize_infeasible(pod) else dict(desired)
    _max_into(largest, pod.status.resources.requests)
    _max_into(largest, pod.status.allocated_resources)
    return {name: largest.get(name, Fraction(0)) for name in desired}


def _total(
    pod: Pod, amounts_of: Callable[[Container], Mapping[str, Fraction]], pod_level: Mapping[str, Fraction]
) -> Amounts:
    total = aggregate_containers(pod, amounts_of)
    total.update(pod_level)
    _add_into(total, pod.spec.overhead)
    return total


def _as_integer_requests(total: Mapping[str, Fraction]) -> dict[str, int]:
    return {
        name: amount(name, quantity)
        for name, quantity in total.items()
        if counted_resource(name) and name != "pods"
    }


def pod_requests(pod: Pod) -> dict[str, int]:
    """Return the requests of a pending pod, from its spec alone."""
    spec = pod.spec
    if len(containers := spec.containers) == 1 and not (
        spec.init_containers or spec.resources or spec.overhead
    ):
        return _as_integer_requests(containers[0].resources.requests)  # there is nothing to combine
    return _as_integer_requests(_total(pod, _spec_requests, pod_level_requests(pod)))


def running_pod_requests(pod: Pod, *, pod_level_resize: bool = True) -> dict[str, int]:
    """Return the requests of an assigned pod, including in-place resize (KEP-1287)."""
    pod_level = _running_pod_level(pod) if pod_level_resize else pod_level_requests(pod)
    return _as_integer_requests(_total(pod, _running_requests(pod), pod_level))


def held_requests(pod: Pod, gates: FeatureGates) -> dict[str, int]:
    """Return a running pod's requests under the gates of a release (`FeatureGates.known_to`)."""
    if not gates.enabled("InPlacePodVerticalScaling"):
        return pod_requests(pod)
    resize = gates.enabled("InPlacePodLevelResourcesVerticalScaling")
    if not gates.resize_by_sums:
        return running_pod_requests(pod, pod_level_resize=resize)
    return _largest_total(pod, {}, pod_level_resize=resize)


def _largest_total(pod: Pod, defaults: Mapping[str, Fraction], *, pod_level_resize: bool) -> dict[str, int]:
    """Return the largest of a pod's desired, allocated and actual totals (1.37)."""
    status, infeasible = pod.status, _resize_infeasible(pod)
    statuses = {item.name: item for item in (*status.container_statuses, *status.init_container_statuses)}

    def allocated(container: Container) -> Mapping[str, Fraction]:
        container_status = statuses.get(container.name)
        return (
            container_status.allocated_resources
            if container_status and container_status.allocated_resources
            else _spec_requests(container)
        )

    def actual(container: Container) -> Mapping[str, Fraction]:
        container_status = statuses.get(container.name)
        return (
            container_status.resources.requests
            if container_status and container_status.resources
            else allocated(container)
        )

    desired_total = aggregate_containers(pod, _with_defaults(_spec_requests, defaults))
    if pod_level_resize and status.allocated_resources and status.resources and status.resources.requests:
        allocated_total = status.allocated_resources
        actual_total = status.resources.requests
    else:
        allocated_total = aggregate_containers(pod, _with_defaults(allocated, defaults))
        actual_total = aggregate_containers(pod, _with_defaults(actual, defaults))
    # The desired amounts of an infeasible resize will never be granted.
    total: Amounts = {} if infeasible else desired_total
    _max_into(total, allocated_total)
    _max_into(total, actual_total)
    total.update(_running_pod_level(pod) if pod_level_resize else pod_level_requests(pod))
    _add_into(total, pod.spec.overhead)
    return _as_integer_requests(total)


def has_own_scoring_requests(pod: Pod) -> bool:
    """Whether `scoring_requests` can differ from `pod_requests`."""
    spec = pod.spec
    return spec.resources is not None or not all(
        container.resources.requests.keys() >= DEFAULT_REQUESTS.keys()
        for container in (*spec.containers, *spec.init_containers)
    )


def scoring_requests(pod: Pod) -> dict[str, int]:
    """Return the requests of a pending pod as NodeResourcesFit scores them.

    Each container without a request for cpu or memory counts for `DEFAULT_REQUESTS`. Upstream's scorer does
    not see pod-level requests; neither does this.
    """
    return _as_integer_requests(_total(pod, _with_defaults(_spec_requests, DEFAULT_REQUESTS), {}))


def running_scoring_requests(pod: Pod, *, by_sums: bool = False) -> dict[str, int]:
    """Return the requests of an assigned pod as NodeResourcesFit scores them.

    Pod-level requests count here. With them, a container gets a default only for a resource that neither
    the pod nor any of its containers requests. `by_sums` selects the rule of 1.37 for a pod being resized:
    the largest of its totals counts, not the total of each container's largest amounts.
    """
    amounts_of = _running_requests(pod)
    defaults = DEFAULT_REQUESTS
    if pod_level := _running_pod_level(pod):
        total = _total(pod, amounts_of, pod_level)
        defaults = {name: quantity for name, quantity in DEFAULT_REQUESTS.items() if name not in total}
    if by_sums:
        return _largest_total(pod, defaults, pod_level_resize=True)
    return _as_integer_requests(_total(pod, _with_defaults(amounts_of, defaults), pod_level))
