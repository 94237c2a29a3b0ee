"""Search for a valid order of moves (docs/model.md, "Moves"), for drains, rebalancing and consolidation.

`next_steps` defines the legal steps; its callers supply the pods that may be evicted or bound. `Targets`
searches them for moves whose target nodes are given, and `every_order` for a drain whose targets are open.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, NamedTuple

from ....framework.planning.moves.batches import BatchMover, PodStep
from ....framework.rules.eviction_budgets import never_evictable
from ....framework.state.moves import Bind, Leave, Mark
from ....solver.deadline import NEVER, Deadline
from ....solver.ordering.depth_first import DfsResult, Verdict, depth_first
from ....solver.plans.apply import apply_moves, fits

if TYPE_CHECKING:
    from collections.abc import Collection, Container, Hashable, Iterable, Iterator, Mapping

    from ....framework.definitions.arrays import Bools
    from ....framework.planning.moves.moving import MoveCluster
    from ....framework.planning.moves.rules import MoveRules
    from ....framework.state.moves import Change
    from ....framework.state.state import State

# The number of states after which the depth-first search gives up.
_EFFORT: Final = 2_000

# With more moves than this, a search of all orders would only reach its limit.
_MAX_SEARCHED: Final = 100


@dataclass(frozen=True)
class MoveOrder:
    """The result of the search for an order.

    Attributes
    ----------
    changes : tuple or None
        The steps; None if no order was found.
    state : State
        The final state; the initial state if there is no order.
    proven : bool
        If no order was found, whether it is proven that none exists for these targets.
    """

    changes: tuple[Change, ...] | None
    state: State
    proven: bool = False


def sequence(
    move_cluster: MoveCluster,
    state: State,
    targets: Mapping[int, int],
    *,
    effort: int = _EFFORT,
    closed: Collection[int] = (),
) -> MoveOrder:
    """Find an order of a drain's moves: in greedy batches, or else by exhaustive search.

    Parameters
    ----------
    state : State
        The initial state, which is not changed.
    targets : mapping
        Maps each pod to move to the node of its replacement, in the preferred order. The pod may itself be a
        replacement that moves again.
    effort : int
        The maximum number of states that the depth-first search visits.
    closed : collection of int
        Cordoned nodes.
    """
    if never_evictable(move_cluster.cluster, move_cluster.replacement_by_pod).keys() & targets.keys():
        return MoveOrder(None, state, proven=True)
    uncordoned = move_cluster.nodes_except(closed)
    target_of = {move_cluster.replacement_of(pod): node for pod, node in targets.items()}

    def target(current: State, new: int, allowed: Bools) -> int:
        node = target_of[new]
        return node if allowed[node] and may_bind(move_cluster.rules, current, new, node, uncordoned) else -1

    batches = BatchMover(move_cluster.rules, state.copy(), target, uncordoned)
    unmoved = batches.run(targets)
    if not unmoved:
        return MoveOrder(tuple(batches.changes), batches.state)
    # Some workloads restart all their pods if one is evicted. The search cannot express that.
    has_group_restarts = bool(move_cluster.rules.allowances.restarted_with)
    if len(targets) > _MAX_SEARCHED or has_group_restarts:
        return MoveOrder(None, state)
    result = Targets(
        move_cluster.rules,
        victims={pod: pod for pod in targets},
        class_of={new: new for new in target_of},
        places=Counter(target_of.items()),
        uncordoned=uncordoned,
    ).search(state, effort)
    if result.verdict is not Verdict.FOUND:
        return MoveOrder(None, state, proven=result.verdict is Verdict.NONE_EXISTS)
    after = state.copy()
    apply_moves(state.cluster, after, result.moves)
    return MoveOrder(result.moves, after)


def may_bind(rules: MoveRules, state: State, pod: int, node: int, uncordoned: Bools | None = None) -> bool:
    """Whether a pod passes every filter on a node now. A replacement must also pass the move rules."""
    return fits(rules.cluster, state, pod, node) and (
        pod not in rules.replacements or not rules.why_binding_refused(state, pod, node, uncordoned)
    )


class Position(NamedTuple):
    """A state of a search.

    `unbound` has the pods that wait for a node, the newest first. `below_quorum` has the bound replacements
    whose gang is still incomplete.
    """

    state: State
    unbound: tuple[int, ...] = ()
    below_quorum: frozenset[int] = frozenset()


def next_steps(
    rules: MoveRules,
    position: Position,
    *,
    bindings: Iterable[tuple[int, int]] = (),
    evictions: Iterable[int] = (),
    marks: Iterable[int] = (),
    uncordoned: Bools | None = None,
) -> Iterator[tuple[list[PodStep], Position]]:
    """Yield each legal step among the given ones, and a position that is valid until the next is yielded.

    A pod in `marks` only becomes terminating: it still satisfies affinity, but no longer counts for spread.
    """
    state, unbound, below_quorum = position
    for pod, node in bindings:
        if may_bind(rules, state, pod, node, uncordoned):
            apply_moves(rules.cluster, state, [Bind(pod, node)])
            others = tuple(i for i in unbound if i != pod)
            # The groups of the input's pending pods are checked on the final state only.
            incomplete = rules.below_quorum(state, rules.replacements & {*below_quorum, pod})
            yield [Bind(pod, node)], Position(state, others, incomplete)
            state.take_back(pod)
    if below_quorum:  # no pod may be evicted while a gang is partly bound
        return
    for pod in evictions:
        if state.terminating[pod] or rules.allowances.may_evict(state, pod):
            steps: list[PodStep] = [Leave(pod)] if state.terminating[pod] else [Mark(pod), Leave(pod)]
            after = state.copy()
            apply_moves(rules.cluster, after, steps)
            yield steps, Position(after, (rules.replacement_of(pod), *unbound))
    for pod in marks:
        if not state.terminating[pod] and rules.allowances.may_evict(state, pod):
            state.mark_terminating(pod)
            yield [Mark(pod)], position
            state.unmark_terminating(pod)


class _Progress(NamedTuple):
    """A position, with the pods that have yet to leave and the bindings that remain."""

    position: Position
    victims: tuple[int, ...]
    places: Counter[tuple[int, int]]


@dataclass(frozen=True)
class Targets:
    """Moves to given nodes, and the search space of their orders up to equivalent pods.

    Attributes
    ----------
    victims, class_of : mapping
        The class of each pod to evict, and of each pod to bind. Pods of one class are equivalent.
    places : Counter
        The number of pods to bind, by class and node.
    pending : tuple of int
        The pods to bind that are pending in the input.
    avoided : mapping
        The node to which a replacement may not return.
    slow_victims : container of int
        The victim classes for which other steps may come between `Mark` and `Leave`.
    """

    rules: MoveRules
    victims: Mapping[int, int]
    class_of: Mapping[int, int]
    places: Counter[tuple[int, int]]
    pending: tuple[int, ...] = ()
    avoided: Mapping[int, int] = field(default_factory=dict)
    slow_victims: Container[int] = ()
    uncordoned: Bools | None = None

    def search(self, state: State, max_states: int, deadline: Deadline = NEVER) -> DfsResult[PodStep]:
        """Find an order, or prove that none exists, or stop at a limit."""
        start = _Progress(Position(state.copy(), self.pending), tuple(self.victims), +self.places)
        return depth_first(self, start, max_states, deadline)

    def first_allowed(self, pods: Iterable[int], node: int) -> int | None:
        """Return the first of some equivalent pods that need not avoid a node."""
        return next((pod for pod in pods if self.avoided.get(pod) != node), None)

    def is_goal(self, progress: _Progress) -> bool:
        """Whether every pod has moved."""
        return not (progress.victims or progress.places or progress.position.below_quorum)

    def key(self, progress: _Progress) -> Hashable:
        """Identify a state up to equivalent pods."""
        (state, _, below_quorum), victims, places = progress
        marked = state.terminating[list(victims)].tobytes()
        victim_classes = tuple(map(self.victims.__getitem__, victims))
        return (
            victim_classes,
            marked,
            tuple(places[place] for place in self.places),
            state.bindings(),
            below_quorum,
        )

    def successors(self, progress: _Progress) -> Iterator[tuple[list[PodStep], _Progress]]:
        """Try bindings, then removals of terminating pods, then evictions, then marks."""
        position, victims, places = progress
        unbound: dict[int, list[int]] = defaultdict(list)
        for i in position.unbound:
            unbound[self.class_of[i]].append(i)
        bindings = (
            (pod, node) for cls, node in places if (pod := self.first_allowed(unbound[cls], node)) is not None
        )
        # The first terminating and the first running pod of each class.
        marked: dict[int, int] = {}
        running: dict[int, int] = {}
        for i in victims:
            (marked if position.state.terminating[i] else running).setdefault(self.victims[i], i)
        for steps, after in next_steps(
            self.rules,
            position,
            bindings=bindings,
            evictions=(*marked.values(), *running.values()),
            marks=(i for cls, i in running.items() if cls in self.slow_victims),
            uncordoned=self.uncordoned,
        ):
            match steps[-1]:
                case Bind(bound, node):
                    yield steps, _Progress(after, victims, places - Counter([(self.class_of[bound], node)]))
                case Leave(gone):
                    yield steps, _Progress(after, tuple(i for i in victims if i != gone), places)
                case _:
                    yield steps, progress
