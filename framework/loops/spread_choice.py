"""Choose the best node for a pod whose only relative scorer is PodTopologySpread, which defines the score.

The pod has one or two soft constraints. Each is given by four arguments: the domain of each node, the
matching pods of each domain or node, whether they are counted by node, and maxSkew. N is the number of nodes.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ..definitions.arrays import Bools, Ints
    from .types import DomainIds


def best_node_with_spread(
    passed: Bools,
    ranks: Ints,
    weight: int,
    has_keys: Bools,
    nodes: Ints,
    scores: Ints,
    is_occupied: Bools,
    has_second: bool,
    ids: DomainIds,
    counts: Ints,
    by_node: bool,
    max_skew: int,
    second_ids: DomainIds,
    second_counts: Ints,
    second_by_node: bool,
    second_max_skew: int,
) -> int:
    """Return the node in `passed` with the highest rank once its score is added, or -1 if there is none.

    `weight` is the plugin's, and positive. Nodes outside `has_keys` score 0; an empty mask excludes none.
    `nodes`, `scores` (int64[N]) and `is_occupied` (bool[N + 1]) are scratch space.
    """
    best, best_rank = -1, 0
    n_scored = 0
    for n in range(len(passed)):
        nodes[n_scored] = n
        n_scored += passed[n]
    if len(has_keys):
        n_passed, n_scored = n_scored, 0
        for n in nodes[:n_passed]:
            if has_keys[n]:
                nodes[n_scored] = n
                n_scored += 1
            elif best < 0 or ranks[n] > best_rank:
                best, best_rank = n, ranks[n]
    scored = nodes[:n_scored]

    factor = _factor(scored, ids, len(counts), by_node, is_occupied)
    second_factor = factor
    if has_second:
        second_factor = _factor(scored, second_ids, len(second_counts), second_by_node, is_occupied)
    lowest, highest = 2**62, -(2**62)
    for k in range(n_scored):
        n, total = nodes[k], 0.0
        if ids[n] >= 0:
            total += counts[n if by_node else ids[n]] * factor + (max_skew - 1)
        if has_second and second_ids[n] >= 0:
            matching = second_counts[n if second_by_node else second_ids[n]]
            total += matching * second_factor + (second_max_skew - 1)
        score = int(total)
        score += total - score >= 0.5
        scores[k] = score
        lowest, highest = min(lowest, score), max(highest, score)

    best_score = 2**62
    for k in range(n_scored):
        n = nodes[k]
        if scores[k] >= best_score and ranks[n] < ranks[best]:  # it cannot win, which saves a division
            continue
        normalized = 100 * (highest + lowest - scores[k]) // highest if highest > 0 else 100
        rank = ranks[n] + normalized * weight * len(ranks)
        if best < 0 or rank > best_rank:
            best, best_rank, best_score = n, rank, scores[k]
    return best


def _factor(nodes: Ints, ids: DomainIds, size: int, by_node: bool, is_occupied: Bools) -> float:
    """Return the weight of a constraint's counts. Nodes without its label form one more domain."""
    if by_node:
        return math.log(len(nodes) + 2)
    for domain in range(size + 1):
        is_occupied[domain] = False
    for k in range(len(nodes)):
        is_occupied[ids[nodes[k]] + 1] = True
    n_domains = 0
    for domain in range(size + 1):
        n_domains += is_occupied[domain]
    return math.log(n_domains + 2)
