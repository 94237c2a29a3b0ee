"""The steps of a round, as changes to a state, in indices of pods, nodes and claims.

A `Move` is a step of a scheduling round, which binds pending pods and evicts victims. A `Change` is a step of
a plan that relocates running pods, such as a drain. An eviction takes two steps: `Mark`, then `Leave`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from ...models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Iterable


class _Step:
    """A dataclass that is pickled as its arguments, which is much faster than the default.

    Do not modify a step. It is not frozen only because that doubles the time to create one.
    """

    __slots__ = ()
    __match_args__: ClassVar[tuple[str, ...]]

    def __reduce__(self) -> tuple[type, tuple[int, ...]]:
        return type(self), tuple([getattr(self, name) for name in self.__match_args__])


@dataclass(slots=True, unsafe_hash=True)
class Bind(_Step):
    """A pending pod is bound to a node."""

    pod: int
    node: int


@dataclass(slots=True, unsafe_hash=True)
class Mark(_Step):
    """A running pod is evicted: it is terminating and still uses its capacity."""

    pod: int


@dataclass(slots=True, unsafe_hash=True)
class Leave(_Step):
    """A terminating pod leaves its node.

    A pod that terminates in the input leaves without a `Mark`.
    """

    pod: int


@dataclass(frozen=True, slots=True)
class Deallocate:
    """A claim is deallocated; `claim` is its index in `claim_keys`."""

    claim: int


# Dataclasses and not named tuples: `Mark(3)` and `Leave(3)` differ.
type Move = Bind | Mark | Leave | Deallocate


@dataclass(frozen=True, slots=True)
class Cordon:
    """A node accepts no more moved pods, regardless of their tolerations."""

    node: int


@dataclass(frozen=True, slots=True)
class Uncordon:
    """A node takes pods again."""

    node: int


# The steps of moving running pods; in a plan of moves, pods terminate and leave without a preemptor.
type Change = Bind | Mark | Leave | Cordon | Uncordon


def bound_nodes(moves: Iterable[Move]) -> dict[int, int]:
    """Node of each pod that the moves bind."""
    return {move.pod: move.node for move in moves if isinstance(move, Bind)}


def pods_leaving(moves: Iterable[Move]) -> set[int]:
    """Pods that leave."""
    return {move.pod for move in moves if isinstance(move, Leave)}
