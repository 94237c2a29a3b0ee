"""One thread's local search, which drives the compiled kernel.

To improve a tier, it *parks* (takes out) the items that only lower tiers count, lowers the tier's cost, and
then rebuilds the lower tiers. Tiers are numbered from 1; entry 0 of the state's `cost` counts breaches of
hard limits. *Patience* is the number of steps that a repair may take without a gain.
`solver.kernel.search_state` defines *item*, *absent* and *footprint*, and describes the state `s`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..arrays.model import OUT, Assignment
from ..kernel import search
from ..kernel.search_state import MOVES, NONE, STEPS
from ..work import STEP, charge
from .state import copy_state

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ..arrays.model import ArrayModel
    from ..deadline import Deadline
    from ..kernel.compiler import Kernel
    from ..kernel.search_state import SearchArrays
    from ..kernel.tables import FloatMatrix, FloatVector

# Repair steps without a gain after which an insertion fails: at first, in a quick search, when
# matching another solution, and at most.
_FIRST_PATIENCE: Final = 16
_QUICK_PATIENCE: Final = 64
_ALTERNATIVE_PATIENCE: Final = 2_048
_MAX_PATIENCE: Final = 8_192
# Steps, and items of other tasks, between two looks at the deadline.
_BATCH: Final = 8_000
_CHUNK: Final = 2_000
# The weight of the footprint in a repair, relative to an overload of the same amount.
_PRICE_WEIGHT: Final = 0.2
# Nodes on which the footprint of each class is evaluated.
_PRICED_NODES: Final = 64


class Solution(NamedTuple):
    """An assignment that satisfies the array model, and its cost in each tier from position 1."""

    costs: tuple[int, ...]
    assignment: Assignment


@dataclass(frozen=True)
class TierItems:
    """Which items matter to which tier.

    Attributes
    ----------
    candidates : list of int64[K]
        By tier: the items whose absence can cost in that tier, or whose node can.
    first_tier : int64[I]
        The first tier in which an item's absence can cost; one past the last if there is none.
    parkable : bool[I]
        False for victims under a hard limit, and for those that a constraint over several nodes counts: a new
        pod on another node could come to depend on their eviction without being able to preempt them.
    """

    candidates: list[Ints]
    first_tier: Ints
    parkable: Bools

    @classmethod
    def of(cls, model: ArrayModel) -> TierItems:
        """Index the items of a round."""
        costs = model.costs
        classes: list[set[int]] = [set() for _ in range(len(costs.names) + 1)]
        for k, absence in enumerate(costs.absence_cost):
            for tier, _ in absence:
                classes[tier].add(k)
        for budget in (*costs.budgets, *costs.limits):
            for tier, _ in budget.excess_cost:
                classes[tier].update(budget.classes)
        for tier, members, _ in costs.gang_tiers:
            classes[tier].update(members)
        first_tier = np.full(len(model.class_size), len(classes))
        parkable = np.ones(len(model.class_size), dtype=np.bool_)
        for tier in reversed(range(1, len(classes))):
            first_tier[list(classes[tier])] = tier
        for counter in model.counters:
            if counter.soft:
                classes[-1].update(counter.carriers)
            if not model.keys.is_per_node(counter.key):
                parkable[counter.matching] = False
        parkable[list(classes[0])] = False
        parkable[: model.n_pod_classes] = True
        candidates = [np.array(model.items_of(sorted(each)), dtype=np.int64) for each in classes]
        return cls(candidates, first_tier[model.item_class], parkable[model.item_class])


@dataclass
class _Effort:
    """How hard a tier is searched now.

    `chain_ratio` is the steps of ejection chains per step of insertion. `plateau` holds the costs and the
    assignment at which the last search ended; the next one resumes there if the costs are still the best.
    """

    patience: int = _FIRST_PATIENCE
    chain_ratio: float = 0.5
    plateau: tuple[tuple[int, ...], Assignment] | None = None


class Walk:
    """A search with its own state. `floor` and `prices` are as in `LocalSearch`."""

    def __init__(
        self,
        empty: SearchArrays,
        items: TierItems,
        kernel: Kernel,
        seed: int,
        floor: Callable[[Sequence[int]], int],
        prices: Callable[[Sequence[int]], FloatMatrix | None],
    ) -> None:
        self._random = np.random.default_rng(seed)
        self.state = copy_state(empty, int(self._random.integers(2**32)))
        self._items = items
        self._kernel = kernel
        self._floor = floor
        self._prices = prices
        self._priced: FloatMatrix | None = None  # the dual values that the state holds
        self._footprint = np.zeros(len(empty.size))  # by class, on its cheapest node
        self._all = np.arange(len(empty.node))
        self._last_tier = len(empty.cost) - 1
        self._efforts = [_Effort() for _ in empty.cost]

    @property
    def moves(self) -> int:
        """How many changes to the assignment were made or tried."""
        return int(self.state.scalars[MOVES])

    def pin(self, pinned: Bools) -> None:
        """Forbid moving some items; they keep the nodes of each starting assignment."""
        if not np.array_equal(self.state.movable, ~pinned):
            self.state.movable[:] = ~pinned
            self._efforts = [_Effort() for _ in self.state.cost]

    def load(self, assignment: Assignment) -> Solution | None:
        """Return the solution of an assignment, or None if it breaks a constraint of the array model."""
        self._assign(assignment)
        return None if self.state.cost[0] or self.state.n_exceeded.any() else self._solution()

    def construct(self, hint: Assignment, deadline: Deadline) -> Solution | None:
        """Build a solution tier by tier, following a hint as far as it is valid."""
        self._clear(hint, 0)
        return self._rebuild(0, hint, deadline)

    def adopt(self, hint: Assignment, alternative: Sequence[int], deadline: Deadline) -> Solution | None:
        """Repair a nearly valid assignment of the first tiers, and rebuild the others.

        `alternative` holds costs of those first tiers; a worse result gives None.
        """
        s = self.state
        tier = len(alternative)
        self._clear(hint, tier)
        items = np.flatnonzero(s.movable & (self._items.first_tier <= tier))
        items = items[np.lexsort((-s.share[s.item_class[items]], s.initial_node[items] == OUT))]
        lower_victims = np.flatnonzero(s.movable & (self._items.first_tier > tier) & (s.initial_node != OUT))
        self._set_targets(hint)
        self._run(search.ASSIGN, np.append(lower_victims[~s.parked[lower_victims]], items))
        # Undo steps of the hint that break a rule, those of the lowest tiers first. Overload is undone only
        # in the second pass, if a repair could not remove it.
        mendable = self._random.permutation(np.append(lower_victims, items))
        mendable = mendable[np.argsort(-self._items.first_tier[mendable], kind="stable")]
        for overload in range(2):
            while self._run(search.MEND, mendable, overload):
                pass
            if s.n_exceeded.any() and not s.cost[0]:
                self._run(search.REPAIR, items[:0], 0, _ALTERNATIVE_PATIENCE)
        if s.cost[0] or s.n_exceeded.any():
            return None
        self._fill(self._last_tier + 1, lower_victims[~s.parked[lower_victims]], deadline)
        self._regain(items[hint.nodes[items] != OUT], tuple(alternative), deadline.fraction(0.7))
        if self._costs()[:tier] > tuple(alternative):
            return None
        return self._rebuild(tier, hint, deadline)

    def _clear(self, hint: Assignment, tier: int) -> None:
        """Start from the running pods and the pinned items of a hint, with the items below a tier parked."""
        s = self.state
        self._assign(
            Assignment(np.where(s.movable, s.initial_node, hint.nodes), np.where(s.movable, 0, hint.cards))
        )
        self._park(tier)

    def _regain(self, hinted: Ints, alternative: tuple[int, ...], deadline: Deadline) -> None:
        """Place the `hinted` items that are absent, or others, until the first tiers match `alternative`.

        Unlike a search of one tier, this keeps the costs of all those tiers in every move.
        """
        s = self.state
        tier = len(alternative)
        patience = _FIRST_PATIENCE
        s.lower_bound[tier] = -1  # below every cost, so that the kernel does not stop early
        self._set_prices(alternative[:-1])
        while patience <= _ALTERNATIVE_PATIENCE:
            absent = self._random.permutation(hinted[s.node[hinted] == OUT])
            behind = [k for k, cost in enumerate(self._costs()[:tier], start=1) if cost > alternative[k - 1]]
            if not behind and patience > _QUICK_PATIENCE:
                return
            self._run(search.INSERT, absent, tier, patience, _BATCH)
            if behind and behind[0] < tier:
                absent = absent[self._items.first_tier[absent] <= behind[0]]
                others = self._items.candidates[behind[0]]
                others = self._random.permutation(others[(s.node[others] == OUT) & s.movable[others]])
                self._run(search.INSERT, others, tier, patience, 8 * patience)
            absent = absent[s.node[absent] == OUT]
            if len(absent):
                self._run(search.CHAINS, absent, tier, 0, 8 * patience)
            patience = _MAX_PATIENCE if deadline.expired else 2 * patience

    def improve(self, start: Solution, tier: int, deadline: Deadline) -> Solution | None:
        """Search for a solution that is better in a tier, or in one above it."""
        s = self.state
        effort = self._efforts[tier]
        given = start.costs[:tier]
        resumed = effort.plateau is not None and effort.plateau[0] == given
        self._assign(effort.plateau[1] if effort.plateau and resumed else start.assignment)
        self._park(tier)
        if not resumed:
            effort.patience = min(effort.patience, _QUICK_PATIENCE)
            self._fill(tier, self._items.candidates[tier], deadline)
        self._search(tier, deadline.fraction(0.8), effort, _MAX_PATIENCE)
        effort.plateau = self._costs()[:tier], Assignment(s.node.copy(), s.cards.copy())
        return self._rebuild(tier, start.assignment, deadline) if self._costs()[:tier] < given else None

    def _run(self, task: int, items: Ints, tier: int = 0, patience: int = 0, steps: int = 0) -> int:
        """Run a task of the kernel, and charge its steps to the work limit."""
        before = int(self.state.scalars[STEPS])
        result = self._kernel(self.state, task, items, tier, patience, steps)
        charge(STEP * (int(self.state.scalars[STEPS]) - before + 10) + STEP * len(items) / 20)
        return result

    def _costs(self) -> tuple[int, ...]:
        return tuple(self.state.cost[1:].tolist())

    def _solution(self) -> Solution:
        return Solution(self._costs(), Assignment(self.state.node.copy(), self.state.cards.copy()))

    def _set_targets(self, assignment: Assignment) -> None:
        self.state.target[:, 0], self.state.target[:, 1] = assignment

    def _assign(self, assignment: Assignment) -> None:
        self._set_targets(assignment)
        self.state.parked[:] = False
        self._run(search.ASSIGN, self._all)

    def _park(self, tier: int) -> None:
        """Take out the items that cost nothing down to a tier. Spread may let a pod go only after others."""
        s = self.state
        s.parked[:] = (self._items.first_tier > tier) & self._items.parkable & s.movable
        while True:
            present = self._random.permutation(np.flatnonzero(s.parked & (s.node != OUT)))
            if not self._run(search.PARK, present, tier):
                break
        s.parked[s.node != OUT] = False

    def _rebuild(self, above: int, hint: Assignment, deadline: Deadline) -> Solution | None:
        """Put back the items of the tiers after `above`, following a hint and then searching each briefly.

        Return None if a victim ends up without a preemptor.
        """
        s, items = self.state, self._items
        for tier in range(above + 1, self._last_tier + 1):
            candidates = items.candidates[tier]
            entering = candidates[s.movable[candidates]]
            if not len(entering):
                continue
            s.parked[entering] = False
            self._set_targets(hint)
            while self._run(search.FOLLOW, entering[s.node[entering] == OUT], tier):
                pass
            self._fill(tier, entering, deadline)
            if s.cost[tier] > self._floor(self._costs()[: tier - 1]):
                before = self._solution()
                self._search(tier, deadline.fraction(0.5), _Effort(), _QUICK_PATIENCE)
                if self._costs()[:tier] == before.costs[:tier]:  # then the hint suits the lower tiers better
                    self._set_targets(before.assignment)
                    self._run(search.ASSIGN, self._all)
        s.parked[:] = False
        self._fill(self._last_tier + 1, np.flatnonzero(s.initial_node != OUT), deadline)
        return self._solution() if self._run(search.SETTLE, self._all[:0]) else None

    def _fill(self, tier: int, items: Ints, deadline: Deadline) -> None:
        """Place absent items where they fit.

        The items with the least size per cost come first. As many of them as the total free capacity could
        hold are placed in reverse order, as in first-fit decreasing.
        """
        s = self.state
        items = items[(s.node[items] == OUT) & s.movable[items]]
        items = items[np.lexsort((items, s.size[s.item_class[items]] / s.absence_price[s.item_class[items]]))]
        demand = np.cumsum(s.demand[s.item_class[items], : s.first_card], axis=0)
        fitting = int((demand <= s.free[:, : s.first_card].sum(axis=0)).all(axis=1).sum())
        if len(items) and s.class_when_moved[items[0]] != NONE:  # pending pods, not victims
            items[:fitting] = items[:fitting][::-1].copy()
        placed = 1
        while placed and len(items):  # affinity and spread may admit a pod only after others
            placed = sum(
                self._run(search.FILL, items[k : k + _CHUNK], tier) for k in range(0, len(items), _CHUNK)
            )
            linked = np.diff(s.counters_of_class.start)[s.item_class[items]] > 0
            items = items[(s.node[items] == OUT) & linked & (not deadline.expired)]

    def _is_over(self, tier: int, deadline: Deadline) -> bool:
        return bool(self.state.cost[tier] <= self.state.lower_bound[tier]) or deadline.expired

    def _search(self, tier: int, deadline: Deadline, effort: _Effort, max_patience: int) -> None:
        """Alternate insertions and chains, doubling the patience after a round without a gain.

        The operator that gains more gets more steps.
        """
        s, candidates = self.state, self._items.candidates[tier]
        candidates = candidates[s.movable[candidates]]
        while len(candidates):
            s.lower_bound[tier] = self._floor(self._costs()[: tier - 1])
            if self._is_over(tier, deadline):
                return
            before = self._costs()[:tier]
            start = int(s.scalars[STEPS])
            replaced = self._set_prices(before[:-1]) and self._replace(tier, effort.patience, deadline)
            self._insert(tier, candidates, effort.patience, deadline)
            middle = self._costs()[:tier]
            steps = max(int(s.scalars[STEPS]) - start, 16 * effort.patience)
            end = s.scalars[STEPS] + int(effort.chain_ratio * steps)
            while s.scalars[STEPS] < end and not self._is_over(tier, deadline):
                absent = candidates[s.node[candidates] == OUT] if tier < self._last_tier else candidates
                batch = min(_BATCH, int(end - s.scalars[STEPS]))
                self._run(search.CHAINS, absent if len(absent) else candidates, tier, 0, batch)
            after = self._costs()[:tier]
            if after < before:
                by_chains = (middle[-1] - after[-1]) > effort.chain_ratio * (before[-1] - middle[-1])
                effort.chain_ratio = min(max(effort.chain_ratio * (2 if by_chains else 0.5), 0.1), 8.0)
            elif not (replaced or deadline.expired):
                effort.chain_ratio **= 0.8  # towards 1
                effort.patience *= 2
                if effort.patience > max_patience:
                    effort.patience = _QUICK_PATIENCE
                    if max_patience < _MAX_PATIENCE:
                        return

    def _set_prices(self, given: Sequence[int]) -> bool:
        """Follow the dual values of a tier's capacities, scaled to the weights of overload; False if none."""
        s, prices = self.state, self._prices(given)
        if prices is not self._priced:
            self._priced = prices
            s.dual_price[:] = 0
            self._footprint[:] = 0
            if prices is not None:
                relative = (prices / s.initial_penalty[: prices.shape[1]]).sum(axis=1)
                s.dual_price[:, : prices.shape[1]] = prices * _PRICE_WEIGHT / relative[relative > 0].mean()
                self._footprint = _min_footprints(s)
        return prices is not None

    def _replace(self, tier: int, patience: int, deadline: Deadline) -> bool:
        """Lower the footprint by exchanges and relocations; return whether many of them succeeded."""
        s = self.state
        # Each item's footprint on its cheapest node, and on its current one.
        best = self._footprint[s.item_class]
        now = (s.dual_price[s.node] * s.load[:-1]).sum(axis=1) * (s.node != OUT)
        misplaced = np.flatnonzero((now > 1.05 * best + 1e-3) & s.movable & (s.initial_node == OUT))
        # Pairs of an item to remove and one to insert. A misplaced item replaces itself, on another node.
        pairs = [np.column_stack((misplaced, misplaced))]
        for group in np.flatnonzero(s.n_absent[1 : tier + 1]) + 1:
            # Within a peer group, pair the present items with the largest footprints and the smallest absent.
            items = np.split(s.peers[s.peer_start[group] : s.peer_start[group + 1]], [s.n_absent[group]])
            absent, present = (some[s.movable[some] & ~s.parked[some]] for some in items)
            absent = absent[np.argsort(best[absent])][: len(present)]
            present = present[np.argsort(-now[present])][: len(absent)]
            count = 2 * int((now[present] > best[absent] + 1e-3).sum())
            pairs.append(
                np.column_stack([self._random.permutation(some[:count]) for some in (present, absent)])
            )
        candidates = self._random.permutation(np.concatenate(pairs))
        candidates = candidates[now[candidates[:, 0]] > best[candidates[:, 1]] + 1e-3]
        batch = max(_BATCH // patience, 1)
        gains = 0
        for first in range(0, len(candidates), batch):
            if self._is_over(tier, deadline) or (first and not gains):
                break
            chunk = candidates[first : first + batch].ravel()
            gains += self._run(search.REPLACE, chunk, tier, patience, 4 * _BATCH)
        return gains > 0.02 * len(candidates)

    def _insert(self, tier: int, candidates: Ints, patience: int, deadline: Deadline) -> None:
        """Sweep over the absent items, the small ones and those that have seldom failed first."""
        s = self.state
        absent = candidates[s.node[candidates] == OUT]
        classes = s.item_class[absent]
        noise = self._random.random(len(s.size))[classes] + 0.5
        sizes = self._footprint[classes] + 1e-3 * s.size[classes]
        absent = absent[np.argsort(sizes * noise * np.sqrt(1 + s.failures[classes]), kind="stable")]
        end = s.scalars[STEPS] + max(4 * len(candidates), 16 * patience)
        while len(absent) and s.scalars[STEPS] < end and not self._is_over(tier, deadline):
            steps = min(_BATCH, int(end - s.scalars[STEPS]))
            tried = self._run(search.INSERT, absent, tier, patience, steps)
            absent = absent[tried:]


def _min_footprints(s: SearchArrays) -> FloatVector:
    """Return the footprint of each class on the cheapest of a sample of its nodes."""
    footprints = np.full(len(s.size), np.inf)
    for node in range(0, len(s.free), 1 + len(s.free) // _PRICED_NODES):
        on_node = np.where(s.allowed[s.region, node], s.demand[:-1] @ s.dual_price[node], np.inf)
        np.minimum(footprints, on_node, out=footprints)
    footprints = np.where(np.isinf(footprints), s.demand[:-1] @ s.dual_price.mean(axis=0), footprints)
    classes, homes = s.item_class[s.initial_node != OUT], s.initial_node[s.initial_node != OUT]
    footprints[classes] = (s.demand[classes] * s.dual_price[homes]).sum(axis=1)
    return footprints
