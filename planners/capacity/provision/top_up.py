"""Extend a purchase by nodes for the pods that its plan leaves pending."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from .sums import amounts

if TYPE_CHECKING:
    from ....framework.vocabulary.arrays import Ints
    from .order import Limits
    from .sample import Sample
    from .trial import Counts, Trial


def topped_up(sample: Sample, trial: Trial, limits: Limits) -> Counts:
    """Fill new nodes with the pending pods, each time from the offer with the least price per pod."""
    problem, placed, counts = sample.problem, trial.plan.placed(), trial.counts
    free, demand = amounts(problem)
    left = np.array([sum(problem.cluster.pods[i].key not in placed for i in c.pods) for c in problem.classes])
    takes = sample.takes(sample.nodes)
    while True:
        options = []
        for k, node in enumerate(sample.nodes):
            taken = _fill(free[:, node], demand, np.minimum(left, takes[:, k]))
            if taken.any() and (more := limits.one_more([k], counts)) != counts:
                options.append(((limits.catalogue.offers[k].price / taken.sum(), counts[k]), more, taken))
        if not options:
            return counts
        _, counts, taken = min(options, key=lambda option: option[0])
        left -= taken


def _fill(free: Ints, demand: Ints, most: Ints) -> Ints:
    taken = np.zeros_like(most)
    for c in np.flatnonzero(most):
        asked = demand[c] > 0
        taken[c] = (free[asked] // demand[c, asked]).min(initial=most[c])
        free = free - taken[c] * demand[c]
    return taken
