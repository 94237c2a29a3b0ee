"""Counters and histograms of a simulation, modelled on kube-scheduler's metrics.

Source: kube-scheduler 1.34.1 metrics/metrics.go.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

LATENCY_BUCKETS: Final = tuple(round(0.01 * 2**k, 2) for k in range(20))
"""The histogram buckets of the pod scheduling latency, in seconds."""

ATTEMPT_BUCKETS: Final = (1.0, 2.0, 4.0, 8.0, 16.0)
VICTIM_BUCKETS: Final = (1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0)
_MAX_ATTEMPTS_LABEL: Final = 15


@dataclass(slots=True)
class Histogram:
    """Counts of observations, bucketed by upper bound."""

    bounds: Sequence[float]
    counts: list[int] = field(default_factory=list)
    total: float = 0.0

    def observe(self, value: float) -> None:
        """Record a value."""
        if not self.counts:
            self.counts = [0] * (len(self.bounds) + 1)
        self.counts[bisect_left(self.bounds, value)] += 1
        self.total += value

    @property
    def number(self) -> int:
        """How many observations there were."""
        return sum(self.counts)


@dataclass(slots=True)
class Metrics:
    """The counters of one run, except those that the queue keeps.

    Attributes
    ----------
    attempts : Counter of result
        `scheduled`, `unschedulable` or `error`.
    latency : dict of str to Histogram
        Seconds from a pod's first entry into activeQ to its binding, by its number of attempts.
    tries : Histogram
        The number of attempts that each bound pod needed.
    preemption_attempts : int
    victims : Histogram
        The number of victims of each successful preemption.
    evictions : Counter of (method, response)
        Calls that remove pods.
    rejections, fallbacks, placements : Counter
        Failed attempts by plugin, bindings by fallback criterion, and `generated` and `feasible` placements.
    guarded_preemptions, scheduled_after_flush : int
        Preemptions that a guard stopped, and pods that were bound when the periodic flush retried them.
    """

    attempts: Counter[str] = field(default_factory=Counter)
    latency: dict[str, Histogram] = field(default_factory=dict)
    tries: Histogram = field(default_factory=lambda: Histogram(ATTEMPT_BUCKETS))
    preemption_attempts: int = 0
    victims: Histogram = field(default_factory=lambda: Histogram(VICTIM_BUCKETS))
    evictions: Counter[tuple[str, str]] = field(default_factory=Counter)
    rejections: Counter[str] = field(default_factory=Counter)
    fallbacks: Counter[str] = field(default_factory=Counter)
    placements: Counter[str] = field(default_factory=Counter)
    guarded_preemptions: int = 0
    scheduled_after_flush: int = 0

    def observe_binding(self, attempts: int, seconds: float) -> None:
        """Count a pod that was bound."""
        self.tries.observe(attempts)
        label = str(attempts) if attempts < _MAX_ATTEMPTS_LABEL else f"{_MAX_ATTEMPTS_LABEL}+"
        histogram = self.latency.get(label)
        if histogram is None:
            histogram = self.latency[label] = Histogram(LATENCY_BUCKETS)
        histogram.observe(seconds)
