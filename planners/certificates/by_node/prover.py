"""Find certificates with the solver's node relaxation, which has one knapsack for each node.

The relaxation keeps its best dual values, or *prices*, for each tier as a *cut*: a bound on the tier's cost
that is linear in the costs of the tiers above. Here, `given` has the plan's costs in those tiers, and
`target` is the cost to prove. `export` renames and rounds a cut's prices, which makes them the *multipliers*
of a certificate.

An error here cannot prove a false bound, because every certificate is verified before it is returned.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Final

from ....encoders.build import build_problem
from ....models.certificate import NODE_RELAXATION, Case, Certificate
from ....solver.arrays.decoding import assignment_of
from ....solver.deadline import OutOfTime
from ....solver.kernel import relaxation as relaxation_kernel
from ....solver.kernel.compiler import load_kernel
from ....solver.node_relaxation.relaxation import NodeRelaxation
from ....solver.plans.device_allocations import chosen_devices
from ....solver.plans.replay import moves_of, outcome_of
from ....solver.search.array_search import array_model, kept_relaxations
from ....solver.work import charge
from ..verifier import InvalidCertificate
from .export import PriceTranslator, certificate_of
from .verifier import NodeVerifier

if TYPE_CHECKING:
    from ....framework.index.cluster import Cluster
    from ....models.plan import Plan, Tier
    from ....solver.arrays.model import ArrayModel, Assignment
    from ....solver.deadline import Deadline

# Converts the verifier's work into the units of a search's work limit.
_UNITS_PER_WORK: Final = 2e-7
# The share of the remaining time for one tier's column generation.
_SOLVING_SHARE: Final = 0.5


class Prover:
    """Finds certificates for a plan's bounds, in any order of tiers.

    It reuses the node relaxation of the search that produced the plan, if there is one.
    """

    def __init__(self, cluster: Cluster, plan: Plan) -> None:
        self._cluster = cluster
        self._plan = plan
        # The search leaves its relaxation with the cluster. Take it, so that it is freed with the prover.
        left_by_search = kept_relaxations(cluster)
        self._relaxation = left_by_search.pop() if left_by_search else None
        self._verifier = NodeVerifier(cluster)
        self._refused: set[str] = set()  # certificates that failed, as JSON

    def from_known_prices(self, tier: Tier, deadline: Deadline) -> Certificate | None:
        """Certify a tier's bound with the best prices found so far; return None if that fails.

        If the bound already follows from which pods have a feasible node, the certificate has no multipliers.
        """
        if self._relaxation is None:
            return self._without_multipliers(tier, deadline)
        *given, target = self._costs(self._relaxation, tier)
        model, program, cut = self._relaxation.best_dual_bound(given)
        position = len(given) + 1  # the program numbers its tiers from 1
        if target <= program.unavoidable_cost[position]:  # the cost of the pods without a feasible node
            return self._without_multipliers(tier, deadline)
        if cut is None or cut.bound(given) < target:
            return None
        multipliers = PriceTranslator(model, program, self._verifier).multipliers(cut.prices, given)
        # Every cost of the tier is a multiple of `cut.step`, so `cut.bound` rounds `cut.value` up to one.
        # The value need therefore only exceed the last multiple below the target. The `margin` by which it
        # does so decides how coarsely the multipliers may be rounded.
        last_multiple_below = (target - 1) // cut.step * cut.step
        margin = cut.value(given) - last_multiple_below
        certificate = certificate_of(tier.name, multipliers, margin, len(self._cluster.pods))
        return self._verified(tier, certificate, deadline)

    def certify_with_fresh_duals(self, tier: Tier, deadline: Deadline) -> Certificate | None:
        """Run column generation until the relaxation reaches the tier's bound, then try to certify it."""
        self._relaxation = self._relaxation or self._new_relaxation(deadline)
        if self._relaxation is None:
            return None
        *given, target = self._costs(self._relaxation, tier)
        self._relaxation.improve(given, target, self._start, deadline.fraction(_SOLVING_SHARE))
        return self.from_known_prices(tier, deadline)

    def _without_multipliers(self, tier: Tier, deadline: Deadline) -> Certificate | None:
        """Return the certificate that has no multipliers, if it proves the tier's bound."""
        certificate = Certificate(tier=tier.name, relaxation=NODE_RELAXATION, cases=(Case(multipliers={}),))
        return self._verified(tier, certificate, deadline)

    def _new_relaxation(self, deadline: Deadline) -> NodeRelaxation | None:
        if (kernel := load_kernel(relaxation_kernel, deadline, optional=True)) is None:
            return None
        try:
            model = array_model(build_problem(self._cluster, deadline.enforcing()))
        except OutOfTime:
            return None
        return None if model is None else NodeRelaxation(model, kernel, seed=0)

    @cached_property
    def _start(self) -> Assignment:
        """The plan as an assignment of the array model, from which column generation starts."""
        cluster, plan = self._cluster, self._plan
        assert self._relaxation is not None
        outcome = outcome_of(plan, moves_of(cluster, plan), chosen_devices(cluster, plan))
        return assignment_of(_array_model_of(self._relaxation), outcome)

    def _above(self, tier: Tier) -> tuple[Tier, ...]:
        return tuple(self._plan.tiers[: self._plan.tiers.index(tier)])

    def _costs(self, relaxation: NodeRelaxation, tier: Tier) -> list[int]:
        """Return the plan's value in each tier above `tier`, then the bound of `tier`, all as costs."""
        model = _array_model_of(relaxation)
        values = (*(other.value for other in self._above(tier)), tier.bound or 0)
        return [model.costs.cost_of_value(position, value) for position, value in enumerate(values, start=1)]

    def _verified(self, tier: Tier, certificate: Certificate, deadline: Deadline) -> Certificate | None:
        """Return the certificate if the verifier accepts it before the deadline, otherwise None."""

        def spend(work: int) -> None:
            charge(_UNITS_PER_WORK * work)
            if deadline.expired:
                raise OutOfTime

        if certificate.model_dump_json() in self._refused:
            return None
        try:
            self._verifier.verify(tier, certificate, self._above(tier), spend)
        except InvalidCertificate:
            self._refused.add(certificate.model_dump_json())
        except OutOfTime:
            pass
        else:
            return certificate
        return None


def _array_model_of(relaxation: NodeRelaxation) -> ArrayModel:
    """Return the model that a relaxation was built from, which it hands out with every cut."""
    model, _program, _cut = relaxation.best_dual_bound(given=())
    return model
