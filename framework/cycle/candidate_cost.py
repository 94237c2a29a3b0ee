"""Preemption candidates, and the cost by which the best one is chosen.

A candidate is a node on which the preemptor would fit after some victims are evicted.

Source: kube-scheduler 1.34.1 framework/preemption/preemption.go (pickOneNodeForPreemption).
"""

from typing import TYPE_CHECKING, Final, NamedTuple

from ...models.lazy_dataclass import dataclass
from .importance import microseconds

if TYPE_CHECKING:
    from ..index.cluster import Cluster

OFFSET: Final = 2**31
"""Added to each priority (an int32) before summing, so that a further victim never lowers the sum."""


@dataclass(frozen=True, slots=True)
class Candidate:
    """A node and the victims that would have to leave it.

    Attributes
    ----------
    node : int
    victims : tuple of int
        The most important first.
    violations : int
        How many of the victims violate a PodDisruptionBudget (PDB), counted for this node alone.
    """

    node: int
    victims: tuple[int, ...]
    violations: int


class CandidateCost(NamedTuple):
    """The cost of a preemption candidate. Fields are compared in order, and lower is better.

    Attributes
    ----------
    violations : int
        How many of the victims violate a PDB.
    highest : int
        The priority of the most important victim.
    sum : int
        The sum of the victims' priorities, each with `OFFSET` added.
    victims : int
        The number of victims.
    start : int
        The earliest start of the highest-priority victims in microseconds, negated because later is better.
    name : int
        The rank of the node's name.
    """

    violations: int
    highest: int
    sum: int
    victims: int
    start: int
    name: int


def cost_of(cluster: Cluster, candidate: Candidate) -> CandidateCost:
    """Return the cost of a candidate: the smallest is chosen."""
    victims = [cluster.pods[j] for j in candidate.victims]
    highest = victims[0].priority
    return CandidateCost(
        violations=candidate.violations,
        highest=highest,
        sum=sum(victim.priority + OFFSET for victim in victims),
        victims=len(victims),
        start=-microseconds(min(victim.start for victim in victims if victim.priority == highest)),
        name=int(cluster.name_ranks[candidate.node]),
    )
