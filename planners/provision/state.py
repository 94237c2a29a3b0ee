"""The state of the search for the cheapest new nodes: the best purchase, a candidate, and the bounds.

An *offer* is a kind of node that can be bought, and a *purchase* (`Counts`) is a number of new nodes for each
offer. The tiers are the placed pods of each priority, then `price` and `nodes`.

An *evaluation* is a purchase whose round has been solved and replayed, which is slow. Local search therefore
works on *packings*, which give each pod a node without a replay. A packing that beats the best evaluation is
the *candidate*, until `commit_candidate` evaluates it.

So there are two results to compare with the bounds. `is_proven` looks at the best evaluation. `costs` and
`gaps` describe the candidate if one is waiting, and otherwise the best evaluation too.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import cached_property
from threading import get_ident
from typing import TYPE_CHECKING, Final

import numpy as np

from ...outcomes.objective import ObjectiveVector
from ...runtime.deadline import NEVER, Deadline, monotonic, uninterrupted
from ...runtime.timetable import at_least_quick
from ...solver.kernel import search as search_kernel
from ..packing.exclusion import pod_limits
from ..packing.priced_model import has_array_model
from .count_limits import CountLimits
from .covering import Covering
from .daemon_nodes import nodes_for_daemons
from .joint_search import BuyingState
from .local_search import PurchaseSearch
from .master import PRICE, PurchaseMaster
from .supply import offer_of_each_node
from .unhelped import accepting_offers

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...framework.definitions.arrays import Ints
    from ...framework.state.state import State
    from ...outcomes.outcome import Outcome
    from .late_greedy import LateGreedy
    from .supply import Packing, Supply
    from .trial import Counts, PurchaseEvaluation

# After an evaluation, the next candidate waits this many times `trial_seconds`. A candidate that the replay
# confirms shows that local search can be trusted, so the wait then grows by the same factor.
_EVALUATION_INTERVAL: Final = 6
# The least time for the search of a round.
_ROUND_SECONDS: Final = 0.3
# Multiples of `trial_seconds`: for evaluating a packing, and for that after asking the filters about offers.
TRIALS_PER_CANDIDATE: Final = 2
_TRIALS_PER_TOP_UP: Final = 3
_MIN_TRIALS_LEFT: Final = 1.5  # for a hurried search to evaluate a candidate that is only cheaper


@dataclass(kw_only=True)
class PurchaseState(BuyingState):
    """The best purchase and the bounds.

    The inherited `problem` is that of the *sample*: the cluster with two new nodes of each offer.

    Attributes
    ----------
    supply : Supply
        The input: the request (`provisioning`), the `sample`, and the user's `limits` on a purchase. It also
        converts between packings and plans.
    best : PurchaseEvaluation
        The best evaluation.
    covering : Covering
        The greedy heuristic that chooses further nodes for unplaced pods.
    local_search : PurchaseSearch or None
        Holds the candidate; None if the problem has no array model.
    end : Deadline
        When the last evaluation should end. The methods stop earlier.
    late_greedy : LateGreedy or None
        Set if the search is *hurried*: there is no time to solve rounds, so an evaluation only replays its
        bindings, and kube-scheduler runs beside the search.
    """

    supply: Supply
    best: PurchaseEvaluation
    end: Deadline = NEVER
    late_greedy: LateGreedy | None = None
    _evaluated_packing: Packing | None = field(default=None, init=False)

    def __post_init__(self) -> None:
        super().__post_init__()
        self._final_deadline = self.deadline  # `_reserve_time_for_evaluation` moves `deadline` before this
        self._wait_starts_at = monotonic()
        self._wait_in_trials = _EVALUATION_INTERVAL
        self._thread = get_ident()
        self.covering = Covering(self.supply.sample, self.limits)
        self.local_search: PurchaseSearch | None = None
        if has_array_model(self.problem):
            self.local_search = PurchaseSearch(
                self.supply, self.covering, self.packing(), search_kernel.run_task
            )
        if self.late_greedy is not None:
            self._reserve_time_for_evaluation()  # there may be no plan without one

    def evaluate(self, outcome: Outcome, end: State | None = None) -> ObjectiveVector:
        """Return the tiers of `best`, for `update_incumbent`. The arguments are ignored."""
        return ObjectiveVector(self.provisioning.tier_values(self.best), {}, within_limits=True)

    def packing(self) -> Packing:
        """Return the best plan or candidate."""
        return self._candidate() or self._packing_of(self.best)

    def bounds_of_most_pods(self) -> tuple[int, int]:
        """Return the pods of a plan that reaches every level's bound, and a lower bound on its price."""
        costs: list[int] = []
        for name in self.supply.level_tiers:
            costs.append(-self.bound(name, costs))
        return -sum(costs), self.bound(PRICE, costs)

    def _packing_of(self, evaluation: PurchaseEvaluation) -> Packing:
        return self.supply.packing_of_plan(evaluation.counts, evaluation.plan.placed())

    # -- limits on new nodes --

    @cached_property
    def max_hosting_nodes(self) -> Counts:
        """The most nodes of each offer that can each host a pod, or make up their group's minimum."""
        sample, limits = self.supply.sample, self.limits
        accepted = sample.sizes @ (sample.pod_limits(sample.nodes) > 0)
        minimums = (limits.groups[offer.group].minimum for offer in limits.catalogue.offers)
        return limits.capped(map(max, accepted.tolist(), minimums))

    @cached_property
    def _nodes_for_daemons(self) -> list[int | None]:
        minimum_nodes = sum(self.limits.minimum)
        return nodes_for_daemons(self.problem, self.supply.sample.nodes.tolist(), minimum_nodes)

    def max_nodes_within_price(self, price: int | None) -> Counts | None:
        """Return the useful nodes of each offer that `price` can buy; None if there is no bound."""
        return self.limits.max_nodes(self.max_hosting_nodes, self._nodes_for_daemons, price)

    def count_limits(self) -> CountLimits:
        """Return the relaxation of the sample."""
        sample, prices = self.supply.sample, self.supply.node_prices.tolist()
        placeable = [len(pods) for pods in sample.placeable]
        return CountLimits(self.problem, sample.existing.tolist(), sample.nodes.tolist(), prices, placeable)

    def master_size(self, max_nodes: Counts) -> int:
        """Return the pairs of a class and a feasible node in the master problem.

        A new node counts at least once, even if only its DaemonSet pods fit on it.
        """
        sample = self.supply.sample
        one_node_per_offer = sample.nodes
        classes_by_offer = np.maximum(self._classes_by_node[one_node_per_offer], 1)
        return int(self._classes_by_node[sample.existing].sum() + classes_by_offer @ max_nodes)

    @cached_property
    def _classes_by_node(self) -> Ints:
        return np.asarray(np.count_nonzero(pod_limits(self.problem), axis=0))

    def master(self, max_nodes: Counts) -> PurchaseMaster:
        """Build the master problem."""
        return PurchaseMaster(self.provisioning, max_nodes, self.limits.budget, self.master_deadline)

    # -- plans --

    @property
    def best_purchase(self) -> Counts:
        """The purchase of the best plan."""
        return self.best.counts

    @property
    def best_bindings(self) -> Mapping[str, str] | None:
        """The node of each pod that the best plan binds; None if it is an inadmissible outcome of greedy."""
        return self.best.plan.placed() if self.best.plan.stats.admissible else None

    def solve_purchase(self, counts: Counts, seconds: float) -> bool:
        """Try a purchase; return whether its round was solved to optimality."""
        price = self.provisioning.catalogue.price(counts)
        if self.places_max_pods and price > self.best.price:
            return False  # it cannot be better, so its round is not solved at all
        return self.try_purchase(counts, seconds=seconds).proven

    def keep_unless_worse(self, evaluation: PurchaseEvaluation) -> None:
        """Keep a purchase with its round, unless it is worse than the best."""
        self.interrupted |= evaluation.plan.stats.interrupted
        if evaluation.objective <= self.best.objective:
            self.record_improvement(improved=evaluation.objective < self.best.objective)
            self.best = evaluation
            self.update_incumbent()
            if self.local_search is not None:
                self.local_search.keep_if_best(self._packing_of(evaluation))

    def try_purchase(
        self, counts: Counts, hint: Mapping[str, str] | None = None, seconds: float = 0
    ) -> PurchaseEvaluation:
        """Solve the round after a purchase, and keep the result unless it is worse than the best.

        `hint` maps pod keys to the node names from which the search starts. `seconds` is the time for the
        search, in addition to `trial_seconds`.
        """
        with uninterrupted():  # the search's deadline must not abort it; Ctrl-C still does
            if self.late_greedy is None or hint is None:
                seconds = max(seconds, _ROUND_SECONDS) + self.trial_seconds
                evaluation = self.provisioning.evaluate(counts, seconds, hint)
            else:
                self.late_greedy.request(counts)
                start = monotonic()
                evaluation = self.provisioning.evaluate_bindings(counts, hint, at_least_quick(self.end))
                self.trial_seconds = max(self.trial_seconds, (monotonic() - start) / TRIALS_PER_CANDIDATE)
                self._reserve_time_for_evaluation()
        self.keep_unless_worse(evaluation)
        return evaluation

    def has_time_for(self, n_trials: float) -> bool:
        """Whether some multiple of `trial_seconds` is left until the `end`, or is negligible."""
        return n_trials * self.trial_seconds <= at_least_quick(self.end).remaining

    def top_up(self, evaluation: PurchaseEvaluation) -> None:
        """Buy nodes for the pods that a plan leaves pending, while the filters accept them on some offer."""
        supply = self.supply
        while evaluation.placed_by_level != supply.provisioning.max_placed and not self.interrupted:
            if not self.has_time_for(_TRIALS_PER_TOP_UP):
                return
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
        if counts == evaluation.counts or not self.has_time_for(TRIALS_PER_CANDIDATE):
            return evaluation
        smaller = self.try_purchase(counts, hint=supply.node_name_by_pod(trimmed))
        return smaller if smaller.placed_by_level >= evaluation.placed_by_level else evaluation

    def _candidate(self) -> Packing | None:
        """Return the best packing of local search if it beats `best` and has not been evaluated."""
        local = self.local_search
        if (
            local is None
            or local.best is self._evaluated_packing
            or local.costs >= self.incumbent.valuation.costs
        ):
            return None
        return local.best

    def refresh_costs(self) -> tuple[int, ...]:
        """Before each turn, evaluate the candidate if it is due, and update and return `costs`."""
        if self.local_search is not None and self._candidate() is not None:
            self.costs = self.local_search.costs  # `gaps` reads these, so it now measures the candidate
            # A candidate without gaps would end the search, so it is evaluated at once. Helper threads leave
            # that to the calling one, which Ctrl-C reaches.
            if get_ident() != self._thread or (any(self.gaps()) and not self._is_evaluation_due()):
                self._reserve_time_for_evaluation()
                return self.costs
        self.commit_candidate()
        return self.costs

    def _is_evaluation_due(self) -> bool:
        return monotonic() - self._wait_starts_at >= self._wait_in_trials * self.trial_seconds

    def _reserve_time_for_evaluation(self) -> None:
        """End the search early enough to evaluate its last candidate.

        The time stays reserved after the present candidate is evaluated, since any later turn, even the last,
        may find another.
        """
        self.deadline = self._final_deadline.reserving(TRIALS_PER_CANDIDATE * self.trial_seconds)

    def commit_candidate(self) -> None:
        """Solve the candidate's round. If the filters reject pods, local search returns to the best plan."""
        if self.local_search is not None and (packing := self._candidate()) is not None:
            self._evaluated_packing = packing
            level_costs, _, _ = self.best.objective
            is_only_cheaper = self.local_search.costs[: len(level_costs)] == level_costs
            if self.late_greedy is not None and is_only_cheaper and not self.has_time_for(_MIN_TRIALS_LEFT):
                self.costs = self.incumbent.valuation.costs  # a lower price does not justify a late answer
                return
            start = monotonic()
            evaluation = self.try_purchase(
                self.supply.counts(packing.offers), self.supply.node_name_by_pod(packing)
            )
            # Whether even the best replayed plan is worse than the packing.
            is_rejected = self.local_search.costs < self.incumbent.valuation.costs
            if is_rejected:
                self.top_up(evaluation)
                self.local_search.restart(self.packing())
            else:
                self._wait_in_trials *= _EVALUATION_INTERVAL
            # An evaluation can take far longer than `trial_seconds`, so its duration is added to the wait.
            now, duration = monotonic(), monotonic() - start
            self._wait_starts_at = now + duration
        self.costs = self.incumbent.valuation.costs
