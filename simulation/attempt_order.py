"""Follow the order in which kube-scheduler would try the pending pods of a scheduler that plans rounds.

Each failed attempt moves a pod to the back of kube-scheduler's queue. A round pops all pods at once and
skips the periodic retries, so its own queue loses that order. A second queue therefore has a *stand-in* for
each pending pod or group. It is woken with its pods, and fails once per cycle until they are bound.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ..framework.definitions import names
from ..framework.events import events
from ..framework.events.changes import Occurrence
from ..framework.events.objects import ObjectStore
from ..framework.queue.clock import VirtualClock
from ..framework.queue.handlers import EventHandlers
from ..framework.queue.periodic import next_work, work_until
from ..framework.queue.queued_pod import Verdict
from ..framework.queue.repeats import Repeater
from ..framework.queue.scheduling_queue import SchedulingQueue
from ..models.kubernetes.annotations import QUEUE_POSITION
from ..models.kubernetes.meta import ObjectMeta
from ..models.kubernetes.pod import Pod, PodSpec
from ..models.lifecycle.owners import with_metadata

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ..framework.definitions.arrays import Ints
    from ..framework.queue.queued_pod import QueuedPod
    from ..models.kubernetes.meta import KubeObject
    from ..models.snapshot import Snapshot
    from .world import World

_FAILED: Final = Verdict()
_WAKE: Final = Occurrence(events.FORCE_ACTIVATE, None, None)


class _StandInAttempts:
    """Attempts that always fail, and are neither counted nor logged."""

    def holds(self, verdict: Verdict) -> bool:
        return True

    def count(self, verdict: Verdict, n_attempts: int) -> None:
        pass

    def log(self, rows: Ints, ends: Ints, n_periods: int, period: int) -> None:
        pass


class AttemptOrder:
    """The queue of stand-ins. Its clock catches up with the world's before each change."""

    def __init__(self, world: World) -> None:
        self._world = world
        snapshot = world.scenario.snapshot
        self._queue = SchedulingQueue(
            ObjectStore(),
            VirtualClock(),
            configuration=snapshot.configuration,
            gates=world.gates,
            version=snapshot.kube_version,
        )
        self._handlers = EventHandlers(self._queue)
        self._repeater = Repeater(self._queue, _StandInAttempts(), world.delays.cycle)
        self._attempt: tuple[QueuedPod, int] | None = None  # the stand-in in flight, and its cycle's end
        self._stand_ins: dict[Hashable, Pod] = {}  # by unit: a group's name, or a pod's key
        self._members: dict[Hashable, set[str]] = {}
        self._unit_of: dict[str, Hashable] = {}
        self._woken_at: dict[str, int] = {}  # each pod's `QueuedPod.sequence` when it was last woken
        self._positions: dict[str, int] | None = None  # of the stand-ins, for the round that is due
        world.listeners.add(self._pod_changed, "Pod")

    def follow(self) -> None:
        """Wake the stand-ins of the pods that have arrived, or that an event has woken, at this instant."""
        queue = self._world.queue
        woken = [
            item
            for item in (*queue.active, *queue.backoff)
            if self._woken_at.get(item.key) != item.sequence
            and (not item.attempts or (item.rejectors and not item.was_flushed))
        ]
        if not woken:
            return
        self._catch_up()
        self._woken_at.update((item.key, item.sequence) for item in woken)
        keys = {self._stand_in(item).key for item in woken}
        self._queue.release_all()
        if any(item.attempts for item in woken):
            self._queue.move_all(_WAKE, lambda item: item.key in keys)
        if self._positions is None:
            self._positions = self._current_positions()

    def with_positions(self, snapshot: Snapshot) -> Snapshot:
        """Return the snapshot of a round, with the annotation `QUEUE_POSITION` on its pending pods."""
        self._catch_up()
        positions, self._positions = self._positions or {}, None
        for key in self._current_positions():
            positions.setdefault(key, len(positions))

        def annotated(pod: Pod) -> Pod:
            stand_in = self._stand_ins.get(self._unit_of.get(pod.key))
            position = len(positions) if stand_in is None else positions[stand_in.key]
            return with_metadata(pod, annotations={**pod.metadata.annotations, QUEUE_POSITION: str(position)})

        pods = (pod if pod.spec.node_name else annotated(pod) for pod in snapshot.pods)
        return replace(snapshot, pods=tuple(pods))

    def _current_positions(self) -> dict[str, int]:
        queue = self._queue
        items = (*queue.active, *queue.backoff, *queue.unschedulable, *queue.in_flight)
        return {item.key: position for position, item in enumerate(items)}

    def _stand_in(self, item: QueuedPod) -> Pod:
        """Return a pod's stand-in, which enters the queue if it is new."""
        world = self._world
        group = world.queue.trees.unit_of_pod(item.pod) if world.gates.enabled("GenericWorkload") else None
        unit = group or item.key
        if self._unit_of.get(item.key, unit) != unit:
            self._remove(item.key)
        self._unit_of[item.key] = unit
        self._members.setdefault(unit, set()).add(item.key)
        if unit not in self._stand_ins:
            spec = PodSpec(priority=item.priority, scheduler_name=item.scheduler)
            self._stand_ins[unit] = Pod(metadata=ObjectMeta(name=str(item.sequence)), spec=spec)
            self._handlers.change(None, self._stand_ins[unit])
        return self._stand_ins[unit]

    def _pod_changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        is_pending = isinstance(new, Pod) and not (new.spec.node_name or new.is_terminal)
        if old is not None and old.key in self._unit_of and not is_pending:
            self._catch_up()
            self._remove(old.key)

    def _remove(self, key: str) -> None:
        unit = self._unit_of.pop(key)
        self._woken_at.pop(key, None)
        self._members[unit].remove(key)
        if not self._members[unit]:
            del self._members[unit]
            self._handlers.change(self._stand_ins.pop(unit), None)

    def _catch_up(self) -> None:
        """Run the cycles that begin before the world's time."""
        queue, now = self._queue, self._world.clock.now
        while queue.clock.now < now:
            if self._attempt is not None:
                item, end = self._attempt
                self._work_until(min(end, now))
                if end <= now:
                    self._attempt = None
                    queue.fail(item, (names.NODE_RESOURCES_FIT,))
                    queue.remember([item], _FAILED, is_group=False)
                continue
            self._repeater.repeat_until(now)
            if (popped := queue.pop()) is not None:
                self._attempt = popped.item, queue.clock.now + self._world.delays.cycle
            else:
                due = next_work(queue)
                self._work_until(now if due is None else min(due[0], now))

    def _work_until(self, time: int) -> None:
        for _ in work_until(self._queue, time):
            pass
