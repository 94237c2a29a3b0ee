"""A diving heuristic that fixes the relaxation's integral patterns, or else its most used one.

If the residual problem needs too many nodes, the next pattern is tried; after a few failures it backtracks.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import numpy as np

from ..colgen.master import TOLERANCE

if TYPE_CHECKING:
    from ...framework.vocabulary.arrays import Ints
    from ..deadline import Deadline
    from .covering import Covering, Relaxation, Relaxed
    from .params import PackingParams


@dataclass
class _Step:
    """A dive's state: the remaining demand, its relaxation, and the patterns rejected here."""

    demand: Ints
    held: int
    relaxed: Relaxed
    refused: set[int] = field(default_factory=set)


def dive(
    covering: Covering, relaxation: Relaxation, seed: int, params: PackingParams, until: Deadline
) -> list[int] | None:
    """Find a cover with at most one pattern per node, using the covering's relaxation; None on failure."""
    random = np.random.default_rng(seed)
    root = relaxation.solve(covering.sizes, until, covering.nodes)
    if root is None:
        return None
    steps, held = [_Step(covering.sizes, 0, root)], list[int]()
    for _ in range(params.dive_steps):
        here = steps[-1]
        if here.relaxed.nodes < TOLERANCE:
            return held
        chosen = _chosen(here)
        if not chosen or len(here.refused) > params.refusals:
            back = int(random.integers(1, params.most_back + 1))
            del steps[max(len(steps) - back, 1) :]
            here = steps[-1]
            if len(held) == here.held:
                return None  # nothing is left to be tried at the root
            here.refused.add(held[here.held])
            del held[here.held :]
            continue
        demand = np.maximum(here.demand - covering.patterns[chosen].sum(axis=0, dtype=np.int64), 0)
        relaxed = relaxation.solve(demand, until, covering.nodes - here.held - len(chosen))
        if relaxed is None:
            here.refused.update(chosen)
            continue
        held += chosen
        steps.append(_Step(demand, len(held), relaxed))
    return None


def _chosen(here: _Step) -> list[int]:
    """Return the integral patterns, or else the most used one; none if all were rejected."""
    some = {p: n for p, n in here.relaxed.taken.items() if n > TOLERANCE and p not in here.refused}
    whole = [p for p, n in some.items() for _ in range(int(n + TOLERANCE))]
    return whole or sorted(some, key=lambda p: (-some[p], p))[:1]
