"""Apply the plans of rounds in kube-scheduler's loop, so that every scheduler reacts equally fast.

The queue pops one pod or group per cycle, exactly as for greedy. That is its *turn*: the plan's decision for
it takes effect when the cycle ends. If anything but the plan changes what a cycle would see, the remaining
decisions are dropped, and the next turn starts with a new round.

A pod that a plan leaves pending is *settled* until the next change: its retries keep the queue's order, but
are neither planned nor counted. It is *held* if no queueing hint knows why it waits, as under a user's
scheduler. Any change then causes a round that includes it.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final, Protocol

from ..framework.queue.clock import SECOND
from ..framework.queue.queued_pod import Verdict
from ..framework.queue.repeats import Repeater
from .agenda import LATE, NORMAL

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Hashable, Sequence

    from ..framework.definitions.arrays import Ints
    from ..framework.queue.queued_pod import QueuedPod
    from .effects import Effects
    from .groups import GroupScheduler

_SPARE_ROUNDS: Final = 10
"""After one round for each pod and so many more, all without progress, the next round waits a second."""


class _Settled(Verdict):
    """The verdict of one pod or group. Pods that shared it would also share their queueing hints."""

    def __init__(self, n_changes: int) -> None:
        self.n_changes = n_changes


class Rounds(Protocol):
    """A scheduler that plans rounds. Pods are named by their keys."""

    def decide_without_round(self, item: QueuedPod) -> Callable[[], None] | None:
        """Return the end of a pod's attempt if it needs no plan."""

    def plan(self, items: Sequence[QueuedPod]) -> tuple[Collection[str], Collection[str]]:
        """Plan pods, given in queue order; return those that are placed, and those that are held."""

    def prerequisites(self, items: Sequence[QueuedPod]) -> Collection[str]:
        """Return the pods that the plan must bind no later than these."""

    @property
    def is_plan_spent(self) -> bool:
        """Whether the rest of the plan cannot follow the part that is applied."""

    def apply(self, popped: Sequence[QueuedPod]) -> bool:
        """Apply the plan to some popped pods, and return whether that has any effect."""


class Turns:
    """Pops pods from the queue, and has `rounds` decide. `plans_all_pods` is for a user's scheduler."""

    def __init__(
        self, effects: Effects, groups: GroupScheduler, rounds: Rounds, *, plans_all_pods: bool
    ) -> None:
        self._world = world = effects.world
        self._disruptions = effects.disruptions
        self._groups = groups
        self._rounds = rounds
        self._plans_all_pods = plans_all_pods
        self._repeater = Repeater(world.queue, self, world.delays.cycle)
        self._is_busy = False
        self._planned: dict[str, QueuedPod] = {}  # the pods of the last round
        self._undecided: set[str] = set()  # those whose turn is still to come
        self._to_place: set[str] = set()  # those of them that the plan places
        self._held: set[str] = set()
        self._settled: dict[str, frozenset[str]] = {}  # with the plugins whose events retry them
        self._n_changes = 0
        self._has_changed = False  # since the last round
        self._seen_version = -1
        self._seen_state: Hashable = None
        self._futile_rounds = 0  # in a row, during which no pod was created, bound or stopped
        self._last_progress = 0
        self._alarm: int | None = None

    def wake(self) -> None:
        """Start a cycle if none is running and a pod is to be tried."""
        if self._is_busy:
            return
        world, queue = self._world, self._world.queue
        self._notice_changes()
        if self._futile_rounds > len(self._planned) + _SPARE_ROUNDS:
            self._futile_rounds -= 1
            self._end_cycle(lambda: None, SECOND)
            return
        if not queue.can_pop:
            if self._has_changed and self._held and not self._to_place:
                self._plan([])
            queue.activate([item.pod for key, item in self._planned.items() if key in self._to_place])
        if not queue.can_pop:
            self._rest()
        if queue.backlog.items and not (self._to_place or (self._has_changed and self._held)):
            next_time = world.agenda.next_time
            self._repeater.repeat_until(world.horizon if next_time is None else min(next_time, world.horizon))
        if (popped := queue.pop()) is not None:
            self._end_cycle(self._decide(popped.item), world.delays.cycle)

    def _rest(self) -> None:
        """Prepare for a wait."""
        queue = self._world.queue
        self._futile_rounds = 0
        if self._has_changed or any(self._reads_clock(self._planned[key]) for key in self._undecided):
            self._drop_plan()
        # The queue cannot skip the retries that follow an error.
        queue.is_paused = not all(self._settled.values()) and len(self._settled) >= sum(
            queue.lengths()[place] for place in ("backoff", "unschedulable")
        )

    def _decide(self, item: QueuedPod) -> Callable[[], None]:
        """Return the end of a popped pod's turn."""
        if item.key not in self._undecided and (end := self._rounds.decide_without_round(item)):
            return end
        items = self._groups.pop_members(item)
        if all(each.key in self._settled for each in items):
            return partial(
                self._repeat, items, [self._settled[each.key] for each in items], _Settled(self._n_changes)
            )
        if not all(each.key in self._undecided and self._planned[each.key] is each for each in items):
            self._plan(items)
        earlier = map(self._world.queue.pull, self._rounds.prerequisites(items))
        return partial(self._apply, [*filter(None, earlier), *items])

    def _end_cycle(self, effect: Callable[[], None], delay: int) -> None:
        def end() -> None:
            self._is_busy = False
            self._notice_changes()
            effect()

        self._is_busy = True
        self._world.agenda.after(delay, end, NORMAL)

    # -- plans ------------------------------------------------------------

    def _plan(self, popped: Sequence[QueuedPod]) -> None:
        self._drop_plan()
        items = self._pods_of_round(popped)
        progress = self._world.jobs.last_change
        self._futile_rounds = self._futile_rounds + 1 if progress == self._last_progress else 0
        placed, held = self._rounds.plan(items) if items else ((), ())
        self._last_progress = self._world.jobs.last_change
        self._planned = {item.key: item for item in items}
        self._undecided, self._to_place, self._held = set(self._planned), set(placed), set(held)
        if placed:
            self._note_change()
        self._has_changed = False
        self._seen_state = self._state()

    def _pods_of_round(self, popped: Sequence[QueuedPod]) -> list[QueuedPod]:
        """Return the popped, woken and held pods, with the other members of their groups, in queue order."""
        queue = self._world.queue
        active, backoff, waiting = queue.active, queue.backoff, queue.unschedulable
        pops_early = queue.gates.enabled("SchedulerPopFromBackoffQ")
        woken = {*active, *(item for item in backoff if pops_early and item.rejectors)}

        def takes_part(item: QueuedPod) -> bool:
            if item in woken:
                return self._rounds.decide_without_round(item) is None
            # Pods that wait for victims or a driver, or back off after an error, keep their own timing.
            if item.pending_plugins or item.pod.status.nominated_node_name:
                return False
            return item.key in self._held or (self._plans_all_pods and bool(item.unschedulable_plugins))

        units: dict[Hashable, list[QueuedPod]] = {}
        for item in (*popped, *active, *backoff, *waiting):
            if not item.gated:
                units.setdefault(self._groups.name(item.pod) or item.key, []).append(item)
        chosen = (unit for unit in units.values() if unit[0] in popped[:1] or any(map(takes_part, unit)))
        return [item for unit in chosen for item in unit]

    def _drop_plan(self) -> None:
        if self._to_place:  # pods may have been rejected in favour of these
            self._held.update(self._planned)
        self._undecided.clear()
        self._to_place.clear()

    def _apply(self, items: Sequence[QueuedPod]) -> None:
        keys = {item.key for item in items}
        is_final = keys <= self._undecided and not (self._to_place or self._has_changed)
        self._undecided -= keys
        self._to_place -= keys
        if self._rounds.apply(items):
            self._note_change()
        elif is_final and not any(map(self._reads_clock, items)):
            self._settled.update((item.key, frozenset(item.rejectors)) for item in items)
            self._remember(items, _Settled(self._n_changes))
        if self._rounds.is_plan_spent:
            self._drop_plan()
        if self._undecided and self._seen_version != self._world.version:
            self._seen_state = self._state()
        self._seen_version = self._world.version

    # -- changes ------------------------------------------------------------

    def _notice_changes(self) -> None:
        if self._seen_version != self._world.version:
            self._seen_version = self._world.version
            self._note_change()
            if self._undecided and (not self._to_place or self._state() != self._seen_state):
                self._drop_plan()

    def _note_change(self) -> None:
        self._has_changed = True
        self._settled.clear()
        self._n_changes += 1
        self._world.queue.is_paused = False

    def _state(self) -> Hashable:
        """Return a value that changes with anything that a cycle reads."""
        index = self._world.index
        cluster, state = index.current()
        allowed = self._disruptions.allowed(cluster)
        return index.revision, index.group_revision, state.version, state.nominations_version, allowed

    def _reads_clock(self, item: QueuedPod) -> bool:
        index = self._world.index
        return index.has_custom_plugins or index.shapes.may_fall_back(item.pod)

    def set_alarm(self, seconds: float | None) -> None:
        """Count it as a change when some time has passed; this replaces any earlier alarm."""
        world = self._world
        time = (
            None if seconds is None else world.clock.now + max(round(seconds * SECOND), world.delays.cycle, 1)
        )
        if time is not None:
            world.jobs.last_change = time  # the run has not stalled until then
            if time != self._alarm:
                world.agenda.at(time, self._ring, LATE)
        self._alarm = time

    def _ring(self) -> None:
        if self._alarm == self._world.clock.now:
            self._seen_version = -1

    # -- retries of settled pods ------------------------------------------------------------

    def _repeat(
        self, items: Sequence[QueuedPod], rejectors: Sequence[Collection[str]], verdict: Verdict
    ) -> None:
        for item, plugins in zip(items, rejectors, strict=True):
            self._world.queue.fail(item, plugins)
        self._remember(items, verdict)

    def _remember(self, items: Sequence[QueuedPod], verdict: Verdict) -> None:
        self._world.queue.remember(items, verdict, is_group=self._groups.name(items[0].pod) is not None)

    def holds(self, verdict: Verdict) -> bool:
        """Whether the pods with a verdict are still settled."""
        return isinstance(verdict, _Settled) and verdict.n_changes == self._n_changes

    def count(self, verdict: Verdict, n_attempts: int) -> None:
        """Leave repeats uncounted."""

    def log(self, rows: Ints, ends: Ints, n_periods: int, period: int) -> None:
        """Leave repeats out of the log."""
