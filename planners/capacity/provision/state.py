"""The state of the search for the cheapest new nodes: the best purchase, a candidate, and the bounds.

An *offer* is a kind of node that can be bought, and a *purchase* (`Counts`) is a number of new nodes for each
offer. The tiers are the placed pods of each priority, then `price` and `nodes`.

An *evaluation* is a purchase whose round has been solved and replayed. That takes at least `trial_seconds`,
which is slow. Local search therefore works on *packings*, which give each pod a node without a replay. Its
best packing is only a *candidate* until the solver's scheduler has it evaluated, through the hooks
`refresh_costs` and `commit_candidate`.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ....models import tiers
from ....solver.deadline import monotonic, uninterrupted
from ....solver.kernel import search as search_kernel
from ....solver.plans.objective import ObjectiveVector, TierValue
from ....solver.plans.outcome import Outcome
from ...packing.exclusion import pod_limits
from ...packing.priced_model import NEW_NODES_TIER, has_array_model
from ..joint_search import BuyingState
from .covering import Covering
from .local_search import PurchaseSearch
from .master import PurchaseMaster
from .supply import offer_of_each_node
from .unhelped import accepting_offers

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ....framework.definitions.arrays import Ints
    from ....framework.state.state import State
    from .supply import Packing, Supply
    from .trial import Counts, PurchaseEvaluation

# A candidate waits this many times the duration of one evaluation before it is evaluated. Whenever the replay
# confirms a candidate, the wait grows by the same factor.
_EVALUATION_INTERVAL: Final = 6
# The least time for the search of a round.
_ROUND_SECONDS: Final = 0.3


@dataclass(kw_only=True)
class PurchaseState(BuyingState):
    """The best purchase and the bounds.

    The inherited `problem` is that of the *sample*: the cluster with two new nodes of each offer.

    Attributes
    ----------
    best : PurchaseEvaluation
        The best evaluation.
    covering : Covering
        The greedy heuristic that chooses further nodes for unplaced pods.
    local : PurchaseSearch or None
        The local search, which holds the candidate; None if the problem has no array model.
    """

    supply: Supply
    best: PurchaseEvaluation
    _evaluated_packing: Packing | None = field(default=None, init=False)

    def __post_init__(self) -> None:
        super().__post_init__()
        # While a candidate waits, `deadline` is earlier than this, to leave time for evaluating it.
        self._final_deadline = self.deadline
        self._evaluated_at = monotonic()
        self._interval = _EVALUATION_INTERVAL
        self.covering = Covering(self.supply.sample, self.supply.limits)
        self.local: PurchaseSearch | None = None
        if has_array_model(self.problem):
            self.local = PurchaseSearch(self.supply, self.covering, self.packing(), search_kernel.run_task)

    def evaluate(self, outcome: Outcome, end: State | None = None) -> ObjectiveVector:
        """Return the tiers of `best`, and ignore the arguments.

        An `Outcome` cannot describe a purchase. So the inherited `incumbent` holds an empty placeholder, and
        only tracks the tiers and bounds.
        """
        best = self.best
        placed = (
            TierValue(name, "max", n)
            for name, n in zip(self.supply.level_tiers, best.placed_by_level, strict=True)
        )
        costs = TierValue(tiers.PRICE, "min", best.price), TierValue(NEW_NODES_TIER, "min", sum(best.counts))
        return ObjectiveVector((*placed, *costs), {}, within_limits=True)

    def trivial_bound(self, name: str) -> int:
        """Return the number of pods that have a feasible node for a placement tier, and 0 for a cost."""
        max_placed = dict(zip(self.supply.level_tiers, self.supply.provisioning.max_placed, strict=True))
        return max_placed.get(name, 0)

    @property
    def places_max_pods(self) -> bool:
        """Whether the best plan or candidate places as many pods as any purchase."""
        return not any(self.gaps()[: len(self.supply.level_tiers)])

    def packing(self) -> Packing:
        """Return the best plan or candidate."""
        return self._candidate() or self._packing_of(self.best)

    def _packing_of(self, evaluation: PurchaseEvaluation) -> Packing:
        return self.supply.packing_of_plan(evaluation.counts, evaluation.plan.placed())

    # -- limits on new nodes --

    @cached_property
    def max_nodes(self) -> Counts:
        """The most nodes of each offer that can help a pod, within stock, group sizes and the price limit."""
        supply, catalogue = self.supply, self.supply.provisioning.catalogue
        useful = supply.sample.max_useful_nodes(sum(item.minimum for item in catalogue.limits))
        maxima = []
        groups = {item.name: item for item in catalogue.limits}
        for k, offer in enumerate(catalogue.offers):
            limits = [n for n in (offer.stock, groups[offer.group].maximum) if n is not None]
            limits += (item.maximum // item.weights[k] for item in catalogue.shared if k in item.weights)
            maxima.append(min((max(useful[k], groups[offer.group].minimum), *limits)))
        return self.nodes_within(supply.limits.budget, tuple(maxima))

    def nodes_within(self, price: int | None, max_nodes: Counts | None = None) -> Counts:
        """Return `max_nodes`, cut to the nodes of each offer that `price` can buy; None is no limit."""
        if max_nodes is None:
            max_nodes = self.max_nodes
        if price is None:
            return max_nodes
        pairs = zip(max_nodes, self.supply.prices.tolist(), strict=True)
        return tuple(min(n, price // node_price) if node_price else n for n, node_price in pairs)

    def max_useful_nodes(self) -> Counts:
        """Return `max_nodes`, limited by the best price once no more pods can be placed."""
        return self.nodes_within(
            self.best.price if all(map(self.is_proven, self.supply.level_tiers)) else None
        )

    def master_size(self, max_nodes: Counts) -> int:
        """Return the pairs of a class and a feasible node in the master problem.

        A new node counts at least once, even if only its DaemonSet pods fit on it.
        """
        sample = self.supply.sample
        classes_by_offer = np.maximum(self._classes_by_node[sample.nodes], 1)
        return int(self._classes_by_node[sample.existing].sum() + classes_by_offer @ max_nodes)

    @cached_property
    def _classes_by_node(self) -> Ints:
        return np.asarray(np.count_nonzero(pod_limits(self.problem), axis=0))

    def master(self, max_nodes: Counts) -> PurchaseMaster:
        """Build the master problem."""
        return PurchaseMaster(self.supply.provisioning, max_nodes, self.supply.limits.budget)

    # -- plans --

    @property
    def best_purchase(self) -> Counts:
        """The purchase of the best plan."""
        return self.best.counts

    def solve_purchase(self, counts: Counts, seconds: float) -> bool:
        """Try a purchase, unless it is too expensive to be better; return whether its plan is proven."""
        too_expensive = (
            self.places_max_pods and self.supply.provisioning.catalogue.price(counts) > self.best.price
        )
        return not too_expensive and self.try_purchase(counts, seconds=seconds).proven

    def keep_unless_worse(self, evaluation: PurchaseEvaluation) -> None:
        """Keep a purchase with its round, unless it is worse than the best."""
        self.interrupted |= evaluation.plan.stats.interrupted
        if evaluation.objective <= self.best.objective:
            self.record_improvement(evaluation.objective < self.best.objective)
            self.best = evaluation
            placeholder = Outcome()  # see `evaluate`
            self.incumbent.offer(placeholder, self.evaluate(placeholder))
            if self.local is not None:
                self.local.keep_if_best(self._packing_of(evaluation))

    def try_purchase(
        self, counts: Counts, hint: Mapping[str, str] | None = None, seconds: float = 0
    ) -> PurchaseEvaluation:
        """Solve the round after a purchase, with some seconds for its search, and keep it unless worse."""
        with uninterrupted():
            evaluation = self.supply.provisioning.evaluate(
                counts, max(seconds, _ROUND_SECONDS) + self.trial_seconds, hint
            )
        self.keep_unless_worse(evaluation)
        return evaluation

    def top_up(self, evaluation: PurchaseEvaluation) -> None:
        """Buy nodes for the pods that a plan leaves pending, while the filters accept them on some offer."""
        supply = self.supply
        while evaluation.placed_by_level != supply.provisioning.max_placed and not self.interrupted:
            unplaced = supply.unplaced_by_class(self._packing_of(evaluation))
            # Check by capacity alone first, because `accepting_offers` runs the filters, which is slow.
            if not self.covering.additional_nodes(evaluation.counts, unplaced):
                return
            allowed = accepting_offers(supply.provisioning, supply.sample, evaluation)
            added_offers = self.covering.additional_nodes(evaluation.counts, unplaced, allowed)
            if not added_offers:
                return
            counts = supply.counts(np.append(offer_of_each_node(evaluation.counts), added_offers))
            larger = self.try_purchase(counts, hint=evaluation.plan.placed())
            if larger.placed_by_level <= evaluation.placed_by_level:
                return
            evaluation = self._try_without_empty_nodes(larger)

    def _try_without_empty_nodes(self, evaluation: PurchaseEvaluation) -> PurchaseEvaluation:
        """Evaluate a purchase without its empty nodes; return the original if that places fewer pods."""
        supply = self.supply
        trimmed = supply.without_empty_nodes(self._packing_of(evaluation))
        counts = supply.counts(trimmed.offers)
        if counts == evaluation.counts:
            return evaluation
        smaller = self.try_purchase(counts, hint=supply.node_name_by_pod(trimmed))
        return smaller if smaller.placed_by_level >= evaluation.placed_by_level else evaluation

    def _candidate(self) -> Packing | None:
        """Return the best packing of local search if it beats `best` and has not been evaluated."""
        local = self.local
        if (
            local is None
            or local.best is self._evaluated_packing
            or local.costs >= self.incumbent.valuation.costs
        ):
            return None
        return local.best

    def refresh_costs(self) -> tuple[int, ...]:
        """Return the costs of the best plan or candidate. A candidate is evaluated now and then."""
        if self.local is not None and self._candidate() is not None:
            self.costs = self.local.costs  # `gaps` reads these, so it now measures the candidate
            # A candidate without gaps would end the search, so it is evaluated at once. Others wait.
            if any(self.gaps()) and monotonic() - self._evaluated_at < self._interval * self.trial_seconds:
                self.deadline = self._final_deadline.reserving(2 * self.trial_seconds)
                return self.costs
        self.commit_candidate()
        return self.costs

    def commit_candidate(self) -> None:
        """Solve the candidate's round. If the filters reject pods, local search returns to the best plan."""
        if self.local is not None and (packing := self._candidate()) is not None:
            self._evaluated_packing = packing
            start = monotonic()
            evaluation = self.try_purchase(
                self.supply.counts(packing.offers), self.supply.node_name_by_pod(packing)
            )
            is_rejected = self.local.costs < self.incumbent.valuation.costs  # the plan is worse than promised
            if is_rejected:
                self.top_up(evaluation)
                self.local.restart(self.packing())
            else:
                self._interval *= _EVALUATION_INTERVAL
            # The next evaluation is delayed by as long as this one took.
            self._evaluated_at = monotonic() + (monotonic() - start)
        self.costs = self.incumbent.valuation.costs
