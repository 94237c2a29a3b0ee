"""Pods that are being scheduled (*in flight*), and the events that arrive in the meantime.

An event is kept until all pods that were in flight at its arrival are done. They have not seen it, and it may
resolve their rejection.

Source: kube-scheduler 1.34.1 backend/queue/active_queue.go, KEP-4247.
"""

from collections import Counter, deque
from collections.abc import Iterator
from itertools import dropwhile

from ..events.changes import Occurrence
from .queued_pod import QueuedPod


class InFlight:
    """Pods and events, numbered in one sequence; an event concerns the pods with lower positions.

    Attributes
    ----------
    pods_by_uid : dict
        The pods with their positions in the list; read-only.
    """

    def __init__(self) -> None:
        self.pods_by_uid: dict[str, tuple[int, QueuedPod]] = {}
        self._events: deque[tuple[int, Occurrence]] = deque()
        self._position = 0

    def __contains__(self, uid: object) -> bool:
        return uid in self.pods_by_uid

    def __bool__(self) -> bool:
        return bool(self.pods_by_uid)

    def by_event(self) -> Counter[str]:
        """Return how many events are kept, by event."""
        return Counter(str(occurrence.event) for _, occurrence in self._events)

    def start(self, item: QueuedPod) -> None:
        """Put a pod at the end of the list."""
        self._position += 1
        self.pods_by_uid[item.uid] = (self._position, item)

    def record(self, occurrence: Occurrence) -> None:
        """Put an event at the end of the list, if any pod needs it."""
        if self.pods_by_uid:
            self._position += 1
            self._events.append((self._position, occurrence))

    def events_for(self, uid: str) -> Iterator[Occurrence]:
        """Yield the events that came since a pod was popped, in order."""
        start = self.pods_by_uid[uid][0]
        for _, occurrence in dropwhile(lambda entry: entry[0] < start, self._events):
            yield occurrence

    def done(self, uid: str) -> None:
        """Take a pod off the list, with the events that no pod needs any more."""
        if self.pods_by_uid.pop(uid, None) is None:
            return
        if not self._events:
            return
        if not self.pods_by_uid:
            self._events.clear()
            return
        # Pods are in the order of their positions, since they are only appended.
        oldest_position, _ = next(iter(self.pods_by_uid.values()))
        while self._events and self._events[0][0] < oldest_position:
            self._events.popleft()

    def pods(self) -> list[QueuedPod]:
        """Return the pods, first popped first."""
        return [item for _, item in self.pods_by_uid.values()]
