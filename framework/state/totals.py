"""Update a state's per-node sums one pod at a time.

N is the number of nodes and R of resources.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from ..index.podinfo import PodInfo


class TotalsWriter:
    """Changes single entries of a state's arrays through memory views, which is twice as fast as NumPy.

    Parameters
    ----------
    requested : int[R, N], nonzero : int[2, N], pod_count : int64[N]
        As in `State`.
    """

    __slots__ = ("_cpu", "_memory", "_pods", "_resources", "arrays")

    def __init__(self, requested: NDArray[Any], nonzero: NDArray[Any], pod_count: NDArray[Any]) -> None:
        self.arrays = requested, nonzero, pod_count
        rows: list[Any] = [pod_count, *nonzero, *requested]
        if not requested.dtype.hasobject:  # a memory view cannot index Python integers
            rows = [row.data for row in rows]
        self._pods, self._cpu, self._memory, *self._resources = rows

    def __reduce__(self) -> tuple[type, tuple[NDArray[Any], ...]]:
        return type(self), self.arrays  # memory views cannot be pickled

    def change(self, info: PodInfo, n: int, by: int) -> None:
        """Add a pod to the sums of node n (by 1), or subtract it (by -1)."""
        resources = self._resources
        for r, amount in enumerate(info.usage):
            if amount:
                resources[r][n] += by * amount
        cpu, memory = info.nonzero
        self._cpu[n] += by * cpu
        self._memory[n] += by * memory
        self._pods[n] += by
