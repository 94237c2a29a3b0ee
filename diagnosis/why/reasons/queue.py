"""List the reasons that keep a pod out of the scheduling queue, or that come from its pod group.

These are scheduling gates, an unknown schedulerName, and the rules of PodGroups and CompositePodGroups.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Its `lift` removes
the rule from a snapshot (see `base`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....framework.index.group_names import group_name
from ....framework.rules.groups import TOO_FEW
from ....framework.rules.hierarchy import groups_needed, hierarchy, waiting_message
from ....instances.other_schedulers.translation import HELD
from ....models.kubernetes.queueing import NO_FLAVOR, UNQUEUED
from ....models.kubernetes.scheduling import BasicPolicy, SchedulingPolicy
from ...edits import TOPOLOGY, at, dropping, on_group, on_pods, on_specs, set_to
from .base import Reason

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....framework.index.group_names import GroupName
    from ....framework.index.podinfo import PodInfo
    from ....framework.rules.groups import Group
    from ....models.snapshot import Snapshot
    from .base import Subject


_without_group = at("spec.scheduling_group|workload_ref", set_to(None))
_without_gang = at("scheduling_policy", set_to(SchedulingPolicy(basic=BasicPolicy())))


def reasons(subject: Subject) -> Iterator[Reason]:
    """Yield the rules of the queue and of groups."""
    for info in subject.representatives:  # one pod of each class
        yield from _gates(subject, info)
        yield from _profile(subject, info)
    for group in subject.groups:
        yield from _group(subject, group)
        yield from _parents(subject, group)


def _gates(subject: Subject, info: PodInfo) -> Iterator[Reason]:
    # If a queueing system such as Kueue holds the pod back, reading the input gave it the gate `HELD`.
    queueing = info.pod.spec.queueing or UNQUEUED
    hold_reason = NO_FLAVOR if queueing.lacks_flavor else queueing.held  # stored answers have the short text
    for gate in info.pod.spec.scheduling_gates:
        yield Reason(
            kind="schedulingGate",
            object=f"Pod {info.key}",
            field="spec.schedulingGates",
            text=f"scheduling gate {gate.name}"
            + (f": {hold_reason}" if hold_reason and gate == HELD else ""),
            lift=on_specs(subject.keys_of_class(info), "scheduling_gates", dropping(gate)),
            facts={"gate": gate.name},
            permanent=True,
        )


def _profile(subject: Subject, info: PodInfo) -> Iterator[Reason]:
    profiles = subject.cluster.profiles
    if info.scheduler not in profiles:
        first_profile = next(iter(profiles))
        yield Reason(
            kind="schedulerName",
            object=f"Pod {info.key}",
            field="spec.schedulerName",
            text=f"schedulerName {info.scheduler}, which matches no scheduler profile",
            source=info.scheduler,
            lift=on_specs(subject.keys_of_class(info), "scheduler_name", set_to(first_profile)),
            permanent=True,
        )


# -- groups --


def _group(subject: Subject, group: Group) -> Iterator[Reason]:
    """Yield the reasons of a pod group: it is missing or not ready, its minCount, and its topology keys."""
    cluster = subject.cluster
    reference = group_name(cluster.pods[group.members[0]].pod)
    assert reference is not None
    members = frozenset(cluster.pods[i].key for i in group.members)
    owner = f"PodGroup {group.key}"
    if not _is_defined(cluster.snapshot, reference):
        yield Reason(
            kind="podGroup",
            object=owner,
            field="spec.schedulingGroup" if not reference.workload else "spec.workloadRef",
            text=f"the group {group.key}, which is not in the input",
            source=group.key,
            lift=on_pods(members, _without_group),  # no pod refers to the missing group any more
        )
        return
    # Skip two causes of waiting that other reasons cover: too few members (`minCount` below), and too few
    # groups in its tree (`minGroupCount`).
    if group.waiting_reason not in (None, TOO_FEW) and not _waits_for_more_groups(subject, group):
        yield Reason(
            kind="podGroup",
            object=owner,
            field="(all of its members)",
            text=f"the group {group.key}, which is not ready for scheduling: {group.waiting_reason}",
            lift=on_pods(subject.keys, _without_group),  # the subject leaves, and the group itself remains
        )
    if group.min_count is not None:
        yield Reason(
            kind="minCount",
            object=owner,
            field="spec.schedulingPolicy.gang.minCount",
            text=f"gang of at least {group.min_count} pods",
            lift=on_group(group.key, _without_gang),
            facts={"minCount": group.min_count, "waiting": len(group.pending), "running": len(group.running)},
        )
    yield from (_topology("PodGroup", group.key, key, "the group") for key in group.topology_keys)


def _topology(kind: str, group_key: str, key: str, members: str) -> Reason:
    return Reason(
        kind="topology",
        object=f"{kind} {group_key}",
        field="spec.schedulingConstraints.topology",
        text=f"all of {members} in one {key}",
        lift=on_group(group_key, at(TOPOLOGY, dropping(key=key))),
        facts={"key": key},
    )


def _waits_for_more_groups(subject: Subject, group: Group) -> bool:
    """Whether a group waits only because its tree has too few groups, which `_parents` reports."""
    tree = hierarchy(subject.cluster)
    if tree is None or not group.parent:
        return False
    ancestors = tree.ancestors_of_pod_group(group.key)
    return (
        bool(ancestors)
        and tree.complete(ancestors)
        and group.waiting_reason == waiting_message(ancestors[-1])
    )


def _parents(subject: Subject, group: Group) -> Iterator[Reason]:
    """Yield the rules of the CompositePodGroups above a group."""
    tree = hierarchy(subject.cluster)
    if tree is None or not group.parent:
        return
    composites = {item.key: item for item in subject.cluster.snapshot.composite_pod_groups}
    for key in tree.ancestors_of_pod_group(group.key):
        item = composites.get(key)
        if item is None:
            continue
        if item.spec.scheduling_policy.gang is not None:
            yield Reason(
                kind="minGroupCount",
                object=f"CompositePodGroup {key}",
                field="spec.schedulingPolicy.gang.minGroupCount",
                text=f"at least {groups_needed(item.spec)} of its groups start together",
                lift=on_group(key, _without_gang),
                facts={"minGroupCount": groups_needed(item.spec)},
            )
        for constraint in item.spec.scheduling_constraints.topology:
            if constraint.mode == "Required":
                yield _topology("CompositePodGroup", key, constraint.key, "its groups")


def _is_defined(snapshot: Snapshot, reference: GroupName) -> bool:
    """Whether the input has the PodGroup, or the Workload's template, that a pod's group reference names."""
    if not reference.workload:
        return any(item.key == reference.key for item in snapshot.pod_groups)
    key = f"{reference.namespace}/{reference.workload}"
    workloads = (item for item in snapshot.workloads if item.key == key)
    return any(each.name == reference.group for item in workloads for each in item.spec.pod_group_templates)
