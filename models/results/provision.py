"""The document of `kubestow provision`: a purchase, its bound, and the heuristics' purchases.

A *purchase* is a set of new nodes for the pending pods, and an *offer* is a node group in one zone. The
*heuristics* imitate a cluster autoscaler and serve as baselines.
"""

from __future__ import annotations

from typing import Any, Literal

from ..certificate import Certificate, Premises
from ..pending import Fact
from ..plan import Exposure, MethodStats, Plan, Proof, Sense
from ..plan_model import DocumentModel, PlanModel, SparseModel


class BoughtNodes(PlanModel):
    """New nodes of one group in one zone: unit price, names, and the pending pods placed on each."""

    group: str
    zone: str
    count: int
    price: float
    cost: float
    nodes: dict[str, tuple[str, ...]]


class Purchase(PlanModel):
    """The nodes to buy; `scheduled` counts the pending pods that are then placed."""

    bought: tuple[BoughtNodes, ...]
    price: float
    nodes: int
    scheduled: int


class PurchaseTier(SparseModel):
    """One tier of the purchase objective, most important first.

    `bound` holds given the values of the higher tiers, and is null if unknown. Prices are in currency units.
    """

    omitted_if_none = ("proof", "checked")

    name: str
    sense: Sense
    value: float
    bound: float | None
    proven: bool
    proof: Proof | None = None
    checked: Literal[False] | None = None


class Heuristic(PlanModel):
    """The baseline: an autoscaler's scale-up with one expander, and the pods that are then placed."""

    expander: Literal["least-waste", "price"]
    purchase: Purchase


class OfferRefusal(PlanModel):
    """Why one more node of some offers does not help some pending pods.

    If a filter rejects them, `detail` says what the nearest offer lacks, and `remedy` may say what to change.
    """

    pods: tuple[str, ...]
    offers: tuple[str, ...]
    reason: str
    detail: str = ""
    remedy: str = ""


class NodeRepair(PlanModel):
    """Existing nodes that, but for an issue, would take a pod that needs a purchase or stays pending."""

    sentence_field = "text"
    nodes: tuple[str, ...]
    text: str = ""
    remedy: str = ""
    fact: Fact | None = None


class UnsteeredPurchase(PlanModel):
    """A purchase on which kube-scheduler itself places the pods, and its `kubestow what-if` file.

    `exposure` has the workloads that kube-scheduler then leaves on one node or in one zone.
    """

    purchase: Purchase
    changes: dict[str, Any]
    exposure: Exposure = Exposure()


class Provision(DocumentModel):
    """Which nodes to buy.

    `saved` is the saving over the cheapest heuristic that places as many pods, or null if none does.
    `changes` is the purchase as a `kubestow what-if` file. `plan` is the round with the new nodes, `daemons`
    are their DaemonSet pods, and `waiting` lists pods that stay pending.

    `greedyScheduled` counts the pods that kube-scheduler places after the purchase. If it does worse than
    `plan`, then `needsSteering` is true: the pods must be directed to their planned nodes. `unsteered` is
    then the cheapest purchase found that works without this. If there was no time to run kube-scheduler,
    `greedyScheduled` is null and `needsSteering` is true.
    """

    instance: str
    max_price: float | None
    status: Literal["OPTIMAL", "FEASIBLE"]
    purchase: Purchase
    tiers: tuple[PurchaseTier, ...]
    heuristics: tuple[Heuristic, ...]
    saved: float | None
    waiting: tuple[str, ...]
    refusals: tuple[OfferRefusal, ...] = ()
    repairs: tuple[NodeRepair, ...] = ()
    daemons: tuple[str, ...]
    changes: dict[str, Any] | None
    plan: Plan
    greedy_scheduled: int | None = None
    needs_steering: bool = False
    unsteered: UnsteeredPurchase | None = None
    methods: tuple[MethodStats, ...] = ()
    assumptions: tuple[str, ...] = ()
    interrupted: bool = False
    seconds: float
    certificates: tuple[Certificate, ...] = ()
    premises: Premises | None = None

    omitted_if_empty = ("certificates", "premises", "repairs")
