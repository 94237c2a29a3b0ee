"""Encode the tier `fallback`: the cost of violating spread constraints that have fallen back (KEP-3990).

A hard constraint *falls back*, and becomes soft, when its fallback criteria hold. The tier sums, over those
constraints:

    max(0, matching(d) − lowest − maxSkew)    for each domain d that receives a pod with the constraint
    a penalty above any domain's cost         for each such pod on a node without the topology key

matching(d) counts the matching pods in d in the final state, running or new. `lowest` is their minimum over
the domains, or 0 if there are fewer domains than minDomains.

Source: KEP-3990, "Design Details"; docs/model.md, "The objective".
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..framework.definitions import names
from ..framework.rules.spread import fallen_back_constraints
from ..models import tiers
from .excess import excess
from .family import Family
from .topology_spread import couplings_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .context import Context
    from .family import Tie
    from .problem import Problem

name = names.POD_TOPOLOGY_SPREAD


def applies(problem: Problem) -> bool:
    """Whether there are pending pods. If no constraint has fallen back, the tier is the constant 0."""
    return bool(problem.classes)


def encode(ctx: Context) -> None:
    """Register the tier `fallback`."""
    ctx.goal(tiers.FALLBACK, "min", excess(ctx, fallen_back_constraints, "fallback"))


def couplings(problem: Problem) -> Iterator[Tie]:
    """Couple the pods and nodes of a constraint that has fallen back."""
    return couplings_of(problem, fallen_back_constraints)


FAMILY = Family(name, applies, encode, ties=couplings)
