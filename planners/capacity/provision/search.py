"""The cheapest purchase: the autoscaler's orders, and then its methods under the scheduler of any round.

The incumbent is always a purchase whose round has been solved and replayed (`ProvisioningProblem.evaluate`).
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final

from ....models import tiers
from ....models.errors import is_interrupt
from ....solver.deadline import Deadline, monotonic
from ....solver.search.params import DEFAULT
from ....solver.search.scheduler import schedule
from ...packing.priced_model import NODES
from ..joint_search import JointModel
from .estimate import EXPANDERS, Estimator
from .master import PRICE
from .methods import AggregateBounds, BestRound, PricedPurchases, PurchaseLocalSearch
from .order import PurchaseLimits
from .sample import sample
from .state import PurchaseState
from .supply import Supply
from .unsteered import UnsteeredSearch

if TYPE_CHECKING:
    from collections.abc import Callable

    from ....models.plan import MethodStats
    from ....solver.search.scheduler import Method
    from .estimate import Expander
    from .supply import Packing
    from .trial import ProvisioningProblem, PurchaseEvaluation

# An autoscaler order may take some seconds, or a share of the remaining time; else no other is compared.
_QUICK_TRIAL: Final = 2.0
_SHARE_OF_TRIAL: Final = 0.25
# The time for a purchase that needs no steering: that of some greedy rounds, within a share of the limit.
_GREEDY_ROUNDS: Final = 12
_SHARE_OF_GREEDY: Final = 0.15
_MIN_GREEDY_SECONDS: Final = 1.0


@dataclass
class PurchaseResult:
    """The result of a search.

    Attributes
    ----------
    bounds : dict
        By tier, each given the best values above it; `price` is in millionths.
    heuristics : dict
        Each expander's order, with kube-scheduler's plan.
    unsteered : PurchaseEvaluation or None
        If kube-scheduler places fewer pods on the best purchase: one on which it places as many.
    """

    best: PurchaseEvaluation
    bounds: dict[str, int] = field(default_factory=dict)
    heuristics: dict[Expander, PurchaseEvaluation] = field(default_factory=dict)
    unsteered: PurchaseEvaluation | None = None
    methods: tuple[MethodStats, ...] = ()
    interrupted: bool = False


def search(
    provisioning: ProvisioningProblem, budget: int | None, deadline: Deadline, begin: Callable[[str], None]
) -> PurchaseResult:
    """Find the best purchase.

    Parameters
    ----------
    budget : int or None
        The most that it may cost, in millionths.
    begin : callable
        Called with each step's description.

    Raises
    ------
    KubestowError
        If the groups' minimum sizes cost more, or cannot be bought.
    """
    limits = PurchaseLimits(provisioning.catalogue, budget)
    if not provisioning.pending or not provisioning.catalogue.offers:
        best = provisioning.evaluate(limits.minimum, max(deadline.remaining, 1e-6))
        names = [*map(tiers.scheduled, provisioning.levels), PRICE, NODES]
        bounds = dict(zip(names, (*best.placed, best.price, sum(best.counts)), strict=True))
        return PurchaseResult(best, bounds if best.proven else {})
    begin("one node of each group")
    supply = Supply(provisioning, sample(provisioning), limits)
    pods = supply.sample.problem.cluster.pods
    provisioning.expect_only(pods[i].key for placeable in supply.sample.placeable for i in placeable)
    orders, starts, trial_seconds = _autoscaler_orders(supply, deadline, begin)
    reserve = trial_seconds / 2 + min(_GREEDY_ROUNDS * trial_seconds, _SHARE_OF_GREEDY * deadline.remaining)
    state = PurchaseState(
        supply.sample.problem,
        replace(provisioning.options, time_limit=max(deadline.remaining - reserve, 1e-6)),
        DEFAULT,
        None,
        monotonic(),
        supply=supply,
        best=min(orders.values(), key=lambda trial: trial.objective),
        trial_seconds=trial_seconds,
        begin=begin,
    )
    unsteered = None
    try:
        _improve(state, starts)
        if state.best.greedy_placed < state.best.placed and not state.interrupted:
            begin("a purchase for kube-scheduler")
            greedy_deadline = max(deadline.reserving(trial_seconds / 2), Deadline.after(_MIN_GREEDY_SECONDS))
            unsteered = UnsteeredSearch(
                supply, state.covering, state.best, greedy_deadline, trial_seconds
            ).run()
    except BaseException as error:
        if not is_interrupt(error):
            raise
        state.interrupted = True
    if unsteered is not None and unsteered.objective <= state.best.objective:
        state.offer_trial(provisioning.evaluations[unsteered.counts])
        unsteered = None
    bounds = {name: state.bound(name) for name in state.names}
    if highest := max(offer.price for offer in provisioning.catalogue.offers):
        bounds[NODES] = max(bounds[NODES], -(-bounds[PRICE] // highest))
    return PurchaseResult(state.best, bounds, orders, unsteered, state.statistics(), state.interrupted)


def methods(state: PurchaseState, starts: list[Packing]) -> list[Method]:
    """Return the methods; of those that are urgent, the first goes first."""
    return [
        AggregateBounds(state, starts),
        PurchaseLocalSearch(state, starts),
        JointModel(state),
        *PricedPurchases(state).methods(),
        BestRound(state),
    ]


def _autoscaler_orders(
    supply: Supply, deadline: Deadline, begin: Callable[[str], None]
) -> tuple[dict[Expander, PurchaseEvaluation], list[Packing], float]:
    """Return greedy's round after each order, the estimator's own packings, and the seconds of a round."""
    orders, packings, seconds = {}, [], 0.0
    for expander in EXPANDERS:
        begin(f"autoscaler scale-up ({expander})")
        start = monotonic()
        counts, placed = Estimator(supply.provisioning, supply.sample, supply.limits).order(expander)
        packings.append(supply.packing(counts, placed))
        ordered = monotonic()
        orders[expander] = supply.provisioning.evaluate(counts, 0)
        seconds = max(seconds, monotonic() - ordered)
        if monotonic() - start > max(_QUICK_TRIAL, _SHARE_OF_TRIAL * deadline.remaining):
            break
    return orders, [min(packings, key=supply.costs)], seconds


def _improve(state: PurchaseState, starts: list[Packing]) -> None:
    """Run the methods. Whatever the time limit, pods that some offer could run then get their nodes."""
    try:
        schedule(state, methods(state, starts))
    except KeyboardInterrupt:
        state.interrupted = True
    if starts and state.local is not None and not state.is_complete:
        state.local.offer(starts[0])
    state.flush()
    if not state.is_complete:
        state.top_up(state.best)
