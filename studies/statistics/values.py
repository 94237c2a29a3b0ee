"""Each arm's mean in each tier, and its paired differences from other arms.

An *arm* is a scheduler under a variant. By default it is compared with greedy, or else the first scheduler,
under the same variant, and with the same scheduler under the first variant.

Unlike the gaps, these ignore the order of the tiers: an arm that places fewer pods may well look better in a
later tier. A failed or invalid run counts as placing no pod, and loses to a valid run in every tier. It has
no value in the other tiers, so their means leave it out, and `TierValue.failed` says so. A count or a sum
that a run lacks, such as the violations at a priority without pods, is 0, so that the means add up.

Intervals are over instances (`intervals`), and p is that of the sign test (`contests`).
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from math import inf
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

from ...models.errors import KubestowError
from ...models.results.study_report import Difference, TierValue
from ...models.tiers import BELOW_LEVELS, LEVEL_KINDS, base_name, importance, level_tier
from ..measures import ADDITIVE, WAIT_BOUND, is_built_in_measure, is_share
from ..results import best_runs, is_tie
from .contests import sign_test

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ...models.plan import Sense
    from ..results import Result
    from .intervals import Intervals


class Arm(NamedTuple):
    """A scheduler under a variant."""

    scheduler: str
    variant: str


@dataclass(frozen=True)
class Baseline:
    """The arm to compare with. If `is_fixed`, all others are; otherwise each differs in one respect."""

    arm: Arm
    is_fixed: bool = False

    def of(self, arm: Arm) -> list[Arm]:
        """Return the arms that an arm is compared with."""
        scheduler, variant = self.arm
        others = [self.arm] if self.is_fixed else [Arm(scheduler, arm.variant), Arm(arm.scheduler, variant)]
        return [other for other in others if other != arm]


def baseline_of(results: Sequence[Result], name: str | None = None) -> Baseline:
    """Return the baseline for the name of a scheduler, of a variant, or of both as `SCHEDULER/VARIANT`."""
    arms = list(dict.fromkeys(Arm(each.first_row.scheduler, each.first_row.variant) for each in results))
    default = next((arm for arm in arms if arm.scheduler == "greedy"), arms[0] if arms else Arm("", ""))
    choices = {f"{arm.scheduler}/{arm.variant}": Baseline(arm, is_fixed=True) for arm in arms}
    choices |= {arm.variant: Baseline(default._replace(variant=arm.variant)) for arm in arms}
    choices |= {arm.scheduler: Baseline(default._replace(scheduler=arm.scheduler)) for arm in arms}
    if name is not None and name not in choices:
        raise KubestowError(
            f"baseline {name} is in no run; choose from {', '.join(sorted(choices)) or 'none'}"
        )
    return Baseline(default) if name is None else choices[name]


def values(
    results: Sequence[Result],
    intervals: Intervals,
    baseline: Baseline,
    weights: Mapping[str, str],
    selects: Callable[[str], bool],
) -> tuple[tuple[TierValue, ...], tuple[Difference, ...]]:
    """Summarise each family, selected tier and arm. `weights` has each variant's `weightBy`."""
    families: dict[str, dict[Arm, dict[str, Result]]] = {}
    for (variant, instance), runs in best_runs(results).items():
        for scheduler, run in runs.items():
            families.setdefault(run.family, {}).setdefault(Arm(scheduler, variant), {})[instance] = run
    means: list[TierValue] = []
    differences: list[Difference] = []
    for arms in families.values():
        for name, sense in _tiers(arms):
            if selects(name):
                tier = _Tier(name, sense, arms, intervals)
                means += map(tier.mean, tier.runs)
                differences += (
                    tier.difference(arm, other)
                    for arm in tier.runs
                    for other in baseline.of(arm)
                    if other in tier.runs
                    and (tier.kind != "weight" or weights.get(arm.variant) == weights.get(other.variant))
                )
    return tuple(means), tuple(differences)


def _tiers(arms: Mapping[Arm, Mapping[str, Result]]) -> Iterator[tuple[str, Sense]]:
    """Yield the tiers that any run has, those of single priorities first."""
    senses = {
        name: sense for runs in arms.values() for run in runs.values() for name, sense in run.senses.items()
    }
    return ((name, senses[name]) for name in sorted(senses, key=importance))


class _Tier:
    """One tier in one family. `runs` has each arm's runs, by instance, to which the tier applies."""

    def __init__(
        self, name: str, sense: Sense, arms: Mapping[Arm, Mapping[str, Result]], intervals: Intervals
    ) -> None:
        self._name = name
        self._sense = sense
        self._intervals = intervals
        self.kind = base_name(name)
        self._is_additive = self.kind in (*LEVEL_KINDS, *ADDITIVE)
        self._is_count = self.kind in LEVEL_KINDS and self.kind != "weight"
        self._differences: dict[tuple[Arm, Arm], Difference] = {}
        cases: dict[tuple[str, str], list[Result]] = {}
        for arm, runs in arms.items():
            for instance, run in runs.items():
                cases.setdefault((arm.variant, instance), []).append(run)
        having = {case for case, runs in cases.items() if any(self._applies_to(run) for run in runs)}
        variants = {variant for variant, _ in having}
        having |= {
            case for case, runs in cases.items() if case[0] in variants and all(run.failed for run in runs)
        }
        selected = {
            arm: {instance: run for instance, run in runs.items() if (arm.variant, instance) in having}
            for arm, runs in arms.items()
        }
        self.runs = {arm: runs for arm, runs in selected.items() if runs}

    def _applies_to(self, run: Result) -> bool:
        if self.kind == "weight":  # variants without weights have none
            return "weight" in run.values
        return self._name in run.values or (self._is_additive and not run.failed)

    def _value(self, run: Result) -> float | None:
        if run.valid:
            return run.values.get(self._name, 0 if self._is_additive else None)
        return 0 if self.kind in ("weight", "scheduled") else None

    def _bound(self, run: Result) -> float | None:
        """Return the search's bound. A total has one only if it has one term, as each depends on the last."""
        if run.is_simulated and self._name == "waitMeanSeconds":
            return run.values.get(WAIT_BOUND)
        rows = [row for row in run.tiers if self._name in (row.tier, base_name(row.tier or ""))]
        if not rows and self._is_additive and any(row.bound is not None for row in run.tiers):
            return 0
        return rows[0].bound if len(rows) == 1 else None

    def _interval(self, numbers: Sequence[float], *limits: float) -> tuple[float | None, float | None]:
        return self._intervals.of_mean(numbers, *limits, are_counts=self._is_count)

    def mean(self, arm: Arm) -> TierValue:
        """Summarise an arm."""
        runs = list(self.runs[arm].values())
        numbers = [value for run in runs if (value := self._value(run)) is not None]
        bounds = [bound for run in runs if (bound := self._bound(run)) is not None]
        is_built_in = self._name in BELOW_LEVELS or level_tier(self._name)
        is_non_negative = (is_built_in or is_built_in_measure(self._name)) and min(numbers, default=0) >= 0
        is_at_most_one = is_share(self._name) and max(numbers, default=0) <= 1
        is_slowdown = is_non_negative and self.kind.startswith("slowdown") and min(numbers, default=0) >= 1
        floor = 1 if is_slowdown else 0 if is_non_negative else -inf
        low, high = self._interval(numbers, floor, 1 if is_at_most_one else inf)
        greedy = Arm("greedy", arm.variant)
        paired = self.difference(arm, greedy) if arm != greedy and greedy in self.runs else None
        return TierValue(
            variant=arm.variant,
            family=runs[0].family,
            axes=dict(runs[0].axes),
            scheduler=arm.scheduler,
            tier=self._name,
            sense=self._sense,
            n=len(runs),
            failed=sum(not run.valid for run in runs),
            mean=fmean(numbers) if numbers else None,
            low=low,
            high=high,
            bound=fmean(bounds) if len(bounds) == len(runs) else None,
            difference=paired.mean if paired else None,
            difference_low=paired.low if paired else None,
            difference_high=paired.high if paired else None,
            wins=paired.wins if paired else 0,
            ties=paired.ties if paired else 0,
            losses=paired.losses if paired else 0,
            p=paired.p if paired else None,
        )

    def difference(self, arm: Arm, other: Arm) -> Difference:
        """Compare two arms on the instances that both have run."""
        if (arm, other) not in self._differences:
            self._differences[arm, other] = self._difference(arm, other)
        return self._differences[arm, other]

    def _difference(self, arm: Arm, other: Arm) -> Difference:
        sign = 1 if self._sense == "max" else -1
        differences = []
        outcomes: Counter[int] = Counter()
        for instance, run in self.runs[arm].items():
            if (other_run := self.runs[other].get(instance)) is None:
                continue
            value, other_value = self._value(run), self._value(other_run)
            difference = 0.0
            if value is not None and other_value is not None:
                differences.append(value - other_value)
                difference = 0.0 if is_tie(self._name, run, other_run) else differences[-1]
            advantage = sign * difference if run.valid and other_run.valid else run.valid - other_run.valid
            outcomes[(advantage > 0) - (advantage < 0)] += 1
        low, high = self._interval(differences)
        return Difference(
            variant=arm.variant,
            family=next(iter(self.runs[arm].values())).family,
            scheduler=arm.scheduler,
            tier=self._name,
            baseline_scheduler=other.scheduler,
            baseline_variant=other.variant,
            n=outcomes.total(),
            mean=fmean(differences) if differences else None,
            low=low,
            high=high,
            wins=outcomes[1],
            ties=outcomes[0],
            losses=outcomes[-1],
            p=sign_test(outcomes[1], outcomes[-1]),
        )
