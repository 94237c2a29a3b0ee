"""PrioritySort: the order of the active queue.

Source: kube-scheduler 1.34.1 plugins/queuesort.
"""

from datetime import datetime

from .podinfo import PodInfo


def queue_key(info: PodInfo) -> tuple[int, datetime]:
    """Return the queue's sort key: highest priority, then earliest creation; ties keep their order."""
    return (-info.priority, info.created)
