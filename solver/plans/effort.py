"""Estimate the time to build and replay the final plan, so that the search can stop early enough.

The estimate is extrapolated from a sample of greedy's steps. Wall time depends on machine load, so the sample
is measured in CPU time and scaled by the wall-to-CPU ratio of greedy's run, which is long enough to be
representative.
"""

from __future__ import annotations

import time
from functools import partial
from math import inf
from random import Random
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.runs.diagnosis import diagnose
from ...framework.state.moves import Bind
from ...framework.state.state import State
from ...models.memory import collection_paused
from ..deadline import monotonic
from .apply import unallocated_claims
from .document import nominate_waiting, steps_of, unscheduled_pods
from .nominations import derive_nominations
from .objective import end_state
from .objects import objects_of
from .outcome import Outcome
from .replay import replay_moves

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move

# The number of steps that are timed.
_SAMPLE_STEPS: Final = 256

# How often the initial state is built outside the sampled work; measured on generated clusters with racks,
# and on the openb trace.
_INITIAL_STATES: Final = 4

# The ratio of all work to the sampled work, measured on the same rounds. The sample omits some work, such as
# evaluating the tiers and checking the plan's bindings and evictions against its steps.
_TOTAL_TO_SAMPLED: Final = 2.25

# Additional pods that a plan may place by displacing others, as a share of greedy's placed pods. Assuming
# that all pending pods are placed would reserve far too much time.
_DISPLACED_SHARE: Final = 0.1

# The share of greedy's CPU time after which no more unscheduled pods are sampled.
_SAMPLING_SHARE: Final = 0.01


class Duration(NamedTuple):
    """The duration of some work.

    Attributes
    ----------
    wall, cpu : float
        Wall time and thread CPU time, in seconds.
    """

    wall: float
    cpu: float

    @property
    def slowdown(self) -> float:
        """The ratio of wall time to CPU time, at least 1."""
        return max(1.0, self.wall / self.cpu) if self.cpu > 0 else 1.0


class Stopwatch:
    """Measures the `Duration` since its creation."""

    def __init__(self) -> None:
        self._wall_start, self._cpu_start = monotonic(), time.thread_time()

    def elapsed(self) -> Duration:
        """Return the time so far."""
        return Duration(monotonic() - self._wall_start, time.thread_time() - self._cpu_start)


def seconds_to_finish(cluster: Cluster, outcome: Outcome, greedy: Duration) -> float:
    """Estimate the wall time, in seconds, of building and replaying a plan.

    Parameters
    ----------
    outcome : Outcome
        Greedy's outcome, whose steps are sampled. The final plan may place more pods.
    greedy : Duration
        The time that the greedy baseline took.
    """
    moves = outcome.moves
    # Cold caches slow only the first steps, so timing them would inflate the estimate.
    _rehearse(cluster, outcome, moves[:_SAMPLE_STEPS])
    # A full garbage collection during the sample would also be extrapolated to all other steps.
    with collection_paused():
        initial_state_seconds = _cpu_seconds(lambda: State.initial(cluster))
        sample_seconds = _cpu_seconds(lambda: _rehearse(cluster, outcome, moves[:_SAMPLE_STEPS]))
    n_samples = max(1, len(moves) / _SAMPLE_STEPS)  # how many such samples make up the plan
    greedy_plan_seconds = _TOTAL_TO_SAMPLED * (
        sample_seconds * n_samples + _INITIAL_STATES * initial_state_seconds
    )
    seconds_per_step = _TOTAL_TO_SAMPLED * sample_seconds / _SAMPLE_STEPS
    unscheduled_seconds = _unscheduled_seconds(cluster, outcome, seconds_per_step, greedy)
    return greedy.slowdown * (greedy_plan_seconds + unscheduled_seconds)


def _unscheduled_seconds(
    cluster: Cluster, outcome: Outcome, seconds_per_step: float, greedy: Duration
) -> float:
    """Estimate the CPU time for greedy's unscheduled pods, given the cost of one placed pod."""
    if len(outcome.placed) == len(cluster.pending):
        return 0.0
    end = end_state(cluster, outcome)
    # The final plan either places such a pod or explains it, never both, so the larger estimate is taken.
    placing_seconds = seconds_per_step * _extra_placements(cluster, outcome, end)
    return max(placing_seconds, _diagnosis_seconds(cluster, outcome, end, greedy.cpu))


def _extra_placements(cluster: Cluster, outcome: Outcome, end: State) -> int:
    """Estimate how many of greedy's unscheduled pods a plan may place.

    The estimate is the number that fit, on average, into the total capacity that greedy leaves free, plus a
    tenth of the pods it placed, since each may be replaced by several smaller ones.
    """
    unscheduled = [i for i in cluster.pending if i not in outcome.placed]
    mean_request = cluster.usage[unscheduled].astype(float).mean(axis=0)
    free = np.maximum(cluster.allocatable - end.requested, 0).astype(float).sum(axis=1)
    requested = mean_request > 0
    fit = min((free[requested] / mean_request[requested]).tolist(), default=inf)
    return int(min(len(unscheduled), fit + _DISPLACED_SHARE * len(outcome.placed)))


def _diagnosis_seconds(cluster: Cluster, outcome: Outcome, end: State, greedy_seconds: float) -> float:
    """Estimate the CPU time to explain the unscheduled pods, from a sample of them.

    Pods with the same key in `unscheduled_pods` share one diagnosis, so one of them represents the rest.
    The estimate is capped at the time that greedy spent on the same number of pods.
    """
    representatives = list({key: pod for pod, key in unscheduled_pods(cluster, outcome)}.values())
    if not representatives:
        return 0.0
    sample_seconds, n_sampled = 0.0, 0
    nominate_waiting(outcome, end)
    for pod in Random(0).sample(representatives, len(representatives)):
        sample_seconds += _cpu_seconds(partial(diagnose, cluster, end, pod))
        n_sampled += 1
        if sample_seconds >= _SAMPLING_SHARE * greedy_seconds:
            break
    unscheduled_share = 1 - len(outcome.placed) / max(1, len(cluster.pending))
    return min(sample_seconds / n_sampled * len(representatives), unscheduled_share * greedy_seconds)


def _cpu_seconds(work: Callable[[], object]) -> float:
    begin = time.thread_time()
    work()
    return time.thread_time() - begin


def _rehearse(cluster: Cluster, outcome: Outcome, moves: tuple[Move, ...]) -> None:
    """Order, document and replay a sample of the moves."""
    initial = State.initial(cluster)
    binds = [move for move in moves if isinstance(move, Bind)]
    claims = {key for move in binds for key in unallocated_claims(cluster, initial, move.pod)}
    allocations = {key: outcome.allocations[key] for key in claims if key in outcome.allocations}
    part = Outcome(moves, {move.pod: move.node for move in binds}, allocations=allocations)
    steps = steps_of(cluster, part)
    derive_nominations(cluster, initial, moves, allocations)
    replay_moves(cluster, moves, allocations)
    for _ in range(2):  # once to build the plan, and once more in its replay
        objects_of(cluster, steps, moves, (), allocations, end_state(cluster, part))
