"""Select the check for a document written by an earlier command."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from pydantic import ValidationError

from ...models.errors import KubestowError
from ...models.eviction_limits import EvictionLimits
from ...models.plan import Comparison, Limits, Plan
from .answers import Finding, check_answer
from .comparisons import check_comparison
from .move_answers import move_answer
from .moves import check_moves
from .plans import check_plan

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...models.snapshot import Snapshot


_SUPPORTED: Final = (
    "`kubestow solve`, `compare`, `explain --why`, `drain`, `rebalance` or `provision --consolidate`"
)

_UNSUPPORTED: Final = {
    "suggest": {"answers", "othersMayWait"},
    "fit": {"podsPerCopy", "tried"},
    "provision": {"purchase", "heuristics"},
    "what-if": {"before", "scenarios"},
    "explain": {"causes", "message", "queue"},
}
"""The commands whose output cannot be checked, with the fields that identify it."""


def instance_of(document: Mapping[str, Any]) -> str | None:
    """Return the input that a document names, itself or in the plan that it compares; None without one."""
    plan = document.get("optimal")
    inside = plan.get("instance") if isinstance(plan, dict) else None
    name = document.get("instance") or inside
    return name if isinstance(name, str) else None


def check_document(snapshot: Snapshot, document: Mapping[str, Any]) -> list[Finding]:
    """Check the claims in the output of a supported command (`_SUPPORTED`).

    Raises
    ------
    KubestowError
        If the document is of another command, or invalid.
    """
    if "answer" in document:
        return check_answer(_limited_answer(snapshot, document), document)
    for command, fields in _UNSUPPORTED.items():
        if fields <= document.keys():
            raise KubestowError(
                f"output of `kubestow {command}` cannot be checked; `kubestow check` supports {_SUPPORTED}"
            )
    try:
        if answer := move_answer(document):
            return check_moves(snapshot, answer)
        if "optimal" in document:
            comparison = Comparison.model_validate(document)
            return check_comparison(_limited(snapshot, comparison.optimal), comparison)
        plan = Plan.model_validate(document)
        return check_plan(_limited(snapshot, plan), plan)
    except ValidationError as error:
        first_error = error.errors()[0]
        field = ".".join(map(str, first_error["loc"]))
        raise KubestowError(f"not valid output of {_SUPPORTED}: {field}: {first_error['msg']}") from None


def _limited_answer(snapshot: Snapshot, document: Mapping[str, Any]) -> Snapshot:
    """Return the round that an answer is about."""
    if "limits" not in document:
        return snapshot
    try:
        limits = Limits.model_validate(document["limits"])
        return replace(snapshot, limits=EvictionLimits.of_words(limits))
    except ValueError as error:
        raise KubestowError(
            f"not valid output of `kubestow explain --why -o json`: limits: {error}"
        ) from None


def _limited(snapshot: Snapshot, plan: Plan) -> Snapshot:
    """Return the round of a plan, including its eviction limits, which are not part of the input."""
    return replace(snapshot, limits=EvictionLimits.of(plan), weight_by=plan.weight_by)
