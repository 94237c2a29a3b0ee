"""A round's decisions as pod and node indices, before the plan document is built."""

from __future__ import annotations

import math
from dataclasses import field
from typing import TYPE_CHECKING, Any

from ..framework.dra.index import claim_keys
from ..framework.state.moves import Bind, Deallocate, Leave, Mark, Move, bound_nodes
from ..models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..framework.dra.allocation import Allocation
    from ..framework.index.cluster import Cluster
    from ..framework.state.state import State
    from ..models.plan import GreedyVariant, Plan


@dataclass(frozen=True)
class Outcome:
    """A scheduler's decisions.

    Attributes
    ----------
    moves : tuple
        The order of steps.
    placed : mapping
        Pod -> node, for every pending pod that ends up placed.
    nominations : mapping
        Placed pod -> its victims, for the pods that are nominated.
    victims : mapping
        Victim -> its preemptor, or None if the preemptor ended on another node or unscheduled.
    allocations : mapping
        Claim -> its devices, for the claims that the round allocates.
    admissible : bool
        Whether the outcome is a plan in the sense of docs/model.md; greedy's need not be.
    waiting : mapping
        Unscheduled pod -> the nominated node on which it waits for a terminating pod.
    waits_for : mapping or None
        Nominated pod without victims -> the victims or nominated pods that must go first. It is None until
        `with_roles` has derived the roles of an optimal plan, which takes a pass through the filters.
    has_leak_mattered : bool
        Whether the counter leak of its release hid an allocation from greedy.
    variant : GreedyVariant or None
        The variant of greedy whose run it is.
    """

    moves: tuple[Move, ...] = ()
    placed: Mapping[int, int] = field(default_factory=dict)
    nominations: Mapping[int, tuple[int, ...]] = field(default_factory=dict)
    victims: Mapping[int, int | None] = field(default_factory=dict)
    allocations: Mapping[str, Allocation] = field(default_factory=dict)
    admissible: bool = True
    waiting: Mapping[int, int] = field(default_factory=dict)
    waits_for: Mapping[int, tuple[int, ...]] | None = None
    has_leak_mattered: bool = field(default=False, compare=False)
    variant: GreedyVariant | None = field(default=None, compare=False)

    @classmethod
    def without_roles(cls, moves: Sequence[Move], allocations: Mapping[str, Allocation]) -> Outcome:
        """Return the outcome of admissible moves."""
        victims: dict[int, int | None] = {move.pod: None for move in moves if isinstance(move, Leave)}
        return cls(tuple(moves), bound_nodes(moves), {}, victims, allocations)


@dataclass(frozen=True, eq=False)
class SolvedRound:
    """A verified plan and its underlying data.

    Attributes
    ----------
    plan : Plan
    outcome : Outcome
        The decisions that the plan records.
    cluster : Cluster
    end : State
        The final state of the replay; read-only.
    baseline : (Outcome, tuple) or None
        Greedy's outcome and its tier values, for a finished optimal plan.
    note_seconds : float
        The most time for an analysis that only feeds a note.
    """

    plan: Plan
    outcome: Outcome
    cluster: Cluster
    end: State
    baseline: tuple[Outcome, tuple[int, ...]] | None = None
    note_seconds: float = math.inf


def dump(cluster: Cluster, outcome: Outcome) -> dict[str, Any]:
    """Return an outcome with names instead of indices, for the document of an internal error."""
    keys, names = [p.key for p in cluster.pods], cluster.node_names

    def named(move: Move) -> list[str | None]:
        match move:
            case Bind(pod, node):
                return ["bind", keys[pod], names[node]]
            case Mark(pod):
                return ["mark", keys[pod], None]
            case Leave(pod):
                return ["leave", keys[pod], None]
            case Deallocate(claim):
                return ["deallocate", claim_keys(cluster)[claim], None]

    return {
        "instance": cluster.snapshot.name,
        "placed": {keys[i]: names[n] for i, n in outcome.placed.items()},
        "victims": {keys[v]: None if p is None else keys[p] for v, p in outcome.victims.items()},
        "moves": [named(move) for move in outcome.moves],
    }
