"""Compute the baseline of a rebalancing, and replay it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from ...outcomes.bound import tiers_of
from ...outcomes.outcome import Outcome
from ...runtime.timetable import at_least_quick
from ...solver.baseline import greedy_outcome
from .decoding import outcome_of
from .document import replay_to_document
from .starts import empty_nodes_greedily
from .value import value_of

if TYPE_CHECKING:
    from ...encoders.problem import Problem
    from ...models.results.rebalance import Rebalancing
    from ...outcomes.objective import ObjectiveVector
    from ...runtime.deadline import Deadline
    from ...runtime.progress import ProgressListener
    from .round import MoveRound

#: The name of each goal's baseline.
BASELINES: Final = {
    "admit": "kube-scheduler without moves",
    "free-nodes": "one node at a time",
    "cheapest": "one node at a time",
    "pack": "one node at a time",
    "spread": "nothing moves",
    "skew": "nothing moves",
}

# The baseline's share of the search time: on a core of its own, and before the search. Its replay follows.
_FORKED_SHARE: Final = 0.7
_INLINE_SHARE: Final = 0.2


class Baseline(NamedTuple):
    """A baseline's replayed plan. It `is_finished` unless its deadline stopped it."""

    outcome: Outcome
    value: ObjectiveVector
    document: Rebalancing
    is_finished: bool


def baseline_deadline(end_of_search: Deadline, *, forked: bool) -> Deadline:
    """Return when a baseline must stop visiting nodes."""
    share = _FORKED_SHARE if forked else _INLINE_SHARE
    return at_least_quick(end_of_search.fraction(share))


def run_baseline(
    round_: MoveRound, problem: Problem, prefer: str, deadline: Deadline, listener: ProgressListener
) -> Baseline:
    """Return the baseline heuristic's plan. kube-scheduler, the baseline of `admit`, always finishes."""
    cluster, mobility, is_finished = problem.cluster, round_.mobility, True
    plans = [(Outcome(), problem.state)]
    if mobility.goal == "admit":
        greedy, _ = greedy_outcome(round_.input_cluster, listener=listener)
        if greedy.admissible:
            plans = [outcome_of(problem, greedy.moves)]
    elif mobility.goal in ("free-nodes", "cheapest", "pack"):
        moves = empty_nodes_greedily(problem, deadline=deadline)
        is_finished = not deadline.expired
        plans.append(outcome_of(problem, moves))
    outcome, end = min(plans, key=lambda plan: value_of(cluster, mobility, *plan).costs)
    value = value_of(cluster, mobility, outcome, end, prefer)
    document = replay_to_document(round_, outcome, tiers_of(value), listener)
    return Baseline(outcome, value, document, is_finished)
