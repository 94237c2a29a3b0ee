"""The cheapest purchase: the autoscaler's orders, and then its methods under the scheduler of any round.

The incumbent is always a purchase whose round has been solved and replayed (`Market.trial`).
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
from .methods import AggregateBounds, BestRound, NodeExchange, PricedPurchases
from .order import Limits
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
    from .trial import Market, Trial

# An autoscaler order may take some seconds, or a share of the remaining time; else no other is compared.
_QUICK_TRIAL: Final = 2.0
_SHARE_OF_TRIAL: Final = 0.25
# The time for a purchase that needs no steering: that of some greedy rounds, within a share of the limit.
_GREEDY_ROUNDS: Final = 12
_SHARE_OF_GREEDY: Final = 0.15
_MIN_GREEDY_SECONDS: Final = 1.0


@dataclass
class Found:
    """The result of a search.

    Attributes
    ----------
    bounds : dict
        By tier, each given the best values above it; `price` is in millionths.
    heuristics : dict
        Each expander's order, with kube-scheduler's plan.
    unsteered : Trial or None
        If kube-scheduler places fewer pods on the best purchase: one on which it places as many.
    """

    best: Trial
    bounds: dict[str, int] = field(default_factory=dict)
    heuristics: dict[Expander, Trial] = field(default_factory=dict)
    unsteered: Trial | None = None
    methods: tuple[MethodStats, ...] = ()
    interrupted: bool = False


def search(market: Market, budget: int | None, until: Deadline, begin: Callable[[str], None]) -> Found:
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
    limits = Limits(market.catalogue, budget)
    if not market.waiting or not market.catalogue.offers:
        best = market.trial(limits.minimum, max(until.remaining, 1e-6))
        names = [*map(tiers.scheduled, market.levels), PRICE, NODES]
        bounds = dict(zip(names, (*best.placed, best.price, sum(best.counts)), strict=True))
        return Found(best, bounds if best.proven else {})
    begin("one node of each group")
    supply = Supply(market, sample(market), limits)
    pods = supply.sample.problem.cluster.pods
    market.expect_only(pods[i].key for placeable in supply.sample.placeable for i in placeable)
    orders, starts, trial_seconds = _autoscaler_orders(supply, until, begin)
    reserve = trial_seconds / 2 + min(_GREEDY_ROUNDS * trial_seconds, _SHARE_OF_GREEDY * until.remaining)
    state = PurchaseState(
        supply.sample.problem,
        replace(market.options, time_limit=max(until.remaining - reserve, 1e-6)),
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
            deadline = max(until.reserving(trial_seconds / 2), Deadline.after(_MIN_GREEDY_SECONDS))
            unsteered = UnsteeredSearch(supply, state.covering, state.best, deadline, trial_seconds).run()
    except BaseException as error:
        if not is_interrupt(error):
            raise
        state.interrupted = True
    if unsteered is not None and unsteered.objective <= state.best.objective:
        state.offer_trial(market.trials[unsteered.counts])
        unsteered = None
    bounds = {name: state.bound(name) for name in state.names}
    if highest := max(offer.price for offer in market.catalogue.offers):
        bounds[NODES] = max(bounds[NODES], -(-bounds[PRICE] // highest))
    return Found(state.best, bounds, orders, unsteered, state.statistics(), state.interrupted)


def methods(state: PurchaseState, starts: list[Packing]) -> list[Method]:
    """Return the methods; of those that are urgent, the first goes first."""
    return [
        AggregateBounds(state, starts),
        NodeExchange(state, starts),
        JointModel(state),
        *PricedPurchases(state).methods(),
        BestRound(state),
    ]


def _autoscaler_orders(
    supply: Supply, until: Deadline, begin: Callable[[str], None]
) -> tuple[dict[Expander, Trial], list[Packing], float]:
    """Return greedy's round after each order, the estimator's own packings, and the seconds of a round."""
    orders, packings, seconds = {}, [], 0.0
    for expander in EXPANDERS:
        begin(f"autoscaler scale-up ({expander})")
        start = monotonic()
        counts, placed = Estimator(supply.market, supply.sample, supply.limits).order(expander)
        packings.append(supply.packing(counts, placed))
        ordered = monotonic()
        orders[expander] = supply.market.trial(counts, 0)
        seconds = max(seconds, monotonic() - ordered)
        if monotonic() - start > max(_QUICK_TRIAL, _SHARE_OF_TRIAL * until.remaining):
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
