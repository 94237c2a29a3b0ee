"""Memoised depth-first search for a valid order of steps, shared by rounds, drains and rebalancing."""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING, Protocol

from ..models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence


class Verdict(Enum):
    """How a search ended."""

    FOUND = "found"
    NONE_EXISTS = "none exists"
    LIMIT_REACHED = "limit reached"


@dataclass(frozen=True)
class DfsResult[Step]:
    """The verdict, and the order if one was found."""

    verdict: Verdict
    moves: tuple[Step, ...] = ()


class SearchSpace[S, Step](Protocol):
    """The states and legal steps of one ordering problem."""

    def is_goal(self, state: S, /) -> bool:
        """Whether every step is done."""

    def key(self, state: S, /) -> Hashable:
        """Identify a state; of states with equal keys only the first is expanded."""

    def successors(self, state: S, /) -> Iterator[tuple[Sequence[Step], S]]:
        """Yield steps with the state that they lead to, most promising first.

        The generator resumes only after that state has failed, so it may mutate, yield and undo.
        """


class Expiring(Protocol):
    """A time limit, such as the solver's `Deadline`."""

    @property
    def expired(self) -> bool:
        """Whether no time is left."""


def depth_first[S, Step](
    space: SearchSpace[S, Step], start: S, limit: int, deadline: Expiring | None = None
) -> DfsResult[Step]:
    """Find steps from the start to a goal, expanding at most `limit` states."""
    seen: set[Hashable] = set()
    path: list[Sequence[Step]] = []
    stack: list[Iterator[tuple[Sequence[Step], S]]] = [iter([((), start)])]
    while stack:
        if (successor := next(stack[-1], None)) is None:
            stack.pop()
            continue
        steps, state = successor
        path[len(stack) - 1 :] = [steps]
        if space.is_goal(state):
            return DfsResult(Verdict.FOUND, tuple(step for steps in path for step in steps))
        if (key := space.key(state)) not in seen:
            if len(seen) >= limit or (deadline is not None and deadline.expired):
                return DfsResult(Verdict.LIMIT_REACHED)
            seen.add(key)
            stack.append(space.successors(state))
    return DfsResult(Verdict.NONE_EXISTS)
