"""Serialise the plans that support an answer of `explain --why`, so that `kubestow check` can replay them.

The *evidence* of a plan is its steps and its device allocations. The *subject* is the pod or group in
question, whose pods `Snapshot.asked` names. A *core* is a set of rules that together keep it pending. The
*witness* of one of these rules is a plan that places the subject once that rule is removed.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...outcomes.device_allocations import allocation_documents
from ...outcomes.document import steps_of

if TYPE_CHECKING:
    from ...models.plan import Plan
    from .core import Witness
    from .placeable import Placeability


def evidence_of(plan: Plan) -> dict[str, Any]:
    """Return the data needed to replay a plan."""
    return {
        "steps": [step.model_dump(by_alias=True) for step in plan.steps],
        "allocations": list(plan.allocations),
    }


def placement_fields(answer: Placeability) -> dict[str, Any]:
    """Return the subject's nodes, the victims that are not terminating anyway, and the plan's evidence."""
    cluster, outcome = answer.cluster, answer.outcome
    nodes = {cluster.pods[i].key: cluster.node_names[n] for i, n in outcome.placed.items()}
    return {
        "placed": {key: node for key, node in nodes.items() if key in cluster.snapshot.asked},
        "evicted": sorted(cluster.pods[v].key for v in outcome.victims if not cluster.pods[v].terminating),
        "evidence": {
            "steps": [step.model_dump(by_alias=True) for step in steps_of(cluster, outcome)],
            "allocations": list(allocation_documents(outcome.allocations)),
        },
    }


def witness_fields(witness: Witness) -> dict[str, Any]:
    """Return the fields of a witness; they are empty if no plan was found.

    The field `others` is "standing" if only the witness's own rule was removed, and "lifted" if all rules
    outside the core were removed too.
    """
    fields = placement_fields(witness.answer)
    evidence = fields.pop("evidence")
    return {"others": "standing" if witness.only_this_lifted else "lifted", **fields, **evidence}
