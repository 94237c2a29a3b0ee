"""Decide which unschedulable pods an event requeues, by evaluating the plugins' queueing hints.

A pod's *rejectors* are the plugins that rejected its last attempt, and only their hints are asked. A `Group`
holds pods for which a hint gives the same answer (`unschedulable`), so one call decides for all. A plugin
that rejected with the status Pending lets the pod skip its backoff.

Source: kube-scheduler 1.34.1 backend/queue/scheduling_queue.go (isPodWorthRequeuing), KEP-4247.
"""

from collections import Counter
from collections.abc import Callable, Collection, Mapping
from enum import IntEnum

from ...models.kubernetes.pod import Pod
from ..definitions import names
from ..events.changes import Audience, Occurrence, identity
from ..events.events import ClusterEvent
from ..hints.base import Registration, ask
from ..hints.registry import HintMap
from .metrics import QueueCounts
from .queued_pod import Group, QueuedPod
from .unschedulable import UnschedulablePods


class Strategy(IntEnum):
    """How a pod goes back into the queue."""

    SKIP = 0
    """It stays where it is."""
    AFTER_BACKOFF = 1
    IMMEDIATELY = 2
    """Its last attempt was not wasted: the plugin that now returns Queue had returned Pending."""


class HintEvaluator:
    """Evaluates queueing hints.

    Parameters
    ----------
    hints : mapping
        The hints of each profile by schedulerName.
    counts : QueueCounts
        The counters of evaluations.
    is_gang_incomplete : callable
        Whether GangScheduling keeps all members of a pod's group out of the queue.
    """

    def __init__(
        self,
        hints: Mapping[str, HintMap],
        counts: QueueCounts,
        is_gang_incomplete: Callable[[Pod], bool] = lambda _: False,
    ) -> None:
        self.is_gang_incomplete = is_gang_incomplete
        self.hints = hints
        self._counts = counts
        self._interest: dict[ClusterEvent, bool] = {}

    def register_rejectors(self, item: QueuedPod) -> None:
        """Register a pod's rejecting plugins; one without hints reacts to every event."""
        hints = self.hints[item.scheduler]
        for plugin in item.rejectors:
            if hints.add_wildcard_plugin(plugin):
                self._interest.clear()

    def of_interest(self, event: ClusterEvent) -> bool:
        """Whether any plugin waits for an event."""
        is_relevant = self._interest.get(event)
        if is_relevant is None:
            is_relevant = event.is_wildcard or any(hints.matching(event) for hints in self.hints.values())
            self._interest[event] = is_relevant
        return is_relevant

    def is_registered(self, scheduler: str, plugins: Collection[str], event: ClusterEvent) -> bool:
        """Whether an event calls the hint of one of some plugins; one that has no hints counts too."""
        hints = self.hints[scheduler]
        return any(hints.plugin(name) is None or hints.is_registered(name, event) for name in plugins)

    def ask(
        self, plugin: str, registration: Registration, item: QueuedPod, occurrence: Occurrence, pods: int = 1
    ) -> bool:
        """Call one hint for a pod that represents several; return whether it answers Queue."""
        answer, failed = ask(registration.function, item.pod, occurrence.old, occurrence.new)
        verdict = "Error" if failed else answer.text
        self._counts.hints[plugin, str(occurrence.event), verdict] += pods
        self._counts.evaluations += 1
        return answer.queue

    def requeue_strategy(self, item: QueuedPod, occurrence: Occurrence) -> Strategy:
        """Return how one pod goes back into the queue because of an event."""
        rejectors = item.rejectors
        if not rejectors:
            return Strategy.AFTER_BACKOFF
        if occurrence.event.is_wildcard:
            # A wildcard event that names a pod applies only to that pod.
            for_other_pod = isinstance(occurrence.new, Pod) and identity(occurrence.new) != item.uid
            return Strategy.SKIP if for_other_pod else Strategy.AFTER_BACKOFF
        strategy = Strategy.SKIP
        for plugin, registration in self.hints[item.scheduler].matching(occurrence.event):
            if plugin in rejectors and self.ask(plugin, registration, item, occurrence):
                if plugin in item.pending_plugins:
                    return Strategy.IMMEDIATELY
                if not item.pending_plugins:
                    return Strategy.AFTER_BACKOFF
                strategy = Strategy.AFTER_BACKOFF
        return strategy

    def pods_to_requeue(
        self, waiting: UnschedulablePods, occurrence: Occurrence
    ) -> dict[QueuedPod, Strategy]:
        """Find all waiting pods that an event wakes.

        Only the groups of plugins registered for the event are considered, each of them once.

        Returns
        -------
        dict
            The requeue strategy of each pod; omitted pods stay in place.
        """
        if not len(waiting):
            return {}
        event_evaluation = _EventEvaluation(self, occurrence)
        event = occurrence.event
        max_priority: int | None = None
        if occurrence.audience is Audience.LOWER_OR_EQUAL and isinstance(occurrence.old, Pod):
            max_priority = occurrence.old.priority
        for scheduler, hints in self.hints.items():
            for plugin, registration in hints.matching(event):
                for group in waiting.groups(scheduler, plugin):
                    if max_priority is not None and group.priority > max_priority:
                        continue
                    if group.gating_plugin and not hints.is_registered(group.gating_plugin, event):
                        continue
                    event_evaluation.ask(plugin, registration, group)
        return event_evaluation.strategies


class _EventEvaluation:
    """The evaluation of one event on groups of equivalent pods.

    A pod is *settled* once no further hint can change how it is requeued, and is then not evaluated again.
    """

    def __init__(self, evaluator: HintEvaluator, occurrence: Occurrence) -> None:
        self.strategies: dict[QueuedPod, Strategy] = {}
        self._evaluator = evaluator
        self._occurrence = occurrence
        self._settled: set[QueuedPod] = set()
        self._n_settled: Counter[Group] = Counter()
        changed = occurrence.new if occurrence.new is not None else occurrence.old
        self._changed_key = changed.key if isinstance(changed, Pod) else ""

    def ask(self, plugin: str, registration: Registration, group: Group) -> None:
        """Evaluate the changed pod individually, and all other pods of a group together."""
        changed_pod = group.pods.get(self._changed_key)
        if changed_pod is not None and changed_pod in self._settled:
            changed_pod = None
        n_other_pods = len(group.pods) - self._n_settled[group]
        if changed_pod is not None:
            n_other_pods -= 1
            if self._evaluator.ask(plugin, registration, changed_pod, self._occurrence):
                self._wake(changed_pod, plugin)
        if n_other_pods:
            representative = next(item for item in group.pods.values() if item.key != self._changed_key)
            if self._evaluator.ask(plugin, registration, representative, self._occurrence, n_other_pods):
                # Each new member wakes the others, and PreEnqueue would put them back until the last comes.
                is_gated = plugin == group.gating_plugin == names.GANG_SCHEDULING
                if not (is_gated and self._evaluator.is_gang_incomplete(representative.pod)):
                    self._wake_others(group, plugin)

    def _wake_others(self, group: Group, plugin: str) -> None:
        items = [item for item in group.pods.values() if len(item.groups) == 1 and not item.pending_plugins]
        if (
            len(items) == len(group.pods)
            and not self._n_settled[group]
            and self._changed_key not in group.pods
        ):
            # The usual case, in bulk. No other group has these pods, and the count settles them in this one.
            self.strategies.update(dict.fromkeys(items, Strategy.AFTER_BACKOFF))
            self._n_settled[group] = len(items)
            return
        for item in group.pods.values():
            if item.key != self._changed_key and item not in self._settled:
                self._wake(item, plugin)

    def _wake(self, item: QueuedPod, plugin: str) -> None:
        if plugin in item.pending_plugins:
            self.strategies[item] = Strategy.IMMEDIATELY
        else:
            self.strategies.setdefault(item, Strategy.AFTER_BACKOFF)
            if item.pending_plugins:
                return  # a plugin that returned Pending may still let it skip its backoff
        self._settled.add(item)
        for group in item.groups:
            self._n_settled[group] += 1
