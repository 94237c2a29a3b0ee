"""Estimate the time to build and replay a plan from a sample of its steps.

Wall time depends on machine load. The sample is therefore measured in CPU time and scaled by the wall-to-CPU
ratio of greedy's run, which is long enough to be representative.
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
from .replay import follow

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move

# Steps that are rehearsed.
_SAMPLE: Final = 256

# How often the initial state is built outside the sample, and the ratio of all work to the sampled work.
# The rest compares lists, counts domains and evaluates tiers. Measured on racks and on the openb trace.
_ROUNDS: Final = 4
_SHARE: Final = 2.25

# Additional pods that a plan may place by displacing others, as a share of greedy's placed pods. Assuming
# that all pending pods are placed would reserve far too much time.
_EXCHANGED: Final = 0.1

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

    @classmethod
    def now(cls) -> Duration:
        """Read both clocks."""
        return cls(monotonic(), time.thread_time())

    def since(self) -> Duration:
        """Return the time spent since this reading."""
        now = Duration.now()
        return Duration(now.wall - self.wall, now.cpu - self.cpu)

    @property
    def stretch(self) -> float:
        """The ratio of wall time to CPU time, at least 1."""
        return max(1.0, self.wall / self.cpu) if self.cpu > 0 else 1.0


def seconds_to_finish(cluster: Cluster, outcome: Outcome, greedy: Duration) -> float:
    """Estimate the wall time, in seconds, of building and replaying a plan.

    Parameters
    ----------
    outcome : Outcome
        Greedy's, whose steps are rehearsed; the plan may place all pods instead.
    greedy : Spent
        The time that the greedy baseline took.
    """
    moves = outcome.moves
    # Cold caches slow only the first steps, so timing them would inflate the estimate.
    _rehearse(cluster, outcome, moves[:_SAMPLE])
    # A full garbage collection during the sample would also be extrapolated to all other steps.
    with collection_paused():
        initial = _cpu_seconds(lambda: State.initial(cluster))
        sample_seconds = _cpu_seconds(lambda: _rehearse(cluster, outcome, moves[:_SAMPLE]))
    steps = sample_seconds * max(1, len(moves) / _SAMPLE) + _ROUNDS * initial
    return greedy.stretch * (
        _SHARE * steps + _unscheduled_seconds(cluster, outcome, _SHARE * sample_seconds / _SAMPLE, greedy)
    )


def _unscheduled_seconds(cluster: Cluster, outcome: Outcome, step: float, greedy: Duration) -> float:
    """Estimate the CPU time for greedy's unscheduled pods, given the cost of one placed pod."""
    if len(outcome.placed) == len(cluster.pending):
        return 0.0
    end = end_state(cluster, outcome)
    # Each is either placed or explained in the plan, never both.
    placed = step * _extra_placements(cluster, outcome, end)
    return max(placed, _reasons(cluster, outcome, end, greedy.cpu))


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
    return int(min(len(unscheduled), fit + _EXCHANGED * len(outcome.placed)))


def _reasons(cluster: Cluster, outcome: Outcome, end: State, greedy: float) -> float:
    """Estimate the CPU time to explain the unscheduled pods, from a sample of their kinds.

    It is at most the time that greedy spent on as many pods.
    """
    kinds = list({kind: i for i, kind in unscheduled_pods(cluster, outcome)}.values())
    if not kinds:
        return 0.0
    spent, sampled = 0.0, 0
    nominate_waiting(outcome, end)
    for i in Random(0).sample(kinds, len(kinds)):
        spent += _cpu_seconds(partial(diagnose, cluster, end, i))
        sampled += 1
        if spent >= _SAMPLING_SHARE * greedy:
            break
    return min(
        spent / sampled * len(kinds), (1 - len(outcome.placed) / max(1, len(cluster.pending))) * greedy
    )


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
    follow(cluster, moves, allocations)
    for _ in ("built", "compared"):
        objects_of(cluster, steps, moves, (), allocations, end_state(cluster, part))
