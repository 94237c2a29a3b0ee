"""The pods, jobs and nodes of a `RoundView`."""

from __future__ import annotations

from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ...models.kubernetes.pod import Pod
    from .device_views import DeviceRequestView, DeviceView


@dataclass(frozen=True, eq=False)
class PodView:
    """A pod of a `RoundView`.

    Attributes
    ----------
    key : str
        `namespace/name`.
    requests : mapping
        An integer for every resource of the cluster: millicores for `cpu`, bytes for `memory` and storage,
        and units for others. Includes init containers and overhead, as kube-scheduler counts them.
    group : str or None
        `namespace/name` of its pod group.
    manifest : Pod
        The whole Kubernetes object.
    device_requests : tuple of DeviceRequestView
        The requests of its ResourceClaims.
    seconds_left : float
        The run time that it has left in a simulation; infinite if it has none.
    """

    key: str
    priority: int
    labels: Mapping[str, str]
    requests: Mapping[str, int]
    group: str | None
    manifest: Pod = field(repr=False)
    device_requests: tuple[DeviceRequestView, ...] = ()
    seconds_left: float = inf


@dataclass(frozen=True, eq=False)
class JobView:
    """Pending pods that start together: a pod group, a tree of groups, or a pod without a group.

    Attributes
    ----------
    key : str
        `namespace/name` of the group or pod.
    priority, seconds_left
        The largest among its pods.
    """

    key: str
    priority: int
    seconds_left: float
    pods: tuple[PodView, ...] = field(repr=False)


@dataclass(eq=False)
class NodeView:
    """A node of a `RoundView`, which updates `free` and `pods`.

    Attributes
    ----------
    allocatable, free : mapping
        By resource, in the units of `PodView.requests`; `pods` is the number of pod slots.
    pods : tuple of PodView
        Its running pods, and those bound to it in this round.
    """

    name: str
    labels: Mapping[str, str] = field(repr=False)
    allocatable: Mapping[str, int]
    free: Mapping[str, int]
    pods: tuple[PodView, ...] = field(repr=False)
    _read_devices: Callable[[], tuple[DeviceView, ...]] = field(default=tuple, repr=False)

    @property
    def devices(self) -> tuple[DeviceView, ...]:
        """The devices that it can access, given the decisions so far."""
        return self._read_devices()
