"""Integrate the capacity, allocation and fragmentation of each resource over time.

The integrals begin with the first job, or at the end of the warm-up if that is later.

Free capacity is *fragmented* while a pending job would fit into the cluster's total free capacity. This is
the "loss of capacity" of the literature on parallel job scheduling, limited to jobs that are small enough.
"""

from collections import Counter
from typing import Final

from ..framework.queue.clock import VirtualClock
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.node import Node
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.requests import in_units, pod_requests

Amounts = tuple[tuple[str, int], ...]
"""Resources and their amounts, in the scheduler's units."""

_MAX_CACHED_SPECS: Final = 4096


class Usage:
    """Follows nodes and pods. The integrals are in units times nanoseconds, up to the last `advance`.

    Attributes
    ----------
    capacity_time, allocated_time, fragmented_time : Counter
        By resource.
    """

    def __init__(self, clock: VirtualClock, warm_up: int) -> None:
        self._clock = clock
        self._warm_up = warm_up
        self._updated: int | None = None
        self.capacity_time: Counter[str] = Counter()
        self.allocated_time: Counter[str] = Counter()
        self.fragmented_time: Counter[str] = Counter()
        self._capacity: Counter[str] = Counter()
        self._allocated: Counter[str] = Counter()
        self._demands: Counter[tuple[Amounts, int]] = Counter()  # pending jobs by requests and size
        self._requests: dict[int, tuple[object, Amounts]] = {}  # by the `id` of a spec's containers
        self._held: dict[str, Amounts] = {}  # by the key of a pod on a node

    def start(self) -> None:
        """Record that a job has arrived."""
        if self._updated is None:
            self._updated = max(self._warm_up, self._clock.now)

    def requests(self, pod: Pod) -> Amounts:
        """Return a pod's non-zero requests."""
        spec = pod.spec
        is_plain = not (spec.init_containers or spec.overhead or spec.resources)
        cached = self._requests.get(id(spec.containers)) if is_plain else None
        if cached is not None:
            return cached[1]
        amounts = tuple(sorted(item for item in pod_requests(pod).items() if item[1]))
        if is_plain:
            if len(self._requests) >= _MAX_CACHED_SPECS:
                self._requests.clear()
            self._requests[id(spec.containers)] = spec.containers, amounts  # which keeps the id in use
        return amounts

    def change_demand(self, requests: Amounts, size: int, n_jobs: int) -> None:
        """Add pending jobs of `size` pods, or remove them if `n_jobs` is negative."""
        self.advance()
        self._demands[requests, size] += n_jobs
        if not self._demands[requests, size]:
            del self._demands[requests, size]

    def changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Handle any change of a node or a pod."""
        if isinstance(new, Pod) and new.spec.node_name and not new.is_terminal:
            if not isinstance(old, Pod) or old.spec is not new.spec:
                self._hold(new.key, self.requests(new))
        elif isinstance(old, Pod):
            if old.spec.node_name:
                self._hold(old.key, ())
        elif not isinstance(new, Pod):
            self.advance()
            if isinstance(old, Node):
                self._capacity.subtract(in_units(old.status.allocatable))
            if isinstance(new, Node):
                self._capacity.update(in_units(new.status.allocatable))

    def _hold(self, key: str, requests: Amounts) -> None:
        self.advance()
        for name, amount in self._held.pop(key, ()):
            self._allocated[name] -= amount
        for name, amount in requests:
            self._allocated[name] += amount
        if requests:
            self._held[key] = requests

    def advance(self) -> None:
        """Extend the integrals to the current time."""
        elapsed = 0 if self._updated is None else self._clock.now - self._updated
        if elapsed <= 0:
            return
        self._updated = self._clock.now
        is_fragmented = any(self._would_fit(*demand) for demand in self._demands)
        for name, capacity in self._capacity.items():
            allocated = self._allocated.get(name, 0)
            self.capacity_time[name] += capacity * elapsed
            self.allocated_time[name] += allocated * elapsed
            if is_fragmented:
                self.fragmented_time[name] += max(0, capacity - allocated) * elapsed

    def _would_fit(self, requests: Amounts, size: int) -> bool:
        return all(size * amount <= self._capacity[name] - self._allocated[name] for name, amount in requests)
