"""Apply the plans of rounds in kube-scheduler's loop, so that every scheduler reacts equally fast.

The queue pops one pod or group per cycle, exactly as for greedy. That is its *turn*: the plan's decision for
it takes effect when the cycle ends. If anything but the plan changes what a cycle would see, the remaining
decisions are dropped, and the next turn starts with a new round.

The retries of a settled pod keep the queue's order, but are neither planned nor counted. Like the turns of
pods that stay pending with the same verdict, they are left to the queue's backlog, which ends many at once.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from ..framework.queue.clock import SECOND
from ..framework.queue.queued_pod import Unit, Verdict
from ..framework.queue.repeats import Attempts, Repeater
from .agenda import NORMAL
from .round_timer import RoundTimer

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Hashable, Sequence

    from ..framework.definitions.arrays import Ints
    from ..framework.queue.queued_pod import QueuedPod
    from .effects import Effects
    from .groups import GroupScheduler
    from .round_timer import Decisions, Rounds

_SPARE_ROUNDS: Final = 10
"""After one round for each pod and so many more, all without progress, the next round waits a second."""


class Turns(RoundTimer):
    """Gives each popped pod or group its turn."""

    in_turns = True

    def __init__(
        self, effects: Effects, groups: GroupScheduler, rounds: Rounds, *, plans_all_pods: bool
    ) -> None:
        super().__init__(effects, groups, rounds, plans_all_pods=plans_all_pods)
        self._disruptions = effects.disruptions
        queue, cycle = self._world.queue, self._world.delays.cycle
        self._retries = Repeater(queue, Attempts(self._n_settled), cycle)
        self._rejections = Repeater(queue, Attempts(self._n_rejected, rounds.count, self._end_turns), cycle)
        self._is_busy = False
        self._decisions: Decisions  # of the last round
        self._planned: dict[str, QueuedPod] = {}  # its pods
        self._timed: list[str] = []  # those of them whose cycles read the clock
        self._undecided: set[str] = set()  # those whose turn is still to come
        self._to_place: set[str] = set()  # those of them that the plan places
        self._has_changed = False  # since the last round
        self._has_outside_changes = False  # the same, without the plan's own
        self._seen_state: Hashable = None
        self._futile_rounds = 0  # in a row, during which no pod was created, bound or stopped
        self._last_progress = 0

    def wake(self) -> None:
        """Start a cycle if none is running and a pod is to be tried."""
        if self._is_busy:
            return
        world, queue = self._world, self._world.queue
        self._notice_changes()
        while True:
            if self._futile_rounds > len(self._planned) + _SPARE_ROUNDS:
                self._futile_rounds -= 1
                self._end_cycle(lambda: None, SECOND)
                return
            if not queue.can_pop:
                if self._has_changed and self._held and not self._to_place:
                    self._plan([])
                if self._to_place:
                    queue.activate([item.pod for key, item in self._planned.items() if key in self._to_place])
            if not queue.can_pop:
                self._rest()
                break
            if not (self._undecided and self._rejections.fail_next_units(self._next_event())[0]):
                break
        if queue.backlog.items and not (self._to_place or (self._has_changed and self._held)):
            self._retries.repeat_until(self._next_event())
        if (popped := queue.pop()) is not None:
            self._end_cycle(self._decide(popped.item), world.delays.cycle)

    def _next_event(self) -> int:
        next_time, horizon = self._world.agenda.next_time, self._world.horizon
        return horizon if next_time is None else min(next_time, horizon)

    def _rest(self) -> None:
        """Prepare for a wait."""
        queue = self._world.queue
        self._futile_rounds = 0
        if self._has_changed or not self._undecided.isdisjoint(self._timed):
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
            return partial(self._repeat, items, [self._settled[each.key] for each in items])
        if not all(each.key in self._undecided and self._planned[each.key] is each for each in items):
            self._plan(items)
        earlier = map(self._world.queue.pull, self._decisions.prerequisites([each.key for each in items]))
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
        world, units = self._world, self._units_of_round(popped)
        self._futile_rounds = self._futile_rounds + 1 if world.jobs.last_change == self._last_progress else 0
        self._planned = {item.key: item for items, _ in units for item in items}
        self._timed = [
            i.key for items, verdict in units if not verdict for i in items if self._reads_clock(i)
        ]
        self._undecided, self._held = set(self._planned), set()
        if units:
            self._decisions = plan = self._rounds.plan(units)
            self._to_place = set(plan.placed)
            self._held = self._undecided - self._to_place if self._plans_all_pods else set(plan.unblocked)
            for key in plan.placed:
                world.queue.release(self._planned[key].pod)
        self._last_progress = world.jobs.last_change
        if self._to_place:
            self._note_change()
        self._has_changed = self._has_outside_changes = False
        self._seen_state = self._state()

    def _units_of_round(self, popped: Sequence[QueuedPod]) -> list[Unit]:
        """Return the popped, woken and held pods, with the other members of their groups, in queue order."""
        woken, waiting = self._world.queue.units()
        units = [Unit(popped)] if popped else []
        members: dict[Hashable, list[QueuedPod]] = {}
        omitted: set[QueuedPod] = set()  # the first pods of the units in which none takes part
        for position, unit in enumerate((*woken, *waiting)):
            is_woken = position < len(woken)
            if unit.verdict is not None:
                if (
                    is_woken
                    or self._plans_all_pods
                    or (self._held and any(map(self._joins_any_round, unit.items)))
                ):
                    units.append(unit)
            elif not (item := unit.items[0]).gated:
                items = members.setdefault(self._groups.name(item.pod) or item.key, [])
                if not items:
                    units.append(Unit(items))
                    omitted.add(item)
                items.append(item)
                if (
                    self._rounds.decide_without_round(item) is None
                    if is_woken
                    else self._joins_any_round(item)
                ):
                    omitted.discard(items[0])
        return [unit for unit in units if unit.items[0] not in omitted] if omitted else units

    def _drop_plan(self) -> None:
        if self._to_place:  # pods may have been rejected in favour of these
            self._held.update(self._planned)
        self._undecided.clear()
        self._to_place.clear()

    def _apply(self, items: Sequence[QueuedPod]) -> None:
        keys = {item.key for item in items}
        is_current = keys <= self._undecided and not self._has_outside_changes
        is_final = keys <= self._undecided and not (self._to_place or self._has_changed)
        self._undecided -= keys
        self._to_place -= keys
        if self._rounds.apply(items):
            self._note_change()
        elif is_final and not any(map(self._reads_clock, items)):
            self._settled.update((item.key, item.rejectors) for item in items)
            self._remember(items)
        elif is_current and self._decisions.verdict(items[0].key):
            self._remember(items)
        if self._decisions.is_spent:
            self._drop_plan()
        if self._undecided and self._seen_version != self._world.version:
            self._seen_state = self._state()
        self._seen_version = self._world.version

    # -- changes ------------------------------------------------------------

    def _notice_changes(self) -> None:
        if self._seen_version != self._world.version:
            self._seen_version = self._world.version
            self._has_outside_changes = True
            self._note_change()
            if self._undecided and (not self._to_place or self._state() != self._seen_state):
                self._drop_plan()

    def _note_change(self) -> None:
        self._has_changed = True
        self._settled.clear()
        self._world.queue.is_paused = False

    def _state(self) -> Hashable:
        """Return a value that changes with anything that a cycle reads."""
        index = self._world.index
        cluster, state = index.current()
        allowed = self._disruptions.allowed(cluster)
        return index.revision, index.group_revision, state.version, state.nominations_version, allowed

    # -- the backlog ------------------------------------------------------------

    def _repeat(self, items: Sequence[QueuedPod], rejectors: Sequence[Collection[str]]) -> None:
        for item, plugins in zip(items, rejectors, strict=True):
            self._world.queue.fail(item, plugins)
        if items[0].key in self._settled:
            self._remember(items)

    def _remember(self, items: Sequence[QueuedPod]) -> None:
        # Pods that share a verdict also share their queueing hints.
        verdict = self._decisions.verdict(items[0].key) or Verdict()
        self._world.queue.remember(items, verdict, is_group=self._groups.name(items[0].pod) is not None)

    def _n_settled(self, rows: Ints) -> int:
        items = self._world.queue.backlog.items
        for position, row in enumerate(rows.tolist()):
            if items[row][0].key not in self._settled:
                return position
        return len(rows)

    def _n_rejected(self, rows: Ints) -> int:
        """Count the leading rows whose turn only confirms their verdict."""
        backlog = self._world.queue.backlog
        for position, row in enumerate(rows.tolist()):
            key = backlog.items[row][0].key
            is_due = key in self._undecided and key not in self._settled
            if not is_due or self._decisions.verdict(key) is not backlog.verdict(row):
                return position
        return len(rows)

    def _end_turns(self, rows: Ints, *_: object) -> None:
        items = self._world.queue.backlog.items
        rejectors = {i.key: frozenset(i.unschedulable_plugins) for row in rows.tolist() for i in items[row]}
        self._undecided.difference_update(rejectors)
        if not (self._to_place or self._has_changed):
            self._settled.update(rejectors)
