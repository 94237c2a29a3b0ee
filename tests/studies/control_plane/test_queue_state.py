"""A scheduler's queue and version are read from its metrics."""

from types import SimpleNamespace

from kubestow.studies.control_plane.queue_state import QueueState, built_version, queue_state

METRICS = b"""\
# TYPE kubernetes_build_info gauge
kubernetes_build_info{build_date="",git_version="v1.34.3+abc",major="1"} 1
scheduler_event_handling_duration_seconds_count{event="assignedPodAdd"} 5
scheduler_event_handling_duration_seconds_count{event="assignedPodDelete"} 6
scheduler_event_handling_duration_seconds_sum{event="assignedPodAdd"} 9.5
scheduler_pending_pods{queue="active"} 1
scheduler_pending_pods{queue="backoff"} 2
scheduler_pending_pods{queue="gated"} 3
scheduler_pending_pods{queue="unschedulable"} 4
scheduler_schedule_attempts_total{profile="a",result="scheduled"} 1e+06
scheduler_schedule_attempts_total{profile="a",result="unschedulable"} 7
"""


def answering(status):
    return SimpleNamespace(send=lambda *_: (status, METRICS))


def test_counts_and_version_come_from_the_metrics():
    expected = QueueState(ready=3, parked=7, gated=3, added=5, deleted=6, attempts=1_000_007)
    assert (queue_state(answering(200)), built_version(answering(200))) == (expected, "v1.34.3")


def test_error_response_gives_neither():
    assert (queue_state(answering(403)), built_version(answering(403))) == (None, "")
