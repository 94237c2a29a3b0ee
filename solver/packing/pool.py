"""The maximal patterns of a node: loads to which no pod can be added.

On equivalent nodes every load is contained in one, so covering a demand only needs their multiplicities.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from .enumeration import assignments

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from ...framework.vocabulary.arrays import Ints

    Counts = NDArray[np.int8]

# Largest count that fits in an int8 pattern.
MOST_COPIES = 127

# Assignments processed at once.
CHUNK = 50_000


def maximal_patterns(weights: Ints, copies: Ints, capacity: Ints, most: int) -> Counts | None:
    """List all maximal x with 0 <= x <= copies and weights·x <= room, as (patterns, classes).

    `weights` (rows, classes) is non-negative. Returns None beyond `most` assignments, maximal or not.
    """
    if (capacity < 0).any() or copies.max(initial=0) > MOST_COPIES:
        return None
    # heaviest first, which prunes early
    heavy = (weights / np.maximum(capacity, 1)[:, None]).max(axis=0, initial=0.0)
    order = np.argsort(-heavy, kind="stable")
    weights, copies = weights[:, order], copies[order]
    every = assignments(weights, copies, capacity, most)
    if every is None:
        return None
    found = []
    for begin in range(0, len(every.loads), CHUNK):
        chosen = np.arange(begin, min(begin + CHUNK, len(every.loads)))
        patterns = np.ascontiguousarray(every.of(chosen).T, dtype=np.int8)
        free = np.ascontiguousarray((capacity - every.loads[chosen]).T)
        full = np.ones(len(chosen), dtype=np.bool_)
        for weight, pattern, top in zip(weights.T.tolist(), patterns, copies.tolist(), strict=True):
            fits = pattern < top
            for asked, left in zip(weight, free, strict=True):
                fits &= left >= asked
            full &= ~fits
        kept = np.empty((int(full.sum()), len(order)), dtype=np.int8)
        kept[:, order] = patterns[:, full].T
        found.append(kept)
    return np.concatenate(found)
