"""A bound on one tier, with its source and the assumptions under which it holds."""

from __future__ import annotations

from enum import StrEnum
from operator import le
from typing import TYPE_CHECKING

from ..models.lazy_dataclass import dataclass
from ..models.plan import Tier
from .measures.custom_tiers import reported_bound

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..models.certificate import Certificate
    from ..models.plan import Proof
    from .objective import ObjectiveVector


class Source(StrEnum):
    """The method that produced a bound."""

    COUNTING = "counting"
    FEASIBLE_NODES = "the count of pods with a feasible node"
    NODE_RELAXATION = "the node relaxation"
    INTEGER_FORM = "the integer program"
    CP_SAT = "CP-SAT"
    LP_RELAXATION = "the LP relaxation"
    GROUP_DOMAINS = "group domains"
    COMPONENTS = "the sum over components"
    UNMATCHED_OUTCOME = "an outcome of greedy that no plan matches"
    AGGREGATE_RELAXATION = "the aggregate relaxation"
    PURCHASE_MASTER = "the model of purchases"
    SKEW_COUNTING = "the count of skew"
    REPLICA_COUNTING = "the count of doubled replicas"

    @property
    def family(self) -> frozenset[Source]:
        """The sources that use the same rows, this one included. An error in one may be in all."""
        for family in ({Source.NODE_RELAXATION, Source.INTEGER_FORM}, {Source.CP_SAT, Source.LP_RELAXATION}):
            if self in family:
                return frozenset(family)
        return frozenset({self})


@dataclass(frozen=True)
class Bound:
    """No admissible plan that this bound `covers` is better than `value` in `tier`.

    Attributes
    ----------
    given : tuple of int
        The assumed costs of the first tiers; empty if the bound holds for every plan. A tier's *cost* is its
        value, negated if the tier is maximised.
    certificate : Certificate or None
        Verified for exactly the `given` costs, which then include all tiers above.
    is_unchecked : bool
        Whether a check that could have withdrawn it did not finish.
    """

    tier: str
    value: int
    source: Source
    given: tuple[int, ...] = ()
    certificate: Certificate | None = None
    is_unchecked: bool = False

    def covers(self, costs: Sequence[int]) -> bool:
        """Whether the bound is valid for every plan that exceeds none of these costs of the first tiers."""
        return len(self.given) <= len(costs) and all(map(le, costs, self.given))

    @property
    def proof(self) -> Proof:
        """The evidence for the bound."""
        if self.source is Source.COUNTING:
            return "counted"
        return "solver only" if self.certificate is None else "certified"


def tiers_of(valuation: ObjectiveVector, bounds: Mapping[str, Bound] | None = None) -> tuple[Tier, ...]:
    """Return the tiers of a document. A bound appears only if the plan meets its assumptions."""
    tiers = []
    for tier in valuation.tiers:
        stated = Tier(name=tier.name, sense=tier.sense, value=tier.value, bound=None, proven=False)
        bound = (bounds or {}).get(tier.name)
        if bound and bound.covers(valuation.costs) and reported_bound(tier.name, bound.value) is not None:
            proven = bound.value == tier.value
            checked = False if proven and bound.is_unchecked and bound.proof == "solver only" else None
            update = {"bound": bound.value, "proven": proven, "proof": bound.proof, "checked": checked}
            stated = stated.model_copy(update=update)
        tiers.append(stated)
    return tuple(tiers)
