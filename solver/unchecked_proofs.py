"""Carry an unchecked proof of an auxiliary round into the answer that relies on it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .failures import report

if TYPE_CHECKING:
    from ..models.plan import Plan

UNCHECKED_ROUND: Final = "a proof behind this answer is unchecked; a longer time limit lets its checks finish"


def has_unchecked_proof(plan: Plan) -> bool:
    """Whether the checks of a proven tier did not finish."""
    return any(tier.checked is False for tier in plan.tiers)


def note_unchecked(*plans: Plan) -> None:
    """Add a note to the answer in progress if a plan has an unchecked proof."""
    if any(map(has_unchecked_proof, plans)):
        report([UNCHECKED_ROUND])
