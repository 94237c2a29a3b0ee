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
    from ..framework.planning.moves.allowances import RetryLimit
    from ..framework.planning.moves.rules import MoveRules
    from ..models.results.rebalance import MoveGoal


@dataclass(frozen=True, kw_only=True, eq=False)
class Mobility:
    """The movable pods, the limits on moving them, and the goal.

    Attributes
    ----------
    goal : MoveGoal
    successors : mapping
        Movable pod -> the pending pod that replaces it.
    rules : MoveRules
    charges : mapping
        Running pod that may move -> the indices of the PodDisruptionBudgets that cover it.
    floors : tuple
        The minimum sizes of node groups: each group's nodes, and how many of them may be emptied.
    kept : bool[N]
        Nodes that an unmovable pod prevents from being emptied.
    prices : int64[N] or None
        The integer price of each node; None if nodes have no price.
    most : int or None
        The maximum number of moves.
    memory : bool
        Whether the objective also minimises the total memory of the moved pods.
    waiting : bool
        Whether pending pods are placed first, and keep nodes in use as moved pods do.
    """

    goal: MoveGoal
    successors: Mapping[int, int]
    charges: Mapping[int, tuple[int, ...]]
    rules: MoveRules
    kept: Bools
    prices: Ints | None = None
    most: int | None = None
    memory: bool = False
    waiting: bool = False
    floors: tuple[tuple[tuple[int, ...], int], ...] = ()

    @cached_property
    def retry_limits(self) -> list[RetryLimit]:
        """The Jobs that would exceed their retry limit if all their pods were evicted."""
        return [limit for limit in self.rules.allowances.jobs.values() if limit.retries < len(limit.pods)]

    @cached_property
    def distinctions(self) -> dict[int, Hashable]:
        """A key for each pending pod that a move rule treats specially.

        Pods with different keys must be in different classes, so that the model can count them separately.
        """
        rules = self.rules
        keys: dict[int, Hashable] = {}
        for limit in self.retry_limits:
            for i in limit.pods:
                keys[self.successors[i]] = limit.job
        # Unhealthy pods, and pods that must move to the same node (`sharers`), each form their own class.
        for i in {i for pods in rules.sharers for i in pods} | rules.allowances.unhealthy:
            keys[self.successors[i]] = i
        # Pods stay together only if their replacements need the same additional amount of each quota.
        for quota_index, quota in enumerate(rules.allowances.quotas):
            for i, amount in quota.growth.items():
                replacement = self.successors[i]
                keys[replacement] = (keys.get(replacement), quota_index, amount)
        # Each nominated pod also forms its own class.
        return keys | {i: i for i in rules.nominees}

    @property
    def limit(self) -> int:
        """The maximum number of moves."""
        return len(self.successors) if self.most is None else self.most

    @property
    def admits(self) -> bool:
        """Whether the round also schedules the input's pending pods."""
        return self.waiting or self.goal == "admit"

    def at_floor(self, node: int, in_use: Bools) -> bool:
        """Whether emptying a node would take its node group below its minimum size.

        `in_use` is the mask of the nodes that are not emptied so far.
        """
        return any(
            node in nodes and (~in_use[list(nodes)]).sum() >= max_emptied
            for nodes, max_emptied in self.floors
        )
