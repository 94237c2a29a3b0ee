"""Lexicographic comparison of two results of one round, which have the same tiers.

A tier's bound assumes the values of the tiers above it. The bounds of two results are therefore comparable
down to the first tier in which their values differ, and no further.
"""

import math
from typing import Final, NamedTuple

MAX_LOSS: Final = 0.005
"""The share of the reference's value that the first differing tier may lose."""

_TOLERANCE: Final = 1e-7
"""Values that differ by no more than this are equal. It matters only for tiers with fractional values."""


class TierResult(NamedTuple):
    """One tier of a result. `sense` is `min` or `max`, and `bound` is None if there is none."""

    name: str
    sense: str
    value: float
    bound: float | None

    def prefers(self, first: float, second: float) -> bool:
        """Whether the first value is strictly better than the second in this tier."""
        return (first - second if self.sense == "max" else second - first) > _TOLERANCE

    def bound_excludes(self, value: float) -> bool:
        """Whether a value is better than this tier's bound allows."""
        return self.bound is not None and self.prefers(value, self.bound)

    def has_tighter_bound_than(self, other: TierResult) -> bool:
        """Whether this bound excludes more values than the other. Any bound is tighter than none."""
        if other.bound is None:
            return self.bound is not None
        return self.bound_excludes(other.bound)


type Tiers = tuple[TierResult, ...]


def comparable_tiers(first: Tiers, second: Tiers) -> list[tuple[TierResult, TierResult]]:
    """Pair the tiers, down to and including the first one whose values differ."""
    pairs = []
    for one, other in zip(first, second, strict=True):
        pairs.append((one, other))
        if abs(one.value - other.value) > _TOLERANCE:
            break
    return pairs


def is_better(first: Tiers, second: Tiers) -> bool:
    """Whether the first plan is lexicographically better than the second."""
    return any(one.prefers(one.value, other.value) for one, other in comparable_tiers(first, second))


def relative_loss(result: Tiers, reference: Tiers) -> float:
    """Return the share of the reference's value that is lost in the first differing tier; 0 if none is."""
    if not is_better(reference, result):
        return 0.0
    tier, reference_tier = comparable_tiers(result, reference)[-1]
    return (
        abs((tier.value - reference_tier.value) / reference_tier.value) if reference_tier.value else math.inf
    )


def excluding_tier(result: Tiers, other_result: Tiers) -> tuple[TierResult, TierResult] | None:
    """Return the tier whose bound excludes another result's plan, with that plan's tier; or None."""
    pairs = comparable_tiers(result, other_result)
    return next(((one, other) for one, other in pairs if one.bound_excludes(other.value)), None)


def merge_best(first: Tiers, second: Tiers) -> Tiers:
    """Return the better plan, with the tightest bounds that hold for it."""
    better, worse = (second, first) if is_better(second, first) else (first, second)
    tightened = [
        one._replace(bound=other.bound) if other.has_tighter_bound_than(one) else one
        for one, other in comparable_tiers(better, worse)
    ]
    return (*tightened, *better[len(tightened) :])


def describe_difference(result: Tiers, reference: Tiers) -> tuple[str, str]:
    """Return a verdict and the first difference: in a value, or else in a bound."""
    pairs = comparable_tiers(result, reference)
    if is_better(result, reference) or is_better(reference, result):
        tier, reference_tier = pairs[-1]
        loss = relative_loss(result, reference)
        if loss > MAX_LOSS:
            verdict = "WORSE"
        elif loss > 0:
            verdict = "tolerated"
        else:
            verdict = "better"
        bounds = f"bound {_number(reference_tier.bound)} -> {_number(tier.bound)}"
        values = f"{_number(reference_tier.value)} -> {_number(tier.value)}"
        return verdict, f"{tier.name} {values} ({bounds})"
    for tier, reference_tier in pairs:
        if tier.has_tighter_bound_than(reference_tier) or reference_tier.has_tighter_bound_than(tier):
            verdict = "tighter" if tier.has_tighter_bound_than(reference_tier) else "looser"
            bounds = f"bound {_number(reference_tier.bound)} -> {_number(tier.bound)}"
            return verdict, f"{tier.name} {_number(tier.value)} ({bounds})"
    return "same", describe_gap(result)


def describe_gap(result: Tiers) -> str:
    """Name the first tier that is not proven, with its value and bound."""
    for tier in result:
        if tier.bound is None or tier.prefers(tier.bound, tier.value):
            return f"{tier.name} {_number(tier.value)} (bound {_number(tier.bound)})"
    return "proven optimal"


def _number(value: float | None) -> str:
    return "none" if value is None else f"{value:.10g}"
