"""Compare what a pod needs with what the nodes have. Resources, pod slots and devices share one form."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...models.pending import Amount

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...framework.definitions.arrays import Bools, Ints


class Supply(NamedTuple):
    """One thing that a pod needs. The arrays are by node, and the fields are those of `Amount`.

    `usage` returns the amount that each pod holds on a node.
    """

    resource: str
    needed: Ints
    free: Ints
    allocatable: Ints
    total_free: int | None
    usage: Callable[[int], dict[int, int]]

    def on(self, n: int) -> Amount:
        """Return the numbers of node n. Without a `total_free`, the amounts of nodes cannot be added up."""
        needed, free, allocatable = int(self.needed[n]), int(self.free[n]), int(self.allocatable[n])
        total = free if self.total_free is None else self.total_free
        return Amount(
            resource=self.resource, needed=needed, free=free, allocatable=allocatable, total_free=total
        )


def nearest_node(
    supplies: Sequence[Supply], nodes: Bools, avoided: Sequence[int]
) -> tuple[int, list[Supply]]:
    """Return the one of `nodes` that lacks the smallest share of a pod's needs, and what it lacks.

    A node that would be too small even if it were empty comes after all others. Among equals, the `avoided`
    node numbers come last.
    """
    numbers = np.flatnonzero(nodes)
    needed = np.array([each.needed[numbers] for each in supplies])
    lacking, lacking_if_empty = (
        np.maximum(needed - np.array(amounts)[:, numbers], 0) / np.maximum(needed, 1)
        for amounts in ([each.free for each in supplies], [each.allocatable for each in supplies])
    )
    best = int(np.lexsort((np.isin(numbers, avoided), lacking.sum(axis=0), lacking_if_empty.sum(axis=0)))[0])
    # What every node lacks comes first, and then what this one lacks most.
    order = np.lexsort((-lacking[:, best], -lacking.all(axis=1).astype(int), -lacking_if_empty[:, best]))
    return int(numbers[best]), [supplies[k] for k in order.tolist() if lacking[k, best]]
