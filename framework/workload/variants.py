"""The base class of workload cycle variants.

A variant says which groups have a cycle of their own, which plugins run, how many members a placement must
take to be feasible, how many feasible placements are looked for, and which of them wins.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack,
and an *assignment* maps members to nodes in it.

Sources: KEP-5732; kube-scheduler schedule_one_podgroup.go (1.36 and later).
"""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass
from math import inf
from typing import TYPE_CHECKING, ClassVar

from ..rules.groups import Group
from .feasible import why_infeasible
from .interfaces import PlacementGenerator, PlacementScorer, PlacementState
from .placement import Assignment, Placement, PodGroupInfo

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

NOT_WHOLE = "pod group is unschedulable"
NONE_SCHEDULABLE = "no pods were schedulable"


@dataclass(frozen=True, slots=True, eq=False)
class Candidate:
    """A feasible placement, with the node of each member that fits in it."""

    placement: Placement
    assignment: Assignment


Rank = tuple[float, ...]
"""A placement's sort key. Higher is better, and ties go to the smallest name."""


class WorkloadCycleVariant(ABC):
    """A variant of the workload cycle, for one profile of one cluster."""

    preempts: ClassVar[bool]

    def __init__(
        self,
        cluster: "Cluster",
        generators: Sequence[PlacementGenerator],
        states: Sequence[PlacementState],
        scorers: Sequence[PlacementScorer],
    ) -> None:
        self.cluster = cluster
        self.generators = tuple(generators)
        self.states = tuple(states)
        self.scorers = tuple(scorers)

    @abstractmethod
    def applies(self, group: Group) -> bool:
        """Whether a group has a cycle of its own; its pods are scheduled one by one otherwise."""

    @abstractmethod
    def needed(self, info: PodGroupInfo) -> int:
        """Return how many members a feasible placement needs, including running ones."""

    @abstractmethod
    def placements_to_score(self, placements: Sequence[Placement]) -> int:
        """Return after how many feasible placements the search ends."""

    @abstractmethod
    def choose(self, state: "State", info: PodGroupInfo, candidates: Sequence[Candidate]) -> Candidate:
        """Return the best of at least one feasible placement, given in the order of their names."""

    def rank_bound(self, state: "State", info: PodGroupInfo, placement: Placement) -> Rank:
        """Return an upper bound on the rank of a placement's assignments, if `choose` uses ranks."""
        return (inf,)

    def rank(self, state: "State", info: PodGroupInfo, candidate: Candidate) -> Rank:
        """Return the rank of a candidate, if `choose` uses ranks."""
        return ()

    def counts_placements(self, info: PodGroupInfo) -> bool:
        """Whether a rejection reports the number of placements."""
        return bool(info.group.topology_keys)

    def why_infeasible(self, info: PodGroupInfo, scheduled: int, remaining: int) -> str:
        """Return why a placement is not, or not yet, feasible; empty if it is.

        Parameters
        ----------
        info : PodGroupInfo
        scheduled : int
            The number of members placed so far.
        remaining : int
            Members that are still to be tried.
        """
        rejection_reason = why_infeasible(self.needed(info), scheduled, remaining)
        if rejection_reason:
            return rejection_reason
        placed_none = scheduled == len(info.scheduled)  # `info.scheduled` were on nodes before this cycle
        return NONE_SCHEDULABLE if placed_none and not remaining else ""

    def scores(
        self, state: "State", info: PodGroupInfo, candidates: Sequence[Candidate]
    ) -> list[dict[str, float]]:
        """Return the normalised and weighted scores of each candidate, by plugin."""
        by_candidate: list[dict[str, float]] = [{} for _ in candidates]
        for scorer in self.scorers:
            raw = [scorer.score_placement(state, info, c.placement, c.assignment) for c in candidates]
            for scores, score in zip(by_candidate, scorer.normalize_scores(raw), strict=True):
                scores[scorer.name] = scorer.weight * score
        return by_candidate

    def totals(self, state: "State", info: PodGroupInfo, candidates: Sequence[Candidate]) -> list[float]:
        """Return the weighted sum of the scores of each candidate."""
        return [sum(scores.values(), 0.0) for scores in self.scores(state, info, candidates)]
