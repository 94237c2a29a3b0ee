"""Search for the cheapest consolidation.

The baseline (`one_by_one`) gives a first plan. Four methods then take turns under the solver's scheduler:
the aggregate relaxation, a search for moves, provisioning, and CP-SAT on the master problem. A *purchase*
(`Counts`) is a number of new nodes for each offer. It is evaluated by searching for moves with those nodes.

A `tier` is an index into `state.names`, and the tiers *above* it are the more important ones. A tier is
*closed* once the best plan attains its bound, and *open* until then; its entry in `state.gaps()` is the
difference.
"""

from __future__ import annotations

import math
from collections import defaultdict
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

from ....models import tiers
from ....solver.deadline import Deadline, monotonic
from ....solver.plans.bound import Source
from ....solver.search.params import DEFAULT
from ....solver.search.scheduler import Method
from ...disruption.rebalance.relaxation import MoveRelaxation
from ...packing.aggregate.relaxation import AggregateMethod
from ..joint_search import JointModel
from ..provision.estimate import Estimator
from ..provision.order import PurchaseLimits
from ..provision.sample import sample_offers
from ..second_opinion import schedule_and_challenge
from .one_by_one import one_by_one
from .provisioned import Provisioning
from .round import PurchaseRound
from .state import ConsolidationState, PurchasePlan

if TYPE_CHECKING:
    from collections.abc import Callable

    from ....models.progress import ProgressListener
    from ..provision.trial import Counts
    from .round import ConsolidationRequest

# Shares of the remaining time.
_BASELINE_SHARE: Final = 0.1
_PURCHASE_SHARE: Final = 0.4  # for one of several purchases
_RELAXATION_SHARE: Final = 0.05
# Multiples of `trial_seconds`, which is the time that building the round after one purchase takes.
_TRIALS_PER_PURCHASE: Final = 3  # the minimum for searching one purchase
_TRIALS_FOR_ANSWER: Final = 4  # reserved for building the result document


def search(
    request: ConsolidationRequest,
    deadline: Deadline,
    begin: Callable[[str], None],
    listener: ProgressListener,
) -> tuple[ConsolidationState, PurchasePlan]:
    """Return the final state of the search, and the baseline's plan.

    `begin` is called with each step's description.
    """
    provisioning = request.provisioning
    limits = PurchaseLimits(provisioning.catalogue, budget=None)
    begin("one node at a time")
    # The nodes that the cluster autoscaler would buy for the pending pods.
    autoscaler_purchase = limits.minimum
    if provisioning.pending and provisioning.catalogue.offers:
        estimator = Estimator(provisioning, sample_offers(provisioning), limits)
        autoscaler_purchase, _ = estimator.choose_purchase("price")

    # The fallback plan buys only what the groups' minimum sizes require, and moves nothing.
    start = monotonic()
    unchanged = PurchasePlan.of(PurchaseRound(request, limits.minimum, listener), moves=())
    trial_seconds = monotonic() - start
    deadline = deadline.reserving(min(_TRIALS_FOR_ANSWER * trial_seconds, deadline.remaining / 4))

    # The baseline starts from the autoscaler's purchase.
    if autoscaler_purchase == limits.minimum:
        autoscaler_round = unchanged.purchase_round
    else:
        autoscaler_round = PurchaseRound(request, autoscaler_purchase, listener)
    baseline_deadline = deadline.fraction(_BASELINE_SHARE).reserving(trial_seconds)
    baseline = PurchasePlan.of(*one_by_one(request, autoscaler_round, listener, baseline_deadline))

    state = ConsolidationState(
        unchanged.purchase_round.problem,
        replace(provisioning.options, time_limit=max(deadline.remaining, 1e-6), tiers=None),
        params=DEFAULT,
        progress=None,
        start=monotonic(),
        provisioning=provisioning,
        limits=limits,
        trial_seconds=trial_seconds,
        announce_step=begin,
        request=request,
        best=min(unchanged, baseline, key=lambda plan: plan.costs),
        listener=listener,
        plan_by_purchase={plan.purchase_round.counts: plan for plan in (unchanged, baseline)},
    )
    purchases = list(dict.fromkeys([autoscaler_purchase, baseline.purchase_round.counts]))
    schedule_and_challenge(state, methods(state, purchases))
    return state, baseline


def methods(state: ConsolidationState, purchases: list[Counts]) -> list[Method]:
    """Return the methods, in the order in which urgent ones get their turns. They share `purchases`."""
    joint_model = JointModel(state)
    moves, provisioning = PurchaseMoves(state, purchases), Provisioning(state, joint_model)
    # The relaxation's purchases make use of moves, whereas provisioning packs new nodes better.
    planning = (provisioning, moves) if provisioning.pending_share > 0.5 else (moves, provisioning)
    return [AggregateBounds(state, purchases), *planning, joint_model]


class AggregateBounds(AggregateMethod):
    """The aggregate relaxation. Its first turn adds its purchase, rounded down and up, to `purchases`."""

    state: ConsolidationState

    def __init__(self, state: ConsolidationState, purchases: list[Counts]) -> None:
        super().__init__(state)
        self._purchases = purchases

    @cached_property
    def _relaxation(self) -> tuple[MoveRelaxation, list[list[int]]]:
        """The relaxation, and each offer's nodes in it."""
        state = self.state
        problem, nodes_by_offer = state.problem_with_sample_nodes
        # The problem has only a few nodes of each offer, so the first may be bought repeatedly. If an offer
        # has 3 nodes and 10 can be useful, they get 8, 1 and 1 copies.
        copies = {}
        for (first, *others), max_nodes in zip(nodes_by_offer, state.max_hosting_nodes(), strict=True):
            copies[first] = max_nodes - len(others)
            copies.update(dict.fromkeys(others, 1))
        return MoveRelaxation(problem, state.names, copies), nodes_by_offer

    def _bound_placements(self) -> None:
        """Bound the placed pods of each priority: a pod counts only if some node or offer accepts it."""
        state, provisioning = self.state, self.state.request.provisioning
        problem, _ = state.problem_with_sample_nodes
        pods = problem.cluster.pods
        provisioning.set_placeable_pods(
            pods[i].key for cls in problem.classes if cls.mask.any() for i in cls.pods
        )
        for name in map(tiers.scheduled, provisioning.levels):
            state.add_bound(name, state.trivial_bound(name), (), Source.FEASIBLE_NODES)

    def applies(self, tier: int) -> bool:
        """Whether the tier has no bound yet for the current values above it.

        The last tier, the number of new nodes, only breaks ties, and is left to the master problem.
        """
        return self.state.names[tier] != self.state.names[-1] and super().applies(tier)

    def is_urgent(self, tier: int) -> bool:
        """Whether it has had no turn, or all tiers above are closed."""
        return not self._bounded or not any(self.state.gaps()[:tier])

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Bound a tier; return False, since it is bounded only once for the same values above it."""
        state = self.state
        state.announce_step("aggregate relaxation bound")
        is_first_turn = not self._bounded
        if is_first_turn:
            self._bound_placements()  # first, because tighter bounds can make the relaxation smaller
        relaxation, _ = self._relaxation
        seconds = max(_RELAXATION_SHARE * state.deadline.remaining, 1.0)
        if is_first_turn:
            proposals = self._propose(Deadline.after(seconds))
            # They are tried after the autoscaler's purchase, which comes first.
            self._purchases[1:1] = [counts for counts in proposals if counts not in self._purchases]
        self._bound_tier(relaxation, tier, Deadline.after(seconds))
        return False

    def _propose(self, deadline: Deadline) -> list[Counts]:
        """Return the relaxation's purchase for placing all pods, rounded down and rounded up.

        The nodes of a group are spread evenly over its offers of equal price, which are its zones.
        """
        state, limits = self.state, self.state.limits
        relaxation, nodes = self._relaxation
        levels = map(tiers.scheduled, state.request.provisioning.levels)
        used = relaxation.suggested_use(deadline, [(name, state.bound(name, ())) for name in levels])
        if not used:
            return []
        equivalent: dict[tuple[str, int], list[int]] = defaultdict(list)
        for k, offer in enumerate(limits.catalogue.offers):
            equivalent[offer.group, offer.price].append(k)
        rounded_down = rounded_up = limits.minimum
        for offers in equivalent.values():
            # The fractional number of nodes beyond the minimum purchase, from which both results start.
            count = sum(sum(used.get(node, 0) for node in nodes[k]) - limits.minimum[k] for k in offers)
            for _ in range(math.floor(count)):
                rounded_down = limits.with_one_node(offers, rounded_down)
            for _ in range(math.ceil(count)):
                rounded_up = limits.with_one_node(offers, rounded_up)
        return list(dict.fromkeys((rounded_down, rounded_up)))


class PurchaseMoves(Method):
    """Runs the search of `rebalance` after each purchase in `purchases`, and then again after the best."""

    name = "moves"
    state: ConsolidationState

    def __init__(self, state: ConsolidationState, purchases: list[Counts]) -> None:
        super().__init__(state)
        self._purchases = purchases

    def applies(self, tier: int) -> bool:
        """Whether a purchase is left, and there is time for its round. It works on all tiers at once."""
        state = self.state
        has_work = bool(self._purchases) or state.best_purchase not in state.solved_purchases
        return has_work and not any(state.gaps()[:tier]) and state.deadline.remaining > state.trial_seconds

    def is_urgent(self, tier: int) -> bool:
        """Whether a purchase has yet to be tried."""
        return bool(self._purchases)

    def first_budget(self, tier: int) -> float:
        """Return a large share of the time, because the search restarts in each turn."""
        return _PURCHASE_SHARE * self.state.options.time_limit

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Search the moves after one purchase."""
        state, trial_seconds = self.state, self.state.trial_seconds
        counts = self._purchases.pop(0) if self._purchases else state.best_purchase
        is_round_built = counts in state.plan_by_purchase
        remaining = state.deadline.remaining - (0 if is_round_built else trial_seconds)
        if remaining > trial_seconds:
            seconds = max(_PURCHASE_SHARE * remaining, _TRIALS_PER_PURCHASE * trial_seconds)
            state.solve_purchase(counts, min(seconds, remaining))
        return True
