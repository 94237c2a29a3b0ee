"""The scheduling queue on a virtual clock.

A pod is in exactly one place: activeQ (to be tried next), backoffQ (delayed after a failed attempt), among
the unschedulable pods (waiting for an event, or kept out by PreEnqueue), or in flight (being scheduled).

Callers `add`, `update` and `delete` pending pods, `pop` one to schedule it, and end its attempt with `done`
or `fail`. `move_all` handles a cluster event (`Occurrence`): the queueing hints of the plugins that rejected
a pod choose a `Strategy`, and `Transitions` moves the pod accordingly. A pod that PreEnqueue keeps out is
*gated*. Pods that keep failing in the same way may be moved to the `Backlog`, which has the same places.

Source: kube-scheduler 1.34.1 backend/queue/scheduling_queue.go; KEP-4247, KEP-5142.
"""

from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Final

from ...models.kubernetes.config import KubeSchedulerConfiguration
from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.kube_version import DEFAULT_KUBE_VERSION, KubeVersion
from ...models.kubernetes.pod import Pod
from ..definitions.arrays import Ints
from ..definitions.profile import profiles_of
from ..definitions.releases import release_of
from ..events import events
from ..events.changes import Occurrence, identity, pod_events, schedulable_change
from ..events.events import ClusterEvent
from ..events.objects import ObjectStore
from ..events.time_event import TIME_PASSED, time_event
from ..hints.registry import HintMap
from . import metrics as labels
from .backlog import Backlog
from .backlog_hints import kinds_to_requeue
from .backoff import BackoffQueue
from .clock import SECOND, VirtualClock, floor_to_second
from .gangs import Gangs
from .in_flight import InFlight
from .metrics import ACTIVE, UNSCHEDULABLE, QueueCounts
from .nominator import Nominator
from .pre_enqueue import PreEnqueue
from .queued_pod import QueuedPod, Unit, Verdict
from .requeue import HintEvaluator, Strategy
from .transitions import Transitions
from .unschedulable import UnschedulablePods

EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_ADDED: Final = str(events.POD_ADD)
FLUSH_EVERY: Final = 30 * SECOND
TIME_EVENTS_EVERY: Final = 30 * SECOND
"""KEP-3990: how often the passing of time is offered to waiting pods."""

MAX_IN_UNSCHEDULABLE: Final = 300 * SECOND
"""After this time without an event a pod is tried again anyway."""


@dataclass(frozen=True, slots=True)
class Popped:
    """A pod to be scheduled now, and whether it was taken from backoffQ before its time."""

    item: QueuedPod
    early: bool


class SchedulingQueue:
    """All pods that wait to be scheduled.

    Parameters
    ----------
    objects : ObjectStore
        The cluster as the scheduler sees it. The caller changes it before notifying the queue.
    clock : VirtualClock
        Moved by the caller, never backwards.
    configuration : KubeSchedulerConfiguration, optional
        Profiles and backoffs; upstream's defaults without it.
    gates : FeatureGates, optional
        `SchedulerQueueingHints`, `SchedulerPopFromBackoffQ`, `SchedulerAsyncPreemption` and the gates of the
        fields that hints and PreEnqueue read; all on by default.
    version : KubeVersion
        The release whose plugins register events.
    max_in_unschedulable : int
        Upstream's flag `pod-max-in-unschedulable-pods-duration` (nanoseconds).
    start : datetime
        The wall-clock time at which the clock reads 0, used for KEP-3990's timeout.

    Attributes
    ----------
    gates : FeatureGates
        The gates that the release supports.
    nominator : Nominator
    counts : QueueCounts
    trees : GroupTrees
        The trees of groups, members of which are tried together.
    preempting : set of str
        The identities (`changes.identity`) of pods whose victims are being deleted, which PreEnqueue keeps
        out; the caller adds and removes them.
    cycle : int
        How many pods have been popped.
    sequence : int
        The last `QueuedPod.sequence`.
    backlog : Backlog
    is_paused : bool
        Whether its periodic work is left out, because no retry could have a new outcome.
    """

    def __init__(
        self,
        objects: ObjectStore,
        clock: VirtualClock,
        *,
        configuration: KubeSchedulerConfiguration | None = None,
        gates: FeatureGates | None = None,
        version: KubeVersion = DEFAULT_KUBE_VERSION,
        max_in_unschedulable: int = MAX_IN_UNSCHEDULABLE,
        start: datetime = EPOCH,
    ) -> None:
        configuration = configuration or KubeSchedulerConfiguration()
        gates = (gates or FeatureGates()).known_to(version)
        self.objects = objects
        self.gates = gates
        self.clock = clock
        self.hints_enabled = gates.enabled("SchedulerQueueingHints")
        self.max_in_unschedulable = max_in_unschedulable
        self.start = start
        self.nominator = Nominator()
        self.counts = QueueCounts()
        self.preempting: set[str] = set()
        self.cycle = 0
        self.is_paused = False
        self._pop_early = gates.enabled("SchedulerPopFromBackoffQ")
        self.sequence = 0
        self._cycle_of_latest_event = -1  # upstream's moveRequestCycle
        profiles = profiles_of(configuration, release_of(version), gates)
        hints = {name: HintMap(profile, objects, gates) for name, profile in profiles.items()}
        gangs = Gangs(objects, gates, profiles, release_of(version).workload_cycle)
        self._evaluator = HintEvaluator(hints, self.counts, gangs.is_incomplete)
        self.has_time_hints = any(each.registers(TIME_PASSED) for each in hints.values())
        self.trees = gangs.trees
        self._pre_enqueue = PreEnqueue(profiles, objects, gates, self.preempting, gangs)
        self._in_flight = InFlight()
        backoff = BackoffQueue(
            configuration.pod_initial_backoff_seconds * SECOND,
            configuration.pod_max_backoff_seconds * SECOND,
            windows=self._pop_early,
        )
        self._transitions = Transitions(
            clock,
            backoff,
            UnschedulablePods(hints),
            self._pre_enqueue,
            self.nominator,
            self.counts,
            pop_early=self._pop_early,
        )
        self.backlog = Backlog(self._transitions, self.counts)
        self.longest_backoff = backoff.durations[-1]

    # -- adding, updating and deleting pods ------------------------------------------------------------

    def responsible_for(self, pod: Pod) -> bool:
        """Whether a pod's schedulerName is one of the profiles."""
        return pod.spec.scheduler_name in self._evaluator.hints

    def add(self, pod: Pod) -> None:
        """Add a new pod."""
        self._transitions.to_active(self._new_item(pod), _ADDED)

    def update(self, old: Pod, new: Pod) -> None:
        """Record a pending pod's new version, which may requeue it."""
        occurrences = [Occurrence(event, old, new) for event in pod_events(old, new)]
        if self.hints_enabled and identity(new) in self._in_flight:
            for occurrence in occurrences:
                self._in_flight.record(occurrence)
            return
        item = self._transitions.active.get(new.key) or self._transitions.backoff.get(new.key)
        if item is not None:
            item.pod = new
            self.nominator.update(old, new)
            return
        item = self._transitions.unschedulable.get(new.key)
        if item is None:
            self._transitions.to_active(self._new_item(new), str(events.POD_UPDATE))
            return
        item.pod = new
        self._transitions.unschedulable.put(item)
        self.nominator.update(old, new)
        if not self.hints_enabled:
            if schedulable_change(old, new):
                self._transitions.requeue(item, Strategy.AFTER_BACKOFF, str(events.POD_UPDATE))
            return
        for occurrence in occurrences:
            strategy = self._evaluator.requeue_strategy(item, occurrence)
            if strategy is not Strategy.SKIP:
                destination = self._transitions.requeue(item, strategy, str(occurrence.event))
                if destination != UNSCHEDULABLE:
                    return

    def delete(self, pod: Pod) -> None:
        """Remove a pod that was deleted or bound by another component; one in flight stays until `done`."""
        self.nominator.delete(pod)
        self._transitions.remove(pod.key)

    def activate(self, pods: Iterable[Pod]) -> None:
        """Retry pods without backoff; one in flight is retried after its backoff if it fails."""
        for pod in pods:
            self.release(pod)
            waiting = self._transitions.unschedulable.get(pod.key)
            backing_off = None if waiting is not None else self._transitions.backoff.remove(pod.key)
            item = waiting or backing_off
            if item is not None:
                self._transitions.to_active(item, labels.FORCE_ACTIVATE, from_backoff=backing_off is not None)
                continue
            if self.hints_enabled and identity(pod) in self._in_flight:
                self._in_flight.record(Occurrence(events.FORCE_ACTIVATE, None, pod))
            self._cycle_of_latest_event = self.cycle

    def retry_after_error(self, pod: Pod) -> None:
        """Retry a pending pod as after an error, because an operation started for it has failed.

        Its backoff counts from now, and it is never popped from backoffQ early. A pod in flight is retried
        after its backoff if it fails.
        """
        self.release(pod)
        item = self._transitions.unschedulable.get(pod.key) or self._transitions.backoff.get(pod.key)
        if item is None:
            self.activate([pod])
            return
        self._transitions.remove(pod.key)
        item.unschedulable_plugins.clear()
        item.pending_plugins.clear()
        self._restart_waiting_time(item)
        self._transitions.requeue(item, Strategy.AFTER_BACKOFF, labels.FORCE_ACTIVATE)

    # -- attempts ------------------------------------------------------------

    def pop(self) -> Popped | None:
        """Take the pod that is to be scheduled next; None if there is none.

        An empty activeQ makes it take the first of the rejected pods in backoffQ (gate
        SchedulerPopFromBackoffQ), never one whose attempt was an error.
        """
        if self.backlog.items:
            place, rows, other = self.next_place()
            if len(rows) and (other is None or self.backlog.n_before_pod(place, rows[:1], other)):
                self.backlog.release_first(place)
        waiting = self._transitions
        early = False
        if waiting.active.by_key:
            item = waiting.active.pop()
        elif self._pop_early and waiting.backoff.rejected.by_key:
            item = waiting.backoff.pop_early()
            early = True
        else:
            return None  # the most common case in a simulation
        if item is None:
            return None
        if early:
            self.counts.incoming[ACTIVE, labels.POP_FROM_BACKOFF] += 1
        self._start_attempt(item)
        return Popped(item, early)

    @property
    def can_pop(self) -> bool:
        """Whether `pop` would return a pod."""
        waiting = self._transitions
        if waiting.active.by_key or len(self.backlog.active):
            return True
        return self._pop_early and bool(waiting.backoff.rejected.by_key or len(self.backlog.backing_off))

    def next_place(self) -> tuple[str, Ints, QueuedPod | None]:
        """Return the backlog's name of the place that is popped, its rows there, and the first other pod."""
        waiting, backlog = self._transitions, self.backlog
        if waiting.active.by_key or len(backlog.active) or not self._pop_early:
            return "active", backlog.active, waiting.active.peek()
        return "backing_off", backlog.backing_off, waiting.backoff.rejected.peek()

    def pull_group(self, item: QueuedPod) -> list[QueuedPod]:
        """Pop the other members of a popped pod's group or tree, so that they are scheduled together.

        Upstream pops them from any queue, even during their backoff (PopSpecificPod). Gated pods stay.
        """
        unit = self.trees.unit_of_pod(item.pod)
        if unit is None:
            return []
        self.backlog.release(unit)
        others = [pod.key for pod in self.trees.members(unit) if pod.key != item.key]
        return [pulled for key in others if (pulled := self.pull(key)) is not None]

    def pull(self, key: str) -> QueuedPod | None:
        """Pop a pod out of turn; None if it is gated, in flight, in the backlog or unknown."""
        waiting = self._transitions
        item = waiting.active.get(key) or waiting.backoff.get(key) or waiting.unschedulable.get(key)
        if item is None or item.gated:
            return None
        waiting.remove(key)
        self._start_attempt(item)
        return item

    def _start_attempt(self, item: QueuedPod) -> None:
        self.cycle += 1
        item.attempts += 1
        item.expiration = None
        item.unschedulable_plugins.clear()
        item.pending_plugins.clear()
        self._in_flight.start(item)

    def fail(self, item: QueuedPod, plugins: Collection[str] = (), pending: Collection[str] = ()) -> None:
        """Requeue a pod whose attempt failed.

        Parameters
        ----------
        item : QueuedPod
            A pod that is in flight.
        plugins, pending : collections of str
            The plugins that rejected it, and those that did so with the status Pending. If both are empty,
            the attempt ended with an internal error.
        """
        latest = self.objects.get(Pod, item.key)
        is_stale = latest is None or identity(latest) != item.uid or bool(latest.spec.node_name)
        if latest is None or is_stale or item.key in self._transitions:
            self.done(item)
            return
        item.pod = latest
        item.unschedulable_plugins = set(plugins)
        item.pending_plugins = set(pending)
        if item.rejectors:
            item.unschedulable_count += 1
            item.consecutive_errors = 0
        else:
            item.consecutive_errors += 1
        self._restart_waiting_time(item)
        self._evaluator.register_rejectors(item)
        self._transitions.requeue(item, self._strategy_after_attempt(item), labels.SCHEDULE_ATTEMPT_FAILURE)
        self.done(item)

    def remember(self, items: Sequence[QueuedPod], verdict: Verdict, *, is_group: bool) -> None:
        """Move a pod or a group's members to the backlog, if they have just failed and wait for an event."""
        first, backoff = items[0], self._transitions.backoff
        for position, item in enumerate(items):
            has_equal_backoffs = item.unschedulable_count == first.unschedulable_count or (
                backoff.duration(item) == backoff.duration(first) == self.longest_backoff
            )
            if not (
                self._transitions.unschedulable.get(item.key) is item
                and not (item.gated or item.pending_plugins)
                and has_equal_backoffs
                and (item.scheduler, item.priority) == (first.scheduler, first.priority)
                and item.sequence == self.sequence - len(items) + 1 + position
                and self._pre_enqueue.admits(item)
            ):
                return
        name: Hashable = self.trees.unit_of_pod(first.pod) if is_group else first.key
        self.backlog.add(name, items, verdict, self._evaluator.hints[first.scheduler])

    def release(self, pod: Pod) -> None:
        """Take a pod, or the members of its group, out of the backlog; call it before the pod changes."""
        if self.backlog.items:
            self.backlog.release(pod.key)
            self.backlog.release(self.trees.unit_of_pod(pod))

    def release_all(self) -> None:
        """Empty the backlog."""
        self.backlog.release_rows(list(self.backlog.items))

    def heeds_own_status(self, item: QueuedPod, plugins: Collection[str]) -> bool:
        """Whether a change of a pod's status calls the hint of one of some plugins."""
        return self._evaluator.is_registered(item.scheduler, plugins, events.POD_UPDATE)

    def done(self, item: QueuedPod) -> None:
        """End a pod's time in flight: it is bound, or back in the queue."""
        self._in_flight.done(item.uid)

    def _new_item(self, pod: Pod) -> QueuedPod:
        self.sequence += 1
        return QueuedPod(pod, self.clock.now, self.sequence)

    def _restart_waiting_time(self, item: QueuedPod) -> None:
        """Stamp a pod as queued now, which also restarts its backoff."""
        self.sequence += 1
        item.was_flushed = False
        item.timestamp = self.clock.now
        item.sequence = self.sequence
        item.expiration = None

    def _strategy_after_attempt(self, item: QueuedPod) -> Strategy:
        """Return a pod's requeue strategy, given the events while it was in flight."""
        if not item.rejectors:
            return Strategy.AFTER_BACKOFF
        if not self.hints_enabled:
            # Without hints, any event since the last pop of any pod may have made this pod schedulable.
            return Strategy.AFTER_BACKOFF if self._cycle_of_latest_event >= self.cycle else Strategy.SKIP
        best = Strategy.SKIP
        for occurrence in self._in_flight.events_for(item.uid):
            best = max(best, self._evaluator.requeue_strategy(item, occurrence))
            if best is Strategy.IMMEDIATELY or (best is Strategy.AFTER_BACKOFF and not item.pending_plugins):
                break
        return best

    # -- events ------------------------------------------------------------

    def is_of_interest(self, event: ClusterEvent) -> bool:
        """Whether any plugin is registered for an event. Other events requeue no pod."""
        return self._evaluator.of_interest(event)

    def can_requeue_any_pod(self, event: ClusterEvent) -> bool:
        """Whether an event can have an effect now, on an unschedulable pod or on one in flight."""
        if not self.hints_enabled:
            return True  # the cycle of the latest event must be recorded
        concerned = self._in_flight.pods_by_uid or self._transitions.unschedulable.by_key
        return bool(concerned or len(self.backlog.waiting)) and self._evaluator.of_interest(event)

    def move_all(self, occurrence: Occurrence, among: Callable[[QueuedPod], bool] | None = None) -> None:
        """Wake the pods that an event may help.

        Parameters
        ----------
        occurrence : Occurrence
        among : callable, optional
            Whether to consider an unschedulable pod; all by default.
        """
        if not self._evaluator.of_interest(occurrence.event):
            return
        if len(self.backlog.waiting):
            kinds = kinds_to_requeue(self.backlog, self._evaluator.hints, self.counts, occurrence, among)
            self.backlog.wake(kinds, self.clock.now, str(occurrence.event))
        waiting = self._transitions.unschedulable
        self._move(occurrence, None if among is None else filter(among, waiting.pods()))

    def _move(self, occurrence: Occurrence, among: Iterable[QueuedPod] | None) -> None:
        """Handle an event for the pods outside the backlog."""
        if among is None:
            strategies = self._evaluator.pods_to_requeue(self._transitions.unschedulable, occurrence)
        else:
            hints = self._evaluator.hints
            strategies = {
                item: self._evaluator.requeue_strategy(item, occurrence)
                for item in among
                if not item.gated or hints[item.scheduler].is_registered(item.gating_plugin, occurrence.event)
            }
        for item, strategy in strategies.items():
            if strategy is not Strategy.SKIP:
                self._transitions.requeue(item, strategy, str(occurrence.event))
        self._cycle_of_latest_event = self.cycle
        if self.hints_enabled:
            self._in_flight.record(occurrence)

    # -- time ------------------------------------------------------------

    def tick(self) -> None:
        """Move the pods whose backoff is over to activeQ; upstream does it at every whole second."""
        for item in self._transitions.backoff.pop_completed(self.clock.now):
            self._transitions.to_active(item, labels.BACKOFF_COMPLETE, from_backoff=True)
        self.backlog.tick(self.clock.now)

    def flush(self) -> None:
        """Retry the pods that waited too long; upstream does it every 30 seconds."""
        before, event = self.clock.now - self.max_in_unschedulable, events.UNSCHEDULABLE_TIMEOUT
        old = self._transitions.unschedulable.older_than(before)
        if self.backlog.flush(before, self.clock.now, str(event)) or old:
            self._move(Occurrence(event, None, None), old)
        for item in old:
            item.was_flushed = not item.gated

    def pass_time(self) -> None:
        """Offer the passing of time to the pods that wait for it (KEP-3990)."""
        self.move_all(time_event(self.start + timedelta(microseconds=self.clock.now // 1000)))

    @property
    def has_waiting(self) -> bool:
        """Whether any pod backs off or waits for an event or a gate."""
        waiting = self._transitions
        backoff = waiting.backoff
        if waiting.unschedulable.by_key or backoff.rejected.by_key or backoff.errors.by_key:
            return True
        return len(self.backlog.items) > len(self.backlog.active)

    @property
    def n_ungated(self) -> int:
        """The number of pods outside the backlog that periodic work may retry."""
        waiting = self._transitions
        return len(waiting.backoff) + len(waiting.unschedulable) - waiting.unschedulable.n_gated

    def next_tick(self) -> int | None:
        """Return the next whole second at which a tick moves a pod, None without pods in backoffQ."""
        completion = self._transitions.backoff.next_completion()
        if len(rows := self.backlog.backing_off):
            first = floor_to_second(self.backlog.expiration.item(rows.item(0))) + SECOND
            completion = first if completion is None else min(completion, first)
        # The tick of the current second has already run.
        return None if completion is None else max(completion, floor_to_second(self.clock.now) + SECOND)

    def next_flush(self) -> int | None:
        """Return the next multiple of 30 seconds at which a flush retries a pod, None if none waits."""
        oldest = self._transitions.unschedulable.oldest()
        if len(rows := self.backlog.waiting):
            first = self.backlog.timestamp.item(rows.item(0))
            oldest = first if oldest is None else min(oldest, first)
        if oldest is None:
            return None
        return (max(oldest + self.max_in_unschedulable, self.clock.now) // FLUSH_EVERY + 1) * FLUSH_EVERY

    def next_time(self) -> int | None:
        """Return the next multiple of 30 seconds, or None if time events can affect no pod."""
        waiting = self._transitions.unschedulable
        if not self.has_time_hints or (len(waiting) == waiting.n_gated and not len(self.backlog.waiting)):
            return None
        return (self.clock.now // TIME_EVENTS_EVERY + 1) * TIME_EVENTS_EVERY

    # -- inspection ------------------------------------------------------------

    @property
    def active(self) -> list[QueuedPod]:
        """The pods of activeQ, first to be popped first."""
        self.release_all()
        return self._transitions.active.pods()

    @property
    def backoff(self) -> list[QueuedPod]:
        """The pods of backoffQ, first to leave first, those with errors last."""
        self.release_all()
        return self._transitions.backoff.pods()

    @property
    def unschedulable(self) -> list[QueuedPod]:
        """The pods that wait for an event, gated ones included."""
        self.release_all()
        return self._transitions.unschedulable.pods()

    def units(self) -> tuple[list[Unit], list[Unit]]:
        """Return the units that can be popped, and the rest. Pods outside the backlog stand alone."""
        queues, merged = self._transitions, self.backlog.merged
        active = merged("active", queues.active.pods())
        rejected = merged("backing_off", queues.backoff.rejected.pods())
        waiting = [Unit((item,)) for item in queues.backoff.errors.pods()]
        waiting += merged("waiting", sorted(queues.unschedulable.pods(), key=lambda item: item.sequence))
        return (active + rejected, waiting) if self._pop_early else (active, rejected + waiting)

    def waiting_pods(self) -> Iterator[Pod]:
        """Yield the pods that are not in flight, in no particular order."""
        waiting = self._transitions
        places = waiting.active.pods(), waiting.backoff.pods(), waiting.unschedulable.pods()
        return (item.pod for items in (*places, *self.backlog.items.values()) for item in items)

    @property
    def in_flight(self) -> list[QueuedPod]:
        """The pods that are being scheduled."""
        return self._in_flight.pods()

    def in_flight_events(self) -> Counter[str]:
        """Return how many events are kept for pods in flight, by event."""
        return self._in_flight.by_event()

    def lengths(self) -> dict[str, int]:
        """Return how many pods are in each place, as `scheduler_pending_pods` names the places."""
        waiting, backlog = self._transitions, self.backlog
        gated = waiting.unschedulable.n_gated
        return {
            "active": len(waiting.active) + backlog.n_pods(backlog.active),
            "backoff": len(waiting.backoff) + backlog.n_pods(backlog.backing_off),
            "unschedulable": len(waiting.unschedulable) - gated + backlog.n_pods(backlog.waiting),
            "gated": gated,
        }

    def expiration(self, item: QueuedPod) -> int:
        """Return when a pod's backoff ends (nanoseconds)."""
        return self._transitions.backoff.expiration(item)
