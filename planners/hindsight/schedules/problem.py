"""Jobs that hold resources for a known time, and their schedules.

Times are whole milliseconds. J counts the jobs, K their kinds, N the nodes and R the resources.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

if TYPE_CHECKING:
    from ....framework.definitions.arrays import Ints


@dataclass(frozen=True)
class JobProblem:
    """Each job starts all its pods at once, in one domain, and runs without interruption.

    Attributes
    ----------
    arrivals, durations, kinds : int64[J]
    sizes : int64[K]
        The number of pods.
    demands : int64[K, R]
        Those of one pod. At least one is positive.
    domains : int64[K, N]
        Each node's domain, numbered below N; -1 if the pods may not use the node.
    capacities : int64[N, R]
    horizon : int
        A job that does not start before this time waits until then, and uses nothing.
    """

    arrivals: Ints
    durations: Ints
    kinds: Ints
    sizes: Ints
    demands: Ints
    domains: Ints
    capacities: Ints
    horizon: int

    @cached_property
    def copies(self) -> Ints:
        """How many of a job's pods each empty node can take, if its domain holds them all; int64[K, N]."""
        copies = np.zeros_like(self.domains)
        for k, (size, demand, ids) in enumerate(zip(self.sizes, self.demands, self.domains, strict=True)):
            fitting = (self.capacities[:, demand > 0] // demand[demand > 0]).min(axis=1).clip(0, size) * (
                ids >= 0
            )
            copies[k] = fitting * (np.bincount(ids + 1, fitting)[ids + 1] >= size)
        return copies

    @cached_property
    def first_pods(self) -> Ints:
        """The number of each job's first pod, and then the number of pods."""
        return np.append(0, self.sizes[self.kinds].cumsum())

    def total_wait(self, starts: Ints) -> int:
        """Return the sum of the waits."""
        return int((starts - self.arrivals).sum())


class Schedule(NamedTuple):
    """The start of each job, and the node of each pod of a job that starts before the horizon."""

    starts: Ints
    nodes: Ints
