"""The measure of each of `tiers.SOFT_TIERS`, for rounds, plans of moves and `check`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from ...framework.dra.ranks import total_alternative_rank
from ...framework.rules.spread import fallen_back_constraints
from ...models import tiers
from .group_preferences import desired_count_shortfall, preferred_topology_excess, prefers_topology
from .skew import excess

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ...framework.dra.allocation import Allocation
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State


class FinalState(NamedTuple):
    """The state in which a plan ends, the nodes of its new pods, and its new allocations of devices."""

    cluster: Cluster
    end: State
    placed: Mapping[int, int]
    allocations: Mapping[str, Allocation]


class SoftTier(NamedTuple):
    """How a tier is measured; the value is minimised and never negative.

    Attributes
    ----------
    applies : callable
        Whether a round has the tier. Its encoder must then add the goal, unless the value is always 0.
    in_moves : bool
        Whether `rebalance --goal admit` has it too.
    """

    value: Callable[[FinalState], int]
    applies: Callable[[Cluster], bool] = lambda cluster: True
    in_moves: bool = True


SOFT_MEASURES: Final[Mapping[str, SoftTier]] = {
    tiers.FALLBACK: SoftTier(lambda s: excess(s.cluster, s.end, s.placed, fallen_back_constraints)),
    tiers.FIRST_AVAILABLE: SoftTier(lambda s: total_alternative_rank(s.cluster, s.allocations)),
    tiers.DESIRED_COUNT: SoftTier(lambda s: desired_count_shortfall(s.cluster, s.end, s.placed)),
    tiers.PREFERRED_TOPOLOGY: SoftTier(
        lambda s: preferred_topology_excess(s.cluster, s.end, s.placed), prefers_topology, in_moves=False
    ),
}


def soft_values(final: FinalState, *, of_moves: bool = False) -> Iterator[tuple[str, int]]:
    """Yield the name and value of each soft tier that a plan has, most important first."""
    for name in tiers.SOFT_TIERS:
        tier = SOFT_MEASURES[name]
        if (tier.in_moves or not of_moves) and tier.applies(final.cluster):
            yield name, tier.value(final)
