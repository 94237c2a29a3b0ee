"""GangScheduling's PreEnqueue: members wait until their group exists and has minCount members.

Members of a tree of groups wait for the whole tree instead of their own group's minCount.

Source: kube-scheduler 1.36 and later, plugins/gangscheduling.
"""

from collections.abc import Collection

from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.scheduling import GroupSpec, PodGroup, Workload
from ..definitions.workload_cycles import WorkloadCycle
from ..events.objects import ObjectStore
from ..hints.group_trees import GroupTrees
from ..index.group_names import GroupName, group_name
from ..rules.groups import why_not_enqueued


class Gangs:
    """The gang admission check, on the current contents of an object store.

    Parameters
    ----------
    objects : ObjectStore
    gates : FeatureGates
    schedulers : collection of str
        The schedulerNames that have a profile.
    cycle : WorkloadCycle
        The variant, which defines the pods that count towards `minCount`.

    Attributes
    ----------
    enabled : bool
        Whether gang members are held back.
    trees : GroupTrees
    """

    def __init__(
        self, objects: ObjectStore, gates: FeatureGates, schedulers: Collection[str], cycle: WorkloadCycle
    ) -> None:
        self._objects = objects
        self._schedulers = schedulers
        self._cycle = cycle
        self._counted: tuple[object, int] = None, 0
        self.trees = GroupTrees(objects, gates)
        self.enabled = gates.enabled("GenericWorkload") and gates.enabled("GangScheduling")

    def reason(self, pod: Pod) -> str:
        """Return why a pod may not be tried yet; empty if it may."""
        name = group_name(pod)
        if not self.enabled or name is None:
            return ""
        if self.trees.names_a_parent(name):
            return self.trees.waiting_reason(name)
        spec = self._spec(name)
        has_workload = self._objects.get(Workload, f"{name.namespace}/{name.workload}") is not None
        gang = spec.scheduling_policy.gang if spec is not None else None
        min_count = gang.min_count if gang is not None else None
        reason = why_not_enqueued(
            name,
            exists=spec is not None,
            workload_exists=has_workload,
            min_count=min_count,
            n_members=self._n_members(name, min_count or 0),
        )
        return reason or ""

    def is_incomplete(self, pod: Pod) -> bool:
        """Whether all members of a pod's group have to wait."""
        return bool(self.reason(pod))

    def _n_members(self, name: GroupName, min_count: int) -> int:
        """Return the number of members that count, or another that is on the same side of `min_count`.

        PreEnqueue runs for each member, so they are counted only once for each state of the store.
        """
        n_pods = self._objects.count_members(name)
        if n_pods < min_count or not min_count or not self._cycle.counts_only_schedulable_members:
            return n_pods
        if self._counted[0] != (key := (name, self._objects.n_pod_changes)):
            self._counted = key, sum(map(self._counts_as_member, self._objects.members(name)))
        return self._counted[1]

    def _spec(self, name: GroupName) -> GroupSpec | None:
        if not name.workload:
            group = self._objects.get(PodGroup, name.key)
            return None if group is None else group.spec
        workload = self._objects.get(Workload, f"{name.namespace}/{name.workload}")
        templates = workload.spec.pod_group_templates if workload is not None else ()
        return next((template for template in templates if template.name == name.group), None)

    def _counts_as_member(self, pod: Pod) -> bool:
        return bool(pod.spec.node_name) or pod.spec.scheduler_name in self._schedulers
