"""Choose the cards of the new pods on each node, for an assignment that gives only their nodes."""

from __future__ import annotations

from collections import defaultdict
from itertools import combinations, islice
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.checkpoints import with_checkpoints
from .model import OUT

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from .model import ArrayModel

# The partial packings of one node, and the sets of cards for one pod, after which the search gives up.
_MAX_STATES: Final = 2_000
_MAX_CHOICES: Final = 100
# The search recurses once for each pod.
_MAX_PODS: Final = 256


def packed_cards(model: ArrayModel, nodes: Ints, is_wanted: Bools) -> Ints:
    """Return each item's cards as bits, or 0 to let local search choose. `is_wanted` selects the items."""
    shares, cards = model.shares, np.zeros_like(nodes)
    if not shares.cards:
        return cards
    staying = np.bincount(model.item_class[nodes != OUT], minlength=len(model.class_size))
    free, staying_victims = shares.free.copy(), staying[model.n_pod_classes :].tolist()
    for holding in shares.holdings:
        if not any(staying_victims[victim] for victim in holding.victims):
            free[model.victim_node[model.n_pod_classes + holding.victims[0]], holding.card] += holding.amount
    items_by_node = defaultdict(list)
    for item in model.items_of(sorted(shares.requests, key=lambda cls: -shares.amount_per_card[cls])):
        if is_wanted[item] and nodes[item] != OUT:
            items_by_node[nodes[item]].append(item)
    for node, items in with_checkpoints(items_by_node.items()):
        requests = [(shares.amount_per_card.item(c), shares.n_cards.item(c)) for c in model.item_class[items]]
        cards[items] = pack(free[node].tolist(), requests) or 0
    return cards


def pack(free: Sequence[int], requests: Sequence[tuple[int, int]]) -> list[int] | None:
    """Return the cards, as bits, for requests (amount, number of cards); None if no packing is found.

    This is best fit with backtracking, so the largest requests should come first.
    """
    visited: set[tuple[int, ...]] = set()

    def search(position: int, left: Sequence[int]) -> list[int] | None:
        if position == len(requests):
            return []
        if (state := (position, *sorted(left))) in visited or len(visited) >= _MAX_STATES:
            return None
        visited.add(state)
        amount, count = requests[position]
        fitting = sorted((card for card in range(len(left)) if left[card] >= amount), key=left.__getitem__)
        for chosen in islice(combinations(fitting, count), _MAX_CHOICES):
            rest = search(position + 1, [each - amount * (card in chosen) for card, each in enumerate(left)])
            if rest is not None:
                return [sum(1 << card for card in chosen), *rest]
        return None

    return search(0, free) if len(requests) <= _MAX_PODS else None
