"""Serialise the plans that support an answer of `explain --why`, so that `kubestow check` can replay them.

The *evidence* of a plan is its steps and its device allocations. The *subject* is the pod or group in
question, whose pods `Snapshot.asked` names.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ....solver.plans.device_allocations import allocation_documents
from ....solver.plans.document import steps_of

if TYPE_CHECKING:
    from ....models.plan import Plan
    from .core import Witness
    from .placeable import Placeability


def evidence_of(plan: Plan) -> dict[str, Any]:
    """Return the data needed to replay a plan."""
    return {
        "steps": [step.model_dump(by_alias=True) for step in plan.steps],
        "allocations": list(plan.allocations),
    }


def placement_fields(answer: Placeability) -> dict[str, Any]:
    """Return the subject's nodes, the victims and the evidence of the plan in `answer`."""
    placed, evicted, evidence = _placement(answer)
    return {"placed": placed, "evicted": evicted, "evidence": evidence}


def witness_fields(witness: Witness) -> dict[str, Any]:
    """Return the plan that places the subject once one rule is removed, or empty fields without a plan.

    The field `others` says whether all other rules still applied, or those outside the core were removed too.
    """
    answer, others = witness.answer, "standing" if witness.only_this_lifted else "lifted"
    if not answer.places:
        return {"others": others, "placed": {}, "evicted": [], "steps": [], "allocations": []}
    placed, evicted, evidence = _placement(answer)
    return {"others": others, "placed": placed, "evicted": evicted, **evidence}


def _placement(answer: Placeability) -> tuple[dict[str, str], list[str], dict[str, Any]]:
    cluster, outcome = answer.cluster, answer.outcome
    placed = {
        cluster.pods[i].key: cluster.node_names[n]
        for i, n in outcome.placed.items()
        if cluster.pods[i].key in cluster.snapshot.asked
    }
    evicted = sorted(cluster.pods[v].key for v in outcome.victims if not cluster.pods[v].terminating)
    evidence = {
        "steps": [step.model_dump(by_alias=True) for step in steps_of(cluster, outcome)],
        "allocations": list(allocation_documents(outcome.allocations)),
    }
    return placed, evicted, evidence
