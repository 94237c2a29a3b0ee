"""Apply the user's limits on evictions (`models.eviction_limits`) to a cluster's pods and to a plan.

Source: docs/model.md, "Limits on evictions".
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...models.kubernetes.annotations import NON_PREEMPTIBLE
from ..index.caches import Dependency, cached
from ..index.pod_columns import pod_column

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from ..definitions.arrays import Bools
    from ..index.cluster import Cluster
    from ..index.podinfo import PodInfo


@pod_column(np.bool_, Dependency.STRUCTURE)
def _is_non_preemptible(pods: Sequence[PodInfo]) -> list[int]:
    return [NON_PREEMPTIBLE in info.pod.metadata.annotations for info in pods]


@cached(Dependency.STRUCTURE, any_queue=True)
def never_evict_mask(cluster: Cluster) -> Bools | None:
    """Return which pods may never be evicted, bool[P]; None if nothing exempts any pod.

    A pod that terminates in the input leaves in any case, so it is not among them.
    """
    limits = cluster.snapshot.limits
    # `protected_pods` are the pods that the caller does not want to lose their place.
    protected = cluster.protected_pods.union(np.flatnonzero(_is_non_preemptible(cluster)).tolist())
    if not limits.never and limits.evictions != 0 and not protected:
        return None
    return np.array(
        [
            not info.terminating and (info.index in protected or limits.spares(info.namespace, info.labels))
            for info in cluster.pods
        ],
        dtype=np.bool_,
    )


def broken_limits(cluster: Cluster, evicted: Collection[int], violations: int) -> Iterator[str]:
    """Yield a message for each limit that a plan breaks.

    Parameters
    ----------
    evicted : collection of int
        The evicted pods; pods that terminate in the input count towards no limit.
    violations : int
        How many of them violate a PodDisruptionBudget.
    """
    limits, pods, protected = cluster.snapshot.limits, cluster.pods, never_evict_mask(cluster)
    victims = [v for v in evicted if not pods[v].terminating]
    if protected is not None:
        yield from (
            f"{pods[v].key} is evicted, but is protected from eviction"
            for v in sorted(victims)
            if protected[v]
        )
    if limits.evictions is not None and len(victims) > limits.evictions:
        yield f"{len(victims)} pods are evicted, but the limit is {limits.evictions}"
    if limits.violations is not None and violations > limits.violations:
        yield f"{violations} victims violate their budgets, but the limit is {limits.violations}"
