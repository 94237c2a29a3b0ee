"""The pod or gang that `kubestow fit` copies to find out how many more fit in a cluster (docs/provision.md).

A *gang* is a pod group whose members start together. `Template.add_copies` returns a snapshot with a number
of pending copies, which `fit` then schedules.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from functools import cached_property
from itertools import count, islice

from ..kubernetes.config import KubeSchedulerConfiguration
from ..kubernetes.meta import KubeObject, ObjectMeta
from ..kubernetes.pod import Pod, PodSchedulingGroup, PodStatus
from ..kubernetes.queueing import ALL_PRIORITIES
from ..kubernetes.resource_api import ResourceClaimTemplate
from ..kubernetes.scheduling import CompositePodGroup, PodGroup
from ..lifecycle.exclusive_domains import in_copied_group
from ..lifecycle.owners import stable_uid, with_spec
from ..lifecycle.pod_factory import PodFactory, after_failed_attempt
from ..lifecycle.volume_doubts import VolumeDoubts
from ..snapshot import Snapshot


@dataclass(frozen=True)
class Template:
    """The pod or gang to copy.

    Attributes
    ----------
    pod : Pod
        The pod, or the member of the gang.
    group : PodGroup or None
        The gang. Each copy of it has `minCount` members.
    owner : KubeObject or None
        The pod's workload; a StatefulSet gives each copy its own volume claims.
    claim_templates, claims : tuple
        Objects from the template's file that the cluster does not have yet.
    tree, members : tuple
        Instead of `group`, for a gang of different pods or with subgroups: its groups, root first, and pods.
    configuration : KubeSchedulerConfiguration or None
        Replaces the cluster's, to add a profile for the template's scheduler.
    notes : tuple of str
        Notes on the template's unmodelled features.
    """

    pod: Pod
    group: PodGroup | None = None
    owner: KubeObject | None = None
    claim_templates: tuple[ResourceClaimTemplate, ...] = ()
    claims: tuple[KubeObject, ...] = ()
    tree: tuple[PodGroup | CompositePodGroup, ...] = ()
    members: tuple[Pod, ...] = ()
    configuration: KubeSchedulerConfiguration | None = None
    notes: tuple[str, ...] = ()

    @property
    def key(self) -> str:
        """The name of the copied pod or gang."""
        if self.tree:
            return self.tree[0].key
        return (self.group or self.pod).key

    @property
    def size(self) -> int:
        """The number of pods in one copy."""
        gang = None if self.group is None else self.group.spec.scheduling_policy.gang
        if gang is not None and gang.min_count is not None:
            return gang.min_count
        return len(self.members) or 1

    @property
    def level(self) -> int:
        """The priority of the copies in the round from `add_copies`; no other pod has it."""
        return 2 * self.pod.priority - 1

    def add_copies(self, snapshot: Snapshot, copies: int) -> RoundWithCopies:
        """Return a round with copies added to a snapshot.

        The copies must rank just below existing pods of the same priority, and above all lower ones. To make
        space for that, every priority p becomes 2p and the copies get 2p − 1. Guards (the priorities needed
        to violate a PDB, KEP-4664) are scaled to match, and so is `queueing.evicts_below`, by which a job
        queue lets a pod preempt only below some priority.
        """
        doubled = replace(
            snapshot,
            configuration=self.configuration or snapshot.configuration,
            pods=tuple(map(_doubled, snapshot.pods)),
            pod_groups=tuple(map(_doubled, snapshot.pod_groups)),
            composite_pod_groups=tuple(map(_doubled, snapshot.composite_pod_groups)),
        )
        factory = self._factory(doubled)
        created = islice(self._copies(snapshot, factory), copies)
        keys = tuple(tuple(item.key for item in objects if isinstance(item, Pod)) for objects in created)
        return RoundWithCopies(factory.result(), keys)

    def admissible_copies(self, snapshot: Snapshot) -> tuple[int, str]:
        """Return how many copies admission accepts, and why it rejects the next."""
        factory = self._factory(snapshot)
        return factory.admissible_copies(next(self._copies(snapshot, factory)))

    def volume_doubts(self, snapshot: Snapshot) -> list[str]:
        """Return the doubts about the volumes of the copies."""
        if not (snapshot.storage_classes or snapshot.persistent_volumes):
            return []
        factory = self._factory(snapshot)
        copies = islice(self._copies(snapshot, factory), 2)  # two, as they may share a claim
        pods = [item for objects in copies for item in objects if isinstance(item, Pod)]
        volumes = VolumeDoubts(factory.result())
        return list(dict.fromkeys(doubt for pod in pods for doubt in volumes.of(pod)))

    def _factory(self, snapshot: Snapshot) -> PodFactory:
        templates = (*snapshot.resource_claim_templates, *self.claim_templates)
        factory = PodFactory(replace(snapshot, resource_claim_templates=templates))
        factory.store(self.claims)
        return factory

    def _copies(self, snapshot: Snapshot, factory: PodFactory) -> Iterator[list[KubeObject]]:
        """Store one copy after another, yielding its pods and claims."""
        groups = self.tree or ((self.group,) if self.group else ())
        pods = [self._as_pending(pod) for pod in self.members or [self.pod] * self.size]
        pod_metadata = _unused_metadata(self.pod, snapshot.pods, snapshot.now)
        root = groups[0] if groups else self.pod
        existing_groups = (*snapshot.pod_groups, *snapshot.composite_pod_groups)
        group_metadata = _unused_metadata(root, existing_groups, snapshot.now)
        for number in count():
            new_group_names = self._store_group_copies(groups, group_metadata, factory)
            objects: list[KubeObject] = []
            for pod, meta in zip(pods, pod_metadata, strict=False):
                own = {"labels": pod.metadata.labels, "annotations": pod.metadata.annotations}
                copy = in_copied_group(
                    pod.model_copy(update={"metadata": meta.model_copy(update=own)}), number
                )
                if groups:
                    if self.tree and pod.spec.scheduling_group:  # each pod names its own leaf of the tree
                        name = new_group_names[pod.spec.scheduling_group.pod_group_name]
                    else:
                        name = new_group_names[root.name]
                    copy = with_spec(copy, scheduling_group=PodSchedulingGroup(pod_group_name=name))
                created = factory.with_claims(copy, self.owner)
                factory.store(created)
                objects += created
            yield objects

    def _as_pending(self, pod: Pod) -> Pod:
        """Return a pod as a pending one that has the copies' priority and has already failed an attempt."""
        scaled_queueing = _doubled(pod).spec.queueing
        unbound = with_spec(pod, priority=self.level, node_name=None, queueing=scaled_queueing)
        return after_failed_attempt(unbound.model_copy(update={"status": PodStatus(phase="Pending")}))

    def _store_group_copies(
        self,
        groups: Iterable[PodGroup | CompositePodGroup],
        metadata: Iterator[ObjectMeta],
        factory: PodFactory,
    ) -> dict[str | None, str]:
        """Store one copy of each group, parents first, and return the copies' names by original name."""
        new_names: dict[str | None, str] = {}
        for group, meta in zip(groups, metadata, strict=False):
            # A single group without a priority goes by its pods' priority, so it can stay without one. But in
            # preemption it counts as 0, which would let copies of level -1 preempt each other.
            stays_unset = group.spec.priority is None and not self.tree and self.level != -1
            update: dict[str, object] = {} if stays_unset else {"priority": self.level}
            if parent := new_names.get(group.spec.parent_composite_pod_group_name):
                update["parent_composite_pod_group_name"] = parent
            spec = group.spec.model_copy(update=update)
            factory.store(
                [group.model_copy(update={"metadata": meta, "spec": spec, "status": PodGroup().status})]
            )
            new_names[group.name] = meta.name
        return new_names


@dataclass(frozen=True)
class RoundWithCopies:
    """A snapshot with copies, and the pods of each copy."""

    snapshot: Snapshot
    copies: tuple[tuple[str, ...], ...]

    @cached_property
    def copy_of(self) -> dict[str, int]:
        """Pod -> the number of the copy that it belongs to."""
        return {pod: number for number, pods in enumerate(self.copies) for pod in pods}


def _doubled[Prioritised: (Pod, PodGroup, CompositePodGroup)](item: Prioritised) -> Prioritised:
    """Double the priority of a pod or group, and the thresholds that are compared with priorities."""
    change: dict[str, object] = {}
    if item.spec.priority is not None:
        change["priority"] = 2 * item.spec.priority
    guard = getattr(item.spec, "allow_disruption_by_priority_greater_than_or_equal", None)
    if guard is not None:  # 2p − 1, so that copies of priority p still meet a guard of p
        change["allow_disruption_by_priority_greater_than_or_equal"] = 2 * guard - 1
    queueing = item.spec.queueing if isinstance(item, Pod) else None
    if queueing and queueing.evicts_below != ALL_PRIORITIES:  # its queue limits its victims' priority
        change["queueing"] = queueing.model_copy(update={"evicts_below": 2 * queueing.evicts_below})
    return item.model_copy(update={"spec": item.spec.model_copy(update=change)}) if change else item


def _unused_metadata(item: KubeObject, existing: Iterable[KubeObject], now: datetime) -> Iterator[ObjectMeta]:
    """Yield metadata for copies of an object, skipping the names that exist."""
    used_names = {other.name for other in existing if other.namespace == item.namespace}
    for name in (f"{item.name}-{number}" for number in count()):
        if name not in used_names:
            uid = stable_uid(item.kind, item.namespace, name)
            yield item.metadata.model_copy(
                update={"name": name, "uid": uid, "creation_timestamp": now, "deletion_timestamp": None}
            )
