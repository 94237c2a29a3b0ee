"""One thread's local search, which drives the compiled kernel.

To improve a tier, it *parks* (takes out) the items that only lower tiers count, lowers the tier's cost, and
then rebuilds the lower tiers; `improve_in_place` parks nothing. Tiers are numbered from 1; entry 0 of the
state's `cost` counts breaches of hard limits.

There are two operators. An *insertion* overloads a node and then *repairs* that by moving other pods. An
*ejection chain* takes out the pods in the way, and places those in turn. Effort is counted in *steps* of
either, and *patience* is the number of steps that a repair may take without a gain. Neither raises the tier's
cost, except while the search *anneals*.

An *item* is a pod that the search decides on. It is *absent* if its node is `NONE`, which equals the array
model's `OUT`. Its *footprint* is its load at the dual prices of the capacities. `solver.kernel.search_state`
describes the state `s`, and `solver.kernel.search` the tasks that `Walk._run` starts.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from itertools import product
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...runtime.deadline import Deadline
from ...runtime.work import STEP, charge
from ..arrays.model import Assignment
from ..kernel import search
from ..kernel.search_state import (
    AFFINITY,
    ANY_CARDS,
    EXCESS,
    FOOTPRINT_WEIGHT,
    GANG_KEY,
    HARD,
    KEEPS_LOWER_TIERS,
    N_CHANGES,
    N_OVERLOADED,
    NO_KEY,
    NONE,
    RULE,
    STEPS,
    TARGET_CARDS,
    TARGET_NODE,
    TEMPERATURE,
    TIER,
    TOTAL_OVERLOAD,
)
from .effort import FIRST_PATIENCE, QUICK_PATIENCE, Effort
from .state import copy_state

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ..arrays.model import ArrayModel
    from ..kernel.compiler import Kernel
    from ..kernel.search_state import SearchArrays
    from ..kernel.tables import FloatMatrix, FloatVector

# Repair steps without a gain after which an insertion fails, when matching another solution.
_MATCHING_PATIENCE: Final = 2_048
# The usual steps of chains per step of insertion, and the same if gangs choose a domain, since only chains
# move those.
_CHAIN_RATIO: Final = 0.6
_CHAIN_RATIO_FOR_GANGS: Final = 3.0
# Annealing takes this share of a search's time, with a constant patience.
_ANNEALING_SHARE: Final = 0.85
_ANNEALING_PATIENCE: Final = 64
# It draws its first temperature from a range, since gangs need more than single pods, and cools by a factor.
_FIRST_TEMPERATURES: Final = (0.3, 3.0)
_COOLING: Final = 12
# Capacity that is freed counts with this share of its dual value there, since only some of it gets used.
_FREED_VALUE: Final = 0.6
# The steps of one call of the kernel. The deadline is checked only between calls.
_BATCH: Final = 8_000
# The items of one call of the task `FILL`, which has no limit on steps.
_CHUNK: Final = 2_000
# A pass of insertions or of chains gets at least this many steps for each unit of patience.
_MIN_STEPS_PER_PATIENCE: Final = 16
# A pass of insertions also gets at least this many steps for each item that affects the tier.
_MIN_STEPS_PER_CANDIDATE: Final = 4
# While the costs of a hint are matched: the steps for each unit of patience, both for the insertions into a
# tier that is still worse and for the chains.
_REGAIN_STEPS_PER_PATIENCE: Final = 8
# Before that, passes buy back a few items of each higher tier, for these extra costs in the last one.
_EXTRA_COSTS: Final = (0, 1, 4)
_MAX_BOUGHT: Final = 30
# The steps of one call of the task `REPLACE`.
_REPLACE_STEPS: Final = 4 * _BATCH
# A call of the kernel is charged these extra steps, and one more for every `_ITEMS_PER_STEP` items.
_STEPS_PER_CALL: Final = 10
_ITEMS_PER_STEP: Final = 20
# The weight of the footprint in a repair, relative to an overload of the same amount.
_PRICE_WEIGHT: Final = 0.2
# Nodes on which the footprint of each class is evaluated.
_PRICED_NODES: Final = 64
# Footprints that differ by less than this count as equal.
_FOOTPRINT_TOLERANCE: Final = 1e-3
# A pod is relocated if its footprint is this many times that on its cheapest node.
_MISPLACED_RATIO: Final = 1.05
# A pass of replacements counts as progress if more than this share of them succeeds.
_MIN_SUCCESS_RATE: Final = 0.02
# The shares of the remaining time to search a tier, to match the costs of a hint, and to search each lower
# tier while it is rebuilt. The rest of the time is for the tiers below.
_TIER_SHARE: Final = 0.8
_REGAIN_SHARE: Final = 0.7
_LOWER_TIER_SHARE: Final = 0.5
# A repair removes all overload or none, so a hint that overloads more nodes than this is *relieved* first.
_MAX_REPAIRED_NODES: Final = 50
# A pass of that may raise the cost by this share of the total overload, and *stalls* if it removes less.
_RELIEF_RATE: Final = 0.05
# Each stall doubles the steps for each node, up to a limit. After some, the rest needs a higher tier.
_MAX_RELIEF_STEPS: Final = 64
_MAX_RELIEF_STALLS: Final = 12
# After the deadline, a stall counts as this many.
_LATE_STALL_WEIGHT: Final = 4
# The steps for each pod in successive passes of repacking. They end if a pass leaves more than a share of
# the overloaded nodes, and more than a few.
_REPACKING_STEPS: Final = (16, 64, 256, 1_024)
_STUBBORN_SHARE: Final = 0.7
_FEW_NODES: Final = 4
_NO_ITEMS: Final = np.zeros(0, dtype=np.int64)


class Solution(NamedTuple):
    """An assignment that satisfies the array model, and its costs; tier t has `costs[t - 1]`."""

    costs: tuple[int, ...]
    assignment: Assignment


@dataclass(frozen=True)
class TierItems:
    """Which items matter to which tier.

    Attributes
    ----------
    affecting_tier : list of int arrays
        By tier: the items whose absence, or whose choice of node, can cost in that tier.
    first_tier : int64[I]
        The first tier in which an item's absence can cost; one past the last if there is none.
    parkable : bool[I]
        Whether an item may be parked. Victims may not if their eviction counts against a hard limit, or if a
        constraint over several nodes counts them. In the second case, a new pod on another node could come to
        depend on their eviction without being able to preempt them.
    """

    affecting_tier: list[Ints]
    first_tier: Ints
    parkable: Bools

    @classmethod
    def of(cls, model: ArrayModel) -> TierItems:
        """Index the items of a round."""
        costs = model.costs
        # The classes whose absence can cost in each tier, or breach a hard limit (entry `HARD`).
        classes_by_tier: list[set[int]] = [set() for _ in range(len(costs.names) + 1)]
        for k, absence in enumerate(costs.absence_cost):
            for tier, _ in absence:
                classes_by_tier[tier].add(k)
        for budget in (*costs.budgets, *costs.eviction_limits):
            for tier, _ in budget.excess_cost:
                classes_by_tier[tier].update(budget.classes)
        for tier, members, _ in costs.gang_tiers:
            classes_by_tier[tier].update(members)
        first_tier_by_class = np.full(len(model.class_size), len(classes_by_tier))
        parkable_by_class = np.ones(len(model.class_size), dtype=np.bool_)
        for tier in reversed(range(1, len(classes_by_tier))):
            first_tier_by_class[list(classes_by_tier[tier])] = tier
        for counter in (*model.counters, *model.limit_counters):
            if counter.soft:
                # A carrier's node can cost, but not its absence, so this does not affect its first tier.
                classes_by_tier[-1].update(counter.carriers)
            if not model.keys.is_per_node(counter.key):
                parkable_by_class[counter.matching] = False
        parkable_by_class[list(classes_by_tier[HARD])] = False
        parkable_by_class[: model.n_pod_classes] = True  # only victims are restricted
        return cls(
            affecting_tier=[
                np.array(model.items_of(sorted(each)), dtype=np.int64) for each in classes_by_tier
            ],
            first_tier=first_tier_by_class[model.item_class],
            parkable=parkable_by_class[model.item_class],
        )


class Walk:
    """A search with its own state.

    Given the costs of the tiers above a tier, `lower_bound` returns a bound on its cost, and `prices` the
    dual values of the capacities by node and dimension, or None.
    """

    def __init__(
        self,
        empty: SearchArrays,
        items: TierItems,
        kernel: Kernel,
        seed: int,
        lower_bound: Callable[[Sequence[int]], int],
        prices: Callable[[Sequence[int]], FloatMatrix | None],
    ) -> None:
        self._random = np.random.default_rng(seed)
        self.state = copy_state(empty, int(self._random.integers(2**32)))
        self._items = items
        self._kernel = kernel
        self._lower_bound = lower_bound
        self._prices = prices
        self._priced: FloatMatrix | None = None  # the dual values that the state holds
        self._footprint = np.zeros(len(empty.size))  # by class, on its cheapest node
        self._all = np.arange(len(empty.node))
        self._last_tier = len(empty.cost) - 1
        has_domains = (empty.gangs[:-1, GANG_KEY] != NO_KEY).any()
        self._chain_ratio = _CHAIN_RATIO_FOR_GANGS if has_domains else _CHAIN_RATIO
        self._efforts = [Effort(self._chain_ratio) for _ in empty.cost]

    @property
    def moves(self) -> int:
        """How many changes to the assignment were made or tried."""
        return int(self.state.scalars[N_CHANGES])

    def pin(self, pinned: Bools) -> None:
        """Forbid moving some items; they keep the nodes of each starting assignment."""
        if not np.array_equal(self.state.movable, ~pinned):
            self.state.movable[:] = ~pinned
            self._efforts = [Effort(self._chain_ratio) for _ in self.state.cost]

    def load(self, assignment: Assignment) -> Solution | None:
        """Return the solution of an assignment, or None if it breaks a constraint of the array model."""
        self._assign(assignment)
        return None if self.state.cost[HARD] or self.state.n_exceeded.any() else self._solution()

    def construct(self, hint: Assignment, deadline: Deadline) -> Solution | None:
        """Build a solution tier by tier, following a hint as far as it is valid."""
        s = self.state
        if len(s.options) and np.array_equal(hint.nodes, s.initial_node):
            # A pod on a parked victim's device keeps it out however empty the node is, so free ones go first.
            self._assign(hint)
            for tier, items in enumerate(self._items.affecting_tier[1:], start=1):
                self._fill(tier, items, deadline)
            hint = self._solution().assignment
        self._clear(hint, 0)
        return self._rebuild(0, hint, deadline)

    def adopt(self, hint: Assignment, costs_to_match: Sequence[int], deadline: Deadline) -> Solution | None:
        """Repair a nearly valid assignment of the first tiers, and rebuild the others.

        `costs_to_match` has one cost for each of those first tiers; a worse result gives None.
        """
        if self.repair(hint, costs_to_match, deadline, polishes=True) is None:
            return None
        return self._rebuild(len(costs_to_match), hint, deadline.fraction(1 - _TIER_SHARE))

    def repair(
        self,
        hint: Assignment,
        costs_to_match: Sequence[int],
        deadline: Deadline,
        search_seconds: float = 0.0,
        *,
        polishes: bool = False,
    ) -> Solution | None:
        """Like `adopt`, for the first tiers alone. The other tiers' items stay as in the hint, valid or not.

        If it `polishes`, it seeks lower costs even if they match at once. After a success, it searches the
        last of those tiers for `search_seconds`.

        Two disjoint sets of movable items take part in the repair. The *upper items* are those whose absence
        can cost in the first tiers. The *lower victims* are the other running pods, which are parked if
        possible. The other pending pods stay parked until the rebuild.
        """
        s = self.state
        tier = len(costs_to_match)
        self._clear(hint, tier)
        is_running = s.initial_node != NONE
        upper_items = np.flatnonzero(s.movable & (self._items.first_tier <= tier))
        # Running pods go first, and then those with devices in the hint. The others follow by decreasing
        # size, since each chooses its devices when it is assigned.
        keys = -s.device_size[s.item_class], hint.cards == ANY_CARDS, ~is_running
        upper_items = upper_items[np.lexsort([key[upper_items] for key in keys])]
        lower_victims = np.flatnonzero(s.movable & (self._items.first_tier > tier) & is_running)
        # 1. Follow the hint. The lower victims that could not be parked do so too, since the hint's pods may
        # need their capacity.
        self._set_targets(hint)
        self._run(search.ASSIGN, np.append(lower_victims[~s.parked[lower_victims]], upper_items))
        self._repack()
        # 2. Undo or repair the changes that break a rule, those of the lowest tiers first.
        changed = self._random.permutation(np.append(lower_victims, upper_items))
        changed = changed[np.argsort(-self._items.first_tier[changed], kind="stable")]
        placed_by_hint = upper_items[hint.nodes[upper_items] != NONE]
        if s.scalars[N_OVERLOADED] > _MAX_REPAIRED_NODES:
            self._repeat(search.UNDO_INVALID, changed)
            self._relieve(placed_by_hint, costs_to_match, deadline.fraction(_REGAIN_SHARE))
        if not self._make_valid(changed):
            return None
        # 3. Put back the lower victims that are evicted but not parked, if they still fit.
        self._fill(self._last_tier + 1, lower_victims[~s.parked[lower_victims]], deadline)
        # 4. Recover the losses of step 2: first at the cost of the last tier alone, and then by any search.
        self._buy_back(placed_by_hint, upper_items, costs_to_match, deadline.fraction(_REGAIN_SHARE))
        if polishes or self._costs()[:tier] > tuple(costs_to_match):
            self._regain(placed_by_hint, tuple(costs_to_match), deadline.fraction(_REGAIN_SHARE))
        if self._costs()[:tier] > tuple(costs_to_match):
            return None
        if search_seconds:
            self._search(tier, Deadline.after(search_seconds), Effort(self._chain_ratio), quick=False)
        nodes, cards = (np.where(s.parked, *pair) for pair in zip(hint, (s.node, s.cards), strict=True))
        return Solution(self._costs()[:tier], Assignment(nodes, cards))

    def _repack(self) -> None:
        """Choose the devices of overloaded nodes again, with more effort for as long as that succeeds."""
        s = self.state
        for steps_per_pod in _REPACKING_STEPS if len(s.options) else ():
            n_before = s.scalars[N_OVERLOADED]
            self._run(search.REPACK, _NO_ITEMS, patience=steps_per_pod)
            if s.scalars[N_OVERLOADED] > max(_STUBBORN_SHARE * n_before, _FEW_NODES):
                return

    def _repeat(self, task: int, items: Ints, tier: int = 0) -> None:
        """Run a task until it changes no item."""
        while self._run(task, items, tier) > 0:
            pass

    def _relieve(self, hinted: Ints, costs_to_match: Sequence[int], deadline: Deadline) -> None:
        """Place the `hinted` items regardless of capacity, and trade the overload for cost in the last tier.

        The cost rises slowly, so that the repair gathers small overloads where one eviction removes them.
        """
        s, tier = self.state, len(costs_to_match)
        self._set_prices(costs_to_match[:-1])
        self._repeat(search.OVERFILL, hinted, tier)
        n_nodes, extra_cost, n_stalls = int(s.scalars[N_OVERLOADED]), 0, 0
        while n_nodes and s.cost[tier] < costs_to_match[-1] and n_stalls <= _MAX_RELIEF_STALLS:
            overload = s.totals[TOTAL_OVERLOAD]
            # In a longer pass, the penalties grow until pods go to dearer nodes.
            steps = min(2 << n_stalls, _MAX_RELIEF_STEPS) * n_nodes
            n_nodes = self._run(search.RELIEVE, _NO_ITEMS, tier, extra_cost, steps)
            has_stalled = s.totals[TOTAL_OVERLOAD] > (1 - _RELIEF_RATE) * overload
            n_stalls += int(has_stalled) * (_LATE_STALL_WEIGHT if deadline.expired else 1)
            extra_cost = math.ceil(_RELIEF_RATE * s.totals[TOTAL_OVERLOAD]) * (1 + n_stalls)
            extra_cost = n_nodes if deadline.expired else extra_cost

    def _make_valid(self, items: Ints) -> bool:
        """Undo changes of items that break a rule, in the given order; return whether all rules hold.

        Placements that only overload a node are undone last, if a repair cannot remove the overload.
        """
        s = self.state
        for task in (search.UNDO_INVALID, search.UNDO_OVERLOADING):
            self._repeat(task, items)
            self._drop_unmet_affinities()
            if s.n_exceeded.any() and not s.cost[HARD]:
                self._run(search.REPAIR, _NO_ITEMS, patience=_MATCHING_PATIENCE)
        return not (s.cost[HARD] or s.n_exceeded.any())

    def _drop_unmet_affinities(self) -> None:
        """Take out the new pods whose affinity does not hold.

        Undoing them one by one would miss several in one domain, since they make only one breach.
        """
        s = self.state
        rules, tiers, excess = s.counters[:, [RULE, TIER, EXCESS]].T
        for counter in np.flatnonzero((rules == AFFINITY) & (tiers == HARD) & (excess > 0)).tolist():
            items = np.array(s.counter_items.at(counter), dtype=np.int64)
            items = items[s.movable[items] & (s.initial_node[items] == NONE) & (s.leaf[items] == NONE)]
            before = Assignment(s.node.copy(), s.cards.copy())
            s.target[items] = NONE, ANY_CARDS
            self._run(search.ASSIGN, items)
            self._set_targets(before)
            self._repeat(search.FOLLOW_TARGETS, items)

    def _clear(self, hint: Assignment, tier: int) -> None:
        """Start from the running pods and the pinned items of a hint, with the items below a tier parked."""
        s = self.state
        self._assign(
            Assignment(np.where(s.movable, s.initial_node, hint.nodes), np.where(s.movable, 0, hint.cards))
        )
        self._park(tier)

    def _buy_back(
        self, hinted: Ints, others: Ints, costs_to_match: Sequence[int], deadline: Deadline
    ) -> None:
        """Place absent items of the higher tiers that are worse, at the cost of the last tier alone.

        The `hinted` ones go first, and then a few of the `others`.
        """
        s, tier = self.state, len(costs_to_match)
        self._set_prices(costs_to_match[:-1])
        for extra_cost, upper, items in product(_EXTRA_COSTS, range(1, tier), (hinted, others)):
            if s.cost[upper] <= costs_to_match[upper - 1]:
                continue
            absent = np.intersect1d(items[s.node[items] == NONE], self._items.affecting_tier[upper])
            for item in self._random.permutation(absent)[:_MAX_BOUGHT, None]:
                if s.cost[upper] > costs_to_match[upper - 1] and not deadline.expired:
                    self._run(search.INSERT_AT_COST, item, tier, QUICK_PATIENCE, extra_cost)

    def _regain(self, hinted: Ints, costs_to_match: tuple[int, ...], deadline: Deadline) -> None:
        """Place the `hinted` items that are absent, or others, until the first tiers have the given costs.

        No move may worsen any of those tiers. Each pass inserts the hinted items, then any item of the first
        tier that is still worse, and then runs chains from the hinted items that remain. The patience doubles
        with each pass. Passes up to `QUICK_PATIENCE` are made even if the costs match already, since they
        may find lower costs.
        """
        s = self.state
        tier = len(costs_to_match)
        patience = FIRST_PATIENCE
        s.lower_bound[tier] = -1  # below every cost, so that the kernel does not stop early
        self._set_prices(costs_to_match[:-1])
        while patience <= _MATCHING_PATIENCE:
            absent = self._random.permutation(hinted[s.node[hinted] == NONE])
            worse_tiers = [t for t in range(1, tier + 1) if s.cost[t] > costs_to_match[t - 1]]
            if not worse_tiers and patience > QUICK_PATIENCE:
                return
            self._run(search.INSERT, absent, tier, patience, steps=_BATCH)
            if worse_tiers and worse_tiers[0] < tier:  # concentrate on that tier, with any of its items
                absent = absent[self._items.first_tier[absent] <= worse_tiers[0]]
                others = self._items.affecting_tier[worse_tiers[0]]
                others = self._random.permutation(others[(s.node[others] == NONE) & s.movable[others]])
                self._run(search.INSERT, others, tier, patience, steps=_REGAIN_STEPS_PER_PATIENCE * patience)
            absent = absent[s.node[absent] == NONE]
            if len(absent):
                self._run(search.CHAINS, absent, tier, steps=_REGAIN_STEPS_PER_PATIENCE * patience)
            if deadline.expired:
                return
            patience *= 2

    def improve(self, start: Solution, tier: int, deadline: Deadline) -> Solution | None:
        """Search for a solution that is better in a tier, or in one above it."""
        s = self.state
        effort = self._efforts[tier]
        costs_to_beat = start.costs[:tier]  # of this tier and those above it
        resumed = effort.plateau is not None and effort.plateau[0] == costs_to_beat
        self._assign(effort.plateau[1] if effort.plateau and resumed else start.assignment)
        self._park(tier)
        if not resumed:
            effort.patience = min(effort.patience, QUICK_PATIENCE)
            self._fill(tier, self._items.affecting_tier[tier], deadline)
        end = deadline.fraction(_TIER_SHARE)
        annealed = self._anneal(tier, end.fraction(_ANNEALING_SHARE)) if effort.anneals else None
        self._search(tier, end, effort, quick=False)
        if annealed and annealed.costs[:tier] < self._costs()[:tier]:
            self._return_to(annealed.assignment)
        effort.plateau = self._costs()[:tier], Assignment(s.node.copy(), s.cards.copy())
        is_better = self._costs()[:tier] < costs_to_beat
        effort.anneals ^= not is_better
        return self._rebuild(tier, start.assignment, deadline) if is_better else None

    def improve_in_place(self, start: Solution, tier: int, deadline: Deadline) -> Solution | None:
        """Search a tier with the lower tiers' items on their nodes. Only a move that gains may eject them."""
        self._assign(start.assignment)
        self.state.scalars[KEEPS_LOWER_TIERS] = 1
        self._search(tier, deadline.fraction(_TIER_SHARE), Effort(self._chain_ratio), quick=False)
        result = self._rebuild(tier, self._solution().assignment, deadline)
        self.state.scalars[KEEPS_LOWER_TIERS] = 0
        return result

    def _run(self, task: int, items: Ints, tier: int = 0, patience: int = 0, steps: int = 0) -> int:
        """Run a task of the kernel, charge it to the work limit, and return its result, usually a count."""
        before = int(self.state.scalars[STEPS])
        if steps:
            self._sample_wasteful_nodes()
        result = self._kernel(self.state, task, items, tier, patience, steps)
        steps_taken = int(self.state.scalars[STEPS]) - before
        charge(STEP * (steps_taken + _STEPS_PER_CALL) + STEP * len(items) / _ITEMS_PER_STEP)
        return result

    def _sample_wasteful_nodes(self) -> None:
        """Point the moves at the nodes whose free capacity is worth most at the dual values."""
        s = self.state
        s.wasteful_nodes[:] = NONE
        if self._priced is not None and (waste := (s.dual_price * s.free).sum(axis=1).cumsum())[-1] > 0:
            s.wasteful_nodes[:] = waste.searchsorted(waste[-1] * self._random.random(len(s.wasteful_nodes)))

    def _costs(self) -> tuple[int, ...]:
        return tuple(self.state.cost[1:].tolist())

    def _solution(self) -> Solution:
        return Solution(self._costs(), Assignment(self.state.node.copy(), self.state.cards.copy()))

    def _set_targets(self, assignment: Assignment) -> None:
        self.state.target[:, TARGET_NODE] = assignment.nodes
        self.state.target[:, TARGET_CARDS] = assignment.cards

    def _assign(self, assignment: Assignment) -> None:
        self.state.parked[:] = False
        self._return_to(assignment)

    def _return_to(self, assignment: Assignment) -> None:
        """Assign all items, and keep the marks of the parked ones."""
        self._set_targets(assignment)
        self._run(search.ASSIGN, self._all)

    def _park(self, tier: int) -> None:
        """Take out the items whose absence costs only in the tiers below `tier`.

        This repeats, since removing a pod may break a spread constraint until other pods have left too.
        """
        s = self.state
        s.parked[:] = (self._items.first_tier > tier) & self._items.parkable & s.movable
        while True:
            present = self._random.permutation(np.flatnonzero(s.parked & (s.node != NONE)))
            if not self._run(search.PARK, present, tier):
                break
        s.parked[s.node != NONE] = False  # these could not be taken out

    def _rebuild(self, above: int, hint: Assignment, deadline: Deadline) -> Solution | None:
        """Put back the items of the tiers after `above`, following a hint and then searching each briefly.

        Return None if a victim ends up without a preemptor.
        """
        s, items = self.state, self._items
        for tier in range(above + 1, self._last_tier + 1):
            candidates = items.affecting_tier[tier]
            entering = candidates[s.movable[candidates]]
            if not len(entering):
                continue
            s.parked[entering] = False
            self._set_targets(hint)
            while self._run(search.FOLLOW_TARGETS, entering[s.node[entering] == NONE], tier):
                pass
            self._fill(tier, entering, deadline)
            if s.cost[tier] > self._lower_bound(self._costs()[: tier - 1]):
                before = self._solution()
                self._search(
                    tier, deadline.fraction(_LOWER_TIER_SHARE), Effort(self._chain_ratio), quick=True
                )
                # Undo a search without a gain. It has only moved away from the hint, which suits the lower
                # tiers.
                if self._costs()[:tier] == before.costs[:tier]:
                    self._return_to(before.assignment)
        s.parked[:] = False
        self._fill(self._last_tier + 1, np.flatnonzero(s.initial_node != NONE), deadline)
        return self._solution() if self._run(search.ENFORCE_PREEMPTORS, _NO_ITEMS) else None

    def _fill(self, tier: int, items: Ints, deadline: Deadline) -> None:
        """Place absent items wherever they fit. If `tier` is beyond the last, the cost need not fall.

        The items are sorted by increasing size per cost. Pending pods at the front of that order, as many as
        the total free capacity could hold, are then reversed, so that the largest go first as in first-fit
        decreasing.
        """
        s = self.state
        items = items[(s.node[items] == NONE) & s.movable[items]]
        items = items[np.lexsort((items, s.size[s.item_class[items]] / s.absence_price[s.item_class[items]]))]
        resources = slice(s.first_card)  # the dimensions without the shared devices
        demand = np.cumsum(s.demand[s.item_class[items], resources], axis=0)
        fitting = int((demand <= s.free[:, resources].sum(axis=0)).all(axis=1).sum())
        # Judge by the first item. Only a victim has no `class_when_moved`, and the other items of a round are
        # pending pods, so this test is equivalent to `initial_node == NONE`.
        are_pending = len(items) > 0 and s.class_when_moved[items[0]] != NONE
        if are_pending:
            items[:fitting] = items[:fitting][::-1].copy()
        placed = 1
        while placed and len(items):  # affinity and spread may admit a pod only after others
            placed = sum(
                self._run(search.FILL, items[k : k + _CHUNK], tier) for k in range(0, len(items), _CHUNK)
            )
            n_constraints_by_class = np.diff(s.counters_of_class.start)
            has_constraints = n_constraints_by_class[s.item_class[items]] > 0
            if deadline.expired:
                return
            items = items[(s.node[items] == NONE) & has_constraints]

    def _is_over(self, tier: int, deadline: Deadline) -> bool:
        return bool(self.state.cost[tier] <= self.state.lower_bound[tier]) or deadline.expired

    def _search(self, tier: int, deadline: Deadline, effort: Effort, *, quick: bool) -> None:
        """Alternate passes of insertions and of chains, changing the patience after passes without a gain.

        A `quick` search ends at `QUICK_PATIENCE`. Otherwise it goes on until the deadline or the bound.
        """
        s, candidates = self.state, self._items.affecting_tier[tier]
        candidates = candidates[s.movable[candidates]]
        while len(candidates):
            s.lower_bound[tier] = self._lower_bound(self._costs()[: tier - 1])
            if self._is_over(tier, deadline):
                return
            before = self._costs()[:tier]
            first_step = int(s.scalars[STEPS])
            replaced = self._set_prices(before[:-1]) and self._replace(tier, effort.patience, deadline)
            self._insert(tier, candidates, effort.patience, deadline)
            cost_after_insertions = int(s.cost[tier])
            steps = max(int(s.scalars[STEPS]) - first_step, _MIN_STEPS_PER_PATIENCE * effort.patience)
            self._run_chains(tier, candidates, int(effort.chain_ratio * steps), deadline)
            after = self._costs()[:tier]
            if after < before:
                effort.favour_better_operator(
                    insertion_gain=before[-1] - cost_after_insertions,
                    chain_gain=cost_after_insertions - after[-1],
                )
            elif not (replaced or deadline.expired or effort.escalate(quick=quick)):
                return

    def _anneal(self, tier: int, deadline: Deadline) -> Solution:
        """Search with moves that may raise the tier's cost; return the best solution on the way.

        The state stays at the last one, from which a short `_search` often gets further.
        """
        s, candidates = self.state, self._items.affecting_tier[tier]
        candidates, best, seconds = candidates[s.movable[candidates]], self._solution(), deadline.remaining
        s.lower_bound[tier] = self._lower_bound(best.costs[: tier - 1])
        temperature = math.exp(self._random.uniform(*np.log(_FIRST_TEMPERATURES)))

        def keep_best_and_cool() -> None:
            nonlocal best
            if self._costs()[:tier] <= best.costs[:tier]:
                best = self._solution()
            s.lower_bound[tier] = self._lower_bound(self._costs()[: tier - 1])
            s.totals[TEMPERATURE] = temperature * _COOLING ** (deadline.remaining / seconds - 1)

        while len(candidates) and 0 < seconds < math.inf and not self._is_over(tier, deadline):
            first_step = int(s.scalars[STEPS])
            keep_best_and_cool()
            if self._set_prices(self._costs()[: tier - 1]):
                self._replace(tier, _ANNEALING_PATIENCE, deadline)
            self._insert(tier, candidates, _ANNEALING_PATIENCE, deadline)
            keep_best_and_cool()
            steps = max(int(s.scalars[STEPS]) - first_step, _MIN_STEPS_PER_PATIENCE * _ANNEALING_PATIENCE)
            self._run_chains(tier, candidates, int(self._chain_ratio * steps), deadline)
        s.totals[TEMPERATURE] = 0
        return best

    def _run_chains(self, tier: int, candidates: Ints, steps: int, deadline: Deadline) -> None:
        """Run ejection chains from the absent candidates for about `steps` steps."""
        s = self.state
        last_step = s.scalars[STEPS] + steps
        while s.scalars[STEPS] < last_step and not self._is_over(tier, deadline):
            starts = candidates[s.node[candidates] == NONE]
            # The last tier counts soft constraints, which only moving placed pods can improve.
            if tier == self._last_tier or not len(starts):
                starts = candidates
            self._run(search.CHAINS, starts, tier, steps=min(_BATCH, int(last_step - s.scalars[STEPS])))

    def _set_prices(self, costs_above: Sequence[int]) -> bool:
        """Load the capacities' dual values for the tier after `costs_above`; False if there are none."""
        s, prices = self.state, self._prices(costs_above)
        if prices is not self._priced:
            self._priced = prices
            s.dual_price[:] = 0
            self._footprint[:] = 0
            if prices is not None:
                # Scale them so that, on a mean node, load costs `_PRICE_WEIGHT` times as much as overload.
                overload_price = s.initial_penalty[: prices.shape[1]]  # of one unit, by dimension
                relative = (prices / overload_price).sum(axis=1)  # by node
                scale = _PRICE_WEIGHT / relative[relative > 0].mean()
                s.dual_price[:, : prices.shape[1]] = prices * scale
                s.totals[FOOTPRINT_WEIGHT] = _FREED_VALUE / scale
                self._footprint = _min_footprints(s)
        return prices is not None

    def _replacements(self, tier: int) -> Ints:
        """Return pairs of an item to remove and one to insert that should lower the footprint, shuffled."""
        s = self.state
        min_footprint = self._footprint[s.item_class]  # of each item, on its cheapest node
        load = s.load[:-1]  # without the row of zeros for `NONE`
        footprint = (s.dual_price[s.node] * load).sum(axis=1) * (s.node != NONE)  # on its current node
        # A pod on an expensive node replaces itself, on another node.
        is_misplaced = footprint > _MISPLACED_RATIO * min_footprint + _FOOTPRINT_TOLERANCE
        misplaced = np.flatnonzero(is_misplaced & s.movable & (s.initial_node == NONE))
        pairs = [np.column_stack((misplaced, misplaced))]
        tiers_with_absent_items = np.flatnonzero(s.n_absent[1 : tier + 1]) + 1
        for peer_tier in tiers_with_absent_items:
            # Items are *peers* if the last tier in which their absence costs is the same. `s.peers` lists the
            # items by that tier, the absent ones first, and `s.peer_start` says where each tier begins.
            peers = s.peers[s.peer_start[peer_tier] : s.peer_start[peer_tier + 1]]
            absent, present = (
                part[s.movable[part] & ~s.parked[part]] for part in np.split(peers, [s.n_absent[peer_tier]])
            )
            # Pair the largest present footprints with the smallest absent ones.
            absent = absent[np.argsort(min_footprint[absent])][: len(present)]
            present = present[np.argsort(-footprint[present])][: len(absent)]
            n_gaining = int((footprint[present] > min_footprint[absent] + _FOOTPRINT_TOLERANCE).sum())
            # Shuffling among twice as many varies the pairs between passes.
            shuffled = [self._random.permutation(part[: 2 * n_gaining]) for part in (present, absent)]
            pairs.append(np.column_stack(shuffled))
        all_pairs: Ints = self._random.permutation(np.concatenate(pairs))
        leaving, entering = all_pairs.T
        gains: Bools = footprint[leaving] > min_footprint[entering] + _FOOTPRINT_TOLERANCE
        return all_pairs[gains]

    def _replace(self, tier: int, patience: int, deadline: Deadline) -> bool:
        """Lower the footprint by exchanges and relocations; return whether many of them succeeded."""
        pairs = self._replacements(tier)
        batch = max(_BATCH // patience, 1)
        n_gains = 0
        for first in range(0, len(pairs), batch):
            if self._is_over(tier, deadline) or (first > 0 and n_gains == 0):
                break
            n_gains += self._run(
                search.REPLACE, pairs[first : first + batch].ravel(), tier, patience, steps=_REPLACE_STEPS
            )
        return n_gains > _MIN_SUCCESS_RATE * len(pairs)

    def _insert(self, tier: int, candidates: Ints, patience: int, deadline: Deadline) -> None:
        """Sweep over the absent items, the small ones and those that have seldom failed first."""
        s = self.state
        absent = candidates[s.node[candidates] == NONE]
        classes = s.item_class[absent]
        noise = self._random.random(len(s.size))[classes] + 0.5
        sizes = self._footprint[classes] + 1e-3 * s.size[classes]  # size decides if there are no dual values
        absent = absent[np.argsort(sizes * noise * np.sqrt(1 + s.failures[classes]), kind="stable")]
        pass_steps = max(_MIN_STEPS_PER_CANDIDATE * len(candidates), _MIN_STEPS_PER_PATIENCE * patience)
        end = s.scalars[STEPS] + pass_steps
        while len(absent) and s.scalars[STEPS] < end and not self._is_over(tier, deadline):
            steps = min(_BATCH, int(end - s.scalars[STEPS]))
            tried = self._run(search.INSERT, absent, tier, patience, steps)
            absent = absent[tried:]


def _min_footprints(s: SearchArrays) -> FloatVector:
    """Return the footprint of each class on the cheapest of a sample of its nodes."""
    demand = s.demand[:-1]  # without the row of zeros for `NONE`
    footprints = np.full(len(s.size), np.inf)
    for node in range(0, len(s.free), 1 + len(s.free) // _PRICED_NODES):
        # A class's *region* is the set of nodes that pass its static filters, and is a row of `s.allowed`.
        is_allowed_by_class = s.allowed[s.region, node]
        on_node = np.where(is_allowed_by_class, demand @ s.dual_price[node], np.inf)
        np.minimum(footprints, on_node, out=footprints)
    footprints = np.where(np.isinf(footprints), demand @ s.dual_price.mean(axis=0), footprints)
    is_running = s.initial_node != NONE  # such a pod can only be on its own node
    classes, nodes = s.item_class[is_running], s.initial_node[is_running]
    footprints[classes] = (s.demand[classes] * s.dual_price[nodes]).sum(axis=1)
    return footprints
