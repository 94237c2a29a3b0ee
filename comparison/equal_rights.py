"""Find a plan with only kube-scheduler's preemptions, to compare with an optimum that makes others."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from ..framework.build import build_cluster
from ..models.plan import Plan, Stats
from ..outcomes.default_limits import fixed_limits
from ..outcomes.document import build_plan
from ..outcomes.replay import replay
from ..runtime.deadline import Deadline, uninterrupted
from ..runtime.work import metering
from ..solver.round_clock import OPTIONAL_SHARE

if TYPE_CHECKING:
    from ..solver.baseline import GreedyResult
    from ..solver.options import SolveOptions
    from ..solver.round import AnalysisTime
    from ..solver.steering.search import RunSearch
    from .harm.extra_rights import RightsCount

# The search's share of the remaining time. The rest is for building and replaying its plan.
_SEARCH_SHARE: Final = 0.6
_MIN_SECONDS: Final = 2.0
# With time for fewer runs, the search would end before it has completed one.
_MIN_RUNS: Final = 3


class EqualRights(NamedTuple):
    """A replayed `plan` without bounds; None if greedy's own is the best found."""

    plan: Plan | None


class EqualRightsSearch:
    """Two optional steps, in this order. Each gives None unless the count has found extra rights."""

    def __init__(
        self, rights: RightsCount, greedy: GreedyResult, options: SolveOptions, time: AnalysisTime
    ) -> None:
        self._rights, self._greedy, self._time = rights, greedy, time
        self._options = replace(options, workers=1, engine="local", dask=None, certifier=None)
        self._search: RunSearch | None = None

    def first_plan(self) -> EqualRights | None:
        """Return the best of greedy's runs, and of one whole run that the optimum steers."""
        from ..solver.steering.search import RunSearch

        rights = self._rights
        if not rights.has_found_any:
            return None
        search = RunSearch(rights.cluster, self._greedy.outcome, self._options, target=rights.outcome)
        with self._metering():
            search.follow(rights.outcome)
        self._search = search
        return self._best_plan(search)

    def better_plan(self) -> EqualRights | None:
        """Search other runs in the time that is left; return their best plan if it beats the first."""
        if (search := self._search) is None:
            return None
        first, greedy, work_limit = search.incumbent.best, self._greedy, self._options.work_limit
        # So that a quick answer does not wait, this search takes no longer than the run so far.
        seconds = min(_SEARCH_SHARE * self._time.deadline.remaining, max(self._time.elapsed, _MIN_SECONDS))
        if not work_limit and seconds < _MIN_RUNS * search.run_seconds:
            return None
        with self._metering(), uninterrupted():
            end = Deadline.after(OPTIONAL_SHARE * work_limit if work_limit else seconds)
            search.improve([self._rights.outcome, *filter(None, [greedy.best_variant]), greedy.outcome], end)
        return None if search.incumbent.best is first else self._best_plan(search)

    def _metering(self) -> AbstractContextManager[object]:
        return metering() if self._options.work_limit else nullcontext()

    def _best_plan(self, search: RunSearch) -> EqualRights:
        cluster, greedy, prefer = self._rights.cluster, self._greedy, self._options.prefer
        outcome, value = search.incumbent.best, search.incumbent.valuation
        if greedy.best_run.value.costs <= value.costs:
            if greedy.better_run is None:
                return EqualRights(None)
            outcome, value = greedy.better_run
        limits = replace(fixed_limits(cluster), rights="kube-scheduler")
        if any(cluster.pods[i].terminating for i in outcome.victims):  # fewer pods may wait for those
            cluster = build_cluster(replace(cluster.snapshot, limits=limits), like=cluster)
        stats = Stats(verified=True, admissible=outcome.admissible)
        plan = build_plan(cluster, outcome, value, None, "greedy" if outcome.variant else "optimal", stats)
        replay(cluster, plan, prefer)
        return EqualRights(plan.model_copy(update={"limits": limits.document()}))
