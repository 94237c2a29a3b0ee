"""The states of a card, which are its free amounts, and the graph in which each allocation is an arc.

Equal cards share a graph, so its size does not depend on the number of nodes.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...models.checkpoints import checkpoint

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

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

    def pack(self, vectors: Ints) -> list[int]:
        return [sum(map(int.__lshift__, vector, self._shifts)) for vector in vectors.tolist()]

    def reachable(self, starts: Iterable[int], uses: Iterable[int]) -> set[int] | None:
        """Return the states, with their guards, that some uses lead to; None if there are too many."""
        guards, distinct = self.guards, set(uses)
        states = {start | guards for start in starts}
        waiting = list(states)
        while waiting:
            checkpoint()
            if len(states) * len(distinct) > _MAX_ARCS:
                return None
            state = waiting.pop()
            new = {state - use for use in distinct if (state - use) & guards == guards} - states
            states |= new
            waiting += new
        return states


def binding_meters(capacity: Ints, uses: Ints) -> Bools:
    """Return some meters of a card that imply the others, for any combination of some uses."""
    is_binding = np.ones(len(capacity), dtype=np.bool_)
    packing = _Packing(np.vstack((capacity, uses)).max(axis=0))
    packed = set(packing.pack(uses))
    if len(capacity) == 1 or (states := packing.reachable(packing.pack(capacity[None]), packed)) is None:
        return is_binding
    # Each allocation that does not fit exceeds some meters, of which one must remain.
    exceeded = {~(state - use) & packing.guards for state in states for use in packed} - {0}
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
    graph, levels = _minimal_graph(starts, uses), _MAX_LEVELS
    while graph is None or graph.successor.shape[1] > max_states:
        unit = 1 + starts.max(axis=0) // (levels + 1)
        graph, levels = _minimal_graph(starts // unit, uses // unit), levels * 2 // 3
    return graph


def _minimal_graph(starts: Ints, uses: Ints) -> StateGraph | None:
    """Merge the states that admit the same sequences of uses."""
    packing = _Packing(np.vstack((starts, uses)).max(axis=0))
    uses, use_number = np.unique(uses, axis=0, return_inverse=True)
    is_arc = uses.any(axis=1)
    arcs, first_states = packing.pack(uses[is_arc]), packing.pack(starts)
    if (states := packing.reachable(first_states, arcs)) is None:
        return None
    number_of: dict[int, int] = {}
    numbers: dict[Sequence[int], int] = {}
    for state in sorted(states):
        successors = tuple([number_of.get(state - use, -1) for use in arcs])
        number_of[state] = numbers.setdefault(successors, len(numbers))
    successor = np.tile(np.arange(len(numbers)), (len(uses), 1))
    successor[is_arc] = np.array(list(numbers), dtype=np.int64).T
    start_numbers = [number_of[state | packing.guards] for state in first_states]
    return StateGraph(successor[use_number.ravel()], np.array(start_numbers, dtype=np.int64))
