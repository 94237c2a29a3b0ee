"""The *backlog*: waiting pods whose next attempt is likely to fail like their last one.

A full cluster wakes and rejects them millions of times, so they are kept in arrays and moved together. A row
is a *unit*: a pod, or the members of a group, which are tried in one cycle. Like any pod, it waits for an
event, backs off or is active. Before anything else happens to it, it is *released* to the ordinary queues.

A row's *kind* is its `Verdict` with the fields that its hints read, so one call answers for all its rows.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..definitions import names
from .clock import SECOND, floor_to_second
from .metrics import ACTIVE, BACKOFF, BACKOFF_COMPLETE
from .queued_pod import Unit
from .unschedulable import traits_of

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ..definitions.arrays import Ints
    from ..hints.registry import HintMap
    from .metrics import QueueCounts
    from .queued_pod import QueuedPod, Verdict
    from .transitions import Transitions

_NO_ROWS: Final = np.zeros(0, dtype=np.int64)
_COLUMNS: Final = ("kind", "size", "priority", "timestamp", "sequence", "failures", "expiration", "flushed")


class Part(NamedTuple):
    """The `n_pods` members of a unit for which every hint answers as for the one at `position`."""

    position: int
    n_pods: int
    traits: dict[str, Hashable]
    """By rejecting plugin."""


@dataclass(slots=True, eq=False)
class UnitKind:
    """Units with equal verdicts and hints. `n_waiting` of its `rows` wait for an event."""

    number: int
    key: Hashable
    verdict: Verdict
    parts: tuple[Part, ...]
    rejectors: frozenset[str]
    rows: dict[int, None] = field(default_factory=dict)
    n_waiting: int = 0


class Backlog:
    """The units, and their places.

    Attributes
    ----------
    waiting, active, backing_off : int64[]
        The rows in each place, in its order.
    kind, size, priority, timestamp, sequence, failures, expiration, flushed : int64[]
        By row, as in the `QueuedPod` of the first member. The others have the next sequence numbers.
    items : dict
        The members of each row, as they were when it was added.
    kinds : dict
        By number.
    """

    def __init__(self, transitions: Transitions, counts: QueueCounts) -> None:
        self._transitions = transitions
        self._counts = counts
        self._durations = np.array(transitions.backoff.durations, dtype=np.int64)
        self.waiting = self.active = self.backing_off = _NO_ROWS
        self.kind = self.size = self.priority = self.timestamp = _NO_ROWS
        self.sequence = self.failures = self.expiration = self.flushed = _NO_ROWS
        self.items: dict[int, Sequence[QueuedPod]] = {}
        self.kinds: dict[int, UnitKind] = {}
        self._kind_by_key: dict[Hashable, UnitKind] = {}
        self._unused_numbers: list[int] = []
        self._unused_rows: list[int] = []
        self._units: dict[int, Unit] = {}
        self._name_of: dict[int, Hashable] = {}
        self._row_by_name: dict[Hashable, int] = {}

    # -- adding and releasing units ------------------------------------------------------------

    def add(self, name: Hashable, items: Sequence[QueuedPod], verdict: Verdict, hints: HintMap) -> None:
        """Take over a unit that has just failed. Its `name` is the pod's key, or the name of the group."""
        if not self._unused_rows:
            self._grow()
        row, first, kind = self._unused_rows.pop(), items[0], self._kind_of(items, verdict, hints)
        for item in items:
            self._transitions.unschedulable.remove(item.key)
        kind.rows[row] = None
        self._units[row] = Unit(items, verdict)
        kind.n_waiting += 1
        self.items[row], self._name_of[row], self._row_by_name[name] = items, name, row
        self.kind[row], self.size[row], self.priority[row] = kind.number, len(items), first.priority
        self.timestamp[row], self.sequence[row] = first.timestamp, first.sequence
        self.failures[row] = first.unschedulable_count
        self.waiting = np.concatenate((self.waiting, (row,)))

    def _grow(self) -> None:
        n_rows = len(self.kind)
        added = np.zeros(max(n_rows, 16), dtype=np.int64)
        for column in _COLUMNS:
            setattr(self, column, np.concatenate((getattr(self, column), added)))
        self._unused_rows += range(n_rows, n_rows + len(added))

    def _kind_of(self, items: Sequence[QueuedPod], verdict: Verdict, hints: HintMap) -> UnitKind:
        positions: dict[tuple[tuple[str, Hashable], ...], list[int]] = {}
        for position, item in enumerate(items):
            # GangScheduling's hints skip every event that does not release the unit.
            traits = tuple(
                (plugin, None if plugin == names.GANG_SCHEDULING else traits_of(item, plugin, hints))
                for plugin in sorted(item.unschedulable_plugins)
            )
            positions.setdefault(traits, []).append(position)
        key = verdict, tuple(positions)
        if (kind := self._kind_by_key.get(key)) is None:
            number = self._unused_numbers.pop() if self._unused_numbers else len(self.kinds)
            parts = tuple(Part(each[0], len(each), dict(traits)) for traits, each in positions.items())
            rejectors = frozenset(plugin for part in parts for plugin in part.traits)
            kind = self._kind_by_key[key] = self.kinds[number] = UnitKind(
                number, key, verdict, parts, rejectors
            )
        return kind

    def sample(self, kind: UnitKind) -> Sequence[QueuedPod]:
        """Return the members of one unit of a kind."""
        return self.items[next(reversed(kind.rows))]

    def release(self, name: Hashable) -> None:
        """Release the unit of a name, if it is here."""
        if (row := self._row_by_name.get(name)) is not None:
            self.release_rows([row])

    def release_rows(self, rows: Sequence[int]) -> None:
        """Release some units."""
        for place in ("active", "backing_off", "waiting") if rows else ():
            current: Ints = getattr(self, place)
            is_released = current == rows[0] if len(rows) == 1 else np.isin(current, rows)
            if is_released.any():
                setattr(self, place, current[~is_released])
                for row in current[is_released].tolist():
                    self._restore(row, place)

    def release_first(self, place: str) -> None:
        """Release the first unit of the place `active` or `backing_off`."""
        rows: Ints = getattr(self, place)
        setattr(self, place, rows[1:])
        self._restore(rows.item(0), place)

    def _restore(self, row: int, place: str) -> None:
        items, kind = self.items.pop(row), self.kinds[self.kind.item(row)]
        del self._row_by_name[self._name_of.pop(row)], kind.rows[row], self._units[row]
        self._unused_rows.append(row)
        kind.n_waiting -= place == "waiting"
        if not kind.rows:
            del self.kinds[kind.number], self._kind_by_key[kind.key]
            self._unused_numbers.append(kind.number)
        n_repeats, queues = self.failures.item(row) - items[0].unschedulable_count, self._transitions
        for position, item in enumerate(items):
            item.attempts += n_repeats
            item.unschedulable_count += n_repeats
            item.timestamp, item.sequence = self.timestamp.item(row), self.sequence.item(row) + position
            item.was_flushed, item.expiration = place != "waiting" and bool(self.flushed[row]), None
            if place == "waiting":
                queues.unschedulable.put(item)
            else:
                (queues.active if place == "active" else queues.backoff).push(item)

    # -- moving units ------------------------------------------------------------

    def wake(self, kinds: Sequence[UnitKind], now: int, event: str) -> None:
        """Requeue the waiting units of some kinds."""
        if not kinds:
            return
        if sum(kind.n_waiting for kind in kinds) == len(self.waiting):
            rows, self.waiting = self.waiting, _NO_ROWS
        else:
            is_woken = self._has_kind(self.waiting, kinds)
            rows, self.waiting = self.waiting[is_woken], self.waiting[~is_woken]
        for kind in kinds:
            kind.n_waiting = 0
        self._requeue(rows, now, event, is_flush=False)

    def flush(self, before: int, now: int, event: str) -> bool:
        """Requeue the units that have waited since before a time; return whether there were any."""
        if not len(self.waiting) or self.timestamp[self.waiting[0]] >= before:
            return False
        n_old = int(self.timestamp[self.waiting].searchsorted(before))
        rows, self.waiting = self.waiting[:n_old], self.waiting[n_old:]
        for kind, n_units in self.count_kinds(rows):
            kind.n_waiting -= n_units
        self._requeue(rows, now, event, is_flush=True)
        return True

    def _requeue(self, rows: Ints, now: int, event: str, *, is_flush: bool) -> None:
        """Do what `Transitions.requeue` does after a backoff, for rows in the order of their failures."""
        self.flushed[rows] = is_flush
        windows, longest = self._transitions.backoff.has_windows, self._durations.item(-1)
        threshold = floor_to_second(now) if windows else now
        if longest and self.timestamp.item(rows.item(-1)) + longest >= threshold:
            durations = self._durations.take(self.failures[rows], mode="clip")
            ends = self.timestamp[rows] + durations
            backs_off = (ends >= threshold) & (durations > 0)
            self.expiration[rows] = ends - ends % SECOND if windows else ends
            delayed, rows = rows[backs_off], rows[~backs_off]
            if len(delayed):
                self._counts.incoming[BACKOFF, event] += self.n_pods(delayed)
                delayed = self._by_rank(self.backing_off, delayed)
                self.backing_off = delayed[self.expiration[delayed].argsort(kind="stable")]
        self._activate(rows, event)

    def tick(self, now: int) -> None:
        """Activate the units whose backoff is over."""
        if len(self.backing_off):
            threshold = floor_to_second(now) if self._transitions.backoff.has_windows else now
            n_completed = int(self.expiration[self.backing_off].searchsorted(threshold))
            rows, self.backing_off = self.backing_off[:n_completed], self.backing_off[n_completed:]
            self._activate(rows, BACKOFF_COMPLETE)

    def _activate(self, rows: Ints, event: str) -> None:
        if len(rows):
            self._counts.incoming[ACTIVE, event] += self.n_pods(rows)
            self.active = self._by_rank(self.active, rows)

    def _by_rank(self, rows: Ints, others: Ints) -> Ints:
        """Merge rows in the order of activeQ. Sequence numbers increase with the timestamps."""
        rows = np.concatenate((rows, others)) if len(rows) else others
        rows = rows[self.sequence[rows].argsort(kind="stable")]
        return rows[(-self.priority[rows]).argsort(kind="stable")]

    def fail_first(self, place: str, rows: Ints, ends: Ints, sequence: int) -> int:
        """Fail the first `rows` of a place at the times `ends`; return their number of pods.

        `sequence` is the last number that the queue has used.
        """
        setattr(self, place, getattr(self, place)[len(rows) :])
        sizes = self.size[rows]
        last_numbers = sizes.cumsum()
        self.sequence[rows] = last_numbers - sizes + (sequence + 1)
        self.timestamp[rows] = ends
        self.failures[rows] += 1
        self.waiting = np.concatenate((self.waiting, rows)) if len(self.waiting) else rows
        return int(last_numbers[-1])

    # -- queries ------------------------------------------------------------

    def verdict(self, row: int) -> Verdict:
        """Return the verdict of a row."""
        return self.kinds[self.kind.item(row)].verdict

    def merged(self, place: str, others: Sequence[QueuedPod]) -> list[Unit]:
        """Return the units of a place and its other pods, which are given in order, in the place's order."""
        rows: Ints = getattr(self, place)
        units = [self._units[row] for row in rows.tolist()]
        if not units:
            return [Unit((item,)) for item in others]
        for k, item in enumerate(others):
            units.insert(k + self.n_before_pod(place, rows, item), Unit((item,)))
        return units

    def n_pods(self, rows: Ints) -> int:
        """Return the number of pods in some rows."""
        return int(self.size[rows].sum())

    def count_kinds(self, rows: Ints) -> Iterator[tuple[UnitKind, int]]:
        """Yield the kinds of some rows, each with its number of them."""
        counts = np.bincount(self.kind[rows]).tolist()
        return ((self.kinds[number], n_units) for number, n_units in enumerate(counts) if n_units)

    def waiting_of(self, kinds: Sequence[UnitKind]) -> list[int]:
        """Return the waiting rows of some kinds."""
        rows: list[int] = self.waiting[self._has_kind(self.waiting, kinds)].tolist()
        return rows

    def n_before_kinds(self, rows: Ints, kinds: Sequence[UnitKind]) -> int:
        """Return the position of the first row that has one of some kinds, which must be among them."""
        return int(self._has_kind(rows, kinds).argmax())

    def _has_kind(self, rows: Ints, kinds: Sequence[UnitKind]) -> np.typing.NDArray[np.bool_]:
        is_selected = np.zeros(len(self.kinds) + len(self._unused_numbers), dtype=np.bool_)
        is_selected[[kind.number for kind in kinds]] = True
        return is_selected[self.kind[rows]]

    def n_before_pod(self, place: str, rows: Ints, item: QueuedPod) -> int:
        """Return how many of the first `rows` of a place are popped before a pod of the same place."""
        if place == "waiting":
            return int(self.sequence[rows].searchsorted(item.sequence))
        priorities = self.priority[rows]
        is_first = (priorities > item.priority) | (
            (priorities == item.priority) & (self.sequence[rows] < item.sequence)
        )
        if place == "backing_off":
            expirations, expiration = self.expiration[rows], self._transitions.backoff.expiration(item)
            is_first = (expirations < expiration) | ((expirations == expiration) & is_first)
        return int(np.count_nonzero(is_first))
