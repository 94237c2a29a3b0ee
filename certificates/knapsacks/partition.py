"""Divide nodes into topology domains, and expand sparse values by domain to values by node.

A constraint over hostnames has thousands of domains, of which only a few hold one of its pods. A mapping by
domain therefore lists only some of them, and has one entry `UNLISTED` for all others.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Mapping

    from numpy.typing import DTypeLike, NDArray

    from ...framework.definitions.arrays import Ints

UNLISTED: Final = -2
"""The key that stands for each domain without an entry of its own."""


class Partition:
    """The domains of some nodes, which many constraints share.

    Attributes
    ----------
    domain : int32[N]
        Each node's domain; -1 if it is in none.
    nodes : dict
        The nodes of each domain that has any, in ascending order of domains.
    """

    def __init__(self, domain: NDArray[np.int32]) -> None:
        self.domain = domain
        self._outside = np.flatnonzero(domain < 0)
        self._sorted_nodes = np.argsort(domain, kind="stable")[len(self._outside) :]
        numbers, self._starts = np.unique(domain[self._sorted_nodes], return_index=True)
        members = np.split(self._sorted_nodes, self._starts)[1:]
        self.nodes: dict[int, Ints] = dict(zip(numbers.tolist(), members, strict=True))

    def maxima(self, by_node: Ints) -> Ints:
        """Return the largest value in each domain, in the order of `nodes`."""
        return np.maximum.reduceat(by_node.take(self._sorted_nodes), self._starts)

    def on_nodes(self, by_domain: Mapping[int, int], outside: int = 0, dtype: DTypeLike = np.int64) -> Ints:
        """Return the value of each node's domain, or `outside` if it is in none."""
        values = np.full(len(self.domain), by_domain[UNLISTED], dtype=dtype)
        values[self._outside] = outside
        for domain, value in by_domain.items():
            if value != by_domain[UNLISTED]:
                values[self.nodes[domain]] = value
        return values
