"""Input of the resource scorers: the nodes' allocatable and requested amounts of some resources.

For scoring, kube-scheduler assumes *default* cpu and memory requests for containers that set none.
`State.nonzero` has each node's totals with these defaults, and `State.requested` those without.

Source: kube-scheduler 1.34.1 plugins/noderesources/resource_allocation.go.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...models.kubernetes.config import ResourceSpec
from ...models.lazy_dataclass import dataclass
from ..definitions.arrays import Bools, Ints
from ..definitions.resources import CPU, EPHEMERAL_STORAGE, MEMORY, Rows, rows_of, submatrix
from ..index.caches import Dependency, cached

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

Amounts = NDArray[Any]
"""int64, or Python integers where the cluster's amounts need them."""

_WITH_DEFAULTS: Final = (CPU, MEMORY)


class _Selection(NamedTuple):
    """The R resources that a scorer considers, with one row for each.

    Attributes
    ----------
    rows : int64[R] or slice
        Their indices in `Cluster.resources`; `numbers` holds the same, always as an array.
    weights : int64[R, 1]
    defaulted : array of int
        Which of the R rows use the scorer's defaults for missing requests. These are cpu and memory, which
        have the same row indices in `State.nonzero`.
    allocatable : int[R, N]
        With 1 in place of 0, so that it can be a divisor.
    has_resource : bool[R, N] or None
        Whether the node has any of the resource; None if all nodes have all.
    """

    rows: Rows
    numbers: Ints
    weights: Ints
    defaulted: Ints
    allocatable: Amounts
    has_resource: Bools | None


@cached(Dependency.NODES)
def _selection(cluster: Cluster, weighted: tuple[tuple[int, int], ...], defaults: bool) -> _Selection:
    """Return the selection of some pairs of a resource's index and its weight."""
    numbers, weights = np.array(weighted, dtype=np.int64).reshape(-1, 2).T
    allocatable = cluster.allocatable[numbers]
    has_resource = np.asarray(allocatable > 0, dtype=np.bool_)
    return _Selection(
        rows=rows_of(numbers.tolist()),
        numbers=numbers,
        weights=weights.reshape(-1, 1),
        defaulted=np.flatnonzero(np.isin(numbers, _WITH_DEFAULTS) & defaults),
        allocatable=np.maximum(allocatable, 1),
        has_resource=None if has_resource.all() else has_resource,
    )


def weighted_rows(cluster: Cluster, resources: Sequence[ResourceSpec]) -> list[tuple[int, int]]:
    """Return the index and the weight of each resource that is configured for a scorer."""
    return [(cluster.resource_index[item.name], item.weight) for item in resources]


@dataclass(eq=False, slots=True)
class ScoredResources:
    """The R resources that a scorer considers for a class of pods.

    `table` (int[R, 4]) has each resource's index, the pod's request, the weight, and whether defaults apply.
    """

    selection: _Selection
    table: Amounts

    @property
    def request(self) -> Amounts:
        """The pod's requests; int[R, 1]."""
        return self.table[:, 1:2]

    @classmethod
    def of(
        cls, cluster: Cluster, i: int, resources: Sequence[tuple[int, int]], *, defaults: bool
    ) -> ScoredResources:
        """Choose the resources that count for pod i.

        Parameters
        ----------
        cluster : Cluster
        i : int
            Resources other than cpu, memory and ephemeral-storage are omitted unless the pod requests them.
        resources : sequence of (int, int)
            The result of `weighted_rows`.
        defaults : bool
            Whether cpu and memory count with the scorer's defaults.
        """
        info = cluster.pods[i]
        request = info.score_request if defaults else info.request
        weighted: list[tuple[int, int]] = []
        cells: list[int] = []
        for r, weight in resources:
            if r <= EPHEMERAL_STORAGE or request[r]:
                weighted.append((r, weight))
                cells += r, request[r], weight, 1 if defaults and r in _WITH_DEFAULTS else 0
        table: Amounts = np.array(cells, dtype=cluster.dtype).reshape(-1, 4)
        return cls(_selection(cluster, tuple(weighted), defaults), table)

    def on(self, state: State, nodes: Ints) -> tuple[Bools | None, Amounts, Amounts]:
        """Return the amounts of some nodes.

        Returns
        -------
        has_resource : bool[R, K] or None
        allocatable : int[R, K]
            Both as in `_Selection`.
        requested : int[R, K]
            The amount requested on the node, including this pod.
        """
        rows, numbers, _, defaulted, allocatable, has_resource = self.selection
        if len(defaulted) == len(numbers):
            requested = submatrix(state.nonzero, rows, nodes)
        else:
            requested = submatrix(state.requested, rows, nodes)
            if len(defaulted):
                requested[defaulted] = submatrix(state.nonzero, numbers[defaulted], nodes)
        requested += self.request
        if has_resource is not None:
            has_resource = has_resource.take(nodes, axis=1)
        return has_resource, allocatable.take(nodes, axis=1), requested
