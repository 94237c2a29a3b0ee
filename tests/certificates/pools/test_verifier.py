"""The verifier of version 2 certificates, on hand-written case distinctions.

A certificate splits the plans into cases by conditions (`given`). In each case, the sum of some rows
(inequalities), weighted by `multipliers`, bounds the number of placed pods. A case's conditions are rows too.
"""

import pytest
from support.builders.core import cluster, node, pod

from kubestow.certificates.pools.verifier import InvalidCertificate, Verifier
from kubestow.framework.build import build_cluster
from kubestow.models.certificate import POOL_RELAXATION_VERSION, Case, Certificate
from kubestow.solver.api import solve_greedy

# All three pods fit, so no bound below 3 is true.
ROUND = cluster(node("a", cpu="3"), pod("p").req(cpu="1").times(3))
# `placed[default/p-0]` counts all placed pods that are equivalent to p-0.
AT_MOST_2, ABOVE_2 = "placed[default/p-0]<=2", "placed[default/p-0]>2"
# This case proves "at most 2", by taking its own condition once.
FEW = Case(given=[AT_MOST_2], multipliers={AT_MOST_2: "1"})
# Without any row, this case proves only "at most 3", the number of pods.
MANY = Case(given=[ABOVE_2], multipliers={})


def verify(bound, *cases):
    tier = solve_greedy(ROUND).tiers[0].model_copy(update={"bound": bound})
    certificate = Certificate(tier=tier.name, relaxation=POOL_RELAXATION_VERSION, cases=cases)
    Verifier(build_cluster(ROUND)).verify(tier, certificate)


def test_certificate_proves_only_the_bound_of_its_weakest_case():
    verify(3, FEW, MANY)
    with pytest.raises(InvalidCertificate, match="it proves only 3"):
        verify(2, FEW, MANY)


def test_case_above_a_threshold_includes_the_next_integer():
    """ "More than 2" means "at least 3". Read as "at least 4", it would miss the plan with all 3 pods."""
    with pytest.raises(InvalidCertificate, match="it proves only 3"):
        verify(2, FEW, Case(given=[ABOVE_2], multipliers={ABOVE_2: "1"}))


def test_condition_outside_its_case_is_refused():
    with pytest.raises(InvalidCertificate, match="has no row"):
        verify(2, Case(multipliers={AT_MOST_2: "1"}))


def test_missing_case_is_refused():
    with pytest.raises(InvalidCertificate, match="do not cover every plan"):
        verify(2, FEW)
