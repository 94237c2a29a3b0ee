"""Determine which victims must terminate before each pod of a plan can be bound.

A round is instantaneous, but in a simulation pods take time to terminate. A pod that fits only after an
eviction is *nominated*, and has to wait. Greedy (kubestow's model of kube-scheduler) may place pod A and
preempt it for pod B in the same round. A then never runs, so its victims are attributed to B.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ...framework.state.moves import Bind, Leave
from ...framework.state.state import State
from ...outcomes.nominations import derive_nominations

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move
    from ...outcomes.outcome import Outcome, SolvedRound


@dataclass(frozen=True, slots=True)
class AwaitedVictims:
    """The victims of each placed pod, including pods that are already terminating.

    Attributes
    ----------
    preempted_by_pod : mapping
        For each pod, the victims that it preempts, whether or not it needs their capacity.
    awaited_by_pod : mapping
        For each pod that has to wait, the victims that must be gone before it is bound.
    """

    preempted_by_pod: Mapping[str, tuple[str, ...]]
    awaited_by_pod: Mapping[str, tuple[str, ...]]


def awaited_victims(solved: SolvedRound) -> AwaitedVictims:
    """Return the victims of each pod that a plan places."""
    cluster, outcome = solved.cluster, solved.outcome
    pods, nominated = cluster.pods, _nominated_pods(solved)
    victims_by_preemptor = _victims_by_final_preemptor(cluster, outcome)
    without_preemptor = victims_by_preemptor.get(None, [])
    running_victims = [victim for victim in outcome.victims if pods[victim].initial_node >= 0]
    awaited_by_pod: dict[int, list[int]] = {}
    departed: list[int] = []  # the running pods that have left so far
    for move in outcome.moves:
        if isinstance(move, Leave) and pods[move.pod].initial_node >= 0:
            departed.append(move.pod)
        elif isinstance(move, Bind) and move.pod in nominated:
            departed_from_node = [victim for victim in departed if pods[victim].initial_node == move.node]
            # A victim without a preemptor is attributed to its node's new pods.
            own_victims = [
                *victims_by_preemptor.get(move.pod, ()),
                *(victim for victim in departed_from_node if victim in without_preemptor),
            ]
            # A nominated pod without victims of its own depends on another pod's victims. If some of them
            # were on its node, it waits for those. Otherwise one blocked it from another node, for example
            # by anti-affinity, so it waits for all that have left so far. If none has, it depends on a gang
            # whose other members come later.
            awaited_by_pod[move.pod] = own_victims or departed_from_node or list(departed or running_victims)

    def by_key(victims_by_pod: Mapping[int, list[int]]) -> dict[str, tuple[str, ...]]:
        return {pods[i].key: tuple(pods[v].key for v in victims) for i, victims in victims_by_pod.items()}

    return AwaitedVictims(
        preempted_by_pod=by_key({i: victims for i, victims in victims_by_preemptor.items() if i is not None}),
        awaited_by_pod=by_key({i: victims for i, victims in awaited_by_pod.items() if i in outcome.placed}),
    )


def _nominated_pods(solved: SolvedRound) -> set[int]:
    """Return the placed pods that fit only after an eviction."""
    cluster, outcome = solved.cluster, solved.outcome
    if solved.plan.stats.admissible or outcome.waits_for is not None:
        return set(outcome.nominations)
    # Only greedy's plans can be inadmissible. Their nominations include pods that were evicted again later,
    # so derive new nominations from the moves that were not undone.
    final_moves = [move for move in outcome.moves if not _is_undone(move, outcome.placed, cluster)]
    final = derive_nominations(cluster, State.initial(cluster), final_moves, outcome.allocations)
    return set(final.nominations)


def _victims_by_final_preemptor(cluster: Cluster, outcome: Outcome) -> dict[int | None, list[int]]:
    """Group the evicted running pods by the preemptor that is placed in the end; None if there is none.

    If A preempts V, and B then preempts A, the final preemptor of V is B.
    """
    preemptor_by_victim = outcome.victims
    victims_by_preemptor: dict[int | None, list[int]] = {}
    for victim in preemptor_by_victim:
        preemptor = preemptor_by_victim[victim]
        while preemptor is not None and preemptor not in outcome.placed:
            preemptor = preemptor_by_victim.get(preemptor)
        if cluster.pods[victim].initial_node >= 0:
            victims_by_preemptor.setdefault(preemptor, []).append(victim)
    return victims_by_preemptor


def _is_undone(move: Move, placed: Collection[int], cluster: Cluster) -> bool:
    """Whether a move places a pod that is evicted again, or evicts one that was placed."""
    if isinstance(move, Bind):
        return move.pod not in placed
    return isinstance(move, Leave) and cluster.pods[move.pod].initial_node < 0
