"""The states of a card, which are its free amounts, and the graph in which each allocation is an arc.

Equal cards share a graph, so its size does not depend on the number of nodes.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...runtime.checkpoints import checkpoint

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints

# The most pairs of a state and an allocation that one search tries.
_MAX_ARCS: Final = 400_000
# A graph has at most this many states for each meter, up to three.
_STATES_PER_METER: Final = 132
_MAX_LEVELS: Final = 128


class StateGraph(NamedTuple):
    """The state after each use in each state, or -1, and the state of each start.

    No arc leads to a higher state.
    """

    successor: Ints  # [uses, states]
    starts: Ints


class _Packing:
    """Packs vectors into integers, with a *guard* bit above each amount that a subtraction may borrow."""

    def __init__(self, largest: Ints) -> None:
        ends = np.cumsum([amount.bit_length() + 1 for amount in largest.tolist()]).tolist()
        self._shifts = [0, *ends[:-1]]
        self.guard_bits = [1 << (end - 1) for end in ends]
        self.guards = sum(self.guard_bits)

    def pack(self, vectors: Ints) -> Ints:
        """Return Python's integers if 64 bits are too few."""
        dtype = np.int64 if self.guards.bit_length() < 64 else object
        packed: Ints = (vectors.astype(dtype) << np.array(self._shifts, dtype)).sum(axis=1)
        return packed

    def reachable(self, starts: Ints, uses: Ints) -> Ints | None:
        """Return the sorted states, with guards, that distinct uses lead to; None if there are too many."""
        states = newest = np.unique(starts | self.guards)
        while len(newest):
            checkpoint(len(newest))
            if len(states) * len(uses) > _MAX_ARCS:
                return None
            after = newest[:, None] - uses
            after = _distinct(after[after & self.guards == self.guards])
            newest = after[_positions(states, after) < 0]
            states = np.insert(states, np.searchsorted(states, newest), newest)
        return states


def _distinct(values: Ints) -> Ints:
    """Return `np.unique`, whose hash table is several times slower than sorting."""
    values = np.sort(values, axis=None)
    return np.compress(np.diff(values, prepend=-1) != 0, values)


def _positions(states: Ints, wanted: Ints) -> Ints:
    """Return where some states are among sorted ones; -1 if they are missing."""
    positions = np.minimum(np.searchsorted(states, wanted), len(states) - 1)
    return np.where(states[positions] == wanted, positions, -1)


def binding_meters(capacity: Ints, uses: Ints) -> Bools:
    """Return some meters of a card that imply the others, for any combination of some uses."""
    is_binding = np.ones(len(capacity), dtype=np.bool_)
    packing = _Packing(np.vstack((capacity, uses)).max(axis=0))
    packed = np.unique(packing.pack(uses))
    if len(capacity) == 1 or (states := packing.reachable(packing.pack(capacity[None]), packed)) is None:
        return is_binding
    # Each allocation that does not fit exceeds some meters, of which one must remain.
    exceeded = set(_distinct(~(states[:, None] - packed) & packing.guards).tolist()) - {0}
    remaining = packing.guards
    for meter in np.argsort(-capacity, kind="stable").tolist():
        others = remaining & ~packing.guard_bits[meter]
        if all(meters & others for meters in exceeded):
            remaining, is_binding[meter] = others, False
    return is_binding


def state_graph(starts: Ints, uses: Ints) -> StateGraph:
    """Return the graph of a card that starts with any of some free amounts.

    If it would be too large, all amounts are rounded down to a coarser unit. Any uses that fit together then
    still form a path, so the graph remains valid for bounds.
    """
    unit = np.maximum(np.gcd.reduce(uses, axis=0), 1)
    starts, uses = starts // unit, uses // unit
    max_states = _STATES_PER_METER * min(uses.shape[1], 3)
    graph, levels = _minimal_graph(starts, uses, max_states), _MAX_LEVELS
    while graph is None:
        unit = 1 + starts.max(axis=0) // (levels + 1)
        graph, levels = _minimal_graph(starts // unit, uses // unit, max_states), levels * 2 // 3
    return graph


def _minimal_graph(starts: Ints, uses: Ints, max_states: int) -> StateGraph | None:
    """Merge the states that admit the same sequences of uses; return None if too many remain."""
    packing = _Packing(np.vstack((starts, uses)).max(axis=0))
    uses, use_number = np.unique(uses, axis=0, return_inverse=True)
    is_arc = uses.any(axis=1)
    arcs, first_states = packing.pack(uses[is_arc]), packing.pack(starts)
    if (states := packing.reachable(first_states, arcs)) is None:
        return None
    successors = _positions(states, states[:, None] - arcs)
    number_of = np.full(len(states) + 1, -1)  # the last one stands for a use that does not fit
    numbers: dict[bytes, int] = {}
    for state, after in enumerate(successors):
        number_of[state] = numbers.setdefault(number_of[after].tobytes(), len(numbers))
        if len(numbers) > max_states:
            return None
    _, representatives = np.unique(number_of[:-1], return_index=True)
    successor = np.tile(np.arange(len(numbers)), (len(uses), 1))
    successor[is_arc] = number_of[successors[representatives]].T
    start_numbers = number_of[_positions(states, first_states | packing.guards)]
    return StateGraph(successor[use_number.ravel()], start_numbers)
