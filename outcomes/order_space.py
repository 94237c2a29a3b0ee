"""The states and steps of the exhaustive search for an order of evictions and bindings.

A subclass supplies the rules, such as those of the Eviction API. `outcomes.depth_first` searches.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from ..framework.state.moves import Bind, Mark, Move

if TYPE_CHECKING:
    from collections.abc import Container, Hashable, Iterable, Iterator, Mapping, Sequence

    from ..framework.state.state import State


class Position(NamedTuple):
    """A state of the search. It is valid only until its next sibling is generated.

    Attributes
    ----------
    victims, unbound : tuple of int
        The pods that have yet to leave, and those that wait for a node.
    places : Counter
        The bindings that remain, by class and node.
    below_quorum : frozenset of int
        Bound pods whose gang must be completed before the next eviction.
    todo, started : frozenset of int
        The subjects of a subclass's own steps, such as nodes to drain.
    """

    state: State
    victims: tuple[int, ...]
    unbound: tuple[int, ...]
    places: Counter[tuple[int, int]]
    below_quorum: frozenset[int] = frozenset()
    todo: frozenset[int] = frozenset()
    started: frozenset[int] = frozenset()


@dataclass(kw_only=True)
class OrderSpace(ABC):
    """All orders of some steps, up to equivalent pods.

    Attributes
    ----------
    victims, class_of : mapping
        The class of each pod to evict, and of each pod to bind. Pods of one class are equivalent.
    places : Counter
        The number of pods to bind, by class and node.
    pending : tuple of int
        The pods to bind that are pending from the start.
    avoided : mapping
        The node to which a pod may not return.
    slow_victims : container of int
        The victim classes for which other steps may come between `Mark` and `Leave`. Meanwhile, such a pod
        still satisfies affinity, but no longer counts for spread.
    """

    victims: Mapping[int, int]
    class_of: Mapping[int, int]
    places: Counter[tuple[int, int]]
    pending: tuple[int, ...] = ()
    avoided: Mapping[int, int] = field(default_factory=dict)
    slow_victims: Container[int] = ()

    @abstractmethod
    def _bind(self, after: Position, pod: int, node: int) -> Position | None:
        """Bind a pod in the state of a position that no longer lists it; None if that is not allowed."""

    @abstractmethod
    def _evict(self, after: Position, pod: int) -> tuple[Sequence[Move], Position]:
        """Remove a victim from the state of a position that no longer lists it."""

    def _may_mark(self, state: State, pod: int) -> bool:
        """Whether a running victim's eviction may begin."""
        return True

    def start(self, state: State) -> Position:
        """Return the first position, with a copy of the state."""
        return Position(state.copy(), tuple(self.victims), self.pending, +self.places)

    def first_allowed(self, pods: Iterable[int], node: int) -> int | None:
        """Return the first of some equivalent pods that need not avoid a node."""
        return next((pod for pod in pods if self.avoided.get(pod) != node), None)

    def is_goal(self, position: Position) -> bool:
        """Whether every victim has left and every pod is bound."""
        return not (position.victims or position.unbound or position.places or position.below_quorum)

    def key(self, position: Position) -> Hashable:
        """Identify a position up to equivalent pods."""
        state, victims, _, places, *others = position
        classes = tuple((self.victims[i], bool(state.terminating[i])) for i in victims)
        return classes, tuple(places[place] for place in self.places), state.bindings(), *others

    def successors(self, position: Position) -> Iterator[tuple[Sequence[Move], Position]]:
        """Try bindings, and then evictions."""
        unbound: dict[int, list[int]] = defaultdict(list)
        for i in position.unbound:
            unbound[self.class_of[i]].append(i)
        for cls, node in position.places:
            if (pod := self.first_allowed(unbound[cls], node)) is not None:
                yield from self.binding(position, pod, node)
        yield from self.evictions(position)

    def binding(self, position: Position, pod: int, node: int) -> Iterator[tuple[Sequence[Move], Position]]:
        """Yield a binding if it is allowed."""
        unbound = tuple(i for i in position.unbound if i != pod)
        if after := self._bind(position._replace(unbound=unbound), pod, node):
            places = position.places - Counter([(self.class_of[pod], node)])
            yield [Bind(pod, node)], after._replace(places=places)
            position.state.take_back(pod)

    def evictions(self, position: Position) -> Iterator[tuple[Sequence[Move], Position]]:
        """Yield the removals of terminating pods, then whole evictions, then marks; one for each class."""
        if position.below_quorum:
            return
        state = position.state
        marked: dict[int, int] = {}
        running: dict[int, int] = {}
        for i in position.victims:
            (marked if state.terminating[i] else running).setdefault(self.victims[i], i)
        allowed = [pod for pod in running.values() if self._may_mark(state, pod)]
        for pod in (*marked.values(), *allowed):
            victims = tuple(i for i in position.victims if i != pod)
            yield self._evict(position._replace(state=state.copy(), victims=victims), pod)
        for pod in allowed:
            if self.victims[pod] in self.slow_victims:
                state.mark_terminating(pod)
                yield [Mark(pod)], position
                state.unmark_terminating(pod)
