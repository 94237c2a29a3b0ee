"""Queueing hints of GangScheduling, for a pod that waits for its group or for more members of it.

A *tree* is a hierarchy of CompositePodGroups with PodGroups as leaves. Its members wait together, so any
addition to it may unblock all of them. A *unit* is the tree of a group, or the group itself if it has none.

Source: kube-scheduler 1.36 and later, plugins/gangscheduling.
"""

from collections.abc import Hashable
from typing import ClassVar

from ...models.kubernetes.config import PluginArgs
from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup, Workload
from ..definitions import names
from ..events.events import Action, ClusterEvent, Resource
from ..events.objects import ObjectStore
from ..index.group_names import TreeName, group_name
from .base import HintPlugin, QueueingHint, Registration, queue, skip
from .group_trees import GroupTrees


class GangScheduling(HintPlugin):
    """Waits for members of the pod's group or tree, and for the group and the tree."""

    name: ClassVar[str] = names.GANG_SCHEDULING

    def __init__(self, objects: ObjectStore, gates: FeatureGates, args: PluginArgs) -> None:
        super().__init__(objects, gates, args)
        self._trees = GroupTrees(objects, gates)

    def events_to_register(self) -> tuple[Registration, ...]:
        """Register added pods and groups, and updated groups."""
        composite_added = Registration(
            ClusterEvent(Resource.COMPOSITE_POD_GROUP, Action.ADD), self._after_composite_added
        )
        return (
            Registration(ClusterEvent(Resource.UNSCHEDULABLE_POD, Action.ADD), self._after_pod),
            Registration(ClusterEvent(Resource.ASSIGNED_POD, Action.ADD), self._after_pod),
            Registration(ClusterEvent(Resource.POD_GROUP, Action.ADD), self._after_group_added),
            Registration(ClusterEvent(Resource.POD_GROUP, Action.UPDATE), self._after_group_updated),
            Registration(ClusterEvent(Resource.WORKLOAD, Action.ADD | Action.UPDATE), self._after_workload),
            *((composite_added,) if self._trees.enabled else ()),  # only if the gates allow trees
        )

    def traits(self, pod: Pod) -> Hashable:
        """Return the pod's group, which is all that these hints read of the pod."""
        return group_name(pod)

    def _after_pod(self, pod: Pod, old: Pod | None, new: Pod | None) -> QueueingHint:
        pod_group = group_name(pod)
        if new is None or pod_group is None or (name := group_name(new)) is None:
            return skip("the added pod is not in the same group")
        if name == pod_group:
            return queue("a pod was added to the same group")
        unit = self._trees.unit_of_group(pod_group)
        if isinstance(unit, TreeName) and self._trees.unit_of_group(name) == unit:
            return queue("a pod was added to the same group hierarchy")
        return skip("the added pod is not in the same group")

    def _after_workload(self, pod: Pod, old: Workload | None, new: Workload) -> QueueingHint:
        name = group_name(pod)
        if name is not None and (name.namespace, name.workload) == (new.namespace, new.name):
            return queue("the pod's Workload was created or changed")
        return skip("another Workload")

    def _after_group_added(self, pod: Pod, old: PodGroup | None, new: PodGroup) -> QueueingHint:
        if _is_member(pod, new):
            return queue("the pod's group was created")
        if self._in_same_tree(pod, new):
            return queue("a group in its hierarchy was created")
        return skip("another group")

    def _after_composite_added(
        self, pod: Pod, old: CompositePodGroup | None, new: CompositePodGroup
    ) -> QueueingHint:
        if self._in_same_tree(pod, new):
            return queue("a composite group in its hierarchy was created")
        return skip("the composite group is in another hierarchy")

    def _after_group_updated(self, pod: Pod, old: PodGroup, new: PodGroup) -> QueueingHint:
        is_member = _is_member(pod, new)
        if not is_member and not self._in_same_tree(pod, new):
            return skip("another group")
        before, after = (item.spec.scheduling_policy.gang for item in (old, new))
        if before is None or after is None or (after.min_count or 0) >= (before.min_count or 0):
            return skip("minCount did not decrease")
        subject = "its group" if is_member else "a group in its hierarchy"
        return queue(f"{subject} requires fewer members")

    def _in_same_tree(self, pod: Pod, item: PodGroup | CompositePodGroup) -> bool:
        """Whether an object is part of a pod's tree."""
        tree = self._trees.tree_of(item)
        return tree is not None and self._trees.unit_of_pod(pod) == tree


def _is_member(pod: Pod, group: PodGroup) -> bool:
    pod_group = group_name(pod)
    # A name with a `workload` comes from v1alpha1's `workloadRef`, which never refers to a PodGroup object.
    return pod_group is not None and not pod_group.workload and pod_group.key == group.key
