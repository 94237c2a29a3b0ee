"""The assertions that compare two plans fail on differing plans."""

import pytest

from kubestow.solver.api import solve
from support.assertions.plans import OPTIONS, check_bounds_agree, check_same
from support.assertions.tampering import tier
from support.builders.core import cluster, node, pod

ROUND = cluster(node("a", cpu="2"), pod("p").req(cpu="1").times(3))


def test_check_same_fails_on_an_unproven_tier():
    plan = solve(ROUND, OPTIONS)
    unproven = tier(0, bound=3, proven=False)(plan)
    check_bounds_agree(ROUND, plan, unproven)
    with pytest.raises(AssertionError, match="not proven"):
        check_same(ROUND, plan, unproven)


@pytest.mark.parametrize("check", [check_same, check_bounds_agree])
def test_different_proven_values_fail(check):
    plan = solve(ROUND, OPTIONS)
    with pytest.raises(AssertionError, match="scheduled"):
        check(ROUND, plan, tier(0, value=1, bound=1)(plan))
