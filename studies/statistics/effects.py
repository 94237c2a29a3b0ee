"""The effect of a swept argument on what a scheduler loses against the optimum.

A scheduler's *loss* in a tier is how much worse its value is than that of `optimal` on the same instance and
variant. It can be negative in a later tier: a plan that places more pods may evict more. The *effect* is the
loss on an instance minus the loss on its control (`studies.controls`), so all that both share cancels out.

An instance is left out, and counted, if one of those four runs has failed.
"""

from __future__ import annotations

from statistics import fmean
from typing import TYPE_CHECKING, Final, NamedTuple

from ...models.results.study_report import Effect
from ...models.tiers import LEVEL_KINDS, base_name
from ..controls import controls_of
from ..results import best_runs

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..results import Result
    from .intervals import Intervals

_TOTALS: Final = ("scheduled", "evicted", "violations")


class _Runs(NamedTuple):
    """A scheduler's run on an instance, and the optimum's."""

    scored: Result
    optimal: Result

    def loss(self, tier: str) -> float:
        sense = self.optimal.senses.get(tier) or self.scored.senses.get(tier)
        excess = self.scored.values.get(tier, 0) - self.optimal.values.get(tier, 0)
        return -excess if sense == "max" else excess


class _Pair(NamedTuple):
    """The runs on an instance, and those on its control; None if it is the control."""

    treated: _Runs
    control: _Runs | None

    @property
    def runs(self) -> tuple[Result, ...]:
        return *self.treated, *(self.control or ())

    @property
    def is_proven(self) -> bool:
        return all(each.optimal.proven or each.optimal.is_simulated for each in self if each)

    def effect(self, tier: str) -> float:
        return self.treated.loss(tier) - (self.control.loss(tier) if self.control else 0)


def effects(
    results: Sequence[Result], control: Mapping[str, object], tiers: Sequence[str], intervals: Intervals
) -> tuple[Effect, ...]:
    """Return the effects in `tiers`, or in the main totals, by variant, scheduler and family."""
    if not control:
        return ()
    controls = controls_of({each.first_row.instance: each.first_row.family for each in results}, control)
    cases = {
        (variant, scheduler, instance): _Runs(run, runs["optimal"])
        for (variant, instance), runs in best_runs(results).items()
        for scheduler, run in runs.items()
        if "optimal" in runs and scheduler != "optimal" and instance in controls
    }
    arms: dict[tuple[str, str], dict[str, list[_Pair]]] = {}
    for (variant, scheduler, instance), treated in cases.items():
        if control_runs := cases.get((variant, scheduler, controls[instance])):
            pair = _Pair(treated, None if control_runs is treated else control_runs)
            arms.setdefault((variant, scheduler), {}).setdefault(treated.scored.family, []).append(pair)
    return tuple(
        _effect(pairs, tier, intervals)
        for families in arms.values()
        for pairs in families.values()
        for tier in tiers or _TOTALS
    )


def _effect(pairs: Sequence[_Pair], tier: str, intervals: Intervals) -> Effect:
    valid = [pair for pair in pairs if all(run.valid for run in pair.runs)]
    sizes = [pair.effect(tier) for pair in valid]
    # A tier that is 0 in every run, such as the violations without PDBs, gets no interval.
    applies = any(run.values.get(tier) for pair in valid for run in pair.runs)
    is_count = base_name(tier) in LEVEL_KINDS and base_name(tier) != "weight"
    low, high = intervals.of_mean(sizes, are_counts=is_count) if applies else (None, None)
    run = pairs[0].treated.scored
    return Effect(
        variant=run.first_row.variant,
        family=run.family,
        axes=dict(run.axes),
        scheduler=run.first_row.scheduler,
        tier=tier,
        is_control=pairs[0].control is None,
        n=len(valid),
        failed=len(pairs) - len(valid),
        unproven=sum(not pair.is_proven for pair in valid),
        loss=fmean(pair.treated.loss(tier) for pair in valid) if valid else None,
        mean=fmean(sizes) if valid else None,
        low=low,
        high=high,
    )
