"""The index of pod groups: their members and rules.

Pods define the groups. From v1alpha2 they name a PodGroup (`spec.schedulingGroup`). In v1alpha1 they name a
Workload's group and replica (`spec.workloadRef`), and each replica is a separate group. `schedulingGroup`
wins if both are set.

The `WorkloadCycle` variant of the first pending member's profile decides which pods count and which rules
apply. A PodGroup with a parent is part of a tree (`hierarchy`), which is blocked or admitted as a whole.

`groups` returns a `Group` for each. A *gang* is a group with a `minCount`. The `WorkloadCycle` is the version
of the algorithm that schedules a group, and a *translated* group is one that kubestow created from another
scheduler's objects. A group is *blocked*, and has a `waiting_reason`, if none of its members can be placed in
any state.

Sources: KEP-4671, KEP-5832, KEP-5732, KEP-5710, KEP-6012; kube-scheduler plugins/gangscheduling (PreEnqueue),
1.35 and later.
"""

from collections.abc import Mapping, Sequence
from dataclasses import field
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from ...models.draft_rules import preemption_policy_error
from ...models.kubernetes.scheduling import GroupSpec, PodGroupSpec, TopologyConstraint
from ...models.lazy_dataclass import dataclass
from ..definitions.workload_cycles import V1_37, WorkloadCycle
from ..index.caches import Dependency, cached
from ..index.group_names import GroupName, group_name
from ..index.queue_order import queue_key
from .hierarchy import hierarchy, knows_trees

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..index.podinfo import PodInfo
    from ..state.state import State

TOO_FEW: Final = "waiting for minCount pods from a gang to appear in scheduling queue"
NO_DOMAIN: Final = -1
"""The domain of a node without the label, in `pinned_domains`."""

# Versions in which all pods of a group must have the group's priority (KEP-5710, beta).
_ONE_PRIORITY: Final = frozenset({"scheduling.k8s.io/v1alpha3", "scheduling.k8s.io/v1beta1"})


@dataclass(frozen=True, slots=True, kw_only=True)
class Group:
    """Pods that are placed as one.

    Attributes
    ----------
    index : int
        Its index in `groups`.
    key : str
        `namespace/name` of the PodGroup; in v1alpha1 `namespace/workload/podGroup`, with `/replicaKey` if
        there is one.
    name : str
        The key without the namespace.
    namespace : str
    members : tuple of int
        Every pod that names the group, in input order; also those that wait for another scheduler.
    running : tuple of int
        Members on nodes in the input, terminating ones too: upstream counts them until they are gone.
    pending : tuple of int
        Members in the active queue, in its order.
    deleted : tuple of int
        Members that wait in the queue while they are being deleted, in its order.
    gated : tuple of int
        Members with scheduling gates.
    counted_members : tuple of int
        Members that count towards `min_count` before any is attempted.
    min_count : int or None
        How many members, running ones included, must be placed for one to be placed; None without a gang.
    desired_count : int or None
        How many members the basic policy expects in the end.
    topology_keys : tuple of str
        Node labels: all members, running ones included, are in one domain of each.
    preferred_keys : tuple of str
        Node labels for which a single domain is preferred but not required.
    waiting_reason : str or None
        Upstream's message, if no member can be placed in any cluster state.
    enqueued : bool
        Whether PreEnqueue admits the members to the active queue. If `waiting_reason` is also set, their
        cycle ends in an error.
    evicted_whole : bool
        Whether running members may only be evicted all together (disruptionMode `all`).
    evicted_together : tuple of int
        The running members that the group's own mode evicts all together or not at all, excluding those that
        terminate in the input. Empty if members may be evicted individually. `eviction_units.eviction_units`
        gives the effective units, since a composite group absorbs those of the groups below it.
    priority : int or None
        The group's own priority, None if it states none.
    cycle : WorkloadCycle
        The variant that schedules it.
    parent : str
        Name of the CompositePodGroup that the group is a child of; empty for none, and if the scheduler
        does not support such parents.
    has_nested_preferences : bool
        Whether `preferred_keys` are the levels of one hierarchy, from the top down.
    """

    index: int
    key: str
    name: str
    namespace: str
    members: tuple[int, ...]
    running: tuple[int, ...]
    pending: tuple[int, ...]
    deleted: tuple[int, ...]
    gated: tuple[int, ...]
    counted_members: tuple[int, ...]
    min_count: int | None
    desired_count: int | None
    topology_keys: tuple[str, ...]
    preferred_keys: tuple[str, ...]
    waiting_reason: str | None
    enqueued: bool
    evicted_whole: bool
    evicted_together: tuple[int, ...]
    priority: int | None
    cycle: WorkloadCycle
    parent: str
    has_nested_preferences: bool = field(default=False, kw_only=True)

    def split_cost(self, key: str) -> int:
        """Return the further cost of spanning several domains of a preferred key.

        Above the lowest of nested levels, it exceeds any number of extra domains. The group then prefers the
        lowest level at which one domain holds it, as in Kueue, Volcano and KAI.
        """
        is_outer = self.has_nested_preferences and key != self.preferred_keys[-1]
        return len(self.members) * len(self.preferred_keys) if is_outer else 0

    @property
    def quorum(self) -> int:
        """The number of members that must be placed for any to be: `min_count`, or 1 without a gang."""
        return self.min_count or 1

    @property
    def is_constrained(self) -> bool:
        """Whether the group must start together or stay in one domain."""
        return self.min_count is not None or bool(self.topology_keys)


class _Definition(NamedTuple):
    """The spec and apiVersion of the PodGroup or Workload template that pods refer to."""

    spec: GroupSpec
    version: str


@cached(Dependency.PODS)
def groups(cluster: Cluster) -> tuple[Group, ...]:
    """Return the groups of a cluster in the order of their first members; empty with GenericWorkload off."""
    return _build_groups(cluster)


def group_of(cluster: Cluster, i: int) -> Group | None:
    """Return the group that pod i names, None if it names none."""
    number = _by_member(cluster).get(i)
    return None if number is None else groups(cluster)[number]


def pinned_domains(cluster: Cluster, state: State, group: Group, key: str) -> frozenset[int]:
    """Return the domains of a key that members occupy, with `NO_DOMAIN` for nodes without the label.

    If the set is empty, the domain is still open. If it has one domain, all further members must go there.
    If it has several, or `NO_DOMAIN`, no further member can be placed.
    """
    ids = cluster.group_domains(key).ids
    return frozenset(int(ids[n]) for n in (state.node_of[i] for i in group.members) if n >= 0)


def required_keys(cluster: Cluster, spec: GroupSpec) -> tuple[str, ...]:
    """Return the topology keys that a group requires, as far as the gates honour them."""
    return _keys(_topology(cluster, spec), "Required")


@cached(Dependency.PODS)
def _by_member(cluster: Cluster) -> dict[int, int]:
    return {i: group.index for group in groups(cluster) for i in group.members}


def _build_groups(cluster: Cluster) -> tuple[Group, ...]:
    if not cluster.gates.enabled("GenericWorkload"):
        return ()
    members: dict[GroupName, list[int]] = {}
    for info in cluster.pods_with_rare_fields:
        reference = group_name(info.pod)
        if reference is not None:
            members.setdefault(reference, []).append(info.index)
    if not members:
        return ()
    builder = _GroupBuilder(cluster, members)
    return tuple(builder.build(index, name, pods) for index, (name, pods) in enumerate(members.items()))


class _GroupBuilder:
    """Creates the `Group`s of one cluster, given the members of each."""

    def __init__(self, cluster: Cluster, members: Mapping[GroupName, Sequence[int]]) -> None:
        self._cluster = cluster
        self._pod_groups = {
            item.key: _Definition(item.spec, item.api_version) for item in cluster.snapshot.pod_groups
        }
        self._templates = {
            (item.namespace, item.name, template.name): _Definition(template, item.api_version)
            for item in cluster.snapshot.workloads
            for template in item.spec.pod_group_templates
        }
        self._queue_position = {i: position for position, i in enumerate(cluster.pending)}
        self._gated = frozenset(cluster.gated)
        self._trees = _Trees(cluster, members)

    def _definition(self, reference: GroupName) -> _Definition | None:
        """Return the definition that a group's pods refer to; None if the input lacks it."""
        if reference.workload:
            return self._templates.get((reference.namespace, reference.workload, reference.group))
        return self._pod_groups.get(f"{reference.namespace}/{reference.group}")

    def build(self, index: int, reference: GroupName, pods: Sequence[int]) -> Group:
        """Return the group with these members."""
        cluster = self._cluster
        definition = self._definition(reference)
        spec = GroupSpec() if definition is None else definition.spec
        min_count, desired_count = _min_and_desired_count(cluster, spec)
        topology = _topology(cluster, spec)
        evicted_whole = is_evicted_whole(cluster, spec)

        running = tuple(i for i in pods if cluster.pods[i].initial_node >= 0)
        queued = sorted((i for i in pods if i in self._queue_position), key=self._queue_position.__getitem__)
        cycle = _cycle_of(cluster, queued or pods)
        # In some variants, a member that is being deleted stays in the queue and can start the cycle.
        deleted = _deleted(cluster, pods) if cycle.deleted_member_can_lead else []
        counted_members = (
            [i for i in pods if _is_schedulable(cluster, i)]
            if cycle.counts_only_schedulable_members
            else pods
        )

        # PreEnqueue may keep the group out of the queue. If not, its cycle may still end in an error.
        pre_enqueue = _pre_enqueue_message(
            cluster, reference, definition, min_count, len(counted_members), self._trees
        )
        waiting_reason = pre_enqueue or self._trees.inconsistency(reference)
        if waiting_reason is None:
            in_queue = sorted((*queued, *deleted), key=lambda i: (*queue_key(cluster.pods[i]), i))
            waiting_reason = _inconsistency(reference, definition, [cluster.pods[i] for i in in_queue], cycle)
        if waiting_reason is None and cluster.release.validates_policies and not reference.workload:
            waiting_reason = preemption_policy_error(spec, [cluster.pods[i].pod for i in queued])

        return Group(
            index=index,
            key=reference.key,
            name=reference.name,
            namespace=reference.namespace,
            members=tuple(pods),
            running=running,
            pending=tuple(queued),
            deleted=tuple(deleted),
            gated=tuple(i for i in pods if i in self._gated),
            counted_members=tuple(counted_members),
            min_count=min_count,
            desired_count=desired_count,
            topology_keys=_keys(topology, "Required"),
            preferred_keys=_keys(topology, "Preferred"),
            has_nested_preferences=bool(spec.translated_from),
            waiting_reason=waiting_reason,
            enqueued=pre_enqueue is None,
            evicted_whole=evicted_whole,
            evicted_together=tuple(i for i in running if evicted_whole and not cluster.pods[i].terminating),
            priority=spec.priority,
            cycle=cycle,
            parent=self._trees.parent(spec),
        )


def _cycle_of(cluster: Cluster, pods: Sequence[int]) -> WorkloadCycle:
    """Return the workload cycle variant of the first pod whose schedulerName has a profile."""
    profiles = (cluster.profiles.get(cluster.pods[i].scheduler) for i in pods)
    return next((p.workload_cycle for p in profiles if p is not None), cluster.release.workload_cycle)


def _deleted(cluster: Cluster, pods: Sequence[int]) -> list[int]:
    """Return the pods that wait in the queue while they are being deleted, in its order."""
    infos = [cluster.pods[i] for i in pods]
    waiting = [
        info
        for info in infos
        if info.terminating
        and info.initial_node < 0
        and info.scheduler in cluster.profiles
        and not info.pod.spec.scheduling_gates
    ]
    return [info.index for info in sorted(waiting, key=queue_key)]


def _is_schedulable(cluster: Cluster, i: int) -> bool:
    """Whether pod i is on a node, or waits for a scheduler that has a profile."""
    info = cluster.pods[i]
    return info.initial_node >= 0 or info.scheduler in cluster.profiles


def _min_and_desired_count(cluster: Cluster, spec: GroupSpec) -> tuple[int | None, int | None]:
    """Return minCount and desiredCount, as far as the gates honour them."""
    policy = spec.scheduling_policy
    if policy.gang is not None:
        return (policy.gang.min_count if cluster.gates.enabled("GangScheduling") else None), None
    if policy.basic is not None and cluster.gates.enabled("WorkloadBasicPolicyDesiredCount"):
        return None, policy.basic.desired_count
    return None, None


def _topology(cluster: Cluster, spec: GroupSpec) -> Sequence[TopologyConstraint]:
    if not cluster.gates.enabled("TopologyAwareWorkloadScheduling"):
        return ()
    return spec.scheduling_constraints.topology


def is_evicted_whole(cluster: Cluster, spec: GroupSpec) -> bool:
    """Whether running members may only be evicted all together (KEP-5710), as far as its gate is on."""
    return spec.disruption_mode == "all" and cluster.gates.enabled("WorkloadAwarePreemption")


def _keys(topology: Sequence[TopologyConstraint], mode: Literal["Required", "Preferred"]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(item.key for item in topology if item.mode == mode))


class _Trees:
    """Answers why a group's tree is blocked, with the results cached for all groups of the tree."""

    def __init__(self, cluster: Cluster, members: Mapping[GroupName, Sequence[int]]) -> None:
        self._hierarchy = hierarchy(cluster)
        self._scheduler_supports_trees = knows_trees(cluster.gates)
        self._member_counts = {r.key: len(pods) for r, pods in members.items() if not r.workload}
        self._queued: dict[str, list[PodInfo]] = {}
        self._waiting_reasons: dict[str, str | None] = {}  # by the topmost ancestor
        self._inconsistencies: dict[str, str | None] = {}
        if self._hierarchy is not None:
            for i in cluster.pending:
                reference = group_name(cluster.pods[i].pod)
                root = self._root(reference) if reference is not None else ""
                if root:
                    self._queued.setdefault(root, []).append(cluster.pods[i])

    def parent(self, spec: GroupSpec) -> str:
        """Return the name of a group's parent; empty if it has none, or if parents are ignored.

        A translated group's parent always counts. Others count only if the feature gates enable trees.
        """
        if self._hierarchy is None or not isinstance(spec, PodGroupSpec):
            return ""
        if not (self._scheduler_supports_trees or spec.translated_from):
            return ""
        return spec.parent_composite_pod_group_name or ""

    def waiting_reason(self, reference: GroupName) -> str | None:
        """Return why the tree of a PodGroup is blocked."""
        assert self._hierarchy is not None  # only a tree's PodGroup has a parent
        top = self._hierarchy.ancestors_of_pod_group(reference.key)[-1]
        if top not in self._waiting_reasons:
            self._waiting_reasons[top] = self._hierarchy.waiting_reason(reference.key, self._member_counts)
        return self._waiting_reasons[top]

    def inconsistency(self, reference: GroupName) -> str | None:
        """Return the error if a tree's groups and queued pods differ in priority or scheduler; else None."""
        root = self._root(reference)
        if self._hierarchy is None or root not in self._queued:
            return None
        if root not in self._inconsistencies:
            version = self._hierarchy.composites[root].api_version
            specs = map(self._hierarchy.spec, self._hierarchy.below(root))
            # `_inconsistency` reads only these two fields of a spec.
            distinct = {(spec.priority, spec.translated_from): _Definition(spec, version) for spec in specs}
            # Trees exist only in the cycle of 1.37. The result holds for the whole tree: `_inconsistency`
            # only checks that `reference` is no v1alpha1 group, which no group of a tree is.
            messages = (
                _inconsistency(reference, each, self._queued[root], V1_37) for each in distinct.values()
            )
            self._inconsistencies[root] = next((text for text in messages if text is not None), None)
        return self._inconsistencies[root]

    def _root(self, reference: GroupName) -> str:
        """Return the key of the topmost CompositePodGroup above a group; empty if there is none."""
        if self._hierarchy is None or reference.workload:
            return ""
        path = self._hierarchy.ancestors_of_pod_group(reference.key)
        return path[-1] if path and path[-1] in self._hierarchy.composites else ""


def _pre_enqueue_message(
    cluster: Cluster,
    reference: GroupName,
    definition: _Definition | None,
    min_count: int | None,
    n_members: int,
    trees: _Trees,
) -> str | None:
    """Return why GangScheduling's PreEnqueue waits: for the object, its tree, or enough pods."""
    if not cluster.gates.enabled("GangScheduling"):
        return None
    if definition is not None and trees.parent(definition.spec):
        return trees.waiting_reason(reference)
    has_workload = f"{reference.namespace}/{reference.workload}" in _workload_keys(cluster)
    return why_not_enqueued(
        reference,
        exists=definition is not None,
        workload_exists=has_workload,
        min_count=min_count,
        n_members=n_members,
    )


@cached(Dependency.PODS)
def _workload_keys(cluster: Cluster) -> frozenset[str]:
    return frozenset(item.key for item in cluster.snapshot.workloads)


def why_not_enqueued(
    name: GroupName, *, exists: bool, workload_exists: bool, min_count: int | None, n_members: int
) -> str | None:
    """Return upstream's message for why a group's pods may not be tried yet; None if they may.

    Parameters
    ----------
    name : GroupName
    exists, workload_exists : bool
        Whether the group is described, and whether its Workload (v1alpha1) is there.
    min_count : int or None
        The group's `minCount`, None without a gang.
    n_members : int
        The pods that count for it.
    """
    if not exists:
        if not name.workload:
            return f'waiting for pod\'s pod group "{name.group}" to appear in scheduling queue'
        if workload_exists:
            return f'pod group "{name.group}" doesn\'t exist for a workload "{name.workload}"'
        return f'waiting for pods\'s workload "{name.workload}" to appear in scheduling queue'
    return TOO_FEW if min_count is not None and n_members < min_count else None


def _inconsistency(
    reference: GroupName, definition: _Definition | None, pods: Sequence[PodInfo], cycle: WorkloadCycle
) -> str | None:
    """Return the error for a group whose queued pods differ in a field that must be equal.

    v1alpha1 has no cycle for a group, and no such rule. A group that states no priority takes that of its
    pods.
    """
    if definition is None or reference.workload or not pods:
        return None
    name = pods[0].scheduler
    other = next((info.scheduler for info in pods if info.scheduler != name), None)
    if other is not None:
        return (
            "all pods in a single pod group should have the same .spec.schedulerName set, "
            f'got: "{other}" and "{name}"'
        )
    if not cycle.one_priority or definition.spec.translated_from or definition.version not in _ONE_PRIORITY:
        return None
    group_priority = definition.spec.priority
    priority = pods[0].priority if group_priority is None else group_priority
    differing = next((info.priority for info in pods if info.priority != priority), None)
    if differing is not None:
        return (
            "all pods in a single pod group should match the priority of the pod group, "
            f"got: {differing} and {priority}"
        )
    return None
