"""The state of a search for a consolidation: the best plan, the bounds, and the purchases tried so far.

A *purchase* (`Counts`) is a number of new nodes for each offer. The tiers are those of rebalancing, followed
by `nodes`, the number of new nodes.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final

from ...encoders.moves import n_pending
from ...models import tiers
from ...outcomes.objective import ObjectiveVector, TierValue
from ...outcomes.outcome import Outcome
from ...runtime.deadline import OutOfTime, uninterrupted
from ...runtime.timetable import at_least_quick
from ..packing.priced_model import NEW_NODES_TIER
from ..provision.count_limits import CountLimits
from ..provision.daemon_nodes import nodes_for_daemons
from ..provision.joint_search import BuyingState
from ..provision.master import PurchaseMaster
from ..rebalance.decoding import outcome_of
from ..rebalance.search import MoveSearch
from ..rebalance.value import value_of
from .relaxation import FirstBounds, Sample, build_sample
from .round import PurchaseRound

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...runtime.progress import ProgressListener
    from ...solver.spare_core import SpareCoreTask
    from ..provision.trial import Counts
    from .round import ConsolidationRequest

# A new node has its own DaemonSet pods and literals, so it enlarges the master problem by at least this much.
_MIN_PAIRS_PER_NEW_NODE: Final = 100
# The share of a search for moves in which kube-scheduler's bindings are a start worth waiting for.
_GREEDY_SHARE: Final = 0.2


@dataclass(frozen=True)
class PurchasePlan:
    """The round after a purchase, with a plan of moves and its tiers."""

    purchase_round: PurchaseRound
    outcome: Outcome
    value: ObjectiveVector
    has_preferences: bool = False  # whether the search has already applied them

    @classmethod
    def of(
        cls, round_: PurchaseRound, moves: Sequence[Move], *, has_preferences: bool = False
    ) -> PurchasePlan:
        """Evaluate some moves."""
        outcome, end = outcome_of(round_.problem, moves)
        value = value_of(round_.move_round.cluster, round_.move_round.mobility, outcome, end)
        return cls(round_, outcome, value, has_preferences)

    @property
    def tiers(self) -> tuple[TierValue, ...]:
        """The objective value: the tiers of the moves, then the number of nodes bought."""
        return (*self.value.tiers, TierValue(NEW_NODES_TIER, "min", sum(self.purchase_round.counts)))

    @property
    def costs(self) -> tuple[int, ...]:
        """The objective value as costs; less is better."""
        return tuple(tier.cost for tier in self.tiers)


@dataclass(kw_only=True)
class ConsolidationState(BuyingState):
    """The best plan and the bounds.

    The inherited `problem` is the round after the smallest purchase that the groups' minimum sizes allow.

    Attributes
    ----------
    listener : ProgressListener
        Receives the progress of building rounds.
    best : PurchasePlan
        The best plan, with its purchase.
    plan_by_purchase : dict
        Purchase -> its plan. It has the plans with which the search starts, and each later plan that was the
        best when it was found. Any other purchase needs its round built again.
    first_bounds : SpareCoreTask or None
        The process that computes the first bounds, until they have been recorded.
    has_missed_first_bounds : bool
        Whether that process was too late, or was killed.
    preference_seconds : float
        That of each search for moves (`MoveState`).
    """

    request: ConsolidationRequest
    best: PurchasePlan
    listener: ProgressListener
    plan_by_purchase: dict[Counts, PurchasePlan] = field(default_factory=dict)
    first_bounds: SpareCoreTask[FirstBounds] | None = None
    has_missed_first_bounds: bool = False
    preference_seconds: float = 0.0
    _searches: int = field(default=0, init=False)

    def evaluate(self, outcome: Outcome, end: State | None = None) -> ObjectiveVector:
        """Return the tiers of `best`, for `update_incumbent`. The arguments are ignored."""
        return ObjectiveVector(self.best.tiers, {}, within_limits=True)

    @property
    def best_purchase(self) -> Counts:
        """The purchase of the best plan."""
        return self.best.purchase_round.counts

    @property
    def best_bindings(self) -> Mapping[str, str]:
        """The node of each pending pod and replacement that the best plan binds."""
        cluster = self.best.purchase_round.move_round.cluster
        return {cluster.pods[i].key: cluster.node_names[n] for i, n in self.best.outcome.placed.items()}

    @cached_property
    def sample(self) -> Sample:
        """The problem with an optional new node of each offer."""
        return build_sample(self.request, self.limits, self.listener)

    @cached_property
    def _nodes_for_daemons(self) -> list[int | None]:
        """By offer, the most nodes that can be worth buying only for their DaemonSet pods.

        For example, a pod with affinity to a DaemonSet may need one of its pods in the zone.
        """
        problem, nodes = self.sample
        one_node_per_offer = [offer_nodes[0] for offer_nodes in nodes]
        # The nodes that only fill a group to its minimum run DaemonSet pods too, which spread must balance.
        minimum_nodes = sum(self.request.min_group_size.values())
        return nodes_for_daemons(problem, one_node_per_offer, minimum_nodes)

    @property
    def _max_price(self) -> int | None:
        """The best plan's price, once no more pods can be placed."""
        return self.value(tiers.PRICE) if self.places_max_pods else None

    def max_hosting_nodes(self) -> Counts:
        """Return the most nodes of each offer that can each host a pod, or replace their whole group."""
        return self.request.max_hosting_nodes(self.limits, len(self.problem.cluster.pending), self._max_price)

    def max_nodes_within_price(self, price: int | None) -> Counts | None:
        """Return the useful nodes of each offer that `price` can buy; None if there is no bound."""
        return self.limits.max_nodes(self.max_hosting_nodes(), self._nodes_for_daemons, price)

    def count_limits(self) -> CountLimits:
        """Return the relaxation of the problem with sample nodes."""
        problem, nodes = self.sample
        mobility = problem.mobility
        assert mobility is not None
        assert mobility.prices is not None
        existing = sorted(set(range(problem.cluster.n_nodes)).difference(*nodes))
        placeable = [n_pending(problem, cls) if cls.mask.any() else 0 for cls in problem.classes]
        offered = [offer_nodes[0] for offer_nodes in nodes]
        return CountLimits(problem, existing, offered, mobility.prices.tolist(), placeable)

    def master_size(self, max_nodes: Counts) -> int:
        """Estimate the pairs of a class and a node in the master problem."""
        classes, new_nodes = len(self.problem.classes), sum(max_nodes)
        return max(classes * (new_nodes + self.problem.cluster.n_nodes), _MIN_PAIRS_PER_NEW_NODE * new_nodes)

    def master(self, max_nodes: Counts) -> PurchaseMaster:
        """Build the master problem."""
        deadline = self.master_deadline
        round_on = partial(self.request.round_on, listener=deadline.enforcing(self.listener), prepaid=False)
        return PurchaseMaster(self.provisioning, max_nodes, None, deadline, round_on)

    def keep_if_best(self, plan: PurchasePlan) -> None:
        """Keep a replayed plan if it is better than the best."""
        if plan.costs < self.best.costs:
            self.record_improvement(improved=True)
            self.best = self.plan_by_purchase[plan.purchase_round.counts] = plan
            self.update_incumbent()

    def solve_purchase(
        self,
        counts: Counts,
        seconds: float,
        targets: Mapping[str, str] | None = None,
        unused: Collection[str] = (),
    ) -> bool:
        """Search the moves after a purchase, and keep a better plan; return whether the result is proven.

        Each search has another seed. It continues from the purchase's plan in `plan_by_purchase` if there is
        one, and otherwise builds the round again and starts from kube-scheduler's bindings. `targets` is a
        further start: the nodes of pending and running pods, in the order of binding. So is emptying the
        `unused` nodes.
        """
        if counts in self.solved_purchases:
            return True
        self.announce_search(f"moves with {sum(counts)} new nodes")
        with uninterrupted():  # the outer search's deadline must not abort it; Ctrl-C still does
            start = self.plan_by_purchase.get(counts)
            round_ = (
                PurchaseRound(self.request, counts, self.listener) if start is None else start.purchase_round
            )
            seed = (self.options.seed + self._searches) % 2**31
            problem = round_.problem
            seconds = min(seconds, at_least_quick(self.deadline).remaining)  # building the round took time
            options = replace(self.options, time_limit=max(seconds, 1e-6), prefer="none", seed=seed)
            search = MoveSearch(problem, options, None, self.listener)
            search.state.indexing_seconds = self.trial_seconds
            search.state.preference_seconds = self.preference_seconds
            outcome = Outcome() if start is None else start.outcome
            if not outcome.moves:
                with suppress(OutOfTime):
                    # Without any plan so far, kube-scheduler's may be the only one that there is time for.
                    share = _GREEDY_SHARE if self.best.outcome.moves else 1
                    deadline = at_least_quick(search.state.deadline.fraction(share))
                    outcome, _ = outcome_of(problem, round_.greedy_moves(deadline))
            search.state.offer_final_state(targets or {}, unused)
            search.run([outcome])
        self._searches += 1
        self.interrupted |= search.state.interrupted  # by Ctrl-C
        incumbent = search.state.incumbent
        has_preferences = incumbent.best is search.state.plan_with_preferences
        self.keep_if_best(PurchasePlan(round_, incumbent.best, incumbent.valuation, has_preferences))
        if all(map(search.state.is_proven, search.state.names)):
            self.solved_purchases.append(counts)
        return counts in self.solved_purchases
