"""Compare a scheduler's tier values with the best-known ones.

A bound assumes the values of the earlier tiers. Bounds therefore apply to both vectors down to the first
differing tier, and are not compared below it (docs/regress.md, "What is compared").
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal, NamedTuple

from ...models.inputs.suite import violates_bound
from ...models.results.regress import JudgedRound, JudgedTier, Verdict
from ...planners.comparison.compare import is_worse

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...models.inputs.suite import KnownTier
    from ...models.plan import Sense, Tier


def judged(
    scheduler: Literal["greedy", "optimal", "given"],
    known: Sequence[KnownTier],
    now: Sequence[Tier],
    version: str,
    limits: Sequence[Limit] = (),
) -> JudgedRound:
    """Judge a vector that `version` found.

    Parameters
    ----------
    limits : sequence of Limit
        Bounds on every plan of the round, including greedy's; see `limits_of`.
    """
    changed = first_difference(known, now)
    shared = comparable(now, changed.name if changed else None)
    wrong = (*_contradictions(known, shared, version), *_beyond(limits, scheduler, known, now, version))
    before = {tier.name: tier for tier in known}
    verdict: Verdict = "equal"
    if wrong:
        verdict = "contradiction"
    elif changed and changed.is_worse:
        verdict = "worse"
    elif before.keys() != {tier.name for tier in now}:
        verdict = "incomplete"
    elif changed:
        verdict = "better"
    elif any(is_tighter(tier.sense, tier.bound, before[tier.name].bound) for tier in now):
        verdict = "tighter"
    return JudgedRound(
        scheduler=scheduler,
        verdict=verdict,
        first_difference=changed.name if changed else None,
        contradictions=wrong,
        tiers=tuple(_tiers(known, now)),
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


def first_difference(known: Sequence[KnownTier], now: Sequence[Tier]) -> Difference | None:
    """Return the first tier whose value differs from the recorded one, in the new order.

    A tier that only one vector has always differs. Vanished tiers come last.
    """
    before = {tier.name: tier for tier in known}
    for tier in now:
        then = before.pop(tier.name, None)
        if then is None:
            return Difference(tier.name, is_worse=False)
        if then.value != tier.value:
            return Difference(tier.name, is_worse=is_worse(tier, then.value))
    return next((Difference(name, is_worse=False) for name in before), None)


class Limit(NamedTuple):
    """A bound on all plans with given values of the earlier tiers, and one such plan.

    Attributes
    ----------
    values : dict
        The value of each tier down to this one, by name; the last one is that of the tier itself.
    sense : str
    bound : int
    words : str
        A clause that names the bound and its source.
    """

    values: dict[str, int]
    sense: Sense
    bound: int
    words: str


def limits_of(known: Sequence[KnownTier], now: Sequence[Tier], version: str) -> list[Limit]:
    """Return the optimal scheduler's recorded and new bounds."""
    stored = [(tier, f"the bound {tier.bound} that {tier.bound_by} proved") for tier in known]
    found = [(tier, f"the bound {tier.bound} that {version} proves") for tier in now]
    limits: list[Limit] = []
    for vector in (stored, found):
        values: dict[str, int] = {}
        for tier, words in vector:
            values = {**values, tier.name: tier.value}
            if tier.bound is not None:
                limits.append(Limit(values, tier.sense, tier.bound, words))
    return limits


def comparable(now: Sequence[Tier], differs: str | None) -> list[Tier]:
    """Return the tiers down to the first difference, whose bounds apply to both vectors."""
    found = []
    for tier in now:
        found.append(tier)
        if tier.name == differs:
            break
    return found


def is_tighter(sense: Sense, bound: int | None, other: int | None) -> bool:
    """Whether a bound is tighter than another; any bound is tighter than none."""
    if bound is None or other is None:
        return bound is not None
    return violates_bound(sense, other, bound)


def _contradictions(known: Sequence[KnownTier], shared: Sequence[Tier], version: str) -> Iterator[str]:
    before = {tier.name: tier for tier in known}
    for now in shared:
        then = before.get(now.name)
        if then is None:
            continue
        if then.bound is not None and violates_bound(now.sense, now.value, then.bound):
            yield (
                f"{now.name} is {now.value} by {version}, "
                f"beyond the bound {then.bound} that {then.bound_by} proved"
            )
        if now.bound is not None and violates_bound(now.sense, then.value, now.bound):
            yield (
                f"{now.name} was {then.value} by {then.by}, "
                f"beyond the bound {now.bound} that {version} proves"
            )


def _beyond(
    limits: Sequence[Limit], scheduler: str, known: Sequence[KnownTier], now: Sequence[Tier], version: str
) -> Iterator[str]:
    """Describe each recorded or new value that beats a bound."""
    reported = set()
    vectors = (
        ({tier.name: tier.value for tier in now}, f"is %d by {version}"),
        ({tier.name: tier.value for tier in known}, "was %d"),
    )
    for values, words in vectors:
        for limit in limits:
            *above, name = limit.values
            value = values.get(name)
            same_prefix = all(values.get(tier) == limit.values[tier] for tier in above)
            if value is not None and same_prefix and violates_bound(limit.sense, value, limit.bound):
                if (name, value, limit.bound) in reported:
                    continue
                reported.add((name, value, limit.bound))
                yield f"{scheduler}'s {name} {words % value}, beyond {limit.words} of any plan"


def _bound(tier: KnownTier | None) -> int | None:
    return None if tier is None else tier.bound


def _tiers(known: Sequence[KnownTier], now: Sequence[Tier]) -> Iterator[JudgedTier]:
    """Yield the new tiers in order, then the vanished ones."""
    before = {tier.name: tier for tier in known}
    for tier in now:
        then = before.pop(tier.name, None)
        yield JudgedTier(
            name=tier.name,
            sense=tier.sense,
            known=None if then is None else then.value,
            known_bound=_bound(then),
            value=tier.value,
            bound=tier.bound,
        )
    for then in before.values():
        yield JudgedTier(
            name=then.name,
            sense=then.sense,
            known=then.value,
            known_bound=then.bound,
            value=None,
            bound=None,
        )
