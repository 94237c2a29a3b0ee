"""Unschedulable pods, indexed by the events that could requeue them.

An event concerns only pods that certain plugins rejected, and equivalent pods need only one hint call. Pods
are therefore grouped by profile, rejecting plugin, gating plugin, priority and traits.

A pod's *traits* are the fields that a plugin's hints read (`HintPlugin.traits`).

A pod is *gated* if a PreEnqueue plugin, its *gating plugin*, keeps it out of the active queue.
"""

from collections.abc import Hashable, Iterator, Mapping

from ..hints.registry import HintMap
from .queued_pod import Group, QueuedPod


class UnschedulablePods:
    """The waiting pods and their groups.

    Parameters
    ----------
    hints : mapping
        The hints of each profile by schedulerName.

    Attributes
    ----------
    by_key : dict
        The pods; not to be changed.
    """

    def __init__(self, hints: Mapping[str, HintMap]) -> None:
        self._hints = hints
        self.by_key: dict[str, QueuedPod] = {}
        self._ungated: dict[str, QueuedPod] = {}  # in the order of their failures, if `_is_sorted`
        self._is_sorted = True
        # (profile, rejecting plugin) -> group key -> group.
        self._groups: dict[tuple[str, str], dict[Hashable, Group]] = {}

    def __len__(self) -> int:
        return len(self.by_key)

    def __contains__(self, key: object) -> bool:
        return key in self.by_key

    @property
    def n_gated(self) -> int:
        """How many of them a PreEnqueue plugin keeps out."""
        return len(self.by_key) - len(self._ungated)

    def get(self, key: str) -> QueuedPod | None:
        """Return a pod by its key, or None."""
        return self.by_key.get(key)

    def put(self, item: QueuedPod) -> None:
        """Add a pod, or note that its version, its rejectors or its gate changed."""
        key = item.key
        # A pod that was and stays ungated keeps its position in `_ungated`.
        keeps_position = self.by_key.get(key) is item and not item.gated and key in self._ungated
        if (previous := self.by_key.get(key)) is not None:
            _leave_groups(previous)
        self.by_key[key] = item
        if not keeps_position:
            self._ungated.pop(key, None)
            if not item.gated:
                if self._ungated and next(reversed(self._ungated.values())).sequence > item.sequence:
                    self._is_sorted = False  # the backlog has released it
                self._ungated[key] = item
        hints = self._hints[item.scheduler]
        item.groups = []
        for plugin in sorted(item.rejectors):
            siblings = self._groups.setdefault((item.scheduler, plugin), {})
            group_key = (item.gating_plugin, item.pod.priority, traits_of(item, plugin, hints))
            group = siblings.get(group_key)
            if group is None:
                group = siblings[group_key] = Group(
                    item.gating_plugin, item.pod.priority, group_key, siblings
                )
            group.pods[key] = item
            item.groups.append(group)

    def remove(self, key: str) -> QueuedPod | None:
        """Take a pod by its key; None if it is not here."""
        item = self.by_key.pop(key, None)
        if item is not None:
            _leave_groups(item)
            self._ungated.pop(key, None)
        return item

    def groups(self, scheduler: str, plugin: str) -> list[Group]:
        """Return the groups of a profile's pods that a plugin rejected."""
        return list(self._groups.get((scheduler, plugin), {}).values())

    def older_than(self, time: int) -> list[QueuedPod]:
        """Return the ungated pods that were queued before a time (nanoseconds), oldest first."""
        old: list[QueuedPod] = []
        for item in self._oldest_first():
            if item.timestamp >= time:
                break
            old.append(item)
        return old

    def oldest(self) -> int | None:
        """Return the earliest timestamp of an ungated pod (nanoseconds), or None."""
        first = next(self._oldest_first(), None)
        return None if first is None else first.timestamp

    def _oldest_first(self) -> Iterator[QueuedPod]:
        if not self._is_sorted:
            self._ungated = dict(sorted(self._ungated.items(), key=lambda entry: entry[1].sequence))
            self._is_sorted = True
        return iter(self._ungated.values())

    def pods(self) -> list[QueuedPod]:
        """Return all pods, gated ones included, in the order in which they came."""
        return list(self.by_key.values())


def _leave_groups(item: QueuedPod) -> None:
    for group in item.groups:
        del group.pods[item.key]
        if not group.pods:
            del group.siblings[group.key]


def traits_of(item: QueuedPod, plugin: str, hints: HintMap) -> Hashable:
    """Return the fields of a pod that a plugin's hints read, cached for each version."""
    if item.traits_of is not item.pod:
        item.traits = {}
        item.traits_of = item.pod
    if plugin not in item.traits:
        hint_plugin = hints.plugin(plugin)
        item.traits[plugin] = () if hint_plugin is None else hint_plugin.traits(item.pod)
    return item.traits[plugin]
