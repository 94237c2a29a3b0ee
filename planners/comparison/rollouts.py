"""Simulate the rollouts that a what-if scenario starts or resumes; kube-scheduler places the new pods.

A bound pod is ready at once, and a deleted one is gone at once. Rollouts are played one after another.
`_RolloutSimulator` imitates the Deployment, StatefulSet and DaemonSet controllers, with a `_RolloutState` for
each workload. `with_rollouts` then applies the simulated creations and deletions to the snapshot.

Sources: kubernetes pkg/controller/deployment/{rolling,recreate}.go, pkg/controller/daemon/update.go,
pkg/controller/statefulset/stateful_set_control.go.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from itertools import count
from typing import TYPE_CHECKING

from ...framework.build import build_cluster
from ...framework.cycle.cycle import apply, schedule_one
from ...framework.cycle.pdb_tracker import PdbTracker
from ...framework.cycle.runtime import framework_for
from ...framework.state.state import State
from ...models.kubernetes.budgets import is_healthy
from ...models.kubernetes.controllers import DaemonSet, Deployment, ReplicaSet, StatefulSet
from ...models.lifecycle.budget_status import with_recounted_budgets
from ...models.lifecycle.daemon_sets import daemons_on
from ...models.lifecycle.daemons import target_node
from ...models.lifecycle.owners import Owners, active_pods, renamed_pod
from ...models.lifecycle.pod_factory import PodFactory, from_template
from ...models.lifecycle.pod_removal import without_pods
from ...models.lifecycle.rollouts import (
    awaited_pods,
    daemon_set_pace,
    deployment_sizes,
    new_replica_set,
    rolling_workloads,
    template_hash,
    updates_pod,
)
from ...models.lifecycle.surplus import deletion_rank, ordinal_of
from ...models.results.what_if import Rollout

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence

    from ...models.inputs.changes import ChangedCluster
    from ...models.kubernetes.meta import KubeObject
    from ...models.kubernetes.pod import Pod
    from ...models.lifecycle.rollouts import RollingWorkload
    from ...models.snapshot import Snapshot


def with_rollouts(changed: ChangedCluster) -> tuple[ChangedCluster, tuple[Rollout, ...]]:
    """Play the rollouts; return the cluster in which they end or hang, with their new pods pending."""
    snapshot = changed.snapshot
    if not changed.rollouts:
        return changed, ()
    states = [
        _initial_state(changed, item, changed.rollouts[item.kind, item.key])
        for item in rolling_workloads(snapshot)
        if (item.kind, item.key) in changed.rollouts
    ]
    simulator = _RolloutSimulator(snapshot, states)
    results = tuple(map(simulator.play, states))
    return _with_pod_changes(changed, simulator, states), results


def _with_pod_changes(
    changed: ChangedCluster, simulator: _RolloutSimulator, states: Sequence[_RolloutState]
) -> ChangedCluster:
    """Apply the simulated creations and deletions to the snapshot, and add them to the lists of changes."""
    # A deleted pod is *recreated* if its replacement has the same name, as in a StatefulSet. Otherwise it is
    # *removed*, and its replacement is *added*.
    recreated = {key for state in states for key in state.recreated(simulator.created)}
    removed = [key for key in simulator.deleted if key not in recreated]
    added = [
        key for state in states if not state.keeps_names for key in state.new if key in simulator.created
    ]
    factory = PodFactory(simulator.snapshot)
    for key in added:
        factory.quotas.charge(simulator.objects[key])
        factory.store(simulator.objects[key])
    after = without_pods(factory.result(), removed=set(removed), recreated=recreated)
    after = with_recounted_budgets(changed.snapshot, after)
    return replace(_with_reported_pods(changed, added, removed, recreated), snapshot=after)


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
    """The state of one workload's rollout.

    `old` and `current` are its outdated and up-to-date pods. `new` has the keys of the pods that the rollout
    may create, and `replaces` maps such a key to the old pod that it replaces.
    """

    workload: RollingWorkload
    old: list[Pod]
    current: list[Pod]
    new: list[str] = field(default_factory=list)
    replaces: dict[str, Pod] = field(default_factory=dict)

    @property
    def keeps_names(self) -> bool:
        """Whether a replacement has the name of the pod that it replaces."""
        return isinstance(self.workload, StatefulSet)

    def recreated(self, created: Iterable[str]) -> Iterator[str]:
        """Yield the old pods that come back under their own names."""
        return (self.replaces[key].key for key in created if self.keeps_names and key in self.replaces)


def _initial_state(
    changed: ChangedCluster, item: RollingWorkload, up_to_date: Collection[str]
) -> _RolloutState:
    """Split a workload's pods into old and current ones. Only the keys in `up_to_date` can be current."""
    rollout = _RolloutState(item, [], [])
    for pod in active_pods(changed.snapshot, item):
        if pod.key in up_to_date and updates_pod(item, pod):
            rollout.current.append(pod)
        else:
            rollout.old.append(pod)
    return rollout


def _replica_set(owners: Owners, item: Deployment, current: Iterable[Pod]) -> ReplicaSet:
    """Return the ReplicaSet of the up-to-date pods, or a new one."""
    existing = next((owner for pod in current if isinstance(owner := owners.of(pod), ReplicaSet)), None)
    return existing or new_replica_set(item, template_hash(item.spec.template), item.spec.replicas)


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
        self._replica_sets = {
            each.workload.key: _replica_set(owners, each.workload, each.current)
            for each in rollouts
            if isinstance(each.workload, Deployment)
        }
        sets = {each.key: each for each in (*snapshot.replica_sets, *self._replica_sets.values())}
        self.snapshot = replace(snapshot, replica_sets=tuple(sets.values()))
        self._factory = PodFactory(self.snapshot)
        self._used_keys = {pod.key for pod in snapshot.pods}
        self.objects: dict[str, list[KubeObject]] = {}
        for rollout in rollouts:
            self._prepare(rollout)
        self.created: dict[str, None] = {}
        self.deleted: dict[str, None] = {}
        self._cluster = cluster = build_cluster(self._factory.result())
        self._state, self._pdb_tracker = State.initial(cluster), PdbTracker(cluster)
        self._queue = [i for i in cluster.pending if cluster.pods[i].key not in self.objects]
        # Why each unbound pod is not bound, as words that follow its key, such as "is rejected: ...".
        self._failures: dict[str, str] = {}
        self._schedule()

    def _prepare(self, rollout: _RolloutState) -> None:
        """Build the new pods that a workload's rollout will create, and record the old pods they replace."""
        factory, snapshot, item = self._factory, self.snapshot, rollout.workload

        def add(pods: Iterable[Pod], prefix: str, old: Pod | None = None) -> None:
            """Register each pod under the first unused name `prefix-N`, as the replacement of `old`."""
            for pod in pods:
                # A Deployment's pods share one prefix, so skip the numbers that its earlier pods took.
                first_number = len(rollout.new) if old is None else 0
                names = (f"{prefix}-{n}" for n in count(first_number))
                pod = renamed_pod(
                    pod, next(n for n in names if f"{item.namespace}/{n}" not in self._used_keys)
                )
                self._used_keys.add(pod.key)
                self.objects[pod.key] = factory.with_claims(pod, old=old)
                factory.store(self.objects[pod.key])
                rollout.new.append(pod.key)
                if old:
                    rollout.replaces[pod.key] = old

        if isinstance(item, Deployment):
            owner = self._replica_sets[item.key]
            pod = factory.admitted(from_template(owner, owner.spec.template, owner.name))
            add([pod] * (item.spec.replicas - len(rollout.current)), owner.name)
        elif isinstance(item, StatefulSet):
            for old in sorted(rollout.old, key=ordinal_of, reverse=True):
                if updates_pod(item, old):  # not if it is below the partition
                    # Both pods are in the simulated cluster, so the replacement needs a temporary name. The
                    # result has it under the old one.
                    add([factory.replacement(old)], f"{old.name}-new", old)
        else:  # a DaemonSet
            by_node = {target_node(pod): pod for pod in rollout.old}
            updated = set(map(target_node, rollout.current))
            for node in (node for node in snapshot.nodes if node.name not in updated):
                daemons = map(factory.admitted, daemons_on(node, [item], snapshot.feature_gates))
                add(daemons, f"{item.name}-{node.name}", by_node.get(node.name))

    def play(self, rollout: _RolloutState) -> Rollout:
        """Run one rollout until it is complete or hangs."""
        item = rollout.workload
        if isinstance(item, Deployment):
            self._roll_deployment(item, rollout)
        elif isinstance(item, StatefulSet):
            self._roll_stateful_set(item, rollout)
        else:
            self._roll_daemon_set(item, rollout)
        # `stuck` are new pods without a node, and `unready` are pods that were up to date from the start.
        stuck = [key for key in rollout.new if not self._is_bound(key)]
        unready = self._unready(rollout.current)
        unbound_reasons = [
            f"{key} {self._failures.get(key, 'is not ready')}" for key in unready if not self._is_bound(key)
        ]
        stuck_reasons = []
        for key in stuck:
            if key in self._failures:
                reported_key = rollout.replaces[key].key if rollout.keeps_names else key
                stuck_reasons.append(f"{reported_key} {self._failures[key]}")
        unready_reasons = [f"{key} is not ready" for key in unready]
        # The first of these reasons is reported, so the most informative ones come first.
        reasons = [*unbound_reasons, *stuck_reasons, *unready_reasons]
        desired = len(rollout.new) + len(rollout.current)
        updated = desired - len(stuck) - len(unready)
        return Rollout(
            workload=f"{item.kind} {item.key}",
            completes=updated == desired,
            desired=desired,
            updated=updated,
            ready=updated + sum(map(self._is_ready, rollout.old)),
            reason=reasons[0] if reasons else "",
        )

    def _roll_deployment(self, item: Deployment, rollout: _RolloutState) -> None:
        """Roll out a Deployment within its maxSurge and maxUnavailable, or recreate all its pods."""
        old, n_current = sorted(rollout.old, key=deletion_rank), len(rollout.current)
        new: list[str] = []  # the pods that the new ReplicaSet wants so far
        progress = None
        while progress != (progress := (len(old), len(new), len(self.created))):
            ready = sum(map(self._is_ready, rollout.current)) + sum(map(self._is_bound, new))
            n_new, n_old = deployment_sizes(item, new=n_current + len(new), new_ready=ready, old=len(old))
            old.sort(key=self._is_ready)
            for pod in old[: len(old) - n_old]:
                self._delete(pod)
            old, new = old[len(old) - n_old :], rollout.new[: max(n_new - n_current, 0)]
            for key in new:
                if not self._create(key):
                    break
            self._schedule()

    def _roll_stateful_set(self, item: StatefulSet, rollout: _RolloutState) -> None:
        """Replace a StatefulSet's pods from the highest ordinal down, and stop at the first that is stuck."""
        for key in rollout.new:
            if unready := self._unready(
                awaited_pods(item, rollout.replaces[key], rollout.old + rollout.current)
            ):
                self._failures[key] = f"is not updated until {unready[0]} is ready"
                return
            self._delete(rollout.replaces[key])
            self._create(key)
            self._schedule()
            if not self._is_bound(key):
                return

    def _roll_daemon_set(self, item: DaemonSet, rollout: _RolloutState) -> None:
        """Roll out a DaemonSet node by node, until it completes or too many new pods are stuck."""
        max_stuck, surge = daemon_set_pace(item, len(rollout.new) + len(rollout.current))
        replaced = {pod.key for pod in rollout.replaces.values()}
        for pod in (pod for pod in rollout.old if pod.key not in replaced):
            self._delete(pod)
        # The new pods whose node still has a ready old pod.
        serving = {key for key, pod in rollout.replaces.items() if self._is_ready(pod)}
        stuck = len(self._unready(rollout.current))
        # The other nodes come first, and are updated regardless of the limit on stuck pods.
        for key in sorted(rollout.new, key=serving.__contains__):
            if key in serving and stuck >= max_stuck:
                return
            old = rollout.replaces.get(key)
            if old and not surge:
                self._delete(old)
            self._create(key)
            self._schedule()
            if not self._is_bound(key):
                stuck += 1
            elif old and surge:
                self._delete(old)

    def _is_bound(self, key: str) -> bool:
        index = self._cluster.pod_index.get(key)
        return index is not None and bool(self._state.node_of[index] >= 0)

    def _is_ready(self, pod: Pod) -> bool:
        if not self._is_bound(pod.key):
            return False
        was_bound_by_simulation = not pod.spec.node_name  # such a pod is ready at once
        return was_bound_by_simulation or is_healthy(pod, disrupted={}, now=self.snapshot.now)

    def _unready(self, pods: Iterable[Pod]) -> list[str]:
        return [pod.key for pod in pods if pod.key not in self.deleted and not self._is_ready(pod)]

    def _create(self, key: str) -> bool:
        """Submit a pod unless it exists; return whether admission accepts it."""
        if key not in self.created:
            accepted, reason = self._factory.admissible_copies(self.objects[key])
            if not accepted:
                self._failures[key] = f"is rejected: {reason}"
                return False
            self._factory.quotas.charge(self.objects[key])
            self.created[key] = None
            # This reason remains only if the pod is never queued. `_schedule` overwrites it after a failure.
            self._failures[key] = "is gated, or belongs to another scheduler"
            index = self._cluster.pod_index[key]
            if index not in (*self._cluster.gated, *self._cluster.untried):
                self._queue.append(index)
        return True

    def _delete(self, pod: Pod) -> None:
        self.deleted[pod.key] = None
        self._factory.quotas.charge([pod], -1)
        index = self._cluster.pod_index.get(pod.key)
        if index is not None and self._is_bound(pod.key):
            self._state.remove(index)
        elif index in self._queue:
            self._queue.remove(index)

    def _schedule(self) -> None:
        """Try each pending pod once, by priority; a preemptor's victims leave at once."""
        cluster, state = self._cluster, self._state
        failed: dict[int, str] = {}  # by class of equivalent pods, which need not be tried again
        for i in sorted(self._queue, key=lambda i: -cluster.pods[i].priority):
            info = cluster.pods[i]
            if info.cls not in failed:
                cycle = schedule_one(framework_for(cluster, i), state, i, self._pdb_tracker)
                apply(state, cycle, self._pdb_tracker)
                if cycle.victims:
                    for victim in cycle.victims:
                        state.remove(victim)
                    cycle = schedule_one(framework_for(cluster, i), state, i, self._pdb_tracker)
                    apply(state, cycle, self._pdb_tracker)
                if cycle.outcome == "bound":
                    continue
                failed[info.cls] = f"is pending: {cycle.message(cluster.n_nodes)}"
            self._failures[info.key] = failed[info.cls]
        self._queue = [i for i in self._queue if state.node_of[i] < 0]
