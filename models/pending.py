"""The parts of result documents that explain why pods stay pending."""

from __future__ import annotations

from typing import Literal

from .plan_model import DocumentModel, PlanModel

CauseKind = Literal[
    "held",
    "quota",
    "rejected",
    "nodes",
    "size",
    "capacity",
    "pinned",
    "constraint",
    "gang",
    "terminating",
    "order",
]
"""The kinds of root causes (docs/explain.md)."""


class PendingCause(PlanModel):
    """A root cause, and the pods that it keeps pending."""

    kind: CauseKind
    text: str
    pods: tuple[str, ...]


class PendingSummary(DocumentModel):
    """`kubestow explain` without a pod: why kube-scheduler leaves pods pending.

    kube-scheduler places `scheduled` of the `pending` pods, with `evictions` victims. Each remaining pod is
    listed under one of the `causes`. `complete` is false if a better order, which the search did not find,
    might place more. `interrupted` is true after Ctrl-C.
    """

    instance: str
    pending: int
    scheduled: int
    evictions: int
    causes: tuple[PendingCause, ...]
    complete: bool
    interrupted: bool = False
