"""Build the plan document from an outcome, with a reason for each unscheduled pod.

Entries are copied from blank ones, which takes a fraction of the time and memory of validating new ones.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, Literal

from ..framework.dra.index import claim_keys
from ..framework.rules.composites import Composite
from ..framework.rules.spread import fallen_back_constraints
from ..framework.state.moves import Bind, Leave, Mark, bound_nodes
from ..framework.state.state import State
from ..models.conditions import conditions_of
from ..models.draft_rules import ranking_conditions
from ..models.kubernetes.base import copy_with
from ..models.kubernetes.upstream_bugs import COUNTER_LEAK
from ..models.other_systems import deciding_systems
from ..models.plan import (
    Binding,
    CompositePlacement,
    Eviction,
    Fallback,
    Nomination,
    Placement,
    Plan,
    Stats,
    Step,
    Unschedulable,
)
from ..runtime.deadline import NEVER, Deadline, peek_clock
from ..runtime.memory import collection_paused
from .apply import apply_move, with_devices
from .bound import Bound, tiers_of
from .default_limits import limits_of
from .device_allocations import allocation_documents
from .measures.group_rules import placements_of
from .measures.replicas import exposure_of
from .measures.skew import domain_counts
from .objective import ObjectiveVector, end_state
from .objects import objects_of
from .queues import conditions as queue_conditions
from .roles import with_roles

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Mapping

    from ..framework.index.cluster import Cluster
    from .outcome import Outcome

NOT_DIAGNOSED: Final = "no time was left to compute kube-scheduler's message; `kubestow explain` gives it"
# However late a run is, diagnosis gets this time, which suffices for all but the largest rounds.
_MIN_DIAGNOSIS_SECONDS: Final = 2.0


@collection_paused()
def build_plan(
    cluster: Cluster,
    outcome: Outcome,
    valuation: ObjectiveVector,
    bounds: Mapping[str, Bound] | None,
    scheduler: Literal["optimal", "greedy", "given"],
    stats: Stats,
    diagnosis_deadline: Deadline = NEVER,
) -> Plan:
    """Build the plan document of an outcome, with names in place of indices.

    Parameters
    ----------
    bounds : mapping or None
        Each tier's bound; None for the greedy baseline, which proves nothing.
    diagnosis_deadline : Deadline
        The unscheduled pods that are left by then get the message `NOT_DIAGNOSED`.
    """
    outcome = with_roles(cluster, outcome, keeps_preemptors=scheduler == "greedy")
    waits_for = outcome.waits_for or {}
    keys, names = [p.key for p in cluster.pods], cluster.node_names
    evictions = _evictions(cluster, outcome, valuation)
    domains = placements_of(cluster, outcome.placed, outcome.victims)
    steps = steps_of(cluster, outcome)
    end = end_state(cluster, outcome)
    violating = {e.pod for e in evictions if e.violates}
    unbound_in_input = (*cluster.pending, *cluster.gated, *cluster.untried)
    names_leak = scheduler == "greedy" and outcome.has_leak_mattered
    conditions = conditions_of(
        cluster.snapshot,
        ((cluster.pods[i].pod, i in outcome.placed) for i in unbound_in_input),
        victims=(cluster.pods[i].pod for i in outcome.victims),
        nodes={keys[i]: names[n] for i, n in outcome.placed.items()},
    )
    if scheduler == "optimal":
        conditions = queue_conditions.with_queue_conditions(
            conditions, cluster, outcome.placed, outcome.victims
        )
    elif outcome.victims:
        preemptors = (cluster.pods[i].pod for i, victims in outcome.nominations.items() if victims)
        conditions += ranking_conditions(cluster.snapshot, preemptors)
    binding, nomination = Binding(pod="", node=""), Nomination(pod="", node="", victims=(), waits_for=None)
    plan = Plan(
        conditions=conditions,
        other_systems=deciding_systems(cluster.snapshot) if scheduler == "greedy" else (),
        instance=cluster.snapshot.name,
        scheduler=scheduler,
        status="FEASIBLE",
        tiers=(),
        steps=steps,
        bindings=tuple(
            copy_with(binding, pod=keys[i], node=names[n])
            for i, n in outcome.placed.items()
            if i not in outcome.nominations
        ),
        nominations=tuple(
            copy_with(
                nomination,
                pod=keys[i],
                node=names[outcome.placed[i]],
                victims=tuple([keys[v] for v in victims]),
                waits_for=tuple([keys[j] for j in waits_for.get(i, ())]) or None,
            )
            for i, victims in outcome.nominations.items()
            if i in outcome.placed
        ),
        immediate_bindings=bool(outcome.victims),
        evictions=evictions,
        placements=tuple(
            Placement(pod_group=d.group.key, key=d.key, domain=d.domain, scheduled=d.scheduled)
            for d in domains
            if not isinstance(d.group, Composite)
        ),
        composite_placements=tuple(
            CompositePlacement(
                composite_pod_group=d.group.key, key=d.key, domain=d.domain, scheduled=d.scheduled
            )
            for d in domains
            if isinstance(d.group, Composite)
        ),
        allocations=allocation_documents(outcome.allocations),
        fallbacks=fallbacks_of(cluster, outcome),
        exposure=exposure_of(cluster, end, outcome.placed),
        # This must come before `_unschedulable`, which adds nominations to the end state.
        objects=objects_of(cluster, steps, outcome.moves, violating, outcome.allocations, end),
        unschedulable=_unschedulable(cluster, outcome, end, diagnosis_deadline),
        limits=limits_of(cluster),
        weight_by=cluster.snapshot.weight_by,
        stats=stats,
        greedy_variant=outcome.variant,
        notes=(COUNTER_LEAK.note(cluster.release.version),) if names_leak else (),
    )
    return plan.model_copy(update=bound_fields(valuation, bounds or {}))


def bound_fields(valuation: ObjectiveVector, bounds: Mapping[str, Bound]) -> dict[str, Any]:
    """Return a plan's tiers, status and certificates that follow from some bounds."""
    tiers = tiers_of(valuation, bounds)
    status = "OPTIMAL" if all(tier.proven for tier in tiers) else "FEASIBLE"
    certificates = tuple(bound.certificate for bound in bounds.values() if bound.certificate)
    return {"tiers": tiers, "status": status, "certificates": certificates}


def _evictions(cluster: Cluster, outcome: Outcome, valuation: ObjectiveVector) -> tuple[Eviction, ...]:
    """List the victims, except those that were already terminating in the input."""
    initial_node, bound_to = State.initial(cluster).node_of, bound_nodes(outcome.moves)
    blank, evictions = Eviction(pod="", node="", preemptor=None, violates=()), []
    for victim, preemptor in outcome.victims.items():
        if cluster.pods[victim].terminating:
            continue
        # Greedy may evict a pod that it has bound earlier in the same round, which has no initial node.
        node = int(initial_node[victim]) if initial_node[victim] >= 0 else bound_to[victim]
        evictions.append(
            copy_with(
                blank,
                pod=cluster.pods[victim].key,
                node=cluster.node_names[node],
                preemptor=None if preemptor is None else cluster.pods[preemptor].key,
                violates=valuation.violates.get(victim, ()),
            )
        )
    return tuple(evictions)


def steps_of(cluster: Cluster, outcome: Outcome) -> tuple[Step, ...]:
    """Return the moves of an outcome as the steps of a plan."""
    binding, marking, leaving = Step(bind="pod", node="node"), Step(mark="pod"), Step(leave="pod")
    pods, steps = cluster.pods, []
    for move in outcome.moves:
        if isinstance(move, Bind):
            steps.append(copy_with(binding, bind=pods[move.pod].key, node=cluster.node_names[move.node]))
        elif isinstance(move, Mark):
            steps.append(copy_with(marking, mark=pods[move.pod].key))
        elif isinstance(move, Leave):
            steps.append(copy_with(leaving, leave=pods[move.pod].key))
        else:
            steps.append(Step(deallocate=claim_keys(cluster)[move.claim]))
    return tuple(steps)


def _unschedulable(
    cluster: Cluster, outcome: Outcome, end: State, deadline: Deadline
) -> tuple[Unschedulable, ...]:
    """Explain each unscheduled pod, diagnosing equivalent pods once. This adds nominations to `end`."""
    nominate_waiting(outcome, end)
    if not (pods := list(unscheduled_pods(cluster, outcome))):
        return ()
    from ..framework.runs.diagnosis import Diagnosis, diagnose

    if deadline < NEVER:
        deadline = max(deadline, Deadline(peek_clock() + _MIN_DIAGNOSIS_SECONDS))
    diagnoses: dict[Hashable, Diagnosis] = {}
    blank, entries = Unschedulable(pod="", message="", blocked_by=()), []
    for i, reason_key in pods:
        if reason_key not in diagnoses:
            is_late = deadline < NEVER and peek_clock() > deadline.at
            diagnoses[reason_key] = Diagnosis(NOT_DIAGNOSED) if is_late else diagnose(cluster, end, i)
        entries.append(
            copy_with(
                blank,
                pod=cluster.pods[i].key,
                message=diagnoses[reason_key].message,
                blocked_by=diagnoses[reason_key].blocked_by,
            )
        )
    return tuple(entries)


def unscheduled_pods(cluster: Cluster, outcome: Outcome) -> Iterator[tuple[int, Hashable]]:
    """Yield each unscheduled pod with a key; pods with equal keys get the same reason.

    The key includes the node, if any, on which the pod is nominated and waits for a terminating pod.
    """
    for i in (*cluster.pending, *cluster.gated, *cluster.untried):
        if i not in outcome.placed:
            info = cluster.pods[i]
            yield i, (info.cls, outcome.waiting.get(i), info.pod.spec.scheduling_gates)


def nominate_waiting(outcome: Outcome, end: State) -> None:
    """Add to an outcome's end state the nominations of the pods that wait for a terminating pod."""
    for i, node in outcome.waiting.items():
        end.nominate(i, node)


def fallbacks_of(cluster: Cluster, outcome: Outcome) -> tuple[Fallback, ...]:
    """Report each spread constraint that fell back (KEP-3990), with the skew when its pod was bound.

    Such a constraint no longer filters nodes. The fallback is `applied` if the constraint would have rejected
    the pod's node: the skew is too large, or is None because the node lacks the topology key.
    """
    pods = [i for i in cluster.pending if fallen_back_constraints(cluster, i)]
    if not pods:
        return ()
    skews = _skews_at_binding(cluster, outcome, set(pods))
    fallbacks = []
    for i in pods:
        is_placed = i in outcome.placed
        for k, constraint in enumerate(fallen_back_constraints(cluster, i)):
            skew = skews[i, k] if is_placed else None
            fallbacks.append(
                Fallback(
                    pod=cluster.pods[i].key,
                    topology_key=constraint.topology_key,
                    criteria=constraint.criteria,
                    applied=is_placed and (skew is None or skew > constraint.max_skew),
                    skew=skew,
                    max_skew=constraint.max_skew,
                )
            )
    return tuple(fallbacks)


def _skews_at_binding(
    cluster: Cluster, outcome: Outcome, pods: set[int]
) -> dict[tuple[int, int], int | None]:
    """Return the skew that each binding of `pods` causes, by pod and index in `fallen_back_constraints`."""
    skews: dict[tuple[int, int], int | None] = {}
    state = State.initial(cluster)
    for move, devices in with_devices(cluster, outcome.moves, outcome.allocations):
        if isinstance(move, Bind) and move.pod in pods:
            for k, constraint in enumerate(fallen_back_constraints(cluster, move.pod)):
                counts = domain_counts(cluster, state, move.pod, constraint)
                skews[move.pod, k] = counts.skew(move.node, 1 if constraint.self_match else 0)
        apply_move(cluster, state, move, devices)
    return skews
