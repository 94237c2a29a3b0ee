"""Choose the devices of a node's new pods again, until no meter is overloaded. No pod changes its node.

A pattern of the relaxation says which pods fit a node, but not on which devices. Each step takes out a pod of
an overloaded meter and a few others, and puts them back in another order. As in `repair`, the penalty of an
overload grows while it lasts. `search_state` describes the arrays `s`.
"""

from __future__ import annotations

from typing import Final

from .assignment import add_load, commit_or_undo
from .device_options import write_load
from .items import class_on, first_item, is_item, random_below
from .repair import raise_penalty
from .search_state import ANY_CARDS, ITEM, NEW_PODS, OLD_CARDS, STEPS, SearchArrays

# The most pods of one step.
_MAX_PODS: Final = 6


def _penalty(s: SearchArrays, node: int) -> float:
    penalty = 0.0
    for d in range(s.first_card, s.end_of_meters[node]):
        penalty -= s.overload_penalty[node, d] * min(s.free[node, d], 0.0)
    return penalty


def _swap(s: SearchArrays, first: int, second: int) -> None:
    s.log[first, ITEM], s.log[second, ITEM] = s.log[second, ITEM], s.log[first, ITEM]


def _put_back(s: SearchArrays, node: int, count: int, restores: bool) -> None:
    """Take out the first pods of the log, and give them new devices in turn, or else their old ones."""
    for k in range(count):
        add_load(s, s.log[k, ITEM], node, -1)
    for k in range(count):
        item, cards = s.log[k, ITEM], s.log[k, OLD_CARDS] if restores else ANY_CARDS
        s.log[k, OLD_CARDS] = s.cards[item]
        s.cards[item] = write_load(s, item, class_on(s, item, node), node, cards)
        add_load(s, item, node, 1)


def _share_a_meter(s: SearchArrays, node: int, item: int, other: int) -> bool:
    overlap = 0.0
    for d in range(s.first_card, s.end_of_meters[node]):
        overlap += s.load[item, d] * s.load[other, d]
    return overlap > 0


def _step(s: SearchArrays, node: int, n_pods: int) -> None:
    d = s.first_card + random_below(s, s.end_of_meters[node] - s.first_card)
    while s.free[node, d] >= 0:
        d = d + 1 if d + 1 < s.end_of_meters[node] else s.first_card
    count, start = min(2 + random_below(s, _MAX_PODS - 1), n_pods), random_below(s, n_pods)
    for k in range(n_pods):
        if s.load[s.log[(start + k) % n_pods, ITEM], d] > 0:
            _swap(s, 0, (start + k) % n_pods)
            break
    for k in range(1, count):
        _swap(s, k, k + random_below(s, n_pods - k))
    # Exchanges between two cards need several pods of each, which a uniform draw seldom gives.
    for k in range(2, count if random_below(s, 2) else 0):
        for other in range(k, n_pods):
            if _share_a_meter(s, node, s.log[other, ITEM], s.log[k % 2, ITEM]):
                _swap(s, k, other)
                break
    for k in range(1, count):
        _swap(s, k, random_below(s, k + 1))
    raise_penalty(s, node, d)
    before, restores = _penalty(s, node), True
    _put_back(s, node, count, not restores)
    if _penalty(s, node) > before:
        _put_back(s, node, count, restores)


def _repack(s: SearchArrays, node: int, steps_per_pod: int) -> None:
    for d in range(s.first_card):
        if s.free[node, d] < 0:
            return
    n_pods, item = 0, first_item(s, node, NEW_PODS)
    while is_item(s, item):  # the log is empty between tasks, so it can list the pods
        if s.movable[item] and s.shape[class_on(s, item, node)]:
            s.log[n_pods, ITEM] = item
            n_pods += 1
        item = s.next[item]
    for _ in range(steps_per_pod * n_pods):
        if not s.n_exceeded[node]:
            break
        s.scalars[STEPS] += 1
        _step(s, node, n_pods)


def repack_nodes(s: SearchArrays, steps_per_pod: int) -> int:
    """Repack each node on which only meters are overloaded."""
    for node in range(len(s.free)):
        if s.n_exceeded[node]:
            _repack(s, node, steps_per_pod)
    return int(commit_or_undo(s, True))
