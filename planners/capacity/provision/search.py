"""The cheapest purchase: autoscaler orders, local search from a relaxation, and then an exact model.

The incumbent is always a purchase whose round has been solved and replayed (`Market.trial`).
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from ....models import tiers
from ....models.errors import KubestowError, is_interrupt
from ....models.inputs.purchases import money
from ....solver.deadline import Deadline, monotonic
from ....solver.plans.objective import TierValue
from ....solver.search.state import decisions
from .estimate import EXPANDERS, ONE_BY_ONE, Estimator
from .master import NODES, PRICE, Master
from .order import Limits
from .packing import pack
from .proposals import combined, exhaust, values
from .sample import sample
from .sums import Sums, kinds_of, without_dominated
from .trial import objective

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from .estimate import Expander
    from .sample import Sample
    from .trial import Counts, Market, Trial

# Pairs of a class and a node to be bought up to which the round and the purchase are one model.
_LARGEST_MASTER: Final = 20_000

# Shares of the remaining time: for one round, for local search, and for the aggregate relaxation.
_SHARE_OF_TRIAL: Final = 0.25
_SHARE_OF_PACKING: Final = 0.5
_SHARE_OF_SUMS: Final = 0.15
# Further nodes that local search may open, over all offers.
_SPARE_NODES: Final = 96
# The least time for a bound or for local search.
_LEAST_SECONDS: Final = 0.5
# Seconds per autoscaler order up to which every expander is compared, whatever the time limit.
_QUICK_TRIAL: Final = 2.0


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
        self._limits = Limits(market.catalogue, budget)
        self._trial_seconds = 0.0
        self._left_out: set[str] = set()

    def run(self) -> Found:
        """Search until the best purchase is proven, or time is up."""
        market = self._market
        if not market.waiting or not market.catalogue.offers:
            found = self._found = Found(market.trial(self._least, max(self._until.remaining, 1e-6)))
            found.bounds = self._values() if found.best.proven else {}
            return found
        self._begin("one node of each group")
        samples = sample(market)
        problem = samples.problem
        market.expect_only(problem.cluster.pods[i].key for pods in samples.placeable for i in pods)
        orders = {}
        for expander in EXPANDERS:
            start = monotonic()
            orders[expander] = self._order(samples, expander)
            if monotonic() - start > max(_QUICK_TRIAL, _SHARE_OF_TRIAL * self._until.remaining):
                break
        self._until = self._until.reserving(self._trial_seconds / 2)  # for writing the answer
        found = self._found = Found(
            min(orders.values(), key=lambda trial: trial.objective), heuristics=orders
        )
        try:
            self._improve(samples, self._most(samples))
        except BaseException as error:
            if not is_interrupt(error):
                raise
            found.interrupted = True
        if NODES in found.bounds and (dearest := max(offer.price for offer in market.catalogue.offers)):
            found.bounds[NODES] = max(found.bounds[NODES], -(-found.bounds[PRICE] // dearest))
        return found

    def _order(self, samples: Sample, expander: Expander) -> Trial:
        """Schedule the pods greedily on what an autoscaler orders."""
        self._begin(f"autoscaler scale-up ({expander})")
        counts = Estimator(self._market, samples, self._least, self._budget).order(expander)
        start = monotonic()
        trial = self._market.trial(counts, 0)
        self._trial_seconds = max(self._trial_seconds, monotonic() - start)
        return trial

    def _improve(self, samples: Sample, most: Counts) -> None:
        found, market = self._found, self._market
        self._begin("aggregate relaxation bound")
        began = monotonic()
        kinds = without_dominated(kinds_of(samples, market, most), samples.sizes)
        sums = Sums(samples, market, kinds, self._budget)
        relaxed = sums.bounds(found.best.placed, self._bound_deadline())
        bounding_seconds = monotonic() - began
        self._stop_if(interrupted=relaxed.interrupted)
        start = sums.purchase(relaxed, self._least, self._limits)
        self._left_out = {samples.problem.cluster.pods[i].key for i in sums.left_out(relaxed)}
        useful = {k for kind in kinds for k in kind.offers}
        spares = tuple(n if k in useful else 0 for k, n in enumerate(most))
        self._set_bounds(relaxed.bounds)
        if found.bounds != self._values() and self._until.remaining > self._trial_seconds:
            self._extend(self._pack(start, spares, floor=relaxed.bounds.get(PRICE, 0)), spares)
        # Unused spare nodes count as empty spread domains, which can mislead local search.
        if (
            self._has_time()
            and objective(market.most, market.catalogue.price(start), sum(start)) < found.best.objective
        ):
            self._extend(self._offer(start), spares)
        if self._has_time():
            self._offer(found.best.counts, found.best.plan.placed())
        self._set_bounds(relaxed.bounds)
        if found.bounds == self._values():
            return
        master = self._small_enough(samples, most)
        if not relaxed.optimal and self._until.remaining > bounding_seconds:
            self._begin("aggregate relaxation bound")
            until = self._until.reserving(self._trial_seconds).fraction(0.6 if master else 0.8)
            before, again = (
                found.bounds,
                Sums(samples, market, kinds, self._budget).bounds(found.best.placed, until, exact=True),
            )
            self._set_bounds(again.bounds)
            found.bounds = self._sharper(before, found.bounds)
            self._stop_if(interrupted=again.interrupted)
        if master is not None and found.bounds != self._values():
            self._exactly(master)
        if found.best.price and not found.bounds.get(PRICE) and not found.interrupted:
            sums = Sums(samples, market, kinds, self._budget)
            found.bounds[PRICE] = sums.bound_price(found.best.placed, self._bound_deadline())

    def _has_time(self) -> bool:
        """Whether another purchase can be tried before the deadline."""
        return self._until.remaining > 2.5 * self._trial_seconds

    def _bound_deadline(self) -> Deadline:
        return max(self._until.fraction(_SHARE_OF_SUMS), Deadline.after(_LEAST_SECONDS))

    def _stop_if(self, *, interrupted: bool) -> None:
        if interrupted or any(trial.plan.stats.interrupted for trial in self._market.trials.values()):
            raise KeyboardInterrupt

    def _offer(self, counts: Counts, hint: Mapping[str, str] | None = None) -> Trial:
        """Solve the round after a purchase, and keep it unless it is worse than the incumbent."""
        left = self._until.remaining
        seconds = min(_SHARE_OF_TRIAL * left + 2 * self._trial_seconds, left - self._trial_seconds / 2)
        trial = self._market.trial(counts, max(seconds, 1e-6), hint)
        if trial.objective <= self._found.best.objective:
            self._found.best = trial
        self._stop_if(interrupted=False)
        return trial

    def _pack(
        self, start: Counts, most: Counts, fixed: Mapping[str, str] | None = None, floor: int = 0
    ) -> Trial:
        """Try the purchase that local search reaches from `start`."""
        self._begin("local search")
        extra = max(2, _SPARE_NODES // len(start))
        supply = tuple(max(n, min(2 * n + extra, limit)) for n, limit in zip(start, most, strict=True))
        left, trial = self._until.remaining, self._trial_seconds
        seconds = max(
            _SHARE_OF_PACKING * (left - 2.5 * trial), min(trial, left - 1.6 * trial), _LEAST_SECONDS
        )
        return self._offer(
            *pack(self._market, self._limits, start, supply, fixed, seconds, floor, self._left_out)
        )

    def _extend(self, trial: Trial, most: Counts) -> None:
        """Add nodes for the pods that a plan leaves pending, and drop its empty nodes, while that helps."""
        while trial.placed != self._market.most and self._has_time():
            before, trial = trial, self._pack(trial.counts, most, trial.plan.placed())
            if trial.objective >= before.objective:
                return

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

    def _set_bounds(self, known: Mapping[str, int]) -> None:
        reached = self._values()
        names = map(tiers.scheduled, self._market.levels)
        bounds = self._found.bounds = {**dict(zip(names, self._market.most, strict=True)), PRICE: 0, NODES: 0}
        for name in bounds:  # a bound of the sums assumes that the tiers above are at theirs
            bounds[name] = known.get(name, bounds[name])
            if bounds[name] != reached[name]:
                break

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
        large |= len(self._market.waiting) > ONE_BY_ONE and decisions(samples.problem) > _LARGEST_MASTER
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
            best = self._found.best
            dearer = best.placed == self._market.most and self._market.catalogue.price(counts) > best.price
            return not dearer and self._offer(counts).proven

        until = self._until.reserving(1.5 * self._trial_seconds)  # the last proposal needs a round
        exhaust(master, self._found, self._tiers, lambda: self._found.best.counts, offer, sharpened, until)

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
