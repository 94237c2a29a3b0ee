"""The input of a round that moves pods (`encoders.moves`): which pods may move, and with what goal.

To move a pod is to evict it and to place its replacement, which the round holds as a pending pod.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping

    from ..framework.definitions.arrays import Bools, Ints
    from ..models.results.rebalance import MoveGoal
    from ..outcomes.moves.allowances import RetryLimit
    from ..outcomes.moves.rules import MoveRules


@dataclass(frozen=True, kw_only=True, eq=False)
class Mobility:
    """The movable pods, the limits on moving them, and the goal.

    Attributes
    ----------
    goal : MoveGoal
    replacement_by_pod : mapping
        Movable pod -> the pending pod that replaces it.
    rules : MoveRules
    pdbs_by_pod : mapping
        Running pod that may move -> the indices of the PodDisruptionBudgets that cover it.
    max_emptied_by_group : tuple
        The minimum sizes of node groups: each group's nodes, and how many of them may be emptied.
    cannot_be_freed : bool[N]
        Nodes that an unmovable pod prevents from being emptied.
    prices : int64[N] or None
        The integer price of each node; None if nodes have no price.
    requested_max_moves : int or None
        The maximum number of moves.
    minimises_moved_memory : bool
        Whether the objective also minimises the total memory of the moved pods.
    places_pending_first : bool
        Whether pending pods are placed first, and keep nodes in use as moved pods do.
    """

    goal: MoveGoal
    replacement_by_pod: Mapping[int, int]
    pdbs_by_pod: Mapping[int, tuple[int, ...]]
    rules: MoveRules
    cannot_be_freed: Bools
    prices: Ints | None = None
    requested_max_moves: int | None = None
    minimises_moved_memory: bool = False
    places_pending_first: bool = False
    max_emptied_by_group: tuple[tuple[tuple[int, ...], int], ...] = ()

    @cached_property
    def retry_limits(self) -> list[RetryLimit]:
        """The Jobs that would exceed their retry limit if all their pods were evicted."""
        return [limit for limit in self.rules.allowances.jobs.values() if limit.retries < len(limit.pods)]

    @cached_property
    def only_replicas(self) -> frozenset[int]:
        """The movable pods that the tier `outages` counts: each is the only ready replica of its workload.

        If that is true of none or of all, the tier would decide nothing. The set is then empty, and the
        objective lacks the tier.
        """
        pods = frozenset(self.rules.allowances.replicas.only_replicas)
        return pods if len(pods) < len(self.replacement_by_pod) else frozenset()

    @cached_property
    def class_key_by_pod(self) -> dict[int, Hashable]:
        """A key for each pending pod that a move rule treats specially.

        Pods with different keys must be in different classes, so that the model can count them separately.
        """
        rules = self.rules
        keys: dict[int, Hashable] = {}
        for limit in self.retry_limits:
            for i in limit.pods:
                keys[self.replacement_by_pod[i]] = limit.job
        # Unhealthy pods, and pods that must move to the same node (`volume_sharers`), each form their own
        # class.
        for i in {i for pods in rules.volume_sharers for i in pods} | rules.allowances.unhealthy:
            keys[self.replacement_by_pod[i]] = i
        # Pods stay together only if their replacements need the same additional amount of each quota.
        for quota_index, quota in enumerate(rules.allowances.quotas):
            for i, amount in quota.growth.items():
                replacement = self.replacement_by_pod[i]
                keys[replacement] = (keys.get(replacement), quota_index, amount)
        # Each nominated pod also forms its own class.
        return keys | {i: i for i in rules.nominees}

    @property
    def max_moves(self) -> int:
        """The maximum number of moves."""
        return len(self.replacement_by_pod) if self.requested_max_moves is None else self.requested_max_moves

    @property
    def schedules_pending(self) -> bool:
        """Whether the round also schedules the input's pending pods."""
        return self.places_pending_first or self.goal == "admit"

    def is_group_at_min_size(self, node: int, in_use: Bools) -> bool:
        """Whether emptying a node would take its node group below its minimum size.

        `in_use` is the mask of the nodes that are not emptied so far.
        """
        return any(
            node in nodes and (~in_use[list(nodes)]).sum() >= max_emptied
            for nodes, max_emptied in self.max_emptied_by_group
        )
