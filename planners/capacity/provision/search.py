"""The cheapest purchase: heuristics first, bounds by sums, then the round and the purchase as one model.

What is best so far is a purchase whose round has been solved and replayed (`Market.trial`). The heuristics'
purchases are tried like any other, so the answer is never behind them.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from ....models import tiers
from ....models.errors import KubestowError, is_interrupt
from ....models.inputs.purchases import money
from ....solver.deadline import NEVER, Deadline, monotonic
from ....solver.plans.objective import TierValue
from ....solver.search.state import decisions
from .estimate import EXPANDERS, ONE_BY_ONE, Estimator
from .large import draft_purchases
from .master import NODES, PRICE, Master
from .order import Limits
from .plain import is_plain
from .proposals import combined, exhaust, values
from .sample import sample
from .sums import Sums, kinds_of, without_dominated
from .top_up import topped_up
from .trial import worth

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ....solver.plans.outcome import Outcome
    from .estimate import Expander
    from .sample import Sample
    from .trial import Counts, Market, Trial

# Pairs of a class and a node to be bought up to which the round and the purchase are one model.
_LARGEST_MASTER: Final = 20_000

# Shares of the time that is left: for what an autoscaler orders, for one round, for the bound by sums, also
# before drafts; what is kept for all that comes after drafts.
_SHARE_OF_ORDER: Final = 0.1
_SHARE_OF_TRIAL: Final = 0.25
_SHARE_OF_SUMS: Final = 0.25
_SHARE_OF_FIRST_SUMS: Final = 0.1
_SHARE_OF_REST: Final = 0.2
# The share for a purchase from the sums in a large round, and the least time for a bound.
_SHARE_OF_FIRST: Final = 0.4
_LEAST_SECONDS: Final = 0.5


@dataclass
class Found:
    """The best purchase so far.

    Attributes
    ----------
    bounds : dict
        Of tiers by name: `scheduled[priority=p]`, `price` in millionths, `nodes`. A tier that is missing has
        none.
    heuristics : dict
        What each expander orders.
    """

    best: Trial
    bounds: dict[str, int] = field(default_factory=dict)
    heuristics: dict[Expander, Trial] = field(default_factory=dict)
    interrupted: bool = False


def search(market: Market, budget: int | None, until: Deadline, begin: Callable[[str], None]) -> Found:
    """Find the best purchase.

    Parameters
    ----------
    budget : int or None
        The most that it may cost, in millionths.
    begin : callable
        Hears in words what is done next.

    Raises
    ------
    KubestowError
        Where what has to be bought in any case costs more, or cannot be had.
    """
    return _Search(market, budget, until, begin).run()


class _Search:
    def __init__(
        self, market: Market, budget: int | None, until: Deadline, begin: Callable[[str], None]
    ) -> None:
        self._market = market
        self._budget = budget
        self._until = until
        self._begin = begin
        self._least = least_of(market, budget)
        self._ideal: dict[str, int] = {}
        self._bounds: dict[Counts, dict[str, int]] = {}
        self._begin("one node of each group")
        self._samples = sample(market) if market.waiting and market.catalogue.offers else None
        self._general = (
            self._samples is not None and len(market.waiting) > ONE_BY_ONE and not is_plain(self._samples)
        )
        first = self._least if self._samples is None else self._presolve(self._samples)
        start = monotonic()
        self._found = Found(self._tried(first, share=_SHARE_OF_FIRST if self._general else _SHARE_OF_TRIAL))
        self._trial_seconds = monotonic() - start

    def _presolve(self, samples: Sample) -> Counts:
        """Stop expecting the pods that no node can take; return the first purchase to try."""
        market, problem = self._market, samples.problem
        market.expect_only(
            problem.cluster.pods[i].key for c in problem.classes if c.mask.any() for i in c.pods
        )
        if not self._general:
            return self._least
        sums = self._sums_of(samples, self._most(samples))
        found = sums.bounds((0,) * len(market.levels), self._until.fraction(_SHARE_OF_FIRST_SUMS))
        self._ideal = found.bounds
        return sums.purchase(found, self._least, Limits(market.catalogue, self._budget))

    def _sums_of(self, samples: Sample, most: Counts) -> Sums:
        kinds = without_dominated(kinds_of(samples, self._market, most), samples.sizes)
        return Sums(samples, self._market, kinds, self._budget)

    def _has_time(self) -> bool:
        """Whether another round can be solved in time; small and plain rounds always can."""
        return not self._general or (
            self._until.remaining > self._trial_seconds and not self._found.interrupted
        )

    def _top_up(self, samples: Sample) -> None:
        """Add nodes for the pods that the best purchase leaves pending, as long as that helps."""
        limits = Limits(self._market.catalogue, self._budget)
        while self._has_time():
            best = self._found.best
            counts = topped_up(samples, best, limits)
            if counts == best.counts or self._offer(counts, share=_SHARE_OF_FIRST) is not self._found.best:
                return

    def run(self) -> Found:
        """Search until the best purchase is proven, or time is up."""
        found = self._found
        try:
            if (samples := self._samples) is None:
                found.bounds = self._values() if found.best.proven else {}
                return found
            if self._general:
                self._top_up(samples)
            orders, most = self._orders(samples), self._most(samples)
            prices = [self._market.catalogue.price(counts) for counts in orders.values()]
            large = self._size(samples, self._at(most, min(prices, default=None))) > _LARGEST_MASTER
            first = large and self._budget is None and not self._general
            if first:  # an order that costs more than what places all pods is tried soon
                self._summed(samples, most, self._market.most, _SHARE_OF_FIRST_SUMS)
                self._by_blueprints(samples, most)
            self._try_out(orders)
            master = self._small_enough(samples, most)
            if master is None and not first and not self._general:
                self._by_blueprints(samples, most)
            self._sums(samples, most, exact=master is not None)
            if master is not None and found.bounds != self._values():
                self._exactly(master)
            self._bound_price(samples, most)
        except BaseException as error:
            if not is_interrupt(error):
                raise
            found.interrupted = True
        return found

    # -- purchases ------------------------------------------------------------

    def _tried(self, counts: Counts, known: Outcome | None = None, share: float = _SHARE_OF_TRIAL) -> Trial:
        return self._market.trial(counts, max(share * self._until.remaining, 0.0), known)

    def _offer(self, counts: Counts, known: Outcome | None = None, share: float = _SHARE_OF_TRIAL) -> Trial:
        """Try a purchase out; it is the best one from then on where it is better."""
        trial = self._tried(counts, known, share)
        if trial.worth < self._found.best.worth:
            self._found.best = trial
        self._found.interrupted |= trial.plan.stats.interrupted
        return trial

    def _orders(self, samples: Sample) -> dict[Expander, Counts]:
        """Return what an autoscaler orders, as far as that is found out in time."""
        estimator = Estimator(self._market, samples, self._least, self._budget)
        orders: dict[Expander, Counts] = {}
        for expander in EXPANDERS if self._has_time() else ():
            self._begin(f"autoscaler estimate ({expander})")
            until = self._until.fraction(_SHARE_OF_ORDER)
            counts = estimator.order(expander, NEVER if estimator.small else until)
            if counts is not None:
                orders[expander] = counts
        return orders

    def _try_out(self, orders: Mapping[Expander, Counts]) -> None:
        """Try orders; by kube-scheduler alone where they cost more than what places all pods."""
        for expander, counts in orders.items():
            if not self._has_time():
                return
            self._begin(f"the round after scale-up ({expander})")
            best = self._found.best
            behind = worth(self._market.most, self._market.catalogue.price(counts), sum(counts)) > best.worth
            self._found.heuristics[expander] = self._offer(counts, share=0 if behind else _SHARE_OF_TRIAL)

    def _most(self, samples: Sample) -> Counts:
        """Return how many nodes of each offer can be of use."""
        catalogue, pods = self._market.catalogue, len(samples.problem.cluster.pods)
        limits = {item.name: item for item in catalogue.limits}
        most = []
        for k, offer in enumerate(catalogue.offers):
            shared = (item.most // item.weights[k] for item in catalogue.shared if k in item.weights)
            group = limits[offer.group].most
            most.append(min(pods, *(n for n in (offer.stock, group) if n is not None), *shared, pods))
        return tuple(map(max, samples.useful(tuple(most)), self._least))

    def _by_blueprints(self, samples: Sample, most: Counts) -> None:
        """Try purchases near the bound."""
        self._begin("purchases near the bound")

        def offer(counts: Counts, known: Outcome) -> bool:
            return self._offer(counts, known) is self._found.best and not self._found.interrupted

        until = self._until.fraction(1 - _SHARE_OF_REST)
        draft_purchases(samples, self._market, most, self._budget, lambda: self._found.best, offer, until)

    # -- proof ------------------------------------------------------------

    def _tiers(self) -> list[TierValue]:
        """Return what the best purchase is worth."""
        best = self._found.best
        levels = zip(self._market.levels, best.placed, strict=True)
        placed = [TierValue(tiers.scheduled(level), "max", n) for level, n in levels]
        price, nodes = best.price, sum(best.counts)
        return [*placed, TierValue(PRICE, "min", price), TierValue(NODES, "min", nodes)]

    def _values(self) -> dict[str, int]:
        return values(self._tiers())

    def _summed(self, samples: Sample, most: Counts, placed: Counts, share: float) -> dict[str, int]:
        """Search the bounds by sums of what is placed, and of the price of that; return the best known."""
        self._begin("aggregate relaxation bound")
        found = self._sums_of(samples, most).bounds(placed, self._until.fraction(share)).bounds
        before = self._bounds.get(placed, {})
        known = self._bounds[placed] = {**before, **found}
        if PRICE in known:
            known[PRICE] = max(each[PRICE] for each in (before, found) if PRICE in each)
        return known

    def _sums(self, samples: Sample, most: Counts, *, exact: bool) -> None:
        """Bound what is placed, and what it costs to place so much."""
        best, reached = self._found.best, self._values()
        share = _SHARE_OF_SUMS if exact or self._general else 1.0
        known = self._ideal
        if NODES not in known:
            known = known | self._summed(samples, most, best.placed, share)
        names = map(tiers.scheduled, self._market.levels)
        bounds = self._found.bounds = {**dict(zip(names, self._market.most, strict=True)), PRICE: 0, NODES: 0}
        for name in bounds:  # a bound of the sums assumes that the tiers above are at theirs
            bounds[name] = known.get(name, bounds[name])
            if bounds[name] != reached[name]:
                break

    def _bound_price(self, samples: Sample, most: Counts) -> None:
        """Bound the price of placing what the final purchase places, if the tiers above left it open."""
        found = self._found
        if found.best.price and not found.bounds.get(PRICE) and not found.interrupted:
            until = max(self._until.fraction(_SHARE_OF_SUMS), Deadline.after(_LEAST_SECONDS))
            found.bounds[PRICE] = self._sums_of(samples, most).bound_price(found.best.placed, until)

    def _at(self, most: Counts, price: int | None) -> Counts:
        """Leave out nodes that together cost more than a price."""
        if price is None:
            return most
        prices = [offer.price for offer in self._market.catalogue.offers]
        return tuple(
            min(n, max(price // each, least)) if each else n
            for n, each, least in zip(most, prices, self._least, strict=True)
        )

    def _size(self, samples: Sample, most: Counts) -> int:
        """Return how many pairs of a class and a node to be bought there are."""
        takes = (samples.takes(samples.nodes) > 0).sum(axis=0).tolist()
        return sum(n * classes for n, classes in zip(most, takes, strict=True))

    def _small_enough(self, samples: Sample, most: Counts) -> Master | None:
        """Return the model of round and purchase; None where it is too large."""
        best = self._found.best
        # where all are placed, what costs more is no better
        useful = self._at(most, best.price if best.placed == self._market.most else None)
        large = self._size(samples, useful) > _LARGEST_MASTER or not self._has_time()
        large |= self._general and decisions(samples.problem) > _LARGEST_MASTER
        return None if large else Master(self._market, useful, self._budget)

    def _exactly(self, master: Master) -> None:
        """Search the model of round and purchase until its optimum is no better than the best purchase."""
        self._begin("round and purchase as one model")
        known = self._found.bounds

        def sharpened(bounds: dict[str, int]) -> dict[str, int]:
            nonlocal known
            known = self._sharper(known, combined(self._tiers(), bounds))
            return known

        def offer(counts: Counts) -> bool:
            return self._offer(counts).proven

        exhaust(
            master, self._found, self._tiers, lambda: self._found.best.counts, offer, sharpened, self._until
        )

    def _sharper(self, *bounds: dict[str, int]) -> dict[str, int]:
        """Return the best of several bounds of each tier, up to the first without one."""
        found: dict[str, int] = {}
        for tier in self._tiers():
            known = [each[tier.name] for each in bounds if tier.name in each]
            if not known:
                break
            found[tier.name] = min(known) if tier.sense == "max" else max(known)
        return found


def least_of(market: Market, budget: int | None) -> Counts:
    """Return the cheapest purchase that groups ask for in any case."""
    catalogue = market.catalogue
    counts = [0] * len(catalogue.offers)
    for limits in catalogue.limits:
        missing = limits.least
        for k in sorted(catalogue.of_group(limits.name), key=lambda k: catalogue.offers[k].price):
            stock = catalogue.offers[k].stock
            counts[k] = missing if stock is None else min(missing, stock)
            missing -= counts[k]
        if missing:
            words = f"its min is {limits.least}, but only {limits.least - missing} can be provisioned"
            raise KubestowError(f"node group {limits.name}: {words}")
    found = tuple(counts)
    for shared in catalogue.shared:
        if shared.left(found) < 0:
            raise KubestowError(f"the node groups' min exceeds {shared.name}; lower it or raise the limit")
    if budget is not None and catalogue.price(found) > budget:
        words = f"{money(catalogue.price(found))}, but the price limit is {money(budget)}"
        raise KubestowError(f"the minimum sizes of the node groups (min) alone cost {words}")
    return found
