"""The record of a run: the event log, and the totals for the summary."""

from typing import TYPE_CHECKING, Any

from ..framework.events.changes import identity
from ..framework.queue.clock import SECOND, VirtualClock
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.node import Node
from ..models.kubernetes.pod import Pod
from .metrics import Metrics

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..models.results.wait_bound import WaitBound

Entry = dict[str, Any]


def _action(old: KubeObject | None, new: KubeObject | None) -> str:
    if old is None:
        return "Added"
    return "Deleted" if new is None else "Changed"


class Record:
    """The log of one run.

    Parameters
    ----------
    clock : VirtualClock

    Attributes
    ----------
    metrics : Metrics
    sink : callable or None
        Receives each log entry as it is written.
    waits : list of int
        The time from creation to binding of each bound pod, in nanoseconds.
    created, deleted_unbound : int
        Pods created without a node, and those of them that were deleted before they were bound.
    wasted : int
        The number of scheduling attempts that did not bind the pod.
    evictions, violations, fallbacks : int
        The numbers of pods evicted (by preemption or drains), evicted in violation of a budget, and bound
        with a constraint that fell back.
    rounds, proven_rounds : int
        The rounds that were planned, and those of them that the solver proved optimal; None without it.
    victims : list of Pod
        The preempted pods, as they were before.
    notes : list of str
        Notes about the run, without duplicates.
    """

    def __init__(self, clock: VirtualClock) -> None:
        self._clock = clock
        self.metrics = Metrics()
        self.sink: Callable[[Entry], None] | None = None
        self.waits: list[int] = []
        self.created = 0
        self.deleted_unbound = 0
        self.wasted = 0
        self.evictions = 0
        self.victims: list[Pod] = []
        self.violations = 0
        self.fallbacks = 0
        self.rounds = 0
        self.proven_rounds: int | None = None
        self.knows_run_times: bool = False
        self.wait_bound: WaitBound | None = None
        self.notes: list[str] = []
        self._warm_up_totals: dict[str, float] = {}
        self._pending_since: dict[str, int] = {}
        self._nodes = 0
        self._node_time = 0
        self._node_time_updated = 0

    def write(self, event: str, **fields: Any) -> None:
        """Write an entry of the log."""
        if self.sink is not None:
            self.write_at(self._clock.now, event, **fields)

    def write_at(self, time: int, event: str, **fields: Any) -> None:
        """Write an entry with a later time than the clock's."""
        if self.sink is not None:
            self.sink({"t": round(time / SECOND, 9), "event": event, **fields})

    def note(self, text: str) -> None:
        """Add a note about the run, unless it is already present."""
        if text not in self.notes:
            self.notes.append(text)
            self.write("Note", what=text)

    def end_warm_up(self) -> None:
        """Exclude all that has happened so far from `totals`."""
        self._warm_up_totals = self.totals()

    def totals(self) -> dict[str, float]:
        """Return the evictions, violations, fallbacks and node-hours since the warm-up."""
        totals = {
            "evictions": self.evictions,
            "violations": self.violations,
            "fallbacks": self.fallbacks,
            "nodeHours": self.node_hours,
        }
        return {name: round(total - self._warm_up_totals.get(name, 0), 3) for name, total in totals.items()}

    def changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Record a change of an object other than a pod, if it is relevant."""
        item = new if new is not None else old
        if isinstance(item, Node):
            self._node(old, new)
        elif item is not None and self.sink is not None:
            self.write(f"{item.kind}{_action(old, new)}", object=item.key)

    def pod_changed(self, old: Pod | None, new: Pod | None) -> None:
        """Record a change of a pod, if it is relevant."""
        if old is None:
            if new is not None and not new.spec.node_name:
                self.pod_created(new)
            return
        if new is None:
            if self._pending_since.pop(identity(old), None) is not None:
                self.deleted_unbound += 1
            if not old.is_terminal:
                self.write("PodGone", pod=old.key, node=old.spec.node_name)
            return
        if new.spec is not old.spec and new.spec.node_name and not old.spec.node_name:
            self.pod_bound(old, new)
        else:
            self.pod_status_changed(old, new)

    # Shortcuts of `pod_changed` for callers that already know the kind of change.

    def pod_created(self, pod: Pod) -> None:
        """Record a new pending pod."""
        self.created += 1
        self._pending_since[identity(pod)] = self._clock.now
        if self.sink is not None:
            self.write("PodCreated", pod=pod.key)

    def pod_bound(self, old: Pod, new: Pod) -> None:
        """Record that a pending pod was bound."""
        since = self._pending_since.pop(identity(new), None)
        if since is not None:
            self.waits.append(self._clock.now - since)
        if self.sink is not None:
            self.write("PodBound", pod=new.key, node=new.spec.node_name)
            self._write_changes(old, new)

    def pod_status_changed(self, old: Pod, new: Pod) -> None:
        """Record a status change of a pod on a node."""
        if self.sink is not None:
            self._write_changes(old, new)

    def pod_finished(self, pod: Pod) -> None:
        """Record that a pod on a node has finished and is removed."""
        if self.sink is not None:
            self.write("PodFinished", pod=pod.key, node=pod.spec.node_name)

    def _write_changes(self, old: Pod, new: Pod) -> None:
        """Record changes to a pod's status, and the start of its termination."""
        before, after = old.status.nominated_node_name, new.status.nominated_node_name
        if before != after and not new.spec.node_name:
            self.write("PodNominated", pod=new.key, node=after)
        if new.is_terminating and not old.is_terminating:
            self.write("PodTerminating", pod=new.key, node=new.spec.node_name)
        if new.is_terminal and not old.is_terminal:
            self.write("PodFinished", pod=new.key, node=new.spec.node_name)
        if new.status.conditions is old.status.conditions:
            return
        for condition in new.status.conditions:
            previous = old.condition(condition.type)
            if previous is None or (previous.status, previous.reason) != (condition.status, condition.reason):
                self.write(
                    "PodCondition",
                    pod=new.key,
                    type=condition.type,
                    status=condition.status,
                    reason=condition.reason,
                )

    def _node(self, old: KubeObject | None, new: KubeObject | None) -> None:
        if old is None or new is None:
            self._accumulate_node_time()
            self._nodes += 1 if old is None else -1
        item = new if new is not None else old
        assert isinstance(item, Node)
        self.write(f"Node{_action(old, new)}", node=item.name)

    def _accumulate_node_time(self) -> None:
        self._node_time += self._nodes * (self._clock.now - self._node_time_updated)
        self._node_time_updated = self._clock.now

    @property
    def node_hours(self) -> float:
        """The node hours accumulated so far."""
        self._accumulate_node_time()
        return self._node_time / (3600 * SECOND)

    @property
    def waiting(self) -> int:
        """Pods that have not been bound."""
        return len(self._pending_since)
