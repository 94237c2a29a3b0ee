"""The document of `kubestow fit`: how many copies of a pod or of a gang a cluster takes (docs/provision.md).

The copies are placed twice: by the solver (`optimal`), and by the simulated kube-scheduler (`greedy`).
"""

from __future__ import annotations

from typing import Literal

from ..pending import PendingCause
from ..plan import Eviction, Limits, Stats, Unschedulable
from ..plan_model import DocumentModel, PlanModel, SparseModel


class FitNode(PlanModel):
    """A node and the new pods placed on it."""

    node: str
    pods: int


class Fitting(SparseModel):
    """One scheduler's result for the copies.

    `bound` is an upper bound on the copies, or null if unknown. `proven` is true if `copies` reaches it;
    greedy claims neither. `waiting_scheduled` counts the input's pending pods that are placed. `next`
    explains the first copy that does not fit, or is null if all fit. `checked` is false if the check of the
    proof did not finish.
    """

    omitted_if_none = ("checked",)

    copies: int
    bound: int | None
    proven: bool
    waiting_scheduled: int
    nodes: tuple[FitNode, ...]
    evictions: tuple[Eviction, ...]
    next: Unschedulable | None
    checked: Literal[False] | None = None


class Fit(DocumentModel):
    """How many copies fit.

    `tried` copies were queued. `enough` is true if all requested copies fit. `rejected` is why admission
    refuses the next copy, if that limits the count. `quotas` describes the queue quotas that the next copy
    would exceed, one per flavor, if no flavor has enough. `cause` is the root cause of that copy.
    """

    instance: str
    template: str
    pods_per_copy: int
    waiting: Literal["first", "ignored"]  # whether the input's pending pods take part in the round
    evict: bool  # whether running pods may be preempted
    tried: int
    enough: bool
    rejected: str | None = None
    quotas: tuple[str, ...] = ()
    cause: PendingCause | None = None
    optimal: Fitting
    greedy: Fitting
    limits: Limits | None
    assumptions: tuple[str, ...] = ()
    stats: Stats

    omitted_if_empty = ("cause",)
