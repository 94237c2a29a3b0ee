"""The current objects of a cluster, as the scheduler's listers would return them.

Unlike a `Snapshot`, this store changes over time.
"""

from collections.abc import Iterable, Mapping
from functools import cache
from types import MappingProxyType
from typing import Final, cast

from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup
from ..index.group_names import GroupName, group_name, parent_of

_EMPTY: Final[Mapping[str, KubeObject]] = MappingProxyType({})
_POD: Final = Pod().kind
_NO_PODS: Final[Mapping[str, Pod]] = MappingProxyType({})
_NO_CHILDREN: Final[Mapping[tuple[str, str], PodGroup | CompositePodGroup]] = MappingProxyType({})


class ObjectStore:
    """Objects by kind and key, pods by node and by group, and groups by parent.

    Parameters
    ----------
    objects : iterable of KubeObject
        The initial objects; of several with the same kind and key, the last one wins.
    """

    def __init__(self, objects: Iterable[KubeObject] = ()) -> None:
        self._pods: dict[str, Pod] = {}
        self._kinds: dict[str, dict[str, KubeObject]] = {_POD: cast("dict[str, KubeObject]", self._pods)}
        self._on_node: dict[str, dict[str, Pod]] = {}
        self._in_group: dict[GroupName, dict[str, Pod]] = {}
        self._children: dict[str, dict[tuple[str, str], PodGroup | CompositePodGroup]] = {}
        self.n_pod_changes = 0
        self._positions: dict[str, int] = {}
        for item in objects:
            self.put(item)

    def put(self, item: KubeObject) -> None:
        """Add an object, or replace the one of its kind and key."""
        if isinstance(item, Pod):
            self.put_pod(item)
            return
        key = item.key
        kind = self._kinds.setdefault(item.kind, {})
        self._detach_from_parent(kind.get(key))
        kind[key] = item
        if isinstance(item, (PodGroup, CompositePodGroup)) and (parent := parent_of(item)):
            self._children.setdefault(parent, {})[item.kind, item.key] = item

    def put_pod(self, pod: Pod) -> None:
        """Add a pod, or replace the one of its key."""
        key = pod.metadata.key
        before = self._pods.get(key)
        if before is not None:
            self._leave_node_and_group(key, before)
        else:
            self._positions[key] = self.n_pod_changes
        self._pods[key] = pod
        self.n_pod_changes += 1
        if pod.is_terminal:
            return
        if node := pod.spec.node_name:
            on_node = self._on_node.get(node)
            if on_node is None:
                on_node = self._on_node[node] = {}
            on_node[key] = pod
        if (group := group_name(pod)) is not None:
            self._in_group.setdefault(group, {})[key] = pod

    def remove(self, item: KubeObject) -> None:
        """Forget the object of this kind and key; nothing happens if there is none."""
        if isinstance(item, Pod):
            key = item.metadata.key
            before = self._pods.pop(key, None)
            self.n_pod_changes += 1
            if before is not None:
                del self._positions[key]
                self._leave_node_and_group(key, before)
            return
        kind = self._kinds.get(item.kind, {})
        self._detach_from_parent(kind.pop(item.key, None))

    def _leave_node_and_group(self, key: str, before: Pod) -> None:
        if node := before.spec.node_name:
            on_node = self._on_node.get(node)
            if on_node is not None:
                on_node.pop(key, None)
        if self._in_group and (group := group_name(before)) is not None and group in self._in_group:
            members = self._in_group[group]
            members.pop(key, None)
            if not members:
                del self._in_group[group]

    def _detach_from_parent(self, before: KubeObject | None) -> None:
        if isinstance(before, (PodGroup, CompositePodGroup)) and (parent := parent_of(before)):
            self._children[parent].pop((before.kind, before.key), None)

    def apply(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Make one change: addition, update or deletion."""
        if new is not None:
            self.put(new)
        elif old is not None:
            self.remove(old)

    def get[T: KubeObject](self, model: type[T], key: str) -> T | None:
        """Return the object of a class by its key (`namespace/name`, or `name`), or None."""
        item = self._kinds.get(_kind(model), _EMPTY).get(key)
        return item if isinstance(item, model) else None

    def pod(self, key: str) -> Pod | None:
        """Return a pod by its key, or None."""
        return self._pods.get(key)

    def position_of(self, key: str) -> int:
        """Return a number that sorts pods as `all` does."""
        return self._positions[key]

    def all[T: KubeObject](self, model: type[T]) -> list[T]:
        """Return all objects of a class, in insertion order."""
        return [item for item in self._kinds.get(_kind(model), _EMPTY).values() if isinstance(item, model)]

    def by_key[T: KubeObject](self, model: type[T]) -> Mapping[str, T]:
        """Return the objects of a class by key: a view that follows the store, not to be changed."""
        return cast("Mapping[str, T]", self._kinds.setdefault(_kind(model), {}))

    def members(self, group: GroupName) -> list[Pod]:
        """Return the pods that name a group and have not finished."""
        return list(self._in_group.get(group, _NO_PODS).values())

    def count_members(self, group: GroupName) -> int:
        """Return the number of `members`."""
        return len(self._in_group.get(group, _NO_PODS))

    def children_of_composite(self, parent: str) -> list[PodGroup | CompositePodGroup]:
        """Return the groups that name a CompositePodGroup (`namespace/name`) as their parent."""
        return list(self._children.get(parent, _NO_CHILDREN).values())

    def pods_on(self, node: str) -> Mapping[str, Pod]:
        """Return the pods on a node that have not finished, by key; not to be changed."""
        return self._on_node.get(node, _NO_PODS)


@cache
def _kind(model: type[KubeObject]) -> str:
    kind: str = model.model_fields["kind"].default
    return kind
