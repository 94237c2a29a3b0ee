"""The metrics of runs in Prometheus' text format, under upstream's names.

Source: kube-scheduler 1.34.1 metrics/metrics.go. Metrics that upstream lacks begin with `kubestow_`.
"""

from collections.abc import Iterator, Mapping
from types import SimpleNamespace
from typing import NamedTuple

from ..models.extensions import ACTIVE
from .engine import Simulation
from .metrics import Histogram


class _Sample(NamedTuple):
    suffix: str
    labels: Mapping[str, str]
    value: float


class _MetricFamily(NamedTuple):
    name: str
    kind: str
    text: str
    samples: list[_Sample]


def prometheus(runs: Mapping[str, Simulation]) -> str:
    """Return the metrics of one run, or of several distinguished by the label `scheduler`.

    Parameters
    ----------
    runs : mapping
        By scheduler.
    """
    from prometheus_client import Metric, generate_latest

    metrics: dict[str, Metric] = {}
    for scheduler, run in runs.items():
        extra = {"scheduler": scheduler} if len(runs) > 1 else {}
        for name, kind, text, samples in _families(run):
            metric = metrics.setdefault(name, Metric(name.removesuffix("_total"), text, kind))
            for suffix, labels, value in samples:
                metric.add_sample(name + suffix, {**extra, **labels}, value)
    comment = f"# Extensions: {' '.join(', '.join(map(str, ACTIVE)).splitlines())}\n" if ACTIVE else ""
    return comment + generate_latest(SimpleNamespace(collect=metrics.values)).decode()


def metric_rows(runs: Mapping[str, Simulation]) -> Iterator[dict[str, object]]:
    """Yield the samples of `prometheus` as the rows of a table."""
    for scheduler, run in runs.items():
        for family in _families(run):
            for suffix, labels, value in family.samples:
                text = ",".join(f"{key}={label}" for key, label in labels.items())
                yield {"scheduler": scheduler, "name": family.name + suffix, "labels": text, "value": value}


def _counter(name: str, text: str, counts: int | Mapping[str, int], label: str = "") -> _MetricFamily:
    if isinstance(counts, int):
        return _MetricFamily(name, "counter", text, [_Sample("", {}, counts)])
    return _MetricFamily(
        name, "counter", text, [_Sample("", {label: k}, n) for k, n in sorted(counts.items())]
    )


def _families(run: Simulation) -> list[_MetricFamily]:
    metrics, queue, record = run.record.metrics, run.world.queue, run.record
    counts = queue.counts
    hints = []
    for (plugin, event, hint), number in sorted(counts.hints.items()):
        labels = {"plugin": plugin, "event": event, "hint": hint}
        hints += [
            _Sample("_bucket", {**labels, "le": "+Inf"}, number),
            _Sample("_sum", labels, 0),  # no time passes in a hint of the simulation
            _Sample("_count", labels, number),
        ]
    latency = [
        sample
        for attempts, histogram in sorted(metrics.latency.items())
        for sample in _samples(histogram, {"attempts": attempts})
    ]
    return [
        _MetricFamily(
            "scheduler_schedule_attempts_total",
            "counter",
            "Attempts to schedule pods, by result.",
            [_Sample("", {"result": name}, metrics.attempts[name]) for name in _RESULTS],
        ),
        _MetricFamily(
            "scheduler_pending_pods",
            "gauge",
            "Pods pending at the end of the run, by queue.",
            [_Sample("", {"queue": name}, number) for name, number in queue.lengths().items()],
        ),
        _MetricFamily(
            "scheduler_inflight_events",
            "gauge",
            "Events kept for pods in flight at the end of the run, by event.",
            [_Sample("", {"event": name}, n) for name, n in sorted(queue.in_flight_events().items())],
        ),
        _MetricFamily(
            "scheduler_queue_incoming_pods_total",
            "counter",
            "Pods added to the scheduling queues, by event and queue.",
            [
                _Sample("", {"queue": name, "event": event}, number)
                for (name, event), number in sorted(counts.incoming.items())
            ],
        ),
        _MetricFamily(
            "scheduler_queueing_hint_execution_duration_seconds",
            "histogram",
            "Queueing hint evaluations, by plugin, event and verdict.",
            hints,
        ),
        _counter(
            "scheduler_preemption_attempts_total", "Attempts to preempt pods.", metrics.preemption_attempts
        ),
        _MetricFamily(
            "scheduler_preemption_victims",
            "histogram",
            "Victims of each preemption.",
            list(_samples(metrics.victims, {})),
        ),
        _MetricFamily(
            "scheduler_pod_scheduling_attempts",
            "histogram",
            "Attempts that it took to schedule a pod.",
            list(_samples(metrics.tries, {})),
        ),
        _MetricFamily(
            "scheduler_pod_scheduling_sli_duration_seconds",
            "histogram",
            "Time from a pod's first entry into the queue to its binding.",
            latency,
        ),
        _MetricFamily(
            "kubestow_pod_removals_total",
            "counter",
            "Calls that remove victims and drained pods, by method and result.",
            [
                _Sample("", {"by": method, "code": code}, number)
                for (method, code), number in sorted(metrics.evictions.items())
            ],
        ),
        _counter(
            "kubestow_queueing_hint_evaluations_total",
            "Hint function calls; pods that are equivalent for a plugin share one call.",
            counts.evaluations,
        ),
        _counter(
            "scheduler_pod_scheduled_after_flush_total",
            "Pods that were scheduled only when the periodic flush retried them.",
            metrics.scheduled_after_flush,
        ),
        _counter("kubestow_rejections_total", "Failed attempts, by plugin.", metrics.rejections, "plugin"),
        _counter("kubestow_fallbacks_total", "Pods bound after a fallback.", metrics.fallbacks, "criterion"),
        _counter(
            "kubestow_guarded_preemptions_total",
            "Attempts of pods whose preemption a guard stopped.",
            metrics.guarded_preemptions,
        ),
        *(
            _counter(
                f"kubestow_placements_{kind}_total",
                f"The {kind} placements of pod groups.",
                metrics.placements[kind],
            )
            for kind in ("generated", "feasible")
        ),
        _MetricFamily(
            "kubestow_node_hours",
            "gauge",
            "Total node hours.",
            [_Sample("", {}, round(record.node_hours, 6))],
        ),
    ]


_RESULTS = ("scheduled", "unschedulable", "error")


def _samples(histogram: Histogram, labels: Mapping[str, str]) -> Iterator[_Sample]:
    cumulative = 0
    counts = histogram.counts or [0] * (len(histogram.bounds) + 1)
    for bound, count in zip(histogram.bounds, counts, strict=False):
        cumulative += count
        yield _Sample("_bucket", {**labels, "le": _number(bound)}, cumulative)
    yield _Sample("_bucket", {**labels, "le": "+Inf"}, histogram.number)
    yield _Sample("_sum", labels, round(histogram.total, 9))
    yield _Sample("_count", labels, histogram.number)


def _number(value: float) -> str:
    return str(int(value)) if value == int(value) else repr(value)
