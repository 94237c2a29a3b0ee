"""The document of `kubestow rebalance`: the moves of running pods, their gain, and its proof."""

from __future__ import annotations

from typing import Literal

from ..certificate import Certificate, Premises
from ..moves import Move, MoveStep
from ..pending import Fact, PendingCause
from ..plan import Binding, Exposure, Stats, Tier
from ..plan_model import PlanModel, SparseModel
from .execution import MoveAnswer

MoveGoal = Literal["admit", "free-nodes", "cheapest", "spread", "pack", "skew"]
"""The goal of the moves (docs/rebalance.md)."""

GOALS: tuple[MoveGoal, ...] = ("admit", "free-nodes", "cheapest", "spread", "pack", "skew")


class Unmovable(PlanModel):
    """An unmovable pod with the reason and any remedy; DaemonSet, static and terminating pods are omitted."""

    pod: str
    node: str
    reason: str
    remedy: str = ""


class KeptNode(SparseModel):
    """A reason why a node that is not protected stays in use, and any option or change that lifts it."""

    sentence_field = "reason"
    omitted_if_none = ("fact",)

    node: str
    reason: str = ""
    remedy: str = ""
    fact: Fact | None = None


class Protected(PlanModel):
    """A node that is never freed or removed, why, and any option or change that lifts this."""

    node: str
    reason: str
    remedy: str = ""


class Rebalancing(PlanModel):
    """A valid sequence of moves.

    `tiers` lists the goal's tiers, most important first, then the moves; only the optimum has bounds.
    `bindings` are pending pods that are placed. `freed` are nodes left without movable pods. `batches` counts
    the groups of simultaneous evictions. `exposure` omits the workloads that were as exposed before.
    """

    tiers: tuple[Tier, ...]
    moves: tuple[Move, ...]
    bindings: tuple[Binding, ...]
    freed: tuple[str, ...]
    steps: tuple[MoveStep, ...]
    batches: int
    exposure: Exposure = Exposure()

    @property
    def proven(self) -> bool:
        """Whether nothing better exists."""
        return all(tier.proven for tier in self.tiers)


class FrontPoint(PlanModel):
    """A point of the trade-off between moves and gain: the best result within `max_moves`.

    `moves` is the number actually used.
    """

    max_moves: int
    moves: int
    tiers: tuple[Tier, ...]

    @property
    def proven(self) -> bool:
        """Whether no plan with this many moves gains more."""
        return all(tier.proven for tier in self.tiers)


class Rebalance(MoveAnswer):
    """The result of `kubestow rebalance`.

    `heuristic` is the baseline named by `rule`: emptying one node at a time, or kube-scheduler without moves
    for pending pods. `price_unit` is the unit of the tier `price`, or null if nodes have no price.

    For the goals that free nodes, `already_empty` lists those that need no move and `kept` says why others
    stay. For `admit`, `pending_causes` says why pods stay pending. For `skew`, `skew_causes` says why pods
    do not fit in the emptiest domain.
    """

    instance: str
    goal: MoveGoal
    max_moves: int | None
    price_unit: str | None
    movable: int
    unmovable: tuple[Unmovable, ...]
    protected: tuple[Protected, ...] = ()
    already_empty: tuple[str, ...] = ()
    kept: tuple[KeptNode, ...] = ()
    pending_causes: tuple[PendingCause, ...] = ()
    skew_causes: tuple[PendingCause, ...] = ()
    optimal: Rebalancing
    rule: str
    heuristic: Rebalancing
    front: tuple[FrontPoint, ...] | None
    assumptions: tuple[str, ...] = ()
    stats: Stats
    certificates: tuple[Certificate, ...] = ()
    premises: Premises | None = None

    omitted_if_empty = (
        *MoveAnswer.omitted_if_empty,
        "certificates",
        "premises",
        "already_empty",
        "kept",
        "pending_causes",
        "skew_causes",
    )
