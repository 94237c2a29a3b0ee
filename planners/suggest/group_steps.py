"""Build the steps of `suggest` that change a pod group's minCount or topology, or the subject's priority.

The *subject* is the pending pod or group in question. `Step` explains the fields of a step.
"""

from __future__ import annotations

import re
from bisect import bisect_left, bisect_right
from typing import TYPE_CHECKING, Any, Final

from ...diagnosis.edits import TOPOLOGY, at, dropping, in_turn, on_group, on_pods, set_to
from ...framework.rules.groups import groups
from ...models.inputs import step_costs
from ...models.kubernetes.kueue import KueueTopology
from ...models.lifecycle.owners import owner_key
from .gang_fields import size_field, smaller_jobs, volcano_job
from .step import Step

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...diagnosis.why.reasons.base import Lift
    from ...framework.rules.groups import Group
    from ...models.kubernetes.scheduling import GroupSpec
    from ...models.kubernetes.volcano import VolcanoJob
    from .step import StepInputs

_LOCATION: Final = re.compile(r"topology|(zone|region|block|rack|row|spine|leaf|datacenter|clique)(-?id)?$")
"""Matches the node labels that name a location. kubestow cannot tell what other labels mean."""


def group_steps(inputs: StepInputs) -> Iterator[Step]:
    """Yield the steps of the groups whose rules apply to the subject."""
    if job := _divided_volcano_job(inputs):
        yield from _volcano_job_steps(inputs, job)
    for group in inputs.subject.groups:
        if job is None:
            yield from _min_count_steps(inputs, group)
        for key in group.topology_keys:
            yield from _topology_steps(inputs, group, key)


def _affects_only_subject(inputs: StepInputs, group: Group) -> bool:
    """Whether a group's rules apply only to the subject's pods."""
    return inputs.subject.whole and not group.parent


# -- minCount --


def _divided_volcano_job(inputs: StepInputs) -> VolcanoJob | None:
    """Return the subject's Volcano Job, if that has several tasks or partitions."""
    subject = inputs.subject
    kind, key = owner_key(subject.infos[0].pod)
    job = volcano_job(inputs.snapshot, key) if kind == "Job" and subject.groups else None
    tasks = job.spec.tasks if job else ()
    return job if len(tasks) > 1 or any(task.partition_policy for task in tasks) else None


def _volcano_job_steps(inputs: StepInputs, job: VolcanoJob) -> Iterator[Step]:
    """Yield the steps that edit a Job, which is then translated again."""
    subject, kind, key = inputs.subject, job.kind, job.key
    for level, (smaller, n_pods, text) in enumerate(smaller_jobs(job), start=1):
        yield Step(
            kind=step_costs.MIN_COUNT,
            object=f"Job {key}",
            text=text,
            units=n_pods,
            series=f"{step_costs.MIN_COUNT} {key}",
            level=level,
            subject_only=subject.whole and not (subject.group and subject.group.parent),
            lift=at("custom_resources", at("spec", set_to(smaller.spec), kind=kind, key=key)),
            via_controller=True,
        )


def _min_count_steps(inputs: StepInputs, group: Group) -> Iterator[Step]:
    if group.min_count is None:
        return
    # With a minCount above its members, the gang would still never start.
    highest = min(group.min_count - 1, len(group.members))
    target, name, value = f"PodGroup {group.key}", "minCount", group.min_count
    if any(item.key == group.key and item.spec.translated_from for item in inputs.snapshot.pod_groups):
        if field := size_field(inputs.snapshot, group.key):
            target, name, value = f"{field.item.kind} {field.item.key}", field.name, field.value
        else:
            member = inputs.subject.cluster.pods[group.members[0]].pod
            target, name = inputs.owners.workload_name(member) or target, "a minimum gang size of"
    for level, count in enumerate(range(highest, 0, -1), start=1):
        yield Step(
            kind=step_costs.MIN_COUNT,
            object=target,
            text=f"{name} {value - group.min_count + count} instead of {value}",
            units=group.min_count - count,
            series=f"{step_costs.MIN_COUNT} {group.key}",
            level=level,
            subject_only=_affects_only_subject(inputs, group),
            lift=on_group(group.key, at("scheduling_policy.gang.min_count", set_to(count))),
        )


# -- topology --


def _topology_steps(inputs: StepInputs, group: Group, key: str) -> Iterator[Step]:
    """Yield a step that replaces a topology key with a wider one, and a step that drops it."""
    options = [(step_costs.TOPOLOGY_DROPPED, f"let the group span more than one {key}", dropping(key=key))]
    if wider := _next_wider_key(inputs, key):
        text = f"the whole group in one {wider} instead of one {key}"
        options.insert(0, (step_costs.TOPOLOGY_WIDER, text, at("key", set_to(wider), key=key)))
    for level, (kind, text, change) in enumerate(options, start=1):
        yield Step(
            kind=kind,
            object=f"PodGroup {group.key}",
            text=text,
            series=f"topology {group.key} {key}",
            level=level,
            subject_only=_affects_only_subject(inputs, group),
            lift=on_group(group.key, at(TOPOLOGY, change)),
        )


def _next_wider_key(inputs: StepInputs, key: str) -> str | None:
    """Return the node label of the next wider topology level, such as the zone for a rack.

    A label is wider if each of its domains is a union of domains of `key`. Of the wider labels, the one with
    the most domains is chosen. The result is None if there is none.
    """
    labels = [
        node.metadata.labels for node in inputs.snapshot.nodes if node.metadata.labels.get(key) is not None
    ]
    narrow = {each[key] for each in labels}
    topologies = (item for item in inputs.snapshot.custom_resources if isinstance(item, KueueTopology))
    hierarchies = ({level.node_label for level in item.spec.levels} for item in topologies)
    levels = {level for each in hierarchies if key in each for level in each}
    own = {group.key for group in inputs.subject.groups}
    # Kueue admits no job that requires a level outside its Topology.
    if not any(g.key in own and g.spec.translated_from == "Kueue" for g in inputs.snapshot.pod_groups):
        levels.update(level for group in groups(inputs.subject.cluster) for level in group.topology_keys)
        levels.update(filter(_LOCATION.search, {name for each in labels for name in each}))
    wider_keys: list[tuple[int, str]] = []
    for other in sorted(levels - {key}):
        pairs = {(each[key], each.get(other)) for each in labels}
        wide = {value for _, value in pairs}
        # Every node has the other label, each narrow domain lies in one wide domain, and some are merged.
        if None not in wide and len(pairs) == len(narrow) and len(wide) < len(narrow):
            wider_keys.append((-len(wide), other))
    return min(wider_keys)[1] if wider_keys else None


# -- priority --


def priority_steps(inputs: StepInputs) -> Iterator[Step]:
    """Yield one step for each higher priority that changes the subject's rank among the other pods.

    Among priorities with the same rank, a PriorityClass's value is preferred, then the lowest.
    """
    subject, pods = inputs.subject, inputs.subject.cluster.pods
    current = max(info.priority for info in subject.infos)
    others = [info for info in pods if info.key not in subject.keys]
    # The values with which preemption compares a priority: those of the other pods, and the priorities that
    # are needed to violate their PDBs.
    thresholds = sorted(
        {info.priority for info in others}
        | {
            info.min_priority_to_violate_pdb
            for info in others
            if info.min_priority_to_violate_pdb is not None
        }
    )
    max_priority = inputs.costs.priority  # the highest that may be suggested
    classes = {
        item.value: item.name
        for item in inputs.snapshot.priority_classes
        if current < item.value <= max_priority
    }
    candidates = [
        *sorted(classes),
        *sorted({current + 1, *thresholds, *(threshold + 1 for threshold in thresholds)}),
    ]

    def rank(value: int) -> tuple[int, int]:
        """Return a key that is equal for priorities that compare in the same way with every threshold."""
        return bisect_left(thresholds, value), bisect_right(thresholds, value)

    # One value of each rank is enough. The first candidate wins, so an existing PriorityClass is preferred.
    value_by_rank: dict[tuple[int, int], int] = {}
    for value in candidates:
        if current < value <= max_priority and rank(value) != rank(current):
            value_by_rank.setdefault(rank(value), value)
    levels = sorted(value_by_rank.values())
    group = subject.group if subject.whole else None
    for level, value in enumerate(levels, start=1):
        class_suffix = f" ({classes[value]})" if value in classes else ""
        yield Step(
            kind=step_costs.PRIORITY,
            object=subject.name,
            text=f"priority {value}{class_suffix} instead of {current}",
            series=step_costs.PRIORITY,
            level=level,
            supplies=inputs.is_daemon,
            lift=_with_priority(subject.keys, group, value, classes.get(value)),
        )


def _with_priority(keys: frozenset[str], group: Group | None, value: int, name: str | None) -> Lift:
    """Give the pods `keys` the priority `value` and the PriorityClass `name`.

    Their `group` gets them too, if its spec sets a priority.
    """
    change = in_turn(at("priority", set_to(value)), at("priority_class_name", set_to(name)))

    def in_group(spec: GroupSpec) -> Any:
        return spec if spec.priority is None and spec.priority_class_name is None else change(spec)

    in_pods = on_pods(keys, at("spec", change))
    return in_pods if group is None else in_turn(in_pods, on_group(group.key, in_group))
