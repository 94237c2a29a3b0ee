"""The pods that an event requeues.

Source: kube-scheduler 1.34.1 backend/queue/scheduling_queue.go (isPodWorthRequeuing), KEP-4247.
"""

from collections import Counter
from collections.abc import Mapping
from enum import IntEnum

from ...models.kubernetes.pod import Pod
from ..events.changes import Audience, Occurrence, identity
from ..events.events import ClusterEvent
from ..hints.base import Registration, ask
from ..hints.registry import HintMap
from .metrics import QueueCounts
from .queued_pod import QueuedPod
from .unschedulable import Group, UnschedulablePods


class Strategy(IntEnum):
    """How a pod goes back into the queue."""

    SKIP = 0
    """It stays where it is."""
    AFTER_BACKOFF = 1
    IMMEDIATELY = 2
    """Its last attempt was not wasted: the plugin that now returns Queue had returned Pending."""


class Judge:
    """Evaluates queueing hints.

    Parameters
    ----------
    hints : mapping
        The hints of each profile by schedulerName.
    counts : QueueCounts
        The counters of evaluations.
    """

    def __init__(self, hints: Mapping[str, HintMap], counts: QueueCounts) -> None:
        self.hints = hints
        self._counts = counts
        self._interest: dict[ClusterEvent, bool] = {}

    def know(self, item: QueuedPod) -> None:
        """Make sure that every rejector of a pod is known; one without hints waits for everything."""
        hints = self.hints[item.scheduler]
        for plugin in item.rejectors:
            if hints.know(plugin):
                self._interest.clear()

    def of_interest(self, event: ClusterEvent) -> bool:
        """Whether any plugin waits for an event."""
        is_relevant = self._interest.get(event)
        if is_relevant is None:
            is_relevant = event.is_wildcard or any(hints.matching(event) for hints in self.hints.values())
            self._interest[event] = is_relevant
        return is_relevant

    def ask(
        self, plugin: str, registration: Registration, item: QueuedPod, occurrence: Occurrence, pods: int = 1
    ) -> bool:
        """Call one hint for a pod that represents several; return whether it answers Queue."""
        answer, failed = ask(registration.function, item.pod, occurrence.old, occurrence.new)
        verdict = "Error" if failed else answer.text
        self._counts.hints[plugin, str(occurrence.event), verdict] += pods
        self._counts.evaluations += 1
        return answer.queue

    def worth(self, item: QueuedPod, occurrence: Occurrence) -> Strategy:
        """Return how one pod goes back into the queue because of an event."""
        rejectors = item.rejectors
        if not rejectors:
            return Strategy.AFTER_BACKOFF
        if occurrence.event.is_wildcard:
            # One that names a pod is meant for that pod.
            other = isinstance(occurrence.new, Pod) and identity(occurrence.new) != item.uid
            return Strategy.SKIP if other else Strategy.AFTER_BACKOFF
        strategy = Strategy.SKIP
        for plugin, registration in self.hints[item.scheduler].matching(occurrence.event):
            if plugin in rejectors and self.ask(plugin, registration, item, occurrence):
                if plugin in item.pending_plugins:
                    return Strategy.IMMEDIATELY
                if not item.pending_plugins:
                    return Strategy.AFTER_BACKOFF
                strategy = Strategy.AFTER_BACKOFF
        return strategy

    def woken(self, waiting: UnschedulablePods, occurrence: Occurrence) -> dict[QueuedPod, Strategy]:
        """Find all waiting pods that an event wakes.

        Only the groups of plugins registered for the event are considered, each of them once.

        Returns
        -------
        dict
            The requeue strategy of each pod; omitted pods stay in place.
        """
        if not len(waiting):
            return {}
        survey = _Survey(self, waiting, occurrence)
        event = occurrence.event
        highest: int | None = None
        if occurrence.audience is Audience.LOWER_OR_EQUAL and isinstance(occurrence.old, Pod):
            highest = occurrence.old.priority
        for scheduler, hints in self.hints.items():
            for plugin, registration in hints.matching(event):
                for group in waiting.groups(scheduler, plugin):
                    if highest is not None and group.priority > highest:
                        continue
                    if group.gating_plugin and not hints.waits(group.gating_plugin, event):
                        continue
                    survey.ask(plugin, registration, group)
        return survey.found


class _Survey:
    """The evaluation of one event, group by group. A settled pod is not evaluated again."""

    def __init__(self, judge: Judge, waiting: UnschedulablePods, occurrence: Occurrence) -> None:
        self.found: dict[QueuedPod, Strategy] = {}
        self._judge = judge
        self._waiting = waiting
        self._occurrence = occurrence
        self._settled: set[QueuedPod] = set()
        self._n_settled: Counter[Group] = Counter()
        changed = occurrence.new if occurrence.new is not None else occurrence.old
        self._own = changed.key if isinstance(changed, Pod) else ""

    def ask(self, plugin: str, registration: Registration, group: Group) -> None:
        """Evaluate the changed pod individually, and all other pods of a group together."""
        changed_pod = group.pods.get(self._own)
        if changed_pod is not None and changed_pod in self._settled:
            changed_pod = None
        others = len(group.pods) - self._n_settled[group] - (changed_pod is not None)
        if changed_pod is not None and self._judge.ask(plugin, registration, changed_pod, self._occurrence):
            self._wake(changed_pod, plugin)
        if others:
            one = next(item for item in group.pods.values() if item.key != self._own)
            if self._judge.ask(plugin, registration, one, self._occurrence, others):
                for item in group.pods.values():
                    if item.key != self._own and item not in self._settled:
                        self._wake(item, plugin)

    def _wake(self, item: QueuedPod, plugin: str) -> None:
        if plugin in item.pending_plugins:
            self.found[item] = Strategy.IMMEDIATELY
        else:
            self.found.setdefault(item, Strategy.AFTER_BACKOFF)
            if item.pending_plugins:
                return  # one of those may still let it skip its backoff
        self._settled.add(item)
        for group in self._waiting.groups_of(item):
            self._n_settled[group] += 1
