"""Search the steered runs of a round.

The ordinary search gives the bounds, since every steered run is an admissible plan. Its plan is the first
guide. The best plan without evictions is the second, for the pods that cannot preempt. Random changes to the
best run follow.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import groupby
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.build import build_cluster
from ...framework.cycle.runtime import framework_for
from ...framework.planning.rights.obstacles import needs_devices
from ...framework.rules.rights import is_preemptor
from ..deadline import Deadline, monotonic
from ..decomposition.search import search_round
from ..plans.bound import Bound, Source
from ..plans.objective import evaluate_outcome
from ..plans.outcome import Outcome
from ..search.incumbent import Incumbent
from ..search.result import result_without_search
from .run import Guide, SteeredRun, is_steered_run, units_by_priority

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...framework.index.cluster import Cluster
    from ..options import SolveOptions
    from ..search.result import RoundResult

# The shares of the remaining time for the search of each guide.
_BOUNDING_SHARE: Final = 0.4
_PACKING_SHARE: Final = 0.3
# The random changes without a gain after which the search ends, for each pending pod.
_PATIENCE_PER_POD: Final = 30


def search_steered_runs(
    cluster: Cluster,
    greedy: Outcome,
    known: Outcome | None,
    options: SolveOptions,
    start: float,
    search: Callable[[SolveOptions], RoundResult],
) -> RoundResult:
    """Return the best run, with the bounds that the ordinary `search` gives. `known` is a further guide."""
    deadline = Deadline(start + options.time_limit)
    relaxed = search(replace(options, time_limit=max(deadline.fraction(_BOUNDING_SHARE).at - start, 1e-6)))
    runs = _RunSearch(cluster, greedy, relaxed, options, deadline)
    is_interrupted = relaxed.interrupted
    try:
        if not is_interrupted:
            runs.run([relaxed.best, *filter(None, [known]), greedy])
    except KeyboardInterrupt:
        is_interrupted = True
    best = runs.incumbent
    return replace(
        relaxed,
        best=best.best,
        valuation=best.valuation,
        bounds=best.bounds(),
        interrupted=is_interrupted,
        points=(),
    )


class _RunSearch:
    """The best run so far. Greedy's is the first, if it is admissible."""

    def __init__(
        self,
        cluster: Cluster,
        greedy: Outcome,
        relaxed: RoundResult,
        options: SolveOptions,
        deadline: Deadline,
    ) -> None:
        self._cluster, self._options, self._deadline = cluster, options, deadline
        self._random = np.random.default_rng(options.seed)
        first = result_without_search(cluster, greedy, options.prefer)
        self.incumbent = Incumbent.inheriting(cluster, first.best, first.valuation, relaxed.bounds)
        for name, value in relaxed.trivial_bounds.items():
            self.incumbent.add_bound(Bound(name, value, Source.FEASIBLE_NODES))
        if not relaxed.best.victims:
            self.incumbent.offer(relaxed.best, relaxed.valuation)
        self._current = self.incumbent.best  # the latest run that is as good as the best

    @property
    def _is_over(self) -> bool:
        tiers = self.incumbent.valuation.tiers[: self._options.tiers]
        return self._deadline.expired or all(tier.value == self.incumbent.bound(tier.name) for tier in tiers)

    def run(self, plans: Sequence[Outcome]) -> None:
        cluster, first = self._cluster, Guide.of(plans[0])
        self._try_both_orders(first)
        if not self._is_over:
            packed = Guide.of(self._plan_without_evictions())
            self._try_both_orders(packed)
            # No dry run frees a device, so these pods need free capacity more than the others.
            nodes = {
                i: n
                for i, n in packed.nodes.items()
                if needs_devices(cluster, i) or not is_preemptor(cluster, i)
            }
            if 0 < len(nodes) < len(packed.nodes):
                self._try_both_orders(packed._replace(nodes={**nodes, **first.nodes, **nodes}))
        for plan in plans[1:]:
            self._try_both_orders(Guide.of(plan))
        n_failures = 0
        while n_failures < _PATIENCE_PER_POD * len(cluster.pending) and not self._is_over:
            n_failures = 0 if self._try_random_change() else n_failures + 1

    def _plan_without_evictions(self) -> Outcome:
        snapshot = self._cluster.snapshot
        limits = replace(snapshot.limits, evictions=0, rights="full")
        cluster = build_cluster(replace(snapshot, limits=limits), like=self._cluster)
        options = replace(self._options, time_limit=max(_PACKING_SHARE * self._deadline.remaining, 1e-6))
        result = search_round(cluster, Outcome(), options, None, monotonic())
        if result.interrupted:
            raise KeyboardInterrupt
        return result.best

    def _try_both_orders(self, guide: Guide) -> None:
        """Finish each priority before the next; and let pods wait until lower ones fill other nodes."""
        cluster, pods = self._cluster, self._cluster.pods
        units = units_by_priority(cluster, guide.nodes)
        by_level = {level: list(own) for level, own in groupby(units, lambda unit: pods[unit[0]].priority)}
        if not self._is_over:
            run = SteeredRun(cluster, guide, self._deadline)
            for level in sorted(cluster.levels, reverse=True):
                run.follow(unit for unit in by_level.get(level, ()) if run.placed.keys().isdisjoint(unit))
                run.complete([pod for pod in cluster.pending if pods[pod].priority >= level])
            self._offer(run)
        if len(cluster.levels) > 1 and not self._is_over:
            self._try(guide, units)

    def _try(self, guide: Guide, units: Sequence[Sequence[int]]) -> bool:
        run = SteeredRun(self._cluster, guide, self._deadline)
        run.follow(units)
        run.complete(self._cluster.pending)
        return self._offer(run)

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

    def _offer(self, run: SteeredRun) -> bool:
        """Keep a run if it is the best, and `check` could repeat it from its steps; return whether it was."""
        outcome, best = run.outcome(), self.incumbent.valuation.costs
        value = evaluate_outcome(self._cluster, outcome, self._options.prefer, end=run.state)
        if not value.within_limits or value.costs > best:
            return False
        self._current = outcome
        if is_better := value.costs < best and is_steered_run(self._cluster, outcome, self._deadline):
            self.incumbent.offer(outcome, value)
        return is_better
