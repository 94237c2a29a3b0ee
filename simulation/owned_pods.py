"""Track which workload owns each pod, and create pods from a workload's template.

The pods of a deleted workload are deleted too, but those of a workload that was never in the input stay.

Source: kubernetes pkg/controller/controller_ref_manager.go, controller_utils.go.
"""

from collections import Counter
from dataclasses import replace
from typing import Final

from ..models.kubernetes.admission import PriorityClasses, admit
from ..models.kubernetes.admission_policies import ResourceQuota
from ..models.kubernetes.budgets import is_healthy
from ..models.kubernetes.controllers import OWNER_MODELS, PodOwner
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.pod import Pod, PodSpec, PodTemplateSpec
from ..models.kubernetes.storage import PersistentVolume, PersistentVolumeClaim, StorageClass
from ..models.lifecycle.adoption import Adopters
from ..models.lifecycle.daemons import is_daemon, target_node
from ..models.lifecycle.new_claims import ephemeral_claims, with_volume_claims
from ..models.lifecycle.new_volumes import NewVolumes
from ..models.lifecycle.owners import is_built_in, is_controller, owned_by, owner_key, with_spec
from ..models.lifecycle.pod_factory import PodFactory, from_template
from ..models.lifecycle.quotas import Quotas
from ..models.lifecycle.revisions import resumes_rollout, rolled_back_pods, up_to_date_pods
from ..models.lifecycle.rollouts import RollingWorkload, updates_pod
from ..models.snapshot import Snapshot
from .agenda import EARLY
from .snapshots import objects_of, snapshot_of_store
from .world import World

WorkloadKey = tuple[str, str]
"""Kind and key of a workload."""

_UNKNOWN_TEMPLATE: Final = PodTemplateSpec()  # that of a pod which is already outdated in the input


class OwnedPods:
    """The pods of the workloads whose controllers are simulated."""

    def __init__(self, world: World) -> None:
        self._world = world
        # The keys of a workload's pods as an ordered set: all under None, and a DaemonSet's also by node.
        self._owned: dict[tuple[WorkloadKey, str | None], dict[str, None]] = {}
        self._deleted: dict[WorkloadKey, KubeObject] = {}
        # By pod key: the template of a pod that is older than its workload's last edit.
        self.earlier_templates: dict[str, PodTemplateSpec] = {}
        self.available_at: dict[str, int] = {}  # by pod key, while it is ready but not yet available
        self._next_number: Counter[WorkloadKey] = Counter()
        # For each workload: the template spec and the factory of its last pod, and that pod.
        self._template_pods: dict[WorkloadKey, tuple[PodSpec, PodFactory, Pod]] = {}
        self._adopters = Adopters(world.owners)
        self._bare: dict[str, None] = {}  # the keys of the pods without a controller, as an ordered set
        # Bare pods are ignored until there is a workload that may adopt them.
        self._pod_subscription = world.listeners.add(self._pod_changed, "Pod", asleep=True)
        world.listeners.add(self._workload_changed, *OWNER_MODELS)

    def _workload_changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        if not (old and new) and isinstance(item := old or new, PodOwner) and self._adopters.selector(item):
            self._adopters = Adopters(self._world.owners)
            self._world.agenda.once(self._adopt_bare_pods, rank=EARLY)  # before the workload creates pods

    def _pod_changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        if isinstance(new, Pod) and new.metadata.controller is None:
            self._bare[new.key] = None
            has_new_labels = old is None or old.metadata.labels != new.metadata.labels
            if has_new_labels and self._adopters.adopted(new) is not new:
                self._world.agenda.after(0, self._adopt, EARLY, [new.key])
        elif old is not None:
            self._bare.pop(old.key, None)

    def _adopt_bare_pods(self) -> None:
        if self._pod_subscription.asleep:
            self._world.listeners.wake(self._pod_subscription)
            self._bare = {
                pod.key: None for pod in self._world.objects.all(Pod) if not pod.metadata.controller
            }
        self._adopt(list(self._bare))

    def _adopt(self, keys: list[str]) -> None:
        for pod in filter(None, map(self._world.pod, keys)):
            if (adopted := self._adopters.adopted(pod)) is not pod:
                self._world.change(pod, adopted)

    def parent(self, item: KubeObject) -> WorkloadKey | None:
        """Return the simulated workload that controls an object, None if there is none."""
        owner = item.metadata.controller
        if owner is None or is_built_in(owner):
            return owner_key(item) if owner else None
        row = self._world.owners.kinds.row(owner.kind, owner.api_version)
        return owner_key(item) if row and row.manages and row.pod_sets else None

    def record_change(self, key: WorkloadKey, pod: Pod, *, exists: bool) -> None:
        """Record that a workload's pod was added, changed or deleted."""
        for node in (None, target_node(pod)) if is_daemon(pod) else (None,):
            owned = self._owned.setdefault((key, node), {})
            if exists:
                owned[pod.key] = None
            else:
                owned.pop(pod.key, None)

    def deleted(self, item: KubeObject) -> None:
        """Record a workload's deletion, which makes its pods orphans."""
        self._deleted[item.kind, item.key] = item

    def edited(self, old: RollingWorkload, new: RollingWorkload) -> None:
        """Record the pods that the edit of a workload makes outdated, or reveals to be."""
        pods = self.pods(new)
        if old.spec.template != new.spec.template:
            for pod in pods:
                self.earlier_templates.setdefault(pod.key, old.spec.template)
            for pod in rolled_back_pods(self._world.owners, old.spec.template, new.spec.template, pods):
                if self.earlier_templates[pod.key] is _UNKNOWN_TEMPLATE:
                    del self.earlier_templates[pod.key]
        elif resumes_rollout(self._world.owners, old, new, pods):
            self.record_outdated(new)

    def record_outdated(self, item: RollingWorkload) -> None:
        """Record the pods that do not come from their workload's current template."""
        pods = self.pods(item)
        current = {pod.key for pod in up_to_date_pods(self._world.owners, item.spec.template, pods)}
        for pod in (pod for pod in pods if pod.key not in current):
            self.earlier_templates.setdefault(pod.key, _UNKNOWN_TEMPLATE)

    def is_due(self, item: RollingWorkload, pod: Pod) -> bool:
        """Whether a rollout has yet to replace a pod."""
        earlier = self.earlier_templates.get(pod.key)
        return earlier is not None and earlier != item.spec.template and updates_pod(item, pod)

    def is_ready(self, pod: Pod) -> bool:
        """Whether a pod counts as available: it has been ready for its workload's `minReadySeconds`."""
        return pod.key not in self.available_at and is_healthy(pod, {}, self._world.now)

    def pods(self, item: KubeObject, node: str | None = None) -> list[Pod]:
        """Return a workload's pods; `node` limits a DaemonSet's to those on or for that node."""
        keys = self._owned.get(((item.kind, item.key), node), ())
        pods = (self._world.pod(key) for key in keys)
        return [pod for pod in pods if pod is not None and is_controller(item, pod)]

    def orphans(self, key: WorkloadKey) -> list[Pod]:
        """Return the pods of a deleted workload; those of an unknown one stay."""
        item = self._deleted.get(key)
        if item is not None:
            return self.pods(item)
        if self._owned.get((key, None)):
            kind, name = key
            fate = "stay, but are not replaced" if kind == "DaemonSet" else "are replaced by copies"
            self._world.record.note(f"{kind} {name} is not in the input: its pods {fate}")
        return []

    def next_name(self, item: KubeObject, index: str = "") -> str:
        """Return an unused pod name: the workload's and a counter, or a Job's `index` and then any retry."""
        key = (item.kind, f"{item.key}/{index}" if index else item.key)
        while True:
            number = self._next_number[key]
            name = f"{item.name}-{index}-{number}" if index and number else f"{item.name}-{index or number}"
            self._next_number[key] += 1
            if self._world.pod(f"{item.namespace}/{name}") is None:
                return name

    def create(self, item: KubeObject, template: PodTemplateSpec, name: str) -> bool:
        """Submit a pod; return whether admission accepts it."""
        world = self._world
        pod = self._template_pod(item, template, name)
        meta = owned_by(item, name, template.metadata.labels)
        meta = meta.model_copy(update={"annotations": template.metadata.annotations})
        pod, claims = with_volume_claims(pod.model_copy(update={"metadata": meta}), item)
        claims = [claim for claim in claims if world.objects.get(PersistentVolumeClaim, claim.key) is None]
        reason = self._rejection_reason(pod, item)
        if reason is not None:
            world.record.note(f"{item.kind} {item.key} cannot create a pod: {reason}")
            return False
        # A StatefulSet's claims have no owner, and are stored before the pod. The claims of ephemeral volumes
        # are owned by the pod, so they are built again once storing it has given it a uid.
        self._store_claims([claim for claim in claims if claim.metadata.controller is None])
        world.put(pod)
        self._store_claims(list(ephemeral_claims(world.pod(pod.key) or pod)))
        return True

    def _store_claims(self, claims: list[PersistentVolumeClaim]) -> None:
        """Store new claims, each bound at once unless it has to wait for its pod or for a volume."""
        if not claims:
            return
        world = self._world
        storage = replace(
            world.scenario.snapshot,
            storage_classes=tuple(world.objects.all(StorageClass)),
            persistent_volumes=tuple(world.objects.all(PersistentVolume)),
        )
        volumes = NewVolumes(storage)
        for claim in claims:
            for item in reversed(volumes.bind(claim) or (claim,)):
                world.put(item)

    def _template_pod(self, item: KubeObject, template: PodTemplateSpec, name: str) -> Pod:
        """Return the first pod made from a template, with the defaults that admission adds.

        All pods of the template share its spec object, so their equivalence is cheap to detect.
        """
        factory, key = self._world.factory, (item.kind, item.key)
        spec, last_factory, pod = self._template_pods.get(key, (None, None, None))
        if pod is None or spec is not template.spec or last_factory is not factory:
            pod = factory.with_admission_changes(from_template(item, template, name))
            self._template_pods[key] = template.spec, factory, pod
        return pod

    def _rejection_reason(self, pod: Pod, owner: KubeObject) -> str | None:
        """Return why admission rejects a pod, or None if it accepts it."""
        world = self._world
        quotas = tuple(
            quota for quota in world.objects.all(ResourceQuota) if quota.namespace == pod.namespace
        )
        factory = world.factory
        new_objects: list[KubeObject] = [pod]
        if quotas:
            current = snapshot_of_store(world.objects, world.scenario.snapshot, world.now)
            factory = self._factory_with_current_usage(current, quotas)
            # A quota can select pods by priority, and counts their claims too, so add both.
            with_priority = admit(pod, PriorityClasses(current.priority_classes))
            new_objects = factory.with_claims(with_priority, owner)
        n_admissible, reason = factory.admissible_copies(new_objects)
        return reason if n_admissible == 0 else None

    def _factory_with_current_usage(self, current: Snapshot, quotas: tuple[ResourceQuota, ...]) -> PodFactory:
        """Return a factory whose `quotas` are charged with the objects that exist now."""
        factory = PodFactory(current)
        # The claim controller may not have created the claims of pending pods yet, but they must count.
        for pod in current.pods:
            if not pod.spec.node_name:
                pod_and_claims = factory.with_claims(pod)
                factory.store(pod_and_claims)
        # A quota's status describes the start: subtract the objects of that time, and add the current ones.
        start = self._world.scenario.snapshot
        factory.quotas = Quotas(replace(start, resource_quotas=quotas))
        factory.quotas.charge(objects_of(start), sign=-1)
        current_with_claims = factory.result()
        factory.quotas.charge(objects_of(current_with_claims), sign=1)
        return factory


def template_of(pod: Pod) -> PodTemplateSpec:
    """Return the template of a pod's copies."""
    return PodTemplateSpec(metadata=pod.metadata, spec=with_spec(pod, node_name=None).spec)
