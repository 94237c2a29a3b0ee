"""The extension points of a workload cycle.

Plugins generate placements (candidate sets of nodes for a group), assume one in the state, or score them.
kube-scheduler implements only the first and the last, as PlacementGeneratePlugin and PlacementScorePlugin.

Source: KEP-5732, "New Plugin Interfaces".
"""

from __future__ import annotations  # so that users can inspect the signatures

from abc import ABC, abstractmethod
from collections.abc import Sequence
from math import inf
from typing import TYPE_CHECKING, ClassVar

from ...models.kubernetes.config import Plugins
from ...models.scoped import ScopedDict
from ..definitions.status import Status
from .placement import Assignment, Placement, PodGroupInfo

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State


class PlacementPlugin(ABC):
    """A plugin of the workload cycle. It is created once per profile and keeps no cycle state."""

    name: ClassVar[str]

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster


class PlacementGenerator(PlacementPlugin):
    """Generates candidate placements."""

    @abstractmethod
    def generate_placements(
        self, state: State, info: PodGroupInfo, parents: Sequence[Placement]
    ) -> Sequence[Placement] | Status:
        """Divide the parents, in order; a `Status` if the group has no placement."""


class PlacementState(PlacementPlugin):
    """Assumes and reverts a placement in the cluster state."""

    @abstractmethod
    def assume_placement(self, state: State, info: PodGroupInfo, placement: Placement) -> Status | None:
        """Change the state; a failure changes nothing and rules out the placement. None is success."""

    @abstractmethod
    def revert_placement(self, state: State, info: PodGroupInfo, placement: Placement) -> Status | None:
        """Undo the changes of `assume_placement`."""


class PlacementScorer(PlacementPlugin):
    """Scores the feasible placements of a group."""

    weight: ClassVar[int] = 1

    @abstractmethod
    def score_placement(
        self, state: State, info: PodGroupInfo, placement: Placement, assignment: Assignment
    ) -> float:
        """Score one placement, higher being better. `state` does not contain the new members yet."""

    def highest_score(self, state: State, info: PodGroupInfo, placement: Placement) -> float:
        """Return a score that no assignment in a placement can beat, before normalisation."""
        return inf

    def normalize_scores(self, scores: Sequence[float]) -> Sequence[float]:
        """Bring the scores of all placements onto one scale."""
        return scores


CUSTOM_PLACEMENT_PLUGINS: ScopedDict[type[PlacementPlugin]] = ScopedDict()
"""The plugins of `kubestow.placement_plugin`, which every variant runs after its built-in ones."""


def enabled_roles(plugin: type[PlacementPlugin], configured: Plugins) -> set[type]:
    """Return those of a user's plugin's base classes whose hooks a profile calls.

    `PlacementState` has no section in a profile, so it follows the other hooks, or else multiPoint.
    """
    points = {PlacementGenerator: configured.placement_generate, PlacementScorer: configured.placement_score}
    implemented = [role for role in points if issubclass(plugin, role)]
    roles: set[type] = {role for role in implemented if configured.runs(plugin.name, points[role])}
    is_running = bool(roles) if implemented else not configured.multi_point.disables(plugin.name)
    return roles | {PlacementState} if is_running and issubclass(plugin, PlacementState) else roles
