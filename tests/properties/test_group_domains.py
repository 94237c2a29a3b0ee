"""No admissible plan beats a bound of `DomainRelaxation`, which assigns pod groups to topology domains."""

from dataclasses import replace

import pytest
from support.applicable import require, retry_until_applicable
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, group, node, pod
from support.generators.group_trees import tiny_trees
from support.generators.groups import tiny_groups
from support.oracle import exhaustive
from support.runners.search_params import only_methods
from support.sweeps import few_or_all

from kubestow.encoders.build import build_problem
from kubestow.encoders.domains.master import domain_masters
from kubestow.framework.build import build_cluster
from kubestow.instances.generators.racks import racks
from kubestow.instances.manifests import snapshot_of
from kubestow.models import tiers
from kubestow.runtime.deadline import Deadline
from kubestow.runtime.work import metering
from kubestow.solver.api import solve
from kubestow.solver.search.domain_relaxation import DomainRelaxation
from kubestow.solver.search.exact import WholeModel

SEEDS = range(few_or_all(8, 200))


def bounds_after_planning(problem, values_of_plans):
    """Return the relaxation's bounds for each plan, which is given as its values by tier name.

    `plan()` runs first, because `bounds()` reuses its results, and must stay valid with them.
    """
    relaxation = DomainRelaxation(problem, replace(OPTIONS, workers=1))
    require(relaxation.applies)
    with metering():
        relaxation.plan(Deadline.after(10))
        return [relaxation.bounds(values, Deadline.after(10)) for values in values_of_plans]


@pytest.mark.slow
@pytest.mark.parametrize("make", [tiny_groups, tiny_trees])
@pytest.mark.parametrize("seed", SEEDS)
@retry_until_applicable
def test_no_admissible_plan_beats_a_bound(make, seed):
    problem = build_problem(build_cluster(make(seed)))
    names = [tiers.scheduled(level) for level in problem.levels]
    distinct_values = set()
    for plan_tiers in exhaustive.all_tiers(problem.cluster):
        value_by_tier = {name: value for name, (_sense, value) in plan_tiers.items()}
        distinct_values.add(tuple(value_by_tier[name] for name in names))
    values_of_plans = [dict(zip(names, values, strict=True)) for values in sorted(distinct_values)]
    for values, bounds in zip(values_of_plans, bounds_after_planning(problem, values_of_plans), strict=True):
        assert bounds
        assert all(values[name] <= bound for name, bound in bounds.items()), values


@pytest.mark.parametrize("seed", SEEDS)
def test_bounds_of_gangs_that_share_nodes_and_devices_are_the_optimum(seed, monkeypatch):
    """Members request one or two devices, for which the rounding cuts describe each rack exactly."""
    only_methods(monkeypatch, WholeModel)
    snapshot = snapshot_of(racks(seed, racks=2, nodes=3, devices=3, gangs=5))
    plan = solve(snapshot, OPTIONS)
    assert plan.status == "OPTIMAL"
    optimum = {tier.name: tier.value for tier in plan.tiers if tier.name.startswith("scheduled")}
    assert bounds_after_planning(build_problem(build_cluster(snapshot)), [optimum]) == [optimum]


def test_gangs_share_a_type_exactly_if_size_priority_and_claims_are_equal():
    snapshot = snapshot_of(racks(1, racks=1, nodes=2, devices=4, gangs=25, in_use=0))
    problem = build_problem(build_cluster(snapshot))

    def traits(gang):
        [claim] = problem.devices.private_claims[gang.pending[0]]
        devices = problem.devices.spec(claim).requests[0].alternatives[0].count
        return gang.quorum, problem.cluster.pods[gang.pending[0]].priority, devices

    [make_master] = domain_masters(problem)
    traits_by_type = [set(map(traits, each.groups)) for each in make_master().types]
    assert all(len(each) == 1 for each in traits_by_type)
    assert len(set().union(*traits_by_type)) == len(traits_by_type) < 25


@pytest.mark.slow
def test_a_hundred_gangs_that_compete_for_racks_are_proven():
    snapshot = snapshot_of(racks(2, racks=30, nodes=8, devices=8, gangs=100))
    plan = solve(snapshot, replace(OPTIONS, work_limit=6))
    assert plan.status == "OPTIMAL"
    assert [tier.value for tier in plan.tiers if tier.name.startswith("scheduled")] == [856, 412, 0]


@pytest.mark.parametrize("repelled", ["a", "b"])
def test_gang_that_fails_by_anti_affinity_does_not_bound_a_gang_of_equal_size(repelled):
    """The one rack holds one gang, but its running pod repels the members of the other."""
    gangs = [
        [group(name, "rack", gang=2), pod(name).req(cpu="1").label(app=name).member(name).times(2)]
        for name in "ab"
    ]
    running = pod("running").anti("rack", {"app": repelled}).on("n")
    problem = build_problem(build_cluster(cluster(node("n", cpu="2").label(rack="r"), running, gangs)))
    optimum = {tiers.scheduled(0): 2}
    assert bounds_after_planning(problem, [optimum]) == [optimum]
