"""Simulate the workload controllers, by the rules in `models.lifecycle`.

Each workload is reconciled once for all changes at the same instant. So that a run is repeatable, a pod's
name is its owner's name with a counter that is never reused, or with its ordinal or completion index.

A `WorkloadKey` is the pair of a workload's kind and its `namespace/name`.

Sources: kubernetes pkg/controller/{replicaset,deployment,statefulset,daemon,job}.
"""

from collections.abc import Iterable
from functools import partial

from ..models.inputs.scenario import SECOND
from ..models.kubernetes.budgets import is_healthy
from ..models.kubernetes.controllers import (
    OWNER_MODELS,
    DaemonSet,
    Deployment,
    Job,
    PodOwner,
    ReplicaSet,
    StatefulSet,
)
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.node import Node
from ..models.kubernetes.pod import Pod, PodTemplateSpec
from ..models.kubernetes.storage import PersistentVolumeClaim
from ..models.lifecycle.daemon_sets import eligibility
from ..models.lifecycle.daemons import is_daemon, target_node
from ..models.lifecycle.new_claims import ephemeral_claims
from ..models.lifecycle.owners import (
    Owners,
    keeps_revision,
    owned_by,
    owner_key,
    with_metadata,
    with_replicas,
    with_spec,
)
from ..models.lifecycle.revisions import (
    missing_replica_sets,
    newest_replica_set,
    revision_number,
    rolled_back_pods,
    scaled_replica_sets,
    shows_rollout,
    template_below_partition,
)
from ..models.lifecycle.rollouts import (
    RollingWorkload,
    RolloutProgress,
    deployment_sizes,
    new_replica_set,
)
from ..models.lifecycle.scaling import Vacancies, surplus_pods, template_for
from ..models.lifecycle.surplus import ordinals_of, retention_rank
from .agenda import EARLY, NORMAL
from .disruptions import Disruptions
from .jobs import Jobs
from .operators import Operators
from .owned_pods import OwnedPods, WorkloadKey, template_of
from .pod_groups import PodGroups
from .world import World


class Controllers:
    """Reconciles the workloads of `World.owners`; `operators` handles the pods of other controllers.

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
        self._owned_pods = OwnedPods(world)
        self._vacancies = Vacancies(world.owners, world.objects.by_key(Pod), world.gates)
        self.jobs = Jobs(world, pod_groups)
        self.operators = Operators(world, disruptions, self._owned_pods)
        # Dictionaries with None values are ordered sets.
        self._replica_sets: dict[WorkloadKey, dict[str, ReplicaSet]] = {}  # by their Deployment
        self._inferred: set[str] = set()  # the ReplicaSets whose template is known only from their pods
        self._scaled: set[WorkloadKey] = set()  # Deployments whose new count has yet to take effect
        self._dirty: dict[WorkloadKey, None] = {}  # the workloads to reconcile in the next run
        self._dirty_nodes: dict[str, None] = {}  # the nodes on which to reconcile the DaemonSets
        self._rolling: set[WorkloadKey] = set()  # the workloads that may have outdated pods
        self._rejected: dict[WorkloadKey, None] = {}  # the workloads of which admission rejected a pod
        self._last_pods: dict[str, Pod] = {}  # the removed pods of StatefulSets
        world.listeners.add(self._pod_changed, "Pod", owned=True)
        world.listeners.add(self._changed, *OWNER_MODELS)
        # Node changes are ignored until there is a DaemonSet.
        self._node_subscription = world.listeners.add(self._node_changed, "Node", asleep=True)
        world.agenda.after(0, self._restore_revisions, EARLY)

    def _restore_revisions(self) -> None:
        """Continue the input's rollouts, and create the ReplicaSets that it lacks but has the pods of."""
        world = self._world
        for key, pods in world.owners.dependents(
            filter(world.owners.holds_place, world.objects.all(Pod))
        ).items():
            item = world.owners.workloads[key]
            if isinstance(item, Deployment) and world.owners.revision_label(item):
                for replica_set in missing_replica_sets(world.owners, item, pods):
                    world.put(replica_set)
                    self._inferred.add(replica_set.key)
                for pod in (pod for pod in pods if owner_key(pod) == key):  # only in hand-written input
                    newest = self._newest_replica_set(item)
                    world.edit(pod, meta={"owner_references": owned_by(newest, "", {}).owner_references})
            elif isinstance(item, RollingWorkload) and shows_rollout(world.owners, item, pods):
                self._owned_pods.record_outdated(item)
                self._rolling.add(key)

    def _recognise_rollback(self, before: PodTemplateSpec, item: Deployment) -> None:
        """Give an edited Deployment's template to the inferred ReplicaSet that it returns to, if any."""
        sets = {each.key: each for each in self._replica_sets_of(item) if each.key in self._inferred}
        pods = [pod for each in sets.values() for pod in self._owned_pods.pods(each)]
        if kept := rolled_back_pods(Owners(), before, item.spec.template, pods):
            old = sets[owner_key(kept[0])[1]]
            label, revision = self._world.owners.revision_label(item), old.key.removeprefix(f"{item.key}-")
            self._world.change(
                old, with_spec(old, template=new_replica_set(item, label, revision, 0).spec.template)
            )

    # -- work queue ------------------------------------------------------------

    def _changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Queue a changed workload, and its Deployment, for reconciliation."""
        item = new if new is not None else old
        assert item is not None
        if new is None:
            self._owned_pods.deleted(item)
        elif old is None and isinstance(new, Job):
            self.jobs.begin(new)
            self.operators.deletions.index_failures.pop(new.key, None)
        elif isinstance(old, RollingWorkload) and isinstance(new, RollingWorkload):
            self._owned_pods.edited(old, new)
            self._rolling.add((new.kind, new.key))
            if isinstance(old, Deployment) and with_replicas(new, old.spec.replicas) != new:
                self._scaled.add((new.kind, new.key))
            if isinstance(new, Deployment) and old.spec.template != new.spec.template:
                self._world.agenda.after(0, self._recognise_rollback, EARLY, old.spec.template, new)
        if isinstance(item, DaemonSet):
            self._world.listeners.wake(self._node_subscription)
        if isinstance(item, ReplicaSet) and (parent := self._owned_pods.parent(item)) is not None:
            sets = self._replica_sets.setdefault(parent, {})
            if new is None:
                sets.pop(item.key, None)
            else:
                sets[item.key] = item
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
            self._owned_pods.record_change(key, pod, exists=new is not None)
            if not is_daemon(pod) or key not in world.owners.workloads:
                self._enqueue(key)
            elif not (old and new and is_daemon(old)) or pod.is_terminal or key in self._rolling:
                self._enqueue_node(target_node(pod))
        for owner in world.owners.chain(pod):
            if isinstance(owner, RollingWorkload) and owner.spec.min_ready_seconds > 0:
                self._await_availability(owner, old, new)
            if isinstance(owner, Deployment):  # a rollout waits for pods
                self._enqueue((owner.kind, owner.key))
            elif isinstance(owner, Job):
                self.jobs.pod_changed(owner, old, new)
            elif isinstance(owner, StatefulSet) and new is None:
                self._last_pods[pod.key] = pod

    def _await_availability(self, owner: RollingWorkload, old: Pod | None, new: Pod | None) -> None:
        """Start a pod's `minReadySeconds` when it becomes ready, and cancel them if it no longer is."""
        world, available_at = self._world, self._owned_pods.available_at
        if new is None or not is_healthy(new, {}, world.now):
            available_at.pop(old.key if old else "", None)
        elif old is None or not is_healthy(old, {}, world.now):
            seconds = float(owner.spec.min_ready_seconds)
            if old is None:  # a pod of the input
                ready = new.condition("Ready")
                since = ready.last_transition_time if ready else None
                seconds = min(seconds, seconds - (world.now - since).total_seconds()) if since else 0
            if seconds > 0:
                available_at[new.key] = time = world.agenda.clock.now + round(seconds * SECOND)
                world.agenda.at(time, self._become_available, NORMAL, new.key, time)

    def _become_available(self, key: str, time: int) -> None:
        if self._owned_pods.available_at.get(key) != time:
            return
        del self._owned_pods.available_at[key]
        pod = self._world.pod(key)
        for owner in self._world.owners.chain(pod) if pod else ():
            if not isinstance(owner, DaemonSet):
                self._enqueue((owner.kind, owner.key))
            elif pod and (owner.kind, owner.key) in self._rolling:
                self._enqueue_node(target_node(pod))

    def _node_changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        if node := new or old:
            self._enqueue_node(node.name)

    def _enqueue_node(self, name: str) -> None:
        self._dirty_nodes[name] = None
        self._world.agenda.once(self._run)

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
        nodes, self._dirty_nodes = self._dirty_nodes, {}
        for key in dirty:
            item = self._world.owners.workloads.get(key)
            if item is None:
                self._delete_pods(self._owned_pods.orphans(key))
            elif isinstance(item, DaemonSet):
                self._reconcile_nodes(item, self._world.objects.by_key(Node))
            elif isinstance(item, StatefulSet):
                self._reconcile_ordinals(item)
            elif isinstance(item, Job):
                self._reconcile_job(item)
            elif isinstance(item, Deployment) and self._world.owners.revision_label(item):
                self._reconcile_deployment(item)
            elif not (isinstance(item, Deployment) and self._roll_out(item)):
                pods = self._owned_pods.pods(item)
                self._create_pods(item, self._vacancies.of(item, pods))
                self._delete_pods(surplus_pods(item, pods))
        for item in self._world.objects.all(DaemonSet) if nodes else ():
            self._reconcile_nodes(item, nodes)

    # -- pods ------------------------------------------------------------

    def _create_pods(self, item: PodOwner, places: Iterable[str]) -> None:
        """Create a pod for each place. If admission rejects one, stop and retry later."""
        owned = self._owned_pods
        for place in places:
            if isinstance(item, StatefulSet):
                retry = partial(self._enqueue, (item.kind, item.key))
                if self.operators.postpones(f"{item.key}-{place}", retry):
                    continue
                name, template = f"{item.name}-{place}", self._ordinal_template(item, int(place))
            else:
                name, template = owned.next_name(item, place if isinstance(item, Job) else ""), None
                owned.earlier_templates.pop(f"{item.namespace}/{name}", None)
            if not owned.create(item, template_for(item, place, template), name):
                self._world.agenda.once(self._retry, self._world.delays.retry)
                self._rejected[item.kind, item.key] = None
                return

    def _delete_pods(self, pods: Iterable[Pod]) -> None:
        for pod in pods:
            self._disruptions.delete(pod)

    def _roll_out(self, item: RollingWorkload) -> bool:
        """Replace as many outdated pods as a workload's limits allow; return whether it has any."""
        owned, key = self._owned_pods, (item.kind, item.key)
        pods = list(filter(self._world.owners.holds_place, owned.pods(item))) if key in self._rolling else []
        outdated = [pod for pod in pods if owned.is_due(item, pod)]
        if not outdated:
            self._rolling.discard(key)
            return False
        progress = RolloutProgress(
            item,
            outdated,
            (pod for pod in pods if not owned.is_due(item, pod)),
            owned.is_ready,
            self._world.scenario.snapshot.kube_version,
        )
        if key in self._rejected:
            progress.vacant = dict.fromkeys(self._vacancies.of(item, pods, self._world.objects.all(Node)))
        self._delete_pods(progress.to_delete())
        places = progress.to_create()
        if isinstance(item, DaemonSet):  # a node that is no longer eligible only loses its old pod
            eligible = dict.fromkeys(
                self._vacancies.of(item, (), filter(None, map(self._world.node, places)))
            )
            self._delete_pods(progress.outdated[place] for place in places if place not in eligible)
            places = list(eligible)
        self._create_pods(item, places)
        return True

    # -- ways to manage pods ------------------------------------------------------------

    def _reconcile_job(self, job: Job) -> None:
        pods = self._owned_pods.pods(job)
        job = self.jobs.effective(job, pods)
        surplus = surplus_pods(job, pods[::-1])
        self.operators.dismissed.update(pod.key for pod in surplus)  # they use no retries
        self._delete_pods(surplus)
        self._create_pods(job, self._vacancies.of(job, pods))

    def _reconcile_nodes(self, item: DaemonSet, names: Iterable[str]) -> None:
        """Create a DaemonSet's missing pods on some nodes, and delete those that should not be there."""
        for name in names:
            node = self._world.node(name)
            pods = [pod for pod in self._owned_pods.pods(item, name) if not pod.is_terminal]
            if node is None:  # its bound pods are deleted with it
                self._delete_pods(pod for pod in pods if not pod.spec.node_name)
            elif not pods:
                self._create_pods(item, self._vacancies.of(item, pods, [node]))
            elif not eligibility(item, node, self._world.gates).should_keep:
                self._delete_pods(pods)
            else:  # keep one outdated and one up-to-date pod
                for is_due in (True, False):
                    peers = (pod for pod in pods if self._owned_pods.is_due(item, pod) == is_due)
                    self._delete_pods(sorted(peers, key=retention_rank)[1:])
        self._roll_out(item)

    def _reconcile_deployment(self, item: Deployment) -> None:
        """Move a Deployment's replicas from its old ReplicaSets to the one for its current template."""
        in_use = {each.key: each for each in self._replica_sets_of(item) if each.spec.replicas}
        if item.spec.paused or (item.kind, item.key) in self._scaled:
            self._scaled.discard((item.kind, item.key))
            for scaled in scaled_replica_sets(item, in_use.values()):
                self._resize(in_use[scaled.key], scaled.spec.replicas)
        newest = self._newest_replica_set(item)
        if item.spec.paused:  # it rolls nothing out
            if not in_use:
                self._resize(newest, item.spec.replicas)
            return
        old_sets = [each for each in reversed(self._replica_sets_of(item)) if each.key != newest.key]
        old_sets.sort(key=revision_number)  # the oldest shrinks first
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

    def _replica_sets_of(self, item: KubeObject) -> list[ReplicaSet]:
        return list(self._replica_sets.get((item.kind, item.key), {}).values())

    def _newest_replica_set(self, item: Deployment) -> ReplicaSet:
        """Return the ReplicaSet that a Deployment grows, and create it if it is missing."""
        sets = self._replica_sets_of(item)
        newest = newest_replica_set(item, self._world.owners.revision_label(item), sets)
        if not sets:  # the first starts at full size; a later one grows during the rollout
            newest = with_replicas(newest, item.spec.replicas)
        self._world.put(newest)
        return newest

    def _available(self, item: ReplicaSet) -> int:
        """Count a ReplicaSet's ready pods, without surplus ones that are about to be deleted."""
        return min(item.spec.replicas, sum(map(self._owned_pods.is_ready, self._owned_pods.pods(item))))

    def _resize(self, item: ReplicaSet, replicas: int) -> None:
        if item.spec.replicas != replicas:
            self._world.change(item, with_replicas(item, replicas))

    def _reconcile_ordinals(self, item: StatefulSet) -> None:
        """Create missing pods, then delete surplus and outdated ones; with OrderedReady, one at a time."""
        owned, in_order = self._owned_pods, item.spec.pod_management_policy != "Parallel"
        self._delete_pods(pod for pod in owned.pods(item) if pod.is_terminal)  # which frees their names
        for ordinal in ordinals_of(item) if in_order else ():
            pod = self._world.pod(f"{item.key}-{ordinal}")
            if pod is None or not owned.is_ready(pod):
                self._create_pods(item, () if pod else [str(ordinal)])
                return
        self._create_pods(item, self._vacancies.of(item, ()))
        if surplus := surplus_pods(item, owned.pods(item)):
            self._delete_pods(surplus[:1] if in_order else surplus)
        else:
            self._roll_out(item)

    def _ordinal_template(self, item: StatefulSet, ordinal: int) -> PodTemplateSpec:
        """Return the template of a StatefulSet's pod, with the labels that webhooks gave its predecessor."""
        key, template = f"{item.key}-{ordinal}", item.spec.template
        last = self._last_pods.get(key)
        if keeps_revision(item, ordinal):
            if last:
                return template_of(last)
            siblings = (self._world.pod(f"{item.key}-{k}") for k in ordinals_of(item))
            return template_below_partition(self._world.owners, item, filter(None, siblings))
        self._owned_pods.earlier_templates.pop(key, None)
        return (
            with_metadata(template, labels=last.metadata.labels | template.metadata.labels)
            if last
            else template
        )

    # -- calls from other components ------------------------------------------------------------

    def scale(self, kind: str, key: str, replicas: int) -> None:
        """Set a workload's replicas, or a Job's parallelism."""
        item = self._world.owners.workloads.get((kind, key))
        if item is None:
            self._world.record.write("Skipped", what=f"scale {kind} {key}: not found")
            return
        self._world.change(item, with_replicas(item, replicas))

    def delete(self, item: KubeObject) -> None:
        """Delete a workload and the objects it owns."""
        for replica_set in self._replica_sets_of(item):
            self.delete(replica_set)
        self.operators.ended.add((item.kind, item.key))
        self._world.change(item, None)
