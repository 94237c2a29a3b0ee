"""The document of `kubestow drain`: the order in which nodes are emptied, or a proof that there is none."""

from __future__ import annotations

from typing import Literal

from ..moves import Batch, MoveStep
from ..pending import Manager, PendingCause, SuggestedStep
from ..plan import Exposure
from ..plan_model import PlanModel, SparseModel, VerdictCondition
from .execution import MoveAnswer

Verdict = Literal["possible", "impossible", "undecided"]
"""`possible` if replayed steps exist, `impossible` if there is a proof, and otherwise `undecided`."""


class UnmovedPod(PlanModel):
    """An unmovable pod on a drained node; `blocks` is true if it prevents the drain.

    `reason` is the code of the first reason. `words` describes all reasons, and `remedy` how to lift them.
    `options` are the flags among the remedies.
    """

    pod: str
    node: str
    reason: str
    words: str
    blocks: bool
    owner: str = ""
    remedy: str = ""
    options: tuple[str, ...] = ()


class Shortage(PlanModel):
    """A capacity shortfall: pods request more of a resource than their eligible nodes have free.

    Attributes
    ----------
    resource : str
        The resource name. `pods` counts pod slots, which other resources may limit for equivalent pods.
    asked, free : int
        CPU in millicores and memory in bytes (`kubestow.models.kubernetes.requests`).
    nodes : tuple of str
        The nodes eligible for the pods, regardless of current usage.
    """

    resource: str
    asked: int
    free: int
    nodes: tuple[str, ...]


class Remedy(PlanModel):
    """A change to a PodDisruptionBudget or its pods that allows a disruption; `words` describes it.

    The `value` of `selector` is the number of pods to exclude.
    """

    field: Literal[
        "maxUnavailable", "minAvailable", "replicas", "healthy", "unhealthyPodEvictionPolicy", "selector"
    ]
    value: int
    words: str


class BudgetCounts(PlanModel):
    """Of the `expected` pods of a PodDisruptionBudget, so many are `healthy`, and so many must be."""

    expected: int
    healthy: int
    desired: int


class Obstacle(PlanModel):
    """A reason why no drain order exists.

    Attributes
    ----------
    kind : str
        `unmovable`: a pod may not move. `budget`: a PodDisruptionBudget allows no disruption, and moves
        cannot change that. `room`: too many pods fit nowhere else. `order`: all orders were tried.
    pods : tuple of str
    nodes : tuple of str
        The nodes that cannot be emptied, or in a rolling drain cannot be first.
    budget : str or None
        For `room` in a rolling drain: the budget that stops more pods from waiting for their node.
    needed : int
        The number of pods that must be placed elsewhere.
    shortage : Shortage or None
        For `room`: the shortfall, if totals show one; otherwise the search proved the obstacle.
    fit : int or None
        For `room` without a shortfall: the maximum number of the pods that fit.
    remedies : tuple of Remedy
        Single changes that make the budget allow a disruption.
    operator : str
        For `budget`: the kind of an operator's object that may open it during the drain. Such an obstacle
        does not prove that the drain is impossible.
    sync_failure : str
        For `budget`: its SyncFailed condition, if it has one.
    counts : BudgetCounts or None
        For `budget`: the numbers of its status.
    causes : tuple of PendingCause
        For `room`: the pods that fit on no other node even alone, by root cause.
    contention : tuple of PendingCause
        For `room`, if each pod fits alone: the pods that a greedy placement leaves over, by root cause.
    migrates : bool
        For `room`: whether one of the pods is live-migrated, and so cannot wait for its node to return.
    """

    kind: Literal["unmovable", "budget", "room", "order"]
    pods: tuple[str, ...]
    nodes: tuple[str, ...]
    budget: str | None = None
    needed: int = 0
    shortage: Shortage | None = None
    fit: int | None = None
    remedies: tuple[Remedy, ...] = ()
    operator: str = ""
    sync_failure: str = ""
    counts: BudgetCounts | None = None
    causes: tuple[PendingCause, ...] = ()
    contention: tuple[PendingCause, ...] = ()
    migrates: bool = False


class DrainFix(SparseModel):
    """Changes of the cluster or the options after which the whole drain was planned again, and is possible.

    That drain leaves the unmovable pods `staying`, and `waits` pods wait for their node to return. It may
    also work `in_name_order`, and is `conditional` if it has `conditions`. `kubectl` lists shell commands.
    With a `manager`, it is unconfirmed.
    """

    omitted_if_none = ("manager",)

    steps: tuple[SuggestedStep, ...]
    in_name_order: bool
    staying: tuple[str, ...] = ()
    waits: int = 0
    conditional: bool = False
    conditions: tuple[VerdictCondition, ...] = ()
    kubectl: tuple[str, ...] = ()
    manager: Manager | None = None


class Stage(PlanModel):
    """Nodes that are drained together, and the batches in which their pods move."""

    nodes: tuple[str, ...]
    batches: tuple[Batch, ...]


class StrandedPod(PlanModel):
    """A pod that was evicted and whose replacement fits nowhere, with kube-scheduler's message."""

    pod: str
    node: str
    message: str


class RefusedEviction(PlanModel):
    """A pod whose eviction a PodDisruptionBudget blocks permanently."""

    pod: str
    node: str
    budget: str


class DrainBaseline(PlanModel):
    """The baseline: drain nodes in name order, and let kube-scheduler place each replacement.

    Attributes
    ----------
    finished : bool
        Whether all nodes were emptied and every pod that moved runs again.
    emptied : tuple of str
        Nodes that end without movable pods, or were uncordoned again.
    moves : int
        Completed moves; a pod counts each time it moves.
    stranded : tuple of StrandedPod
    refused : tuple of RefusedEviction
    causes : tuple of PendingCause
        The `stranded` pods by root cause.
    blocked : int
        Unmovable pods, which make the drain fail before it starts. The other fields ignore them.
    failed_jobs : tuple of str
        Jobs that lose more pods than they may retry, as a rolling drain can evict a pod several times.
    timed_out : bool
        Whether the time limit ended the simulation.
    """

    finished: bool
    emptied: tuple[str, ...]
    moves: int
    stranded: tuple[StrandedPod, ...]
    refused: tuple[RefusedEviction, ...]
    blocked: int
    causes: tuple[PendingCause, ...] = ()
    failed_jobs: tuple[str, ...] = ()
    timed_out: bool = False


class DrainStats(PlanModel):
    """Run statistics: `verified` if the steps were replayed, `interrupted` after Ctrl-C.

    `timed_out` is true if the time limit ended a search that had neither an order nor a proof.
    """

    wall_seconds: float
    verified: bool
    interrupted: bool = False
    timed_out: bool = False


class Drain(MoveAnswer):
    """The result of `kubestow drain`.

    Attributes
    ----------
    instance : str
    nodes : tuple of str
        The names of the nodes to drain.
    rolling : int or None
        The number drained at a time and then uncordoned; None if all are drained at once and stay cordoned.
    verdict : str
    moves, waits : int
        The number of moves, and of those that wait for a node to be uncordoned.
    stages : tuple of Stage
        Empty unless the drain is possible.
    steps : tuple of MoveStep
        The stages as individual, replayed steps.
    staying : tuple of UnmovedPod
    obstacles : tuple of Obstacle
        Empty unless the drain is impossible, or undecided because it depends on an operator.
    once_open : str or None
        If only budgets block the drain: the verdict if each allowed one disruption.
    unconfirmed : tuple of DrainFix
        The changes that work only if their `manager` accepts them.
    fixes : tuple of DrainFix or None
        None if none was needed, or if the search for them found none in its time.
    down : dict
        Unless the drain is possible, the state of each of its nodes on which evicted pods would never end.
    uncordoned : tuple of str
        Nodes that are cordoned in the input and that a possible rolling drain leaves schedulable.
    skipped : tuple of str
        Selected nodes that a rolling drain leaves alone, because they are cordoned and were not named.
    in_name_order : DrainBaseline
        The baseline for comparison.
    exposure : Exposure
        The workloads that the drain brings onto one node or into one zone.
    """

    instance: str
    nodes: tuple[str, ...]
    rolling: int | None
    verdict: Verdict
    moves: int
    waits: int
    stages: tuple[Stage, ...]
    steps: tuple[MoveStep, ...]
    staying: tuple[UnmovedPod, ...]
    obstacles: tuple[Obstacle, ...]
    once_open: Verdict | None
    uncordoned: tuple[str, ...]
    skipped: tuple[str, ...] = ()
    in_name_order: DrainBaseline
    fixes: tuple[DrainFix, ...] | None = None
    unconfirmed: tuple[DrainFix, ...] = ()

    omitted_if_empty = (*MoveAnswer.omitted_if_empty, "unconfirmed", "skipped")
    down: dict[str, str] = {}
    exposure: Exposure = Exposure()
    assumptions: tuple[str, ...] = ()
    stats: DrainStats
