"""Find the newest timestamp of an input. It is the round's default time, so that runs are repeatable."""

from datetime import UTC, datetime, timedelta
from typing import Any

from ...models.kubernetes.base import parse_timestamp

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)

DEFAULT_START = datetime(2026, 1, 1, tzinfo=UTC)
"""The start time of a scenario or script that has no timestamp."""

# Free text, templates of objects that do not exist, and the large parts of an object that hold no time.
_SKIPPED = frozenset(
    ("annotations", "labels", "fieldsV1", "template", "containers", "initContainers", "volumes", "images")
)
# The fields that record a past event. Any other time may be a deadline, such as Kueue's `requeueAt`.
_PAST_EVENTS = frozenset(
    (
        *("creationTimestamp", "deletionTimestamp", "time", "timeAdded", "allocationTimestamp"),
        *("createTime", "startTime", "startedAt", "finishedAt", "completionTime", "endTime"),
        *("lastTransitionTime", "lastHeartbeatTime", "lastProbeTime", "lastUpdateTime", "lastUpdate"),
        *("lastPhaseTransitionTime", "lastChangeTime", "lastPodEventTime"),
        *("lastScheduleTime", "lastSuccessfulTime"),
        "disruptedPods",  # a map of times
    )
)
_SHORTEST = len("2026-03-01T08:00:00Z")


class NewestTimestamp:
    """Tracks the newest timestamp of a past event in the objects that it scans.

    Attributes
    ----------
    newest : datetime
        That timestamp; the epoch before the first one.
    """

    def __init__(self) -> None:
        self.newest = EPOCH
        self._newest_text = ""

    def scan(self, value: dict[str, Any] | list[Any], field: object = "") -> None:
        """Look for timestamps in a raw object or its `field`, outside labels, annotations and templates."""
        for key, item in value.items() if type(value) is dict else enumerate(value):
            if type(item) is str:
                # A cheap test for the form of a timestamp; this loop sees every string of the input.
                if (
                    len(item) >= _SHORTEST
                    and item[10] == "T"
                    and item[4] == "-"
                    and item != self._newest_text
                    and (key in _PAST_EVENTS or field in _PAST_EVENTS)
                ):
                    self._observe(item, _grace_seconds(value) if key == "deletionTimestamp" else 0)
            elif (type(item) is dict or type(item) is list) and key not in _SKIPPED:
                self.scan(item, key)

    def _observe(self, text: str, seconds_ahead: int) -> None:
        try:
            moment = parse_timestamp(text) - timedelta(seconds=seconds_ahead)
        except ValueError, OverflowError:
            return
        if moment >= self.newest:
            self.newest, self._newest_text = moment, "" if seconds_ahead else text


def _grace_seconds(metadata: dict[str, Any] | list[Any]) -> int:
    """Return how far a `deletionTimestamp` was in the future when the deletion was requested."""
    seconds = metadata.get("deletionGracePeriodSeconds") if isinstance(metadata, dict) else None
    return max(seconds, 0) if isinstance(seconds, int) else 0
