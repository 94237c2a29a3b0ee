"""Determine which victims must terminate before each pod of a plan can be bound.

A round is instantaneous, but in a simulation pods take time to terminate. If greedy places a pod and evicts
it again in the same round, that pod never runs, so its victims are attributed to its own preemptor.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ...framework.state.moves import Bind, Leave
from ...framework.state.state import State
from ...solver.plans.nominations import derive_nominations

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move
    from ...solver.plans.outcome import SolvedRound


@dataclass(frozen=True, slots=True)
class AwaitedVictims:
    """The victims of each placed pod, including pods that are already terminating.

    Attributes
    ----------
    preempted_by_pod : mapping
        For each pod, the victims that it preempts, whether or not it needs their capacity.
    needed : mapping
        For each pod that has to wait, the victims that must be gone before it is bound.
    """

    preempted_by_pod: Mapping[str, tuple[str, ...]]
    needed: Mapping[str, tuple[str, ...]]


def awaited_victims(solved: SolvedRound) -> AwaitedVictims:
    """Return the victims of each pod that a plan places."""
    cluster, outcome = solved.cluster, solved.outcome
    pods, preemptor_of = cluster.pods, outcome.victims
    if solved.plan.stats.admissible:
        nominated = outcome.nominations
    else:  # greedy's log lists the nominations of every pass, so derive the final ones
        final_moves = [move for move in outcome.moves if not _is_undone(move, outcome.placed, cluster)]
        initial = State.initial(cluster)
        nominated = derive_nominations(cluster, initial, final_moves, outcome.allocations).nominations
    # Follow each chain of preemptors to the pod that is placed in the end; None if there is none.
    served: dict[int | None, list[int]] = {}
    for victim in preemptor_of:
        preemptor = preemptor_of[victim]
        while preemptor is not None and preemptor not in outcome.placed:
            preemptor = preemptor_of.get(preemptor)
        if pods[victim].initial_node >= 0:
            served.setdefault(preemptor, []).append(victim)
    # A nominated pod waits for its own victims, and for those on its node that have no preemptor. If there
    # are none, it waits for the pods that left its node earlier, or else for all that left earlier.
    needed: dict[int, list[int]] = {}
    departed: list[int] = []
    for move in outcome.moves:
        if isinstance(move, Leave) and pods[move.pod].initial_node >= 0:
            departed.append(move.pod)
        elif isinstance(move, Bind) and move.pod in nominated:
            on_node = [victim for victim in departed if pods[victim].initial_node == move.node]
            attributed = [*served.get(move.pod, ()), *(v for v in on_node if v in served.get(None, ()))]
            needed[move.pod] = attributed or on_node or departed[:]

    def by_key(victims_by_pod: Mapping[int, list[int]]) -> dict[str, tuple[str, ...]]:
        return {pods[i].key: tuple(pods[v].key for v in victims) for i, victims in victims_by_pod.items()}

    return AwaitedVictims(
        by_key({i: victims for i, victims in served.items() if i is not None}),
        by_key({i: victims for i, victims in needed.items() if i in outcome.placed}),
    )


def _is_undone(move: Move, placed: Collection[int], cluster: Cluster) -> bool:
    """Whether a move places a pod that is evicted again, or evicts one that was placed."""
    if isinstance(move, Bind):
        return move.pod not in placed
    return isinstance(move, Leave) and cluster.pods[move.pod].initial_node < 0
