"""Improve a steered run one priority, or *level*, at a time. A trial repeats only that level's cycles."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

from ...models import tiers
from ...outcomes.objective import evaluate_outcome
from .run import Guide, SteeredRun, unit_key
from .supporters import follow_with_supporters

if TYPE_CHECKING:
    from collections.abc import Sequence

    import numpy as np

    from ...framework.index.cluster import Cluster
    from ...outcomes.objective import ObjectiveVector
    from ...runtime.deadline import Deadline

# A level's share of the remaining time.
_LEVEL_SHARE: Final = 0.6
# The trials without a gain after which a level is left, for each pod that is aimed at.
_PATIENCE_PER_POD: Final = 5


def schedule_level(run: SteeredRun, level: int) -> None:
    """Let the pods of a level follow the run's guide, and give the rest of them kube-scheduler's choice."""
    cluster = run.state.cluster
    own = [pod for pod in run.guide.nodes if cluster.pods[pod].priority == level]
    follow_with_supporters(run, own, (pod for pod in run.guide.nodes if cluster.pods[pod].priority > level))
    run.complete([pod for pod in cluster.pending if cluster.pods[pod].priority >= level])


class _Trial(NamedTuple):
    run: SteeredRun
    value: ObjectiveVector


@dataclass
class LevelSearch:
    """Tries each of the `guides` on a level, and then changes to the best trial.

    A level is done once it is as good as the `ideal`, the best plan with full rights.
    """

    cluster: Cluster
    guides: Sequence[Guide]
    ideal: ObjectiveVector
    prefer: str
    random: np.random.Generator

    def best_run(self, first: Guide, deadline: Deadline, run_seconds: float) -> SteeredRun:
        """Return a whole run. Every level tries the `first` guide, for which `run_seconds` are reserved."""
        run = SteeredRun(self.cluster, first, deadline)
        for level in sorted(self.cluster.levels, reverse=True):
            run = self._search(run, level, first, deadline.reserving(run_seconds).fraction(_LEVEL_SHARE))
        return run

    def _search(self, start: SteeredRun, level: int, first: Guide, deadline: Deadline) -> SteeredRun:
        best, guides, n_failures = self._trial(start.branch(first), level), list(self.guides), 0
        while not deadline.expired and (costly := self._costly_pods(best, level)):
            if guides:
                run = start.branch(guides.pop(0))
            elif n_failures < _PATIENCE_PER_POD * len(costly):
                run = self._with_early_turns(start, best.run, costly)
            else:
                break
            trial = self._trial(run, level)
            n_failures = 0 if trial.value.costs < best.value.costs else n_failures + 1
            if trial.value.within_limits and trial.value.costs <= best.value.costs:
                best = trial
        return best.run

    def _trial(self, run: SteeredRun, level: int) -> _Trial:
        schedule_level(run, level)
        return _Trial(run, evaluate_outcome(self.cluster, run.outcome(), self.prefer, end=run.state))

    def _costly_pods(self, trial: _Trial, level: int) -> list[int]:
        """Return the pods of a level that are to blame for the first of its tiers that is open."""
        (run, value), pods = trial, self.cluster.pods
        name = tiers.scheduled(level)
        if value.by_name()[name] < self.ideal.by_name()[name]:
            return [i for i in self.cluster.pending if pods[i].priority == level and i not in run.placed]
        costs = {
            i: max((victim in value.violates, pods[victim].priority) for victim in victims)
            for i, victims in run.victims_of.items()
            if pods[i].priority == level
        }
        highest = max(costs.values(), default=None)
        return [i for i, cost in costs.items() if cost == highest]

    def _with_early_turns(self, start: SteeredRun, best: SteeredRun, costly: list[int]) -> SteeredRun:
        """Return a run in which a few costly pods have gone first. The others try to keep their nodes."""
        cluster, random = self.cluster, self.random
        size = int((len(costly) + 1) ** random.random())
        units = {unit_key(cluster, pod) for pod in random.choice(costly, size).tolist()}
        early = [
            pod for pod in cluster.pending if unit_key(cluster, pod) in units and pod not in start.placed
        ]
        guide = self.guides[int(random.integers(len(self.guides)))]
        run = start.branch(guide)
        follow_with_supporters(run, [pod for pod in early if pod in guide.nodes])
        run.complete(early)
        run.guide = Guide.of(best.outcome())
        return run
