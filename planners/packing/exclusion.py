"""Pods of which a node holds at most one, for the aggregate relaxations."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.vocabulary import names
from ...solver.local.coupling import conflicts

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...encoders.problem import PodClass, Problem
    from ...framework.vocabulary.arrays import Bools


def exclusive_classes(problem: Problem) -> Iterator[tuple[list[PodClass], Bools, Bools]]:
    """Yield, for each anti-affinity term or host port, the pods that exclude each other.

    They come as pod classes and as a mask of `Cluster.unit_of` values, followed by the nodes concerned.
    """
    classes = problem.asking(names.NODE_PORTS, problem.asking(names.INTER_POD_AFFINITY, problem.classes))
    units = problem.cluster.unit_of[[cls.pod for cls in classes]]
    for _, domains, one, other in conflicts(problem):
        if found := [classes[k] for k in np.flatnonzero((one & other)[units])]:
            yield found, one & other, domains >= 0
