"""Costs and limits of the steps that `kubestow suggest` considers (docs/explain.md).

A step is one change that may let a pod be scheduled, such as adding a toleration or a node.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from fractions import Fraction
from types import MappingProxyType
from typing import Final

from ..lazy_dataclass import dataclass

MAX_SKEW: Final = "maxSkew"
MIN_DOMAINS: Final = "minDomains"
ROLLOUT: Final = "rollout"
SCHEDULE_ANYWAY: Final = "scheduleAnyway"
TOLERATION: Final = "toleration"
NODE_SELECTOR: Final = "nodeSelector"
NODE_AFFINITY: Final = "nodeAffinity"
POD_AFFINITY: Final = "podAffinity"
POD_ANTI_AFFINITY: Final = "podAntiAffinity"
BUDGET: Final = "budget"
PRIORITY: Final = "priority"
REQUEST: Final = "request"
MIN_COUNT: Final = "minCount"
TOPOLOGY_WIDER: Final = "topologyWider"
TOPOLOGY_DROPPED: Final = "topologyDropped"
UNCORDON: Final = "uncordon"
REPAIR: Final = "repair"
TERMINATING: Final = "terminating"
ADD_NODE: Final = "addNode"
MATCH_LABEL_KEYS: Final = "matchLabelKeys"
NODE_TAINTS_POLICY: Final = "nodeTaintsPolicy"
MOVE: Final = "move"
QUOTA: Final = "quota"
DEALLOCATE: Final = "deallocate"
RECREATE: Final = "recreate"

DEFAULT_COSTS: Final[Mapping[str, int]] = MappingProxyType(
    {
        UNCORDON: 1,
        RECREATE: 1,
        REPAIR: 2,
        TERMINATING: 2,
        DEALLOCATE: 2,
        MATCH_LABEL_KEYS: 2,
        NODE_TAINTS_POLICY: 2,
        MAX_SKEW: 2,
        MIN_DOMAINS: 2,
        ROLLOUT: 2,
        MOVE: 3,
        TOLERATION: 3,
        BUDGET: 3,
        QUOTA: 3,
        MIN_COUNT: 3,
        TOPOLOGY_WIDER: 3,
        NODE_SELECTOR: 4,
        NODE_AFFINITY: 4,
        POD_AFFINITY: 4,
        REQUEST: 4,
        PRIORITY: 4,
        POD_ANTI_AFFINITY: 5,
        SCHEDULE_ANYWAY: 5,
        TOPOLOGY_DROPPED: 5,
        ADD_NODE: 8,
    }
)
"""The cost of each kind of step. For `maxSkew`, `budget` and `minCount`, it is per unit of change."""

NEVER: Final = "never"
"""In a costs file, the value that excludes a kind of step."""

HIGHEST_PRIORITY: Final = 1_000_000_000
"""The highest priority that users may give (kubernetes pkg/apis/scheduling: HighestUserDefinablePriority)."""


@dataclass(frozen=True, kw_only=True)
class StepCosts:
    """Prices and limits of steps.

    Attributes
    ----------
    costs : mapping
        Step kind -> a positive integer cost; kinds without one are not considered.
    max_skew : int
        The maximum increase of `maxSkew`.
    budget : int
        The maximum number of disruptions to add to a PodDisruptionBudget.
    priority : int
        The highest priority to suggest.
    request : Fraction
        The smallest fraction to which a request is reduced.
    """

    costs: Mapping[str, int] = field(default_factory=lambda: DEFAULT_COSTS)
    max_skew: int = 3
    budget: int = 2
    priority: int = HIGHEST_PRIORITY
    request: Fraction = Fraction(1, 2)

    @property
    def has_own_prices(self) -> bool:
        """Whether a kind of step has another cost than its default."""
        return not self.costs.items() <= DEFAULT_COSTS.items()

    def of(self, kind: str) -> int | None:
        """Return the cost of a kind of step; None if that kind is excluded."""
        return self.costs.get(kind)
