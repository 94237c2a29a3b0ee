"""The loop shared by purchase searches: propose with a master problem, evaluate, add a no-good cut."""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ....solver.backends.lexicographic import LexicographicResult
    from ....solver.deadline import Deadline
    from ....solver.plans.objective import TierValue
    from .trial import Counts


class Proposer(Protocol):
    """A model whose optimum bounds every purchase that is not excluded."""

    excluded: list[Counts]
    """Purchases whose optimum is known, and which the model no longer admits."""

    def search(self, until: Deadline) -> tuple[LexicographicResult, Counts | None]:
        """Find the best purchase that is not excluded, with bounds of the tiers."""
        ...


class Bounded(Protocol):
    """The best result so far, with the bounds of its tiers by name."""

    bounds: dict[str, int]
    interrupted: bool


def exhaust(
    master: Proposer,
    found: Bounded,
    best: Callable[[], Sequence[TierValue]],
    purchase: Callable[[], Counts],
    offer: Callable[[Counts], bool],
    sharpened: Callable[[dict[str, int]], dict[str, int]],
    until: Deadline,
) -> None:
    """Evaluate a model's proposals until its optimum is no better than the incumbent.

    Parameters
    ----------
    best, purchase : callable
        Return the incumbent's objective values and its purchase.
    offer : callable
        Evaluates a purchase; returns whether its objective value is proven.
    sharpened : callable
        Extends the model's bounds, which omit the excluded purchases, to all purchases.
    """
    while not until.expired and not found.interrupted:
        result, counts = master.search(until)
        found.interrupted |= result.interrupted
        if result.infeasible:
            # The incumbent is feasible. Unless it was excluded, the model is too tight to prove anything.
            if purchase() in master.excluded:
                found.bounds = values(best())
            return
        found.bounds = sharpened(result.bounds)
        if counts is None or found.bounds == values(best()):
            return
        known = offer(counts)
        found.bounds = sharpened(result.bounds)
        if found.bounds == values(best()) or not (result.optimal and known):
            return
        master.excluded.append(counts)


def values(best: Sequence[TierValue]) -> dict[str, int]:
    """Return a result's objective value, by tier."""
    return {tier.name: tier.value for tier in best}


def combined(best: Sequence[TierValue], bounds: dict[str, int]) -> dict[str, int]:
    """Extend bounds to all plans, given that the excluded ones are proven no better than the best."""
    found: dict[str, int] = {}
    for tier in best:
        if tier.name not in bounds:
            break
        better = max if tier.sense == "max" else min
        found[tier.name] = better(bounds[tier.name], tier.value)
        if found[tier.name] != tier.value:
            break
        if bounds[tier.name] != tier.value:  # none of the others comes near the best in this tier
            return values(best)
    return found
