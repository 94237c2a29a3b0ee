"""Export the results of repeated scheduling rounds as Prometheus metrics, and serve them over HTTP."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from prometheus_client import CollectorRegistry, generate_latest, start_http_server
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily
from prometheus_client.registry import Collector

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from prometheus_client import Metric

    from ..planners.round_measures import RoundMeasures

Values = float | dict[str, float]
"""A gauge's value: one number, or a number for each value of its label."""


class _GaugeSpec(NamedTuple):
    """A gauge's help text and optional label."""

    help_text: str
    label: str = ""


GAUGES: Final[Mapping[str, _GaugeSpec]] = {
    "kubestow_pods_pending": _GaugeSpec("Pending pods in the active queue"),
    "kubestow_pods_placed": _GaugeSpec("Pending pods that the round places", "scheduler"),
    "kubestow_pods_admitted_by_moves": _GaugeSpec(
        "Further pending pods that moving running pods would admit"
    ),
    "kubestow_evictions": _GaugeSpec("Pods that the round evicts", "scheduler"),
    "kubestow_budget_violations": _GaugeSpec("Evicted pods that violate a PDB", "scheduler"),
    "kubestow_needless_evictions": _GaugeSpec("Evictions by greedy in excess of the best plan's"),
    "kubestow_needless_budget_violations": _GaugeSpec(
        "PDB violations by greedy in excess of the best plan's"
    ),
    "kubestow_round_proven": _GaugeSpec("Whether every tier of the best plan is proven optimal"),
    "kubestow_round_conditions": _GaugeSpec("Unmodelled rules that could change the best plan"),
    "kubestow_tier_gap": _GaugeSpec("Gap between a tier's value and its bound, 0 if proven optimal", "tier"),
    "kubestow_fragmentation_ratio": _GaugeSpec(
        "Fraction of free capacity that the workload's pods cannot use", "resource"
    ),
    "kubestow_nodes_free": _GaugeSpec("Nodes that run only terminating, DaemonSet or mirror pods, or none"),
    "kubestow_nodes_freeable_by_greedy": _GaugeSpec(
        "Lower bound on additional nodes that moves can empty, by first fit within filters and "
        "disruption budgets"
    ),
    "kubestow_nodes_freeable_at_most": _GaugeSpec(
        "Upper bound on additional nodes that moves can empty, from total requests"
    ),
    "kubestow_round_duration_seconds": _GaugeSpec("Time taken to load and solve the last round"),
    "kubestow_last_success_timestamp_seconds": _GaugeSpec("When a round was last solved"),
}
COUNTERS: Final[Mapping[str, str]] = {
    "kubestow_rounds_total": "Rounds started",
    "kubestow_round_errors_total": "Rounds that could not be read or solved",
}


class Metrics(Collector):
    """The gauges of the last successful round, and counters of all rounds.

    Gauges are absent until the first round succeeds.
    """

    def __init__(self) -> None:
        self._counts = dict.fromkeys(COUNTERS, 0)
        self._values: Mapping[str, Values] = {}
        self._registry = CollectorRegistry()
        self._registry.register(self)

    def record_start(self) -> None:
        """Count a round."""
        self._counts["kubestow_rounds_total"] += 1

    def failed(self) -> None:
        """Count a failed round. The gauges keep the values and timestamp of the last successful one."""
        self._counts["kubestow_round_errors_total"] += 1

    def solved(self, measures: RoundMeasures, seconds: float, timestamp: float) -> None:
        """Record the results of a round.

        Parameters
        ----------
        measures : RoundMeasures
        seconds : float
            How long reading and solving it took.
        timestamp : float
            The completion time, in seconds since the epoch.
        """
        schedulers = measures.schedulers
        optimal, greedy = schedulers["optimal"], schedulers["greedy"]
        # Replace all values in one assignment, so that a scrape never mixes two rounds.
        self._values = {
            "kubestow_pods_pending": measures.pending,
            "kubestow_pods_placed": {name: s.placed for name, s in schedulers.items()},
            "kubestow_pods_admitted_by_moves": measures.admitted_by_moves,
            "kubestow_evictions": {name: s.evictions for name, s in schedulers.items()},
            "kubestow_budget_violations": {name: s.violations for name, s in schedulers.items()},
            "kubestow_needless_evictions": max(0, greedy.evictions - optimal.evictions),
            "kubestow_needless_budget_violations": max(0, greedy.violations - optimal.violations),
            "kubestow_round_proven": int(measures.proven),
            "kubestow_round_conditions": measures.conditions,
            "kubestow_tier_gap": dict(measures.gaps),
            "kubestow_fragmentation_ratio": dict(measures.fragmentation),
            "kubestow_nodes_free": measures.nodes.free,
            "kubestow_nodes_freeable_by_greedy": measures.nodes.emptied,
            "kubestow_nodes_freeable_at_most": measures.nodes.at_most,
            "kubestow_round_duration_seconds": seconds,
            "kubestow_last_success_timestamp_seconds": timestamp,
        }

    def collect(self) -> Iterator[Metric]:
        """Yield the metrics for a scrape."""
        for name, value in self._values.items():
            help_text, label = GAUGES[name]
            gauge = GaugeMetricFamily(name, help_text, labels=[label] if label else [])
            if isinstance(value, dict):
                for label_value, number in value.items():
                    gauge.add_metric([label_value], number)
            else:
                gauge.add_metric([], value)
            yield gauge
        for name, help_text in COUNTERS.items():
            yield CounterMetricFamily(name, help_text, value=self._counts[name])

    def text(self) -> str:
        """Return everything in the text format of Prometheus."""
        return generate_latest(self._registry).decode()

    def serve(self, address: str, port: int) -> int:
        """Serve `/metrics` until the process ends, and return the port; 0 picks a free one.

        Raises
        ------
        OSError
            If the address cannot be used.
        """
        server, _ = start_http_server(port, address, self._registry)
        return int(server.server_port)
