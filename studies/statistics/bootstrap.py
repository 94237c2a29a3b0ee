"""Confidence interval of a mean by the percentile bootstrap.

Draw n of n values with replacement, `resamples` times. The interval spans the (1 ∓ confidence) / 2 quantiles
of the sample means. It measures sampling error within the study's kind of instances only. Equal values give
an interval of zero width.

Source: Efron and Tibshirani, "An Introduction to the Bootstrap" (1993), chapter 13. The generator is reseeded
for each interval, so intervals do not affect each other.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Sequence


@dataclass(frozen=True)
class Bootstrap:
    """Bootstrap settings.

    Attributes
    ----------
    resamples, seed : int
    confidence : float
        Between 0 and 1.
    """

    resamples: int = 2000
    seed: int = 0
    confidence: float = 0.95

    def interval(self, values: Sequence[float]) -> tuple[float, float]:
        """Return both ends of the interval of the mean of at least one value."""
        distinct, counts = np.unique(np.asarray(values, dtype=float), return_counts=True)
        # The number of draws of each distinct value is multinomial, which is much faster to sample than the
        # draws themselves.
        n = counts.sum()
        random = np.random.default_rng(self.seed)
        batches = (min(1000, remaining) for remaining in range(self.resamples, 0, -1000))  # bounds the memory
        means = np.concatenate([random.multinomial(n, counts / n, size) @ distinct / n for size in batches])
        tail = (1 - self.confidence) / 2
        low, high = np.quantile(means, [tail, 1 - tail])
        return float(low), float(high)
