"""Look up trees of pod groups in a changing cluster: which tree a pod is in, and why a tree must wait.

A tree is a hierarchy of CompositePodGroups with PodGroups as leaves, and is scheduled as one unit. A
*translated* group is one that kubestow created from another scheduler's objects.

Source: KEP-6012; kube-scheduler 1.37 plugins/gangscheduling (PreEnqueue, and which groups are of one tree).
"""

from collections.abc import Iterator

from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup
from ..events.objects import ObjectStore
from ..index.group_names import GroupName, TreeName, UnitName, group_name, parent_of
from ..rules.hierarchy import Child, Hierarchy, in_order, knows_trees


class GroupTrees:
    """A live view of the group trees in an object store.

    Parameters
    ----------
    objects : ObjectStore
    gates : FeatureGates
        The release's gates. Without CompositePodGroup, only translated groups form trees.

    Attributes
    ----------
    enabled : bool
        Whether the scheduler supports group trees.
    """

    def __init__(self, objects: ObjectStore, gates: FeatureGates) -> None:
        self._objects = objects
        self.enabled = knows_trees(gates)
        # Only for walking up from a group. It sees changes to the store, because `by_key` returns views.
        self._parents = Hierarchy(objects.by_key(CompositePodGroup), objects.by_key(PodGroup), {})

    def unit_of_pod(self, pod: Pod) -> UnitName | None:
        """Return a pod's scheduling unit: its group or the group's tree; None for an individual pod."""
        name = group_name(pod)
        return None if name is None else self.unit_of_group(name)

    def unit_of_group(self, name: GroupName) -> UnitName:
        """Return the tree of a group, or the group itself if it has no tree or the tree's root is missing."""
        if not self.names_a_parent(name):
            return name
        path = self._parents.ancestors_of_pod_group(name.key)
        return self._tree(path) if path and self._parents.complete(path) else name

    def tree_of(self, item: PodGroup | CompositePodGroup) -> TreeName | None:
        """Return the tree that an object is part of; None if it has none or an ancestor is missing."""
        if not (self.enabled or item.spec.translated_from):
            return None
        if isinstance(item, PodGroup):
            path = self._parents.ancestors_of_pod_group(item.key)
        else:
            path = self._parents.composite_and_ancestors(item.key)
        return self._tree(path) if path and self._parents.complete(path) else None

    def _tree(self, path: list[str]) -> TreeName:
        """Return the name of the tree, given a group's ancestors with the root last."""
        namespace, _, name = path[-1].partition("/")
        return TreeName(namespace, name)

    def names_a_parent(self, name: GroupName) -> bool:
        """Whether a group names a parent that the scheduler honours; the parent may not exist yet."""
        if name.workload:  # a v1alpha1 group has no PodGroup object, and so no parent
            return False
        group = self._objects.get(PodGroup, name.key)
        return group is not None and bool((self.enabled or group.spec.translated_from) and parent_of(group))

    def waiting_reason(self, name: GroupName) -> str:
        """Return why a group's tree cannot be scheduled yet; empty if it can."""
        path = self._parents.ancestors_of_pod_group(name.key)
        if not self._parents.complete(path):
            return self._parents.waiting_reason(name.key, {}) or ""
        # `_parents` knows no children, so collect this tree's children and member counts from the store.
        children: dict[str, tuple[Child, ...]] = {}
        member_counts: dict[str, int] = {}
        stack = [path[-1]]
        while stack:
            key = stack.pop()
            children[key] = in_order(self._objects.children_of_composite(key))
            for child in children[key]:
                if child.composite:
                    stack.append(child.key)
                else:
                    member_counts[child.key] = len(self._objects.members(_group(child.key)))
        tree = Hierarchy(self._parents.composites, self._parents.pod_groups, children)
        return tree.waiting_reason(name.key, member_counts) or ""

    def groups(self, unit: UnitName) -> Iterator[GroupName]:
        """Yield the PodGroups of a tree, top down, or the group itself if the unit is a single group."""
        if isinstance(unit, GroupName):
            yield unit
            return
        for item in self.nodes(unit):
            if isinstance(item, PodGroup):
                yield _group(item.key)

    def nodes(self, tree: TreeName) -> Iterator[PodGroup | CompositePodGroup]:
        """Yield the objects of a tree, the root first, parents before children."""
        root = self._objects.get(CompositePodGroup, tree.key)
        items: list[PodGroup | CompositePodGroup] = [] if root is None else [root]
        for item in items:  # grows during the loop; no cycle is reachable from a root
            yield item
            if isinstance(item, CompositePodGroup):
                items += self._objects.children_of_composite(item.key)

    def members(self, unit: UnitName) -> list[Pod]:
        """Return the pods of a group, or of all groups of a tree, that have not finished."""
        return [pod for name in self.groups(unit) for pod in self._objects.members(name)]


def _group(key: str) -> GroupName:
    namespace, _, name = key.partition("/")
    return GroupName(namespace, workload="", group=name, replica="")
