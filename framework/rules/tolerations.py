"""Nodes whose taints a pod tolerates, evaluated once for each distinct list of taints.

Source: kube-scheduler 1.34.1 plugins/tainttoleration.
"""

import numpy as np

from ...models.kubernetes.pod import Toleration
from ...models.node_matching import first_untolerated
from ..definitions.arrays import Bools
from ..index.caches import Dependency, cached
from ..index.cluster import Cluster


@cached(Dependency.NODES | Dependency.TAINTS)
def tolerated_mask(cluster: Cluster, tolerations: tuple[Toleration, ...]) -> Bools:
    """Which nodes have no untolerated NoSchedule or NoExecute taint; bool[N], shared."""
    classes = cluster.taints
    untolerated = [first_untolerated(t, tolerations, cluster.gates) for t in classes.lists]
    clean = np.array([taint is None for taint in untolerated], dtype=np.bool_)
    return clean[classes.of_node]
