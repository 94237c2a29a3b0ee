"""Compare a scheduler's tier values with the best-known ones, and give a verdict.

A *vector* is the list of a plan's tier values, most important first. A tier's bound assumes the values of the
earlier tiers. Bounds therefore apply to both vectors down to the first differing tier, and are not compared
below it (docs/regress.md, "What is compared").
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ...models.inputs.suite import violates_bound
from ...models.results.regress import JudgedRound, JudgedTier, Verdict

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ...models.inputs.suite import KnownTier
    from ...models.plan import Sense


def judge_vector(
    scheduler: str,
    recorded: Sequence[KnownTier],
    current: Sequence[KnownTier],
    version: str,
    optimal_bounds: Sequence[ConditionalBound] = (),
    compare: Callable[..., Difference | None] | None = None,
) -> JudgedRound:
    """Compare the `current` tiers, which kubestow `version` found, with the `recorded` ones.

    Parameters
    ----------
    optimal_bounds : sequence of ConditionalBound
        The optimal scheduler's bounds, which hold for other schedulers' plans too. The bounds in `recorded`
        and `current`, the scheduler's own, are always checked.
    compare : callable, optional
        Replaces `first_difference`, for vectors that stand for several runs.
    """
    difference = (compare or first_difference)(recorded, current)
    comparable_tiers = tiers_down_to(current, difference.name if difference else None)
    contradictions = (
        *_own_bound_violations(recorded, comparable_tiers, version),
        *_optimal_bound_violations(optimal_bounds, scheduler, recorded, current, version),
    )
    recorded_by_name = {tier.name: tier for tier in recorded}
    verdict: Verdict = "equal"
    if contradictions:
        verdict = "contradiction"
    elif difference and difference.is_worse:
        verdict = "worse"
    elif recorded_by_name.keys() != {tier.name for tier in current}:
        verdict = "incomplete"
    elif difference:
        verdict = "better"
    elif any(is_tighter(tier.sense, tier.bound, recorded_by_name[tier.name].bound) for tier in current):
        verdict = "tighter"
    return JudgedRound(
        scheduler=scheduler,
        verdict=verdict,
        first_difference=difference.name if difference else None,
        contradictions=contradictions,
        tiers=tuple(_judged_tiers(recorded, current)),
    )


class Difference(NamedTuple):
    """The first tier in which two vectors differ.

    Attributes
    ----------
    name : str
    is_worse : bool
        Whether the new value is worse; false if only one vector has the tier.
    """

    name: str
    is_worse: bool


def first_difference(recorded: Sequence[KnownTier], current: Sequence[KnownTier]) -> Difference | None:
    """Return the first tier whose value differs from the recorded one, in the new order.

    A tier that only one vector has always differs. Vanished tiers come last.
    """
    recorded_by_name = {tier.name: tier for tier in recorded}
    for tier in current:
        previous = recorded_by_name.pop(tier.name, None)
        if previous is None:
            return Difference(tier.name, is_worse=False)
        if previous.value != tier.value:
            return Difference(tier.name, is_worse=violates_bound(tier.sense, previous.value, tier.value))
    return next((Difference(name, is_worse=False) for name in recorded_by_name), None)


class ConditionalBound(NamedTuple):
    """A bound on one tier, valid for all plans that have given values in the earlier tiers.

    Attributes
    ----------
    tier : str
    earlier_values : dict
        The values of the earlier tiers, by name.
    sense : str
    bound : int
    description : str
        A clause that names the bound and its source.
    """

    tier: str
    earlier_values: dict[str, float]
    sense: Sense
    bound: int
    description: str


def recorded_and_new_bounds(
    recorded: Sequence[KnownTier], current: Sequence[KnownTier], version: str
) -> list[ConditionalBound]:
    """Return the optimal scheduler's recorded and new bounds."""
    stored = [(tier, f"the bound {tier.bound} that {tier.bound_by} proved") for tier in recorded]
    new = [(tier, f"the bound {tier.bound} that {version} proves") for tier in current]
    optimal_bounds: list[ConditionalBound] = []
    for described_tiers in (stored, new):
        earlier_values: dict[str, float] = {}
        for tier, description in described_tiers:
            if tier.bound is not None:
                optimal_bounds.append(
                    ConditionalBound(tier.name, dict(earlier_values), tier.sense, tier.bound, description)
                )
            earlier_values[tier.name] = tier.value
    return optimal_bounds


def tiers_down_to(current: Sequence[KnownTier], differing_tier: str | None) -> list[KnownTier]:
    """Return the tiers down to the first difference, whose bounds apply to both vectors."""
    tiers = []
    for tier in current:
        tiers.append(tier)
        if tier.name == differing_tier:
            break
    return tiers


def is_tighter(sense: Sense, bound: int | None, other: int | None) -> bool:
    """Whether a bound is tighter than another; any bound is tighter than none."""
    if bound is None or other is None:
        return bound is not None
    return violates_bound(sense, other, bound)  # a tighter bound rules out the value of the other


def _own_bound_violations(
    recorded: Sequence[KnownTier], comparable_tiers: Sequence[KnownTier], version: str
) -> Iterator[str]:
    """Describe each new value beyond its recorded bound, and each recorded value beyond its new bound."""
    recorded_by_name = {tier.name: tier for tier in recorded}
    for current in comparable_tiers:
        previous = recorded_by_name.get(current.name)
        if previous is None:
            continue
        if previous.bound is not None and violates_bound(current.sense, current.value, previous.bound):
            yield (
                f"{current.name} is {current.value} by {version}, "
                f"beyond the bound {previous.bound} that {previous.bound_by} proved"
            )
        if current.bound is not None and violates_bound(current.sense, previous.value, current.bound):
            yield (
                f"{current.name} was {previous.value} by {previous.by}, "
                f"beyond the bound {current.bound} that {version} proves"
            )


def _optimal_bound_violations(
    optimal_bounds: Sequence[ConditionalBound],
    scheduler: str,
    recorded: Sequence[KnownTier],
    current: Sequence[KnownTier],
    version: str,
) -> Iterator[str]:
    """Describe each recorded or new value that beats a bound of the optimal scheduler."""
    reported = set()
    vectors = [({tier.name: tier.value for tier in current}, f"is %d by {version}")]
    # A record does not say whether another scheduler's result was admissible, so it refutes no bound.
    if scheduler == "greedy":
        vectors.append(({tier.name: tier.value for tier in recorded}, "was %d"))
    for values, phrase in vectors:
        for conditional in optimal_bounds:
            name, bound = conditional.tier, conditional.bound
            value = values.get(name)
            applies = conditional.earlier_values.items() <= values.items()
            if value is None or not applies or not violates_bound(conditional.sense, value, bound):
                continue
            if (name, value, bound) not in reported:
                reported.add((name, value, bound))
                yield f"{scheduler}'s {name} {phrase % value}, beyond {conditional.description} of any plan"


def _bound(tier: KnownTier | None) -> int | None:
    return None if tier is None else tier.bound


def _judged_tiers(recorded: Sequence[KnownTier], current: Sequence[KnownTier]) -> Iterator[JudgedTier]:
    """Yield the new tiers in order, then the vanished ones."""
    recorded_by_name = {tier.name: tier for tier in recorded}
    for tier in current:
        previous = recorded_by_name.pop(tier.name, None)
        yield JudgedTier(
            name=tier.name,
            sense=tier.sense,
            known=None if previous is None else previous.value,
            known_bound=_bound(previous),
            value=tier.value,
            bound=tier.bound,
        )
    for previous in recorded_by_name.values():
        yield JudgedTier(
            name=previous.name,
            sense=previous.sense,
            known=previous.value,
            known_bound=previous.bound,
            value=None,
            bound=None,
        )
