"""Describe the assumptions behind a planner's verdict, for its report.

Each `of_…` function yields sentences for one kind of question. Most assumptions name the objects that they
concern, and are omitted if the input has no such object.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..models.inputs.step_costs import ADD_NODE, PRIORITY, REQUEST
from ..models.kubernetes.budgets import is_healthy
from ..models.lifecycle.daemons import is_daemon
from ..models.lifecycle.owners import Owners, is_active, once_per_workload, owner_key
from ..models.lifecycle.pod_factory import PodFactory
from ..models.lifecycle.revisions import could_come_from
from ..models.lifecycle.unreplaced import unready_predecessors
from ..models.notes import assumption_about
from ..models.plan_model import VerdictCondition

if TYPE_CHECKING:
    from collections.abc import Container, Hashable, Iterable, Iterator, Sequence

    from ..models.inputs.changes import ChangedCluster
    from ..models.inputs.purchases import Catalogue
    from ..models.kubernetes.pod import Pod
    from ..models.plan import Plan
    from ..models.results.suggest import Suggestions
    from ..models.snapshot import Snapshot


def workloads_of(pods: Iterable[Pod]) -> Iterator[str]:
    """Name each pod's controller, or the pod if it has none."""
    return (" ".join(owner_key(pod)).strip() or pod.key for pod in pods)


def _fallback_criteria(pod: Pod) -> set[str]:
    """Return the `fallbackCriteria` of the pod's topology spread constraints."""
    return {name for item in pod.spec.topology_spread_constraints for name in item.fallback_criteria}


def _replica_traits(pod: Pod) -> Hashable:
    owner, spec = pod.metadata.controller, pod.spec
    if owner is None or owner.kind not in ("ReplicaSet", "Job"):
        return id(pod)
    return pod.metadata.replica_key, spec.runtime_class_name, id(spec.topology_spread_constraints)


def of_new_pods(snapshot: Snapshot, pods: Sequence[Pod], *, fall_back: bool = True) -> Iterator[str]:
    """Yield the assumptions about pods that are created or replaced.

    `fall_back` says whether the planner lets spread constraints with `fallbackCriteria` become soft.
    """
    owners, owner_of = Owners(snapshot), once_per_workload(owner_key)
    running_owners = {owner_of(pod) for pod in snapshot.pods if pod.spec.node_name} - {("", "")}
    # One pod stands for its replicas. Those of a StatefulSet may differ by their ordinals.
    pods = list({_replica_traits(pod): pod for pod in pods}.values())
    runtimes = {None, "", *(item.name for item in snapshot.runtime_classes)}
    with_running_peer = [pod for pod in pods if owner_key(pod) in running_owners]
    without_running_peer = [pod for pod in pods if owner_key(pod) not in running_owners]
    fallback = (
        "a pod that fits nowhere falls back (NodeProvisioningFailed needs nodeProvisioningTimeout)"
        if fall_back
        else "no move relies on fallbackCriteria"
    )
    template_of = PodFactory(snapshot).template
    pods_by_assumption = {
        "new pods equal the old ones, as the input lacks their controller": (
            pod for pod in with_running_peer if not template_of(pod) and not owners.is_below_partition(pod)
        ),
        "new pods below the partition equal the old ones": filter(
            owners.is_below_partition, with_running_peer
        ),
        "new pods get the current template plus earlier admission changes": filter(
            template_of, with_running_peer
        ),
        "no admission webhook changes or rejects the new pods": without_running_peer,
        "the runtime has no overhead or node selector, as the input lacks its class": (
            pod for pod in without_running_peer if pod.spec.runtime_class_name not in runtimes
        ),
        fallback: filter(_fallback_criteria, pods),
    }
    for text, subjects in pods_by_assumption.items():
        yield from assumption_about(text, workloads_of(subjects))


def template_conditions(
    snapshot: Snapshot, keys: Container[str] | None = None
) -> tuple[VerdictCondition, ...]:
    """Return a condition if the replacements of these pods, by default the bound ones, are a guess.

    A Deployment stands in for a missing ReplicaSet. If none of its pods matches its template, they may be of
    an earlier revision, or have been changed by a webhook or a resize. Only the ReplicaSet shows which.
    """
    factory = PodFactory(snapshot)
    lacks_replica_set = once_per_workload(factory.owners.lacks_replica_set)
    guessed = tuple(
        pod.key
        for pod in snapshot.pods
        if (pod.spec.node_name if keys is None else pod.key in keys)
        and lacks_replica_set(pod)
        and is_active(pod)
        and (template := factory.template(pod))
        and not could_come_from(pod, template)
    )
    cause = (
        "a missing ReplicaSet may have an older template than its Deployment; add replicasets to the input"
    )
    return (VerdictCondition(cause=cause, pods=guessed),) if guessed else ()


def of_new_nodes(snapshot: Snapshot) -> Iterator[str]:
    """Yield the assumptions about nodes that are added."""
    yield "new nodes become ready with their template's allocatable resources and lose their startup taints"
    running = {owner_key(pod)[1] for pod in snapshot.pods if is_daemon(pod) and pod.spec.node_name}
    daemon_sets = {item.key for item in snapshot.daemon_sets}
    yield from assumption_about(
        "DaemonSets without a running pod have their template's size", sorted(daemon_sets - running)
    )
    yield from assumption_about(
        "DaemonSets that the input lacks run on a new node only if they run on all similar nodes",
        sorted(running - daemon_sets),
    )
    if not daemon_sets | running:
        yield "new nodes run no DaemonSet, as the input has none"


def purchase_assumptions(snapshot: Snapshot, catalogue: Catalogue, owned: Container[str]) -> Iterator[str]:
    """Yield the assumptions of `provision`. `owned` has the nodes that belong to a node group."""
    yield from of_new_nodes(snapshot)
    yield from assumption_about(
        "offers without a stock never sell out", (o.group for o in catalogue.offers if o.stock is None)
    )
    yield from assumption_about(
        "nodes that match no group stay, and count toward no min or max",
        (node.name for node in snapshot.nodes if node.name not in owned),
    )


def of_changes(before: Snapshot, changed: ChangedCluster) -> Iterator[str]:
    """Yield the assumptions of a what-if scenario."""
    created = {*changed.new_pods, *changed.recreated}
    pods = [pod for pod in changed.snapshot.pods if pod.key in created]
    yield from of_new_pods(before, pods)
    owners, added = Owners(changed.snapshot), set(changed.new_pods)
    yield from assumption_about(
        "missing pods are created at once, without waiting for lower ordinals to be ready",
        workloads_of(
            pod
            for pod in pods
            if owners.starts_in_order(pod) and (owner_key(pod) not in changed.rollouts or pod.key in added)
        ),
    )
    yield from assumption_about(
        "in a rollout, a new pod is ready once it is bound, and a deleted pod ends at once",
        map(" ".join, changed.rollouts),
    )
    active = Owners(before).dependents(filter(is_active, before.pods)) if changed.rollouts else {}
    yield from assumption_about(
        "unready pods stay unready until a rollout replaces them",
        (
            pod.key
            for key in changed.rollouts
            for pod in active[key]
            if pod.spec.node_name and not is_healthy(pod, {}, before.now)
        ),
    )
    if changed.new_nodes:
        yield from of_new_nodes(changed.snapshot)
    yield from assumption_about("the Node objects are deleted, and their pods with them", changed.lost_nodes)
    if changed.unreachable:
        yield "every tolerationSeconds has run out, and the node controller does not throttle evictions"
        yield from assumption_about(
            "volumes detach from the unreachable nodes",
            (pod.key for pod in pods if any(v.persistent_volume_claim for v in pod.spec.volumes)),
        )


def ordinal_conditions(changed: ChangedCluster, plan: Plan) -> Iterator[VerdictCondition]:
    """Yield a condition if a scenario's plan places new StatefulSet pods behind one that stays unready."""
    snapshot, placed = changed.snapshot, set(plan.placed())
    if new := placed.intersection(changed.new_pods):
        # New pods are mostly interchangeable, so it does not matter which of them the plan leaves pending.
        waiting = unready_predecessors(snapshot, Owners(snapshot), starting=placed.union(changed.new_pods))
        if pods := sorted(new & waiting.keys()):
            cause = "a StatefulSet creates no further pod while a lower ordinal is not ready"
            yield VerdictCondition(cause=cause, pods=tuple(pods))


def of_fit(snapshot: Snapshot, pod: Pod, *, evict: bool) -> Iterator[str]:
    """Yield the assumptions of `fit`, which counts the copies of a pod that can be placed."""
    yield f"no node is added, and no running pod {'moves' if evict else 'moves or is preempted'}"
    yield from of_new_pods(snapshot, [pod])
    if not any(item.namespace == pod.namespace for item in snapshot.resource_quotas):
        yield f"namespace {pod.namespace} has no ResourceQuota, as the input has none"
    yield from assumption_about(
        "copies on different nodes can share a claim",
        (
            v.persistent_volume_claim.claim_name
            for v in pod.spec.volumes
            if v.persistent_volume_claim and owner_key(pod)[0] != "StatefulSet"
        ),
    )


def of_suggestions(snapshot: Snapshot, answers: Sequence[Suggestions]) -> Iterator[str]:
    """Yield the assumptions of `suggest`, whether or not it found any changes."""
    pending = [answer for answer in answers if answer.answer != "placed"]
    if pending:
        yield "only a step moves pods, and pods go to the planned nodes, which kube-scheduler may not choose"
    if len(pending) > 1:
        yield "each suggestion is applied alone; two of them may need the same capacity"
    steps = [step for answer in pending for suggestion in answer.suggestions for step in suggestion.steps]
    yield from assumption_about(
        "admission accepts the new requests or priority",
        (step.object for step in steps if step.kind in (REQUEST, PRIORITY)),
    )
    if any(step.kind == ADD_NODE for step in steps):
        yield from of_new_nodes(snapshot)
