"""The base class of workload cycle variants.

A variant says which groups have a cycle of their own, which plugins run, how many members a placement must
take to be feasible, how many feasible placements are looked for, and which of them wins.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack,
and an *assignment* maps members to nodes in it.

Sources: KEP-5732; kube-scheduler schedule_one_podgroup.go (1.36 and later).
"""

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from math import inf, isnan
from numbers import Real
from typing import TYPE_CHECKING, ClassVar

import numpy as np

from ...models.errors import ExtensionError
from ..definitions.arrays import Bools
from ..definitions.status import Code, Status
from ..rules.groups import Group
from .feasible import why_infeasible
from .interfaces import (
    CUSTOM_PLACEMENT_PLUGINS,
    PlacementGenerator,
    PlacementPlugin,
    PlacementScorer,
    PlacementState,
)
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
    """A variant of the workload cycle, for one profile of one cluster.

    `placement_counts` has the placements that its cycles have `generated` and found `feasible`, apart from
    those of preemption.
    """

    preempts: ClassVar[bool]

    def __init__(self, cluster: "Cluster", built_in: Sequence[PlacementPlugin]) -> None:
        self.cluster = cluster
        self.custom_plugins = tuple(plugin(cluster) for plugin in CUSTOM_PLACEMENT_PLUGINS.values())
        plugins = (*built_in, *self.custom_plugins)
        self.generators = tuple(p for p in plugins if isinstance(p, PlacementGenerator))
        self.states = tuple(p for p in plugins if isinstance(p, PlacementState))
        self.scorers = tuple(p for p in plugins if isinstance(p, PlacementScorer))
        self.placement_counts: Counter[str] = Counter()

    def generate(self, state: "State", info: PodGroupInfo, nodes: Bools) -> Sequence[Placement] | Status:
        """Let each generator divide the placements of the one before; a `Status` if none is left."""
        placements: Sequence[Placement] = (Placement("", nodes),)
        for generator in self.generators:
            parts = generator.generate_placements(state, info, placements)
            if not isinstance(parts, Status) and generator in self.custom_plugins:
                parts = _within_parents(generator.name, parts, placements)
            if isinstance(parts, Status):
                return parts
            placements = parts
        return placements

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
            if not all(map(_is_number, raw)):
                raise ExtensionError(f"placement plugin {scorer.name}: score_placement must return a number")
            scaled = scorer.normalize_scores(raw)
            scaled = list(scaled) if np.iterable(scaled) else []
            if len(scaled) != len(raw) or not all(map(_is_number, scaled)):
                raise ExtensionError(
                    f"placement plugin {scorer.name}: normalize_scores must return {len(raw)} numbers"
                )
            for scores, score in zip(by_candidate, scaled, strict=True):
                scores[scorer.name] = scorer.weight * (
                    score.item() if isinstance(score, np.generic) else score
                )
        return by_candidate

    def totals(self, state: "State", info: PodGroupInfo, candidates: Sequence[Candidate]) -> list[float]:
        """Return the weighted sum of the scores of each candidate."""
        return [sum(scores.values(), 0.0) for scores in self.scores(state, info, candidates)]


def _is_number(score: object) -> bool:
    return isinstance(score, Real | np.bool_) and not isnan(score)


def _within_parents(name: str, parts: object, parents: Sequence[Placement]) -> Sequence[Placement] | Status:
    """Intersect a custom generator's placements with their parents, to keep earlier constraints."""
    masks = np.array([parent.nodes for parent in parents])
    placements = []
    for part in parts if isinstance(parts, Sequence) else [None]:
        nodes = np.asarray(part.nodes if isinstance(part, Placement) else ())
        if part is None or nodes.shape != masks[0].shape or nodes.dtype != np.bool_:
            raise ExtensionError(
                f"placement plugin {name}: generate_placements must return a list of Placements, "
                "whose nodes are a Boolean mask of all nodes"
            )
        overlap = masks[:, nodes]
        if nodes.any() and overlap.all(axis=1).any():
            placements.append(replace(part, name=str(part.name), nodes=nodes))
        else:
            placements += [
                replace(part, name=f"{parents[k].name}/{part.name}", nodes=nodes & masks[k])
                for k in np.flatnonzero(overlap.any(axis=1)).tolist()
            ]
    return placements or Status(Code.UNSCHEDULABLE, name, (f"no placement: {name} generated none",))
