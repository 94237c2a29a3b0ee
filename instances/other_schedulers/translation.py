"""`Translation`: the snapshot that the adapters edit while they translate other systems' gangs.

An *adapter* translates the objects of one system, such as Kueue or Volcano. It creates and edits pods, adds
gangs, and reports unmodelled features. `result` then applies the edits and turns the gangs into PodGroups. A
pod's quota charges and preemption rights are stored in `spec.queueing`, a field of kubestow's own.

A *note* is a warning for the user. A *caveat* is a note that also marks the result for some pods as
conditional.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from itertools import count
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ...models.errors import InputError
from ...models.kubernetes.admission import PriorityClasses
from ...models.kubernetes.annotations import NEEDS_ADMISSION, NON_PREEMPTIBLE, READ_ANNOTATIONS
from ...models.kubernetes.label_selectors import int64
from ...models.kubernetes.meta import Condition, KubeObject, ObjectMeta
from ...models.kubernetes.pod import (
    Pod,
    PodResourceClaim,
    PodResourceClaimStatus,
    PodSchedulingGate,
    PodSchedulingGroup,
    PodTemplateSpec,
)
from ...models.kubernetes.queueing import UNQUEUED, AffectedVerdict, Caveat, Queueing
from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup
from ...models.lifecycle.owners import stable_uid, with_metadata, with_spec, with_status
from ...models.lifecycle.pod_factory import from_template, with_new_pods
from ...models.validation import title
from ..notes.unmodelled import with_pod_count
from ..size_limits import MAX_PODS
from .gang import Gang

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence

    from ...models.imposed_rules import ImposedRule
    from ...models.managed_jobs import ManagedJob
    from ...models.quota_tree import Quota
    from ...models.snapshot import Snapshot

HELD: Final = PodSchedulingGate(name="kubestow/gang-not-ready")
"""The scheduling gate by which `Translation.keep_pending` keeps a pod pending."""


def annotation_or_label(item: KubeObject | PodTemplateSpec, *keys: str) -> str:
    """Return the value of the first of these annotations or labels that an object has.

    A key that snapshots do not keep as an annotation counts only as a label.
    """
    for key in keys:
        annotation = item.metadata.annotations.get(key) if key in READ_ANNOTATIONS else None
        if value := annotation or item.metadata.labels.get(key):
            return value
    return ""


def read_count(snapshot: Snapshot, item: KubeObject, key: str) -> int | None:
    """Read an annotation that holds a count; raise InputError if it holds anything else."""
    text = annotation_or_label(item, key)
    value = int64(text)
    if text and (value is None or not 0 <= value <= MAX_PODS):
        message = f"must be an integer from 0 to {MAX_PODS}, not {text!r}"
        raise InputError(snapshot.name, title(item), f"metadata.annotations[{key}]", message)
    return value


def _metadata_keys(pods: Iterable[Pod]) -> set[str]:
    """Return the keys of all labels and annotations of some pods."""
    keys: set[str] = set()
    for pod in pods:
        metadata = pod.metadata
        keys.update(metadata.labels, metadata.annotations)
    return keys


def group_pods_by[Key: "Hashable"](
    pods: Iterable[Pod], key: Callable[[Pod], Key]
) -> defaultdict[Key, list[Pod]]:
    """Group pods by a key, in input order."""
    groups: defaultdict[Key, list[Pod]] = defaultdict(list)
    for pod in pods:
        groups[key(pod)].append(pod)
    return groups


class PodDemand(NamedTuple):
    """`replicas` pods that a queued job does not have yet. They are named `<prefix>-<number>`."""

    owner: KubeObject
    prefix: str
    template: PodTemplateSpec
    replicas: int
    labels: Mapping[str, str]
    annotations: Mapping[str, str]


class Translation:
    """A snapshot under translation.

    If `creating` is given, `create` adds pods only for the jobs in it. None means all jobs.

    Attributes
    ----------
    pods : list of Pod
        The pods that are neither finished nor being deleted, without the edits.
    metadata_keys : set of str
        The keys of their labels and annotations.
    schedulers : set of str
        The scheduler names of translated pods.
    quotas : list of Quota
    """

    def __init__(self, snapshot: Snapshot, creating: Collection[KubeObject] | None = None) -> None:
        self._creating = creating
        self.snapshot = snapshot
        self.pods = _live(snapshot)
        self.metadata_keys = _metadata_keys(self.pods)
        self.schedulers: set[str] = set()
        self.quotas: list[Quota] = []
        self._gangs: list[tuple[str, Gang, bool]] = []  # (system, gang, atomic), from `add`
        self._grouped: set[str] = set()
        # A cache for `set_queueing`, from an old `Queueing` and the changed fields to the new `Queueing`.
        # Pods therefore share these objects, whose ids are in `_shared_ids`.
        self._queueings: dict[Hashable, Queueing] = {}
        self._shared_ids = {id(UNQUEUED)}
        self._imposed: dict[str, tuple[ImposedRule, ...]] = {}
        self._managed: dict[str, ManagedJob] = {}
        self._edited: dict[str, Pod] = {}
        self._groups: list[PodGroup | CompositePodGroup] = []
        self._group_keys = {item.key for item in (*snapshot.pod_groups, *snapshot.composite_pod_groups)}
        self._notes: dict[str, set[str]] = defaultdict(set)

    def objects[Object: KubeObject](self, model: type[Object]) -> dict[str, Object]:
        """Return the custom resources of a kind by key."""
        return {item.key: item for item in self.snapshot.custom_resources if isinstance(item, model)}

    def pods_by_reference(self, *keys: str) -> defaultdict[str, list[Pod]]:
        """Return pods by the key of the object that one of these annotations or labels names."""
        members = (
            ()
            if self.metadata_keys.isdisjoint(keys)
            else (pod for pod in self.pods if annotation_or_label(pod, *keys))
        )
        return group_pods_by(members, lambda pod: f"{pod.namespace}/{annotation_or_label(pod, *keys)}")

    def read_count(self, item: KubeObject, key: str) -> int | None:
        """Read an annotation that holds a count."""
        return read_count(self.snapshot, item, key)

    def error(self, item: KubeObject, field: str, message: str) -> InputError:
        """Return an error about an object."""
        return InputError(self.snapshot.name, title(item), field, message)

    def note(self, text: str, pods: Iterable[Pod]) -> None:
        """Report something that affects these pods, if there are any."""
        self._notes[text].update(pod.key for pod in pods)

    def caveat(self, text: str, pods: Iterable[Pod], verdict: AffectedVerdict = "any") -> None:
        """Report an unmodelled rule that could overturn `verdict` for those of the pods that are pending."""
        pods, caveat = list(pods), Caveat(text, verdict)
        self.note(text, pods)
        for pod in map(self.current, pods):
            existing = (pod.spec.queueing or UNQUEUED).caveats
            if not pod.spec.node_name and caveat not in existing:
                self.set_queueing([pod], caveats=(*existing, caveat))

    def record_waiting_reason(
        self, item: KubeObject, conditions: Iterable[Condition], pods: Iterable[Pod]
    ) -> None:
        """Record on a job's pending pods the reason for waiting that its status conditions give."""
        # Until quota is reserved, Kueue's condition Admitted only says that there is no reservation.
        ranked = sorted(conditions, key=lambda condition: condition.type == "QuotaReserved")
        if messages := [c.message for c in ranked if c.message and _shows_waiting(c)]:
            self.record_status(item, messages[-1], pods)

    def record_status(self, item: KubeObject, message: str, pods: Iterable[Pod]) -> None:
        """Record on a job's pending pods what the job reports."""
        status = f"{title(item)} reports: {' '.join(message.split())}"
        self.set_queueing((pod for pod in pods if not pod.spec.node_name), status=status)

    def set_queueing(self, pods: Iterable[Pod], **fields: Hashable) -> None:
        """Replace fields of the pods' `queueing`. Equal results share one object, to save time and memory."""
        for pod in map(self.current, pods):
            old = pod.spec.queueing or UNQUEUED
            # A shared object stays alive, so its id is a cheap substitute for hashing its fields.
            old_key = id(old) if id(old) in self._shared_ids else old
            key = (old_key, *fields.items())
            if key not in self._queueings:
                self._queueings[key] = old.model_copy(update=fields)
                self._shared_ids.add(id(self._queueings[key]))
            self.edit(pod, queueing=self._queueings[key])

    def set_priority(self, pods: Iterable[Pod], priority: int) -> None:
        """Replace the pods' priority by their job's, and remember the original."""
        for pod in map(self.current, pods):
            if pod.priority != priority:
                if (pod.spec.queueing or UNQUEUED).pod_priority is None:
                    self.set_queueing([pod], pod_priority=pod.priority)
                self.edit(pod, priority=priority)

    def is_grouped(self, pod: Pod) -> bool:
        """Whether a pod is in a native group, or in a gang that was added."""
        spec = self.current(pod).spec
        return bool(pod.key in self._grouped or spec.scheduling_group or spec.workload_ref)

    def create(self, demands: Iterable[PodDemand]) -> None:
        """Add the demanded pods as pending pods, with the API server's admission and their claims."""
        accepted = self._accepted_demands(demands)
        if not accepted:
            return
        classes = PriorityClasses(self.snapshot.priority_classes)
        pods = [self._with_fallback_priority(pod, classes) for pod in self._new_pods(accepted)]
        snapshot, rejections = with_new_pods(self.snapshot, pods)
        self.snapshot = replace(snapshot, notes=(*snapshot.notes, *rejections))
        self.pods = _live(snapshot)
        self.metadata_keys = _metadata_keys(self.pods)

    def _accepted_demands(self, demands: Iterable[PodDemand]) -> list[PodDemand]:
        """Return the non-empty demands of the jobs in `creating`; raise InputError for too many pods."""
        accepted = []
        total = 0
        for demand in (item for item in demands if item.replicas > 0):
            if self._creating is not None and demand.owner not in self._creating:
                continue
            accepted.append(demand)
            total += demand.replicas
            if total > MAX_PODS:
                raise self.error(
                    demand.owner, "spec", f"brings the queued pods to {total}; the limit is {MAX_PODS}"
                )
        return accepted

    def _new_pods(self, demands: Iterable[PodDemand]) -> Iterator[Pod]:
        """Yield the pods of some demands, with names that no other pod has."""
        used_keys = {pod.key for pod in self.snapshot.pods}
        counters: dict[tuple[str, str], Iterator[int]] = defaultdict(count)  # by namespace and prefix
        for owner, prefix, template, replicas, labels, extra_annotations in demands:
            for _ in range(replicas):
                names = (f"{prefix}-{k}" for k in counters[owner.namespace, prefix])
                name = _reserve_name(used_keys, owner.namespace, names)
                yield from_template(
                    owner, template, name, labels, {**extra_annotations, NEEDS_ADMISSION: "true"}
                )

    def _with_fallback_priority(self, pod: Pod, classes: PriorityClasses) -> Pod:
        """Give a pod priority 0 if its PriorityClass is missing, so that the input still loads."""
        class_name = pod.spec.priority_class_name
        if not class_name or classes.get(class_name) or pod.spec.priority is not None:
            return pod
        text = f"the input lacks PriorityClass {class_name}; using priority 0"
        self.note(text, [pod])
        return with_spec(pod, priority=0, queueing=Queueing(caveats=(Caveat(text),)))

    def current(self, pod: Pod) -> Pod:
        """Return a pod with the edits so far."""
        return self._edited.get(pod.key, pod)

    def edit(self, pod: Pod, **spec: object) -> None:
        """Replace fields of a pod's spec."""
        self._edited[pod.key] = with_spec(self.current(pod), **spec)

    def impose(self, pod: Pod, *rules: ImposedRule) -> None:
        """Record the origin of rules that an adapter writes into a pod's spec."""
        if rules:
            self._imposed[pod.key] = self._imposed.get(pod.key, ()) + rules

    def manage(self, job: ManagedJob, pods: Iterable[Pod]) -> None:
        """Record the job by which another system admits or places some pods."""
        self._managed |= {pod.key: job for pod in pods}

    def edit_at_admission(self, pod: Pod, **spec: object) -> None:
        """Edit a pod's spec as its gang system would at admission, and mark the pod as needing that."""
        if any(getattr(self.current(pod).spec, field) != value for field, value in spec.items()):
            self.edit(pod, **spec)
            self._annotate([pod], NEEDS_ADMISSION)

    def add_claim(self, pod: Pod, entry: PodResourceClaim, claim_status: PodResourceClaimStatus) -> None:
        """Give a pod a ResourceClaim that does not exist in the cluster, and mark it as needing admission."""
        pod = self.current(pod)
        statuses = (*pod.status.resource_claim_statuses, claim_status)
        self._edited[pod.key] = with_status(pod, resource_claim_statuses=statuses)
        self.edit_at_admission(pod, resource_claims=(*pod.spec.resource_claims, entry))

    def protect_from_eviction(self, pods: Iterable[Pod]) -> None:
        """Keep pods from being evicted or moved."""
        self._annotate(pods, NON_PREEMPTIBLE)

    def label(self, pod: Pod, key: str, value: str) -> None:
        """Add a label to a pod."""
        pod = self.current(pod)
        self._edited[pod.key] = with_metadata(pod, labels=pod.metadata.labels | {key: value})

    def _annotate(self, pods: Iterable[Pod], key: str) -> None:
        for pod in map(self.current, pods):
            self._edited[pod.key] = with_metadata(pod, annotations=pod.metadata.annotations | {key: "true"})

    def inherit_priority(self, pods: Iterable[Pod], class_name: str) -> None:
        """Give a group's priority to the members that have no PriorityClass."""
        for priority_class in (item for item in self.snapshot.priority_classes if item.name == class_name):
            for pod in pods:
                if not (pod.spec.priority_class_name or pod.priority):
                    self.edit(pod, priority=priority_class.value)

    def keep_pending(
        self, reason: str, pods: Iterable[Pod], *, certain: bool = True, lacks_flavor: bool = False
    ) -> None:
        """Keep the pending ones among some pods unscheduled, and report why.

        Unset `certain` if their own system might schedule them; the outcome then gets a caveat.
        """
        for pod in map(self.current, pods):
            if not pod.spec.node_name:
                self.edit(pod, scheduling_gates=tuple(dict.fromkeys((*pod.spec.scheduling_gates, HELD))))
                self.note(f"left pending: {reason}", [pod])
                self.set_queueing([pod], held=reason, lacks_flavor=lacks_flavor)
                if not certain:
                    self.set_queueing(
                        [pod], caveats=(*(pod.spec.queueing or UNQUEUED).caveats, Caveat(reason, "pending"))
                    )
            else:
                self.note(f"running, with gang rules not fully modelled: {reason}", [pod])

    def combine_subgroups(self, name: str, children: Sequence[Gang]) -> Gang:
        """Return the parent of some gangs. Those with a minimum are required, and the others optional.

        A parent states only how many children it needs, not which. With minimum 1, an optional child could
        thus stand in for the one required child. So optional pods are kept pending until the required
        children run.
        """
        required = [child for child in children if child.minimum]
        optional = [child for child in children if not child.minimum and child.members]
        required_only = Gang(name, minimum=len(required), children=required)
        if not optional:
            return required_only
        if required_only.is_running:  # no minimum is left to enforce
            return Gang(name, minimum=0, children=[*required, *optional])
        reason = "optional subgroups are only placed once the required ones run"
        self.keep_pending(reason, (pod for child in optional for pod in child.members), certain=False)
        return required_only

    def add(self, system: str, gang: Gang, *, atomic: bool = False, record_scheduler: bool = True) -> None:
        """Add a gang; `system` names its origin in notes and in the group's `translatedFrom`.

        If `atomic` is set or its queue may preempt it, it is evicted only as a whole. With
        `record_scheduler`, the members' scheduler is added to `schedulers`, and so counts as modelled.
        """
        gang = gang.simplified()
        members = list(map(self.current, gang.members))
        if record_scheduler:
            self.schedulers.update(pod.spec.scheduler_name for pod in members)
        atomic = atomic and len(members) > 1
        has_rule = gang.minimum > 1 or gang.children or gang.required or gang.preferred or atomic
        if not members or not has_rule:
            return
        if any(map(self.is_grouped, members)):
            self.caveat(f"not modelled: the {system} gang of pods that are already in another group", members)
            return
        self._grouped.update(pod.key for pod in members)
        self._gangs.append((system, gang, atomic))

    def _emit_tree(self, system: str, gang: Gang, atomic: bool) -> None:
        """Create the groups of a gang that `add` recorded, with the settings that all its levels share."""
        members = list(map(self.current, gang.members))
        # A queue preempts a job as a whole. `add` cannot know whether it may, because the adapters set
        # `victim_class` only after they have added all gangs.
        running = [pod for pod in members if pod.spec.node_name]
        queue_may_preempt = all((pod.spec.queueing or UNQUEUED).victim_class for pod in running)
        if len(running) > 1 and queue_may_preempt:
            atomic = True
        priorities = {pod.priority for pod in members}
        common = {
            "translatedFrom": system,
            "disruptionMode": "all" if atomic else "single",
            "priority": min(priorities) if len(priorities) == 1 else None,
        }
        self._emit(gang, members[0].metadata, common, parent=None)

    def _emit(
        self, gang: Gang, member_meta: ObjectMeta, common: Mapping[str, Any], parent: str | None
    ) -> None:
        """Create the PodGroup or CompositePodGroup of a gang and of its descendants."""
        base = f"{parent}-{gang.name}" if parent else gang.name
        name = _reserve_name(
            self._group_keys, member_meta.namespace, (f"{base}-{k}" if k else base for k in count())
        )
        topology = [{"key": key} for key in dict.fromkeys(gang.required)]
        preferred = tuple(key for key in dict.fromkeys(gang.preferred) if key not in gang.required)
        if not gang.children:
            topology += [{"key": key, "mode": "Preferred"} for key in preferred]
        elif preferred:
            text = "approximated: a preferred level applies to each subgroup, not across them"
            self.caveat(text, gang.members, "placed")
        model = CompositePodGroup if gang.children else PodGroup
        quorum = {"minGroupCount" if gang.children else "minCount": gang.minimum}
        spec = {
            **common,
            "schedulingPolicy": {"gang": quorum} if gang.minimum else {"basic": {}},
            "schedulingConstraints": {"topology": topology},
            "parentCompositePodGroupName": parent,
        }
        uid = stable_uid(model.__name__, member_meta.namespace, name)
        meta = ObjectMeta(
            name=name,
            namespace=member_meta.namespace,
            uid=uid,
            creation_timestamp=member_meta.creation_timestamp,
        )
        self._groups.append(model.model_validate({"metadata": meta, "spec": spec}))
        reference = PodSchedulingGroup(pod_group_name=name)
        for pod in gang.pods:
            self.edit(pod, scheduling_group=reference)
        for child in gang.children:
            self._emit(replace(child, preferred=preferred + child.preferred), member_meta, common, name)

    def result(self) -> Snapshot:
        """Return the translated snapshot."""
        for system, gang, atomic in self._gangs:
            self._emit_tree(system, gang, atomic)
        snapshot = self.snapshot
        notes = (with_pod_count(text, len(pods)) for text, pods in self._notes.items() if pods)
        return replace(
            snapshot,
            pods=tuple(map(self.current, snapshot.pods)) if self._edited else snapshot.pods,
            pod_groups=(*snapshot.pod_groups, *(g for g in self._groups if isinstance(g, PodGroup))),
            composite_pod_groups=(
                *snapshot.composite_pod_groups,
                *(g for g in self._groups if isinstance(g, CompositePodGroup)),
            ),
            imposed_rules={**snapshot.imposed_rules, **self._imposed},
            managed_jobs=self._managed,
            quotas=(*snapshot.quotas, *self.quotas),
            notes=tuple(dict.fromkeys((*snapshot.notes, *notes))),
        )


def _shows_waiting(condition: Condition) -> bool:
    """Whether a status condition of Kueue, Volcano or KAI says that a job waits."""
    if condition.type in ("Unschedulable", "UnschedulableOnNodePool"):
        return condition.status == "True"
    return condition.type in ("QuotaReserved", "Admitted") and condition.status != "True"


def _live(snapshot: Snapshot) -> list[Pod]:
    return [pod for pod in snapshot.pods if not (pod.is_terminal or pod.is_terminating)]


def _reserve_name(used_keys: set[str], namespace: str, names: Iterable[str]) -> str:
    """Take the first unused name."""
    name = next(name for name in names if f"{namespace}/{name}" not in used_keys)
    used_keys.add(f"{namespace}/{name}")
    return name
