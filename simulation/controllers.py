"""Simulate the controllers that keep a number of pods.

Each workload is reconciled once for all changes at the same instant. So that a run is repeatable, a pod's
name is its owner's name with a counter that is never reused, or with its ordinal in a StatefulSet.

A `WorkloadKey` is the pair of a workload's kind and its `namespace/name`.

Sources: kubernetes pkg/controller/{replicaset,deployment,statefulset,job}.
"""

from collections import Counter, defaultdict

from ..models.kubernetes.controllers import Deployment, Job, ReplicaSet, ReplicationController, StatefulSet
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.storage import PersistentVolumeClaim
from ..models.kubernetes.workload_kinds import SCALABLE_KINDS
from ..models.lifecycle.new_claims import ephemeral_claims
from ..models.lifecycle.owners import (
    OWNER_MODELS,
    PodOwner,
    keeps_revision,
    owned_by,
    owner_key,
    with_replicas,
)
from ..models.lifecycle.revisions import equal_templates, up_to_date_pods
from ..models.lifecycle.rollouts import (
    awaited_pods,
    deployment_sizes,
    new_replica_set,
    template_hash,
)
from ..models.lifecycle.surplus import (
    condemned_pods,
    ordinal_labels,
    ordinal_of,
    ordinals_of,
    surplus_pods,
)
from .agenda import EARLY
from .disruptions import Disruptions
from .jobs import Jobs
from .operators import Operators
from .owned_pods import OwnedPods, WorkloadKey, template_of
from .pod_groups import PodGroups
from .world import World


class Controllers:
    """Reconciles the `SCALABLE_KINDS`; `operators` handles the pods of other controllers.

    Parameters
    ----------
    world : World
    disruptions : Disruptions
        Used to delete surplus pods.
    pod_groups : PodGroups
        The groups of Jobs' pods.
    """

    def __init__(self, world: World, disruptions: Disruptions, pod_groups: PodGroups) -> None:
        self._world = world
        self._disruptions = disruptions
        self._owned_pods = OwnedPods(world, SCALABLE_KINDS)
        self.jobs = Jobs(world, disruptions, self._owned_pods, pod_groups)
        self.operators = Operators(world, disruptions, self._owned_pods)
        # Dictionaries with None values are ordered sets.
        self._replica_sets: dict[str, dict[str, None]] = {}  # by the key of their Deployment
        self._dirty: dict[WorkloadKey, None] = {}  # the workloads to reconcile in the next run
        self._rejected: dict[WorkloadKey, None] = {}  # the workloads of which admission rejected a pod
        self._last_pods: dict[str, Pod] = {}  # the removed pods of StatefulSets
        world.listeners.add(self._pod_changed, "Pod", owned=True)
        world.listeners.add(self._changed, *SCALABLE_KINDS)
        world.agenda.after(0, self._restore_replica_sets, EARLY)

    def _restore_replica_sets(self) -> None:
        """Create the ReplicaSets that the input lacks, although it has their Deployments and pods."""
        world = self._world
        pods_by_deployment: dict[str, list[Pod]] = defaultdict(list)
        for pod in world.objects.all(Pod):
            owner = world.owners.of(pod)
            if isinstance(owner, Deployment) and world.owners.holds_place(pod):
                pods_by_deployment[owner.key].append(pod)
        for key, pods in pods_by_deployment.items():
            item = world.objects.by_key(Deployment)[key]
            current = up_to_date_pods(world.owners, item.spec.template, pods)
            sizes = Counter(map(owner_key, pods))
            for name in dict.fromkeys(map(owner_key, (*current, *pods))):  # the first counts as the newest
                revision = name[1].removeprefix(f"{key}-") if name[0] == "ReplicaSet" else "initial"
                replica_set = new_replica_set(item, revision, sizes[name])
                world.put(replica_set)
                references = owned_by(replica_set, "", {}).owner_references
                for pod in (pod for pod in pods if owner_key(pod) == name and name[0] != "ReplicaSet"):
                    world.edit(pod, meta={"owner_references": references})

    # -- work queue ------------------------------------------------------------

    def _changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Queue a changed workload, and its Deployment, for reconciliation."""
        item = new if new is not None else old
        assert item is not None
        if new is None:
            self._owned_pods.deleted(item)
        elif old is None and isinstance(new, Job):
            self.jobs.begin(new)
        elif isinstance(old, StatefulSet) and isinstance(new, StatefulSet):
            self._owned_pods.edited(old, new)
        if isinstance(item, ReplicaSet) and (parent := self._owned_pods.parent(item)) is not None:
            sets = self._replica_sets.setdefault(parent[1], {})
            if new is None:
                sets.pop(item.key, None)
            else:
                sets[item.key] = None
            self._enqueue(parent)
        self._enqueue((item.kind, item.key))

    def _pod_changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Record the change of a pod that has an owner, and queue its workloads."""
        assert isinstance(old, Pod | None)
        assert isinstance(new, Pod | None)
        world, pod = self._world, new or old
        assert pod is not None
        self.operators.pod_changed(old, new)
        for claim in ephemeral_claims(pod) if new is None else ():
            world.change(world.objects.get(PersistentVolumeClaim, claim.key), None)
        if (key := self._owned_pods.parent(pod)) is not None:
            self._owned_pods.record_change(key, old, new)
            self._enqueue(key)
        for owner in world.owners.chain(pod):
            if isinstance(owner, Deployment):  # a rollout waits for pods
                self._enqueue((owner.kind, owner.key))
            elif isinstance(owner, Job):
                self.jobs.pod_changed(owner, old, new)
            elif isinstance(owner, StatefulSet) and new is None:
                self._last_pods[pod.key] = pod

    def _retry_later(self, item: PodOwner) -> None:
        """Reconcile a workload again after admission rejected one of its pods."""
        self._world.agenda.once(self._retry, self._world.delays.retry)
        self._rejected[item.kind, item.key] = None

    def _retry(self) -> None:
        rejected, self._rejected = self._rejected, {}
        for key in rejected:
            self._enqueue(key)

    def _enqueue(self, key: WorkloadKey) -> None:
        self._dirty[key] = None
        self._world.agenda.once(self._run)

    def _run(self) -> None:
        """Reconcile the queued workloads, and delete the pods of those that no longer exist."""
        dirty, self._dirty = self._dirty, {}
        for kind, key in dirty:
            item = self._world.objects.get(OWNER_MODELS[kind], key)
            if item is None:
                for pod in self._owned_pods.orphans((kind, key)):
                    self._disruptions.delete(pod)
            elif isinstance(item, Deployment):
                self._reconcile_deployment(item)
            elif isinstance(item, ReplicaSet | ReplicationController):
                self._reconcile_replica_set(item)
            elif isinstance(item, StatefulSet):
                self._reconcile_stateful_set(item)
            elif isinstance(item, Job) and not self.jobs.reconcile(item):
                self._retry_later(item)

    # -- kinds ------------------------------------------------------------

    def _reconcile_replica_set(self, item: ReplicaSet | ReplicationController) -> None:
        active, template = self._owned_pods.active(item), item.spec.template
        for _ in range(item.spec.replicas - len(active)):
            if template and not self._owned_pods.create(item, template, self._owned_pods.next_name(item)):
                self._retry_later(item)
                return
        for pod in surplus_pods(item, active, item.spec.replicas):
            self._disruptions.delete(pod)

    def _reconcile_deployment(self, item: Deployment) -> None:
        """Move a Deployment's replicas from its old ReplicaSets to the one for its current template."""
        newest, old_sets = self._replica_sets_of(item)
        if item.spec.paused:  # it rolls nothing out, but can be scaled
            in_use = [each for each in (newest, *old_sets) if each.spec.replicas] or [newest]
            if len(in_use) == 1:
                self._resize(in_use[0], item.spec.replicas)
            return
        sizes = [each.spec.replicas for each in old_sets]
        n_old = sum(sizes)
        if item.spec.strategy.type == "Recreate":  # it also waits for terminating pods
            n_old += sum(not pod.is_terminal for each in old_sets for pod in self._owned_pods.pods(each))
        ready = self._available(newest) if n_old else 0
        new_size, old_size = deployment_sizes(item, new=newest.spec.replicas, new_ready=ready, old=n_old)
        self._resize(newest, new_size)
        for floors in (map(self._available, old_sets), [0] * len(sizes)):
            for k, floor in enumerate(floors):
                sizes[k] = max(floor, sizes[k] - (sum(sizes) - old_size))
        for replica_set, size in zip(old_sets, sizes, strict=True):
            self._resize(replica_set, size)

    def _replica_sets_of(self, item: Deployment) -> tuple[ReplicaSet, list[ReplicaSet]]:
        """Return the ReplicaSet of a Deployment's current template, created if missing, and the others."""
        template = item.spec.template
        revision = template_hash(template)
        keys = self._replica_sets.get(item.key, ())
        sets = [stored for key in keys if (stored := self._world.objects.get(ReplicaSet, key)) is not None]
        by_template = (
            replica_set for replica_set in sets if equal_templates(replica_set.spec.template, template)
        )
        by_name = (replica_set for replica_set in sets if replica_set.name == f"{item.name}-{revision}")
        newest = next(by_template, None) or next(by_name, None)
        if newest is None:
            # The first ReplicaSet starts at full size; a later one grows during the rollout.
            newest = new_replica_set(item, revision, 0 if keys else item.spec.replicas)
            self._world.put(newest)
        return newest, [replica_set for replica_set in sets if replica_set is not newest]

    def _available(self, item: ReplicaSet) -> int:
        """Count a ReplicaSet's ready pods, without surplus ones that are about to be deleted."""
        return min(item.spec.replicas, sum(map(self._owned_pods.is_ready, self._owned_pods.pods(item))))

    def _resize(self, item: ReplicaSet, replicas: int) -> None:
        if item.spec.replicas != replicas:
            self._world.change(item, with_replicas(item, replicas))

    def _reconcile_stateful_set(self, item: StatefulSet) -> None:
        """Create missing pods, then delete surplus and outdated ones; with OrderedReady, one at a time."""
        owned, in_order = self._owned_pods, item.spec.pod_management_policy != "Parallel"
        for ordinal in ordinals_of(item):
            pod = self._world.pod(f"{item.key}-{ordinal}")
            if pod is None and not self._create_ordinal(item, ordinal):
                self._retry_later(item)
                return
            if in_order and (pod is None or not owned.is_ready(pod)):
                return
        pods = owned.pods(item)
        surplus = condemned_pods(item, pods)
        for pod in surplus[:1] if in_order else surplus:
            self._disruptions.delete(pod)
        outdated = max((pod for pod in pods if owned.is_due(item, pod)), key=ordinal_of, default=None)
        if outdated and not surplus and all(map(owned.is_ready, awaited_pods(item, outdated, pods))):
            self._disruptions.delete(outdated)

    def _create_ordinal(self, item: StatefulSet, ordinal: int) -> bool:
        """Create a StatefulSet's pod, with the labels that webhooks gave its predecessor."""
        key, template = f"{item.key}-{ordinal}", item.spec.template
        last = self._last_pods.get(key)
        if last and keeps_revision(item, ordinal):
            template = template_of(last)
        else:
            self._owned_pods.earlier_templates.pop(key, None)
        labels = {
            **(last.metadata.labels if last else {}),
            **template.metadata.labels,
            **ordinal_labels(item, ordinal),
        }
        return self._owned_pods.create(item, template, f"{item.name}-{ordinal}", labels)

    # -- calls from other components ------------------------------------------------------------

    def scale(self, kind: str, key: str, replicas: int) -> None:
        """Set a workload's replicas, or a Job's parallelism."""
        item = self._world.objects.get(OWNER_MODELS[kind], key)
        if item is None:
            self._world.record.write("Skipped", what=f"scale {kind} {key}: not found")
            return
        self._world.change(item, with_replicas(item, replicas))

    def delete(self, item: KubeObject) -> None:
        """Delete a workload and the objects it owns."""
        if item.kind == "Deployment":
            for key in list(self._replica_sets.get(item.key, ())):
                replica_set = self._world.objects.get(ReplicaSet, key)
                if replica_set is not None:
                    self.delete(replica_set)
        self.operators.ended.add((item.kind, item.key))
        self._world.change(item, None)
