"""Each method of the search by itself, on a tiny round."""

from dataclasses import replace

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node, pod
from support.runners.kernels import ensure_compiled
from support.runners.search_params import only_methods, set_search_parameters

import kubestow as ks
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.models import tiers
from kubestow.outcomes.bound import Source
from kubestow.outcomes.outcome import Outcome
from kubestow.runtime.deadline import NEVER, use_clock
from kubestow.runtime.work import metering
from kubestow.solver.arrays.decoding import assignment_of
from kubestow.solver.decoder.decoding import apply_and_fill
from kubestow.solver.kernel import relaxation as relaxation_kernel
from kubestow.solver.node_relaxation.pattern_master import PatternMaster
from kubestow.solver.node_relaxation.relaxation import NodeRelaxation
from kubestow.solver.search import exact
from kubestow.solver.search.array_methods import LocalSearchMethod
from kubestow.solver.search.array_search import new_relaxation
from kubestow.solver.search.exact import LinearRelaxation, Neighbourhoods, WholeModel
from kubestow.solver.search.relaxation_methods import ColumnGeneration
from kubestow.solver.search.tier_search import RoundSearch

SCHEDULED = tiers.scheduled(0)

CROWDED = cluster(
    [node(name, cpu="3") for name in "ab"],
    pod("large").req(cpu="2").created(9).times(2),
    pod("small").req(cpu="1").created(1).times(4),
)
"""Six pods are pending, queue order places four of them, and five is best."""

UNCHANGED = (4, 6)


def value_and_bound(*, bound=6, interrupted=False):
    """Search from the plan in queue order, with a known bound."""
    problem = build_problem(build_cluster(CROWDED))
    with metering():
        search = RoundSearch(problem, replace(OPTIONS, time_limit=1))
        search.state.add_bound(SCHEDULED, bound, (), Source.CP_SAT)
        search.state.interrupted = interrupted
        search.run([apply_and_fill(problem, ()).outcome])
    return search.state.value(SCHEDULED), search.bounds[SCHEDULED]


@pytest.mark.slow
@pytest.mark.parametrize("small_model", [1000, 0], ids=["small model", "large model"])
@pytest.mark.parametrize(
    "methods, expected",
    [
        pytest.param((WholeModel,), (5, 5), id="CP-SAT proves the optimum"),
        pytest.param((LocalSearchMethod,), (5, 6), id="local search finds a plan and no bound"),
        pytest.param((LocalSearchMethod, ColumnGeneration), (5, 5), id="the node relaxation proves it"),
        pytest.param((LinearRelaxation,), (4, 5), id="the LP finds a bound and no plan"),
        pytest.param((Neighbourhoods,), (5, 6), id="neighbourhoods find a plan and no bound"),
    ],
)
def test_a_method_alone_gains_its_plan_or_bound(methods, expected, small_model, monkeypatch):
    set_search_parameters(monkeypatch, small_model=small_model)
    monkeypatch.setattr(exact, "_FEW_NODES", 0)
    only_methods(monkeypatch, *methods)
    assert value_and_bound() == expected


@pytest.mark.parametrize("key", ["hostname", "zone"])
@pytest.mark.parametrize("supporter_priority", [0, 1, 2])
def test_local_search_moves_a_chain_of_supporters_to_a_pod(key, supporter_priority, monkeypatch):
    only_methods(monkeypatch, LocalSearchMethod)
    nodes = [node(f"n{k}", zone=f"z{k}", cpu="3" if k == 5 else "2") for k in range(6)]
    supporter = pod("first").req(cpu="1").priority(supporter_priority)
    pods = [
        supporter.label(app="first"),
        supporter.named("second").label(app="second").affinity(key, {"app": "first"}),
        pod("last").req(cpu="1").priority(1).select(zone="z5").affinity(key, {"app": "second"}),
    ]
    problem = build_problem(build_cluster(cluster(*nodes, *pods)))
    with metering():
        search = RoundSearch(problem, replace(OPTIONS, time_limit=1))
        search.run([apply_and_fill(problem, (), order=[]).outcome])
    assert set(search.best.placed.values()) == {5}
    assert len(search.best.placed) == 3


def test_cp_sat_does_not_search_a_huge_model(monkeypatch):
    set_search_parameters(monkeypatch, small_model=0, huge_model=0)
    only_methods(monkeypatch, WholeModel)
    assert value_and_bound() == UNCHANGED


@pytest.mark.parametrize("bound, applies", [(6, False), (5, True)])
@pytest.mark.parametrize("huge_model, is_local", [(0, False), (60_000, True)])
def test_model_is_not_built_for_a_tier_below_a_wide_gap(monkeypatch, huge_model, is_local, bound, applies):
    set_search_parameters(monkeypatch, small_model=0, huge_model=huge_model)
    monkeypatch.setattr(exact, "_FEW_NODES", 0)
    problem = build_problem(build_cluster(CROWDED))
    state = RoundSearch(problem, replace(OPTIONS, prefer="pack")).state
    state.offer(apply_and_fill(problem, ()).outcome)
    state.add_bound(SCHEDULED, bound, (), Source.CP_SAT)
    state.refresh_costs()
    method = Neighbourhoods(state, is_searched_locally=lambda tier: is_local or tier == 0)
    assert method.applies(len(state.names) - 1) == applies


@pytest.mark.parametrize("kind", [WholeModel, Neighbourhoods])
@pytest.mark.parametrize(
    "bound, medium_model, is_full, applies",
    [(6, 0, True, False), (5, 0, True, True), (6, 10_000, True, True), (6, 0, False, True)],
)
def test_a_sizeable_model_leaves_a_wide_gap_to_local_search(
    monkeypatch, kind, bound, medium_model, is_full, applies
):
    set_search_parameters(monkeypatch, small_model=0, medium_model=medium_model)
    monkeypatch.setattr(exact, "_FEW_NODES", 0)
    problem = build_problem(build_cluster(CROWDED))
    state = RoundSearch(problem, OPTIONS).state
    state.offer(apply_and_fill(problem, ()).outcome)
    state.add_bound(SCHEDULED, bound, (), Source.CP_SAT)
    state.refresh_costs()
    assert kind(state, is_fully_searched=lambda _: is_full).applies(0) == applies


def test_a_round_of_few_nodes_has_no_neighbourhoods(monkeypatch):
    only_methods(monkeypatch, Neighbourhoods)
    assert value_and_bound() == UNCHANGED


def test_neighbourhood_search_attains_a_known_bound(monkeypatch):
    monkeypatch.setattr(exact, "_FEW_NODES", 0)
    only_methods(monkeypatch, Neighbourhoods)
    assert value_and_bound(bound=5) == (5, 5)


def test_no_method_runs_after_ctrl_c():
    assert value_and_bound(interrupted=True) == UNCHANGED


@pytest.mark.parametrize("iteration_seconds, bound", [(0.1, 5), (0.9, 6)])
def test_column_generation_starts_only_an_iteration_that_can_finish(iteration_seconds, bound, monkeypatch):
    only_methods(monkeypatch, LocalSearchMethod, ColumnGeneration)
    monkeypatch.setattr(NodeRelaxation, "iteration_seconds", lambda *_: iteration_seconds)
    monkeypatch.setattr(ColumnGeneration, "run", build_relaxation_first(ColumnGeneration.run))
    assert value_and_bound()[1] == bound


def build_relaxation_first(run):
    """Wrap `ColumnGeneration.run`, so that its first turn only builds the relaxation."""

    def wrapped(method, tier, deadline):
        problem = method._problem  # noqa: SLF001
        if problem.relaxation(tier) is None:
            return problem.start_relaxation(tier) is not None
        return run(method, tier, deadline)

    return wrapped


def test_a_slow_pattern_form_does_not_count_against_other_tiers(monkeypatch):
    ensure_compiled(relaxation_kernel)
    nodes = [node(name, cpu="3") for name in "ab"]
    snapshot = cluster(nodes, pod("high").req(cpu="2").priority(9).times(3), pod("low").req(cpu="1").times(4))
    relaxation = new_relaxation(build_problem(build_cluster(snapshot)), 0, NEVER)
    now, price = [0.0], PatternMaster.price

    def slow_price(*arguments):
        now[0] += 100
        return price(*arguments)

    monkeypatch.setattr(PatternMaster, "price", slow_price)
    with use_clock(lambda: now[0]):
        relaxation.improve((), 3, assignment_of(relaxation.model, Outcome()), NEVER)
    assert (relaxation.iteration_seconds(()), relaxation.iteration_seconds((1,))) == (100, 0)


@pytest.mark.slow
def test_longer_limit_does_not_delay_the_proof_of_a_small_round():
    packing = ks.generate("packing", 1, nodes=16, pods_per_node=4, utilisation=1)
    short, long = (ks.solve(packing, work_limit=limit).plan for limit in (20, 600))
    assert short.status == long.status == "OPTIMAL"
    work = [{each.name: each.seconds for each in plan.stats.methods} for plan in (short, long)]
    assert "local search" in work[0]
    assert work[0]["CP-SAT"] == work[1]["CP-SAT"] < 1
