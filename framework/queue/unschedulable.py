"""Unschedulable pods, indexed by the events that could requeue them.

An event concerns only pods that certain plugins rejected, and equivalent pods need only one hint call. Pods
are therefore grouped by profile, rejecting plugin, gating plugin, priority and traits.

A pod's *traits* are the fields that a plugin's hints read (`HintPlugin.traits`).

A pod is *gated* if a PreEnqueue plugin, its *gating plugin*, keeps it out of the active queue.
"""

from collections.abc import Hashable, Iterator, Mapping
from dataclasses import dataclass, field

from ..hints.registry import HintMap
from .queued_pod import QueuedPod


@dataclass(slots=True, eq=False)
class Group:
    """Pods that every event affects equally, by key."""

    gating_plugin: str
    priority: int
    pods: dict[str, QueuedPod] = field(default_factory=dict)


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
        self._ungated: dict[str, QueuedPod] = {}  # in the order of their timestamps
        # (profile, rejecting plugin) -> group key -> group. `_memberships` lists each pod's pairs of keys.
        self._groups: dict[tuple[str, str], dict[Hashable, Group]] = {}
        self._memberships: dict[str, list[tuple[tuple[str, str], Hashable]]] = {}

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
        self._leave_groups(key)
        self.by_key[key] = item
        if not keeps_position:
            self._ungated.pop(key, None)
            if not item.gated:
                self._ungated[key] = item
        hints = self._hints[item.scheduler]
        memberships: list[tuple[tuple[str, str], Hashable]] = []
        for plugin in sorted(item.rejectors):
            traits = _traits(item, plugin, hints)
            rejector = (item.scheduler, plugin)
            group_key = (item.gating_plugin, item.pod.priority, traits)
            group = self._groups.setdefault(rejector, {}).get(group_key)
            if group is None:
                group = self._groups[rejector][group_key] = Group(item.gating_plugin, item.pod.priority)
            group.pods[key] = item
            memberships.append((rejector, group_key))
        self._memberships[key] = memberships

    def remove(self, key: str) -> QueuedPod | None:
        """Take a pod by its key; None if it is not here."""
        item = self.by_key.pop(key, None)
        if item is not None:
            self._leave_groups(key)
            self._ungated.pop(key, None)
        return item

    def _leave_groups(self, key: str) -> None:
        for rejector, group_key in self._memberships.pop(key, ()):
            groups = self._groups[rejector]
            group = groups[group_key]
            del group.pods[key]
            if not group.pods:
                del groups[group_key]

    def groups(self, scheduler: str, plugin: str) -> list[Group]:
        """Return the groups of a profile's pods that a plugin rejected."""
        return list(self._groups.get((scheduler, plugin), {}).values())

    def groups_of(self, item: QueuedPod) -> Iterator[Group]:
        """Yield the groups that a pod is in, one for each rejector."""
        for rejector, group_key in self._memberships[item.key]:
            yield self._groups[rejector][group_key]

    def older_than(self, time: int) -> list[QueuedPod]:
        """Return the ungated pods that were queued before a time (nanoseconds), oldest first."""
        old: list[QueuedPod] = []
        for item in self._ungated.values():
            if item.timestamp >= time:
                break
            old.append(item)
        return old

    def oldest(self) -> int | None:
        """Return the earliest timestamp of an ungated pod (nanoseconds), or None."""
        # Ungated pods are added only when an attempt fails, so they are in the order of their timestamps.
        first = next(iter(self._ungated.values()), None)
        return None if first is None else first.timestamp

    def pods(self) -> list[QueuedPod]:
        """Return all pods, gated ones included, in the order in which they came."""
        return list(self.by_key.values())


def _traits(item: QueuedPod, plugin: str, hints: HintMap) -> Hashable:
    """Return the fields of a pod that a plugin's hints read, cached for each version."""
    if item.traits_of is not item.pod:
        item.traits = {}
        item.traits_of = item.pod
    if plugin not in item.traits:
        hint_plugin = hints.plugin(plugin)
        item.traits[plugin] = () if hint_plugin is None else hint_plugin.traits(item.pod)
    return item.traits[plugin]
