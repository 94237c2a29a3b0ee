"""Merge a new result into the best-known values of a regression suite.

A *vector* is the list of a plan's tier values. Each stored value and bound names the version that found it.
A tier's bound assumes the values of the earlier tiers, so two vectors' bounds are *comparable* only down to
the first tier in which the vectors differ.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.inputs.suite import KnownTier
from .judge import first_difference, is_tighter, tiers_down_to

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...models.plan import Tier


def first_known(current: Sequence[Tier], version: str) -> tuple[KnownTier, ...]:
    """Return the best-known record of a result that has no earlier record."""
    return tuple(
        KnownTier(
            name=tier.name,
            sense=tier.sense,
            value=tier.value,
            by=version,
            bound=tier.bound,
            bound_by="" if tier.bound is None else version,
        )
        for tier in current
    )


def best_of(
    recorded: Sequence[KnownTier], current: Sequence[Tier], version: str, *, accept_worse: bool
) -> tuple[KnownTier, ...]:
    """Return the better vector, with the tighter of each pair of comparable bounds.

    The vectors must not contradict each other. Unchanged entries keep their version, so the file changes only
    for improvements.

    Parameters
    ----------
    accept_worse : bool
        Record the new values even if they are worse.
    """
    difference = first_difference(recorded, current)
    differing_tier = difference.name if difference else None
    comparable_tiers = {tier.name: tier for tier in tiers_down_to(current, differing_tier)}
    recorded_by_name = {tier.name: tier for tier in recorded}
    keep_recorded = difference is not None and difference.is_worse and not accept_worse
    merged = []
    for tier in recorded if keep_recorded else first_known(current, version):
        new = comparable_tiers.get(tier.name)  # None below the first difference
        previous = recorded_by_name.get(tier.name)
        value_source = tier
        bound_source = tier
        if new is not None and previous is not None:
            value_source = previous if previous.value == tier.value else tier
            has_tighter_bound = is_tighter(tier.sense, new.bound, previous.bound)
            bound_source = first_known([new], version)[0] if has_tighter_bound else previous
        merged.append(
            KnownTier(
                name=tier.name,
                sense=tier.sense,
                value=tier.value,
                by=value_source.by,
                bound=bound_source.bound,
                bound_by=bound_source.bound_by,
            )
        )
    return tuple(merged)
