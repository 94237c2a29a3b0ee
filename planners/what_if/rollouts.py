"""Simulate the rollouts that a what-if scenario starts or resumes; kube-scheduler places the new pods.

A bound pod is ready at once, unless its gang is incomplete or an old pod holds its volume on another node,
and a deleted one is gone at once. Rollouts are played one after another.
`RolloutProgress` decides which pods are deleted and created, as in `simulate`. `with_rollouts` then applies
those changes to the snapshot.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from dataclasses import dataclass, field, replace
from itertools import chain, count, islice
from typing import TYPE_CHECKING, Final

from ...framework.build import build_cluster
from ...framework.cycle.cycle import apply, schedule_one
from ...framework.cycle.pdb_tracker import PdbTracker
from ...framework.cycle.runtime import framework_for
from ...framework.rules.groups import Group, group_of
from ...framework.rules.shared_volumes import attached_once
from ...framework.state.state import State
from ...instances.other_schedulers.translate import with_new_pods_translated
from ...models.kubernetes.budgets import is_healthy
from ...models.kubernetes.controllers import DaemonSet, Deployment, ReplicaSet, StatefulSet
from ...models.lifecycle.budget_status import with_recounted_budgets
from ...models.lifecycle.deletions import Deletions
from ...models.lifecycle.owners import Owners, is_active, owner_key, renamed_pod, with_replicas
from ...models.lifecycle.pod_factory import PodFactory, from_template
from ...models.lifecycle.pod_removal import without_pods
from ...models.lifecycle.revisions import missing_replica_sets, newest_replica_set
from ...models.lifecycle.rollouts import (
    RolloutProgress,
    rolling_workloads,
    updates_pod,
)
from ...models.lifecycle.scaling import Vacancies, place_of, template_for
from ...models.results.what_if import Rollout
from ...runtime.checkpoints import checkpoint

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from ...models.inputs.changes import ChangedCluster
    from ...models.kubernetes.meta import KubeObject
    from ...models.kubernetes.pod import Pod
    from ...models.lifecycle.rollouts import RollingWorkload
    from ...models.snapshot import Snapshot

_MAX_ORDERS: Final = 4


def with_rollouts(changed: ChangedCluster) -> tuple[ChangedCluster, tuple[Rollout, ...]]:
    """Play the rollouts; return the cluster in which they end or hang, with their new pods pending."""
    snapshot = changed.snapshot
    if not changed.rollouts:
        return changed, ()
    states = list(_initial_states(changed))
    simulator = _RolloutSimulator(snapshot, states)
    results = _with_remedies(changed, list(map(simulator.play, states)))
    # A deleted pod is *recreated* if its replacement has the same name, as in a StatefulSet. Otherwise it is
    # *removed*, and its replacement is *added*.
    recreated = simulator.created.keys() & simulator.deleted
    removed = [key for key in simulator.deleted if key not in recreated]
    added = [key for key in simulator.created if key not in recreated]
    factory = PodFactory(simulator.snapshot)
    for key in added:
        factory.quotas.charge(simulator.objects[key])
        factory.store(simulator.objects[key])
    after = with_recounted_budgets(snapshot, without_pods(factory.result(), removed, recreated))
    reported = _with_reported_pods(changed, added, removed, recreated)
    return replace(reported, snapshot=with_new_pods_translated(after)), results


def stalled_rollouts(changed: ChangedCluster) -> tuple[Rollout, ...]:
    """Return the rollouts that hang in one of a few orders.

    A ReplicaSet's choice among equally old pods is arbitrary, so a change must not rely on one order.
    """
    sizes = [len(each.old) for each in _initial_states(changed) if isinstance(each.workload, Deployment)]
    n_orders = min(max([1, *sizes]), _MAX_ORDERS) if changed.rollouts else 0
    for k in range(n_orders):
        states = list(_initial_states(changed))
        simulator = _RolloutSimulator(changed.snapshot, states)
        played = (simulator.play(state, first=k * len(state.old) // n_orders) for state in states)
        if stalled := tuple(each for each in played if not each.completes):
            return stalled
    return ()


def _with_remedies(changed: ChangedCluster, results: list[Rollout]) -> tuple[Rollout, ...]:
    """Play hung rollouts again with old pods leaving first; record the limit with which each completes."""
    for max_unavailable in (1, "100%"):
        # Only old pods that still run can make way.
        hung = [
            k
            for k, each in enumerate(results)
            if each.ready > each.updated and not (each.completes or each.remedy)
        ]
        if not hung:
            break
        states = list(_initial_states(changed))
        hung = [k for k in hung if isinstance(states[k].workload, Deployment | DaemonSet)]
        for k in hung:
            states[k].workload = _without_surge(states[k].workload, max_unavailable)
        replayed = list(map(_RolloutSimulator(changed.snapshot, states).play, states)) if hung else []
        for k in hung:
            if replayed[k].completes:
                remedy = f"maxSurge 0 and maxUnavailable {max_unavailable}, so that old pods leave first"
                results[k] = results[k].model_copy(update={"remedy": remedy})
    return tuple(results)


def _without_surge(item: RollingWorkload, max_unavailable: int | str) -> RollingWorkload:
    name = "strategy" if isinstance(item, Deployment) else "update_strategy"
    strategy = getattr(item.spec, name)
    limits = strategy.rolling_update.model_copy(update={"max_surge": 0, "max_unavailable": max_unavailable})
    spec = item.spec.model_copy(update={name: strategy.model_copy(update={"rolling_update": limits})})
    return item.model_copy(update={"spec": spec})


def _with_reported_pods(
    changed: ChangedCluster, added: Sequence[str], removed: Sequence[str], recreated: Collection[str]
) -> ChangedCluster:
    """Merge the pods that the rollouts changed into those that the scenario's earlier changes report."""
    # A pod that an earlier change added and a rollout removed is reported as neither.
    short_lived = set(changed.new_pods).intersection(removed)
    # `changed.recreated` has the former node of each recreated pod.
    node_of = {pod.key: pod.spec.node_name for pod in changed.snapshot.pods}
    former_nodes = dict(changed.recreated)
    former_nodes.update((key, node) for key in sorted(recreated) if (node := node_of[key]))
    for key in removed:
        former_nodes.pop(key, None)
    return replace(
        changed,
        removed=(*changed.removed, *(key for key in removed if key not in short_lived)),
        new_pods=(*(key for key in changed.new_pods if key not in short_lived), *added),
        recreated=former_nodes,
    )


@dataclass
class _RolloutState:
    """A workload's outdated and up-to-date pods, those that a partition holds back, and those to create."""

    workload: RollingWorkload
    old: list[Pod] = field(default_factory=list)
    current: list[Pod] = field(default_factory=list)
    held: list[Pod] = field(default_factory=list)
    new: list[Pod] = field(default_factory=list)


def _initial_states(changed: ChangedCluster) -> Iterator[_RolloutState]:
    owners = Owners(changed.snapshot)
    node_order = {node.name: n for n, node in enumerate(changed.snapshot.nodes)}
    owned = owners.dependents(changed.snapshot.pods)
    for item in rolling_workloads(changed.snapshot):
        if (up_to_date := changed.rollouts.get((item.kind, item.key))) is None:
            continue
        rollout, pods = _RolloutState(item), list(filter(is_active, owned[item.kind, item.key]))
        if isinstance(item, StatefulSet):  # a pod that cannot finish terminating keeps its ordinal, unready
            pods += (pod for pod in owned[item.kind, item.key] if pod.is_terminating)
        for pod in sorted(pods, key=lambda pod: node_order.get(place_of(item, pod), 0)):
            if not updates_pod(item, pod):
                rollout.held.append(pod)
            else:
                (rollout.current if pod.key in up_to_date or pod.is_terminating else rollout.old).append(pod)
        yield rollout


def _owner_of_new_pods(
    owners: Owners, rollout: _RolloutState, owned_sets: Mapping[tuple[str, str], list[ReplicaSet]]
) -> RollingWorkload | ReplicaSet:
    """Return the workload itself, or the ReplicaSet that a Deployment grows."""
    item, label = rollout.workload, owners.revision_label(rollout.workload)
    if not (label and isinstance(item, Deployment)):
        return item
    # An edit of a field that is not read leaves the templates equal, although the pods are outdated.
    outdated = set(map(owner_key, rollout.old))
    sets = [each for each in owned_sets[item.kind, item.key] if (each.kind, each.key) not in outdated]
    sets += missing_replica_sets(owners, item, rollout.current)
    return with_replicas(newest_replica_set(item, label, sets), item.spec.replicas)


class _RolloutSimulator:
    """Simulates rollouts on a cluster that is indexed once, with every pod that they may create.

    Those pods enter the scheduling queue one by one, as their controller would create them.

    Attributes
    ----------
    snapshot : Snapshot
        The input with the new ReplicaSets.
    objects : dict
        For each new pod, the pod and its claims.
    created, deleted : dict
        The keys of the pods that have been created and deleted so far, as ordered sets.
    """

    def __init__(self, snapshot: Snapshot, rollouts: Sequence[_RolloutState]) -> None:
        owners = Owners(snapshot)
        owned_sets = owners.dependents(snapshot.replica_sets)
        new_owners = [_owner_of_new_pods(owners, rollout, owned_sets) for rollout in rollouts]
        sets = {
            each.key: each for each in (*snapshot.replica_sets, *new_owners) if isinstance(each, ReplicaSet)
        }
        self.snapshot = replace(snapshot, replica_sets=tuple(sets.values()))
        self._factory = PodFactory(self.snapshot)
        self._used_keys = {pod.key for pod in snapshot.pods}
        self._real_names = dict(snapshot.real_names)
        self.objects: dict[str, list[KubeObject]] = {}
        for rollout, owner in zip(rollouts, new_owners, strict=True):
            self._prepare(rollout, owner)
        self.created: dict[str, None] = {}
        self.deleted: dict[str, None] = {}
        with_new_pods = replace(self._factory.result(), real_names=self._real_names)
        self._cluster = cluster = build_cluster(with_new_pods_translated(with_new_pods))
        self._state, self._pdb_tracker = State.initial(cluster), PdbTracker(cluster)
        self._deletions = Deletions(owners, snapshot.custom_resources, snapshot.pods)
        # The index of each existing pod, by key.
        self._index = {
            pod.key: cluster.pod_index[pod.key] for pod in snapshot.pods if pod.key in cluster.pod_index
        }
        self._queue = [i for i in cluster.pending if cluster.pods[i].key in self._index]
        self._never_queued = {*cluster.gated, *cluster.untried}
        # By index, why a pod is not bound, as words that follow its key, such as "is rejected: ...".
        self._failures: dict[int | None, str] = {}
        # For each claim that only one node can attach, the pods that hold it when the rollouts begin.
        self._holders: dict[str, list[Pod]] = {key: [] for key in attached_once(snapshot)}
        for pod in filter(is_active, snapshot.pods) if self._holders else ():
            for claim in self._single_node_claims(pod):
                self._holders[claim].append(pod)
        self._awaited: dict[int, list[Pod]] = {}  # by index, the holders that must leave before a pod starts
        self._is_own_group: dict[str, bool] = {}
        self._risks: dict[str, str] = {}  # by key of the holder
        self._schedule()

    def _prepare(self, rollout: _RolloutState, owner: RollingWorkload | ReplicaSet) -> None:
        """Build the new pods that a workload's rollout will create."""
        factory, item = self._factory, rollout.workload
        old = {place: pod for pod in rollout.old if (place := place_of(item, pod))}
        keeps_names = factory.owners.kinds.row_of(item).manages == "ordinals"
        vacancies = Vacancies(factory.owners, (), self.snapshot.feature_gates)
        places = old if keeps_names else vacancies.of(item, rollout.current, self.snapshot.nodes)
        for place, copies in Counter(iter(places)).items():
            prefix = f"{owner.name}-{place}".rstrip("-")
            if keeps_names:
                pod = factory.replacement(old[place])
            else:
                pod = factory.admitted(from_template(owner, template_for(owner, place), prefix))
            # The old pod is indexed too, so one that keeps its name is indexed under a temporary one.
            names = (
                f"{prefix}-{n}" for n in count() if f"{item.namespace}/{prefix}-{n}" not in self._used_keys
            )
            for name in islice(names, copies):
                indexed = renamed_pod(pod, name)
                self._used_keys.add(indexed.key)
                rollout.new.append(pod if keeps_names else indexed)
                self._real_names[indexed.key] = rollout.new[-1].name
                objects = self.objects[rollout.new[-1].key] = factory.with_claims(indexed, old=old.get(place))
                factory.store(objects)

    def play(self, rollout: _RolloutState, first: int = 0) -> Rollout:
        """Run one rollout until it completes or hangs. A Deployment starts at its `first` old pod."""
        item, others = rollout.workload, [*rollout.held, *rollout.current]
        uncreated: dict[str, deque[Pod]] = defaultdict(deque)
        for pod in rollout.new:
            uncreated[place_of(item, pod)].append(pod)
        places = {"", *uncreated, *(place_of(item, pod) for pod in others)}
        old = (pod for pod in rollout.old if place_of(item, pod) in places)
        progress = RolloutProgress(item, old, others, self._is_ready, self.snapshot.kube_version)
        if first and isinstance(item, Deployment):
            order = list(progress.outdated.items())
            progress.outdated = dict(order[first:] + order[:first])
        progress.vacant = {place: None for place in uncreated if place and place not in progress.outdated}
        for pod in rollout.old:
            if progress.outdated.get(progress.place(pod)) is not pod:  # its node is to have no such pod
                self._delete(pod)
        members = {pod.key: pod for pod in (*rollout.old, *others)}
        # A StatefulSet lacks only pods that admission has rejected, and updates none until they exist.
        vacancies = Vacancies(self._factory.owners, self._used_keys, self.snapshot.feature_gates)
        rejected = list(vacancies.of(item, ())) if isinstance(item, StatefulSet) else []
        counts = None
        while not rejected and counts != (
            counts := (len(self.created), len(self.deleted), len(progress.unready))
        ):
            for pod in progress.to_delete():
                self._delete(pod)
                progress.record_deletion(pod)
            for place in progress.to_create():
                if self._create(pod := uncreated[place][0]):
                    members[pod.key] = uncreated[place].popleft()
                    progress.record_creation(pod)
            at_risk = progress.unready | {key: members[key] for key in self._schedule() if key in members}
            progress.unready = {key: pod for key, pod in at_risk.items() if not self._is_ready(pod)}
        desired = len(rollout.new) + len(rollout.current) + len(rejected)
        created = (pod for pod in rollout.new if pod.key in self.created)
        updated = sum(map(self._is_ready, (*rollout.current, *created)))
        reasons = (f"{item.key}-{place} is rejected by admission" for place in rejected)
        risks = (self._risks[pod.key] for pod in rollout.old if pod.key in self._risks)
        return Rollout(
            workload=f"{item.kind} {item.key}",
            completes=updated == desired,
            desired=desired,
            updated=updated,
            ready=updated + sum(map(self._is_ready, (*rollout.held, *progress.outdated.values()))),
            reason=next(chain(reasons, self._reasons(rollout, progress)), ""),
            risk=next(risks, "") if updated == desired else "",
        )

    def _reasons(self, rollout: _RolloutState, progress: RolloutProgress) -> Iterator[str]:
        """Yield the reasons why a rollout hangs, the most informative first."""
        for pod in (*rollout.current, *rollout.new):
            indexed = self.objects.get(pod.key, [pod])[0]
            failure = self._failures.get(self._cluster.pod_index.get(indexed.key))
            if failure and not self._is_ready(pod):
                yield f"{pod.key} {failure}"
        for pod, awaited in zip(progress.outdated.values(), progress.awaited(), strict=False):
            yield f"{pod.key} is not updated until {awaited.key} is ready"
        for pod in (*rollout.current, *rollout.new):
            if pod.key in progress.unready:
                yield f"{pod.key} is not ready"

    def _is_bound(self, key: str) -> bool:
        return key in self._index and bool(self._state.node_of[self._index[key]] >= 0)

    def _is_ready(self, pod: Pod) -> bool:
        if not self._is_bound(pod.key):
            return False
        if any(self._is_bound(holder.key) for holder in self._awaited.get(self._index[pod.key], ())):
            return False
        if pod.spec.node_name:
            return is_healthy(pod, disrupted={}, now=self.snapshot.now)
        # A pod that the simulation has bound is ready at once, unless its gang is still incomplete.
        group = group_of(self._cluster, i := self._index[pod.key])
        if group is None or not self._has_one_workload(group):
            return True
        n_bound = int((self._state.node_of[list(group.members)] >= 0).sum())
        if n_bound < group.quorum:
            self._failures[i] = f"waits for its gang, which needs {group.quorum} pods and has {n_bound}"
        return n_bound >= group.quorum

    def _has_one_workload(self, group: Group) -> bool:
        """Whether one rollout decides a group. Several would have to be played at the same time."""
        if group.key not in self._is_own_group:
            members = (self._cluster.pods[j].pod for j in group.members)
            self._is_own_group[group.key] = len(set(map(self._factory.owners.workload_name, members))) == 1
        return self._is_own_group[group.key]

    def _create(self, pod: Pod) -> bool:
        """Submit a pod; return whether admission accepts it."""
        objects = self.objects[pod.key]
        index = self._cluster.pod_index[objects[0].key]
        accepted, reason = self._factory.admissible_copies(objects)
        if not accepted:
            self._failures[index] = f"is rejected: {reason}"
            return False
        self._factory.quotas.charge(objects)
        self.created[pod.key] = None
        self._index[pod.key] = index
        if index in self._never_queued:
            self._failures[index] = "is gated, or belongs to another scheduler"
        else:
            self._queue.append(index)
        return True

    def _delete(self, pod: Pod) -> None:
        self.deleted[pod.key] = None
        self._factory.quotas.charge([pod], -1)
        index = self._index.get(pod.key)
        if index is not None and self._is_bound(pod.key):
            self._state.remove(index)
        elif index in self._queue:
            self._queue.remove(index)

    def _preempt(self, victims: Collection[int]) -> list[str]:
        """Remove victims, and the pods that go with them; return their keys."""
        pods = [self._cluster.pods[i].pod for i in victims]
        effects = self._deletions.record(pods, preemption=True)
        others = sorted(filter(self._is_bound, effects.restarted | effects.ended))
        for i in dict.fromkeys((*victims, *(self._index[key] for key in others))):
            self._state.remove(i)
        return [*(pod.key for pod in pods), *others]

    def _single_node_claims(self, pod: Pod) -> Iterator[str]:
        sources = filter(None, (volume.persistent_volume_claim for volume in pod.spec.volumes))
        return filter(self._holders.__contains__, (f"{pod.namespace}/{each.claim_name}" for each in sources))

    def _check_attachments(self, i: int) -> None:
        """Record whether pod i, which is just bound, does or may wait for a volume on another node."""
        cluster, state = self._cluster, self._state
        for claim in self._single_node_claims(cluster.pods[i].pod):
            holders = [pod for pod in self._holders[claim] if pod.spec.node_name and self._is_bound(pod.key)]
            # A volume that is in use on several nodes evidently has no such limit.
            if len({pod.spec.node_name for pod in holders}) != 1:
                continue
            holder = holders[0]
            held = f"{holder.key} holds the ReadWriteOnce volume of {claim} on {holder.spec.node_name}"
            before = state.copy()
            before.remove(i)
            feasible = framework_for(cluster, i).filter_all(before, i).feasible
            if state.node_of[self._index[holder.key]] not in feasible:
                self._awaited.setdefault(i, []).extend(holders)
                self._failures[i] = f"cannot start (Multi-Attach error): {held}"
            elif len(feasible) > 1:
                self._risks[holder.key] = (
                    f"{held}, so a new pod on another node cannot start (Multi-Attach error); "
                    "check whether it can use the strategy Recreate"
                )

    def _schedule(self) -> list[str]:
        """Try each pending pod once, by priority; return the pods that preemption removes, at once."""
        preempted = []
        cluster, state = self._cluster, self._state
        failed: dict[int, str] = {}  # by class of equivalent pods, which need not be tried again
        for i in sorted(self._queue, key=lambda i: -cluster.pods[i].priority):
            info = cluster.pods[i]
            if info.cls not in failed:
                checkpoint(16)
                cycle = schedule_one(framework_for(cluster, i), state, i, self._pdb_tracker)
                apply(state, cycle, self._pdb_tracker)
                if cycle.victims:
                    preempted += self._preempt(cycle.victims)
                    cycle = schedule_one(framework_for(cluster, i), state, i, self._pdb_tracker)
                    apply(state, cycle, self._pdb_tracker)
                if cycle.outcome == "bound":
                    self._failures.pop(i, None)
                    self._check_attachments(i)
                    continue
                failed[info.cls] = f"is pending: {cycle.message(cluster.n_nodes)}"
            self._failures[i] = failed[info.cls]
        self._queue = [i for i in self._queue if state.node_of[i] < 0]
        return preempted
