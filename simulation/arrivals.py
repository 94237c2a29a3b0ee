"""Create pods at random times: a Poisson process, with weighted templates and exponential run times."""

import random
from bisect import bisect
from itertools import accumulate

from ..models.inputs.scenario import Arrivals
from ..models.kubernetes.annotations import RUNS_FOR
from .world import World


def start_arrivals(world: World, arrivals: Arrivals, rng: random.Random) -> None:
    """Start a stream of arrivals. Each arrival draws the time of the next one."""
    _ArrivalProcess(world, arrivals, rng).schedule_next()


class _ArrivalProcess:
    """One stream of arrivals. Its `kinds` are the pod templates, each with a weight and a mean run time."""

    def __init__(self, world: World, arrivals: Arrivals, rng: random.Random) -> None:
        self._world = world
        self._arrivals = arrivals
        self._rng = rng
        self._end = world.clock.now + arrivals.duration
        self._cumulative_weights = list(accumulate(kind.weight for kind in arrivals.kinds))
        self._number = 0

    def schedule_next(self) -> None:
        """Draw the arrival time of the next pod."""
        gap = round(self._rng.expovariate(self._arrivals.rate) * 1e9)  # in nanoseconds
        if self._world.clock.now + gap <= self._end:
            self._world.agenda.after(gap, self._arrive)

    def _arrive(self) -> None:
        """Create one pod from a template that is drawn by weight, and schedule the next arrival."""
        kinds, weights = self._arrivals.kinds, self._cumulative_weights
        kind = kinds[bisect(weights, self._rng.random() * weights[-1], 0, len(kinds) - 1)]
        meta = kind.pod.metadata
        annotations = meta.annotations
        if kind.runs_for:
            time = round(self._rng.expovariate(1 / kind.runs_for))
            annotations = {**annotations, RUNS_FOR: str(time)}
        name = f"{meta.name}-{self._number}"
        self._number += 1
        self._world.create(kind.pod, name, annotations)
        self.schedule_next()
