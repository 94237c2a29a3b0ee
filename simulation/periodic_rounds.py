"""Plan rounds at multiples of an interval. They take no time, and their plans are applied at once.

While all pending pods are settled, the queue's periodic retries are paused.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ..framework.queue.queued_pod import Unit
from .agenda import LATE
from .round_timer import RoundTimer

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ..framework.queue.queued_pod import QueuedPod

_MAX_ROUNDS: Final = 10
"""A round may requeue pods for another at once. After so many at one instant, the next ones wait."""


class PeriodicRounds(RoundTimer):
    """Puts rounds on the agenda."""

    in_turns = False
    _is_scheduled = False
    _last_round_time = -1
    _rounds_at_this_time = 0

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
        world, queue, now = self._world, self._world.queue, self._world.clock.now
        self._is_scheduled = False
        self._rounds_at_this_time = self._rounds_at_this_time + 1 if now == self._last_round_time else 1
        self._last_round_time = now
        if world.version != self._seen_version:
            self._settled.clear()
        woken = self._pop_all()
        waiting = (*queue.backoff, *queue.unschedulable) if self._plans_all_pods else ()
        queue.activate([item.pod for item in waiting if self._joins_any_round(item)])
        self._held.clear()
        has_effect = self._decide([*woken, *self._pop_all()])
        self._seen_version = -1 if has_effect else world.version

    def _decide(self, popped: list[QueuedPod]) -> bool:
        """Plan pods and apply the plan; return whether that has any effect."""
        units: dict[Hashable, list[QueuedPod]] = {}
        for item in popped:
            if (end_attempt := self._rounds.decide_without_round(item)) is None:
                units.setdefault(self._groups.name(item.pod) or item.key, []).append(item)
            else:
                end_attempt()
        if not (items := [item for unit in units.values() for item in unit]):
            return bool(popped)
        plan = self._rounds.plan([Unit(unit) for unit in units.values()])
        has_effect = self._rounds.apply(items)
        for item in items:
            if item.key not in plan.placed:
                if self._plans_all_pods:
                    self._held.add(item.key)
                if not self._reads_clock(item):
                    self._settled[item.key] = item.rejectors
        return has_effect or len(items) < len(popped)

    def _pop_all(self) -> list[QueuedPod]:
        """Pop the pods to plan. The members of a group that waits for its victims go back at once."""
        items: list[QueuedPod] = []
        preempting: list[QueuedPod] = []
        while (popped := self._world.queue.pop()) is not None:
            if self._groups.awaits_victims(popped.item.pod):
                preempting.append(popped.item)
            else:
                items += self._groups.pop_members(popped.item)
        for end_attempt in filter(None, map(self._rounds.decide_without_round, preempting)):
            end_attempt()
        return items
