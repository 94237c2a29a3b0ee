"""A heuristic and bounds for the goal `skew`, which repairs violated topology spread constraints.

A constraint's *excess* is the number of pods by which its domains exceed the minimum count plus maxSkew. The
goal's tier, `tiers.SKEW`, is the total excess. `Descent` moves pods through the scheduler's filters, and
`SkewBounds` bounds the total excess and the moves. Neither needs a CP-SAT model.

A `Skew`, always named `skew` here, describes one constraint:

- `running` counts its matching pods in each domain, and `fixed` those of them that cannot move.
- `matching.victims` are the classes of matching movable pods, each on one node. `matching.classes` are the
  classes of matching *replacements*, the pods that controllers create for evicted ones.
- `domain_of` is each node's domain. It is -1 for a node that is not counted, so arrays that it indexes get an
  extra last entry.
"""

from __future__ import annotations

from collections import defaultdict
from functools import cached_property
from itertools import islice, takewhile
from typing import TYPE_CHECKING, Final

import numpy as np

from ...encoders.moves import movable_by_class
from ...encoders.skew_repair import skews_of
from ...framework.rules.affinity import matches_all, required_affinity
from ...framework.state.moves import Bind
from ...models import tiers
from ...outcomes.bound import Source
from ...outcomes.packing import tightest_node
from ...solver.search.scheduler import Method
from .decoding import outcome_of, passes_replay
from .starts import try_moving

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ...encoders.problem import Problem
    from ...encoders.skew_repair import Skew
    from ...framework.definitions.arrays import Ints
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...runtime.deadline import Deadline
    from .state import MoveState

# Pods that are rated together, and then tried with the most promising first.
_CANDIDATES_PER_BATCH: Final = 12
# Pods that are tried as the first move of a pair.
_MAX_SUPPORTERS: Final = 4


class SkewRepair(Method):
    """The search method that runs one descent, and bounds the tiers `skew` and `moves`."""

    name = "skew repair"
    state: MoveState

    def __init__(self, state: MoveState) -> None:
        super().__init__(state)
        self._bounded: set[int] = set()  # the total excesses for which the moves are bounded

    def applies(self, tier: int) -> bool:
        """Whether the goal is `skew`, and the moves have no bound for its present value."""
        return self.state.names[0] == tiers.SKEW and self.state.costs[0] not in self._bounded

    def is_urgent(self, tier: int) -> bool:
        """Return True: the method is cheap, and often ends the search."""
        return True

    @cached_property
    def _bounds(self) -> SkewBounds:
        return SkewBounds(self.state.problem)

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Run the descent if this is the first turn. Then bound the moves for the best plan's excess.

        Return True, since a plan with less excess will need a new bound.
        """
        state, problem = self.state, self.state.problem
        is_first_turn = not self._bounded
        if is_first_turn:
            state.add_bound(tiers.SKEW, self._bounds.min_total_excess, (), Source.SKEW_COUNTING)
            moves = Descent(problem).run(state.deadline.fraction(0.7))
            if passes_replay(problem, moves):
                state.offer(*outcome_of(problem, moves))
        total_excess = state.refresh_costs()[0]  # of the best plan, whose first tier it is
        self._bounded.add(total_excess)
        given_that_excess = [(tiers.SKEW, total_excess)]
        state.add_bound(
            tiers.MOVES, self._bounds.min_moves(total_excess), given_that_excess, Source.SKEW_COUNTING
        )
        return True


def _excess(skew: Skew, counts: Ints) -> int:
    """Return a constraint's excess, given the number of its pods in each domain."""
    lowest = 0 if skew.counts_from_zero else counts.min()
    return int(np.maximum(counts - lowest - skew.constraint.max_skew, 0).sum())


class Descent:
    """Repeatedly moves a pod of an overfull domain to the node that lowers the total excess most.

    If the pod's required affinity rules that out, a *supporter*, a pod that satisfies it, may move ahead.
    """

    def __init__(self, problem: Problem) -> None:
        assert problem.mobility is not None
        self._problem = problem
        self._mobility = problem.mobility
        self._skews = skews_of(problem)
        self._counts = [skew.running.copy() for skew in self._skews]  # by constraint and domain
        self._state = problem.state.copy()
        self._moves: list[Move] = []
        self._moved: set[int] = set()
        self._supporters_by_class: dict[int, list[int]] = {}
        self._coupled = problem.mobility.rules.coupled_pods()  # these are skipped
        # The constraints that count each running pod or replacement.
        self._constraints_counting: dict[int, list[int]] = defaultdict(list)
        for k, skew in enumerate(self._skews):
            for pods in (*(v.pods for v in skew.matching.victims), *(c.pods for c in skew.matching.classes)):
                for pod in pods:
                    self._constraints_counting[pod].append(k)

    def run(self, deadline: Deadline) -> list[Move]:
        """Move pods until no single move or pair lowers the excess, and return the steps."""
        self._descend(self._move, deadline)
        self._descend(self._move_alone_or_in_pair, deadline)
        return self._moves

    def _descend(self, step: Callable[[int, Ints], bool], deadline: Deadline) -> None:
        """Apply `step` to the candidates of each constraint, until it fails for all of them.

        `step` takes a pod and its `_excess_changes`, and returns whether it has moved the pod.
        """
        n_moved_before = -1
        while n_moved_before < len(self._moved):
            n_moved_before = len(self._moved)
            for k, skew in enumerate(self._skews):
                while _excess(skew, self._counts[k]) and len(self._moved) < self._mobility.max_moves:
                    candidates = takewhile(lambda _: not deadline.expired, self._candidates(k))
                    if not any(step(pod, excess_changes) for pod, excess_changes in candidates):
                        break

    def _candidates(self, k: int) -> Iterator[tuple[int, Ints]]:
        """Yield pods that constraint k counts, the fullest domains first, each with its `_excess_changes`."""
        skew, counts = self._skews[k], np.append(self._counts[k], 0)
        victims = sorted(skew.matching.victims, key=lambda v: -counts[skew.domain_of[v.node]])
        unmoved = (next((pod for pod in v.pods if pod not in self._moved), None) for v in victims)
        pods = [pod for pod in unmoved if pod is not None and pod not in self._coupled]
        for first in range(0, len(pods), _CANDIDATES_PER_BATCH):
            rated = [(pod, self._excess_changes(pod)) for pod in pods[first : first + _CANDIDATES_PER_BATCH]]
            yield from sorted(rated, key=lambda item: item[1].min())

    def _excess_changes(self, pod: int) -> Ints:
        """Return how the total excess changes if a pod moves to each node."""
        source, replacement = self._problem.state.node_of[pod], self._mobility.replacement_by_pod[pod]
        excess_changes = np.zeros(self._problem.cluster.n_nodes, dtype=np.int64)
        for k in {*self._constraints_counting[pod], *self._constraints_counting[replacement]}:
            skew, counts = self._skews[k], self._counts[k].copy()
            before = _excess(skew, counts)
            if k in self._constraints_counting[pod] and skew.domain_of[source] >= 0:
                counts[skew.domain_of[source]] -= 1
            # The excess after the replacement arrives in each domain. Equal counts give equal results.
            after = np.full(len(counts) + 1, _excess(skew, counts))
            if k in self._constraints_counting[replacement]:
                for count in np.unique(counts).tolist():
                    equal = np.flatnonzero(counts == count)
                    with_arrival = counts.copy()
                    with_arrival[equal[0]] += 1
                    after[equal] = _excess(skew, with_arrival)
            excess_changes += after[skew.domain_of] - before
        return excess_changes

    def _move(self, pod: int, excess_changes: Ints) -> bool:
        """Move a pod to a node that lowers the total excess; return whether the filters accepted one.

        `excess_changes` has the change that the move brings for each node. Only negative ones are tried.
        """

        def choose(state: State, replacement: int, nodes: Ints) -> int:
            """Prefer the largest gain, then the emptiest domains, then the tightest fit."""
            best = nodes[excess_changes[nodes] == excess_changes[nodes].min()]
            crowding = np.zeros(len(best), dtype=np.int64)
            for k in self._constraints_counting[replacement]:
                crowding += np.append(self._counts[k], 0)[self._skews[k].domain_of[best]]
            return tightest_node(state, replacement, best[crowding == crowding.min()])

        if excess_changes.min() >= 0:
            return False
        self._state, steps = try_moving(self._problem, self._state, [pod], excess_changes < 0, choose)
        if steps is None:
            return False
        [bind] = (step for step in steps if isinstance(step, Bind))
        self._count_move(pod, bind.node, 1)
        self._moves += steps
        self._moved.add(pod)
        return True

    def _count_move(self, pod: int, target: int, sign: int) -> None:
        """Add a pod's move to the counts, or with `sign` -1, take it out again."""
        source, replacement = self._problem.state.node_of[pod], self._mobility.replacement_by_pod[pod]
        for counted, node, change in ((pod, source, -sign), (replacement, target, sign)):
            for k in self._constraints_counting[counted]:
                if (domain := self._skews[k].domain_of[node]) >= 0:
                    self._counts[k][domain] += change

    def _move_alone_or_in_pair(self, pod: int, excess_changes: Ints) -> bool:
        """Move a pod, if necessary after one of its supporters; return whether the excess fell."""
        if self._move(pod, excess_changes):
            return True
        if excess_changes.min() >= 0 or len(self._moved) + 2 > self._mobility.max_moves:
            return False
        supporters = (other for other in self._supporters(pod) if other != pod and other not in self._moved)
        return any(
            self._move_pair(supporter, pod, excess_changes)
            for supporter in islice(supporters, _MAX_SUPPORTERS)
        )

    def _supporters(self, pod: int) -> list[int]:
        """Return the pods that can move alone and satisfy a pod's required affinity, if it has one."""
        cluster, replacement_of = self._problem.cluster, self._mobility.replacement_by_pod
        cls = cluster.pods[replacement_of[pod]].cls
        if cls not in self._supporters_by_class:
            terms = required_affinity(cluster, replacement_of[pod])
            self._supporters_by_class[cls] = [
                other
                for other in (replacement_of if terms else ())
                if other not in self._coupled and matches_all(cluster, terms, replacement_of[other])
            ]
        return self._supporters_by_class[cls]

    def _move_pair(self, supporter: int, pod: int, excess_changes: Ints) -> bool:
        """Move a supporter to a node with room for both, and then the pod; undo it unless the excess fell."""
        cluster, replacement_of = self._problem.cluster, self._mobility.replacement_by_pod
        usage = cluster.usage[replacement_of[supporter]] + cluster.usage[replacement_of[pod]]
        has_room = (usage[:, None] <= np.maximum(cluster.allocatable - self._state.requested, 0)).all(axis=0)
        supporter_changes = self._excess_changes(supporter)
        state_before, n_steps = self._state.copy(), len(self._moves)
        # Estimate the pair's change as if both went to the same node. A change of 0 excludes a node.
        helps_pod = has_room & (excess_changes < 0)
        estimated_pair_changes = np.where(helps_pod, supporter_changes + excess_changes, 0)
        if not self._move(supporter, estimated_pair_changes):
            return False
        target = int(self._state.node_of[replacement_of[supporter]])
        actual_pair_changes = supporter_changes[target] + self._excess_changes(pod)
        if self._move(pod, actual_pair_changes):
            return True
        self._state = state_before
        self._count_move(supporter, target, -1)
        del self._moves[n_steps:]
        self._moved.remove(supporter)
        return False


class SkewBounds:
    """Lower bounds on the total excess (`min_total_excess`) and on the moves.

    Each constraint is considered alone, for every minimum count that its domains may end with.

    A move takes at most one pod from a constraint's domains, and adds at most one. Constraints that count
    different pods need different moves.
    """

    def __init__(self, problem: Problem) -> None:
        self._skews = skews_of(problem)
        movable = movable_by_class(problem)
        # The next three are by constraint. First, the victim classes whose moves can change its counts.
        self._movers: list[set[int]] = []
        for skew in self._skews:
            replaced = {v.index for cls in skew.matching.classes for v in movable.get(cls.index, ())}
            self._movers.append({v.index for v in skew.matching.victims} | replaced)
        self._minima: list[Ints] = []  # the minimum counts that it may end with, as a column
        self._min_excesses: list[int] = []  # a lower bound on its excess
        for skew, movers in zip(self._skews, self._movers, strict=True):
            highest_minimum, min_excess = _constraint_bounds(problem, skew, movers)
            self._minima.append(np.arange(highest_minimum + 1)[:, None])
            self._min_excesses.append(min_excess)
        self.min_total_excess = sum(self._min_excesses)

    def min_moves(self, total_excess: int) -> int:
        """Bound the moves of every plan whose total excess is at most `total_excess`."""
        needed = []
        # Suppose that a constraint ends with some minimum count. Domains below it need arrivals. Domains more
        # than maxSkew above it need evictions, except for the excess that may remain. One move can be both,
        # so the larger number counts. The arrays have an entry for each minimum, and the best one is taken.
        for skew, minima, min_excess in zip(self._skews, self._minima, self._min_excesses, strict=True):
            arrivals = np.maximum(minima - skew.running, 0).sum(axis=1)
            evictions = np.maximum(skew.running - minima - skew.constraint.max_skew, 0).sum(axis=1)
            min_excess_of_others = self.min_total_excess - min_excess
            max_excess = total_excess - min_excess_of_others
            needed.append(int(np.maximum(arrivals, evictions - max_excess).min()))
        # Add up the moves of constraints that share no pod, the largest first.
        moves = 0
        used: set[int] = set()
        for k in sorted(range(len(needed)), key=lambda k: -needed[k]):
            if used.isdisjoint(self._movers[k]):
                moves += needed[k]
                used |= self._movers[k]
        return moves


def _constraint_bounds(problem: Problem, skew: Skew, movers: set[int]) -> tuple[int, int]:
    """Return an upper bound on a constraint's final minimum count, and a lower bound on its excess.

    `movers` are the classes of running pods whose moves can change its counts.
    """
    movable = movable_by_class(problem)
    max_arrivals = np.zeros(len(skew.running) + 1, dtype=np.int64)
    # The final number of pods in all domains together lies between `min_total` and `max_total`.
    min_total = int(skew.fixed.sum())
    max_total = int(skew.fixed.sum()) + sum(problem.victims[v].size for v in movers)
    counted_now = {v.index for v in skew.matching.victims if skew.domain_of[v.node] >= 0}
    for cls in skew.matching.classes:
        reachable_domains = np.unique(skew.domain_of[cls.mask])
        max_arrivals[reachable_domains] += cls.size  # the last entry takes -1, which means no domain
        counts_on_every_node = (reachable_domains >= 0).all()
        if counts_on_every_node:
            min_total += sum(v.size for v in movable.get(cls.index, ()) if v.index in counted_now)
    ceilings = skew.running + max_arrivals[:-1]  # the most pods in each domain
    # The minimum count exceeds neither the lowest ceiling nor the average.
    highest_minimum = 0 if skew.counts_from_zero else min(int(ceilings.min()), max_total // len(ceilings))
    allowed = highest_minimum + skew.constraint.max_skew
    # Unmovable pods above the allowed count are excess, and so are pods that no domain can take.
    unmovable_excess = np.maximum(skew.fixed - allowed, 0).sum()
    overflow = min_total - np.minimum(ceilings, allowed).sum()
    return highest_minimum, int(max(unmovable_excess, overflow))
