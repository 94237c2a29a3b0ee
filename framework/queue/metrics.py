"""Queue metrics, under upstream's names.

Source: kube-scheduler 1.34.1 metrics/metrics.go.
"""

from collections import Counter
from dataclasses import dataclass, field
from typing import Final

ACTIVE: Final = "active"
BACKOFF: Final = "backoff"
UNSCHEDULABLE: Final = "unschedulable"

SCHEDULE_ATTEMPT_FAILURE: Final = "ScheduleAttemptFailure"
BACKOFF_COMPLETE: Final = "BackoffComplete"
POP_FROM_BACKOFF: Final = "PopFromBackoffQ"
FORCE_ACTIVATE: Final = "ForceActivate"


@dataclass(slots=True)
class QueueCounts:
    """Counters that only grow.

    Attributes
    ----------
    incoming : Counter of (queue, event)
        `scheduler_queue_incoming_pods_total`.
    hints : Counter of (plugin, event, verdict)
        The hint evaluations, as upstream counts them in `scheduler_queueing_hint_execution_duration_seconds`:
        one for each pending pod, with the verdict `Queue`, `QueueSkip` or `Error`. The profile's plugins run
        in order until one returns Queue (upstream's order is random).
    evaluations : int
        How often a function actually ran: once for each set of equivalent pods.
    """

    incoming: Counter[tuple[str, str]] = field(default_factory=Counter)
    hints: Counter[tuple[str, str, str]] = field(default_factory=Counter)
    evaluations: int = 0
