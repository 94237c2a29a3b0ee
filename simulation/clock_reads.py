"""Detect whether users' plugins read the time. If they do not, their verdicts hold until the next change."""

from typing import TYPE_CHECKING, Any

from ..models.snapshot import Snapshot

if TYPE_CHECKING:
    from datetime import datetime


class _WatchedSnapshot(Snapshot):
    """A snapshot that gets its attribute `now` on the first read."""

    def __getattr__(self, name: str) -> Any:
        if name != "now":
            raise AttributeError(f"'Snapshot' object has no attribute {name!r}")
        now: datetime = vars(self).setdefault("now", vars(self)["_unread_now"])
        return now


def watching_the_clock(snapshot: Snapshot) -> Snapshot:
    """Return a copy for `was_clock_read`."""
    watched = object.__new__(_WatchedSnapshot)
    vars(watched).update(vars(snapshot))
    vars(watched)["_unread_now"] = vars(watched).pop("now")
    return watched


def was_clock_read(snapshot: Snapshot) -> bool:
    """Whether a snapshot's time may have been read, which is always so if it is not watched."""
    return "now" in vars(snapshot)
