"""Split a round's outcome among its independent parts (see `components`), and merge their outcomes again.

Claim deallocations and device allocations name no pod. They belong to the part that has `own_moves` set.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import fields, replace
from typing import TYPE_CHECKING, Any

from ...framework.state.moves import Deallocate
from ...outcomes.outcome import Outcome

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move
    from .components import Part


def restrict(cluster: Cluster, outcome: Outcome, part: Part) -> Outcome:
    """Return the restriction of an outcome to a part."""
    pods = frozenset(part.pods)

    def is_in_part(pod: int) -> bool:
        return pod in pods or cluster.pods[pod].initial_node in part.nodes

    def belongs(move: Move) -> bool:
        return part.own_moves if isinstance(move, Deallocate) else is_in_part(move.pod)

    changed: dict[str, Any] = {"moves": tuple(move for move in outcome.moves if belongs(move))}
    for item in fields(outcome):
        value = getattr(outcome, item.name)
        if isinstance(value, Mapping):  # keyed by pod; allocations are keyed by claim
            changed[item.name] = {
                k: v for k, v in value.items() if (is_in_part(k) if isinstance(k, int) else part.own_moves)
            }
    return replace(outcome, **changed)


def unite(outcomes: Sequence[Outcome]) -> Outcome:
    """Put the outcomes of all parts together, one part's steps after the other's."""
    together: dict[str, Any] = {
        "moves": tuple(move for outcome in outcomes for move in outcome.moves),
        "admissible": all(outcome.admissible for outcome in outcomes),
    }
    for item in fields(Outcome):
        values = [getattr(outcome, item.name) for outcome in outcomes]
        if all(isinstance(value, Mapping) for value in values):
            together[item.name] = {k: v for value in values for k, v in value.items()}
    return Outcome(**together)
