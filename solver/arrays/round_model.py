"""The array model of a scheduling round, which local search, the relaxation and the final passes share."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ...outcomes.measures.custom_tiers import custom_tiers
from ...outcomes.objective import evaluate_outcome
from ...outcomes.outcome import Outcome
from ...runtime.memory import bulk_allocation
from .costs import build_costs
from .counters import shared_volume_counters
from .domain_limits import with_domain_limits
from .model import ArrayModel, build_model

if TYPE_CHECKING:
    from ...encoders.problem import Problem

# Amounts must be exact as floats.
_MAX_AMOUNT: Final = 2**52


def array_model(problem: Problem) -> ArrayModel | None:
    """Return the array model of a round, or None if its tiers or amounts do not suit one.

    A query, such as `why`, has a tier that asks whether any of some pods is placed. That is no sum of costs.
    """

    @bulk_allocation()
    def build() -> ArrayModel | None:
        cluster = problem.cluster
        if cluster.queried_pods or not (problem.fits_in_64_bits and problem.classes and cluster.n_nodes):
            return None
        empty_plan = evaluate_outcome(cluster, Outcome(), end=problem.state)
        names = [name for name in empty_plan.by_name() if name not in custom_tiers(cluster)]
        model = build_model(problem, build_costs(problem, names))
        model = replace(model, counters=[*model.counters, *shared_volume_counters(problem)], is_round=True)
        model = with_domain_limits(model)
        largest_amount = max(model.capacity.max(initial=0), model.demand.max(initial=0))
        return model if largest_amount < _MAX_AMOUNT else None

    return problem.memo("array model", build)
