"""Decide when a simulated scheduler with an interval plans a round, and which pending pods take part.

Its rounds take no time, and happen at multiples of the interval.

A round cannot have a new outcome until the cluster changes or a policy's timer expires. Until then, the
queue's periodic retries are paused. A user's scheduler may hold pods back for reasons that no queueing hint
knows, such as an older job that does not fit, so any change causes one of its rounds, with all pending pods.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...framework.queue.clock import SECOND
from ...simulation.agenda import LATE

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ...framework.queue.queued_pod import QueuedPod
    from ...simulation.world import World

_MAX_ROUNDS: Final = 10
"""A round may requeue pods for another at once. After so many at one instant, the next ones wait."""


class RoundTimer:
    """Puts `plan_round` on the agenda. `heeds_all_changes` is for a user's scheduler."""

    def __init__(self, world: World, plan_round: Callable[[], None], *, heeds_all_changes: bool) -> None:
        self._world = world
        self._plan_round = plan_round
        self._heeds_all_changes = heeds_all_changes
        self._is_scheduled = False
        self._last_round_time = -1
        self._rounds_at_this_time = 0
        self._seen_version: int | None = None  # of the world, after a round that had no effect
        self._settled: set[str] = set()  # the pods that plans have left pending in that version
        self._held: set[str] = set()  # those that the next change retries, whatever their hints
        self._alarm: int | None = None

    def wake(self) -> None:
        """Schedule a round if it may have a new outcome."""
        world, queue = self._world, self._world.queue
        is_unchanged = world.version == self._seen_version
        queue.is_paused = is_unchanged and len(self._settled) >= queue.n_ungated
        if self._is_scheduled or not (queue.can_pop or (self._held and not is_unchanged)):
            return
        self._is_scheduled = True
        time, interval = world.clock.now, world.delays.optimal_interval
        if time == self._last_round_time and self._rounds_at_this_time >= _MAX_ROUNDS:
            time += 1
        time = -(-time // interval) * interval  # rounded up to a multiple of the interval
        world.agenda.at(time, self._start_round, LATE)

    def _start_round(self) -> None:
        now = self._world.clock.now
        self._is_scheduled = False
        self._rounds_at_this_time = self._rounds_at_this_time + 1 if now == self._last_round_time else 1
        self._last_round_time = now
        if self._world.version != self._seen_version:
            self._settled.clear()
        self._plan_round()

    def activate_others(self) -> None:
        """Add the pods to a round that it plans although no hint has woken them."""
        queue = self._world.queue
        waiting = (*queue.backoff, *queue.unschedulable) if self._held or self._heeds_all_changes else ()
        # Pods that wait for victims or a driver, or back off after an error, keep their own timing.
        queue.activate(
            [
                item.pod
                for item in waiting
                if (item.key in self._held or (self._heeds_all_changes and item.unschedulable_plugins))
                and not (item.gated or item.pending_plugins or item.pod.status.nominated_node_name)
            ]
        )
        self._held.clear()

    def end_round(self, unscheduled: Iterable[QueuedPod], *, had_effect: bool) -> None:
        """Record the pods that a plan has left pending."""
        world = self._world
        self._seen_version = None if had_effect else world.version
        for item in unscheduled:
            if self._heeds_all_changes:
                self._held.add(item.key)
            # Users' plugins and the timeout of a fallback read the clock.
            if not (world.index.has_custom_plugins or world.index.shapes.may_fall_back(item.pod)):
                self._settled.add(item.key)

    def set_alarm(self, seconds: float | None) -> None:
        """Count it as a change when some time has passed; this replaces any earlier alarm."""
        world = self._world
        time = None if seconds is None else world.clock.now + max(round(seconds * SECOND), 1)
        if time is not None:
            world.jobs.last_change = time  # the run has not stalled until then
            if time != self._alarm:
                world.agenda.at(time, self._ring, LATE)
        self._alarm = time

    def _ring(self) -> None:
        if self._alarm == self._world.clock.now:
            self._seen_version = None
