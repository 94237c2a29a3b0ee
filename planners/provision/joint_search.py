"""The search method that chooses new nodes and places pods in one CP-SAT model, the *master problem*.

Provisioning and consolidation share it, each with its own `BuyingState`. A *purchase*
(`Counts`) is a number of new nodes for each offer. The master problem is a relaxation, so each purchase that
it proposes is checked by solving the round on those nodes, and is then excluded. Its bounds are withdrawn
if it rejects the best plan.

A `tier` is an index into `state.names`, and the tiers *above* it are the more important ones. A tier is
*closed* once the best plan attains its bound, and *open* until then; its entry in `state.gaps()` is the
difference.
"""

from __future__ import annotations

from abc import abstractmethod
from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING, Final

from ...models import tiers
from ...models.inputs.purchases import PRICE_SCALE
from ...outcomes.bound import Source
from ...outcomes.outcome import Outcome
from ...runtime.deadline import monotonic
from ...solver.search.scheduler import Method
from ..packing.planner_state import PlannerState

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ...outcomes.objective import TierValue
    from ...runtime.deadline import Deadline
    from ..packing.lexicographic import LexicographicResult
    from .count_limits import CountLimits
    from .limits import PurchaseLimits
    from .master import PurchaseMaster
    from .trial import Counts, ProvisioningProblem

# The model's size is measured in pairs of a pod class and a node.
_MAX_PAIRS: Final = 20_000  # a larger model is not worth solving
_FEW_PAIRS: Final = 1_200  # a model up to this size is small, and gets the first turn
# Other methods count the nodes of each offer. The encoders need an object for each, with its DaemonSet pods.
_MAX_CANDIDATE_NODES: Final = 500
# A first turn has a base time and a time for each pair. A small model also gets a share of the time limit.
_BASE_SECONDS: Final = 1
_SECONDS_PER_PAIR: Final = 2e-4
_SMALL_MODEL_SHARE: Final = 0.1
# The time that is kept for checking the last proposal, as a multiple of `trial_seconds`.
_RESERVED_TRIALS: Final = 1.5
# A turn has run out of time if what is left of it is less than this share of the time that it has used.
_LEFTOVER_SHARE: Final = 0.1
# The share of the remaining time in which the model may show that it rejects the best plan.
_ACCEPTANCE_SHARE: Final = 0.05
_REJECTED: Final = "the model of purchases rejects a valid plan"


@dataclass(kw_only=True)
class BuyingState(PlannerState):
    """The state of a search whose plans buy nodes.

    The inherited `incumbent` cannot hold a purchase, so a subclass keeps the best plan itself. The incumbent
    has only that plan's tier values, from which `value`, `is_proven` and `gaps` are computed.

    Attributes
    ----------
    provisioning : ProvisioningProblem
    limits : PurchaseLimits
    trial_seconds : float
        The time that the round after one purchase takes, without any search.
    announce_step : callable
        Called with each step's description.
    solved_purchases : list
        Purchases whose optimum is known, and no better than the best plan.
    """

    provisioning: ProvisioningProblem
    limits: PurchaseLimits
    trial_seconds: float
    announce_step: Callable[[str], None]
    solved_purchases: list[Counts] = field(default_factory=list)
    _affordable: dict[tuple[Counts, Counts, int], Counts] = field(default_factory=dict, init=False)

    def announce_search(self, step: str) -> None:
        """Announce a step of the search, with the best purchase's pods and price, and the price's bound."""
        price, bound = self.costs[self.names.index(tiers.PRICE)], self.bound(tiers.PRICE, self.costs)
        n_placed = -sum(self.costs[: len(self.provisioning.levels)])
        placed = f"pods {n_placed}, " if n_placed > 0 else ""
        best = f"{placed}price {price / PRICE_SCALE:.15g}, bound {bound / PRICE_SCALE:.15g}"
        self.announce_step(f"{step} ({best})" if price else step)

    def counted_bound(self, name: str) -> int:
        """Return all pending pods for a placement tier, and 0 for a cost."""
        return self.provisioning.counted_bound(name)

    def trivial_bound(self, name: str) -> int:
        """Return the number of pods that have a feasible node for a placement tier, and 0 for a cost."""
        levels = map(tiers.scheduled, self.provisioning.levels)
        return dict(zip(levels, self.provisioning.max_placed, strict=True)).get(name, 0)

    @property
    def places_max_pods(self) -> bool:
        """Whether the best plan or candidate places as many pods as any purchase."""
        return not any(self.gaps()[: len(self.provisioning.levels)])

    @property
    def master_deadline(self) -> Deadline:
        """The time after which a proposal of the master problem could no longer be checked."""
        return self.deadline.reserving(_RESERVED_TRIALS * self.trial_seconds)

    def max_useful_nodes(self) -> Counts | None:
        """Return the most nodes of each offer that a plan as good as the best can use; None if unbounded."""
        levels = self.provisioning.levels
        if not all(self.is_proven(tiers.scheduled(level)) for level in levels):
            return self.max_nodes_within_price(None)  # one more pod is worth any price
        values = self.incumbent.valuation.by_name()
        placed, price = {level: values[tiers.scheduled(level)] for level in levels}, values[tiers.PRICE]
        if (counts := self.max_nodes_within_price(price)) is None:
            return None
        key = counts, tuple(placed.values()), price
        if key not in self._affordable:
            self._affordable[key] = self.count_limits().affordable(counts, placed, price)
        return self._affordable[key]

    def pairs_in_master(self) -> float:
        """Return the size of the master problem; infinite if it would have too many nodes."""
        if self.master_size((0,) * len(self.limits.minimum)) > _MAX_PAIRS:
            return inf  # the existing nodes are too many already, and `max_useful_nodes` is slow
        max_nodes = self.max_useful_nodes()
        return (
            inf if max_nodes is None or sum(max_nodes) > _MAX_CANDIDATE_NODES else self.master_size(max_nodes)
        )

    def update_incumbent(self) -> None:
        """Give the incumbent the tier values of a new best plan, which a subclass's `evaluate` returns."""
        no_moves = Outcome()
        self.incumbent.offer(no_moves, self.evaluate(no_moves))

    @property
    @abstractmethod
    def best_purchase(self) -> Counts:
        """The purchase of the best plan."""

    @property
    @abstractmethod
    def best_bindings(self) -> Mapping[str, str] | None:
        """The node of each pod that the best plan binds; None if it is an inadmissible outcome of greedy."""

    @abstractmethod
    def max_nodes_within_price(self, price: int | None) -> Counts | None:
        """Return the useful nodes of each offer that `price` can buy; None if there is no bound."""

    @abstractmethod
    def count_limits(self) -> CountLimits:
        """Return the relaxation that limits the nodes of each offer further."""

    @abstractmethod
    def master_size(self, max_nodes: Counts) -> int:
        """Return the pairs of a class and a node in the master problem."""

    @abstractmethod
    def master(self, max_nodes: Counts) -> PurchaseMaster:
        """Build the master problem; raise `OutOfTime` at `master_deadline`."""

    @abstractmethod
    def solve_purchase(self, counts: Counts, seconds: float) -> bool:
        """Search the round after a purchase, and offer the result; return whether it is proven."""


class JointModel(Method):
    """The master problem proposes a purchase. Solving its round confirms it or rules it out."""

    name = "CP-SAT"
    state: BuyingState

    def applies(self, tier: int) -> bool:
        """Whether the model is small enough, and this is the first open tier. It solves all tiers."""
        state = self.state
        is_withdrawn = Source.PURCHASE_MASTER in state.incumbent.withdrawn
        return not (is_withdrawn or any(state.gaps()[:tier])) and state.pairs_in_master() <= _MAX_PAIRS

    def is_urgent(self, tier: int) -> bool:
        """Whether the model is small, and has had no turn."""
        statistics = self.state.tally(self.name)
        return statistics.turns == 0 and self.state.pairs_in_master() <= _FEW_PAIRS

    def first_budget(self, tier: int) -> float:
        """Return a long first turn, because a turn does not continue the previous one."""
        size = self.state.pairs_in_master()
        extra_for_small_model = (
            _SMALL_MODEL_SHARE * self.state.options.time_limit if size <= _FEW_PAIRS else 0
        )
        return extra_for_small_model + _BASE_SECONDS + _SECONDS_PER_PAIR * size

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Evaluate proposals until the model's optimum is no better than the best plan.

        Return whether the turn used nearly all its time, in which case a longer one may help.
        """
        state = self.state
        state.commit_candidate()  # evaluate any candidate, so that the best plan is up to date
        state.announce_search("round and purchase as one model")
        max_nodes = state.max_useful_nodes()
        if max_nodes is None:
            return False
        start = monotonic()
        master = state.master(max_nodes)
        deadline = min(deadline, state.master_deadline)
        accepted = None  # the costs of the last plan that the model was tested with
        while not (deadline.expired or state.interrupted):
            # A purchase with more nodes than the model has cannot be proposed anyway.
            master.excluded = [
                counts for counts in state.solved_purchases if all(map(int.__le__, counts, max_nodes))
            ]
            result, counts = master.search(deadline)
            state.interrupted |= result.interrupted
            if self._withdraw_if_beaten(master, max_nodes, result):
                return False
            # A cut hides the best plan from that comparison, so the model is asked about it separately.
            costs = state.incumbent.valuation.costs
            if (
                (result.bounds or result.infeasible)
                and state.best_purchase in master.excluded
                and costs != accepted
            ):
                if self._withdraw_if_rejected(master):
                    return False
                accepted = costs
            if result.infeasible:
                # No other purchase exists. If the best is among the excluded, its plan is optimal.
                if state.best_purchase in master.excluded:
                    self._record_bounds(state.incumbent.valuation.by_name())
                break
            all_closed = self._record_bounds(result.bounds)
            if all_closed or counts is None or counts in master.excluded:
                break
            # The check gets half the turn's full length, even if less is left of the turn, since a proposal
            # is useless unchecked. It never gets more than half of what is left of the whole search.
            elapsed = monotonic() - start
            turn_length = elapsed + deadline.remaining
            is_solved = state.solve_purchase(counts, min(turn_length, state.deadline.remaining) / 2)
            # The best plan may have improved, so it may now beat the same bounds, or attain more of them.
            if self._withdraw_if_beaten(master, max_nodes, result):
                return False
            all_closed = self._record_bounds(result.bounds)
            is_unproven = not (result.optimal and is_solved)  # the proposal, or the result of its check
            if all_closed or is_unproven:
                break
            if counts not in state.solved_purchases:
                state.solved_purchases.append(counts)
        return deadline.remaining < _LEFTOVER_SHARE * (monotonic() - start)

    def _withdraw_if_beaten(
        self, master: PurchaseMaster, max_nodes: Counts, result: LexicographicResult
    ) -> bool:
        """Withdraw the model's bounds if it has the best plan's purchase, and yet that plan beats them."""
        state = self.state
        purchase = state.best_purchase
        if purchase in master.excluded or any(map(int.__gt__, purchase, max_nodes)):
            return False
        bounded = [tier for tier in state.incumbent.valuation.tiers if tier.name in result.bounds]
        min_costs = [state.incumbent.cost_of_value(tier.name, result.bounds[tier.name]) for tier in bounded]
        is_beaten = result.infeasible or [tier.cost for tier in bounded] < min_costs
        if not is_beaten or state.best_bindings is None:
            return False
        state.incumbent.withdraw(Source.PURCHASE_MASTER, _REJECTED)
        return True

    def _withdraw_if_rejected(self, master: PurchaseMaster) -> bool:
        """Withdraw the model's bounds if, without its cuts, it rejects the best plan."""
        state = self.state
        values, bindings = state.incumbent.valuation.by_name(), state.best_bindings
        deadline = state.master_deadline.fraction(_ACCEPTANCE_SHARE)
        if bindings is None or not master.rejects(state.best_purchase, values, bindings, deadline):
            return False
        state.incumbent.withdraw(Source.PURCHASE_MASTER, _REJECTED)
        return True

    def _record_bounds(self, master_bounds: Mapping[str, int]) -> bool:
        """Record the master problem's bounds; return whether all tiers are closed."""
        state = self.state
        state.commit_candidate()
        bounds = bounds_of_all_purchases(state.incumbent.valuation.tiers, master_bounds)
        for tier, (name, bound) in enumerate(bounds.items()):
            state.add_bound(name, bound, state.values_above(tier), Source.PURCHASE_MASTER)
        return not any(state.gaps())


def bounds_of_all_purchases(best: Sequence[TierValue], master_bounds: Mapping[str, int]) -> dict[str, int]:
    """Turn the master problem's bounds into bounds for all purchases, including the excluded ones.

    `best` has the tiers of the best plan, and no excluded purchase is better than that plan. So a tier's
    bound is the master's bound or the best plan's value, whichever is better. The result ends with the first
    tier in which another purchase may still beat the best plan.
    """
    bounds: dict[str, int] = {}
    for tier in best:
        if tier.name not in master_bounds:
            break
        master_bound = master_bounds[tier.name]
        better = max if tier.sense == "max" else min
        bounds[tier.name] = better(master_bound, tier.value)
        others_may_be_better = bounds[tier.name] != tier.value
        if others_may_be_better:
            break
        others_are_worse = master_bound != tier.value
        if others_are_worse:  # they lose in this tier, so the best plan is optimal in all tiers
            return {each.name: each.value for each in best}
    return bounds
