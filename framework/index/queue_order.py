"""PrioritySort: the order of the active queue.

Source: kube-scheduler 1.34.1 plugins/queuesort.
"""

from datetime import datetime

from ...models.kubernetes.annotations import QUEUE_POSITION
from .podinfo import PodInfo


def queue_position(info: PodInfo) -> int:
    """Return a pod's turn in a simulation, in which backoff can put it behind lower priorities; else 0."""
    position = info.pod.metadata.annotations.get(QUEUE_POSITION)
    return int(position[:18]) if position and position.isdecimal() else 0


def queue_key(info: PodInfo) -> tuple[int, int, datetime]:
    """Return the queue's sort key: highest priority, then earliest creation; ties keep their order.

    A simulation knows how earlier attempts have reordered the queue, which takes precedence over creation.
    """
    return (-info.priority, queue_position(info), info.created)
