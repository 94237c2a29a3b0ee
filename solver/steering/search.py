"""Search the steered runs of a round.

The ordinary search gives the bounds, since every steered run is an admissible plan. Its plan is the first
guide. The best plan without evictions is the second, for the pods that cannot preempt. Each guide steers a
whole run. The best of those is improved one priority at a time (`levels`), and finally by random changes.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.build import build_cluster
from ...framework.cycle.runtime import framework_for
from ...framework.rules.rights import is_preemptor
from ...outcomes.bound import Bound, Source
from ...outcomes.objective import evaluate_outcome
from ...outcomes.outcome import Outcome
from ...outcomes.rights.obstacles import needs_devices
from ...runtime.deadline import NEVER, Deadline, OutOfTime, monotonic
from ..decomposition.search import search_round
from ..search.incumbent import Incumbent
from ..search.result import result_without_search
from .levels import LevelSearch, schedule_level
from .run import Guide, SteeredRun, is_steered_run, units_by_priority

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ..options import SolveOptions
    from ..search.result import RoundResult

# The shares of the remaining time for the search of each guide.
BOUNDING_SHARE: Final = 0.3
_PACKING_SHARE: Final = 0.15
# The random changes without a gain after which the search ends, for each pending pod.
_PATIENCE_PER_POD: Final = 30


class Starts(NamedTuple):
    """Greedy's outcome, a further `known` plan, and the deadline that follows from greedy's time.

    The `guide` is an outcome that may be inadmissible.
    """

    greedy: Outcome
    known: Outcome | None
    deadline: Deadline
    guide: Outcome | None = None


def search_steered_runs(
    cluster: Cluster,
    options: SolveOptions,
    start: float,
    search: Callable[[SolveOptions], RoundResult],
    starts: Callable[[], Starts],
) -> RoundResult:
    """Return the best run, with the bounds of the ordinary `search`. `starts` may wait for greedy."""
    deadline = Deadline(start + options.time_limit)
    relaxed = search(replace(options, time_limit=max(deadline.fraction(BOUNDING_SHARE).at - start, 1e-6)))
    greedy, known, deadline, guide = Starts(Outcome(), None, deadline) if relaxed.interrupted else starts()
    runs = RunSearch(cluster, greedy, options)
    best = runs.incumbent
    trivial = [Bound(name, value, Source.FEASIBLE_NODES) for name, value in relaxed.trivial_bounds.items()]
    for bound in (*relaxed.bounds.values(), *trivial):
        best.add_bound(bound)
    if not relaxed.best.victims:
        best.offer(relaxed.best, relaxed.valuation)
    is_interrupted = relaxed.interrupted
    try:
        if not is_interrupted:
            if known:
                runs.offer_plan(known)
            runs.follow(relaxed.best, deadline)
            runs.improve([relaxed.best, *filter(None, [known, guide]), greedy], deadline)
    except KeyboardInterrupt:
        is_interrupted = True
    return replace(
        relaxed,
        best=best.best,
        valuation=best.valuation,
        bounds=best.bounds(),
        interrupted=is_interrupted,
        points=(),
    )


class RunSearch:
    """The best run so far. Greedy's is the first, if it is admissible.

    The search ends early if a run attains the incumbent's bounds, or is as good as the `target`.
    """

    def __init__(
        self, cluster: Cluster, greedy: Outcome, options: SolveOptions, target: Outcome | None = None
    ) -> None:
        self._cluster, self._options, self._deadline = cluster, options, NEVER
        self._random = np.random.default_rng(options.seed)
        first = result_without_search(cluster, greedy, options.prefer)
        self.incumbent = Incumbent.inheriting(cluster, first.best, first.valuation, first.bounds)
        self._target = evaluate_outcome(cluster, target, options.prefer).costs if target else ()
        self._current = self.incumbent.best  # the latest run that is as good as the best
        self.run_seconds = 0.0  # of the first run

    @property
    def _is_over(self) -> bool:
        value = self.incumbent.valuation
        is_proven = all(t.value == self.incumbent.bound(t.name) for t in value.tiers[: self._options.tiers])
        return is_proven or value.costs <= self._target or self._deadline.expired

    def follow(self, plan: Outcome, deadline: Deadline = NEVER) -> None:
        """Make the first run, guided by the best plan with full rights."""
        self._deadline, start = deadline, monotonic()
        self._try_by_level(Guide.of(plan))
        self.run_seconds = monotonic() - start

    def improve(self, plans: Sequence[Outcome], deadline: Deadline) -> None:
        """Search until a deadline, guided by some plans, of which the first is that of `follow`."""
        self._deadline, self._current = deadline, self.incumbent.best
        with suppress(OutOfTime):
            self._search(plans)

    def _search(self, plans: Sequence[Outcome]) -> None:
        if self._is_over:
            return
        cluster, guides = self._cluster, [Guide.of(plan) for plan in plans]
        guides[1:1] = self._guides_without_evictions(guides[0])
        # The pods of a lower priority can free devices for a higher one, which only a whole run shows.
        for guide in guides if len(cluster.levels) > 1 else ():
            self._try(guide, units_by_priority(cluster, guide.nodes))
            if guide is not guides[0]:
                self._try_by_level(guide)
        ideal = evaluate_outcome(cluster, plans[0], self._options.prefer)
        levels = LevelSearch(cluster, guides, ideal, self._options.prefer, self._random)
        self.offer(levels.best_run(Guide.of(self._current), self._deadline, self.run_seconds))
        n_failures = 0
        while n_failures < _PATIENCE_PER_POD * len(cluster.pending) and not self._is_over:
            n_failures = 0 if self._try_random_change() else n_failures + 1

    def _guides_without_evictions(self, first: Guide) -> list[Guide]:
        """Return the best plan without evictions, and its mix with the `first` guide."""
        snapshot = self._cluster.snapshot
        limits = replace(snapshot.limits, evictions=0, rights="full")
        cluster = build_cluster(replace(snapshot, limits=limits), like=self._cluster)
        options = replace(self._options, time_limit=max(_PACKING_SHARE * self._deadline.remaining, 1e-6))
        result = search_round(cluster, Outcome(), options, None, monotonic())
        if result.interrupted:
            raise KeyboardInterrupt
        packed = Guide.of(result.best)
        # No dry run frees a device, so these pods need free capacity more than the others, and go first.
        nodes = {
            i: n for i, n in packed.nodes.items() if needs_devices(cluster, i) or not is_preemptor(cluster, i)
        }
        if not 0 < len(nodes) < len(packed.nodes):
            return [packed]
        others = {i: n for i, n in first.nodes.items() if i not in nodes}
        return [packed, packed._replace(nodes=nodes | others)]

    def _try_by_level(self, guide: Guide) -> None:
        """Finish each priority before the next."""
        if not self._is_over:
            run = SteeredRun(self._cluster, guide, self._deadline)
            for level in sorted(self._cluster.levels, reverse=True):
                schedule_level(run, level)
            self.offer(run)

    def _try(self, guide: Guide, units: Sequence[Sequence[int]]) -> bool:
        """Let the pods that cannot follow a guide wait until lower ones have filled other nodes."""
        if self._is_over:
            return False
        run = SteeredRun(self._cluster, guide, self._deadline)
        run.follow(units)
        run.complete(self._cluster.pending)
        return self.offer(run)

    def _try_random_change(self) -> bool:
        """Give a few pods random nodes, and their units random turns."""
        cluster, random, guide = self._cluster, self._random, Guide.of(self._current)
        nodes = dict(guide.nodes)
        turns = {pod: float(turn) for turn, pod in enumerate(nodes)}
        for pod in random.choice(cluster.pending, random.geometric(0.4)).tolist():
            if len(allowed := np.flatnonzero(framework_for(cluster, pod).static_mask(pod))):
                nodes[pod], turns[pod] = int(random.choice(allowed)), random.uniform(-1, len(nodes))
        units = units_by_priority(cluster, sorted(nodes, key=turns.__getitem__))
        return self._try(guide._replace(nodes=nodes), sorted(units, key=lambda unit: turns[unit[0]]))

    def offer(self, run: SteeredRun) -> bool:
        """Keep a run if it is the best, and `check` could repeat it from its steps; return whether it was."""
        return self.offer_plan(run.outcome(), run.state)

    def offer_plan(self, outcome: Outcome, end: State | None = None) -> bool:
        """Do as `offer` with any admissible plan, and its final state if that is known."""
        best = self.incumbent.valuation.costs
        value = evaluate_outcome(self._cluster, outcome, self._options.prefer, end=end)
        if not value.within_limits or value.costs > best:
            return False
        self._current = outcome
        if is_better := value.costs < best and is_steered_run(self._cluster, outcome, self._deadline):
            self.incumbent.offer(Outcome.without_roles(outcome.moves, outcome.allocations), value)
        return is_better
