"""Attach notes and conditions to result documents.

A *note* is a warning about the input or the search. A *condition* names something in the input that kubestow
does not model, and the pods whose verdict it could change.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, Any

from ..models import uncreatable
from ..models.conditions import (
    budget_conditions,
    conditions_of,
    deletion_conditions,
    gap_conditions,
    relevant_conditions,
    webhook_conditions,
)
from ..models.errors import InputError
from ..models.extensions import ACTIVE, trust_notes
from ..models.kubernetes import kai_keys
from ..models.kubernetes.gpu_sharing import KAI_MARKS, SHARE_CLAIM
from ..models.lifecycle import controller_doubts, rollouts
from ..models.lifecycle.daemon_doubts import daemons_with_claims, namespaces_over_quota
from ..models.lifecycle.daemons import belongs_to_node, is_daemon
from ..models.lifecycle.owners import is_active, owner_key
from ..models.plan import Plan
from ..models.plan_model import DocumentModel, PlanModel, VerdictCondition, versioned
from ..solver.failures import collected_notes

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping

    from ..models.inputs.changes import ChangedCluster
    from ..models.results.consolidation import Consolidation
    from ..models.results.drain import Drain
    from ..models.results.rebalance import Rebalance
    from ..models.snapshot import Snapshot

_CONTROLLER_REASONS = ("fails-job", "not-replaced", "not-admitted", "restarts-group")


def with_notes_and_conditions[D: DocumentModel](
    document: D, notes: Iterable[str], conditions: Iterable[VerdictCondition] = ()
) -> D:
    """Merge notes and conditions into a document, together with those of every plan in it."""
    plans = [part for part in _parts(document) if isinstance(part, Plan)]
    plan_notes = [note for plan in plans for note in plan.notes]
    plan_conditions = [condition for plan in plans for condition in plan.conditions]
    if not (isinstance(document, Plan) and document.scheduler == "greedy"):
        plan_notes += trust_notes("constraint")
    distinct_notes = tuple(
        dict.fromkeys(map(str, (*notes, *document.notes, *plan_notes, *collected_notes())))
    )
    merged = merged_conditions((*conditions, *document.conditions, *plan_conditions))
    return document.model_copy(
        update={"notes": distinct_notes, "conditions": merged, "extensions": tuple(map(str, ACTIVE))}
    )


def merged_conditions(conditions: Iterable[VerdictCondition]) -> tuple[VerdictCondition, ...]:
    """Return one condition for each cause."""
    pods_by_cause: dict[str, dict[str, None]] = {}  # the inner dictionaries are ordered sets
    for condition in conditions:
        pods_by_cause.setdefault(condition.cause, {}).update(dict.fromkeys(condition.pods))
    return tuple(VerdictCondition(cause=cause, pods=tuple(pods)) for cause, pods in pods_by_cause.items())


def dict_with_notes(
    document: Mapping[str, Any], notes: Iterable[str], conditions: Iterable[VerdictCondition] = ()
) -> dict[str, Any]:
    """Add the input's notes, conditions and the format version to a document that has no model."""
    notes = (*notes, *trust_notes("constraint"))
    parts = {
        "notes": list(dict.fromkeys(map(str, (*notes, *document.get("notes", ()), *collected_notes())))),
        "conditions": [item.model_dump(mode="json") for item in conditions],
        "extensions": list(map(str, ACTIVE)),
    }
    return versioned(document) | {name: part for name, part in parts.items() if part}


def conditions_on(
    snapshot: Snapshot,
    keys: Collection[str] | None = None,
    *,
    placed: bool | None = None,
    victims: Iterable[str] = (),
) -> tuple[VerdictCondition, ...]:
    """Return the conditions on the pods with these keys, by default the pending ones.

    `placed` is the result's verdict on all of them: True if they are placed, False if they stay pending, and
    None if it varies or is unknown. `victims` are the keys of the pods that the result preempts.
    """
    pods = snapshot.pending_pods if keys is None else snapshot.pods_named(keys)
    conditions = conditions_of(snapshot, ((pod, placed) for pod in pods), snapshot.pods_named(victims))
    return relevant_conditions(snapshot, conditions, pods) if placed is False else conditions


def recorded_conditions(file: str, document: Mapping[str, Any]) -> tuple[VerdictCondition, ...]:
    """Return the conditions of a saved result."""
    try:
        return tuple(map(VerdictCondition.model_validate, document.get("conditions", ())))
    except TypeError, ValueError:
        raise InputError(file, "", "conditions", "is invalid; save the result again") from None


def conditions_for_answer(document: DocumentModel, snapshot: Snapshot) -> tuple[VerdictCondition, ...]:
    """Return the conditions on the pods that an answer moves, binds, leaves pending or is about."""
    keys: set[str] = set()
    kept_by_controller: set[str] = set()
    for part in _parts(document):
        if type(part).__name__ in ("UnmovedPod", "Unmovable"):  # pods that the answer leaves where they are
            if vars(part)["reason"] in _CONTROLLER_REASONS:
                kept_by_controller.add(vars(part)["pod"])
            continue
        for field in ("pod", "pods", "waiting", "evicted"):  # the fields in which result models name pods
            value = vars(part).get(field)
            if isinstance(value, tuple):
                keys.update(value)
            elif isinstance(value, str):
                keys.add(value)
    evicted = keys | kept_by_controller
    running = [pod for pod in snapshot.pods_named(evicted) if pod.spec.node_name]
    return (
        *conditions_on(snapshot, keys),
        *deletion_conditions(snapshot, running),
        *webhook_conditions(snapshot, running),
    )


def conditions_for_new_nodes(snapshot: Snapshot, n_nodes: int = 0) -> Iterator[VerdictCondition]:
    """Yield a condition for each DaemonSet whose pods on new nodes take more than their requests.

    That is a queue's quota, a share of a GPU, a claim, or a ResourceQuota without room for `n_nodes` nodes.
    """
    charged = {
        owner_key(pod)[1]
        for pod in snapshot.pods
        if (pod.spec.queueing and pod.spec.queueing.charges)
        or any(claim.name == SHARE_CLAIM for claim in pod.spec.resource_claims)
        if is_daemon(pod)
    }
    marks = (*KAI_MARKS, *([kai_keys.QUEUE] if snapshot.quotas else ()))
    for item in snapshot.daemon_sets:
        metadata = item.spec.template.metadata
        if any(key in metadata.labels or key in metadata.annotations for key in marks):
            charged.add(item.key)
    for key in sorted(charged):
        cause = f"not modelled: the queue quota or GPU share of DaemonSet {key} on new nodes"
        yield VerdictCondition(cause=cause, pods=())
    for key in sorted(daemons_with_claims(snapshot) - charged):
        yield VerdictCondition(cause=f"not modelled: the claims of DaemonSet {key} on new nodes", pods=())
    for namespace in namespaces_over_quota(snapshot, n_nodes):
        cause = f"not modelled: a ResourceQuota in {namespace} may reject DaemonSet pods on new nodes"
        yield VerdictCondition(cause=cause, pods=())


def conditions_for_scenario(snapshot: Snapshot, changed: ChangedCluster) -> Iterator[VerdictCondition]:
    """Yield the conditions on the pods that a what-if scenario deletes, and on its rollouts."""
    keys, nodes = {*changed.recreated, *changed.lost}, {*changed.unreachable, *changed.lost_nodes}
    pods = [pod for pod in snapshot.pods if pod.spec.node_name and is_active(pod)]
    on_failed_nodes = [pod for pod in pods if pod.spec.node_name in nodes and not belongs_to_node(pod)]
    yield from deletion_conditions(snapshot, on_failed_nodes, evicted=False)
    yield from deletion_conditions(
        snapshot, [pod for pod in pods if pod.key in keys and pod.spec.node_name not in nodes]
    )
    after = changed.snapshot
    yield from uncreatable.creation_conditions(after, {*changed.recreated, *changed.new_pods})
    if changed.new_nodes:
        yield from conditions_for_new_nodes(after)
    for item in after.stateful_sets:
        if (item.kind, item.key) in changed.rollouts and rollouts.needs_rollout_gate(
            item, after.kube_version
        ):
            yield VerdictCondition(cause=rollouts.ROLLOUT_GATE, pods=())


def conditions_for_moves(
    answer: Drain | Rebalance | Consolidation, snapshot: Snapshot
) -> tuple[VerdictCondition, ...]:
    """Return the conditions on an answer's pods, and the input's gaps that could change its moves."""
    from ..models.results.drain import Drain
    from ..planners.moves.move_answers import emptied_nodes

    conditions = conditions_for_answer(answer, snapshot)
    if isinstance(answer, Drain):
        if answer.verdict == "impossible":  # it stays so with more pods and PDBs, or if a migration fails
            irrelevant = {
                controller_doubts.MIGRATION_MAY_FAIL,
                *(item.cause for item in gap_conditions(snapshot, "pods")),
            }
            conditions = tuple(item for item in conditions if item.cause not in irrelevant)
            return () if _has_certain_blocker(answer, snapshot, conditions) else conditions
        moved = {move.pod for stage in answer.stages for batch in stage.batches for move in batch.moves}
        conditions += uncreatable.creation_conditions(snapshot, moved)
        return (*conditions, *(gap_conditions(snapshot, "budgets") if answer.moves else ()))
    return (
        *conditions,
        *uncreatable.creation_conditions(snapshot, {move.pod for move in answer.optimal.moves}),
        *(uncreatable.uncreated_pod_conditions(snapshot) if emptied_nodes(answer) else ()),
        *budget_conditions(snapshot),
        *gap_conditions(snapshot, "storage"),  # pods without their volumes cannot move
        *(gap_conditions(snapshot, "budgets") if answer.optimal.moves else ()),
        *(gap_conditions(snapshot, "future-pods") if emptied_nodes(answer) else ()),
    )


def _has_certain_blocker(answer: Drain, snapshot: Snapshot, conditions: Iterable[VerdictCondition]) -> bool:
    """Whether a pod or PDB blocks a drain whatever the conditions say; no node or volume helps then."""
    if answer.conditions:  # the planner doubts every proof
        return False
    about_capacity = {item.cause for item in gap_conditions(snapshot, "nodes", "storage")}
    others = [item for item in conditions if item.cause not in about_capacity]
    doubted = {pod for item in others for pod in item.pods}
    return all(item.pods for item in others) and any(
        each.kind in ("unmovable", "budget") and not each.operator and not doubted.issuperset(each.pods)
        for each in answer.obstacles
    )


def _parts(value: object) -> Iterator[PlanModel]:
    """Yield the models in a document, but neither steps, an execution, nor those inside plans."""
    if isinstance(value, PlanModel):
        yield value
        value = () if isinstance(value, Plan) else tuple(vars(value).values())
    assert isinstance(value, tuple)
    kinds = {kind for kind in set(map(type, value)) if _may_have_parts(kind)}
    for item in value if kinds else ():
        if type(item) in kinds:
            yield from _parts(item)


@cache
def _may_have_parts(kind: type) -> bool:
    """Whether `_parts` reads the values of a type. Testing each of them is too slow for a large answer."""
    return issubclass(kind, tuple) or (issubclass(kind, PlanModel) and not kind.is_instruction)
