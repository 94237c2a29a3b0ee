"""Translate the KAI scheduler's PodGroups, their subgroups, and annotated Jobs into gangs.

This is one of the adapters that `translate` runs; `Translation` explains its methods. Quotas and preemption
are left to `kai_queues`. KAI can divide the nodes into *node pools* by a label, and a group runs in one pool.
"""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from itertools import chain
from typing import Any, Final

from ...models.ecosystem.references import References
from ...models.imposed_rules import ImposedRule
from ...models.kubernetes import kai, kai_keys
from ...models.kubernetes.affinity import Affinity
from ...models.kubernetes.base import parse_duration
from ...models.kubernetes.controllers import Job, StatefulSet
from ...models.kubernetes.custom import TopologySpec
from ...models.kubernetes.kueue import KueueTopology
from ...models.kubernetes.label_selectors import NodeSelectorRequirement
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.pod import Pod, PodTemplateSpec
from ...models.kubernetes.workload_kinds import KindTable
from ...models.lifecycle.owners import owner_key
from ...models.managed_jobs import ManagedJob
from .gang import Gang
from .kai_queues import KaiJob, translate_queues
from .node_affinity import with_required_terms
from .translation import Translation, annotation_or_label, group_pods_by

# KAI treats groups of at least this priority as non-preemptible, unless they say otherwise.
_NON_PREEMPTIBLE_FROM: Final = 100
_NO_POOL: Final = NodeSelectorRequirement(key=kai_keys.NODE_POOL, operator="DoesNotExist")


def translate(translation: Translation) -> None:
    """Add a gang for each PodGroup that has pods."""
    # Earlier KAI releases use Kueue's Topology.
    topologies = {name: item.spec for name, item in translation.objects(KueueTopology).items()}
    topologies |= {name: item.spec for name, item in translation.objects(kai.KaiTopology).items()}
    priorities = {item.name: item.value for item in translation.snapshot.priority_classes}
    has_pools = any(kai_keys.NODE_POOL in node.metadata.labels for node in translation.snapshot.nodes)
    jobs = []
    for group, pods in _groups(translation):
        spec = group.spec
        translation.inherit_priority(pods, spec.priority_class_name)
        high_priority = any(
            priorities.get(spec.priority_class_name, pod.priority) >= _NON_PREEMPTIBLE_FROM for pod in pods
        )
        preemptible = spec.preemptibility == "preemptible" if spec.preemptibility else not high_priority
        if not preemptible:
            translation.protect_from_eviction(pods)
        for pod in pods:
            _restrict_to_pool(translation, group, pod, has_pools=has_pools)
        gang = replace(_tree(translation, spec, pods, topologies), name=group.name)
        translation.add("KAI", gang)
        translation.record_waiting_reason(group, group.status.scheduling_conditions, pods)
        if pods:
            priority = priorities.get(spec.priority_class_name, max(pod.priority for pod in pods))
            levels = _level_labels(spec, topologies)
            translation.manage(ManagedJob("KAI", group.key, required_labels=levels, priority=priority), pods)
            queue = (
                spec.queue
                or annotation_or_label(group, kai_keys.QUEUE)
                or annotation_or_label(pods[0], kai_keys.QUEUE)
            )
            running = sum(bool(pod.spec.node_name) for pod in pods)
            job = KaiJob(queue, priority, pods, preemptible=preemptible, spare=_spare_pods(gang))
            job.is_elastic = running > max(gang.min_pods, 1)
            if _is_within_preemption_delay(group, translation.snapshot.now):
                job.may_preempt = False
                translation.note("KAI evicts nothing for a group within its preemptionDelay", job.pending)
            jobs.append(job)
    translate_queues(translation, jobs)


def _spare_pods(gang: Gang) -> list[Pod]:
    """Return the last running pods of each subgroup that are beyond its minimum."""
    running = [pod for pod in gang.pods if pod.spec.node_name]
    return [*running[max(gang.minimum, 1) :], *chain.from_iterable(map(_spare_pods, gang.children))]


def _level_labels(spec: kai.KaiGroupSpec, topologies: Mapping[str, TopologySpec]) -> tuple[str, ...]:
    """Return all levels of the Topologies that a group names. KAI skips the nodes that lack one."""
    names = dict.fromkeys(group.topology_constraint.topology for group in (spec, *spec.sub_groups))
    return tuple(
        level.node_label for name in names if name in topologies for level in topologies[name].levels
    )


def _is_within_preemption_delay(group: kai.KaiPodGroup, now: datetime) -> bool:
    """Whether a group's delay still runs. It starts at its creation, and again when it is evicted."""
    if not group.spec.preemption_delay:
        return False
    start = group.metadata.creation_timestamp or now
    with suppress(ValueError, TypeError):  # KAI ignores a time that is invalid or has no zone
        start = max(start, datetime.fromisoformat(group.metadata.annotations.get(kai_keys.LAST_EVICTION, "")))
    return (now - start).total_seconds() < group.spec.preemption_delay


def _restrict_to_pool(translation: Translation, group: kai.KaiPodGroup, pod: Pod, *, has_pools: bool) -> None:
    """Restrict a pod to the node pool that it or its group names, or else to the nodes outside all pools."""
    pool = annotation_or_label(group, kai_keys.NODE_POOL) or annotation_or_label(pod, kai_keys.NODE_POOL)
    if pool:
        translation.edit(pod, node_selector={kai_keys.NODE_POOL: pool} | pod.spec.node_selector)
        translation.impose(pod, ImposedRule("nodeSelector", kai_keys.NODE_POOL, f"KAI's node pool {pool}"))
    elif has_pools and kai_keys.NODE_POOL not in pod.spec.node_selector:
        translation.edit(pod, affinity=with_required_terms(pod.spec.affinity or Affinity(), [[_NO_POOL]]))
        translation.impose(
            pod, ImposedRule("nodeAffinity", kai_keys.NODE_POOL, "KAI's default node pool", _NO_POOL.operator)
        )


def _groups(translation: Translation) -> Iterator[tuple[kai.KaiPodGroup, list[Pod]]]:
    """Yield each PodGroup with its pods, including the groups that KAI has yet to create."""
    groups = translation.objects(kai.KaiPodGroup)
    for key, pods in translation.pods_by_reference(kai_keys.GROUP_NAME).items():
        if key in groups:
            yield groups[key], pods
        else:  # not certain, because the PodGroup may exist in the cluster
            translation.keep_pending(
                "the input lacks the gang's PodGroup; add podgroups.scheduling.run.ai", pods, certain=False
            )
    references = References(translation.snapshot, translation.snapshot.custom_resources)
    for group, pods in _future_groups(translation, references):
        sources = references.reachable(pods[0]) if pods else ()
        if any(annotation_or_label(item, kai_keys.SKIP_GROUPER) == "true" for item in sources):
            reason = f"no PodGroup is named, and {kai_keys.SKIP_GROUPER} keeps KAI from creating one"
            translation.keep_pending(reason, pods, certain=False)
        yield group, pods


def _future_groups(
    translation: Translation, references: References
) -> Iterator[tuple[kai.KaiPodGroup, list[Pod]]]:
    """Yield the groups that KAI would create, each with its pods.

    It creates one for each Job or StatefulSet that has one of KAI's annotations or labels.
    """
    table = KindTable(translation.snapshot.custom_resources)
    keys = (kai_keys.QUEUE, kai_keys.MIN_MEMBER, kai_keys.REQUIRED, kai_keys.PREFERRED)
    owners: list[Job | StatefulSet] = [*translation.snapshot.jobs, *translation.snapshot.stateful_sets]
    annotated_owners = [
        owner
        for owner in owners
        if annotation_or_label(owner, *keys) or annotation_or_label(owner.spec.template, *keys)
    ]
    pods = translation.pods
    if not annotated_owners:  # a shortcut: only the pods that name a queue themselves can get a group
        if kai_keys.QUEUE not in translation.metadata_keys:
            return
        pods = [pod for pod in pods if annotation_or_label(pod, kai_keys.QUEUE)]
    owned = group_pods_by(
        (pod for pod in pods if not annotation_or_label(pod, kai_keys.GROUP_NAME)), owner_key
    )
    for owner in annotated_owners:
        group = kai.KaiPodGroup(metadata=owner.metadata, spec=_spec_from_annotations(translation, owner))
        yield group, owned.pop((owner.kind, owner.key), [])
    # Every other pod that names a queue is a group of its own.
    for pod in chain.from_iterable(owned.values()):
        if not annotation_or_label(pod, kai_keys.QUEUE):
            continue
        controller = pod.metadata.controller
        if controller and controller.kind != "ReplicaSet" and not _has_operator_gang(table, pod):
            translation.caveat("not modelled: the gang of pods that have no KAI PodGroup yet", [pod])
        sources = references.reachable(pod)[::-1]  # the topmost owner's settings take precedence
        for key in (kai_keys.REQUIRED, kai_keys.MIN_MEMBER):
            if any(annotation_or_label(item, key) for item in sources):
                translation.caveat(f"not modelled: {key} of pods that have no KAI PodGroup yet", [pod])
        spec = kai.KaiGroupSpec(
            priority_class_name=annotation_or_label(pod, kai_keys.PRIORITY_CLASS),
            **_preemption_settings(*sources),
        )
        yield kai.KaiPodGroup(metadata=pod.metadata, spec=spec), [pod]


def _spec_from_annotations(translation: Translation, owner: Job | StatefulSet) -> kai.KaiGroupSpec:
    """Return the spec of the PodGroup that KAI would create for a workload."""

    def setting(key: str) -> str:
        return annotation_or_label(owner, key) or annotation_or_label(owner.spec.template, key)

    return kai.KaiGroupSpec(
        min_member=translation.read_count(owner, kai_keys.MIN_MEMBER) if owner.kind == "Job" else None,
        priority_class_name=setting(kai_keys.PRIORITY_CLASS),
        topology_constraint=kai.KaiConstraint(
            topology=setting(kai_keys.TOPOLOGY),
            required_topology_level=setting(kai_keys.REQUIRED),
            preferred_topology_level=setting(kai_keys.PREFERRED),
        ),
        **_preemption_settings(owner, owner.spec.template),
    )


def _preemption_settings(*sources: KubeObject | PodTemplateSpec) -> dict[str, Any]:
    """Return a new PodGroup's preemption fields, each from the first source that has a valid value."""
    settings: dict[str, Any] = {}
    for item in sources:
        label = annotation_or_label(item, kai_keys.PREEMPTIBILITY)
        if label in kai_keys.PREEMPTIBILITIES:
            settings.setdefault("preemptibility", label)
        with suppress(ValueError):
            settings.setdefault(
                "preemption_delay", parse_duration(annotation_or_label(item, kai_keys.PREEMPTION_DELAY))
            )
    return settings


def _has_operator_gang(table: KindTable, pod: Pod) -> bool:
    """Whether a pod belongs to an operator's workload that starts together; `operators` adds that gang."""
    membership = table.workload_unit_of(pod)
    if membership is None:
        return False
    kind_spec, _workload_key, _unit_number = membership
    return kind_spec.starts_together


def _tree(
    translation: Translation, spec: kai.KaiGroupSpec, pods: list[Pod], topologies: Mapping[str, TopologySpec]
) -> Gang:
    """Build the gang of a PodGroup, with a child for each subgroup."""
    members = group_pods_by(
        pods, lambda pod: annotation_or_label(pod, kai_keys.SUBGROUP) if spec.sub_groups else ""
    )

    def label_keys(topology: str, level: str) -> tuple[str, ...]:
        """Return the node labels that identify a domain of a level, from the top of the Topology down."""
        labels = topologies[topology].labels_down_to(level) if topology in topologies else ()
        if level and not labels:
            translation.caveat(
                f"no KAI Topology in the input has the level {level}; using it as a node label", pods
            )
            return (level,)
        return labels

    def build(name: str, subgroup: kai.KaiGroup) -> Gang:
        children = [build(child.name, child) for child in spec.sub_groups if child.parent == name]
        if not children:
            gang = Gang(
                name, 1 if subgroup.min_member is None else subgroup.min_member, members.pop(name, [])
            )
        elif subgroup.min_sub_group in (None, len(children)):
            gang = translation.combine_subgroups(name, children)
        else:
            gang = Gang(name, subgroup.min_sub_group or 0, children=children)
        levels = subgroup.topology_constraint
        gang.required = label_keys(levels.topology, levels.required_topology_level)
        gang.preferred = label_keys(levels.topology, levels.preferred_topology_level)
        return gang

    root = build("", spec)
    for unmatched in members.values():
        translation.keep_pending(
            f"the label {kai_keys.SUBGROUP} names no leaf subgroup of the PodGroup", unmatched
        )
    return root
