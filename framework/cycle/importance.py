"""Rank pods by kube-scheduler's importance, the order in which preemption tries to keep them.

A pod is more important if it has a higher priority, then if it started earlier, then if it arrived on the
node earlier. P is the number of pods.
"""

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final

import numpy as np

from ..index.caches import Dependency, cached

if TYPE_CHECKING:
    from ..definitions.arrays import Ints
    from ..index.cluster import Cluster

_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND: Final = timedelta(microseconds=1)


def microseconds(moment: datetime) -> int:
    """Return a time as whole microseconds since 1970."""
    return (moment - _EPOCH) // _MICROSECOND


class Importance:
    """The importance of all pods of a cluster.

    Attributes
    ----------
    priorities, starts : int64[P]
        Each pod's priority and start, the latter in microseconds.
    ranks : int64[P]
        Smaller is more important; equal if only the order of arrival decides.
    """

    __slots__ = ("priorities", "ranks", "starts")

    def __init__(self, cluster: "Cluster") -> None:
        self.priorities: Ints = np.array([info.priority for info in cluster.pods], dtype=np.int64)
        self.starts: Ints = np.array([microseconds(info.start) for info in cluster.pods], dtype=np.int64)
        order = np.lexsort((self.starts, -self.priorities))
        starts_new_rank = np.ones(len(order), dtype=np.int64)
        starts_new_rank[1:] = (np.diff(self.priorities[order]) != 0) | (np.diff(self.starts[order]) != 0)
        self.ranks: Ints = np.zeros(len(order), dtype=np.int64)
        self.ranks[order] = np.cumsum(starts_new_rank)


@cached(Dependency.PODS | Dependency.START_TIMES, any_queue=True)
def importance_of(cluster: "Cluster") -> Importance:
    """Return the importance of a cluster's pods."""
    return Importance(cluster)
