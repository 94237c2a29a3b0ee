"""What the steps of rebalancing's local search share: put displaced pods back, and keep or undo the result.

The steps work on a `Placement`. In the cluster, each movable pod has a second, pending pod as its
*replacement*. In the placement's arrays, the two share one *position*.

A pod's *origin* is its node in the input, and a pod without a node (`OUT`) is *absent*. Its *rank* is 0 if it
is running, and 1, 2, ... for the priorities of pending pods, highest first. A *cohort* is a set of pods whose
moves depend on each other, such as a gang.

The *kernel* is the compiled search behind `Placement`. It inserts a pod by overloading a node, and *repairs*
the overload by relocating other pods. A repair gives up after a number of tries without a gain, its
*patience*. A step's *effort* is a number from 0 up. Each unit doubles the patience, and the extra moves that
a repair may spend (`escalation`).
"""

from __future__ import annotations

from collections import defaultdict
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...models import tiers
from ...solver.arrays.capacities import capacities_of
from ...solver.arrays.model import OUT
from ..packing.node_exchange import NodeExchange
from ..packing.priced_model import base_model
from .node_choice import eviction_limits
from .placement import Placement

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ...encoders.mobility import Mobility
    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Bools, Ints
    from ...runtime.deadline import Deadline
    from ...solver.kernel.compiler import Kernel
    from .relaxation import MoveRelaxation

# Repair steps without a gain after which an insertion fails, at effort 0. Each unit of effort doubles them.
PATIENCE: Final = 64
_MAX_EFFORT: Final = 8
# The patience of `_repack` at effort 0: for each pod of the placement, and at most.
_REPACKING_PATIENCE_PER_POD: Final = 2
_MAX_REPACKING_PATIENCE: Final = 2_000


class Checkpoint(NamedTuple):
    """A copy of the placement before a step.

    `breaches` counts the broken constraints between pods.
    """

    nodes: Ints
    in_use: Bools
    costs: tuple[int, ...]
    n_absent_by_rank: tuple[int, ...]
    breaches: int
    n_outages: int

    @property
    def n_moves(self) -> int:
        """The cost of the last tier."""
        return self.costs[-1]


class Insertion(NamedTuple):
    """The settings of one try to insert pods: its patience, and how many further pods it may move."""

    patience: int
    extra_moves: int


class _EvictionLimits:
    """The retry limits of Jobs and the quotas, of which moving a pod uses some amount."""

    def __init__(self, mobility: Mobility, position_of: Mapping[int, int]) -> None:
        maxima, limit_indices, positions, amounts = [], [], [], []
        for index, (amount_by_pod, maximum) in enumerate(eviction_limits(mobility)):
            maxima.append(maximum)
            for pod, amount in amount_by_pod.items():
                limit_indices.append(index)
                positions.append(position_of[pod])
                amounts.append(amount)
        self._maxima = np.array(maxima)
        # These three have an entry for each pair of a limit and a pod that it covers.
        self._limit_indices = np.array(limit_indices, dtype=np.int64)
        self._positions = np.array(positions, dtype=np.int64)
        self._amounts = np.array(amounts, dtype=np.int64)

    def allow(self, moved: Bools) -> bool:
        """Whether the pods at some positions may all move."""
        used = np.zeros(len(self._maxima), dtype=np.int64)
        np.add.at(used, self._limit_indices, np.where(moved[self._positions], self._amounts, 0))
        return bool((used <= self._maxima).all())


class Reinsertion(NodeExchange):
    """A placement with its costs and limits, and the ways to insert the pods that a step has displaced.

    Attributes
    ----------
    names : sequence of str
        The tiers of `costs`.
    """

    def __init__(self, problem: Problem, relaxation: MoveRelaxation, kernel: Kernel, seed: int) -> None:
        assert problem.mobility is not None
        self._problem = problem
        self._mobility = problem.mobility
        self._relaxation = relaxation
        self.names = relaxation.choice.tier_names
        self._never_freed = relaxation.choice.always_in_use  # the nodes that cannot be freed
        prices = relaxation.choice.prices
        if tiers.PRICE not in self.names:
            prices = np.ones_like(prices)
        super().__init__(base_model(problem), prices, seed)
        placement = Placement(problem, kernel, seed)
        self.placement = placement
        # By node; the kernel's own array, so it is changed in place.
        self._in_use = placement.may_receive_pods
        # The position of each running pod in the placement's arrays.
        self.position = {
            pod: placement.position[replacement]
            for pod, replacement in self._mobility.replacement_by_pod.items()
        }
        self._only_replicas = np.array(
            sorted(self.position[i] for i in self._mobility.only_replicas), dtype=np.int64
        )
        self._outage_weight = len(placement.pods) + 1  # more than all moves
        self._cohorts = self._find_cohorts()
        placement.kernel_may_move[[self.position[pod] for cohort in self._cohorts for pod in cohort]] = False
        self._eviction_limits = _EvictionLimits(self._mobility, self.position)
        self._n_efforts_drawn = 0
        self._has_needless_moves = False  # whether `_repack` has left many that are easy to undo

    def _find_cohorts(self) -> list[list[int]]:
        """Return the running pods that the kernel cannot move, by cohort, the largest first."""
        placement, cohort_of = self.placement, self._mobility.rules.cohort
        uncounted = capacities_of(self._problem).uncounted  # classes that the kernel's capacities omit
        cohorts: dict[int, list[int]] = defaultdict(list)
        for pod, replacement in self._mobility.replacement_by_pod.items():
            if replacement in cohort_of or placement.pod_class[self.position[pod]] in uncounted:
                cohorts[cohort_of.get(replacement, replacement)].append(pod)
        return sorted(cohorts.values(), key=lambda pods: -sum(placement.size[self.position[i]] for i in pods))

    @property
    def costs(self) -> tuple[int, ...]:
        """The value of each tier, negated if it is maximised."""
        placement = self.placement
        n_in_use = int(self._in_use.sum())
        costs = {
            tiers.PRICE: int(self.prices @ self._in_use),
            tiers.FREE_NODES: n_in_use - len(self._in_use),
            "pack": n_in_use,
            tiers.OUTAGES: self.n_outages,
            tiers.MOVES: placement.n_moves,
        }
        placed = np.bincount(placement.rank[placement.node != OUT], minlength=len(placement.n_absent_by_rank))
        # `placed` is by rank. Rank 0, the running pods, has no tier.
        costs.update(zip(placement.scheduled_tiers, (-placed[1:]).tolist(), strict=True))
        return tuple(costs.get(name, 0) for name in self.names)

    @property
    def n_outages(self) -> int:
        """The number of only replicas that have left their node."""
        placement, pods = self.placement, self._only_replicas
        return int(np.count_nonzero(placement.node[pods] != placement.origin[pods])) if len(pods) else 0

    def disruption(self, n_outages: int, n_moves: int) -> int:
        """Combine outages and moves into one number, in which an outage outweighs all moves."""
        return self._outage_weight * n_outages + n_moves

    def _next_effort(self) -> int:
        """Return the next of 0, 1, 0, 2, 0, 1, 0, 3, ..., which gives each effort the same total time."""
        self._n_efforts_drawn += 1
        trailing_zeros = (self._n_efforts_drawn & -self._n_efforts_drawn).bit_length() - 1
        return min(trailing_zeros, _MAX_EFFORT)

    def _absent_pods(self, rank: int) -> Ints:
        placement = self.placement
        return np.flatnonzero((placement.node == OUT) & (placement.rank == rank) & placement.kernel_may_move)

    def _displaced_pods(self, rank: int, before: Checkpoint) -> Ints:
        """Return the absent pods of a rank that had a node `before`, the largest first."""
        pods = self._absent_pods(rank)
        pods = pods[before.nodes[pods] != OUT]
        return np.asarray(pods[np.argsort(-self.placement.size[pods], kind="stable")])

    @contextmanager
    def _keeping_only_replicas(self, returning: list[int]) -> Iterator[None]:
        """Keep the kernel from moving only replicas that are on their origin, or `returning` to it."""
        placement, pods = self.placement, self._only_replicas
        if len(pods):
            is_at_home = (placement.node[pods] == placement.origin[pods]) | np.isin(pods, returning)
            pods = pods[is_at_home & placement.kernel_may_move[pods]]
        placement.kernel_may_move[pods] = False
        try:
            yield
        finally:
            placement.kernel_may_move[pods] = True

    def _reinsert(self, before: Checkpoint, effort: int, deadline: Deadline) -> None:
        """Insert absent pods, the large ones first, until as many of each rank are placed as `before`.

        The placement may end with more moves than `before` only with cheaper nodes or fewer outages.
        """
        placement = self.placement
        is_cheaper = self.prices @ self._in_use < self.prices @ before.in_use
        max_moves = (
            self._mobility.max_moves if is_cheaper or self.n_outages < before.n_outages else before.n_moves
        )
        insertions = list(escalation(effort))
        for rank, n_absent_before in enumerate(before.n_absent_by_rank):
            n_failures = 0  # in a row; each leads to a more thorough insertion
            while (n_absent := placement.n_absent_by_rank[rank]) > n_absent_before:
                pods = self._absent_pods(rank)
                spare_moves = max_moves - placement.n_moves
                if n_failures == len(insertions) or spare_moves < 0 or not len(pods) or deadline.expired:
                    return
                # Pods that had a node before the step come first, and among those the largest.
                pods = pods[np.lexsort((-placement.size[pods], before.nodes[pods] == OUT))]
                patience, extra_moves = insertions[n_failures]
                # With extra moves, stop after one pod: the next may fit without any.
                max_absent = n_absent - 1 if extra_moves else n_absent_before
                placement.insert(
                    pods,
                    max_absent=max_absent,
                    patience=patience,
                    extra_moves=min(extra_moves, spare_moves),
                    deadline=deadline,
                )
                has_placed_a_pod = placement.n_absent_by_rank[rank] < n_absent
                n_failures = 0 if has_placed_a_pod else n_failures + 1

    def _repack(self, before: Checkpoint, effort: int, deadline: Deadline) -> bool:
        """Insert the pods that are missing since `before`, and remove all overload, with any number of moves.

        Return whether that succeeded; otherwise nothing changes.
        """
        placement = self.placement
        n_missing_by_rank = np.subtract(placement.n_absent_by_rank, before.n_absent_by_rank).tolist()
        missing = [
            position
            for rank, n_missing in enumerate(n_missing_by_rank)
            if n_missing > 0
            for position in self._displaced_pods(rank, before)[-n_missing:].tolist()
        ]
        if not (missing or placement.is_overloaded):
            return True
        patience = min(_REPACKING_PATIENCE_PER_POD * len(placement.pods), _MAX_REPACKING_PATIENCE) << effort
        is_repacked = not deadline.expired and placement.insert_together(
            np.array(missing, dtype=np.int64),
            patience=patience,
            max_moves=self._mobility.max_moves,
            deadline=deadline,
        )
        self._has_needless_moves |= is_repacked
        return is_repacked

    def _checkpoint(self) -> Checkpoint:
        placement = self.placement
        nodes, in_use = placement.node.copy(), self._in_use.copy()
        return Checkpoint(
            nodes, in_use, self.costs, placement.n_absent_by_rank, placement.breaches, self.n_outages
        )

    def _keep_or_restore(self, before: Checkpoint) -> bool:
        """Keep the placement if it is valid and no worse than a checkpoint; otherwise restore that."""
        placement = self.placement
        # Rank 0 has the running pods, which must all have a node.
        is_valid = not placement.n_absent_by_rank[0] and placement.breaches <= before.breaches
        if is_valid and self.costs <= before.costs and self._within_limits(self._in_use, placement.moved):
            return True
        self._in_use[:] = before.in_use
        placement.assign(before.nodes)
        return False

    def _within_limits(self, in_use: Bools, moved: Bools) -> bool:
        """Whether the limits on moves, on the sizes of node groups, and of Jobs and quotas all hold."""
        return (
            int(moved.sum()) <= self._mobility.max_moves
            and all(
                (~in_use[list(nodes)]).sum() <= max_freed
                for nodes, max_freed in self._mobility.max_emptied_by_group
            )
            and self._eviction_limits.allow(moved)
        )


def escalation(effort: int) -> Iterator[Insertion]:
    """Yield ever more thorough insertions."""
    yield Insertion(PATIENCE // 8, extra_moves=0)
    yield Insertion(PATIENCE << effort, extra_moves=0)
    for step in range(effort + 1):
        yield Insertion(PATIENCE << step, extra_moves=2 << step)
