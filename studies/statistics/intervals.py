"""Confidence interval of a mean, for the small, skewed and heavily tied samples of a study.

No single method covers the mean as often as it claims on all of them, so each end is the widest of three:

- Student's t, which is exact for normal values.
- The studentised bootstrap, which finds a long tail, as waiting times have. Resamples of equal values have no
  t statistic and are left out.
- If at least half of the values are equal, the exact binomial (Clopper-Pearson) interval of the share of the
  others, times their mean distance. It is exact for two possible values, such as wins and ties.

The interval measures sampling error within the study's kind of instances only. `tests/studies/
test_intervals.py` measures its coverage.

Source: Efron and Tibshirani, "An Introduction to the Bootstrap" (1993), chapter 12. The generator is reseeded
for each interval, so intervals do not affect each other. SciPy is imported on use, because that is slow.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from math import inf, sqrt
from typing import TYPE_CHECKING, Final

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Sequence

    from numpy.typing import NDArray

_MAX_RESAMPLED: Final = 1000
"""A larger sample is not resampled, which would be slow and hardly change Student's interval."""
_MIN_SPREAD: Final = 0.2
"""A resample's standard deviation counts as at least this share of the sample's, since it may be near 0."""


@dataclass(frozen=True)
class Intervals:
    """The settings of confidence intervals.

    Attributes
    ----------
    resamples, seed : int
        Of the bootstrap.
    confidence : float
        Between 0 and 1.
    """

    resamples: int = 2000
    seed: int = 0
    confidence: float = 0.95

    def of_mean(
        self, values: Sequence[float], low: float = -inf, high: float = inf, *, are_counts: bool = False
    ) -> tuple[float, float] | tuple[None, None]:
        """Return both ends of the interval of a mean that lies from `low` to `high`; one value has none.

        If all values are equal, the interval has no width, unless they `are_counts`: it then allows for the
        instances that the sample may have missed to differ by 1.
        """
        sample = np.asarray(values, dtype=float)
        n = len(sample)
        if n < 2:
            return None, None
        distinct, counts = np.unique(sample, return_counts=True)
        mode, n_others = distinct[counts.argmax()], n - int(counts.max())
        if not n_others:
            margin = _exact_share(0, n, self.confidence)[1] if are_counts else 0.0
            ends = [mode - margin, mode + margin]
        else:
            mean, deviation = sample.mean(), sample.std(ddof=1)
            ends = [mean - t * deviation / sqrt(n) for t in self._t_quantiles((sample - mean) / deviation)]
            if 2 * n_others <= n:
                distance = (mean - mode) * n / n_others
                ends += (mode + share * distance for share in _exact_share(n_others, n, self.confidence))
        return max(low, float(min(ends))), min(high, float(max(ends)))

    def _t_quantiles(self, standardised: NDArray[np.float64]) -> list[float]:
        """Return both quantiles of the t statistic by Student's distribution, and by the bootstrap."""
        from scipy import stats

        n, tails = len(standardised), [(1 - self.confidence) / 2, (1 + self.confidence) / 2]
        quantiles = list(stats.t.ppf(tails, n - 1))
        if n <= _MAX_RESAMPLED:
            # `stats.bootstrap` has no studentised interval, and warns about resamples of equal values.
            resamples = np.random.default_rng(self.seed).choice(standardised, (self.resamples, n))
            varied = resamples[np.ptp(resamples, axis=1) > 0]
            if len(varied):
                errors = np.maximum(varied.std(axis=1, ddof=1), _MIN_SPREAD) / sqrt(n)
                quantiles += list(np.quantile(varied.mean(axis=1) / errors, tails))
        return quantiles


@cache
def _exact_share(successes: int, n: int, confidence: float) -> tuple[float, float]:
    from scipy import stats

    low, high = stats.binomtest(successes, n).proportion_ci(confidence, method="exact")
    return low, high
