"""Simulate the scheduling cycle of a pod group, or of a tree of groups, which is tried as a unit.

Popping one member also pops the others from any queue, even during their backoff. The cycle is that of
`framework.workload`, run on the index that `group_index` chooses. Each member's outcome is applied when the
cycle ends.

The members of a group that does not fit wait for the events of the plugins that may have kept it out
(`group_rejectors`), and the first to be requeued pops the rest. In kube-scheduler 1.36, a member without a
rejecting plugin backs off as after an error instead, so that its group is retried whatever the hints.

kube-scheduler (`decide`, then `apply`) does not hold back a group while its victims terminate, so the group
may be tried, and may preempt, repeatedly. The simulated optimal scheduler does hold it back, by calling
`nominate_and_preempt` instead.

A *tree* is a CompositePodGroup with all groups below it, and a `UnitName` names either a group or a tree.

Source: kube-scheduler 1.36.2 schedule_one_podgroup.go.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Final

from ..framework.cycle.cycle import Cycle
from ..framework.cycle.pdb_tracker import PdbTracker
from ..framework.dra.allocation import Allocation
from ..framework.events.changes import Occurrence, identity
from ..framework.events.events import FORCE_ACTIVATE
from ..framework.index.cluster import Cluster
from ..framework.index.group_names import GroupName, UnitName, group_name, parent_of
from ..framework.queue.clock import SECOND
from ..framework.queue.queued_pod import QueuedPod
from ..framework.state.state import State
from ..framework.workload.cycle import schedule_group
from ..framework.workload.outcome import GroupCycle, MemberOutcome
from ..models.kubernetes.meta import Condition, KubeObject
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.policy import PodDisruptionBudget
from ..models.kubernetes.scheduling import CompositePodGroup, PodGroup
from ..models.lifecycle.owners import with_status
from ..models.snapshot import Snapshot
from .effects import Effects
from .group_index import live_index, separate_index
from .listeners import PodLocation
from .rejectors import CAPACITY_PLUGINS, group_rejectors
from .snapshots import snapshot_of_store
from .world import World, with_condition

_RETRY_NOTE_THRESHOLD: Final = 100
"""The number of cycles of one group within one second that triggers a note."""

_COMPOSITE_CONDITION: Final = "CompositePodGroupInitiallyScheduled"
_NOT_PLACED: Final = Condition(type="PodGroupScheduled", status="False", reason="Unschedulable")


@dataclass(frozen=True, slots=True)
class MemberDecision:
    """A cycle's decision for one member.

    `plugins` are those that rejected it, and `deallocated` is the key of a claim to deallocate, or empty.
    """

    item: QueuedPod
    outcome: str
    node: str
    plugins: frozenset[str]
    message: str
    error: bool
    keeps_nomination: bool
    allocations: dict[str, Allocation]
    deallocated: str
    is_guarded: bool


@dataclass(frozen=True, slots=True)
class GroupDecision:
    """A cycle's decision for a group.

    Attributes
    ----------
    name : GroupName or TreeName
    items : tuple of QueuedPod
        All members that were popped.
    members : tuple of MemberDecision
        Those of them that were tried.
    victims : tuple of (Pod, Pod)
        The victims, each with its preemptor.
    condition : Condition or None
        The group's new condition; None if too few members were left to run a cycle.
    awaited : frozenset of str
        The plugins whose events retry the group, besides those that rejected a member.
    placement_counts : Counter
        Its part of `Metrics.placements`.
    cycle : GroupCycle or None
    """

    name: UnitName
    items: tuple[QueuedPod, ...]
    members: tuple[MemberDecision, ...]
    victims: tuple[tuple[Pod, Pod], ...]
    condition: Condition | None
    awaited: frozenset[str] = frozenset()
    placement_counts: Counter[str] = field(default_factory=Counter)
    cycle: GroupCycle | None = None


class GroupScheduler:
    """Runs the scheduling cycles of pod groups and trees, and applies their decisions.

    Parameters
    ----------
    effects : Effects
    """

    def __init__(self, effects: Effects) -> None:
        self._world = effects.world
        self._disruptions = effects.disruptions
        self._effects = effects
        self._trees = self._world.queue.trees
        self._cycles: Counter[UnitName] = Counter()
        self._counted_second = -1
        self._awaited_victims: dict[UnitName, set[str]] = {}
        self._world.listeners.add(self._changed, "Pod", only=PodLocation.GONE)

    def _changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        if isinstance(old, Pod) and new is None and self._awaited_victims:
            self._victim_gone(identity(old))

    def _victim_gone(self, uid: str) -> None:
        """Record that a victim is gone, and requeue the groups that have no victims left."""
        for name, victims in list(self._awaited_victims.items()):
            victims.discard(uid)
            if victims:
                continue
            del self._awaited_victims[name]
            members = [pod for pod in self._trees.members(name) if not pod.spec.node_name]
            self._world.queue.preempting.difference_update(map(identity, members))
            self._requeue(members)

    def _requeue(self, members: Sequence[Pod]) -> None:
        """Retry pods in the next periodic round, or else with their backoff, as kube-scheduler does."""
        if self._world.delays.optimal_interval:
            self._world.queue.activate(members)
        else:
            keys = {pod.key for pod in members}
            self._world.queue.release_all()
            self._world.queue.move_all(Occurrence(FORCE_ACTIVATE, None, None), lambda item: item.key in keys)

    def awaits_victims(self, pod: Pod) -> bool:
        """Whether a pod's group waits for its victims to terminate (`nominate_and_preempt`)."""
        name = self.name(pod)
        return name is not None and name in self._awaited_victims

    def name(self, pod: Pod) -> UnitName | None:
        """Return the group or tree that a pod is scheduled with; None if it has none or the gate is off."""
        return self._trees.unit_of_pod(pod) if self._world.gates.enabled("GenericWorkload") else None

    def names(self, items: Iterable[QueuedPod]) -> dict[str, UnitName]:
        """Return the group or tree of each pod that has one, by the pod's key."""
        return {item.key: name for item in items if (name := self.name(item.pod)) is not None}

    def pop_members(self, item: QueuedPod) -> list[QueuedPod]:
        """Pop all ungated members of a popped pod's group or tree; the pod comes first."""
        return [item] if self.name(item.pod) is None else [item, *self._world.queue.pull_group(item)]

    def snapshot(self) -> Snapshot:
        """Return a snapshot of the cluster, with the current status of its budgets."""
        world = self._world
        budgets = tuple(self._disruptions.budget(item.key) for item in world.objects.all(PodDisruptionBudget))
        return snapshot_of_store(
            world.objects, world.scenario.snapshot, world.now, pod_disruption_budgets=budgets
        )

    def decide(self, item: QueuedPod) -> GroupDecision | None:
        """Run a cycle of a popped pod's group; None if the pod is to be tried alone.

        The other members are popped too, and the caller must requeue them (`apply` does).
        """
        name = self.name(item.pod)
        assert name is not None
        world = self._world
        items = {queued.key: queued for queued in self.pop_members(item)}
        cluster, state, group, pdb_tracker = live_index(world, self._disruptions, name, items) or (
            separate_index(self.snapshot(), frozenset(self._trees.groups(name)), items, item.key)
        )
        if group is None:  # the release has no group cycle for such a group, so requeue the other members
            for key, queued in items.items():
                if key != item.key:
                    world.queue.fail(queued)
            return None
        self._count_cycle(name)
        cycle = schedule_group(cluster, state, group, pdb_tracker)
        if cycle is None:  # no member is left to place, or there are too few
            return GroupDecision(name, tuple(items.values()), members=(), victims=(), condition=None)
        members = [
            _member_decision(cluster, cycle, member, items) for member in _outcomes(cycle, state, pdb_tracker)
        ]
        placement_counts = cycle.variant.placement_counts.copy()
        cycle.variant.placement_counts.clear()
        world.record.metrics.placements.update(placement_counts)
        victims = tuple(
            (cluster.pods[victim].pod, cluster.pods[preemptor].pod) for victim, preemptor in cycle.evictions()
        )
        failure_reason = "SchedulerError" if cycle.error else "Unschedulable"
        reason = "Scheduled" if cycle.placed else failure_reason
        condition = Condition(
            type="PodGroupScheduled",
            status="True" if cycle.placed else "False",
            reason=reason,
            message=cycle.rejection_reason,
        )
        outcomes = {member.outcome for member in members}
        awaited: frozenset[str] = frozenset()
        # Members that wait for victims, or follow an error, back off instead.
        if not cycle.error and "nominated" not in outcomes and "unschedulable" in outcomes:
            variant = cycle.variant
            withholding = (p for p in (*variant.generators, *variant.states) if p in variant.custom_plugins)
            awaited = group_rejectors(cluster, state, cycle.info.pods, group).union(
                p.name for p in withholding
            )
        return GroupDecision(
            name, tuple(items.values()), tuple(members), victims, condition, awaited, placement_counts, cycle
        )

    def apply(self, decision: GroupDecision) -> None:
        """Apply a decision: bind, nominate and requeue members, write the condition, and evict."""
        world, effects = self._world, self._effects
        decided = {member.item.key for member in decision.members}
        for item in decision.items:
            if item.key not in decided:
                world.queue.done(item)
        bindings = [(member.item, member.node) for member in decision.members if member.outcome == "bound"]
        is_reserved = effects.reserve(bindings)
        for member in decision.members:
            if member.deallocated:
                effects.claims.deallocate(member.deallocated)
            if member.outcome == "bound":
                if is_reserved:
                    effects.bind(member.item, member.node, member.allocations)
            else:
                nominated = member.node if member.outcome == "nominated" else None
                effects.reject(
                    member.item,
                    member.plugins,
                    member.message,
                    keeps_nomination=member.keeps_nomination and nominated is None,
                    nominated=nominated,
                    error=member.error,
                    awaited=decision.awaited,
                    is_guarded=member.is_guarded,
                )
        if decision.condition is not None and is_reserved:
            self.write_condition(decision.name, decision.condition, [item.pod for item, _ in bindings])
        if decision.victims:
            world.record.metrics.preemption_attempts += 1
            world.record.metrics.victims.observe(len(decision.victims))
            world.agenda.after(world.delays.preemption, lambda: self._evict(decision))

    def _evict(self, decision: GroupDecision) -> None:
        for victim, preemptor in decision.victims:
            self._disruptions.preempt(
                victim, preemptor, guarded=self._effects.may_not_violate_pdbs(victim, preemptor)
            )

    def nominate_and_preempt(
        self,
        name: UnitName,
        members: Sequence[tuple[QueuedPod, str, Collection[str]]],
        victims: Sequence[tuple[Pod, Pod]],
        message: str,
    ) -> None:
        """Nominate members that fit once the victims have left, and hold them back until then.

        Parameters
        ----------
        name : GroupName or TreeName
        members : sequence of (QueuedPod, str, collection of str)
            Each with its node, and the plugins that reject it now.
        victims : sequence of (Pod, Pod)
            The victims, each with its preemptor.
        message : str
        """
        if self._world.delays.optimal_interval:
            self._world.queue.preempting.update(item.uid for item, _, _ in members)
        for item, node, plugins in members:
            self._effects.reject(
                item, plugins, message, nominated=node, error=False, awaited=CAPACITY_PLUGINS
            )
        self._awaited_victims.setdefault(name, set()).update(identity(victim) for victim, _ in victims)
        for victim, preemptor in victims:
            guarded = self._effects.may_not_violate_pdbs(victim, preemptor)
            removed = self._disruptions.preempt(victim, preemptor, guarded=guarded)
            only_nominated = not victim.spec.node_name  # such a victim just loses its nomination
            if not removed or only_nominated:  # no deletion will follow, so do not wait for one
                self._victim_gone(identity(victim))

    def write_condition(self, name: UnitName, condition: Condition, bound: Iterable[Pod]) -> None:
        """Write the condition of a group, or of each group of a tree; `bound` are the pods just bound."""
        keys = {group.key for pod in bound if (group := group_name(pod)) is not None}
        write_conditions(self._world, name, condition, keys)

    def _count_cycle(self, name: UnitName) -> None:
        """Count a cycle of a group, and add a note if the group is retried very often within one second."""
        second = self._world.clock.now // SECOND
        if second != self._counted_second:
            self._counted_second = second
            self._cycles.clear()
        self._cycles[name] += 1
        if self._cycles[name] == _RETRY_NOTE_THRESHOLD:
            kind = "PodGroup" if isinstance(name, GroupName) else "CompositePodGroup"
            self._world.record.note(
                f"{kind} {name.key} is retried immediately without backoff, as in kube-scheduler (at "
                f"least {_RETRY_NOTE_THRESHOLD} times in one second)"
            )


def _outcomes(cycle: GroupCycle, state: State, pdb_tracker: PdbTracker) -> Iterable[MemberOutcome]:
    """Return the members' outcomes. Only the messages of those that are not bound need a second run."""
    if cycle.placed and all(each.outcome == "bound" for each in cycle.outcomes()):
        return (MemberOutcome(each, "", "", "") for each in cycle.outcomes())
    return cycle.members(state, pdb_tracker)


def _member_decision(
    cluster: Cluster, cycle: GroupCycle, member: MemberOutcome, items: dict[str, QueuedPod]
) -> MemberDecision:
    """Convert a member's outcome from indices to names; `items` holds the popped pods by key."""
    pod_cycle = member.cycle
    return MemberDecision(
        item=items[cluster.pods[pod_cycle.pod].key],
        outcome=pod_cycle.outcome,
        node=cluster.node_names[pod_cycle.node] if pod_cycle.node >= 0 else "",
        # `has_group_message` means that the outcome is the group's, and not due to the pod's own filters.
        plugins=frozenset() if member.has_group_message else _rejecting_plugins(pod_cycle),
        message=member.message,
        error=bool(pod_cycle.error),
        keeps_nomination=pod_cycle.keeps_nomination,
        allocations=dict(pod_cycle.allocations),
        deallocated=pod_cycle.deallocated,
        is_guarded=cycle.is_guarded or pod_cycle.is_guarded,
    )


def _rejecting_plugins(pod_cycle: Cycle) -> frozenset[str]:
    return frozenset() if pod_cycle.error or pod_cycle.result is None else frozenset(pod_cycle.result.plugins)


# -- conditions of groups --


def write_conditions(world: World, unit: UnitName, condition: Condition, bound: Collection[str]) -> None:
    """Set the scheduled condition of a pod group, or of all groups of a tree (KEP-5832, KEP-6012).

    Parameters
    ----------
    world : World
    unit : GroupName or TreeName
    condition : Condition
        The outcome of the group, or of the tree's root.
    bound : collection of str
        The keys of the PodGroups that had members bound; other groups of a placed tree do not count as
        placed.
    """
    if isinstance(unit, GroupName):
        if unit.workload:  # a group that is defined inside a v1alpha1 Workload has no object of its own
            return
        group = world.objects.get(PodGroup, unit.key)
        if group is not None:
            _set_condition(world, group, condition)
        return
    tree_groups = list(world.queue.trees.nodes(unit))
    # The (kind, key) of the PodGroups with bound members, and of all their ancestors.
    placed: set[tuple[str, str]] = set()
    for item in reversed(tree_groups):  # children before parents
        if (isinstance(item, PodGroup) and item.key in bound) or (item.kind, item.key) in placed:
            placed |= {(item.kind, item.key), (CompositePodGroup().kind, parent_of(item))}
    for item in tree_groups:
        is_unplaced = condition.status == "True" and (item.kind, item.key) not in placed
        _set_condition(world, item, _NOT_PLACED if is_unplaced else condition)


def _set_condition(world: World, item: PodGroup | CompositePodGroup, condition: Condition) -> None:
    """Write one condition; a group that was scheduled once keeps that condition."""
    if isinstance(item, CompositePodGroup):
        condition = condition.model_copy(update={"type": _COMPOSITE_CONDITION})
    before = next((c for c in item.status.conditions if c.type == condition.type), None)
    if before is not None and before.status == "True" and condition.status != "True":
        return
    conditions = with_condition(item.status.conditions, condition, world.now)
    if conditions is item.status.conditions:
        return
    subject = {"podGroup" if isinstance(item, PodGroup) else "compositePodGroup": item.key}
    world.record.write(f"{item.kind}Condition", **subject, status=condition.status, reason=condition.reason)
    world.change(item, with_status(item, conditions=conditions))
