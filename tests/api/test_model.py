"""`ks.encode` gives a round's CP-SAT model, and decodes the solutions that plain OR-Tools finds."""

import subprocess
import sys

import pytest
from ortools.sat.python import cp_model
from support.docs.extensions import EXAMPLE

import kubestow as ks
from kubestow.instances import catalogue
from kubestow.models.eviction_limits import EvictionLimits

SHOP = ks.cluster(
    ks.node("a", cpu="2"),
    ks.node("b", cpu="2"),
    ks.pod("batch").req(cpu="2").priority(0).on("b"),
    ks.pod("web").req(cpu="1").priority(100).times(4),
)
# Each pod needs the other first. A match on another node hides that from the model.
CYCLE = ks.cluster(
    ks.node("a"),
    ks.node("b", cpu="0"),
    ks.pod("old").label(app="y").on("b"),
    ks.pod("x").label(app="x").req(cpu="1").affinity("hostname", {"app": "y"}),
    ks.pod("y").label(app="y").req(cpu="1").affinity("hostname", {"app": "x"}),
)


def solved(model):
    """Optimise the tiers in turn on a copy, so that the model keeps its rows."""
    copy, solver = model.cp_model.clone(), cp_model.CpSolver()
    solver.parameters.num_workers = 1
    solver.solve(copy)
    for tier in model.tiers:
        (copy.maximize if tier.sense == "max" else copy.minimize)(tier.expression)
        if solver.solve(copy) == cp_model.OPTIMAL:
            copy.add(tier.expression == solver.value(tier.expression))
    return solver


@pytest.mark.parametrize(
    "name",
    [
        name if name == "zone-spread-dead-end" else pytest.param(name, marks=pytest.mark.slow)
        for name in catalogue.names()
    ],
)
def test_decoded_optimum_equals_solve_and_passes_check(name):
    model = ks.encode(name)
    names = [row.name for row in model.cp_model.proto.constraints]
    assert len(set(names)) == len(names)
    assert sorted(names) == sorted(row for rows in model.rows.values() for row in rows)
    solution, best = model.decode(solved(model)), ks.solve(name, work_limit=5)
    assert solution.plan.stats.verified
    assert not best.plan.stats.admissible or solution.plan.vector() == best.plan.vector()
    assert ks.check(solution).holds


def test_variables_name_their_pods_and_nodes():
    model = ks.encode(SHOP)
    webs = tuple(f"default/web-{k}" for k in range(4))
    assert [(each.pods, each.node) for each in model.placements] == [(webs, "a"), (webs, "b")]
    assert [(each.pods, each.node) for each in model.evictions] == [(("default/batch",), "b")]
    assert all("default/" in row for row in model.rows["DefaultPreemption"])


def test_sizes_of_families_add_up_to_model():
    model = ks.encode("zone-spread-dead-end", prefer="pack")
    sizes, proto = model.to_frame(), model.cp_model.proto
    assert (sum(sizes["variables"]), sum(sizes["rows"])) == (len(proto.variables), len(proto.constraints))
    assert f"{len(proto.constraints)} rows" in repr(model)
    assert "PodTopologySpread" in str(model)


def test_decoder_respects_added_row_and_adds_no_pod():
    model = ks.encode(SHOP)
    model.cp_model.add(sum(each.variable for each in model.placements) <= 1)
    solution = model.decode(solved(model))
    assert (solution.placed, solution.evicted) == ({"default/web-0": "a"}, ())
    assert solution < ks.greedy(SHOP)


def test_solution_without_order_names_step_and_can_be_excluded():
    model = ks.encode(CYCLE)
    solver = solved(model)
    with pytest.raises(ks.KubestowError, match=r"has no valid order: .*default/x.* affinity"):
        model.decode(solver)
    model.exclude(solver)
    assert model.decode(solved(model)).placed == {}


def test_exclude_enumerates_distinct_plans():
    model, plans = ks.encode(ks.cluster(ks.node("a"), ks.node("b"), ks.pod("p"))), []
    while (solver := cp_model.CpSolver()).solve(model.cp_model) == cp_model.OPTIMAL:
        plans.append(model.decode(solver).placed.get("default/p", ""))
        model.exclude(solver)
    assert sorted(plans) == ["", "a", "b"]
    with pytest.raises(ks.KubestowError, match="its status is INFEASIBLE"):
        model.decode(solver)


def test_callback_decodes_during_search():
    model, plans = ks.encode(SHOP), []

    class Collector(cp_model.CpSolverSolutionCallback):
        def on_solution_callback(self):
            plans.append(model.decode(self))

    model.cp_model.maximize(model.tiers[0].expression)
    cp_model.CpSolver().solve(model.cp_model, Collector())
    assert len(plans[-1].placed) == 4


@pytest.mark.parametrize(
    "solution, message",
    [
        ([0, 2, 0, 0], "no valid order: .*Insufficient cpu"),
        ([0, 0, 1, 0], "default/batch|preemptor"),
        ([3, 0, 0, 0], r"y\[default/web-0,a\] must be an integer from 0 to 2, not 3"),
        ([0.5, 0, 0, 0], "must be an integer"),
        ([1], "has 1 values for 4 variables"),
        (None, "must be a CpSolver"),
        (cp_model.CpSolver(), "has not run"),
    ],
)
def test_invalid_solution_raises(solution, message):
    with pytest.raises(ks.KubestowError, match=message):
        ks.encode(SHOP).decode(solution)


def test_limits_apply_but_kube_scheduler_rights_are_refused():
    assert ks.encode(SHOP, limits=EvictionLimits(evictions=0)).evictions == ()
    with pytest.raises(ks.KubestowError, match="cannot express"):
        ks.encode(SHOP, limits=EvictionLimits(rights="kube-scheduler"))


def test_model_keeps_its_extensions_for_decoding():
    extension = ks.constraint(EXAMPLE.PowerFeed, EXAMPLE.POWER)
    model = ks.encode(EXAMPLE.hall, extensions=[extension])
    assert all(row.startswith("PowerFeed[") for row in model.rows["PowerFeed"])
    assert model.decode(solved(model)).extensions == ("constraint PowerFeed",)
    plain = ks.encode(EXAMPLE.hall)
    with extension, pytest.raises(ks.KubestowError, match="was built without constraint PowerFeed"):
        plain.decode(solved(plain))


@pytest.mark.slow
def test_solve_loads_no_module_of_the_model_object():
    program = "import sys, kubestow as ks; ks.solve('zone-spread-dead-end', workers=1); print(*sys.modules)"
    loaded = subprocess.run([sys.executable, "-P", "-c", program], capture_output=True, text=True, check=True)
    names = {"kubestow.api.model", "kubestow.solver.user_solution", "kubestow.solver.model.families"}
    assert names.isdisjoint(loaded.stdout.split())
