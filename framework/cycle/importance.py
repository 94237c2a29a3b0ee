"""Rank pods by kube-scheduler's importance, the order in which preemption tries to keep them.

A pod is more important if it has a higher priority, then if it `ranks_as_group`, then if it started earlier,
then if it arrived on the node earlier. P is the number of pods.
"""

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final

import numpy as np

from ..index.caches import Dependency, cached
from ..index.pod_columns import pod_column
from ..rules.groups import group_of
from ..state.nominations import pod_priorities

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..definitions.arrays import Ints
    from ..index.cluster import Cluster
    from ..index.podinfo import PodInfo

_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND: Final = timedelta(microseconds=1)


def microseconds(moment: datetime) -> int:
    """Return a time as whole microseconds since 1970."""
    return (moment - _EPOCH) // _MICROSECOND


@pod_column(np.int64, Dependency.PODS | Dependency.START_TIMES)
def _start_times(pods: Sequence[PodInfo]) -> list[int]:
    return [microseconds(info.start) for info in pods]


class Importance:
    """The importance of all pods of a cluster.

    Attributes
    ----------
    priorities, starts : int64[P]
        Each pod's priority and start, the latter in microseconds.
    ranks : int64[P]
        Smaller is more important; equal if only the order of arrival decides.
    age_ranks : int64[P]
        The same by priority and start alone, as the victims of different nodes are compared.
    """

    __slots__ = ("age_ranks", "priorities", "ranks", "starts")

    def __init__(self, cluster: Cluster) -> None:
        self.priorities: Ints = pod_priorities(cluster)
        self.starts: Ints = _start_times(cluster)
        self.ranks = self.age_ranks = _dense_ranks(self.starts, -self.priorities)
        if cluster.release.members_outrank_pods:
            is_standalone = np.ones(len(cluster.pods), dtype=np.int64)
            for info in cluster.pods_with_rare_fields:
                is_standalone[info.index] = not ranks_as_group(cluster, info.index)
            self.ranks = _dense_ranks(self.starts, is_standalone, -self.priorities)


def ranks_as_group(cluster: Cluster, i: int) -> bool:
    """Whether a pod that is evicted by itself outranks the standalone pods of its priority.

    kube-scheduler does not know the gangs of other systems.
    """
    group = group_of(cluster, i) if cluster.release.members_outrank_pods else None
    return group is not None and group.key not in _foreign_groups(cluster)


@cached(Dependency.STRUCTURE, any_queue=True)
def _foreign_groups(cluster: Cluster) -> frozenset[str]:
    groups = cluster.snapshot.pod_groups
    return frozenset(group.key for group in groups if group.spec.translated_from not in (None, "Job"))


def _dense_ranks(*keys: Ints) -> Ints:
    """Rank from 1 by some keys, of which the last is the most significant. Equal keys get equal ranks."""
    order = np.lexsort(keys)
    starts_new_rank = np.ones(len(order), dtype=np.int64)
    starts_new_rank[1:] = np.any([np.diff(key[order]) != 0 for key in keys], axis=0)
    ranks = np.zeros(len(order), dtype=np.int64)
    ranks[order] = np.cumsum(starts_new_rank)
    return ranks


@cached(Dependency.PODS | Dependency.START_TIMES, any_queue=True)
def importance_of(cluster: Cluster) -> Importance:
    """Return the importance of a cluster's pods."""
    return Importance(cluster)
