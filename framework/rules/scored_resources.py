"""Input of the resource scorers: the nodes' allocatable and requested amounts of some resources.

For scoring, kube-scheduler assumes *default* cpu and memory requests for containers that set none.
`State.nonzero` has each node's totals with these defaults, and `State.requested` those without.

Source: kube-scheduler 1.34.1 plugins/noderesources/resource_allocation.go.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

import numpy as np
from numpy.typing import NDArray

from ...models.kubernetes.config import ResourceSpec
from ..definitions.arrays import Bools, Ints
from ..definitions.resources import CPU, EPHEMERAL_STORAGE, MEMORY, Rows, rows_of, submatrix

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

Amounts = NDArray[Any]
"""int64, or Python integers where the cluster's amounts need them."""

_WITH_DEFAULTS: Final = (CPU, MEMORY)


@dataclass(frozen=True, slots=True, eq=False)
class ScoredResources:
    """The R resources that a scorer considers for one class of pods, with one row for each.

    Attributes
    ----------
    rows : int64[R] or slice
        Their indices in `Cluster.resources`; `numbers` holds the same, always as an array.
    request : int[R, 1]
        The amounts that the pod adds.
    weights : int64[R, 1]
    defaulted : array of int
        Which of the R rows use the scorer's defaults for missing requests. These are cpu and memory, which
        have the same row indices in `State.nonzero`.
    """

    rows: Rows
    request: Amounts
    weights: Ints
    defaulted: Ints
    numbers: Ints

    @classmethod
    def of(
        cls, cluster: "Cluster", i: int, resources: Sequence[ResourceSpec], *, defaults: bool
    ) -> "ScoredResources":
        """Choose the resources that count for pod i.

        Parameters
        ----------
        cluster : Cluster
        i : int
            Resources other than cpu, memory and ephemeral-storage are omitted unless the pod requests them.
        resources : sequence of ResourceSpec
            As configured.
        defaults : bool
            Whether cpu and memory count with the scorer's defaults.
        """
        info = cluster.pods[i]
        request = info.score_request if defaults else info.request
        numbered = [(cluster.resource_index[item.name], item.weight) for item in resources]
        scored = [(r, weight) for r, weight in numbered if r <= EPHEMERAL_STORAGE or request[r]]
        numbers = [r for r, _ in scored]
        return cls(
            rows=rows_of(numbers),
            request=np.array([request[r] for r in numbers], dtype=cluster.dtype).reshape(-1, 1),
            weights=np.array([weight for _, weight in scored], dtype=np.int64).reshape(-1, 1),
            defaulted=np.array(
                [k for k, r in enumerate(numbers) if defaults and r in _WITH_DEFAULTS], dtype=np.int64
            ),
            numbers=np.array(numbers, dtype=np.int64),
        )

    def on(self, cluster: "Cluster", state: "State", nodes: Ints) -> tuple[Bools, Amounts, Amounts]:
        """Return the amounts of some nodes.

        Returns
        -------
        has : bool[R, K]
            Whether the node has any of the resource.
        allocatable : int[R, K]
            The node's allocatable amount, with 1 in place of 0 so that it can be a divisor.
        requested : int[R, K]
            The amount requested on the node, including this pod.
        """
        allocatable = submatrix(cluster.allocatable, self.rows, nodes)
        if len(self.defaulted) == len(self.numbers):
            requested = submatrix(state.nonzero, self.rows, nodes)
        else:
            requested = submatrix(state.requested, self.rows, nodes)
            if len(self.defaulted):
                requested[self.defaulted] = submatrix(state.nonzero, self.numbers[self.defaulted], nodes)
        has: Bools = np.asarray(allocatable > 0, dtype=np.bool_)
        return has, np.maximum(allocatable, 1), requested + self.request
