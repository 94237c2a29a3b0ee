"""A round with shared devices, aggregated into node types and pod classes.

Coupling constraints are omitted. They only exclude plans, so bounds remain valid for the full round.

Source: docs/model.md; KEP-5075.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from ...encoders.problem import PodClass
    from ...framework.dra.claims import Want
    from ...framework.vocabulary.arrays import Ints


@dataclass(frozen=True, eq=False)
class LikePods:
    """Classes with equal requests on every node, and their pods in queue order."""

    classes: tuple[PodClass, ...]
    pods: tuple[int, ...]

    @property
    def priority(self) -> int:
        """The common priority."""
        return self.classes[0].priority

    @property
    def size(self) -> int:
        """The number of pending pods."""
        return len(self.pods)


@dataclass(frozen=True, eq=False)
class LikeNodes:
    """Equivalent nodes. All amounts are per node.

    - `capacity` (resources + 1,): free resources and pod slots.
    - `limits` (classes,): the pod limit.
    - `sizes` (classes,): a pod's share of each of its devices; 0 if it gets none.
    - `devices`: pairs of free units and device count, largest first.
    """

    nodes: tuple[int, ...]
    capacity: Ints
    limits: Ints
    sizes: Ints
    devices: tuple[tuple[int, int], ...]


@dataclass(frozen=True, eq=False)
class TypeRound:
    """A round as node types. Throughout this package, "class" means an entry of `classes`.

    - `requests` (classes, resources + 1): a pod's requests, and 1 for its slot.
    - `devices` (classes,): the number of devices that a pod claims.
    - `wants`: device requests, by the class index of the original problem.
    - `scale`: the factor that makes device capacities integers.
    - `loose`: whether only capacity and devices couple the pods.
    """

    classes: tuple[LikePods, ...]
    requests: Ints
    devices: Ints
    types: tuple[LikeNodes, ...]
    wants: dict[int, Want]
    scale: int
    loose: bool

    @cached_property
    def sizes(self) -> Ints:
        """Pending pods per class; int64[classes]."""
        return np.array([cls.size for cls in self.classes], dtype=np.int64)

    def demand(self, kind: LikeNodes) -> dict[int, int]:
        """Return how many shares of each size pods could ask for on nodes of a type."""
        found: Counter[int] = Counter()
        most = np.minimum(self.sizes, kind.limits * len(kind.nodes)) * self.devices
        for size, number in zip(kind.sizes.tolist(), most.tolist(), strict=True):
            if size and number:
                found[size] += number
        return dict(found)
