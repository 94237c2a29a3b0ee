"""Find the unmodelled rules that apply to a pod, by their names (see `projects`).

A rule applies if it is on the pod or on an object that governs it (`references`). Rules on shared objects,
such as nodes, have a *scope*: they apply to all pods of one project, to all with a ResourceClaim or a volume,
or to all that are yet to pass admission.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from fnmatch import fnmatchcase
from functools import cached_property
from itertools import chain
from typing import Final

from ..input_gaps import gap_of_unlisted, unlisted_cause
from ..kubernetes import (
    admission_policies,
    controllers,
    custom_workloads,
    karpenter,
    kueue,
    resource_api,
    storage,
    volcano,
)
from ..kubernetes.annotations import UNMODELLED
from ..kubernetes.custom import UnmodelledKind, UnmodelledKindSpec
from ..kubernetes.gpu_sharing import SHARE_CLAIM
from ..kubernetes.meta import KubeObject
from ..kubernetes.node import Node
from ..kubernetes.pod import Pod, PodTemplateSpec
from ..kubernetes.policy import PodDisruptionBudget
from ..kubernetes.workload_kinds import BUILT_IN_KINDS, WORKLOAD_KINDS, KindTable
from ..lifecycle import jobs
from ..lifecycle.owners import is_made_up
from ..snapshot import OBJECT_FIELDS, Snapshot, derived
from . import references
from .node_tables import HAMI, KARPENTER
from .operator_tables import TRAINER
from .platform_tables import KUBERNETES_KINDS, OPENSHIFT, OTHERS, WEBHOOKS, may_hold_resources
from .projects import (
    GPU_PREFIX,
    PROJECTS,
    key_support,
    level_of,
    project_of_domain,
    project_of_unmodelled_kind,
    unmodelled_keys,
)
from .queue_tables import KAI, VOLCANO
from .releases import newer_releases
from .table import Project, Support

# Scopes besides the names of projects.
_ALL_PODS: Final = OTHERS.name
_DEVICES: Final = "devices"
_VOLUMES: Final = "volumes"
_EVICTIONS: Final = "evictions"
_GROUP_MEMBERS: Final = "groups"
_OWNED_BY: Final = "owned by "  # followed by a kind
_NEW_PODS: Final = OPENSHIFT.name
_SCOPES_BY_GROUP: Final = {"resource.k8s.io": _DEVICES, "storage.k8s.io": _VOLUMES, "policy": _EVICTIONS}
_SCHEDULERS: Final = {project.scheduler: project.name for project in PROJECTS if project.scheduler}
_UNLISTED: Final = "=unlisted"  # follows the name of a kind
_SCOPES_OF_UNLISTED: Final = {
    **dict.fromkeys(("Namespace", "PriorityClass", "LimitRange", "ResourceQuota", "RuntimeClass"), _NEW_PODS),
    **dict.fromkeys(("Workload", "PodGroup", "CompositePodGroup"), _GROUP_MEMBERS),
    "EC2NodeClass": KARPENTER.name,
}


def names_on(item: KubeObject | PodTemplateSpec) -> list[str]:
    """Return the unmodelled keys and fields of an object."""
    metadata = item.metadata
    names = unmodelled_keys(labels) if (labels := metadata.labels) else []
    if annotations := metadata.annotations:
        names += *unmodelled_keys(annotations), *annotations.get(UNMODELLED, "").split()
    return names


def with_names(pod: Pod, names: Sequence[str]) -> Pod:
    """Return a pod that itself has some unmodelled rules."""
    annotations = pod.metadata.annotations | {UNMODELLED: " ".join(names)}
    metadata = pod.metadata.model_copy(update={"annotations": annotations})
    return pod.model_copy(update={"metadata": metadata}) if names else pod


def cause_of(name: str) -> str:
    """Return the cause of the condition for an unmodelled name."""
    kind, _, path = name.partition(".")
    if name.endswith(_UNLISTED):
        return unlisted_cause(name.removesuffix(_UNLISTED))
    if "@" in name:
        return f"not modelled: {name.replace('@', ' ')}, which is newer than the support tables"
    if not kind[:1].isupper():
        return f"not modelled: {name}"
    path, equals, value = path.partition("=")
    if equals:
        return f"not modelled: the value {value} of the {kind} field {path}"
    return f"not modelled: the {kind} field {path}" if path else f"not modelled: {kind} objects"


def is_declared_harmless(name: str, snapshot: Snapshot) -> bool:
    """Whether the user declared a name harmless. A field also matches by the end of its path."""
    is_field, subject = name[:1].isupper(), re.split("[=@]", name)[0]
    return any(
        fnmatchcase(subject, pattern) or (is_field and fnmatchcase(subject, f"*.{pattern}"))
        for pattern in snapshot.harmless
    )


class UnmodelledRules:
    """The unmodelled rules of a snapshot, and of `new_objects` that are not in it."""

    def __init__(self, snapshot: Snapshot, new_objects: Iterable[KubeObject] = ()) -> None:
        self._snapshot = snapshot
        self._new_objects = tuple(new_objects)
        self._objects = [*_objects_except_pods(snapshot), *self._new_objects]
        self._inherited: dict[int, tuple[set[str], set[str]]] = {}  # names and scopes, by an object's id

    def names(self, pod: Pod, *, deleted: bool = False) -> list[str]:
        """Return the rules that could change where a pod runs, except those declared harmless.

        If it is `deleted`, add those that decide whether and how it is replaced.
        """
        names, annotations = set(names_on(pod)), pod.metadata.annotations
        if annotations:
            gpu_keys = [key for key in annotations if key.startswith(GPU_PREFIX) and not key_support(key)]
            if gpu_keys and _scopes(pod) & {HAMI.name, KAI.name, VOLCANO.name}:
                names.update(gpu_keys)
        if self._names_by_object or self._shared:
            scopes = _scopes(pod)
            for item in self._references.direct(pod):
                inherited_names, inherited_scopes = self._inherited_from(item)
                names |= inherited_names
                scopes |= inherited_scopes
            scopes.discard(KARPENTER.name)  # it places no pods, so its rules matter only for purchases
            if self._has_admission_rules and (deleted or self._is_new(pod)):
                scopes.add(_NEW_PODS)
            for scope in scopes:
                names.update(self.shared(scope), self.shared(scope, pod.namespace))
        return self._relevant(names, ["evictions"] if deleted else [])

    @property
    def has_budget_rules(self) -> bool:
        """Whether `budget_names` could find any."""
        return bool(self._budgets) or any(scope == _EVICTIONS for scope, _ in self._shared)

    def budget_names(self, pod: Pod) -> list[str]:
        """Return the rules that could forbid or allow a pod's eviction, except those declared harmless."""
        names = self.shared(_EVICTIONS) | self.shared(_EVICTIONS, pod.namespace)
        for budget in self._budgets.get(pod.namespace, ()):
            if budget.spec.selector and budget.spec.selector.matches(pod.metadata.labels):
                names.update(self._names_by_object[id(budget)])
        return self._relevant(names)

    def all_names(self, levels: Collection[Support] = ()) -> list[str]:
        """Return the rules that could apply to any present or future pod, except those declared harmless.

        They include those of some `levels` that are harmless for placing a pod.
        """
        names = {name for rules in self._shared.values() for name in rules} - self.shared(KARPENTER.name)
        for item in (*self._objects, *self._snapshot.pods):
            if not (
                isinstance(
                    item,
                    Node
                    | controllers.Service
                    | karpenter.NodePool
                    | karpenter.NodeClaim
                    | karpenter.EC2NodeClass,
                )
                or _has_ended(item)
            ):
                parts = [item] if isinstance(item, Pod) else _templates(item)
                names.update(names_on(item), *map(names_on, _templates(item)))
                if any(part.spec.active_deadline_seconds for part in parts):  # it is read only for quotas
                    names.add("Pod.spec.activeDeadlineSeconds")
        return self._relevant(names, levels)

    def _relevant(self, names: Collection[str], levels: Collection[Support] = ()) -> list[str]:
        if not names:
            return []
        return sorted(
            name
            for name in names
            if level_of(name) in ("unmodelled", *levels) and not is_declared_harmless(name, self._snapshot)
        )

    def _is_new(self, pod: Pod) -> bool:
        """Whether a pod was created here or never submitted, so that no API server has admitted it."""
        return not pod.spec.node_name and (not pod.metadata.uid or is_made_up(pod))

    @cached_property
    def _has_admission_rules(self) -> bool:
        return any(scope == _NEW_PODS for scope, _ in self._shared)

    @cached_property
    def _budgets(self) -> dict[str, list[PodDisruptionBudget]]:
        """The PodDisruptionBudgets that have rules, by namespace."""
        budgets = defaultdict(list)
        for item in self._objects:
            if isinstance(item, PodDisruptionBudget) and id(item) in self._names_by_object:
                budgets[item.namespace].append(item)
        return budgets

    def unread_workloads(self) -> list[str]:
        """Return the kinds whose pods may be missing from the round, except those declared harmless."""
        kinds = self.shared(TRAINER.name)
        return self._relevant(kinds)

    def shared(self, scope: str, namespace: str = "") -> set[str]:
        """Return the rules of a scope that are on cluster-wide objects, or on one Namespace."""
        return self._shared.get((scope, namespace), set())

    @cached_property
    def _references(self) -> references.References:
        return references.References(self._snapshot, self._objects)

    @cached_property
    def _names_by_object(self) -> dict[int, list[str]]:
        """The rules of the objects that have any, by id. On most clusters there are none."""
        with_rules = (*derived(self._snapshot, _objects_with_rules), *self._new_objects)
        return {id(item): names for item in with_rules if (names := names_on(item))}

    def _inherited_from(self, start: KubeObject) -> tuple[set[str], set[str]]:
        if id(start) not in self._inherited:
            objects = self._references.reachable(start)
            self._inherited[id(start)] = (
                {name for item in objects for name in self._names_by_object.get(id(item), ())},
                {scope for item in objects for scope in _scopes(item)},
            )
        return self._inherited[id(start)]

    @cached_property
    def _shared(self) -> dict[tuple[str, str], set[str]]:
        shared = defaultdict(set)
        for scope, namespace, name in self._shared_rules():
            shared[scope, namespace].add(name)
        return shared

    def _shared_rules(self) -> Iterator[tuple[str, str, str]]:
        """Yield the scope, namespace and name of each rule on a shared object."""
        for item in self._objects if self._names_by_object else ():
            for name in self._names_by_object.get(id(item), ()):
                if isinstance(item, Node | controllers.Namespace):
                    scope = support.project.name if (support := key_support(name)) else _ALL_PODS
                    yield scope, item.name if isinstance(item, controllers.Namespace) else "", name
                elif isinstance(item, volcano.HyperNode):
                    yield VOLCANO.name, "", name
                elif isinstance(item, admission_policies.ResourceQuota | admission_policies.LimitRange):
                    yield _NEW_PODS, item.namespace, name
                elif isinstance(
                    item, storage.CSINode | storage.CSIStorageCapacity | storage.VolumeAttachment
                ):
                    yield _VOLUMES, "", name
                elif isinstance(
                    item, resource_api.ResourceSlice | resource_api.DeviceClass | resource_api.DeviceTaintRule
                ):
                    # Devices can use a node's resources, or serve pods that have no claim.
                    has_extended = any(c.spec.extended_resource_name for c in self._snapshot.device_classes)
                    yield _ALL_PODS if has_extended or "nodeAllocatable" in name else _DEVICES, "", name
        custom = self._snapshot.custom_resources
        job_sets = {item.key for item in custom if item.kind == "JobSet"}
        for spec in (item.spec for item in custom if isinstance(item, UnmodelledKind)):
            if spec.unlisted:
                scopes = _scopes_of_unlisted(spec, self._snapshot)
                yield from ((scope, "", spec.kind + _UNLISTED) for scope in scopes)
                continue
            if spec.job_set and f"{spec.job_set.namespace}/{spec.job_set.name}" in job_sets:
                continue
            project = project_of_unmodelled_kind(spec.kind, spec.group)
            if project and not KindTable(custom).row(spec.kind, spec.group):
                yield _scope_of_kind(project, spec), spec.namespace, spec.kind
                if project is TRAINER:  # its pods would compete with all others
                    yield _ALL_PODS, "", spec.kind
        yield from ((project.name, "", name) for project, name in newer_releases(self._snapshot))
        yield from ((_ALL_PODS, "", name) for name in derived(self._snapshot, _rules_against_other_pods))


def _objects_except_pods(snapshot: Snapshot) -> list[KubeObject]:
    fields = (*(name for kind, name in OBJECT_FIELDS.items() if kind != "Pod"), "custom_resources")
    return list(chain.from_iterable(getattr(snapshot, name) for name in fields))


def _objects_with_rules(snapshot: Snapshot) -> list[KubeObject]:
    return list(filter(names_on, _objects_except_pods(snapshot)))


def _rules_against_other_pods(snapshot: Snapshot) -> set[str]:
    return {
        name
        for pod in snapshot.pods
        if (names := pod.metadata.annotations.get(UNMODELLED)) and not pod.is_terminal
        for name in names.split()
        if _restricts_others(pod, name)
    }


def _restricts_others(pod: Pod, name: str) -> bool:
    """Whether a pod's unmodelled field may keep others off nodes, by anti-affinity or by resources."""
    holds_resources = name.startswith("Pod.status.") or (name.startswith("Pod.") and may_hold_resources(name))
    return "podAntiAffinity.req" in name or (holds_resources and bool(pod.spec.node_name))


def _scope_of_kind(project: Project, spec: UnmodelledKindSpec) -> str:
    if project is WEBHOOKS:
        return _EVICTIONS if project.kinds.support[f"{spec.kind}.{spec.group}"] == "evictions" else _NEW_PODS
    return _SCOPES_BY_GROUP.get(spec.group, _ALL_PODS) if project is KUBERNETES_KINDS else project.name


def _scopes_of_unlisted(spec: UnmodelledKindSpec, snapshot: Snapshot) -> list[str]:
    """Return the scopes of a kind that could not be listed."""
    kind, group = spec.kind, spec.group
    project = project_of_unmodelled_kind(kind, group) or project_of_domain(group)
    # Services only decide scores, and a TrainJob acts through its JobSet.
    if gap_of_unlisted(kind, group) or kind == "Service" or project is TRAINER:
        return []
    if any((row.kind, row.group) == (kind, group) for row in WORKLOAD_KINDS):
        return [_OWNED_BY + kind]
    if kind == "Namespace" and any(map(selects_namespaces, snapshot.pods)):
        return [_ALL_PODS]
    if project is not None and project is not KUBERNETES_KINDS:
        return [_scope_of_kind(project, spec)]
    if kind in BUILT_IN_KINDS:  # their templates and counts decide how pods are replaced
        return [_NEW_PODS]
    return [_SCOPES_OF_UNLISTED.get(kind) or _SCOPES_BY_GROUP.get(group, _ALL_PODS)]


def selects_namespaces(pod: Pod) -> bool:
    """Whether a pod has an affinity term that depends on the labels of namespaces."""
    affinity = pod.spec.affinity
    selectors = (
        term.namespace_selector
        for rules in ((affinity.pod_affinity, affinity.pod_anti_affinity) if affinity else ())
        if rules is not None
        for term in (*rules.required, *(soft.pod_affinity_term for soft in rules.preferred))
    )
    return any(item is not None and (item.match_labels or item.match_expressions) for item in selectors)


def _has_ended(item: KubeObject) -> bool:
    if isinstance(item, custom_workloads.CustomWorkload):
        return item.spec.dormant
    if isinstance(item, kueue.KueueWorkload):
        return any((each.type, each.status) == ("Finished", "True") for each in item.status.conditions)
    return (
        item.is_terminal
        if isinstance(item, Pod)
        else isinstance(item, controllers.Job) and jobs.has_ended(item)
    )


def _templates(item: KubeObject) -> list[PodTemplateSpec]:
    if isinstance(item, custom_workloads.CustomWorkload):
        return [pod_set.template for pod_set in item.spec.reduced_pod_sets]
    if isinstance(item, kueue.KueueWorkload):
        return [pod_set.template for pod_set in item.spec.pod_sets]
    if isinstance(item, volcano.VolcanoJob):
        return [task.template for task in item.spec.tasks]
    return [item.spec.template] if isinstance(item, controllers.PodOwner) and item.spec.template else []


def _scopes(item: KubeObject) -> set[str]:
    """Return the scopes that an object puts its pods in."""
    supports = map(key_support, (*item.metadata.labels, *item.metadata.annotations))
    scopes = {_ALL_PODS, *(support.project.name for support in supports if support)}
    scopes.discard(_NEW_PODS)
    if project := project_of_domain(item.api_version.partition("/")[0]):
        scopes.add(project.name)
    if owner := item.metadata.controller:
        scopes.add(_OWNED_BY + owner.kind)
    if isinstance(item, Pod):
        if item.spec.scheduling_group or item.spec.workload_ref:
            scopes.add(_GROUP_MEMBERS)
        if any(volume.persistent_volume_claim or volume.ephemeral for volume in item.spec.volumes):
            scopes.add(_VOLUMES)
        scopes.add(_SCHEDULERS.get(item.spec.scheduler_name, _ALL_PODS))
        scopes.update(
            HAMI.name if entry.name == SHARE_CLAIM else _DEVICES for entry in item.spec.resource_claims
        )
    return scopes
