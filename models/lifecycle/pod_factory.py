"""Create pods as their controllers and admission would (docs/lifecycle.md).

The commands use this to add copies of a pod, to replace evicted pods and to expand workloads. A pod's
*sibling* is a running pod of the same workload, which shows what admission webhooks add (see `injected`).

A new pod goes through `from_template` and `PodFactory.create`, which admits it, adds its claims, checks
LimitRanges and quotas, and stores it. `PodFactory.replacement` builds the successor of an existing pod.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from functools import cached_property
from operator import itemgetter
from typing import Any, Final

from ..kubernetes.admission import PriorityClasses, admit
from ..kubernetes.admission_policies import LimitRange
from ..kubernetes.annotations import VPA_UPDATES
from ..kubernetes.base import copy_with
from ..kubernetes.controllers import DaemonSet, Deployment, PodOwner
from ..kubernetes.defaulting import default_pod
from ..kubernetes.features import FeatureGates
from ..kubernetes.gpu_sharing import SHARE_CLAIM
from ..kubernetes.meta import Condition, KubeObject
from ..kubernetes.node import Node
from ..kubernetes.pod import (
    Pod,
    PodSpec,
    PodStatus,
    PodTemplateSpec,
)
from ..kubernetes.resource_api import ResourceClaim
from ..kubernetes.scheduling import CompositePodGroup, PodGroup
from ..kubernetes.storage import PersistentVolumeClaim
from ..snapshot import Snapshot
from .adoption import is_adopted
from .daemon_sets import daemon_spec, eligibility
from .daemons import is_daemon, pinned_to, target_node
from .exclusive_domains import exclusive_group, following_its_group
from .limit_ranges import claim_violations, range_violations, with_default_resources
from .new_claims import with_resource_claims, with_volume_claims
from .new_volumes import with_new_volumes
from .owners import (
    Owners,
    once_per_workload,
    owned_by,
    owner_key,
    renamed_pod,
    stable_uid,
    with_metadata,
    with_spec,
    with_status,
)
from .quotas import Quotas
from .revisions import outdated_replica_sets
from .scaling import place_of, template_for

_PENDING: Final = PodStatus(phase="Pending")
# The controllers whose new pods do not depend on a name or a node.
_INTERCHANGEABLE_KINDS: Final = ("ReplicaSet", "Job")
_SPEC_WITHOUT_NODE: Final = itemgetter(*(name for name in PodSpec.model_fields if name != "node_name"))
_PRIORITY_FIELDS: Final = (
    "priority",
    "priority_class_name",
    "preemption_policy",
    "allow_disruption_by_priority_greater_than_or_equal",
)


def from_template(
    owner: KubeObject,
    template: PodTemplateSpec,
    name: str,
    labels: Mapping[str, str] | None = None,
    annotations: Mapping[str, str] | None = None,
) -> Pod:
    """Return the pod that a controller submits, with the API server's defaults but before admission."""
    meta = owned_by(owner, name, {**template.metadata.labels, **(labels or {})})
    update = {
        "annotations": {**template.metadata.annotations, **(annotations or {})},
        "creation_timestamp": owner.metadata.creation_timestamp,
    }
    # Apply defaults before assigning the uid, because a pod with a uid counts as already defaulted.
    return renamed_pod(
        default_pod(Pod(metadata=meta.model_copy(update=update), spec=template.spec, status=_PENDING)), name
    )


def daemons_on(node: Node, sets: Iterable[DaemonSet], gates: FeatureGates) -> list[Pod]:
    """Return the pods that DaemonSets create for a new node, before admission and scheduling.

    Parameters
    ----------
    node : Node
        A node without pods.
    sets : iterable of DaemonSet
    gates : FeatureGates
    """
    return [
        from_template(
            item,
            item.spec.template.model_copy(update={"spec": daemon_spec(item, node.name)}),
            f"{item.name}-{node.name}",
        )
        for item in sets
        if eligibility(item, node, gates).should_schedule
    ]


def after_failed_attempt(pod: Pod, since: datetime = datetime(1900, 1, 1, tzinfo=UTC)) -> Pod:
    """Mark a pod as unschedulable, by default since long enough ago to meet its `fallbackCriteria`."""
    failed = Condition(
        type="PodScheduled",
        status="False",
        reason="Unschedulable",
        last_transition_time=since,
    )
    others = (each for each in pod.status.conditions if each.type != failed.type)
    return with_status(pod, conditions=(*others, failed))


class PodFactory:
    """Creates pods and their claims for one snapshot; `result` returns the snapshot with them."""

    def __init__(self, snapshot: Snapshot) -> None:
        from .admission_plugins import AdmissionPlugins

        self._snapshot = snapshot
        self.owners = Owners(snapshot)
        self._plugins = AdmissionPlugins(snapshot, self.owners)
        self._priorities = PriorityClasses(snapshot.priority_classes)
        self._runtimes = {item.name: item for item in snapshot.runtime_classes}
        self._ranges: dict[str, list[LimitRange]] = defaultdict(list)
        for item in snapshot.limit_ranges:
            self._ranges[item.namespace].append(item)
        self._templates = {item.key: item for item in snapshot.resource_claim_templates}
        self._groups_own_claims = snapshot.feature_gates.known_to(snapshot.kube_version).enabled(
            "DRAWorkloadResourceClaims"
        )
        self._stored_pods: dict[str, Pod] = {}
        self._groups = {item.key: item for item in snapshot.pod_groups}
        self._composites = {item.key: item for item in snapshot.composite_pod_groups}
        self._resource_claims = {item.key: item for item in snapshot.resource_claims}
        self._volume_claims = dict(snapshot.volume_claims_by_key)
        self._new_volume_claims: set[str] = set()
        # Each value is an old pod and its replacement. Keeping the old pod keeps the ids in the key valid.
        self._replacements: dict[Hashable, tuple[Pod, Pod]] = {}
        # The same for whole pods: an old pod's spec, that pod, and its replacement.
        self._first_replicas: dict[Hashable, tuple[object, Pod, Pod]] = {}
        self._template_of_replica = once_per_workload(self._find_template)

    @cached_property
    def quotas(self) -> Quotas:
        """Quota usage, including the pods that `create` added."""
        return Quotas(self._snapshot)

    @cached_property
    def _siblings(self) -> dict[tuple[str, str], Pod]:
        """The newest running pod that each workload has created."""
        newest, owner_of = {}, once_per_workload(self.owners.of)
        by_owner: dict[int, tuple[PodOwner, Pod]] = {}
        running = (pod for pod in self._snapshot.pods if pod.spec.node_name and not pod.is_terminal)
        for pod in sorted(running, key=lambda pod: pod.metadata.creation_timestamp or self._snapshot.now):
            if (owner := owner_of(pod)) and not is_adopted(pod):
                by_owner.pop(id(owner), None)  # so that the owners end in the order of their newest pods
                by_owner[id(owner)] = owner, pod
        for owner, pod in by_owner.values():
            newest[owner.kind, owner.key] = pod
            newest[owner_key(owner)] = pod  # such as the Deployment of a ReplicaSet
        newest.pop(("", ""), None)  # the `owner_key` of a workload without a controller
        return newest

    @cached_property
    def _replica_set_templates(self) -> dict[tuple[str, str], PodTemplateSpec | None]:
        """The templates of ReplicaSets, as their Deployments show them; None for an earlier revision."""
        templates: dict[tuple[str, str], PodTemplateSpec | None] = {}
        for key, pods in self.owners.dependents(self._snapshot.pods).items():
            if isinstance(item := self.owners.workloads[key], Deployment):
                template = self._snapshot.original_templates.get(key, item.spec.template)
                outdated = outdated_replica_sets(self.owners, with_spec(item, template=template), pods)
                templates |= dict.fromkeys(map(owner_key, pods), template) | dict.fromkeys(outdated)
        return templates

    def template(self, pod: Pod) -> PodTemplateSpec | None:
        """Return the template of a pod's replacement, if known. A missing ReplicaSet keeps its own."""
        owner = pod.metadata.controller
        is_own = owner is not None and owner.kind not in _INTERCHANGEABLE_KINDS
        return self._find_template(pod) if is_own else self._template_of_replica(pod)

    def _find_template(self, pod: Pod) -> PodTemplateSpec | None:
        template = self.owners.template(pod)
        if template and self.owners.lacks_replica_set(pod):
            return self._replica_set_templates.get(owner_key(pod), template)
        return template

    def with_admission_changes(self, pod: Pod, sibling: Pod | None = None) -> Pod:
        """Apply the admission plugins, and the webhook changes seen on a running sibling."""
        pod = with_default_resources(pod, self._ranges[pod.namespace])
        if sibling := sibling or self._sibling_of(pod):
            pod = self._with_webhook_changes(pod, sibling)
        if runtime := self._runtimes.get(pod.spec.runtime_class_name or ""):
            pod = with_spec(
                pod,
                overhead=runtime.overhead.pod_fixed,
                node_selector=runtime.scheduling.node_selector | pod.spec.node_selector,
                tolerations=tuple(dict.fromkeys((*pod.spec.tolerations, *runtime.scheduling.tolerations))),
            )
        return self._plugins.applied(pod)

    def _sibling_of(self, pod: Pod) -> Pod | None:
        """Return a running pod of the same workload, or else of the workload above, such as a Deployment."""
        owner = self.owners.of(pod)
        if owner is None:
            return None
        return self._siblings.get((owner.kind, owner.key)) or self._siblings.get(owner_key(owner))

    def _with_webhook_changes(self, pod: Pod, sibling: Pod) -> Pod:
        """Give a pod what its sibling has beyond the sibling's template."""
        from .injected import with_injected

        owner, template = self.owners.of(sibling), self.owners.template(sibling)
        if owner is None or template is None:
            return pod
        # If `what-if` has edited the template, the sibling still comes from the unedited one.
        template = self._snapshot.original_templates.get((owner.kind, owner.key), template)
        pod = with_injected(pod, sibling, template.spec)
        name = pod.spec.priority_class_name
        priority_class = self._priorities.get(name) if name else None
        # If the input lacks the PriorityClass, the sibling shows what admission resolves it to.
        if priority_class is None and name == template.spec.priority_class_name and sibling.spec.priority:
            pod = with_spec(pod, **{field: getattr(sibling.spec, field) for field in _PRIORITY_FIELDS})
        return pod

    def admitted(self, pod: Pod, source: str = "") -> Pod:
        """Return a pod after mutating admission.

        If its priority cannot be known, raise an InputError that names `source`: a file, or the pod's owner.
        """
        return admit(self.with_admission_changes(pod), self._priorities, source)

    def replacement(self, old: Pod, template: PodTemplateSpec | None = None) -> Pod:
        """Return the pod that replaces `old`, under the same name and without its generated claims.

        It comes from `template`, by default that of its controller.
        """
        template = template or self.template(old)
        pod = self._recreated(old, template)
        if group := exclusive_group(pod):
            domain = self._node_labels.get(old.spec.node_name or "", {}).get(group[0])
            return following_its_group(pod, template.spec if template else None, domain)
        return pod

    @cached_property
    def _node_labels(self) -> dict[str, Mapping[str, str]]:
        return {node.name: node.metadata.labels for node in self._snapshot.nodes}

    def _recreated(self, old: Pod, template: PodTemplateSpec | None) -> Pod:
        if template and is_adopted(old) and (owner := self.owners.of(old)):
            return self._new_pod_in_place_of(old, with_spec(owner, template=template))
        is_node_pod = is_daemon(old)
        if template is None or (is_node_pod and owner_key(old) not in self._snapshot.original_templates):
            pod = as_recreated(old, self._snapshot.now).model_copy(update={"status": _PENDING})
            # A Deployment's other pods may be of another revision.
            return self.with_admission_changes(pod, old if owner_key(old)[0] == "ReplicaSet" else None)
        key = _replacement_key(old, template)
        if key not in self._replacements:
            self._replacements[key] = old, self._from_current_template(old, template)
        # Equivalent replicas share the pod that was built for the first of them. Only its labels and spec are
        # used, and the spec then gets the fields that are specific to `old`.
        _, shared = self._replacements[key]
        changes = {"creation_timestamp": self._snapshot.now, "deletion_timestamp": None}
        meta = old.metadata.model_copy(update={**changes, "labels": shared.metadata.labels})
        spec = _with_individual_fields(shared.spec, old.spec, template.spec)
        pod = old.model_copy(update={"metadata": meta, "spec": spec, "status": _PENDING})
        if template.spec.volumes:
            pod, _ = with_volume_claims(pod, self.owners.of(old))
        return pinned_to(pod, target_node(old)) if is_node_pod else pod

    def renamed_replacement(self, old: Pod, name: str) -> Pod:
        """Return `replacement` under another name. Replicas with equal specs get the same spec object."""
        meta, spec = old.metadata, old.spec
        if (owner := meta.controller) is None or owner.kind not in _INTERCHANGEABLE_KINDS or is_adopted(old):
            return renamed_pod(self.replacement(old), name)
        key = meta.replica_key, id(spec.containers), VPA_UPDATES in meta.annotations
        fields, first = _SPEC_WITHOUT_NODE(vars(spec)), self._first_replicas.get(key)
        if first is None or first[0] != fields:
            first = self._first_replicas[key] = fields, old, self.replacement(old)
        new = first[2]
        changes = {
            "name": name,
            "uid": stable_uid("Pod", meta.namespace, name),
            "labels": new.metadata.labels,
            "creation_timestamp": self._snapshot.now,
            "deletion_timestamp": None,
        }
        return copy_with(new, metadata=meta.model_copy(update=changes))

    def _from_current_template(self, old: Pod, template: PodTemplateSpec) -> Pod:
        labels = old.metadata.labels | template.metadata.labels
        meta = old.metadata.model_copy(update={"uid": "", "labels": labels})
        return self._admitted_in_place_of(old, default_pod(Pod(metadata=meta, spec=template.spec)), old)

    def _new_pod_in_place_of(self, old: Pod, owner: PodOwner) -> Pod:
        """Return the pod that a workload creates for the place of one that it did not create."""
        label = self.owners.revision_label(owner)  # if the owner stands for a missing ReplicaSet
        labels = {label: old.metadata.labels[label]} if label in old.metadata.labels else {}
        pod = with_metadata(
            from_template(owner, template_for(owner, place_of(owner, old)), old.name, labels),
            uid=old.metadata.uid,
            owner_references=(old.metadata.controller,),
            creation_timestamp=self._snapshot.now,
        )
        pod, _ = with_volume_claims(self._admitted_in_place_of(old, pod), owner)
        if pod.spec.scheduler_name != old.spec.scheduler_name:
            return pod
        # Templates are not translated, so only the old pod shows another system's queue, gang and GPU share.
        reference = old.spec.scheduling_group
        group = self._groups.get(f"{old.namespace}/{reference.pod_group_name}") if reference else None
        if group and group.spec.translated_from:
            pod = with_spec(pod, scheduling_group=reference)
        return with_spec(pod, **_queue_and_gpu_share(pod.spec, old.spec))

    def _admitted_in_place_of(self, old: Pod, pod: Pod, sibling: Pod | None = None) -> Pod:
        """Like `admitted`, but a pod whose PriorityClass is not in the input gets the old pod's priority."""
        pod = self.with_admission_changes(pod, sibling)
        if (name := pod.spec.priority_class_name) and self._priorities.get(name) is None:
            pod = with_spec(pod, priority=old.priority)
        return admit(pod, self._priorities)

    def with_claims(
        self, pod: Pod, owner: KubeObject | None = None, old: Pod | None = None
    ) -> list[KubeObject]:
        """Return a pod and the objects created or updated with it.

        If a ResourceClaimTemplate is not in the input, the claim of the `old` pod is used instead.
        """
        pod, volumes = with_volume_claims(pod, owner)
        objects: list[KubeObject] = [claim for claim in volumes if claim.key not in self._volume_claims]
        if not pod.spec.resource_claims:
            return [pod, *objects]
        reference = pod.spec.scheduling_group if self._groups_own_claims else None
        group = self._groups.get(f"{pod.namespace}/{reference.pod_group_name}") if reference else None
        earlier = {}
        for status in old.status.resource_claim_statuses if old else ():
            claim = self._resource_claims.get(f"{pod.namespace}/{status.resource_claim_name}")
            if claim or status.resource_claim_name is None:
                earlier[status.name] = claim
        return [*with_resource_claims(pod, group, self._templates, earlier), *objects]

    def admissible_copies(self, objects: Sequence[KubeObject]) -> tuple[int, str]:
        """Return how many times admission accepts some objects, and why it rejects them after that."""
        for pod in (item for item in objects if isinstance(item, Pod)):
            if reason := next(
                range_violations(pod, self._ranges[pod.namespace]), ""
            ) or self._plugins.rejection(pod):
                return 0, reason
            runtime = self._runtimes.get(pod.spec.runtime_class_name or "")
            if runtime and not runtime.scheduling.node_selector.items() <= pod.spec.node_selector.items():
                return 0, f"RuntimeClass {runtime.name}: its nodeSelector conflicts with the pod's"
        for claim in (item for item in objects if isinstance(item, PersistentVolumeClaim)):
            if reason := next(claim_violations(claim, self._ranges[claim.namespace]), ""):
                return 0, reason
        return self.quotas.admissible_copies(objects)

    def rejects_replacement(self, old: Pod) -> bool:
        """Whether admission rejects a pod's replacement even after the pod is gone."""
        if not (
            self._snapshot.resource_quotas or self._ranges[old.namespace] or self._plugins.rejection(old)
        ):
            return False
        self.quotas.charge([old], -1)
        accepted, _ = self.admissible_copies([self.replacement(old)])
        self.quotas.charge([old])
        return not accepted

    def create(self, pod: Pod) -> str:
        """Admit and store a pod from `from_template`; return why it is rejected, or an empty string."""
        owner = self.owners.of(pod)
        objects = self.with_claims(self.admitted(pod, source=" ".join(owner_key(pod))), owner)
        accepted, reason = self.admissible_copies(objects)
        if not accepted:
            return reason
        self.quotas.charge(objects)
        self.store(objects)
        return ""

    def store(self, objects: Iterable[KubeObject]) -> None:
        """Add or replace pods, groups and claims without any check."""
        stores: dict[type, dict[str, Any]] = {
            Pod: self._stored_pods,
            PodGroup: self._groups,
            CompositePodGroup: self._composites,
            ResourceClaim: self._resource_claims,
            PersistentVolumeClaim: self._volume_claims,
        }
        for item in objects:
            stores[type(item)][item.key] = item
            if type(item) is PersistentVolumeClaim:
                self._new_volume_claims.add(item.key)

    def result(self) -> Snapshot:
        """Return the snapshot with everything stored, and new claims bound; new objects come last."""
        pods = list(self._snapshot.pods)
        for key, pod in self._stored_pods.items():
            if (position := self._snapshot.pod_positions.get(key)) is None:
                pods.append(pod)
            else:
                pods[position] = pod
        snapshot = replace(
            self._snapshot,
            pods=tuple(pods),
            pod_groups=tuple(self._groups.values()),
            composite_pod_groups=tuple(self._composites.values()),
            resource_claims=tuple(self._resource_claims.values()),
            persistent_volume_claims=tuple(self._volume_claims.values()),
            resource_quotas=self.quotas.updated(),
        )
        return with_new_volumes(snapshot, self._new_volume_claims)


def _with_individual_fields(spec: PodSpec, old: PodSpec, template: PodSpec) -> PodSpec:
    """Give a replacement's spec the fields that the old pod got from elsewhere than its template.

    Its controller added volumes, such as a StatefulSet's claims, and its group.
    """
    fields = _queue_and_gpu_share(spec, old)
    fields["volumes"] = tuple({item.name: item for item in (*old.volumes, *template.volumes)}.values())
    fields["scheduling_group"] = old.scheduling_group or spec.scheduling_group
    fields["workload_ref"] = old.workload_ref or spec.workload_ref
    return spec if fields.items() <= vars(spec).items() else spec.model_copy(update=fields)


def _queue_and_gpu_share(spec: PodSpec, old: PodSpec) -> dict[str, object]:
    """Return a replacement's fields that the translation of other systems' jobs added to the old pod."""
    claims = spec.resource_claims
    if claims or old.resource_claims:
        claims = tuple(dict.fromkeys((*claims, *(c for c in old.resource_claims if c.name == SHARE_CLAIM))))
    return {"queueing": old.queueing, "resource_claims": claims}


def _replacement_key(old: Pod, template: PodTemplateSpec) -> Hashable:
    """Return a cache key for the pod that a template produces in place of `old`.

    The loader shares equal parts between pods, so most replicas have parts with the same ids. The
    template object stands for the workload that holds it, and so for the namespace.
    """
    spec = old.spec
    parts = (
        old.metadata.labels,
        spec.containers,
        spec.init_containers,
        spec.affinity,
        spec.tolerations,
        spec.topology_spread_constraints,
        spec.node_selector,
        spec.overhead,
        spec.resources,
        template,
    )
    return (
        *(id(part or None) for part in parts),  # all empty parts get the same id, that of None
        spec.priority,
        spec.scheduler_name,
        VPA_UPDATES in old.metadata.annotations,
        spec.resource_claims,
    )


def with_new_pods(snapshot: Snapshot, pods: Iterable[Pod]) -> tuple[Snapshot, list[str]]:
    """Create pods; return the new snapshot and notes on those that admission rejects."""
    factory = PodFactory(snapshot)
    rejected = Counter((*owner_key(pod), reason) for pod in pods if (reason := factory.create(pod)))
    notes = [
        f"{kind} {key} cannot create {n} of its pods: {reason}" for (kind, key, reason), n in rejected.items()
    ]
    return factory.result(), notes


def as_recreated(pod: Pod, now: datetime) -> Pod:
    """Return a pod as its controller recreates it: pending, without a node."""
    meta = pod.metadata.model_copy(update={"creation_timestamp": now, "deletion_timestamp": None})
    claims = pod.status.resource_claim_statuses
    return pod.model_copy(
        update={
            "metadata": meta,
            "spec": pod.spec.model_copy(update={"node_name": None}),
            "status": PodStatus(phase="Pending", resource_claim_statuses=claims),
        }
    )
