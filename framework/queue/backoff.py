"""backoffQ: pods that are delayed after a failed attempt.

Rejected pods and pods whose attempt errored have separate heaps. With SchedulerPopFromBackoffQ, backoffs end
in one-second windows ordered by priority, so that an idle scheduler can pop the best pod early.

Source: kube-scheduler 1.34.1 backend/queue/backoff_queue.go, KEP-5142.
"""

from typing import Final

from .clock import SECOND, floor_to_second
from .heap import PodHeap
from .queued_pod import QueuedPod

_MAX_FAILURES: Final = 64
"""The doublings of this many failures exceed any limit."""


class BackoffQueue:
    """The two backoff heaps and the calculation of backoff durations.

    Parameters
    ----------
    initial, longest : int
        The first backoff, which doubles with each failure, and its limit (nanoseconds); a limit of 0 means
        that no pod backs off.
    windows : bool
        Whether the end of a backoff is rounded down to a whole second (gate SchedulerPopFromBackoffQ).

    Attributes
    ----------
    rejected, errors : PodHeap
        Pods that plugins rejected, and those whose attempt was an error; not to be changed.
    durations : list of int
        The backoff after each number of failures.
    """

    def __init__(self, initial: int, longest: int, *, windows: bool) -> None:
        self.durations = [0, *(min(initial << k, longest) for k in range(_MAX_FAILURES))]
        self.has_windows = windows
        # Within one window, rejected pods are in the active queue's order (`rank`).
        self.rejected = PodHeap(self._by_expiration_and_rank if windows else self._by_expiration)
        self.errors = PodHeap(self._by_expiration)

    def _by_expiration(self, item: QueuedPod) -> tuple[int, ...]:
        return (self.expiration(item), item.sequence)

    def _by_expiration_and_rank(self, item: QueuedPod) -> tuple[int, ...]:
        return (self.expiration(item), *item.rank)

    def __len__(self) -> int:
        return len(self.rejected.by_key) + len(self.errors.by_key)

    def __contains__(self, key: object) -> bool:
        return key in self.rejected or key in self.errors

    def duration(self, item: QueuedPod) -> int:
        """Return how long a pod backs off, counted from its return into the queue (nanoseconds)."""
        return self.durations[min(item.consecutive_errors or item.unschedulable_count, _MAX_FAILURES)]

    def expiration(self, item: QueuedPod) -> int:
        """Return when a pod's backoff ends (nanoseconds), rounded down to a second with windows."""
        if item.expiration is None:
            end = item.timestamp + self.duration(item)
            item.expiration = floor_to_second(end) if self.has_windows else end
        return item.expiration

    def backs_off(self, item: QueuedPod, now: int) -> bool:
        """Whether a pod still has to wait; the second in which its backoff ends counts as waiting."""
        if self.duration(item) == 0:
            return False
        return self.expiration(item) >= (floor_to_second(now) if self.has_windows else now)

    def push(self, item: QueuedPod) -> None:
        """Add a pod that backs off."""
        self.remove(item.key)
        (self.rejected if item.rejectors else self.errors).push(item)

    def get(self, key: str) -> QueuedPod | None:
        """Return a pod by its key, or None."""
        return self.rejected.get(key) or self.errors.get(key)

    def remove(self, key: str) -> QueuedPod | None:
        """Take a pod by its key; None if it is not here."""
        if not (self.rejected.by_key or self.errors.by_key):
            return None
        return self.rejected.remove(key) or self.errors.remove(key)

    def pop_early(self) -> QueuedPod | None:
        """Take the first of the rejected pods although it still backs off; None if there is none."""
        return self.rejected.pop()

    def pop_completed(self, now: int) -> list[QueuedPod]:
        """Take all pods whose backoff is over."""
        completed: list[QueuedPod] = []
        for heap in (self.rejected, self.errors):
            while (first := heap.peek()) is not None and not self.backs_off(first, now):
                heap.pop()
                completed.append(first)
        return completed

    def next_completion(self) -> int | None:
        """Return the time of the first tick that finds a completed backoff (nanoseconds), or None."""
        firsts = [first for heap in (self.rejected, self.errors) if (first := heap.peek()) is not None]
        if not firsts:
            return None
        return floor_to_second(min(self.expiration(first) for first in firsts)) + SECOND

    def pods(self) -> list[QueuedPod]:
        """Return all pods, those with errors last."""
        return [*self.rejected.pods(), *self.errors.pods()]
