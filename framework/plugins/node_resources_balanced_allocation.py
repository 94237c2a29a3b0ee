"""NodeResourcesBalancedAllocation: prefers nodes on which all resources would be similarly utilised.

A resource's *share* is its requested amount divided by the node's allocatable. A node's balance is

    S = trunc((1 - standard deviation of the shares) * 100)

Release 1.34 scores S with the pod on the node. Release 1.36 scores 50 + (50 + S with the pod - S without it)
/ 2, so a node whose balance does not change gets 75.

Source: kube-scheduler plugins/noderesources/balanced_allocation.go.
"""

from functools import reduce
from typing import TYPE_CHECKING, ClassVar, cast

import numpy as np
from numpy.typing import NDArray

from ...models.kubernetes.config import NodeResourcesBalancedAllocationArgs, PluginArgs
from ..definitions import names
from ..definitions.arrays import Bools, Ints
from ..definitions.releases import BalancedAllocation
from ..rules.scored_resources import Amounts, ScoredResources, weighted_rows
from .base import MAX_NODE_SCORE, Scope, ScorePlugin

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

Floats = NDArray[np.float64]


class NodeResourcesBalancedAllocation(ScorePlugin):
    """Scores balance from plain requests, ignoring resource weights."""

    name: ClassVar[str] = names.BALANCED_ALLOCATION
    scope: ClassVar[Scope] = Scope.PODS

    def __init__(self, cluster: Cluster, args: PluginArgs) -> None:
        super().__init__(cluster, args)
        self._resources = weighted_rows(cluster, cast("NodeResourcesBalancedAllocationArgs", args).resources)
        self._scored: dict[tuple[int, ...], ScoredResources | None] = {}

    def pre_score(self, state: State, i: int, nodes: Ints) -> ScoredResources | None:
        """Choose the resources that count; skips a pod that requests none of them."""
        request = self.cluster.pods[i].request
        if request not in self._scored:
            requests_any = any(request[r] for r, _ in self._resources)
            self._scored[request] = (
                ScoredResources.of(self.cluster, i, self._resources, defaults=False) if requests_any else None
            )
        return self._scored[request]

    def depends_only_on_load(self, data: ScoredResources) -> bool:
        """Return True: the score depends only on a node's load."""
        return True

    def score(self, data: ScoredResources, state: State, i: int, nodes: Ints) -> Ints:
        """Score how much the shares deviate from their mean, ignoring resources that the node lacks."""
        has_resource, allocatable, requested = data.on(state, nodes)
        allocatable = allocatable.astype(np.float64)
        after = _evenness(has_resource, allocatable, requested)
        if self.cluster.release.balanced_allocation is BalancedAllocation.SHARES:
            return after
        before = _evenness(has_resource, allocatable, requested - data.request)
        half = MAX_NODE_SCORE // 2
        return half + (half + after - before) // 2


def _evenness(has_resource: Bools | None, allocatable: Floats, requested: Amounts) -> Ints:
    """Return S of the module's docstring, int64[K]; arguments as `ScoredResources.on` returns them."""
    shares: Floats = np.minimum(requested.astype(np.float64) / allocatable, 1.0)
    if has_resource is None or has_resource.all():
        deviation = _deviation(shares)
    elif (has_resource == has_resource[:, :1]).all():  # the same result, faster
        deviation = _deviation(shares[has_resource[:, 0]])
    else:
        deviation = np.zeros(has_resource.shape[1], dtype=np.float64)
        # Evaluate the nodes in groups that have the same set of resources.
        for pattern in np.unique(has_resource, axis=1).T:
            same_pattern = (has_resource == pattern[:, None]).all(axis=0)
            deviation[same_pattern] = _deviation(shares[np.ix_(pattern, same_pattern)])
    return ((1.0 - deviation) * float(MAX_NODE_SCORE)).astype(np.int64)


def _deviation(shares: Floats) -> Floats:
    """Return the standard deviation over resources (rows).

    Summed resource by resource as upstream does, so that the last bit agrees.
    """
    count = len(shares)
    if count < 2:
        return np.zeros(shares.shape[1], dtype=np.float64)
    if count == 2:
        half: Floats = np.abs((shares[0] - shares[1]) / 2)
        return half
    mean = reduce(np.add, shares) / float(count)
    squares: Floats = reduce(np.add, [(share - mean) * (share - mean) for share in shares])
    return np.sqrt(squares / float(count))
