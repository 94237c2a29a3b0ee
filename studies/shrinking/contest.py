"""Decide whether a scheduler is behind a reference on a case.

A *contender* is `greedy`, `optimal` or a user's scheduler. If either side decides at random, the scheduler
must lose in every run, and against greedy also with greedy's tie-breaks reversed. Otherwise a case would
shrink to one that is lost by luck.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final, NamedTuple

from ...models.errors import KubestowError
from ...models.inputs.suite import SUITE_TIERS
from ...outcomes.replay import ReplayFailure
from ...solver.api import solve_greedy_round, solve_round
from ..control_plane.manifests import Skipped
from ..own_runs import scored_run
from ..regress.chance import first_significant
from ..regress.changed_pods import family_of
from ..regress.judge import first_difference
from ..regress.samples import Sample, sample_from
from .cases import loaded, mirrored

if TYPE_CHECKING:
    from ...models.snapshot import Snapshot
    from ...runtime.deadline import Deadline
    from ...solver.options import SolveOptions
    from ..external import ExternalScheduler
    from .cases import Case

    Contender = str | ExternalScheduler

_RANDOM_RUNS: Final = 5
_SEARCH_SECONDS: Final = 3.0
"""A smaller case gets this time or work to find a better plan, which needs no proof."""


class OutOfTime(Exception):
    """The time limit of shrinking has passed."""


class Loss(NamedTuple):
    """How a scheduler loses on a case: in a `tier`, or by failing with an `error`."""

    snapshot: Snapshot
    reference: Sample
    scheduler: Sample | None = None
    tier: str = ""
    error: str = ""
    kind: str = ""
    """What all cases of one regression have in common: the family of the tier, or the type of failure."""


@dataclass(frozen=True)
class Contest:
    """A scheduler and its reference. With `failures`, the loss is an invalid placement or a crash."""

    original: Snapshot
    scheduler: Contender
    reference: Contender
    options: SolveOptions
    deadline: Deadline
    failures: bool = False

    def loss_on(self, case: Case, kind: str | None = None) -> Loss | None:
        """Return the scheduler's loss, or None. The first case has no `kind` yet, and gets the full search.

        Raises
        ------
        OutOfTime
        """
        try:
            loss = self._loss_on(case, kind)
        except KubestowError:  # the case is invalid, or a contender cannot handle it
            loss = None
        if self.deadline.expired and (loss is None or loss.error):
            raise OutOfTime
        return loss

    def _loss_on(self, case: Case, kind: str | None) -> Loss | None:
        snapshot = loaded(case, self.original)
        references = [self._sample(self.reference, snapshot, is_first=kind is None)]
        if self.failures:
            return self._failure(snapshot, references[0], kind)
        if kind == "scheduled" and references[0].plan and not references[0].plan.nodes:
            return None
        has_chance = any(map(is_random, (self.scheduler, self.reference)))
        if has_chance and self.reference == "greedy":
            references.append(self._sample("greedy", loaded(mirrored(case), self.original)))
        samples: list[Sample] = []
        for _ in range(_RANDOM_RUNS if has_chance else 1):
            if samples and is_random(self.reference):
                references.append(self._sample(self.reference, snapshot))
            if not samples or is_random(self.scheduler):
                samples.append(self._sample(self.scheduler, snapshot))
            tiers = {self._lost_tier(sample, reference) for sample in samples for reference in references}
            if "" in tiers or (kind is not None and set(map(family_of, tiers)) != {kind}):
                return None
        tier = self._lost_tier(samples[0], references[0])
        return Loss(snapshot, references[0], samples[0], tier, kind=family_of(tier))

    def _lost_tier(self, sample: Sample, reference: Sample) -> str:
        """Return the first tier that differs if the scheduler is worse in it, or an empty string."""
        difference = first_difference(reference.tiers, sample.tiers)
        if difference and (difference.name in SUITE_TIERS or not difference.is_worse):
            difference = first_significant(sample.tiers, reference.runs, sample.runs)
        if difference is None or not difference.is_worse:
            return ""
        is_optimised = self.reference != "optimal" or difference.name not in SUITE_TIERS
        return difference.name if is_optimised else ""

    def _failure(self, snapshot: Snapshot, reference: Sample, kind: str | None) -> Loss | None:
        for _ in range(_RANDOM_RUNS if kind is None and is_random(self.scheduler) else 1):
            try:
                self._sample(self.scheduler, snapshot)
            except Skipped:
                return None
            except KubestowError as error:
                # An exit code and an exception's name identify a crash.
                crash = re.search(r"exited with code -?\d+(: \w+)?|timed out", str(error))
                new_kind = (
                    crash[0] if crash and not isinstance(error, ReplayFailure) else type(error).__name__
                )
                is_same = kind in (None, new_kind)
                return Loss(snapshot, reference, error=str(error), kind=new_kind) if is_same else None
        return None

    def _sample(self, contender: Contender, snapshot: Snapshot, *, is_first: bool = False) -> Sample:
        remaining = self.deadline.remaining
        if remaining <= 0:
            raise OutOfTime
        if not isinstance(contender, str):
            contender = replace(contender, timeout=min(contender.timeout, remaining))
            options = replace(self.options, time_limit=min(self.options.time_limit, remaining))
            return sample_from(scored_run(contender, snapshot, options).solved)
        if contender == "greedy":
            return sample_from(solve_greedy_round(snapshot, self.options.prefer))
        limit, work = min(remaining / 3, remaining if is_first else _SEARCH_SECONDS), self.options.work_limit
        options = replace(
            self.options,
            time_limit=min(self.options.time_limit, limit),
            work_limit=work and min(work, limit),
            workers=self.options.workers if is_first else 1,
            engine="local",
            dask=None,
            certifier=None,
        )
        solved = solve_round(snapshot, options)
        if solved.plan.stats.interrupted:
            raise KeyboardInterrupt
        return sample_from(solved)


def is_random(contender: Contender) -> bool:
    """Whether a contender is repeated, because it decides at random."""
    return not isinstance(contender, str) and contender.runs_per_round() > 1
