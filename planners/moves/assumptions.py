"""Describe the assumptions behind the verdict of a drain, rebalance or consolidation, for its report.

Each assumption is a sentence followed by the objects that it concerns, and is omitted if there are none.
One that may fail without any action by the user is also a *condition*, which the headline states.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...framework.rules.eviction_budgets import budgets_covering, possible_gains
from ...framework.rules.protection import protected_nodes
from ...models.ecosystem.rules import is_declared_harmless
from ...models.kubernetes.annotations import SAFE_TO_EVICT
from ...models.kubernetes.budgets import is_healthy
from ...models.kubernetes.label_index import LabelIndex
from ...models.kubernetes.workload_kinds import KindTable
from ...models.lifecycle.eviction import disruptions_allowed
from ...models.lifecycle.operator_budgets import budget_opening_controller
from ...models.lifecycle.owners import Owners, owner_key
from ...models.lifecycle.unreplaced import unready_predecessors
from ...models.notes import assumption_about
from ...models.pending import first_names
from ...models.plan_model import VerdictCondition
from ...outcomes.assumptions import of_new_pods, template_conditions, workloads_of

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Iterator, Mapping, Sequence

    from ...framework.index.cluster import Cluster
    from ...models.results.drain import Obstacle
    from ...models.snapshot import Snapshot
    from ...outcomes.moves.moving import MoveCluster
    from .task import DrainTask

# The reasons for which a pod is unmovable that depend on its template.
_TEMPLATE_REASONS: Final = ("names-node", "not-admitted", "other-scheduler")
_STORAGE: Final = (
    "; Longhorn does not while a volume is attached to the node or has its last healthy replica there, so "
    "detach or replicate it first"
)
_SWITCHOVER: Final = (
    "; CloudNativePG does so only once a replica that streams from the primary has taken over"
)


def move_assumptions(
    snapshot: Snapshot, move_cluster: MoveCluster, *, drain: bool = False, admit: bool = False
) -> Iterator[str]:
    """Yield the assumptions about the movable pods and the cluster around them.

    Parameters
    ----------
    drain : bool
        Whether the moves drain given nodes, as opposed to a rebalance or consolidation.
    admit : bool
        Whether the plan also schedules the pending pods, so that nothing is assumed about them.
    """
    cluster, allowances, owners = move_cluster.cluster, move_cluster.rules.allowances, Owners(snapshot)
    pods = [cluster.pods[i].pod for i in move_cluster.replacement_by_pod]
    if not drain:
        unmovable = (cluster.pods[i].key for i in move_cluster.movable.blocking())
        yield from assumption_about("unmovable pods are not forced out", unmovable)
    blocking_predecessors = _blocking_predecessors(snapshot, move_cluster)
    # Unready pods are assumed to stay so, with one exception. If a PDB counts such a pod as `unhealthy` and
    # requires a healthy one, later evictions may have to wait for its replacement to become ready.
    expected_to_recover = [
        cluster.pods[i].key
        for i in sorted(allowances.unhealthy)
        if cluster.pods[i].key not in blocking_predecessors
        and any(budget.source.status.desired_healthy for budget in budgets_covering(cluster, i))
    ]
    # These are unready pods of workloads, whether or not a PDB covers them.
    unready_replicas = {cluster.pods[i].key for i in allowances.replicas.unready}
    staying_unready = (blocking_predecessors | unready_replicas).difference(expected_to_recover)
    yield from assumption_about(
        "these pods, and any replacements of them, stay unready", sorted(staying_unready)
    )
    if not pods:
        return
    yield "replacements go to the planned nodes, which kube-scheduler may not choose, and preempt no pod"
    if not drain:
        yield "a pod moves at most once, and emptied nodes remain spread domains until the last move"
    # Only a drain lets spread constraints with `fallbackCriteria` become soft.
    yield from of_new_pods(snapshot, pods, fall_back=drain)
    namespaces = {pod.namespace for pod in pods}
    pending = snapshot.pending_pods
    ignored_pending = [] if admit else [pod.key for pod in pending if not pod.status.nominated_node_name]
    names_by_assumption = {
        "the replacements of ready pods become ready, and other pods keep their health": (
            f"PDB {budget.key}"
            for i in move_cluster.replacement_by_pod
            for budget in budgets_covering(cluster, i)
        ),
        "the replacements of these unready pods become ready, as their PDB may wait for that": (
            expected_to_recover
        ),
        "each eviction uses one retry, and no other pod of the Job fails": allowances.jobs,
        "Jobs that the input lacks survive the evictions": workloads_of(
            pod for pod in pods if owner_key(pod)[0] == "Job" and not owners.of(pod)
        ),
        "smaller replacements release quota before larger ones need it, and no other pod takes it": (
            quota.key for quota in snapshot.resource_quotas if quota.namespace in namespaces
        ),
        "nominated pods keep their reservation": (cluster.pods[i].key for i in move_cluster.rules.nominees),
        "pending pods take no capacity meanwhile": ignored_pending,
        f"terminating pods {'are gone first' if drain else 'keep their capacity'}": (
            cluster.pods[i].key for i in cluster.bound if cluster.pods[i].terminating
        ),
    }
    for text, names in names_by_assumption.items():
        yield from assumption_about(text, names)


def scale_down_assumptions(cluster: Cluster, moved: Iterable[str]) -> Iterator[str]:
    """Name the `moved` pods for which Cluster Autoscaler would keep a node that the plan frees.

    Source: autoscaler cluster-autoscaler/simulator/drainability/rules/system.
    """
    infos = (cluster.pods[cluster.pod_index[key]] for key in moved if key.startswith("kube-system/"))
    yield from assumption_about(
        "you make the moves, as Cluster Autoscaler by default keeps the node of a kube-system pod "
        "without a PDB (from 1.33, only in the pod's first hour)",
        (
            info.key
            for info in infos
            if not budgets_covering(cluster, info.index)
            and info.pod.metadata.annotations.get(SAFE_TO_EVICT) != "true"
        ),
    )


def _blocking_predecessors(snapshot: Snapshot, move_cluster: MoveCluster) -> set[str]:
    """Return the unready StatefulSet pods that prevent other pods of their set from moving."""
    blocked = [
        move_cluster.cluster.pods[i].key
        for i, why in move_cluster.movable.unmovable_reasons.items()
        if why == "unready-predecessor"
    ]
    predecessors = unready_predecessors(snapshot, Owners(snapshot)) if blocked else {}
    return {predecessors[key] for key in blocked if key in predecessors}


def drain_assumptions(snapshot: Snapshot, task: DrainTask, *, possible: bool) -> Iterator[str]:
    """Yield the assumptions of a drain's verdict; `possible` is whether an order of moves was found."""
    if not possible:
        yield "no node is added, no eviction is forced, and pods on other nodes stay where they are"
    yield from move_assumptions(snapshot, task.move_cluster, drain=True)
    names, pods = list(map(task.name, task.nodes)), task.move_cluster.cluster.pods
    protected = protected_nodes(snapshot, task.options.moves)
    yield from assumption_about(
        "these nodes may be drained, though not removed", filter(protected.__contains__, names)
    )
    restarted = task.move_cluster.rules.allowances.restarted_with
    elsewhere = [i for i in task.pods if pods[i].initial_node not in task.node_set]
    names_by_assumption = {
        "gang members on other nodes are evicted too": (pods[i].key for i in elsewhere if i not in restarted),
        "these pods on other nodes restart with their group": (
            pods[i].key for i in elsewhere if i in restarted
        ),
    }
    for text, subjects in names_by_assumption.items():
        yield from assumption_about(text, subjects)


def operator_condition(obstacle: Obstacle) -> VerdictCondition:
    """Return the condition for a closed PDB that an operator may open."""
    cause = f"PDB {obstacle.budget} is closed, but the operator of {obstacle.operator} may open it"
    return VerdictCondition(cause=cause, pods=obstacle.pods)


def drain_conditions(
    snapshot: Snapshot, task: DrainTask, obstacles: Sequence[Obstacle]
) -> tuple[VerdictCondition, ...]:
    """Return the PDBs and templates that may change a drain's verdict; none if a proof holds regardless."""
    pods, reasons = task.move_cluster.cluster.pods, task.move_cluster.movable.unmovable_reasons
    kept_by_template = {pods[i].key for i, reason in reasons.items() if reason in _TEMPLATE_REASONS}
    of_moves = template_conditions(snapshot, {pods[i].key for i in task.pods})
    if not obstacles:
        return (*of_moves, *_opening_conditions(snapshot, task), *_sync_conditions(snapshot, task))
    of_unmovable = template_conditions(snapshot, kept_by_template) if kept_by_template else ()
    by_operator = {each.budget: operator_condition(each) for each in obstacles if each.operator}
    extra = _disruptions_once_ready(task)
    unready = _unready_pods(snapshot, extra)

    def conditions(obstacle: Obstacle) -> list[VerdictCondition]:
        if obstacle.budget in by_operator:
            return [by_operator[obstacle.budget]]
        if obstacle.kind == "unmovable":
            return [item for item in of_unmovable if set(obstacle.pods) <= set(item.pods)]
        of_budgets = [
            VerdictCondition(
                cause=f"{first_names(unready.get(key) or ['more pods'])} may become ready, "
                f"so that PDB {key} allows evictions",
                pods=obstacle.pods,
            )
            for key in _budgets_that_may_lift(obstacle, extra)
        ]
        return of_budgets if obstacle.kind == "budget" else [*of_budgets, *of_moves]

    by_proof = [conditions(each) for each in obstacles if each.kind != "room"]
    # The capacity obstacles form one proof: a rolling drain can begin if any one of them is lifted.
    if capacity := [each for each in obstacles if each.kind == "room"]:
        by_proof.append([item for each in capacity for item in conditions(each)])
    return tuple(dict.fromkeys(item for proof in by_proof for item in proof)) if all(by_proof) else ()


def _sync_conditions(snapshot: Snapshot, task: DrainTask) -> Iterator[VerdictCondition]:
    """Yield the PDBs that the disruption controller has not seen, and would close for lack of a scale.

    Finished pods count too. Source: kubernetes pkg/controller/disruption/disruption.go (getExpectedScale).
    """
    cluster = task.move_cluster.cluster
    unscaled = [pod for pod in snapshot.pods if owner_key(pod)[0] in ("Job", "DaemonSet")]
    index = LabelIndex([(pod.namespace, pod.metadata.labels) for pod in unscaled])
    evicted: dict[str, list[str]] = {}
    for i in task.pods:
        for covering in budgets_covering(cluster, i):
            evicted.setdefault(covering.key, []).append(cluster.pods[i].key)
    for budget in snapshot.pod_disruption_budgets:
        spec = budget.spec
        needs_scale = spec.max_unavailable is not None or isinstance(spec.min_available, str)
        if budget.key in evicted and needs_scale and spec.selector and not budget.status.observed_generation:
            pods = [unscaled[k] for k in index.select((budget.namespace,), spec.selector.compiled)]
            if owners := first_names(workloads_of(pods)):
                cause = (
                    f"PDB {budget.key} allows no eviction while it selects pods of {owners} "
                    "(no scale subresource); narrow its selector, or use an integer minAvailable"
                )
                yield VerdictCondition(cause=cause, pods=tuple(evicted[budget.key]))


def _opening_conditions(snapshot: Snapshot, task: DrainTask) -> Iterator[VerdictCondition]:
    """Yield the conditions that operators open their PDBs; the input does not show the state of their data.

    A virtual machine's condition is among the `ControllerDoubts`, because it may have no PDB.
    """
    kinds, drained = KindTable(snapshot.custom_resources), set(map(task.name, task.nodes))
    pods_by_cause: dict[str, list[str]] = {}
    for pod in snapshot.pods:
        if pod.spec.node_name not in drained or pod.is_terminal:
            continue
        row = budget_opening_controller(kinds, pod)
        if row is None or row.migrates or is_declared_harmless(row.kind, snapshot):
            continue
        if any(
            budget.namespace == pod.namespace
            and budget.spec.selector is not None
            and budget.spec.selector.compiled.matches(pod.metadata.labels)
            and (row.stops_with_node or not budget.status.disruptions_allowed)
            for budget in snapshot.pod_disruption_budgets
        ):
            detail = _STORAGE if row.stops_with_node else _SWITCHOVER if row.switches_over else ""
            cause = f"the drain hangs until an operator opens its PDB{detail}"
            pods_by_cause.setdefault(cause, []).append(pod.key)
    yield from (VerdictCondition(cause=cause, pods=tuple(keys)) for cause, keys in pods_by_cause.items())


def _unready_pods(snapshot: Snapshot, keys: Container[str]) -> dict[str, tuple[str, ...]]:
    """Return the pods that may still become ready, for each of some PDBs."""
    return {
        budget.key: tuple(
            pod.key
            for pod in snapshot.pods
            if pod.namespace == budget.namespace
            and selector.matches(pod.metadata.labels)
            and not (pod.is_terminal or pod.is_terminating or is_healthy(pod, {}, snapshot.now))
        )
        for budget in snapshot.pod_disruption_budgets
        if budget.key in keys and (selector := budget.spec.selector) is not None
    }


def _disruptions_once_ready(task: DrainTask) -> dict[str, int]:
    """Return by PDB how many more disruptions it would allow than the proofs assume, with all pods ready."""
    cluster, extra = task.move_cluster.cluster, {}
    gains = possible_gains(cluster, task.pods)
    for budget in (budget for i in task.pods for budget in budgets_covering(cluster, i)):
        source = budget.source
        unready = source.status.expected_pods - source.status.current_healthy
        extra[budget.key] = disruptions_allowed(source, unready) - disruptions_allowed(
            source, gains[budget.index]
        )
    return {key: number for key, number in extra.items() if number > 0}


def _budgets_that_may_lift(obstacle: Obstacle, extra: Mapping[str, int]) -> list[str]:
    """Return the PDBs whose `extra` disruptions would invalidate an obstacle's proof."""
    key, shortage = obstacle.budget, obstacle.shortage
    if key is None:
        return list(extra) if obstacle.kind == "order" else []
    if obstacle.kind == "budget":
        return [key] if any(remedy.field == "healthy" for remedy in obstacle.remedies) else []
    fitting = obstacle.fit or 0
    if shortage is not None:  # a sum of requests shows only that not all pods fit
        fitting = shortage.free if shortage.resource == "pods" else obstacle.needed - 1
    return [key] if obstacle.needed - extra.get(key, 0) <= fitting else []
