"""What a suite measures of a scheduler on a round."""

from __future__ import annotations

from dataclasses import replace
from itertools import compress
from typing import TYPE_CHECKING, NamedTuple

from ... import __version__
from ...comparison.unmet_counts import unmet_counts
from ...models.inputs.suite import SUITE_TIERS, KnownTier
from .changed_pods import decisions_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...models.inputs.suite import KnownInstance, KnownPlan
    from ...outcomes.outcome import SolvedRound


class Sample(NamedTuple):
    """A scheduler's result on a round; of several runs, the median. The optimal scheduler has no `plan`.

    `reasons` has the scheduler's own message on each pod that it left pending. A sample that `was_in_doubt`
    has more runs than planned. `counts_as_greedy` is as in `own_runs.OwnRun`.
    """

    tiers: tuple[KnownTier, ...]
    plan: KnownPlan | None = None
    admissible: bool = True
    reasons: Mapping[str, str] | None = None
    was_in_doubt: bool = False
    counts_as_greedy: bool = False

    @property
    def values(self) -> dict[str, float]:
        """The value of each tier, by name."""
        return {tier.name: tier.value for tier in self.tiers}

    @property
    def runs(self) -> tuple[tuple[float, ...], ...]:
        """The values of the tiers in each run."""
        return self.plan.runs if self.plan and self.plan.runs else (tuple(t.value for t in self.tiers),)

    @property
    def costs(self) -> tuple[float, ...]:
        """A sort key that is smallest for the best result."""
        return tuple(-tier.value if tier.sense == "max" else tier.value for tier in self.tiers)

    def comparable_with(self, recorded: Sample) -> Sample:
        """Drop the last tiers that a record lacks, so that it keeps its verdict."""
        names = {tier.name for tier in recorded.tiers}
        kept = [not names or tier.name in names or tier.name not in SUITE_TIERS for tier in self.tiers]
        plan = self.plan and replace(self.plan, runs=tuple((*compress(r, kept),) for r in self.plan.runs))
        return self._replace(tiers=tuple(compress(self.tiers, kept)), plan=plan)

    def range_of(self, position: int) -> tuple[float, float]:
        """Return the smallest and largest value of a tier."""
        values = [run[position] for run in self.runs]
        return min(values), max(values)


def sample_of(recorded: KnownInstance | None, scheduler: str) -> Sample:
    """Return what is recorded of a scheduler, which may be nothing."""
    return (
        Sample(recorded.tiers.get(scheduler, ()), recorded.plans.get(scheduler)) if recorded else Sample(())
    )


def sample_from(solved: SolvedRound) -> Sample:
    """Return the tiers and decisions of greedy or a user's scheduler."""
    plan = solved.plan
    tiers = [KnownTier(name=t.name, sense=t.sense, value=t.value, by=__version__) for t in plan.tiers]
    counts = (
        *(plan.exposure.counts if plan.exposure else (0, 0)),
        len(plan.evictions),
        *unmet_counts(solved),
    )
    for name, count in zip(SUITE_TIERS, counts, strict=True):
        tiers.append(KnownTier(name=name, sense="min", value=count, by=__version__))
    return Sample(tuple(tiers), decisions_of(plan), plan.stats.admissible)
