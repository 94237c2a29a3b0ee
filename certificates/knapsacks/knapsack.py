"""Upper bounds on one node's bounded multidimensional knapsack, in integer arithmetic.

The dimensions are added up with non-negative weights into one *surrogate* dimension, and an item's *size* is
its demand in it. Filling the surrogate greedily, with a fraction of the last item, gives the *linear bound*.
Dynamic programming over the items then keeps the partial solutions (*states*) that no other dominates, and
whose linear bound beats the best known profit.

Profits and surrogate sizes are rounded to 30 bits, so that their products fit in 64. The bound stays valid:

- Profits are rounded up.
- Rounding the weights only gives other non-negative weights.
- Sizes and the capacity are rounded down. A solution that fits still does: floor(a) + floor(b) <= floor(a+b).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Callable

    from numpy.typing import NDArray

    from ...framework.definitions.arrays import Bools, Ints

_BITS: Final = 30
# The most states that the first, second and third search keep. A search that drops no state is exact. One
# that drops some may still find a better solution, which lets the next search prune more.
_WIDTHS: Final = (2**8, 2**12, 2**18)
# Dominated states are removed only if there are more states than this.
_MIN_STATES_FOR_DOMINANCE: Final = _WIDTHS[0] // 4
# Work is measured in states. A step of the search has a fixed overhead, and so has its preparation.
_STEP_WORK: Final = 300
_PREPARATION_WORK: Final = 4 * _STEP_WORK
# A state costs one unit of work, and one more for every so many of its entries.
_ENTRIES_PER_WORK: Final = 8

# For the simplex method in `dimension_weights`.
_MAX_PIVOTS: Final = 50
_TOLERANCE: Final = 1e-9
_UNBOUNDED: Final = 1e12
# The status of a variable. Minus the status is the direction in which it can move: down from its upper bound,
# and up from zero.
_AT_UPPER: Final = 1
_AT_ZERO: Final = -1
_BASIC: Final = 0


class Items(NamedTuple):
    """The items of a knapsack. Each has a positive profit and fits by itself.

    `profit` and `copies` (the number available) are int64[J]. `demand` is int64[J, D], for J items and D
    dimensions.
    """

    profit: Ints
    demand: Ints
    copies: Ints


class ConditionalLimits(NamedTuple):
    """Conditional limits among the items, from anti-affinity and topology spread.

    If an item that `carries` rule r is selected, at most `spare[r]` items that the rule `counts` may be
    selected. `counts` and `carries` are int64[J, R], in pods per item, for J items and R rules.
    """

    counts: Ints
    carries: Ints
    spare: Ints


class _StateParts(NamedTuple):
    """The layout of a state, which is a vector of three parts. Selecting an item subtracts from each part.

    Attributes
    ----------
    carriers : slice
        For each rule, 0 minus the number of selected items that carry it.
    spare : slice
        For each rule, how many more items it may count.
    capacity : slice
        For each dimension, the free capacity.
    """

    carriers: slice
    spare: slice
    capacity: slice

    @classmethod
    def of(cls, n_rules: int) -> _StateParts:
        """Return the positions for a number of rules."""
        return cls(slice(0, n_rules), slice(n_rules, 2 * n_rules), slice(2 * n_rules, None))

    @property
    def has_rules(self) -> bool:
        """Whether a state has any entries besides the capacity."""
        return bool(self.carriers.stop > 0)


class _LinearBound:
    """The greedy fractional solution of items in order of decreasing profit per size."""

    def __init__(self, profit: Ints, size: Ints, copies: Ints) -> None:
        # Append an item without profit, which `critical_item` returns if all real items fit.
        self.profit, self.size = np.concatenate((profit, [0])), np.concatenate((size, [1]))
        self._profit_before = np.concatenate(([0], profit * copies)).cumsum()
        self._size_before = np.concatenate(([0], size * copies)).cumsum()

    def critical_item(self, capacity: Ints) -> Ints:
        """Return the first item that does not fit completely, for each capacity."""
        return np.asarray(self._size_before.searchsorted(capacity, side="right") - 1)

    def from_item(self, item: int, capacity: Ints) -> Ints:
        """Return an upper bound on the profit of `item` and all later items, for each capacity."""
        end = self._size_before[item] + capacity
        last = self.critical_item(end)
        fraction = (end - self._size_before[last]) * self.profit[last] // self.size[last]
        return np.asarray(self._profit_before[last] + fraction - self._profit_before[item])


class Knapsack:
    """One node's knapsack, with an upper `bound` that `tighten` lowers step by step.

    The bound starts as that of the linear relaxation. `rules` returns the limits among the items, and is
    called by the first `tighten`.

    Attributes
    ----------
    finished : bool
        Whether further calls of `tighten` cannot lower the bound.
    is_exact : bool
        Whether the bound is the optimum, but for the rounding of profits.
    """

    def __init__(self, items: Items, capacity: Ints, rules: Callable[[], ConditionalLimits]) -> None:
        # Keep only the dimensions in which all items together exceed the capacity.
        binding = items.copies @ items.demand.astype(float) > capacity
        demand, capacity = items.demand[:, binding], capacity[binding]
        divisor = np.gcd.reduce(demand, axis=0)
        self._capacity, self._demand = capacity // divisor, demand // divisor
        self._copies = items.copies
        # All profits and bounds in this class are in units of 2^shift, rounded up.
        self._shift = max(int(items.profit.max()).bit_length() - _BITS, 0)
        self._profit = -(-items.profit >> self._shift)
        weights = dimension_weights(self._profit, self._demand / self._capacity, self._copies)
        # Fixed-point weights per unit of each dimension. The `weights` add up to 1 and `_surrogate` divides
        # by 2^30, so the node's whole capacity has a surrogate size of about 2^30.
        self._weights = (weights * 2 ** (2 * _BITS)).astype(np.int64) // self._capacity
        self._order = self._by_efficiency()
        linear = self._linear_bound(self._order, self._copies[self._order])
        self._linear = int(linear.from_item(0, self._surrogate(self._capacity)))
        self._upper = self._linear
        self.finished = self.is_exact = False
        self._find_rules = rules
        self._rules: ConditionalLimits | None = None

    @property
    def bound(self) -> int:
        """The current upper bound on the profit of any solution."""
        return self._upper << self._shift

    def tighten(self, amount: int, spend: Callable[[int], None]) -> None:
        """Try to lower the bound by `amount`, or to the optimum if that is closer.

        `spend` is called with the amount of work done.
        """
        if self._rules is None:
            self._rules = self._find_rules()
            self._merge_equal_items(self._rules)
            self._drop_implied_dimensions()
        reduction = (amount >> self._shift) + 1  # the shift rounds down, so add 1 to cover all of `amount`
        target = max(self._upper - reduction, 0)
        threshold = target  # only solutions with a higher profit are of interest
        for width in _WIDTHS:
            threshold, max_dropped_bound = self._search(self._rules, threshold, width, spend)
            self._upper = min(self._upper, max(threshold, max_dropped_bound))
            if self._upper <= threshold:
                break
        # If the bound is still above the target, it is the optimum or the best that the widest search can
        # prove, so another call would not lower it. Nor can it fall below 0.
        self.finished = self._upper > target or target == 0
        self.is_exact = self.finished and self._upper <= threshold

    def _surrogate(self, amounts: Ints) -> Ints:
        """Return the size of each vector of amounts in the surrogate dimension."""
        return np.asarray((amounts @ self._weights) >> _BITS)

    def _linear_bound(self, order: Ints, copies: Ints) -> _LinearBound:
        return _LinearBound(self._profit[order], self._surrogate(self._demand)[order], copies)

    def _by_efficiency(self) -> Ints:
        """Return the items in order of decreasing profit per surrogate size.

        The order is exact, because two different quotients of these numbers differ by more than 2^-64.
        """
        size = self._surrogate(self._demand)
        # Long division gives profit · 2^64 // size in two parts, each of which fits in 64 bits.
        high, remainder = np.divmod(self._profit << 32, np.maximum(size, 1))
        low = (remainder << 32) // np.maximum(size, 1)
        high[size == 0] = np.iinfo(np.int64).max
        return np.lexsort((-low, -high))

    def _merge_equal_items(self, rules: ConditionalLimits) -> None:
        """Give the copies of equal items to the first of them."""
        table = np.column_stack((self._profit, self._demand, rules.counts, rules.carries))
        first: dict[bytes, int] = {}
        owners = [first.setdefault(row.tobytes(), item) for item, row in enumerate(table)]
        copies = np.zeros_like(self._copies)
        np.add.at(copies, owners, self._copies)
        self._copies, self._order = copies, self._order[copies[self._order] > 0]

    def _drop_implied_dimensions(self) -> None:
        """Drop dimensions without weight that the surrogate implies, and sort the others by capacity.

        A solution that fits the dimensions with weight also fits the surrogate, which is their weighted sum.
        Take a further dimension. If every item uses at most as large a fraction of it as of the surrogate,
        the solution fits that dimension too, which is therefore *implied*.

        `_undominated` compares states only if they differ in just the last dimension. It removes the most
        states if that dimension has the most possible values, that is, the largest capacity.
        """
        shares = self._demand / self._capacity
        is_implied = (shares <= self._surrogate(self._demand)[:, None] / 2**_BITS).all(axis=0)
        needed = (self._weights > 0) | ~is_implied
        retained = np.flatnonzero(needed)[np.argsort(self._capacity[needed], kind="stable")]
        self._capacity = self._capacity[retained]
        self._demand = self._demand[:, retained]
        self._weights = self._weights[retained]

    def _copies_above(self, target: int) -> tuple[Ints, Ints]:
        """Return the fewest and most copies of each item in a solution whose profit exceeds `target`.

        Both arrays follow `_order`. This is reduced-cost fixing: each copy that differs from the linear
        solution lowers the linear bound by the item's `loss`.
        """
        copies = self._copies[self._order]
        linear = self._linear_bound(self._order, copies)
        critical = linear.critical_item(self._surrogate(self._capacity))
        profit, size = linear.profit[:-1], linear.size[:-1]  # without the extra last item
        # An item's reduced profit is profit − size · (the critical item's profit per size). To stay in
        # integers, it is multiplied by the critical item's size.
        reduced = profit * linear.size[critical] - size * linear.profit[critical]
        loss = np.abs(reduced) // linear.size[critical]
        # The most copies by which a solution can differ from the linear one and still exceed the target.
        affordable = (self._linear - target) // np.maximum(loss, 1)
        changes = np.where(loss > 0, np.minimum(affordable, copies), copies)
        is_taken = reduced > 0  # by the linear solution
        return np.where(is_taken, copies - changes, 0), np.where(is_taken, copies, changes)

    def _search(
        self, rules: ConditionalLimits, threshold: int, width: int, spend: Callable[[int], None]
    ) -> tuple[int, int]:
        """Look for solutions with a profit above `threshold`, keeping at most `width` states after each step.

        Return the threshold, raised to the best profit found, and the highest bound of any state that was
        dropped because of the width. Each state is a column of `states`; see `_StateParts`.
        """
        spend(_PREPARATION_WORK)
        min_copies, max_copies = self._copies_above(threshold)
        parts = _StateParts.of(n_rules=len(rules.spare))
        uses = np.hstack((rules.carries, rules.counts, self._demand))  # what an item subtracts from a state
        # The first state is the empty knapsack with the `min_copies` already selected.
        start = np.concatenate((np.zeros_like(rules.spare), rules.spare, self._capacity))
        start = start - min_copies @ uses[self._order].astype(object)  # the sum may exceed 64 bits
        if not _is_feasible(start[:, None], parts).all():
            return threshold, 0
        states = start.astype(np.int64)[:, None]
        profits = np.array([min_copies @ self._profit[self._order]])
        demand = self._demand[self._order]
        free = states[parts.capacity, 0]
        # The most further copies of each item that fit, if no other item is added.
        fitting = (free // np.maximum(demand, 1)).min(axis=1, where=demand > 0, initial=2**62)
        # Each step takes or skips one bundle of copies.
        items, counts = _bundles(self._order, np.minimum(max_copies - min_copies, fitting))
        linear = self._linear_bound(items, counts)
        uses = uses[items] * counts[:, None]
        # After a rule's last step, its two entries are cleared so that more states become equal.
        last_steps = _last_step_of_rules(uses, parts)
        last_step_of_entry = np.full(len(start), len(items))  # the capacity is never cleared
        last_step_of_entry[parts.carriers] = last_steps
        last_step_of_entry[parts.spare] = last_steps
        work_per_state = 1 + len(start) // _ENTRIES_PER_WORK
        threshold = max(threshold, int(profits[0]))
        max_dropped_bound = 0
        for step, gain in enumerate((self._profit[items] * counts).tolist()):
            spend(_STEP_WORK + len(profits) * work_per_state)
            extended = states - uses[step, :, None]
            feasible = _is_feasible(extended, parts)
            if not feasible.any():
                continue
            states = np.concatenate((states, extended[:, feasible]), axis=1)
            profits = np.concatenate((profits, profits[feasible] + gain))
            threshold = max(threshold, int(profits.max()))
            bounds = profits + linear.from_item(step + 1, self._surrogate(states[parts.capacity].T))
            (retained,) = (bounds > threshold).nonzero()
            if len(retained) > _MIN_STATES_FOR_DOMINANCE:
                states[last_step_of_entry <= step] = 0
                retained = retained[_undominated(states[:, retained], profits[retained])]
            if len(retained) > width:
                retained = retained[np.argsort(-bounds[retained], kind="stable")]
                max_dropped_bound = max(max_dropped_bound, int(bounds[retained[width]]))
                retained = retained[:width]
            if not len(retained):
                break
            states, profits = states[:, retained], profits[retained]
        return threshold, max_dropped_bound


def _bundles(items: Ints, copies: Ints) -> tuple[Ints, Ints]:
    """Split each item's copies into bundles of 1, 2, 4, … and a rest, whose subsets give every number.

    For example, 10 copies give 1, 2, 4 and 3. Return the item and the size of each bundle.
    """
    powers = 2 ** np.arange(int(copies.max(initial=0)).bit_length())
    in_earlier_bundles = powers - 1
    counts = np.clip(copies[:, None] - in_earlier_bundles, 0, powers)
    return items[np.nonzero(counts)[0]], counts[counts > 0]


def _last_step_of_rules(uses: Ints, parts: _StateParts) -> Ints:
    """Return, for each rule, the last step whose item carries it or is counted by it; 0 if there is none.

    `uses` has a row for each step, with the same three parts as a state.
    """
    carries, counts = uses[:, parts.carriers], uses[:, parts.spare]
    steps = np.arange(len(uses))[:, None]
    return np.asarray(np.where((carries > 0) | (counts > 0), steps, 0).max(axis=0, initial=0))


def _is_feasible(states: Ints, parts: _StateParts) -> Bools:
    """Return which states are within capacity, and within each rule that a selected item carries."""
    feasible = (states[parts.capacity] >= 0).all(axis=0)
    if parts.has_rules:
        has_no_carrier, spare = states[parts.carriers] == 0, states[parts.spare]
        feasible &= (has_no_carrier | (spare >= 0)).all(axis=0)
    return np.asarray(feasible)


def _undominated(states: Ints, profits: Ints) -> Ints:
    """Return the indices of the states that no other state dominates.

    A state is dominated if another has at least its profit and its last entry, and equals it in all other
    entries.
    """
    span = int(profits.max()) + 1
    if not len(states) or span * len(profits) >= 2**62:
        return np.arange(len(profits))
    # States that differ only in the last entry form a run, sorted by that entry. A state survives if it has
    # more profit than all before it in its run. Adding `run * span` lets one running maximum serve all runs.
    order = np.lexsort((-profits, -states[-1], *states[:-1]))
    others = states[:-1, order]
    run = np.append(0, np.cumsum((others[:, 1:] != others[:, :-1]).any(axis=0)))
    ranked = run * span + profits[order]
    return np.asarray(order[np.append(True, ranked[1:] > np.maximum.accumulate(ranked)[:-1])])


# -- weights of the surrogate dimension --


def dimension_weights(profit: Ints, shares: NDArray[np.float64], copies: Ints) -> NDArray[np.float64]:
    """Return the dual values of `max profit·x` with `x·shares <= 1` and `0 <= x <= copies`, scaled to sum 1.

    They become the weights of the knapsack's dimensions. Any non-negative weights give a valid bound, so
    floating point suffices.

    This is the dual simplex method with the bound flipping ratio test (Koberstein, "The dual simplex method,
    techniques for a fast and stable implementation", 2005). It starts with all items taken. Each pivot picks
    a basic variable that is outside its bounds, and moves non-basic variables until it is back at a bound.
    """
    items, dimensions = shares.shape
    if dimensions < 2:
        return np.ones(dimensions)
    # The variables are the items, then a slack for each dimension. The slacks are the first basis.
    basis = np.arange(items, items + dimensions)
    inverse = np.eye(dimensions)
    matrix = np.hstack((shares.T, inverse))
    upper = np.append(copies, np.full(dimensions, _UNBOUNDED))
    reduced = np.append(profit / profit.max(), np.zeros(dimensions))
    status = np.append(np.full(items, _AT_UPPER), np.full(dimensions, _BASIC))
    for _ in range(_MAX_PIVOTS):
        # The basic variable that is furthest outside its bounds leaves the basis.
        values = inverse @ (1 - matrix @ (upper * (status == _AT_UPPER)))
        violations = np.maximum(-values, values - upper[basis])
        row = int(violations.argmax())
        is_below_zero = values[row] < 0
        # The leaving variable falls by `tableau_row[j]` for each unit by which variable j rises.
        tableau_row = inverse[row] @ matrix
        rise_per_unit = status * tableau_row  # as each non-basic variable moves away from its bound
        repair_per_unit = rise_per_unit if is_below_zero else -rise_per_unit
        candidates = np.flatnonzero(repair_per_unit > _TOLERANCE)
        if violations[row] <= _TOLERANCE or not len(candidates):
            break
        # Ratio test: flip candidates to their other bound until one can repair the rest. That one enters.
        ratios = np.abs(reduced[candidates] / tableau_row[candidates])
        candidates = candidates[np.argsort(ratios, kind="stable")]
        total_repair = np.cumsum(repair_per_unit[candidates] * upper[candidates])
        n_flips = min(int(np.searchsorted(total_repair, violations[row])), len(candidates) - 1)
        entering = candidates[n_flips]
        status[candidates[:n_flips]] *= -1
        status[basis[row]] = _AT_ZERO if is_below_zero else _AT_UPPER
        status[entering] = _BASIC
        basis[row] = entering
        # Pivot: update the reduced costs and the inverse of the basis.
        reduced -= reduced[entering] / tableau_row[entering] * tableau_row
        pivot_row = inverse[row] / tableau_row[entering]
        inverse -= np.outer(inverse @ matrix[:, entering], pivot_row)
        inverse[row] = pivot_row
    weights = np.where(reduced[items:] < 0, np.minimum(-reduced[items:], _UNBOUNDED), 0.0)
    return np.asarray(weights / max(weights.sum(), _TOLERANCE))
