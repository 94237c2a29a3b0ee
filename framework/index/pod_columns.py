"""Arrays of one value for each pod, which a cluster with added pods computes only for those."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from .caches import Dependency, cached

if TYPE_CHECKING:
    from .cluster import Cluster
    from .podinfo import PodInfo


def pod_column[T: np.generic](
    dtype: type[T], depends_on: Dependency = Dependency.PODS
) -> Callable[[Callable[[Sequence[PodInfo]], list[int]]], Callable[[Cluster], NDArray[T]]]:
    """Turn a function that reads a value from each of some pods into a cached function of a cluster.

    Its result is a shared array. A cluster that has a `base` takes the values of that one's pods from there.
    """

    def decorate(read: Callable[[Sequence[PodInfo]], list[int]]) -> Callable[[Cluster], NDArray[T]]:
        @cached(depends_on, any_queue=True)
        def column(cluster: Cluster) -> NDArray[T]:
            if (base := cluster.base) is None:
                return np.array(read(cluster.pods), dtype=dtype)
            added = np.array(read(cluster.pods[len(base.pods) :]), dtype=dtype)
            return np.concatenate([column(base), added])

        return column

    return decorate
