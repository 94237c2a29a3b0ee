"""The base class of workload cycle variants.

A variant says which groups have a cycle of their own, which plugins run, how many members a placement must
take to be feasible, how many feasible placements are looked for, and which of them wins.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack,
and an *assignment* maps members to nodes in it.

Sources: KEP-5732; kube-scheduler schedule_one_podgroup.go (1.36 and later).
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from math import inf, isnan
from numbers import Real
from typing import TYPE_CHECKING, ClassVar, Self

import numpy as np

from ...models.errors import ExtensionError
from ...models.kubernetes.config import Plugins
from ..cycle.cycle import Cycle
from ..definitions import workload_cycles
from ..definitions.arrays import Bools
from ..definitions.status import Code, Status
from ..definitions.workload_cycles import WorkloadCycle
from ..rules.groups import Group
from .feasible import why_infeasible
from .interfaces import (
    CUSTOM_PLACEMENT_PLUGINS,
    PlacementGenerator,
    PlacementPlugin,
    PlacementScorer,
    PlacementState,
    enabled_roles,
)
from .placement import Placement, PlacementAttempt, PodGroupInfo

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..index.cluster import Cluster
    from ..state.state import State

NOT_WHOLE = "pod group is unschedulable"
NONE_SCHEDULABLE = "no pods were schedulable"


Rank = tuple[float, ...]
"""A placement's sort key. Higher is better, and ties go to the smallest name."""


class WorkloadCycleVariant:
    """A variant of the workload cycle, for one profile of one cluster. The defaults are kube-scheduler's.

    `placement_counts` has the placements that its cycles have `generated` and found `feasible`, apart from
    those of preemption.
    """

    cycle: ClassVar[WorkloadCycle] = workload_cycles.V1_37
    tries_all_members: ClassVar[bool] = False
    """Whether an attempt goes on once too few members remain."""
    scores_read_nodes: ClassVar[bool] = False
    """Whether the choice of a placement depends on the nodes that members have in it."""

    def __init__(self, cluster: Cluster, built_in: Sequence[PlacementPlugin]) -> None:
        self.cluster = cluster
        self.custom_plugins: tuple[PlacementPlugin, ...] = ()
        self.generators = tuple(p for p in built_in if isinstance(p, PlacementGenerator))
        self.states = tuple(p for p in built_in if isinstance(p, PlacementState))
        self.scorers = tuple(p for p in built_in if isinstance(p, PlacementScorer))
        self.placement_counts: Counter[str] = Counter()
        self._weights: dict[str, int] = {}

    def with_custom_plugins(self, configured: Plugins) -> Self:
        """Add users' plugins at the extension points where a profile leaves them enabled, and return self."""
        for name, factory in CUSTOM_PLACEMENT_PLUGINS.items():
            roles = enabled_roles(factory, configured)
            if not roles:
                continue
            plugin = factory(self.cluster)
            self.custom_plugins += (plugin,)
            if isinstance(plugin, PlacementGenerator) and PlacementGenerator in roles:
                self.generators += (plugin,)
            if isinstance(plugin, PlacementState) and PlacementState in roles:
                self.states += (plugin,)
            if isinstance(plugin, PlacementScorer) and PlacementScorer in roles:
                self.scorers += (plugin,)
                self._weights[name] = configured.weight(name, configured.placement_score, plugin.weight)
        return self

    def generate(self, state: State, info: PodGroupInfo, nodes: Bools) -> Sequence[Placement] | Status:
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

    def applies(self, group: Group) -> bool:
        """Whether a group has a cycle of its own; its pods are scheduled one by one otherwise."""
        return True

    def needed(self, info: PodGroupInfo) -> int:
        """Return how many members a feasible placement needs, including running ones."""
        return info.group.quorum

    def placements_to_score(self, placements: Sequence[Placement]) -> int:
        """Return after how many feasible placements the search ends."""
        return len(placements)

    @property
    def takes_nominated_placement(self) -> bool:
        """Whether a single group takes the one placement of its nominations, if feasible, without scoring."""
        return False

    def choose(
        self, state: State, info: PodGroupInfo, candidates: Sequence[PlacementAttempt]
    ) -> PlacementAttempt:
        """Return the best of at least one feasible placement, given in the order of their names."""
        if len(candidates) == 1:  # it is not scored
            return candidates[0]
        totals = self.totals(state, info, candidates)
        return candidates[totals.index(max(totals))]

    def post_filter(self, trial: State, info: PodGroupInfo, cycle: Cycle, pdb_tracker: PdbTracker) -> None:
        """Run PostFilter for a member that fits no node, if members have their own; updates `cycle`."""

    def assume(self, trial: State, cycle: Cycle) -> None:
        """Place a member on the node that its cycle found."""
        trial.withdraw_nomination(cycle.pod)
        trial.place(cycle.pod, cycle.node, cycle.allocations)

    def rank_bound(self, state: State, info: PodGroupInfo, placement: Placement) -> Rank:
        """Return an upper bound on the rank of a placement's assignments, if `choose` uses ranks."""
        return (inf,)

    def rank(self, state: State, info: PodGroupInfo, candidate: PlacementAttempt) -> Rank:
        """Return the rank of a candidate, if `choose` uses ranks."""
        return ()

    def counts_placements(self, info: PodGroupInfo) -> bool:
        """Whether a rejection reports the number of placements."""
        return self.cluster.gates.enabled("TopologyAwareWorkloadScheduling")

    def no_placement_message(self, info: PodGroupInfo, n_placements: int, first_reason: str) -> str:
        """Report that no placement takes the group, given why the first does not."""
        if not self.counts_placements(info):
            return first_reason
        return f"0/{n_placements} placements are available, first placement status: {first_reason}"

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
        self, state: State, info: PodGroupInfo, candidates: Sequence[PlacementAttempt]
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
                scores[scorer.name] = self._weights.get(scorer.name, scorer.weight) * (
                    score.item() if isinstance(score, np.generic) else score
                )
        return by_candidate

    def totals(self, state: State, info: PodGroupInfo, candidates: Sequence[PlacementAttempt]) -> list[float]:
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
