"""Trivial bounds assume that every pending pod is placed, at no cost."""

from dataclasses import replace

import pytest
from support.builders.core import cluster, node, pod

from kubestow.framework.build import build_cluster
from kubestow.models import tiers
from kubestow.outcomes.trivial_bounds import trivial_bound
from kubestow.solver.api import solve_greedy

ALL_FIT = cluster(node("a", cpu="9"), pod("p").req(cpu="2").times(3), pod("q").req(cpu="1").priority(5))


@pytest.mark.parametrize("weight_by", ["", "cpu"])
def test_bounds_equal_the_values_if_all_pods_fit(weight_by):
    snapshot = replace(ALL_FIT, weight_by=weight_by)
    values = {tier.name: tier.value for tier in solve_greedy(snapshot).tiers}
    assert {name: trivial_bound(build_cluster(snapshot), name) for name in values} == values


@pytest.mark.parametrize("queried, bound", [((), 0), (("default/q",), 1), (("default/q", "default/p-0"), 1)])
def test_bound_is_one_if_any_queried_pod_is_pending(queried, bound):
    assert trivial_bound(build_cluster(replace(ALL_FIT, asked=queried)), tiers.ASKED) == bound
