"""Submit the node relaxation's dual values to the independent verifier, and interpret its answer.

`export` renames and rounds the dual values, which makes them the *multipliers* of a certificate. An error
here cannot prove a false bound, because the verifier accepts or refuses the certificate by itself.

A refusal is a *rejection* only if the verifier knows every rule that the bound used, has solved its knapsacks
exactly, and still gets a weaker bound. Any other refusal leaves the bound undecided.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...certificates.knapsacks.claims import InsufficientMultipliers, InvalidCertificate
from ...certificates.knapsacks.verifier import NodeVerifier
from ...runtime.deadline import OutOfTime
from ...runtime.work import charge
from .class_limits import refuted_limit
from .export import PriceTranslator, certificate_of
from .known_rules import assuming_classes, uses_unknown_rule

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...encoders.problem import Problem
    from ...framework.index.cluster import Cluster
    from ...models.certificate import Certificate
    from ...models.plan import Tier
    from ...runtime.deadline import Deadline
    from ..node_relaxation.master import DualBound
    from ..node_relaxation.relaxation import NodeRelaxation

# Converts the verifier's work into the units of a search's work limit.
_UNITS_PER_WORK: Final = 2e-7
# The least time to build and search the verifier's knapsacks, for each item. An item takes some 60 bytes,
# so an attempt that cannot finish would fill the memory until its deadline.
_SECONDS_PER_ITEM: Final = 5e-7
# Rounding can explain a difference between the two bounds up to this share of the sum of all pods' prices.
_TOLERANCE: Final = 1e-6


class Verdict(NamedTuple):
    """The verifier's answer. A bound that is neither certified nor rejected is undecided."""

    certificate: Certificate | None = None
    is_rejected: bool = False


UNDECIDED: Final = Verdict()


def costs_in(relaxation: NodeRelaxation, tier: Tier, above: Sequence[Tier]) -> list[int]:
    """Return the values of the tiers `above`, and then the bound of `tier`, as the relaxation's costs."""
    values = (*(other.value for other in above), tier.bound or 0)
    return [relaxation.model.costs.cost_of_value(t, value) for t, value in enumerate(values, start=1)]


def _knapsack_items(relaxation: NodeRelaxation, dual_bound: DualBound) -> int:
    """Estimate the items of the verifier's knapsacks: a class with a positive price is one on each node."""
    program = relaxation.program
    priced = dual_bound.prices[program.first_class_row : program.first_capacity_row] > 0
    nodes_by_region = np.einsum("rt,t->r", program.allowed, np.diff(program.nodes_by_type.start))
    return int(nodes_by_region[program.region[priced]].sum())


class Prover:
    """Has the bounds of one round verified."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._verdicts: dict[tuple[str, tuple[Tier, ...], bool], Verdict] = {}

    @cached_property
    def _verifier(self) -> NodeVerifier:
        return NodeVerifier(self._cluster)

    def refuted_limit(self, problem: Problem) -> str:
        """Describe a class's limit by node that the filters exceed; empty if none is found."""
        return refuted_limit(problem, self._verifier)

    def judge(
        self, tier: Tier, above: Sequence[Tier], relaxation: NodeRelaxation | None, deadline: Deadline
    ) -> Verdict:
        """Verify a tier's bound with the best dual values so far. Raise OutOfTime if time is too short.

        If the bound follows from which pods have a feasible node, the certificate has no multipliers.
        """
        multipliers: dict[str, float] = {}
        margin, dual_bound, n_pods = 1.0, None, len(self._cluster.pods)
        is_translated = relaxation is not None
        if relaxation is not None:
            *given, target = costs_in(relaxation, tier, above)
            if target > relaxation.program.unavoidable_cost[len(given) + 1]:
                dual_bound = relaxation.best_dual_bound(given)
                if dual_bound is None or dual_bound.bound(given) < target:
                    return UNDECIDED
                if _SECONDS_PER_ITEM * _knapsack_items(relaxation, dual_bound) > deadline.remaining:
                    raise OutOfTime
                translator = PriceTranslator(relaxation.model, relaxation.program, self._verifier)
                multipliers = translator.multipliers(dual_bound.prices, given)
                is_translated = translator.is_complete
                # Costs are multiples of `step`, so it suffices to exceed the last multiple below the target.
                margin = dual_bound.value(given) - (target - 1) // dual_bound.step * dual_bound.step

        def spend(work: int) -> None:
            charge(_UNITS_PER_WORK * work)
            if deadline.expired:
                raise OutOfTime

        def is_rejected() -> bool:
            """Verify again, without rounding, and granting the limits that the relaxation started from."""
            if relaxation is None or uses_unknown_rule(
                self._verifier, relaxation, given, dual_bound, deadline
            ):
                return False
            verifier = assuming_classes(self._verifier, relaxation.model)
            try:
                verifier.verify(tier, certificate_of(tier.name, multipliers, 0, n_pods), above, spend)
            except InsufficientMultipliers as error:
                magnitude = n_pods * max(map(abs, multipliers.values()), default=0)
                return error.shortfall + margin > _TOLERANCE * (1 + magnitude)
            except InvalidCertificate:
                pass
            return False

        certificate = certificate_of(tier.name, multipliers, margin, n_pods)
        key = certificate.model_dump_json(), (*above, tier), is_translated
        if key not in self._verdicts:
            try:
                self._verifier.verify(tier, certificate, above, spend)
                self._verdicts[key] = Verdict(certificate)
            except InsufficientMultipliers:
                self._verdicts[key] = Verdict(is_rejected=is_translated and is_rejected())
            except InvalidCertificate:
                self._verdicts[key] = UNDECIDED
        return self._verdicts[key]
