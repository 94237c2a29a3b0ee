"""Record the state of the nodes and PDBs on which a plan relies, so that a stale plan can be refused."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from ...models.budget_precondition import BudgetPrecondition
from ...models.node_precondition import NodePrecondition
from .deferred import with_dependants_deferred
from .open_nodes import open_nodes

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.pod import PodSpec
    from ...models.plan import Plan, Step
    from ...models.plan_objects import PlanObjects
    from ...models.snapshot import Snapshot


def with_preconditions(plan: Plan, cluster: Cluster) -> Plan:
    """Add preconditions to a plan, unless it can have no script because its pods have no uids."""
    if plan.objects is None or not all(pod.uid or pod.needs_admission for pod in plan.objects.pods):
        return with_dependants_deferred(plan, cluster.snapshot)
    snapshot = cluster.snapshot
    update = {
        "preconditions": preconditions(snapshot, plan.steps),
        "budget_preconditions": budget_preconditions(snapshot, plan.objects),
        "open_nodes": open_nodes(cluster, plan),
    }
    return with_dependants_deferred(plan, snapshot).model_copy(update=update)


def budget_preconditions(snapshot: Snapshot, objects: PlanObjects) -> tuple[BudgetPrecondition, ...]:
    """Describe the PDBs of the victims that only a deletion can remove."""
    bypassed = {key for pod in objects.pods if pod.needs_deletion for key in pod.budgets}
    return tuple(
        BudgetPrecondition(
            budget=budget.key,
            allowed=budget.status.disruptions_allowed or 0,
            surplus=budget.status.current_healthy - budget.status.desired_healthy,
        )
        for budget in snapshot.pod_disruption_budgets
        if budget.key in bypassed
    )


def preconditions(
    snapshot: Snapshot, steps: Iterable[Step], drained: Collection[str] = (), new: Collection[str] = ()
) -> tuple[NodePrecondition, ...]:
    """Describe the nodes to which the steps bind pods, and the `drained` nodes.

    A drained node that receives no pod is described only by its pods. `new` has the nodes that are yet to be
    bought, whose pods cannot be known.
    """
    bindings = [step for step in steps if step.bind]
    placed, targets = {step.bind for step in bindings}, {step.node for step in bindings}
    keys = {key for pod in snapshot.pods_named(placed) for key in _label_keys(pod.spec)}
    keys.discard("kubernetes.io/hostname")  # unknown for a node that is yet to be bought
    described = targets.union(drained)
    uids = defaultdict(list)
    for pod in snapshot.pods:
        if (name := pod.spec.node_name) in described and (uid := pod.metadata.uid) and not pod.is_terminal:
            uids[name].append(uid)
    return tuple(
        NodePrecondition(
            node=node.name,
            pods=() if node.name in new else tuple(uids[node.name]),
            new=node.name in new,
            cordoned=node.spec.unschedulable,
            taints=tuple(f"{taint.key}={taint.value}:{taint.effect}" for taint in node.spec.taints),
            labels={key: value for key, value in node.metadata.labels.items() if key in keys},
            allocatable={name: float(amount) for name, amount in node.status.allocatable.items() if amount},
        )
        if node.name in targets
        else NodePrecondition(node=node.name, pods=tuple(uids[node.name]), target=False)
        for node in snapshot.nodes
        if node.name in described
    )


def _label_keys(spec: PodSpec) -> Iterator[str]:
    """Yield the node label keys on which a pod's hard constraints depend."""
    yield from spec.node_selector
    yield from (item.topology_key for item in spec.topology_spread_constraints if item.is_hard)
    if (affinity := spec.affinity) is None:
        return
    if affinity.node_affinity and affinity.node_affinity.required:
        for term in affinity.node_affinity.required.node_selector_terms:
            yield from (item.key for item in term.match_expressions)
    for rules in filter(None, (affinity.pod_affinity, affinity.pod_anti_affinity)):
        yield from (item.topology_key for item in rules.required)
